//! Validates and applies dynamic configuration changes (`ConfigurationControlManager`).

use super::Controller;
use crate::config::{self, Config, ConfigType, Configs, Scope};
use crate::effect::Effects;
use crate::errors::ErrorCode;
use crate::fact::Fact;
use crate::metadata::{ConfigResource, MetadataImage, MetadataRecord};
use crate::protocol::{AdminError, AlterConfigOp};
use crate::record::is_valid_topic_name;
use crate::sim::SortedMap;
use std::rc::Rc;

impl Controller {
    pub(super) fn alter_configs(
        &mut self,
        resource: &ConfigResource,
        ops: &[(Rc<str>, AlterConfigOp)],
        out: &mut Effects,
    ) -> Result<(), AdminError> {
        let values = compute_new_values(&self.image, resource, ops, &self.settings.server, out)?;
        // The ELR is safe only if the controller and all brokers use the same minimum (`ConfigurationControlManager.validateAlterConfig`).
        let refusal = match (resource, values.iter().find(|(name, _)| &**name == "min.insync.replicas")) {
            (ConfigResource::Broker(Some(_)), Some(_)) => Some("Broker-level min.insync.replicas cannot be altered while ELR is enabled."),
            (ConfigResource::Broker(None), Some((_, None))) => {
                Some("Cluster-level min.insync.replicas cannot be removed while ELR is enabled.")
            }
            _ => None,
        };
        if let Some(message) = refusal.filter(|_| self.settings.elr_enabled) {
            return Err((ErrorCode::InvalidConfig, message.to_owned()).into());
        }
        let mut min_isr_changed = false;
        for (name, value) in values {
            // A broker's configuration gets a record even if it is unchanged (KAFKA-14136), and that record clears the ELR too.
            let is_unchanged = self.image.configs.get(resource).and_then(|c| c.get(&name)) == value.as_ref();
            if is_unchanged && !matches!(resource, ConfigResource::Broker(_)) {
                continue;
            }
            min_isr_changed |= &*name == "min.insync.replicas";
            self.write(MetadataRecord::Config { resource: resource.clone(), name: name.clone(), value: value.clone() });
            self.defer_fact(Fact::ConfigChanged { resource: resource_name(resource), name, value });
        }
        if self.settings.elr_enabled && min_isr_changed {
            let topic = match resource {
                ConfigResource::Topic(topic) => Some(topic.clone()),
                ConfigResource::Broker(_) | ConfigResource::Group(_) | ConfigResource::Client(_) => None,
            };
            self.write(MetadataRecord::ClearElr { topic });
        }
        Ok(())
    }
}

/// The name of a resource as it appears in facts.
pub fn resource_name(resource: &ConfigResource) -> Rc<str> {
    match resource {
        ConfigResource::Topic(name) | ConfigResource::Group(name) | ConfigResource::Client(Some(name)) => name.clone(),
        ConfigResource::Client(None) => "clients".into(),
        ConfigResource::Broker(None) => "brokers".into(),
        ConfigResource::Broker(Some(id)) => format!("broker-{id}").into(),
    }
}

/// A configuration name and its new value. A value of `None` removes the configuration.
type NewValue = (Rc<str>, Option<Rc<str>>);

/// Applies the operations of an IncrementalAlterConfigs request, and returns the validated new value of each configuration.
pub(crate) fn compute_new_values(
    image: &MetadataImage,
    resource: &ConfigResource,
    ops: &[(Rc<str>, AlterConfigOp)],
    server: &Config,
    out: &mut Effects,
) -> Result<Vec<NewValue>, AdminError> {
    if let ConfigResource::Topic(topic) = resource
        && !is_valid_topic_name(topic)
        && !topic.is_empty()
    {
        return Err(AdminError::invalid_topic_name(topic));
    }
    let mut present = image.configs.get(resource).cloned().unwrap_or_default();
    let (mut values, mut set) = (Vec::new(), Configs::new());
    for (name, op) in ops {
        let value = match op {
            AlterConfigOp::Set(value) => Some(value.clone()),
            AlterConfigOp::Delete => None,
            AlterConfigOp::Append(items) => Some(change_list(resource, present.get(name), name, items, true)?),
            AlterConfigOp::Subtract(items) => Some(change_list(resource, present.get(name), name, items, false)?),
        };
        match &value {
            Some(value) => set.push((name.clone(), value.clone())),
            None => _ = present.remove(name),
        }
        values.push((name.clone(), value));
    }
    check_configs(resource, Some(&present), &set, server)?;
    if let ConfigResource::Topic(topic) = resource
        && !image.topics.contains_key(topic)
    {
        return Err((ErrorCode::UnknownTopicOrPartition, format!("The topic '{topic}' does not exist.")).into());
    }
    report_not_simulated(scope_of(resource), &set, out);
    Ok(values)
}

/// Adds items to a list configuration, or removes items from it. Starts from the default list if the resource has no value.
fn change_list(resource: &ConfigResource, present: Option<&Rc<str>>, name: &str, items: &str, add: bool) -> Result<Rc<str>, AdminError> {
    let no_list = || {
        (ErrorCode::InvalidConfig, format!("Can't {} to key {name} because its type is not LIST.", if add { "APPEND" } else { "SUBTRACT" }))
    };
    let key = config::lookup(scope_of(resource), name).filter(|key| key.kind == ConfigType::List).ok_or_else(no_list)?;
    let present = present.map(|value| &**value).or(key.default).unwrap_or_default();
    let mut list: Vec<&str> = present.split(',').filter(|item| !item.is_empty()).collect();
    for item in items.split(',') {
        list.retain(|other| add || *other != item);
        if add && !list.contains(&item) {
            list.push(item);
        }
    }
    Ok(list.join(",").into())
}

fn scope_of(resource: &ConfigResource) -> Scope {
    match resource {
        ConfigResource::Topic(_) => Scope::Topic,
        ConfigResource::Broker(_) => Scope::Broker,
        ConfigResource::Group(_) => Scope::Group,
        ConfigResource::Client(_) => Scope::Quota,
    }
}

/// Reports the configurations that Kafka accepts but the simulation ignores, so that the user doesn't expect an effect.
pub fn report_not_simulated(scope: config::Scope, configs: &Configs, out: &mut Effects) {
    for (name, value) in configs {
        if config::lookup(scope, name).is_some_and(|key| !key.simulated) {
            out.fact(Fact::ConfigNotSimulated { name: name.clone(), value: value.clone() });
        }
    }
}

/// Validates a resource's new configurations together with its existing ones, `present` (`ControllerConfigurationValidator`). An invalid
/// broker configuration always gives INVALID_REQUEST, as in `ConfigAdminManager.validateBrokerConfigChange`.
pub(crate) fn check_configs(
    resource: &ConfigResource,
    present: Option<&SortedMap<Rc<str>, Rc<str>>>,
    configs: &Configs,
    server: &Config,
) -> Result<(), AdminError> {
    let error = if matches!(resource, ConfigResource::Broker(_) | ConfigResource::Client(_)) {
        ErrorCode::InvalidRequest
    } else {
        ErrorCode::InvalidConfig
    };
    let refused = |wrong| AdminError { error, message: None, config: Some(Rc::new(wrong)) };
    let mut all = Config { scope: scope_of(resource), set: present.cloned().unwrap_or_default() };
    for (name, value) in configs {
        all.set(name, value).map_err(refused)?;
    }
    let checked = match resource {
        ConfigResource::Topic(_) => config::check_topic(&all),
        ConfigResource::Broker(id) => config::check_dynamic(&all, id.is_some()),
        ConfigResource::Group(_) => config::check_group(&all, server),
        ConfigResource::Client(_) => Ok(()),
    };
    checked.map_err(refused)
}

//! Controls for a group's membership: add a consumer, or move the selected consumer to another group.

use crate::app::act::{Act, Selected};
use crate::app::ui::{Ui, icon, selected_value};
use kafka_playground::lab::group_protocol::members;
use kafka_playground::language::command::Command;
use kafka_playground::sim::NodeId;
use kafka_playground::text::Word;
use kafka_playground::world::World;
use std::collections::BTreeSet;
use std::rc::Rc;
use yew::prelude::*;

/// The data for a group's membership controls.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct MembershipControls {
    pub(super) group: Rc<str>,
    /// The selected member.
    pub(super) selected: Option<(NodeId, Rc<str>)>,
    /// The other groups that the selected member could move to.
    others: Vec<Rc<str>>,
}

pub(super) fn read(world: &World, group: &Rc<str>, selected: Option<&Selected>) -> MembershipControls {
    let selected = match selected {
        Some(Selected::Consumer(node)) if world.is_up(*node) => members(world, group)
            .map(|member| &member.name)
            .find(|name| world.client(name) == Some(*node))
            .map(|name| (*node, name.clone())),
        _ => None,
    };
    MembershipControls { group: group.clone(), selected, others: other_groups(world, group) }
}

/// The other groups that a member of `group` could move to.
pub(crate) fn other_groups(world: &World, group: &Rc<str>) -> Vec<Rc<str>> {
    let groups: BTreeSet<&Rc<str>> = world.consumers().filter_map(|(_, consumer)| consumer.group.as_ref()).collect();
    groups.into_iter().filter(|other| *other != group).cloned().collect()
}

pub(super) fn render_controls(ui: &Ui, crew: &MembershipControls) -> Html {
    html! {
        <div class="crew">
            <button type="button" class="button" onclick={ui.callback(Act::Join(None, crew.group.clone()))}>
                { icon("plus") }{ ui.translate(Word::Consumer) }
            </button>
            if let Some((_, name)) = &crew.selected {
                <span class="dim">{ ui.translate(Word::Selected) }{ ": " }<b>{ &**name }</b></span>
                <button type="button" class="button" onclick={ui.callback(Act::Do(Command::Close { client: name.clone() }))}>
                    { ui.translate(Word::Close) }
                </button>
                { move_to_group_selector(ui, &crew.others, name) }
            }
        </div>
    }
}

pub(crate) fn move_to_group_selector(ui: &Ui, groups: &[Rc<str>], name: &Rc<str>) -> Html {
    if groups.is_empty() {
        return Html::default();
    }
    let name = name.clone();
    let onchange = ui.filter_callback(move |event: Event| {
        Some(Act::Join(Some(name.clone()), selected_value(&event).filter(|group| !group.is_empty())?.into()))
    });
    // The key resets the selector after a move, when the list of groups changes.
    html! {
        <select key={groups.join(",")} class="crew-move" aria-label={ui.translate(Word::MoveToGroup)} {onchange}>
            <option value="" selected=true>{ ui.translate(Word::MoveToGroup) }</option>
            for group in groups {
                <option value={group.to_string()}>{ &**group }</option>
            }
        </select>
    }
}

/// Returns the commands that add a consumer to `group`, with the same settings as the group's last member. If `consumer` names an existing
/// consumer, that consumer is closed first. If it is `None`, a new consumer is created.
pub(crate) fn join_commands(world: &World, consumer: Option<&Rc<str>>, group: &Rc<str>) -> Vec<Command> {
    let Some(like) = members(world, group).last() else { return Vec::new() };
    let mut commands = Vec::new();
    if let Some(name) = consumer.filter(|name| world.client(name).is_some_and(|node| world.is_up(node))) {
        commands.push(Command::Close { client: name.clone() });
    }
    commands.push(Command::Consumer {
        consumer: consumer.cloned().unwrap_or_else(|| next_name(world, &like.name)),
        subscription: like.subscription.clone(),
        group: Some(group.clone()),
        process: like.process,
        configs: like.configs.clone(),
    });
    commands
}

/// The next unused client name with the same prefix as `name`.
fn next_name(world: &World, name: &str) -> Rc<str> {
    let stem = name.trim_end_matches(|c: char| c.is_ascii_digit());
    let number: u64 = name[stem.len()..].parse().unwrap_or(1);
    let mut names = (1..=u64::MAX - number).map(|more| Rc::from(format!("{stem}{}", number + more)));
    names.find(|name: &Rc<str>| world.client(name).is_none()).unwrap_or_else(|| name.into())
}

//! Describes how a configuration change takes effect.

use super::say::say;
use super::{Arg, Lang};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConfigEffect {
    /// The configuration is dynamic and applies at once.
    Live,
    /// This broker restarts.
    Restarts(i32),
    /// All brokers restart, one by one.
    RestartsAll,
    /// The client is closed and opened again.
    Reopens,
}

pub fn describe_config_effect(lang: Lang, effect: ConfigEffect) -> String {
    match effect {
        ConfigEffect::Live => lang.pick("takes effect at once", "바로 적용").to_owned(),
        ConfigEffect::Restarts(id) => say(lang, "restarts only %0", "%0만 재시작", &[Arg::Broker(id)]).text(),
        ConfigEffect::RestartsAll => lang.pick("restarts all brokers, one by one", "모든 브로커를 한 대씩 재시작").to_owned(),
        ConfigEffect::Reopens => lang.pick("restarts the client", "클라이언트를 닫고 새 설정으로 다시 시작").to_owned(),
    }
}

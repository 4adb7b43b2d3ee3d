//! The limits that keep a scenario from exhausting memory. `docs/reference/limits.md` lists them.

/// A limit on the size of a scenario.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Limit {
    /// The commands of a scenario. The recorded requests of external clients do not count, because a recording holds a whole run.
    Commands,
    /// The words of a line.
    Words,
    /// The depth to which `after` and `on` are nested.
    Nesting,
    /// The megabytes of values that one command sends.
    CommandMegabytes,
    /// The megabytes of values that all commands and streams of a scenario send.
    ScenarioMegabytes,
    /// The records that `after` and `on` send in a scenario. The step budget limits those of other commands.
    DeferredRecords,
}

pub(crate) const MEGABYTE: u64 = 1_000_000;

impl Limit {
    /// The largest amount that is allowed.
    pub const fn max(self) -> u64 {
        match self {
            Limit::Commands => 1_000_000,
            Limit::Words => 1_000,
            Limit::Nesting => 8,
            Limit::CommandMegabytes => 250,
            Limit::ScenarioMegabytes => 1_000,
            Limit::DeferredRecords => 200_000,
        }
    }
}

/// How much the commands of a world have sent, as far as a [`Limit`] applies to it.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct SentVolume {
    pub(crate) value_bytes: u64,
    pub(crate) deferred_records: u64,
}

impl SentVolume {
    /// The limit that is exceeded by what has been sent since `start`.
    pub(crate) fn exceeded_limit(self, start: SentVolume) -> Option<Limit> {
        if self.value_bytes.saturating_sub(start.value_bytes) > Limit::ScenarioMegabytes.max() * MEGABYTE {
            return Some(Limit::ScenarioMegabytes);
        }
        (self.deferred_records.saturating_sub(start.deferred_records) > Limit::DeferredRecords.max()).then_some(Limit::DeferredRecords)
    }
}

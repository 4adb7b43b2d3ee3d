//! The lines of a stored run that say which release wrote it, whether it is whole, and how it ended.
//!
//! They are comments of the form `#! name=value …`. A later value replaces an earlier one.
//!
//! ```text
//! #! format=1 release=0.1.0 recording=started
//! cluster brokers=3
//! @12.5
//! #! commands=5b1e07c2 state=91d4
//! #! recording=ended
//! ```

use crate::world::{World, canon};
use std::collections::BTreeMap;

/// The version of the scenario language and of these lines. Text without a version has the first.
const FORMAT: u32 = 1;
/// The release of this program.
pub const RELEASE: &str = env!("CARGO_PKG_VERSION");
/// What a stamp's line begins with.
pub(crate) const PREFIX: &str = "#! ";

/// Whether a text has all that happened to its real clients.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Wholeness {
    #[default]
    Whole,
    /// It is a recording that lacks its end.
    Cut,
    /// It is a copy of a recording whose replay had ended otherwise than the recorded run.
    Diverged,
}

/// What a text says about its own run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Stamp {
    /// The release that wrote the text.
    pub release: Option<String>,
    /// Whether the text has a format that only a later release can read.
    pub(crate) is_too_new: bool,
    pub wholeness: Wholeness,
    /// The [`state_checksum`] at the end of the run. It is `None` if the commands were edited afterwards.
    pub state: Option<u16>,
    /// A checksum of the run's verdicts. It is `None` if the commands were edited afterwards.
    pub verdicts: Option<u16>,
}

impl Stamp {
    /// Reads the stamp of a scenario.
    pub fn read(text: &str) -> Stamp {
        let words = text.lines().filter_map(|line| line.strip_prefix(PREFIX)).flat_map(str::split_whitespace);
        let values: BTreeMap<&str, &str> = words.filter_map(|word| word.split_once('=')).collect();
        let number = |name: &str| u32::from_str_radix(values.get(name)?, 16).ok();
        let is_edited = number("commands").is_some_and(|stored| stored != add_to_checksum(0, text));
        let checksum = |name: &str| number(name).filter(|_| !is_edited).and_then(|number| u16::try_from(number).ok());
        Stamp {
            release: values.get("release").map(|release| (*release).to_owned()),
            is_too_new: values.get("format").and_then(|format| format.parse::<u32>().ok()).is_some_and(|format| format > FORMAT),
            wholeness: match values.get("recording").copied() {
                Some("ended") => Wholeness::Whole,
                Some("diverged") => Wholeness::Diverged,
                None if !lacks_end_time(text) => Wholeness::Whole,
                _ => Wholeness::Cut,
            },
            state: checksum("state"),
            verdicts: checksum("verdicts"),
        }
    }

    /// The part of its text that can be read. The last line of a cut recording may be any beginning of a command.
    pub fn whole_lines<'a>(&self, text: &'a str) -> &'a str {
        if self.wholeness == Wholeness::Cut { text.rfind('\n').map_or("", |end| &text[..=end]) } else { text }
    }

    /// Whether the run ended otherwise when it was stored.
    pub fn contradicts(&self, end: &World) -> bool {
        // A link without a release has all records of a compacted topic, and its checksum covers theirs.
        let checksum =
            || if self.release.is_some() { state_checksum(end) } else { canon::fnv1a(canon::format_state(end).as_bytes()) as u16 };
        self.state.is_some_and(|state| state != checksum())
    }
}

/// Whether a text has the requests of real clients, and breaks off before the line with only a time that a server writes last.
fn lacks_end_time(text: &str) -> bool {
    let timed = || text.lines().filter_map(|line| line.trim().strip_prefix('@')).map(|line| line.split_once(' ').map(|(_, rest)| rest));
    let is_last_timed = text.trim_end().lines().next_back().is_some_and(|line| line.starts_with('@'));
    is_last_timed && timed().all(|command| command.is_some()) && timed().flatten().any(|command| command.starts_with("outside "))
}

/// Continues the checksum of a scenario's commands with more lines. It ignores comments, spaces at the ends of a line, and line endings.
pub fn add_to_checksum(checksum: u32, lines: &str) -> u32 {
    let commands = lines.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
    commands.fold(checksum, |checksum, line| crc32c::crc32c_append(checksum, line.as_bytes()))
}

/// A checksum of what can be seen of a cluster: its brokers, leaders, logs and groups.
pub fn state_checksum(world: &World) -> u16 {
    // The checksum of a compacted batch depends on whether its records are known.
    let state = canon::format_state(world);
    canon::fnv1a(String::from_iter(state.split_whitespace().filter(|word| !word.starts_with("crc="))).as_bytes()) as u16
}

/// The first line of a stored run. A cut one becomes whole with the line from [`end_of_recording`].
pub fn first_line(wholeness: Wholeness) -> String {
    let recording = match wholeness {
        Wholeness::Whole => "",
        Wholeness::Cut => " recording=started",
        Wholeness::Diverged => " recording=diverged",
    };
    format!("{PREFIX}format={FORMAT} release={RELEASE}{recording}\n")
}

/// The line that says how the commands with this checksum end.
pub fn result_line(commands: u32, state: u16) -> String {
    format!("{PREFIX}commands={commands:08x} state={state:04x}\n")
}

/// The line with the checksum of a run's verdicts.
pub(crate) fn verdicts_line(verdicts: u16) -> String {
    format!("{PREFIX}verdicts={verdicts:04x}\n")
}

/// The last line of a whole recording.
pub fn end_of_recording() -> String {
    format!("{PREFIX}recording=ended\n")
}

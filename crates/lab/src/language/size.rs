//! Sizes in bytes as text, such as `500GB` and `1.5MiB`.

use std::fmt;

/// The largest size is a petabyte, so that sums and transfer times can't overflow.
pub(crate) const MAX_BYTES: i64 = 1_000_000_000_000_000;

/// The units by size. Printing prefers the decimal ones.
const UNITS: [(&str, i64); 9] = [
    ("B", 1),
    ("KiB", 1 << 10),
    ("MiB", 1 << 20),
    ("GiB", 1 << 30),
    ("TiB", 1 << 40),
    ("kB", 1_000),
    ("MB", 1_000_000),
    ("GB", 1_000_000_000),
    ("TB", 1_000_000_000_000),
];

/// Parses a positive size. A number without a unit counts bytes, and fractions of a byte are dropped.
pub(super) fn parse_size(text: &str) -> Option<i64> {
    let (number, unit) = text.split_at(text.find(|letter: char| !letter.is_ascii_digit() && letter != '.').unwrap_or(text.len()));
    // `Mb` would be megabits.
    let is_named = |name: &str| name.eq_ignore_ascii_case(unit) && unit.ends_with('B');
    let (_, bytes) = UNITS.iter().find(|(name, _)| is_named(name) || unit.is_empty())?;
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let scaled = [whole, fraction].concat().parse::<i128>().ok()?.checked_mul((*bytes).into())?;
    i64::try_from(scaled / 10_i128.checked_pow(fraction.len().try_into().ok()?)?).ok().filter(|bytes| (1..=MAX_BYTES).contains(bytes))
}

/// Displays a size exactly, in the largest unit that divides it.
#[derive(Clone, Copy, Debug)]
pub struct DisplaySize(pub i64);

impl fmt::Display for DisplaySize {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (unit, bytes) = UNITS.iter().filter(|(_, bytes)| self.0 % bytes == 0).max_by_key(|(_, bytes)| *bytes).unwrap_or(&UNITS[0]);
        write!(f, "{}{unit}", self.0 / bytes)
    }
}

/// Displays a limit with this suffix, or `off`.
pub(super) fn limit_text(limit: Option<i64>, suffix: &str) -> String {
    limit.map_or_else(|| "off".to_owned(), |bytes| format!("{}{suffix}", DisplaySize(bytes)))
}

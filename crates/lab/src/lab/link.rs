//! Encodes a whole run in the fragment of a URL, as `1.PLAYHEAD.DATA` or `1.PLAYHEAD~VIEW.DATA`.
//!
//! - `1` is the format version.
//! - PLAYHEAD is the time in microseconds since the start. Several steps and commands can be due at that time; a suffix such as `-2`
//!   says how many of them have been executed.
//! - VIEW is base64 and describes which parts of the page are open.
//! - DATA is URL-safe base64. It holds a checksum of the scenario, a checksum of the final world, and the deflated scenario.
//!
//! A lesson's URL, `1.q.DATA`, holds the texts of its questions instead of a scenario. Old URLs must keep working, so the deflate
//! dictionary `link-1.txt` must never change.

use super::player::Player;
use super::runner::Runner;
use super::scenario::with_title;
use super::{Lab, Mismatch};
use crate::scenario::error::{LineError, ScenarioError};
use crate::scenario::script::Script;
use crate::scenario::stamp;
use crate::sim::{EPOCH, Micros};
use crate::world::{World, canon};
use base64::engine::general_purpose::{GeneralPurpose, NO_PAD};
use base64::{DecodeError, Engine, alphabet};
use miniz_oxide::deflate::core::{CompressorOxide, TDEFLFlush, compress_to_output, create_comp_flags_from_zip_params};
use miniz_oxide::inflate::TINFLStatus;
use miniz_oxide::inflate::core::{DecompressorOxide, decompress, inflate_flags::TINFL_FLAG_USING_NON_WRAPPING_OUTPUT_BUF};
use percent_encoding::percent_decode_str;
use std::fmt;

const DICTIONARY: &[u8] = include_bytes!("link-1.txt");
/// The maximum size of a decompressed scenario, so that a short URL cannot exhaust memory.
const MAX_SCENARIO_BYTES: usize = 1 << 20;
/// The maximum number of simulation steps for a run opened from a URL: about six hours of the default scenario. URLs are untrusted and must
/// not block the page for long.
pub const MAX_LINK_STEPS: u64 = 2_000_000;
/// The base64 codec for URLs. It allows trailing bits, because a truncated URL may end in the middle of a byte.
const BASE64: GeneralPurpose = GeneralPurpose::new(&alphabet::URL_SAFE, NO_PAD.with_decode_allow_trailing_bits(true));

/// The reason why a shared URL cannot be opened. Character positions start at 1.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LinkError {
    /// The link does not begin with a known version.
    Version { found: String },
    /// The link has invalid data at this position.
    Damaged { at: usize },
    /// The URL is truncated. `act` is the number of the user action that was cut off, counting from 1, or 0 if the setup was cut off.
    CutShort { at: usize, act: usize },
    /// The link can be decoded, but its text is not UTF-8 or fails the checksum.
    Changed,
    /// The scenario is longer than a megabyte.
    TooLong,
    /// The run takes more than the simulation steps that a link may take.
    TooManySteps,
    /// The scenario line with this number cannot be parsed or executed.
    Scenario(ScenarioError),
}

impl fmt::Display for LinkError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            LinkError::Version { found } => write!(f, r#"It has version "{}", but this page reads version "1"."#, found.escape_debug()),
            LinkError::Damaged { at } => write!(f, "It is damaged at character {at}."),
            LinkError::CutShort { at, act: 0 } => write!(f, "It is cut off at character {at}, in the setup."),
            LinkError::CutShort { at, act } => write!(f, "It is cut off at character {at}, in command {act}."),
            LinkError::Changed => f.write_str("It was changed after it was created."),
            LinkError::TooLong => f.write_str("It holds more than a megabyte of text."),
            LinkError::TooManySteps => write!(f, "It takes more than {MAX_LINK_STEPS} simulation steps."),
            LinkError::Scenario(ScenarioError { line, cause }) => write!(f, "Line {line} of its scenario: {cause}"),
        }
    }
}

impl std::error::Error for LinkError {}

/// The decoded contents of a shared URL.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DecodedLink {
    pub scenario: String,
    /// The playhead, as returned by [`Lab::playhead_position`].
    playhead: (Micros, Option<u64>),
    view: String,
    end_state_checksum: u16,
}

impl DecodedLink {
    /// The scenario with a line that says how it ended when the link was made.
    pub fn stamped_scenario(&self) -> String {
        format!("{}{}", self.scenario, stamp::result_line(stamp::add_to_checksum(0, &self.scenario), self.end_state_checksum))
    }
}

/// A run that was opened from a shared URL, paused at the playhead position that the URL specifies.
#[derive(Clone, Debug)]
pub struct OpenedLink {
    pub player: Player,
    /// The run's title, or empty if it has none.
    pub title: String,
    /// How the run differs from the one that the URL was made of. Another release may give another result.
    pub mismatch: Option<Mismatch>,
    /// Which parts of the page were open, in a format that the page defines.
    pub view: String,
}

/// Encodes a run, its optional title and the page's view state as a URL fragment. It has no records of real clients.
pub fn encode_link(lab: &Lab, title: &str, view: &str) -> String {
    encode_scenario(&lab.scenario_to_share(title), lab, view)
}

/// Like [`encode_link`], for a run of any length.
///
/// # Errors
/// Fails with the reason why the link could not be opened.
pub fn checked_link(lab: &Lab, title: &str, view: &str) -> Result<String, LinkError> {
    let link = encode_link(lab, title, view);
    let script = Script::parse(&decode(&link)?.scenario).map_err(LinkError::Scenario)?;
    Runner::new(World::new(), MAX_LINK_STEPS).run(&script).map_err(|_| LinkError::TooManySteps)?;
    Ok(link)
}

/// Encodes a short run without real clients. It leaves the verdicts out, so that the front page does not need the code that finds them.
pub fn encode_figure(lab: &Lab, title: &str) -> String {
    encode_scenario(&(lab.first_line() + &with_title(title, lab.scenario())), lab, "")
}

fn encode_scenario(scenario: &str, lab: &Lab, view: &str) -> String {
    let (at, done) = lab.playhead_position();
    let done = done.map_or(String::new(), |done| format!("-{done}"));
    let view = if view.is_empty() { String::new() } else { format!("~{}", BASE64.encode(view)) };
    format!("1.{}{done}{view}.{}", at - EPOCH, pack(scenario, stamp::state_checksum(&lab.world_at_end())))
}

/// Encodes `text` and a 16-bit `number` as the DATA part of a URL fragment.
pub fn pack(text: &str, number: u16) -> String {
    let mut data = checksum(text).to_be_bytes().to_vec();
    data.extend(number.to_be_bytes());
    deflate(text.as_bytes(), &mut data);
    BASE64.encode(data)
}

/// Decodes a URL fragment and simulates its run.
///
/// # Errors
/// Fails if the link cannot be decoded or its scenario cannot be run. A command that is rejected after the cluster was created only ends
/// the run early.
pub fn open(link: &str) -> Result<OpenedLink, LinkError> {
    let link = decode(link)?;
    let script = Script::parse(&link.stamped_scenario()).map_err(LinkError::Scenario)?;
    let (mut player, ran) = Player::run(&script, MAX_LINK_STEPS);
    match &ran {
        // A newer version may reject a command that was once accepted. The run then ends at that command.
        Err(ScenarioError { cause: LineError::Refused(_), .. }) if player.lab.world().created.is_some() => {}
        Err(error) => return Err(LinkError::Scenario(error.clone())),
        Ok(()) => {}
    }
    let mismatch = player.lab.mismatch();
    player.lab.seek_position(link.playhead);
    // What the visitor is going to watch gets captions, which the setup does not.
    player.lab.mark_setup(player.lab.setup_len().min(player.lab.applied_count()));
    player.playing = false;
    Ok(OpenedLink { player, title: script.title().to_owned(), mismatch, view: link.view })
}

/// Decodes a URL fragment without simulating its run.
///
/// # Errors
/// Fails if the version is unknown, or if the link is damaged, truncated or too long.
pub fn decode(link: &str) -> Result<DecodedLink, LinkError> {
    // Some chat and mail programs escape `~`.
    let link: &str = &percent_decode_str(link).decode_utf8_lossy();
    let Some(rest) = link.strip_prefix("1.") else {
        return Err(LinkError::Version { found: link.split('.').next().unwrap_or_default().chars().take(20).collect() });
    };
    let (playhead, data) = rest.split_once('.').ok_or_else(|| LinkError::CutShort { at: link.chars().count(), act: 0 })?;
    let (playhead, view) = playhead.split_once('~').unwrap_or((playhead, ""));
    let place = parse_playhead(playhead).ok_or(LinkError::Damaged { at: 3 })?;
    let view = BASE64.decode(view).ok().and_then(|view| String::from_utf8(view).ok());
    let view = view.ok_or(LinkError::Damaged { at: 4 + playhead.len() })?;
    let (scenario, ending) = unpack(link, link.len() - data.len())?;
    Ok(DecodedLink { scenario, playhead: place, view, end_state_checksum: ending })
}

/// Decodes the DATA part of a link, which starts at byte `data_at`. The inverse of [`pack`].
pub fn unpack(link: &str, data_at: usize) -> Result<(String, u16), LinkError> {
    // Chat programs treat trailing punctuation as part of a URL.
    let data = link[data_at..].trim_end_matches(|c: char| !c.is_ascii_alphanumeric() && !"-_".contains(c));
    // A single leftover base64 character does not encode a byte.
    let whole = if data.len() % 4 == 1 { &data.as_bytes()[..data.len() - 1] } else { data.as_bytes() };
    let bytes = BASE64.decode(whole).map_err(|error| match error {
        DecodeError::InvalidByte(at, _) => LinkError::Damaged { at: data_at + at + 1 },
        _ => LinkError::Damaged { at: data_at + 1 },
    })?;
    let [a, b, c, d, deflated @ ..] = &bytes[..] else { return Err(LinkError::CutShort { at: link.chars().count(), act: 0 }) };
    let (status, read, text) = inflate(deflated);
    match status {
        TINFLStatus::Done if read == deflated.len() => {}
        TINFLStatus::HasMoreOutput => return Err(LinkError::TooLong),
        TINFLStatus::NeedsMoreInput | TINFLStatus::FailedCannotMakeProgress => {
            let act = text.split(|byte| *byte == b'\n').filter(|line| line.starts_with(b"@")).count();
            return Err(LinkError::CutShort { at: link.len(), act });
        }
        _ => return Err(LinkError::Damaged { at: data_at + (4 + read) * 4 / 3 + 1 }),
    }
    let text = String::from_utf8(text).map_err(|_| LinkError::Changed)?;
    if checksum(&text) != u16::from_be_bytes([*a, *b]) {
        return Err(LinkError::Changed);
    }
    Ok((text, u16::from_be_bytes([*c, *d])))
}

fn parse_playhead(text: &str) -> Option<(Micros, Option<u64>)> {
    let number = |digits: &str| digits.bytes().all(|b| b.is_ascii_digit()).then(|| digits.parse::<u32>().ok().map(u64::from))?;
    let (since, done) = text.split_once('-').map_or((text, None), |(since, done)| (since, Some(done)));
    let since = since.bytes().all(|b| b.is_ascii_digit()).then(|| since.parse::<Micros>().ok())??;
    Some((EPOCH.checked_add(since)?, done.map_or(Some(None), |done| number(done).map(Some))?))
}

fn checksum(text: &str) -> u16 {
    canon::fnv1a(text.as_bytes()) as u16
}

fn deflate(text: &[u8], data: &mut Vec<u8>) {
    let mut deflater = CompressorOxide::new(create_comp_flags_from_zip_params(10, 0, 0));
    // Compress the dictionary first and discard that output, so that the compressed text can refer back to the dictionary.
    compress_to_output(&mut deflater, DICTIONARY, TDEFLFlush::Sync, |_| true);
    compress_to_output(&mut deflater, text, TDEFLFlush::Finish, |bytes| {
        data.extend_from_slice(bytes);
        true
    });
}

/// Returns the status, the number of input bytes read, and the text inflated so far.
fn inflate(data: &[u8]) -> (TINFLStatus, usize, Vec<u8>) {
    let begin = DICTIONARY.len();
    let mut text = vec![0; begin + MAX_SCENARIO_BYTES];
    text[..begin].copy_from_slice(DICTIONARY);
    let flags = TINFL_FLAG_USING_NON_WRAPPING_OUTPUT_BUF;
    let (status, read, written) = decompress(&mut DecompressorOxide::new(), data, &mut text, begin, flags);
    (status, read, text[begin..begin + written].to_vec())
}

//! Kafka's message definitions, and the conversion between messages on the wire and JSON.
//!
//! The JSON omits null and fields that have their default. UUIDs are in base64, as Kafka prints them, and each byte of a byte field is one
//! character.

use crate::records;
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use std::fs;
use std::ops::RangeInclusive;
use std::path::Path;
use std::sync::LazyLock;

pub(crate) const ZERO_UUID: &str = "AAAAAAAAAAAAAAAAAAAAAA";

static DEFINITIONS: LazyLock<BTreeMap<String, Value>> = LazyLock::new(|| {
    let files = fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("../wire/messages")).expect("the message definitions");
    let definitions = files.flatten().map(|file| {
        let text = fs::read_to_string(file.path()).expect("a readable definition");
        let json: String = text.lines().filter(|line| !line.trim_start().starts_with("//")).collect();
        serde_json::from_str::<Value>(&json).expect("a definition in JSON")
    });
    definitions.map(|definition| (text(&definition["name"]).to_owned(), definition)).collect()
});

/// The name and the supported versions of each API that the server handles.
pub fn apis() -> impl Iterator<Item = (&'static str, RangeInclusive<i16>)> {
    DEFINITIONS.iter().filter_map(|(name, definition)| {
        let versions = version_range(&definition["validVersions"]);
        let last = versions.end() - i16::from(definition["latestVersionUnstable"] == true);
        Some((name.strip_suffix("Request")?, *versions.start()..=last))
    })
}

pub(crate) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

pub(crate) fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// Parses "3", "3-5", "3+" or "none".
fn version_range(value: &Value) -> RangeInclusive<i16> {
    let range = text(value).replace('+', "-32767");
    let (first, last) = range.split_once('-').unwrap_or((&range, &range));
    first.parse().unwrap_or(i16::MAX)..=last.parse().unwrap_or(i16::MIN)
}

/// A message definition in one version.
#[derive(Clone, Copy)]
pub(crate) struct Message {
    definition: &'static Value,
    pub(crate) version: i16,
}

impl Message {
    pub(crate) fn named(name: &str, version: i16) -> Result<Message, String> {
        let definition = DEFINITIONS.get(name).ok_or_else(|| format!("found {name}, expected a message in crates/wire/messages"))?;
        Ok(Message { definition, version })
    }

    /// Finds the `coordinator-key` or `coordinator-value` of a record type.
    pub(crate) fn of_record(kind: &str, record_type: i64, version: i16) -> Option<Message> {
        let found = DEFINITIONS.values().find(|definition| definition["type"] == kind && definition["apiKey"] == record_type);
        found.map(|definition| Message { definition, version })
    }

    pub(crate) fn name(self) -> &'static str {
        text(&self.definition["name"])
    }

    pub(crate) fn api_key(self) -> i16 {
        self.definition["apiKey"].as_i64().unwrap_or_default() as i16
    }

    pub(crate) fn is_flexible(self) -> bool {
        version_range(&self.definition["flexibleVersions"]).contains(&self.version)
    }

    pub(crate) fn root(self) -> &'static Value {
        self.definition
    }

    /// The definitions of the fields that a struct has in this version.
    pub(crate) fn fields(self, of: &'static Value) -> impl Iterator<Item = &'static Value> {
        let common = list(&self.definition["commonStructs"]).iter().find(|common| text(&common["name"]) == element_type(of));
        list(&common.unwrap_or(of)["fields"])
            .iter()
            .filter(move |field| self.includes(field.get("versions").unwrap_or(&field["taggedVersions"])))
    }

    pub(crate) fn includes(self, versions: &Value) -> bool {
        version_range(versions).contains(&self.version)
    }

    pub(crate) fn encode(self, value: &Value, out: &mut Vec<u8>) -> Result<(), String> {
        self.encode_struct(self.definition, value, out)
    }

    fn encode_struct(self, of: &'static Value, value: &Value, out: &mut Vec<u8>) -> Result<(), String> {
        let common = list(&self.definition["commonStructs"]).iter().find(|common| text(&common["name"]) == element_type(of));
        let is_defined = |name: &&String| list(&common.unwrap_or(of)["fields"]).iter().any(|field| field["name"] == **name);
        if let Some(name) = value.as_object().into_iter().flat_map(Map::keys).find(|name| !is_defined(name)) {
            return Err(format!("found the field {name}, which {} does not have", text(&of["name"])));
        }
        let mut tagged = Vec::new();
        for field in self.fields(of) {
            let value = &value[text(&field["name"])];
            if !self.includes(&field["taggedVersions"]) {
                self.encode_field(field, value, out)?;
            } else if !value.is_null() {
                let mut bytes = Vec::new();
                self.encode_field(field, value, &mut bytes)?;
                tagged.push((field["tag"].as_u64().unwrap_or_default(), bytes));
            }
        }
        if self.is_flexible() {
            put_unsigned_varint(tagged.len() as u64, out);
            for (tag, bytes) in tagged {
                put_unsigned_varint(tag, out);
                put_unsigned_varint(bytes.len() as u64, out);
                out.extend(bytes);
            }
        }
        Ok(())
    }

    fn encode_field(self, field: &'static Value, value: &Value, out: &mut Vec<u8>) -> Result<(), String> {
        let (kind, is_nullable) = (text(&field["type"]), self.includes(&field["nullableVersions"]));
        match (is_struct(kind), value) {
            (true, Value::Null) if is_nullable => out.push(0xff),
            (true, _) => {
                out.extend(is_nullable.then_some(1));
                self.encode_struct(field, value, out)?;
            }
            (_, Value::Null) if is_nullable => self.put_length(kind, -1, out),
            _ if kind.starts_with("[]") => {
                self.put_length(kind, list(value).len() as i64, out);
                list(value).iter().try_for_each(|item| self.encode_item(field, item, out))?;
            }
            (_, Value::Null) => self.encode_item(field, &default(field), out)?,
            _ => self.encode_item(field, value, out)?,
        }
        Ok(())
    }

    fn encode_item(self, field: &'static Value, value: &Value, out: &mut Vec<u8>) -> Result<(), String> {
        let (kind, wrong) = (element_type(field), || format!("found {value} in {}, expected {}", field["name"], field["type"]));
        let bytes = match kind {
            "string" => text(value).as_bytes().to_vec(),
            "bytes" => from_latin1(text(value)),
            "records" => records::encode(list(value))?,
            _ if is_struct(kind) => return self.encode_struct(field, value, out),
            _ => {
                match kind {
                    "bool" => out.push((value == true).into()),
                    "float64" => out.extend(value.as_f64().or(value.is_null().then_some(0.0)).ok_or_else(wrong)?.to_be_bytes()),
                    "uuid" => out.extend(BASE64_URL_SAFE_NO_PAD.decode(value.as_str().unwrap_or(ZERO_UUID)).map_err(|_| wrong())?),
                    _ => out.extend(&value.as_i64().or(value.is_null().then_some(0)).ok_or_else(wrong)?.to_be_bytes()[8 - width(kind)..]),
                }
                return Ok(());
            }
        };
        self.put_length(kind, bytes.len() as i64, out);
        out.extend(bytes);
        Ok(())
    }

    fn put_length(self, kind: &str, length: i64, out: &mut Vec<u8>) {
        match (self.is_flexible(), kind) {
            (true, _) => put_unsigned_varint((length + 1) as u64, out),
            (false, "string") => out.extend((length as i16).to_be_bytes()),
            (false, _) => out.extend((length as i32).to_be_bytes()),
        }
    }

    pub(crate) fn decode(self, from: &mut Reader) -> Result<Value, String> {
        self.decode_struct(self.definition, from)
    }

    fn decode_struct(self, of: &'static Value, from: &mut Reader) -> Result<Value, String> {
        let mut found = Vec::new();
        for field in self.fields(of).filter(|field| !self.includes(&field["taggedVersions"])) {
            found.push((field, self.decode_field(field, from)?));
        }
        for _ in 0..if self.is_flexible() { from.unsigned_varint()? } else { 0 } {
            let (tag, length) = (from.unsigned_varint()?, from.unsigned_varint()?);
            let field = self.fields(of).find(|field| field["tag"] == tag).ok_or_else(|| format!("the tag {tag} is unknown"))?;
            found.push((field, self.decode_field(field, &mut Reader(from.take(length as usize)?))?));
        }
        let is_shown = |(field, value): &(&Value, Value)| {
            let is_empty = ["", ZERO_UUID].iter().any(|empty| value == empty) || *value == json!([]) || *value == json!({});
            let is_usual = *value == default(field) || value == "NONE" || (field["name"] == "ThrottleTimeMs" && value == 0);
            !value.is_null() && (self.includes(&field["nullableVersions"]) || !(is_empty || is_usual))
        };
        Ok(found.into_iter().filter(is_shown).map(|(field, value)| (text(&field["name"]).to_owned(), value)).collect())
    }

    fn decode_field(self, field: &'static Value, from: &mut Reader) -> Result<Value, String> {
        let (kind, is_nullable) = (text(&field["type"]), self.includes(&field["nullableVersions"]));
        let value = if kind.starts_with("[]") {
            let items = self.length(kind, from)?.map(|length| (0..length).map(|_| self.decode_item(field, from)).collect());
            items.transpose()?.unwrap_or_default()
        } else if is_struct(kind) && is_nullable && from.int(1)? <= 0 {
            Value::Null
        } else {
            self.decode_item(field, from)?
        };
        if value.is_null() && !is_nullable { Err(format!("found null in {}, which is not nullable", field["name"])) } else { Ok(value) }
    }

    fn decode_item(self, field: &'static Value, from: &mut Reader) -> Result<Value, String> {
        Ok(match element_type(field) {
            kind @ ("string" | "bytes" | "records") => match (self.length(kind, from)?, kind) {
                (None, _) => Value::Null,
                (Some(length), "string") => String::from_utf8_lossy(from.take(length)?).into(),
                (Some(length), "bytes") => to_latin1(from.take(length)?),
                (Some(length), _) => records::decode(from.take(length)?)?,
            },
            "bool" => (from.int(1)? != 0).into(),
            "uuid" => BASE64_URL_SAFE_NO_PAD.encode(from.take(16)?).into(),
            "float64" => f64::from_bits(from.int(8)? as u64).into(),
            "uint16" => (from.int(2)? as u16).into(),
            "int16" if text(&field["name"]).ends_with("ErrorCode") => error_name(from.int(2)?),
            kind if is_struct(kind) => self.decode_struct(field, from)?,
            kind => from.int(width(kind))?.into(),
        })
    }

    fn length(self, kind: &str, from: &mut Reader) -> Result<Option<usize>, String> {
        let length = if self.is_flexible() { from.unsigned_varint()? as i64 - 1 } else { from.int(if kind == "string" { 2 } else { 4 })? };
        Ok(usize::try_from(length).ok())
    }
}

/// A field's type, or the type of its elements.
pub(crate) fn element_type(field: &Value) -> &str {
    text(&field["type"]).trim_start_matches("[]")
}

pub(crate) fn is_struct(kind: &str) -> bool {
    kind.starts_with(char::is_uppercase)
}

/// The size of a number in bytes.
fn width(kind: &str) -> usize {
    kind.trim_start_matches(char::is_alphabetic).parse().unwrap_or(64) / 8
}

/// The default that a field's definition states, or null.
fn default(field: &Value) -> Value {
    match (&field["default"], text(&field["type"])) {
        (Value::Null, "bool") => false.into(),
        (Value::String(text), kind) if kind != "string" => match text.strip_prefix("0x") {
            Some(digits) => i64::from_str_radix(digits, 16).ok().into(),
            None => serde_json::from_str(text).unwrap_or_default(),
        },
        (default, "string") if default == "null" => Value::Null,
        (default, _) => default.clone(),
    }
}

fn error_name(code: i64) -> Value {
    let names = include_str!("../../kafka/src/errors.txt").lines().chain(["0 NONE"]);
    let mut name = names.filter_map(|line| line.strip_prefix(&format!("{code} "))?.split(' ').next());
    name.next().map_or(code.into(), Value::from)
}

pub(crate) fn to_latin1(bytes: &[u8]) -> Value {
    bytes.iter().map(|byte| char::from(*byte)).collect::<String>().into()
}

pub(crate) fn from_latin1(text: &str) -> Vec<u8> {
    text.chars().map(|letter| letter as u8).collect()
}

pub(crate) fn put_unsigned_varint(mut value: u64, out: &mut Vec<u8>) {
    while value >= 0x80 {
        out.push(value as u8 | 0x80);
        value >>= 7;
    }
    out.push(value as u8);
}

/// The unread bytes of a message.
pub(crate) struct Reader<'a>(pub(crate) &'a [u8]);

impl<'a> Reader<'a> {
    pub(crate) fn take(&mut self, length: usize) -> Result<&'a [u8], String> {
        let (taken, rest) = self.0.split_at_checked(length).ok_or_else(|| format!("found {} bytes, expected {length}", self.0.len()))?;
        self.0 = rest;
        Ok(taken)
    }

    /// Reads a signed big-endian number of `width` bytes.
    pub(crate) fn int(&mut self, width: usize) -> Result<i64, String> {
        let bytes = self.take(width)?;
        Ok(bytes.iter().fold(i64::from(bytes[0] as i8 >> 7), |value, byte| value << 8 | i64::from(*byte)))
    }

    pub(crate) fn unsigned_varint(&mut self) -> Result<u64, String> {
        let mut value = 0;
        for shift in (0..64).step_by(7) {
            let byte = self.take(1)?[0];
            value |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                break;
            }
        }
        Ok(value)
    }
}

//! Symbols such as `$id:orders` for the values that differ between any two clusters: ids, addresses and clocks.

use crate::schema::text;
use crate::visit_fields;
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use regex::{Captures, Regex};
use serde_json::Value;
use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::LazyLock;
use std::time::SystemTime;

/// A number that is this close to the current time in milliseconds is a timestamp.
const CLOCK_RANGE_MS: i64 = 400 * 86_400_000;
/// `$now` is this long before the conversation, so that a timestamp from a broker's clock never equals one from a request.
const NOW_OFFSET_MS: i64 = 60_000;

static TIMESTAMP: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"\b\d{13}\b|-92233\d{14}").expect("a valid expression"));
static MEMBER_ID: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"^(\w*)-[0-9a-f-]{36}$").expect("a valid expression"));
static PRODUCER_ID: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"(?i)(producer(?: ?id)?[ =]+)(\d+)").expect("a valid expression"));

pub(crate) struct Symbols {
    brokers: Vec<SocketAddr>,
    now_ms: i64,
    sent_timestamps: BTreeSet<i64>,
    /// Each symbol with its value in this cluster.
    bound: Vec<(String, Value)>,
}

impl Symbols {
    pub(crate) fn new(brokers: &[SocketAddr]) -> Symbols {
        let now_ms = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as i64 - NOW_OFFSET_MS;
        Symbols { brokers: brokers.to_vec(), now_ms, sent_timestamps: BTreeSet::new(), bound: Vec::new() }
    }

    /// Gives a new value a symbol. The symbol's earlier values get one more apostrophe.
    pub(crate) fn bind(&mut self, symbol: String, value: &Value) {
        if self.bound.iter().all(|(_, known)| known != value) {
            self.bound.iter_mut().filter(|(known, _)| known.trim_end_matches('\'') == symbol).for_each(|(known, _)| known.push('\''));
            self.bound.push((symbol, value.clone()));
        }
    }

    /// Replaces the symbols in a request with their values. A symbol without a value gets one that the cluster does not know.
    pub(crate) fn resolve(&mut self, request: &mut Value, version: i16) {
        visit_fields("", request, &mut |_, value| {
            if let Some(text) = value.as_str() {
                *value = self.value_of(text.replace("$v", &version.to_string()));
            }
        });
    }

    fn value_of(&mut self, symbol: String) -> Value {
        if let Some((_, value)) = self.bound.iter().find(|(known, _)| *known == symbol) {
            return value.clone();
        }
        if let Some(offset) = symbol.strip_prefix("$now") {
            let timestamp = self.now_ms + offset.parse().unwrap_or(0);
            self.sent_timestamps.insert(timestamp);
            return timestamp.into();
        }
        let hash = crc32c::crc32c(symbol.as_bytes());
        let unknown: Value = match symbol.split_once(':') {
            Some(("$id", _)) => BASE64_URL_SAFE_NO_PAD.encode(hash.to_be_bytes().repeat(4)).into(),
            Some(("$producer", _)) => (1_000_000 + i64::from(hash)).into(),
            Some(("$member", _)) => format!("unknown-{hash:08x}").into(),
            _ => return symbol.into(),
        };
        self.bind(symbol, &unknown);
        unknown
    }

    /// Binds the member id or producer id that a response gives to `client`, unless the request named it.
    pub(crate) fn learn(&mut self, client: &str, api: &str, request: &Value, response: &Value) {
        let (field, symbol) =
            if matches!(api, "InitProducerId" | "EndTxn") { ("ProducerId", "$producer") } else { ("MemberId", "$member") };
        let id = &response[field];
        let is_id = !text(id).is_empty() || (id.as_i64().is_some_and(|id| id >= 0) && response["ErrorCode"].is_null());
        if is_id && request[field] != *id {
            self.bind(format!("{symbol}:{client}"), id);
        }
        // Other responses can list a member before it has got its own response. Its id begins with its client id.
        visit_fields("", &mut response.clone(), &mut |_, value| {
            if let Some(found) = MEMBER_ID.captures(text(value)) {
                self.bind(format!("$member:{}", &found[1]), value);
            }
        });
    }

    /// Replaces the values in a response with their symbols, also within error messages.
    pub(crate) fn symbolize(&self, response: &mut Value) {
        self.symbolize_addresses(response);
        visit_fields("", response, &mut |name, value| {
            let symbol = match (&*value, value.as_i64()) {
                (_, Some(id)) if name.eq_ignore_ascii_case("ProducerId") => self.producer_symbol(id),
                (_, Some(number)) => self.time_symbol(number),
                (Value::String(text), _) => Some(self.symbolize_text(text)),
                _ => None,
            };
            *value = symbol.map_or(value.take(), Value::from);
        });
    }

    /// Replaces each pair of `Host` and `Port` that is a broker's address with that broker's symbol.
    fn symbolize_addresses(&self, value: &mut Value) {
        let is_address = |broker: &SocketAddr| value["Host"] == broker.ip().to_string() && value["Port"] == broker.port();
        if let Some(index) = self.brokers.iter().position(is_address) {
            (value["Host"], value["Port"]) = (format!("$host:{}", index + 1).into(), format!("$port:{}", index + 1).into());
        }
        match value {
            Value::Object(fields) => fields.values_mut().for_each(|value| self.symbolize_addresses(value)),
            Value::Array(items) => items.iter_mut().for_each(|item| self.symbolize_addresses(item)),
            _ => {}
        }
    }

    fn symbolize_text(&self, text: &str) -> String {
        let ids = self.bound.iter().filter_map(|(symbol, value)| Some((symbol, value.as_str()?)));
        let text = ids.fold(text.to_owned(), |text, (symbol, id)| if text.contains(id) { text.replace(id, symbol) } else { text });
        let text = TIMESTAMP.replace_all(&text, |found: &Captures| {
            // A limit of `Long.MAX_VALUE` before the current time is a clock value too.
            let number = found[0].parse().map(|number: i64| if number < 0 { number + i64::MAX } else { number });
            number.ok().and_then(|number| self.time_symbol(number)).unwrap_or_else(|| found[0].to_owned())
        });
        let text = PRODUCER_ID.replace_all(&text, |found: &Captures| {
            let symbol = found[2].parse().ok().and_then(|id| self.producer_symbol(id));
            format!("{}{}", &found[1], symbol.as_deref().unwrap_or(&found[2]))
        });
        text.into_owned()
    }

    fn producer_symbol(&self, id: i64) -> Option<String> {
        self.bound.iter().find(|(_, value)| *value == id).map(|(symbol, _)| symbol.clone())
    }

    fn time_symbol(&self, number: i64) -> Option<String> {
        match number.saturating_sub(self.now_ms) {
            0 => Some("$now".to_owned()),
            offset if self.sent_timestamps.contains(&number) => Some(format!("$now{offset:+}")),
            offset => (offset.saturating_abs() < CLOCK_RANGE_MS).then(|| "$clock".to_owned()),
        }
    }
}

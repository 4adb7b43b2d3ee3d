//! Loads the reference frames, which `Frames.java` generates with Kafka's own classes.

use kafka_wire::{ApiKey, Bytes, RequestHeader};

pub(crate) struct Frame {
    pub(crate) is_request: bool,
    /// The request header. For a response, this is the header of the corresponding request.
    pub(crate) header: RequestHeader,
    /// The header and the message, without the length prefix.
    pub(crate) bytes: Bytes,
}

pub(crate) fn frames() -> Vec<Frame> {
    let read = |line: &str| {
        let [name, version, hex] = line.split(' ').collect::<Vec<_>>()[..] else { panic!("{line}") };
        let (is_request, name) = name.strip_suffix("Request").map_or((false, name.trim_end_matches("Response")), |name| (true, name));
        let api = *ApiKey::ALL.iter().find(|api| format!("{api:?}") == name).unwrap_or_else(|| panic!("{name} is missing"));
        let bytes = (0..hex.len()).step_by(2).map(|at| u8::from_str_radix(&hex[at..at + 2], 16).expect("hex")).collect();
        Frame { is_request, header: header(api, version.parse().expect("a version")), bytes }
    };
    include_str!("frames.txt").lines().map(read).collect()
}

pub(crate) fn header(api: ApiKey, version: i16) -> RequestHeader {
    RequestHeader { api, version, correlation_id: 7, client_id: Some("a client".into()) }
}

//! The messages of Kafka's protocol, in every version that Kafka 4.4 speaks.
//!
//! Each message is a plain struct, such as [`MetadataRequest`], with the fields of all versions. `build.rs` writes them from Kafka's own
//! definitions in `messages/`; to get another API, put its two files there. A field that a version doesn't have is left out when a message
//! is written, and has its default when one is read. What follows a message in its frame is ignored, because librdkafka sends too much.
//!
//! Strings and records share the memory of the frame they were read from.

#![forbid(unsafe_code)]

mod value;

pub use bytes::Bytes;
pub use bytestring::ByteString;
pub use value::{Error, Result};

use std::ops::RangeInclusive;
use value::{Reader, Value, Writer};

/// What stands before a request.
#[derive(Clone, Debug, PartialEq)]
pub struct RequestHeader {
    pub api: ApiKey,
    pub version: i16,
    pub correlation_id: i32,
    pub client_id: Option<ByteString>,
}

impl RequestHeader {
    /// Takes the header from a frame (without the frame's length). The version can be one that isn't supported: Kafka answers an
    /// ApiVersions request even then, in version 0.
    pub fn decode(frame: &mut Bytes) -> Result<Self> {
        let mut from = Reader::new(std::mem::take(frame));
        let api = i16::decode(&mut from)?;
        let api = ApiKey::new(api).ok_or(Error::UnknownApi(api))?;
        let (version, correlation_id) = (i16::decode(&mut from)?, i32::decode(&mut from)?);
        // The client's id has a long length in all versions, because brokers read it before they know whether they support the version.
        let client_id = Option::decode(&mut from)?;
        from.flexible = api.is_flexible(version);
        from.skip_tags()?;
        *frame = from.left;
        Ok(Self { api, version, correlation_id, client_id })
    }
}

impl Request {
    /// Reads what follows the header.
    pub fn decode(header: &RequestHeader, body: Bytes) -> Result<Self> {
        Self::decode_body(header.api, &mut Reader::of(header.api, header.version, body)?)
    }

    /// Writes the frame with its length. The header has to name this request's API.
    pub fn encode(&self, header: &RequestHeader) -> Vec<u8> {
        frame(header.version, |to| {
            (header.api as i16).encode(to);
            header.version.encode(to);
            header.correlation_id.encode(to);
            header.client_id.encode(to);
            to.flexible = header.api.is_flexible(header.version);
            to.no_tags();
            self.encode_body(to);
        })
    }
}

impl Response {
    /// Reads the response to a request from its frame (without the frame's length).
    pub fn decode(request: &RequestHeader, frame: Bytes) -> Result<Self> {
        let mut from = Reader::of(request.api, request.version, frame)?;
        let correlation_id = i32::decode(&mut from)?;
        if correlation_id != request.correlation_id {
            return Err(Error::Correlation(correlation_id));
        }
        if request.api != ApiKey::ApiVersions {
            from.skip_tags()?;
        }
        Self::decode_body(request.api, &mut from)
    }

    /// Writes the frame with its length.
    pub fn encode(&self, version: i16, correlation_id: i32) -> Vec<u8> {
        frame(version, |to| {
            correlation_id.encode(to);
            to.flexible = self.api().is_flexible(version);
            // A client that asks for the versions doesn't know yet whether the broker's headers have tagged fields (KIP-511).
            if self.api() != ApiKey::ApiVersions {
                to.no_tags();
            }
            self.encode_body(to);
        })
    }
}

fn frame(version: i16, content: impl FnOnce(&mut Writer)) -> Vec<u8> {
    let mut to = Writer { bytes: vec![0; 4], version, flexible: false };
    content(&mut to);
    let length = to.bytes.len() as u32 - 4;
    to.bytes[..4].copy_from_slice(&length.to_be_bytes());
    to.bytes
}

/// Each line: an API with its key, its versions, the first flexible one, and its messages.
macro_rules! apis {
    ($($api:ident = $key:literal, $versions:expr, $flexible:literal, $request:ident, $response:ident;)*) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[repr(i16)]
        pub enum ApiKey {
            $($api = $key,)*
        }

        impl ApiKey {
            pub const ALL: &[ApiKey] = &[$(ApiKey::$api,)*];

            pub fn new(key: i16) -> Option<ApiKey> {
                match key {
                    $($key => Some(ApiKey::$api),)*
                    _ => None,
                }
            }

            pub fn versions(self) -> RangeInclusive<i16> {
                match self {
                    $(ApiKey::$api => $versions,)*
                }
            }

            fn is_flexible(self, version: i16) -> bool {
                match self {
                    $(ApiKey::$api => version >= $flexible,)*
                }
            }
        }

        apis!(Request $($api $request)*);
        apis!(Response $($api $response)*);
    };
    ($kind:ident $($api:ident $message:ident)*) => {
        #[derive(Clone, Debug, PartialEq)]
        pub enum $kind {
            $($api($message),)*
        }

        impl $kind {
            pub fn api(&self) -> ApiKey {
                match self {
                    $($kind::$api(_) => ApiKey::$api,)*
                }
            }

            fn decode_body(api: ApiKey, from: &mut Reader) -> Result<Self> {
                Ok(match api {
                    $(ApiKey::$api => $kind::$api(Value::decode(from)?),)*
                })
            }

            fn encode_body(&self, to: &mut Writer) {
                match self {
                    $($kind::$api(message) => message.encode(to),)*
                }
            }
        }

        $(impl From<$message> for $kind {
            fn from(message: $message) -> Self {
                $kind::$api(message)
            }
        })*
    };
}

include!(concat!(env!("OUT_DIR"), "/messages.rs"));

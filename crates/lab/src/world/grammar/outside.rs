//! Parses `outside` commands: the inputs from external clients that a server recorded.
//!
//! A request is serialized with `postcard` and encoded in base64, so old recordings can be opened as long as the types in `kafka::protocol`
//! keep their layout.

use super::{ExpectedSyntax, LineParser, Parsed, Word, is_client};
use crate::kafka::protocol::{AdminRequest, Request};
use crate::world::command::{Library, Outside};
use base64::Engine;
use base64::engine::general_purpose::{GeneralPurpose, URL_SAFE_NO_PAD};
use std::rc::Rc;

/// The base64 variant that encodes a request's bytes in an `outside` command.
pub(in crate::world) const REQUEST_BASE64: GeneralPurpose = URL_SAFE_NO_PAD;

/// Converts a client id into a name that is valid in commands.
pub(in crate::world) fn client_name(text: &str) -> String {
    let name: String = text.chars().map(|c| if c.is_alphanumeric() || "._-".contains(c) { c } else { '_' }).collect();
    match name.as_str() {
        "" => "client".into(),
        name if is_client(name) => name.into(),
        name => format!("client-{name}"),
    }
}

pub(super) fn parse_outside(line: &mut LineParser) -> Parsed<Outside> {
    let connection = line.next(ExpectedSyntax::Number(0, i64::MAX))?.number(0, i64::MAX)? as u64;
    Ok(match line.choice(&[("connect", 'c'), ("request", 'r'), ("close", 'x'), ("killed", 'k')])? {
        'c' => {
            let client = line.next(ExpectedSyntax::Client)?.value();
            let broker = line.next(ExpectedSyntax::Broker)?.broker()?;
            let mut word = || line.next_if(|_| true).map(|word| word.value());
            let library = word().map(|name| Library { name, version: word().unwrap_or_default() });
            Outside::Connect { connection, client, broker, library }
        }
        'r' => {
            let call = line.next(ExpectedSyntax::Number(i32::MIN.into(), i32::MAX.into()))?.int()?;
            let (name, data) = (line.next(ExpectedSyntax::Request)?, line.next(ExpectedSyntax::Request)?);
            Outside::Request { connection, call, request: request(&name, &data)? }
        }
        'k' => Outside::Killed { client: line.client()? },
        _ => Outside::Close { connection },
    })
}

/// Decodes a recorded request.
fn request(name: &Word, data: &Word) -> Parsed<Rc<Request>> {
    let bytes = REQUEST_BASE64.decode(&data.text).ok().filter(|bytes| !is_nested(bytes));
    let request: Option<Request> = bytes.and_then(|bytes| postcard::from_bytes(&bytes).ok());
    request
        .filter(|request| request.is_from_client() && request.api().name() == name.text)
        .map(Rc::new)
        .ok_or_else(|| data.error(ExpectedSyntax::Request))
}

/// Whether a request is wrapped in `Validate` more than once. Unbounded nesting could overflow the stack during deserialization.
fn is_nested(bytes: &[u8]) -> bool {
    let wrapped = |request| AdminRequest::Validate(Box::new(request));
    let twice = Request::Admin(wrapped(wrapped(AdminRequest::DeleteTopics(Vec::new()))));
    // The first three bytes are the tags of the three nested enum variants.
    postcard::to_allocvec(&twice).is_ok_and(|twice| bytes.starts_with(&twice[..3]))
}

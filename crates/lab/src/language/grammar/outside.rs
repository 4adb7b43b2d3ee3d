//! Parses `outside` commands: the inputs from external clients that a server recorded.
//!
//! A request is `postcard` in base64, with the layout in `store/requests.json`. The records of a Produce request are a word of their own,
//! which a stored run leaves out.

use super::{ExpectedSyntax, LineParser, Parsed, Word, is_client};
use crate::kafka::protocol::{AdminRequest, Request};
use crate::kafka::record::recorded;
use crate::language::command::{Library, Outside};
use base64::Engine;
use base64::engine::general_purpose::{GeneralPurpose, URL_SAFE_NO_PAD};
use std::fmt;
use std::rc::Rc;

/// The base64 variant that encodes a request's bytes in an `outside` command.
const REQUEST_BASE64: GeneralPurpose = URL_SAFE_NO_PAD;

/// Converts a client id into a name that is valid in commands.
pub(crate) fn client_name(text: &str) -> String {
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
            let mut request = request(&name, &data)?;
            if let Request::Produce { batches, .. } = &mut request
                && let Some(word) = line.next_if(|_| true)
            {
                let restored = REQUEST_BASE64.decode(&word.text).ok().and_then(|bytes| recorded::restore_contents(batches, &bytes));
                restored.ok_or_else(|| word.error(ExpectedSyntax::Request))?;
            }
            Outside::Request { connection, call, request: Rc::new(request) }
        }
        'k' => Outside::Killed { client: line.client()? },
        _ => Outside::Close { connection },
    })
}

/// Prints the words of a request in an `outside` command.
pub(crate) fn print_request(request: &Request, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    // Only broker and controller requests cannot be serialized, and external clients never send those.
    let bytes = postcard::to_allocvec(request).map_err(|_| fmt::Error)?;
    write!(f, "{} {}", request.api().name(), REQUEST_BASE64.encode(bytes))?;
    let contents = if let Request::Produce { batches, .. } = request { recorded::contents(batches) } else { None };
    contents.map_or(Ok(()), |contents| write!(f, " {}", REQUEST_BASE64.encode(contents)))
}

/// Decodes a recorded request.
fn request(name: &Word, data: &Word) -> Parsed<Request> {
    let bytes = REQUEST_BASE64.decode(&data.text).ok().filter(|bytes| !is_nested(bytes));
    let request: Option<Request> = bytes.and_then(|bytes| postcard::from_bytes(&bytes).ok());
    request
        .filter(|request| request.is_from_client() && request.api().name() == name.text)
        .ok_or_else(|| data.error(ExpectedSyntax::Request))
}

/// Whether a request is wrapped in `Validate` more than once. Unbounded nesting could overflow the stack during deserialization.
fn is_nested(bytes: &[u8]) -> bool {
    let wrapped = |request| AdminRequest::Validate(Box::new(request));
    let twice = Request::Admin(wrapped(wrapped(AdminRequest::DeleteTopics(Vec::new()))));
    // The first three bytes are the tags of the three nested enum variants.
    postcard::to_allocvec(&twice).is_ok_and(|twice| bytes.starts_with(&twice[..3]))
}

//! The wire encoding of values: big-endian numbers, and length-prefixed strings, bytes and arrays.
//!
//! Flexible versions encode lengths as varints, and have tagged fields at the end of each struct (KIP-482).

pub(crate) use bytes::Bytes;
pub(crate) use bytestring::ByteString;

use crate::ApiKey;
use bytes::{Buf, BufMut, TryGetError};
use std::fmt;

/// An error in decoding a frame. Kafka closes the connection on such an error.
#[derive(Debug, PartialEq)]
pub enum Error {
    UnknownApi(i16),
    UnsupportedVersion(i16),
    /// The frame is truncated: a value or a declared length extends past its end.
    Ends(TryGetError),
    /// The decoded arrays would use more than 64 MiB of memory.
    TooLarge,
    /// A field is null, but is not nullable in this version.
    UnexpectedNull,
    /// The response's correlation id, given here, differs from the request's.
    CorrelationIdMismatch(i32),
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        match self {
            Error::UnknownApi(key) => write!(f, "the API key {key} is unknown"),
            Error::UnsupportedVersion(version) => write!(f, "version {version} is not supported"),
            Error::Ends(TryGetError { requested, available }) => write!(f, "found {available} remaining bytes, expected {requested}"),
            Error::TooLarge => write!(f, "a list has too many elements"),
            Error::UnexpectedNull => write!(f, "found null, expected a value"),
            Error::CorrelationIdMismatch(id) => write!(f, "the response's correlation id {id} does not match the request"),
        }
    }
}

impl std::error::Error for Error {}

pub type Result<T> = std::result::Result<T, Error>;

/// The memory limit for the arrays decoded from one frame. A single byte on the wire can take a hundred bytes in memory once decoded. The
/// limit still allows more elements than real clients send.
const MAX_DECODED_BYTES: usize = 64 << 20;

pub(crate) struct Reader {
    pub(crate) left: Bytes,
    /// How many more bytes the decoded arrays may allocate.
    memory_budget: usize,
    pub(crate) version: i16,
    pub(crate) flexible: bool,
}

impl Reader {
    pub(crate) fn new(left: Bytes) -> Self {
        Reader { left, memory_budget: MAX_DECODED_BYTES, version: 0, flexible: false }
    }

    /// Creates a reader for a message of this API and version. Fails if the version is unsupported.
    pub(crate) fn for_version(api: ApiKey, version: i16, left: Bytes) -> Result<Self> {
        let is_supported = (api.oldest_version()..=*api.versions().end()).contains(&version);
        let reader = Reader { version, flexible: api.is_flexible(version), ..Reader::new(left) };
        if is_supported { Ok(reader) } else { Err(Error::UnsupportedVersion(version)) }
    }

    fn take(&mut self, length: usize) -> Result<Bytes> {
        self.check_remaining(length)?;
        Ok(self.left.split_to(length))
    }

    /// Fails if fewer than `requested` bytes remain, so that no memory is allocated for a length past the end of the frame.
    fn check_remaining(&self, requested: usize) -> Result<()> {
        let available = self.left.len();
        if requested > available { Err(Error::Ends(TryGetError { requested, available })) } else { Ok(()) }
    }

    fn varint(&mut self) -> Result<u32> {
        let mut value = 0;
        for shift in (0..32).step_by(7) {
            let byte = u8::decode(self)?;
            value |= u32::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                break;
            }
        }
        Ok(value)
    }

    /// Reads the length of a [`Sequence`], or `None` for null. Fails if the length exceeds the number of remaining bytes.
    fn length(&mut self, short: bool) -> Result<Option<usize>> {
        let length = match (self.flexible, short) {
            (true, _) => i64::from(self.varint()?) - 1,
            (false, true) => i16::decode(self)?.into(),
            (false, false) => i32::decode(self)?.into(),
        };
        usize::try_from(length).ok().map(|length| self.check_remaining(length).map(|()| length)).transpose()
    }

    /// Calls `field` with the tag and a reader for each tagged field. The callback may ignore a field.
    pub(crate) fn read_tags(&mut self, field: &mut dyn FnMut(u32, &mut Reader) -> Result<()>) -> Result<()> {
        let count = if self.flexible { self.varint()? } else { 0 };
        for _ in 0..count {
            let (tag, length) = (self.varint()?, self.varint()?);
            let left = self.take(length as usize)?;
            let mut inner = Reader { left, ..*self };
            field(tag, &mut inner)?;
            self.memory_budget = inner.memory_budget;
        }
        Ok(())
    }

    pub(crate) fn skip_tags(&mut self) -> Result<()> {
        self.read_tags(&mut |_, _| Ok(()))
    }
}

pub(crate) struct Writer {
    pub(crate) bytes: Vec<u8>,
    pub(crate) version: i16,
    pub(crate) flexible: bool,
}

impl Writer {
    fn varint(&mut self, mut value: u32) {
        while value >= 0x80 {
            self.bytes.push(value as u8 | 0x80);
            value >>= 7;
        }
        self.bytes.push(value as u8);
    }

    fn length(&mut self, short: bool, length: Option<usize>) {
        match (self.flexible, short) {
            (true, _) => self.varint(length.map_or(0, |length| length as u32 + 1)),
            (false, true) => length.map_or(-1, |length| length as i16).encode(self),
            (false, false) => length.map_or(-1, |length| length as i32).encode(self),
        }
    }

    /// Starts the tagged fields of a struct. Returns the buffer position of the field count, which `tag` increments.
    pub(crate) fn begin_tags(&mut self) -> usize {
        self.bytes.push(0);
        self.bytes.len() - 1
    }

    pub(crate) fn tag(&mut self, tags: usize, tag: u32, value: &dyn Value) {
        let mut field = Writer { bytes: Vec::new(), ..*self };
        value.encode(&mut field);
        self.bytes[tags] += 1;
        self.varint(tag);
        self.varint(field.bytes.len() as u32);
        self.bytes.extend(field.bytes);
    }

    pub(crate) fn write_empty_tags(&mut self) {
        if self.flexible {
            self.begin_tags();
        }
    }
}

pub(crate) trait Value {
    fn decode(from: &mut Reader) -> Result<Self>
    where
        Self: Sized;
    fn encode(&self, to: &mut Writer);
}

macro_rules! numbers {
    ($($number:ident $get:ident $put:ident,)*) => {$(
        impl Value for $number {
            fn decode(from: &mut Reader) -> Result<Self> {
                from.left.$get().map_err(Error::Ends)
            }

            fn encode(&self, to: &mut Writer) {
                to.bytes.$put(*self);
            }
        }
    )*};
}

numbers! {
    i8 try_get_i8 put_i8,
    u8 try_get_u8 put_u8,
    i16 try_get_i16 put_i16,
    u16 try_get_u16 put_u16,
    i32 try_get_i32 put_i32,
    i64 try_get_i64 put_i64,
    u128 try_get_u128 put_u128,
    f64 try_get_f64 put_f64,
}

impl Value for bool {
    fn decode(from: &mut Reader) -> Result<Self> {
        Ok(u8::decode(from)? != 0)
    }

    fn encode(&self, to: &mut Writer) {
        u8::from(*self).encode(to);
    }
}

/// A length-prefixed value: a string, bytes or an array. A special length encodes null.
pub(crate) trait Sequence: Sized {
    /// Whether non-flexible versions encode the length as an `i16`, as they do for strings. Otherwise it is an `i32`.
    const SHORT: bool = false;
    fn length(&self) -> usize;
    fn decode_items(length: usize, from: &mut Reader) -> Result<Self>;
    fn encode_items(&self, to: &mut Writer);
}

impl Sequence for ByteString {
    const SHORT: bool = true;

    /// Kafka limits strings to `i16::MAX` bytes, so longer ones are truncated.
    fn length(&self) -> usize {
        self.len().min(i16::MAX as usize)
    }

    fn decode_items(length: usize, from: &mut Reader) -> Result<Self> {
        let bytes = from.take(length)?;
        Ok(ByteString::try_from(bytes.clone()).unwrap_or_else(|_| String::from_utf8_lossy(&bytes).into_owned().into()))
    }

    fn encode_items(&self, to: &mut Writer) {
        to.bytes.extend_from_slice(&self.as_bytes()[..self.length()]);
    }
}

impl Sequence for Bytes {
    fn length(&self) -> usize {
        self.len()
    }

    fn decode_items(length: usize, from: &mut Reader) -> Result<Self> {
        from.take(length)
    }

    fn encode_items(&self, to: &mut Writer) {
        to.bytes.extend_from_slice(self);
    }
}

impl<T: Value> Sequence for Vec<T> {
    fn length(&self) -> usize {
        self.len()
    }

    fn decode_items(length: usize, from: &mut Reader) -> Result<Self> {
        from.memory_budget = from.memory_budget.checked_sub(length * size_of::<T>()).ok_or(Error::TooLarge)?;
        (0..length).map(|_| T::decode(from)).collect()
    }

    fn encode_items(&self, to: &mut Writer) {
        self.iter().for_each(|item| item.encode(to));
    }
}

impl<T: Sequence> Value for T {
    fn decode(from: &mut Reader) -> Result<Self> {
        Option::decode(from)?.ok_or(Error::UnexpectedNull)
    }

    fn encode(&self, to: &mut Writer) {
        to.length(T::SHORT, Some(self.length()));
        self.encode_items(to);
    }
}

impl<T: Sequence> Value for Option<T> {
    fn decode(from: &mut Reader) -> Result<Self> {
        from.length(T::SHORT)?.map(|length| T::decode_items(length, from)).transpose()
    }

    fn encode(&self, to: &mut Writer) {
        match self {
            Some(value) => value.encode(to),
            None => to.length(T::SHORT, None),
        }
    }
}

/// Encodes a nullable field for a version in which it is not nullable. `None` is written as the default value.
pub(crate) fn encode_plain<T: Value + Default>(value: &Option<T>, to: &mut Writer) {
    match value {
        Some(value) => value.encode(to),
        None => T::default().encode(to),
    }
}

/// Implements `Value` for a nullable struct, which is preceded by a byte that indicates whether it is null.
macro_rules! nullable_struct {
    ($name:ident, $null:literal) => {
        impl Value for Option<$name> {
            fn decode(from: &mut Reader) -> Result<Self> {
                if i8::decode(from)? <= 0 { Ok(None) } else { $name::decode(from).map(Some) }
            }

            fn encode(&self, to: &mut Writer) {
                match self {
                    Some(value) => {
                        1i8.encode(to);
                        value.encode(to);
                    }
                    None => i8::encode(&$null, to),
                }
            }
        }
    };
}

pub(crate) use nullable_struct;

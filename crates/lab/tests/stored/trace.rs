//! Finds the layout of a type's serialized form, in the notation of `serde-reflection`.
//!
//! That library's own tracer must be given every enum by name, and most of the state's types are private. This one walks down to each part
//! of a type with a deserializer that notes what it is asked for there, and then fails.

use serde::de::value::{Error, StrDeserializer};
use serde::de::{self, DeserializeOwned, DeserializeSeed, Deserializer, Visitor};
use serde_json::{Map, Value, json};
use std::any::type_name;
use std::cell::Cell;
use std::collections::BTreeMap;

/// What a `Deserialize` implementation asks for.
enum Shape {
    Primitive(&'static str),
    Option,
    Seq,
    Map,
    Newtype,
    Tuple(usize),
    Struct(&'static [&'static str]),
    Enum(&'static [&'static str]),
    Named(&'static str, Box<Shape>),
}

thread_local! {
    /// The result of the latest probe. The error can't carry it, because some types ignore an error in their last field.
    static FOUND: Cell<Option<Shape>> = const { Cell::new(None) };
}

fn found(shape: Shape) -> Error {
    FOUND.set(Some(shape));
    de::Error::custom("found")
}

/// The way to a part of a type: the index of a field, element or variant at each level.
#[derive(Clone, Copy)]
struct Path<'a>(&'a [usize]);

/// The parts of a value, of which only the one at `index` is entered.
struct Parts<'a> {
    index: usize,
    rest: Path<'a>,
    names: &'static [&'static str],
}

impl<'a> Path<'a> {
    fn enter(self, shape: Shape) -> Result<Parts<'a>, Error> {
        let names = match &shape {
            Shape::Struct(names) | Shape::Enum(names) => *names,
            _ => &[],
        };
        self.0.split_first().map(|(&index, rest)| Parts { index, rest: Path(rest), names }).ok_or_else(|| found(shape))
    }

    fn enter_named<T>(self, shape: Shape) -> Result<Parts<'a>, Error> {
        if self.0.is_empty() { Err(found(Shape::Named(type_name::<T>(), Box::new(shape)))) } else { self.enter(shape) }
    }
}

macro_rules! primitives {
    ($($method:ident $name:literal)*) => {$(
        fn $method<V: Visitor<'static>>(self, _: V) -> Result<V::Value, Error> {
            Err(found(Shape::Primitive($name)))
        }
    )*};
}

impl Deserializer<'static> for Path<'_> {
    type Error = Error;

    primitives! {
        deserialize_bool "BOOL" deserialize_char "CHAR" deserialize_unit "UNIT" deserialize_str "STR" deserialize_string "STR"
        deserialize_i8 "I8" deserialize_i16 "I16" deserialize_i32 "I32" deserialize_i64 "I64" deserialize_i128 "I128"
        deserialize_u8 "U8" deserialize_u16 "U16" deserialize_u32 "U32" deserialize_u64 "U64" deserialize_u128 "U128"
        deserialize_bytes "BYTES" deserialize_byte_buf "BYTES" deserialize_f32 "F32" deserialize_f64 "F64"
        deserialize_any "ANY" deserialize_ignored_any "ANY" deserialize_identifier "ANY"
    }

    fn deserialize_unit_struct<V: Visitor<'static>>(self, _: &'static str, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_unit(visitor)
    }

    fn deserialize_option<V: Visitor<'static>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_some(self.enter(Shape::Option)?.rest)
    }

    fn deserialize_newtype_struct<V: Visitor<'static>>(self, _: &'static str, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_seq<V: Visitor<'static>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_seq(self.enter(Shape::Seq)?)
    }

    fn deserialize_map<V: Visitor<'static>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_map(self.enter(Shape::Map)?)
    }

    fn deserialize_tuple<V: Visitor<'static>>(self, length: usize, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_seq(self.enter(Shape::Tuple(length))?)
    }

    fn deserialize_tuple_struct<V: Visitor<'static>>(self, _: &'static str, length: usize, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_tuple(length, visitor)
    }

    fn deserialize_struct<V: Visitor<'static>>(self, _: &str, fields: &'static [&'static str], visitor: V) -> Result<V::Value, Error> {
        visitor.visit_map(self.enter_named::<V::Value>(Shape::Struct(fields))?)
    }

    fn deserialize_enum<V: Visitor<'static>>(self, _: &str, variants: &'static [&'static str], visitor: V) -> Result<V::Value, Error> {
        visitor.visit_enum(self.enter_named::<V::Value>(Shape::Enum(variants))?)
    }
}

impl Parts<'_> {
    /// Enters the next element if it is the wanted one. An earlier element gets the value that zero bytes stand for.
    fn next<T: DeserializeSeed<'static>>(&mut self, seed: T) -> Result<T::Value, Error> {
        let Some(index) = self.index.checked_sub(1) else { return seed.deserialize(self.rest) };
        self.index = index;
        // Two types are stored as text, and an empty text is neither.
        let bytes: &[u8] = match type_name::<T::Value>().trim_end_matches('>').rsplit("::").next() {
            Some("Api") => b"\x05Fetch",
            Some("Command") => b"\x04heal",
            _ => &[0; 1_000],
        };
        Ok(seed
            .deserialize(&mut postcard::Deserializer::from_bytes(bytes))
            .unwrap_or_else(|_| panic!("zeros are no {}", type_name::<T::Value>())))
    }
}

impl de::SeqAccess<'static> for Parts<'_> {
    type Error = Error;

    fn next_element_seed<T: DeserializeSeed<'static>>(&mut self, seed: T) -> Result<Option<T::Value>, Error> {
        self.next(seed).map(Some)
    }
}

impl de::MapAccess<'static> for Parts<'_> {
    type Error = Error;

    fn next_key_seed<T: DeserializeSeed<'static>>(&mut self, seed: T) -> Result<Option<T::Value>, Error> {
        match self.names.get(self.index) {
            Some(name) => seed.deserialize(StrDeserializer::new(name)).map(Some),
            None => self.next(seed).map(Some),
        }
    }

    fn next_value_seed<T: DeserializeSeed<'static>>(&mut self, seed: T) -> Result<T::Value, Error> {
        seed.deserialize(self.rest)
    }
}

impl<'a> de::EnumAccess<'static> for Parts<'a> {
    type Error = Error;
    type Variant = Path<'a>;

    fn variant_seed<T: DeserializeSeed<'static>>(self, seed: T) -> Result<(T::Value, Path<'a>), Error> {
        Ok((seed.deserialize(StrDeserializer::<Error>::new(self.names[self.index]))?, self.rest))
    }
}

impl de::VariantAccess<'static> for Path<'_> {
    type Error = Error;

    fn unit_variant(self) -> Result<(), Error> {
        Err(found(Shape::Primitive("UNIT")))
    }

    fn newtype_variant_seed<T: DeserializeSeed<'static>>(self, seed: T) -> Result<T::Value, Error> {
        seed.deserialize(self.enter(Shape::Newtype)?.rest)
    }

    fn tuple_variant<V: Visitor<'static>>(self, length: usize, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_tuple(length, visitor)
    }

    fn struct_variant<V: Visitor<'static>>(self, fields: &'static [&'static str], visitor: V) -> Result<V::Value, Error> {
        visitor.visit_map(self.enter(Shape::Struct(fields))?)
    }
}

struct Tracer {
    probe: fn(Path<'_>),
    /// The name in the layout of each type that was found, by its full name.
    names: BTreeMap<&'static str, String>,
    types: Map<String, Value>,
}

impl Tracer {
    fn format(&mut self, path: &[usize]) -> Value {
        (self.probe)(Path(path));
        self.describe(FOUND.take().expect("the probe has reached its part"), path)
    }

    fn describe(&mut self, shape: Shape, path: &[usize]) -> Value {
        let mut part = |index: usize| self.format(&[path, &[index]].concat());
        match shape {
            Shape::Primitive(name) => json!(name),
            Shape::Option => match part(0) {
                // In JSON, `Some(None)` would be null like `None`. A tuple of one element takes no bytes, and keeps them apart.
                inner if inner == "UNIT" || inner.get("OPTION").is_some() => json!({ "OPTION": { "TUPLE": [inner] } }),
                inner => json!({ "OPTION": inner }),
            },
            Shape::Seq => json!({ "SEQ": part(0) }),
            // The keys of a JSON object must be strings. A sequence of pairs has the same bytes as a map.
            Shape::Map => json!({ "SEQ": { "TUPLE": [part(0), part(1)] } }),
            Shape::Newtype => json!({ "NEWTYPE": part(0) }),
            Shape::Tuple(length) => json!({ "TUPLE": Vec::from_iter((0..length).map(part)) }),
            Shape::Struct(names) => {
                json!({ "STRUCT": Vec::from_iter((0_usize..).zip(names).map(|(at, name)| json!({ *name: part(at) }))) })
            }
            Shape::Enum(names) => {
                json!({ "ENUM": Map::from_iter((0_usize..).zip(names).map(|(at, name)| (at.to_string(), json!({ *name: part(at) })))) })
            }
            Shape::Named(full, shape) => {
                if !self.names.contains_key(full) {
                    let name = self.free_name(full);
                    self.names.insert(full, name.clone());
                    let layout = self.describe(*shape, path);
                    self.types.insert(name, layout);
                }
                json!({ "TYPENAME": self.names[full] })
            }
        }
    }

    /// A type's name without its module and parameters, and with a number if another type has that name.
    fn free_name(&self, full: &str) -> String {
        let name = full.split('<').next().and_then(|path| path.rsplit("::").next()).unwrap_or(full);
        let mut names = std::iter::once(name.to_owned()).chain((2..).map(|number| format!("{name}{number}")));
        names.find(|name| self.names.values().all(|taken| taken != name)).unwrap_or_default()
    }
}

/// The layouts of `T` and of all structs and enums in it, by name.
pub(super) fn layouts<T: DeserializeOwned>() -> Map<String, Value> {
    let mut tracer = Tracer { probe: |path| _ = T::deserialize(path), names: BTreeMap::new(), types: Map::new() };
    tracer.format(&[]);
    tracer.types
}

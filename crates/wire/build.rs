//! Generates a Rust type for each Kafka protocol message from Kafka's JSON definitions in `messages/`.

use serde_json::Value;
use std::collections::BTreeMap;
use std::{env, fs, path::Path};

/// An inclusive range of message versions.
#[derive(Clone, Copy, PartialEq)]
struct VersionRange(i16, i16);

impl VersionRange {
    /// Parses "3", "3-5", "3+" or "none".
    fn parse(text: &str) -> VersionRange {
        let number = |text: &str| text.parse().unwrap_or_else(|_| panic!("{text} is not a version"));
        match (text.strip_suffix('+'), text.split_once('-')) {
            _ if text.is_empty() || text == "none" => VersionRange(i16::MAX, i16::MIN),
            (Some(first), _) => VersionRange(number(first), i16::MAX),
            (_, Some((first, last))) => VersionRange(number(first), number(last)),
            _ => VersionRange(number(text), number(text)),
        }
    }

    fn intersect(self, other: VersionRange) -> VersionRange {
        VersionRange(self.0.max(other.0), self.1.min(other.1))
    }

    fn is_empty(self) -> bool {
        self.0 > self.1
    }
}

/// Generates a Rust expression that branches on the message version. It evaluates `yes` if the version is in `versions`, and `no` for any
/// other version in `all`.
fn version_branch(coder: &str, versions: VersionRange, all: VersionRange, yes: &str, no: &str) -> String {
    let condition = match (versions.0 > all.0, versions.1 < all.1) {
        _ if versions.is_empty() => return no.to_owned(),
        (false, false) => return yes.to_owned(),
        (true, false) => format!("{coder}.version >= {}", versions.0),
        (false, true) => format!("{coder}.version <= {}", versions.1),
        (true, true) => format!("({}..={}).contains(&{coder}.version)", versions.0, versions.1),
    };
    if no.is_empty() { format!("if {condition} {{ {yes} }}\n") } else { format!("if {condition} {{ {yes} }} else {{ {no} }}\n") }
}

struct Field {
    name: String,
    about: String,
    kind: String,
    default: String,
    versions: VersionRange,
    /// The versions in which the field is nullable.
    nullable: VersionRange,
    tag: Option<u64>,
}

impl Field {
    fn new(json: &Value, message: VersionRange) -> Field {
        let (is_array, kind) = json.text("type").strip_prefix("[]").map_or((false, json.text("type")), |element| (true, element));
        let (kind, zero) = match kind {
            "bool" => ("bool", "false"),
            "int8" => ("i8", "0"),
            "int16" => ("i16", "0"),
            "uint16" => ("u16", "0"),
            "int32" => ("i32", "0"),
            "int64" => ("i64", "0"),
            "float64" => ("f64", "0.0"),
            "uuid" => ("u128", "0"),
            "string" => ("ByteString", "ByteString::new()"),
            "bytes" | "records" => ("Bytes", "Bytes::new()"),
            name => (name, "Default::default()"),
        };
        let (kind, zero) = if is_array { (format!("Vec<{kind}>"), "Vec::new()") } else { (kind.to_owned(), zero) };
        let versions = if json["versions"].is_null() { "taggedVersions" } else { "versions" };
        let versions = message.intersect(VersionRange::parse(json.text(versions)));
        let nullable = versions.intersect(VersionRange::parse(json.text("nullableVersions")));
        let tagged = versions.intersect(VersionRange::parse(json.text("taggedVersions")));
        assert!(tagged.is_empty() || tagged == versions, "the field is tagged in only some of its versions: {json}");
        let name = snake_case(json.text("name"));
        let (kind, default) = match &json["default"] {
            // As in Kafka, a nullable field is empty by default, unless its definition says null.
            default if !nullable.is_empty() && default == "null" => (format!("Option<{kind}>"), "None".to_owned()),
            _ if !nullable.is_empty() => (format!("Option<{kind}>"), format!("Some({zero})")),
            Value::String(default) if !default.is_empty() => (kind, default.clone()),
            default @ (Value::Number(_) | Value::Bool(_)) => (kind, default.to_string()),
            _ => (kind, zero.to_owned()),
        };
        Field {
            name: if name == "match" { "r#match".to_owned() } else { name },
            about: json.text("about").to_owned(),
            kind,
            default,
            versions,
            nullable,
            tag: json["tag"].as_u64().filter(|_| !tagged.is_empty()),
        }
    }

    fn decode(&self) -> String {
        let plain = if self.nullable.is_empty() { "Value::decode(from)?" } else { "Some(Value::decode(from)?)" };
        version_branch("from", self.nullable, self.versions, "Value::decode(from)?", plain)
    }

    fn encode(&self) -> String {
        let value = format!("self.{}.encode(to);", self.name);
        let plain = if self.nullable.is_empty() { value.clone() } else { format!("encode_plain(&self.{}, to);", self.name) };
        version_branch("to", self.nullable, self.versions, &value, &plain)
    }
}

/// Generates the struct `name`, preceded by the nested structs that its fields define.
fn write_struct(name: &str, fields: &[Value], versions: VersionRange, out: &mut String) {
    for field in fields {
        let inner = field.list("fields");
        if !inner.is_empty() {
            write_struct(field.text("type").trim_start_matches("[]"), inner, versions, out);
        }
    }
    let fields: Vec<Field> = fields.iter().map(|field| Field::new(field, versions)).filter(|field| !field.versions.is_empty()).collect();
    let (mut members, mut defaults, mut decode, mut encode) = (String::new(), String::new(), String::new(), String::new());
    let (mut decode_tags, mut encode_tags) = (String::new(), String::new());
    for field in &fields {
        let Field { name, about, kind, default, .. } = field;
        members += &format!("#[doc = {about:?}]\npub {name}: {kind},\n");
        defaults += &format!("{name}: {default},\n");
        if let Some(tag) = field.tag {
            decode += &format!("{name}: {default},\n");
            let known = version_branch("from", field.versions, versions, &format!("value.{name} = Value::decode(from)?;"), "");
            decode_tags += &format!("{tag} => {{ {known} }}\n");
            let changed = format!("if self.{name} != {default} {{ to.tag(tags, {tag}, &self.{name}); }}");
            encode_tags += &version_branch("to", field.versions, versions, &changed, "");
        } else {
            decode += &format!("{name}: {},\n", version_branch("from", field.versions, versions, &field.decode(), default));
            encode += &version_branch("to", field.versions, versions, &field.encode(), "");
        }
    }
    if decode_tags.is_empty() {
        decode = format!("let value = Self {{ {decode} }};\nfrom.skip_tags()?;");
        encode += "to.write_empty_tags();";
    } else {
        decode_tags = format!("from.read_tags(&mut |tag, from| {{ match tag {{ {decode_tags} _ => {{}} }} Ok(()) }})?;");
        decode = format!("let mut value = Self {{ {decode} }};\n{decode_tags}");
        encode += &format!("if to.flexible {{ let tags = to.begin_tags(); {encode_tags} }}");
    }
    *out += &format!(
        "#[derive(Clone, Debug, PartialEq)]\npub struct {name} {{ {members} }}
        impl Default for {name} {{ fn default() -> Self {{ Self {{ {defaults} }} }} }}
        impl Value for {name} {{
            fn decode(from: &mut Reader) -> Result<Self> {{ {decode} Ok(value) }}
            fn encode(&self, to: &mut Writer) {{ {encode} }}
        }}\n"
    );
}

/// Collects the struct types that are used in nullable fields, each with the byte that stands for null.
fn nullable_structs(fields: &[Value], found: &mut BTreeMap<String, i8>) {
    for field in fields {
        if !field.list("fields").is_empty() && !field.text("type").starts_with("[]") && !field.text("nullableVersions").is_empty() {
            found.insert(field.text("type").to_owned(), if field["tag"].is_null() { -1 } else { 0 });
        }
        nullable_structs(field.list("fields"), found);
    }
}

/// Converts a name to snake case: `ForgottenTopicsData` becomes `forgotten_topics_data`.
fn snake_case(name: &str) -> String {
    let mut snake = String::new();
    for letter in name.chars() {
        if letter.is_uppercase() && !snake.is_empty() {
            snake.push('_');
        }
        snake.extend(letter.to_lowercase());
    }
    snake
}

trait Json {
    fn text(&self, key: &str) -> &str;
    fn list(&self, key: &str) -> &[Value];
}

impl Json for Value {
    fn text(&self, key: &str) -> &str {
        self[key].as_str().unwrap_or_default()
    }

    fn list(&self, key: &str) -> &[Value] {
        self[key].as_array().map_or(&[], Vec::as_slice)
    }
}

fn main() {
    println!("cargo::rerun-if-changed=messages");
    let mut out = String::new();
    let mut apis = BTreeMap::new();
    for file in fs::read_dir("messages").expect("the definitions").map(|entry| entry.expect("a definition").path()) {
        let text = fs::read_to_string(&file).expect("a definition");
        let json: String = text.lines().filter(|line| !line.trim_start().starts_with("//")).collect();
        let json: Value = serde_json::from_str(&json).unwrap_or_else(|error| panic!("{}: {error}", file.display()));

        let mut versions = VersionRange::parse(json.text("validVersions"));
        // Leave out an unstable latest version: brokers offer it only when configured to.
        versions.1 -= i16::from(json["latestVersionUnstable"] == true);
        let first = versions.0;
        versions.0 = first.min(VersionRange::parse(json.text("removedVersions")).0);
        let name = json.text("name");
        let module = snake_case(name);
        out += &format!("#[allow(clippy::all)]\npub mod {module} {{ use crate::value::*;\n");
        for common in json.list("commonStructs") {
            write_struct(common.text("name"), common.list("fields"), versions, &mut out);
        }
        write_struct(name, json.list("fields"), versions, &mut out);
        let mut nullable = BTreeMap::new();
        nullable_structs(json.list("fields"), &mut nullable);
        out.extend(nullable.iter().map(|(name, null)| format!("nullable_struct!({name}, {null});\n")));
        out += &format!("}}\npub use {module}::{name};\n");

        let (VersionRange(oldest, last), flexible) = (versions, VersionRange::parse(json.text("flexibleVersions")).0);
        let key = json["apiKey"].as_i64().expect("a definition has a key");
        if let Some(api) = name.strip_suffix("Request") {
            apis.insert(key, format!("{api} = {key}, {oldest}, {first}..={last}, {flexible}, {name}, {api}Response;\n"));
        }
        match json.text("type") {
            "coordinator-key" => {
                out += &format!("impl {name} {{ pub fn to_bytes(&self) -> Vec<u8> {{ record_part({key}, 0, false, self) }} }}\n")
            }
            "coordinator-value" => {
                let body = format!("record_part(version, version, ({flexible}..).contains(&version), self)");
                out += &format!("impl {name} {{ pub fn to_bytes(&self, version: i16) -> Vec<u8> {{ {body} }} }}\n");
            }
            _ => {}
        }
    }
    out.extend(["apis! {\n".to_owned()].into_iter().chain(apis.into_values()).chain(["}\n".to_owned()]));
    fs::write(Path::new(&env::var("OUT_DIR").expect("Cargo sets OUT_DIR")).join("messages.rs"), out).expect("the folder can be written");
}

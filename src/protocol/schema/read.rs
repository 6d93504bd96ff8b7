//! Parses a definition file. Each error names the file and the field.

use serde_json::{Map, Value};
use thiserror::Error;

use super::default;
use super::definition::{
    CommonStruct, DeclaredHeader, FieldDefault, FieldDefinition, FieldType, Message, MessageKind,
};
use super::versions::Versions;
use crate::support::escape;
use crate::support::text_file;

/// The maximum nesting depth of structures. Kafka's own have up to five levels.
const MAX_NESTING: usize = 32;
/// The maximum number of fields in a message, counting those of a structure at each use. Kafka's own messages
/// have up to 60.
const MAX_FIELDS: usize = 2048;
/// The maximum number of versions of a message. Kafka's own have up to 19.
const MAX_VERSIONS: usize = 128;
/// The maximum number of different unknown keys that are reported.
const MAX_UNKNOWN_KEYS: usize = 100;
/// The maximum number of characters of a value in an error message.
const SHOWN: usize = 60;

/// An error in a definition file.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[error("{file}: {}{reason}", if place.is_empty() { String::new() } else { format!("{place}: ") })]
pub struct SchemaError {
    /// The name of the file, as given by the caller.
    pub file: String,
    /// The path of the field (`Topics.Partitions`); empty for the message itself.
    pub place: String,
    /// A description of the error.
    pub reason: String,
}

/// Parses the definition in `text`. `file` is the file name for error messages.
///
/// # Errors
/// Returns an error if the text is not valid JSON, is not valid in Kafka's notation, or has an unknown key.
pub fn read_message(file: &str, text: &str) -> Result<Message, SchemaError> {
    let parsed = read_leniently(file, text)?;
    match parsed.unknown_keys.into_iter().next() {
        Some(error) => Err(error),
        None => Ok(parsed.message),
    }
}

/// A definition that may have keys of a later release.
pub(super) struct ParsedDefinition {
    pub message: Message,
    /// The total number of fields in all versions, which determines the cost of compiling it.
    pub fields: usize,
    /// The first [`MAX_UNKNOWN_KEYS`] keys that were ignored, each at its first place.
    pub unknown_keys: Vec<SchemaError>,
}

/// Adds an unknown key to a list, unless the list has that key already or is full. A new key of Kafka's is in
/// hundreds of files.
pub(super) fn add_unknown_key(list: &mut Vec<SchemaError>, key: SchemaError) {
    if list.len() < MAX_UNKNOWN_KEYS && list.iter().all(|listed| listed.reason != key.reason) {
        list.push(key);
    }
}

/// Parses a definition like [`read_message`], but accepts unknown keys.
pub(super) fn read_leniently(file: &str, text: &str) -> Result<ParsedDefinition, SchemaError> {
    let fail = |reason: String| SchemaError { file: file.to_owned(), place: String::new(), reason };
    let value: Value =
        serde_json::from_str(&text_file::json(text)).map_err(|error| fail(format!("not JSON: {error}")))?;
    let Value::Object(object) = value else {
        return Err(fail("expected a JSON object with a message definition".to_owned()));
    };
    let mut reader = Reader { file, path: Vec::new(), fields: 0, unknown_keys: Vec::new() };
    let message = reader.message(object)?;
    reader.check_structs(&message, &message.fields)?;
    for common in &message.common_structs {
        reader.check_structs(&message, &common.fields)?;
    }
    let fields = reader.fields * message.valid_versions.iter().len();
    Ok(ParsedDefinition { message, fields, unknown_keys: reader.unknown_keys })
}

/// Parses one file, and keeps track of the current field for error messages.
struct Reader<'f> {
    file: &'f str,
    path: Vec<String>,
    /// The number of fields that have been checked.
    fields: usize,
    unknown_keys: Vec<SchemaError>,
}

/// The keys of a JSON object. Known keys are removed one by one, so that any remaining ones can be reported.
struct Keys(Map<String, Value>);

impl Reader<'_> {
    fn error(&self, reason: impl Into<String>) -> SchemaError {
        SchemaError { file: self.file.to_owned(), place: self.path.join("."), reason: reason.into() }
    }

    fn message(&mut self, object: Map<String, Value>) -> Result<Message, SchemaError> {
        let mut keys = Keys(object);
        let word = self.required_text(&mut keys, "type")?;
        let kind = MessageKind::from_word(&word)
            .ok_or_else(|| self.error(format!("unknown message type {}", quoted(&word))))?;
        let message = Message {
            name: self.name(&mut keys)?,
            kind,
            about: self.text(&mut keys, "about")?.unwrap_or_default().into(),
            has_own_docs: false,
            api_key: self.small_number(&mut keys, "apiKey")?,
            listeners: self.text_list(&mut keys, "listeners")?,
            valid_versions: self.valid_versions(&mut keys)?,
            deprecated_versions: self.versions(&mut keys, "deprecatedVersions")?.unwrap_or(Versions::NONE),
            flexible_versions: self.versions(&mut keys, "flexibleVersions")?.unwrap_or(Versions::NONE),
            header_versions: self.header_versions(&mut keys)?,
            latest_version_unstable: self.flag(&mut keys, "latestVersionUnstable")?,
            fields: self.fields(keys.0.remove("fields"))?,
            common_structs: self.common_structs(keys.0.remove("commonStructs"))?,
        };
        self.note_unknown(&keys);
        Ok(message)
    }

    fn common_structs(&mut self, list: Option<Value>) -> Result<Vec<CommonStruct>, SchemaError> {
        self.objects(list, "commonStructs", |reader, mut keys, name| {
            let common = CommonStruct {
                name,
                versions: reader.required_versions(&mut keys, "versions")?,
                fields: reader.fields(keys.0.remove("fields"))?,
            };
            reader.note_unknown(&keys);
            Ok(common)
        })
    }

    fn fields(&mut self, list: Option<Value>) -> Result<Vec<FieldDefinition>, SchemaError> {
        if self.path.len() > MAX_NESTING {
            return Err(self.error(format!("structures are nested deeper than {MAX_NESTING} levels")));
        }
        self.objects(list, "fields", Reader::field)
    }

    fn field(&mut self, mut keys: Keys, name: String) -> Result<FieldDefinition, SchemaError> {
        let word = self.required_text(&mut keys, "type")?;
        let field_type =
            FieldType::parse(&word).ok_or_else(|| self.error(format!("unknown type {}", quoted(&word))))?;
        let tagged_versions = self.versions(&mut keys, "taggedVersions")?.unwrap_or(Versions::NONE);
        // A tagged field may omit its versions. They then are those in which it is tagged.
        let versions = match self.versions(&mut keys, "versions")? {
            Some(versions) => versions,
            None if !tagged_versions.is_empty() => tagged_versions,
            None => return Err(self.error("\"versions\" is missing")),
        };
        let field = FieldDefinition {
            name: name.into(),
            versions,
            nullable_versions: self.versions(&mut keys, "nullableVersions")?.unwrap_or(Versions::NONE),
            tagged_versions,
            tag: self.small_number(&mut keys, "tag")?,
            flexible_versions: self.versions(&mut keys, "flexibleVersions")?,
            ignorable: self.flag(&mut keys, "ignorable")?,
            map_key: self.flag(&mut keys, "mapKey")?,
            zero_copy: self.flag(&mut keys, "zeroCopy")?,
            default: self.default(&mut keys)?,
            entity_type: self.text(&mut keys, "entityType")?,
            about: self.text(&mut keys, "about")?.unwrap_or_default().into(),
            fields: self.fields(keys.0.remove("fields"))?,
            field_type,
        };
        self.note_unknown(&keys);
        self.check_field(&field)?;
        Ok(field)
    }

    fn check_field(&self, field: &FieldDefinition) -> Result<(), SchemaError> {
        if field.tag.is_some() == field.tagged_versions.is_empty() {
            return Err(self.error("\"tag\" and \"taggedVersions\" must be used together"));
        }
        if !field.nullable_versions.is_empty() && !field.field_type.may_be_null() {
            return Err(self.error(format!("a field of type {} cannot be null", field.field_type)));
        }
        if !field.fields.is_empty() && field.field_type.struct_name().is_none() {
            return Err(
                self.error(format!("a field of type {} cannot have fields of its own", field.field_type))
            );
        }
        if let (Some(expected), Some(found)) = (default::expected(field), &field.default) {
            let found = quoted(found.text());
            return Err(self.error(format!("\"default\" should be {expected}, not {found}")));
        }
        Ok(())
    }

    /// Checks that every referenced structure is defined, and that none contains itself.
    fn check_structs(&mut self, message: &Message, fields: &[FieldDefinition]) -> Result<(), SchemaError> {
        for field in fields {
            self.path.push(field.name.to_string());
            self.fields += 1;
            if self.fields > MAX_FIELDS {
                // Structures that each use another one twice double the number of fields with each level.
                return Err(self.error(format!(
                    "the message has more than {MAX_FIELDS} fields, counting those of structures at each use"
                )));
            }
            if let Some(name) = field.field_type.struct_name() {
                if self.path.len() > MAX_NESTING {
                    return Err(
                        self.error(format!("structure {name} is nested deeper than {MAX_NESTING} levels"))
                    );
                }
                match message.struct_fields(field) {
                    Some(inner) => self.check_structs(message, inner)?,
                    // A structure without fields is valid if it is defined explicitly.
                    None => return Err(self.error(format!("unknown structure {name}"))),
                }
            }
            self.path.pop();
        }
        Ok(())
    }

    /// Parses a list of named objects with `read`. Meanwhile, the name of the current object is part of the
    /// path.
    fn objects<T>(
        &mut self,
        list: Option<Value>,
        key: &str,
        read: impl Fn(&mut Self, Keys, String) -> Result<T, SchemaError>,
    ) -> Result<Vec<T>, SchemaError> {
        let list = match list {
            None => return Ok(Vec::new()),
            Some(Value::Array(list)) => list,
            Some(other) => return Err(self.error(format!("\"{key}\" should be a list, not {}", cut(other)))),
        };
        let mut read_ones = Vec::with_capacity(list.len());
        for value in list {
            let Value::Object(object) = value else {
                return Err(self.error(format!("\"{key}\" should contain objects, not {}", cut(value))));
            };
            let mut keys = Keys(object);
            let name = self.name(&mut keys)?;
            self.path.push(name.clone());
            read_ones.push(read(self, keys, name)?);
            self.path.pop();
        }
        Ok(read_ones)
    }

    fn default(&self, keys: &mut Keys) -> Result<Option<FieldDefault>, SchemaError> {
        match keys.0.remove("default") {
            None => Ok(None),
            Some(Value::String(text)) => Ok(Some(FieldDefault::Text(text))),
            Some(bare @ (Value::Null | Value::Bool(_) | Value::Number(_))) => {
                Ok(Some(FieldDefault::Bare(bare.to_string())))
            }
            Some(other) => {
                Err(self.error(format!("\"default\" should be a plain value, not {}", cut(other))))
            }
        }
    }

    fn text(&self, keys: &mut Keys, key: &str) -> Result<Option<String>, SchemaError> {
        match keys.0.remove(key) {
            None => Ok(None),
            Some(Value::String(text)) => Ok(Some(text)),
            Some(other) => Err(self.error(format!("\"{key}\" should be a string, not {}", cut(other)))),
        }
    }

    /// A name. Like Kafka's code generator, this accepts only letters and digits.
    fn name(&self, keys: &mut Keys) -> Result<String, SchemaError> {
        let name = self.required_text(keys, "name")?;
        let is_name = name.starts_with(|first: char| first.is_ascii_alphabetic())
            && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
        if is_name {
            return Ok(name);
        }
        Err(self.error(format!("\"name\" should consist of letters and digits, not {}", quoted(&name))))
    }

    fn required_text(&self, keys: &mut Keys, key: &str) -> Result<String, SchemaError> {
        self.text(keys, key)?.ok_or_else(|| self.error(format!("\"{key}\" is missing")))
    }

    fn text_list(&self, keys: &mut Keys, key: &str) -> Result<Vec<String>, SchemaError> {
        let wrong = || self.error(format!("\"{key}\" should be a list of strings"));
        match keys.0.remove(key) {
            None => Ok(Vec::new()),
            Some(Value::Array(list)) => {
                list.iter().map(|one| one.as_str().map(str::to_owned).ok_or_else(wrong)).collect()
            }
            Some(_) => Err(wrong()),
        }
    }

    fn versions(&self, keys: &mut Keys, key: &str) -> Result<Option<Versions>, SchemaError> {
        let Some(text) = self.text(keys, key)? else { return Ok(None) };
        let versions = Versions::parse(&text).ok_or_else(|| {
            self.error(format!("\"{key}\" should be a range of versions, not {}", quoted(&text)))
        })?;
        Ok(Some(versions))
    }

    fn required_versions(&self, keys: &mut Keys, key: &str) -> Result<Versions, SchemaError> {
        self.versions(keys, key)?.ok_or_else(|| self.error(format!("\"{key}\" is missing")))
    }

    /// The versions of the message. Their number is limited because each one is checked.
    fn valid_versions(&self, keys: &mut Keys) -> Result<Versions, SchemaError> {
        let versions = self.required_versions(keys, "validVersions")?;
        let number = versions.iter().len();
        if number <= MAX_VERSIONS {
            return Ok(versions);
        }
        Err(self.error(format!("\"validVersions\" has {number} versions; the maximum is {MAX_VERSIONS}")))
    }

    /// A map such as `{"0-1": "1", "2+": "2"}`.
    fn header_versions(&self, keys: &mut Keys) -> Result<Vec<DeclaredHeader>, SchemaError> {
        let Some(value) = keys.0.remove("headerVersions") else { return Ok(Vec::new()) };
        let wrong = || {
            let found = escape::line(&cut(&value)).into_owned();
            self.error(format!("\"headerVersions\" should map ranges to header versions, not {found}"))
        };
        let mut entries = Vec::new();
        for (range, header) in value.as_object().ok_or_else(wrong)? {
            let versions =
                Versions::parse(range).filter(|versions| !versions.is_empty()).ok_or_else(wrong)?;
            entries.push(DeclaredHeader { versions, header: integer(header).ok_or_else(wrong)? });
        }
        entries.sort_by_key(|entry| entry.versions.low());
        for pair in entries.windows(2) {
            let version = pair[1].versions.low();
            if pair[0].versions.contains(version) {
                return Err(self.error(format!("\"headerVersions\" has version {version} twice")));
            }
        }
        Ok(entries)
    }

    /// A boolean with or without quotes, since Kafka's files contain both.
    fn flag(&self, keys: &mut Keys, key: &str) -> Result<bool, SchemaError> {
        match keys.0.remove(key) {
            None => Ok(false),
            Some(Value::Bool(flag)) => Ok(flag),
            Some(Value::String(text)) if text == "true" => Ok(true),
            Some(Value::String(text)) if text == "false" => Ok(false),
            Some(other) => Err(self.error(format!("\"{key}\" should be true or false, not {}", cut(other)))),
        }
    }

    fn small_number<N: TryFrom<i64>>(&self, keys: &mut Keys, key: &str) -> Result<Option<N>, SchemaError> {
        let Some(value) = keys.0.remove(key) else { return Ok(None) };
        match integer(&value) {
            Some(number) => Ok(Some(number)),
            None => Err(self.error(format!("\"{key}\" should be a small integer, not {}", cut(value)))),
        }
    }

    fn note_unknown(&mut self, keys: &Keys) {
        for key in keys.0.keys() {
            let error = self.error(format!("unknown key {}", quoted(key)));
            add_unknown_key(&mut self.unknown_keys, error);
        }
    }
}

/// An integer with or without quotes, since Kafka's files contain both.
fn integer<N: TryFrom<i64>>(value: &Value) -> Option<N> {
    let number = match value {
        Value::String(text) => text.parse().ok(),
        value => value.as_i64(),
    };
    N::try_from(number?).ok()
}

/// Converts a value for an error message, truncating it if it is long.
fn cut(value: impl ToString) -> String {
    let text = value.to_string();
    match text.char_indices().nth(SHOWN) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text,
    }
}

/// Quotes a text for an error message, truncating it likewise.
fn quoted(text: &str) -> String {
    format!("\"{}\"", escape::line(&cut(text)))
}

#[cfg(test)]
mod tests {
    use super::*;

    const GOOD: &str = r#"
        // a licence
        { "apiKey": 3, "type": "request", "listeners": ["broker"], "name": "ThingRequest", "about": "For a test.",
          "validVersions": "0-4", "deprecatedVersions": "0", "flexibleVersions": "2+",
          "fields": [ /* all of them */
            { "name": "Name", "type": "string", "versions": "0+", "nullableVersions": "1+", "default": "null",
              "entityType": "topicName", "mapKey": true, "ignorable": true, "about": "What it is called." },
            { "name": "Old", "type": "string", "versions": "0+", "flexibleVersions": "none" },
            { "name": "Late", "type": "int32", "taggedVersions": "3+", "tag": 0, "default": -1 },
            { "name": "Parts", "type": "[]Part", "versions": "0+" } ],
          "commonStructs": [
            { "name": "Part", "versions": "0+", "fields": [ { "name": "Index", "type": "int32", "versions": "0+" } ] } ] }"#;

    #[test]
    fn every_key_is_read() {
        let message = read_message("Thing.json", GOOD).unwrap();
        assert_eq!((message.api_key, message.kind), (Some(3), MessageKind::Request));
        assert_eq!(message.deprecated_versions, Versions::new(0, 0));
        assert_eq!(&*message.about, "For a test.");
        let name = &message.fields[0];
        assert_eq!(name.nullable_versions.to_string(), "1+");
        assert_eq!(name.default.as_ref().unwrap().text(), "null");
        assert!(name.map_key && name.ignorable && !name.zero_copy);
        assert_eq!(message.fields[1].flexible_versions, Some(Versions::NONE));
        let late = &message.fields[2];
        assert_eq!((late.tag, late.versions.to_string().as_str()), (Some(0), "3+"));
        assert_eq!(&*message.struct_fields(&message.fields[3]).unwrap()[0].name, "Index");
    }

    /// A change to the valid file, and the expected error.
    #[test]
    fn each_error_names_file_and_field() {
        for (good, bad, complaint) in [
            (r#""mapKey": true"#, r#""mapkey": true"#, "Name: unknown key \"mapkey\""),
            (r#""mapKey": true"#, r#""mapKey": 1"#, "Name: \"mapKey\" should be true or false, not 1"),
            (r#""type": "[]Part""#, r#""type": "[]Port""#, "Parts: unknown structure Port"),
            (r#""type": "[]Part""#, r#""type": "int31""#, "Parts: unknown type \"int31\""),
            (r#""tag": 0, "#, "", "Late: \"tag\" and \"taggedVersions\" must be used together"),
            (r#""tag": 0"#, r#""tag": -1"#, "Late: \"tag\" should be a small integer, not -1"),
            (r#""validVersions": "0-4""#, r#""validVersions": "4-0""#, "\"validVersions\" should be a range"),
            (
                r#""Index", "type": "int32""#,
                r#""Index", "type": "int32", "nullableVersions": "0+""#,
                "Part.Index: a field of type int32 cannot be null",
            ),
            (r#""Index", "type": "int32""#, r#""Index", "type": "Part""#, "is nested deeper than"),
            (r#""type": "request""#, r#""type": "question""#, "unknown message type \"question\""),
            (r#""apiKey": 3"#, r#""apiKey": 3, "apiVersion": 3"#, "unknown key \"apiVersion\""),
        ] {
            assert!(GOOD.contains(good));
            let error = read_message("Thing.json", &GOOD.replace(good, bad)).unwrap_err().to_string();
            assert!(error.starts_with("Thing.json: ") && error.contains(complaint), "{bad}: {error}");
        }
    }

    #[test]
    fn invalid_definitions_are_errors() {
        for text in ["", "[]", "null", "{", "{ \"a\": }", "/* open"] {
            assert!(read_message("x.json", text).is_err(), "{text:?}");
        }
    }
}

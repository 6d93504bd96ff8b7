//! The meanings of values: error codes, enumerations, bit fields and timestamps. The data is in
//! `meanings.json`.

use std::collections::{BTreeMap, HashMap};
use std::sync::OnceLock;

use serde::Deserialize;

use super::definition::FieldType;
use super::versions::Versions;

/// The meaning of a field's values.
#[derive(Deserialize, Debug)]
#[serde(deny_unknown_fields)]
pub struct Meaning {
    /// How values are interpreted.
    pub kind: MeaningKind,
    /// Whether a value without a name is invalid.
    #[serde(default)]
    pub strict: bool,
    /// Valid values that need no name, such as 0 in an error code.
    #[serde(default)]
    unnamed: Vec<i64>,
    /// The names of values.
    #[serde(default, deserialize_with = "numbered")]
    names: BTreeMap<i64, String>,
    /// The names of bits. The lowest bit is 0.
    #[serde(default, deserialize_with = "numbered")]
    bits: BTreeMap<i64, String>,
}

/// How values are interpreted.
#[derive(Deserialize, Clone, Copy, PartialEq, Eq, Debug)]
#[serde(rename_all = "camelCase")]
pub enum MeaningKind {
    /// Each value has a name.
    Names,
    /// Each bit has a name.
    Bits,
    /// Milliseconds since 1970-01-01T00:00:00Z, except for named values.
    Timestamp,
    /// Nanoseconds since 1970-01-01T00:00:00Z, except for named values.
    Nanoseconds,
    /// The key of an API.
    ApiKeys,
    /// The id of a schema for keys or values.
    SchemaIds,
    /// The bytes of an IP address.
    IpAddress,
    /// The metadata of a committed offset, which may contain timestamps of Kafka Streams.
    CommitMetadata,
}

impl Meaning {
    /// Returns the name of `value`, if it has one.
    pub fn name(&self, value: i64) -> Option<&str> {
        self.names.get(&value).map(String::as_str)
    }

    /// Returns all named values, lowest first.
    pub fn names(&self) -> impl Iterator<Item = (i64, &str)> {
        self.names.iter().map(|(value, name)| (*value, name.as_str()))
    }

    /// Whether the values are Kafka error codes.
    pub fn is_error_code(&self) -> bool {
        static ERROR: OnceLock<Option<&Meaning>> = OnceLock::new();
        ERROR.get_or_init(|| Meanings::get().named("error")).is_some_and(|error| std::ptr::eq(error, self))
    }

    /// Whether `value` is valid and needs no name.
    pub fn is_unnamed(&self, value: i64) -> bool {
        self.unnamed.contains(&value)
    }

    /// Returns the bits that are set in the lowest 32 bits of `value`, lowest first, each with its name if it
    /// has one.
    pub fn set_bits(&self, value: i64) -> impl Iterator<Item = (u32, Option<&str>)> {
        (0..32).filter(move |bit| value >> bit & 1 == 1).map(|bit| {
            let name = self.bits.get(&i64::from(bit)).map(String::as_str);
            (bit, name)
        })
    }

    /// Whether `value` is valid. If names are not strict, every value is.
    pub fn accepts(&self, value: i64) -> bool {
        !self.strict || self.is_unnamed(value) || self.names.contains_key(&value)
    }
}

/// The meaning of null and empty for an array.
#[derive(Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(deny_unknown_fields)]
pub struct Absence {
    message: String,
    field: String,
    #[serde(deserialize_with = "versions")]
    versions: Versions,
    /// The meaning of null.
    pub null: Option<String>,
    /// The meaning of an empty array.
    pub empty: Option<String>,
}

/// The kind of entity that a name refers to.
#[derive(Deserialize, Clone, Copy, PartialEq, Eq, Debug)]
#[serde(rename_all = "camelCase")]
pub enum Named {
    /// A topic.
    Topic,
    /// A group.
    Group,
    /// A partition of a share group: `GROUP:TOPIC_ID:PARTITION`.
    SharePartition,
}

/// A rule for names whose definitions do not state the kind of entity, or cannot because it depends on
/// another field.
#[derive(Deserialize, Debug, PartialEq, Eq)]
#[serde(deny_unknown_fields)]
pub struct NameRule {
    messages: Vec<String>,
    fields: Vec<String>,
    /// The kind of entity, if it is always the same.
    #[serde(default)]
    pub is: Option<Named>,
    /// The field that determines the kind of entity. It is next to the names, or, for arrays, somewhere
    /// before them. If a version does not have it, its value is taken as 0.
    #[serde(default)]
    pub by: Option<String>,
    /// The kind of entity for each value of that field.
    #[serde(default, deserialize_with = "numbered")]
    types: BTreeMap<i64, Named>,
}

impl NameRule {
    /// Returns the kind of entity for a value of the other field.
    pub fn named(&self, by: i64) -> Option<Named> {
        self.is.or_else(|| self.types.get(&by).copied())
    }
}

/// The fields that a meaning applies to, selected by name and optionally by message and type.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Binding {
    meaning: String,
    fields: Vec<String>,
    #[serde(default)]
    messages: Vec<String>,
    #[serde(default)]
    types: Vec<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    meanings: HashMap<String, Meaning>,
    fields: Vec<Binding>,
    entities: Vec<NameRule>,
    absences: Vec<Absence>,
}

/// The content of `meanings.json`.
pub struct Meanings {
    file: File,
    /// The indices of the bindings for each field name.
    by_field: HashMap<String, Vec<usize>>,
}

impl Meanings {
    /// Returns the embedded meanings.
    pub fn get() -> &'static Meanings {
        static MEANINGS: OnceLock<Meanings> = OnceLock::new();
        MEANINGS.get_or_init(|| {
            let file: File = serde_json::from_str(include_str!("meanings.json"))
                .expect("meanings.json is valid; a test reads it");
            let mut by_field: HashMap<String, Vec<usize>> = HashMap::new();
            for (index, binding) in file.fields.iter().enumerate() {
                for field in &binding.fields {
                    by_field.entry(field.clone()).or_default().push(index);
                }
            }
            Meanings { file, by_field }
        })
    }

    /// Returns the meaning of a field's values; for an array, that of its elements.
    pub fn of_field(&self, message: &str, field: &str, field_type: &FieldType) -> Option<&Meaning> {
        let element = match field_type {
            FieldType::Array(element) => element,
            scalar => scalar,
        };
        let fits = |binding: &&Binding| {
            (binding.messages.is_empty() || binding.messages.iter().any(|name| name == message))
                && (binding.types.is_empty()
                    || binding.types.iter().any(|word| FieldType::parse(word).as_ref() == Some(element)))
        };
        let bindings = self.by_field.get(field)?;
        let binding = bindings.iter().map(|index| &self.file.fields[*index]).find(fits)?;
        self.file.meanings.get(&binding.meaning)
    }

    /// Returns the meaning of null and empty for an array of `message`.
    pub(crate) fn absence(&self, message: &str, field: &str, version: i16) -> Option<&Absence> {
        self.file.absences.iter().find(|absence| {
            absence.message == message && absence.field == field && absence.versions.contains(version)
        })
    }

    /// Returns the rule for a name whose definition does not state the kind of entity.
    pub(crate) fn name_rule(&self, message: &str, field: &str) -> Option<&NameRule> {
        let has = |names: &[String], name: &str| names.iter().any(|known| known == name);
        self.file.entities.iter().find(|rule| has(&rule.fields, field) && has(&rule.messages, message))
    }

    /// Returns the meaning called `name`.
    pub fn named(&self, name: &str) -> Option<&Meaning> {
        self.file.meanings.get(name)
    }
}

fn versions<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Versions, D::Error> {
    let text = String::deserialize(deserializer)?;
    Versions::parse(&text).ok_or_else(|| serde::de::Error::custom(format!("invalid version range: {text}")))
}

/// JSON keys are always strings.
fn numbered<'de, D: serde::Deserializer<'de>, T: Deserialize<'de>>(
    deserializer: D,
) -> Result<BTreeMap<i64, T>, D::Error> {
    let texts = HashMap::<String, T>::deserialize(deserializer)?;
    let number = |key: String| {
        key.parse::<i64>().map_err(|_| serde::de::Error::custom(format!("invalid number: {key}")))
    };
    texts.into_iter().map(|(key, name)| Ok((number(key)?, name))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::schema::Definitions;
    use std::collections::HashSet;

    #[test]
    fn every_binding_matches_a_field_and_a_meaning() {
        let catalogue = Definitions::embedded();
        let mut seen = HashSet::new();
        fn collect(
            seen: &mut HashSet<(String, String)>,
            message: &str,
            fields: &[crate::protocol::schema::FieldDefinition],
        ) {
            for field in fields {
                seen.insert((message.to_owned(), field.name.to_string()));
                collect(seen, message, &field.fields);
            }
        }
        for definition in catalogue.definitions() {
            let message = definition.message();
            collect(&mut seen, &message.name, &message.fields);
            for common in &message.common_structs {
                collect(&mut seen, &message.name, &common.fields);
            }
        }
        let known = |message: &str, field: &str| seen.contains(&(message.to_owned(), field.to_owned()));
        let meanings = Meanings::get();
        for binding in &meanings.file.fields {
            assert!(meanings.named(&binding.meaning).is_some(), "{}", binding.meaning);
            for message in &binding.messages {
                assert!(binding.fields.iter().any(|field| known(message, field)), "{message}");
            }
            for field in &binding.fields {
                let anywhere = seen.iter().any(|(_, name)| name == field);
                assert!(anywhere, "{field}");
            }
        }
        for rule in &meanings.file.entities {
            assert_eq!(rule.is.is_some(), rule.types.is_empty() && rule.by.is_none());
            for message in &rule.messages {
                let mut fields = rule.fields.iter().chain(&rule.by);
                assert!(fields.all(|field| known(message, field)), "{message}");
            }
        }
        for absence in &meanings.file.absences {
            assert!(known(&absence.message, &absence.field), "{} {}", absence.message, absence.field);
        }
    }

    #[test]
    fn meanings_are_found_by_name_type_and_message() {
        let meanings = Meanings::get();
        let error = meanings.of_field("FetchResponse", "ErrorCode", &FieldType::Int16).unwrap();
        assert_eq!(error.name(3), Some("UNKNOWN_TOPIC_OR_PARTITION"));
        assert!(error.is_unnamed(0) && !error.accepts(999) && error.accepts(-1));
        assert!(meanings.of_field("FetchResponse", "ErrorCode", &FieldType::Int32).is_none());
        let resource = |message| {
            meanings.of_field(message, "ResourceType", &FieldType::Int8).and_then(|meaning| meaning.name(4))
        };
        assert_eq!(resource("DescribeConfigsRequest"), Some("BROKER"));
        assert_eq!(resource("CreateAclsRequest"), Some("CLUSTER"));
        let kinds = FieldType::Array(Box::new(FieldType::Int8));
        assert!(meanings.of_field("ShareFetchRequest", "AcknowledgeTypes", &kinds).is_some());
    }

    #[test]
    fn all_error_codes_of_kafka_4_4_have_a_name() {
        let error = Meanings::get().named("error").unwrap();
        for code in (-1..=136).filter(|code| *code != 0) {
            assert!(error.name(code).is_some(), "{code}");
        }
        assert_eq!(error.name(136), Some("CONTROLLER_ID_NOT_REGISTERED"));
        assert_eq!(error.name(137), None);
    }

    #[test]
    fn bits_have_names() {
        let bits = Meanings::get().named("authorizedOperations").unwrap();
        let names: Vec<_> = bits.set_bits(0b1_0000_1000).collect();
        assert_eq!(names, [(3, Some("READ")), (8, Some("DESCRIBE"))]);
    }
}

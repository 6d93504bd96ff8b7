//! Schemas for the keys and values of records that users provide, compiled on first use.

pub(crate) mod avro;
mod field;
mod fingerprint;
pub(crate) mod logical;
pub(crate) mod protobuf;

use std::collections::{BTreeSet, HashMap};
use std::fmt;
use std::path::Path;
use std::sync::{Arc, Mutex, OnceLock, PoisonError, RwLock};

pub(crate) use avro::AvroSchema;
pub(crate) use field::{Detail, Encoding, WellKnown};

pub(crate) use protobuf::ProtobufSchema;

use super::Layout;
use crate::protocol::codec::hex;
use crate::protocol::schema::SchemaError;
use crate::protocol::schema::registry::{Registry, SchemaType};
use crate::protocol::schema::source::unreadable;
use crate::protocol::schema::spelling::dashed_uuid;
use crate::support::{escape, text_file};

/// The maximum number of topic ids that are kept. Values of further topics are shown as bytes, and the result
/// is incomplete.
const MAX_TOPIC_IDS: usize = 10_000;
/// The maximum size of a schema file in bytes.
const MAX_FILE: u64 = 16 << 20;
/// The maximum number of schema ids that notes name. A last note says that there are more.
const MAX_NOTED: usize = 20;

/// What a key or value names its schema by.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum SchemaId {
    Number(i64),
    Guid([u8; 16]),
    Fingerprint([u8; 8]),
}

impl fmt::Display for SchemaId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SchemaId::Number(id) => write!(f, "schema {id}"),
            SchemaId::Guid(guid) => write!(f, "schema {}", dashed_uuid(guid)),
            SchemaId::Fingerprint(bytes) => {
                write!(f, "the schema with the fingerprint {}", hex::digits(bytes))
            }
        }
    }
}

/// The schemas for keys and values.
#[derive(Default, Debug)]
pub struct RecordSchemas {
    registry: Registry,
    /// The schemas of the registry, or the errors in them.
    compiled: Vec<OnceLock<Result<RecordSchema, String>>>,
    /// The schemas for keys and values without a schema id.
    given: Vec<GivenSchema>,
    /// The ids of the topics with a schema, as far as messages have named them.
    topic_ids: RwLock<HashMap<[u8; 16], usize>>,
    by_fingerprint: OnceLock<HashMap<[u8; 8], usize>>,
    /// The ids in records whose schemas are missing, invalid, incomplete or ambiguous.
    noted: Mutex<BTreeSet<SchemaId>>,
    /// The names of the schemas that some key or value does not match.
    unmatched: Mutex<BTreeSet<String>>,
    /// The limits that were reached.
    limits: Mutex<BTreeSet<&'static str>>,
}

/// A schema for the keys or the values of topics.
#[derive(Debug)]
pub struct GivenSchema {
    /// The name of the topic; `None` for all topics without a schema of their own.
    pub topic: Option<String>,
    /// Whether it is for keys rather than values.
    pub is_key: bool,
    /// The schema.
    pub schema: RecordSchema,
}

/// The schemas for the records of a topic.
#[derive(Clone, Copy, Default, Debug)]
pub struct TopicSchemas<'c> {
    pub(crate) key: Option<&'c RecordSchema>,
    pub(crate) value: Option<&'c RecordSchema>,
}

/// A schema for keys or values.
#[derive(Debug)]
pub enum RecordSchema {
    /// Avro.
    Avro(AvroSchema),
    /// Protocol Buffers, and the index of the message if the user named it.
    Protobuf(ProtobufSchema, Option<usize>),
    /// The values are JSON, which needs no schema.
    Json,
}

impl RecordSchema {
    /// Reads a schema from a file: Avro (`.avsc`), Protocol Buffers (`.proto`), or a descriptor set as written by
    /// `protoc`. `message` is the name of the message; by default, it is the first of the file.
    ///
    /// # Errors
    /// Returns an error if the file cannot be read, or is not a valid schema.
    pub fn read(path: &Path, message: Option<&str>) -> Result<RecordSchema, SchemaError> {
        let error = |reason: String| unreadable(path, reason);
        let bytes = text_file::read_bytes(path, MAX_FILE).map_err(|reason| unreadable(path, reason))?;
        let text = text_file::decode_lossy(&bytes).map_err(|reason| unreadable(path, reason))?;
        let is_binary = text.contains(|c: char| c.is_ascii_control() && !c.is_whitespace());
        let schema = if text_file::has_extension(path, "avsc") || (!is_binary && is_json(&text)) {
            AvroSchema::read(&text, &|_| None).map(RecordSchema::Avro)
        } else if text_file::has_extension(path, "proto") || (!is_binary && text.contains("message ")) {
            protobuf(&text, &|import| imported(path, import))
        } else {
            protobuf_descriptors(&bytes)
        };
        match (schema.map_err(error)?, message) {
            (RecordSchema::Protobuf(schema, _), Some(name)) => {
                let message = schema.named(name).map_err(error)?;
                Ok(RecordSchema::Protobuf(schema, Some(message)))
            }
            (_, Some(name)) => {
                Err(error(format!("only Protocol Buffers have messages such as {}", escape::quoted(name))))
            }
            (schema, None) => Ok(schema),
        }
    }

    /// Compiles the text of an Avro schema, or of a `.proto` file that imports only built-in files.
    ///
    /// # Errors
    /// Returns a description of the first error in it.
    pub fn parse(text: &str) -> Result<RecordSchema, String> {
        if is_json(text) {
            AvroSchema::read(text, &|_| None).map(RecordSchema::Avro)
        } else {
            protobuf(text, &|_| None)
        }
    }

    /// A description of the types that it uses and that are not defined.
    fn gap(&self) -> Option<&str> {
        if let RecordSchema::Protobuf(schema, _) = self { schema.gap.as_deref() } else { None }
    }

    /// Its layout, unless its values are JSON.
    pub(crate) fn layout(&self) -> Option<&Arc<Layout>> {
        match self {
            RecordSchema::Avro(schema) => Some(&schema.layout),
            RecordSchema::Protobuf(schema, _) => Some(&schema.layout),
            RecordSchema::Json => None,
        }
    }
}

fn is_json(text: &str) -> bool {
    text_file::json(text).trim_start().starts_with(['{', '[', '"'])
}

/// Reads an import. Its path starts at the root of the sources, which is one of the folders above `file`.
fn imported(file: &Path, import: &str) -> Option<String> {
    let file = std::path::absolute(file).ok()?;
    let found = file
        .ancestors()
        .skip(1)
        .map(|root| root.join(import))
        .find(|path| path.is_file() && *path != file)?;
    text_file::read(&found, MAX_FILE).ok()
}

#[cfg(feature = "protobuf")]
fn protobuf(text: &str, find: &dyn Fn(&str) -> Option<String>) -> Result<RecordSchema, String> {
    protobuf::files::from_text(text, find).map(|schema| RecordSchema::Protobuf(schema, None))
}

#[cfg(feature = "protobuf")]
fn protobuf_descriptors(bytes: &[u8]) -> Result<RecordSchema, String> {
    protobuf::files::from_descriptors(bytes).map(|schema| RecordSchema::Protobuf(schema, None))
}

#[cfg(not(feature = "protobuf"))]
fn protobuf(_: &str, _: &dyn Fn(&str) -> Option<String>) -> Result<RecordSchema, String> {
    Err("this build does not support Protocol Buffers".to_owned())
}

#[cfg(not(feature = "protobuf"))]
fn protobuf_descriptors(_: &[u8]) -> Result<RecordSchema, String> {
    protobuf("", &|_| None)
}

impl RecordSchemas {
    /// Adds the schemas of a registry.
    pub fn with_registry(self, registry: Registry) -> RecordSchemas {
        let compiled = registry.schemas().iter().map(|_| OnceLock::new()).collect();
        RecordSchemas { registry, compiled, by_fingerprint: OnceLock::new(), ..self }
    }

    /// Sets the schemas for keys and values without a schema id.
    pub fn with_given(self, given: Vec<GivenSchema>) -> RecordSchemas {
        RecordSchemas { given, ..self }
    }

    /// Returns the schemas for the records of a topic.
    pub(crate) fn of_topic(&self, topic: Option<&str>) -> TopicSchemas<'_> {
        let find = |is_key: bool| {
            let mut schemas = self.given.iter().filter(|given| given.is_key == is_key);
            let of_topic =
                schemas.clone().find(|given| given.topic.is_some() && given.topic.as_deref() == topic);
            of_topic.or_else(|| schemas.find(|given| given.topic.is_none())).map(|given| &given.schema)
        };
        TopicSchemas { key: find(true), value: find(false) }
    }

    /// Returns the schemas for the records of a topic, given its id.
    pub(crate) fn of_topic_id(&self, id: &[u8]) -> TopicSchemas<'_> {
        let ids = self.topic_ids.read().unwrap_or_else(PoisonError::into_inner);
        let place = <[u8; 16]>::try_from(id).ok().and_then(|id| ids.get(&id).copied());
        self.of_topic(place.and_then(|place| self.given[place].topic.as_deref()))
    }

    /// Adds the id of a topic. Messages since Kafka 3.1 have ids instead of names (KIP-516).
    pub(crate) fn add_topic(&self, id: [u8; 16], name: &str) {
        if let Some(place) = self.given.iter().position(|given| given.topic.as_deref() == Some(name)) {
            let mut ids = self.topic_ids.write().unwrap_or_else(PoisonError::into_inner);
            // A topic gets another id only if it is created again.
            if ids.len() < MAX_TOPIC_IDS {
                ids.insert(id, place);
            } else if !ids.contains_key(&id) {
                self.report_limit("topics with a schema have too many ids, so some values were not decoded");
            }
        }
    }

    /// Returns the schema with an id, or a description of the first error in it. Returns `None` for an unknown
    /// id.
    pub(crate) fn with_id(&self, id: SchemaId) -> Option<Result<&RecordSchema, &str>> {
        self.compiled(self.index(id)?)
    }

    fn index(&self, id: SchemaId) -> Option<usize> {
        let entry = |index| match self.compiled(index)? {
            Ok(RecordSchema::Avro(schema)) => Some((schema.fingerprint(), index)),
            _ => None,
        };
        let all = || (0..self.compiled.len()).filter_map(entry).collect();
        match id {
            SchemaId::Number(id) => self.registry.with_id(id),
            SchemaId::Guid(guid) => self.registry.with_guid(guid),
            SchemaId::Fingerprint(bytes) => self.by_fingerprint.get_or_init(all).get(&bytes).copied(),
        }
    }

    /// Checks the schema that a record names. Returns what is wrong with it, and remembers it for
    /// [`RecordSchemas::notes`]. `has_other` is whether the user gave a schema for the topic.
    pub(crate) fn check(&self, id: SchemaId, has_other: bool) -> Option<&'static str> {
        let reason = match (self.with_id(id), id) {
            (None, _) if has_other || self.compiled.is_empty() => return None,
            (None, _) => "the schema with this id is missing",
            (Some(Err(_)), _) => "the schema with this id is invalid",
            (_, SchemaId::Number(id)) if self.registry.is_ambiguous(id) => "several schemas have this id",
            (Some(Ok(schema)), _) => {
                schema.gap().map(|_| "the schema with this id uses types that are missing")?
            }
        };
        let mut noted = self.noted.lock().unwrap_or_else(PoisonError::into_inner);
        // The lowest ids stay, whichever thread comes first.
        if noted.insert(id) && noted.len() > MAX_NOTED + 1 {
            noted.pop_last();
        }
        Some(reason)
    }

    /// What is wrong with the given schemas, and with those that records have named so far.
    pub fn notes(&self) -> Vec<String> {
        let note = |(place, id): (usize, &SchemaId)| match self.index(*id).zip(self.with_id(*id)) {
            _ if place == MAX_NOTED => "further schemas are missing or invalid".to_owned(),
            None => format!("{id} is missing, so its values remain bytes"),
            Some((_, Err(error))) => format!("{id} is invalid: {error}"),
            Some((index, Ok(schema))) => match schema.gap() {
                Some(gap) => format!("{id}: {gap}"),
                None => {
                    let used = self.registry.schemas()[index].origin();
                    format!("{id} is ambiguous, and {used} is used; provide only the schemas of one context")
                }
            },
        };
        let noted = self.noted.lock().unwrap_or_else(PoisonError::into_inner);
        let gaps = self.given.iter().filter_map(|given| given.schema.gap().map(str::to_owned));
        let unmatched = self.unmatched.lock().unwrap_or_else(PoisonError::into_inner);
        let unmatched = unmatched.iter().enumerate().map(|(place, name)| match place {
            MAX_NOTED => "further schemas do not match all their keys or values".to_owned(),
            _ => format!("some keys or values could not be decoded as {name}; the tree view shows why"),
        });
        gaps.chain(noted.iter().enumerate().map(note)).chain(unmatched).collect()
    }

    /// Remembers for [`RecordSchemas::notes`] that a key or value does not match the schema with a name.
    pub(crate) fn report_mismatch(&self, name: &str) {
        let mut unmatched = self.unmatched.lock().unwrap_or_else(PoisonError::into_inner);
        if !unmatched.contains(name) && unmatched.insert(name.to_owned()) && unmatched.len() > MAX_NOTED + 1 {
            unmatched.pop_last();
        }
    }

    /// Records that a value was not decoded in full because of a limit.
    pub(crate) fn report_limit(&self, what: &'static str) {
        self.limits.lock().unwrap_or_else(PoisonError::into_inner).insert(what);
    }

    /// The limits that were reached so far, each as a clause.
    pub fn reached_limits(&self) -> Vec<&'static str> {
        self.limits.lock().unwrap_or_else(PoisonError::into_inner).iter().copied().collect()
    }

    fn compiled(&self, index: usize) -> Option<Result<&RecordSchema, &str>> {
        let compiled = self.compiled.get(index)?.get_or_init(|| {
            let schema = self.registry.schemas().get(index).ok_or("no such schema")?;
            let references = self.registry.references(schema);
            let find = |name: &str| references.find(name);
            let compiled = match schema.schema_type {
                SchemaType::Avro => AvroSchema::read(&schema.schema, &find).map(RecordSchema::Avro),
                SchemaType::Protobuf => protobuf(&schema.schema, &find),
                SchemaType::Json => Ok(RecordSchema::Json),
            };
            compiled.map_err(|error| escape::line(&references.explain(error)).into_owned())
        });
        Some(compiled.as_ref().map_err(String::as_str))
    }

    /// Describes the schema with an id: its name, or why it is not used. Returns `None` if there is no registry.
    pub(crate) fn describe(&self, id: i64) -> Option<String> {
        self.description(self.with_id(SchemaId::Number(id)))
    }

    /// The same for the schema with a GUID.
    pub(crate) fn describe_guid(&self, guid: &[u8]) -> Option<String> {
        self.description(guid.try_into().ok().and_then(|guid| self.with_id(SchemaId::Guid(guid))))
    }

    fn description(&self, schema: Option<Result<&RecordSchema, &str>>) -> Option<String> {
        if self.compiled.is_empty() {
            return None;
        }
        Some(match schema {
            None => "unknown schema".to_owned(),
            Some(Err(error)) => format!("invalid schema: {error}"),
            Some(Ok(schema)) => schema.layout().map_or("JSON Schema", |layout| &layout.name).to_owned(),
        })
    }
}

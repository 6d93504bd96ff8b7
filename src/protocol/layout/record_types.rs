//! The definitions of the records in internal topics.

use std::collections::HashMap;

use crate::protocol::schema::{Bindings, Definitions, MessageKind, Topic, Versions};

/// The record types of internal topics.
#[derive(Debug)]
pub(crate) struct RecordTypes {
    /// The base name of the key and value definitions (without `Key` or `Value`) by topic and record type.
    keys: HashMap<(Topic, i16), &'static str>,
    /// The records of the metadata log and of tiered storage, by topic and record type.
    metadata: HashMap<(Topic, i16), MetadataRecord>,
}

/// A record type of the metadata log.
#[derive(Debug)]
struct MetadataRecord {
    name: String,
    /// Whether its records can carry secrets.
    is_sensitive: bool,
}

impl RecordTypes {
    pub fn of(definitions: &Definitions) -> RecordTypes {
        let bindings = Bindings::get();
        let mut keys = HashMap::new();
        for topic in Topic::ALL {
            for name in topic.records() {
                let key = definitions.named(&format!("{name}Key"), 0).and_then(|key| key.api_key);
                keys.extend(key.map(|key| ((topic, key), name.as_str())));
            }
        }
        let mut metadata = HashMap::new();
        let records = definitions.definitions().iter().filter(|known| known.kind == MessageKind::Metadata);
        for record in records {
            let is_sensitive = bindings.is_sensitive(&record.name);
            let known = MetadataRecord { name: record.name.clone(), is_sensitive };
            metadata.extend(record.api_key.map(|key| ((Topic::of_typed_value(&record.name), key), known)));
        }
        RecordTypes { keys, metadata }
    }

    /// Returns the base name of the key and value definitions (without `Key` or `Value`) for a record type.
    pub fn key(&self, topic: Topic, number: i16) -> Option<&'static str> {
        self.keys.get(&(topic, number)).copied()
    }

    /// Returns the lowest and highest record type of a topic.
    pub fn numbers(&self, topic: Topic) -> Versions {
        let numbers = || self.keys.keys().filter(|(known, _)| *known == topic).map(|(_, number)| *number);
        Versions::new(numbers().min().unwrap_or(0), numbers().max().unwrap_or(0))
    }

    /// Returns the name of the definition for a record type of a topic with typed values.
    pub fn metadata(&self, topic: Topic, number: i16) -> Option<&str> {
        self.metadata.get(&(topic, number)).map(|record| record.name.as_str())
    }

    /// Whether records of this type in the metadata log can carry secrets.
    pub fn is_sensitive(&self, number: i16) -> bool {
        self.metadata.get(&(Topic::ClusterMetadata, number)).is_some_and(|record| record.is_sensitive)
    }
}

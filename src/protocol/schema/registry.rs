//! Schemas for the keys and values of records, as stored in a schema registry, read from files.
//!
//! A file is either a schema, named by its id or GUID (`7.avsc`, `8.proto`, `9.json`), or a response of the REST API
//! of Confluent's Schema Registry: an object with a schema, or arrays of them. The response of AWS Glue's
//! GetSchemaVersion works too.

use std::collections::{HashMap, HashSet, VecDeque};
use std::path::Path;
use std::sync::OnceLock;

use serde::Deserialize;
use serde_json::Value as Json;

use super::avro_names::defined_in;
use super::read::SchemaError;
use super::source::{files_in, unreadable};
use super::spelling::hex_uuid;
use crate::support::{escape, text_file};

/// The maximum size of all files together, in bytes.
const MAX_ALL: u64 = 256 << 20;

/// The language of a schema.
#[derive(Deserialize, Clone, Copy, PartialEq, Eq, Default, Debug)]
#[serde(rename_all = "UPPERCASE")]
pub enum SchemaType {
    /// Avro.
    #[default]
    Avro,
    /// Protocol Buffers.
    Protobuf,
    /// JSON Schema. The values are JSON.
    Json,
}

/// A schema.
#[derive(Clone, Default, Deserialize, Debug)]
#[serde(rename_all = "camelCase")]
pub struct RegisteredSchema {
    /// Its language.
    #[serde(default, alias = "DataFormat")]
    pub schema_type: SchemaType,
    /// Its text.
    #[serde(alias = "SchemaDefinition")]
    pub schema: String,
    /// The other schemas that it uses.
    references: Option<Vec<Reference>>,
    id: Option<i64>,
    #[serde(alias = "SchemaVersionId")]
    guid: Option<String>,
    subject: Option<String>,
    version: Option<i32>,
}

/// A reference to another schema.
#[derive(Clone, Deserialize, Debug)]
struct Reference {
    /// The path of an import in Protocol Buffers. In Avro, it has no effect.
    name: String,
    subject: String,
    /// -1 for the latest one.
    version: i32,
}

impl RegisteredSchema {
    /// The context of its subject: `:.staging:`, or nothing for the default one. Ids are unique within a context.
    fn context(&self) -> &str {
        split_context(self.subject.as_deref().unwrap_or_default()).0
    }

    /// Its subject and version, for messages.
    pub(crate) fn origin(&self) -> String {
        match (&self.subject, self.version) {
            (Some(subject), Some(version)) => format!("{} version {version}", escape::quoted(subject)),
            _ => "the last file".to_owned(),
        }
    }
}

fn split_context(subject: &str) -> (&str, &str) {
    let len = subject.strip_prefix(":.").and_then(|rest| rest.find(':')).map_or(0, |name| name + ":.:".len());
    match subject.split_at(len) {
        (":.:", name) => ("", name),
        parts => parts,
    }
}

/// The schemas of a registry.
#[derive(Default, Debug)]
pub struct Registry {
    schemas: Vec<RegisteredSchema>,
    /// The size of the files so far, in bytes.
    size: u64,
    by_id: HashMap<i64, usize>,
    /// The ids that different schemas have.
    clashes: HashSet<i64>,
    by_guid: HashMap<[u8; 16], usize>,
    /// The schemas by their subject with its context.
    by_subject: HashMap<String, Vec<usize>>,
    /// The schemas in files of their own, by the path within the folder, with slashes as in imports.
    by_path: HashMap<String, usize>,
    /// The Avro schemas that define a type, each with whether it is nested there. Collected on first use.
    by_type: OnceLock<HashMap<String, Vec<(bool, usize)>>>,
}

impl Registry {
    /// Adds the schemas of a folder or file.
    ///
    /// # Errors
    /// Returns an error if a file cannot be read, or if there is no schema with an id.
    pub fn add_path(&mut self, path: &Path) -> Result<(), SchemaError> {
        self.by_type.take();
        let (root, files) = match path.is_dir() {
            true => (path, files_in(path, &["avsc", "json", "proto"])?),
            false => (path.parent().unwrap_or(path), vec![path.to_owned()]),
        };
        for file in files {
            let text = text_file::read(&file, MAX_ALL).map_err(|error| unreadable(&file, error))?;
            self.size += text.len() as u64;
            if self.size > MAX_ALL {
                return Err(unreadable(path, format!("the schemas exceed {} MiB", MAX_ALL >> 20)));
            }
            let names: Vec<_> =
                file.strip_prefix(root).unwrap_or(&file).iter().map(|name| name.to_string_lossy()).collect();
            self.file(&names.join("/"), text).map_err(|reason| unreadable(&file, reason))?;
        }
        // Avro schemas in a folder can be found by their fingerprints.
        let has_avro =
            path.is_dir() && self.schemas.iter().any(|schema| schema.schema_type == SchemaType::Avro);
        if self.by_id.is_empty() && self.by_guid.is_empty() && !has_avro {
            return Err(unreadable(path, "it contains no schema with an id"));
        }
        Ok(())
    }

    fn file(&mut self, name: &str, text: String) -> Result<(), String> {
        let path = Path::new(name);
        let stem = path.file_stem().and_then(|stem| stem.to_str());
        let (id, guid) = (stem.and_then(|stem| stem.parse().ok()), stem.map(str::to_owned));
        let schema_type = if text_file::has_extension(path, "avsc") {
            SchemaType::Avro
        } else if text_file::has_extension(path, "proto") {
            SchemaType::Protobuf
        } else {
            let mut schema_type = None;
            for page in serde_json::Deserializer::from_str(&text_file::json(&text)).into_iter() {
                let responses = match page.map_err(|error| error.to_string())? {
                    Json::Array(responses) => responses,
                    page if page["schema"].is_string() || page["SchemaDefinition"].is_string() => vec![page],
                    page if page["error_code"].is_number() => {
                        return Err(format!(
                            "it has the registry's error {} instead of schemas",
                            page["error_code"]
                        ));
                    }
                    page => {
                        schema_type =
                            Some(if page["type"] == "record" { SchemaType::Avro } else { SchemaType::Json });
                        continue;
                    }
                };
                for response in responses {
                    let schema =
                        RegisteredSchema::deserialize(response).map_err(|error| error.to_string())?;
                    self.add(RegisteredSchema {
                        id: schema.id.or(id),
                        guid: schema.guid.or(guid.clone()),
                        ..schema
                    });
                }
            }
            let Some(schema_type) = schema_type else { return Ok(()) };
            schema_type
        };
        self.by_path.insert(name.to_owned(), self.schemas.len());
        self.add(RegisteredSchema { schema_type, schema: text, id, guid, ..RegisteredSchema::default() });
        Ok(())
    }

    fn add(&mut self, schema: RegisteredSchema) {
        let index = self.schemas.len();
        if let Some(id) = schema.id {
            let other = self.by_id.get(&id).map(|other| &self.schemas[*other]);
            if other.is_some_and(|other| other.schema != schema.schema) {
                self.clashes.insert(id);
            }
            if other.is_none() || schema.context().is_empty() {
                self.by_id.insert(id, index);
            }
        }
        if let Some(guid) = schema.guid.as_deref().and_then(hex_uuid) {
            self.by_guid.insert(guid, index);
        }
        if let Some((context, name)) = schema.subject.as_deref().map(split_context) {
            self.by_subject.entry(format!("{context}{name}")).or_default().push(index);
        }
        self.schemas.push(schema);
    }

    /// All schemas.
    pub fn schemas(&self) -> &[RegisteredSchema] {
        &self.schemas
    }

    /// Returns the index of the schema with an id, preferably in the default context.
    pub(crate) fn with_id(&self, id: i64) -> Option<usize> {
        self.by_id.get(&id).copied()
    }

    /// Whether different schemas have an id.
    pub(crate) fn is_ambiguous(&self, id: i64) -> bool {
        self.clashes.contains(&id)
    }

    /// Returns the index of the schema with a GUID, which is the same in all registries.
    pub(crate) fn with_guid(&self, guid: [u8; 16]) -> Option<usize> {
        self.by_guid.get(&guid).copied()
    }

    /// Returns the schemas that a schema refers to, directly or through others.
    pub(crate) fn references<'r>(&'r self, schema: &'r RegisteredSchema) -> References<'r> {
        let mut references = References { registry: self, found: HashMap::new(), missing: Vec::new() };
        let (mut seen, mut next) = (HashSet::new(), VecDeque::from([schema]));
        while let Some(schema) = next.pop_front() {
            for reference in schema.references.iter().flatten() {
                let Some(index) = self.referred(schema, reference) else {
                    references.missing.push(reference);
                    continue;
                };
                let other = &self.schemas[index];
                if other.schema_type != SchemaType::Avro {
                    references.found.entry(reference.name.clone()).or_insert(index);
                }
                if seen.insert(index) {
                    for name in defined_in(&other.schema) {
                        references.found.entry(name).or_insert(index);
                    }
                    next.push_back(other);
                }
            }
        }
        references
    }

    fn referred(&self, from: &RegisteredSchema, reference: &Reference) -> Option<usize> {
        let (context, name) = split_context(&reference.subject);
        let context = if name == reference.subject { from.context() } else { context };
        let mut versions = self.by_subject.get(&format!("{context}{name}"))?.iter().copied();
        match reference.version {
            -1 => versions.max_by_key(|index| self.schemas[*index].version),
            version => versions.rfind(|index| self.schemas[*index].version == Some(version)),
        }
    }

    /// The schema that defines an Avro type, unless there are different ones.
    fn with_type(&self, name: &str) -> Option<usize> {
        let by_type = self.by_type.get_or_init(|| {
            let mut by_type = HashMap::<_, Vec<_>>::new();
            for (index, schema) in self.schemas.iter().enumerate() {
                for (place, name) in defined_in(&schema.schema).into_iter().enumerate() {
                    by_type.entry(name).or_default().push((place > 0, index));
                }
            }
            by_type
        });
        let (is_nested, best) = *by_type.get(name)?.iter().min()?;
        let mut rivals = by_type[name].iter().filter(|(nested, _)| *nested == is_nested);
        rivals.all(|(_, index)| self.schemas[*index].schema == self.schemas[best].schema).then_some(best)
    }
}

/// The schemas that a schema refers to.
pub(crate) struct References<'r> {
    registry: &'r Registry,
    found: HashMap<String, usize>,
    missing: Vec<&'r Reference>,
}

impl References<'_> {
    /// Returns the text of the schema with a name: the full name of a type in Avro, the path of an import in
    /// Protocol Buffers. Files do not state their references, so all schemas are searched for such a name.
    pub fn find(&self, name: &str) -> Option<String> {
        let Registry { schemas, by_path, .. } = self.registry;
        // Another version of a missing reference would give wrong values.
        let is_usable = |index: &usize| self.missing.is_empty() || schemas[*index].version.is_none();
        let index = self.found.get(name).or_else(|| by_path.get(name)).copied();
        Some(schemas[index.or_else(|| self.registry.with_type(name).filter(is_usable))?].schema.clone())
    }

    /// Adds the likely cause to an error in the schema.
    pub fn explain(&self, error: String) -> String {
        match self.missing.first() {
            Some(Reference { subject, version, .. }) => format!(
                "{error}; it refers to {} version {version}, which is missing",
                escape::quoted(subject)
            ),
            None if error.contains("no type \"") => format!("{error}; exactly one schema must define it"),
            None => error,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn registry(files: &[(&str, &str)]) -> Registry {
        let mut registry = Registry::default();
        files.iter().for_each(|(name, text)| registry.file(name, (*text).to_owned()).unwrap());
        registry
    }

    fn schema(registry: &Registry, id: i64) -> &RegisteredSchema {
        &registry.schemas()[registry.with_id(id).unwrap()]
    }

    #[test]
    fn responses_of_the_rest_api_have_ids_and_references() {
        let all = r#"[{"subject":"money","version":2,"id":4,"schema":"{\"type\":\"fixed\",\"name\":\"shop.Money\"}"},
            {"subject":"orders-value","version":1,"id":7,"schemaType":"AVRO","schema":"\"shop.Money\"",
             "references":[{"name":"shop.Money","subject":"money","version":2}]},
            {"subject":"p","version":1,"id":8,"guid":"0d3f2a9c-01d2-4b5a-86c7-3a1f9e0b2c4d","schemaType":"PROTOBUF","schema":"message A {}"}]"#;
        let registry = registry(&[("schemas.json", all)]);
        let order = schema(&registry, 7);
        assert_eq!(
            registry.references(order).find("shop.Money").as_deref(),
            Some(r#"{"type":"fixed","name":"shop.Money"}"#)
        );
        assert_eq!(registry.references(order).find("shop.Other"), None);
        assert_eq!(schema(&registry, 8).schema_type, SchemaType::Protobuf);
        assert!(registry.with_id(1).is_none());
        let guid = 0x0d3f_2a9c_01d2_4b5a_86c7_3a1f_9e0b_2c4d_u128;
        assert_eq!(registry.with_guid(guid.to_be_bytes()), registry.with_id(8));
        assert_eq!(registry.with_guid([0; 16]), None);
    }

    #[test]
    fn files_are_named_by_id() {
        let registry = registry(&[
            ("7.avsc", r#"{"type":"record","name":"Money","namespace":"shop","fields":[]}"#),
            ("8.proto", "message A {}"),
            ("9.json", r#"{"$schema":"http://json-schema.org/draft-07/schema#"}"#),
            // GET /schemas/ids/10
            ("10.json", r#"{"schema":"\"string\""}"#),
            ("shop/money.proto", "message Money {}"),
            ("0d3f2a9c-01d2-4b5a-86c7-3a1f9e0b2c4d.proto", "message B {}"),
        ]);
        let types = [7, 8, 9, 10].map(|id| schema(&registry, id).schema_type);
        assert_eq!(types, [SchemaType::Avro, SchemaType::Protobuf, SchemaType::Json, SchemaType::Avro]);
        let references = registry.references(schema(&registry, 8));
        assert_eq!(references.find("shop/money.proto").as_deref(), Some("message Money {}"));
        assert!(references.find("shop.Money").unwrap().contains("record"));
        assert_eq!(registry.by_guid.len(), 1);
    }
}

//! Definitions from several sources, with schemas for the keys and values of records.

use std::path::Path;
use std::sync::Arc;

use super::{Definitions, Error, Result};
use crate::protocol::layout::record_schemas::{GivenSchema, RecordSchema, RecordSchemas};
use crate::protocol::layout::{Catalogue, GivenTopicNames};
use crate::protocol::schema::registry::Registry;
use crate::protocol::schema::source::definition_files;

/// Adds definitions of messages and schemas of records to the embedded definitions.
///
/// ```
/// use kdissect::{Definitions, LogSegment, Value};
///
/// let definitions = Definitions::builder().schema_registry("samples/schemas/schemas.json")?.build();
/// let batch = LogSegment::open("samples/orders-0/00000000000000000000.log", &definitions)?.next().unwrap()?;
/// let id = batch.root().descendants().find(|node| node.name() == "id").unwrap();
/// assert_eq!(id.value(), Value::Int(1001));
/// assert_eq!(batch.matches(&definitions.expression("record.value.id == 1001")?), Some(true));
/// assert_eq!(batch.matches(&definitions.expression("record.value.id == 7")?), Some(false));
/// # Ok::<(), kdissect::Error>(())
/// ```
#[must_use]
pub struct DefinitionsBuilder {
    catalogue: Catalogue,
    registry: Option<Registry>,
    given: Vec<GivenSchema>,
}

impl Definitions {
    /// Starts with the embedded definitions.
    pub fn builder() -> DefinitionsBuilder {
        DefinitionsBuilder { catalogue: Catalogue::embedded(), registry: None, given: Vec::new() }
    }

    /// A warning for each unknown key in the definition files, up to 100. Such keys are ignored, since a later
    /// release of Kafka may have added them.
    pub fn warnings(&self) -> Vec<String> {
        self.catalogue.unknown_keys().iter().map(|key| format!("{key} is ignored")).collect()
    }

    /// The reasons why keys or values have not been decoded so far, such as a schema id that the registry lacks.
    pub fn schema_notes(&self) -> Vec<String> {
        let Some(schemas) = self.catalogue.record_schemas() else { return Vec::new() };
        let mut notes: Vec<String> = schemas.notes().iter().map(ToString::to_string).collect();
        notes.extend(schemas.reached_limits().iter().map(ToString::to_string));
        notes
    }

    #[doc(hidden)]
    pub fn catalogue(&self) -> &Catalogue {
        &self.catalogue
    }
}

impl DefinitionsBuilder {
    /// Overlays the definition files in a folder or in one of Kafka's jars.
    ///
    /// # Errors
    /// Returns an error if they cannot be read, or if one is invalid.
    pub fn files(mut self, path: impl AsRef<Path>) -> Result<Self> {
        self.catalogue.overlay(&definition_files(path.as_ref())?)?;
        Ok(self)
    }

    /// Decodes keys and values that have a schema id with these schemas: a folder with files such as `7.avsc`, or a
    /// response of the registry to `GET /schemas`.
    ///
    /// # Errors
    /// Returns an error if they cannot be read.
    pub fn schema_registry(mut self, path: impl AsRef<Path>) -> Result<Self> {
        self.registry.get_or_insert_default().add_path(path.as_ref()).map_err(invalid)?;
        Ok(self)
    }

    /// Decodes the values of a topic, or of all other topics, with a schema of Avro or Protocol Buffers. `message` is
    /// the name of the message in the latter, if it is not the first.
    ///
    /// # Errors
    /// Returns an error if the schema cannot be read or is invalid.
    pub fn value_schema(
        self,
        topic: Option<&str>,
        path: impl AsRef<Path>,
        message: Option<&str>,
    ) -> Result<Self> {
        self.given(topic, false, path.as_ref(), message)
    }

    /// The same for keys.
    ///
    /// # Errors
    /// Returns an error if the schema cannot be read or is invalid.
    pub fn key_schema(
        self,
        topic: Option<&str>,
        path: impl AsRef<Path>,
        message: Option<&str>,
    ) -> Result<Self> {
        self.given(topic, true, path.as_ref(), message)
    }

    /// Returns the definitions.
    pub fn build(self) -> Definitions {
        let DefinitionsBuilder { mut catalogue, registry, given } = self;
        if registry.is_some() || !given.is_empty() {
            catalogue.set_record_schemas(
                RecordSchemas::default().with_registry(registry.unwrap_or_default()).with_given(given),
            );
        }
        if let (Some(schemas), Some(names)) = (catalogue.record_schemas(), &catalogue.topic_names) {
            names.iter().for_each(|(id, name)| schemas.add_topic(*id, name));
        }
        Definitions { catalogue: Arc::new(catalogue) }
    }

    /// Names topic ids that an input does not name itself.
    #[doc(hidden)]
    pub fn topic_names(mut self, names: GivenTopicNames) -> Self {
        self.catalogue.topic_names = Some(Arc::new(names));
        self
    }

    fn given(
        mut self,
        topic: Option<&str>,
        is_key: bool,
        path: &Path,
        message: Option<&str>,
    ) -> Result<Self> {
        let schema = RecordSchema::read(path, message).map_err(invalid)?;
        self.given.push(GivenSchema { topic: topic.map(str::to_owned), is_key, schema });
        Ok(self)
    }
}

fn invalid(error: impl ToString) -> Error {
    Error::RecordSchema(error.to_string())
}

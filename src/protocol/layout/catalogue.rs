//! The definitions and the layouts compiled from them. Each layout is compiled once, on first use.

use std::ops::Deref;
use std::sync::{Arc, OnceLock};

use super::compile::compile;
use super::compiled::Layout;
use super::record_schemas::RecordSchemas;
use super::record_types::RecordTypes;
use super::responses::{self, Responses};
use super::secret_bodies::{self, SecretBodies};
use crate::protocol::schema::source::DefinitionFile;
use crate::protocol::schema::{Bindings, Definition, Definitions, Direction, SchemaError};

/// A layout; `None` if the definition does not have the version.
type Compiled = OnceLock<Option<Arc<Layout>>>;

/// All definitions and their layouts.
///
/// ```
/// use kdissect::protocol::layout::Catalogue;
///
/// let catalogue = Catalogue::embedded();
/// let fetch = catalogue.find_api("Fetch").unwrap();
/// assert_eq!((fetch.key, fetch.versions.low()), (1, 0));
/// ```
pub struct Catalogue {
    definitions: Definitions,
    /// The layouts by the index of their definition, then by version, starting at the lowest.
    layouts: Vec<OnceLock<Box<[Compiled]>>>,
    record_types: OnceLock<RecordTypes>,
    responses: OnceLock<Vec<Responses>>,
    secret_bodies: OnceLock<Vec<SecretBodies>>,
    sensitive_apis: OnceLock<Vec<i16>>,
    /// The user's schemas for keys and values, if there are any.
    record_schemas: Option<Box<RecordSchemas>>,
    /// The user's names for topic ids, if there are any.
    pub(crate) topic_names: Option<Arc<GivenTopicNames>>,
}

/// The names of topics by their ids.
pub type GivenTopicNames = foldhash::HashMap<[u8; 16], String>;

impl Deref for Catalogue {
    type Target = Definitions;

    fn deref(&self) -> &Definitions {
        &self.definitions
    }
}

impl From<Definitions> for Catalogue {
    fn from(definitions: Definitions) -> Catalogue {
        let layouts = definitions.definitions().iter().map(|_| OnceLock::new()).collect();
        let (record_types, responses, secret_bodies, sensitive_apis) = Default::default();
        Catalogue {
            definitions,
            layouts,
            record_types,
            responses,
            secret_bodies,
            sensitive_apis,
            record_schemas: None,
            topic_names: None,
        }
    }
}

impl Catalogue {
    /// The embedded definitions. None is parsed or compiled yet.
    pub fn embedded() -> Catalogue {
        Catalogue::from(Definitions::embedded())
    }

    /// Overlays the definitions with files, each given with its name. Where both have a version, the file
    /// takes precedence.
    ///
    /// # Errors
    /// Returns an error if one of the files is not a valid definition. The catalogue is then unchanged.
    pub fn overlay(&mut self, files: &[DefinitionFile]) -> Result<(), SchemaError> {
        let mut definitions = std::mem::replace(&mut self.definitions, Definitions::none());
        let result = definitions.overlay(files);
        let record_schemas = self.record_schemas.take();
        *self = Catalogue { record_schemas, ..Catalogue::from(definitions) };
        result
    }

    /// Sets the schemas for the keys and values of records.
    pub fn set_record_schemas(&mut self, schemas: RecordSchemas) {
        self.record_schemas = Some(Box::new(schemas));
    }

    /// The schemas for the keys and values of records, if there are any.
    #[inline]
    pub fn record_schemas(&self) -> Option<&RecordSchemas> {
        self.record_schemas.as_deref()
    }

    /// Returns the layout of a version of the definition called `name`, or `None` if there is no such
    /// version.
    pub fn layout(&self, name: &str, version: i16) -> Option<&Arc<Layout>> {
        self.layout_of(self.named(name, version)?, version)
    }

    /// Returns the layout of a version of one of the catalogue's definitions.
    pub(crate) fn layout_of(&self, definition: &Definition, version: i16) -> Option<&Arc<Layout>> {
        let versions = definition.valid_versions;
        if !versions.contains(version) {
            return None;
        }
        let compiled = self.layouts.get(definition.place)?;
        let compiled = compiled.get_or_init(|| versions.iter().map(|_| OnceLock::new()).collect());
        let index = (i32::from(version) - i32::from(versions.low())) as usize;
        compiled[index].get_or_init(|| compile(definition.message(), version).map(Arc::new)).as_ref()
    }

    /// Returns the body layout of a request or response, or `None` if there is no such message.
    pub fn body_layout(&self, direction: Direction, api_key: i16, version: i16) -> Option<&Arc<Layout>> {
        self.layout_of(self.message(self.api(api_key)?, direction, version)?, version)
    }

    /// Returns the layout of a version of the request or response header, or `None` if there is no such
    /// version.
    pub fn header_layout(&self, direction: Direction, version: i16) -> Option<&Arc<Layout>> {
        self.layout(direction.header_name(), version)
    }

    /// Returns the header and body layouts of a request or response, or `None` if there is no such message.
    pub fn message_layout(
        &self,
        direction: Direction,
        api_key: i16,
        version: i16,
    ) -> Option<(&Arc<Layout>, &Arc<Layout>)> {
        let body = self.body_layout(direction, api_key, version)?;
        let header = self.header_version(direction, api_key, version, body.flexible).version;
        Some((self.header_layout(direction, header)?, body))
    }

    /// The layouts of all responses.
    pub(crate) fn responses(&self) -> &[Responses] {
        self.responses.get_or_init(|| responses::all(self))
    }

    /// The layouts of all bodies with a secret field.
    pub(crate) fn secret_bodies(&self) -> &[SecretBodies] {
        self.secret_bodies.get_or_init(|| secret_bodies::all(self))
    }

    /// The definitions for the records of internal topics.
    pub(crate) fn record_types(&self) -> &RecordTypes {
        self.record_types.get_or_init(|| RecordTypes::of(&self.definitions))
    }

    /// Whether messages of an API can carry secrets, in any version.
    pub fn is_sensitive_api(&self, api_key: Option<i16>) -> bool {
        api_key.is_some_and(|key| self.sensitive_apis().contains(&key))
    }

    /// Whether the requests or the responses of an API can carry a secret: in a version, or in any if that is in doubt.
    pub(crate) fn can_carry_secret(&self, direction: Direction, key: i16, version: Option<i16>) -> bool {
        if !self.is_sensitive_api(Some(key)) {
            return false;
        }
        let can =
            |version| self.body_layout(direction, key, version).is_none_or(|body| body.has_secret_field());
        match version {
            Some(version) => can(version),
            None => self.api(key).is_some_and(|api| api.versions.iter().any(can)),
        }
    }

    /// The keys of the APIs whose messages can carry secrets.
    pub(crate) fn sensitive_apis(&self) -> &[i16] {
        self.sensitive_apis.get_or_init(|| {
            let is_sensitive = |name: &str| Bindings::get().is_sensitive(&format!("{name}Request"));
            self.apis().filter(|api| is_sensitive(&api.name)).map(|api| api.key).collect()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_layout_is_compiled_once_and_an_overlay_replaces_it() {
        let mut catalogue = Catalogue::embedded();
        let layout = Arc::clone(catalogue.body_layout(Direction::Request, 12, 4).unwrap());
        assert!(Arc::ptr_eq(&layout, catalogue.layout("HeartbeatRequest", 4).unwrap()));
        assert!(catalogue.layout("HeartbeatRequest", 5).is_none());
        let text = r#"{ "apiKey": 12, "type": "request", "name": "HeartbeatRequest", "validVersions": "4-5",
            "flexibleVersions": "4+", "fields": [ { "name": "Beat", "type": "int8", "versions": "0+" } ] }"#;
        catalogue.overlay(&[("Heartbeat.json".to_owned(), text.to_owned())]).unwrap();
        for (version, field) in [(3, "GroupId"), (4, "Beat"), (5, "Beat")] {
            let layout = catalogue.body_layout(Direction::Request, 12, version).unwrap();
            assert_eq!(&*layout.fields[1].name, field, "version {version}");
        }
        // An invalid definition changes nothing.
        assert!(catalogue.overlay(&[("x.json".to_owned(), "{".to_owned())]).is_err());
        assert!(catalogue.layout("HeartbeatRequest", 5).is_some());
    }

    #[test]
    fn every_message_has_an_existing_header() {
        let catalogue = Catalogue::embedded();
        let mut count = 0;
        for api in catalogue.apis() {
            for version in api.versions.iter() {
                for direction in [Direction::Request, Direction::Response] {
                    let (_, body) = catalogue.message_layout(direction, api.key, version).unwrap();
                    assert_eq!((body.api_key, body.version), (Some(api.key), version));
                    count += 1;
                }
            }
        }
        assert!(count > 700, "{count}");
    }
}

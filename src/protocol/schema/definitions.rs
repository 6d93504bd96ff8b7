//! All known definitions: the embedded ones and a user's overlays.

use std::borrow::Cow;
use std::collections::{BTreeMap, HashMap};
use std::sync::OnceLock;

use serde::{Deserialize, Serialize};

use super::definition::{Message, MessageKind};
use super::read::{ParsedDefinition, SchemaError, add_unknown_key, read_leniently, read_message};
use super::rules::{HeaderVersion, Rules};
use super::source::DefinitionFile;
use super::spelling::bare;
use super::versions::Versions;

/// An embedded definition file, with the properties that are needed before it is parsed.
struct Embedded {
    name: &'static str,
    kind: &'static str,
    api_key: Option<i16>,
    valid_versions: &'static str,
    flexible_versions: &'static str,
    text: &'static str,
}

/// The maximum number of fields in a user's definitions, counted in every version. Kafka's own have 40,000.
const MAX_FIELDS: usize = 400_000;

static EMBEDDED: &[Embedded] = &include!(concat!(env!("OUT_DIR"), "/definitions.rs"));

/// The direction of a message.
#[derive(Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum Direction {
    /// From client to broker, or from broker to broker.
    Request,
    /// The response to a request.
    Response,
}

impl Direction {
    /// The direction of a kind of message, if it is a request or a response.
    fn of(kind: MessageKind) -> Option<Direction> {
        match kind {
            MessageKind::Request => Some(Direction::Request),
            MessageKind::Response => Some(Direction::Response),
            _ => None,
        }
    }

    /// The name of the definition of the header.
    pub(crate) fn header_name(self) -> &'static str {
        match self {
            Direction::Request => "RequestHeader",
            Direction::Response => "ResponseHeader",
        }
    }

    /// The opposite direction.
    pub fn other(self) -> Direction {
        match self {
            Direction::Request => Direction::Response,
            Direction::Response => Direction::Request,
        }
    }

    /// `request` or `response`.
    pub fn word(self) -> &'static str {
        match self {
            Direction::Request => "request",
            Direction::Response => "response",
        }
    }
}

/// The API whose docs are those of the documentation page.
const DOCUMENTED_API: &str = "DescribeTransactions";

/// A definition, parsed on first use.
pub struct Definition {
    /// The name in Kafka, such as `FetchRequest`.
    pub name: String,
    /// The kind of message.
    pub kind: MessageKind,
    /// The API key or record type.
    pub api_key: Option<i16>,
    /// The versions that it has.
    pub valid_versions: Versions,
    /// The versions that are flexible.
    pub flexible_versions: Versions,
    /// Its index in [`Definitions::definitions`].
    pub(crate) place: usize,
    text: Cow<'static, str>,
    message: OnceLock<Message>,
}

impl Definition {
    /// The parsed definition.
    pub fn message(&self) -> &Message {
        self.message.get_or_init(|| {
            // A test parses every embedded file, and a user's files are parsed when they are loaded.
            let message = read_message(&self.name, &self.text).expect("embedded definitions are valid");
            Message { has_own_docs: !self.name.starts_with(DOCUMENTED_API), ..message }
        })
    }

    /// The text of the definition file.
    pub fn text(&self) -> &str {
        &self.text
    }
}

/// An API: a request and its response.
pub struct Api {
    /// The API key.
    pub key: i16,
    /// The name, such as `Fetch`.
    pub name: String,
    /// The versions of the request and the response.
    pub versions: Versions,
    /// The versions that are flexible.
    pub flexible_versions: Versions,
    /// The indices of the request's definitions, overlays last.
    requests: Vec<usize>,
    /// The indices of the response's definitions, overlays last.
    responses: Vec<usize>,
}

/// All definitions.
pub struct Definitions {
    definitions: Vec<Definition>,
    apis: BTreeMap<i16, Api>,
    /// The indices by name, overlays last.
    names: HashMap<String, Vec<usize>>,
    /// The keys of overlays that were ignored.
    unknown_keys: Vec<SchemaError>,
}

impl Definitions {
    /// An empty set of definitions.
    pub(crate) fn none() -> Definitions {
        Definitions {
            definitions: Vec::new(),
            apis: BTreeMap::new(),
            names: HashMap::new(),
            unknown_keys: Vec::new(),
        }
    }

    /// The embedded definitions. None is parsed yet.
    pub fn embedded() -> Definitions {
        let mut catalogue = Definitions::none();
        for file in EMBEDDED {
            let known = "build.rs extracted this from a file that a test parses";
            catalogue.add(Definition {
                name: file.name.to_owned(),
                kind: MessageKind::from_word(file.kind).expect(known),
                api_key: file.api_key,
                valid_versions: Versions::parse(file.valid_versions).expect(known),
                flexible_versions: Versions::parse(file.flexible_versions).expect(known),
                place: 0,
                text: Cow::Borrowed(file.text),
                message: OnceLock::new(),
            });
        }
        catalogue
    }

    /// Overlays the definitions with a user's files. Where both have a version, the user's file takes
    /// precedence.
    ///
    /// # Errors
    /// Returns an error if one of the files is not a valid definition. The definitions are then unchanged.
    pub fn overlay(&mut self, files: &[DefinitionFile]) -> Result<(), SchemaError> {
        let mut messages = Vec::with_capacity(files.len());
        let mut all_fields = 0;
        for (file, text) in files {
            let parsed = read_leniently(file, text)?;
            all_fields += parsed.fields;
            if all_fields > MAX_FIELDS {
                let reason = format!(
                    "the definitions up to this one have more than {MAX_FIELDS} fields in all versions"
                );
                return Err(SchemaError { file: file.clone(), place: String::new(), reason });
            }
            messages.push(parsed);
        }
        for (parsed, (file, _)) in messages.iter().zip(files) {
            self.check_headers(file, &parsed.message, &messages)?;
        }
        for (ParsedDefinition { message, unknown_keys, .. }, (_, text)) in messages.into_iter().zip(files) {
            for key in unknown_keys {
                add_unknown_key(&mut self.unknown_keys, key);
            }
            self.add(Definition {
                name: message.name.clone(),
                kind: message.kind,
                api_key: message.api_key,
                valid_versions: message.valid_versions,
                flexible_versions: message.flexible_versions,
                place: 0,
                text: Cow::Owned(text.clone()),
                message: OnceLock::from(message),
            });
        }
        Ok(())
    }

    /// Checks that each header that a message declares is defined already, or in its own overlay.
    fn check_headers(
        &self,
        file: &str,
        message: &Message,
        overlay: &[ParsedDefinition],
    ) -> Result<(), SchemaError> {
        let Some(name) = Direction::of(message.kind).map(Direction::header_name) else { return Ok(()) };
        for header in message.valid_versions.iter().filter_map(|version| message.declared_header(version)) {
            let defines_header = |other: &ParsedDefinition| {
                other.message.name == name && other.message.valid_versions.contains(header)
            };
            if self.named(name, header).is_none() && !overlay.iter().any(defines_header) {
                let reason =
                    format!("\"headerVersions\" needs {name} v{header}; add a {name}.json with that version");
                return Err(SchemaError { file: file.to_owned(), place: String::new(), reason });
            }
        }
        Ok(())
    }

    /// The keys of overlays that were ignored, each at its first place.
    pub(crate) fn unknown_keys(&self) -> &[SchemaError] {
        &self.unknown_keys
    }

    fn add(&mut self, mut definition: Definition) {
        let index = self.definitions.len();
        definition.place = index;
        self.names.entry(definition.name.clone()).or_default().push(index);
        if let (Some(direction), Some(key)) = (Direction::of(definition.kind), definition.api_key) {
            let suffix = if direction == Direction::Request { "Request" } else { "Response" };
            let name = definition.name.strip_suffix(suffix).unwrap_or(&definition.name);
            let api = self.apis.entry(key).or_insert_with(|| Api {
                key,
                name: String::new(),
                versions: Versions::NONE,
                flexible_versions: Versions::NONE,
                requests: Vec::new(),
                responses: Vec::new(),
            });
            name.clone_into(&mut api.name);
            api.versions = span(api.versions, definition.valid_versions);
            api.flexible_versions = span(api.flexible_versions, definition.flexible_versions);
            match direction {
                Direction::Request => api.requests.push(index),
                Direction::Response => api.responses.push(index),
            }
        }
        self.definitions.push(definition);
    }

    /// Returns all APIs, ordered by key.
    pub fn apis(&self) -> impl Iterator<Item = &Api> {
        self.apis.values()
    }

    /// Returns the API with this key.
    pub fn api(&self, key: i16) -> Option<&Api> {
        self.apis.get(&key)
    }

    /// Returns the name of the API with this key, or `API 123` if it is unknown.
    pub fn api_name(&self, key: i16) -> Cow<'_, str> {
        self.api(key).map_or_else(|| Cow::Owned(format!("API {key}")), |api| Cow::Borrowed(&*api.name))
    }

    /// Finds an API by name, ignoring case, or by key in decimal. A name may end in `Request` or `Response`,
    /// as in `FetchRequest`, and may be one from an earlier release.
    pub fn find_api(&self, name_or_key: &str) -> Option<&Api> {
        if let Ok(key) = name_or_key.parse::<i16>() {
            return self.api(key);
        }
        let wanted = bare(name_or_key);
        let is_it =
            |known: &str| matches!(wanted.strip_prefix(&bare(known)), Some("" | "request" | "response"));
        self.apis().find(|api| is_it(&api.name)).or_else(|| {
            let (_, name) = Rules::get().former_names().find(|(former, _)| is_it(former))?;
            self.apis().find(|api| api.name == name)
        })
    }

    /// Returns the latest version of an API that is stable, or the latest one if none is.
    pub fn newest_stable(&self, api: &Api) -> i16 {
        let is_stable = |version: &i16| {
            self.message(api, Direction::Request, *version).is_some_and(|request| {
                *version < request.valid_versions.high() || !request.message().latest_version_unstable
            })
        };
        api.versions.iter().rev().find(is_stable).unwrap_or(api.versions.high())
    }

    /// Returns the definition for `version` of an API's request or response.
    pub fn message(&self, api: &Api, direction: Direction, version: i16) -> Option<&Definition> {
        let candidates = match direction {
            Direction::Request => &api.requests,
            Direction::Response => &api.responses,
        };
        self.first_with(candidates, version)
    }

    /// Returns the version of the header of a request or response: the one that its definition declares, or else
    /// the one of [`Rules::header_version`].
    pub(crate) fn header_version(
        &self,
        direction: Direction,
        api_key: i16,
        version: i16,
        flexible: bool,
    ) -> HeaderVersion {
        let implied = Rules::get().header_version(direction, api_key, version, flexible);
        let definition = self.api(api_key).and_then(|api| self.message(api, direction, version));
        match definition.and_then(|definition| definition.message().declared_header(version)) {
            Some(declared) if declared != implied.version => {
                HeaderVersion { version: declared, reason: None }
            }
            _ => implied,
        }
    }

    /// Returns the definition called `name` that has `version`.
    pub fn named(&self, name: &str, version: i16) -> Option<&Definition> {
        self.first_with(self.names.get(name)?, version)
    }

    /// Returns all versions of the definitions called `name`.
    pub(crate) fn versions(&self, name: &str) -> Versions {
        let places = self.names.get(name).into_iter().flatten();
        places.map(|place| self.definitions[*place].valid_versions).fold(Versions::NONE, span)
    }

    /// Returns all definitions.
    pub fn definitions(&self) -> &[Definition] {
        &self.definitions
    }

    fn first_with(&self, candidates: &[usize], version: i16) -> Option<&Definition> {
        candidates
            .iter()
            .rev()
            .map(|index| &self.definitions[*index])
            .find(|definition| definition.valid_versions.contains(version))
    }
}

/// The name of the embedded API with this key, whatever an overlay calls it.
pub(crate) fn embedded_api_name(key: i16) -> Option<&'static str> {
    let request = EMBEDDED.iter().find(|file| file.api_key == Some(key) && file.kind == "request")?;
    request.name.strip_suffix("Request")
}

/// The smallest range that contains both ranges.
fn span(a: Versions, b: Versions) -> Versions {
    match (a.is_empty(), b.is_empty()) {
        (true, _) => b,
        (_, true) => a,
        _ => Versions::new(a.low().min(b.low()), a.high().max(b.high())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_embedded_definition_is_valid_and_matches_its_index() {
        for definition in Definitions::embedded().definitions() {
            let message = read_message(&definition.name, definition.text()).unwrap();
            assert_eq!(message.name, definition.name);
            assert_eq!(message.kind, definition.kind);
            assert_eq!(message.api_key, definition.api_key);
            assert_eq!(message.valid_versions, definition.valid_versions);
            assert_eq!(message.flexible_versions, definition.flexible_versions);
        }
    }

    #[test]
    fn every_api_has_both_sides_with_the_same_versions() {
        let catalogue = Definitions::embedded();
        assert!(catalogue.apis().count() >= 93, "{}", catalogue.apis().count());
        for api in catalogue.apis() {
            for version in api.versions.iter() {
                for direction in [Direction::Request, Direction::Response] {
                    let definition = catalogue.message(api, direction, version);
                    assert!(definition.is_some(), "{} {} v{version}", api.name, direction.word());
                }
            }
        }
    }

    #[test]
    fn the_latest_stable_version_is_not_marked_as_unstable() {
        let catalogue = Definitions::embedded();
        let newest = |name| {
            let api = catalogue.find_api(name).unwrap();
            (catalogue.newest_stable(api), api.versions.high())
        };
        assert_eq!((newest("InitProducerId"), newest("Heartbeat")), ((5, 6), (4, 4)));
    }

    #[test]
    fn apis_are_found_by_name_and_key() {
        let catalogue = Definitions::embedded();
        for text in ["Fetch", "fetch", "FetchRequest", "FETCHRESPONSE", "1"] {
            assert_eq!(catalogue.find_api(text).expect(text).key, 1);
        }
        for (former, name) in Rules::get().former_names() {
            assert_eq!(catalogue.find_api(former).expect(former).name, name);
        }
        assert_eq!(catalogue.find_api("listclientmetricsresourcesrequest").unwrap().key, 74);
        for text in ["Fetc", "Fetching", "", "-7", "é", "99999"] {
            assert!(catalogue.find_api(text).is_none(), "{text}");
        }
    }

    #[test]
    fn an_overlay_replaces_only_its_own_versions() {
        let mut catalogue = Definitions::embedded();
        let text = r#"{ "apiKey": 12, "type": "request", "name": "PulseRequest", "validVersions": "4-5",
            "flexibleVersions": "4+", "fields": [ { "name": "Beat", "type": "int8", "versions": "0+" } ] }"#;
        catalogue.overlay(&[("Pulse.json".to_owned(), text.to_owned())]).unwrap();
        let api = catalogue.api(12).unwrap();
        assert_eq!((api.name.as_str(), api.versions), ("Pulse", Versions::new(0, 5)));
        let name = |version| catalogue.message(api, Direction::Request, version).map(|d| d.name.as_str());
        assert_eq!(
            (name(3), name(4), name(5), name(6)),
            (Some("HeartbeatRequest"), Some("PulseRequest"), Some("PulseRequest"), None)
        );
        assert_eq!(catalogue.message(api, Direction::Request, 4).map(Definition::text), Some(text));
    }
}

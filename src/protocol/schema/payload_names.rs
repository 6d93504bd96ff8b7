//! Names for embedded data that is given alone. They are listed in `payload_names.json`; names of definitions
//! can be used as well.

use std::sync::{Arc, OnceLock};

use serde::Deserialize;

use super::{Definition, Definitions, MessageKind, Topic};

/// A name in `payload_names.json`.
#[derive(Deserialize, Debug)]
#[serde(deny_unknown_fields)]
pub struct PayloadName {
    /// The name, in lowercase with hyphens.
    pub name: String,
    /// A description of the data and where it occurs.
    pub about: String,
    is: Form,
    /// The name of the definition, if there is only one.
    #[serde(default)]
    pub definition: Option<String>,
    /// The topic to whose keys or values the name refers.
    #[serde(default)]
    topic: Option<String>,
}

impl PayloadName {
    /// The type of data that has this name.
    pub(crate) fn payload(&self) -> Payload {
        let topic = self.topic.as_deref().and_then(|topic| Topic::named(topic.as_bytes()));
        Payload { form: self.is, definition: self.definition.as_deref().map(Arc::from), topic }
    }
}

/// How the definition and version of the data are determined.
#[derive(Deserialize, Clone, Copy, PartialEq, Eq, Debug)]
#[serde(rename_all = "camelCase")]
pub(crate) enum Form {
    /// The version is an int16 before the fields.
    Versioned,
    /// The version is the first field, an int16.
    SelfVersioned,
    /// The version is the first field, an int32.
    LongVersioned,
    /// The data has no version. The latest one that matches is used.
    Bare,
    /// The record type is an int16 before the fields.
    Key,
    /// The record type is in the key, which is not available. Only the version is known.
    Value,
    MetadataRecord,
    SaslToken,
    Metrics,
    Records,
    Record,
}

/// A type of embedded data.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Payload {
    pub(crate) form: Form,
    pub(crate) definition: Option<Arc<str>>,
    pub(crate) topic: Option<Topic>,
}

/// Returns all names, in the order in which they are listed.
pub fn payload_names() -> &'static [PayloadName] {
    static NAMES: OnceLock<Vec<PayloadName>> = OnceLock::new();
    NAMES.get_or_init(|| {
        serde_json::from_str(include_str!("payload_names.json"))
            .expect("payload_names.json is valid; a test reads it")
    })
}

/// Normalizes a name by removing case, hyphens and underscores.
fn bare(name: &str) -> String {
    name.chars().filter(char::is_ascii_alphanumeric).map(|letter| letter.to_ascii_lowercase()).collect()
}

impl Payload {
    /// Finds a payload by name: one of [`payload_names`], or the name of a definition.
    pub fn named(name: &str, catalogue: &Definitions) -> Option<Payload> {
        let wanted = bare(name);
        let is_it = |known: &&PayloadName| {
            bare(&known.name) == wanted
                || known.definition.as_deref().is_some_and(|name| bare(name) == wanted)
        };
        if let Some(known) = payload_names().iter().find(is_it) {
            return Some(known.payload());
        }
        let definition =
            Payload::definitions(catalogue).filter(|known| bare(&known.name) == wanted).last()?;
        let form = form_of(definition)?;
        let (mut name, mut topic) = (Some(Arc::from(definition.name.as_str())), None);
        if form == Form::Key {
            // The data itself states the type of the key.
            topic = Topic::of_key(&definition.name);
            name = None;
        } else if form == Form::MetadataRecord {
            topic = Some(Topic::of_typed_value(&definition.name));
        }
        Some(Payload { form, definition: name, topic })
    }

    /// Returns the definitions that [`Payload::named`] accepts in addition to the listed names.
    pub fn definitions(catalogue: &Definitions) -> impl Iterator<Item = &Definition> {
        catalogue.definitions().iter().filter(|definition| form_of(definition).is_some())
    }

    /// The name of the definition, if it is known.
    pub fn definition(&self) -> Option<&str> {
        self.definition.as_deref()
    }

    /// Whether the data consists of records, so that their topic matters.
    pub fn has_topic(&self) -> bool {
        matches!(self.form, Form::Records | Form::Record)
    }
}

/// Returns how a definition that is not listed is used; `None` for messages.
fn form_of(definition: &Definition) -> Option<Form> {
    /// This is never binary data, but JSON in a file.
    const JSON: &str = "QuorumStateData";
    match definition.kind {
        MessageKind::Data if definition.name == JSON => None,
        MessageKind::Data | MessageKind::CoordinatorValue => Some(Form::Versioned),
        MessageKind::CoordinatorKey => Some(Form::Key),
        MessageKind::Metadata => Some(Form::MetadataRecord),
        MessageKind::Request | MessageKind::Response | MessageKind::Header => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::schema::Bindings;

    #[test]
    fn every_name_has_an_existing_definition_and_topic() {
        let catalogue = &*Box::leak(Box::new(Definitions::embedded()));
        for known in payload_names() {
            assert_eq!(known.name, known.name.to_ascii_lowercase());
            let payload = Payload::named(&known.name, catalogue).unwrap();
            assert_eq!(payload, known.payload(), "{}", known.name);
            if let Some(definition) = &known.definition {
                assert!(catalogue.definitions().iter().any(|one| one.name == *definition), "{definition}");
                assert_eq!(Payload::named(definition, catalogue), Some(payload.clone()));
            }
            assert_eq!(payload.topic.is_some(), known.topic.is_some(), "{}", known.name);
            assert_eq!(
                known.topic.is_some(),
                matches!(known.is, Form::Key | Form::Value | Form::MetadataRecord)
            );
        }
        assert!(Payload::named("MetadataRequest", catalogue).is_none());
        assert!(Payload::named("", catalogue).is_none() && Payload::named("-", catalogue).is_none());
        for topic in &Bindings::get().topics {
            for name in &topic.records {
                assert!(Payload::named(&format!("{name}Key"), catalogue).unwrap().topic.is_some(), "{name}");
                assert_eq!(Payload::named(&format!("{name}Value"), catalogue).unwrap().form, Form::Versioned);
            }
        }
    }
}

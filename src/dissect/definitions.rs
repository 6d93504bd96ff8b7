//! The definitions for decoding messages.

use std::path::Path;
use std::sync::{Arc, LazyLock};

use super::error::{Error, Result};
use crate::protocol::decode::Decoder;
use crate::protocol::layout::Catalogue;
use crate::protocol::tree::Limits;
use crate::support::budget::Budget;

/// The definitions of all messages in all versions of Kafka 0.8 to 4.4, and optional overlays.
///
/// Clones are cheap and share the compiled layouts.
#[derive(Clone)]
pub struct Definitions {
    pub(super) catalogue: Arc<Catalogue>,
}

impl Default for Definitions {
    /// Returns the embedded definitions.
    fn default() -> Definitions {
        Definitions::embedded().clone()
    }
}

impl Definitions {
    /// Returns the embedded definitions.
    pub fn embedded() -> &'static Definitions {
        static EMBEDDED: LazyLock<Definitions> =
            LazyLock::new(|| Definitions { catalogue: Arc::new(Catalogue::embedded()) });
        &EMBEDDED
    }

    /// Returns the embedded definitions, overlaid with the definition files in a folder or in one of Kafka's
    /// jars. Where both have a version, the file takes precedence. The files must be in Kafka's notation.
    ///
    /// # Errors
    /// Returns an error if the folder or jar cannot be read, or if a file is not a valid definition.
    pub fn with_files(path: impl AsRef<Path>) -> Result<Definitions> {
        Ok(Definitions::builder().files(path)?.build())
    }

    /// Returns the embedded definitions, overlaid with the given ones. Each consists of a name for error
    /// messages and the text of the definition.
    ///
    /// # Errors
    /// Returns an error if a text is not a valid definition.
    pub fn with_texts(texts: &[(String, String)]) -> Result<Definitions> {
        let mut catalogue = Catalogue::embedded();
        catalogue.overlay(texts)?;
        Ok(Definitions { catalogue: Arc::new(catalogue) })
    }

    /// A decoder that also checks the rules of messages, as that of the program does.
    pub(super) fn decoder(&self) -> Decoder<'_> {
        let mut decoder = Decoder::new(&self.catalogue);
        decoder.limits = Limits { rules: true, ..Limits::default() }.undivided(&Budget::default());
        decoder
    }

    /// Returns the keys and names of all APIs, ordered by key.
    pub fn apis(&self) -> impl Iterator<Item = (i16, &str)> {
        self.catalogue.apis().map(|api| (api.key, api.name.as_str()))
    }

    /// Returns the known versions of an API, lowest first. The API is given by name or key.
    ///
    /// # Errors
    /// Returns an error if there is no such API.
    pub fn versions(&self, api: &str) -> Result<impl Iterator<Item = i16> + use<>> {
        let api = self.catalogue.find_api(api).ok_or_else(|| unknown_api(api))?;
        Ok(api.versions.iter())
    }
}

pub(super) fn unknown_api(name: &str) -> Error {
    Error::Unknown(format!("no API has the name or key {}", crate::support::escape::quoted(name)))
}

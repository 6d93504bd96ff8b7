//! What the page asks, as JSON.

use serde::Deserialize;

use super::{Draft, Edit};

/// Files with frames to start from, by name.
pub type Samples<'s> = &'s [(&'s str, &'s [u8])];

/// A request of the page.
#[derive(Deserialize, Debug)]
#[serde(tag = "ask", rename_all = "lowercase", deny_unknown_fields)]
pub enum Request {
    /// The samples, exercises and responses to choose from.
    Menus,
    /// The frame of a link.
    Link {
        /// The part after `#`.
        fragment: String,
    },
    /// The frames of a sample.
    Sample {
        /// Its name.
        name: String,
    },
    /// The frames of a file or a text.
    Input {
        /// Its bytes.
        bytes: Vec<u8>,
        /// The name of the file; empty for a text.
        name: String,
    },
    /// The draft after an edit.
    Edit {
        /// The draft before it.
        draft: Draft,
        /// The edit.
        edit: Edit,
    },
    /// The draft as its sender meant it.
    Repair {
        /// The draft with a mistake.
        draft: Draft,
    },
    /// The tree and the bytes of a draft.
    View {
        /// The draft.
        draft: Draft,
        /// The draft that it was made from.
        before: Option<Draft>,
        /// The exercise that it may solve.
        exercise: Option<String>,
        /// Whether to show secrets.
        secrets: bool,
    },
    /// How a field can be changed.
    Field {
        /// The draft.
        draft: Draft,
        /// The path of the field.
        path: String,
        /// Whether to show secrets.
        secrets: bool,
    },
    /// The bytes of a value in each type, for the site's page of types.
    Encodings {
        /// The value as it was typed.
        text: String,
    },
    /// The link to a draft.
    Share {
        /// The draft.
        draft: Draft,
    },
}

impl Request {
    /// Reads a request.
    ///
    /// # Errors
    /// If the JSON is not one.
    pub fn read(json: &[u8]) -> Result<Request, String> {
        serde_json::from_slice(json).map_err(|error| format!("Not a request of the playground: {error}"))
    }
}

//! The names in the example of the first release, so that programs that follow it still compile.
#![allow(deprecated, reason = "they refer to each other")]

use crate::protocol::decode::{self, Heading};
use crate::protocol::layout::Catalogue;
use crate::protocol::tree::Tree;

/// The bytes of a message.
#[deprecated(note = "use `kdissect::Dissector::messages`")]
pub type Frame<'f> = decode::Frame<'f>;

/// Decodes frames to trees.
#[deprecated(note = "use `kdissect::Dissector`")]
pub struct Decoder<'c>(decode::Decoder<'c>);

impl<'c> Decoder<'c> {
    /// Creates a decoder.
    pub fn new(catalogue: &'c Catalogue) -> Self {
        Decoder(decode::Decoder::new(catalogue))
    }

    /// Decodes a request.
    pub fn request(&mut self, frame: Frame<'_>, tree: &mut Tree) -> Heading {
        let heading = self.0.request(frame, tree);
        tree.problems.clone_from(&tree.diagnostics);
        heading
    }

    /// Decodes the response to a request with this API key and version.
    pub fn response(&mut self, frame: Frame<'_>, key: i16, version: i16, tree: &mut Tree) -> Heading {
        let heading = self.0.response(frame, key, version, tree);
        tree.problems.clone_from(&tree.diagnostics);
        heading
    }
}

/// The names that other modules export.
pub(crate) mod aliases {
    /// The former place of the definitions.
    pub mod schema {
        /// The definitions of all messages.
        #[deprecated(note = "use `kdissect::Definitions`")]
        pub type Catalogue = crate::protocol::layout::Catalogue;
    }

    /// The former place of the tree.
    pub mod tree {
        pub use crate::protocol::tree::Tree;
    }

    /// The object tree as text.
    #[deprecated(note = "use the `Display` output of `kdissect::Message`")]
    pub mod tree_text {
        pub use crate::render::message::tree::write_tree;
    }
}

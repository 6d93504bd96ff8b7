//! Explains a node: the steps from its bytes to its value, and the reasons for the encoding.
//!
//! The explanation is data. Renderers write it as text, JSON or HTML.

mod containers;
mod meaning;
mod numbers;
mod paths;
pub mod place;
mod protobuf;
mod reasons;
mod records;
mod scalar;
mod steps;
mod subjects;
mod text;

pub(crate) use subjects::Subjects;

use crate::protocol::decode::Heading;
use crate::protocol::decode::records::SetBase;
use crate::protocol::layout::Catalogue;
use crate::protocol::tree::{Data, Tree};
use paths::Paths;

/// The explanation of a node.
///
/// The lines contain numbers and hex digits from the input, and names from definitions, but never text from
/// the input. Names can contain any characters, so renderers must escape the lines.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Explanation {
    /// The steps from the bytes to the value, each a line such as `120 / 2 = 60`.
    pub steps: Vec<String>,
    /// The reasons why the value is encoded in this way, each a sentence without a full stop.
    pub reasons: Vec<String>,
}

/// Explains the nodes of a message.
///
/// Explaining nodes in their order takes a single pass over the tree.
///
/// ```
/// use kdissect::protocol::decode::{Decoder, Frame};
/// use kdissect::inspect::explain::Explainer;
/// use kdissect::protocol::layout::Catalogue;
/// use kdissect::protocol::tree::Tree;
///
/// let catalogue = Catalogue::embedded();
/// // A Heartbeat request: group "orders", generation 7, member "m-1".
/// let bytes = b"\0\0\0\x1d\0\x0c\0\0\0\0\0\x2a\0\x02me\0\x06orders\0\0\0\x07\0\x03m-1";
/// let mut tree = Tree::new();
/// let heading = Decoder::new(&catalogue).request(Frame::split(bytes).0, &mut tree);
/// let mut explainer = Explainer::new(&tree, tree.data(bytes), &heading, &catalogue);
/// let generation = tree.nodes.iter().position(|node| node.start() == 24).unwrap();
/// assert_eq!(explainer.path(generation), "GenerationId");
/// assert_eq!(explainer.explain(generation).steps, ["00 00 00 07 = 7"]);
/// ```
pub struct Explainer<'t> {
    tree: &'t Tree,
    data: Data<'t>,
    heading: &'t Heading,
    catalogue: &'t Catalogue,
    show_secrets: bool,
    paths: Paths<'t>,
    /// The base of the last compressed message set that was asked for, with the index of its outer message.
    set: Option<(usize, Option<SetBase>)>,
}

impl<'t> Explainer<'t> {
    /// Creates an explainer that hides secrets. `data` must be that of the tree.
    pub fn new(
        tree: &'t Tree,
        data: Data<'t>,
        heading: &'t Heading,
        catalogue: &'t Catalogue,
    ) -> Explainer<'t> {
        let (paths, show_secrets) = (Paths::new(tree), false);
        Explainer { tree, data, heading, catalogue, show_secrets, paths, set: None }
    }

    /// Sets whether to explain secrets, which reveals them.
    pub fn with_secrets(self, show_secrets: bool) -> Explainer<'t> {
        Explainer { show_secrets, ..self }
    }

    /// Returns the path of the node at `index`, such as `Topics[0].Name`. Every node has its own, except for
    /// diagnostics, which have that of their container.
    pub fn path(&mut self, index: usize) -> String {
        self.borrow_path(index).to_owned()
    }

    /// Returns the [path](Explainer::path) without a copy.
    pub(crate) fn borrow_path(&mut self, index: usize) -> &str {
        self.paths.go_to(index);
        self.paths.path()
    }

    /// Returns the path of the compressed node that the bytes of the node at `index` were decompressed from;
    /// `None` if they are in the frame.
    pub fn source(&mut self, index: usize) -> Option<&str> {
        let buffer = self.tree.buffer_at(self.tree.nodes[index].start())?;
        self.paths.go_to(index);
        self.paths.path_of_ancestor(buffer.node as usize)
    }

    /// Explains the node at `index`.
    pub fn explain(&mut self, index: usize) -> Explanation {
        self.paths.go_to(index);
        Explanation { steps: self.steps(index), reasons: self.reasons(index) }
    }
}

//! The fields that a comparison is told to skip.

use super::Change;
use crate::inspect::paths::{Fit, Path};
use crate::protocol::tree::Tree;

/// A name or a path to ignore.
pub(super) struct Ignored<'i> {
    pub text: &'i str,
    path: Path,
    /// The nodes that its aliases lead to in each message, in order. Empty if a field has these names itself.
    aliased: [Vec<usize>; 2],
    pub has_matched: bool,
}

impl<'i> Ignored<'i> {
    pub fn new(text: &'i str, trees: [&Tree; 2]) -> Self {
        let path = Path::parse(text);
        let aliased =
            trees.map(|tree| if path.ends_any_path(tree) { Vec::new() } else { path.by_aliases(tree) });
        Ignored { text, path, aliased, has_matched: false }
    }

    /// Whether it names a field or an element, which has these nodes and is printed with these paths.
    pub fn matches(&mut self, change: Change, printed: [&str; 2]) -> bool {
        let is_aliased = change
            .nodes()
            .iter()
            .zip(&self.aliased)
            .any(|(node, aliased)| node.is_some_and(|node| aliased.binary_search(&node).is_ok()));
        // `Topics[0]` is an element, and not its array.
        let is_printed = |path: &&str| {
            self.path.fit(path) >= Some(Fit::End) && (path.ends_with(']') || !self.text.ends_with(']'))
        };
        let matches = is_aliased || printed.iter().any(is_printed);
        self.has_matched |= matches;
        matches
    }
}

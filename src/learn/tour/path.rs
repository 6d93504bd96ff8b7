//! Finds fields by path.

use crate::protocol::tree::{FieldPath, Tree};

/// Returns the index of the node at a path such as `Topics[0].Name`.
pub fn find(tree: &Tree, path: &str) -> Option<usize> {
    below(tree, 0, &mut FieldPath::new(), path)
}

fn below(tree: &Tree, parent: usize, path: &mut FieldPath, wanted: &str) -> Option<usize> {
    let mut place = 0;
    tree.children(parent).find_map(|child| {
        let len = path.len();
        path.child(tree, &tree.nodes[child], place);
        place += tree.elements_at(child);
        let found = if path.len() > len && path.as_str() == wanted {
            Some(child)
        } else if wanted.starts_with(path.as_str()) {
            below(tree, child, path, wanted)
        } else {
            None
        };
        path.back_to(len);
        found
    })
}

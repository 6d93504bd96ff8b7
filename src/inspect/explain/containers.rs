//! Nodes with children. Most begin with a field that says how long they are.

use super::Explainer;
use super::text::counted;
use crate::protocol::layout::{Kind, Node, builtin};

impl Explainer<'_> {
    /// Explains the node at `index`, which is a container.
    pub(super) fn container(&mut self, steps: &mut Vec<String>, index: usize) {
        let tree = self.tree;
        let kind = tree.nodes[index].kind();
        let mut parts = tree.parts(index);
        let first = parts.next();
        match kind {
            Kind::Tag | Kind::UnknownTag => {
                // The tag, then the size.
                let size = parts.next().filter(|size| tree.nodes[*size].is_builtin(builtin::TAG_SIZE));
                for part in first.into_iter().chain(size) {
                    self.add_steps(steps, part, Some(index));
                }
            }
            Kind::Batch => {
                let has_magic =
                    |node: &&Node| node.is_builtin(builtin::MAGIC) && node.kind() != Kind::Diagnostic;
                let magic = tree.children(index).map(|child| &tree.nodes[child]).find(has_magic);
                steps.extend(magic.map(|magic| {
                    let value = magic.int(self.data);
                    format!("the 17th byte, magic, is {value}: a {}", tree.field_of(&tree.nodes[index]).name)
                }));
            }
            _ => {
                let says_length = |part: &usize| {
                    let node = &tree.nodes[*part];
                    matches!(node.kind(), Kind::Length | Kind::ProtobufTag)
                        || node.is_presence()
                        || [builtin::TAG_COUNT, builtin::RECORD_LENGTH, builtin::HEADER_COUNT]
                            .into_iter()
                            .chain([builtin::VARINT_LENGTH])
                            .any(|field| node.is_builtin(field))
                };
                if let Some(length) = first.filter(says_length) {
                    return self.add_steps(steps, length, Some(index));
                }
                let number = tree.parts(index).count();
                let len = counted(tree.nodes[index].len(), "byte");
                let noun =
                    if matches!(kind, Kind::Struct | Kind::Body | Kind::Header) { "field" } else { "part" };
                steps.push(format!("{}, {len}, one after the other", counted(number, noun)));
            }
        }
    }
}

//! Reuses the text of long arrays of numbers that recur unchanged.
//!
//! A broker begins every connection with the same table of API versions. In the mixed workload of
//! `benches/captures.sh`, these tables are more than half of all lines.

use std::cell::RefCell;
use std::ops::Range;
use std::sync::Arc;

use super::TreeWriter;
use crate::protocol::layout::{Kind, Layout, Node};
use crate::render::Docs;
use crate::render::message::region::Region;
use crate::render::theme::Background;

/// The nodes of an array whose text is kept, and the number of such arrays. Others are written as usual.
pub const NODES: Range<u32> = 64..1024;
const KEPT: usize = 12;

/// The text of an array, with everything that it depends on.
struct Written {
    layout: Arc<Layout>,
    nodes: Vec<Node>,
    bytes: Vec<u8>,
    prefix: Vec<u8>,
    form: WrittenForm,
    text: Vec<u8>,
}

/// What decides the branches, the docs and the colors of such a text.
#[derive(Clone, Copy, PartialEq, Eq)]
struct WrittenForm {
    is_last: bool,
    docs: Docs,
    has_all_docs: bool,
    region: Region,
    background: Option<Background>,
}

thread_local! {
    /// The most recently used first.
    static WRITTEN: RefCell<Vec<Written>> = const { RefCell::new(Vec::new()) };
}

impl TreeWriter<'_> {
    /// Writes an array if its text follows from its own bytes. Returns whether it does.
    pub(super) fn write_repeated(&mut self, index: usize, node: Node) -> bool {
        let (tree, end) = (self.view.tree, self.view.tree.end(index));
        let is_usual = self.options.show_all() && self.base_offset.is_none() && tree.origin == 0;
        let layout = tree.root_layout().filter(|_| node.layout() == tree.nodes[0].layout());
        let Some(layout) = layout.filter(|_| is_usual && end <= self.end && node.is_in_frame()) else {
            return false;
        };
        let (nodes, bytes) = (&tree.nodes[index..end], node.bytes(self.data));
        let (is_last, region) = self.surroundings(end);
        let form = WrittenForm {
            is_last,
            docs: self.options.docs,
            has_all_docs: self.view.has_all_docs,
            region,
            background: self.theme.background(),
        };
        let known = WRITTEN.with_borrow_mut(|written| {
            let at = written.iter().position(|known| {
                Arc::ptr_eq(&known.layout, layout)
                    && (known.form, &*known.bytes, &known.prefix, &*known.nodes)
                        == (form, bytes, &self.prefix, nodes)
            })?;
            written[..=at].rotate_right(1);
            self.line.extend_from_slice(&written[0].text);
            Some(())
        });
        let is_plain = |node: &Node| {
            matches!(node.kind(), Kind::Array | Kind::Length | Kind::Struct | Kind::Int | Kind::TaggedFields)
                && !node.is_secret()
        };
        if known.is_some() || !nodes.iter().all(is_plain) {
            return known.is_some();
        }
        let (begin, prefix) = (self.line.len(), self.prefix.clone());
        let mut next = self.line_of(index, node);
        while next < end {
            next = self.node(next);
        }
        let (layout, text) = (Arc::clone(layout), self.line[begin..].to_vec());
        WRITTEN.with_borrow_mut(|written| {
            written.truncate(KEPT - 1);
            written.insert(
                0,
                Written { layout, nodes: nodes.to_vec(), bytes: bytes.to_vec(), prefix, form, text },
            );
        });
        true
    }
}

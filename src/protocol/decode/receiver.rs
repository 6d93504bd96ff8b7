//! The interface between the decoder and its output.

use crate::protocol::layout::{LayoutId, Node, NodeType};
use crate::protocol::tree::{Diagnostic, Skip, Tree};

/// Array elements of the same size.
#[derive(Clone, Copy)]
pub struct Elements<'e> {
    /// The node of an element, with offset 0 and the builtin layout.
    pub template: &'e Node,
    /// The layout that they belong to.
    pub layout: LayoutId,
    /// The offset of the first element.
    pub start: usize,
    /// The number of elements.
    pub count: usize,
}

/// Receives the decoded nodes in the order of their bytes. Nodes are closed in the reverse order in which
/// they were opened.
///
/// [`Tree`] is a receiver. Others may implement only the first four methods; the remaining ones are
/// optimisations or optional features.
pub trait Receiver {
    /// Opens a node with children at offset `start`. The returned value is passed to [`Receiver::close`].
    fn open(&mut self, node_type: NodeType, start: usize) -> usize;
    /// Closes a node with children at offset `stop`.
    fn close(&mut self, mark: usize, stop: usize);
    /// Adds a leaf.
    fn leaf(&mut self, node_type: NodeType, start: usize, len: usize);
    /// Adds a diagnostic.
    fn diagnostic(&mut self, diagnostic: Diagnostic);

    /// Returns the tree if the receiver is one. Payloads and secrets are only handled for trees.
    #[inline]
    fn tree(&mut self) -> Option<&mut Tree> {
        None
    }

    /// Returns which elements of the innermost open container need not be decoded. Called before each
    /// element.
    ///
    /// `index` elements with a total of `bytes` bytes have been decoded, and the next one starts at offset
    /// `start`.
    #[inline]
    fn skip(&mut self, _index: usize, _bytes: usize, _start: usize) -> Option<Skip> {
        None
    }

    /// Adds consecutive leaves of fixed size. The templates have offsets relative to `start` and the builtin
    /// layout.
    #[inline]
    fn run(&mut self, templates: &[Node], layout: LayoutId, start: usize) {
        for template in templates {
            self.leaf(
                template.node_type().in_layout(layout),
                start + template.start() as usize,
                template.len() as usize,
            );
        }
    }

    /// Adds an array of elements of the same size, including its length prefix.
    #[inline]
    fn fixed_array(&mut self, array: NodeType, length: NodeType, prefix: usize, elements: Elements<'_>) {
        let Elements { template, layout, start, count } = elements;
        let size = template.len() as usize;
        let mark = self.open(array, start - prefix);
        self.leaf(length, start - prefix, prefix);
        for index in 0..count {
            self.leaf(template.node_type().in_layout(layout), start + index * size, size);
        }
        self.close(mark, start + count * size);
    }
}

impl Receiver for Tree {
    #[inline]
    fn open(&mut self, node_type: NodeType, start: usize) -> usize {
        if self.nodes.len() >= self.section.room {
            return self.open_beyond(node_type, start);
        }
        // The span is set when the node is closed.
        self.nodes.push(Node::new(start, 0, 0, node_type));
        self.nodes.len() - 1
    }

    #[inline]
    fn close(&mut self, mark: usize, stop: usize) {
        if self.section.room == 0 {
            return self.close_beyond(mark, stop);
        }
        let span = self.nodes.len() - mark;
        let node = &mut self.nodes[mark];
        *node = node.closed(stop, span);
    }

    #[inline]
    fn leaf(&mut self, node_type: NodeType, start: usize, len: usize) {
        if self.nodes.len() >= self.section.room {
            return self.leaf_beyond(node_type, start, len);
        }
        self.nodes.push(Node::new(start, len, 1, node_type));
    }

    #[cold]
    fn diagnostic(&mut self, diagnostic: Diagnostic) {
        self.add_diagnostic(diagnostic);
    }

    #[inline]
    fn tree(&mut self) -> Option<&mut Tree> {
        Some(self)
    }

    #[inline]
    fn skip(&mut self, index: usize, bytes: usize, start: usize) -> Option<Skip> {
        if self.section.room > 0 && index < self.limits.elements {
            return None;
        }
        self.skip_beyond(index, bytes, start)
    }

    #[inline]
    fn run(&mut self, templates: &[Node], layout: LayoutId, start: usize) {
        if self.nodes.len() + templates.len() > self.section.room {
            return templates.iter().for_each(|template| {
                let node = template.moved(start, layout);
                self.leaf(node.node_type(), node.start() as usize, node.len() as usize);
            });
        }
        self.nodes.extend(templates.iter().map(|template| template.moved(start, layout)));
    }

    #[inline]
    fn fixed_array(&mut self, array: NodeType, length: NodeType, prefix: usize, elements: Elements<'_>) {
        let Elements { template, layout, start, count } = elements;
        let size = template.len() as usize;
        if self.nodes.len() + count + 2 > self.section.room || count > self.limits.elements {
            let mark = self.open(array, start - prefix);
            self.leaf(length, start - prefix, prefix);
            self.elements_beyond(template, layout, start, count);
            return self.close(mark, start + count * size);
        }
        let head = [
            Node::new(start - prefix, prefix + count * size, count + 2, array),
            Node::new(start - prefix, prefix, 1, length),
        ];
        let first = template.moved(start, layout);
        let place = |index: usize| first.moved(index * size, LayoutId::BUILTIN);
        self.nodes.extend(head.into_iter().chain((0..count).map(place)));
    }
}

/// A receiver that only counts the diagnostics.
#[derive(Default)]
pub(crate) struct Probe {
    pub diagnostics: usize,
}

impl Receiver for Probe {
    fn open(&mut self, _: NodeType, _: usize) -> usize {
        0
    }

    fn close(&mut self, _: usize, _: usize) {}

    fn leaf(&mut self, _: NodeType, _: usize, _: usize) {}

    fn diagnostic(&mut self, _: Diagnostic) {
        self.diagnostics += 1;
    }
}

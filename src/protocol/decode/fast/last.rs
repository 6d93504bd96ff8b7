//! Reuses the nodes of earlier messages with the same layout.
//!
//! Messages of one client often differ only in their values. The client id stays the same, and heartbeats or
//! polls of a fetch session all have the same shape. The nodes of an earlier message are then copied for the
//! next one, either for the header or for the whole message. Clients alternate, and most of them have messages
//! of different sizes, so that several messages are kept by their size.

use std::ops::Range;

use super::shape::Shape;
use crate::protocol::layout::{Kind, LayoutId, Node};
use crate::protocol::tree::{Diagnostic, DiagnosticKind, Pattern, Tree};

/// The nodes of the last messages of a layout.
#[derive(Default)]
pub struct Last {
    /// Whether the header has a client id.
    has_client_id: bool,
    /// The field of the body whose value determines whether there is a response.
    decisive: Option<u16>,
    /// The last headers by the length of their client id.
    headers: [Piece; HEADERS],
    /// The last messages by their size, the length of their client id and the byte at `telling`. Empty until one is
    /// remembered.
    wholes: Vec<Whole>,
    /// The offset of a byte that differs between messages of the same size, such as the length of a topic name. The
    /// length of the client id is to be added.
    telling: Option<usize>,
    /// The number of times that another such byte was found.
    changes: u8,
    /// The number of consecutive messages whose header could not be reused.
    misses: u8,
}

/// The number of headers and of messages to keep.
const HEADERS: usize = 8;
const WHOLES: usize = 64;
/// The number of further places for messages of more than `LONG` bytes, whose nodes take more memory.
const LONG_WHOLES: usize = 16;
const LONG: usize = 256;
/// The maximum number of times to change the byte that tells messages apart. Each time, all have to be learned again.
const MAX_CHANGES: u8 = 8;
/// The offset of the client id's length after the size field, in all versions of the header. The higher byte
/// precedes it.
const CLIENT_ID_LENGTH: usize = 9;

/// The last message of some sizes.
#[derive(Default)]
struct Whole {
    piece: Piece,
    /// Its size in bytes.
    size: usize,
    /// The number of consecutive messages of this size that had another shape.
    misses: u8,
}

/// The first nodes of a message, and the shape of the bytes that they cover after the size field.
#[derive(Default)]
struct Piece {
    pattern: Pattern,
    shape: Shape,
    /// The layouts of the header and the body in the tree; `None` if there are no nodes.
    layouts: Option<(LayoutId, LayoutId)>,
    /// The range of the client id in the frame.
    client_id: Option<Range<usize>>,
    /// The note that all messages of the layout have about their header, if any.
    notes: Vec<Diagnostic>,
}

/// Describes the nodes that were copied.
pub struct Copied {
    /// Whether they cover the whole message.
    pub whole: bool,
    /// The number of bytes that they cover after the size field.
    pub len: usize,
    /// The range of the client id in the frame.
    pub client_id: Option<Range<usize>>,
}

impl Last {
    /// Creates an empty list for a layout whose header has a client id or not. `decisive` is the field of the body, if
    /// there is one, whose value determines whether there is a response.
    pub fn new(has_client_id: bool, decisive: Option<u16>) -> Last {
        Last { has_client_id, decisive, ..Last::default() }
    }

    /// The lower byte of the client id's length.
    #[inline]
    fn client_id_length(&self, content: &[u8]) -> usize {
        content.get(CLIENT_ID_LENGTH).filter(|_| self.has_client_id).copied().unwrap_or(0).into()
    }

    /// The places for a header and for a whole message.
    #[inline]
    fn places(&self, content: &[u8]) -> (usize, usize) {
        let length = self.client_id_length(content);
        let telling = self.telling.and_then(|place| content.get(place + length)).copied().unwrap_or(0);
        let hash = content.len() + 5 * length + 7 * usize::from(telling);
        (length % HEADERS, if content.len() > LONG { WHOLES + hash % LONG_WHOLES } else { hash % WHOLES })
    }

    /// Copies nodes into an empty tree if `content` has the same shape as the last message. If only the
    /// header has, copies the nodes of the size field and the header.
    ///
    /// `content` starts after the size field. `whole` must be `false` if a value affects how others are
    /// decoded.
    #[inline]
    pub fn repeat(
        &mut self,
        content: &[u8],
        layouts: (LayoutId, LayoutId),
        whole: bool,
        tree: &mut Tree,
    ) -> Option<Copied> {
        let (header, whole_message) = self.places(content);
        let is_similar = |last: &&mut Whole| {
            content.len() == last.piece.shape.size() && last.piece.layouts == Some(layouts)
        };
        if let Some(last) = self.wholes.get_mut(whole_message).filter(|_| whole).filter(is_similar) {
            match last.piece.shape.difference(content) {
                None => {
                    (last.misses, self.misses) = (0, 0);
                    tree.nodes.repeat(&last.piece.pattern);
                    tree.repeat_diagnostics(&last.piece.notes);
                    return Some(last.piece.copied(true));
                }
                Some(place) => self.tell_by(place, content),
            }
        }
        let piece = &self.headers[header];
        if !piece.fits(content, layouts) {
            self.misses = self.misses.wrapping_add(1);
            return None;
        }
        self.misses = 0;
        tree.nodes.extend_from_slice(&piece.pattern.nodes);
        tree.repeat_diagnostics(&piece.notes);
        Some(piece.copied(false))
    }

    /// Distinguishes messages of the same size by the byte at `place`.
    #[cold]
    fn tell_by(&mut self, place: usize, content: &[u8]) {
        let telling = place.checked_sub(self.client_id_length(content));
        if telling.is_some() && self.changes < MAX_CHANGES {
            self.telling = telling;
            self.changes += 1;
        }
    }

    /// Remembers the header of the current message. `header` is its node; it and its children must be the
    /// last nodes so far.
    #[inline]
    pub fn remember_header(
        &mut self,
        tree: &Tree,
        header: usize,
        content: &[u8],
        layouts: (LayoutId, LayoutId),
        client_id: Option<Range<usize>>,
    ) {
        // Clients that alternate prevent reuse. It is then attempted only occasionally.
        if self.misses > 8 && !self.misses.is_multiple_of(16) {
            return;
        }
        let len = tree.nodes[header].len() as usize;
        let piece = &mut self.headers[self.places(content).0];
        piece.take(&tree.nodes[header + 1..], tree, &content[..len], layouts, |_| None);
        piece.client_id = client_id;
    }

    /// Remembers all nodes of the current message if one of the last had the same size.
    #[inline]
    pub fn remember_whole(
        &mut self,
        tree: &Tree,
        content: &[u8],
        layouts: (LayoutId, LayoutId),
        client_id: Option<Range<usize>>,
    ) {
        if self.wholes.is_empty() {
            self.wholes.resize_with(WHOLES + LONG_WHOLES, Whole::default);
        }
        let place = self.places(content).1;
        let last = &mut self.wholes[place];
        last.misses = last.misses.wrapping_add(1);
        if content.len() != last.size {
            last.size = content.len();
            last.piece.layouts = None;
        } else if tree.nodes.len() <= MAX_NODES && (last.misses < 8 || last.misses.is_multiple_of(16)) {
            // The nodes of the message, the frame and the size field precede those of the content.
            let nodes = &tree.nodes[3..];
            let is_decisive = |node: &Node| {
                node.kind() == Kind::Int && node.layout() == layouts.1 && Some(node.field()) == self.decisive
            };
            // No value of such a layout affects how others are decoded, so its tagged fields have a shape too.
            let special = |node: &Node| match node.kind() {
                Kind::Tag => Some(0),
                Kind::TaggedFields if node.span() > 1 => Some(0),
                kind => (kind == Kind::Uvarint || is_decisive(node)).then_some(node.len() as usize),
            };
            last.piece.take(nodes, tree, content, layouts, special);
            if last.piece.layouts.is_none() {
                return;
            }
            last.piece.client_id = client_id;
            let nodes = tree.nodes.iter().zip(0..);
            let summarized = nodes.filter(|(node, _)| tree.is_summarized(node)).map(|(_, index)| index);
            let pattern = &mut last.piece.pattern;
            pattern.summarized.clear();
            pattern.summarized.extend(summarized);
            pattern.group = tree.find_only_group(&pattern.summarized);
            pattern.renumber();
        }
    }
}

/// Longer messages rarely have the same shape. An ApiVersions response has about 500 nodes.
const MAX_NODES: usize = 1024;

impl Piece {
    #[inline]
    fn fits(&self, content: &[u8], layouts: (LayoutId, LayoutId)) -> bool {
        self.layouts == Some(layouts) && self.shape.fits(content)
    }

    #[inline]
    fn copied(&self, whole: bool) -> Copied {
        Copied { whole, len: self.shape.size(), client_id: self.client_id.clone() }
    }

    /// Takes the nodes of a tree. `nodes` are those that refer to `content`. `special` is as for [`Shape::take`].
    fn take(
        &mut self,
        nodes: &[Node],
        tree: &Tree,
        content: &[u8],
        layouts: (LayoutId, LayoutId),
        special: impl Fn(&Node) -> Option<usize>,
    ) {
        let is_of_layout = |note: &Diagnostic| matches!(note.kind, DiagnosticKind::HeaderException { .. });
        let special = |node: &Node| if node.kind() == Kind::Diagnostic { Some(0) } else { special(node) };
        let sound = tree.diagnostics.iter().all(is_of_layout)
            && tree.is_complete()
            && self.shape.take(nodes, content, 4, special);
        self.layouts = sound.then_some(layouts);
        self.pattern.nodes.clear();
        self.notes.clear();
        if sound {
            self.pattern.nodes.extend_from_slice(&tree.nodes);
            self.notes.extend_from_slice(&tree.diagnostics);
        }
    }
}

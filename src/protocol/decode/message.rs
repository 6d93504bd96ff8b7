//! Decodes the parts of a message: size field, header, body and trailing bytes.

use std::sync::Arc;

use super::cursor::{Cursor, Scope, Stopped};
use super::decoder::{Heading, MessageLayout};
use super::fields::{FieldDecoder, Route};
use super::frame::{Frame, MIN_REQUEST_SIZE, MIN_RESPONSE_SIZE, bad_size};
use super::receiver::Receiver;
use crate::protocol::codec;
use crate::protocol::layout::{Flags, Kind, Layout, LayoutId, Node, NodeType, builtin};
use crate::protocol::schema::{Direction, HeaderVersion, Rules, Unanswered};
use crate::protocol::tree::{Diagnostic, DiagnosticKind, Limit, Tree};

const FRAME: Node = Node::new(0, 4, 2, NodeType::new(Kind::Frame, Flags::empty(), builtin::FRAME));
const SIZE: Node = Node::new(0, 4, 1, NodeType::new(Kind::Int, Flags::empty(), builtin::SIZE));

/// Returns the size and the content of a complete frame with a valid size field.
pub(super) fn whole(frame: Frame<'_>) -> Option<(u32, &[u8])> {
    let (content, size) = codec::frame::size(frame.bytes).ok().filter(|_| frame.sized)?;
    let likely = (MIN_REQUEST_SIZE..1 << 26).contains(&size);
    (likely && size as usize == content.len()).then_some((size, content))
}

/// Creates the root node of the message, decodes the size field, and calls `read` for the rest.
pub(super) fn framed(
    frame: Frame<'_>,
    direction: Direction,
    title: NodeType,
    scope: &Scope<'_>,
    tree: &mut Tree,
    rest: impl FnOnce(&mut FieldDecoder<'_, Tree>) -> Result<(), Stopped>,
) {
    let root = tree.nodes.len();
    let mut fields = FieldDecoder::new(Cursor::new(frame.bytes, 0, scope, tree));
    let result = match whole(frame).filter(|_| fields.cursor.receiver.section.is_first()) {
        // Fast path for complete frames, whose first nodes are always the same.
        Some((size, content)) => {
            fields.cursor.receiver.nodes.extend_from_slice(&[Node::new(0, 0, 0, title), FRAME, SIZE]);
            (fields.cursor.rest, fields.cursor.limit) = (content, Limit::Frame { size });
            rest(&mut fields)
        }
        None => {
            fields.cursor.receiver.open(title, 0);
            size_field(&mut fields, frame, direction).and_then(|()| rest(&mut fields))
        }
    };
    let stop = fields.cursor.pos();
    let found = frame.content().len() as u64;
    match (result, fields.cursor.limit) {
        (Ok(()), Limit::Cut { size }) => {
            tree.diagnostic(Diagnostic::new(builtin::SIZE, 0, DiagnosticKind::Cut { size, found }));
        }
        (Ok(()), _) => report_uncounted(frame, tree),
        (Err(Stopped), _) => {}
    }
    tree.close(root, stop);
}

/// Reports a size field that is too small, if nothing else is malformed. A frame that was split off an input ends
/// where its size says, but a caller of the library passes all of a message.
pub(super) fn report_uncounted(frame: Frame<'_>, tree: &mut Tree) {
    let found = frame.content().len() as u64;
    if let Some(size) = frame.size().and_then(|size| u32::try_from(size).ok())
        && u64::from(size) < found
        && tree.is_sound()
    {
        tree.diagnostic(Diagnostic::new(builtin::SIZE, 0, DiagnosticKind::Uncounted { size, found }));
    }
}

/// Decodes a second size field.
pub(super) fn second_size(fields: &mut FieldDecoder<'_, Tree>) {
    let cursor = &mut fields.cursor;
    let start = cursor.pos();
    let mark = cursor.receiver.open(NodeType::new(Kind::Frame, Flags::empty(), builtin::FRAME), start);
    cursor.leaf(NodeType::new(Kind::Int, Flags::empty(), builtin::SIZE), 4);
    cursor.report(builtin::SIZE, start, DiagnosticKind::SizeTwice);
    cursor.receiver.close(mark, cursor.pos());
}

/// Decodes the header.
pub(super) fn known_header(
    fields: &mut FieldDecoder<'_, Tree>,
    frame: Frame<'_>,
    heading: &mut Heading,
    message_layout: &MessageLayout<'_>,
    id: LayoutId,
) -> Result<(), Stopped> {
    let HeaderVersion { version, reason } = message_layout.header_version;
    heading.header_version = Some(version);
    let mark = fields
        .cursor
        .receiver
        .open(NodeType::new(Kind::Header, Flags::empty(), 0).in_layout(id), fields.cursor.pos());
    let result = fields.message(&Route { layout: message_layout.header, id, flags: Flags::HEADER });
    if let Some(reason) = reason {
        let exception = DiagnosticKind::HeaderException { version, reason };
        fields.cursor.report(builtin::UNKNOWN_BODY, fields.cursor.pos(), exception);
    }
    fields.cursor.receiver.close(mark, fields.cursor.pos());
    result?;
    heading.client_id = message_layout.client_id.and_then(|field| {
        let node = &fields.cursor.receiver.nodes[mark + 1 + field];
        (node.kind() == Kind::String).then(|| node.content(frame.bytes))
    });
    Ok(())
}

/// Decodes the body and the bytes after it.
pub(super) fn known_body(
    fields: &mut FieldDecoder<'_, Tree>,
    frame: Frame<'_>,
    heading: &mut Heading,
    message_layout: &MessageLayout<'_>,
    id: LayoutId,
    report: Option<DiagnosticKind>,
) -> Result<(), Stopped> {
    let mark = fields
        .cursor
        .receiver
        .open(NodeType::new(Kind::Body, Flags::empty(), 0).in_layout(id), fields.cursor.pos());
    fields.context.enveloped = heading.enveloped;
    if let Some(report) = report {
        fields.cursor.report(builtin::UNKNOWN_BODY, fields.cursor.pos(), report);
    }
    let result = fields.message(&Route { layout: message_layout.body, id, flags: Flags::empty() });
    // The field can precede the end of a truncated message.
    let is_cut = || matches!(fields.cursor.limit, Limit::Cut { .. });
    if let Some(condition) = message_layout.unanswered.filter(|_| result.is_ok() || is_cut()) {
        no_answer(fields.cursor.receiver, frame, heading, mark, condition);
    }
    fields.cursor.receiver.close(mark, fields.cursor.pos());
    result?;
    if message_layout.envelopes {
        heading.enveloped = enveloped(fields.cursor.receiver, frame, mark);
    }
    if fields.cursor.left() > 0 {
        trailing(fields, heading);
    }
    Ok(())
}

/// Returns the ids of the header and body layouts in the tree.
#[inline]
pub(super) fn layout_ids(tree: &mut Tree, message_layout: &mut MessageLayout<'_>) -> (LayoutId, LayoutId) {
    // They are usually those of the last message.
    if message_layout.ids_in != Some(tree.layouts_id()) {
        message_layout.ids = (layout_id(tree, message_layout.header), layout_id(tree, message_layout.body));
        message_layout.ids_in = Some(tree.layouts_id());
    }
    message_layout.ids
}

#[inline]
pub(super) fn layout_id(tree: &mut Tree, layout: &Arc<Layout>) -> LayoutId {
    tree.add_layout(layout).expect("a tree that was just cleared has room for the layouts of header and body")
}

/// Decodes the size field and limits the cursor accordingly.
pub(super) fn size_field(
    fields: &mut FieldDecoder<'_, Tree>,
    frame: Frame<'_>,
    direction: Direction,
) -> Result<(), Stopped> {
    let least = match direction {
        Direction::Request => MIN_REQUEST_SIZE,
        Direction::Response => MIN_RESPONSE_SIZE,
    };
    size_field_with_min_size(fields, frame, least)
}

/// Like [`size_field`], for frames with a minimum size of `least` bytes.
pub(super) fn size_field_with_min_size(
    fields: &mut FieldDecoder<'_, Tree>,
    frame: Frame<'_>,
    least: u32,
) -> Result<(), Stopped> {
    if !frame.sized {
        return Ok(());
    }
    let mark = fields.cursor.receiver.open(NodeType::new(Kind::Frame, Flags::empty(), builtin::FRAME), 0);
    let Some(size) = frame.size() else {
        let found = fields.cursor.left() as u64;
        fields.cursor.report(
            builtin::SIZE,
            0,
            DiagnosticKind::Short { wanted: 4, found, limit: Limit::Input },
        );
        fields.cursor.raw_rest(builtin::UNDECODED);
        fields.cursor.receiver.close(mark, fields.cursor.pos());
        return Err(Stopped);
    };
    fields.cursor.receiver.leaf(NodeType::new(Kind::Int, Flags::empty(), builtin::SIZE), 0, 4);
    fields.cursor.rest = &fields.cursor.rest[4..];
    fields.cursor.receiver.close(mark, 4);
    if let Some(instead) = bad_size(frame.bytes, least) {
        fields.cursor.report(builtin::SIZE, 0, DiagnosticKind::BadSize { size, least, instead });
        fields.cursor.raw_rest(builtin::UNDECODED);
        return Err(Stopped);
    }
    let size = size as u32;
    fields.cursor.limit =
        if size as usize > fields.cursor.left() { Limit::Cut { size } } else { Limit::Frame { size } };
    Ok(())
}

/// Returns API key and version of the request in a body, if it contains one with a valid header.
fn enveloped(tree: &Tree, frame: Frame<'_>, body: usize) -> Option<(i16, i16)> {
    let header = (body..tree.end(body)).find(|index| tree.nodes[*index].kind() == Kind::Header)?;
    let mut fields = tree.children(header).map(|child| tree.nodes[child].int(tree.data(frame.bytes)));
    Some((i16::try_from(fields.next()?).ok()?, i16::try_from(fields.next()?).ok()?))
}

/// Adds a note to a request that has no response.
fn no_answer(
    tree: &mut Tree,
    frame: Frame<'_>,
    heading: &mut Heading,
    body: usize,
    (rule, field): (&'static Unanswered, u16),
) {
    let id = tree.nodes[body].layout();
    let cause = tree.nodes[body..]
        .iter()
        .find(|node| node.field() == field && node.layout() == id && node.kind() == Kind::Int);
    let Some(node) = cause.filter(|node| node.int(frame.bytes) == rule.value) else { return };
    heading.answered = false;
    let kind = DiagnosticKind::Unanswered { reason: &rule.reason };
    let diagnostic = Diagnostic::new(node, node.start() as usize, kind);
    tree.diagnostic(diagnostic);
}

/// Reports the bytes after the body.
fn trailing(fields: &mut FieldDecoder<'_, Tree>, heading: &Heading) {
    let left = fields.cursor.left();
    let bytes = left as u64;
    let rule = heading
        .api_key
        .zip(heading.api_version)
        .and_then(|(key, version)| Rules::get().padding(heading.direction, key, version));
    let zeros = fields.cursor.rest.iter().all(|byte| *byte == 0);
    let kind = match rule {
        Some(rule) if zeros && left == rule.zero_bytes => {
            DiagnosticKind::Padding { bytes, reason: &rule.reason }
        }
        _ => DiagnosticKind::Trailing { bytes },
    };
    fields.cursor.report(builtin::TRAILING, fields.cursor.pos(), kind);
    fields.cursor.raw(builtin::TRAILING, left);
}

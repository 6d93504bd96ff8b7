//! Compressed records: the compressed bytes as in the frame, and below them the decompressed ones, in an
//! address space of their own.

use crate::protocol::compression::{Codec, DecompressError, Outcome};
use crate::protocol::decode::cursor::{Cursor, Stopped};
use crate::protocol::decode::receiver::Receiver;
use crate::protocol::layout::{Flags, Kind, NodeType, builtin};
use crate::protocol::schema::Bindings;
use crate::protocol::tree::{Decompressed, DiagnosticKind, Limit};

/// Decompresses the remaining bytes and decodes the result with `read`.
pub(crate) fn compressed<R: Receiver>(
    cursor: &mut Cursor<'_, R>,
    codec: Codec,
    read: impl FnOnce(&mut Cursor<'_, R>) -> Result<(), Stopped>,
) {
    let field = builtin::compressed_by(codec);
    if cursor.left() == 0 {
        return;
    }
    let start = cursor.pos();
    let tree = if cursor.scope.records { cursor.receiver.tree() } else { None };
    let Some(tree) = tree else { return cursor.raw_records(field) };
    let is_carried = tree.may_continue_in(start);
    let Decompressed { outcome, limit, bytes, .. } = tree.take_decompressed(start).unwrap_or_else(|| {
        let (mut bytes, limit) = tree.expansion(start);
        let outcome = codec.decompress(cursor.rest, limit, &mut bytes);
        let outcome = if cursor.is_cut { outcome.cut_off() } else { outcome };
        if matches!(outcome.error, Some(DecompressError::TooLarge | DecompressError::Unsupported(_))) {
            // Partial output would be of little use, and could be mistaken for the whole.
            bytes.clear();
        }
        Decompressed { at: start, outcome, limit, buffer: 0, bytes }
    });
    let is_complete = outcome.error.is_none();
    report(cursor, codec, &outcome, limit);
    // A secret that was not decompressed can still be read from the compressed bytes.
    let is_sensitive = cursor.is_sensitive
        || !is_complete && Bindings::get().shapes().may_have_secret_in_records(cursor.rest);
    let secret = Flags::SECRET.only_if(is_sensitive && !is_complete);
    let mark = cursor.receiver.open(NodeType::new(Kind::Raw, secret, field), start);
    let before = cursor.receiver.tree().map_or(0, |tree| tree.sensitive_records);
    parts(cursor, &outcome);
    cursor.rest = &[];
    let stop = cursor.pos();
    if !bytes.is_empty() {
        let begin =
            cursor.receiver.tree().map_or(0, |tree| tree.begin_buffer(codec.name(), mark, bytes.len()));
        let mut inner = Cursor::new(&bytes, begin, cursor.scope, &mut *cursor.receiver);
        inner.limit = Limit::Decompressed { bytes: bytes.len() as u64 };
        inner.is_cut = !is_complete;
        (inner.topic, inner.in_payload) = (cursor.topic, cursor.in_payload);
        inner.is_sensitive = cursor.is_sensitive;
        if read(&mut inner).is_ok() && is_complete {
            inner.surplus(builtin::BATCH_REST);
        }
        inner.undecoded(builtin::BATCH_REST);
        if let Some(tree) = cursor.receiver.tree() {
            tree.end_buffer(begin, bytes);
            if is_carried {
                tree.carry_decompressed(Decompressed {
                    at: start,
                    outcome,
                    limit,
                    buffer: begin,
                    bytes: Vec::new(),
                });
            }
        }
    }
    if let Some(tree) = cursor.receiver.tree().filter(|tree| is_sensitive || tree.sensitive_records != before)
    {
        tree.conceal_parts_of(mark);
    }
    cursor.receiver.close(mark, stop);
}

/// Emits the parts of the framing, and the remaining bytes if it is truncated.
fn parts<R: Receiver>(cursor: &mut Cursor<'_, R>, outcome: &Outcome) {
    for part in &outcome.parts {
        let (kind, field) = builtin::xerial_part(part.kind);
        cursor.leaf(NodeType::new(kind, Flags::empty(), field), part.len);
    }
    if !outcome.parts.is_empty() {
        cursor.undecoded(builtin::BATCH_REST);
    }
}

/// Reports diagnostics about the compressed bytes.
fn report<R: Receiver>(cursor: &mut Cursor<'_, R>, codec: Codec, outcome: &Outcome, limit: usize) {
    let (field, name) = (builtin::compressed_by(codec), codec.name());
    for (at, oddity) in &outcome.oddities {
        cursor.report(field, cursor.pos() + *at, (*oddity).into());
    }
    let len = cursor.rest.len();
    let (at, diagnostic) = match outcome.error {
        None => return,
        // The truncated batch has already been reported.
        Some(DecompressError::Ends) if cursor.is_cut => return,
        Some(DecompressError::Ends) => (0, DiagnosticKind::CompressedEnds { codec: name }),
        Some(DecompressError::Corrupt { .. }) if cursor.is_cut => return,
        Some(DecompressError::Corrupt { at, reason }) => {
            (at.min(len), DiagnosticKind::Corrupt { codec: name, reason })
        }
        Some(DecompressError::Unsupported(reason)) => {
            (0, DiagnosticKind::Unsupported { codec: name, reason })
        }
        Some(DecompressError::TooLarge) => {
            let (compressed, limit) = (len as u64, limit as u64);
            (0, DiagnosticKind::TooLarge { codec: name, compressed, limit })
        }
    };
    cursor.report(field, cursor.pos() + at, diagnostic);
}

//! Applies the mask of a malformed or guessed message to its tree. `inspect::mask` computes it.

use std::ops::Range;

use super::{DiagnosticKind, Tree};
use crate::protocol::codec::primitive::{int16, uvarint};
use crate::protocol::layout::{Kind, builtin};
use crate::support::ranges::{merged, overlaps};

impl Tree {
    /// The ranges of the message that are hidden, if it has a mask.
    pub(crate) fn mask(&self) -> Option<&[Range<usize>]> {
        self.mask.as_deref()
    }

    /// Hides ranges of the frame in addition to what is secret already.
    pub fn hide(&mut self, frame: &[u8], ranges: &[Range<usize>]) {
        if !ranges.is_empty() {
            // The mask also covers the bytes that the size field leaves out.
            let masked = self.mask().unwrap_or_default().iter().chain(ranges).cloned();
            let mask = merged(self.secret_ranges(frame).into_iter().chain(masked));
            self.set_mask(frame, mask);
        }
    }

    /// Hides these ranges of the frame, and shows all else that the decoder has marked, also in records.
    pub(crate) fn hide_only(&mut self, frame: &[u8], mask: Vec<Range<usize>>) {
        self.is_mask_complete = true;
        for node in &mut self.nodes {
            *node = node.revealed();
        }
        if mask.is_empty() {
            self.diagnostics.iter_mut().for_each(|diagnostic| diagnostic.is_hidden = false);
        } else {
            self.set_mask(frame, mask);
        }
    }

    /// Hides all that was decompressed. A mask covers only the bytes of the frame.
    pub(crate) fn hide_decompressed(&mut self) {
        self.hides_decompressed = true;
        for index in 0..self.nodes.len() {
            if !self.nodes[index].is_in_frame() && self.is_leaf(index) {
                self.nodes[index] = self.nodes[index].hidden();
            }
        }
    }

    /// Makes exactly those leaves secret that have a byte in `mask`. Records keep their own secrets too.
    pub(crate) fn set_mask(&mut self, frame: &[u8], mask: Vec<Range<usize>>) {
        let mut records_end = 0;
        for index in 0..self.nodes.len() {
            let node = self.nodes[index];
            if matches!(node.kind(), Kind::Records | Kind::Batch | Kind::Record) {
                records_end = records_end.max(self.end(index));
            }
            if !node.is_in_frame() || node.kind().covers_bytes() && !self.is_leaf(index) {
                continue;
            }
            if overlaps(&mask, node.start() as usize..node.stop() as usize) {
                self.nodes[index] = node.hidden();
                // An array and the tagged fields of a structure show their count too.
                if node.kind() == Kind::Length || node.is_builtin(builtin::TAG_COUNT) && index > 0 {
                    self.nodes[index - 1] = self.nodes[index - 1].hidden();
                }
            } else if index >= records_end {
                self.nodes[index] = node.revealed();
            }
        }
        self.hide_quotes(frame, &mask);
        self.mask = Some(mask.into());
    }

    /// Hides the values in diagnostics that were read from masked bytes.
    fn hide_quotes(&mut self, frame: &[u8], mask: &[Range<usize>]) {
        let header_at =
            if self.nodes.get(2).is_some_and(|node| node.is_builtin(builtin::SIZE)) { 4 } else { 0 };
        let hides_size = overlaps(mask, 0..header_at);
        for place in 0..self.diagnostics.len() {
            let at = self.diagnostics[place].offset;
            let is_leaf_secret = || self.leaf_with(at).is_some_and(|leaf| self.nodes[leaf].is_secret());
            let is_hidden = match &self.diagnostics[place].kind {
                DiagnosticKind::Violation(_) => is_leaf_secret(),
                DiagnosticKind::BadSize { .. } => overlaps(mask, 0..4),
                // The last two bytes of a large id can join the run of its value.
                DiagnosticKind::RegistryValue { .. } => overlaps(mask, 0..3),
                DiagnosticKind::UnknownApi { .. } | DiagnosticKind::UnknownVersion { .. } => {
                    overlaps(mask, header_at..header_at + 4)
                }
                // It also quotes the tag before.
                DiagnosticKind::TagOrder { .. } => overlaps(mask, 0..at as usize + 1),
                kind => {
                    let is_masked = |number| overlaps(mask, bytes_of_number(frame, at as usize, number));
                    kind.quoted_number().is_some_and(is_masked) || hides_size && kind.quotes_size()
                }
            };
            match &mut self.diagnostics[place].kind {
                DiagnosticKind::Violation(violation) if is_hidden => {
                    violation.found = "a hidden value".into()
                }
                _ => self.diagnostics[place].is_hidden |= is_hidden,
            }
        }
    }
}

/// The bytes from which a length, a count or a tag at an offset was read.
pub(crate) fn bytes_of_number(bytes: &[u8], at: usize, number: i64) -> Range<usize> {
    let rest = bytes.get(at..).unwrap_or_default();
    let len = match (uvarint(rest), int16(rest)) {
        // A compact length adds 1.
        (Ok((after, read)), _) if [number, number.saturating_add(1)].contains(&read.into()) => {
            rest.len() - after.len()
        }
        (_, Ok((_, read))) if i64::from(read) == number => size_of::<i16>(),
        _ => size_of::<i32>(),
    };
    at..at + len
}

impl DiagnosticKind {
    /// The number at its offset, if its text has that. Those in records are left out, since no mask covers them.
    pub(super) fn quoted_number(&self) -> Option<i64> {
        use DiagnosticKind::*;
        match *self {
            Length { stated, .. } | Count { stated, .. } => Some(stated as i64),
            NegativeLength { value } => Some(value),
            Presence { value, .. } => Some(value.into()),
            BoolByte { value } => Some(value.into()),
            TagRest { tag, .. } | ForeignTag { tag, .. } => Some(tag.into()),
            UnknownPayload { version, .. } => Some(version.into()),
            UnfitVersion { version, .. } => Some(version.into()),
            _ => None,
        }
    }

    /// Whether its text can have the size of the frame.
    fn quotes_size(&self) -> bool {
        use DiagnosticKind::*;
        matches!(self, Short { .. } | Length { .. } | Count { .. } | Cut { .. } | Uncounted { .. })
    }
}

//! Diagnostics whose numbers may be bytes of a secret.

use std::ops::Range;

use super::{DiagnosticKind, Tree, first_overlap};

impl Tree {
    /// Conceals the diagnostics that quote a number from bytes of some secrets, which are in ascending order.
    /// Even a small number can be two characters.
    pub(crate) fn conceal_quoted_numbers(&mut self, secrets: &[Range<usize>]) {
        for diagnostic in &mut self.diagnostics[..] {
            let start = diagnostic.offset as usize;
            if diagnostic.kind.quotes_number()
                && first_overlap(secrets, start..start + size_of::<i32>()).is_some()
            {
                diagnostic.kind.conceal();
            }
        }
    }

    /// Conceals the diagnostics from an offset on, because their numbers may be bytes of a secret.
    pub(super) fn conceal_diagnostics(&mut self, first: usize, doubt: u32) {
        for diagnostic in self.diagnostics.iter_mut().filter(|diagnostic| diagnostic.node as usize >= first) {
            if diagnostic.offset >= doubt && diagnostic.kind.reveals_bytes() {
                diagnostic.kind.conceal();
            }
        }
    }

    /// Conceals the diagnostics that quote a number from offset `doubt` on. The first may name the mistake, so it stays
    /// if it takes only one byte in any encoding.
    pub(super) fn conceal_misread_numbers(&mut self, first: usize, doubt: u32) {
        /// A compact length adds 1, and a varint has 7 bits in a byte.
        const MAX_IN_BYTE: u64 = 126;
        for diagnostic in self.diagnostics.iter_mut().filter(|diagnostic| diagnostic.node as usize >= first) {
            let is_large = matches!(
                diagnostic.kind,
                DiagnosticKind::Length { stated, .. } | DiagnosticKind::Count { stated, .. } if stated > MAX_IN_BYTE
            );
            if diagnostic.kind.quotes_number()
                && (diagnostic.offset > doubt || diagnostic.offset == doubt && is_large)
            {
                diagnostic.kind.conceal();
            }
        }
    }
}

impl DiagnosticKind {
    fn conceal(&mut self) {
        *self = DiagnosticKind::Concealed { severity: self.severity() };
    }

    /// Whether it quotes the number that is at its offset, outside of records.
    pub(crate) fn quotes_number(&self) -> bool {
        use DiagnosticKind::*;
        matches!(
            self,
            Length { .. }
                | Count { .. }
                | NegativeLength { .. }
                | Presence { .. }
                | BoolByte { .. }
                | TagOrder { .. }
                | ForeignTag { .. }
                | UnknownPayload { .. }
                | UnfitVersion { .. }
        )
    }

    /// Whether it contains numbers that consist of four or more bytes of the message.
    fn reveals_bytes(&self) -> bool {
        /// Valid lengths and counts are much smaller.
        const LARGE: u64 = 1 << 24;
        use DiagnosticKind::*;
        match self {
            Length { stated, .. } | Count { stated, .. } => *stated >= LARGE,
            Short { wanted, .. } => *wanted >= LARGE,
            NegativeLength { .. } | BadSize { .. } => true,
            Cut { size, .. } => u64::from(*size) >= LARGE,
            TagOrder { tag, before } => u64::from(*tag.max(before)) >= LARGE,
            TagRest { tag, .. } | ForeignTag { tag, .. } => u64::from(*tag) >= LARGE,
            _ => false,
        }
    }
}

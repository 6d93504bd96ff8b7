//! Diagnostics whose numbers may be bytes of a secret.

use std::ops::Range;

use super::{DiagnosticKind, Tree, first_overlap};

impl Tree {
    /// Conceals the diagnostics that quote a number from bytes of some secrets, which are in ascending order.
    /// Even a small number can be two characters.
    pub(crate) fn conceal_quoted_numbers(&mut self, secrets: &[Range<usize>]) {
        self.conceal_quotes_of(secrets, DiagnosticKind::quotes_number);
    }

    /// The same for bytes that only look like a secret. A length that merely exceeds a truncated input was not misread.
    pub(crate) fn conceal_quoted_suspects(&mut self, suspects: &[Range<usize>]) {
        self.conceal_quotes_of(suspects, |kind| kind.quotes_number() && !kind.is_end());
    }

    /// The same for bytes that look like keys. One byte may be the length before a key, and tells little otherwise.
    pub(crate) fn conceal_quoted_keys(&mut self, keys: &[Range<usize>]) {
        self.conceal_quotes_of(keys, |kind| kind.quotes_several_bytes() && !kind.is_end());
    }

    fn conceal_quotes_of(&mut self, secrets: &[Range<usize>], is_quote: fn(&DiagnosticKind) -> bool) {
        for diagnostic in &mut self.diagnostics[..] {
            let start = diagnostic.offset as usize;
            if is_quote(&diagnostic.kind) && first_overlap(secrets, start..start + size_of::<i32>()).is_some()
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
        for diagnostic in self.diagnostics.iter_mut().filter(|diagnostic| diagnostic.node as usize >= first) {
            let is_large = diagnostic.kind.quotes_several_bytes();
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

    /// Whether that number takes more than one byte in some encoding.
    fn quotes_several_bytes(&self) -> bool {
        /// A compact length adds 1, and a varint has 7 bits in a byte.
        const MAX_IN_BYTE: u64 = 126;
        use DiagnosticKind::*;
        match self {
            Length { stated, .. } | Count { stated, .. } => *stated > MAX_IN_BYTE,
            TagOrder { tag, before } => u64::from(*tag.max(before)) > MAX_IN_BYTE,
            _ => false,
        }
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

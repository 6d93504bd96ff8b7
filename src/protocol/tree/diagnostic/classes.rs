//! What follows from the kind of a diagnostic: its severity, and how far the rest of the message can be trusted.

use super::{DiagnosticKind, Limit, Severity};

impl DiagnosticKind {
    /// Whether it is only about how much of the records is shown, not about the message.
    pub fn is_about_records(&self) -> bool {
        use DiagnosticKind::*;
        matches!(
            self,
            TooLarge { .. }
                | Unsupported { .. }
                | Unchecked
                | Aborted
                | Unaligned { .. }
                | PartialBatch { usual: true, .. }
        )
    }

    /// Whether a limit that the user can raise was reached.
    pub(crate) fn is_limit(&self) -> bool {
        matches!(self, DiagnosticKind::TooLarge { .. })
    }

    /// Whether a length or count does not fit, so that surrounding bytes may have been misinterpreted.
    pub(crate) fn is_misfit(&self) -> bool {
        use DiagnosticKind::*;
        matches!(
            self,
            Short { .. }
                | LongVarint
                | Length { .. }
                | Count { .. }
                | NegativeLength { .. }
                | Presence { .. }
                | TagRest { .. }
                | Trailing { .. }
                | Rest { .. }
        )
    }

    /// Whether the value that it is about could not be decoded.
    pub(crate) fn is_error_of_value(&self) -> bool {
        use DiagnosticKind::*;
        matches!(self, Short { .. } | Length { .. } | Count { .. } | Choice { .. } | Encoding { .. })
    }

    /// Whether it indicates that the message is not what its header says, rather than an error in its
    /// records.
    pub(crate) fn doubts_message(&self) -> bool {
        use DiagnosticKind::*;
        match self {
            Short { limit, .. } | Length { limit, .. } => {
                matches!(limit, Limit::Frame { .. } | Limit::Input | Limit::Tag { .. })
            }
            LongVarint
            | Count { .. }
            | NegativeLength { .. }
            | Presence { .. }
            | TagRest { .. }
            | Trailing { .. }
            | BadSize { .. }
            | Unrecognized
            | RegistryValue { .. }
            | UnknownApi { .. }
            | UnknownVersion { .. }
            | UnfitPayload
            | Outside { .. } => true,
            _ => false,
        }
    }

    /// Whether the only cause is truncated input. Everything before it is then well-formed.
    pub fn is_end(&self) -> bool {
        use DiagnosticKind::*;
        matches!(self, Short { limit: Limit::Cut { .. }, .. } | Length { limit: Limit::Cut { .. }, .. })
    }

    /// Whether the bytes so far do not fit their layout, whatever may follow them in a truncated frame.
    pub(crate) fn is_independent_of_cut(&self) -> bool {
        use DiagnosticKind::*;
        match self {
            Short { limit, .. } | Length { limit, .. } | Count { limit, .. } => {
                matches!(limit, Limit::Frame { .. } | Limit::Tag { .. })
            }
            NegativeLength { .. }
            | NullNotAllowed { .. }
            | Presence { .. }
            | TagRest { .. }
            | Trailing { .. } => true,
            _ => false,
        }
    }

    /// The severity.
    pub fn severity(&self) -> Severity {
        use DiagnosticKind::*;
        match self {
            TagOrder { .. }
            | Violation(_)
            | Repaired(_)
            | BoolByte { .. }
            | Padding { .. }
            | UnknownVersion { is_probe: true, .. }
            | Downgraded { .. }
            | Unanswered { .. }
            | TooLarge { .. }
            | Unsupported { .. }
            | Lz4HeaderChecksum { old: true, .. }
            | XerialVersion
            | MixedMagic { .. }
            | ShortMarker
            | OldEntries { .. }
            | UnknownPayload { .. }
            | UnknownRecord
            | Aborted
            | Unchecked
            | Unaligned { .. }
            | LastOffset { .. }
            | BeforeBaseOffset { .. }
            | OffsetBack { .. }
            | WireType { .. }
            | NoBytes { .. }
            | TooDeep { .. }
            | PartialBatch { usual: true, .. }
            | HeaderException { .. } => Severity::Note,
            _ => Severity::Malformed,
        }
    }
}

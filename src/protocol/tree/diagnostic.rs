//! Diagnostics: errors and notes about a message, with the field, the offset, and the expected and actual
//! values.

mod checksum;
mod classes;
mod correction;
mod kind;

pub use checksum::{ChecksumCause, Crc};
pub use correction::Correction;
pub use kind::DiagnosticKind;

use crate::protocol::layout::{Flags, Kind, LayoutId, Node, NodeType};
use crate::protocol::schema::conformance::Rule;

/// A diagnostic about a position in a message. It contains numbers, never parts of the input,
/// except for a [`Correction`] of a message without secrets.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Diagnostic {
    /// The kind of diagnostic.
    pub kind: DiagnosticKind,
    /// The index of its node in the tree.
    pub node: u32,
    /// The offset that it refers to, from the start of the frame.
    pub offset: u32,
    /// The layout of the field that it refers to.
    pub layout: LayoutId,
    /// The index of that field in the layout.
    pub field: u16,
    /// The index of the array element that it refers to, if any.
    pub element: Option<u32>,
    /// Whether it refers to a payload. The message itself is then still well-formed.
    pub in_payload: bool,
    /// Whether its numbers were read from bytes that may be secret, and must not be quoted.
    pub is_hidden: bool,
}

/// The field that a diagnostic refers to, with the index if it is an array element.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FieldAt {
    /// The layout.
    pub layout: LayoutId,
    /// The index of the field in that layout.
    pub field: u16,
    /// The index of the array element, if it is one.
    pub element: Option<u32>,
}

impl FieldAt {
    /// A builtin field.
    pub const fn builtin(field: u16) -> FieldAt {
        FieldAt { layout: LayoutId::BUILTIN, field, element: None }
    }

    /// Returns the type of a node of this field.
    #[inline]
    pub fn node_type(self, kind: Kind, flags: Flags) -> NodeType {
        let flags = flags.union(Flags::ELEMENT.only_if(self.element.is_some()));
        NodeType::new(kind, flags, self.field).in_layout(self.layout)
    }
}

impl From<u16> for FieldAt {
    /// Converts the number of a builtin field.
    fn from(field: u16) -> FieldAt {
        FieldAt::builtin(field)
    }
}

impl From<&Node> for FieldAt {
    /// Converts a node to its field.
    fn from(node: &Node) -> FieldAt {
        FieldAt { layout: node.layout(), field: node.field(), element: None }
    }
}

impl Diagnostic {
    /// Creates a diagnostic about a field at an offset of the frame, outside payloads.
    pub fn new(field: impl Into<FieldAt>, offset: usize, kind: DiagnosticKind) -> Diagnostic {
        let FieldAt { layout, field, element } = field.into();
        Diagnostic {
            kind,
            node: 0,
            offset: offset as u32,
            layout,
            field,
            element,
            in_payload: false,
            is_hidden: false,
        }
    }

    /// The severity.
    pub fn severity(&self) -> Severity {
        if self.in_payload { Severity::Note } else { self.kind.severity() }
    }
}

/// A value that is well-formed, but breaks one of Kafka's rules.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Violation {
    /// The rule.
    pub rule: &'static Rule,
    /// What the input has instead, such as `2 batches`.
    pub found: Box<str>,
    /// What Kafka does, as a clause: `Kafka answers INVALID_RECORD`.
    pub outcome: Box<str>,
}

impl Violation {
    /// A violation of the rule with this id, with its usual outcome.
    #[cold]
    pub(crate) fn of(id: &str, found: impl ToString) -> Violation {
        let rule = Rule::all().iter().find(|rule| rule.id == id).expect("the tests violate each rule");
        Violation { rule, found: found.to_string().into(), outcome: rule.outcome.to_string().into() }
    }
}

/// The severity of a diagnostic.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Severity {
    /// Valid, but worth knowing.
    Note,
    /// A violation of the protocol. What follows may or may not have been decoded.
    Malformed,
}

/// The boundary of the bytes that are available to a field.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Limit {
    /// The end of the frame, according to its size field.
    Frame {
        /// The value of the size field.
        size: u32,
    },
    /// The end of the available bytes in a truncated frame.
    Cut {
        /// The value of the size field.
        size: u32,
    },
    /// The end of the input, for a frame without a size field.
    Input,
    /// The end of a tagged field.
    Tag {
        /// The tag.
        tag: u32,
        /// The stated size of the tagged field in bytes.
        size: u32,
    },
    /// The end of a record batch, or of a message in the older formats.
    Batch {
        /// The stated length in bytes, not including the fields up to the length.
        length: u32,
    },
    /// The end of a record.
    Record {
        /// The stated length in bytes, not including the length field.
        length: u32,
    },
    /// The end of the decompressed bytes.
    Decompressed {
        /// The number of decompressed bytes.
        bytes: u64,
    },
    /// The end of a Protocol Buffers message.
    Field {
        /// Its length in bytes.
        length: u64,
    },
    /// The end of the key or value of a record.
    Value {
        /// The stated length in bytes.
        length: u32,
    },
}

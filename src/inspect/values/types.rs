//! The types of values.

use std::borrow::Cow;

use crate::protocol::layout::Catalogue;
use crate::protocol::schema::{Meaning, MeaningKind, Meanings};

/// The type of a field or a property.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Type {
    /// An integer, whose values can have names.
    Integer(Unit, Option<Symbols>),
    /// An integer that is shown as its name.
    Symbol(Symbols),
    Float,
    Bool,
    String,
    Bytes,
    Uuid,
    /// The name of a topic, or its id if the name is unknown.
    Topic,
    /// The id of a topic. It can also be compared with a name.
    TopicId,
    /// An IP address. Its port can be compared too, but is not shown.
    Address,
    /// An IP address with a port.
    Endpoint,
    /// `request` or `response`.
    Direction,
    /// A structure, or an array of them. It can only be null.
    Container,
    /// A field in a key or value of a record. Its type is not known before.
    Any,
}

/// The names of the values of an integer.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Symbols(pub &'static Meaning);

impl PartialEq for Symbols {
    fn eq(&self, other: &Symbols) -> bool {
        std::ptr::eq(self.0, other.0)
    }
}

impl Symbols {
    /// Those of a meaning in `meanings.json`.
    pub fn named(meaning: &str) -> Symbols {
        Symbols(Meanings::get().named(meaning).expect("the vocabulary names only meanings that exist"))
    }

    /// The name of a value, if it has one.
    pub fn name(self, catalogue: &Catalogue, number: i64) -> Option<Cow<'_, str>> {
        match self.0.kind {
            MeaningKind::ApiKeys => i16::try_from(number).ok().map(|key| catalogue.api_name(key)),
            _ => self.0.name(number).map(Cow::Borrowed),
        }
    }
}

/// The unit of an integer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Unit {
    /// None, or bytes.
    Plain,
    /// A bit, which can also be true or false.
    Bit,
    /// A duration, given the length of the field's unit in nanoseconds.
    Duration(i64),
    /// Nanoseconds, as a duration. A value without a unit is ambiguous.
    Nanoseconds,
    /// A number of nanoseconds since 1970, given the length of the field's unit in nanoseconds.
    Date(i64),
    /// Nanoseconds since 1970. A number has the unit that its size implies.
    CaptureTime,
}

//! The names by which users ask about messages, besides the paths of fields.
//!
//! A name means one thing, whether it filters, prints, sorts, groups or fills a column of `export`. A new name is one
//! row in `table`.

mod getters;
mod table;

use std::sync::LazyLock;

use super::row::{Batch, Record, Row, RowPlace};
use super::syntax::parse_path;
use crate::capture::Message;
use crate::inspect::paths::Part;
use crate::inspect::values::{Datum, Type};
use crate::protocol::layout::Marks;
use crate::protocol::schema::{Direction, Role};

static PROPERTIES: LazyLock<Vec<Property>> = LazyLock::new(table::all);

/// A row of the vocabulary.
pub(crate) struct Property {
    /// Its name, and then its aliases.
    pub(super) names: &'static [&'static str],
    /// Further aliases. A top-level field of a selected API with such a name takes precedence.
    pub(super) unless_field: &'static [&'static str],
    pub value_type: Type,
    pub(super) getter: Getter,
    about: &'static str,
    /// Whether it is a size, a duration or a count, of which the largest are of interest.
    pub(super) is_quantity: bool,
    /// The only messages that have it.
    pub(super) only: Option<Direction>,
    pub(super) origin: Origin,
    /// Whether 0 means that there is none, as for an error code. It can still be compared.
    pub zero_is_none: bool,
    /// Whether one of its values nearly always differs from a given one, so that `!=` is about all of them.
    pub(super) has_differing_values: bool,
    pub(super) needs: Need,
    /// The marks of the fields that it is read from, if it stands for fields.
    pub(super) marks: Marks,
    pub(super) traits: Traits,
}

bitflags::bitflags! {
    /// What the look-up of names must know about a few properties.
    #[derive(Clone, Copy)]
    pub(super) struct Traits: u8 {
        /// An offset, a count or a size of a partition, which each half of an exchange has for itself.
        const PARTITION_FIGURE = 1;
        /// The size of the whole message, which is easily taken for that of a row.
        const MESSAGE_SIZE = 1 << 1;
        /// The size of a row.
        const ROW_SIZE = 1 << 2;
        /// Messages have the field with its alias at several levels, so the top-level one is easily taken for all.
        const FIELD_AT_SEVERAL_LEVELS = 1 << 3;
        /// The field with its alias has another type, and most messages have it in an array, as they have host names.
        const FIELD_MOSTLY_NESTED = 1 << 4;
    }
}

/// Reads the values of a property. It also gives its level.
#[derive(Clone, Copy)]
pub(super) enum Getter {
    Message(for<'r> fn(&'r Message<'r>) -> Option<Datum<'r>>),
    /// A value of a message that depends on the other messages.
    InInput(for<'r> fn(&Row<'r>) -> Option<Datum<'r>>),
    /// Any number of values, which are passed on until the receiver returns `true`. Below the level of messages, a row
    /// can have fewer.
    Several(Level, GetSeveral),
    Partition(for<'r> fn(&'r RowPlace<'r>) -> Option<Datum<'r>>),
    Error(for<'r> fn(&'r RowPlace<'r>) -> Option<Datum<'r>>),
    Batch(for<'r> fn(&'r Batch<'r>) -> Option<Datum<'r>>),
    Record(for<'r> fn(&'r Record<'r>) -> Option<Datum<'r>>),
    /// The key or the value of a record, given by its builtin field. A path can go on into it.
    Content(u16),
    /// The same as JSON, where there are schemas.
    Json(u16),
    /// The headers of a record. A path can go on with the name of one.
    Headers,
    /// All values.
    Text,
    /// The line of a message in a list.
    About,
    /// It is only another name for this field.
    Field(&'static str),
}

type GetSeveral = fn(&Row<'_>, &mut dyn FnMut(Datum<'_>) -> bool) -> bool;

/// The smallest rows that can differ in a column.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Level {
    Message,
    /// Partitions and error codes.
    Partition,
    Batch,
    Record,
}

/// What the definition of a message must have for a property to say something about it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Origin {
    AnyMessage,
    Records,
    ErrorCodes,
    Field(Role),
    /// A field with an offset, or batches that have got theirs.
    Offsets,
}

/// What a property needs besides the heading and the summary of its message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Need {
    Nothing,
    /// The summary of a response's request.
    Request,
    Fields,
    /// A request must wait until it is known what has become of it.
    Response,
    /// Only a table of records has it, since these wait for the Produce response.
    TableOfRecords,
}

impl Property {
    fn new(
        names: &'static [&'static str],
        value_type: Type,
        about: &'static str,
        getter: Getter,
    ) -> Property {
        let needs = match getter {
            Getter::Message(_) | Getter::InInput(_) | Getter::Several(Level::Message, _) => Need::Nothing,
            _ => Need::Fields,
        };
        let origin = match getter {
            Getter::Batch(_) | Getter::Record(_) | Getter::Content(_) | Getter::Json(_) | Getter::Headers => {
                Origin::Records
            }
            Getter::Error(_) => Origin::ErrorCodes,
            _ => Origin::AnyMessage,
        };
        Property {
            names,
            unless_field: &[],
            value_type,
            getter,
            about,
            is_quantity: false,
            only: None,
            origin,
            zero_is_none: false,
            has_differing_values: false,
            needs,
            marks: Marks::empty(),
            traits: Traits::empty(),
        }
    }

    /// All properties.
    pub(super) fn all() -> &'static [Property] {
        &PROPERTIES
    }

    /// The property with exactly this name, for the program's own use.
    pub fn named(name: &str) -> Option<&'static Property> {
        PROPERTIES.iter().find(|property| property.name() == name)
    }

    /// The property that a path begins with, and the rest of the path. `names_of` selects the names that count.
    pub(super) fn find(
        parts: &[Part],
        names_of: fn(&Property) -> &'static [&'static str],
    ) -> Option<(&'static Property, &[Part])> {
        PROPERTIES.iter().find_map(|property| {
            let rest = names_of(property).iter().find_map(|name| after(parts, name))?;
            (rest.is_empty() || property.takes_path()).then_some((property, rest))
        })
    }

    pub fn name(&self) -> &'static str {
        self.names[0]
    }

    /// What it stands for besides the top-level field with one of its names.
    pub(super) fn wider_meaning(&self) -> &'static str {
        match (self.name(), self.level()) {
            ("error", _) => "error codes at any depth",
            ("error.message", _) => "the messages of errors at any depth",
            ("tcp_port", _) => "the ports of the connection, as with --host",
            ("address", _) => "the addresses of the connection, as with --host",
            ("group", _) => "all messages of a group",
            ("topic", _) => "all messages of a topic",
            (_, Level::Record) => "records",
            (_, Level::Batch) => "record batches",
            _ => "partitions",
        }
    }

    /// Whether a path can go on after its name.
    pub(super) fn takes_path(&self) -> bool {
        matches!(self.getter, Getter::Content(_) | Getter::Json(_) | Getter::Headers)
    }

    pub fn level(&self) -> Level {
        match self.getter {
            Getter::Message(_) | Getter::InInput(_) | Getter::About | Getter::Field(_) => Level::Message,
            Getter::Several(level, _) => level,
            Getter::Partition(_) | Getter::Error(_) => Level::Partition,
            Getter::Batch(_) => Level::Batch,
            Getter::Record(_) | Getter::Content(_) | Getter::Json(_) | Getter::Headers | Getter::Text => {
                Level::Record
            }
        }
    }

    /// The marks of the places of a message that its values belong to, unless they belong to the whole message.
    pub(super) fn marks_of_rows(&self) -> Marks {
        match self.getter {
            Getter::Partition(_) => Marks::PARTITION | Marks::LISTED_PARTITION,
            Getter::Error(_) => Marks::ERROR_CODE,
            Getter::Several(..) => self.marks,
            _ => Marks::RECORDS,
        }
    }

    /// Its value for a row of its own level or a lower one. A property with several values has none.
    #[inline]
    pub fn single<'r>(&self, row: &Row<'r>, shows_secrets: bool) -> Datum<'r> {
        let datum = match self.getter {
            Getter::Message(get) => row.message.and_then(get),
            Getter::InInput(get) => get(row),
            Getter::Partition(get) | Getter::Error(get) => row.place.and_then(get),
            Getter::Batch(get) => row.batch.and_then(get),
            Getter::Record(get) => row.record.and_then(get),
            Getter::Content(field) => {
                row.record.and_then(|record| Some(record.content(record.part(field)?, shows_secrets)))
            }
            Getter::Json(field) => row.record.and_then(|record| record.json(field)).map(Datum::text),
            Getter::Several(..) | Getter::Headers | Getter::Text | Getter::About | Getter::Field(_) => None,
        };
        datum.unwrap_or(Datum::Absent)
    }
}

/// The rest of a path that begins with a name, such as `record.key`.
fn after<'p>(parts: &'p [Part], name: &str) -> Option<&'p [Part]> {
    name.split('.').try_fold(parts, |rest, word| {
        let (first, rest) = rest.split_first()?;
        (first.index.is_none() && first.is(word)).then_some(rest)
    })
}

/// The names of the properties and their aliases, for suggestions.
pub fn names() -> impl Iterator<Item = &'static str> {
    // Another name for a field is no help to someone who has tried the field.
    let own = PROPERTIES.iter().filter(|property| !matches!(property.getter, Getter::Field(_)));
    own.flat_map(|property| property.names.iter().chain(property.unless_field)).copied()
}

/// The marks of the fields that a name stands for in every API. Most names have none.
pub(crate) fn marks_of(name: &str) -> Marks {
    let Ok(path) = parse_path(name) else { return Marks::empty() };
    let found = Property::find(&path.parts, |property| property.names);
    found
        .or_else(|| Property::find(&path.parts, |property| property.unless_field))
        .map_or(Marks::empty(), |(found, _)| found.marks)
}

/// The vocabulary as a table in Markdown, for `docs/reference/names.md`.
pub fn markdown() -> String {
    let mut text = "| Name | Also | Value |\n|---|---|---|\n".to_owned();
    for property in Property::all() {
        let aliases = property.names[1..].iter().map(|name| format!("`{name}`"));
        let aliases =
            Vec::from_iter(aliases.chain(property.unless_field.iter().map(|name| format!("`{name}`*"))));
        let aliases = if aliases.is_empty() { String::new() } else { format!("{} ", aliases.join(", ")) };
        text += &format!("| `{}` | {aliases}| {} |\n", property.name(), property.about);
    }
    text
}

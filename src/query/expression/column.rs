//! A name or a path that has been resolved. Filtering, printing, sorting and grouping all read it in the same way.

use std::fmt;
use std::sync::Arc;

use super::borrowed::Lender;
use super::decoded::any_in_content;
use super::observed::{Fact, Observed};
use super::path::{FieldPath, NestedName};
use super::row::Row;
use super::text;
use super::vocabulary::{Getter, Level, Need, Property};
use crate::capture::KeptColumn;
use crate::inspect::paths::Part;
use crate::inspect::values::{Accept, Datum, Type, Unit, Value, Values};
use crate::inspect::walk::Place;
use crate::protocol::layout::Marks;
use crate::protocol::schema::Direction;
use crate::query::about::AboutLine;

/// The values that a name stands for. Clones are cheap, and equal to the original.
#[derive(Clone)]
pub struct Column(Arc<Definition>);

pub(super) struct Definition {
    /// The name as it was written.
    pub name: String,
    pub source: Source,
    /// The message of the exchange that it is read from, if it begins with `request.` or `response.`.
    pub half: Option<Direction>,
    /// The only messages that it has values for; see [`Column::in_own_half`].
    pub only: Option<Direction>,
    /// The type of its values. That of a path can differ between APIs.
    pub value_type: Type,
    /// Whether a message can have several values, and whether one of its records can.
    pub has_several: bool,
    pub has_several_in_record: bool,
    /// Whether a 0 that stands for "none" is a value. Only comparisons with numbers need it.
    pub keeps_zero: bool,
    pub shows_secrets: bool,
    /// Whether it was looked up for the rows of a table, as within `any(…)`.
    pub is_of_rows: bool,
    /// See [`Column::borrowing`].
    pub lenders: Vec<Lender>,
    pub observed: Observed,
}

#[derive(Clone)]
pub(super) enum Source {
    /// A row of the vocabulary, and the rest of a path that goes on into a key, a value or the headers.
    Property(&'static Property, Vec<Part>),
    Field(FieldPath),
}

impl Column {
    pub(super) fn new(definition: Definition) -> Column {
        Column(Arc::new(definition))
    }

    /// A number that its clones share, and that no other column has as long as one of them exists.
    pub(super) fn key(&self) -> usize {
        Arc::as_ptr(&self.0).addr()
    }

    /// The name as it was written.
    pub fn name(&self) -> &str {
        &self.0.name
    }

    /// The column for a sink that joins the halves of exchanges itself. With `request.` or `response.`, only the
    /// messages of that direction then have values, and none has to wait for its other half.
    #[must_use]
    pub fn in_own_half(&self) -> Column {
        Column::new(Definition { half: None, only: self.0.half, ..self.unread() })
    }

    /// The column as if it began with `request.` or `response.`.
    pub(super) fn taken_from(&self, half: Direction) -> Column {
        Column::new(Definition { half: Some(half), ..self.unread() })
    }

    pub(super) fn with_lenders(&self, lenders: Vec<Lender>) -> Column {
        Column::new(Definition { lenders, ..self.unread() })
    }

    pub(super) fn lenders(&self) -> &[Lender] {
        &self.0.lenders
    }

    /// Its definition as it was resolved.
    fn unread(&self) -> Definition {
        let own = &*self.0;
        Definition {
            name: own.name.clone(),
            source: own.source.clone(),
            lenders: Vec::new(),
            observed: Observed::default(),
            ..*own
        }
    }

    /// Whether a row is in the other half than that of a column from [`Column::in_own_half`].
    pub(crate) fn excludes(&self, row: &Row<'_>) -> bool {
        self.0.only.zip(row.message).is_some_and(|(only, message)| only != message.direction)
    }

    pub(crate) fn value_type(&self) -> Type {
        self.0.value_type
    }

    /// Whether a message can have several values, or else one of its records.
    pub(crate) fn has_several(&self, in_record: bool) -> bool {
        if in_record && self.0.half.is_none() { self.0.has_several_in_record } else { self.0.has_several }
    }

    /// Whether it leads through an array other than those that enclose partitions and records.
    pub(super) fn has_several_in_row(&self) -> bool {
        self.0.has_several_in_record
    }

    /// Whether one partition can have several values.
    pub(crate) fn has_several_in_partition(&self) -> bool {
        self.0.has_several_in_record || self.is_in_batches()
    }

    /// Whether its values are sizes, durations or counts.
    pub fn is_quantity(&self) -> bool {
        match &self.0.source {
            Source::Property(property, _) => property.is_quantity,
            Source::Field(path) => {
                let ends = |ending: &str| path.last().is_some_and(|part| part.bare.ends_with(ending));
                matches!(self.0.value_type, Type::Integer(Unit::Duration(_), _))
                    || ["bytes", "size", "count", "length"].into_iter().any(ends)
            }
        }
    }

    /// The row of the vocabulary, unless it is a path of fields.
    pub(crate) fn property(&self) -> Option<&'static Property> {
        if let Source::Property(property, _) = self.0.source { Some(property) } else { None }
    }

    /// Whether it is a name of the vocabulary, and not a path of fields.
    pub fn is_property(&self) -> bool {
        self.property().is_some()
    }

    /// Whether it is this property of the message itself.
    pub fn is(&self, name: &str) -> bool {
        self.0.half.is_none() && self.is_property_named(name)
    }

    /// Whether it is this property, of any half of an exchange.
    pub(super) fn is_property_named(&self, name: &str) -> bool {
        self.property().is_some_and(|property| property.name() == name)
    }

    /// Whether it is one of the times from a request to its response.
    pub(crate) fn is_latency(&self) -> bool {
        ["latency", "latency_ns", "first_byte_ns"].into_iter().any(|name| self.is_property_named(name))
    }

    pub(crate) fn is_text(&self) -> bool {
        self.is("text")
    }

    pub(super) fn source(&self) -> &Source {
        &self.0.source
    }

    /// Whether it was written with `request.` or `response.`, even if it is now [in its own half](Column::in_own_half).
    pub(crate) fn names_its_half(&self) -> bool {
        self.0.half.or(self.0.only).is_some()
    }

    pub(super) fn half(&self) -> Option<Direction> {
        self.0.half
    }

    pub(super) fn is_of_rows(&self) -> bool {
        self.0.is_of_rows
    }

    pub(super) fn observed(&self) -> &Observed {
        &self.0.observed
    }

    /// The smallest rows that have a value of their own. A half of an exchange is no part of a row, but see
    /// [`Column::differs_by_partition`].
    pub(crate) fn level(&self) -> Level {
        if self.0.half.is_some() { Level::Message } else { self.0.source.level() }
    }

    /// Whether the partitions of a message can have different values for it.
    pub(crate) fn differs_by_partition(&self) -> bool {
        self.0.source.level() > Level::Message && !(self.0.half.is_some() && self.is_property_named("text"))
    }

    /// Whether it is read from batches or their records, in any half of an exchange.
    pub fn is_in_batches(&self) -> bool {
        self.0.source.level() >= Level::Batch
    }

    /// Its look-up below the top level, if it is the name of a field without a path.
    pub(super) fn nested(&self) -> Option<&NestedName> {
        if let Source::Field(path) = &self.0.source { path.nested.as_deref() } else { None }
    }

    /// Whether it is such a name, and is found within an array of a row's message. In the other half, it may be.
    pub(super) fn can_be_nested_in(&self, row: &Row<'_>) -> bool {
        let is_in_other_half =
            self.0.half.is_some() && self.0.half != row.message.map(|message| message.direction);
        let is_in_array = |nested: &NestedName| {
            nested.in_message(row).is_some_and(|all| all.iter().any(|field| field.is_in_array()))
        };
        self.nested().is_some_and(|nested| is_in_other_half || is_in_array(nested))
    }

    /// Whether a row can have it at a greater depth than its whole message, and so with other values.
    pub(super) fn can_be_deeper_in_rows(&self, message: &Row<'_>) -> bool {
        let all = self.nested().and_then(|nested| nested.in_message(message));
        all.is_some_and(|all| all.iter().any(|field| field.depth() > all[0].depth()))
    }

    /// Whether a row has other values for it than its whole message.
    pub(super) fn differs_in(&self, row: &Row<'_>) -> bool {
        match &self.0.source {
            _ if self.own_group(row).is_some() => true,
            _ if row.place.is_some() && self.can_be_nested_in(row) => true,
            _ if !self.differs_by_partition() => false,
            _ if self.0.half.is_some() => row.place.is_some(),

            Source::Property(property, _) if property.marks.intersects(Marks::PARTITION) => {
                row.place.is_some_and(|at| at.place.partition.is_some() || at.lacks_partitions())
            }
            Source::Property(..) => row.place.is_some(),
            Source::Field(path) => path.leads_towards(row),
        }
    }

    /// For the column of groups, that of a row. A few messages, such as OffsetFetch, have the partitions of several.
    fn own_group<'r>(&self, row: &Row<'r>) -> Option<&'r str> {
        if self.names_groups() { row.place?.place.group.as_deref() } else { None }
    }

    /// Whether its values are the groups of rows.
    pub fn names_groups(&self) -> bool {
        self.property().is_some_and(|property| property.marks == Marks::GROUP)
    }

    /// Whether only the rows of a table have its values, and not their message.
    pub(super) fn is_only_in_rows(&self) -> bool {
        self.property().is_some_and(|property| {
            property.needs == Need::TableOfRecords || matches!(property.getter, Getter::Json(_))
        })
    }

    /// Whether it needs the topics and groups of a response's request.
    pub(crate) fn needs_summaries(&self) -> bool {
        self.property().is_some_and(|property| property.needs == Need::Request)
    }

    /// Whether it needs the fields of messages.
    pub(crate) fn needs_fields(&self) -> bool {
        self.property().is_none_or(|property| matches!(property.needs, Need::Fields | Need::TableOfRecords))
    }

    /// Whether it needs the bytes of batches.
    pub(crate) fn needs_records(&self) -> bool {
        self.is_in_batches() || self.property().is_some_and(|found| found.level() == Level::Partition)
    }

    /// Whether it says if a message is malformed.
    pub(crate) fn is_about_flaws(&self) -> bool {
        self.is_property_named("malformed")
    }

    /// Whether its values can depend on the names of topic ids.
    pub fn names_topics(&self) -> bool {
        matches!(self.0.value_type, Type::Topic | Type::TopicId)
            || self.property().is_some_and(|property| matches!(property.getter, Getter::About))
    }

    /// Whether a request has to wait until it is known what has become of it.
    pub(crate) fn waits_for_response(&self) -> bool {
        self.0.half == Some(Direction::Response)
            || self.property().is_some_and(|property| property.needs == Need::Response)
    }

    /// Whether it begins with `request.` or `response.`.
    pub(crate) fn is_of_a_half(&self) -> bool {
        self.0.half.is_some()
    }

    /// Whether it is read from the messages of one direction, also for their other halves.
    pub fn is_taken_from(&self, direction: Direction) -> bool {
        self.0.half == Some(direction)
    }

    /// Whether two columns have the same values, however they are spelled. Paths must be spelled alike.
    pub(super) fn means_the_same(&self, other: &Column) -> bool {
        let are_same = |own: &[Part], other: &[Part]| {
            own.iter()
                .map(|part| (&part.bare, part.index))
                .eq(other.iter().map(|part| (&part.bare, part.index)))
        };
        self.0.half == other.0.half
            && match (&self.0.source, &other.0.source) {
                (Source::Property(own, own_rest), Source::Property(other, other_rest)) => {
                    std::ptr::eq(*own, *other) && are_same(own_rest, other_rest)
                }
                (Source::Field(_), Source::Field(_)) => self.0.name == other.0.name,
                _ => false,
            }
    }

    /// Replaces `values` with those of a row.
    pub fn collect(&self, row: &Row<'_>, values: &mut Values) {
        values.clear();
        self.read(row, &mut |value| {
            values.push(value);
            false
        });
    }

    /// Calls `accept` for each value of a row, until it returns `true`.
    pub(crate) fn read(&self, row: &Row<'_>, accept: Accept<'_>) -> bool {
        let unseen = Observed::default();
        let observed = if row.is_on_trial { &unseen } else { &self.0.observed };
        observed.begin();
        let accept: Accept<'_> = &mut |value| {
            observed.see(value.datum);
            if matches!(value.datum, Datum::Integer(-1)) && row.has_error() {
                observed.add(Fact::HadPlaceholder);
            }
            accept(value)
        };
        if let Some(lender) =
            row.message.and_then(|message| self.lender(message.heading.api_key?, message.direction))
        {
            return lender.read(row, accept);
        }
        match (self.0.half, row.message) {
            (None, _) if self.excludes(row) => false,
            (None, _) => self.read_own(row, accept),
            (Some(half), Some(message)) if message.direction == half => {
                let differs = self.differs_by_partition()
                    || self.can_be_nested_in(row)
                    || self.own_group(row).is_some();
                let part = if differs { row.partition() } else { row.whole() };
                self.read_own(&part, accept)
            }
            (Some(_), message) => {
                let kept = message.and_then(|message| message.other_half?.values(self.key()));
                kept.is_some_and(|kept| self.read_kept(kept, row, accept))
            }
        }
    }

    /// Passes the values of the other half of an exchange that apply to a row.
    fn read_kept(&self, kept: &KeptColumn, row: &Row<'_>, accept: Accept<'_>) -> bool {
        if let Some(group) = self.own_group(row) {
            return kept.all.iter().filter(|value| value.datum == Datum::text(group)).any(accept);
        }
        let (Some(by_place), Some(at)) = (&kept.by_place, row.place) else {
            return kept.all.iter().any(accept);
        };
        let mut has_value = false;
        let is_accepted = by_place.any_for(&at.place, &mut |value| {
            has_value = true;
            accept(value)
        });
        let absent = Value { datum: Datum::Absent, value_type: self.0.value_type };
        is_accepted || !has_value && self.is_property() && accept(absent)
    }

    /// Passes the values that the other half of an exchange has for the place of a row or around it, but not within it.
    pub(crate) fn read_joined(&self, kept: &KeptColumn, row: &Row<'_>, accept: Accept<'_>) -> bool {
        match (&kept.by_place, row.place) {
            (None, _) => self.read_kept(kept, row, accept),
            (Some(by_place), Some(at)) => by_place.any_around(&at.place, row.group(), accept),
            (Some(by_place), None) => by_place.any_around(&Place::default(), row.group(), accept),
        }
    }

    /// Passes each value of a whole message with what it is about.
    pub(super) fn read_with_places(&self, message: &Row<'_>, add: &mut dyn FnMut(&Place<'_>, Value<'_>)) {
        let marks = match &self.0.source {
            Source::Field(path) if path.in_records.is_none() => {
                return path.read_with_places(message, self.0.shows_secrets, add);
            }
            Source::Field(_) => Marks::RECORDS,
            Source::Property(property, _) => property.marks_of_rows(),
        };
        let mut visit = |row: &Row<'_>| {
            let Some(at) = row.place else { return false };
            self.read_own(row, &mut |value| {
                if value.datum != Datum::Absent {
                    add(&at.place, value);
                }
                false
            })
        };
        if marks == Marks::RECORDS {
            message.any_records_field(true, &mut visit);
        } else if self.is_property_named("error") {
            message.any_error_code(&mut visit);
        } else {
            message.any_place(marks, &mut visit);
        }
    }

    fn read_field(&self, path: &FieldPath, row: &Row<'_>, accept: Accept<'_>) -> bool {
        let read = |accept: Accept<'_>| path.read(row, self.0.shows_secrets, accept);
        match row.shared {
            Some(shared) if path.in_records.is_none() && !path.leads_towards(row) => {
                shared.get_or_read(self.key(), read).iter().any(accept)
            }
            _ => read(accept),
        }
    }

    fn read_own(&self, row: &Row<'_>, accept: Accept<'_>) -> bool {
        let Definition { source, value_type, keeps_zero, shows_secrets, .. } = &*self.0;
        let (property, rest) = match source {
            Source::Field(path) => return self.read_field(path, row, accept),
            Source::Property(property, rest) => (*property, rest),
        };
        let is_none = |datum: Datum<'_>| property.zero_is_none && !keeps_zero && datum == Datum::Integer(0);
        let mut pass = |datum: Datum<'_>| {
            accept(Value {
                datum: if is_none(datum) { Datum::Absent } else { datum },
                value_type: *value_type,
            })
        };
        let mut single = |row: &Row<'_>| pass(property.single(row, *shows_secrets));
        match property.getter {
            Getter::Message(_) | Getter::InInput(_) | Getter::Field(_) => single(row),
            Getter::Partition(_) => row.any_place(Marks::PARTITION | Marks::LISTED_PARTITION, &mut single),
            Getter::Error(_) => row.any_place(Marks::ERROR_CODE, &mut single),
            Getter::Batch(_) => row.any_batch(false, &mut single),
            Getter::Record(_) => row.any_record(&mut single),
            Getter::Json(_) if rest.is_empty() && row.place.is_some_and(|place| place.json.is_some()) => {
                row.any_record(&mut single)
            }
            Getter::Content(_) | Getter::Json(_) | Getter::Headers => row.any_record(&mut |row| {
                let mut has_value = false;
                let mut pass = |datum: Datum<'_>| {
                    has_value = true;
                    pass(datum)
                };
                let is_accepted = match property.getter {
                    Getter::Content(field) | Getter::Json(field) => {
                        let part = row.record.and_then(|record| record.part(field));
                        part.is_some_and(|index| any_in_content(row, index, rest, *shows_secrets, &mut pass))
                    }
                    _ => any_header(row, rest.first(), *shows_secrets, &mut pass),
                };
                if !has_value {
                    self.0.observed.add(Fact::WasNotInRecord);
                }
                is_accepted
            }),
            Getter::Text => text::any_in_row(row, &self.0.observed, &mut |text| pass(Datum::Bytes(text))),
            Getter::About => {
                let line = AboutLine::of(row).to_string();
                pass(if line.is_empty() { Datum::Absent } else { Datum::text(&line) })
            }
            Getter::Several(_, get) => {
                let mut has_value = false;
                let is_accepted = get(row, &mut |datum| {
                    has_value |= !is_none(datum);
                    !is_none(datum) && pass(datum)
                });
                is_accepted || !has_value && pass(Datum::Absent)
            }
        }
    }
}

impl Source {
    fn level(&self) -> Level {
        match self {
            Source::Property(property, _) => property.level(),
            Source::Field(path) => path.level(),
        }
    }
}

impl PartialEq for Column {
    fn eq(&self, other: &Column) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl Eq for Column {}

impl fmt::Debug for Column {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Column").field(&self.0.name).finish()
    }
}

/// Passes the value of each header of a record with this name. Without a name, it passes all as `key=value`.
fn any_header(
    row: &Row<'_>,
    name: Option<&Part>,
    shows_secrets: bool,
    accept: &mut dyn FnMut(Datum<'_>) -> bool,
) -> bool {
    let Some(record) = row.record else { return false };
    record.headers().any(|header| {
        let content =
            |node: Option<usize>| node.map_or(Datum::Absent, |node| record.content(node, shows_secrets));
        let Datum::Bytes(key) = content(header.key) else { return false };
        match (name, content(header.value)) {
            (Some(name), value) => name.is(&String::from_utf8_lossy(key)) && accept(value),
            (None, Datum::Bytes(value)) => accept(Datum::Bytes(&[key, b"=", value].concat())),
            (None, Datum::Hidden { .. }) => accept(Datum::Bytes(&[key, b"=(hidden)"].concat())),
            (None, _) => accept(Datum::Bytes(key)),
        }
    })
}

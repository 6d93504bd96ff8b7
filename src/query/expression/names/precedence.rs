//! The meanings that a name can have, in the order of their precedence.

use super::property::{no_array, no_fields};
use super::{Notes, Purpose, Scope, Wanted};
use crate::inspect::paths::{Part, Path};
use crate::protocol::layout::other_names;
use crate::protocol::schema::Direction;
use crate::query::expression::QueryError;
use crate::query::expression::column::Column;
use crate::query::expression::vocabulary::{self, Property};

/// The first of these that recognizes a path gives its meaning. Any other path leads through the fields of a message.
const PRECEDENCE: [Recognizer; 6] = [
    half,           // `response.error`
    table_column,   // `offset`, in a list of records
    property,       // `latency`, `record.key`, `kafka.len`
    wireshark_name, // `kafka.client_id`
    unknown_member, // `record.colour`
    alias,          // `error_code`
];

type Recognizer = fn(Scope<'_>, &[Part], Purpose) -> Option<Meaning>;

enum Meaning {
    /// The rest of the path, in one half of an exchange.
    Half(Direction),
    /// A property, which this number of parts name.
    Property(&'static Property, usize),
    /// The rest of the path, after Wireshark's prefix.
    WiresharkName,
    /// A property, unless a selected API has a top-level field of that name.
    Alias(&'static Property),
    Field,
    Invalid(QueryError),
}

impl Scope<'_> {
    /// Resolves a path, which must not be empty.
    pub fn column(self, parts: &[Part], wanted: Wanted<'_>, notes: &mut Notes) -> Result<Column, QueryError> {
        let meaning = PRECEDENCE.iter().find_map(|recognize| recognize(self, parts, wanted.purpose));
        match meaning.unwrap_or(Meaning::Field) {
            Meaning::Half(half) => {
                Scope { direction: Some(half), half: Some(half), ..self }.column(&parts[1..], wanted, notes)
            }
            Meaning::Property(property, count) => self.property(property, parts, count, wanted, notes),
            Meaning::WiresharkName => self.wireshark_column(&parts[1..], wanted, notes),
            Meaning::Alias(property) => self.field_or_property(property, parts, wanted, notes),
            Meaning::Field => self.field(parts, wanted),
            Meaning::Invalid(error) => Err(error),
        }
    }

    /// Resolves a name of Wireshark that the vocabulary lacks. `parts` follow its prefix.
    fn wireshark_column(
        self,
        parts: &[Part],
        wanted: Wanted<'_>,
        notes: &mut Notes,
    ) -> Result<Column, QueryError> {
        let column = self.column(parts, wanted, notes)?;
        if Property::find(parts, |property| property.names).is_none() {
            let own = Path { parts: parts.to_vec() }.text();
            let meaning =
                column.property().map_or_else(|| format!("the field {own}"), |found| found.name().to_owned());
            notes.add(format!(
                "kafka.{own} is read as {meaning}; Wireshark can use the name for other fields too, and select more \
                 messages"
            ));
        }
        Ok(column)
    }
}

/// The direction that a part of a path names.
pub fn direction_named(part: &Part) -> Option<Direction> {
    [Direction::Request, Direction::Response].into_iter().find(|direction| part.is(direction.word()))
}

fn half(scope: Scope<'_>, parts: &[Part], _: Purpose) -> Option<Meaning> {
    let [first, _, ..] = parts else { return None };
    if first.index.is_some() || scope.half.is_some() {
        return None;
    }
    direction_named(first).map(Meaning::Half)
}

fn table_column(scope: Scope<'_>, parts: &[Part], _: Purpose) -> Option<Meaning> {
    let first = &parts[0];
    let columns = scope.names.columns().filter(|(name, _)| first.is(name) && first.index.is_none());
    let property = columns
        .filter_map(|(_, name)| Property::named(name))
        .find(|property| scope.admits_column(property))?;
    (parts.len() == 1 || property.takes_path()).then_some(Meaning::Property(property, 1))
}

fn property(_: Scope<'_>, parts: &[Part], purpose: Purpose) -> Option<Meaning> {
    // `topics.name` is also a field. Only that can be null or empty, which is how a message says that it has no name.
    let is_about_field = matches!(purpose, Purpose::TestForNull | Purpose::CompareWithNothing);
    if is_about_field && parts[0].is(other_names::TOPICS) {
        return None;
    }
    let (property, rest) = Property::find(parts, |property| property.names)?;
    Some(Meaning::Property(property, parts.len() - rest.len()))
}

fn wireshark_name(_: Scope<'_>, parts: &[Part], _: Purpose) -> Option<Meaning> {
    const PREFIX: &str = "kafka";
    (parts.len() > 1 && parts[0].name == PREFIX).then_some(Meaning::WiresharkName)
}

/// A path that begins with `record` or `batch`, and is no property. No message has such fields.
fn unknown_member(_: Scope<'_>, parts: &[Part], _: Purpose) -> Option<Meaning> {
    let group = MEMBER_GROUPS.iter().find(|group| parts[0].is(group.name))?;
    Some(Meaning::Invalid(group.error(parts)))
}

fn alias(_: Scope<'_>, parts: &[Part], _: Purpose) -> Option<Meaning> {
    let (property, _) = Property::find(parts, |property| property.unless_field)?;
    Some(Meaning::Alias(property))
}

/// The first part of the names of several properties.
struct MemberGroup {
    name: &'static str,
    plural: &'static str,
    example: &'static str,
}

const MEMBER_GROUPS: [MemberGroup; 2] = [
    MemberGroup { name: "record", plural: "records", example: "value" },
    MemberGroup { name: "batch", plural: "batches", example: "compression" },
];

impl MemberGroup {
    /// The error for a path that begins with its name.
    fn error(&self, parts: &[Part]) -> QueryError {
        let MemberGroup { name, plural, example } = self;
        let Some(member) = parts.get(1) else {
            let message = format!("{plural} have several parts; name one of them, such as {name}.{example}");
            return QueryError::new(message, parts[0].place.clone());
        };
        if let Some(indexed) = parts[..2].iter().find(|part| part.index.is_some()) {
            return no_array(indexed);
        }
        let known = Vec::from_iter(
            vocabulary::names().filter_map(|known| known.strip_prefix(name)?.strip_prefix('.')),
        );
        if known.iter().any(|known| member.is(known)) {
            return no_fields(member, &parts[parts.len() - 1]);
        }
        let message = format!("{plural} have no field {}", member.name);
        QueryError::unknown(message, member, known.into_iter().map(str::to_owned).collect())
    }
}

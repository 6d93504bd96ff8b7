//! Keys and values of records: their bytes, or the fields that they consist of. These follow from JSON, or from the
//! user's schemas.

use serde_json::Value as Json;

use super::path::any_in_definition;
use super::row::Row;
use super::types::bare;
use crate::inspect::paths::Part;
use crate::inspect::values::{Datum, Number};
use crate::protocol::codec::scalar::Scalar;
use crate::protocol::decode::payload::schema_registry::is_prefixed;
use crate::protocol::decode::payload::value::{Value, Values};
use crate::protocol::layout::Kind;
use crate::protocol::layout::record_schemas::logical::{date_time, decimal};
use crate::protocol::layout::record_schemas::{Detail, WellKnown};
use crate::protocol::schema::MessageKind;
use crate::protocol::tree::{Data, Tree};

type Accept<'a> = &'a mut dyn FnMut(Datum<'_>) -> bool;

/// Calls `accept` for each value that a path leads to in the key or value at `index`, until it returns `true`.
/// Without a path, this is the content itself.
pub(super) fn any_in_content(
    row: &Row<'_>,
    index: usize,
    path: &[Part],
    shows_secrets: bool,
    accept: Accept<'_>,
) -> bool {
    let Some(place) = row.place else { return false };
    let tree = place.tree;
    let data = place.data;
    let content = place.content(index, shows_secrets);
    if path.is_empty() || matches!(content, Datum::Hidden { .. }) {
        return accept(content);
    }
    if let Some(root) = tree.schema_value(index) {
        let values = Values { tree, data };
        return values.at(root).is_some_and(|value| any_in_value(values, &value, path, accept));
    }
    if has_definition(tree, index) {
        return any_in_definition(row, tree, data, index, path, accept);
    }
    let value = tree.json_text(index, data).and_then(|text| serde_json::from_str(text).ok());
    if value.is_none()
        && let Some(undecoded) = undecoded(tree, data, index)
    {
        return accept(undecoded);
    }
    value.is_some_and(|value| any_in_json(&value, path, accept))
}

/// [`Datum::Undecoded`] for the key or value at `index`, if it has bytes that only a schema could explain.
pub(super) fn undecoded(tree: &Tree, data: Data<'_>, index: usize) -> Option<Datum<'static>> {
    let content @ [_, ..] = tree.content(index, data)? else { return None };
    // Other payloads, such as control records, have fields that no schema would add to.
    let is_raw = |part: usize| matches!(tree.nodes[part].kind(), Kind::Raw | Kind::Text);
    let has_schema_id = tree.nodes[index].kind() == Kind::Payload && is_prefixed(content);
    tree.parts(index).last().is_none_or(is_raw).then_some(Datum::Undecoded { has_schema_id })
}

/// Whether the key or value at `index` was decoded with the definition of a record of an internal topic.
fn has_definition(tree: &Tree, index: usize) -> bool {
    use MessageKind::{CoordinatorKey, CoordinatorValue, Metadata};
    let mut layouts =
        tree.nodes[index + 1..tree.end(index)].iter().filter_map(|node| tree.layout(node.layout()));
    tree.nodes[index].kind() == Kind::Payload
        && layouts.any(|layout| matches!(layout.kind, CoordinatorKey | CoordinatorValue | Metadata))
}

/// The depth of the recursion is limited by that of the JSON text.
fn any_in_json(value: &Json, path: &[Part], accept: Accept<'_>) -> bool {
    match (value, path.split_first()) {
        (Json::Array(elements), _) => elements.iter().any(|element| any_in_json(element, path, accept)),
        (Json::Object(members), Some((part, rest))) => {
            let wanted = bare(&part.name);
            let mut found = members.iter().filter(|(name, _)| bare(name) == wanted);
            found.any(|(_, member)| match (part.index, member) {
                (None, member) => any_in_json(member, rest, accept),
                (Some(index), Json::Array(elements)) => {
                    elements.get(index).is_some_and(|element| any_in_json(element, rest, accept))
                }
                (Some(_), _) => false,
            })
        }
        (_, Some(_)) => false,
        (Json::Null, None) => accept(Datum::Null),
        (Json::Bool(value), None) => accept(Datum::Bool(*value)),
        (Json::Number(value), None) => match (value.as_i64(), value.as_u64()) {
            (Some(value), _) => accept(Datum::Integer(value)),
            (None, Some(value)) => accept(Datum::Logical(Number::Unsigned(value), &value.to_string())),
            (None, None) => accept(Datum::Float(value.as_f64().unwrap_or(f64::NAN))),
        },
        (Json::String(value), None) => accept(Datum::Bytes(value.as_bytes())),
        (Json::Object(_), None) => accept(Datum::Structure(&value.to_string())),
    }
}

/// The depth of the recursion is limited by that of the value.
fn any_in_value<'t>(values: Values<'t>, value: &Value<'t>, path: &[Part], accept: Accept<'_>) -> bool {
    if let Value::Array(elements) = value {
        let mut elements = elements.iter().filter_map(|element| values.at(*element));
        return elements.any(|element| any_in_value(values, &element, path, accept));
    }
    let Some((part, rest)) = path.split_first() else {
        return match value {
            Value::Scalar(scalar, detail) => accept_scalar(*scalar, detail, accept),
            _ => accept_well_known(values, value, accept).unwrap_or_else(|| accept(Datum::Structure(""))),
        };
    };
    let wanted = bare(&part.name);
    // The sign of a number in a map matters.
    let is_key = |key: &str| bare(key) == wanted && key.starts_with('-') == part.name.starts_with('-');
    let found = match value {
        Value::Map(entries) => {
            values.entries(entries).filter_map(|(key, value)| value.filter(|_| is_key(&key))).collect()
        }
        _ => values.named(value, |name| bare(name) == wanted),
    };
    let element = |value| match (part.index, value) {
        (Some(place), Value::Array(elements)) => values.at(*elements.get(place)?),
        (None | Some(0), value) => Some(value),
        _ => None,
    };
    found.into_iter().filter_map(element).any(|value| any_in_value(values, &value, rest, accept))
}

/// Accepts the single value that a message stands for, if there is one.
fn accept_well_known<'t>(values: Values<'t>, value: &Value<'t>, accept: Accept<'_>) -> Option<bool> {
    let Value::Struct(_, detail, _) = value else { return None };
    let scalar = |name| match values.member(value, name)? {
        Value::Scalar(scalar, _) => Some(scalar),
        _ => None,
    };
    let int = |name| if let Scalar::Int(number) = scalar(name)? { Some(number) } else { None };
    Some(match detail.well_known? {
        WellKnown::Wrapper => accept_scalar(scalar("value")?, detail, accept),
        WellKnown::Timestamp => {
            let time = date_time(i128::from(int("seconds")?) * 1_000_000_000 + i128::from(int("nanos")?))?;
            accept(Datum::Logical(Number::Integer(int("seconds")?), &format!("{time}Z")))
        }
        WellKnown::Date => accept(Datum::Bytes(
            format!("{:04}-{:02}-{:02}", int("year")?, int("month")?, int("day")?).as_bytes(),
        )),
        WellKnown::Decimal => {
            let Scalar::Bytes(unscaled) = scalar("value")? else { return None };
            let text = decimal(unscaled, int("scale")?)?;
            accept(Datum::Logical(Number::Float(text.parse().ok()?), &text))
        }
    })
}

/// Accepts a scalar. Enums and logical types are both numbers and text.
fn accept_scalar(value: Scalar<'_>, detail: &Detail, accept: Accept<'_>) -> bool {
    let meaning = detail.meaning(value);
    accept(match (value, meaning.as_deref()) {
        (Scalar::Int(number), Some(text)) => Datum::Logical(Number::Integer(number), text),
        (Scalar::Uint(number), _) if i64::try_from(number).is_err() => {
            return accept(Datum::Logical(Number::Unsigned(number), &number.to_string()));
        }
        (Scalar::Bytes(_), Some(text)) => text
            .parse()
            .map_or(Datum::Bytes(text.as_bytes()), |number| Datum::Logical(Number::Float(number), text)),
        _ => of_scalar(value),
    })
}

/// The exact value of a scalar; absent if expressions have no such number.
pub(super) fn of_scalar(scalar: Scalar<'_>) -> Datum<'_> {
    match scalar {
        Scalar::Null => Datum::Null,
        Scalar::Bool(truth) => Datum::Bool(truth),
        Scalar::Int(number) => Datum::Integer(number),
        Scalar::Uint(number) => Datum::integer(number).unwrap_or(Datum::Absent),
        Scalar::Float(number) => Datum::Float(number),
        Scalar::Text(bytes) | Scalar::Bytes(bytes) => Datum::Bytes(bytes),
    }
}

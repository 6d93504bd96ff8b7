//! The values by which the rows of a table are sorted.

use std::cmp::Ordering;
use std::net::SocketAddr;

use serde_json::Value;

use super::datum::Datum;
use crate::inspect::values::Number;
use crate::query::expression::{Column, SortKey, Type};

/// What a cell is sorted by.
pub(in crate::analysis) enum Figure {
    /// A size, a duration, a count or an offset.
    Quantity(f64),
    /// The parts of a name, such as a topic and the number of its partition.
    Name(Vec<SortKey>),
    Missing,
}

impl Figure {
    /// Quantities descend, and names ascend.
    pub fn usual_order(&self, other: &Figure) -> Ordering {
        match (self, other) {
            (Figure::Quantity(own), Figure::Quantity(other)) => other.total_cmp(own),
            (Figure::Name(own), Figure::Name(other)) => own.cmp(other),
            _ => matches!(other, Figure::Quantity(_)).cmp(&matches!(self, Figure::Quantity(_))),
        }
    }

    pub(super) fn of(datum: &Datum) -> Figure {
        match (datum.cell.value(), &datum.json) {
            (Some(value), _) => Figure::Quantity(value as f64),
            (_, Value::Number(number)) => number.as_f64().map_or(Figure::Missing, Figure::Quantity),
            (_, Value::String(name)) => Figure::name(name),
            (_, Value::Null) => Figure::Missing,
            // A list, such as that of codecs.
            _ => Figure::name(datum.cell.text()),
        }
    }

    pub(super) fn name(name: &str) -> Figure {
        if name.is_empty() { Figure::Missing } else { Figure::Name(parts_of(name).into()) }
    }

    pub(super) fn numbered(name: &str, number: i64) -> Figure {
        Figure::Name(parts_of(name).into_iter().chain([SortKey::Number(Number::Integer(number))]).collect())
    }

    pub(super) fn address(address: Option<SocketAddr>) -> Figure {
        address.map_or(Figure::Missing, |address| Figure::Name(vec![SortKey::Address(address)]))
    }

    /// The values of some keys of a table by names. They sort as in a list.
    pub(super) fn of_values(values: &[Value], keys: &[Column]) -> Figure {
        if values.iter().all(Value::is_null) {
            return Figure::Missing;
        }
        let mut parts = Vec::new();
        for (value, key) in values.iter().zip(keys) {
            parts.push(SortKey::Number(Number::Integer(value.is_null().into())));
            match (value, number_in(value, key).or_else(|| address_in(value, key))) {
                (_, Some(part)) => parts.push(part),
                (Value::String(name), _) => parts.extend(parts_of(name)),
                (other, _) => parts.extend(parts_of(&other.to_string())),
            }
        }
        Figure::Name(parts)
    }
}

/// The parts of a name ascend, so a quantity is negated.
fn number_in(value: &Value, key: &Column) -> Option<SortKey> {
    let sign: i8 = if key.is_quantity() { -1 } else { 1 };
    Some(SortKey::Number(match value.as_i64() {
        Some(number) => Number::Integer(number.saturating_mul(sign.into())),
        None => Number::Float(value.as_f64()? * f64::from(sign)),
    }))
}

fn address_in(value: &Value, key: &Column) -> Option<SortKey> {
    let text = value.as_str()?;
    Some(SortKey::Address(match key.value_type() {
        Type::Address => SocketAddr::new(text.parse().ok()?, 0),
        Type::Endpoint => text.parse().ok()?,
        _ => return None,
    }))
}

/// A name and the number that it ends with, so that `worker-2` comes before `worker-10`.
fn parts_of(name: &str) -> [SortKey; 2] {
    let stem = name.trim_end_matches(|letter: char| letter.is_ascii_digit());
    let (stem, number) = name[stem.len()..].parse().map_or((name, -1), |number| (stem, number));
    [SortKey::Text(stem.as_bytes().into()), SortKey::Number(Number::Integer(number))]
}

//! The meaning of a number, as a step.

use crate::protocol::codec::dates::{nanoseconds, timestamp};
use crate::protocol::layout::{Catalogue, Field};
use crate::protocol::schema::{Meaning, MeaningKind};

/// Explains the meaning of a field's value, if it has one.
pub(super) fn explain(steps: &mut Vec<String>, field: &Field, value: i64, catalogue: &Catalogue) {
    let Some(meaning) = field.meaning else { return };
    if meaning.is_error_code() && value == 0 {
        return steps.push("0 stands for no error".to_owned());
    }
    if let Some(word) = word(meaning, value, catalogue) {
        return steps.push(format!("{value} stands for {word}"));
    }
    if meaning.is_unnamed(value) {
        return;
    }
    match meaning.kind {
        MeaningKind::Timestamp => steps.extend(timestamp(value).map(|date| since_1970(value, "ms", &date))),
        MeaningKind::Nanoseconds => {
            steps.extend(nanoseconds(value).map(|date| since_1970(value, "ns", &date)));
        }
        MeaningKind::Bits => {
            for (bit, name) in meaning.set_bits(value) {
                let name = name.unwrap_or("a bit without a known meaning");
                steps.push(format!("bit {bit} is 1 (2^{bit} = {}): {name}", 1u64 << bit));
            }
            if value == 0 {
                steps.push("no bit is set: none".to_owned());
            }
        }
        MeaningKind::Names | MeaningKind::ApiKeys if meaning.strict => {
            steps.push(format!("{value} is not a known value"));
        }
        _ => {}
    }
}

/// A number of milliseconds (`ms`) or nanoseconds (`ns`) as a date.
pub(super) fn since_1970(value: i64, unit: &str, date: &str) -> String {
    format!("{value} {unit} after 1970-01-01T00:00:00Z is {date}")
}

/// The name of a value.
pub(super) fn word(meaning: &Meaning, value: i64, catalogue: &Catalogue) -> Option<String> {
    match meaning.kind {
        _ if meaning.is_unnamed(value) => None,
        MeaningKind::ApiKeys if meaning.name(value).is_none() => {
            let api = i16::try_from(value).ok().and_then(|key| catalogue.api(key));
            api.map(|api| api.name.clone())
        }
        _ => meaning.name(value).map(str::to_owned),
    }
}

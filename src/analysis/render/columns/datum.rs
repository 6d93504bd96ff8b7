//! The kinds of values in statistics, and how each is written for people and in JSON.

use serde_json::Value;

use crate::analysis::{Codecs, Lag, Latencies, Software};
use crate::capture::long_duration;
use crate::query::about::plain;
use crate::render::quoted::{STRING_WHOLE, quoted};
use crate::render::table::Cell;

/// A value in both forms.
pub struct Datum {
    /// For text and HTML. A column whose cells are all empty is left out.
    pub cell: Cell,
    pub json: Value,
}

impl Datum {
    /// The same value with another cell.
    pub(super) fn shown_as(self, cell: Cell) -> Datum {
        Datum { cell, ..self }
    }

    /// The same value with an empty cell if it is not worth showing.
    pub(super) fn hidden_if(self, is_hidden: bool) -> Datum {
        if is_hidden { self.shown_as(Cell::right(String::new())) } else { self }
    }
}

/// A count.
pub fn count(count: u64) -> Datum {
    Datum { cell: Cell::right(count.to_string()), json: count.into() }
}

/// A count whose cell is empty if it is 0.
pub fn nonzero(number: u64) -> Datum {
    count(number).hidden_if(number == 0)
}

/// A number of bytes.
pub(super) fn size(bytes: u64) -> Datum {
    Datum { cell: Cell::size(bytes), json: bytes.into() }
}

/// A number of bytes whose cell is empty if it is 0.
pub(super) fn nonzero_size(bytes: u64) -> Datum {
    size(bytes).hidden_if(bytes == 0)
}

/// A number that can be unknown.
pub(super) fn known<N: ToString + Into<Value> + Copy>(number: Option<N>) -> Datum {
    Datum {
        cell: Cell::right(number.map(|number| number.to_string()).unwrap_or_default()),
        json: number.into(),
    }
}

/// A time in nanoseconds.
pub fn time(nanoseconds: Option<u64>) -> Datum {
    let cell = match nanoseconds {
        Some(time) => Cell::measured(long_duration(time), time),
        None => Cell::right(String::new()),
    };
    Datum { cell, json: nanoseconds.into() }
}

/// The difference of two times. If the clock of the capture went backward, only JSON has it.
pub(super) fn elapsed(nanoseconds: Option<i64>) -> Datum {
    let forward = nanoseconds.and_then(|time| u64::try_from(time).ok());
    Datum { cell: time(forward).cell, json: nanoseconds.into() }
}

/// Text that needs no quotes, such as an address.
pub(super) fn text(text: Option<String>) -> Datum {
    Datum { cell: Cell::plain(text.clone().unwrap_or_default()), json: text.into() }
}

/// A name from the input.
pub(super) fn name(name: Option<&str>) -> Datum {
    Datum { cell: Cell::plain(name.map(short).unwrap_or_default()), json: name.into() }
}

/// A name, quoted if necessary. A long one is cut, as it would widen the column for all rows.
pub(super) fn short(name: &str) -> String {
    if name.len() <= STRING_WHOLE {
        return plain(name);
    }
    let mut text = Vec::new();
    quoted(&mut text, name.as_bytes(), false);
    String::from_utf8_lossy(&text).into_owned()
}

/// The different values of one thing. A few are enough to show that they differ, and JSON has more.
pub(super) fn several(values: impl IntoIterator<Item = String>) -> String {
    const SHOWN: usize = 3;
    let mut values = values.into_iter();
    let text = Vec::from_iter(values.by_ref().take(SHOWN)).join(", ");
    if values.next().is_some() { format!("{text} and others") } else { text }
}

/// The names and versions of a client's software.
pub(super) fn software(all: &[Software]) -> Datum {
    let texts = all.iter().map(|one| format!("{} {}", short(&one.name), short(&one.version)));
    let objects = all
        .iter()
        .map(|one| object([("name", one.name.as_str().into()), ("version", one.version.as_str().into())]));
    Datum { cell: Cell::plain(several(texts)), json: objects.collect() }
}

/// The names of codecs.
pub(super) fn codecs(codecs: Codecs) -> Datum {
    let names: Vec<&str> = codecs.names().collect();
    Datum { cell: Cell::plain(names.join(", ")), json: names.into() }
}

/// The average number of something in each of `count`.
pub(super) fn average(sum: u64, count: u64) -> Datum {
    let mean = sum as f64 / count as f64;
    let cell = Cell::right(match count {
        0 => String::new(),
        _ if sum >= 10 * count => format!("{mean:.0}"),
        _ => format!("{mean:.1}"),
    });
    Datum { cell, json: mean.into() }
}

/// The figures that describe latencies. Their names are both titles and keys.
pub fn percentiles(latencies: &Latencies) -> [(&'static str, Option<u64>); 4] {
    [
        ("p50", latencies.percentile(50.0)),
        ("p95", latencies.percentile(95.0)),
        ("p99", latencies.percentile(99.0)),
        ("max", latencies.max()),
    ]
}

/// Latencies in JSON; null if there are none.
pub(super) fn latencies(latencies: &Latencies) -> Value {
    let Some(max) = latencies.max() else { return Value::Null };
    object(percentiles(latencies).map(|(name, time)| (name, time.unwrap_or(max).into())))
}

/// A lag. One that can be higher is marked, with the age of its high watermark.
pub(super) fn lag_cell(lag: Option<Lag>) -> Cell {
    let Some(Lag { records, age, is_old, partitions, uncovered }) = lag else {
        return Cell::right(String::new());
    };
    match age.unwrap_or(0) / 1_000_000_000 {
        _ if uncovered > 0 => Cell::measured(
            format!(">={records} ({partitions} of {} partitions)", partitions + uncovered),
            records,
        ),
        _ if !is_old => count(records).cell,
        ..=0 => Cell::measured(format!(">={records}"), records),
        seconds => Cell::measured(format!(">={records} ({seconds} s old)"), records),
    }
}

/// The members that have the parts of a lag in JSON.
pub(super) fn lag_members(lag: Option<Lag>) -> [(&'static str, Value); 3] {
    [
        ("lagRecords", lag.map(|lag| lag.records).into()),
        ("highWatermarkAgeNanoseconds", lag.and_then(|lag| lag.age).into()),
        ("lagIsLowerBound", lag.is_some_and(|lag| lag.is_old || lag.uncovered > 0).into()),
    ]
}

/// A JSON object.
pub(super) fn object<const N: usize>(members: [(&str, Value); N]) -> Value {
    let mut object = Value::Null;
    for (key, value) in members {
        object[key] = value;
    }
    object
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_times_are_not_given_in_seconds() {
        let seconds = [3, 3599, 3600, 86_400, 30 * 86_400, 96_092_076];
        let texts = seconds.map(|seconds: u64| long_duration(seconds * 1_000_000_000));
        assert_eq!(texts, ["3.00 s", "3599.00 s", "1.0 h", "1.0 days", "30.0 days", "3.0 years"]);
        assert_eq!(time(Some(u64::MAX)).json, u64::MAX);
    }
}

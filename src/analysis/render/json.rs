//! Statistics as JSON: an object with an array for each table.
//!
//! ```json
//! {"apis":[{"apiKey":1,"apiName":"Fetch","apiVersion":18,"requests":9,"responses":9,"bytes":1800,"errors":1,
//!           "errorCodes":[{"code":1,"name":"OFFSET_OUT_OF_RANGE","count":1}],
//!           "latencyNanoseconds":{"p50":501000000,"p95":505000000,"p99":505000000,"max":505400000}, …}],
//!  "groups":[{"group":"billing","messages":20,"errors":0, …},{"others":true,"messages":7,"errors":1, …}]}
//! ```
//!
//! - `latencyNanoseconds` is null if no response has a known request. It is the sum of `firstByteNanoseconds`,
//!   the time until the first byte of the response, and `transferNanoseconds`.
//! - `errors` includes malformed messages, which need not have an error code.
//! - `"identifiedByContent":true` marks responses whose request is not in the capture, and `"saslToken":true`
//!   SASL tokens without a header, which have no API.
//! - `values` has an array for each name or path of `--by`.
//! - `timeline` is there with `--interval`; see [`timeline::write_json`].
//! - `incomplete` is there if a limit was reached, and `failedConnections` if connections failed.
//! - The last row can be the sum of all others. It has `"others":true` instead of a key.

use std::io::{self, Write};

use super::columns::{Described, Member, VALUES};
use super::timeline;
use crate::analysis::{ArrangedTable, StatisticsReport, Table, ValueTable};
use crate::protocol::layout::Catalogue;
use crate::render::json_writer::JsonText;
use crate::support::budget::Incomplete;
use crate::support::escape;

/// Writes the tables and the timeline as one object and a line break.
///
/// # Errors
/// If `out` cannot be written to.
pub(crate) fn write_statistics(
    out: &mut dyn Write,
    report: &StatisticsReport,
    incomplete: &[Incomplete],
    catalogue: &Catalogue,
) -> io::Result<()> {
    let mut json = JsonText::new(out);
    json.open(b'{')?;
    if let Some(over_time) = &report.over_time {
        json.key("timeline")?;
        timeline::write_json(&mut json, over_time, catalogue)?;
    }
    let is_by_names = |arranged: &ArrangedTable| matches!(arranged.table, Table::Values(_));
    for arranged in report.tables.iter().filter(|arranged| !is_by_names(arranged)) {
        json.key(Described::of(&arranged.table, catalogue).key)?;
        write_rows(&mut json, arranged, catalogue)?;
    }
    if report.tables.iter().any(is_by_names) {
        json.key(VALUES)?;
        json.open(b'{')?;
        for arranged in &report.tables {
            let Table::Values(ValueTable { grouping, .. }) = &arranged.table else { continue };
            json.key(&grouping.name)?;
            write_rows(&mut json, arranged, catalogue)?;
        }
        json.close(b'}')?;
    }
    let whole = report.tables.iter().filter(|arranged| arranged.scope.is_some());
    let whole = Vec::from_iter(whole.map(|arranged| Described::of(&arranged.table, catalogue).key));
    if !whole.is_empty() {
        json.key("wholeCapture")?;
        serde_json::to_writer(json.value()?, &whole)?;
    }
    if report.is_lower_bound {
        json.key("isLowerBound")?;
        json.bool(true)?;
    }
    if !incomplete.is_empty() {
        json.key("incomplete")?;
        serde_json::to_writer(json.value()?, incomplete)?;
    }
    json.close(b'}')?;
    json.end_line()
}

fn write_rows(
    json: &mut JsonText<&mut dyn Write>,
    arranged: &ArrangedTable,
    catalogue: &Catalogue,
) -> io::Result<()> {
    json.open(b'[')?;
    for (place, row) in Described::of(&arranged.table, catalogue).rows.enumerate() {
        json.open(b'{')?;
        for Member { key, value } in row.members() {
            json.key(key)?;
            escape::write_json(json.value()?, value)?;
        }
        if arranged.for_errors.contains(&place) {
            json.key("isKeptForErrors")?;
            json.bool(true)?;
        }
        json.close(b'}')?;
    }
    json.close(b']')
}

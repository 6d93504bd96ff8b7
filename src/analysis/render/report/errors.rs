//! The error codes of each client, with their times.

use maud::{Markup, html};

use super::table::{moment, rows};
use crate::analysis::charts::ClientError;
use crate::analysis::events::error_text;
use crate::analysis::render::address_text;
use crate::analysis::render::findings::Timescale;
use crate::render::table::{Cell, Table};

/// The maximum number of rows.
const MAX_ROWS: usize = 1000;

/// A row for each client and error code. `errors` has the most frequent ones first.
pub fn section(errors: &[ClientError], clock: Timescale) -> Markup {
    if errors.is_empty() {
        return html! {};
    }
    let mut shown = Vec::from_iter(errors.iter().take(MAX_ROWS));
    shown.sort_by_cached_key(|error| (error.client_id.clone(), error.address));
    let mut table = Table::new(["client id", "address", "error", "code", "responses", "first", "last"]);
    table.extend(shown.iter().map(|ClientError { client_id, address, code, responses }| {
        let [first, last] = match responses.times {
            Some(times) => [times.start, times.end].map(|time| moment(time, clock)),
            None => [String::new(), String::new()].map(Cell::right),
        };
        [
            Cell::plain(client_id.clone()),
            Cell::plain(address_text(*address)),
            Cell::plain(error_text(*code)),
            Cell::right(code.to_string()),
            Cell::right(responses.count.to_string()),
            first,
            last,
        ]
    }));
    html! {
        p.prose { "A response with several error codes counts once for each code." }
        (rows("client-errors-heading", &table))
        @if errors.len() > MAX_ROWS { p.when { "Only the " (MAX_ROWS) " most frequent of " (errors.len()) " rows are shown." } }
    }
}

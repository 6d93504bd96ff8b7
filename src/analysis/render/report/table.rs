//! Tables that can be sorted by each column.

use maud::{Markup, html};

use super::Escaped;
use crate::analysis::render::findings::Timescale;
use crate::capture::Time;
use crate::render::table::{Cell, Table};
use crate::render::theme::Role;

/// A table with its heading, without empty columns.
pub fn with_heading(heading: &str, table: &Table) -> Markup {
    let id = format!("table-{}", heading.replace(|letter: char| !letter.is_alphanumeric(), "-"));
    html! { h3 id=(id) { (heading) } (rows(&id, table)) }
}

/// A table that opens on request.
pub fn details(id: &str, summary: &str, table: &Table) -> Markup {
    html! { details { summary id=(id) { (summary) } (rows(id, table)) } }
}

/// A cell with a time, which is sorted as one.
pub fn moment(time: Time, clock: Timescale) -> Cell {
    Cell::measured(clock.text(time), time.0.max(0).cast_unsigned())
}

/// Content that can be wider than the page. `id` is that of its heading.
pub fn scrolled(id: &str, content: Markup) -> Markup {
    html! { div.scroll tabindex="0" role="region" aria-labelledby=(id) { (content) } }
}

/// A table whose heading has this id.
pub fn rows(id: &str, table: &Table) -> Markup {
    let (columns, first) = (table.columns(), table.rows().first());
    let markup = html! {
        table class="sortable" aria-labelledby=(id) {
            thead { tr {
                @for column in &columns {
                    @let is_number = first.is_some_and(|row| row[*column].is_number());
                    th scope="col" class=[is_number.then_some("right")] { (table.titles()[*column]) }
                }
            } }
            tbody {
                @for row in table.rows() {
                    // The sum of all other rows stays at the end.
                    @let is_sum = row.first().is_some_and(|cell| cell.role() == Some(Role::Note));
                    tr class=[is_sum.then_some("others")] {
                        @for cell in columns.iter().map(|column| &row[*column]) {
                            td class=[cell.is_number().then_some("right")] data-value=[cell.value()] { (Escaped(cell.text())) }
                        }
                    }
                }
            }
        }
    };
    scrolled(id, markup)
}

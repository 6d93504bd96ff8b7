//! The list of messages.

use ratatui::Frame;
use ratatui::layout::{Margin, Rect};
use ratatui::style::Style;
use ratatui::text::{Line, Span};

use super::cut::draw_lines;
use super::palette::Palette;
use super::{begin, follow, mark};
use crate::cli::explore::list::Row;
use crate::cli::explore::state::{Explorer, Pane};
use kdissect::render::capture::clock::TimeForm;
use kdissect::render::fit::columns;
use kdissect::render::shortened;
use kdissect::render::theme::Role;

/// A column: its place in [`Row::cells`], heading, width, and the width of the screen from which on it is shown.
#[derive(Clone, Copy)]
struct Column {
    cell: usize,
    name: &'static str,
    width: usize,
    from: u16,
}

const fn column(cell: usize, name: &'static str, width: usize, from: u16) -> Column {
    Column { cell, name, width, from }
}

const COLUMNS: [Column; 9] = [
    column(0, "#", 1, 0),
    column(TIME, "time", 12, 0),
    column(CONNECTION, "conn", 4, 120),
    column(CLIENT, "client", 12, 0),
    column(3, "", 1, 0),
    column(4, "message", 22, 0),
    column(5, "corr. id", 10, 170),
    column(6, "size", 8, 140),
    column(LATENCY, "latency", 8, 100),
];
const TIME: usize = 1;
const CONNECTION: usize = 2;
const CLIENT: usize = 8;
const LATENCY: usize = 7;
/// From this width on, times have a date.
const DATES: u16 = 160;
/// The widths of a date with time, of a date with seconds, and of the time of day with and without fractions.
const ABSOLUTE: [usize; 4] = [27, 19, 15, 8];
/// The columns that are aligned to the left.
const TEXTS: [usize; 3] = [3, 4, CLIENT];

/// Draws the list.
pub fn draw(frame: &mut Frame<'_>, area: Rect, explorer: &mut Explorer, palette: Palette) {
    let (len, all) = explorer.list.len();
    let selected = explorer.list.selected;
    let (is_complete, notes, has_times, is_capture) = {
        let index = explorer.shared.lock();
        (index.is_complete, index.notes.len(), index.first_time.is_some(), index.has_connections)
    };
    let mut title = match explorer.list.is_filtered() {
        true => format!("message {} of {len}, filtered from {all}", (selected + 1).min(len)),
        false => format!("message {} of {all}", (selected + 1).min(all)),
    };
    let sorted = explorer.list.sort_key();
    match sorted {
        Some(_) if explorer.list.is_sorting() => title.push_str(", sorting…"),
        Some(key) => title.push_str(&format!(", {} first", key.top())),
        None => {}
    }
    if !is_complete {
        title.push_str(", reading…");
    } else if explorer.list.is_filtering() {
        title.push_str(", filtering…");
    }
    if !crate::cli::budget::get().incomplete().is_empty() {
        title.push_str(", INCOMPLETE (i)");
    }
    if notes > 0 {
        title.push_str(&format!(", {notes} note{} (i)", if notes == 1 { "" } else { "s" }));
    }
    let inside = begin(frame, area, Pane::List, title, explorer, palette);
    draw_filter(frame, area, &explorer.list.filter_text.options, palette);
    let visible = &mut explorer.visible[Pane::List as usize];
    // The first line has the headings.
    visible.height = visible.height.saturating_sub(1);
    follow(visible, selected, len);
    let (top, height) = (visible.top, visible.height);
    let width = frame.area().width;
    let mut columns = COLUMNS.to_vec();
    columns.retain(|column| {
        (width >= column.from || sorted.is_some_and(|key| key.name() == column.name))
            && (has_times || column.cell != TIME)
            && (is_capture || ![CONNECTION, CLIENT, LATENCY].contains(&column.cell))
    });
    if let Some(time) = columns.iter_mut().find(|column| column.cell == TIME)
        && explorer.list.time == TimeForm::Absolute
    {
        // A capture is seldom longer than a day, a log file often is.
        time.width = ABSOLUTE[match width {
            DATES.. => 0,
            _ if !is_capture => 1,
            100.. => 2,
            _ => 3,
        }];
    }
    columns[0].width = all.to_string().len();
    for names in columns.iter_mut().filter(|column| width >= 140 && matches!(column.cell, 4 | CLIENT)) {
        names.width += 6;
    }
    let rows = Vec::from_iter((top..len.min(top + height)).map(|place| explorer.list.row(place)));
    fit(&mut columns, &rows, inside.width.into());
    let headings = columns.iter().map(|column| padded(column, column.name)).collect::<Vec<_>>().join(" ");
    let mut lines = vec![Line::styled(headings, palette.style(Role::Doc))];
    lines.extend(rows.iter().map(|row| line(row, &columns, inside.width.into(), palette)));
    lines.extend(reasons(explorer).into_iter().map(|text| Line::styled(text, palette.style(Role::Note))));
    draw_lines(frame, inside, lines);
    if len > 0 {
        mark(frame, inside, 1 + selected - top, explorer.focus == Pane::List);
    }
}

/// Draws the filter on the lower border, where no status or prompt hides it.
fn draw_filter(frame: &mut Frame<'_>, area: Rect, options: &str, palette: Palette) {
    let Some(border) = area.inner(Margin::new(1, 0)).rows().next_back() else { return };
    if !options.is_empty() {
        let text = format!(" {} ", kdissect::support::escape::line(options));
        draw_lines(frame, border, vec![Span::styled(text, palette.style(Role::Heading)).into()]);
    }
}

/// Adjusts the columns to the visible rows. All rows get the same widths, so that they stay aligned.
fn fit(columns: &mut [Column], rows: &[Row], width: usize) {
    for column in columns.iter_mut().filter(|column| column.cell != TIME && !TEXTS.contains(&column.cell)) {
        column.width = rows.iter().map(|row| row.cells[column.cell].len()).fold(column.width, usize::max);
    }
    // The name of an error is never cut: the other names give way. The mark of a cut may follow it.
    let Some(error) = rows.iter().filter_map(|row| row.error.as_ref()).map(String::len).max() else { return };
    let mut excess = (used_width(columns) + error + 1).saturating_sub(width);
    for names in columns.iter_mut().rev().filter(|column| matches!(column.cell, 4 | CLIENT)) {
        let less = excess.min(names.width / 2);
        names.width -= less;
        excess -= less;
    }
}

fn used_width(columns: &[Column]) -> usize {
    columns.iter().map(|column| column.width + 1).sum()
}

fn line(row: &Row, columns: &[Column], width: usize, palette: Palette) -> Line<'static> {
    let mut spans = Vec::with_capacity(2 * columns.len() + 1);
    let used = used_width(columns);
    for column in columns {
        let mut cell = row.cells[column.cell].as_str();
        let [date, seconds, time_of_day, _] = ABSOLUTE;
        if column.cell == TIME && cell.len() == date {
            cell = match column.width {
                width if width == seconds => &cell[..seconds],
                width if width <= time_of_day => &cell["2026-12-01T".len()..][..width],
                _ => cell,
            };
        }
        let style = match column.cell {
            0..=2 => palette.style(Role::Location),
            4 if row.is_request => palette.style(Role::Heading),
            _ => Style::new(),
        };
        spans.extend([Span::styled(padded(column, cell), style), Span::raw(" ")]);
    }
    // The error moves to the front together with its place, or it would seem to be that of the first topic.
    let details = match &row.urgent_first {
        Some(moved) if used + kdissect::render::fit::columns(row.details.as_bytes()) > width => moved.clone(),
        _ => row.details.clone(),
    };
    let style = if row.is_bad { palette.style(Role::Diagnostic) } else { Style::new() };
    spans.push(Span::styled(details, style));
    Line::from(spans)
}

fn padded(column: &Column, text: &str) -> String {
    let width = column.width;
    if !TEXTS.contains(&column.cell) {
        return format!("{text:>width$}");
    }
    let text = shortened(text, width);
    format!("{text}{}", " ".repeat(width.saturating_sub(columns(text.as_bytes()))))
}

/// The lines that say why the list is empty; none if it is not.
pub fn reasons(explorer: &Explorer) -> Vec<String> {
    if explorer.list.len().0 > 0 || !explorer.list.is_filtered() {
        return Vec::new();
    }
    let reasons = explorer.list.reasons();
    let clauses = reasons.iter().flat_map(|reason| reason.split_inclusive("; "));
    clauses.map(|text| kdissect::support::escape::line(text).into_owned()).collect()
}

//! What is shown over the panes: the list of keys, and the notes about the inputs.

use ratatui::Frame;
use ratatui::layout::Constraint;
use ratatui::text::{Line, Span};
use ratatui::widgets::Clear;

use super::block;
use super::cut::{draw_hidden_lines, draw_lines};
use super::palette::Palette;
use crate::cli::explore::state::Explorer;
use kdissect::render::theme::Role;

/// The columns beside the text: a free one and a border on each side.
const MARGINS: u16 = 6;

const MOVING_KEYS: &str = "arrows, Page Up/Down, Home, End";
/// The keys and their effects.
const KEYS: [(&str, &str); 20] = [
    ("Tab, Shift-Tab", "next or previous pane"),
    (MOVING_KEYS, "move in the pane"),
    ("right, left", "unfold, fold; in the bytes: next, previous byte"),
    ("Enter", "from the list to the fields; fold or unfold"),
    ("*", "unfold everything below, or fold the children"),
    ("[ and ]", "previous and next message"),
    ("r", "from a request to its response, and back"),
    ("/", "search the list; in other panes: all names and values"),
    ("n, N", "next, previous match"),
    ("f", "filter: expression (latency > 1s), or options (--errors)"),
    ("=", "filter by the selected field and its value"),
    ("c, e", "only this connection, only errors; again: all"),
    ("s", "sort by latency, by size, by time, or not at all"),
    ("y", "copy the path of the field"),
    ("Y", "copy the bytes of the field as hex"),
    ("i", "notes about the input"),
    ("Esc", "stop a search; back to the list"),
    ("click, wheel", "select, fold, move; hold Shift to select text"),
    ("?", "this list"),
    ("q, Ctrl-C", "quit"),
];

/// Draws the list of keys.
pub fn help(frame: &mut Frame<'_>, palette: Palette) {
    let is_wide = frame.area().width >= 110;
    let width = if is_wide { 32 } else { 15 };
    let lines = KEYS.iter().map(|(keys, effect)| {
        // The other keys are known to everybody.
        let keys = if !is_wide && *keys == MOVING_KEYS { "arrows" } else { keys };
        Line::from(vec![
            Span::styled(format!("{keys:width$} "), palette.style(Role::Heading)),
            Span::raw(*effect),
        ])
    });
    draw(frame, "keys".to_owned(), lines.collect(), palette);
}

/// Draws the notes.
pub fn notes(frame: &mut Frame<'_>, explorer: &Explorer, palette: Palette) {
    let notes = explorer.shared.lock().all_notes();
    let width = usize::from(frame.area().width.saturating_sub(MARGINS).max(1));
    let mut lines: Vec<Line<'_>> = Vec::new();
    for note in &notes {
        let note = kdissect::support::escape::line(note);
        lines.extend(textwrap::wrap(&note, width).into_iter().map(|row| Line::raw(row.into_owned())));
    }
    if lines.is_empty() {
        lines.push(Line::raw("no notes"));
    }
    draw(frame, "notes".to_owned(), lines, palette);
}

fn draw(frame: &mut Frame<'_>, title: String, lines: Vec<Line<'_>>, palette: Palette) {
    let screen = frame.area();
    let height = u16::try_from(lines.len()).unwrap_or(u16::MAX).saturating_add(2);
    let width = screen.width.saturating_sub(MARGINS).saturating_add(2);
    let area = screen.centered(Constraint::Length(width), Constraint::Length(height));
    frame.render_widget(Clear, area);
    let block = block(title, area, true, palette);
    let inside = block.inner(area);
    frame.render_widget(block, area);
    draw_hidden_lines(frame, area, lines.len().saturating_sub(inside.height.into()));
    draw_lines(frame, inside, lines);
}

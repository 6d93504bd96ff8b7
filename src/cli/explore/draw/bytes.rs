//! The bytes around the selected field.

use std::ops::Range;

use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::style::{Modifier, Style};
use ratatui::text::{Line, Span};

use super::begin;
use super::cut::draw_lines;
use super::palette::Palette;
use crate::cli::explore::bytes::Space;
use crate::cli::explore::opened::Opened;
use crate::cli::explore::state::{Explorer, Pane};
use kdissect::render::message::emphasis::Emphasis;
use kdissect::render::message::region::Region;
use kdissect::render::theme::Role;

/// Draws the rows around the selected bytes.
pub fn draw(frame: &mut Frame<'_>, area: Rect, explorer: &mut Explorer, palette: Palette) {
    let range = explorer.opened.as_ref().map_or(0..0, Opened::selected_range);
    let selected = explorer.byte.unwrap_or(range.start);
    let title = match explorer.opened.as_ref().and_then(|opened| opened.space(selected).codec) {
        Some(codec) => format!("bytes decompressed with {codec}"),
        None => "bytes".to_owned(),
    };
    let inside = begin(frame, area, Pane::Bytes, title, explorer, palette);
    let Some(opened) = &explorer.opened else { return };
    let space = opened.space(selected);
    let digits = space.digits();
    // Each byte has three columns as hex and one as text.
    let room = usize::from(inside.width).saturating_sub(digits + 2);
    let columns = [16, 8, 4].into_iter().find(|columns| 4 * columns <= room).unwrap_or(1);
    explorer.columns = columns as u32;
    let rows = space.bytes.len().div_ceil(columns);
    let visible = &mut explorer.visible[Pane::Bytes as usize];
    let row_of = |offset: u32| (offset - space.start) as usize / columns;
    // As much of a field as fits is shown, from its beginning.
    if explorer.byte.is_none() && !range.is_empty() {
        super::follow(visible, row_of(range.end - 1), rows);
    }
    super::follow(visible, row_of(selected), rows);
    let painter = Painter { opened, space, range, byte: explorer.byte, digits, columns, palette };
    let shown = visible.top..rows.min(visible.top + visible.height);
    let lines: Vec<Line<'_>> = shown.map(|row| painter.row(row)).collect();
    draw_lines(frame, inside, lines);
}

struct Painter<'p> {
    opened: &'p Opened,
    space: Space<'p>,
    /// The bytes of the selected field.
    range: Range<u32>,
    /// The selected byte.
    byte: Option<u32>,
    digits: usize,
    columns: usize,
    palette: Palette,
}

impl Painter<'_> {
    fn row(&self, row: usize) -> Line<'static> {
        let start = row * self.columns;
        let bytes = &self.space.bytes[start..self.space.bytes.len().min(start + self.columns)];
        let offset = self.space.start + start as u32;
        let shown = self.space.origin + start as u64;
        let digits = self.digits;
        let mut spans = vec![Span::styled(format!("{shown:0digits$x}"), self.palette.style(Role::Location))];
        let (mut hex, mut text) = (Vec::new(), Vec::new());
        for (at, byte) in (offset..).zip(bytes) {
            let style = self.style(at);
            let is_secret = self.opened.is_secret(&(at..at + 1));
            // The space before a selected byte is selected if the byte before it is, too.
            let joined = at > offset && self.range.contains(&at) && self.range.contains(&(at - 1));
            let space = Span::styled(" ", if joined && self.byte.is_none() { style } else { Style::new() });
            hex.push(self.gap(at).unwrap_or(space));
            hex.push(Span::styled(if is_secret { "**".to_owned() } else { format!("{byte:02x}") }, style));
            let letter = match byte {
                _ if is_secret => '*',
                b' '..=b'~' => char::from(*byte),
                _ => '.',
            };
            text.push(Span::styled(letter.to_string(), style));
        }
        spans.extend(hex);
        let is_last = start + bytes.len() == self.space.bytes.len();
        let gap = if is_last { self.gap(offset + bytes.len() as u32) } else { None };
        spans.push(gap.unwrap_or(Span::raw(" ")));
        spans.push(Span::raw(" ".repeat(3 * (self.columns - bytes.len()) + 1)));
        spans.extend(text);
        Line::from(spans)
    }

    /// The mark for bytes that are missing before an offset.
    fn gap(&self, at: u32) -> Option<Span<'static>> {
        let emphasis = self.opened.marks().before(at)?;
        Some(Span::styled("^", self.palette.style(emphasis.of_bytes())))
    }

    fn style(&self, at: u32) -> Style {
        let run = self.opened.colors.partition_point(|(end, _)| *end <= at);
        let role = self.opened.colors.get(run).map_or(Role::Bytes(Region::Frame), |(_, role)| *role);
        let emphasis = self.opened.marks().at(at);
        let style = self.palette.style(emphasis.map_or(role, Emphasis::of_bytes));
        match self.byte {
            // Reversed, they would lose the color that marks them.
            None if self.range.contains(&at) && emphasis == Some(Emphasis::Wrong) => {
                style.add_modifier(Modifier::UNDERLINED)
            }
            Some(byte) if byte == at => style.add_modifier(Modifier::REVERSED),
            Some(_) if self.range.contains(&at) => style.add_modifier(Modifier::UNDERLINED),
            None if self.range.contains(&at) => style.add_modifier(Modifier::REVERSED),
            _ => style,
        }
    }
}

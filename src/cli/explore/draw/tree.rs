//! The fields of the selected message.

use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::{Line, Span};

use super::cut::draw_lines;
use super::palette::Palette;
use super::{begin, follow, mark};
use crate::cli::explore::opened::Opened;
use crate::cli::explore::state::{Explorer, Pane};
use kdissect::protocol::layout::Kind;
use kdissect::protocol::tree::Severity;
use kdissect::query::expression::Search;
use kdissect::render::View;
use kdissect::render::message::emphasis::Emphasis;
use kdissect::render::message::fold_label::{FoldLabel, FoldLabels, keys_around};
use kdissect::render::message::tree::parts::Line as TreeLine;
use kdissect::render::message::value_roles::{excerpt, value_spans};
use kdissect::render::theme::Role;

/// The fewest columns for a doc. With fewer, the mark of its cut would seem to belong to the value.
const LEAST_DOC: usize = 12;

/// Draws the lines of the object tree.
pub fn draw(frame: &mut Frame<'_>, area: Rect, explorer: &mut Explorer, palette: Palette) {
    let packet = explorer.opened.as_ref().and_then(|opened| explorer.list.packet(opened.index));
    let mut title = packet.map_or_else(|| "fields".to_owned(), |packet| format!("fields, {packet}"));
    // The topic of a field can be hundreds of lines above it.
    if let Some(opened) = &explorer.opened
        && let Some(node) = opened.node()
        && let keys @ [_, ..] = &keys_around(explorer.opener.view(opened), node)[..]
    {
        title += &format!(", in {}", keys.join(" "));
    }
    let inside = begin(frame, area, Pane::Tree, title, explorer, palette);
    if let Some((_, reason)) = &explorer.unreadable {
        let text = format!("cannot read the message: {}", kdissect::support::escape::line(reason));
        draw_lines(frame, inside, vec![Line::styled(text, palette.style(Role::Diagnostic))]);
    }
    let Some(opened) = &explorer.opened else { return };
    let visible = &mut explorer.visible[Pane::Tree as usize];
    follow(visible, opened.selected, opened.nodes.len());
    let shown = visible.top..opened.nodes.len().min(visible.top + visible.height);
    let lines = explorer.opener.lines(opened, shown);
    let search = explorer.grep.clone().or_else(|| explorer.list.search());
    let view = explorer.opener.view(opened);
    let labels = FoldLabels::new(view);
    let lines: Vec<Line<'_>> = lines
        .into_iter()
        .map(|shown| {
            let label = match opened.fold_of(shown.node) {
                Some(true) => labels.of(shown.node),
                // The lines below it show its errors.
                Some(false) => labels.without_errors(shown.node),
                None => FoldLabel::default(),
            };
            line(shown, label, opened, view, search.as_ref(), inside.width.into(), palette)
        })
        .collect();
    draw_lines(frame, inside, lines);
    if !opened.nodes.is_empty() {
        mark(frame, inside, opened.selected - visible.top, explorer.focus == Pane::Tree);
    }
}

fn line(
    line: TreeLine,
    label: FoldLabel,
    opened: &Opened,
    view: View<'_>,
    search: Option<&Search>,
    width: usize,
    palette: Palette,
) -> Line<'static> {
    let node = line.node;
    let fold = match opened.fold_of(node) {
        Some(true) => "▸ ",
        Some(false) => "▾ ",
        None => "  ",
    };
    let mut spans = vec![Span::raw(format!("{:indent$}{fold}", "", indent = 2 * line.depth))];
    match opened.owned.tree.nodes[node].kind() {
        Kind::Diagnostic => {
            let severity = opened.owned.tree.diagnostic(node).map(|diagnostic| diagnostic.severity());
            let role = if severity == Some(Severity::Malformed) { Role::Diagnostic } else { Role::Note };
            spans.push(Span::styled(line.name, palette.style(role)));
            return Line::from(spans);
        }
        Kind::Folded => {
            let number = opened.owned.tree.fold(node).map_or(0, |fold| fold.siblings);
            let text = format!("… {number} more, not in memory {}", line.location);
            spans.push(Span::styled(text, palette.style(Role::Doc)));
            return Line::from(spans);
        }
        _ => {}
    }
    let role = view.marks.of_node(view.tree, node).map_or(Role::Region(line.region), Emphasis::of_value);
    spans.push(Span::styled(line.indexed_name(), palette.style(role)));
    let mut value = Vec::new();
    if !line.value.is_empty() {
        value.push(Span::raw(" = "));
    }
    let used = |spans: &[Span<'_>]| spans.iter().map(Span::width).sum::<usize>();
    let mut parts = value_spans(view, node, &line.value, search);
    // A match beyond the right edge takes the place of the value.
    if let Some(first) = parts.iter().position(|part| part.role == Some(Role::Match))
        && let needed =
            parts[..=first].iter().map(|part| Span::raw(part.text.as_str()).width()).sum::<usize>()
        && used(&spans) + used(&value) + needed >= width
        && let Some(found) = search.and_then(|search| search.in_node(view.tree, view.data(), node))
    {
        parts = excerpt(&found.without_start()).into();
    }
    let has_key = !label.key.is_empty();
    if has_key {
        value.push(Span::styled(label.key, palette.style(Role::Value)));
    } else {
        for part in parts {
            value.push(Span::styled(part.text, part.role.map_or(Style::new(), |role| palette.style(role))));
        }
    }
    if !label.errors.is_empty() {
        let errors = Span::styled(format!(" {}", label.errors), palette.style(Role::Diagnostic));
        // A long key must not push the errors out of view.
        let fits = used(&spans) + used(&value) + errors.width() <= width;
        value.insert(if fits { value.len() } else { 0 }, errors);
    }
    // The type gives way to the value. The details have both.
    let type_name = if has_key { String::new() } else { line.title_with(String::new()) };
    let type_name = Span::styled(type_name, palette.style(Role::Doc));
    if line.value.is_empty() || used(&spans) + type_name.width() + used(&value) <= width {
        spans.push(type_name);
    }
    spans.extend(value);
    if !line.summary.is_empty() && used(&spans) + LEAST_DOC <= width {
        spans.push(Span::styled(format!("  {}", line.summary), palette.style(Role::Doc)));
    }
    Line::from(spans)
}

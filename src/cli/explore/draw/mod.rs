//! Draws the state. The only changes are to the visible part of each pane, which depends on its size.

mod bytes;
mod cut;
mod details;
mod list;
mod overlay;
pub mod palette;
mod tree;

use ratatui::Frame;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::style::{Modifier, Style};
use ratatui::text::Line;
use ratatui::widgets::{Block, Paragraph};

use self::cut::{MARK, cut, draw_lines};
use self::palette::Palette;
use super::prompt::Purpose;
use super::state::{Explorer, Mode, Pane, Visible};
use kdissect::render::theme::Role;

/// From this width on, bytes and details are beside the tree.
const WIDE: u16 = 120;
/// From this width on, rows of 16 bytes leave enough room for the values in the tree.
const VERY_WIDE: u16 = 160;
/// The width of a row of 16 bytes, with borders.
const BYTES: u16 = 72;
/// The width of a row of 8 bytes, with borders.
const FEW_BYTES: u16 = 40;
/// The footer, and what a narrow screen keeps of it.
const KEYS: &str = "Tab pane  / search  f filter  = by field  e errors  s sort  ? help  q quit";
const FEW_KEYS: &str = "Tab pane  / search  ? help  q quit";

/// Draws the whole screen.
pub fn draw(frame: &mut Frame<'_>, explorer: &mut Explorer, palette: Palette) {
    let lines = explorer.list.len().0 + self::list::reasons(explorer).len();
    let [list, tree, bytes, details, footer] = areas(frame.area(), lines);
    self::list::draw(frame, list, explorer, palette);
    self::tree::draw(frame, tree, explorer, palette);
    self::bytes::draw(frame, bytes, explorer, palette);
    self::details::draw(frame, details, explorer, palette);
    draw_footer(frame, footer, explorer, palette);
    match explorer.mode {
        Mode::Help => overlay::help(frame, palette),
        Mode::Notes => overlay::notes(frame, explorer, palette),
        _ => {}
    }
}

/// The areas of the panes and the footer.
fn areas(screen: Rect, messages: usize) -> [Rect; 5] {
    // The heading and the borders are lines of the list too.
    let wanted = u16::try_from(messages + 3).unwrap_or(u16::MAX);
    let list = wanted.min(screen.height * 35 / 100).max(4);
    let [list, fields, footer] =
        Layout::vertical([Constraint::Length(list), Constraint::Min(0), Constraint::Length(1)]).areas(screen);
    if screen.width >= WIDE {
        let right = if screen.width >= VERY_WIDE { BYTES } else { screen.width / 3 };
        let [tree, right] = Layout::horizontal([Constraint::Min(0), Constraint::Length(right)]).areas(fields);
        let [details, bytes] =
            Layout::vertical([Constraint::Percentage(50), Constraint::Min(0)]).areas(right);
        return [list, tree, bytes, details, footer];
    }
    let [tree, below] = Layout::vertical([Constraint::Percentage(55), Constraint::Min(0)]).areas(fields);
    let [bytes, details] =
        Layout::horizontal([Constraint::Length(FEW_BYTES), Constraint::Min(0)]).areas(below);
    [list, tree, bytes, details, footer]
}

/// The border of a pane, which shows whether it has the focus.
fn block(title: String, area: Rect, has_focus: bool, palette: Palette) -> Block<'static> {
    let border = if has_focus { Style::new() } else { palette.style(Role::Branch) };
    let title_style = if has_focus { Style::new().add_modifier(Modifier::BOLD) } else { border };
    let title = cut(Line::styled(format!(" {title} "), title_style), area.width.saturating_sub(2).into());
    Block::bordered().border_style(border).title(title)
}

/// Draws the border of a pane, and sets the height of its visible part. Returns the area inside.
fn begin(
    frame: &mut Frame<'_>,
    area: Rect,
    pane: Pane,
    title: String,
    explorer: &mut Explorer,
    palette: Palette,
) -> Rect {
    let block = block(title, area, explorer.focus == pane, palette);
    let inside = block.inner(area);
    frame.render_widget(block, area);
    explorer.visible[pane as usize].height = inside.height.into();
    explorer.visible[pane as usize].area = inside;
    inside
}

/// Moves the visible part so that it has the selected line, and no room after the last of `len` lines.
fn follow(visible: &mut Visible, selected: usize, len: usize) {
    let height = visible.height.max(1);
    let top = visible.top.min(selected).max((selected + 1).saturating_sub(height));
    visible.top = top.min(len.saturating_sub(height));
}

/// Marks a selected line.
fn mark(frame: &mut Frame<'_>, area: Rect, line: usize, has_focus: bool) {
    let row = Rect { y: area.y + line as u16, height: 1, ..area }.intersection(area);
    let style = Style::new().add_modifier(if has_focus { Modifier::REVERSED } else { Modifier::UNDERLINED });
    frame.buffer_mut().set_style(row, style);
}

fn draw_footer(frame: &mut Frame<'_>, area: Rect, explorer: &Explorer, palette: Palette) {
    if let Mode::Prompt(prompt) = &explorer.mode {
        let label = match prompt.purpose {
            Purpose::Search => "/",
            Purpose::Filter => "filter: ",
        };
        let shown = |text: &str| Line::from(format!("{label}{}", kdissect::support::escape::line(text)));
        let line = shown(&prompt.text);
        // A long text scrolls, so that the cursor is visible.
        let width = shown(&prompt.text[..prompt.cursor]).width() as u16;
        let room = area.width.saturating_sub(1);
        frame.render_widget(Paragraph::new(line).scroll((0, width.saturating_sub(room))), area);
        if width > room {
            draw_lines(frame, area, vec![Line::raw(MARK)]);
        }
        frame.set_cursor_position((area.x + width.min(room), area.y));
        return;
    }
    let searched = explorer
        .search
        .as_ref()
        .map(|search| format!("searching, {} messages left (Esc stops)", search.left()));
    let line = match searched {
        Some(text) => Line::styled(text, palette.style(Role::Heading)),
        None if !explorer.status.is_empty() => {
            let status = kdissect::support::escape::line(&explorer.status).into_owned();
            Line::styled(status, palette.style(Role::Heading))
        }
        None if usize::from(area.width) < KEYS.len() => Line::styled(FEW_KEYS, palette.style(Role::Doc)),
        None => Line::styled(KEYS, palette.style(Role::Doc)),
    };
    draw_lines(frame, area, vec![line]);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_selected_line_is_visible() {
        let top = |top, selected, len| {
            let mut visible = Visible { top, height: 10, ..Visible::default() };
            follow(&mut visible, selected, len);
            visible.top
        };
        assert_eq!(top(0, 5, 100), 0);
        assert_eq!(top(0, 10, 100), 1);
        assert_eq!(top(50, 20, 100), 20);
        assert_eq!(top(95, 99, 100), 90);
        // The list has become shorter.
        assert_eq!(top(50, 0, 1), 0);
        assert_eq!(top(5, 0, 0), 0);
    }
}

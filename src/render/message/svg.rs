//! A message as a picture in SVG: its bytes on the colors of their regions, and its object tree. The bytes
//! alone are a figure with the names of their fields. The text can be selected, and nothing is loaded from elsewhere.

mod figure;
mod label;

use std::io::{self, Write};
use std::ops::Range;

use maud::{Markup, PreEscaped, html};

pub(crate) use figure::{Blank, draw_rows, draw_within, values};

use super::byte_layout::draw_byte_layout;
use super::field_table;
use super::html::class;
use super::html::escape::Escaped;
use super::page::title;
use super::region::Region;
use super::tree::{annotated, draw_tree};
use crate::render::fit::columns;
use crate::render::theme::{Role, Sink, Text};
use crate::render::{MessageView, Options, Theme, View};
use crate::support::budget::{self, Budget};

/// Colors for light and for dark backgrounds, as on the HTML pages. They stand in each rule, as some programs that
/// read SVG know no variables.
const STYLE: &str = include_str!("svg.css");
/// Wrong and changed bytes are white on a full color, on either background.
const MARKS_STYLE: &str = ".mark.wrong { fill: #d70000; fill-opacity: 1 }\n\
                           .mark.changed { fill: #007a33; fill-opacity: 1 }\n\
                           .marked { fill: #ffffff; font-weight: bold }\n";
/// The width of the text in columns.
const COLUMNS: usize = 112;
/// The maximum number of lines with the default budget. No browser shows a picture of millions of them.
const MOST_LINES: usize = 5000;
/// The width of a letter and the height of a line, for a font of 13 pixels.
const LETTER: f64 = 7.8;
const LINE: usize = 19;
const MARGIN: usize = 20;
/// The baseline of the title.
const TITLE_Y: usize = MARGIN + 16;

/// The style of a page with [rows of a figure](draw_rows).
pub(crate) fn style_of_rows() -> String {
    [STYLE, figure::STYLE, MARKS_STYLE].concat()
}

/// What a picture has below its title.
struct Drawing {
    parts: Vec<Markup>,
    width: usize,
    height: usize,
    /// The number of lines that exceeded the limit.
    left_out: usize,
}

/// Writes a message in a view.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_picture(
    out: &mut dyn Write,
    view: View<'_>,
    options: &Options,
    shown: MessageView,
    budget: &Budget,
) -> io::Result<()> {
    let most = most_lines(budget);
    let is_figure = shown == MessageView::Bytes;
    let drawing = if is_figure { figure::draw(view, most) } else { draw_text(view, options, shown, most)? };
    let figure_style = if is_figure { figure::STYLE } else { "" };
    let marks_style = if view.marks.is_empty() { "" } else { MARKS_STYLE };
    write_drawing(out, &title(view), &[figure_style, marks_style].concat(), drawing, budget)
}

/// Writes the lines that `draw` passes to its sink, in a picture that is as wide as they are.
pub(super) fn write_lines(
    out: &mut dyn Write,
    title: &str,
    budget: &Budget,
    draw: impl FnOnce(Sink<'_>) -> io::Result<()>,
) -> io::Result<()> {
    let mut lines = Lines { most: most_lines(budget), ..Lines::default() };
    draw(&mut |text| lines.add(text))?;
    let left_out = lines.count.saturating_sub(lines.most);
    let mut text = lines.text;
    if left_out > 0 {
        writeln!(text, "... {left_out} more lines (--format text shows all)")?;
    }
    let mut picture = Picture { parts: Vec::new(), y: TITLE_Y + 2 * LINE, seen: [false; 7] };
    text.rows().for_each(|row| picture.line(&text, row));
    // The letters of the title are larger by up to a third.
    let widest =
        text.rows().map(|row| columns(&text[row])).fold(columns(title.as_bytes()) * 4 / 3, usize::max);
    write_drawing(out, title, MARKS_STYLE, picture.finish(widest, left_out), budget)
}

fn most_lines(budget: &Budget) -> usize {
    budget.bytes() / (budget::DEFAULT / MOST_LINES)
}

/// Writes the document. `style` has the rules that only some pictures need.
fn write_drawing(
    out: &mut dyn Write,
    title: &str,
    style: &str,
    drawing: Drawing,
    budget: &Budget,
) -> io::Result<()> {
    let Drawing { parts, width, height, left_out } = drawing;
    if left_out > 0 {
        budget.report("the picture omits some lines");
    }
    let svg = html! {
        svg xmlns="http://www.w3.org/2000/svg" width=(width) height=(height)
            viewBox={ "0 0 " (width) " " (height) } xml:space="preserve"
            style="max-width: 100%; height: auto" {
            "\n" title { (Escaped(title)) } "\n"
            style { "\n" (PreEscaped(STYLE)) (PreEscaped(style)) } "\n"
            rect.ground width="100%" height="100%" {} "\n"
            text.title x=(MARGIN) y=(TITLE_Y) { (Escaped(title)) } "\n"
            @for part in &parts { (part) "\n" }
        }
    };
    // The templates have no syntax for empty elements of XML.
    writeln!(out, "{}", svg.0.replace("></rect>", "/>"))
}

/// Draws the text of a message, with at most `most` lines each of its bytes and of its tree.
fn draw_text(view: View<'_>, options: &Options, shown: MessageView, most: usize) -> io::Result<Drawing> {
    let options = Options { width: COLUMNS, fit: true, by_section: false, ..*options };
    let theme = Theme::for_pictures();
    let [mut bytes, mut tree] = [(); 2].map(|()| Lines { most, ..Lines::default() });
    let legend_y = TITLE_Y + 2 * LINE;
    let mut picture = Picture { parts: Vec::new(), y: legend_y, seen: [false; 7] };
    if shown == MessageView::Page {
        draw_byte_layout(&mut |text| bytes.add(text), view, &options, &theme)?;
        picture.y += LINE + LINE / 2;
        bytes.text.rows().skip(1).for_each(|row| picture.line(&bytes.text, row));
        picture.y += LINE;
    }
    if shown == MessageView::Annotated {
        annotated::draw(&mut |text| tree.add(text), view, &options, &theme, None)?;
    } else if shown == MessageView::Table {
        field_table::draw(&mut |text| tree.add(text), view, &options, &theme, None)?;
    } else {
        draw_tree(&mut |text| tree.add(text), view, &options, &theme)?;
    }
    let left_out = bytes.count.saturating_sub(most) + tree.count.saturating_sub(most);
    if left_out > 0 {
        writeln!(tree.text, "... {left_out} more lines (--format html shows all)")?;
    }
    tree.text.rows().for_each(|row| picture.line(&tree.text, row));
    picture.parts.splice(0..0, legend(legend_y, picture.seen));
    Ok(picture.finish(COLUMNS, left_out))
}

/// Lines of which only the first are kept.
#[derive(Default)]
struct Lines {
    text: Text,
    count: usize,
    most: usize,
}

impl Lines {
    fn add(&mut self, text: &Text) -> io::Result<()> {
        for row in text.rows() {
            self.count += 1;
            if self.count <= self.most {
                self.text.copy(text, row);
                writeln!(self.text)?;
            }
        }
        Ok(())
    }
}

/// The names of the regions that the bytes have.
fn legend(y: usize, seen: [bool; 7]) -> Vec<Markup> {
    let (mut parts, mut column) = (Vec::new(), 0);
    for region in Region::ALL.into_iter().filter(|region| seen[*region as usize]) {
        parts.push(mark(class(region), column as f64, region.name().len() + 2, y));
        parts.push(html! { text x=(place((column + 1) as f64)) y=(y) { (region.name()) } });
        column += region.name().len() + 4;
    }
    parts
}

/// The place of a column.
fn place(column: f64) -> String {
    format!("{:.1}", MARGIN as f64 + column * LETTER)
}

/// The width of a number of columns.
fn length(columns: usize) -> String {
    format!("{:.1}", columns as f64 * LETTER)
}

/// The color behind text.
fn mark(class: &str, column: f64, columns: usize, y: usize) -> Markup {
    html! { rect.mark.(class) x=(place(column)) y=(y - 14) width=(length(columns)) height=(LINE) {} }
}

fn class_of(role: Role) -> &'static str {
    match role {
        Role::Region(region) | Role::Bytes(region) | Role::AlternateBytes(region) => class(region),
        Role::Branch | Role::Location | Role::Misread => "dim",
        Role::WrongBytes => "wrong",
        Role::ChangedBytes => "changed",
        Role::Doc => "doc",
        Role::Heading | Role::Value | Role::Match => "head",
        Role::Diagnostic | Role::Removed => "error",
        Role::Note | Role::Added => "note",
    }
}

struct Picture {
    parts: Vec<Markup>,
    /// The line on which the next text stands.
    y: usize,
    /// The regions of the bytes.
    seen: [bool; 7],
}

impl Picture {
    fn finish(self, columns: usize, left_out: usize) -> Drawing {
        let width = 2 * MARGIN + (columns as f64 * LETTER).ceil() as usize;
        Drawing { parts: self.parts, width, height: self.y - LINE + MARGIN, left_out }
    }

    /// Draws a line. In the byte layout, regions are shown by the color behind the text, and by that of the text
    /// elsewhere.
    fn line(&mut self, text: &Text, row: Range<usize>) {
        let (mut spans, mut column) = (Vec::new(), 0);
        for (mut role, run) in text.runs(row) {
            let mut is_marked = false;
            if let Some(behind @ (Role::Bytes(_) | Role::WrongBytes | Role::ChangedBytes)) = role {
                if let Role::Bytes(region) = behind {
                    self.seen[region as usize] = true;
                }
                // Before each byte in hex is a space, half of which belongs to it.
                let is_hex = run.starts_with(b" ") && run.len().is_multiple_of(3) && column < 3 * 16 + 5;
                self.parts.push(mark(
                    class_of(behind),
                    column as f64 + if is_hex { 0.5 } else { 0.0 },
                    run.len(),
                    self.y,
                ));
                role = None;
                is_marked = !matches!(behind, Role::Bytes(_));
            }
            let (shown, indent) = (run.trim_ascii(), run.len() - run.trim_ascii_start().len());
            if !shown.is_empty() {
                // Fonts have letters of different widths.
                let width = Some(columns(shown)).filter(|width| *width > 1);
                spans.push(html! {
                    tspan x=(place((column + indent) as f64)) textLength=[width.map(length)]
                        lengthAdjust=[width.map(|_| "spacingAndGlyphs")] class=[if is_marked { Some("marked") } else { role.map(class_of) }] {
                        (Escaped(&String::from_utf8_lossy(shown)))
                    }
                });
            }
            column += columns(run);
        }
        if !spans.is_empty() {
            self.parts.push(html! { text y=(self.y) { @for span in &spans { (span) } } });
        }
        self.y += LINE;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::render::theme::tests::contrast;

    /// The colors of the classes in a part of the style sheet.
    fn colors(style: &str) -> Vec<(&str, [u8; 3])> {
        let rules = style.lines().filter_map(|line| line.trim().split_once(" {"));
        let colored =
            rules.filter_map(|(class, rule)| Some((class, rule.split_once("fill: #")?.1.get(..6)?)));
        colored
            .map(|(class, hex)| {
                (class, [0, 2, 4].map(|at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap()))
            })
            .collect()
    }

    #[test]
    fn all_text_is_legible_on_light_and_dark() {
        let (light, dark) = STYLE.split_once("@media").unwrap();
        for style in [light, dark] {
            let colors = colors(style);
            assert_eq!(colors.len(), 11, "{colors:?}");
            let color = |class: &str| colors.iter().find(|(found, _)| *found == class).unwrap().1;
            let ground = color(".ground");
            for (class, color) in colors.iter().filter(|(class, _)| *class != ".ground") {
                assert!(contrast(*color, ground) >= 4.5, "{class}");
                // Behind bytes, a fifth of the color is mixed with the ground.
                let mixed =
                    [0, 1, 2].map(|at| ((4 * u16::from(ground[at]) + u16::from(color[at])) / 5) as u8);
                assert!(contrast(colors[0].1, mixed) >= 4.5, "text on {class}");
            }
        }
    }
}

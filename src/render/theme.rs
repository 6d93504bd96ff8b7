//! Colors: the style of each role of text. Without colors the same code writes plain text.

use std::io::{self, Write};

use owo_colors::{Style, XtermColors};

use super::fit;
use super::message::region::Region;
use crate::support::escape;

pub(crate) use spans::Canvas;
pub use spans::Text;

mod spans;
#[cfg(test)]
pub(super) mod tests;

/// The role of a piece of text.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Role {
    /// Bytes and field names of a region.
    Region(Region),
    /// The lines of the tree.
    Branch,
    /// Offsets and lengths.
    Location,
    /// Docs.
    Doc,
    /// Headings and title lines.
    Heading,
    /// Malformed data.
    Diagnostic,
    /// Notes.
    Note,
    /// Fields that only the first of two messages has.
    Removed,
    /// Fields that only the second of two messages has.
    Added,
}

/// The background of a terminal.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum Background {
    /// Not known, as in a pipe.
    #[default]
    Unknown,
    /// Dark.
    Dark,
    /// Light.
    Light,
}

/// The look of a role: whether it is bold, the color of the text, and the color behind it. Without a color, the terminal's
/// own is used.
///
/// Colors are numbers of the 256-color palette from 16 on. Those below are different in each terminal, and on
/// some backgrounds none of them is legible.
#[derive(Clone, Copy, Debug)]
pub struct Look(pub bool, pub Option<u8>, pub Option<u8>);

const PLAIN: Look = Look(false, None, None);
const BOLD: Look = Look(true, None, None);

/// A color for text on a known background.
const fn text(color: u8) -> Look {
    Look(false, Some(color), None)
}

/// A color behind black text, which is legible on every background.
const fn behind(color: u8) -> Look {
    Look(false, Some(16), Some(color))
}

/// The looks in the order of [`index`]: seven regions, then the other roles.
type Looks = [Look; 15];

const DARK: Looks = [
    text(250),
    text(219),
    text(75),
    text(114),
    text(191),
    text(80),
    text(222),
    text(247),
    text(247),
    PLAIN,
    BOLD,
    Look(true, Some(210), None),
    Look(true, Some(221), None),
    text(210),
    text(114),
];
const LIGHT: Looks = [
    text(239),
    text(90),
    text(26),
    text(23),
    text(22),
    text(24),
    text(94),
    text(241),
    text(241),
    PLAIN,
    BOLD,
    Look(true, Some(124), None),
    Look(true, Some(94), None),
    text(124),
    text(22),
];
const UNKNOWN: Looks = [
    behind(251),
    behind(219),
    behind(117),
    behind(114),
    behind(191),
    behind(80),
    behind(222),
    PLAIN,
    PLAIN,
    PLAIN,
    BOLD,
    Look(true, Some(231), Some(124)),
    BOLD,
    Look(false, Some(231), Some(124)),
    Look(false, Some(231), Some(22)),
];

impl From<Look> for Style {
    fn from(Look(bold, text, behind): Look) -> Style {
        let style = if bold { Style::new().bold() } else { Style::new() };
        let style = text.map_or(style, |color| style.color(XtermColors::from(color)));
        behind.map_or(style, |color| style.on_color(XtermColors::from(color)))
    }
}

/// Receives whole lines from a renderer, a few at a time.
pub(crate) type Sink<'s> = &'s mut dyn FnMut(&Text) -> io::Result<()>;

/// The styles of all roles, and the width of the terminal that they are for.
#[derive(Clone)]
pub struct Theme {
    /// Each look with the prefix and suffix of its style, which are formatted once. Empty without colors.
    styles: Vec<(Look, [String; 2])>,
    width: Option<usize>,
}

impl Theme {
    /// A theme without colors.
    pub const fn plain() -> Theme {
        Theme { styles: Vec::new(), width: None }
    }

    /// Colors that are legible on every background.
    pub fn colored() -> Theme {
        Theme::on(Background::Unknown)
    }

    /// Colors that are legible on a background.
    pub fn on(background: Background) -> Theme {
        let looks = match background {
            Background::Unknown => UNKNOWN,
            Background::Dark => DARK,
            Background::Light => LIGHT,
        };
        let codes =
            |style: Style| [style.prefix_formatter().to_string(), style.suffix_formatter().to_string()];
        Theme { styles: looks.map(|look| (look, codes(look.into()))).into(), width: None }
    }

    /// Sets the number of columns after which lines are broken.
    pub fn fitted(self, width: Option<usize>) -> Theme {
        Theme { width, ..self }
    }

    /// The number of columns of the terminal; `None` for a pipe or a file.
    pub fn width(&self) -> Option<usize> {
        self.width
    }

    /// Whether the theme has colors.
    #[inline]
    pub(crate) fn is_colored(&self) -> bool {
        !self.styles.is_empty()
    }

    /// The look of a role, for screens that another library draws. `None` without colors.
    pub fn look(&self, role: Role) -> Option<Look> {
        self.styles.get(index(role)).map(|(look, _)| *look)
    }

    /// Begins text of a role.
    #[inline]
    pub fn begin(&self, out: &mut impl Canvas, role: Role) {
        if self.is_colored() {
            out.open(role, &self.styles[index(role)].1[0]);
        }
    }

    /// Ends text of a role.
    #[inline]
    pub fn end(&self, out: &mut impl Canvas, role: Role) {
        if self.is_colored() {
            out.close(&self.styles[index(role)].1[1]);
        }
    }

    /// Writes text of a role. Control characters are escaped.
    pub(crate) fn paint(&self, out: &mut impl Canvas, role: Role, text: &str) {
        self.begin(out, role);
        out.bytes().extend_from_slice(escape::line(text).as_bytes());
        self.end(out, role);
    }

    /// Writes whole lines, fitted and styled.
    ///
    /// # Errors
    /// If `out` cannot be written to.
    pub fn write(&self, out: &mut dyn Write, text: &Text) -> io::Result<()> {
        if self.changes_text() { out.write_all(&self.render(text)) } else { out.write_all(text) }
    }

    /// Appends the lines that `write` makes, fitted and styled. Plain text is not copied.
    #[inline]
    pub fn append(&self, out: &mut Vec<u8>, write: impl FnOnce(&mut Text)) {
        let (mut text, begin) = (Text::new(), out.len());
        std::mem::swap(&mut *text, out);
        write(&mut text);
        if self.changes_text() {
            let styled = self.render(&text.split_off(begin));
            text.extend_from_slice(&styled);
        }
        std::mem::swap(&mut *text, out);
    }

    /// Returns whole lines, fitted and styled.
    pub fn render(&self, text: &Text) -> Vec<u8> {
        let fitted = self.width.map(|width| fit::lines(text, width));
        let text = fitted.as_ref().unwrap_or(text);
        let mut out = Vec::with_capacity(2 * text.len());
        for (role, run) in text.runs(0..text.len()) {
            role.into_iter().for_each(|role| self.begin(&mut out, role));
            out.extend_from_slice(run);
            role.into_iter().for_each(|role| self.end(&mut out, role));
        }
        out
    }

    #[inline]
    fn changes_text(&self) -> bool {
        self.is_colored() || self.width.is_some()
    }
}

fn index(role: Role) -> usize {
    match role {
        Role::Region(region) => region as usize,
        Role::Branch => 7,
        Role::Location => 8,
        Role::Doc => 9,
        Role::Heading => 10,
        Role::Diagnostic => 11,
        Role::Note => 12,
        Role::Removed => 13,
        Role::Added => 14,
    }
}

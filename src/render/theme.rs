//! Colors: the style of each role of text. Without colors the same code writes plain text.

use std::io::{self, Write};

use owo_colors::Style;

use super::message::region::Region;
use super::message::value_roles::split_value;
use super::{View, fit};
use crate::query::expression::Search;
use crate::support::escape;
use crate::support::value_text::ValueText;

pub use looks::Look;
pub(crate) use spans::Canvas;
use spans::Code;
pub use spans::{Span, Text};

mod looks;
mod spans;
#[cfg(test)]
pub(super) mod tests;

/// The role of a piece of text.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Role {
    /// Field names of a region, and bytes beside them.
    Region(Region),
    /// Bytes of a region in the byte layout.
    Bytes(Region),
    /// Bytes of every second field of a region, in another shade.
    AlternateBytes(Region),
    /// Values of fields.
    Value,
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
    /// The text that was searched for.
    Match,
    /// Bytes with a mistake.
    WrongBytes,
    /// Bytes that a repair has changed.
    ChangedBytes,
    /// Bytes and fields that were read from the wrong place.
    Misread,
}

impl Role {
    /// The number of roles.
    pub const COUNT: usize = 34;

    /// All roles, in the order of [`Role::index`].
    pub fn all() -> impl Iterator<Item = Role> {
        use Role::{Added, Branch, Diagnostic, Doc, Heading, Location, Match, Note, Removed, Value};
        let others = [Value, Branch, Location, Doc, Heading, Diagnostic, Note, Removed, Added, Match];
        let of_regions = [Role::Region, Role::Bytes, Role::AlternateBytes].map(|role| Region::ALL.map(role));
        of_regions.into_iter().flatten().chain(others).chain([
            Role::WrongBytes,
            Role::ChangedBytes,
            Role::Misread,
        ])
    }

    /// Its place among all roles.
    #[inline]
    pub fn index(self) -> usize {
        match self {
            Role::Region(region) => region as usize,
            Role::Bytes(region) => 7 + region as usize,
            Role::AlternateBytes(region) => 14 + region as usize,
            Role::Value => 21,
            Role::Branch => 22,
            Role::Location => 23,
            Role::Doc => 24,
            Role::Heading => 25,
            Role::Diagnostic => 26,
            Role::Note => 27,
            Role::Removed => 28,
            Role::Added => 29,
            Role::Match => 30,
            Role::WrongBytes => 31,
            Role::ChangedBytes => 32,
            Role::Misread => 33,
        }
    }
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

/// Receives whole lines from a renderer, a few at a time.
pub(crate) type Sink<'s> = &'s mut dyn FnMut(&Text) -> io::Result<()>;

/// The styles of all roles, and the width of the terminal that they are for.
#[derive(Clone)]
pub struct Theme {
    /// Each look with the prefix and suffix of its style, which are formatted once. Empty without colors.
    styles: Vec<(Look, [Code; 2])>,
    background: Background,
    width: Option<usize>,
    /// Whether the parts of values have roles.
    paints_values: bool,
    /// Whether neighboring fields in the byte layout have different shades.
    shades_fields: bool,
    /// The texts to mark in values.
    search: Option<Search>,
}

impl Theme {
    /// A theme without colors.
    pub const fn plain() -> Theme {
        Theme {
            styles: Vec::new(),
            background: Background::Unknown,
            width: None,
            paints_values: false,
            shades_fields: false,
            search: None,
        }
    }

    /// Colors that are legible on every background.
    pub fn colored() -> Theme {
        Theme::on(Background::Unknown)
    }

    /// Colors that are legible on a background.
    pub fn on(background: Background) -> Theme {
        let looks = Role::all().map(|role| Look::of(role, background));
        let codes = |style: Style| {
            [style.prefix_formatter().to_string(), style.suffix_formatter().to_string()]
                .map(|text| Code::new(&text))
        };
        let styles = looks.map(|look| (look, codes(look.into()))).collect();
        Theme { styles, background, paints_values: true, shades_fields: true, ..Theme::plain() }
    }

    /// A theme for pictures, whose style sheet has the colors. Values have no role there, and regions one shade.
    pub(crate) fn for_pictures() -> Theme {
        Theme { paints_values: false, shades_fields: false, ..Theme::colored() }
    }

    /// Sets the number of columns after which lines are broken.
    pub fn fitted(self, width: Option<usize>) -> Theme {
        Theme { width, ..self }
    }

    /// Marks the matches of a search. Plain text in a pipe or a file stays as it is, since programs read it.
    #[must_use]
    pub fn marking(self, search: Option<Search>) -> Theme {
        if search.is_none() || !self.changes_text() {
            return self;
        }
        Theme { search, paints_values: true, ..self }
    }

    /// The texts to mark.
    pub(crate) fn search(&self) -> Option<&Search> {
        self.search.as_ref()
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

    /// The background that its colors are for; `None` without colors.
    pub(crate) fn background(&self) -> Option<Background> {
        self.is_colored().then_some(self.background)
    }

    /// Lets an empty text get its control sequences as it is written, unless its lines have to be fitted. That saves a pass
    /// over it, but nothing may measure or move its parts. Returns whether it does.
    pub(crate) fn style_at_once(&self, text: &mut Text) -> bool {
        text.is_final = self.width.is_none();
        text.is_final
    }

    /// The look of a role, for screens that another library draws. `None` without colors.
    pub fn look(&self, role: Role) -> Option<Look> {
        self.styles.get(role.index()).map(|(look, _)| *look)
    }

    /// Begins text of a role.
    #[inline]
    pub fn begin(&self, out: &mut impl Canvas, role: Role) {
        if self.is_colored() {
            out.open(role, &self.styles[role.index()].1[0]);
        }
    }

    /// Ends text of a role.
    #[inline]
    pub fn end(&self, out: &mut impl Canvas, role: Role) {
        if self.is_colored() {
            out.close(&self.styles[role.index()].1[1]);
        }
    }

    /// Writes text of a role. Control characters are escaped.
    pub(crate) fn paint(&self, out: &mut impl Canvas, role: Role, text: &str) {
        self.paint_escaped(out, role, &[&escape::line(text)]);
    }

    /// Writes pieces without control characters as one text of a role.
    #[inline]
    pub(crate) fn paint_escaped(&self, out: &mut impl Canvas, role: Role, pieces: &[&str]) {
        self.begin(out, role);
        pieces.iter().for_each(|piece| out.bytes().extend_from_slice(piece.as_bytes()));
        self.end(out, role);
    }

    /// Writes spans, each in its role. Their text has been escaped.
    pub(crate) fn paint_spans(&self, out: &mut Text, spans: &[Span]) {
        for Span { role, text } in spans {
            self.paint_span(out, *role, text);
        }
    }

    /// Writes a piece of a line, in its role if it has one. Its text has been escaped.
    #[inline]
    pub(crate) fn paint_span(&self, out: &mut Text, role: Option<Role>, text: &str) {
        match role {
            _ if text.is_empty() => {}
            Some(role) => self.paint(out, role, text),
            None => out.extend_from_slice(text.as_bytes()),
        }
    }

    /// Writes the value of the node at `index`, which has been escaped.
    pub(crate) fn paint_value(&self, out: &mut Text, view: View<'_>, index: usize, value: &ValueText) {
        if self.paints_values {
            split_value(&view, index, value, self.search(), |role, text| self.paint_span(out, role, text));
        } else if let Some(emphasis) = view.marks.of_node(view.tree, index) {
            self.paint(out, emphasis.of_value(), value);
        } else {
            out.extend_from_slice(value.as_bytes());
        }
    }

    /// Writes whole lines, fitted and styled.
    ///
    /// # Errors
    /// If `out` cannot be written to.
    pub fn write(&self, out: &mut dyn Write, text: &Text) -> io::Result<()> {
        if self.changes_text() && !text.is_final {
            out.write_all(&self.render(text))
        } else {
            out.write_all(text)
        }
    }

    /// Appends the lines that `write` makes, fitted and styled. Plain text is not copied.
    #[inline]
    pub fn append(&self, out: &mut Vec<u8>, write: impl FnOnce(&mut Text)) {
        let (mut text, begin) = (Text::new(), out.len());
        std::mem::swap(&mut *text, out);
        write(&mut text);
        if self.changes_text() && !text.is_final {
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

    /// Whether the parts of values have roles.
    #[inline]
    pub(crate) fn paints_values(&self) -> bool {
        self.paints_values
    }

    /// Whether neighboring fields in the byte layout have different shades.
    pub(crate) fn shades_fields(&self) -> bool {
        self.shades_fields
    }

    /// Whether it has colors or a terminal. Otherwise the output may be for a program.
    #[inline]
    pub(crate) fn changes_text(&self) -> bool {
        self.is_colored() || self.width.is_some()
    }
}

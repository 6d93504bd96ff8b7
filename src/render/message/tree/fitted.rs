//! The lines of the tree in a limited width.

use super::{TreeWriter, UNDER_OTHER};
use crate::render::fit::{columns, continue_below, head_of_field, wrap};
use crate::render::theme::{Role, Text, Theme};
use crate::render::{Options, View};

/// In a terminal with fewer columns, the usual indent of a record would leave no room for its fields.
const NARROW: usize = 120;
/// The columns of one level of the tree in such a terminal.
const NARROW_LEVEL: usize = 2;
/// The fewest columns of a name that are worth showing before its location.
const LEAST_NAME: usize = 8;

/// What happens to lines that are wider than [`Options::width`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Fitting {
    /// Nothing, as in a pipe.
    None,
    /// Documentation pages and pictures keep the order of each line.
    Page,
    /// A location stays beside its name.
    Terminal,
}

impl Fitting {
    /// The fitting of a tree.
    pub fn of(view: View<'_>, options: &Options, theme: &Theme) -> Fitting {
        // Only pages have all docs, and a picture is fitted without being for a terminal.
        let is_page = view.has_all_docs || theme.width().is_none();
        if options.fit && is_page { Fitting::Page } else { Fitting::of_text(options) }
    }

    /// The fitting of text that is neither a page nor a picture.
    pub fn of_text(options: &Options) -> Fitting {
        if options.fit { Fitting::Terminal } else { Fitting::None }
    }

    /// The columns by which each level of the tree is indented.
    pub fn level(self, width: usize) -> usize {
        if self == Fitting::Terminal && width < NARROW { NARROW_LEVEL } else { UNDER_OTHER.len() }
    }
}

/// Where the parts of a written line begin. A part that the line lacks begins where the next one does.
#[derive(Clone, Copy)]
pub(super) struct LineParts {
    pub branch: usize,
    pub name: usize,
    /// The space before the location.
    pub location: usize,
    pub doc: usize,
}

/// What becomes of the text after a location if the line is too long.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Overflow {
    /// It is left out, since an earlier line had it.
    Dropped,
    /// A doc gets rows of its own.
    Doc,
    /// A label keeps its colors, and can share a row with the rest of its element.
    Label,
}

impl TreeWriter<'_> {
    /// Makes the last written line fit the width.
    pub(super) fn fit(&mut self, parts: LineParts, overflow: Overflow, has_children: bool, is_last: bool) {
        let width = self.options.width;
        let begin = parts.branch;
        let first = self.line[begin..].iter().position(|byte| *byte == b'\n').unwrap_or(0);
        if first <= width || columns(&self.line[begin..begin + first]) <= width {
            return self.align(parts, begin + first);
        }
        let below = self.line.split_off(begin + first);
        let remark = self.line.split_off(parts.doc);
        let mut indent = Text::new();
        self.theme.begin(&mut indent, Role::Branch);
        indent.extend_from_slice(&self.below(has_children, is_last));
        self.theme.end(&mut indent, Role::Branch);
        self.fit_field(parts, &indent);
        if overflow == Overflow::Label {
            self.continue_with_label(remark, &indent);
            self.line.push(b'\n');
        } else {
            self.line.push(b'\n');
            if overflow == Overflow::Doc {
                self.wrapped_doc(String::from_utf8_lossy(&remark).trim(), has_children, is_last);
            }
        }
        self.line.copy(&below, 1..below.len());
    }

    /// Appends a label, which begins with a space, to the last row if that has room, and otherwise below it.
    fn continue_with_label(&mut self, mut label: Text, indent: &Text) {
        let row = self.line.rsplit(|byte| *byte == b'\n').next().unwrap_or_default();
        if columns(row) + columns(&label) < self.options.width {
            self.line.push(b' ');
            self.line.copy(&label, 0..label.len());
        } else {
            continue_below(&mut self.line, &label.split_off(1), self.options.width, indent);
        }
    }

    /// Breaks the last line, which has neither its doc nor its newline.
    fn fit_field(&mut self, parts: LineParts, indent: &Text) {
        let width = self.options.width;
        let location_width = parts.doc - parts.location;
        let room = width.saturating_sub(parts.name - parts.branch + location_width);
        if self.fitting == Fitting::Page || location_width == 0 || room < LEAST_NAME {
            return wrap(&mut self.line, parts.branch, width, indent);
        }
        let field = str::from_utf8(&self.line[parts.name..parts.location]).unwrap_or_default();
        let head = head_of_field(field, room);
        if head == field.len() {
            return;
        }
        let location = self.line.split_off(parts.location);
        let mut rest = self.line.split_off(parts.name + head);
        if rest.starts_with(b" ") {
            rest = rest.split_off(1);
        }
        self.line.copy(&location, 0..location.len());
        continue_below(&mut self.line, &rest, width, indent);
    }
}

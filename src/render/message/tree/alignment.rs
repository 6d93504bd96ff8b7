//! The columns of locations and docs on a wide terminal.

use super::fitted::LineParts;
use super::{Fitting, Piece, TreeWriter};
use crate::render::View;
use crate::render::fit::columns;

/// In a narrower terminal, the padding would leave no room for docs.
const WIDE: usize = 160;
/// The columns follow from this many lines at the start of a tree.
const MEASURED_LINES: usize = 1000;

/// Whether the parts of lines stand in columns.
pub(super) enum Alignment {
    None,
    /// Lines are written only for their widths.
    Measuring(Vec<Widths>),
    /// Parts are padded to these widths.
    Columns {
        field: usize,
        location: usize,
    },
}

/// The columns that the parts of a line take, each with the space before it.
#[derive(Clone, Copy)]
pub(super) struct Widths {
    /// The branch, name, type and value.
    field: usize,
    location: usize,
    remark: usize,
}

impl Alignment {
    /// Nine fields in ten end before the locations, unless that leaves too little room for docs.
    fn of(lines: &[Widths], width: usize) -> Alignment {
        let Some(longest) = lines.iter().map(|line| line.location).max() else { return Alignment::None };
        let location = longest + 1;
        let percentile = |percent: usize, part: fn(&Widths) -> usize| {
            let mut widths = Vec::from_iter(lines.iter().map(part));
            widths.sort_unstable();
            widths[(widths.len() * percent).div_ceil(100) - 1]
        };
        let room = width.saturating_sub(location + percentile(95, |line| line.remark));
        Alignment::Columns { field: percentile(90, |line| line.field).min(room), location }
    }
}

impl TreeWriter<'_> {
    /// Chooses the columns of a tree, or of a piece of a larger one, if the terminal is wide enough.
    pub(super) fn choose_columns(&mut self, piece: Option<Piece>) {
        if self.fitting != Fitting::Terminal || self.options.width < WIDE {
            return;
        }
        // Docs that are only measured have not been shown.
        let mut trial = TreeWriter::new(View { shown_docs: None, ..self.view }, &self.options, self.theme);
        trial.alignment = Alignment::Measuring(Vec::new());
        let mut index = trial.begin(piece);
        for _ in 0..MEASURED_LINES {
            if index >= self.view.tree.nodes.len().min(trial.end) {
                break;
            }
            index = trial.node(index);
            trial.line.clear();
        }
        if let Alignment::Measuring(lines) = trial.alignment {
            self.alignment = Alignment::of(&lines, self.options.width);
        }
    }

    /// Pads the last line, which fits the terminal and ends at `end`. Padding never makes it too long.
    pub(super) fn align(&mut self, parts: LineParts, end: usize) {
        if parts.location == parts.doc {
            return;
        }
        let line = &self.line;
        let widths = || Widths {
            field: columns(&line[parts.branch..parts.location]),
            location: parts.doc - parts.location,
            remark: columns(&line[parts.doc..end]),
        };
        match &mut self.alignment {
            Alignment::None => {}
            Alignment::Measuring(lines) => lines.push(widths()),
            Alignment::Columns { field, location } => {
                let own = widths();
                let spare = self.options.width.saturating_sub(own.field + own.location + own.remark);
                let before_location = field.saturating_sub(own.field).min(spare);
                let used = own.field + before_location + own.location;
                let before_remark = (*field + *location).saturating_sub(used).min(spare - before_location);
                if own.remark > 0 {
                    self.insert_spaces(parts.doc, before_remark);
                }
                self.insert_spaces(parts.location, before_location);
            }
        }
    }

    fn insert_spaces(&mut self, at: usize, count: usize) {
        let rest = self.line.split_off(at);
        self.line.resize(at + count, b' ');
        self.line.copy(&rest, 0..rest.len());
    }
}

//! Shows the log files of a broker.

use std::fs::File;
use std::io::{self, Read, Write};

use super::batch_files::MAX_FOR_HINT;
use super::diagnostics::summary_of;
use super::{Presenter, RunError};
use crate::cli::budget;
use crate::cli::exit::Error;
use crate::cli::inputs::sources::{LogBytes, LogInput};
use kdissect::capture::TopicNames;
use kdissect::input::log::{LogFileKind, Part, TextKind, Transactions};
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::tree::Tree;
use kdissect::render::View;
use kdissect::render::log::text::HEADING;
use kdissect::render::log::{FileFlaw, LogPrinter};
use kdissect::render::printer::{AboutFrame, Form};

/// The number of index entries that are read at once.
const ENTRIES: usize = 1024;

/// What earlier log files say about later ones.
pub(super) struct LogHistory {
    /// Topic names by id, from the metadata log.
    pub names: TopicNames,
    /// The transactions that were open at the end of the last log segment.
    pub transactions: Option<Transactions>,
}

/// Shows one log file.
pub(super) struct LogFilePrinter<'p, 'a> {
    pub presenter: &'p mut Presenter<'a>,
    pub history: &'p mut LogHistory,
    pub decoder: Decoder<'static>,
    /// The number of errors in batches that are still to be reported. Those that follow from one mistake are not.
    pub errors_left: usize,
}

impl<'p, 'a> LogFilePrinter<'p, 'a> {
    pub(super) fn new(presenter: &'p mut Presenter<'a>, history: &'p mut LogHistory) -> Self {
        LogFilePrinter { decoder: presenter.decoder(), presenter, history, errors_left: usize::MAX }
    }

    /// Shows a log file in pieces, so that memory does not depend on its size.
    pub(super) fn print(mut self, input: &mut LogInput) -> Result<(), RunError> {
        let option = match self.presenter.printer.form {
            _ if self.presenter.at.is_some() => Some("--at"),
            Form::Nodes => Some("--format nodes"),
            _ => None,
        };
        if let (LogFileKind::Text(_), Some(option)) = (input.file.kind, option) {
            let name = &input.name;
            return Err(RunError::Input(Error(format!("{name}: {option} is not available for text files"))));
        }
        let is_segment = matches!(input.file.kind, LogFileKind::Segment | LogFileKind::MetadataSnapshot);
        if self.presenter.query.is_some() && !is_segment {
            // It has no records.
            return Ok(());
        }
        if !is_segment && self.presenter.printer.form.is_binary() && self.presenter.at.is_none() {
            let name = &input.name;
            return Err(RunError::Input(Error(format!(
                "{name}: --repair only works on files of record batches"
            ))));
        }
        let is_picture = self.presenter.printer.form.is_picture();
        if is_picture && !is_segment {
            let name = &input.name;
            return Err(RunError::Input(Error(format!(
                "{name}: --format svg shows only log files with record batches"
            ))));
        }
        let read: &mut dyn Read = &mut open(input)?;
        if is_picture {
            return self.draw_batches(input, read);
        }
        if is_segment && self.presenter.args.output.repair.is_some() {
            return self.repair_batches(input, read);
        }
        if !input.file.is_of_sender() {
            return self.show_log(input, read, None);
        }
        let mut start = Vec::new();
        let taken = read.take(MAX_FOR_HINT as u64 + 1).read_to_end(&mut start);
        let is_whole = taken.map_err(|error| unreadable(&input.name, &error))? <= MAX_FOR_HINT;
        let (found, flaw) = if is_whole { self.examine_batches(input, &start) } else { Default::default() };
        if found.is_explained() {
            // The output has the errors, unless it explains one place.
            self.errors_left = usize::from(self.presenter.at.is_some());
        }
        self.show_log(input, &mut start.chain(read), flaw.as_ref())?;
        if let Some(hint) = found.hint {
            self.presenter.remark(&input.name, &format!("hint: {hint}"))?;
        }
        Ok(())
    }

    /// Shows a file below its diagnosis, if it has a known `flaw`.
    pub(super) fn show_log(
        &mut self,
        input: &LogInput,
        read: &mut dyn Read,
        flaw: Option<&FileFlaw>,
    ) -> Result<(), RunError> {
        let is_first = self.presenter.is_first();
        self.presenter.printer.begin_input(&mut self.presenter.out, is_first)?;
        if let Some(flaw) = flaw {
            self.presenter.out.write_all(&flaw.opening)?;
        }
        let mut writer = LogPrinter::new(self.presenter.printer, &input.name, &input.file).with_flaw(flaw);
        if self.presenter.at.is_none() {
            writer.begin(&mut self.presenter.out, input.size)?;
        }
        match input.file.kind {
            LogFileKind::Segment | LogFileKind::MetadataSnapshot => self.segment(input, read, &mut writer),
            LogFileKind::Text(kind) => self.lines(input, read, kind, &mut writer),
            _ => self.index(input, read, &mut writer),
        }
    }

    fn index(
        &mut self,
        input: &LogInput,
        read: &mut dyn Read,
        writer: &mut LogPrinter<'_>,
    ) -> Result<(), RunError> {
        let LogInput { name, file, .. } = input;
        let Some(mut index) = file.index(read, self.presenter.printer.catalogue) else {
            return Err(RunError::Input(Error(format!("{name}: no definition for this kind of file"))));
        };
        let mut tree = Tree::new();
        let mut number = 0;
        loop {
            // Read no more than is shown, so that the rest is reported as one number.
            let most = if writer.wanted() > 0 { ENTRIES.min(writer.wanted()) } else { ENTRIES };
            let part = index.next_part(most, &mut tree).map_err(|error| unreadable(name, &error))?;
            let Some(part) = part else { break };
            number += 1;
            let view = self.presenter.printer.view(&tree, Frame::unsized_bytes(index.bytes()), &HEADING);
            let view = view.with_number(number);
            self.presenter.log_part(name, writer, part, view)?;
            self.report_malformed(name, &tree)?;
        }
        if self.presenter.at.is_some() {
            return Ok(());
        }
        Ok(writer.entries(&mut self.presenter.out, index.entries)?)
    }

    fn lines(
        &mut self,
        input: &LogInput,
        read: &mut dyn Read,
        kind: TextKind,
        writer: &mut LogPrinter<'_>,
    ) -> Result<(), RunError> {
        let name = &input.name;
        let lines = kind.read(read).map_err(|error| unreadable(name, &error))?;
        writer.lines(&mut self.presenter.out, &lines)?;
        for (at, diagnostic) in lines.diagnostics() {
            self.presenter.complain(name, &format!("at {at:#06x}: {diagnostic}"))?;
        }
        Ok(())
    }

    pub(super) fn report_malformed(&mut self, name: &str, tree: &Tree) -> Result<(), RunError> {
        report_limits(tree);
        if let Some(diagnostic) = summary_of(tree) {
            self.presenter.set_malformed();
            if self.errors_left > 0 {
                self.errors_left -= 1;
                self.presenter.remark(name, &diagnostic)?;
            }
        }
        Ok(())
    }
}

/// Takes the bytes of a file, which may be open already.
pub(super) fn open(input: &mut LogInput) -> Result<Box<dyn Read>, RunError> {
    match std::mem::replace(&mut input.bytes, LogBytes::Open(Box::new(io::empty()))) {
        LogBytes::Open(open) => Ok(open),
        LogBytes::File(path) => {
            Ok(Box::new(File::open(path).map_err(|error| unreadable(&input.name, &error))?))
        }
    }
}

/// Reports the limits that a part of a file reached. Only its first section is shown.
pub(super) fn report_limits(tree: &Tree) {
    tree.report_limits(budget::get());
    tree.report_sections(budget::get());
}

impl Presenter<'_> {
    /// Shows a part of a log file. With `--at`, it explains that place instead, if the part has it.
    pub(super) fn log_part(
        &mut self,
        name: &str,
        writer: &mut LogPrinter<'_>,
        part: Part,
        view: View<'_>,
    ) -> io::Result<()> {
        let Some(at) = &mut self.at else { return writer.part(&mut self.out, part, view) };
        let size = view.frame.bytes.len();
        let title = format!("{name}, {size} bytes at offset {:#06x}", view.tree.origin);
        let mut about = AboutFrame { title: Some(title), ..AboutFrame::default() };
        at.find_in(view.tree, |index| {
            self.shown += 1;
            about.is_first = self.shown == 1;
            self.printer.explanation(&mut self.out, view, index, &about)
        })
    }
}

pub(super) fn unreadable(name: &str, error: &io::Error) -> RunError {
    RunError::Input(Error(format!("{name}: {error}")))
}

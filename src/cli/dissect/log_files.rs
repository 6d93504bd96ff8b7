//! Shows the log files of a broker.

use std::io::{self, Write};

use super::Presenter;
use super::batch_files::MAX_FOR_HINT;
use super::diagnostics::summary_of;
use crate::cli::budget;
use kdissect::input::flaw::InputError;
use kdissect::input::log::{LogFileKind, LogPart, OpenLog};
use kdissect::protocol::decode::Frame;
use kdissect::protocol::tree::Tree;
use kdissect::render::log::text::HEADING;
use kdissect::render::log::{FileFlaw, LogPrinter};
use kdissect::render::printer::{AboutFrame, Form};

/// The number of index entries that are read at once.
const ENTRIES: usize = 1024;

/// Shows one log file.
pub(super) struct LogFilePrinter<'p, 'a> {
    pub presenter: &'p mut Presenter<'a>,
    /// The number of errors in batches that are still to be reported. Those that follow from one mistake are not.
    pub errors_left: usize,
}

impl LogFilePrinter<'_, '_> {
    /// Shows a log file in pieces, so that memory does not depend on its size.
    pub(super) fn print(mut self, log: &mut OpenLog<'_>) -> io::Result<()> {
        let form = self.presenter.printer.form;
        let option = match form {
            _ if self.presenter.at.is_some() => Some("--at"),
            Form::Nodes => Some("--format nodes"),
            _ => None,
        };
        if let (LogFileKind::Text(_), Some(option)) = (log.file.kind, option) {
            return Err(InputError::of(log.name, format!("{option} is not available for text files")));
        }
        if !log.is_segment() {
            return if self.presenter.query.is_some() {
                // It has no records.
                Ok(())
            } else if form.is_binary() && self.presenter.at.is_none() {
                Err(InputError::of(log.name, "--repair only works on files of record batches"))
            } else if form.is_picture() {
                Err(InputError::of(log.name, "--format svg shows only log files with record batches"))
            } else {
                self.show_log(log, None)
            };
        }
        if form.is_picture() {
            return self.draw_batches(log);
        }
        if self.presenter.args.output.repair.is_some() {
            return self.repair_batches(log);
        }
        if !log.file.is_of_sender() {
            return self.show_log(log, None);
        }
        let start = log.start(MAX_FOR_HINT)?;
        let (found, flaw) =
            if start.len() <= MAX_FOR_HINT { self.examine_batches(log, &start) } else { Default::default() };
        if found.is_explained() {
            // The output has the errors, unless it explains one place.
            self.errors_left = usize::from(self.presenter.at.is_some());
        }
        self.show_log(log, flaw.as_ref())?;
        if let Some(line) = found.headline.or(found.hint.map(|hint| format!("hint: {hint}"))) {
            self.presenter.remark(log.name, &line)?;
        }
        Ok(())
    }

    /// Shows a file below its diagnosis, if it has a known `flaw`.
    pub(super) fn show_log(&mut self, log: &mut OpenLog<'_>, flaw: Option<&FileFlaw>) -> io::Result<()> {
        let OpenLog { name, file, .. } = *log;
        let is_first = self.presenter.is_first();
        self.presenter.printer.begin_input(&mut self.presenter.out, is_first)?;
        if let Some(flaw) = flaw {
            self.presenter.out.write_all(&flaw.opening)?;
        }
        let mut writer = LogPrinter::new(self.presenter.printer, name, file).with_flaw(flaw);
        if self.presenter.at.is_none() {
            writer.begin(&mut self.presenter.out, log.size)?;
        }
        if let Some(lines) = log.lines()? {
            writer.lines(&mut self.presenter.out, &lines)?;
            for (at, diagnostic) in lines.diagnostics() {
                self.presenter.complain(name, &format!("at {at:#06x}: {diagnostic}"))?;
            }
            return Ok(());
        }
        if log.is_segment() {
            self.segment(log, &mut writer)?;
        } else {
            self.index(log, &mut writer)?;
        }
        let end = log.finish();
        if self.presenter.at.is_some() { Ok(()) } else { writer.end(&mut self.presenter.out, end) }
    }

    fn index(&mut self, log: &mut OpenLog<'_>, writer: &mut LogPrinter<'_>) -> io::Result<()> {
        let name = log.name;
        loop {
            // Read no more than is shown, so that the rest is reported as one number.
            log.max_entries = if writer.wanted() > 0 { ENTRIES.min(writer.wanted()) } else { ENTRIES };
            let Some(part) = log.next_part()? else { return Ok(()) };
            self.show_part(name, writer, &part)?;
        }
    }

    /// Shows a part of a log file, and reports its flaws. With `--at`, it explains that place if the part has it.
    pub(super) fn show_part(
        &mut self,
        name: &str,
        writer: &mut LogPrinter<'_>,
        part: &LogPart<'_>,
    ) -> io::Result<()> {
        let Presenter { printer, at, out, shown, .. } = self.presenter;
        let view = printer.view(part.tree, Frame::unsized_bytes(part.bytes), &HEADING);
        let view = view.with_names(part.names).with_number(part.number);
        if let Some(at) = at {
            let title = format!("{name}, {} bytes at offset {:#06x}", part.bytes.len(), part.tree.origin);
            let mut about = AboutFrame { title: Some(title), ..AboutFrame::default() };
            at.find_in(part.tree, |index| {
                *shown += 1;
                about.is_first = *shown == 1;
                printer.explanation(out, view, index, &about)
            })?;
        } else {
            writer.part(out, part.part, view)?;
        }
        self.report_malformed(name, part.tree)
    }

    fn report_malformed(&mut self, name: &str, tree: &Tree) -> io::Result<()> {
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

/// Reports the limits that a part of a file reached. Only its first section is shown.
pub(super) fn report_limits(tree: &Tree) {
    tree.report_limits(budget::get());
    tree.report_sections(budget::get());
}

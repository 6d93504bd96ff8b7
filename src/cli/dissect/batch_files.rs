//! Hints, `--repair` and the picture of a file of record batches, which is examined as one message.

use std::io;

use super::frames::FilePrinter;
use super::log_files::LogFilePrinter;
use super::repair::Examined;
use crate::cli::inputs::FrameOptions;
use crate::cli::inputs::capture_reader::read_files;
use crate::cli::inputs::sources::Input;
use kdissect::input::flaw::InputError;
use kdissect::input::frames::{Sender, Stated};
use kdissect::input::log::OpenLog;
use kdissect::input::log::content::is_of_redpanda;
use kdissect::inspect::matching::Part;
use kdissect::inspect::matching::repair::{Batches, Suspect, is_flawed};
use kdissect::protocol::decode::fragment::whole_entries;
use kdissect::protocol::schema::Topic;
use kdissect::query::Filter;
use kdissect::query::frames::FrameInput;
use kdissect::render::log::FileFlaw;

/// The maximum size of a file of batches in which a mistake is searched.
const MAX_BATCHES: usize = 16 << 20;
/// The maximum size of a file of batches that gets a hint without `--repair`. Such a file is decoded twice.
pub(super) const MAX_FOR_HINT: usize = 256 << 10;
/// The maximum size of a file of batches in a picture, which then has about 4,000 rows.
const MAX_DRAWN: usize = 64 << 10;
/// Fewer zeros after the last batch may be the end of a record that its length leaves out.
const MIN_PREALLOCATED: usize = 64;

impl LogFilePrinter<'_, '_> {
    /// Shows the batches of a file as their sender meant them.
    pub(super) fn repair_batches(&mut self, log: &mut OpenLog<'_>) -> io::Result<()> {
        let name = log.name;
        let bytes = log.start(MAX_BATCHES)?;
        if is_of_redpanda(&bytes) {
            self.presenter.set_malformed();
            self.presenter.remark(
                name,
                "this is the disk format of Redpanda, which kdissect neither reads nor repairs",
            )?;
            return Ok(());
        }
        if bytes.len() > MAX_BATCHES {
            return Err(InputError::of(
                name,
                format!("--repair takes up to {} MiB of batches", MAX_BATCHES >> 20),
            ));
        }
        let batches = &bytes[..bytes.len() - preallocated(&bytes)];
        let is_sound = |suspect: &Suspect<'_>| !is_flawed(suspect.tree) && !suspect.tree.has_next_section();
        if !self.presenter.gives_bytes()
            && self.with_batches(log, batches, |_, suspect| is_sound(suspect)) == Some(true)
        {
            return self.show_log(log, None);
        }
        self.show_as_message(log, bytes)
    }

    /// Draws the batches of a small file.
    pub(super) fn draw_batches(&mut self, log: &mut OpenLog<'_>) -> io::Result<()> {
        let bytes = log.start(MAX_DRAWN)?;
        let reason = if bytes.len() > MAX_DRAWN {
            format!("--format svg takes up to {} KiB of batches; use --format html for more", MAX_DRAWN >> 10)
        } else if bytes.len() == preallocated(&bytes) {
            "--format svg needs a record batch, but the file has none".to_owned()
        } else {
            return self.show_as_message(log, bytes);
        };
        Err(InputError::of(log.name, reason))
    }

    fn show_as_message(&mut self, log: &OpenLog<'_>, mut bytes: Vec<u8>) -> io::Result<()> {
        let (name, zeros) = (log.name, preallocated(&bytes));
        if zeros > 0 {
            self.presenter.remark(name, &format!("the {zeros} zeros after the last batch are left out"))?;
            bytes.truncate(bytes.len() - zeros);
        }
        let catalogue = self.presenter.printer.catalogue;
        // Only a broker names a file after its first offset.
        let sender = Sender { is_disk: log.file.offset.is_some(), ..Sender::default() };
        let stated = Stated { part: Part::records(catalogue, topic_of(log)), sender, ..Stated::FRAMES };
        let filter = Filter { query: self.presenter.query.clone(), ..Filter::default() };
        let inputs = vec![Input::Frames(FrameInput::new(name.to_owned(), bytes))];
        let options = FrameOptions { stated, filter, first: None };
        read_files((catalogue, log.decoder.limits), inputs, options, &mut FilePrinter::new(self.presenter)).1
    }

    /// Searches the mistake in the batches of a file. Also returns what the views of the file show of it, if it is known.
    pub(super) fn examine_batches(
        &mut self,
        log: &OpenLog<'_>,
        bytes: &[u8],
    ) -> (Examined, Option<FileFlaw>) {
        let found = self.with_batches(log, bytes, |this, suspect| {
            let diagnosis = this.presenter.hints.diagnose(this.presenter.printer.catalogue, suspect);
            let mut examined = this.presenter.examine(suspect, diagnosis);
            // Without a cause, the pieces of the file have their errors.
            let Some(diagnosis) = examined.diagnosis.as_deref().filter(|found| found.is_explanation()) else {
                return (examined, None);
            };
            let view = this.presenter.printer.view(suspect.tree, suspect.frame, suspect.heading);
            let view = view.with_diagnosis(Some(diagnosis));
            let mut flaw = FileFlaw::new(diagnosis, suspect.tree);
            if this.presenter.at.is_none() {
                // Writing to memory does not fail.
                _ = this.presenter.printer.diagnosis(&mut flaw.opening, view, log.name);
                examined.headline = this.presenter.headline(view, log.name);
                examined.hint = None;
            }
            (examined, Some(flaw))
        });
        found.unwrap_or_default()
    }

    /// Decodes the batches of a file as one message, for `judge`.
    fn with_batches<T>(
        &mut self,
        log: &OpenLog<'_>,
        bytes: &[u8],
        judge: impl FnOnce(&mut Self, &Suspect<'_>) -> T,
    ) -> Option<T> {
        let batches = Batches::decode(&mut self.presenter.new_decoder(), bytes, topic_of(log))?;
        Some(judge(self, &batches.suspect()))
    }
}

/// The number of zeros at the end of a segment that a broker has preallocated.
fn preallocated(bytes: &[u8]) -> usize {
    let rest = &bytes[whole_entries(bytes)..];
    if rest.len() >= MIN_PREALLOCATED && rest.iter().all(|byte| *byte == 0) { rest.len() } else { 0 }
}

fn topic_of(log: &OpenLog<'_>) -> Option<Topic> {
    Topic::named(log.file.topic.as_ref()?.as_bytes())
}

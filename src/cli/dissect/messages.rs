//! Shows one message, whether it is a frame of a file or from a capture.

use std::io;

use super::Presenter;
use super::repair::Examined;
use crate::cli::budget;
use kdissect::capture::{Message, TopicNames};
use kdissect::protocol::tree::Tree;
use kdissect::query::expression::Context;
use kdissect::render::printer::AboutFrame;

/// What differs between frames and captured messages: what is written around them, and what standard error is told.
pub(super) trait Surroundings<'a> {
    /// What is collected about a message for its [end](Surroundings::end).
    type Report;

    fn presenter(&mut self) -> &mut Presenter<'a>;

    /// The name by which a later diagnosis refers to a message.
    fn label(&self, message: &Message<'_>) -> String;

    /// Begins with a message in the form in which it is shown.
    fn begin(&mut self, shown: &Message<'_>, examined: &Examined) -> io::Result<Self::Report>;

    /// What is written before the explanation of a place in the message.
    fn about(&mut self, shown: &Message<'_>, examined: &Examined) -> io::Result<AboutFrame>;

    /// Writes all of the message.
    fn write(
        &mut self,
        shown: &mut Message<'_>,
        names: &TopicNames,
        examined: &Examined,
        report: &mut Self::Report,
    ) -> io::Result<()>;

    /// Reports the flaws of the message. `lacks_place` is whether `--at` has left it out.
    fn end(
        &mut self,
        shown: &Message<'_>,
        examined: &Examined,
        report: Self::Report,
        lacks_place: bool,
    ) -> io::Result<()>;
}

/// Shows a message as the options ask: as it is or repaired, and whole or only at one place.
pub(super) fn show_message<'a>(
    around: &mut impl Surroundings<'a>,
    message: &mut Message<'_>,
    names: &TopicNames,
) -> io::Result<()> {
    let mut examined = around.presenter().examine_message(message);
    if examined.diagnosis.is_some() {
        let label = around.label(message);
        around.presenter().link_repeat(message, &mut examined, &label);
    }
    let presenter = around.presenter();
    presenter.decoder.topic = message.origin.and_then(|origin| origin.found.topic);
    let Some(repaired) = &examined.repaired else { return present(around, message, names, &examined) };
    let mut tree = Tree::new();
    let heading = repaired.show(&mut presenter.decoder, presenter.printer.show_secrets, &mut tree);
    let size = repaired.bytes.len() as u64;
    let mut meant = Message { frame: repaired.frame(), size, heading: &heading, tree: &mut tree, ..*message };
    present(around, &mut meant, names, &examined)
}

fn present<'a>(
    around: &mut impl Surroundings<'a>,
    shown: &mut Message<'_>,
    names: &TopicNames,
    examined: &Examined,
) -> io::Result<()> {
    around.presenter().fold_other_records(shown, names);
    let mut report = around.begin(shown, examined)?;
    let mut lacks_place = false;
    if examined.is_withheld {
        // Faulty bytes must not pass for corrected ones.
    } else if around.presenter().at.is_some() {
        let about = around.about(shown, examined)?;
        lacks_place = !around.presenter().explain(shown, names, about)?;
    } else {
        around.write(shown, names, examined, &mut report)?;
    }
    around.end(shown, examined, report, lacks_place)
}

impl Presenter<'_> {
    /// Decides what to show of a message of the reader.
    fn examine_message(&mut self, message: &Message<'_>) -> Examined {
        // The rest of a message has no mistake of its own.
        let is_rest = message.origin.is_some_and(|origin| origin.found.is_rest);
        if is_rest || message.diagnosis.is_none() && self.args.output.repair.is_none() {
            return Examined::default();
        }
        match message.suspect() {
            Some(suspect) => self.examine(&suspect, message.diagnosis.cloned()),
            None => self.without_repair(None, &"a part of the message is missing"),
        }
    }

    /// Lets the diagnosis of a message refer to the place where the output has already explained its flaw.
    fn link_repeat(&mut self, message: &Message<'_>, examined: &mut Examined, label: &str) {
        let (Some(diagnosis), Some(suspect)) = (&mut examined.diagnosis, message.suspect()) else { return };
        if !self.printer.has_blocks() {
            return;
        }
        self.repeats.link(&suspect, diagnosis, label);
        examined.is_repeated = diagnosis.is_explanation() && diagnosis.reference.is_some();
        if self.opened_with == Some(message.number) {
            diagnosis.reference = Some("see the diagnosis at the top".to_owned());
        }
    }

    /// Folds the records that the expression does not look for, if the output is a tree.
    fn fold_other_records(&self, shown: &mut Message<'_>, names: &TopicNames) {
        if let Some(query) = &self.query
            && self.at.is_none()
            && !self.printer.form.is_binary()
            && !shown.tree.has_next_section()
        {
            let context = Context { catalogue: self.printer.catalogue, budget: budget::get(), names };
            query.keep_shown_records(context, shown.tree, shown.frame.bytes, shown.direction);
        }
    }
}

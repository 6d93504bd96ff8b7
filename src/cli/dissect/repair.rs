//! Hints for the messages that are shown, and `--repair`.

use std::fmt::Display;
use std::io::Write;

use super::Presenter;
use crate::cli::arguments::options::RepairArg;
use crate::cli::output::output_files::Yield;
use crate::cli::terminal::screen;
use kdissect::capture::DiagnosisUse;
use kdissect::capture::diagnosis::ByteMarks;
use kdissect::capture::diagnosis::{Diagnosis, Repair};
use kdissect::inspect::matching::repair::{Repaired, Suspect};
use kdissect::protocol::tree::Tree;
use kdissect::render::View;
use kdissect::render::message::repair::Block;
use kdissect::render::printer::Form;

/// What there is to say about a message besides its tree.
#[derive(Default)]
pub(super) struct Examined {
    pub hint: Option<String>,
    /// What standard error says of a file of batches in place of the hint.
    pub headline: Option<String>,
    /// The diagnosis of a flawed message that is shown as it is.
    pub diagnosis: Option<Box<Diagnosis>>,
    /// The message to show instead.
    pub repaired: Option<Repaired>,
    /// What `--repair` has done, or why it has not.
    pub remark: Option<String>,
    /// Whether nothing is shown, since the output would be taken for corrected bytes.
    pub is_withheld: bool,
    /// Whether an earlier message has the same mistake.
    pub is_repeated: bool,
}

impl Examined {
    /// For a message that is not to be repaired.
    fn of(diagnosis: Option<Diagnosis>, form: Form) -> Examined {
        let hint = diagnosis.as_ref().and_then(|diagnosis| form.hint(diagnosis));
        Examined { hint, diagnosis: diagnosis.map(Box::new), ..Examined::default() }
    }

    /// Whether the hint accounts for all errors of the message.
    pub fn is_explained(&self) -> bool {
        self.diagnosis.as_ref().is_some_and(|diagnosis| diagnosis.is_explanation())
    }

    /// The bytes to mark in the tree of the repaired message, if there is one.
    pub fn changes(&self, tree: &Tree) -> ByteMarks {
        self.repaired.as_ref().map(|repaired| ByteMarks::of_repaired(repaired, tree)).unwrap_or_default()
    }
}

impl Presenter<'_> {
    /// What the options do with a diagnosis.
    pub(super) fn diagnosis_use(&self) -> DiagnosisUse {
        match self.args.output.repair {
            None => DiagnosisUse::Hint,
            Some(RepairArg::Guess) => DiagnosisUse::Guess,
            Some(_) => DiagnosisUse::Repair,
        }
    }

    /// Decides what to show of a message and its diagnosis.
    pub(super) fn examine(&mut self, suspect: &Suspect<'_>, diagnosis: Option<Diagnosis>) -> Examined {
        let purpose = self.diagnosis_use();
        if purpose == DiagnosisUse::Hint {
            return Examined::of(diagnosis, self.printer.form);
        }
        let Some(diagnosis) = diagnosis else {
            let refusal = suspect.tree.violations().find(|(_, found)| !found.rule.is_tolerated);
            let remark = refusal
                .map(|(_, found)| format!("unchanged: the encoding is valid, but {}", found.rule.requires));
            return Examined { remark, ..Examined::default() };
        };
        let Repair { repaired, description, is_sure, .. } = match diagnosis.repair {
            Ok(repair) if purpose.applies(&repair) => repair,
            Ok(_) => {
                let reason = if suspect.has_guessed_api {
                    "the API is a guess, so the correction is too; specify the API with --api NAME \
                     --api-version N, or apply the guess with --repair=guess"
                } else {
                    "the correction is a guess; --repair=guess applies it"
                };
                return self.without_repair(Some(diagnosis), &reason);
            }
            Err(reason) => return self.without_repair(Some(diagnosis), &reason),
        };
        self.account.add_yield(Yield::Repaired);
        let defaults =
            if repaired.has_defaults() { "; missing fields have their default values" } else { "" };
        let hint = if is_sure { description } else { format!("a guess: {description}") };
        let remark = Some(format!("repaired: {hint}{defaults}"));
        Examined { hint: Some(hint), repaired: Some(repaired), remark, ..Examined::default() }
    }

    /// The headline of a message's diagnosis, if standard error is to repeat it now. On a terminal that shows the
    /// diagnosis, it is kept for the end instead.
    pub(super) fn headline(&mut self, view: View<'_>, place: impl Display) -> Option<String> {
        let has_block = self.printer.has_blocks();
        let headline = Block::of(view)?.headline(has_block);
        let is_shown = has_block || self.printer.is_dump();
        if !is_shown || !self.out.get_ref().is_terminal() || !screen::is_shared() {
            return Some(headline);
        }
        // Rows are counted from here on. The next write reports an error.
        _ = self.out.flush();
        self.account.keep_cause(|| format!("{place}: {headline}"));
        None
    }

    /// Gives up the repair of a message.
    pub(super) fn without_repair(&mut self, diagnosis: Option<Diagnosis>, reason: &dyn Display) -> Examined {
        self.set_malformed();
        let is_withheld = self.gives_bytes();
        let hint = diagnosis.as_ref().and_then(|diagnosis| diagnosis.hint.as_ref()).map(ToString::to_string);
        Examined {
            hint,
            remark: Some(format!("not repaired: {reason}")),
            is_withheld,
            ..Examined::of(diagnosis, self.printer.form)
        }
    }

    pub(super) fn gives_bytes(&self) -> bool {
        self.printer.form.is_binary() || self.args.output.literal.is_some()
    }
}

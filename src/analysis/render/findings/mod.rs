//! Findings as text and as JSON, and the explanations of their kinds.

mod blocks;
mod explanation;
pub(crate) mod html;
pub mod json;
mod overview;
pub mod proof;
pub mod text;
mod wrapped;

pub use explanation::{write_explanation, write_reference};

use crate::analysis::findings::{Evidence, Finding, Findings, RepairHint, Wording};
use crate::capture::diagnosis::{Hints, NoRepair};
use crate::capture::{Duration, Period, Time};
use crate::inspect::diagnostics::DiagnosticTexts;
use crate::render::capture::clock::{Clock, TimeForm};

/// The same texts and hints as in the tree of a message.
pub const WORDING: Wording = Wording {
    diagnostic: |tree, node| DiagnosticTexts::new(tree).clauses(node),
    hint: |catalogue, found, tree| {
        let diagnosis = Hints::default().diagnose(catalogue, &found.suspect(tree))?;
        match diagnosis.hint_with_offer() {
            None if diagnosis.is_limited() => Some(RepairHint::Limit(NoRepair::Limit.to_string())),
            hint => hint.map(RepairHint::Cause),
        }
    },
};

/// What a report says of a cause that is only listed for its consequences.
pub(super) const OUTSIDE_PERIOD: &str =
    "This lies outside the period and does not count for --fail-on, but its consequences do.";

/// What a report says instead of a summary of the traffic, whose figures would mix the selected messages with others.
pub(super) const NO_SUMMARY: &str = "A filtered report has no summary of the traffic.";

/// How findings refer to their input.
#[derive(Default)]
pub struct Origin {
    /// Whether times are dates instead of seconds since the first message.
    pub has_dates: bool,
    /// The filter as it is shown, if there is one.
    pub filter: Option<String>,
    /// The commands that show evidence. Only the program has them.
    pub commands: Option<Box<dyn EvidenceCommands>>,
}

/// Turns [what proves a finding](proof::shown) into commands for a shell. There are none if the inputs cannot be read again.
pub trait EvidenceCommands {
    /// The command that names the messages or the rows.
    fn direct(&self, finding: &Finding) -> Option<String>;

    /// The command that is easiest to type.
    fn shortest(&self, finding: &Finding, findings: &Findings) -> Option<String>;

    /// The command that shows the ledger of the same inputs, with the same filter.
    fn ledger(&self) -> Option<String>;
}

impl Origin {
    /// The clock of findings whose input began at `start`.
    pub(super) fn clock(&self, start: Option<Time>) -> Timescale {
        Timescale { start: start.filter(|_| !self.has_dates) }
    }

    /// How often it happened, and when.
    pub(super) fn frequency(&self, evidence: &Evidence, start: Option<Time>) -> String {
        let count = if evidence.count == 1 { "once".to_owned() } else { format!("{} times", evidence.count) };
        let Some((start, Period { start: first, end: last })) = start.zip(evidence.times) else {
            return count;
        };
        let text = |time| self.clock(Some(start)).text(time);
        match first == last {
            true => format!("{count} at {}", text(first)),
            false => format!("{count} from {} to {}", text(first), text(last)),
        }
    }
}

/// The first finding with a name, which is an id or `ID:SEVERITY`. Causes come before consequences.
pub fn named<'f>(findings: &'f Findings, name: &str) -> Option<&'f Finding> {
    let is_named = |finding: &&Finding| match name.split_once(':') {
        Some(parts) => parts == (finding.kind.id, finding.severity.name()),
        None => name == finding.kind.id,
    };
    findings.list.iter().filter(is_named).min_by_key(|finding| finding.cause.is_some())
}

/// The form of times in findings, and in the charts beside them.
#[derive(Clone, Copy)]
pub(super) struct Timescale {
    /// The start of relative times; `None` for dates.
    pub start: Option<Time>,
}

impl Timescale {
    pub fn text(self, time: Time) -> String {
        match self.start {
            None => Clock::new(TimeForm::Absolute).text(Some(time)),
            Some(start) if (time - start).abs() < Duration::from_micros(500) => "0.000 s".to_owned(),
            // Connections can fail long before the first message.
            Some(start) => format!("{:.3} s", (time - start).as_secs_f64()),
        }
    }
}

/// The words after a filter that only selects findings. Empty for any other.
pub(super) fn selection_note(findings: &Findings) -> &'static str {
    if findings.is_selection && !findings.list.is_empty() {
        " (findings keep the severity, times and counts of the whole capture)"
    } else {
        ""
    }
}

/// The words after "no findings in 3 messages" if other connections can have some. Empty otherwise.
pub(super) fn scope_note(findings: &Findings) -> &'static str {
    if findings.omits_connections {
        " of the selected connections (the others were not analyzed)"
    } else {
        ""
    }
}

/// What was checked: "3 messages".
pub(super) fn checked(findings: &Findings) -> String {
    let counted = |count: u64, noun: &str| format!("{count} {noun}{}", if count == 1 { "" } else { "s" });
    match (findings.messages, findings.files) {
        (messages, 0) => counted(messages, "message"),
        (0, files) => counted(files, "file"),
        (messages, files) => format!("{} and {}", counted(messages, "message"), counted(files, "file")),
    }
}

/// The different advice of findings.
pub(super) fn actions(findings: &[Finding]) -> Vec<&str> {
    let mut actions = Vec::new();
    for finding in findings {
        if !actions.contains(&&*finding.action) {
            actions.push(&*finding.action);
        }
    }
    actions
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_before_the_first_message_are_negative() {
        let text = |microseconds| {
            Timescale { start: Some(Time(0)) }.text(Time(0) + Duration::from_micros(microseconds))
        };
        assert_eq!([-19_000_000, -20, 1_500_000].map(text), ["-19.000 s", "0.000 s", "1.500 s"]);
    }
}

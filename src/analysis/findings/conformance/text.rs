//! Turns the clauses of diagnostics and hints into the sentences of a finding.

use super::RepairHint;
use crate::analysis::names::capitalized;
use crate::protocol::schema::ErrorCode;
use crate::support::clauses::Clauses;

/// Names that stay in lower case at the start of a sentence.
const NAMES: [&str; 5] = ["aiokafka", "kafkajs", "kdissect", "librdkafka", "sarama"];

/// The description of a fault.
pub(super) struct FaultText {
    /// The first observation.
    pub symptom: String,
    /// The other observations.
    pub details: Vec<String>,
    pub likely_cause: Option<String>,
}

impl FaultText {
    /// The place of the outcome among the details of a violated rule. It follows what was found.
    pub const OUTCOME: usize = 1;

    pub fn new(diagnostic: &Clauses, hint: Option<RepairHint>) -> FaultText {
        let mut observations = diagnostic.iter().map(sentence);
        let mut text = FaultText {
            symptom: observations.next().unwrap_or_else(|| sentence("")),
            details: observations.collect(),
            likely_cause: None,
        };
        match hint {
            Some(RepairHint::Limit(limit)) => text.details.push(sentence(&limit)),
            Some(RepairHint::Cause(cause)) => {
                text.likely_cause = Some(Vec::from_iter(cause.iter().map(sentence)).join(" "));
            }
            None => {}
        }
        text
    }

    /// The error codes with which Kafka answers the violation of a rule. Its description names them.
    pub fn error_codes(&self) -> Vec<i16> {
        let words = Vec::from_iter(self.details.iter().flat_map(|detail| detail.split([' ', ',', '.'])));
        ErrorCode::all().iter().filter(|error| words.contains(&error.name)).map(|error| error.code).collect()
    }
}

impl From<String> for FaultText {
    fn from(diagnostic: String) -> FaultText {
        FaultText::new(&diagnostic.into(), None)
    }
}

/// Adds a period, and a capital unless the clause starts with a name such as `client_id` or `v0`.
fn sentence(clause: &str) -> String {
    // In a hint, "then" refers to the correction that the previous clause implies.
    if let Some(outcome) = clause.strip_prefix("then ") {
        return format!("With that corrected, {}.", outcome.replace(" after the correction", ""));
    }
    let first = clause.split([' ', ',']).next().unwrap_or_default();
    let is_word = first.bytes().all(|letter| letter.is_ascii_lowercase()) && !NAMES.contains(&first);
    let text = format!("{}.", clause.strip_suffix('.').unwrap_or(clause));
    if is_word { capitalized(text) } else { text }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::support::clauses::clauses;

    #[test]
    fn a_limit_is_evidence_and_no_cause() {
        let text = FaultText::new(
            &"the name a; b is invalid".into(),
            Some(RepairHint::Limit("the search stopped".into())),
        );
        assert_eq!(text.symptom, "The name a; b is invalid.");
        assert_eq!(text.details, ["The search stopped."]);
        assert_eq!(text.likely_cause, None);
    }

    #[test]
    fn clauses_become_sentences_and_a_guess_stays_a_guess() {
        let text = FaultText::new(
            &clauses!["client_id is invalid", "found \"a; b\"", "librdkafka fails"],
            Some(RepairHint::Cause(clauses![
                "a byte is missing",
                "v0 has none (a guess; --repair=guess applies this)"
            ])),
        );
        assert_eq!(text.symptom, "client_id is invalid.");
        assert_eq!(text.details, ["Found \"a; b\".", "librdkafka fails."]);
        assert_eq!(
            text.likely_cause.as_deref(),
            Some("A byte is missing. v0 has none (a guess; --repair=guess applies this).")
        );
    }
}

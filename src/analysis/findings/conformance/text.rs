//! Turns diagnostics and hints, which are clauses with semicolons between them, into the sentences of a finding.

use crate::analysis::names::capitalized;
use crate::render::message::repair::NoRepair;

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
    pub fn new(diagnostic: &str, hint: Option<&str>) -> FaultText {
        let mut observations = sentences(diagnostic).into_iter();
        let mut text = FaultText {
            symptom: observations.next().unwrap_or_default(),
            details: observations.collect(),
            likely_cause: None,
        };
        match hint {
            // A limit must be reported, but it is no cause.
            Some(hint) if hint == NoRepair::Limit.to_string() => text.details.extend(sentences(hint)),
            Some(hint) => text.likely_cause = Some(sentences(hint).join(" ")),
            None => {}
        }
        text
    }
}

impl From<String> for FaultText {
    fn from(diagnostic: String) -> FaultText {
        FaultText::new(&diagnostic, None)
    }
}

/// Splits a text at the semicolons outside of parentheses and quotes.
fn sentences(text: &str) -> Vec<String> {
    let mut all = Vec::new();
    let (mut start, mut depth, mut is_quoted) = (0, 0_usize, false);
    for (at, letter) in text.char_indices() {
        match letter {
            '"' => is_quoted = !is_quoted,
            _ if is_quoted => {}
            '(' => depth += 1,
            ')' => depth = depth.saturating_sub(1),
            ';' if depth == 0 && text[at..].starts_with("; ") => {
                all.push(sentence(&text[start..at]));
                start = at + 2;
            }
            _ => {}
        }
    }
    all.push(sentence(&text[start..]));
    all
}

/// Adds a period, and a capital unless the clause starts with a name such as `client_id` or `v0`.
fn sentence(clause: &str) -> String {
    // In a hint, "then" refers to the correction that the previous clause implies.
    if let Some(outcome) = clause.strip_prefix("then ") {
        return format!("With that corrected, {outcome}.");
    }
    let first = clause.split([' ', ',']).next().unwrap_or_default();
    let is_word = first.bytes().all(|letter| letter.is_ascii_lowercase()) && !NAMES.contains(&first);
    let text = format!("{}.", clause.strip_suffix('.').unwrap_or(clause));
    if is_word { capitalized(text) } else { text }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clauses_become_sentences_and_a_guess_stays_a_guess() {
        let text = FaultText::new(
            "client_id is invalid; found \"a; b\"; librdkafka fails",
            Some("a byte is missing; v0 has none (a guess; --repair=guess applies this)"),
        );
        assert_eq!(text.symptom, "client_id is invalid.");
        assert_eq!(text.details, ["Found \"a; b\".", "librdkafka fails."]);
        assert_eq!(
            text.likely_cause.as_deref(),
            Some("A byte is missing. v0 has none (a guess; --repair=guess applies this).")
        );
    }
}

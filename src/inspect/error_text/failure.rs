//! The classic failures that have no error code. The data is in `failures.json`, with the more specific ones first.

use std::sync::LazyLock;

use serde::Deserialize;

use super::ClueExplanation;
use super::code::FoundCode;
use super::entry::LogEntry;
use super::keywords::{self, Keywords};

static FAILURES: LazyLock<Vec<ClassicFailure>> = LazyLock::new(|| {
    serde_json::from_str(include_str!("failures.json")).expect("failures.json is valid; a test reads it")
});

/// An entry of `failures.json`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(super) struct ClassicFailure {
    title: String,
    pub stage: Stage,
    /// Patterns that identify it in any text.
    #[serde(default)]
    keywords: Vec<String>,
    /// Patterns that count only in an entry about Kafka.
    #[serde(default)]
    common_keywords: Vec<String>,
    /// If not empty, one of these patterns is needed too. It may be in a stack frame.
    #[serde(default)]
    with: Vec<String>,
    /// Patterns that rule it out.
    #[serde(default)]
    unless: Vec<String>,
    /// Whether it is too vague to be shown beside an error code or a size.
    #[serde(default)]
    is_last_resort: bool,
    /// The error codes whose names or exceptions are used for it, although no response had them.
    #[serde(default)]
    replaces: Vec<String>,
    about: String,
    likely_cause: Option<String>,
    action: Option<String>,
    /// The structure to look at.
    page: Option<String>,
}

/// Where a failure happens.
#[derive(Clone, Copy, PartialEq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Stage {
    Connection,
    Version,
    Parser,
    Other,
    /// Inside librdkafka, which marks such errors by their punctuation instead of keywords.
    Librdkafka,
}

impl PartialEq for ClassicFailure {
    fn eq(&self, other: &ClassicFailure) -> bool {
        self.title == other.title
    }
}

/// What a pattern of `failures.json` stands for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct FailurePattern {
    row: usize,
    is_common: bool,
}

impl ClassicFailure {
    pub fn find(entry: &LogEntry<'_>, has_other_clue: bool) -> Option<&'static ClassicFailure> {
        static KEYWORDS: LazyLock<Keywords<FailurePattern>> = LazyLock::new(|| {
            let mut all = Vec::new();
            for (row, failure) in FAILURES.iter().enumerate() {
                for (patterns, is_common) in [(&failure.keywords, false), (&failure.common_keywords, true)] {
                    all.extend(
                        patterns.iter().map(|pattern| (&**pattern, FailurePattern { row, is_common })),
                    );
                }
            }
            Keywords::new(all.into_iter())
        });
        let mut found = Vec::from_iter(KEYWORDS.find(entry).into_iter().map(|found| found.value));
        if is_local_to_librdkafka(entry) {
            let row = FAILURES.iter().position(|failure| failure.stage == Stage::Librdkafka)?;
            found.push(FailurePattern { row, is_common: false });
        }
        if found.is_empty() || entry.is_about_other_peer() {
            return None;
        }
        found.sort_unstable();
        found.dedup();
        found.retain(|pattern| !pattern.is_common || entry.is_about_kafka());
        found.iter().map(|pattern| &FAILURES[pattern.row]).find(|failure| {
            let has_any = |patterns: &[String]| patterns.iter().any(|pattern| keywords::has(entry, pattern));
            let is_excluded = has_any(&failure.unless) || (failure.is_last_resort && has_other_clue);
            !is_excluded && (failure.with.is_empty() || has_any(&failure.with))
        })
    }

    pub fn replaces(&self, code: &FoundCode) -> bool {
        code.is_guess || self.replaces.iter().any(|name| name == code.error.name)
    }

    pub fn explain(&self) -> ClueExplanation {
        ClueExplanation {
            title: self.title.clone(),
            about: vec![self.about.clone()],
            likely_cause: self.likely_cause.clone(),
            action: self.action.clone(),
            page: self.page.as_ref().map(|page| format!("kdissect page {page}")),
            ..ClueExplanation::default()
        }
    }
}

/// `Local: Timed out`, `code=_TIMED_OUT` or `RD_KAFKA_RESP_ERR__TIMED_OUT`.
fn is_local_to_librdkafka(entry: &LogEntry<'_>) -> bool {
    entry.prose().any(|at| match (entry.word(at), entry.gap(at + 1)) {
        ("local", ": " | "_") => entry.as_written(at) == "Local" && entry.is_capitalized(at + 1),
        ("code", "=_") | ("err", "__") | ("error", "._") => true,
        _ => false,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::schema::ErrorCode;

    #[test]
    fn every_pattern_can_match_and_every_code_exists() {
        let of_failures = FAILURES
            .iter()
            .flat_map(|each| [&each.keywords, &each.common_keywords, &each.with, &each.unless]);
        for pattern in of_failures.flatten().chain(ErrorCode::all().iter().flat_map(|error| error.keywords)) {
            let words = Vec::from_iter(pattern.split(' ').filter_map(|word| word.rsplit('|').next()));
            assert!(keywords::has(&LogEntry::new(&words.join(" ")), pattern), "{pattern}");
            assert!(!keywords::has(&LogEntry::new("all is well"), pattern), "{pattern}");
        }
        for name in FAILURES.iter().flat_map(|failure| &failure.replaces) {
            assert_eq!(ErrorCode::find(name).unwrap().name, name);
        }
    }
}

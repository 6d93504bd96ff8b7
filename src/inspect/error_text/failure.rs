//! The classic failures that have no error code. The data is in `failures.json`, with the more specific ones first.

use std::sync::LazyLock;

use serde::Deserialize;

use super::ClueExplanation;
use super::attribution::Attribution;
use super::code::{CodeEvidence, FoundCode};
use super::entry::LogEntry;
use super::keywords::{self, Keywords};
use super::librdkafka;
use super::variant::Variant;

static FAILURES: LazyLock<Vec<ClassicFailure>> = LazyLock::new(|| {
    serde_json::from_str(include_str!("failures.json")).expect("failures.json is valid; a test reads it")
});

/// An entry of `failures.json`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
struct ClassicFailure {
    title: String,
    stage: Stage,
    /// Patterns that count unless the entry is about other software.
    #[serde(default)]
    keywords: Vec<String>,
    /// Patterns that count only in an entry about Kafka.
    #[serde(default)]
    common_keywords: Vec<String>,
    /// If not empty, one of these patterns is needed too. It may be in a stack frame.
    #[serde(default)]
    with: Vec<String>,
    /// Whether it is too vague to be shown beside a size, or an error code that it does not replace.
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
    #[serde(default)]
    variants: Vec<Variant>,
}

/// Where a failure happens, in the order of a connection's life.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum Stage {
    Lookup,
    Connect,
    Tls,
    FirstRequest,
    Authentication,
    /// The connection broke, at a stage that the text does not show.
    Connection,
    Version,
    Parser,
    Later,
    /// In a response or within the program; the text does not show which.
    PerhapsLocal,
    /// Within the program that has logged it, so that a capture would not show it.
    Local,
    /// Inside librdkafka, which marks such errors by their punctuation instead of keywords.
    Librdkafka,
}

#[derive(Clone, Copy, PartialEq)]
pub(super) struct FoundFailure {
    failure: &'static ClassicFailure,
    variant: Option<&'static Variant>,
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

impl FoundFailure {
    pub fn find(entry: &LogEntry, codes: &[FoundCode], has_size: bool) -> Option<FoundFailure> {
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
        if librdkafka::has_local_error(entry) && codes.iter().all(|code| code.evidence != CodeEvidence::Local)
        {
            let row = FAILURES.iter().position(|failure| failure.stage == Stage::Librdkafka)?;
            found.push(FailurePattern { row, is_common: false });
        }
        if found.is_empty() || entry.attribution() == Attribution::Other {
            return None;
        }
        found.sort_unstable();
        found.dedup();
        found.retain(|pattern| !pattern.is_common || entry.attribution() == Attribution::Kafka);
        let failure = found.iter().map(|pattern| &FAILURES[pattern.row]).find(|failure| {
            let has_better_clue = has_size || codes.iter().any(|code| !failure.names(code));
            !(failure.is_last_resort && has_better_clue) && keywords::satisfies(entry, &failure.with)
        })?;
        Some(FoundFailure { failure, variant: Variant::choose(&failure.variants, entry) })
    }

    pub fn stage(self) -> Stage {
        self.variant.and_then(|variant| variant.stage).unwrap_or(self.failure.stage)
    }

    pub fn replaces(self, code: &FoundCode) -> bool {
        // Beside a broken connection, a number is more likely that of the operating system.
        let is_of_socket = code.is_number() && self.stage() <= Stage::Connection;
        code.is_guess() || is_of_socket || self.failure.names(code)
    }

    pub fn explain(self) -> ClueExplanation {
        let failure = self.failure;
        let usual = ClueExplanation {
            title: failure.title.clone(),
            about: vec![failure.about.clone()],
            likely_cause: failure.likely_cause.clone(),
            action: failure.action.clone(),
            page: failure.page.as_ref().map(|page| format!("kdissect page {page}")),
            ..ClueExplanation::default()
        };
        match self.variant {
            Some(variant) => variant.apply(usual),
            None => usual,
        }
    }
}

impl ClassicFailure {
    fn names(&self, code: &FoundCode) -> bool {
        self.replaces.iter().any(|name| name == code.error.name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::schema::ErrorCode;

    #[test]
    fn every_pattern_can_match_and_every_code_exists() {
        let of_failures = FAILURES.iter().flat_map(|each| {
            let of_variants = each.variants.iter().map(|variant| &variant.with);
            [&each.keywords, &each.common_keywords, &each.with].into_iter().chain(of_variants)
        });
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

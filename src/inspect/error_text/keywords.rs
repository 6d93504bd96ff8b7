//! The keywords of `errors.json` and `failures.json`.
//!
//! A pattern such as `not * leader|follower` is a sequence of words within one clause. `|` separates alternatives, and
//! `*` stands for up to six other words.

use foldhash::HashMap;

use super::entry::LogEntry;

const MAX_SKIPPED: usize = 6;

/// Patterns by their first word, so that the time for a word does not depend on the number of patterns.
pub(super) struct Keywords<T>(HashMap<&'static str, Vec<(&'static str, T)>>);

/// A pattern that an entry has.
pub(super) struct KeywordMatch<T> {
    pub value: T,
    /// The number of its keywords.
    pub length: usize,
}

impl<T: Copy> Keywords<T> {
    pub fn new(patterns: impl Iterator<Item = (&'static str, T)>) -> Keywords<T> {
        let mut index: HashMap<_, Vec<_>> = HashMap::default();
        for (pattern, value) in patterns {
            for word in split_first(pattern).0.split('|') {
                index.entry(word).or_default().push((pattern, value));
            }
        }
        Keywords(index)
    }

    /// Finds the patterns outside of stack frames.
    pub fn find(&self, entry: &LogEntry<'_>) -> Vec<KeywordMatch<T>> {
        let mut found = Vec::new();
        for at in entry.prose() {
            for &(pattern, value) in self.0.get(entry.word(at)).into_iter().flatten() {
                if matches(entry, at, entry.words[at].clause, pattern) {
                    let length = pattern.split(' ').filter(|word| *word != "*").count();
                    found.push(KeywordMatch { value, length });
                }
            }
        }
        found
    }
}

/// Whether an entry has a pattern anywhere, including its stack frames.
pub(super) fn has(entry: &LogEntry<'_>, pattern: &str) -> bool {
    entry.words.iter().enumerate().any(|(at, word)| matches(entry, at, word.clause, pattern))
}

fn matches(entry: &LogEntry<'_>, at: usize, clause: usize, pattern: &str) -> bool {
    match split_first(pattern) {
        // A field such as `disconnected=false` says the opposite.
        ("", _) => entry.word(at) != "false",
        _ if entry.words.get(at).is_none_or(|word| word.clause != clause) => false,
        ("*", rest) => (at..=at + MAX_SKIPPED).any(|at| matches(entry, at, clause, rest)),
        (first, rest) => {
            first.split('|').any(|word| word == entry.word(at)) && matches(entry, at + 1, clause, rest)
        }
    }
}

fn split_first(pattern: &str) -> (&str, &str) {
    pattern.split_once(' ').unwrap_or((pattern, ""))
}

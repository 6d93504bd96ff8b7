//! The description of a rule: what its findings mean, and what to do about them.

use super::diagnosis::Link;

/// How serious a finding is.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Severity {
    /// It works and could work better, or clients recovered from a short disturbance.
    Info,
    /// It costs time or availability, or data is at risk.
    Warning,
    /// Requests fail or data is lost.
    Error,
}

impl Severity {
    /// The name in lower case.
    pub fn name(self) -> &'static str {
        match self {
            Severity::Info => "info",
            Severity::Warning => "warning",
            Severity::Error => "error",
        }
    }
}

/// A kind of finding.
#[derive(PartialEq, Eq, Hash, Debug)]
pub struct Kind {
    /// The identifier, such as `metadata-storm`.
    pub id: &'static str,
    /// The usual severity. That of a finding also depends on the outcome.
    pub severity: Severity,
    /// A short description.
    pub title: &'static str,
    /// The evidence that a finding needs.
    pub when: &'static str,
    /// The reason why it matters.
    pub why: &'static str,
    /// What to do in general, with the config names of the Java client.
    pub action: &'static str,
    /// The KIP or the part of Kafka's documentation that describes the behavior.
    pub reference: &'static str,
    /// The ids of its possible consequences, and what they must have in common with it.
    pub(super) explains: &'static [(Link, &'static [&'static str])],
}

impl Kind {
    /// All kinds. Among findings of the same severity, this is the order of a diagnosis.
    pub fn all() -> impl Iterator<Item = &'static Kind> {
        super::conformance::kinds::kinds().chain(super::rules::KINDS.iter().copied())
    }

    /// The kind with this id.
    pub fn find(id: &str) -> Option<&'static Kind> {
        Kind::all().find(|kind| kind.id == id)
    }

    /// The ids of the findings that it can be the cause of.
    pub fn explains(&self) -> impl Iterator<Item = &'static str> {
        self.explains.iter().flat_map(|(_, ids)| ids.iter().copied())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kinds_are_described_in_short_sentences() {
        let mut ids: Vec<&str> = Kind::all().map(|kind| kind.id).collect();
        ids.sort_unstable();
        assert_eq!(ids.windows(2).find(|pair| pair[0] == pair[1]), None);
        for kind in super::super::rules::KINDS {
            let is_id = kind.id.chars().all(|letter| letter.is_ascii_lowercase() || letter == '-');
            assert!(is_id && kind.title.len() <= 55 && kind.when.ends_with('.'), "{}", kind.id);
            for text in [kind.why, kind.action] {
                assert!(text.ends_with('.') && text.is_ascii() && text.len() < 160, "{}: {text}", kind.id);
            }
        }
    }

    #[test]
    fn consequences_exist() {
        for id in Kind::all().flat_map(Kind::explains) {
            assert!(Kind::find(id).is_some(), "{id}");
        }
    }
}

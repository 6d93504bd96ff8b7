//! The description of a rule: what its findings mean, and what to do about them.

use super::Id;
use super::diagnosis::Link;
use crate::analysis::TableKind;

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
    /// The evidence that a finding needs: a line for each trigger, any of which is enough, and a last line on the
    /// severity.
    pub when: &'static str,
    /// The reason why it matters.
    pub why: &'static str,
    /// What to do in general, with the config names of the Java client.
    pub action: &'static str,
    /// The KIP or the part of Kafka's documentation that describes the behavior.
    pub reference: &'static str,
    /// The ids of its possible consequences, and what they must have in common with it.
    pub(super) explains: &'static [(Link, &'static [Id])],
    /// The harm that it shows, which decides on its rank and on whether a harmless cause excuses it.
    pub(super) harm: Harm,
    /// Its part in the outage of a broker.
    pub(super) role: Role,
    /// The error codes that its rule judges. `request-refused` and `keeps-failing` take all others.
    pub(super) codes: Codes,
    /// The fields or tables that show a reader that it is true.
    pub(in crate::analysis) proof: Proof,
}

/// The `when` of a kind. The severity is that of the rule; the diagnosis can change it for a cause or a consequence.
macro_rules! when {
    (any_of: [$($trigger:literal,)+], severity: $severity:literal,) => {
        concat!($($trigger, "\n",)+ $severity)
    };
}
pub(super) use when;

impl Kind {
    /// All kinds. Among findings of the same severity, this is the order of a diagnosis.
    pub fn all() -> impl Iterator<Item = &'static Kind> {
        Id::ALL.iter().map(|id| id.kind())
    }

    /// The kind with this id.
    pub fn find(id: &str) -> Option<&'static Kind> {
        Kind::all().find(|kind| kind.id == id)
    }

    /// This kind under a title that names a cause. It keeps its id, so options and links treat both alike.
    pub(super) const fn titled(&self, title: &'static str) -> Kind {
        Kind { title, ..*self }
    }

    /// The ids of the findings that it can be the cause of.
    pub fn explains(&self) -> impl Iterator<Item = &'static str> {
        let linked = self.explains.iter().flat_map(|(_, ids)| ids.iter().map(|id| id.kind()));
        let of_outage = Kind::all().filter(|kind| self.role == Role::Outage && kind.role.follows_outages());
        linked.chain(of_outage).map(|kind| kind.id)
    }

    /// Whether it reports bytes that cannot be decoded, in a message or in a log file.
    #[doc(hidden)]
    pub fn is_about_malformed_input(&self) -> bool {
        self.is_among(&[Id::MalformedMessage, Id::DamagedLog])
    }

    /// Whether it reports bytes that break the protocol. The evidence of such a finding is also its cause.
    pub(in crate::analysis) fn is_about_conformance(&self) -> bool {
        self.is_among(Id::CONFORMANCE)
    }

    /// The triggers, and the sentences on the severity.
    pub(in crate::analysis) fn triggers_and_severity(&self) -> (Vec<&'static str>, &'static str) {
        let mut lines: Vec<_> = self.when.lines().collect();
        let severity = lines.pop().unwrap_or_default();
        (lines, severity)
    }

    /// Whether it is one of some kinds.
    pub(super) fn is_among(&self, ids: &[Id]) -> bool {
        ids.iter().any(|id| id.kind().id == self.id)
    }
}

/// The harm that a warning or an error of some kind shows.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Harm {
    /// Records are lost, doubled or reordered. This ranks before findings of the same severity that only cost time.
    Records,
    /// It is a fault or a cost of its own, and stays as serious whatever has caused it.
    Own,
    /// None yet: it could do harm one day. It ranks behind other warnings, and if it was always so, behind even a
    /// mild incident.
    Risk,
    /// It is info by itself, but no excuse: it can have serious consequences, and is then as serious as they are.
    OfConsequences,
    /// It passes with its cause. A warning becomes info if the cause is harmless, such as a quick restart.
    Passing,
    /// It passes with its cause, and a harmless one excuses an error too.
    PassingEvenAsError,
}

/// The part that a finding can have in the outage of a broker.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Role {
    /// It can report the outage itself. Its rule says which findings do.
    Outage,
    /// It is a consequence if it begins during an outage, and then needs no action of its own.
    Symptom,
    /// It is a consequence too, but the end of the outage does not repair it. So it keeps its action.
    Damage,
    /// Its time alone does not link it to an outage.
    Independent,
}

impl Role {
    pub fn follows_outages(self) -> bool {
        matches!(self, Role::Symptom | Role::Damage)
    }
}

/// The error codes that a rule judges.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Codes {
    /// These codes, whatever the request.
    All(&'static [i16]),
    /// These codes, for the requests that clients repeat after them.
    Retriable(&'static [i16]),
}

impl Codes {
    pub const NONE: Codes = Codes::All(&[]);

    pub fn contains(self, code: i16) -> bool {
        let (Codes::All(codes) | Codes::Retriable(codes)) = self;
        codes.contains(&code)
    }
}

/// Messages to show beside those of the evidence.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Related {
    /// The request or the response of each.
    Pair,
    /// The client's last exchange of this API before the first message.
    Previous(&'static str),
    /// The client's first exchange of this API after the first message.
    Next(&'static str),
}

/// The fields or tables that prove a finding.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Proof {
    /// The names of fields, with commas between them. Links in reports open at the first one that a message has.
    pub fields: &'static str,
    /// The messages that belong to them.
    pub related: &'static [Related],
    /// The number of messages of the evidence to show.
    pub examples: usize,
    /// The tables of the statistics, if the proof is a sum over many messages.
    pub tables: Option<&'static [TableKind]>,
}

impl Proof {
    /// All fields of a request and of its response.
    pub const EXCHANGE: Proof = Proof::fields("body").with(&[Related::Pair]);

    /// Some fields of one message of the evidence.
    pub const fn fields(fields: &'static str) -> Proof {
        Proof { fields, related: &[], examples: 1, tables: None }
    }

    /// The rows of the finding's subject in tables of `stats`.
    pub const fn tables(tables: &'static [TableKind]) -> Proof {
        Proof { tables: Some(tables), ..Proof::fields("body") }
    }

    /// Names the fields to show if a reader opens a message instead of the tables.
    pub const fn and_fields(self, fields: &'static str) -> Proof {
        Proof { fields, ..self }
    }

    /// Adds related messages.
    pub const fn with(self, related: &'static [Related]) -> Proof {
        Proof { related, ..self }
    }

    /// Shows several messages of the evidence, if one is not enough.
    pub const fn examples(self, examples: usize) -> Proof {
        Proof { examples, ..self }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kinds_are_described_in_short_sentences() {
        for kind in Kind::all().skip_while(|kind| kind.id != Id::AdvertisedLoopback.kind().id) {
            let is_id = kind.id.chars().all(|letter| letter.is_ascii_lowercase() || letter == '-');
            assert!(is_id && kind.title.len() <= 55 && kind.when.ends_with('.'), "{}", kind.id);
            for text in [kind.why, kind.action] {
                assert!(text.ends_with('.') && text.is_ascii() && text.len() < 160, "{}: {text}", kind.id);
            }
        }
    }

    #[test]
    fn each_kind_has_triggers_and_names_its_usual_severity() {
        for kind in Kind::all() {
            let (triggers, severity) = kind.triggers_and_severity();
            assert!(!triggers.is_empty() && triggers.iter().all(|one| one.ends_with('.')), "{}", kind.id);
            assert!(severity.to_lowercase().contains(kind.severity.name()), "{}", kind.id);
        }
    }

    #[test]
    fn each_id_is_the_name_of_its_variant() {
        for id in Id::ALL {
            assert_eq!(id.kind().id.replace('-', ""), format!("{id:?}").to_lowercase());
        }
    }

    #[test]
    fn no_error_code_has_two_rules() {
        for code in -1..=i16::from(u8::MAX) {
            let ids =
                Vec::from_iter(Kind::all().filter(|kind| kind.codes.contains(code)).map(|kind| kind.id));
            assert!(ids.len() <= 1, "{code}: {ids:?}");
        }
    }
}

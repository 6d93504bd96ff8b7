//! The result of a check.

use std::fmt;
use std::net::{IpAddr, SocketAddr};

use crate::analysis::findings::diagnosis::{Key, Span};
use crate::analysis::findings::kind::{Harm, Proof};
use crate::analysis::findings::{Evidence, Kind, Severity};
use crate::analysis::names::listed_as;
use crate::capture::{Duration, Time};
use crate::support::budget::Incomplete;
use crate::support::escape;

/// Everything that a check found.
#[derive(Debug)]
pub struct Findings {
    /// The findings, the most serious first; only an old warning or a risk follows a milder incident. Causes of
    /// the same kind and severity follow each other, and their consequences come right after them.
    pub list: Vec<Finding>,
    /// The number of messages that were checked.
    pub messages: u64,
    /// The parts of the input that could not be judged, each as a phrase: "3 encrypted connections".
    pub not_judged: Vec<String>,
    /// At most three phrases on the errors and waits that no finding explains. Their wording can change in any release.
    pub unexplained: Vec<String>,
    /// What happened to the records of a capture, in at most 14 lines. Their wording can change in any release.
    pub summary: Vec<String>,
    /// Whether counts are lower bounds, since messages were missed, truncated or not decrypted.
    pub is_lower_bound: bool,
    /// For captures from several hosts: the offsets of their clocks, and the delay and the loss between them.
    pub(crate) capture_points: Vec<String>,
    pub(crate) incomplete: Vec<Incomplete>,
    /// Whether a period or conditions for content have selected among the findings.
    pub(crate) is_selection: bool,
    /// Whether the filter has removed messages, so that a summary of the traffic would mislead.
    pub(crate) is_filtered: bool,
    /// Whether a filter by host or connection has kept connections from the analysis.
    pub(crate) omits_connections: bool,
    /// The number of files of a log directory that were checked.
    pub(crate) files: u64,
    /// Whether all that is malformed in a capture is extra bytes that Kafka ignores.
    #[doc(hidden)]
    pub is_only_padded: bool,
    /// The time of the first message, or of the first packet if there is no message.
    pub(crate) start: Option<Time>,
    /// The time from the first packet to the last.
    pub(crate) duration: Option<Duration>,
}

impl Findings {
    /// Causes of the same kind and severity, each group with its consequences.
    pub fn diagnoses(&self) -> impl Iterator<Item = (&[Finding], &[Finding])> {
        let is_same = |a: &Finding, b: &Finding| {
            b.cause.is_some() || a.cause.is_none() && (a.kind.id, a.severity) == (b.kind.id, b.severity)
        };
        self.list.chunk_by(is_same).map(|all| all.split_at(all.partition_point(|one| one.cause.is_none())))
    }

    /// Whether a finding is a cause, or a consequence that does not end with its cause.
    pub(crate) fn has_own_action(&self, finding: &Finding) -> bool {
        finding.cause.is_none_or(|cause| finding.outlives(&self.list[cause]))
    }

    /// Whether nothing has gone wrong: all findings are info about a risk, or about traffic outside of the capture.
    #[doc(hidden)]
    pub fn is_healthy(&self) -> bool {
        self.list.iter().all(|found| {
            found.severity == Severity::Info && (found.is_aside || found.kind.harm == Harm::Risk)
        })
    }

    /// Whether a finding within the filter's period is at least this serious.
    #[doc(hidden)]
    pub fn reaches(&self, severity: Severity) -> bool {
        self.list.iter().any(|finding| finding.severity >= severity && !finding.is_outside_period)
    }

    /// Whether no message and no file was checked, so that a lack of findings says nothing.
    pub fn is_of_nothing(&self) -> bool {
        self.messages == 0 && self.files == 0
    }

    /// Whether the input had any packet or message, selected or not.
    #[doc(hidden)]
    pub fn has_traffic(&self) -> bool {
        self.start.is_some()
    }

    /// Whether the memory budget sufficed. If not, findings can be missing.
    pub fn is_complete(&self) -> bool {
        self.incomplete.is_empty()
    }
}

/// Something that is wrong or could be better. Its texts can have any characters from the input.
#[derive(Debug)]
pub struct Finding {
    /// Its kind.
    pub kind: &'static Kind,
    /// How serious it turned out to be.
    pub severity: Severity,
    /// The client, broker, group or topic that it is about.
    pub subject: Subject,
    /// The observations and the likely cause as one paragraph.
    pub detail: String,
    /// What the input shows, as sentences with one fact each. The first one states the symptom.
    pub observations: Vec<String>,
    /// What is inferred from the observations. `None` if they do not favor one cause.
    pub likely_cause: Option<String>,
    /// The addresses, offsets and settings behind the detail, by name.
    pub facts: Vec<(&'static str, Fact)>,
    /// What to do in this case, with the config names of the client's library.
    pub action: String,
    /// The evidence.
    pub evidence: Evidence,
    /// The index of its root cause in [`Findings::list`], if it is a consequence.
    pub cause: Option<usize>,
    /// Whether it lies outside of the filter's period, and is only listed as the cause of a finding within it.
    pub is_outside_period: bool,
    /// The few words that stand for it in a list of consequences, if they say more than its title.
    pub(in crate::analysis) brief: Option<String>,
    /// The figure in those words. Of several consequences of one kind, that with the highest is shown.
    pub(in crate::analysis) figure: i64,
    /// The records that it has harmed. A report adds up those of similar findings.
    pub(in crate::analysis) toll: Option<Toll>,
    /// Whether those words name its subject.
    pub(in crate::analysis) is_subject_in_brief: bool,
    /// A value over time that shows it, and the name of the value.
    pub(crate) series: Option<(&'static str, Vec<(Time, i64)>)>,
    /// The offset of the record in the first message that it is about.
    pub(crate) record: Option<i64>,
    /// Whether its action only says where to look for a cause.
    pub(in crate::analysis) is_unexplained: bool,
    /// An observation on records that the consumer fails at. It also explains a loop that has led to this finding.
    pub(in crate::analysis) clue: Option<String>,
    /// Whether its action is void if another finding is its cause.
    pub(in crate::analysis) yields_to_cause: bool,
    /// Whether its connections are compared with those that work at the same listener.
    pub(in crate::analysis) is_contrasted: bool,
    /// Whether traffic outside of the capture most likely explains it. The text gives it only one line.
    pub(in crate::analysis) is_aside: bool,
    /// The names of its topics that no message states.
    pub(in crate::analysis) inferred_topics: Vec<String>,
    /// What shows that it is true. Usually that of its kind.
    pub(in crate::analysis) proof: Proof,
    pub(in crate::analysis) keys: Vec<Key>,
    pub(in crate::analysis) span: Span,
}

impl Finding {
    pub(in crate::analysis) fn new(
        kind: &'static Kind,
        subject: Subject,
        evidence: Evidence,
        symptom: String,
    ) -> Finding {
        Finding {
            kind,
            severity: kind.severity,
            subject,
            detail: String::new(),
            observations: vec![symptom],
            likely_cause: None,
            brief: None,
            figure: 0,
            toll: None,
            clue: None,
            is_subject_in_brief: false,
            facts: Vec::new(),
            action: kind.action.to_owned(),
            evidence,
            cause: None,
            is_outside_period: false,
            series: None,
            record: None,
            is_unexplained: false,
            yields_to_cause: false,
            is_contrasted: false,
            is_aside: false,
            inferred_topics: Vec::new(),
            proof: kind.proof,
            keys: Vec::new(),
            span: Span::default(),
        }
    }

    pub(in crate::analysis) fn fact(&mut self, name: &'static str, value: impl Into<Fact>) -> &mut Finding {
        self.facts.push((name, value.into()));
        self
    }

    /// Adds a fact if it is known.
    pub(in crate::analysis) fn known(
        &mut self,
        name: &'static str,
        value: Option<impl Into<Fact>>,
    ) -> &mut Finding {
        self.facts.extend(value.map(|value| (name, value.into())));
        self
    }

    /// Adds an observation: a whole sentence that anyone can verify in the input.
    pub(in crate::analysis) fn and(&mut self, sentence: impl Into<String>) -> &mut Finding {
        self.observations.push(sentence.into());
        self
    }

    /// Adds the explanation of a broker.
    pub(in crate::analysis) fn quote(&mut self, message: &str) -> &mut Finding {
        self.and(format!("The broker's error message is \"{message}\".")).fact("errorMessage", message)
    }

    /// Adds sentences to the likely cause.
    pub(in crate::analysis) fn infer(&mut self, sentences: impl Into<String>) -> &mut Finding {
        self.likely_cause = Some(match self.likely_cause.take() {
            Some(earlier) => format!("{earlier} {}", sentences.into()),
            None => sentences.into(),
        });
        self
    }

    /// Sets the words for a list of consequences: "56 records redelivered". They repeat figures of the observations.
    /// Their figure is the count of the evidence, unless [`Finding::with_figure`] follows.
    pub(in crate::analysis) fn in_brief(&mut self, words: impl Into<String>) -> &mut Finding {
        self.brief = Some(words.into());
        self.with_figure(self.evidence.count)
    }

    /// Sets the figure by which the words for a list of consequences are compared. Higher is worse.
    pub(in crate::analysis) fn with_figure(&mut self, figure: impl TryInto<i64>) -> &mut Finding {
        self.figure = figure.try_into().unwrap_or(i64::MAX);
        self
    }

    /// States what happened to a number of records, such as "rejected".
    pub(in crate::analysis) fn with_toll(
        &mut self,
        records: impl TryInto<u64>,
        fate: &'static str,
    ) -> &mut Finding {
        self.toll = records.try_into().ok().map(|records| Toll { records, fate });
        self
    }

    /// Sets words for a list of consequences that name the subject, so that the list does not repeat it.
    pub(in crate::analysis) fn in_brief_with_subject(&mut self, words: impl Into<String>) -> &mut Finding {
        self.is_subject_in_brief = true;
        self.in_brief(words)
    }

    /// Whether it is about the subject of another finding, or about the group of that client.
    pub(in crate::analysis) fn has_subject_of(&self, other: &Finding) -> bool {
        match (&self.subject, &other.subject) {
            (Subject::Group(_), Subject::Client { .. }) => {
                self.keys.iter().any(|key| matches!(key, Key::Group(_)) && other.keys.contains(key))
            }
            (own, other) => own == other,
        }
    }

    /// Its subject, with the topics whose names are only inferred: "group billing, topic orders (inferred)".
    pub(crate) fn marked_subject(&self) -> String {
        let inferred = &self.inferred_topics;
        match &self.subject {
            subject if inferred.is_empty() => subject.to_string(),
            Subject::Topic(name) if *inferred == [name.as_str()] => format!("{} (inferred)", self.subject),
            subject => format!("{subject}, {} (inferred)", escape::line(&listed_as("topic", inferred))),
        }
    }

    /// Writes the detail and the times, once nothing more is added.
    pub(in crate::analysis) fn complete(&mut self) {
        self.complete_times();
        self.detail = self.observations.join(" ");
        if let Some(cause) = &self.likely_cause {
            self.detail.push_str(" Likely cause: ");
            self.detail.push_str(cause);
        }
    }

    /// Replaces the general advice.
    pub(in crate::analysis) fn advise(&mut self, action: impl Into<String>) -> &mut Finding {
        self.action = action.into();
        self.is_unexplained = false;
        self.yields_to_cause = false;
        self
    }

    /// Sets the severity if a condition holds.
    pub(in crate::analysis) fn rate(&mut self, severity: Severity, condition: bool) -> &mut Finding {
        if condition {
            self.severity = severity;
        }
        self
    }

    /// Adds clients, brokers, topics or groups that are involved besides the subject.
    pub(in crate::analysis) fn involves(&mut self, keys: impl IntoIterator<Item = Key>) -> &mut Finding {
        self.keys.extend(keys);
        self
    }
}

/// A number of records, and what happened to them.
#[derive(Clone, Copy, Debug)]
pub(in crate::analysis) struct Toll {
    pub records: u64,
    pub fate: &'static str,
}

/// The value of a fact.
#[derive(Clone, PartialEq, Eq, Debug, serde::Serialize)]
#[serde(untagged)]
#[non_exhaustive]
pub enum Fact {
    /// An id, an offset, a count or a time in the unit that its name has.
    Number(i64),
    /// A name or an address.
    Text(String),
    /// Several values.
    List(Vec<Fact>),
}

macro_rules! facts {
    ($($variant:ident $from:ty),*) => {
        $(impl From<$from> for Fact {
            fn from(value: $from) -> Fact {
                Fact::$variant(value.into())
            }
        })*
    };
}
facts!(Number i32, Number i64, Text String, Text &str);

impl<T: Into<Fact>> From<Vec<T>> for Fact {
    fn from(values: Vec<T>) -> Fact {
        Fact::List(values.into_iter().map(Into::into).collect())
    }
}

/// The subject of a finding. It is displayed with control characters escaped.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
pub enum Subject {
    /// A client.
    Client {
        /// Its client id.
        id: Option<String>,
        /// Its address.
        address: IpAddr,
    },
    /// Clients that the memory budget has no room for.
    Clients,
    /// A broker, by its host and port.
    Broker(String),
    /// A relay, by the endpoint at which it listens.
    Relay(SocketAddr),
    /// A group.
    Group(String),
    /// A topic.
    Topic(String),
    /// A transactional id.
    TransactionalId(String),
    /// The connections of a host to a broker.
    Connections(IpAddr, SocketAddr),
    /// A file that is not a capture.
    File(String),
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Subject::Client { id: Some(id), address } if !id.is_empty() => {
                write!(f, "client {} at {address}", escape::line(id))
            }
            Subject::Client { address, .. } => write!(f, "client at {address}"),
            Subject::Clients => write!(f, "other clients"),
            Subject::Broker(address) => write!(f, "broker at {}", escape::line(address)),
            Subject::Relay(address) => write!(f, "relay at {address}"),
            Subject::Group(group) => write!(f, "group {}", escape::line(group)),
            Subject::Topic(topic) => write!(f, "topic {}", escape::line(topic)),
            Subject::TransactionalId(id) => write!(f, "transactional id {}", escape::line(id)),
            Subject::Connections(client, broker) => write!(f, "connections from {client} to {broker}"),
            Subject::File(name) => f.write_str(&escape::line(name)),
        }
    }
}

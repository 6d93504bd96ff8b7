//! From a list of findings to a diagnosis: causes first, each with its consequences.
//!
//! A finding is the cause of another one if its kind can explain it, both involve the same thing, and the
//! consequence begins while the cause is in effect.

use std::cmp::Reverse;
use std::net::IpAddr;

use foldhash::{HashMap, HashSet};

use super::time::between;
use super::{Finding, Kind, Severity};
use crate::analysis::cluster::{ClientKey, GroupKey, PartitionKey, TopicKey, TransactionKey};
use crate::capture::{Endpoint, Time};

/// The warnings that are as harmless as their cause. Other findings show harm by themselves.
const PASSING: [&str; 10] = [
    "reconnect-loop",
    "metadata-storm",
    "connection-churn",
    "error-burst",
    "wrong-broker",
    "slow-responses",
    "request-timeout",
    "broker-frozen",
    "packet-loss",
    "growing-lag",
];

/// Something that a finding involves.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Key {
    Client(ClientKey),
    Host(IpAddr),
    Broker(Endpoint),
    Topic(TopicKey),
    /// A partition, and with it its topic.
    Partition(PartitionKey),
    Group(GroupKey),
    Transaction(TransactionKey),
}

/// What a cause and its consequence must have in common, besides their time.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Link {
    Client,
    /// The address of a client. Connections that fail have no client id.
    Host,
    Broker,
    /// Both a host and a broker.
    Route,
    /// A topic, and one of its partitions if both findings name any.
    Topic,
    Partition,
    Group,
    Transaction,
    /// Nothing else: the cause affects the whole cluster.
    Time,
}

/// What a rule knows about the time of a finding, beyond the times of its evidence.
#[derive(Default, Debug)]
pub(super) struct Span {
    earliest_start: Option<Time>,
    latest_start: Option<Time>,
    end: Option<Time>,
    is_standing: bool,
}

impl Finding {
    /// States that it began somewhere between a time and its first evidence. The time is earlier for a condition
    /// that shows late, and later for a symptom whose first occurrences are normal.
    pub(super) fn may_begin_at(&mut self, time: impl Into<Option<Time>>) -> &mut Finding {
        let time = time.into();
        self.span.earliest_start = self.span.earliest_start.into_iter().chain(time).min();
        self.span.latest_start = self.span.latest_start.max(time);
        self
    }

    /// States that it is in effect beyond its last evidence.
    pub(super) fn lasts_until(&mut self, time: impl Into<Option<Time>>) -> &mut Finding {
        self.span.end = self.span.end.max(time.into());
        self
    }

    /// States that it is a configuration, which is in effect throughout the capture.
    pub(super) fn standing(&mut self) -> &mut Finding {
        self.span.is_standing = true;
        self
    }

    fn earliest_start(&self) -> Option<Time> {
        self.span.earliest_start.into_iter().chain(self.evidence.first()).min()
    }
}

/// The things that a finding involves, for look-up.
struct Involved {
    keys: HashSet<Key>,
    /// The topics of which it names partitions.
    narrowed: HashSet<TopicKey>,
}

impl Involved {
    fn new(finding: &Finding) -> Involved {
        let topic =
            |key: &Key| if let Key::Partition(partition) = key { Some(partition.topic) } else { None };
        let narrowed: HashSet<TopicKey> = finding.keys.iter().filter_map(topic).collect();
        let keys = finding.keys.iter().copied().chain(narrowed.iter().copied().map(Key::Topic)).collect();
        Involved { keys, narrowed }
    }

    /// The keys by which a link can be made.
    fn by(&self, link: Link) -> impl Iterator<Item = Key> {
        self.keys.iter().copied().filter(move |key| match key {
            Key::Client(client) => link == Link::Client && *client != ClientKey::OTHERS,
            Key::Host(_) => link == Link::Host,
            Key::Broker(_) => matches!(link, Link::Broker | Link::Route),
            Key::Topic(_) => link == Link::Topic,
            Key::Partition(_) => matches!(link, Link::Partition | Link::Topic),
            Key::Group(_) => link == Link::Group,
            Key::Transaction(_) => link == Link::Transaction,
        })
    }

    /// Whether a key that two findings have in common is enough for a link.
    fn is_linked(&self, other: &Involved, link: Link, common: Key) -> bool {
        match (link, common) {
            (Link::Route, _) => self.by(Link::Host).any(|host| other.keys.contains(&host)),
            (_, Key::Topic(topic)) => !self.narrowed.contains(&topic) || !other.narrowed.contains(&topic),
            _ => true,
        }
    }
}

/// Links consequences to their causes, and sorts the findings. An ignored cause still says how serious its
/// consequences are, which then stand alone.
pub(super) fn diagnose(mut findings: Vec<Finding>, ignored: &[String]) -> Vec<Finding> {
    let places: HashMap<&str, usize> = Kind::all().map(|kind| kind.id).zip(0..).collect();
    let rank = |finding: &Finding| (Reverse(finding.severity), places[finding.kind.id]);
    let is_shown = |finding: &Finding| ignored.iter().all(|id| id != finding.kind.id);
    findings
        .sort_by_cached_key(|found| (rank(found), Reverse(found.evidence.count), found.subject.to_string()));
    let mut roots = roots(&findings);
    for (index, root) in roots.iter_mut().enumerate() {
        let is_harmless = findings[*root].severity == Severity::Info;
        findings[index].rate(Severity::Info, is_harmless);
        if !is_shown(&findings[*root]) {
            *root = index;
        }
    }
    // A cause is as serious as its outcome.
    for (index, root) in roots.iter().enumerate() {
        if is_shown(&findings[index]) {
            findings[*root].severity = findings[*root].severity.max(findings[index].severity);
        }
    }
    let ranks: Vec<_> = findings.iter().map(rank).collect();
    let mut sorted: Vec<_> =
        findings.into_iter().enumerate().filter(|(_, finding)| is_shown(finding)).collect();
    sorted.sort_by_key(|(index, _)| (ranks[roots[*index]], roots[*index] != *index, ranks[*index].1));
    let moved: HashMap<usize, usize> = sorted.iter().map(|(index, _)| *index).zip(0..).collect();
    let cause = |index: usize| (roots[index] != index).then(|| moved[&roots[index]]);
    sorted.into_iter().map(|(index, finding)| Finding { cause: cause(index), ..finding }).collect()
}

/// The index of the root cause of each finding, which can be its own.
fn roots(findings: &[Finding]) -> Vec<usize> {
    let mut by_key: HashMap<(&str, Key), Vec<usize>> = HashMap::default();
    let mut causes: HashMap<&str, Vec<(&str, Link)>> = HashMap::default();
    for kind in Kind::all() {
        for (link, ids) in kind.explains {
            ids.iter().for_each(|id| causes.entry(id).or_default().push((kind.id, *link)));
        }
    }
    let involved: Vec<Involved> = findings.iter().map(Involved::new).collect();
    for (index, Finding { kind, .. }) in findings.iter().enumerate() {
        for key in kind.explains.iter().flat_map(|(link, _)| involved[index].by(*link)) {
            by_key.entry((kind.id, key)).or_default().push(index);
        }
    }
    let mut parents: Vec<usize> = (0..findings.len()).collect();
    let root = |parents: &[usize], mut index: usize| {
        while parents[index] != index {
            index = parents[index];
        }
        index
    };
    for (index, finding) in findings.iter().enumerate() {
        let own = &involved[index];
        let kinds = causes.get(finding.kind.id).into_iter().flatten();
        let wanted = kinds.flat_map(|&(id, link)| own.by(link).map(move |key| (id, link, key)));
        let candidates = wanted.filter_map(|(id, link, key)| {
            by_key.get(&(id, key))?.iter().copied().find(|cause| {
                can_explain(&findings[*cause], finding)
                    && own.is_linked(&involved[*cause], link, key)
                    && root(&parents, *cause) != index
            })
        });
        let cause = candidates.min();
        parents[index] = cause.unwrap_or(index);
    }
    (0..findings.len()).map(|index| root(&parents, index)).collect()
}

/// Whether the severities and the times of two findings allow that one is the cause of the other.
fn can_explain(cause: &Finding, effect: &Finding) -> bool {
    let is_passing = effect.kind.id == "no-response"
        || effect.severity < Severity::Error && PASSING.contains(&effect.kind.id);
    if cause.severity == Severity::Info && effect.severity > Severity::Info && !is_passing {
        return false;
    }
    let times = cause.earliest_start().zip(effect.evidence.times).filter(|_| !cause.span.is_standing);
    let Some((start, [first, last])) = times else { return cause.severity > Severity::Info };
    let end = cause.span.end.max(cause.evidence.last());
    let begins_meanwhile =
        Some(start) <= effect.span.latest_start.max(Some(first)) && effect.earliest_start() <= end;
    // A harmless disturbance does not explain something that lies mostly outside of it.
    let outside = between(first, start).max(0).saturating_add(between(end, last).max(0));
    begins_meanwhile && (cause.severity > Severity::Info || outside <= between(start, end))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::analysis::findings::time::SECOND;
    use crate::analysis::findings::{Evidence, Subject};

    fn finding(id: &str, port: u16, seconds: [i64; 2]) -> Finding {
        let evidence =
            Evidence { times: Some(seconds.map(|second| Time(second * SECOND))), ..Evidence::default() };
        let mut finding = Finding::new(Kind::find(id).unwrap(), Subject::Clients, evidence, String::new());
        finding.involves([Key::Broker(Endpoint { address: [10, 0, 0, 2].into(), port })]);
        finding
    }

    fn diagnosed(
        port: u16,
        seconds: [i64; 2],
        ignored: &[String],
    ) -> Vec<(&'static str, Severity, Option<usize>)> {
        let restart = Finding { severity: Severity::Info, ..finding("broker-down", 9092, [0, 5]) };
        let list = diagnose(vec![finding("no-response", port, seconds), restart], ignored);
        list.iter().map(|found| (found.kind.id, found.severity, found.cause)).collect()
    }

    #[test]
    fn a_restart_explains_only_its_broker_and_its_time() {
        let restart = ("broker-down", Severity::Info, None);
        assert_eq!(diagnosed(9092, [0, 0], &[]), [restart, ("no-response", Severity::Info, Some(0))]);
        for (port, seconds) in [(9093, [0, 0]), (9092, [0, 60])] {
            assert_eq!(diagnosed(port, seconds, &[]), [("no-response", Severity::Error, None), restart]);
        }
    }

    #[test]
    fn consequences_of_an_ignored_cause_stand_alone() {
        let ignored = ["broker-down".to_owned()];
        assert_eq!(diagnosed(9092, [0, 0], &ignored), [("no-response", Severity::Info, None)]);
    }
}

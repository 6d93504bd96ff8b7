//! From a list of findings to a diagnosis: causes first, each with its consequences.
//!
//! A finding is the cause of another one if its kind can explain it, both involve the same thing, and the
//! consequence begins while the cause is in effect.

use std::cmp::Reverse;
use std::hash::{BuildHasher, Hash};
use std::net::IpAddr;

use foldhash::{HashMap, HashSet};

use super::availability::identified;
use super::time::{SECOND, after, between};
use super::{Finding, Kind, Severity};
use crate::analysis::cluster::{
    ClientKey, Cluster, ClusterKey, GroupKey, NodeKey, PartitionKey, TopicKey, TransactionKey,
};
use crate::analysis::coverage::View;
use crate::capture::{Endpoint, Time};
use crate::support::sort::IndexSort;

/// The time for which a wrong configuration can have effects before it shows, such as until the next heartbeat.
const UNNOTICED: i64 = 10 * SECOND;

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

/// The findings about lost, doubled or reordered records. They come before those of the same severity that only cost
/// time.
const HARMING_RECORDS: [&str; 14] = [
    "aborted-records",
    "commit-mismatch",
    "duplicate-writes",
    "keys-spread",
    "log-truncated",
    "offset-out-of-range",
    "partitioner-mismatch",
    "records-deleted",
    "records-repeated",
    "records-skipped",
    "retry-duplicates",
    "retry-reordered",
    "topic-recreated",
    "unclean-election",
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
    /// A cluster with an id. It links nothing, but findings of different clusters are never linked.
    Cluster(ClusterKey),
    /// A broker as the holder of its replicas.
    Node(NodeKey),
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
    /// The cause is about a broker that has a replica of a partition of the consequence.
    Replica,
    Group,
    Transaction,
}

/// What a rule knows about the time of a finding, beyond the times of its evidence.
#[derive(Default, Debug)]
pub(super) struct Span {
    earliest_start: Option<Time>,
    latest_start: Option<Time>,
    end: Option<Time>,
    is_standing: bool,
    is_configured: bool,
    /// The time before which a standing finding is known not to have been in effect.
    not_before: Option<Time>,
    /// Whether its rule has said which nodes it concerns. Otherwise, its nodes are the last known replicas of its
    /// partitions, which can be others than at its time.
    names_nodes: bool,
    /// The kinds of causes that its own evidence speaks against.
    refuted_causes: &'static [&'static str],
    /// The kinds of consequences that it can only have if they have begun by a time.
    early_effects: Option<(&'static [&'static str], Time)>,
    /// Set if it is one of several episodes of its subject: a hash of what they must agree in to be folded.
    variant: Option<u64>,
    /// The episode with the greatest weight stands for the others.
    weight: i64,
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

    /// States that it is a configuration that shows as soon as it is used, and then stays in effect.
    pub(super) fn configured(&mut self) -> &mut Finding {
        self.span.is_configured = true;
        self.standing()
    }

    /// Gives a configuration its time. It has no start if the capture can lack earlier evidence.
    pub(super) fn date(&mut self, cluster: &Cluster) {
        if !self.span.is_configured {
            return;
        }
        let (coverage, first) = (cluster.coverage(), self.earliest_start());
        let mut views = self.keys.iter().filter_map(|key| match *key {
            Key::Client(client) => Some(View::from(client)),
            Key::Host(host) => Some(View::from(host)),
            Key::Broker(broker) => Some(View::from(broker)),
            _ => None,
        });
        if views.all(|view| coverage.has_beginning(view) && coverage.has_all_messages(view, None, first)) {
            self.span.not_before = first.map(|first| after(first, -UNNOTICED));
        }
    }

    /// States that it is in effect throughout the capture.
    pub(super) fn standing(&mut self) -> &mut Finding {
        self.span.is_standing = true;
        self
    }

    /// States that its evidence speaks against these kinds of causes.
    pub(super) fn refutes(&mut self, ids: &'static [&'static str]) -> &mut Finding {
        self.span.refuted_causes = ids;
        self
    }

    /// States that these kinds of consequences cannot begin after its first evidence.
    pub(super) fn explains_only_earlier(&mut self, ids: &'static [&'static str]) -> &mut Finding {
        self.span.early_effects = self.evidence.first().map(|first| (ids, first));
        self
    }

    /// States that it is one episode. After each has been linked to its cause, those with the same subject,
    /// variant, severity and cause are folded into the one with the greatest weight.
    pub(super) fn episode(&mut self, variant: impl Hash, weight: i64) -> &mut Finding {
        self.span.variant = Some(foldhash::quality::FixedState::default().hash_one(variant));
        self.span.weight = weight;
        self
    }

    /// Adds the clusters and the replicas that follow from what it involves.
    pub(super) fn locate(&mut self, cluster: &Cluster) {
        self.span.names_nodes = self.keys.iter().any(|key| matches!(key, Key::Node(_)));
        // A finding that names a node is about that one, and not about the other replicas of its partitions.
        let wants_replicas =
            !self.span.names_nodes && !self.kind.explains.iter().any(|(link, _)| *link == Link::Replica);
        let mut more = HashSet::default();
        for key in &self.keys {
            let scope = match *key {
                Key::Broker(endpoint) => identified(cluster, endpoint),
                Key::Topic(topic) | Key::Partition(PartitionKey { topic, .. }) => {
                    Some(cluster.cluster_of_topic(topic))
                }
                Key::Group(group) => Some(cluster.cluster_of_group(group)),
                Key::Node(node) => Some(node.cluster),
                _ => None,
            };
            more.extend(scope.filter(|scope| cluster.cluster_id(*scope).is_some()).map(Key::Cluster));
            if let Key::Partition(partition) = *key
                && let Some(replicas) = cluster.replicas(partition).filter(|_| wants_replicas)
            {
                more.extend(replicas.all.iter().map(|id| Key::Node(cluster.node_of(partition, *id))));
            }
        }
        self.keys.extend(more);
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
    clusters: Vec<Key>,
    names_nodes: bool,
}

impl Involved {
    fn new(finding: &Finding) -> Involved {
        let topic =
            |key: &Key| if let Key::Partition(partition) = key { Some(partition.topic) } else { None };
        let narrowed: HashSet<TopicKey> = finding.keys.iter().filter_map(topic).collect();
        let keys = finding.keys.iter().copied().chain(narrowed.iter().copied().map(Key::Topic)).collect();
        let clusters = finding.keys.iter().copied().filter(|key| matches!(key, Key::Cluster(_))).collect();
        Involved { keys, narrowed, clusters, names_nodes: finding.span.names_nodes }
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
            Key::Node(_) => link == Link::Replica,
            Key::Cluster(_) => false,
        })
    }

    /// Whether a key that two findings have in common is enough for a link.
    fn is_linked(&self, other: &Involved, link: Link, common: Key) -> bool {
        let are_located = !self.clusters.is_empty() && !other.clusters.is_empty();
        if are_located && !self.clusters.iter().any(|cluster| other.keys.contains(cluster)) {
            return false;
        }
        match (link, common) {
            (Link::Route, _) => self.by(Link::Host).any(|host| other.keys.contains(&host)),
            (Link::Partition, _) => !self.is_about_other_brokers(other),
            (_, Key::Topic(topic)) => !self.narrowed.contains(&topic) || !other.narrowed.contains(&topic),
            _ => true,
        }
    }

    /// Whether both findings say which brokers they concern, and have none in common. Two followers of one partition
    /// fail independently.
    fn is_about_other_brokers(&self, other: &Involved) -> bool {
        let mut brokers = self.by(Link::Replica).chain(self.by(Link::Broker));
        self.names_nodes && other.names_nodes && !brokers.any(|broker| other.keys.contains(&broker))
    }
}

/// Links consequences to their causes, and sorts the findings. An ignored cause still says how serious its
/// consequences are, which then stand alone.
pub(super) fn diagnose(mut findings: Vec<Finding>, ignored: &[String]) -> Vec<Finding> {
    let places: HashMap<&str, usize> = Kind::all().map(|kind| kind.id).zip(0..).collect();
    let rank = |finding: &Finding| (Reverse(finding.severity), places[finding.kind.id]);
    let is_shown = |finding: &Finding| ignored.iter().all(|id| id != finding.kind.id);
    findings
        .index_sort_by_key(|found| (rank(found), Reverse(found.evidence.count), found.subject.to_string()));
    let mut roots = roots(&findings);
    for (index, root) in roots.iter_mut().enumerate() {
        let is_harmless = findings[*root].severity == Severity::Info;
        // What a harmless cause cannot excuse directly, it cannot excuse through its consequences either.
        let stays_serious = is_harmless && shows_harm(&findings[index]);
        findings[index].rate(Severity::Info, is_harmless && !stays_serious);
        if stays_serious || !is_shown(&findings[*root]) {
            *root = index;
        }
    }
    // A cause is as serious as its outcome.
    for (index, root) in roots.iter().enumerate() {
        if is_shown(&findings[index]) {
            findings[*root].severity = findings[*root].severity.max(findings[index].severity);
        }
    }
    let kept = fold(&mut findings, &mut roots);
    // Causes of one kind and severity are shown together, so harm to records ranks all of them.
    let mut harmful = HashSet::default();
    for (finding, root) in findings.iter().zip(&roots) {
        let cause = &findings[*root];
        // Info about records is mostly on purpose, and says less than a finding that a reader could act on.
        if HARMING_RECORDS.contains(&finding.kind.id)
            && finding.severity > Severity::Info
            && is_shown(finding)
        {
            harmful.insert((cause.kind.id, cause.severity));
        }
    }
    let rank_by_harm = |finding: &Finding| {
        let (severity, place) = rank(finding);
        (severity, !harmful.contains(&(finding.kind.id, finding.severity)), place)
    };
    let ranks: Vec<_> = findings.iter().map(rank_by_harm).collect();
    let all = findings.into_iter().enumerate();
    let mut sorted: Vec<_> = all.filter(|(index, found)| kept[*index] == *index && is_shown(found)).collect();
    sorted.index_sort_by_key(|(index, _)| (ranks[roots[*index]], roots[*index] != *index, ranks[*index].2));
    let moved: HashMap<usize, usize> = sorted.iter().map(|(index, _)| *index).zip(0..).collect();
    let cause = |index: usize| (roots[index] != index).then(|| moved[&roots[index]]);
    sorted.into_iter().map(|(index, finding)| Finding { cause: cause(index), ..finding }).collect()
}

/// Folds episodes that are alike. Returns for each finding the index of the one that stands for it.
fn fold(findings: &mut [Finding], roots: &mut [usize]) -> Vec<usize> {
    let mut kept: Vec<usize> = (0..findings.len()).collect();
    let mut order = kept.clone();
    // Causes come first, since the consequences of folded causes are folded too.
    order.index_sort_by_key(|index| (roots[*index] != *index, Reverse(findings[*index].span.weight)));
    let mut groups = HashMap::default();
    for index in order {
        roots[index] = kept[roots[index]];
        let Finding { kind, subject, severity, span, .. } = &findings[index];
        let Some(variant) = span.variant else { continue };
        let cause = Some(roots[index]).filter(|root| *root != index);
        let (worst, count) =
            groups.entry((kind.id, subject.clone(), variant, *severity, cause)).or_insert((index, 0));
        *count += 1;
        kept[index] = *worst;
        if *worst != index {
            let evidence = std::mem::take(&mut findings[index].evidence);
            findings[*worst].evidence.merge(&evidence);
        }
    }
    for (worst, count) in groups.into_values().filter(|(_, count)| *count > 1) {
        findings[worst].and(format!("this is the worst of {count} episodes")).fact("episodes", count);
    }
    kept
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
            let cause = by_key.get(&(id, key))?.iter().copied().find(|cause| {
                can_explain(&findings[*cause], finding)
                    && own.is_linked(&involved[*cause], link, key)
                    && root(&parents, *cause) != index
            })?;
            // What happened to the broker itself explains more than what happened to one of its followers.
            Some((link == Link::Replica, cause))
        });
        let cause = candidates.min();
        parents[index] = cause.map_or(index, |(_, cause)| cause);
    }
    (0..findings.len()).map(|index| root(&parents, index)).collect()
}

/// Whether a finding is serious, whatever its cause.
fn shows_harm(finding: &Finding) -> bool {
    let is_passing = finding.kind.id == "no-response"
        || finding.severity < Severity::Error && PASSING.contains(&finding.kind.id);
    finding.severity > Severity::Info && !is_passing
}

/// Whether the severities, the evidence and the times of two findings allow that one is the cause of the
/// other.
fn can_explain(cause: &Finding, effect: &Finding) -> bool {
    if cause.severity == Severity::Info && shows_harm(effect) {
        return false;
    }
    if let Some((ids, last_start)) = cause.span.early_effects
        && ids.contains(&effect.kind.id)
        && effect.earliest_start() > Some(last_start)
    {
        return false;
    }
    if effect.span.refuted_causes.contains(&cause.kind.id) {
        return false;
    }
    if effect
        .evidence
        .first()
        .is_some_and(|first| effect.span.latest_start.max(Some(first)) < cause.span.not_before)
    {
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
    fn harm_to_records_comes_before_waiting_of_the_same_severity() {
        let first = |severity| {
            let lost = Finding { severity, ..finding("log-truncated", 9093, [9, 9]) };
            diagnose(vec![finding("broker-down", 9092, [0, 5]), lost], &[])[0].kind.id
        };
        assert_eq!([Severity::Error, Severity::Warning].map(first), ["log-truncated", "broker-down"]);
    }

    #[test]
    fn consequences_of_an_ignored_cause_stand_alone() {
        let ignored = ["broker-down".to_owned()];
        assert_eq!(diagnosed(9092, [0, 0], &ignored), [("no-response", Severity::Info, None)]);
    }

    #[test]
    fn a_cause_has_begun_when_its_effect_does() {
        for start in -20..=20 {
            let list = diagnose(
                vec![finding("no-response", 9092, [start, 30]), finding("broker-down", 9092, [0, 5])],
                &[],
            );
            assert_eq!(list[1].cause.is_some(), (0..=5).contains(&start), "{start}");
        }
    }

    #[test]
    fn a_listener_explains_only_the_hosts_that_it_refuses() {
        let is_linked = |host: u8| {
            let mut list =
                vec![finding("tls-expected", 9092, [9, 9]), finding("reconnect-loop", 9092, [0, 5])];
            list[0].standing().involves([Key::Host([10, 0, 0, 1].into())]);
            list[1].involves([Key::Host([10, 0, 0, host].into())]);
            diagnose(list, &[])[1].cause.is_some()
        };
        assert_eq!([1, 7].map(is_linked), [true, false]);
    }

    #[test]
    fn a_frozen_follower_does_not_explain_another_one() {
        let node = |id| Key::Node(NodeKey { cluster: ClusterKey::default(), id });
        let is_linked = |frozen: Option<i32>, has_inferred_nodes: bool| {
            let mut list =
                vec![finding("broker-frozen", 9093, [0, 5]), finding("slow-follower", 9092, [3, 4])];
            list[0].involves([Key::Partition(PartitionKey::default())]).involves(frozen.map(node));
            list[1].involves([Key::Partition(PartitionKey::default()), node(2)]);
            list[0].span.names_nodes = frozen.is_some();
            list[1].span.names_nodes = !has_inferred_nodes;
            diagnose(list, &[])[1].cause.is_some()
        };
        assert_eq!([Some(2), None, Some(3)].map(|frozen| is_linked(frozen, false)), [true, true, false]);
        assert!(is_linked(Some(3), true));
    }

    #[test]
    fn episodes_are_folded_by_their_cause() {
        let mut list = Vec::from([1, 2, 60, 70, 80].map(|start| finding("no-response", 9092, [start; 2])));
        list.iter_mut().for_each(|found| _ = found.episode((), 0));
        list.push(finding("broker-down", 9092, [0, 5]));
        let found: Vec<_> = diagnose(list, &[]).into_iter().map(|found| (found.cause, found.facts)).collect();
        let episodes = |count: i32| vec![("episodes", count.into())];
        assert_eq!(found, [(None, Vec::new()), (Some(0), episodes(2)), (None, episodes(3))]);
    }

    #[test]
    fn a_restart_does_not_excuse_an_error_through_a_pause() {
        for (severity, expected) in [(Severity::Warning, Severity::Info), (Severity::Error, Severity::Error)]
        {
            let list = vec![
                Finding { severity: Severity::Info, ..finding("broker-down", 9092, [0, 5]) },
                finding("broker-frozen", 9092, [1, 4]),
                Finding { severity, ..finding("wrong-broker", 9092, [2, 4]) },
            ];
            let list = diagnose(list, &[]);
            assert_eq!(list.iter().find(|found| found.kind.id == "wrong-broker").unwrap().severity, expected);
        }
    }
}

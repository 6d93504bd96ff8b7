//! What every finding about an outage says, whichever rule classifies it.

use foldhash::HashSet;

use super::Report;
use crate::analysis::cluster::{Cluster, ClusterMode, NodeKey};
use crate::analysis::coverage::View;
use crate::analysis::findings::diagnosis::Key;
use crate::analysis::findings::views::availability::FailedConnects;
use crate::analysis::findings::views::outages::{Outage, may_be_one_broker};
use crate::analysis::findings::{Evidence, Finding, Severity};
use crate::analysis::intervals::Periods;
use crate::analysis::names::{listed_as, listed_with_and};
use crate::capture::{Duration, Endpoint, Period, SECOND, Time};

/// The time by which a controller has replaced a leader that has died. `broker.session.timeout.ms` is 9 s by default.
pub const FENCED: Duration = Duration::from_secs(18);
/// The silence that is an error if it does not end.
const ENDLESS: Duration = Duration::from_secs(10);

/// The titles of an outage if the cluster's own view shows whether the broker is running.
pub const MISSING_TITLE: &str = "Broker is missing from the cluster";
pub const BLOCKED_TITLE: &str = "Broker is unreachable from this host";
pub const MISSING_CAUSE: &str = "The broker is down, stalled or cut off from the cluster.";
pub const CHECK_MISSING_BROKER: &str = "Check that the broker's host is up and reachable, and check the broker log. \
                                        If the broker is gone for good, move its replicas with \
                                        kafka-reassign-partitions.sh.";

/// What the metadata said about a broker during its outage.
#[derive(Clone, Copy, Default)]
pub struct Leadership {
    /// The time for which it was still named as a leader.
    pub kept: Duration,
    /// The time for which it was still among the brokers, as a leader or not.
    listed: Duration,
    pub was_fenced: bool,
    mode: Option<ClusterMode>,
}

impl Leadership {
    pub fn during(period: Option<Period>, node: Option<NodeKey>, cluster: &Cluster) -> Leadership {
        let Some((Period { start, end }, node)) = period.zip(node) else { return Leadership::default() };
        Leadership {
            kept: cluster.last_led(node, end).map_or(Duration::ZERO, |last| last - start),
            listed: cluster.last_listed(node, end).map_or(Duration::ZERO, |last| last - start),
            was_fenced: cluster.has_left(node) || cluster.has_returned_since(node, start),
            mode: cluster.mode(node.cluster),
        }
    }

    /// Whether the broker stayed in the metadata for longer than a dead one does.
    pub fn outlasts_session(self) -> bool {
        self.listed >= FENCED && !self.was_fenced
    }

    pub fn state(self, finding: &mut Finding) {
        if self.outlasts_session() && self.kept < FENCED {
            finding
                .and(format!("Metadata still listed the broker {} into the outage.", self.listed))
                .fact("stillListedMs", self.listed.as_millis());
            return;
        }
        finding
            .and(format!("The broker was still listed as a leader {} into the outage.", self.kept))
            .fact("stillLeaderMs", self.kept.as_millis());
    }

    /// Names the causes of a leadership that outlasts the session.
    pub fn explain(self, finding: &mut Finding) {
        let timeout = match self.mode {
            Some(ClusterMode::ZooKeeper) => "zookeeper.session.timeout.ms",
            Some(ClusterMode::KRaft) => "broker.session.timeout.ms",
            None => "the broker's KRaft or ZooKeeper session timeout",
        };
        finding.because(
            "The broker is running but unreachable from this host, probably because of a firewall or a route. Less \
             likely, it has failed, and the cluster has no active controller to fence it.",
            format!(
                "Check firewalls and routes to this address, and the broker's listener. If the broker is not \
                 running, check that there is an active controller, and check {timeout}."
            ),
        );
    }
}

/// A proven silence, with what happened around it.
#[derive(Clone, Copy)]
pub struct Silent {
    pub length: Duration,
    /// The first answer after it.
    pub back: Option<Time>,
    /// Whether the capture shows that there was none.
    is_final: bool,
    have_peers_answered: bool,
}

impl Silent {
    pub fn of(outage: &Outage, report: &Report<'_>) -> Option<Silent> {
        let Report { availability, cluster, .. } = *report;
        let (silence, length) = outage.proven_silence(cluster)?;
        let Period { start, end } = silence.period;
        let back = outage.listeners.iter().filter_map(|at| availability.at(*at)?.answers.next(end)).min();
        let responses = View::from(silence.listener).responses().timing();
        let middle = Period::new(start + SECOND / 2, end - SECOND / 2);
        let peers = availability.peers(&outage.listeners, &silence.hosts, cluster);
        Some(Silent {
            length,
            back,
            is_final: back.is_none() && cluster.coverage().has_all_messages(responses, end, None),
            have_peers_answered: peers.iter().any(|(at, peer)| {
                peer.answers.overlaps(middle) && !may_be_one_broker(*at, silence.listener, cluster)
            }),
        })
    }

    pub fn sentence(self, broker: &str) -> String {
        format!("{broker} did not respond to any request for at least {}.", self.length)
    }

    /// Adds what belongs after its sentence.
    pub fn add_context(self, finding: &mut Finding) {
        finding.fact("silenceMs", self.length.as_millis()).disrupts();
        if self.have_peers_answered {
            finding.and("Other brokers kept responding.");
        }
    }

    pub fn add_outcome(self, finding: &mut Finding) {
        if self.is_final {
            finding
                .and("The broker did not respond again before the capture ended.")
                .rate(Severity::Error, self.length >= ENDLESS);
        }
    }
}

impl<'r> Report<'r> {
    /// Whether delays of up to `longest` are the usual price of a controlled shutdown. After a crash, writes wait for
    /// seconds before the leaders change.
    pub fn is_brief_handover(&self, delays: &Evidence, longest: Duration) -> bool {
        const AROUND: Duration = Duration::from_secs(10);
        let Some(Period { start, end }) = delays.times else { return false };
        let handovers = self.handovers.get_or_init(|| handovers(self.cluster));
        let is_crash = |outage: &Outage| {
            let is_sudden = !outage.connects.is_empty()
                && outage.connects.iter().all(|(_, failed)| failed.handover.is_none());
            // Connections fail before the leaders change, and not after.
            is_sudden
                && outage.period().is_some_and(|down| {
                    down.overlaps(Period::new(start - AROUND, end))
                        && !handovers.overlaps(Period::new(down.start - AROUND, down.start + SECOND))
                })
        };
        !self.outages.iter().any(is_crash)
            && longest < SECOND
            && [start, end].iter().all(|time| handovers.overlaps(Period::new(*time - AROUND, *time + AROUND)))
    }

    /// The [unreachable](super::Availability::unreachable) listeners of each broker that has never worked.
    pub fn never_reached(&self) -> Vec<Vec<(Endpoint, &'r FailedConnects)>> {
        let unreachable: HashSet<Endpoint> = self.availability.unreachable().map(|(at, _)| at).collect();
        let listeners = |outage: &'r Outage| {
            let all = outage.connects.iter().map(|(at, failed)| (*at, failed));
            all.filter(|(at, _)| unreachable.contains(at)).collect()
        };
        self.outages.iter().filter(|outage| !outage.has_worked(self.availability)).map(listeners).collect()
    }
}

/// The times at which leadership moved away from a broker that left the ISR or the cluster, or back to it.
fn handovers(cluster: &Cluster) -> Periods {
    let mut times = Periods::default();
    for (partition, history) in cluster.histories() {
        let was_away = |id: i32| {
            let node = cluster.node_of(partition, id);
            let mut listings = history.listings().map(|period| &period.replicas);
            cluster.has_left(node)
                || cluster.returned_at(node).is_some()
                || listings.any(|replicas| replicas.all.contains(&id) && !replicas.in_sync.contains(&id))
        };
        for change in history.leader_changes().filter(|change| !change.was_offline) {
            if [change.old, change.new].iter().filter_map(|period| period.replicas.leader).any(was_away) {
                times.add(change.new.first.time);
            }
        }
    }
    times
}

impl Finding {
    /// States that its delays are those of [a brief handover](Report::is_brief_handover).
    pub(in crate::analysis) fn excuse_by_handover(&mut self) -> &mut Finding {
        self.and("Partition leaders changed at about that time.").rate(Severity::Info, true).because(
            "A controlled shutdown or restart of a broker.",
            "Unless this was a planned restart, check the broker logs for what stopped the broker.",
        )
    }

    /// States that the silent broker is [missing from the cluster](crate::analysis::findings::views::absences).
    pub(in crate::analysis::findings) fn blame_missing(&mut self, node: NodeKey) -> &mut Finding {
        self.and(format!("Broker {} was missing from the broker list in later Metadata.", node.id))
            .because(MISSING_CAUSE, CHECK_MISSING_BROKER)
    }

    /// Names the hosts that failed to connect. A firewall can drop the packets of some hosts only.
    pub(in crate::analysis::findings) fn name_callers(&mut self, failed: &FailedConnects) -> &mut Finding {
        self.and(format!("The attempts came from {}.", listed_as("host", &failed.callers)))
            .fact("hosts", Vec::from_iter(failed.callers.iter().map(|host| host.to_string())))
    }

    /// States the endpoints of an outage, if there are several.
    pub(in crate::analysis) fn affects(&mut self, listeners: &[Endpoint]) -> &mut Finding {
        if listeners.len() > 1 {
            self.and(format!("The outage affected {}.", listed_with_and(listeners)))
                .fact("listeners", Vec::from_iter(listeners.iter().map(Endpoint::to_string)))
                .involves(listeners.iter().copied().map(Key::Broker));
        }
        self
    }
}

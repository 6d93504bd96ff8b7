//! Links symptoms to the outage during which they began.
//!
//! A failing broker reaches every client through coordinators and replicas, and a capture shows few of those paths.
//! So the time and the cluster are enough for a link. The brokers that a symptom names only choose among outages.

use std::cmp::Reverse;

use super::links::{Involved, Key};
use super::span::{is_refuted, lies_mostly_within};
use super::{is_harmless, shows_harm};
use crate::analysis::findings::Finding;
use crate::analysis::findings::kind::Role;
use crate::capture::{Duration, Period, SECOND, Time};

/// The time after an outage in which leaders move back and clients catch up.
const AFTERMATH: Duration = Duration::from_secs(10);
/// The time after which a cluster works without a failed broker. By default, a follower leaves the ISR within 45 s.
pub const SETTLED: Duration = Duration::from_secs(60);
/// The time after a failover from which on a lag should shrink, and a transaction should have ended.
const RECOVERY: Duration = Duration::from_secs(20);

/// What a rule knows about the part of a finding in an outage.
#[derive(Default, Debug)]
pub struct IncidentPart {
    /// Set if the finding reports an outage.
    failed: Option<FailedBroker>,
    /// The role, if it is not that of its kind.
    role: Option<Role>,
    /// Whether only the outage of a broker that it names can explain it.
    is_local: bool,
    is_planned: bool,
    /// For an outage: the time from which on the cluster had leaders again.
    failover: Option<Time>,
    /// For a symptom: the time up to its last evidence in which all requests of its client succeeded.
    success: Option<Period>,
}

#[derive(Debug)]
struct FailedBroker {
    /// Its node and its listeners, as far as they are known.
    keys: Vec<Key>,
    reach: Reach,
}

/// The symptoms that the failure of a broker explains.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Reach {
    Cluster,
    /// Only those that name the broker, because it still works for others or was gone long before.
    Broker,
    /// Also new symptoms of its replicas, because the capture does not show when it failed.
    Replicas,
}

/// How a symptom refers to a failed broker, from the weakest evidence to the strongest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Mention {
    None,
    /// The broker has a replica of one of its partitions.
    Replica,
    /// Its requests went to the broker.
    Listener,
    /// Its evidence blames the broker.
    Node,
}

/// An outage that explains a symptom.
#[derive(Clone, Copy)]
pub(super) struct OutageLink {
    pub outage: usize,
    /// Whether the symptom passed with the outage, and so is as harmless as that.
    pub may_excuse: bool,
    mention: Mention,
    /// Whether the symptom began before the aftermath.
    is_during: bool,
}

impl OutageLink {
    /// Whether the symptom was seen at the failed broker, or blames it.
    pub fn is_direct(self) -> bool {
        self.is_during && self.mention >= Mention::Listener
    }
}

impl Finding {
    /// States that it reports the failure of the broker with these listeners and this node.
    pub(crate) fn outage_of(&mut self, broker: impl IntoIterator<Item = Key>, reach: Reach) -> &mut Finding {
        self.span.incident.failed = Some(FailedBroker { keys: Vec::from_iter(broker), reach });
        self
    }

    /// States that it has another role than the rest of its kind.
    pub(crate) fn with_role(&mut self, role: Role) -> &mut Finding {
        self.span.incident.role = Some(role);
        self
    }

    /// States that only the outage of a broker that it names can explain it.
    pub(crate) fn local(&mut self) -> &mut Finding {
        self.span.incident.is_local = true;
        self
    }

    /// States that other brokers had taken over by a time, or the failed one was back.
    pub(crate) fn fails_over_at(&mut self, time: Option<Time>) -> &mut Finding {
        self.span.incident.failover = time;
        self
    }

    /// States that it went on although all requests of its client succeeded in this period.
    pub(crate) fn persists_despite(&mut self, success: Option<Period>) -> &mut Finding {
        self.span.incident.success = success;
        self
    }

    /// Whether it went on for so long after the failover of an outage that it is a fault of its own.
    fn outlasts(&self, outage: &Finding) -> bool {
        let Some((failover, success)) = outage.span.incident.failover.zip(self.span.incident.success) else {
            return false;
        };
        success.end - failover >= RECOVERY && success.duration() >= AFTERMATH
    }

    /// Whether two outages are of one broker at one time, such as its crash and the stop of its replication.
    fn is_same_outage(&self, other: &Finding) -> bool {
        let brokers = self.span.incident.failed.as_ref().zip(other.span.incident.failed.as_ref());
        brokers.is_some_and(|(own, other)| own.keys.iter().any(|key| other.keys.contains(key)))
            && self
                .time_in_effect()
                .zip(other.time_in_effect())
                .is_some_and(|(own, other)| own.overlaps(other))
    }

    pub(crate) fn is_outage(&self) -> bool {
        self.span.incident.failed.is_some()
    }

    /// Whether it is an outage that was in effect at some time of a period, and more than a short disturbance.
    pub(crate) fn is_serious_outage_in(&self, period: Period) -> bool {
        self.is_outage()
            && !is_harmless(self)
            && self.time_in_effect().is_some_and(|own| own.overlaps(period))
    }

    /// States that it is a controlled shutdown. That stays as harmless as it is, and serious findings stand beside it.
    pub(crate) fn planned(&mut self) -> &mut Finding {
        self.span.incident.is_planned = true;
        self
    }

    pub(super) fn is_planned(&self) -> bool {
        self.span.incident.is_planned && is_harmless(self)
    }

    /// Whether it is an outage that began after the first sign of another finding, and so explains at most its rest.
    pub(super) fn is_outage_after(&self, effect: &Finding) -> bool {
        self.is_outage()
            && self.onset().zip(effect.onset()).is_some_and(|(own, other)| own.start > other.start + SECOND)
    }

    /// Whether it still needs its own action as a consequence of `cause`.
    pub(crate) fn outlives(&self, cause: &Finding) -> bool {
        self.role() == Role::Damage && cause.is_outage()
    }

    pub(super) fn role(&self) -> Role {
        self.span.incident.role.unwrap_or(self.kind.role)
    }
}

/// The one of some `outages` that explains a finding best. The most serious findings have the lowest indices.
pub(super) fn best_outage(
    findings: &[Finding],
    involved: &[Involved],
    symptom: usize,
    outages: impl Iterator<Item = usize> + Clone,
) -> Option<OutageLink> {
    if !findings[symptom].role().follows_outages() {
        return None;
    }
    let outlasted =
        Vec::from_iter(outages.clone().filter(|outage| findings[symptom].outlasts(&findings[*outage])));
    let outages = outages
        .filter(|outage| !outlasted.iter().any(|over| findings[*over].is_same_outage(&findings[*outage])));
    outages.filter_map(|outage| link(findings, involved, outage, symptom)).max_by_key(|link| {
        let came_first = !findings[link.outage].is_outage_after(&findings[symptom]);
        (link.mention == Mention::Node, link.is_during, came_first, link.mention, Reverse(link.outage))
    })
}

fn link(findings: &[Finding], involved: &[Involved], outage: usize, symptom: usize) -> Option<OutageLink> {
    let (cause, effect) = (&findings[outage], &findings[symptom]);
    let broker = cause.span.incident.failed.as_ref()?;
    let period = cause.time_in_effect()?;
    let onset = effect.onset()?;
    let with_aftermath = |period: Period| Period::new(period.start, period.end + AFTERMATH);
    if !with_aftermath(period).overlaps(onset)
        || is_refuted(cause, effect)
        || involved[symptom].is_in_other_cluster(&involved[outage])
    {
        return None;
    }
    let mention = mention(effect, &involved[symptom], broker)?;
    let times = effect.evidence.times?;
    // A harmless disturbance does not explain something that goes on long before or after it.
    let is_within = period.start - AFTERMATH <= times.start && times.end <= period.end + AFTERMATH;
    if is_harmless(cause) && !is_within && !lies_mostly_within(times, period) {
        return None;
    }
    let (is_direct, is_within_reach) = match broker.reach {
        Reach::Cluster => (mention >= Mention::Listener, true),
        Reach::Broker => (mention >= Mention::Listener, false),
        Reach::Replicas => {
            (mention == Mention::Listener, mention > Mention::None && !effect.span.was_always_so)
        }
    };
    let period = if is_direct {
        period
    } else if is_within_reach && can_be_remote(cause, effect, period) {
        upheaval(cause, period, onset)
    } else {
        return None;
    };
    if !with_aftermath(period).overlaps(onset) {
        return None;
    }
    let is_during = period.overlaps(onset);
    let may_excuse =
        is_during && lies_mostly_within(times, period) && !shows_harm(effect) && !effect.is_outage();
    Some(OutageLink { outage, may_excuse, mention, is_during })
}

/// `None` if the symptom blames only other brokers.
fn mention(symptom: &Finding, involved: &Involved, broker: &FailedBroker) -> Option<Mention> {
    let node = broker.keys.iter().find(|key| matches!(key, Key::Node(_)));
    let has_node = node.is_some_and(|node| involved.has(*node));
    if symptom.span.names_nodes && node.is_some() {
        has_node.then_some(Mention::Node)
    } else if broker.keys.iter().any(|key| matches!(key, Key::Broker(_)) && involved.has(*key)) {
        Some(Mention::Listener)
    } else if has_node {
        Some(Mention::Replica)
    } else {
        Some(Mention::None)
    }
}

/// Whether an outage can explain a symptom that does not name its broker.
fn can_be_remote(outage: &Finding, symptom: &Finding, period: Period) -> bool {
    // A trend that was there from its first measurement takes some seconds to show, but has not begun then.
    let began_earlier =
        symptom.span.was_always_so && symptom.span.observable_since.is_some_and(|since| since < period.start);
    let may_be_elsewhere = outage.span.is_cluster_unknown || symptom.span.is_cluster_unknown;
    !symptom.span.incident.is_local && !began_earlier && !may_be_elsewhere
}

/// The part of an outage that can have disturbed the other brokers at the `onset` of a symptom. A long outage does so
/// only at its start and at its end.
fn upheaval(outage: &Finding, period: Period, onset: Period) -> Period {
    let settled = period.start + if is_harmless(outage) { AFTERMATH } else { SETTLED };
    if onset.start >= period.end { period } else { Period::new(period.start, period.end.min(settled)) }
}

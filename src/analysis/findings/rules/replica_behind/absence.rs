//! Brokers that the last Metadata response lacks. In one subnet, ARP fails before a SYN is sent, so a dead host can
//! leave no failed connection.

use super::super::prelude::*;
use super::MISSING;
use super::disks::FailedDisks;
use crate::analysis::findings::Finding;
use crate::analysis::findings::diagnosis::SETTLED;
use crate::analysis::findings::report::outage::{CHECK_MISSING_BROKER, FENCED};
use crate::analysis::findings::views::absences::{Absence, possible_listeners};
use crate::analysis::findings::views::outages::Symptom;
use crate::analysis::findings::views::stalls::{STALLED, Stall};

/// The length of a capture that a quick restart does not fill.
const LONG_CAPTURE: Duration = Duration::from_secs(20);
/// The default of `metadata.max.age.ms`. A longer time without a listing says nothing about a broker.
const METADATA_MAX_AGE: Duration = Duration::from_secs(300);

/// The length of the capture, if that shows the absence for long.
pub(super) fn long_capture(absence: &Absence, cluster: &Cluster) -> Option<Duration> {
    let capture = cluster.times()?;
    let noticed = absence.noticed.time?;
    let since = if noticed - capture.start > METADATA_MAX_AGE { noticed } else { capture.start };
    (capture.end - since >= LONG_CAPTURE).then_some(capture.duration())
}

/// Lets a broker that no Metadata response lists explain the symptoms of its failure. Clients ask for Metadata only
/// when their requests time out, so that failure can be in the capture.
pub(super) fn explain_failover(
    finding: &mut Finding,
    node: NodeKey,
    absence: &Absence,
    unlisted: &[Endpoint],
) {
    let Some(noticed) = absence.noticed.time else { return };
    let (start, reach) = match absence.silent_since {
        Some(start) => (start - SECOND, Reach::Cluster),
        None => (noticed - SETTLED, Reach::Replicas),
    };
    finding
        .outage_of(unlisted.iter().copied().map(Key::Broker).chain([Key::Node(node)]), reach)
        .may_begin_at(start)
        .fails_over_at(Some(noticed))
        // These name the broker themselves, and say more about the harm.
        .does_not_explain(&[Id::NotEnoughReplicas, Id::NoLeader, Id::SlowFollower, Id::ReplicaBehind]);
}

/// What shows how a broker has left.
#[derive(Clone, Copy)]
enum Manner {
    /// It closed its connections at a time, and was still listed as a leader for this long.
    Killed(Time, Duration),
    /// Another broker's writes waited for it from this time on.
    Stalled(Time),
    FellSilent,
    /// Without any traffic of the broker, a handover would not have shown.
    Unseen,
}

impl Manner {
    fn of(node: NodeKey, absence: &Absence, noticed: Time, report: &Report<'_>) -> Manner {
        let Report { cluster, availability, .. } = *report;
        let closing =
            cluster.endpoints_of(node).filter_map(|at| availability.at(at)?.closing_before(noticed)).max();
        let kept = elapsed(closing, cluster.last_led(node, noticed))
            .filter(|kept| (STALLED..SETTLED).contains(kept));
        // Writes wait until the broker is fenced, and clients learn of that a little later.
        let is_its = |stall: &&Stall| {
            stall.period.overlaps(Period::new(noticed - FENCED, noticed))
                && stall.dropout.is_none_or(|dropout| dropout.node == node)
                && absence.last_sign <= Some(stall.period.start + SECOND)
                && cluster.cluster_at(stall.leader).is_none_or(|known| known == node.cluster)
        };
        let stalled = report.stalls.iter().filter(is_its).map(|stall| stall.period.start).min();
        match (closing.zip(kept), stalled, absence.last_sign) {
            (Some((closing, kept)), ..) => Manner::Killed(closing, kept),
            (_, Some(start), _) => Manner::Stalled(start),
            (.., Some(_)) => Manner::FellSilent,
            (.., None) => Manner::Unseen,
        }
    }
}

/// Adds a finding for a broker that has left during the capture, unless another rule names it as down or frozen.
pub(super) fn report_departure(
    node: NodeKey,
    absence: &Absence,
    disks: &FailedDisks<'_>,
    report: &mut Report<'_>,
) {
    let cluster = report.cluster;
    let Some(noticed) = absence.noticed.time else { return };
    let listeners = Vec::from_iter(possible_listeners(node, report.availability, cluster).map(|(at, _)| at));
    let mut outages = report.outages.iter().filter(|outage| {
        outage.listeners.iter().any(|at| listeners.contains(at))
            && outage
                .period()
                .is_some_and(|period| period.overlaps(Period::covering(Some(noticed - FENCED), absence.back)))
    });
    let has_own_rule = outages.any(|outage| match outage.symptom() {
        Symptom::FailedConnects => outage.connects.iter().any(|(_, failed)| failed.is_outage()),
        Symptom::Silence => outage.proven_silence(cluster).is_some(),
        Symptom::DroppedData => absence.back.is_some(),
    });
    let has_left = cluster.has_left(node) || absence.back.is_some();
    let Some(known) = cluster
        .addresses_of(node)
        .last()
        .filter(|_| has_left && !has_own_rule && !absence.partitions.is_empty())
    else {
        return;
    };
    let id = node.id;
    let mut evidence = Evidence::of(absence.noticed);
    evidence.extend_to(absence.last);
    let addresses = Vec::from_iter(cluster.endpoints_of(node));
    let (manner, end) = (Manner::of(node, absence, noticed, report), report.end());
    let detail = format!("{} disappeared from the broker list.", capitalized(node_name(cluster, node)));
    let finding = report
        .add(&MISSING, Subject::Broker(address(&known.node)), &evidence, detail)
        .and(format!(
            "The broker dropped out of the ISR of {}.",
            counted(absence.partitions.len(), "partition")
        ))
        .and("The capture shows no handover of its partitions.")
        .involves([Key::Node(node)])
        .involves(absence.partitions.iter().copied().map(Key::Partition))
        .involves(
            listeners
                .into_iter()
                .filter(|at| addresses.iter().any(|own| own.address == at.address))
                .map(Key::Broker),
        )
        .outage_of(addresses.iter().copied().map(Key::Broker).chain([Key::Node(node)]), Reach::Cluster)
        .local()
        .disrupts()
        // A follower's stop shows more of the failure.
        .does_not_explain(&[Id::SlowFollower])
        .may_begin_at(absence.last_sign.max(Some(noticed - FENCED)))
        .fails_over_at(Some(noticed))
        .lasts_until(absence.back.or(end))
        .fact("follower", id)
        .fact("partitionCount", absence.partitions.len() as i64);
    let cause = match manner {
        Manner::Killed(closing, kept) => {
            finding
                .and(format!(
                    "The broker was still listed as a leader {kept} after it had closed its connections."
                ))
                .may_begin_at(closing);
            "It probably crashed or was killed."
        }
        Manner::Stalled(start) => {
            finding
                .and("Before that, writes at another broker waited for a follower.")
                .may_begin_at(start - SECOND);
            "It probably crashed or hung, or its host or network failed."
        }
        Manner::FellSilent => "It probably crashed, or its host or network failed.",
        Manner::Unseen => "It was stopped or it crashed, or its host or network failed.",
    };
    match absence.back {
        None => finding
            .in_brief_with_subject(format!("Broker {id} is gone from the cluster"))
            .because(format!("The broker is gone. {cause}"), CHECK_MISSING_BROKER),
        Some(back) => finding
            .and(format!("The broker came back: Metadata listed it again {} later.", back - noticed))
            .in_brief_with_subject(format!("Broker {id} was gone from the cluster, and came back"))
            .because(
                format!("The broker was gone. {cause}"),
                "Unless this was a planned restart, check the broker log and host.",
            )
            .rate(Info, matches!(manner, Manner::FellSilent | Manner::Unseen))
            .fact("backAfterMs", (back - noticed).as_millis()),
    };
    disks.explain_exit(finding, node);
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    const NOT_LEADER_OR_FOLLOWER: i64 = 6;

    /// Metadata from broker 1 has another broker in place of broker 3, which is out of the ISR.
    fn list_without_broker(talk: &mut Talk) {
        talk.broker = (2, 9092);
        let other = [int("Brokers.2.NodeId", 4), text("Brokers.2.Host", "10.0.0.5")];
        talk.replicas((1, 1), &[3, 1], &[1], &other);
    }

    #[test]
    fn a_broker_that_is_missing_throughout_a_long_capture_is_a_warning() {
        let causes = |rounds| checked().repeat(rounds, 3000, |talk, _| list_without_broker(talk)).causes();
        assert_eq!(causes(8), [("replica-behind", Warning)]);
        assert_eq!(causes(7), [("replica-behind", Info)]);
        let after_pings = |count| {
            let talk = checked().repeat(count, 100_000, |talk, _| talk.ping(50000));
            talk.repeat(3, 3000, |talk, _| list_without_broker(talk)).causes()
        };
        assert_eq!(after_pings(2), [("replica-behind", Warning)]);
        assert_eq!(after_pings(5), [("replica-behind", Info)]);
    }

    /// Broker 3 gives its last answer to a write, and is dropped after a pause.
    fn departure(error: i64, pause: i64) -> Talk {
        let mut talk = checked();
        talk.replicas((3, 0), &[3, 1], &[3, 1], &[]);
        talk.broker = (4, 9092);
        talk.produce(50000, 1, error);
        talk.wait(pause);
        list_without_broker(&mut talk);
        talk
    }

    fn is_gone(talk: Talk) -> bool {
        talk.details().iter().any(|(_, detail)| detail.contains("The broker is gone"))
    }

    #[test]
    fn a_broker_is_gone_unless_it_hands_over_or_still_responds() {
        departure(0, 9000).assert_cause("replica-behind", Warning, "Broker 3 (10.0.0.4:9092) disappeared");
        assert!(!is_gone(departure(NOT_LEADER_OR_FOLLOWER, 9000)));
        assert!(!is_gone(departure(0, 500)));
        assert!(!is_gone(departure(0, 9000).repeat(1, 0, |talk, _| talk.ping(50000))));
    }

    #[test]
    fn neither_a_refusal_nor_a_return_erases_a_killed_broker() {
        let killed = |stays_leader: bool| {
            let mut talk = checked();
            talk.replicas((3, 0), &[3, 1], &[3, 1], &[]);
            talk.broker = (4, 9092);
            talk.produce(50001, 1, 0);
            talk.close(50001, false);
            talk.wait(8000);
            talk.broker = (2, 9092);
            if stays_leader {
                talk.replicas((3, 0), &[3, 1], &[3, 1], &[]);
            }
            talk.wait(2000);
            list_without_broker(&mut talk);
            talk.wait(10_000);
            talk
        };
        let returned = |mut talk: Talk| {
            talk.replicas((1, 1), &[3, 1], &[3, 1], &[]);
            talk
        };
        let mut refusing = killed(true);
        refusing.broker = (4, 9092);
        refusing.refused(50002);
        for talk in [killed(true), refusing] {
            talk.assert_cause("replica-behind", Warning, "It probably crashed or was killed.");
        }
        returned(killed(true)).assert_cause("replica-behind", Warning, "The broker came back");
        returned(killed(false)).assert_cause("replica-behind", Info, "The broker came back");
    }

    #[test]
    fn a_frozen_broker_is_not_also_gone() {
        let mut talk = departure(0, 9000);
        talk.broker = (4, 9092);
        for port in [50001, 50002] {
            talk.request(port, "ListOffsets", 5, &[]);
            talk.acknowledge(port, false, 512);
        }
        let findings = talk.repeat(5, 1000, |talk, _| list_without_broker(talk)).found();
        let ids = Vec::from_iter(findings.into_iter().map(|(id, _)| id));
        assert!(ids.contains(&"broker-frozen") && !ids.contains(&"replica-behind"), "{ids:?}");
    }

    #[test]
    fn a_broker_that_is_never_listed_explains_only_earlier_stalls_of_its_replicas() {
        let causes = |is_stall_first: bool, replicas: &[i64]| {
            let mut talk = checked().repeat(5, 1000, |talk, _| talk.produce(50000, 1, 0));
            if is_stall_first {
                talk.produce(50000, 9000, 0);
            }
            talk.replicas((1, 0), replicas, &[1], &[int("Brokers.2.NodeId", 4)]);
            talk.replicas((1, 0), &[3, 1], &[1], &[int("Brokers.2.NodeId", 4), text("Topics.Name", "stock")]);
            talk = talk.repeat(20, 1000, |talk, _| talk.produce(50000, 1, 0));
            if !is_stall_first {
                talk.produce(50000, 9000, 0);
            }
            let findings = talk.findings();
            let slow = findings.iter().find(|found| found.kind.id == "slow-responses").unwrap();
            slow.cause.map(|cause| findings[cause].kind.title)
        };
        assert_eq!(causes(true, &[1, 3]), Some("Broker is missing from the cluster"));
        assert_eq!([causes(false, &[1, 3]), causes(true, &[1])], [None, None]);
    }
}

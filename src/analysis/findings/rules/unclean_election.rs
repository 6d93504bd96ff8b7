//! A leader that was not in sync.

use std::collections::BTreeMap;

use super::prelude::*;
use crate::analysis::cluster::{LeaderChange, Verdict};
use crate::analysis::events::Election;

pub(super) static KIND: Kind = Kind {
    id: "unclean-election",
    severity: Warning,
    title: "Unclean leader election",
    when: when! {
        any_of: [
            "A replica becomes leader although it is neither in the ISR nor an eligible leader replica \
             (KIP-966).",
            "The ISR is empty, and DescribeTopicPartitions shows that the new leader was not eligible.",
            "A new leader is reported as recovering.",
            "An administrator requests an unclean election, and the new leader is not known to be in sync \
             or eligible.",
        ],
        severity: "Always a warning. Visible data loss is reported as log-truncated instead.",
    },
    why: "Records committed while the new leader was out of sync are lost. New records reuse their offsets.",
    action: "Compare the topic with its data source to find lost records. Check the controller log for the \
             election's cause.",
    reference: "Kafka documentation, unclean leader election",
    explains: &[(Link::Partition, &[Id::OffsetOutOfRange, Id::InvalidSequence, Id::RecordsRepeated])],
    harm: Harm::Records,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("LeaderId,LeaderEpoch,IsrNodes,Isr").examples(2),
};

/// The number of elections of a topic that are described. The others are counted.
const DESCRIBED: usize = 6;

pub(super) fn report(report: &mut Report<'_>) {
    let cluster = report.cluster;
    let mut topics: BTreeMap<TopicKey, Vec<_>> = BTreeMap::new();
    let mut undecided = Vec::new();
    for (partition, history) in cluster.histories() {
        let shows_loss = |change: &LeaderChange<'_>| {
            history.truncations().iter().any(|truncation| truncation.shown.number > change.old.last.number)
        };
        let with =
            |verdict| history.elections().find(|change| change.verdict() == verdict && !shows_loss(change));
        if let Some(change) = with(Verdict::Unclean) {
            topics.entry(partition.topic).or_default().push((partition, change));
        } else if with(Verdict::Undecided).is_some() && report.may_name(Key::Partition(partition)) {
            undecided.push(cluster.partition_name(partition));
        }
    }
    if !undecided.is_empty() {
        report.not_judged(format!(
            "whether the election for {} was unclean: the new leader was not in the ISR, but may have been \
             an eligible leader replica (see the controller log)",
            listed(undecided)
        ));
    }
    let end = report.end();
    for (topic, elections) in topics {
        let mut evidence = Evidence::default();
        let mut parts = Vec::new();
        for (partition, change) in &elections {
            evidence.add_occurrence(change.new.first);
            evidence.cite(change.listing.unwrap_or(change.old).last.number);
            parts.push(describe(change, &cluster.partition_name(*partition)));
        }
        let mut parts = parts.into_iter();
        let finding = report.add(&KIND, topic, &evidence, parts.next().unwrap_or_default());
        finding.observations.extend(parts.take(DESCRIBED - 1));
        if elections.len() > DESCRIBED {
            let more = counted(elections.len() - DESCRIBED, "more partition");
            finding.and(format!("{more} also had an unclean election."));
        }
        let leaders = elections.iter().map(|(_, change)| change.new.replicas.leader.unwrap_or(-1));
        finding
            .advise(format!(
                "Compare the topic with its data source to find lost records. {}",
                prevention(elections.first().map(|(_, change)| change))
            ))
            .and("The capture does not show whether records were lost.")
            .involves(elections.iter().map(|(partition, _)| Key::Partition(*partition)))
            .lasts_until(end)
            .fact("topic", cluster.topic_name(topic))
            .fact("partitions", Vec::from_iter(elections.iter().map(|(partition, _)| partition.index)))
            .fact("leaders", Vec::from_iter(leaders));
    }
}

/// How to avoid another such election. Only some of them come from the setting.
pub(super) fn prevention(election: Option<&LeaderChange<'_>>) -> &'static str {
    match election {
        Some(election) if election.new.election == Some(Election::Unclean) => {
            "If possible, restart an in-sync replica next time instead of requesting an unclean election."
        }
        // A controller with eligible leader replicas falls back on the last leader, whatever the setting is.
        Some(election) if election.is_return() && !election.was_out_of_sync() => {
            "Check the new leader's broker log for a crash: after an unclean shutdown, a broker counts as \
             out of sync."
        }
        _ => {
            "Unless an administrator requested this election, turn off unclean.leader.election.enable. A \
             partition with no in-sync replica will then stay offline."
        }
    }
}

fn describe(election: &LeaderChange<'_>, partition: &str) -> String {
    let leader = listed(election.new.replicas.leader);
    let again = if election.is_return() { " again" } else { "" };
    let state = match election.listing {
        Some(listing) if election.was_out_of_sync() => {
            format!(", although the last known ISR was [{}]", listed(&listing.replicas.in_sync))
        }
        _ if election.new.was_no_candidate => {
            ", although it was not an eligible leader replica and the ISR was empty".to_owned()
        }
        _ => String::new(),
    };
    format!("Broker {leader} became leader of {partition}{again}{state}.")
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    mod controller;

    #[test]
    fn a_replica_that_had_time_to_catch_up_is_not_accused() {
        let is_found = |before: (i64, &[i64]), pause: i64| {
            let mut talk = checked();
            talk.features(false);
            talk.replicas((1, 0), &[1, 2], &[1], &[]);
            talk.replicas((before.0, 1), &[1, 2], before.1, &[]);
            talk.wait(pause);
            talk.replicas((2, 2), &[1, 2], &[2], &[]);
            talk.causes().contains(&("unclean-election", Warning))
        };
        assert!(is_found((1, &[1]), 500) && is_found((-1, &[1]), 60_000));
        assert!(!is_found((1, &[1]), 60_000) && !is_found((1, &[1, 2]), 500));
    }

    /// Broker 1 is alone in the ISR and stops. After `meanwhile`, broker 2 is the leader in an epoch.
    fn verdict(epoch: i64, meanwhile: impl Fn(&mut Talk)) -> &'static str {
        let mut talk = checked();
        talk.replicas((1, 0), &[1, 2], &[1], &[]);
        meanwhile(&mut talk);
        talk.wait(9000);
        talk.replicas((-1, 1), &[1, 2], &[], &[]);
        talk.wait(9000);
        talk.replicas((2, epoch), &[1, 2], &[2], &[]);
        let findings = talk.finish().findings();
        if findings.list.iter().any(|found| found.kind.id == "unclean-election") {
            "unclean"
        } else if findings.not_judged.iter().any(|phrase| phrase.contains("eligible leader replica")) {
            "undecided"
        } else {
            "unsuspected"
        }
    }

    #[test]
    fn a_leader_from_outside_of_the_isr_can_have_been_eligible() {
        assert_eq!(verdict(2, |_| {}), "undecided");
        assert_eq!(verdict(2, |talk| talk.features(true)), "undecided");
        assert_eq!(verdict(2, |talk| talk.features(false)), "unclean");
        assert_eq!(verdict(2, |talk| talk.describe((1, 0), &[1, 2], &[1], &[])), "unclean");
        assert_eq!(verdict(2, |talk| talk.describe((1, 0), &[1, 2], &[1], &[2])), "unsuspected");
    }

    #[test]
    fn a_replica_that_has_missed_a_commit_is_not_eligible() {
        let after = |errors: &[i64], pause: i64| {
            verdict(2, |talk| {
                errors.iter().for_each(|error| talk.produce(50000, 1, *error));
                talk.wait(pause);
                talk.replicas((1, 0), &[1, 2], &[1], &[]);
            })
        };
        assert_eq!(after(&[0], 100), "unclean");
        assert_eq!([after(&[0], 60_000), after(&[0, 19], 100), after(&[19], 100)], ["undecided"; 3]);
    }

    #[test]
    fn a_missed_epoch_proves_nothing() {
        assert_eq!(verdict(3, |talk| talk.features(false)), "unsuspected");
    }

    #[test]
    fn a_reassignment_ends_with_the_new_replica_alone() {
        let mut talk = checked();
        talk.features(false);
        talk.replicas((1, 0), &[2, 1], &[1], &[]);
        talk.wait(500);
        talk.replicas((2, 1), &[2], &[2], &[]);
        assert_eq!(talk.found(), []);
    }

    #[test]
    fn a_leader_without_the_listener_is_still_the_leader() {
        let without_leader = |epoch: i64, in_sync: &[i64], error: i64| {
            let mut talk = checked();
            talk.replicas((-1, epoch), &[1, 2], in_sync, &[int("Topics.Partitions.ErrorCode", error)]);
            talk.replicas((1, epoch + 1), &[1, 2], &[1], &[]);
            talk.replicas((-1, epoch + 2), &[1, 2], &[], &[]);
            talk.replicas((2, epoch + 3), &[1, 2], &[2], &[]);
            talk.found().iter().any(|(id, _)| *id == "unclean-election")
        };
        // Only a cluster without eligible leader replicas keeps the last member of the ISR.
        assert!(without_leader(0, &[1], 5));
        assert!(!without_leader(0, &[1], 72) && !without_leader(0, &[1, 2], 72));
        assert_eq!(verdict(2, |talk| talk.describe((-1, 0), &[1, 2], &[1], &[2])), "undecided");
    }

    #[test]
    fn the_old_leader_can_win_an_unclean_election() {
        // Broker 1 leads, then nobody, and then broker 1 again.
        let talk = |between: &dyn Fn(&mut Talk)| {
            let mut talk = checked();
            talk.replicas((1, 0), &[1, 2], &[1, 2], &[]);
            between(&mut talk);
            talk.replicas((1, 3), &[1, 2], &[1], &[]);
            talk
        };
        talk(&|talk| talk.describe((-1, 2), &[1, 2], &[], &[])).assert_cause(
            "unclean-election",
            Warning,
            "Broker 1 became leader of orders-0 again, although it was not an eligible leader replica and \
             the ISR was empty",
        );
        talk(&|talk| talk.replicas((-1, 2), &[1, 2], &[2], &[])).assert_cause(
            "unclean-election",
            Warning,
            "Broker 1 became leader of orders-0 again, although the last known ISR was [2]",
        );
        assert_eq!(talk(&|talk| talk.describe((-1, 2), &[1, 2], &[], &[1])).found(), []);
        assert_eq!(talk(&|talk| talk.replicas((-1, 2), &[1, 2], &[], &[])).found(), []);
        assert_eq!(talk(&|talk| talk.replicas((-1, 2), &[1, 2], &[1], &[])).found(), []);
    }

    #[test]
    fn the_setting_is_named_only_if_it_can_be_the_reason() {
        let names_setting = |winner: i64| {
            let mut talk = checked();
            talk.replicas((1, 0), &[1, 2], &[1], &[]);
            talk.describe((-1, 1), &[1, 2], &[], &[]);
            talk.replicas((winner, 2), &[1, 2], &[winner], &[]);
            talk.action("unclean-election").contains("unclean.leader.election.enable")
        };
        assert!(names_setting(2) && !names_setting(1));
    }
}

//! Member assigned a topic that it did not subscribe to.

use super::prelude::*;

pub(super) static KIND: Kind = Kind {
    id: "unsubscribed-assignment",
    severity: Error,
    title: "Member assigned an unsubscribed topic",
    when: when! {
        any_of: [
            "SyncGroup assigns a member a topic outside its subscription. Kafka Streams is exempt because \
             it assigns internal topics.",
        ],
        severity: "Error. Warning if the member later gets a correct assignment.",
    },
    why: "The member typically ignores these partitions or rejoins, so nobody consumes them.",
    action: "Subscribe all members of a group to the same topics.",
    reference: "Kafka documentation, group.id",
    explains: &[(Link::Group, &[Id::RebalanceLoop, Id::IdleMembers, Id::UnfinishedWork])],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("AssignedPartitions,Topics").with(&[Previous("JoinGroup")]),
};

pub(super) struct State {
    /// The last complete JoinGroup request of each connection.
    joins: Rows<u64, Option<Time>, 0>,
    found: Rows<(GroupKey, ClientKey), Foreign, 256>,
}

struct Foreign {
    evidence: Evidence,
    topic: TopicKey,
    subscription: String,
    /// The member that last got such an assignment, and the time at which it got a proper one.
    member: MemberKey,
    corrected: Option<Time>,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State { joins: Rows::new(budget), found: Rows::new(budget) }
    }

    fn member(&mut self, exchange: &Exchange, group: GroupKey, member: &Membership, cluster: &Cluster) {
        if exchange.api == JOIN_GROUP && exchange.request.is_whole && exchange.succeeded() {
            self.joins.set(exchange.connection, exchange.request.time);
        }
        if exchange.api != SYNC_GROUP {
            return;
        }
        let Some(assignment) = &member.member.assignment else { return };
        // A join that the capture lacks can have changed the subscription.
        let has_join = self.joins.remove(exchange.connection).is_some_and(|time| {
            cluster.coverage().has_all_messages(exchange.connection, time, exchange.request.time)
        });
        // Kafka Streams also assigns its internal topics.
        let known = cluster
            .group(group)
            .filter(|known| {
                known.assignor != "stream" && (has_join || known.generation == member.sent_generation)
            })
            .and_then(|known| known.members.get(&member.member.id));
        let Some(topics) = known.and_then(|known| known.subscription.as_ref()) else { return };
        let subscribed: foldhash::HashSet<_> = topics.iter().collect();
        let Some(&Sender { key: member, .. }) = cluster.sender() else { return };
        let key = (group, exchange.client);
        if let Some(other) = assignment.iter().find(|partition| !subscribed.contains(&partition.topic)) {
            let subscription = listed_as("topic", topics.iter().map(|topic| cluster.topic_name(*topic)));
            let new = || Foreign {
                evidence: Evidence::default(),
                topic: other.topic,
                subscription,
                member,
                corrected: None,
            };
            if let Some(found) = self.found.at_or(key, new) {
                found.evidence.add(exchange.last());
                found.member = member;
                found.corrected = None;
            }
        } else if let Some(found) =
            self.found.get_mut(key).filter(|found| found.member == member && !assignment.is_empty())
        {
            found.corrected = found.corrected.or(exchange.last().time);
        }
    }

    fn closed(&mut self, closed: &Closed<'_>, _: &Cluster) {
        self.joins.remove(closed.connection.number);
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let cluster = report.cluster;
    let end = report.end();
    for ((group, client), Foreign { evidence, topic, subscription, corrected, .. }) in state.found.iter() {
        let keys = [Key::Client(client), Key::Topic(*topic)];
        let client = cluster.client_name(client);
        let topic = cluster.topic_name(*topic);
        let finding = report
            .add(
                &KIND,
                group,
                evidence,
                format!("Member {client} subscribed to {subscription} but was assigned topic {topic}."),
            )
            .advise(format!("{} {}", KIND.action, super::no_common_assignor::OWN_GROUP))
            .infer(
                "The members have different subscriptions, and the assignor considers only the group \
                 leader's topics.",
            )
            .involves(keys)
            .lasts_until(corrected.or(end))
            .lasted(evidence.last(), corrected.or(end))
            .fact("clientId", client)
            .fact("topic", topic);
        if corrected.is_some() {
            finding.and("A later assignment matched the member's subscription.").rate(Warning, true);
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn the_assignment_must_match_the_subscription() {
        let talk = |topic| checked().repeat(1, 0, |talk, _| talk.assign(Some(topic)));
        talk("refunds").assert_cause(
            "unsubscribed-assignment",
            Error,
            "subscribed to topic orders but was assigned topic refunds",
        );
        assert_eq!(talk("orders").found(), []);
    }

    #[test]
    fn a_subscription_that_cannot_be_decoded_is_unknown() {
        let is_reported = |subscription: &[u8]| {
            let mut talk = checked();
            let member = [text("MemberId", "member-1"), text("ProtocolType", "consumer")];
            let with = |path, value| [&member[..], &[(path, value)]].concat();
            let response = [member[0].clone(), ("Members", Value::Array(Vec::new()))];
            talk.group(
                50000,
                ("JoinGroup", 5),
                &with("Protocols.Metadata", Value::Bytes(subscription.to_vec())),
                &response,
            );
            let assignment = Value::Bytes(b"\0\0\0\0\0\x01\0\x01b\0\0\0\x01\0\0\0\0\0\0\0\0".to_vec());
            let request = with("Assignments", Value::Array(Vec::new()));
            talk.group(50000, ("SyncGroup", 5), &request, &[member[1].clone(), ("Assignment", assignment)]);
            talk.found().iter().any(|(id, _)| *id == "unsubscribed-assignment")
        };
        // It lacks only the fields of version 1.
        assert!(is_reported(b"\0\x01\0\0\0\x01\0\x01a\0\0\0\0"));
        // It has compact lengths, an int32 as its version, and a wrong length in its second topic.
        assert!(!is_reported(b"\0\0\x02\x02b\0\0\0\0"));
        assert!(!is_reported(b"\0\0\0\0\0\0\0\x01\0\x01b\0\0\0\0"));
        assert!(!is_reported(b"\0\0\0\0\0\x02\0\x01a\x02b\0\0\0\0"));
    }
}

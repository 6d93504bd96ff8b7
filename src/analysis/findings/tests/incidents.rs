//! Outages together with other faults. A schedule says what fails when, and so which findings belong together.

use std::ops::Range;

use crate::analysis::findings::Finding;
use crate::analysis::findings::testing::*;
use crate::protocol::error_codes::{
    CONCURRENT_TRANSACTIONS, MESSAGE_TOO_LARGE, OUT_OF_ORDER_SEQUENCE_NUMBER, TOPIC_AUTHORIZATION_FAILED,
};

const OUTAGE: Range<u16> = 10..22;
const SECONDS: u16 = 50;

/// What happens to broker 3 during the [`OUTAGE`].
#[derive(Clone, Copy, PartialEq, Debug)]
enum Fault {
    None,
    StopsFetching,
    /// It has nothing left to follow, and closes its connection.
    IsReassigned,
    Freezes,
}

/// Broker 3 follows broker 1, and serves a client. On another host, a producer's writes to a topic that broker 3 is not
/// known to replicate get an error code for 12 s.
fn staged(fault: Fault, code: i16, from: u16) -> Vec<Finding> {
    let mut talk = checked();
    talk.replicas((1, 0), &[1, 3], &[1, 3], &[]);
    let mut overdue = None;
    let talk = talk.repeat(SECONDS, 990, |talk, second| {
        let fault_now = if OUTAGE.contains(&second) { fault } else { Fault::None };
        (talk.client_id, talk.client_host, talk.broker) = ("broker-3-fetcher-0", 4, (2, 9092));
        if fault_now == Fault::None {
            let port = if fault == Fault::IsReassigned && second > OUTAGE.start { 50002 } else { 50001 };
            let request = [int("ReplicaId", 3), text("Topics.Topic", "orders")];
            talk.exchange(port, ("Fetch", 11), 1, &request, &[text("Responses.Topic", "orders")]);
        } else if fault_now == Fault::IsReassigned && second == OUTAGE.start {
            talk.close(50001, true);
        }

        (talk.client_id, talk.client_host, talk.broker) = ("monitor", 8, (4, 9092));
        let id = *overdue.get_or_insert_with(|| talk.request(50003, "ListOffsets", 5, &[]));
        if fault_now != Fault::Freezes {
            talk.response(50003, "ListOffsets", 5, &[], id);
            overdue = None;
        }

        (talk.client_id, talk.client_host, talk.broker) = ("shop", 9, (2, 9092));
        let error = if (from..from + 12).contains(&second) { code } else { 0 };
        let batch = records(2, 10 + usize::from(second), |_| {});
        let id = talk.send_records(50000, &[text("TopicData.Name", "stock"), (RECORDS, batch)]);
        talk.confirm(50000, id, &[text("Responses.Name", "stock"), int(PRODUCE_ERROR, error.into())]);
    });
    talk.findings()
}

fn causes(findings: &[Finding]) -> Vec<&'static str> {
    findings.iter().filter(|found| found.cause.is_none()).map(|found| found.kind.id).collect()
}

#[test]
fn an_outage_explains_the_symptoms_that_begin_during_it_or_soon_after() {
    for (fault, id) in [(Fault::StopsFetching, "slow-follower"), (Fault::Freezes, "broker-frozen")] {
        for (from, is_linked) in [(1, false), (6, false), (11, true), (21, true), (30, true), (35, false)] {
            let findings = staged(fault, CONCURRENT_TRANSACTIONS, from);
            let expected = if is_linked { &[id][..] } else { &[id, "keeps-failing"] };
            assert_eq!(causes(&findings), expected, "{fault:?} from {from}");
            assert!(findings.iter().any(|found| found.kind.id == "keeps-failing"));
        }
    }
}

#[test]
fn no_outage_is_invented_for_a_symptom() {
    for fault in [Fault::None, Fault::IsReassigned] {
        assert_eq!(causes(&staged(fault, CONCURRENT_TRANSACTIONS, 11)), ["keeps-failing"], "{fault:?}");
        let findings = staged(fault, 0, 0);
        assert!(findings.iter().all(|found| found.severity == Info), "{fault:?}: {findings:?}");
    }
}

#[test]
fn an_unrelated_incident_during_an_outage_stays_a_cause() {
    for (fault, outage) in [(Fault::StopsFetching, "slow-follower"), (Fault::Freezes, "broker-frozen")] {
        for (code, id) in
            [(MESSAGE_TOO_LARGE, "records-too-large"), (TOPIC_AUTHORIZATION_FAILED, "not-authorized")]
        {
            let findings = staged(fault, code, 12);
            assert_eq!(causes(&findings), [id, outage]);
            assert_eq!(findings[0].toll.map(|toll| toll.records), Some(24));
        }
    }
}

#[test]
fn damage_keeps_its_action_and_its_severity() {
    let alone = staged(Fault::None, OUT_OF_ORDER_SEQUENCE_NUMBER, 12).remove(0);
    let [outage, damage] = &staged(Fault::StopsFetching, OUT_OF_ORDER_SEQUENCE_NUMBER, 12)[..] else {
        panic!()
    };
    assert!(damage.cause == Some(0) && damage.outlives(outage));
    assert_eq!((&damage.action, damage.severity), (&alone.action, alone.severity));
}

#[test]
fn a_host_that_loses_its_brokers_is_not_an_outage_while_others_are_served() {
    let found = |are_others_served: bool| {
        let talk = checked().repeat(8, 1000, |talk, second| {
            for broker in [2, 3] {
                talk.broker = (broker, 9092);
                let port = 50000 + 100 * u16::from(broker);
                talk.client_host = 8;
                if second == 0 || are_others_served {
                    talk.produce(port, 1, 0);
                }
                talk.client_host = 9;
                match second {
                    0 => talk.produce(port + 1, 1, 0),
                    1 => _ = talk.send_records(port + 1, &[]),
                    _ => talk.send_again(port + 1, true, 20),
                }
            }
        });
        let findings = talk.findings().into_iter().filter(|found| found.cause.is_none());
        Vec::from_iter(findings.map(|found| (found.kind.id, found.detail.starts_with("Host 10.0.0.9 lost"))))
    };
    assert_eq!(found(true), [("black-hole", true)]);
    assert_eq!(found(false), [("black-hole", false); 2]);
}

#[test]
fn only_brief_delays_are_excused_by_a_handover() {
    let severity = |delay: i64, leader: i64| {
        let mut talk = checked();
        talk.replicas((3, 0), &[1, 3], &[1, 3], &[]);
        let talk = talk.repeat(8, 0, |talk, round| {
            talk.produce(50000, delay, 0);
            if round == 6 {
                talk.replicas((leader, 1), &[1, 3], &[leader], &[]);
            }
        });
        talk.findings().iter().find(|found| found.kind.id == "slow-responses").unwrap().severity
    };
    assert_eq!([severity(800, 1), severity(1200, 1), severity(800, 3)], [Info, Warning, Warning]);
}

#[test]
fn an_idle_tls_connection_that_only_closes_hides_nothing() {
    let is_unchecked = |lengths: &[u8], is_closed: bool| {
        let mut talk = checked();
        talk.ping(50000);
        talk.join_midway(50001);
        for (place, length) in lengths.iter().enumerate() {
            talk.send(
                50001,
                place % 2 == 0,
                &[vec![23, 3, 3, 0, *length], vec![0xa7; usize::from(*length)]].concat(),
            );
        }
        if is_closed {
            talk.close(50001, true);
        }
        let findings = talk.finish().findings();
        findings.is_lower_bound || findings.not_judged.iter().any(|part| part.contains("TLS"))
    };
    assert!(!is_unchecked(&[19, 35], true));
    assert!(
        is_unchecked(&[19, 35], false) && is_unchecked(&[19, 80], true) && is_unchecked(&[35, 35, 19], true)
    );
}

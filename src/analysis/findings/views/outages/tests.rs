use crate::analysis::findings::testing::*;

/// The clients' ports. Even ones lead to port 9092 of the broker, and odd ones to 9094.
const PORTS: std::ops::Range<u16> = 50000..50012;

/// Encrypted connections that are answered promptly for 5 s, and then send one more request each.
fn waiting() -> Talk {
    let mut talk = checked();
    for port in PORTS {
        talk.broker = (2, 9092 + port % 2 * 2);
        talk.join_midway(port);
    }
    let mut talk = talk.repeat(10, 500, |talk, _| {
        PORTS.for_each(|port| talk.send_encrypted(port, true));
        answer_all(talk);
    });
    PORTS.for_each(|port| talk.send_encrypted(port, true));
    talk
}

fn answer_all(talk: &mut Talk) {
    PORTS.for_each(|port| talk.send_encrypted(port, false));
}

/// For 8 s, some of the waiting connections keep sending.
fn insisting(count: usize, mut meanwhile: impl FnMut(&mut Talk)) -> Talk {
    let mut talk = waiting().repeat(8, 1000, |talk, _| {
        PORTS.take(count).for_each(|port| talk.send_encrypted(port, true));
        meanwhile(talk);
    });
    answer_all(&mut talk);
    talk
}

fn ids(talk: Talk) -> Vec<&'static str> {
    talk.found().into_iter().map(|(id, _)| id).collect()
}

#[test]
fn encrypted_waits_need_clients_that_insist() {
    insisting(3, |_| {}).assert_cause("broker-frozen", Warning, "10.0.0.2:9092 and 10.0.0.2:9094");
    for count in 0..3 {
        let findings = insisting(count, |_| {}).finish().findings();
        assert!(
            findings.list.is_empty() && findings.not_judged.concat().contains("a silence of"),
            "{findings:?}"
        );
    }
}

#[test]
fn any_answer_refutes_a_silence_even_if_the_capture_missed_it() {
    let others = || PORTS.rev().take(2);
    assert_eq!(insisting(6, |talk| others().for_each(|port| talk.send_encrypted(port, false))).found(), []);
    assert_eq!(insisting(6, |talk| others().for_each(|port| talk.lose(port, false, 85))).found(), []);
}

#[test]
fn producers_with_acks_0_wait_for_nothing() {
    let mut talk = checked();
    talk.broker = (2, 9094);
    let talk = talk.repeat(60, 200, |talk, round| {
        PORTS.for_each(|port| talk.send_encrypted(port, true));
        if round < 4 {
            answer_all(talk);
        }
    });
    assert_eq!(talk.found(), []);
}

#[test]
fn a_few_answers_do_not_show_that_a_producer_expects_any() {
    let found = |writes| {
        ids(waiting().repeat(writes, 1000, |talk, _| PORTS.for_each(|port| talk.send_encrypted(port, true))))
    };
    assert_eq!(found(7), ["broker-frozen"]);
    assert!(found(20).is_empty());
}

#[test]
fn a_fleet_can_refresh_its_metadata_during_a_long_poll() {
    let mut talk = waiting();
    talk.wait(5000);
    PORTS.for_each(|port| talk.send_encrypted(port, true));
    talk.wait(10_000);
    answer_all(&mut talk);
    assert_eq!(talk.found(), []);
}

#[test]
fn the_strongest_sign_names_an_outage() {
    let outage = |returns: bool, is_tried: bool| {
        let mut talk = waiting().repeat(5, 0, |talk, round| {
            talk.wait(400 << round);
            PORTS.for_each(|port| talk.send_again(port, true, 85));
        });
        if returns {
            answer_all(&mut talk);
        }
        if is_tried {
            talk = talk.repeat(3, 1000, |talk, _| talk.syn(50100));
        }
        ids(talk)
    };
    assert_eq!(outage(true, false), ["broker-frozen"]);
    assert_eq!(outage(false, false), ["black-hole"]);
    assert_eq!(outage(false, true), ["broker-down"]);
}

#[test]
fn listeners_are_joined_only_if_they_can_be_one_broker() {
    let found = |second: (u8, u16), has_worked: bool, pause: i64| {
        let mut talk = checked();
        for (index, listener) in (0..).zip([(2, 9092), second]) {
            talk.broker = listener;
            if has_worked {
                talk.ping(50000 + index);
            }
            talk = talk.repeat(2, 300, |talk, round| talk.refused(50100 + 2 * index + round));
            talk.wait(pause);
        }
        ids(talk)
    };
    assert_eq!(found((2, 9094), true, 0), ["broker-down"]);
    assert_eq!(found((2, 9094), false, 0), ["broker-unreachable"]);
    assert_eq!(found((3, 9092), true, 0), ["broker-down"; 2]);
    assert_eq!(found((2, 9094), true, 10_000), ["broker-down"; 2]);
}

#[test]
fn leadership_counts_from_the_first_unanswered_request() {
    let is_running = |is_asked: bool| {
        let mut talk = checked();
        talk.metadata(50000, "10.0.0.2", &[]);
        if is_asked {
            talk.request(50000, "Metadata", 9, &[]);
        }
        let talk = talk.repeat(25, 1000, |talk, second| {
            talk.broker = (2, 9092);
            if second >= 20 {
                talk.syn(50001 + second);
            }
            talk.broker = (3, 9092);
            talk.metadata(50100, "10.0.0.2", &[]);
        });
        talk.findings()[0].detail.contains("running but unreachable")
    };
    assert_eq!([true, false].map(is_running), [true, false]);
}

#[test]
fn writes_at_another_broker_wait_for_the_one_that_is_out() {
    let is_consequence = |acks: i64| {
        let mut talk = waiting();
        talk.broker = (3, 9092);
        let id = talk.send_records(50200, &[int("Acks", acks)]);
        talk.broker = (2, 9092);
        talk = talk.repeat(8, 1000, |talk, round| {
            PORTS.for_each(|port| talk.send_encrypted(port, true));
            talk.refused(50100 + round);
        });
        talk.confirm(50200, id, &[]);
        talk.findings().iter().find(|found| found.kind.id == "slow-responses").unwrap().cause.is_some()
    };
    assert_eq!([-1, 1].map(is_consequence), [true, false]);
}

#[test]
fn only_a_close_without_an_alert_suggests_a_crash() {
    let causes = |abrupt: u16| {
        let mut talk = waiting();
        for port in PORTS {
            if port >= PORTS.start + abrupt {
                talk.send_encrypted(port, false);
            }
            talk.close(port, false);
        }
        talk = talk.repeat(9, 1000, |talk, round| {
            talk.broker = (2, 9094);
            talk.refused(50100 + round);
            talk.broker = (3, 9094);
            talk.ping(50200);
        });
        talk.broker = (2, 9094);
        talk.ping(50300);
        talk.causes()
    };
    assert_eq!([0, 2, 12].map(causes), [Info, Info, Warning].map(|severity| [("broker-down", severity)]));
}

#[test]
fn long_polls_do_not_prolong_a_hiccup() {
    let mut talk = waiting();
    talk.ping(50100);
    talk.wait(20_000);
    talk.exchange(50100, ("Metadata", 9), 1200, &[], &[]);
    answer_all(&mut talk);
    assert_eq!(talk.found(), []);
}

#[test]
fn an_outage_can_begin_before_the_capture() {
    let found = |earlier_requests: u16| {
        let mut talk = checked();
        talk.join_midway(50000);
        talk = talk.repeat(earlier_requests + 1, 1000, |talk, _| talk.send_encrypted(50000, true));
        ids(talk.repeat(4, 2000, |talk, _| talk.send_again(50000, true, 85)))
    };
    assert_eq!(found(0), ["black-hole"]);
    // The ACKs of the earlier requests are missing too.
    assert!(found(20).is_empty());
}

#[test]
fn clients_that_reconnect_late_do_not_shorten_an_outage() {
    let detail = |pause| {
        let mut talk = checked();
        talk.ping(50000);
        talk.close(50000, false);
        talk.wait(pause);
        let mut talk = talk.repeat(11, 1000, |talk, round| talk.refused(50100 + round));
        talk.ping(50200);
        talk.findings().remove(0).detail
    };
    assert!(detail(9000).contains("had been silent for 20."), "{}", detail(9000));
    assert!(!detail(0).contains("had been silent"));
}

#[test]
fn a_silence_within_that_of_another_broker_is_mentioned() {
    const OTHERS: std::ops::Range<u16> = 50100..50104;
    let mentions = |silent: std::ops::Range<u16>| {
        let mut talk = waiting();
        talk.broker = (3, 9092);
        OTHERS.for_each(|port| talk.join_midway(port));
        let mut talk = talk.repeat(24, 1000, |talk, second| {
            PORTS.chain(OTHERS).for_each(|port| talk.send_encrypted(port, true));
            if !silent.contains(&second) {
                OTHERS.for_each(|port| talk.send_encrypted(port, false));
            }
        });
        answer_all(&mut talk);
        let findings = talk.finish().findings();
        assert_eq!(findings.list.len(), 1, "{findings:?}");
        findings.not_judged.concat().contains("10.0.0.3:9092, because a wait for another broker")
    };
    assert_eq!([12..20, 0..0].map(mentions), [true, false]);
}

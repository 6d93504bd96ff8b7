//! The history of a connection, as its table shows it.

use crate::analysis::testing::{Conversation, counted};
use crate::analysis::{ConnectionCounts, Phase, Statistics, Table, TableKind};
use crate::capture::Duration;
use crate::protocol::layout::value::Value;

fn only_row(talk: Conversation<Statistics<'_>>) -> ConnectionCounts {
    let Table::Connections(mut rows) = talk.table() else { panic!("another table") };
    assert_eq!(rows.len(), 1);
    rows.remove(0).counts
}

/// The start and the length of a phase and the broker's part of it, in milliseconds.
fn milliseconds(phase: Option<Phase>) -> [i64; 3] {
    let phase = phase.unwrap();
    [phase.start, phase.length, phase.at_broker.unwrap_or(0)]
        .map(|time| Duration::from_nanos(time).as_millis())
}

fn log_in(talk: &mut Conversation<Statistics<'_>>, lifetime: i64) {
    talk.exchange(50000, ("SaslHandshake", 1), 3, &[("Mechanism", Value::from("PLAIN"))], &[]);
    talk.wait(40);
    let token = [("AuthBytes", Value::Bytes(b"\0ada\0secret".to_vec()))];
    talk.exchange(50000, ("SaslAuthenticate", 1), 7, &token, &[("SessionLifetimeMs", Value::Int(lifetime))]);
}

#[test]
fn phases_identity_requests_and_end() {
    let mut talk = counted(TableKind::Connection);
    talk.syn(50000);
    talk.wait(1000);
    talk.connect(50000);
    log_in(&mut talk, 9000);
    talk.exchange(50000, ("Metadata", 9), 100, &[], &[]);
    log_in(&mut talk, 8000);
    talk.request(50000, "Metadata", 9, &[]);
    talk.request(50000, "Metadata", 9, &[]);
    talk.wait(2000);
    talk.close(50000, false);
    let row = only_row(talk);
    assert_eq!(milliseconds(row.tcp_phase), [0, 1000, 0]);
    assert_eq!(milliseconds(row.login_phase), [1000, 50, 10], "a renewal is part of the work");
    assert_eq!(milliseconds(row.work_phase), [1050, 2150, 0]);
    assert_eq!(row.tls_phase, None);
    assert_eq!(
        (row.identity.mechanism.as_deref(), row.identity.user.as_deref()),
        (Some("PLAIN"), Some("ada"))
    );
    assert!(!row.identity.is_anonymous());
    assert_eq!((row.session_lifetime_ms, row.most_in_flight, row.unanswered), (Some(8000), 2, 2));
    assert_eq!(row.idle_at_end.map(|time| Duration::from_nanos(time).as_millis()), Some(2000));
}

#[test]
fn a_client_is_only_anonymous_if_no_login_can_be_missing() {
    for is_missed in [false, true] {
        let mut talk = counted(TableKind::Connection);
        talk.connect(50000);
        if is_missed {
            talk.lose(50000, true, 90);
        }
        (0..3).for_each(|_| talk.exchange(50000, ("Metadata", 9), 1, &[], &[]));
        assert_eq!(only_row(talk).identity.is_anonymous(), !is_missed);
    }
}

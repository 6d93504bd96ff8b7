use std::io;
use std::net::IpAddr;

use super::*;
use crate::analysis::testing::{Conversation, START};
use crate::capture::{Message, Sink, TopicNames};

impl Sink for Coverage {
    fn message(&mut self, message: &mut Message<'_>, _: &TopicNames) -> io::Result<()> {
        self.advance(message.last.time);
        Ok(())
    }

    fn see_gap(&mut self, gap: &Gap) {
        self.add_gap(gap, None);
    }
}

fn at(second: i64) -> Time {
    Time(START) + Duration::from_secs(second)
}

/// Two hosts with an exchange every 2 s for 20 s. `incident` happens after 6 s.
fn covered(incident: impl Fn(&mut Conversation<Coverage>)) -> Coverage {
    let mut talk = Conversation::new(Coverage::new(&Budget::default()));
    for round in 0..=10 {
        if round == 3 {
            incident(&mut talk);
        }
        for host in [1, 3] {
            talk.client_host = host;
            talk.exchange(50000 + u16::from(host), ("Metadata", 9), 1, &[], &[]);
            talk.snap_length = usize::MAX;
        }
        talk.wait(2000);
    }
    talk.finish()
}

#[test]
fn a_complete_capture_covers_its_own_time() {
    let coverage = covered(|_| {});
    assert!(coverage.is_whole(View::CAPTURE) && coverage.has_beginning(View::CAPTURE));
    assert!(!coverage.is_complete_since(View::CAPTURE, at(-1)));
    assert_eq!(coverage.observed(View::CAPTURE, at(-50), at(50)).as_secs_f64().floor(), 20.0);
}

#[test]
fn a_missed_request_concerns_its_connection_direction_and_time() {
    let coverage = covered(|talk| talk.lose(50001, true, 40));
    for view in [View::from(1), IpAddr::from([10, 0, 0, 1]).into(), View::CAPTURE] {
        assert!(!coverage.has_all_messages(view.requests(), at(5), at(7)));
        assert!(coverage.is_complete(view, None, at(4)) && coverage.is_complete_since(view, at(7)));
        assert!(coverage.is_whole(view.responses()));
        assert_eq!(coverage.longest_observed(view, None, None).as_secs_f64().floor(), 14.0);
        assert_eq!(coverage.observed(view, None, None).as_secs_f64().floor(), 18.0);
    }
    assert!(coverage.is_whole(2) && coverage.is_whole(IpAddr::from([10, 0, 0, 3])));
}

#[test]
fn a_cut_message_is_missing_only_if_its_header_is() {
    let coverage = covered(|talk| talk.snap_length = 56);
    assert!(!coverage.is_whole(1) && coverage.has_all_messages(1, None, None));
    assert!(!covered(|talk| talk.snap_length = 46).has_all_messages(1, None, None));
}

#[test]
fn a_blackout_concerns_all_connections() {
    let coverage = covered(|talk| {
        talk.snap_length = 0;
        talk.exchange(50001, ("Metadata", 9), 1, &[], &[]);
        talk.snap_length = usize::MAX;
    });
    assert_eq!(coverage.blackouts().len(), 1);
    assert!(!coverage.has_all_messages(2, at(5), at(6)) && coverage.is_complete_since(2, at(7)));
}

#[test]
fn a_request_that_is_neither_acknowledged_nor_repeated_can_have_a_missed_response() {
    let has_all_responses = |then: fn(&mut Conversation<Coverage>)| {
        let coverage = covered(|talk| {
            talk.lose(50001, true, 40);
            talk.request(50009, "Metadata", 9, &[]);
            then(talk);
        });
        coverage.is_whole(View::from(3).responses())
    };
    assert!(!has_all_responses(|_| {}));
    assert!(has_all_responses(|talk| talk.acknowledge(50009, false, 512)));
    assert!(has_all_responses(|talk| talk.send_again(50009, true, 20)));
}

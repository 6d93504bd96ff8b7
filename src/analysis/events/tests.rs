//! A message that the capture has only in part, or without its request, gives only the facts that are certain.

use crate::analysis::testing::Conversation;
use crate::capture::{Message, Sink, TopicNames};
use crate::protocol::schema::Direction;

/// The last message of a capture.
#[derive(Clone, Copy, PartialEq, Default, Debug)]
struct Last {
    is_unfinished: bool,
    is_malformed: bool,
}

impl Sink for Last {
    fn message(&mut self, message: &mut Message<'_>, _: &TopicNames) -> std::io::Result<()> {
        *self = Last { is_unfinished: message.is_unfinished, is_malformed: message.is_malformed() };
        Ok(())
    }
}

#[test]
fn a_message_that_is_still_arriving_is_not_malformed() {
    let unfinished = Last { is_unfinished: true, is_malformed: false };
    let last = |send: &dyn Fn(&mut Conversation<Last>, &[u8])| {
        let mut talk = Conversation::new(Last::default());
        talk.exchange(50000, ("Metadata", 9), 1, &[], &[]);
        let id = talk.request(50000, "Metadata", 9, &[]);
        let frame = talk.frame(Direction::Response, "Metadata", 9, &[], id);
        send(&mut talk, &frame);
        talk.finish()
    };
    for length in 8..40 {
        assert_eq!(last(&|talk, frame| talk.send(50000, false, &frame[..length])), unfinished, "{length}");
    }
    let awaits_retransmission = last(&|talk, frame| {
        talk.send(50000, false, &frame[..20]);
        talk.skip(50000, false, 10);
        talk.send(50000, false, &frame[30..]);
    });
    assert_eq!(awaits_retransmission, unfinished);

    assert_eq!(last(&|talk, frame| talk.send(50000, false, frame)), Last::default());
    let is_closed = last(&|talk, frame| {
        talk.send(50000, false, &frame[..20]);
        talk.close(50000, false);
    });
    assert_eq!(is_closed, Last::default());
    let is_too_short =
        last(&|talk, frame| talk.send(50000, false, &[&[0, 0, 0, 16], &frame[4..20]].concat()));
    assert_eq!(is_too_short, Last { is_unfinished: false, is_malformed: true });
}

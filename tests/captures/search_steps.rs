//! The search for a mistake takes far longer than decoding, so ordinary captures must not start it. Steps are
//! counted instead of time.

use std::process::Command;
use std::{env, io, thread};

use kdissect::inspect::matching::repair::steps_taken;
use kdissect::protocol::encode::realistic;
use kdissect::{Direction, MessageRef, Reader, Sink, TopicNames};

use crate::common::conversation::Conversation;
use crate::common::program::Run;
use crate::common::{catalogue, hostile};

/// Runs the current test in a process of its own, since the steps of all threads are counted together.
fn in_own_process(test: fn()) {
    const IS_ALONE: &str = "KDISSECT_TEST_IS_ALONE";
    if env::var_os(IS_ALONE).is_some() {
        return test();
    }
    let mut command = Command::new(env::current_exe().unwrap());
    let ran = command.args(["--exact", thread::current().name().unwrap()]).env(IS_ALONE, "1").run();
    assert!(ran.status == 0 && ran.text().contains("1 passed"), "{}", ran.text());
}

/// The number of missing bytes of each message.
struct Missing(Vec<u64>);

impl Sink for Missing {
    fn message(&mut self, message: &mut MessageRef<'_>, _: &TopicNames) -> io::Result<()> {
        self.0.push(message.missing);
        Ok(())
    }
}

/// A broker writes the empty tagged fields after the records separately, so captures often end before them.
#[test]
fn a_fetch_response_that_lacks_its_last_zeros_is_not_searched() {
    in_own_process(|| {
        for version in [12, 13, 15] {
            let [request, response] = [Direction::Request, Direction::Response]
                .map(|direction| realistic::frame(catalogue(), direction, 1, version, 0).unwrap().unwrap());
            assert!(response.ends_with(&[0; 3]));
            for missing in 0..=3 {
                let capture =
                    hostile::capture(&[request.clone(), response[..response.len() - missing].to_vec()]);
                let mut messages = Missing(Vec::new());
                Reader::with_catalogue(catalogue()).read_bytes("", &capture, &mut messages).unwrap();
                assert_eq!(messages.0, [0, missing as u64], "v{version}");
                assert_eq!(steps_taken(), 0, "v{version} without {missing} bytes");
            }
        }
        // The group id of this Heartbeat request has an int32 length.
        let faulty = hostile::request(12, 0, "me", b"\0\0\0\x06orders\0\0\0\x07\0\x03m-1");
        assert!(kdissect::dissect(&faulty).unwrap().diagnosis().is_some());
        assert!(steps_taken() > 0);
    });
}

#[test]
fn a_response_is_searched_only_if_its_client_has_waited_for_the_rest() {
    in_own_process(|| {
        let [request, response] = [Direction::Request, Direction::Response]
            .map(|direction| realistic::frame(catalogue(), direction, 10, 4, 0).unwrap().unwrap());
        let missing_after = |wait| {
            let mut talk = Conversation::default();
            talk.connect(50000);
            talk.send(50000, &request);
            talk.answer(50000, &response[..14]);
            talk.now += wait;
            talk.reset(50000);
            let mut messages = Missing(Vec::new());
            Reader::with_catalogue(catalogue()).read_bytes("", &talk.file(), &mut messages).unwrap();
            messages.0
        };
        assert_eq!(missing_after(0), [0, response.len() as u64 - 14]);
        assert_eq!(steps_taken(), 0);
        missing_after(30_000);
        assert!(steps_taken() > 0);
    });
}

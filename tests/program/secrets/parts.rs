//! Secrets in parts of messages that are given without any word on what they are.

use std::io;

use kdissect::input::conversation::Wanted;
use kdissect::input::frame_stream::FrameStream;
use kdissect::input::frames::Frames;
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::layout::Kind;
use kdissect::protocol::tree::Tree;

use super::messages::{oldest_and_newest, planted};
use crate::common::mistakes::string;
use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::{self, catalogue};

const SASL_AUTHENTICATE: i16 = 36;

/// Whether the first frame or the part that an input is taken for shows the middle of a text.
fn shows(input: &[u8], text: &str) -> bool {
    let (mut decoder, mut tree) = (Decoder::new(catalogue()), Tree::new());
    let mut stream = FrameStream::new(input.to_vec(), io::empty());
    let mut frames = Frames::new(Wanted::Any).with_parts();
    let bytes = frames.read(&mut stream, &mut decoder, &mut tree).unwrap().unwrap().0.frame.bytes;
    let at = bytes.windows(text.len()).position(|window| window == text.as_bytes());
    at.is_some_and(|at| !tree.secret_ranges(bytes).iter().any(|range| range.contains(&(at + text.len() / 2))))
}

fn bodies_hide_their_secrets_with_and_without_a_size_field(sweep: &Sweep) {
    let (mut decoder, mut tree, mut leaks) = (Decoder::new(catalogue()), Tree::new(), Vec::new());
    // Any frame can be read as the body of SaslAuthenticate, so only the shape of a token hides it.
    let all = oldest_and_newest(planted(&mut decoder, false));
    for planted in all.iter().filter(|planted| planted.message.1 != SASL_AUTHENTICATE) {
        common::decode(&mut decoder, planted.message, &planted.frame, &mut tree);
        let body =
            tree.nodes.iter().find(|node| node.kind() == Kind::Body).unwrap().bytes(&planted.frame[..]);
        for input in sweep.of([body, &[&(body.len() as u32).to_be_bytes(), body].concat()]) {
            if planted.secrets.iter().any(|secret| shows(input, secret)) {
                leaks.push(format!("{}, {} of {} bytes", planted.name, input.len(), body.len()));
            }
        }
    }
    assert!(leaks.is_empty(), "{leaks:#?}");
}
sweep_tests!(bodies_hide_their_secrets_with_and_without_a_size_field);

#[test]
fn a_config_that_matches_another_body_hides_its_secret() {
    const VALUE: &str = "Zq7wXv9KmT3pLr5B";
    for (name, is_shown) in [("ssl.key.password", false), ("ssl.key.location", true)] {
        let compact = |text: &str| [&[text.len() as u8 + 1], text.as_bytes()].concat();
        for input in [
            [string(name), string(VALUE)].concat(),
            [vec![0, 0, 0, 1], string(name), string(VALUE)].concat(),
            [compact(name), compact(VALUE), vec![0]].concat(),
        ] {
            assert_eq!(shows(&input, VALUE), is_shown, "{input:?}");
        }
    }
}

#[test]
fn batches_among_other_bytes_hide_only_what_is_around_them() {
    let segment = std::fs::read(common::samples().join("orders-0/00000000000000000000.log")).unwrap();
    // One partition with the index 0 is also the start of a SaslAuthenticate response.
    let partitions =
        [&[0, 0, 0, 1, 0, 0, 0, 0][..], &(segment.len() as u32).to_be_bytes(), &segment].concat();
    assert!(shows(&partitions, "customer-7"));
    assert!(!shows(&[&partitions[..], b"\0alice\0Zq7wXv9KmT3pLr5B"].concat(), "Zq7wXv9KmT3pLr5B"));
}

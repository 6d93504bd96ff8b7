//! A sender reuses its buffer, and keeps the size of an older message. The end of that message then follows the body.

use kdissect::input::conversation::Wanted;
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::schema::Direction;

use super::Needles;
use super::captured::{Sent, capture};
use super::messages::{Leaks, oldest_and_newest, planted};
use super::misframed::{HEARTBEAT, diagnoses, visible, visible_in_capture, with_size};
use crate::common::batches::old_message;
use crate::common::mistakes::string;
use crate::common::program::{Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::{catalogue, hostile};
use crate::decoding::conversations::script::valid_frame;

/// Short messages that end with a list or a string, or get one in their next version. A repair can extend them.
const NEWER: [(i16, i16); 6] = [(3, 1), (3, 4), (3, 9), (12, 2), (18, 0), (42, 0)];

/// A buffer in which `newer` has overwritten the start of `older`, with the size of the whole.
fn overlaid(newer: &[u8], older: &[u8]) -> Vec<u8> {
    with_size(&[newer, &older[newer.len()..]].concat(), older.len() - 4)
}

fn the_end_of_an_older_message_stays_hidden(sweep: &Sweep) {
    let mut decoder = Decoder::new(catalogue());
    let mut leaks = Leaks::default();
    for planted in oldest_and_newest(planted(&mut decoder, false)) {
        let (direction, needles) = (planted.message.0, planted.needles());
        let mut cases = Vec::new();
        // The client id moves the end of a request through the older message.
        let longest_id = if direction == Direction::Request { planted.frame.len().min(100) } else { 0 };
        for id_len in 0..=longest_id {
            cases.extend(NEWER.map(|(key, version)| (key, version, id_len)));
        }
        for (key, version, id_len) in sweep.thinned(longest_id as u32 / 4 + 1, cases) {
            let newer = valid_frame((direction, key, version), 7, &"c".repeat(id_len), 0);
            if newer.len() >= planted.frame.len() {
                continue;
            }
            let mut asked = Vec::new();
            if direction == Direction::Response {
                asked = valid_frame((Direction::Request, key, version), 7, "the-client", 0);
            }
            let buffer = overlaid(&newer, &planted.frame);
            let file = [&asked[..], &buffer].concat();
            let before = [HEARTBEAT, &asked].concat();
            let sent = [(true, &before), (asked.is_empty(), &buffer)];
            let sent = sent.map(|(by_client, bytes)| Sent { by_client, bytes, kept: usize::MAX });
            for (way, out) in [
                ("file", visible(&mut decoder, Wanted::Any, &file)),
                ("zeros", visible(&mut decoder, Wanted::Any, &[&file[..], &[0; 80]].concat())),
                ("capture", visible_in_capture(&capture(&sent, true))),
                ("diagnosis", diagnoses(&mut decoder, &file, false)),
            ] {
                let what =
                    || format!("{} under {key} v{version}, client id of {id_len}, {way}", planted.name);
                leaks.look(&needles, &out, what);
            }
        }
    }
    leaks.none();
}
sweep_tests!(the_end_of_an_older_message_stays_hidden, one_in = 100);

#[test]
fn a_repair_that_takes_a_password_for_a_name_hides_it() {
    let password = "Hn4tRw8Zpc";
    let metadata = hostile::request(3, 1, "till", &[&[0, 0, 0, 1][..], &string("orders")].concat());
    let buffer = [metadata, string(password)].concat();
    let buffer = with_size(&buffer, buffer.len() - 4);
    let needles = Needles::new([password.as_bytes()]);
    for options in ["", "--repair", "--repair --format json", "--repair --format raw"] {
        let ran = kdissect(options.split_whitespace().chain(["-"])).run_with(&buffer);
        assert_eq!(needles.find(&[&ran.bytes, ran.errors.as_bytes()].concat()), None, "{options}");
        assert!(ran.text().contains("orders") || ran.errors.contains("--show-secrets"), "{ran:?}");
    }
    let ran = kdissect(["--repair", "--format", "raw", "--show-secrets", "-"]).run_with(&buffer);
    assert_eq!(ran.bytes, [&buffer[..21], &[2], &buffer[22..]].concat());
}

#[test]
fn small_numbers_and_valid_batches_show_behind_a_body() {
    let shows = |behind: &[u8]| {
        let frame = with_size(&[HEARTBEAT, behind].concat(), HEARTBEAT.len() - 4 + behind.len());
        let shown = visible(&mut Decoder::new(catalogue()), Wanted::Any, &frame);
        assert!(shown.starts_with(&frame[..HEARTBEAT.len()]));
        shown.starts_with(&frame)
    };
    let batch = old_message(0, 1, 0, b"\xff\xff\xff\xff\0\0\0\x0aplain-text");
    assert!(shows(b"\0\0\x75\x30\0\x01\xff\xff"));
    assert!(shows(&batch));
    assert!(!shows(&batch[batch.len() / 2..]));
    assert!(!shows(b"\0\x0aplain-text"));
}

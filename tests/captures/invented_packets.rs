//! The acknowledgments in packets that kdissect has made up say nothing about a network.

use serde_json::json;

use crate::common::capture_files::Captured;
use crate::common::conversation::{Conversation, file_of, frame, produce, produced};
use crate::common::program::{Run, kdissect};

/// The options in the handshakes of recordings without a mark.
const PROXY_OPTIONS: [u8; 8] = [2, 4, 0xfd, 0xe8, 1, 3, 3, 14];

/// A broker pauses for 4 s, and its ACK comes as late as its response. The handshake has these options and this IP id.
fn late_ack(options: [u8; 8], ip_id: u8) -> Vec<u8> {
    let mut talk = Conversation::default();
    talk.connect(50000);
    for syn in &mut talk.packets[..2] {
        let mut bytes = [&syn.data[..], &options].concat();
        bytes[3] = bytes.len() as u8;
        bytes[4..6].copy_from_slice(&[0, ip_id]);
        // The TCP header now has seven words.
        bytes[32] = 0x70;
        *syn = Captured::whole(syn.time, bytes);
    }
    for id in 0..3 {
        talk.send(50000, &produce(id, 1, &["a"]));
        talk.answer(50000, &produced(id, &[0]));
        talk.now += 100;
    }
    talk.send(50000, &frame("request", "Metadata", 3, json!({"topics": []})));
    talk.now += 4000;
    talk.answer(50000, b"");
    talk.answer(50000, &frame("response", "Metadata", 3, json!({})));
    file_of(&talk.packets)
}

fn blames_network(capture: &[u8]) -> bool {
    let ran = kdissect(["check", "-"]).run_with(capture);
    assert!(ran.text().contains("broker-frozen"), "{}", ran.text());
    ran.text().contains("TCP ACKs")
}

#[test]
fn only_a_real_late_ack_points_to_the_network() {
    let ethernet_options = [2, 4, 0x05, 0xb4, 1, 3, 3, 14];
    for (options, ip_id, is_real) in [
        (*b"\xfe\x08kd:ACK", 7, false),
        (PROXY_OPTIONS, 0, false),
        (PROXY_OPTIONS, 7, true),
        (ethernet_options, 0, true),
    ] {
        let capture = late_ack(options, ip_id);
        assert_eq!(blames_network(&capture), is_real, "{options:?} {ip_id}");
        let scrubbed = kdissect(["scrub", "-"]).run_with(&capture).bytes;
        assert_eq!(blames_network(&scrubbed), is_real, "scrubbed: {options:?} {ip_id}");
    }
}

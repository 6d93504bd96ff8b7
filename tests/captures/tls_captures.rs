//! Captures of TLS and their key logs: decrypted, with lost packets, and passed on by `kdissect decrypt`.
//! `captures.rs` compares them with the broker's log.

use crate::common;
use crate::common::program::{self, Run};

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use common::cut_captures::{FoundMessage, Sent, collect_with, read};
use kdissect::protocol::layout::Catalogue;

/// The samples that have a key log.
fn captures() -> Vec<PathBuf> {
    common::files(&common::samples().join("captures"), "keys")
        .iter()
        .map(|keys| keys.with_extension("pcap"))
        .collect()
}

fn keys(capture: &Path) -> Vec<u8> {
    fs::read(capture.with_extension("keys")).unwrap()
}

fn kdissect(arguments: &[&str]) -> String {
    program::kdissect(arguments).run().ok()
}

/// The lines of `kdissect list` with messages.
fn messages(arguments: &[&str]) -> Vec<String> {
    let list = kdissect(&[&["list"], arguments].concat());
    list.lines().filter(|line| line.contains(['→', '←'])).map(str::to_owned).collect()
}

/// The port of the sender and of the receiver, the correlation id, and the size without the size field.
type Place = (u16, u16, i32, u64);

#[test]
#[ignore = "needs tshark"]
fn messages_are_those_that_tshark_decrypts() {
    let catalogue = Catalogue::embedded();
    for capture in captures() {
        let fields = ["tcp.srcport", "tcp.dstport", "kafka.correlation_id", "kafka.len"];
        let mut tshark = Command::new("tshark");
        tshark.arg("-r").arg(&capture).args(["-Y", "kafka", "-T", "fields", "-o"]);
        tshark.arg(format!("tls.keylog_file:{}", capture.with_extension("keys").display()));
        tshark.args(["-d", "tls.port==19095,kafka", "-d", "tls.port==19096,kafka"]);
        tshark.args(fields.iter().flat_map(|field| ["-e", field]));
        let output = String::from_utf8(tshark.output().unwrap().stdout).unwrap();
        let mut expected: Vec<Place> = Vec::new();
        for line in output.lines() {
            let [from, to, ids, lengths] = line.split('\t').collect::<Vec<_>>()[..] else { panic!("{line}") };
            for (id, length) in ids.split(',').zip(lengths.split(',')) {
                expected.push((
                    from.parse().unwrap(),
                    to.parse().unwrap(),
                    id.parse().unwrap(),
                    length.parse().unwrap(),
                ));
            }
        }
        let found = collect_with(&catalogue, &keys(&capture), &read(&capture), |_, _| true);
        let mut found: Vec<Place> = found
            .iter()
            .map(|message| {
                let id = message.correlation_id.unwrap();
                (message.from.port(), message.to.port(), id, message.size - 4)
            })
            .collect();
        expected.sort_unstable();
        found.sort_unstable();
        assert!(!found.is_empty(), "{}", capture.display());
        assert_eq!(found, expected, "{}", capture.display());
    }
}

/// The numbers of the packets with TLS records of application data, by sender and receiver.
fn data_packets(sent: &[Sent]) -> BTreeMap<(u16, u16), Vec<usize>> {
    let mut packets: BTreeMap<(u16, u16), Vec<usize>> = BTreeMap::new();
    for (index, each) in sent.iter().enumerate() {
        if each.segment.payload.first() == Some(&23) {
            let ports = (each.segment.source.port(), each.segment.destination.port());
            packets.entry(ports).or_default().push(index);
        }
    }
    packets
}

#[test]
fn only_the_messages_in_lost_packets_are_missing() {
    let catalogue = Catalogue::embedded();
    let is_broker = |port: u16| (19095..=19096).contains(&port);
    let mut lost = 0;
    // Between two handshakes of the same connection, more than the lost message can be missing.
    let captures = captures().into_iter().filter(|path| !path.ends_with("openssl_tls_sessions.pcap"));
    for capture in captures {
        let (keys, sent) = (keys(&capture), read(&capture));
        let all = collect_with(&catalogue, &keys, &sent, |_, _| true);
        // If a request and a response before it are missing, the next response cannot be identified.
        for by_broker in [false, true] {
            // One packet with a message of each connection.
            let is_hit = |message: &FoundMessage, packet| (message.first..=message.last).contains(&packet);
            let dropped: Vec<usize> = data_packets(&sent)
                .into_iter()
                .filter(|((from, _), _)| is_broker(*from) == by_broker)
                .filter_map(|(_, packets)| packets.into_iter().rev().nth(1))
                .filter(|packet| all.iter().any(|message| is_hit(message, *packet)))
                .collect();
            let found = collect_with(&catalogue, &keys, &sent, |index, _| !dropped.contains(&index));
            for message in &all {
                let is_found = found.iter().any(|found| found.place() == message.place());
                let is_lost = dropped.iter().any(|packet| is_hit(message, *packet));
                lost += usize::from(is_lost);
                assert!(is_found || is_lost, "{}: {message:?}, lost: {dropped:?}", capture.display());
            }
            // A segment that was sent again is found in the other packet.
            let is_known = |found: &FoundMessage| {
                all.iter().any(|message| (message.from, message.size) == (found.from, found.size))
            };
            for found in found.iter().filter(|found| found.missing == 0) {
                assert!(is_known(found), "{}: {found:?}, lost: {dropped:?}", capture.display());
            }
        }
    }
    assert!(lost > 50, "{lost}");
}

#[test]
fn connections_of_tls_1_3_can_be_joined_midway() {
    let catalogue = Catalogue::embedded();
    for name in ["java_mutual_tls", "franz_go_tls"] {
        let capture = common::samples().join("captures").join(name).with_extension("pcap");
        let (keys, sent) = (keys(&capture), read(&capture));
        let all = collect_with(&catalogue, &keys, &sent, |_, _| true);
        for from in (0..sent.len()).step_by(sent.len() / 7) {
            let found = collect_with(&catalogue, &keys, &sent, |index, _| index >= from);
            let expected = all.iter().filter(|message| message.first >= from);
            let missing =
                expected.filter(|message| !found.iter().any(|found| found.place() == message.place()));
            assert_eq!(missing.count(), 0, "{name} from packet {from}");
        }
    }
}

#[test]
fn decrypted_captures_have_the_same_messages() {
    let folder = std::env::temp_dir().join(format!("kdissect-decrypt-{}", std::process::id()));
    fs::create_dir_all(&folder).unwrap();
    let output = folder.join("out.pcapng");
    let output = output.to_str().unwrap();
    for name in ["openssl_tls_sessions", "java_tls_suites"] {
        let capture = common::samples().join("captures").join(name).with_extension("pcap");
        let keys = capture.with_extension("keys");
        let (capture, keys) = (capture.to_str().unwrap(), keys.to_str().unwrap());
        let expected = messages(&["--keylog", keys, capture]);
        for options in [&[][..], &["--plain"]] {
            kdissect(&[&["decrypt", "--keylog", keys, capture, "-o", output], options].concat());
            assert_eq!(messages(&[output]), expected, "{capture} {options:?}");
        }
    }
    fs::remove_dir_all(folder).unwrap();
}

#[test]
#[ignore = "slow"]
fn plain_copies_remember_whether_there_was_tls() {
    let folder = tempfile::tempdir().unwrap();
    let [copy, again] = ["copy", "again"].map(|name| folder.path().join(name).display().to_string());
    let sample = |name: &str| common::samples().join("captures").join(name).display().to_string();
    let keys = sample("java_sasl_tls.keys");
    let encrypted = |file: &str| messages(&["--where", "encrypted == true", file]).len();
    let has_alarm = |file: &str| {
        let ran = program::kdissect(["check", "--format", "json", file]).run();
        String::from_utf8_lossy(&ran.bytes).contains("\"id\":\"password-unencrypted\"")
    };
    for command in ["scrub", "scrub --messages --first 900", "cut --messages", "decrypt --plain"] {
        let command = Vec::from_iter(command.split(' '));
        // A command does not replace the capture of another.
        _ = std::fs::remove_file(&copy);
        kdissect(&[&command[..], &["--keylog", &keys, &sample("java_sasl_tls.pcap"), "-o", &copy]].concat());
        kdissect(&["scrub", &copy, "-o", &again]);
        for file in [&copy, &again] {
            assert!(encrypted(file) > 0 && encrypted(file) == messages(&[file]).len(), "{command:?}");
            assert!(!has_alarm(file), "{command:?}");
        }
        if command[0] != "decrypt" {
            kdissect(&[&command[..], &[&sample("java_sasl_plain.pcap"), "-o", &copy]].concat());
            assert!(has_alarm(&copy), "{command:?}");
        }
    }
}

#[test]
#[cfg(unix)]
fn pipes_are_refused_where_captures_are_read_twice() {
    let capture = common::samples().join("captures").join("java_sasl_tls.pcap");
    let (bytes, keys) = (fs::read(&capture).unwrap(), capture.with_extension("keys"));
    for (command, is_read_twice) in [
        ("decrypt", true),
        ("cut --connection 1", true),
        ("scrub --connection 1", true),
        ("decrypt --plain", false),
        ("scrub", false),
    ] {
        let arguments = command.split(' ').chain(["/dev/stdin", "--keylog", keys.to_str().unwrap()]);
        let ran = program::kdissect(arguments).run_with(&bytes);
        let found = (ran.status, ran.errors.contains("cannot be read twice"));
        assert_eq!(found, (if is_read_twice { 2 } else { 0 }, is_read_twice), "{command}: {}", ran.errors);
    }
}

#[test]
fn a_key_log_is_not_advised_if_there_is_one() {
    let samples = common::samples().join("captures");
    let not_judged = |keys: Option<&str>| {
        let mut command = program::kdissect(["check", "--format", "json"]);
        if let Some(keys) = keys {
            command.arg("--keylog").arg(samples.join(keys));
        }
        command.arg(samples.join("kafkajs_tls.pcap")).run().json()["notJudged"].to_string()
    };
    assert!(not_judged(None).contains("--keylog"));
    let with_other_keys = not_judged(Some("franz_go_tls.keys"));
    assert!(
        with_other_keys.contains("the key log does not decrypt") && !with_other_keys.contains("--keylog")
    );
    assert!(!not_judged(Some("kafkajs_tls.keys")).contains("--keylog"));
}

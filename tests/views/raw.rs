//! `--format raw`: exact bytes, or none.

use std::fs;

use crate::common::program::{Ran, Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::{files, samples};

fn raw(arguments: &[&str]) -> Ran {
    kdissect(["--format", "raw"]).args(arguments).current_dir(samples()).run()
}

fn frames_are_written_as_they_are_even_if_malformed(sweep: &Sweep) {
    for file in sweep.of([files(&samples(), "bin"), files(&samples().join("clients"), "bin")].concat()) {
        assert!(
            raw(&["--show-secrets", file.to_str().unwrap()]).bytes == fs::read(&file).unwrap(),
            "{file:?}"
        );
    }
    assert_eq!(raw(&["list_offsets_request_v5_cut.bin"]).status, 1);
}
sweep_tests!(frames_are_written_as_they_are_even_if_malformed);

#[test]
fn messages_and_fields_are_selected() {
    let (file, packets) =
        ("captures/java_errors.pcap", fs::read(samples().join("captures/java_errors.pcap")).unwrap());
    let message = raw(&["--errors", "--topic=orders", "--first=1", file]).bytes;
    assert!(message.len() == 79 && packets.windows(79).any(|bytes| bytes == message));
    assert_eq!(
        raw(&["--errors", "--topic=orders", "--first=1", "--at=Topics[0].Name", file]).bytes,
        b"\x07orders"
    );
    assert_eq!(raw(&["--at=lz4+0xcb", "clients/franz_go_produce_lz4.bin"]).bytes, [2]);
    assert_eq!(raw(&["--at=0", "payments-0/00000000000000000004.log"]).bytes, 4_i64.to_be_bytes());
    assert!(raw(&["--topic=none", file]).errors.contains("no message matches"));
}

#[test]
fn secrets_are_refused() {
    for file in ["clients/java_sasl_plain.bin", "captures/java_sasl_plain.pcap"] {
        let has_secret = |ran: &Ran| String::from_utf8_lossy(&ran.bytes).contains("alice-secret");
        for ran in [raw(&[file]), raw(&["--at=AuthBytes", file])] {
            assert!(
                ran.status == 2 && ran.errors.contains("--show-secrets") && !has_secret(&ran),
                "{}",
                ran.errors
            );
        }
        assert!(has_secret(&raw(&["--show-secrets", file])));
        assert_eq!(raw(&["--at=correlation_id", file]).status, 0);
    }
}

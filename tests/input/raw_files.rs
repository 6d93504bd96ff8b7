//! Binary files that are easily taken for something else: bodies that look like text, and the files of tcpflow.

use std::fs;

use kdissect::protocol::codec::hex::digits;
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::encode::realistic;
use kdissect::protocol::layout::Kind;
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::Tree;

use crate::common::messages::exchange_of_each_version;
use crate::common::program::{Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::{self, catalogue};

fn a_binary_body_is_read_as_its_hex_is(sweep: &Sweep) {
    let mut tree = Tree::new();
    for (direction, key, version) in sweep.of(common::all_messages(catalogue())) {
        let frame = realistic::frame(catalogue(), direction, key, version, common::seed()).unwrap().unwrap();
        common::decode(&mut Decoder::new(catalogue()), (direction, key, version), &frame, &mut tree);
        let body = tree.nodes.iter().find(|node| node.kind() == Kind::Body).unwrap().bytes(&frame[..]);
        let side = if direction == Direction::Response { "--response" } else { "" };
        let options = format!("--format json --body --api {key} --api-version {version} {side} -");
        let read = |input: &[u8]| kdissect(options.split_whitespace()).run_with(input).ok();
        if !body.is_empty() {
            assert_eq!(read(body), read(digits(body).as_bytes()), "{options}");
        }
    }
}
sweep_tests!(a_binary_body_is_read_as_its_hex_is, one_in = 200, thinned_by = 8);

#[test]
fn a_body_with_long_names_is_no_text_but_hex_is_no_body() {
    let folder = tempfile::tempdir().unwrap();
    let member = "3d9e51c0-7a42-4f8b-b6d1-08c5e2a7f413";
    let body =
        [b"\x0fbilling-worker\x25", member.as_bytes(), b"\0\0\0\x04\0\0\xff\xff\xff\xff\0\0\0\0"].concat();
    fs::write(folder.path().join("a"), &body).unwrap();
    fs::write(folder.path().join("b"), digits(&body)).unwrap();
    let run = |command: &str| {
        let arguments =
            command.split(' ').chain(["--body", "--api", "ConsumerGroupHeartbeat", "--api-version", "0"]);
        kdissect(arguments).current_dir(folder.path()).run().ok()
    };
    assert!(run("a").contains(member));
    assert!(run("list a").contains("billing-worker"));
    run("diff a b");
    // Any four characters are a valid broker id.
    let ran =
        kdissect(["--body", "--api", "ControlledShutdown", "--api-version", "1", "-"]).run_with(b"0007");
    assert!(ran.status == 1 && ran.text().contains("2 bytes"), "{ran:?}");
}

#[test]
fn the_files_of_tcpflow_are_paired_in_any_order() {
    let folder = tempfile::tempdir().unwrap();
    let mut names = Vec::new();
    let exchanges = exchange_of_each_version();
    let ends =
        [("010.000.000.002", "50123", ""), ("010.000.000.002", "50123", "c1"), ("fd00::2", "50124", "")];
    for ((host, port, suffix), exchanges) in ends.into_iter().zip(exchanges.chunks(2)) {
        // Each connection has the same correlation ids.
        let mut requests = Vec::new();
        let mut responses = Vec::new();
        for (exchange, id) in exchanges.iter().zip(1_u32..) {
            requests.extend([&exchange.request[..8], &id.to_be_bytes(), &exchange.request[12..]].concat());
            responses.extend([&exchange.response[..4], &id.to_be_bytes(), &exchange.response[8..]].concat());
        }
        // Windows has no colons in names.
        let host = host.replace(':', "_");
        let flows = [
            (format!("{host}.{port}-{host}.09092{suffix}"), requests),
            (format!("{host}.09092-{host}.{port}{suffix}"), responses),
        ];
        for (name, bytes) in flows {
            fs::write(folder.path().join(&name), bytes).unwrap();
            names.push(name);
        }
    }
    let versions = |names: &[String]| {
        let list = kdissect(["list", "--responses", "--format", "csv", "--fields", "api,version"])
            .args(names)
            .current_dir(folder.path())
            .run()
            .ok();
        Vec::from_iter(list.lines().skip(1).map(str::to_owned))
    };
    let expected =
        exchanges[..6].iter().map(|one| format!("{},{}", catalogue().api_name(one.key), one.version));
    let expected = Vec::from_iter(expected);
    assert_eq!(versions(&names), expected);
    names.sort();
    assert_eq!(versions(&names), expected);
}

#[test]
fn the_report_of_tcpflow_is_skipped_beside_its_flows() {
    let folder = tempfile::tempdir().unwrap();
    let flow = folder.path().join("010.000.000.002.50123-010.000.000.001.09092");
    let report = folder.path().join("report.xml");
    fs::write(&flow, crate::common::hostile::request(18, 0, "till", b"")).unwrap();
    fs::write(&report, "<?xml version='1.0'?>\n<dfxml>\n</dfxml>\n").unwrap();
    assert_eq!(kdissect(["check"]).args([&flow, &report]).run_with(b"").status, 0);
    assert_eq!(kdissect(["check"]).arg(&report).run_with(b"").status, 2);
}

#[test]
fn a_repair_that_declines_creates_no_file() {
    let folder = tempfile::tempdir().unwrap();
    let output = folder.path().join("fixed.bin");
    let repair = |input: &[u8]| kdissect(["--repair", "-", "-o"]).arg(&output).run_with(input);
    let mut frame = crate::common::hostile::request(3, 1, "till", b"\0\0\0\x01\0\x06crates");
    assert!(repair(&frame[..frame.len() - 7]).errors.contains("not repaired") && !output.exists());
    frame[3] = 0;
    assert!(repair(&frame).errors.contains("repaired") && output.exists());
}

//! Captures with bad luck: each result is complete, or every command says what is missing, in the same words.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use crate::common::capture_files::{Captured, Order, Pcap, pcap};
use crate::common::conversation::{RAW_IP, produce, produced};
use crate::common::cut_captures::{self, Sent};
use crate::common::packets::{Layer, TcpSegment, wrap};
use crate::common::program::{Ran, Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::{commands, samples};

const RECORDINGS: [&str; 6] = [
    "franz_go_codecs",
    "java_admin",
    "java_sasl_plain",
    "kafka_python_codecs",
    "kafkajs_codecs",
    "librdkafka_sasl_scram",
];

/// One of each way in which a command reads a capture. Filters must not hide anything.
const COMMANDS: [&[&str]; 9] = [
    &["list"],
    &["list", "--records"],
    &["list", "--api", "ApiVersions", "--connection", "1"],
    &["--view", "tree", "--api", "Metadata"],
    &["--format", "json"],
    &["export", "--format", "csv"],
    &["stats"],
    &["check"],
    &["follow", "--connection", "1"],
];

fn recording(name: &str) -> Vec<Sent> {
    cut_captures::read(&samples().join(format!("captures/{name}.pcap")))
}

fn write(folder: &Path, packets: &[Sent]) -> PathBuf {
    let packets = Vec::from_iter(
        packets.iter().map(|sent| Captured::whole(sent.time, wrap(&sent.segment, &[Layer::Ip]))),
    );
    let path = folder.join("capture.pcap");
    std::fs::write(&path, pcap(&packets, Order::Little, Pcap::Nanoseconds, RAW_IP)).unwrap();
    path
}

/// The lines with which a run says that messages can be missing.
fn account(ran: &Ran) -> Vec<&str> {
    ran.errors.lines().filter(|line| line.contains("so messages can be missing")).collect()
}

fn count_messages(path: &Path) -> usize {
    kdissect(["list", "--format", "json"]).arg(path).run().json_lines().len()
}

/// Returns the account on which all commands agree.
fn common_account(path: &Path, case: &str) -> String {
    let stats = kdissect(["stats", "--format", "json"]).arg(path).run();
    let expected = account(&stats);
    assert_eq!(stats.json()["isLowerBound"] == true, !expected.is_empty(), "{case}: {}", stats.errors);
    for command in COMMANDS {
        assert_eq!(account(&kdissect(command).arg(path).run()), expected, "{case}: {command:?}");
    }
    expected.join("\n")
}

fn is_between(segment: &TcpSegment, ends: [SocketAddr; 2]) -> bool {
    ends.contains(&segment.source) && ends.contains(&segment.destination)
}

/// Whether a later packet shows that this one was sent.
fn is_provable(packets: &[Sent], index: usize) -> bool {
    let own = &packets[index].segment;
    let is_later =
        |later: &Sent| later.segment.source == own.source && later.segment.destination == own.destination;
    !own.payload.is_empty() && packets[index + 1..].iter().any(is_later)
}

sweep_tests!(dropped_packets_are_in_the_account, one_in = 48, thinned_by = 3);
fn dropped_packets_are_in_the_account(sweep: &Sweep) {
    let (folder, mut random) = (tempfile::tempdir().unwrap(), sweep.generator());
    for name in sweep.of(RECORDINGS.repeat(8)) {
        let mut packets = recording(name);
        let mut dropped = Vec::new();
        // A run of packets takes whole exchanges with it, which leave no other trace.
        let first = random
            .choice(Vec::from_iter((0..packets.len()).filter(|at| is_provable(&packets, *at))))
            .unwrap();
        for _ in 0..random.usize(1..=4) {
            if is_provable(&packets, first) {
                dropped.push(packets.remove(first).segment.sequence);
            }
        }
        let case = format!("{name} without {} packets from {}", dropped.len(), first + 1);
        let said = common_account(&write(folder.path(), &packets), &case);
        assert!(said.contains("the capture missed packets of connection"), "{case}: {said}");
    }
}

/// Adds the traffic of the first connection again, between the same ports and with other sequence numbers. The capture
/// lacks the handshake of the second, and the end of the first unless it `has_end`.
fn reuse_port(packets: &mut Vec<Sent>, shifts: [u32; 2], has_end: bool) {
    const PAUSE: i64 = 900_000_000_000;
    let ends = [packets[0].segment.source, packets[0].segment.destination];
    packets.retain(|sent| is_between(&sent.segment, ends));
    let mut again = packets.clone();
    again.retain(|sent| !sent.segment.syn);
    for Sent { segment, time, .. } in &mut again {
        let [own, other] = if segment.source == ends[0] { shifts } else { [shifts[1], shifts[0]] };
        segment.sequence = segment.sequence.wrapping_add(own);
        segment.acknowledgment = segment.acknowledgment.map(|next| next.wrapping_add(other));
        *time += PAUSE;
    }
    if !has_end {
        let end = packets.iter().position(|sent| sent.segment.fin || sent.segment.rst);
        packets.truncate(end.unwrap_or(packets.len()));
    }
    packets.append(&mut again);
}

sweep_tests!(reused_ports_lose_nothing_silently, one_in = 72, thinned_by = 4);
fn reused_ports_lose_nothing_silently(sweep: &Sweep) {
    let (folder, mut random) = (tempfile::tempdir().unwrap(), sweep.generator());
    for name in sweep.of(RECORDINGS.repeat(12)) {
        let mut packets = recording(name);
        let ends = [packets[0].segment.source, packets[0].segment.destination];
        packets.retain(|sent| is_between(&sent.segment, ends));
        let once = count_messages(&write(folder.path(), &packets));
        // New sequence numbers are anywhere, or by bad luck a little ahead of the old ones or behind them.
        let shifts = [(); 2].map(|()| match random.u8(..3) {
            0 => random.u32(1 << 29..7 << 29),
            1 => random.u32(1 << 20..1 << 24),
            _ => random.u32(1 << 20..1 << 24).wrapping_neg(),
        });
        let (has_start, has_end) = (random.bool(), random.bool());
        reuse_port(&mut packets, shifts, has_end);
        if !has_start {
            packets.drain(..3);
        }
        let case = format!("{name} shifted by {shifts:?}, start {has_start}, end {has_end}");
        let path = write(folder.path(), &packets);
        let said = common_account(&path, &case);
        assert!(count_messages(&path) == 2 * once || !said.is_empty(), "{case}");
    }
}

sweep_tests!(complete_captures_have_no_account, one_in = 12);
fn complete_captures_have_no_account(sweep: &Sweep) {
    let folder = tempfile::tempdir().unwrap();
    for name in sweep.of(RECORDINGS) {
        let mut packets = recording(name);
        // Neither a late start nor a lost acknowledgment costs a message.
        packets.drain(..3);
        let acknowledgment = packets.iter().rposition(|sent| {
            let TcpSegment { syn, fin, rst, payload, .. } = &sent.segment;
            !syn && !fin && !rst && payload.is_empty()
        });
        packets.remove(acknowledgment.unwrap());
        assert_eq!(common_account(&write(folder.path(), &packets), name), "");
    }
}

/// Six exchanges, as turns of the client and the broker.
fn exchanges() -> Vec<Vec<u8>> {
    (1..=6).flat_map(|id| [produce(id, 1, &["a"]), produced(id, &[0])]).collect()
}

#[test]
#[ignore = "slow"]
fn every_output_names_a_missed_exchange_and_succeeds() {
    let folder = tempfile::tempdir().unwrap();
    let mut packets = cut_captures::connection(&exchanges(), 9092, true);
    packets.drain(8..10);
    let path = write(folder.path(), &packets);
    let note =
        "kdissect: note: the capture missed packets of connection 1, so messages can be missing or truncated";
    // `decrypt` copies packets, and finds no TLS here.
    for output in commands::outputs().iter().filter(|output| output.command != "decrypt") {
        // Reading ends with the last message that is asked for, so these are behind the gap.
        let ran = kdissect(output.for_capture(path.to_str().unwrap(), "7,9")).run();
        // `diff` has found different correlation ids.
        if output.command != "diff" {
            assert_eq!(
                (account(&ran), ran.status),
                (vec![note], 0),
                "{:?}: {}",
                output.arguments,
                ran.errors
            );
        }
    }
    let page = kdissect(["--format", "html"]).arg(&path).run().ok();
    assert!(page.contains("the capture missed packets of connection 1"));
}

#[test]
fn a_reused_port_costs_only_its_first_exchange() {
    let folder = tempfile::tempdir().unwrap();
    let mut packets = cut_captures::connection(&exchanges(), 9092, true);
    reuse_port(&mut packets, [1_900_000_000; 2], false);
    let path = write(folder.path(), &packets);
    assert_eq!(count_messages(&path), 12 + 10);
    assert!(common_account(&path, "").contains("TCP segments of connection 1 were ignored"));
}

#[test]
fn one_direction_is_named_even_if_reading_stops_early() {
    let folder = tempfile::tempdir().unwrap();
    let mut packets = cut_captures::connection(&exchanges(), 9092, true);
    packets.retain(|sent| sent.segment.destination.port() == 9092);
    let ran = kdissect(["list", "--first", "4"]).arg(write(folder.path(), &packets)).run();
    assert!(ran.errors.contains("the capture has only one direction of connection 1"), "{}", ran.errors);
}

#[test]
fn a_keep_alive_after_the_close_gets_no_note() {
    let folder = tempfile::tempdir().unwrap();
    let mut turns = exchanges();
    turns.extend([Vec::new(), Vec::new()]);
    let mut packets = cut_captures::connection(&turns, 9092, true);
    let mut probe = packets[packets.len() - 2].clone();
    for end in packets.iter_mut().rev().take(2) {
        end.segment.fin = true;
    }
    probe.segment.payload = vec![0];
    packets.push(probe);
    let ran = kdissect(["list"]).arg(write(folder.path(), &packets)).run();
    assert!(!ran.text().contains("note") && ran.errors.is_empty(), "{}{}", ran.text(), ran.errors);

    // A whole request in its place is a loss.
    packets.pop();
    let mut late = packets[packets.len() - 2].clone();
    late.segment = TcpSegment { fin: false, payload: turns[0].clone(), ..late.segment };
    packets.push(late);
    let ran = kdissect(["list"]).arg(write(folder.path(), &packets)).run();
    assert!(ran.errors.contains("TCP segments of connection 1 were ignored"), "{}", ran.errors);
}

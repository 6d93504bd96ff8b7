//! The law that the same bytes get the same hint as hex, in a capture, in `check`, from `send` and in `proxy`.

use std::io::{Read, Write};
use std::net::Shutdown;
use std::{env, fs};

use fastrand::Rng;
use serde_json::Value;

use super::peer::{address, broker, connect, hex};
use super::running::Proxy;
use crate::common;
use crate::common::capture_files::{Captured, Order, Pcap, pcap};
use crate::common::cut_captures::connection;
use crate::common::packets::{Layer, link_type, wrap};
use crate::common::program::{Ran, Run, kdissect};
use crate::common::sweep::Sweep;
use crate::decoding::repairs::groups::Faulty;

/// A faulty request, or a request and its faulty response.
struct Case {
    name: String,
    turns: Vec<Vec<u8>>,
}

/// A hint without its remark on `--repair`, which not all commands have.
fn cause(hint: &str) -> String {
    let end = [" (--repair", " (a guess"].iter().find_map(|remark| hint.find(remark));
    let doubt = if hint.contains(" (a guess") { " (a guess)" } else { "" };
    format!("{}{doubt}", &hint[..end.unwrap_or(hint.len())])
}

/// The hint of a message in JSON lines. Others say which request or part the bytes may be.
fn hint_of(ran: &Ran, index: usize) -> Option<String> {
    let messages = ran.json_lines();
    let line = messages.get(index)?;
    // The line of a capture has the facts of the packets around the message.
    let hint = line.get("message").unwrap_or(line)["hints"][0].as_str()?;
    (!hint.starts_with("no request with correlation id")).then(|| cause(hint))
}

/// Whether a report of `check` has a hint, or none if none is expected.
fn reports(ran: &Ran, expected: Option<&str>) -> bool {
    fn texts(value: &Value) -> Vec<&str> {
        match value {
            Value::String(text) => vec![text],
            Value::Array(values) => values.iter().flat_map(texts).collect(),
            Value::Object(members) => members.values().flat_map(texts).collect(),
            _ => Vec::new(),
        }
    }
    // A finding has the clauses of a hint as sentences.
    let as_clauses = |text: &str| {
        text.to_lowercase()
            .replace(". ", "; ")
            .replace("with that corrected,", "then")
            .replace(" after the correction", "")
    };
    let report = Value::from(ran.json_lines());
    match expected {
        // This mistake has a finding of its own.
        Some(hint) if hint.starts_with("correlation_id") && !hint.contains("; also") => {
            ran.text().contains("wrong-correlation-id")
        }
        Some(hint) => texts(&report).iter().any(|text| as_clauses(&cause(text)).contains(&as_clauses(hint))),
        None => !ran.text().contains("--repair"),
    }
}

impl Case {
    fn capture(&self) -> Vec<u8> {
        let layers = [Layer::Ip];
        let packets = connection(&self.turns, 9092, true).into_iter().zip(1..);
        let packets =
            packets.map(|(sent, time)| Captured::whole(time * 1_000_000, wrap(&sent.segment, &layers)));
        pcap(&Vec::from_iter(packets), Order::Little, Pcap::Microseconds, link_type(layers[0]))
    }

    /// Starts a broker that reads the request, writes the response at once, and closes.
    fn broker(&self) -> u16 {
        let turns = self.turns.clone();
        broker(move |mut stream, _| {
            _ = stream.read_exact(&mut vec![0; turns[0].len()]);
            _ = stream.write_all(turns.get(1).map_or(&[], |response| response));
        })
    }

    fn hint_of_proxy(&self) -> Option<String> {
        let mut proxy = Proxy::start(&[&address(self.broker())]);
        let lines = proxy.output();
        let mut client = connect(proxy.port);
        client.write_all(&self.turns[0]).unwrap();
        _ = client.read_to_end(&mut Vec::new());
        _ = client.shutdown(Shutdown::Both);
        proxy.interrupt();
        let is_other = |line: &String| !line.trim_start().starts_with(&format!("{} ", self.turns.len()));
        let next = lines.iter().skip_while(is_other).nth(1)?;
        next.trim_start().strip_prefix("hint: ").map(cause)
    }

    /// The ways in that give another diagnosis than hex.
    fn misses(&self) -> Vec<String> {
        let last = self.turns.len() - 1;
        let pasted = Vec::from_iter(self.turns.iter().map(|bytes| format!("--hex={}", hex(bytes))));
        let capture = self.capture();
        let expected = hint_of(&kdissect(["--format", "json"]).args(&pasted).run(), last);
        let mut found = vec![
            ("capture", hint_of(&kdissect(["--format", "json", "-"]).run_with(&capture), last)),
            ("proxy", self.hint_of_proxy()),
        ];
        // `send` shows only responses.
        if last == 1 {
            let arguments = ["send", &address(self.broker()), &pasted[0], "--write", "--format", "json"];
            found.push(("send", hint_of(&kdissect(arguments).run(), 0)));
        }
        let mut ways = Vec::new();
        for (way, hint) in found {
            if hint != expected {
                println!("{}: {way} says {hint:?}", self.name);
                ways.push(way);
            }
        }
        for (way, ran) in [
            ("check of hex", kdissect(["check", "--format", "json"]).args(&pasted).run()),
            ("check of capture", kdissect(["check", "--format", "json", "-"]).run_with(&capture)),
        ] {
            if !reports(&ran, expected.as_deref()) {
                ways.push(way);
            }
        }
        if ways.is_empty() {
            return Vec::new();
        }
        println!("{}: {ways:?}: hex says {expected:?}\n  {}", self.name, pasted.join(" "));
        vec![format!("{}: {}", self.name, ways.join(", "))]
    }
}

fn misses_of(cases: &[Case]) -> Vec<String> {
    let misses = Vec::from_iter(cases.iter().flat_map(Case::misses));
    common::report(format_args!("{} of {} cases get different diagnoses", misses.len(), cases.len()));
    // The miss lists are exact. This floor is for other seeds and files; a sample is too small for a share.
    assert!(misses.len() * 100 <= cases.len().max(20) * 15);
    misses
}

/// Messages with up to three bugs in their fields. Every second one has a wrong size field too.
fn generated(count: usize) -> Vec<Case> {
    let mut rng = Rng::with_seed(common::seed());
    let mut cases = Vec::new();
    while cases.len() < count {
        let is_missized = cases.len() % 2 == 1;
        let bugs = if is_missized { rng.usize(..2) } else { rng.usize(1..4) };
        let Some(Faulty { message, bugs, request, mut frame, .. }) = Faulty::random(&mut rng, bugs) else {
            continue;
        };
        let mut name = format!("{message:?} with {bugs:?}");
        if is_missized {
            let right = frame.len() as i32 - 4;
            let sizes = [Some(right - 1), Some(right + 4), Some(0), None, Some(right - 4), Some(right + 1)];
            let size = sizes[cases.len() / 2 % sizes.len()];
            frame.splice(..4, size.into_iter().flat_map(i32::to_be_bytes));
            name += &format!(", size {size:?} for {right}");
        }
        let turns = if request.is_empty() { vec![frame] } else { vec![request, frame] };
        cases.push(Case { name, turns });
    }
    cases
}

#[test]
#[ignore = "takes seconds"]
fn a_sample_of_generated_mistakes_gets_one_diagnosis() {
    common::misses::assert_known_for_default_seed("one_diagnosis/sample", &misses_of(&generated(4)));
}

#[test]
#[ignore = "slow"]
fn generated_mistakes_get_one_diagnosis() {
    let sweep = Sweep::whole().thinned_by(4);
    sweep.assert_known_for_default_seed("one_diagnosis/generated", &misses_of(&sweep.of(generated(96))));
}

/// `KDISSECT_MISTAKES` names another file with the same members.
#[test]
#[ignore = "needs ../shared"]
fn the_mistakes_of_the_corpus_get_one_diagnosis() {
    let other = env::var_os("KDISSECT_MISTAKES");
    let path = other.as_ref().map_or_else(|| common::shared("corpus/mistakes.jsonl"), Into::into);
    let case = |line: &str| {
        let known: Value = serde_json::from_str(line).unwrap();
        let bytes = |member: &str| {
            let digits = known[member].as_str().unwrap_or_default();
            let byte = |at: usize| u8::from_str_radix(&digits[at..at + 2], 16).unwrap();
            Vec::from_iter((0..digits.len()).step_by(2).map(byte))
        };
        let turns = ["request", "response"].map(bytes).into_iter().filter(|turn| !turn.is_empty()).collect();
        Case { name: known["id"].as_str().unwrap().to_owned(), turns }
    };
    let sweep = Sweep::whole().thinned_by(if other.is_none() { 6 } else { 1 });
    let misses = misses_of(&sweep.of(fs::read_to_string(path).unwrap().lines().map(case)));
    if other.is_none() {
        sweep.assert_known("one_diagnosis/corpus", &misses);
    }
}

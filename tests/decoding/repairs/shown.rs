//! The laws for what is shown of a mistake: the block with its carets, and the edits of `suggestions`.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use fastrand::Rng;
use kdissect::protocol::codec::hex::{digits, parse};
use kdissect::{Diagnosis, Dissector, dissect};
use serde_json::Value;

use super::bugs::BUGS;
use super::groups::Faulty;
use super::sender::Plan;
use crate::common;
use crate::common::program::{Run, kdissect};
use crate::common::sweep::{Sweep, scored_sweep_tests, thinning};

/// The length of the group is 16 instead of 6.
const HEARTBEAT: &str = "0000001d000c00000000000100026d6500106f72646572730000000700036d2d31";

/// A faulty message of each generator in turn, with the frames before it.
fn faulty_inputs(rounds: usize) -> Vec<(Vec<u8>, Vec<u8>)> {
    let mut rng = Rng::with_seed(common::seed());
    let mut inputs = Vec::new();
    for _ in 0..rounds {
        for (number, known) in BUGS.iter().enumerate() {
            let plan = Plan::random(&mut rng, known.stage);
            let (direction, key, version) = plan.message();
            let frame = plan.frame(Some(known.bug));
            let mut request = Vec::new();
            if direction == kdissect::Direction::Response {
                request = Dissector::default().sample_request(&key.to_string(), version).unwrap();
                request[8..12].copy_from_slice(&frame[4..8]);
            }
            inputs.push((request, frame));
            inputs.extend(
                Faulty::random(&mut rng, 1 + number % 3).map(|faulty| (faulty.request, faulty.frame)),
            );
        }
    }
    inputs
}

fn diagnosis(before: &[u8], frame: &[u8]) -> Option<Diagnosis> {
    let mut dissector = Dissector::default();
    dissector.messages(before).for_each(drop);
    dissector.messages(frame).next()?.ok()?.diagnosis()
}

/// Applies edits, which must be in order, and must each change something.
fn edited(bytes: &[u8], edits: impl Iterator<Item = (usize, usize, Vec<u8>)>) -> Vec<u8> {
    let mut result = Vec::new();
    let mut end = 0;
    for (offset, length, replacement) in edits {
        assert_ne!(bytes[offset..offset + length], replacement);
        result.extend(&bytes[end..offset]);
        result.extend(replacement);
        end = offset + length;
    }
    [&result, &bytes[end..]].concat()
}

/// Each row of the wrong bytes must have the bytes of the frame at its offset, with carets below.
fn assert_rows_are_those_of(frame: &[u8], block: &str) {
    let lines = Vec::from_iter(block.lines());
    let has_carets = |line: &str| {
        line.trim_start().strip_prefix('|').is_some_and(|signs| signs.trim_start().starts_with('^'))
    };
    assert!(lines.iter().any(|line| has_carets(line)), "{block}");
    for pair in lines.windows(2).filter(|pair| has_carets(pair[1])) {
        let (offset, cells) = pair[0].split_once(" | ").expect(block);
        // Decompressed bytes have the name of their codec in the gutter.
        let Ok(offset) = usize::from_str_radix(offset.trim(), 16) else { continue };
        let cells = cells.split("  ").next().unwrap().split(' ');
        for (cell, byte) in cells.zip(&frame[offset..]) {
            assert!(cell == "**" || cell == digits(&[*byte]), "{block}");
        }
    }
}

fn edits_and_carets_fit_the_bytes(sweep: &Sweep) {
    const ROUNDS: usize = 10;
    // Even the inputs take time to generate.
    let rounds = if sweep.is_whole() { ROUNDS / thinning(5) as usize } else { 1 };
    let mut suggestions = 0;
    for (before, frame) in sweep.of(faulty_inputs(rounds)) {
        let Some(found) = diagnosis(&before, &frame) else { continue };
        println!("{} {}{found:?}", digits(&before), digits(&frame));
        assert_rows_are_those_of(&frame, &found.to_string());
        for (rank, suggestion) in found.suggestions().iter().enumerate() {
            let edits =
                suggestion.edits.iter().map(|edit| (edit.offset, edit.length, edit.replacement.clone()));
            let result = edited(&frame, edits);
            // What follows the message stays.
            assert!(result.starts_with(&suggestion.bytes), "{suggestion:?}");
            assert!(suggestion.edits.iter().all(|edit| !edit.sentence.is_empty()));
            assert!(rank == 0 || !suggestion.is_sure);
            suggestions += 1;
        }
    }
    let floor = if sweep.is_whole() { rounds * BUGS.len() } else { 1 };
    assert!(suggestions >= floor, "{suggestions}");
}
scored_sweep_tests!(
    #[ignore = "takes seconds"]
    edits_and_carets_fit_the_bytes,
    one_in = 16
);

#[test]
#[ignore = "slow"]
fn the_edits_in_json_give_the_bytes_of_the_repair() {
    let mut compared = 0;
    for (before, frame) in faulty_inputs(1) {
        let input = [&before[..], &frame].concat();
        let run = |options: &[&str]| kdissect([options, &["--show-secrets", "-"]].concat()).run_with(&input);
        let messages = run(&["--format", "json"]).json_lines();
        let [last] = &messages[usize::from(!before.is_empty()).min(messages.len())..] else { continue };
        let Some(edits) = last["suggestions"][0]["edits"].as_array() else { continue };
        let number = |value: &Value| value.as_u64().unwrap() as usize;
        let edits = edits.iter().map(|edit| {
            let replacement = BASE64_STANDARD.decode(edit["replacement"].as_str().unwrap()).unwrap();
            (number(&edit["offset"]), number(&edit["length"]), replacement)
        });
        let expected = [before.clone(), edited(&frame, edits)].concat();
        let repaired = run(&["--repair=guess", "--format", "raw"]).bytes;
        assert_eq!(digits(&repaired), digits(&expected), "{}", digits(&input));
        compared += 1;
    }
    assert!(compared >= BUGS.len(), "{compared}");
}

#[test]
fn a_page_opens_with_the_cause_and_can_be_read_back() {
    let ran = kdissect(["--hex", HEARTBEAT]).run();
    let (block, page) = ran.text().split_once("\n\n").unwrap();
    assert!(block.starts_with("error: the length of GroupId at 0x0010 is 16, but should be 6\n"), "{block}");
    assert!(block.lines().count() < 24 && page.starts_with("HeartbeatRequest v0"), "{block}");
    assert_eq!(ran.errors, format!("kdissect: --hex: {}\n", block.lines().next().unwrap()));
    let again = kdissect(["--format", "raw", "-"]).run_with(&ran.bytes);
    assert_eq!(digits(&again.bytes), HEARTBEAT, "{}", again.errors);
}

#[test]
fn a_sound_message_has_no_diagnosis() {
    let sound = HEARTBEAT.replace("00106f", "00066f");
    assert!(kdissect(["--hex", &sound]).run().ok().starts_with("HeartbeatRequest v0"));
    assert!(kdissect(["--format", "json", "--hex", &sound]).run().json().get("suggestions").is_none());
    dissect(&parse(sound.as_bytes()).unwrap()).unwrap().assert_sound();
}

#[test]
#[should_panic(expected = "| ^^^^^ 16")]
fn a_failing_test_prints_the_block() {
    dissect(&parse(HEARTBEAT.as_bytes()).unwrap()).unwrap().assert_sound();
}

#[test]
fn without_a_cause_the_block_shows_where_decoding_stopped() {
    let cut = &HEARTBEAT.replace("00106f", "00066f")[..52];
    let found = dissect(&parse(cut.as_bytes()).unwrap()).unwrap().diagnosis().unwrap();
    assert!(found.suggestions().is_empty() && found.repaired().is_none(), "{found}");
    assert!(found.to_string().contains('^') && !found.to_string().contains('~'), "{found}");
}

#[test]
#[cfg(target_os = "linux")]
fn the_cause_remains_after_the_pager() {
    let line = format!("PAGER='head -n 1' $KDISSECT --color never --hex {}", HEARTBEAT.repeat(9));
    let sent = common::terminal::Terminal::run(&line, 80).end().sent;
    let last = sent.rsplit_once("kdissect: ").expect(&sent).1;
    assert!(common::folded(last).contains("error: the length of GroupId at 0x0010 is 16"), "{sent}");
}

#[test]
fn an_annotated_dump_opens_with_the_cause_and_can_be_read_back() {
    let ran = kdissect(["--view", "annotated", "--hex", HEARTBEAT]).run();
    assert!(ran.text().starts_with("# error: the length of GroupId at 0x0010 is 16"), "{}", ran.text());
    assert_eq!(digits(&kdissect(["--format", "raw", "-"]).run_with(&ran.bytes).bytes), HEARTBEAT);
    let sound = HEARTBEAT.replace("00106f", "00066f");
    assert!(!kdissect(["--view", "annotated", "--hex", &sound]).run().ok().contains("error:"));
}

#[test]
fn the_frames_after_a_wrong_size_field_are_found() {
    let request = HEARTBEAT.replace("00106f", "00066f");
    let response = |size: u32| format!("{size:08x}000000010000");
    for (size, frames) in [(6, 6), (5, 9), (4, 9), (7, 6), (10, 6), (0, 6)] {
        let ran =
            kdissect(["--format", "json", "--hex", &(request.clone() + &response(size)).repeat(3)]).run();
        let lines = ran.json_lines();
        let known = lines.iter().filter(|line| line["apiName"] == "Heartbeat").count();
        assert_eq!((known, lines.len()), (6, frames), "size {size}: {}", ran.errors);
        // Each mistake has one line, with its headline.
        let count = |text: &str| ran.errors.lines().filter(|line| line.contains(text)).count();
        let mistakes = if size == 6 { 0 } else { 3 };
        assert_eq!(
            (count("error: the size field is"), count("at offset")),
            (mistakes, mistakes),
            "{}",
            ran.errors
        );
    }
}

#[test]
fn a_wrong_correlation_id_alone_is_shown_and_repaired() {
    let request = "0000000a0012000012345678ffff";
    let response = |id: &str| format!("00000010{id}000000000001001200000004");
    let run = |id: &str, options: &[&str]| {
        kdissect(["--hex", &(request.to_owned() + &response(id))]).args(options).run()
    };
    let shown = run("00000007", &[]);
    assert!(shown.text().contains("warning: correlation_id at 0x0004 is 7"), "{}", shown.text());
    let repaired = run("00000007", &["--repair", "--format", "raw"]);
    assert_eq!(digits(&repaired.bytes), request.to_owned() + &response("12345678"), "{}", repaired.errors);
    assert!(!run("12345678", &[]).ok().contains("warning:"));
}

#[test]
fn a_file_of_batches_has_marks_and_suggestions_at_its_own_offsets() {
    let json = r#"{"direction":"request","apiKey":0,"apiVersion":9,"correlationId":1,"body":{"acks":1,"topicData":[
        {"name":"orders","partitionData":[{"index":0,"records":[{"records":[{"key":"k","value":"some value"}]}]}]}]}}"#;
    let frame = kdissect(["encode", "-"]).run_with(json.as_bytes()).bytes;
    let batch = kdissect(["--format", "raw", "--at", "RecordBatch[0]", "-"]).run_with(&frame).bytes;
    let mut wrong = batch.clone();
    // The checksum is little-endian.
    wrong[17..21].reverse();
    let run = |second: &[u8], options: &[&str]| {
        kdissect(["--input", "segment", "-"]).args(options).run_with(&[&batch[..], second].concat())
    };
    let summary = run(&wrong, &["--format", "json"]).json_lines().pop().unwrap();
    assert_eq!(summary["suggestions"][0]["edits"][0]["offset"], batch.len() + 17, "{summary}");
    assert!(run(&batch, &["--format", "json"]).json_lines().pop().unwrap().get("suggestions").is_none());
    let red = |second: &[u8]| {
        run(second, &["--view", "annotated", "--color", "always"]).text().contains("48;5;160;1m")
    };
    assert!(red(&wrong) && !red(&batch));
}

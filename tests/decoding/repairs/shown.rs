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

fn edits_and_carets_fit_the_bytes(rounds: usize) {
    let mut suggestions = 0;
    for (before, frame) in faulty_inputs(rounds) {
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
    assert!(suggestions >= rounds * BUGS.len(), "{suggestions}");
}

#[test]
fn edits_and_carets_fit_some_messages() {
    edits_and_carets_fit_the_bytes(1);
}

#[test]
#[ignore = "slow"]
fn edits_and_carets_fit_many_messages() {
    edits_and_carets_fit_the_bytes(10);
}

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
    assert_eq!(ran.errors.lines().map(|line| line.contains("hint:")).collect::<Vec<_>>(), [false, true]);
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

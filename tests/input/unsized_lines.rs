//! Real messages without their size fields. Lines that are each a valid message are not joined.

use fastrand::Rng;
use kdissect::input::text::{self, Content};
use kdissect::protocol::codec::hex;
use kdissect::support::budget::Budget;

use crate::common::messages::real_exchanges;
use crate::common::sweep::{Sweep, sweep_tests};

/// A way to write a line, given its number and whether it is a request.
type LineForm = fn(usize, bool, &[u8]) -> String;

const FORMS: [LineForm; 7] = [
    |_, _, bytes| hex::digits(bytes),
    |_, _, bytes| hex::pairs(bytes),
    |number, _, bytes| format!("{}  # message {number}", hex::digits(bytes)),
    |_, _, bytes| format!("b'{}',", bytes.escape_ascii()),
    |number, _, bytes| format!("2026-03-04 10:11:{number:02} DEBUG wire {}", hex::digits(bytes)),
    |number, is_request, bytes| {
        format!("{} {} {}", 1_772_619_072 + number, if is_request { "tx" } else { "rx" }, hex::pairs(bytes))
    },
    |number, is_request, bytes| {
        let mark = if is_request { "wrote" } else { "read" };
        format!("2026-03-04T10:11:{number:02}.120Z {mark} n={} data={}", bytes.len(), hex::digits(bytes))
    },
];

fn read(text: &str) -> Vec<Vec<u8>> {
    match text::read_unsized(text.as_bytes(), &Budget::default()) {
        Ok(Some(text::Decoded { content: Content::Dumps(dumps), .. })) => {
            dumps.into_iter().map(|dump| dump.bytes).collect()
        }
        _ => Vec::new(),
    }
}

/// Exchanges without size fields. A client often repeats a few requests, so that many lines have the same length.
fn conversation(random: &mut Rng, real: &[[Vec<u8>; 2]]) -> Vec<[Vec<u8>; 2]> {
    let kinds = Vec::from_iter((0..random.usize(1..4)).map(|_| random.choice(real).unwrap()));
    let first_id = random.choice([0, 1, 20, 60, 70_000]).unwrap();
    let exchange = |id: i32| {
        let [mut request, mut response] =
            random.choice(&kinds).unwrap().each_ref().map(|frame| frame[4..].to_vec());
        request[4..8].copy_from_slice(&id.to_be_bytes());
        response[..4].copy_from_slice(&id.to_be_bytes());
        [request, response]
    };
    (first_id..first_id + 6).map(exchange).collect()
}

fn each_line_is_a_message(sweep: &Sweep) {
    let real = real_exchanges();
    let mut random = sweep.generator();
    let mut failures = Vec::new();
    for _ in sweep.of(0..1000) {
        let in_flight = random.choice([1, 1, 3]).unwrap();
        let form = random.choice(FORMS).unwrap();
        let mut messages = Vec::new();
        let mut text = String::new();
        for round in conversation(&mut random, &real).chunks(in_flight) {
            for side in [0, 1] {
                for exchange in round {
                    text += &(form(messages.len(), side == 0, &exchange[side]) + "\n");
                    messages.push(exchange[side].clone());
                }
            }
        }
        let found = read(&text);
        if found != messages {
            let [found, messages] = [found, messages].map(|all| Vec::from_iter(all.iter().map(Vec::len)));
            let excerpt = String::from_iter(text.lines().take(4).map(|line| format!("  {line:.150}\n")));
            failures.push(format!("{found:?} for {messages:?}:\n{excerpt}"));
        }
    }
    assert!(
        failures.is_empty(),
        "{} failures\n{}",
        failures.len(),
        failures[..failures.len().min(20)].join("\n")
    );
}
sweep_tests!(each_line_is_a_message, one_in = 50);

fn the_rows_of_one_message_stay_joined(sweep: &Sweep) {
    let mut failures = Vec::new();
    for frame in sweep.of(real_exchanges().into_iter().flatten()) {
        for width in [4, 8, 16, 32] {
            let text = String::from_iter(frame[4..].chunks(width).map(|row| hex::pairs(row) + "\n"));
            if read(&text) != [&frame[4..]] {
                failures.push(format!("{text:.300}"));
            }
        }
    }
    assert!(
        failures.is_empty(),
        "{} failures\n{}",
        failures.len(),
        failures[..failures.len().min(20)].join("\n")
    );
}
sweep_tests!(the_rows_of_one_message_stay_joined, one_in = 50);

#[test]
fn a_malformed_line_takes_no_valid_one_with_it() {
    let request =
        |id: u8| [&b"\0\x0c\0\x01\0\0\0"[..], &[id], b"\0\x04shop\0\x01g\0\0\0\x01\0\x01m"].concat();
    let response = |id: u8| vec![0, 0, 0, id, 0, 0, 0, 0, 0, 27];
    let messages = [request(1), response(1), request(2), response(2)[..9].to_vec(), request(3), response(3)];
    for form in [FORMS[0], FORMS[4]] {
        let lines = messages.iter().enumerate().map(|(number, bytes)| form(number, true, bytes) + "\n");
        assert_eq!(read(&String::from_iter(lines)), messages);
    }
}

#[test]
fn responses_need_no_requests() {
    let response = |id: u8| [&[0, 0, 0, id][..], b"\0\0\0\0\0\x07\0\x05kafka\0\0\x23\x84"].concat();
    let messages = [response(1), response(2), response(3)];
    assert_eq!(read(&String::from_iter(messages.iter().map(|bytes| hex::digits(bytes) + "\n"))), messages);
}

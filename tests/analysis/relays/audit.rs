//! What `diff` and `check` say about a small relay, with and without bugs.

use serde_json::{Value, json};

use super::routine::{PRODUCE, write_of};
use super::{CHAINED, Ends, FIRST, Script};
use crate::common::conversation::{file_of, produce, produced};
use crate::common::folded;
use crate::common::packets::TcpSegment;
use crate::common::program::{Run, kdissect};

const ON_LOOPBACK: [Ends; 2] =
    [["127.0.0.1:50000", "127.0.0.1:19092"], ["127.0.0.1:40000", "127.0.0.1:9092"]];
const WRITES: i32 = 12;

/// What the relay does with one of the writes.
#[derive(Clone, Copy, PartialEq)]
enum Habit {
    LowersAcks,
    Damages,
    SendsTwice,
    Drops,
    Adds,
    Transforms,
    Retries,
    Answers,
}

/// A relay between a producer and a broker. It adds `id_shift` to the correlation ids.
fn relay([first, second]: [Ends; 2], id_shift: i32, habits: &[(i32, Habit)]) -> Script {
    let mut script = Script::connected(&[first, second]);
    for id in 1..=WRITES {
        let habit = habits.iter().find(|(write, _)| *write == id).map(|(_, habit)| *habit);
        let value = format!("order {id}");
        script.packet(first, true, TcpSegment::v4(&produce(id, -1, &[&value])));
        let own_id = if id_shift == 0 { id } else { id_shift + 3 * id };
        let acks = if habit == Some(Habit::LowersAcks) { 1 } else { -1 };
        let value = if habit == Some(Habit::Transforms) { value.to_uppercase() } else { value };
        let mut copy = produce(own_id, acks, &[&value]);
        if habit == Some(Habit::Damages) {
            let at = copy.windows(6).position(|bytes| bytes == b"order ").unwrap();
            copy[at] = b'?';
        }
        let codes: &[i16] = match habit {
            Some(Habit::Drops) => continue,
            Some(Habit::Answers) => &[],
            Some(Habit::SendsTwice) => &[0, 0],
            Some(Habit::Retries) => &[19, 0],
            Some(Habit::Damages) => &[2],
            _ => &[0],
        };
        for code in codes {
            script.packet(second, true, TcpSegment::v4(&copy));
            script.packet(second, false, TcpSegment::v4(&produced(own_id, &[*code])));
        }
        if habit == Some(Habit::Adds) {
            script.exchange(second, 200);
        }
        script.packet(first, false, TcpSegment::v4(&produced(id, &[*codes.last().unwrap_or(&0)])));
    }
    script
}

/// The ids and the subjects of the warnings and errors, apart from consequences.
fn warnings(script: &Script) -> Vec<String> {
    let json = kdissect(["check", "--format", "json", "-"]).run_with(&file_of(&script.packets)).json();
    let is_cause = |finding: &&Value| finding["severity"] != "info" && finding["cause"].is_null();
    let named = |finding: &Value| format!("{} {}", finding["id"], finding["subject"]).replace('"', "");
    let mut found = Vec::from_iter(json["findings"].as_array().unwrap().iter().filter(is_cause).map(named));
    found.sort();
    found
}

fn compared(script: &Script, options: &[&str]) -> (i32, String) {
    let ran = kdissect([&["diff", "-"], options].concat()).run_with(&file_of(&script.packets));
    (ran.status, folded(&(ran.text().to_owned() + &ran.errors)))
}

fn each_setup(test: impl Fn([Ends; 2], i32)) {
    for legs in [[FIRST, CHAINED], ON_LOOPBACK] {
        test(legs, 0);
        test(legs, 700);
    }
}

#[test]
#[ignore = "slow"]
fn one_command_names_each_of_three_bugs() {
    each_setup(|legs, id_shift| {
        let script = relay(
            legs,
            id_shift,
            &[(1, Habit::LowersAcks), (4, Habit::Damages), (7, Habit::SendsTwice), (9, Habit::LowersAcks)],
        );
        let blamed =
            ["damage", "duplicate", "lowers-acks"].map(|bug| format!("relay-{bug} {{relay:{}}}", legs[0][1]));
        assert_eq!(warnings(&script), blamed, "{id_shift}");
        assert_eq!(script.requests(&[]).iter().map(|row| row.1).sum::<u64>(), WRITES as u64);
        let (status, text) = compared(&script, &[]);
        for bug in [
            "-> 1 (leader only)",
            "2 times, in messages 1, ",
            r#""order 4" -> "?rder 4""#,
            "sent twice: Produce",
        ] {
            assert!(status == 1 && text.matches(bug).count() == 1, "{bug}: {text}");
        }
        assert_eq!(text.matches("renumbers correlation ids").count(), usize::from(id_shift > 0), "{text}");
        assert!(!text.contains("~ correlation_id") && text.contains("repeats 1 Produce request"), "{text}");
    });
}

#[test]
#[ignore = "slow"]
fn a_healthy_relay_gets_no_warning() {
    each_setup(|legs, id_shift| {
        let (status, text) = compared(&relay(legs, id_shift, &[]), &["--ignore", "correlation_id"]);
        assert!(
            status == 0
                && text.contains("delays requests by 1.0 ms (p99 1.0 ms)")
                && text.ends_with("24 equal"),
            "{text}"
        );
        let script = relay(
            legs,
            id_shift,
            &[(3, Habit::Transforms), (5, Habit::Retries), (7, Habit::Adds), (9, Habit::Answers)],
        );
        assert_eq!(warnings(&script), [""; 0]);
        let (_, text) = compared(&script, &[]);
        for kind in [
            r#"-> "ORDER 3""#,
            "sent again after a failure",
            "added: ListGroups",
            "answered, but not passed on",
        ] {
            assert!(text.contains(kind), "{kind}: {text}");
        }
        assert!(!text.contains("twice") && !text.contains("dropped"), "{text}");
    });
}

#[test]
fn a_relay_that_transforms_every_record_is_found() {
    each_setup(|legs, id_shift| {
        let script = relay(legs, id_shift, &Vec::from_iter((1..=WRITES).map(|id| (id, Habit::Transforms))));
        let (_, text) = compared(&script, &[]);
        assert!(text.matches("~ value").count() == 1 && text.contains("11 more with other values"), "{text}");
        assert_eq!(warnings(&script), [""; 0]);
    });
}

#[test]
fn only_whole_legs_show_that_a_request_was_dropped() {
    let (_, text) = compared(&relay([FIRST, CHAINED], 0, &[(6, Habit::Drops)]), &[]);
    assert!(text.contains("- dropped: ProduceRequest v9, message 21"), "{text}");
    assert_eq!(
        warnings(&relay([FIRST, CHAINED], 0, &[(6, Habit::Drops)])),
        ["relay-drop {relay:10.0.2.1:19092}"]
    );
    let mut script = relay([FIRST, CHAINED], 0, &[]);
    // The sixth exchange of the second leg.
    script.packets.drain(27..29);
    let (status, text) = compared(&script, &[]);
    assert!(status == 1 && text.contains("some relayed connections have capture gaps"), "{text}");
    assert!(!text.contains("- dropped") && !text.contains("- answered"), "{text}");
    assert_eq!(warnings(&script), [""; 0]);
}

#[test]
fn diff_and_check_agree_on_a_write_whose_copy_can_be_in_a_gap() {
    for (is_passed_on, has_early_gap) in [(true, false), (true, true), (false, false), (false, true)] {
        let mut script = relay([FIRST, CHAINED], 0, &[]);
        let last = TcpSegment::v4(&produce(WRITES + 1, 0, &["last"]));
        script.packet(FIRST, true, last.clone());
        if is_passed_on {
            script.packet(CHAINED, true, last);
            script.packets.pop();
        }
        script.milliseconds += 2000;
        for ends in [FIRST, CHAINED] {
            script.packet(ends, true, TcpSegment { fin: true, ..TcpSegment::v4(b"") });
            script.close(ends);
        }
        if has_early_gap {
            // The sixth exchange of the second leg.
            script.packets.drain(27..29);
        }
        let [text, report] = ["diff", "check"].map(|command| script.output(&[command]));
        assert_eq!(text.contains("drops 1 Produce request"), !is_passed_on, "{text}");
        assert_eq!(report.contains("(relay-drop)"), !is_passed_on, "{report}");
    }
}

#[test]
fn a_program_that_writes_each_record_to_two_clusters_is_no_relay() {
    for (legs, other_client, shift, is_relay) in [
        (ON_LOOPBACK, "shop", 0, true),
        (ON_LOOPBACK, "till", 0, true),
        (ON_LOOPBACK, "shop", 800, false),
        (ON_LOOPBACK, "till", 800, false),
        // The client is on another host, so it is the relay that changes the offsets.
        ([FIRST, CHAINED], "till", 800, true),
    ] {
        let [outer, inner] = legs;
        let mut script = Script::connected(&legs);
        for id in 1..=WRITES {
            let request = write_of("orders", &format!("order {id}"));
            let stored = |offset: i32| json!({"responses": [{"name": "orders", "partitionResponses": [{"baseOffset": offset}]}]});
            script.say(outer, Some("shop"), PRODUCE, id, &request);
            script.say(inner, Some(other_client), PRODUCE, id, &request);
            script.say(inner, None, PRODUCE, id, &stored(id));
            script.say(outer, None, PRODUCE, id, &stored(id + shift));
        }
        let text = script.output(&["stats"]);
        assert_eq!(text.contains("relay"), is_relay, "{text}");
        assert!(
            text.contains(&format!(" {} messages", if is_relay { 2 * WRITES } else { 4 * WRITES })),
            "{text}"
        );
    }
}

#[test]
fn a_producer_that_writes_to_two_brokers_is_no_relay() {
    let [slow, fast] = ON_LOOPBACK;
    let mut script = Script::connected(&[slow, fast]);
    for id in 1..=WRITES {
        script.packet(slow, true, TcpSegment::v4(&produce(2 * id, -1, &[&format!("left {id}")])));
        script.packet(fast, true, TcpSegment::v4(&produce(2 * id + 1, -1, &["one", "two"])));
        script.packet(fast, false, TcpSegment::v4(&produced(2 * id + 1, &[0, 0])));
        script.packet(slow, false, TcpSegment::v4(&produced(2 * id, &[0])));
    }
    let (status, text) = compared(&script, &[]);
    assert!(status == 1 && text.contains("found no relay whose client and broker connections"), "{text}");
    assert_eq!(script.requests_from("127.0.0.1"), 2 * WRITES as u64);
}

#[test]
#[ignore = "slow"]
fn a_burst_of_equal_writes_is_paired_by_its_correlation_ids() {
    const BURST: i32 = 40;
    let burst = |acks: [i16; 2], repeated: Option<i32>| {
        let [first, second] = ON_LOOPBACK;
        let mut script = Script::connected(&ON_LOOPBACK);
        script.nested(ON_LOOPBACK, 200);
        let copies =
            Vec::from_iter((1..=BURST).flat_map(|id| vec![id; 1 + usize::from(repeated == Some(id))]));
        for (ends, acks, ids) in [(first, acks[0], &Vec::from_iter(1..=BURST)), (second, acks[1], &copies)] {
            ids.iter()
                .for_each(|id| script.packet(ends, true, TcpSegment::v4(&produce(*id, acks, &["same"]))));
        }
        for (ends, acks, ids) in [(second, acks[1], &copies), (first, acks[0], &Vec::from_iter(1..=BURST))] {
            ids.iter()
                .filter(|_| acks != 0)
                .for_each(|id| script.packet(ends, false, TcpSegment::v4(&produced(*id, &[0]))));
        }
        script
    };
    for acks in [-1, 0] {
        let (status, text) = compared(&burst([acks; 2], None), &[]);
        assert!(status == 0 && !text.contains("different"), "{acks}: {text}");
    }
    for lowered in [1, 0] {
        assert_eq!(warnings(&burst([-1, lowered], None)), ["relay-lowers-acks {relay:127.0.0.1:19092}"]);
    }
    let (_, text) = compared(&burst([-1; 2], Some(3)), &[]);
    assert!(text.contains("sent twice: ProduceRequest v9, message 48") && !text.contains('~'), "{text}");
}

#[test]
#[ignore = "slow"]
fn a_drop_behind_many_answers_of_the_relay_is_found_or_called_unchecked() {
    let checked = |answers: i32| {
        let mut script = relay([FIRST, CHAINED], 0, &[]);
        let mut id = WRITES;
        for _ in 0..answers / 10 {
            for _ in 0..10 {
                id += 1;
                script.packet(FIRST, true, TcpSegment::v4(&produce(id, -1, &["refused"])));
                script.packet(FIRST, false, TcpSegment::v4(&produced(id, &[0])));
            }
            id += 1;
            script.nested_write([FIRST, CHAINED], id);
        }
        script.packet(FIRST, true, TcpSegment::v4(&produce(id + 1, -1, &["lost"])));
        script.close(FIRST);
        let text = script.output(&["check"]);
        (text.contains("(relay-drop)"), text.contains("whether a relay dropped"))
    };
    assert_eq!(checked(100), (true, false));
    assert_eq!(checked(10_100), (false, true));
}

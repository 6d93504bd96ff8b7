//! All commands read an input in the same way. They agree on the numbers of its messages and on those that `--errors`
//! selects, whether it has frames, their hex or a capture, and none fails without a word.

use std::fs;
use std::path::Path;

use kdissect::Dissector;
use serde_json::{Value, json};

use crate::common::conversation::{Conversation, frame, produce, produced};
use crate::common::program::{Ran, Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};

/// The exchanges of a conversation. They alternate between Produce and Fetch.
const EXCHANGES: usize = 6;

#[derive(Clone, Copy, PartialEq, Debug)]
enum Damage {
    None,
    Checksum,
    /// A value is longer than its record, under a correct checksum. Only a look into the records finds it.
    RecordLength,
    ShortSize,
    LongSize,
}

#[derive(Clone, Copy, Debug)]
enum Form {
    Frames,
    Hex,
    Capture,
}

/// A conversation, and the truth about it.
struct Script {
    frames: Vec<Vec<u8>>,
    /// The numbers of the malformed message, and of the one with an error code.
    damaged: Option<u64>,
    rejected: u64,
}

fn correlation_id(number: u64) -> u64 {
    70 + (number - 1) / 2
}

fn fetch(id: i32) -> [Vec<u8>; 2] {
    let asked = json!([{"topic": "orders", "partitions": [{"partition": 0, "partitionMaxBytes": 4096}]}]);
    let records = ["plate", "bowl"].map(|value| json!({"timestamp": 1_700_000_000_000_i64, "value": value}));
    let partition = json!({"partitionIndex": 0, "highWatermark": 2, "records": [{"records": records}]});
    [
        frame("request", "Fetch", id, json!({"maxWaitMs": 500, "topics": asked})),
        frame(
            "response",
            "Fetch",
            id,
            json!({"responses": [{"topic": "orders", "partitions": [partition]}]}),
        ),
    ]
}

impl Script {
    /// `exchange` is the one whose message with records gets the damage. The last two stay valid.
    fn new(damage: Damage, exchange: usize, random: &mut fastrand::Rng) -> Script {
        let rejected = 2 * random.usize(..EXCHANGES / 2);
        let mut frames = Vec::new();
        for place in 0..EXCHANGES {
            let id = correlation_id(2 * place as u64 + 1) as i32;
            if place % 2 == 1 {
                frames.extend(fetch(id));
            } else {
                frames.push(produce(id, -1, &[&"cup".repeat(random.usize(1..9)), "saucer"]));
                frames.push(produced(id, &[0, if place == rejected { 6 } else { 0 }]));
            }
        }
        let index = 2 * exchange + exchange % 2;
        let message = Dissector::default().messages(&frames.concat()).nth(index).unwrap().unwrap();
        let range = |path| message.field(&format!("topics.partitions.records.{path}")).unwrap().range();
        let bytes = &mut frames[index];
        let size = bytes.len() as u32 - 4;
        match damage {
            Damage::None => {}
            Damage::Checksum => bytes[range("crc").start] ^= 1 << random.u8(..8),
            Damage::RecordLength => {
                bytes[range("record.value").start] += 2 * random.u8(3..9);
                let crc = crc32c::crc32c(&bytes[range("crc").end..range("RecordBatch").end]);
                bytes[range("crc")].copy_from_slice(&crc.to_be_bytes());
            }
            Damage::ShortSize => bytes[..4].copy_from_slice(&(size - 4).to_be_bytes()),
            Damage::LongSize => bytes[..4].copy_from_slice(&(size + 4).to_be_bytes()),
        }
        let damaged = (damage != Damage::None).then_some(index as u64 + 1);
        Script { frames, damaged, rejected: 2 * rejected as u64 + 2 }
    }

    fn file(&self, form: Form) -> Vec<u8> {
        let line = |frame: &Vec<u8>| kdissect::protocol::codec::hex::digits(frame) + "\n";
        match form {
            Form::Frames => self.frames.concat(),
            Form::Hex => String::from_iter(self.frames.iter().map(line)).into_bytes(),
            Form::Capture => {
                let mut conversation = Conversation::default();
                conversation.connect(50_000);
                for exchange in self.frames.chunks(2) {
                    conversation.send(50_000, &exchange[0]);
                    conversation.answer(50_000, &exchange[1]);
                }
                conversation.file()
            }
        }
    }
}

fn run(command: &str, file: &Path) -> Ran {
    kdissect(command.split(' ')).arg(file).run()
}

fn column(ran: &Ran, key: &str) -> Vec<u64> {
    let number = |row: &Value| row[key].as_u64().unwrap_or_else(|| panic!("no {key} in {row}"));
    ran.json_lines().iter().map(number).collect()
}

fn agree_on_errors(script: &Script, file: &Path) {
    let mut expected = Vec::from_iter(script.damaged.into_iter().chain([script.rejected]));
    expected.sort_unstable();
    for (command, key) in [
        ("list --errors --format json", "number"),
        ("list --where error||malformed --fields number --format json", "number"),
        ("export --errors --tables messages --format ndjson", "message_number"),
        ("--errors --format nodes", "message"),
    ] {
        let ran = run(command, file);
        let mut numbers = column(&ran, key);
        numbers.dedup();
        assert_eq!(
            (numbers, ran.status),
            (expected.clone(), i32::from(script.damaged.is_some())),
            "{command}"
        );
    }
    let checked = run("check --errors --format json", file);
    assert_eq!(checked.status, i32::from(script.damaged.is_some()));
    let report = checked.json();
    assert_eq!(report["messages"], expected.len());
    let findings = report["findings"].as_array().unwrap().iter();
    let blamed = findings.flat_map(|finding| finding["exampleMessages"].as_array().unwrap());
    assert!(script.damaged.is_none_or(|number| blamed.clone().any(|one| *one == number)), "{report}");
    let counted = run("stats --errors --by number --format json", file);
    assert_eq!(counted.status, i32::from(script.damaged.is_some()));
}

/// Messages 9 to 12 come after any damage.
fn agree_on_numbers(file: &Path, form: Form) {
    let listed = run("list --fields correlation_id --format json", file);
    assert_eq!(column(&listed, "correlation_id"), Vec::from_iter((1..=12).map(correlation_id)));
    let tree = run("--message 11 --format json", file).json();
    let tree = if matches!(form, Form::Capture) { &tree["message"] } else { &tree };
    assert_eq!((&tree["direction"], &tree["correlationId"]), (&json!("request"), &json!(correlation_id(11))));
    let option = if matches!(form, Form::Capture) { "--message" } else { "--frame" };
    let compared = run(&format!("diff {option} 3,11"), file);
    assert!(compared.text().contains("71 -> 75"), "{}{}", compared.text(), compared.errors);
}

fn none_fails_in_silence(script: &Script, file: &Path, form: Form) {
    let mut commands = Vec::from(
        [
            "--view tree --docs none",
            "--at acks",
            "--fields acks",
            "--errors --records none",
            "list",
            "list --fields number",
            "list --sort number --top 1",
            "list --partitions",
            "list --records",
            "list -f %s",
            "export --tables records --format csv",
            "stats",
            "check",
            "follow --topic orders",
        ]
        .map(str::to_owned),
    );
    if matches!(form, Form::Capture) {
        let copy = file.with_extension("pcapng");
        commands.extend(["cut", "scrub"].map(|name| format!("{name} --errors -o {}.{name}", copy.display())));
    }
    for command in commands {
        let ran = run(&command, file);
        let all = format!("{}{}", ran.text(), ran.errors);
        let has_reason = ["malformed", "error:", "hint:"].iter().any(|word| all.contains(word))
            || ran.errors.contains(" at 0x");
        match script.damaged {
            Some(_) => assert!(ran.status == 0 || ran.status == 1 && has_reason, "{command}: {all}"),
            None => assert!(
                ran.status == 0 && !all.contains("malformed") && !all.contains("damaged"),
                "{command}: {all}"
            ),
        }
    }
}

sweep_tests!(
    #[ignore = "takes seconds"]
    commands_agree_on_valid_and_damaged_input,
    one_in = 200,
    thinned_by = 4
);
fn commands_agree_on_valid_and_damaged_input(sweep: &Sweep) {
    let mut random = sweep.generator();
    let mut cases = Vec::new();
    for form in [Form::Capture, Form::Frames, Form::Hex] {
        for damage in [Damage::RecordLength, Damage::Checksum, Damage::ShortSize, Damage::LongSize] {
            cases.extend([(form, damage, 1), (form, damage, 2)]);
        }
        cases.push((form, Damage::None, 0));
    }
    for (form, damage, exchange) in sweep.of(cases) {
        println!("{damage:?} in exchange {exchange}, as {form:?}");
        let script = Script::new(damage, exchange, &mut random);
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("input");
        fs::write(&file, script.file(form)).unwrap();
        agree_on_errors(&script, &file);
        agree_on_numbers(&file, form);
        none_fails_in_silence(&script, &file, form);
    }
}

#[test]
fn only_the_records_of_a_damaged_batch_are_marked() {
    let input = Script::new(Damage::Checksum, 0, &mut fastrand::Rng::with_seed(1)).file(Form::Frames);
    let ran = kdissect(["list", "--records", "-"]).run_with(&input);
    let marked = Vec::from_iter(ran.text().lines().filter(|line| line.ends_with("(damaged batch)")));
    assert!(matches!(marked[..], [line] if line.contains("#1 ") && line.contains("cup")), "{}", ran.text());
    assert!(ran.errors.contains("1 malformed message"), "{}", ran.errors);
    let exact = kdissect(["list", "-f", "%s", "-"]).run_with(&input);
    assert!(!exact.text().contains("damaged") && exact.errors.contains("1 malformed message"));
    assert_eq!(kdissect(["list", "-"]).run_with(&input).errors, "", "its line says so");
}

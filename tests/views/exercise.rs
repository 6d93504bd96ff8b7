//! `kdissect exercise`: a sheet has all that its task needs, and the answer only on its last page.

use std::collections::BTreeSet;

use kdissect::learn::playground::{Draft, Edit, Reading};
use kdissect::learn::render::worksheet::write_html;
use kdissect::learn::worksheet::{Refusal, Task, Worksheet};
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::encode::realistic;
use kdissect::protocol::layout::Kind;
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::Tree;
use kdissect::render::View;
use regex::Regex;

use crate::common::program::{Ran, Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::{self, catalogue};

const PRODUCE: &str = "produce_request_v11.bin";
const BATCH: &str = "RecordBatch";

fn run(line: &str) -> Ran {
    kdissect(line.split(' ')).current_dir(common::samples()).run()
}

/// What the student gets, and the last page.
fn halves(page: &str) -> (&str, &str) {
    page.split_once("<main").unwrap().1.split_once("<div class=\"solutions\">").unwrap()
}

/// The bytes in the cells of a figure.
fn bytes_in(html: &str) -> Vec<u8> {
    let cell = Regex::new(r#"class="hex[^>]*>(..)<"#).unwrap();
    cell.captures_iter(html).map(|found| u8::from_str_radix(&found[1], 16).unwrap()).collect()
}

fn sample(name: &str) -> Vec<u8> {
    std::fs::read(common::samples().join(name)).unwrap()
}

#[test]
fn decode_is_the_default_and_gives_only_the_bytes() {
    let page = run(&format!("exercise {PRODUCE}")).ok();
    assert_eq!(page, run(&format!("exercise --task decode {PRODUCE}")).ok());
    let (task, answer) = halves(&page);
    assert_eq!((bytes_in(task), bytes_in(answer)), (sample(PRODUCE), sample(PRODUCE)));
    for giveaway in ["order-service", "30000", "class=\"mark", "class=\"label"] {
        assert!(!task.contains(giveaway) && answer.contains(giveaway), "{giveaway}");
    }
    for needed in [
        "TimeoutMs <i>int32",
        "Name <i>compact string",
        "client_id <i>nullable_string",
        "key <i>varint bytes",
    ] {
        assert!(task.contains(needed), "{needed}");
    }
    assert_eq!(task.matches("offsetDelta").count(), 1, "the reference does not count the records");
    assert!(task.contains("<th>varint<") && task.contains("<th>varlong<") && !task.contains("<th>uuid"));
}

#[test]
fn the_reference_has_the_fields_that_the_message_lacks() {
    let page = run("exercise metadata_request_v1_all_topics.bin").ok();
    let (task, answer) = halves(&page);
    assert!(task.contains("Name <i>string") && !answer.contains("Name"));
    assert!(!task.contains("compact") && !task.contains("tagged_fields"));
}

#[test]
fn encode_gives_the_values_and_only_the_bytes_that_cannot_be_worked_out() {
    let page = run(&format!("exercise --task encode {PRODUCE}")).ok();
    let (task, answer) = halves(&page);
    assert_eq!(bytes_in(task), sample(PRODUCE)[0x43..0x47], "the checksum");
    assert_eq!(task.matches("class=\"cell").count(), 215);
    assert!(task.contains("order-service") && task.contains("TimeoutMs = 30000"));
    assert_eq!(bytes_in(answer), sample(PRODUCE));

    let file = "clients/java_0_10_fetch_magic_0_snappy.bin";
    let page = run(&format!("exercise --task encode --message 2 {file}")).ok();
    let given = bytes_in(halves(&page).0);
    assert!(given.len() == 4 + 238 && sample(file).ends_with(&given[4..]));
}

#[test]
#[ignore = "slow"]
fn the_answer_to_a_mistake_is_what_the_program_says_about_its_bytes() {
    let mut planted = BTreeSet::new();
    for seed in 0..8 {
        let line = format!("exercise --task mistake --seed {seed} {PRODUCE}");
        let page = run(&line).ok();
        let (task, answer) = halves(&page);
        let faulty = bytes_in(task);
        assert_eq!(
            kdissect(["--repair", "--format", "raw", "-"]).run_with(&faulty).bytes,
            sample(PRODUCE),
            "{line}"
        );
        let ran = kdissect(["-"]).run_with(&faulty);
        let cause = ran.text().lines().next().unwrap();
        assert!(ran.status == 1 && cause.starts_with("error: ") && answer.contains(cause), "{line}: {cause}");
        assert!(!task.contains("error") && !task.contains("class=\"mark"));
        assert_eq!(run(&line).ok(), page);
        planted.insert(faulty);
    }
    assert!(planted.len() >= 5);
}

#[test]
fn a_sheet_without_a_seed_names_the_one_that_makes_it_again() {
    let page = run("exercise --task mistake heartbeat_request_v4.hex").ok();
    let seed = page.split_once("Made with --seed ").unwrap().1.split('.').next().unwrap();
    assert_eq!(run(&format!("exercise --task mistake --seed {seed} heartbeat_request_v4.hex")).ok(), page);
}

#[test]
fn a_sheet_can_have_a_part() {
    let batch = &sample(PRODUCE)[0x32..0x32 + 162];
    let page = run(&format!("exercise --at {BATCH} {PRODUCE}")).ok();
    let (task, answer) = halves(&page);
    assert!(bytes_in(task) == batch && bytes_in(answer) == batch);
    assert!(task.contains("baseOffset") && !task.contains("TimeoutMs"));

    let page = run(&format!("exercise --task mistake --seed 1 --at {BATCH} {PRODUCE}")).ok();
    let (task, answer) = halves(&page);
    assert!(bytes_in(task) != batch && bytes_in(task).len() == batch.len() && bytes_in(answer) == batch);
}

#[test]
fn a_long_message_is_refused_with_a_part_that_fits() {
    let frame = |letters: usize| {
        let names = format!(r#"["{}","b"]"#, "a".repeat(letters));
        let json = format!(
            r#"{{"direction":"request","apiName":"DescribeGroups","apiVersion":0,"body":{{"groups":{names}}}}}"#
        );
        kdissect(["encode", "-"]).run_with(json.as_bytes()).bytes
    };
    let letters = 512 - frame(0).len();
    assert_eq!(bytes_in(halves(&kdissect(["exercise", "-"]).run_with(&frame(letters)).ok()).0).len(), 512);
    let ran = kdissect(["exercise", "-"]).run_with(&frame(letters + 1));
    assert!(ran.status == 2 && ran.errors.contains("513 bytes are too many"), "{}", ran.errors);
    let path = ran.errors.split_once("such as --at ").unwrap().1.trim().trim_matches('\'');
    assert_eq!(kdissect(["exercise", "--at", path, "-"]).run_with(&frame(letters + 1)).status, 0);
}

#[test]
fn unsuitable_messages_are_refused() {
    for (line, status, reason) in [
        ("metadata_response_v12.bin", 2, "--api NAME --api-version N"),
        ("--api Metadata metadata_response_v12.bin", 2, "--api NAME --api-version N"),
        ("conversation.bin", 2, "--message N"),
        ("--message 1000 conversation.bin", 2, "no message 1000"),
        ("orders-0", 2, "log files"),
        ("--at offsetDelta produce_request_v11.bin", 2, "--at names 2 parts"),
        ("--task mistake --at Acks produce_request_v11.bin", 2, "no mistake"),
        ("list_offsets_request_v5_cut.bin", 1, "malformed"),
    ] {
        let ran = run(&format!("exercise {line}"));
        assert!(
            ran.status == status && ran.errors.contains(reason) && ran.bytes.is_empty(),
            "{line}: {}",
            ran.errors
        );
    }
    let ran = kdissect(["exercise", "-"])
        .run_with(b"\0\0\0\x19\0\x24\0\x01\0\0\0\x01\0\x02me\0\0\0\x09\0ann\0hush");
    assert!(ran.status == 2 && ran.errors.contains("secret") && ran.bytes.is_empty(), "{}", ran.errors);
    for line in [
        "--api Metadata --api-version 12 metadata_response_v12.bin",
        "--message 2 conversation.bin",
        "--message 1 captures/java_codecs.pcap",
    ] {
        assert!(run(&format!("exercise {line}")).ok().contains("Answer: "), "{line}");
    }
}

#[test]
fn a_credential_in_a_record_or_a_string_is_refused() {
    let record = "TopicData[0].PartitionData[0].Records.RecordBatch";
    let status = |field: &str, text: &str, codec: &str| {
        let mut draft = Draft::new(sample(PRODUCE), Reading::Request).unwrap();
        for (path, text) in [(field.to_owned(), text), (format!("{record}.attributes.compression"), codec)] {
            draft = Edit::Value { path, text: text.to_owned() }.apply(&draft).unwrap().draft;
        }
        let ran = kdissect(["exercise", "-"]).run_with(&draft.bytes);
        assert_eq!(ran.errors.contains("secret") && ran.bytes.is_empty(), ran.status != 0, "{}", ran.errors);
        ran.status
    };
    let paths = Draft::new(sample(PRODUCE), Reading::Request).unwrap().decode().unwrap().paths;
    let is_text = |path: &&String| path.ends_with(".key") || path.ends_with(".value") || *path == "client_id";
    let fields = Vec::from_iter(paths.iter().filter(is_text));
    let header = fields.iter().find(|path| path.contains("eaders") && path.ends_with(".key")).unwrap();
    for codec in ["0", "1"] {
        for field in &fields {
            assert_eq!(status(field, "eyJhbGciOiJub25lIn0.eyJzdWIiOiJhbm4ifQ.", codec), 2, "{field}");
            assert_eq!(
                status(field, "surveyjob-1-550e8400-e29b-41d4-a716-446655440000", codec),
                0,
                "{field}"
            );
        }
        assert_eq!(status(header, "x-api-key", codec), 2);
    }
}

fn each_version_has_all_three_sheets(sweep: &Sweep) {
    let seed = common::seed();
    let (mut decoder, mut tree) = (Decoder::new(catalogue()), Tree::new());
    for message @ (direction, key, version) in sweep.of(common::all_messages(catalogue())) {
        let bytes = realistic::frame(catalogue(), direction, key, version, seed).unwrap().unwrap();
        let heading = common::decode(&mut decoder, message, &bytes, &mut tree);
        let view = View::new(&tree, Frame { bytes: &bytes, sized: true }, &heading, catalogue());
        for task in [Task::Decode, Task::Encode, Task::Mistake(seed)] {
            let sheet = match Worksheet::new(view, task) {
                Err(Refusal::TooLong { .. }) if bytes.len() > 512 => continue,
                Err(Refusal::Secret) if !tree.all_secret_ranges(&bytes).is_empty() => continue,
                sheet => sheet.unwrap_or_else(|refusal| panic!("{message:?}, {task:?}: {refusal}")),
            };
            let mut page = Vec::new();
            write_html(&mut page, &sheet, None).unwrap();
            let (asked, answer) = halves(str::from_utf8(&page).unwrap());
            assert_eq!(bytes_in(answer), bytes, "{message:?}, {task:?}");
            assert_eq!(bytes_in(asked) == bytes, task == Task::Decode, "{message:?}, {task:?}");
            assert!(
                asked.contains("<th>size</th>") && asked.contains("does not count itself"),
                "{message:?}"
            );
        }
    }
}
sweep_tests!(
    #[ignore = "takes seconds"]
    each_version_has_all_three_sheets,
    one_in = 48,
    thinned_by = 3
);

/// The students' file and the key of a set.
fn class_set(options: &str) -> [String; 2] {
    let folder = tempfile::tempdir().unwrap();
    let line = format!("exercise {options} -o sheets.html --answers key.html");
    kdissect(line.split(' ')).current_dir(&folder).run().ok();
    ["sheets.html", "key.html"].map(|name| std::fs::read_to_string(folder.path().join(name)).unwrap())
}

fn sheets_in(page: &str) -> Vec<&str> {
    page.split("<section class=\"page\">").skip(1).collect()
}

#[test]
#[ignore = "slow"]
fn a_class_gets_different_numbered_sheets_and_only_the_key_has_answers() {
    const OPTIONS: &str = "--sample Metadata --task mistake --count 12 --seed 4711";
    let [students, key] = class_set(OPTIONS);
    assert_eq!(class_set(OPTIONS), [students.clone(), key.clone()]);
    for answer in ["4711", "error", "class=\"mark", "class=\"label", "<table class=\"grading"] {
        assert!(
            !students.split_once("<main").unwrap().1.contains(answer) && key.contains(answer),
            "{answer}"
        );
    }
    let rows = Vec::from_iter(key.split("<tr><th>").skip(1));
    let (mut planted, mut lengths, mut in_first_row) = (BTreeSet::new(), BTreeSet::new(), 0);
    for (place, sheet) in sheets_in(&students).into_iter().enumerate() {
        assert!(sheet.contains(&format!("Sheet {}. Find the mistake", place + 1)));
        let faulty = bytes_in(sheet);
        let ran = kdissect(["-"]).run_with(&faulty);
        let cause = ran.text().lines().next().unwrap().strip_prefix("error: ").unwrap();
        let row = rows[place].split_once("</tr>").unwrap().0;
        assert!(
            row.starts_with(&format!("{}<", place + 1)) && row.contains(cause) && row.contains('→'),
            "{row}"
        );
        in_first_row += usize::from(cause.contains("size field") || cause.contains("0x000"));
        lengths.insert(faulty.len());
        planted.insert(faulty);
    }
    assert!(planted.len() == 12 && in_first_row <= 5, "{in_first_row}");
    assert!(lengths.last().unwrap() - lengths.first().unwrap() <= 16, "{lengths:?}");
}

#[test]
fn the_key_has_the_values_or_the_bytes_that_are_asked_for() {
    let options = "--sample Heartbeat --api-version 2 --response --count 3 --seed 1";
    let [students, key] = class_set(options);
    let [_, bytes_key] = class_set(&format!("{options} --task encode"));
    assert!(students.contains("HeartbeatResponse v2") && sheets_in(&students).len() == 3);
    for sheet in sheets_in(&students) {
        let bytes = bytes_in(sheet);
        let id = i32::from_be_bytes(bytes[4..8].try_into().unwrap());
        assert!(key.contains(&format!("size = 10, correlation_id = {id},")), "{key}");
        assert!(bytes_key.contains(&kdissect::protocol::codec::hex::pairs(&bytes)));
    }
    let both = run(&format!("exercise {options}")).ok();
    assert!(both.rfind("Sheet 3. Decode").unwrap() < both.find("Key to").unwrap());
}

/// The key of a set as CSV, or `None` if the options give no set.
fn csv_key(options: &str) -> Option<String> {
    let folder = tempfile::tempdir().unwrap();
    let line = format!("exercise {options} -o sheets.html --answers key.csv");
    let ran = kdissect(line.split(' ')).current_dir(&folder).run();
    let is_unsuitable =
        ran.errors.contains("too many for a sheet") || ran.errors.contains("contains a secret");
    assert!(ran.status == 0 || is_unsuitable, "{options}: {}", ran.errors);
    std::fs::read_to_string(folder.path().join("key.csv")).ok()
}

fn unhex(pairs: &str) -> Vec<u8> {
    pairs
        .split(' ')
        .filter(|pair| *pair != "nothing")
        .map(|pair| u8::from_str_radix(pair, 16).unwrap())
        .collect()
}

fn no_two_sheets_of_a_class_have_the_same_body(sweep: &Sweep) {
    let (mut decoder, mut tree) = (Decoder::new(catalogue()), Tree::new());
    for message @ (direction, key, version) in sweep.of(common::all_messages(catalogue())) {
        let response = if direction == Direction::Response { " --response" } else { "" };
        let options = format!("--sample {key} --api-version {version}{response} --seed {}", common::seed());
        let Some(table) = csv_key(&format!("{options} --task encode --count 30")) else { continue };
        let (mut bodies, mut sizes) = (BTreeSet::new(), BTreeSet::new());
        let (mut has_name, mut has_id) = (false, false);
        for row in table.lines().skip(1) {
            let bytes = unhex(row.split(',').nth(1).unwrap());
            common::decode(&mut decoder, message, &bytes, &mut tree);
            assert!(tree.is_sound(), "{options}");
            let body = tree.nodes.iter().position(|node| node.kind() == Kind::Body).unwrap();
            for node in &tree.nodes[body..] {
                let (name, is_text) =
                    (&*tree.field_of(node).name, node.kind() == Kind::String && node.len() > 2);
                has_name |= is_text && ["Topic", "TopicName", "GroupId", "TransactionalId"].contains(&name);
                let is_number = node.kind() == Kind::Int && node.int(tree.data(&bytes)) > 0;
                // The names of features and of configs are Kafka's own.
                has_id |= name.ends_with("Id") && (is_text || is_number)
                    || name.ends_with("Name") && is_text && key != 18;
            }
            bodies.insert(bytes[tree.nodes[body].start() as usize..].to_vec());
            sizes.insert(bytes.len());
        }
        assert!(bodies.len() == 30 || !(has_name || has_id), "{options}: {} bodies", bodies.len());
        assert!(sizes.len() >= 3 || !has_name, "{options}: {sizes:?}");
        let (least, most) = (sizes.first().unwrap(), sizes.last().unwrap());
        assert!(most - least <= (most / 4).max(16), "{options}: {sizes:?}");
    }
}
sweep_tests!(
    #[ignore = "slow"]
    no_two_sheets_of_a_class_have_the_same_body,
    one_in = 300,
    thinned_by = 8
);

#[test]
fn a_csv_key_has_a_row_for_each_sheet_and_the_seed() {
    let table = csv_key("--sample Metadata --count 2 --seed 7").unwrap();
    let rows = Vec::from_iter(table.lines());
    assert!(rows.len() == 3 && rows[0] == "sheet,values,seed", "{table}");
    assert!(rows[2].starts_with("2,\"size = ") && rows[2].ends_with("\",7"), "{table}");
    let topics = |row: &str| row.split_once("Name = ").unwrap().1.to_owned();
    assert_ne!(topics(rows[1]), topics(rows[2]));
}

#[test]
#[ignore = "takes seconds"]
fn a_planted_mistake_has_only_one_place() {
    let file = common::samples().join("metadata_request_v12.bin");
    let (bytes, mut tree) = (std::fs::read(file).unwrap(), Tree::new());
    let frame = Frame { bytes: &bytes, sized: true };
    let heading = Decoder::new(catalogue()).request(frame, &mut tree);
    let view = View::new(&tree, frame, &heading, catalogue());
    let mut removals = 0;
    for sheet in Worksheet::set(&[view], Task::Mistake(1), 1000).unwrap() {
        let faulty = &sheet.planted.as_ref().unwrap().view(view).frame.bytes[4..];
        let Some(missing @ 1..) = (bytes.len() - 4).checked_sub(faulty.len()) else { continue };
        let explains = |at: &usize| [&bytes[4..*at], &bytes[at + missing..]].concat() == faulty;
        let places = (4..=bytes.len() - missing).filter(explains).count();
        assert!(places <= 1, "{faulty:02x?}");
        removals += places;
    }
    assert!(removals > 0);
}

#[test]
#[cfg(unix)]
fn the_key_cannot_replace_the_sheets_under_another_name() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::create_dir(folder.path().join("class")).unwrap();
    std::os::unix::fs::symlink("a.html", folder.path().join("link.html")).unwrap();
    std::os::unix::fs::symlink(".", folder.path().join("here")).unwrap();
    for (key, status) in [("class/../a.html", 2), ("link.html", 2), ("here/a.html", 2), ("class/a.html", 0)] {
        let arguments = ["exercise", "--sample", "Heartbeat", "-o", "a.html", "--answers", key];
        assert_eq!(kdissect(arguments).current_dir(&folder).run().status, status, "{key}");
        assert_eq!(folder.path().join("a.html").exists(), status == 0, "{key}");
    }
}

#[test]
fn the_rule_for_bool_has_both_values() {
    let page = run("exercise --task encode end_txn_request_v4.bin").ok();
    assert!(page.contains("<th>bool</th><td>1 byte: true is 01, and false is 00."));
}

#[test]
#[ignore = "takes seconds"]
fn a_set_that_is_too_large_is_refused_with_the_number_that_works() {
    for task in ["decode", "mistake"] {
        let line = format!("exercise --task {task} heartbeat_request_v4.hex --count");
        let ran = run(&format!("{line} 99"));
        assert!(ran.status == 2 && ran.bytes.is_empty() && ran.errors.contains("--sample"), "{}", ran.errors);
        let possible: usize =
            ran.errors.split_once("--count ").unwrap().1.split(',').next().unwrap().parse().unwrap();
        assert_eq!(sheets_in(&run(&format!("{line} {possible}")).ok()).len(), possible);
        assert_eq!(run(&format!("{line} {}", possible + 1)).status, 2);
    }
    let folder = tempfile::tempdir().unwrap();
    let same = kdissect("exercise --sample Metadata -o a.html --answers ./a.html".split(' '))
        .current_dir(&folder)
        .run();
    assert!(same.status == 2 && !folder.path().join("a.html").exists());
}

#[test]
#[ignore = "slow"]
fn the_rule_that_reveals_a_mistake_is_on_its_sheet() {
    let mut rules = BTreeSet::new();
    for file in [PRODUCE, "metadata_request_v12.bin"] {
        let (bytes, mut tree) = (sample(file), Tree::new());
        let frame = Frame { bytes: &bytes, sized: true };
        let heading = Decoder::new(catalogue()).request(frame, &mut tree);
        let view = View::new(&tree, frame, &heading, catalogue());
        for sheet in Worksheet::set(&[view], Task::Mistake(1), 24).unwrap() {
            let (rule, mut page) = (sheet.planted.as_ref().unwrap().rule, Vec::new());
            write_html(&mut page, &sheet, None).unwrap();
            let heading = format!("<th>{}</th>", rule.replace("compact_", "compact "));
            assert!(halves(str::from_utf8(&page).unwrap()).0.contains(&heading), "{rule}");
            rules.insert(rule);
        }
    }
    for rule in ["size", "compact_string", "compact_array", "tagged_fields", "string", "int32", "varint"] {
        assert!(rules.contains(rule), "{rule}: {rules:?}");
    }
}

//! Standard error is about the answer: it says what that lacks, once, and nothing about the traffic.

use std::path::{Path, PathBuf};

use serde_json::json;

use crate::common::conversation::{Conversation, file_of, frame, produce, produced};
use crate::common::program::{Ran, Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::{copy_directory, files, samples};

/// Questions that do not select what happened to a connection.
const QUESTIONS: [&str; 11] = [
    "stats",
    "stats --by client --format json",
    "list --api Produce --fields client_id,request.acks",
    "list --api Produce --format json",
    "list --fields size",
    "list --sort size --top 3",
    "list --records",
    "list --partitions",
    "export --format csv",
    "follow --topic orders",
    "--format json",
];

fn ask(question: &str, input: &Path) -> Ran {
    kdissect(question.split(' ')).arg(input).run()
}

fn save(folder: &Path, capture: &[u8]) -> PathBuf {
    let path = folder.join("capture.pcap");
    std::fs::write(&path, capture).unwrap();
    path
}

/// Six writes on connection 1. Connections 2 and 3 end with a request that has waited for 2 ms and for 3 s.
fn eventful() -> Conversation {
    let mut talk = Conversation::default();
    talk.connect(50000);
    for id in 1..=6 {
        talk.send(50000, &produce(id, 1, &["a"]));
        talk.answer(50000, &produced(id, &[0]));
    }
    for (port, wait) in [(50001, 1), (50002, 3000)] {
        talk.connect(port);
        talk.send(port, &frame("request", "Metadata", 1, json!({})));
        talk.now += wait;
        talk.reset(port);
    }
    talk
}

sweep_tests!(questions_get_notes_on_losses_and_none_on_traffic, one_in = 4);
fn questions_get_notes_on_losses_and_none_on_traffic(sweep: &Sweep) {
    let folder = tempfile::tempdir().unwrap();
    for question in sweep.of(QUESTIONS) {
        let mut packets = eventful().packets;
        let whole = ask(question, &save(folder.path(), &file_of(&packets)));
        assert_eq!((whole.status, &*whole.errors), (0, ""), "{question}");

        // The responses to the second and the fourth write.
        packets.remove(10);
        packets.remove(6);
        let lossy = ask(question, &save(folder.path(), &file_of(&packets)));
        let note = "the capture missed packets of connection 1, so messages can be missing or truncated";
        assert_eq!((lossy.status, lossy.errors), (0, format!("kdissect: note: {note}\n")), "{question}");
    }
}

#[test]
fn unanswered_requests_belong_to_the_questions_that_select_them() {
    let folder = tempfile::tempdir().unwrap();
    let capture = save(folder.path(), &eventful().file());
    for (question, on_output, on_errors) in [
        ("list", 2, 0),
        ("list --format json", 0, 2),
        ("list --connection 2 --fields api", 0, 1),
        ("list --api Metadata", 2, 0),
        ("list --api Produce", 0, 0),
        ("list --errors", 1, 0),
        ("list --slower-than 1s", 1, 0),
        ("list --slower-than 1s --fields api", 0, 1),
        ("stats --slower-than 1s", 0, 1),
        ("stats --slower-than 5s", 0, 0),
    ] {
        let ran = ask(question, &capture);
        let counts = [ran.text(), &ran.errors].map(|text| text.matches("has no response").count());
        assert_eq!(counts, [on_output, on_errors], "{question}: {}{}", ran.text(), ran.errors);
    }
}

sweep_tests!(recordings_get_no_note_on_traffic_and_one_on_tls, one_in = 64);
fn recordings_get_no_note_on_traffic_and_one_on_tls(sweep: &Sweep) {
    let mut recordings = files(&samples().join("captures"), "pcap");
    recordings.extend(files(&samples().join("walkthroughs"), "zst"));
    for recording in &recordings {
        for question in sweep.of(QUESTIONS) {
            let errors = ask(question, recording).errors;
            let case = format!("{question} {}: {errors}", recording.display());
            assert!(!errors.contains("no response") && !errors.contains(" -> "), "{case}");
            let is_encrypted = recording.with_extension("keys").exists();
            assert_eq!(errors.matches("not decrypted").count(), usize::from(is_encrypted), "{case}");
            assert_eq!(errors.contains("--keylog"), is_encrypted, "{case}");
        }
    }
}

#[test]
fn records_that_the_end_of_a_capture_cuts_off_get_a_note() {
    let folder = tempfile::tempdir().unwrap();
    let mut talk = eventful();
    let last = produce(7, 1, &["a"]);
    talk.send(50000, &last[..last.len() - 3]);
    let capture = save(folder.path(), &talk.file());
    for (question, lines) in
        [("list --records", 1), ("export --format csv --tables records", 1), ("stats", 0)]
    {
        let ran = ask(question, &capture);
        assert_eq!((ran.status, ran.errors.lines().count()), (0, lines), "{question}: {}", ran.errors);
        assert_eq!(ran.errors.matches("ends within some messages (1)").count(), lines, "{question}");
    }
}

#[test]
fn an_empty_result_gets_one_line_with_its_reason() {
    let folder = tempfile::tempdir().unwrap();
    let capture = save(folder.path(), &eventful().file());
    for (question, input, reason) in [
        ("list --topic none", &*capture, "no message matches: --topic rejects all 14 messages"),
        ("stats --client-id none", &capture, "no message matches: --client-id rejects"),
        ("follow --producer-id 7", &capture, "no message matches: no selected message belongs"),
        ("list --where acks==1&&error", &capture, "as in response.error"),
        ("list --records --api Metadata --first 1", &capture, "have no records: --first counts messages"),
        ("--topic none", Path::new("samples/conversation.bin"), "no message matches: --topic rejects"),
        ("list --where headers.none", Path::new("samples/orders-0"), "no record matches"),
    ] {
        let errors = ask(question, input).errors;
        assert!(errors.lines().count() == 1 && errors.contains(reason), "{question}: {errors}");
    }
}

#[test]
fn a_diagnosis_in_the_output_gets_one_line() {
    let mut frame = frame("request", "Metadata", 1, json!({}));
    frame[3] += 4;
    for (options, has_symptom) in
        [("--view tree", false), ("--format json", false), ("--at 0x5", true), ("--format raw", true)]
    {
        let ran = kdissect(options.split(' ')).arg("-").run_with(&frame);
        assert!(
            ran.status == 1 && ran.errors.contains("must not include itself"),
            "{options}: {}",
            ran.errors
        );
        assert_eq!(ran.errors.lines().count(), 1 + usize::from(has_symptom), "{options}: {}", ran.errors);
        assert_eq!(
            String::from_utf8_lossy(&ran.bytes).contains("but the input has only"),
            !has_symptom,
            "{options}"
        );
    }
}

#[test]
fn the_error_for_a_directory_names_its_partition_directories() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::create_dir(folder.path().join("notes")).unwrap();
    assert!(ask("list", folder.path()).errors.ends_with("specify a file\n"));
    let partition = folder.path().join("orders-0");
    copy_directory(&samples().join("orders-0"), &partition);
    let ran = ask("list", folder.path());
    let advice = format!("its partition directories, such as {}\n", partition.display());
    assert!(ran.status == 2 && ran.errors.ends_with(&advice), "{}", ran.errors);
}

//! Secrets in the input and the arguments of each command, in each format.

use std::fs;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use kdissect::protocol::codec::hex;
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::schema::Direction;
use tempfile::NamedTempFile;

use super::captured::{Sent, capture};
use super::messages::Leaks;
use super::needles::Needles;
use super::plant::{Planter, secret};
use super::{logs, views};
use crate::common::commands::{COMMANDS, outputs};
use crate::common::make_frame;
use crate::common::program::{Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::terminal::explore;

/// The status, and the output of both streams.
fn run(arguments: &[&str]) -> (i32, Vec<u8>) {
    let ran = kdissect(arguments).run();
    // Four letters of a secret occur in the fixed style sheet and code by chance. The data has a script type.
    let out = if arguments.contains(&"html") {
        let fixed = regex::Regex::new("(?s)<style>.*?</style>|<script>.*?</script>").unwrap();
        views::with_plain_bytes(&fixed.replace_all(ran.text(), ""))
    } else {
        ran.bytes
    };
    (ran.status, [out, ran.errors.into_bytes()].concat())
}

/// A SaslAuthenticate request with the body of v1, which is malformed as v2.
fn login(version: u8, password: &str) -> Vec<u8> {
    let sized = |bytes: &[u8]| [&(bytes.len() as u32).to_be_bytes(), bytes].concat();
    let token = sized(format!("\0dana\0{password}").as_bytes());
    sized(&[&[0, 36, 0, version, 0, 0, 0, version, 0, 2, b'm', b'e'][..], &token].concat())
}

/// A capture of four requests with a password and with secrets in records.
fn planted_capture(password: &str) -> (NamedTempFile, Needles) {
    let (catalogue, records) = (Catalogue::embedded(), logs::connect());
    let layout = catalogue.body_layout(Direction::Request, 0, 9).unwrap();
    let body = Planter::carrying(layout, records.topic, &records.batch(0)).message();
    let produce = make_frame(&mut Decoder::new(&catalogue), (Direction::Request, 0, 9), &body, 7, "me");
    let frames = [login(0, password), login(1, "other"), produce, login(2, password)];
    let sent = frames.each_ref().map(|bytes| Sent { by_client: true, bytes, kept: usize::MAX });
    let file = NamedTempFile::new().unwrap();
    fs::write(&file, capture(&sent, true)).unwrap();
    (file, Needles::new(records.secrets.iter().map(String::as_bytes).chain([password.as_bytes()])))
}

#[test]
#[ignore = "needs script"]
fn explore_has_no_secret_unless_it_is_asked_for() {
    let (file, needles) = planted_capture(&secret(600));
    let found = |options: &str| needles.find(explore(file.path(), options, 4).screens.as_bytes());
    assert_eq!(found(""), None);
    assert!(found("--show-secrets").is_some());
}

fn no_output_has_a_secret_unless_it_is_asked_for(sweep: &Sweep) {
    let password = secret(600);
    let (file, needles) = planted_capture(&password);
    let (mut leaks, pasted) = (Leaks::default(), hex::digits(&login(2, &password)));
    // These two copy packets, to a file that only its owner can read.
    for output in sweep.of(outputs().iter().filter(|output| !matches!(output.command, "cut" | "decrypt"))) {
        let arguments = output.for_capture(file.path().to_str().unwrap(), "1,2");
        let (status, out) = run(&arguments);
        // These two refuse a message with a secret.
        assert!(
            status < 2 || arguments.contains(&"raw") || output.command == "exercise",
            "{arguments:?}: {}",
            out.escape_ascii()
        );
        leaks.look(&needles, &out, || arguments.join(" "));
        if output.accepts("--hex") {
            let out = run(&[&output.arguments[..], &["--hex", &pasted, "--hex", &pasted]].concat()).1;
            leaks.look(&needles, &out, || format!("{output:?} with --hex"));
        }
        let has_records = output.command.is_empty() || arguments.iter().any(|word| word.contains("record"));
        // `stats` and the sizes never show secrets.
        if has_records && output.command != "stats" && !arguments.contains(&"sizes") {
            let out = run(&[&arguments[..], &["--show-secrets"]].concat()).1;
            assert!(needles.find(&out).is_some(), "{arguments:?}");
        }
    }
    leaks.none();
}
sweep_tests!(no_output_has_a_secret_unless_it_is_asked_for);

#[test]
fn a_suggested_command_repeats_only_bytes_without_secrets() {
    let command = |text: &str| {
        let found = kdissect(["check", "--format", "json", "--request", "--hex", text]).run().json();
        found["findings"][0].get("command").expect(text).as_str().map(str::to_owned)
    };
    let heartbeat = "0000000e000c00000000000100026d650009";
    let expected = format!("kdissect --fields error --request --hex={heartbeat}");
    assert_eq!(command(&format!("{heartbeat} # password=abc")), Some(expected));
    assert_eq!(command(&format!("{heartbeat}{}", hex::digits(&login(1, "abc")))), None);
}

#[test]
fn errors_do_not_quote_arguments_with_secrets() {
    let password = secret(601);
    let (needles, mut leaks) = (Needles::new([password.as_bytes()]), Leaks::default());
    let frame = login(1, &password);
    let url = format!("file://dana:{password}@registry/");
    let texts = [hex::digits(&frame), hex::pairs(&frame), STANDARD.encode(&frame), url];
    // The argument of `site` is a directory to create.
    for (command, text) in COMMANDS.keys().filter(|name| *name != "site").zip(texts.iter().cycle()) {
        let arguments = Vec::from_iter(command.split_whitespace().chain([text.as_str()]));
        leaks.look(&needles, &run(&arguments).1, || arguments.join(" "));
    }
    let mistyped = format!("[0, 0, 0, 9, 0x{}]", hex::digits(password.as_bytes()));
    leaks.look(&needles, &run(&["--hex", &mistyped]).1, || mistyped);
    let schema = format!("orders=file://dana:{password}@registry/order#Order");
    leaks.look(&needles, &run(&["--value-schema", &schema, "samples/orders-0"]).1, || schema);
    leaks.none();
    for harmless in ["captures/absent", "secrets/password.pcap", "0000000c001200000000000100026d65"] {
        assert!(kdissect([harmless]).run().errors.contains(harmless), "{harmless}");
    }
}

#[test]
fn an_expression_finds_the_user_but_not_the_password() {
    let frame = hex::digits(&login(1, "hush42"));
    let find = |text: &str| kdissect(["--hex", &frame, "--where", &format!("authBytes ~ '{text}'")]).run();
    assert!(find("dana").ok().contains("SaslAuthenticate"));
    let missed = find("hush");
    assert!(
        missed.bytes.is_empty() && missed.errors.contains("filters never match secrets"),
        "{}",
        missed.errors
    );
}

#[test]
fn grep_finds_the_user_but_no_secret_in_a_capture() {
    let password = secret(600);
    let (file, _) = planted_capture(&password);
    let secrets = logs::connect().secrets.into_iter().chain([password]);
    let secrets = Vec::from_iter(secrets.map(|secret| format!("--grep={}", &secret[..6])));
    for command in [&["--format", "json"][..], &["list", "--format", "json"], &["list", "--records"]] {
        let missed = kdissect(command).args(&secrets).arg(file.path()).run();
        assert!(
            missed.bytes.is_empty() && missed.errors.contains("filters never match secrets"),
            "{missed:?}"
        );
    }
    assert!(kdissect(["list", "--grep", "dana"]).arg(file.path()).run().text().contains("SaslAuthenticate"));
}

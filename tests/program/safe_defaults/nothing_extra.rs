//! An output holds only what was asked for.

use super::*;
use crate::common::commands::outputs;
use crate::common::samples;

#[test]
#[ignore = "takes seconds"]
fn rows_and_reports_have_no_records_that_were_not_asked_for() {
    let mut place = Workplace::new();
    let [wanted, other] = [(); 2].map(|()| place.word());
    let records =
        |word: &str| Value::from(vec![json!({"key": word, "value": word, "headers": [{"key": word}]}); 20]);
    let topics = [("parcels", records(&wanted)), ("salaries", records(&other))];
    place.write("in.pcap", capture(&Vec::from_iter((1..12).map(|id| produce(id, &topics)))));
    for output in outputs().iter().filter(|output| ["export", "list", "stats"].contains(&output.command)) {
        let ran = place.run(&[&output.arguments[..], &["--topic", "parcels", "in.pcap"]].concat());
        assert!(!contains(&ran.bytes, &other), "{output:?}");
    }
    let export = |more: &[&str]| {
        place.run(
            &[&["export", "--format", "csv", "--tables", "records", "--topic", "parcels", "in.pcap"], more]
                .concat(),
        )
    };
    assert!(
        export(&["--whole-messages", "--matching-rows"]).ok() == export(&[]).ok()
            && export(&[]).ok().contains(&wanted)
    );
    assert!(export(&["--matching-rows", "--whole-messages"]).ok().contains(&other));

    assert!(!export(&["-o", "set"]).errors.contains("earlier"));
    assert!(export(&["-o", "set", "--whole-messages"]).errors.contains("new directory"));
    assert_eq!(text_below(&place.path("set/records")).lines().count(), 1 + 11 * 20);
    export(&["-o", "set", "--whole-messages", "--replace"]).ok();
    assert_eq!(text_below(&place.path("set/records")).lines().count(), 1 + 11 * 40);

    // Pages have the bytes of their messages in base64, so the absence of messages is what counts.
    let has_messages =
        |command| place.run(&[command, "--format", "html", "in.pcap"]).ok().contains("href=\"#1");
    assert!(has_messages("check") && !has_messages("stats"));
    assert!(!place.run(&["stats", "--format", "html", "in.pcap"]).ok().contains(&wanted));
    assert!(
        place
            .run(&["stats", "--format", "html", "--records", "--by", "key", "in.pcap"])
            .ok()
            .contains(&wanted)
    );
}

#[test]
fn the_environment_adds_no_secrets_to_a_copy() {
    let [keys, input] =
        ["keys", "pcap"].map(|extension| samples().join(format!("captures/kafkajs_tls.{extension}")));
    let cut =
        |arguments: &[&str]| kdissect(["cut"]).args(arguments).arg(&input).env("SSLKEYLOGFILE", &keys).run();
    for arguments in [&[][..], &["--connection", "1"], &["--host", "127.0.0.1"]] {
        let ran = cut(arguments);
        assert!(ran.status == 0 && ran.bytes.len() > 1000, "{}", ran.errors);
        assert_eq!(ran, kdissect(["cut"]).args(arguments).arg(&input).run());
    }
    for arguments in [&["--messages"][..], &["--api", "Metadata"]] {
        let ran = cut(arguments);
        assert!(ran.status == 2 && ran.bytes.is_empty() && ran.errors.contains("--keylog"), "{}", ran.errors);
        assert!(
            cut(&[arguments, &["--keylog", keys.to_str().unwrap()]].concat()).errors.contains("the copy has")
        );
    }
}

#[cfg(unix)]
#[test]
fn only_a_frame_with_a_password_is_private() {
    use std::os::unix::fs::PermissionsExt;
    let mut place = Workplace::new();
    let mode = |place: &Workplace, name| fs::metadata(place.path(name)).unwrap().permissions().mode() & 0o777;
    let config = |name, value| {
        let resource =
            json!({"resourceType": 4, "resourceName": "1", "configs": [{"name": name, "value": value}]});
        json!({"direction": "request", "apiName": "AlterConfigs", "apiVersion": 1, "body": {"resources": [resource]}})
    };
    let password = place.word();
    for name in ["ssl.key.password", "log.cleanup.policy"] {
        place.write("in.json", config(name, &password).to_string());
        place.run(&["encode", "in.json", "-o", name]).ok();
    }
    assert_eq!(
        [mode(&place, "ssl.key.password"), mode(&place, "log.cleanup.policy")],
        [0o600, mode(&place, "in.json")]
    );
}

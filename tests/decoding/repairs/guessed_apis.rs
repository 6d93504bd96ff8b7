//! Without its request, the layout of a response is a guess, and a repair is no more certain than that.

use kdissect::protocol::codec::hex::digits;
use kdissect::protocol::schema::Direction::{Request, Response};

use super::writer::{Bug, Values};
use crate::common;
use crate::common::program::{Run, kdissect};
use crate::common::sweep::{Sweep, scored_sweep_tests};
use crate::decoding::conversations::script::valid_frame;

const APIS: [(i16, i16); 10] =
    [(0, 9), (1, 16), (2, 4), (3, 1), (3, 12), (10, 2), (12, 4), (18, 3), (22, 4), (75, 0)];

fn sure_repairs_of_a_named_api_are_right(sweep: &Sweep) {
    let mut rng = fastrand::Rng::with_seed(common::seed());
    let cases = sweep.of((0..200).map(|_| rng.u64(..)));
    let mut right = 0;
    let mut wrong = Vec::new();
    for seed in &cases {
        let rng = &mut fastrand::Rng::with_seed(*seed);
        let (key, version) = rng.choice(APIS).unwrap();
        let valid = valid_frame((Response, key, version), rng.i32(1..100_000), "", 0);
        let values = Values::of((Response, key, version), &valid).unwrap();
        let bugs = Vec::from_iter((0..rng.usize(1..=3)).map(|_| Bug::random(rng, values.layout)));
        let faulty = values.frame(&bugs);
        let repair = ["--repair", "--show-secrets", "--format", "raw", "-"];
        let guessed = kdissect(repair).run_with(&faulty);
        assert!(guessed.status != 0 || guessed.bytes == faulty, "API {key} v{version}: {}", guessed.errors);
        let api = ["--response", "--api", &common::catalogue().api_name(key)];
        let ran = kdissect([&repair[..], &api].concat()).run_with(&faulty);
        // Some bugs give a valid message, and a field that was left out only gets its default.
        if ran.status != 0 || ran.bytes == faulty || ran.errors.contains("default values") {
            continue;
        }
        if ran.bytes == valid {
            right += 1;
        } else {
            wrong.push(format!("API {key} v{version} with {bugs:?}: {}", ran.errors));
        }
    }
    common::report(format_args!(
        "of {} lone responses, {right} repaired, {} wrongly",
        cases.len(),
        wrong.len()
    ));
    assert!(wrong.len() <= 4, "{wrong:#?}");
    assert!(!sweep.is_whole() || right >= 20, "{right}");
}
scored_sweep_tests!(
    #[ignore = "takes seconds"]
    sure_repairs_of_a_named_api_are_right,
    one_in = 200
);

#[test]
#[ignore = "slow"]
fn a_repair_is_a_guess_without_the_request_and_sure_with_it() {
    // ApiVersions v4 responses whose count is n instead of n+1. With one byte less, zeros fit other APIs as well.
    for api in ["0003 0000 000c", "0000 0000 0000"] {
        let response = format!("00000013 00000009 0000 01 {api} 00 00000000 00");
        let ran = kdissect(["--hex", &response]).run();
        let alone = &ran.errors;
        assert!(alone.contains("a guess") && ran.text().contains("ApiVersions"), "{alone}");
        assert!(!alone.contains("was requested"), "{alone}");
        let request = digits(&valid_frame((Request, 18, 4), 9, "shop", 0));
        let paired = kdissect(["--hex", &format!("{request} {response}")]).run();
        assert!(
            paired.text().contains("--repair applies") && !paired.errors.contains("a guess"),
            "{paired:?}"
        );
    }
}

#[test]
#[ignore = "slow"]
fn plain_repair_declines_a_guessed_api_and_names_both_ways_on() {
    let valid = valid_frame((Response, 3, 12), 9, "", 0);
    // The tagged fields of the header are missing.
    let mut faulty = valid.clone();
    faulty.remove(8);
    faulty[3] -= 1;
    for bytes in [&faulty[..], &valid[4..]] {
        let run = |options: &[&str]| kdissect([options, &["--format", "raw", "-"]].concat()).run_with(bytes);
        let declined = run(&["--repair"]);
        assert_eq!((declined.status, declined.bytes.len()), (1, 0));
        assert!(
            declined.errors.contains("--repair=guess") && declined.errors.contains("--api"),
            "{declined:?}"
        );
        assert_eq!(run(&["--repair=guess"]).bytes, valid);
        assert_eq!(run(&["--repair", "--response", "--api", "Metadata"]).bytes, valid);
    }
}

#[test]
#[ignore = "slow"]
fn a_response_may_begin_after_its_correlation_id() {
    for (key, version, name) in [(3, 12, "Metadata"), (11, 7, "JoinGroup"), (15, 5, "DescribeGroups")] {
        let valid = valid_frame((Response, key, version), 0, "", 0);
        let ran =
            kdissect(["--repair=guess", "--format", "raw", "--show-secrets", "-"]).run_with(&valid[8..]);
        assert!(
            ran.errors.contains("after the correlation id") && ran.errors.contains(name),
            "{}",
            ran.errors
        );
        assert_eq!(ran.bytes, valid);
        let body = kdissect(["-"]).run_with(&valid[9..]);
        assert!(!body.errors.contains("after the correlation id"), "{}", body.errors);
    }
}

#[test]
#[ignore = "slow"]
fn a_specified_response_may_be_only_its_body() {
    let run = |bytes: &[u8]| {
        kdissect(["--response", "--api", "Metadata", "--api-version", "5", "-"]).run_with(bytes)
    };
    let mut valid = valid_frame((Response, 3, 5), 9, "", 0);
    assert!(run(&valid[8..]).errors.contains("use --body"));
    valid[3] += 1;
    assert!(!run(&valid).errors.contains("--body"));
}

#[test]
#[ignore = "slow"]
fn an_intact_request_header_beats_the_start_of_some_response() {
    let list = |bytes: &[u8]| kdissect(["list", "-"]).run_with(bytes).text().to_owned();
    for version in ["3", "7", "9"] {
        let mut request =
            kdissect(["sample", "Produce", "--realistic", "--api-version", version]).run().bytes;
        // No checksum helps if the records are placeholders, and the size is too small.
        request.truncate(130);
        request[76..].fill(0);
        request[..4].copy_from_slice(&120_u32.to_be_bytes());
        assert!(list(&request).contains(&format!("→ Produce v{version}")), "{}", list(&request));
    }
    // Its number of brokers, and the id and host of the first, are a header of Produce.
    let metadata =
        kdissect(["sample", "Metadata", "--response", "--realistic", "--api-version", "1"]).run().bytes;
    let content = &metadata[4..];
    assert!(list(&content[..content.len() * 2 / 3]).contains("← Metadata v1"));
    assert!(list(&valid_frame((Response, 3, 1), 100, "", 0)[4..]).contains("← Metadata v1"));
}

//! What kdissect prints can be typed back, and a wrong guess gets the right command.

use std::collections::BTreeSet;

use crate::common::program::{Ran, Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};

const CAPTURE: &str = "samples/captures/java_errors.pcap";
const FRAME: &str = "samples/metadata_request_v12.bin";

/// Runs a command line, with CAPTURE and FRAME for the samples.
fn run(line: &str) -> Ran {
    let line = line.replace("CAPTURE", CAPTURE).replace("FRAME", FRAME);
    kdissect(shlex::split(&line).unwrap()).current_dir(env!("CARGO_MANIFEST_DIR")).run()
}

/// The numbers of the messages that the main command or `list` shows.
fn numbers(arguments: &str) -> BTreeSet<u64> {
    let text = run(&format!("{arguments} CAPTURE")).ok();
    let number = |line: &str| match line.strip_prefix("-- #") {
        Some(heading) => heading.split(' ').next()?.parse().ok(),
        None if arguments.starts_with("list") => line.split_whitespace().next()?.parse().ok(),
        None => None,
    };
    text.lines().filter_map(number).collect()
}

#[test]
#[ignore = "slow"]
fn printed_forms_mean_the_same_as_the_options() {
    for (printed, spelled) in [
        ("page Fetch v4", "page Fetch --api-version 4"),
        ("page 'FetchRequest v4'", "page Fetch --api-version 4"),
        ("sample MetadataResponse v9 --hex", "sample Metadata --response --api-version 9 --hex"),
        ("list --api Produce v13 CAPTURE", "list --api Produce --api-version v13 CAPTURE"),
        ("list --api 'Produce v13,Fetch v13' CAPTURE", "list --api Produce CAPTURE"),
        ("--at 001c FRAME", "--at 0x1c FRAME"),
        ("--at RequestHeader.client_id FRAME", "--at client_id FRAME"),
        ("--at MetadataRequest.Topics.MetadataRequestTopic[0].Name FRAME", "--at Topics[0].Name FRAME"),
        ("--fields Topics[0].Name FRAME", "--fields Name FRAME"),
    ] {
        assert_eq!(run(printed).ok(), run(spelled).ok(), "{printed}");
    }
    assert_eq!(run("--at ResponseHeader.client_id FRAME").status, 2);
    let label = run("--at 0024 FRAME");
    assert!(label.status == 2 && label.errors.contains("0x24") && label.errors.contains(" 24 "), "{label:?}");
}

#[test]
fn only_a_decimal_offset_that_looks_like_a_printed_one_gets_a_note() {
    assert!(run("--at 0024 FRAME").errors.contains("write 0x24"));
    for offset in ["24", "0x0024", "0008", "001c"] {
        assert_eq!(run(&format!("--at {offset} FRAME")).errors, "");
    }
}

#[test]
fn diff_ignores_a_path_that_it_prints() {
    let shows_records = |ignored: &str| {
        run(&format!("diff --format json --message 31,42 --ignore {ignored} CAPTURE"))
            .text()
            .contains(".Records")
    };
    assert!(shows_records("TopicData[0].Records"));
    assert!(!shows_records("Acks,TopicData[0].PartitionData[0].Records"));
}

fn a_list_and_a_repeated_filter_select_the_union(sweep: &Sweep) {
    for command in ["list", "--fields error"] {
        for (option, one, other) in sweep.of([
            ("--api", "CreateAcls", "Produce"),
            ("--api-version", "3", "18"),
            ("--topic", "orders", "countries"),
            ("--client-id", "nobody", "order-service"),
            ("--group", "nobody", "billing-errors"),
        ]) {
            let of = |values: String| numbers(&format!("{command} {option} {values}"));
            let union = &of(one.to_owned()) | &of(other.to_owned());
            assert!((1..142).contains(&union.len()), "{command} {option}");
            assert_eq!(of(format!("{one},{other}")), union, "{command} {option}");
            assert_eq!(of(format!("{one} {option} {other}")), union, "{command} {option}");
        }
    }
    assert_eq!(numbers("list --where number==3 --where number==7"), BTreeSet::from([3, 7]));
}
sweep_tests!(a_list_and_a_repeated_filter_select_the_union);

#[test]
#[ignore = "slow"]
fn related_messages_are_added_to_those_of_any_filter() {
    let failed = "--fields error --api Produce --errors";
    let selected = Vec::from_iter(numbers(failed).iter().map(u64::to_string)).join(",");
    for related in ["pair", "previous:Metadata,next:Metadata"] {
        let found = numbers(&format!("{failed} --with {related}"));
        assert!(found.len() > numbers(failed).len());
        assert_eq!(found, numbers(&format!("--fields error --message {selected} --with {related}")));
    }
    assert_eq!(numbers(&format!("{failed} --first 1 --with pair")), BTreeSet::from([31, 32]));
    assert_eq!(numbers("--fields error --where number==31 --with pair"), BTreeSet::from([31, 32]));
    assert_eq!(numbers("--fields error --message 30 --with pair --request"), BTreeSet::from([29]));
    assert!(run("--topic nothing --with pair CAPTURE").errors.contains("no message matches"));
}

#[test]
fn a_filtered_list_names_what_can_hide_matching_messages() {
    let capture = "samples/captures/franz_go_tls.pcap";
    assert!(run(&format!("list {capture}")).text().contains("note: connection 1"));
    assert!(run(&format!("list --connection 2 {capture}")).text().contains("note: connection 2"));
    let filtered = run(&format!("list --api Fetch {capture}"));
    assert!(!filtered.text().contains("note:"));
    assert!(
        filtered.errors.contains("was not decrypted") && filtered.errors.contains("--keylog"),
        "{filtered:?}"
    );
    // A refused connection has no messages.
    let refused = "samples/walkthroughs/unclean_election.pcap.zst";
    assert!(run(&format!("list {refused}")).text().contains("refused (RST"));
    assert_eq!(run(&format!("list --api Fetch {refused}")).errors, "");
}

#[test]
fn advice_repeats_no_secret() {
    let option = run("list --csv --password=hush CAPTURE").errors;
    assert!(option.contains("--format csv") && !option.contains("hush"), "{option}");
    assert!(!run("--html 00 00 00 04 68 75 73 68").errors.contains("68 75 73 68"));
}

#[test]
fn the_form_of_times_applies_to_records() {
    let times = |form: &str| run(&format!("list -f %d --time {form} CAPTURE")).ok();
    assert!(times("absolute").starts_with("2023-11-14T22:13:20.000Z\n"));
    assert!(times("relative").starts_with("0.000000\n1.001000\n0.000000\n"));
    assert!(times("delta").starts_with("0.000000\n1.001000\n-1.001000\n"));
}

#[test]
#[ignore = "slow"]
fn a_wrong_guess_gets_a_command_that_works() {
    for (guess, advice) in [
        ("parse FRAME", "FRAME"),
        ("analyze CAPTURE", "check CAPTURE"),
        ("CAPTURE stats --by topic", "stats CAPTURE --by topic"),
        ("--list CAPTURE", "list CAPTURE"),
        ("list --csv CAPTURE", "list --format csv CAPTURE"),
        ("--format tree FRAME", "--view tree FRAME"),
        ("FRAME json", "FRAME --format json"),
        ("list --at 4 FRAME", "--at 4 FRAME"),
        ("list --filter 'size > 9' CAPTURE", "list --where 'size > 9' CAPTURE"),
        ("--read CAPTURE --first 1", "CAPTURE --first 1"),
        ("list Produce CAPTURE", "list --api Produce CAPTURE"),
        ("Produce v9", "page Produce v9"),
        ("apis Produce v9", "page Produce v9"),
        ("diff Produce 8 9", "apis Produce"),
        ("NOT_COORDINATOR", "errors NOT_COORDINATOR"),
        ("page uvarint", "types uvarint"),
        ("errors Produce", "page Produce"),
        ("page FRAME", "FRAME"),
        ("tombstone", "types tombstone"),
        ("page Fetch 12 13", "apis Fetch"),
        ("list --partition 0 CAPTURE", "list --where 'partition == 0' CAPTURE"),
        ("growing-lag", "check --explain growing-lag"),
    ] {
        let ran = run(guess);
        let command = format!("kdissect {}", advice.replace("CAPTURE", CAPTURE).replace("FRAME", FRAME));
        assert!(ran.status == 2 && ran.errors.contains(&command), "{guess}: {}", ran.errors);
        assert!(!ran.errors.contains("similar"), "{guess}: {}", ran.errors);
        assert!(!run(advice).ok().is_empty(), "{advice}");
    }
    assert!(run("00 00 00 0a 00 12").errors.contains("kdissect --hex"));
    assert!(run("AAAACgASAAAAAAAB//8=").errors.contains("kdissect --base64"));
}

#[test]
fn other_mistakes_get_no_guess() {
    for line in
        ["missing.pcap", "list missing.pcap", "sample Fetch v99", "page Fetsh", "list --topics a CAPTURE"]
    {
        let ran = run(line);
        assert!(ran.status == 2 && !ran.errors.contains("hint:") && !ran.errors.contains("try: "), "{ran:?}");
    }
}

#[test]
fn no_arguments_give_three_examples() {
    let examples = |line| run(line).errors.lines().filter(|line| line.starts_with("  kdissect ")).count();
    assert_eq!((examples(""), examples("-")), (3, 0));
}

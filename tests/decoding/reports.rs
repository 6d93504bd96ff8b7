//! Frames from bug reports, `../shared/corpus/reports`, must be identified and decoded.

use crate::common;

use std::fs;
use std::path::{Path, PathBuf};

use common::program::{Run, kdissect};

/// The expected result for files whose names have a common prefix, in the order of the names.
struct Right {
    files: &'static [&'static str],
    /// Texts that the tree or standard error must contain.
    says: &'static [&'static str],
}

const ALL: [Right; 10] = [
    Right { files: &["01_"], says: &["ProduceResponse message v4 ", "also possible: Produce v2-3"] },
    Right {
        files: &["07_"],
        says: &["FetchResponse message v18 ", "Fetch v13-17", "RecordBatch.crc at 0x005a"],
    },
    Right {
        files: &["09_"],
        says: &["FetchResponse message v18 ", "Fetch v13-17", "invalid header count -1"],
    },
    Right {
        files: &["10_"],
        says: &["ApiVersionsResponse message v5 ", "v3-4", "the truncated frame (its size field says 537)"],
    },
    Right { files: &["12_"], says: &["FetchResponse message v18 ", "size field is 153, expected 149"] },
    Right {
        files: &["14a_", "14b_"],
        says: &[
            "ApiVersionsResponse message v4 ",
            "no request with correlation id 0; request 1 (ApiVersions v4, correlation id 177586623) has no response",
        ],
    },
    Right { files: &["15a_", "15b_"], says: &["FetchResponse message v16 ", "the size field is missing"] },
    Right { files: &["17_"], says: &["SaslToken ", "token PLAIN message", "MetadataRequest message v0 "] },
    Right {
        files: &["20_"],
        says: &["SaslToken ", "after v1, tokens are sent in SaslAuthenticate requests"],
    },
    Right {
        files: &["45_"],
        says: &["DescribeLogDirsResponse message v2 ", "LogDir string = \"/var/lib/kafka/d2\""],
    },
];

/// The password in some of the tokens.
const PASSWORD: [&str; 3] = ["s3cret-pw", "73 33 63 72 65 74", "czNjcmV0"];

fn output(arguments: &[&str], files: &[&Path]) -> String {
    let ran = kdissect(arguments).args(files).run();
    assert!(matches!(ran.status, 0 | 1), "{ran:?}");
    ran.text().to_owned() + &ran.errors
}

#[test]
#[ignore = "needs ../shared"]
fn reported_frames_are_what_their_readme_says() {
    let folder = common::shared("corpus/reports");
    let files = [common::files(&folder, "bin"), common::files(&folder, "pcap")].concat();
    let begins = |file: &Path, name: &str| file.file_name().unwrap().to_string_lossy().starts_with(name);
    for Right { files: names, says } in ALL {
        let named = names.iter().map(|name| files.iter().find(|file| begins(file, name)).unwrap().as_path());
        let named: Vec<&Path> = named.collect();
        let text = output(&["--view", "tree", "--docs", "none"], &named);
        for expected in says {
            assert!(text.contains(expected), "{names:?} without {expected:?}: {text}");
        }
        for arguments in
            [&["--view", "tree"][..], &["--view", "page"], &["--view", "bytes"], &["--format", "json"]]
        {
            let text = output(arguments, &named);
            assert!(!PASSWORD.iter().any(|form| text.contains(form)), "{names:?} {arguments:?}: {text}");
        }
    }
    for file in files.iter().filter(|file| file.extension().is_some_and(|found| found == "bin")) {
        assert!(!output(&["--view", "tree"], &[file]).contains("UnknownMessage"), "{file:?}");
    }
}

/// The expected output of `list` for captures: the numbers of requests and responses, and other texts.
const LISTS: [(&str, [usize; 2], &[&str]); 13] = [
    ("04_", [3, 4], &[]),
    ("05_", [3, 4], &[]),
    ("47_", [2, 0], &["TLS alert (fatal, protocol_version): the port uses TLS"]),
    ("48_", [1, 0], &["the broker side closed the connection (FIN) after 2.0 ms"]),
    ("48b_", [1, 0], &["the client closed the connection (FIN) after 10.00 s"]),
    ("50_", [4, 4], &[]),
    ("live_1_", [11, 11], &["Envelope"]),
    ("live_2_", [5, 5], &["BrokerHeartbeat v2"]),
    ("live_5_", [3, 3], &["truncated after 8 of 42 bytes: connection closed by the client"]),
    ("live_6_", [5, 6], &["Produce v7"]),
    ("live_8_", [4, 4], &["DescribeGroups v5"]),
    ("live_10_", [1, 0], &["TLS alert (fatal, internal_error): the port uses TLS"]),
    ("live_12_", [40, 40], &["FetchSnapshot v1"]),
];

#[test]
#[ignore = "needs ../shared"]
fn reported_captures_have_the_messages_that_their_readme_says() {
    let folder = common::shared("corpus/reports");
    let files = common::files(&folder, "pcap");
    for (name, [requests, responses], says) in LISTS {
        let file = files.iter().find(|file| file.file_name().unwrap().to_str().unwrap().starts_with(name));
        let file = file.unwrap_or_else(|| panic!("{name} is not there")).as_path();
        let text = output(&["list"], &[file]);
        let messages: Vec<&str> = text.lines().filter(|line| line.contains(['→', '←'])).collect();
        let count = |arrow| messages.iter().filter(|line| line.contains(arrow)).count();
        assert_eq!([count('→'), count('←')], [requests, responses], "{name}: {text}");
        assert!(!text.contains("malformed"), "{name}: {text}");
        // The second column is the time.
        assert!(messages.is_sorted_by_key(|line| line.split_whitespace().nth(1)), "{name}: {text}");
        for expected in says {
            assert!(text.contains(expected), "{name} without {expected:?}: {text}");
        }
    }
}

/// Other commands: arguments, the start of the file name, and the expected texts.
const OTHERS: [(&[&str], &str, &[&str]); 7] = [
    (
        &["--view", "tree"],
        "49_",
        &[
            "(NoOpRecord v0)",
            "(BeginTransactionRecord v0)",
            "(EndTransactionRecord v0)",
            "(AbortTransactionRecord v0)",
        ],
    ),
    (
        &["--view", "tree", "--payload", "ConsumerProtocolSubscription"],
        "51_",
        &["ConsumerProtocolSubscription v1 [0x0000, 20B]", "string[0] string = \"test\""],
    ),
    (&["list", "--group", "share-g"], "live_11_", &["ReadShareGroupState v0", "group share-g"]),
    (&["list", "--responses", "--api", "Fetch"], "list_counts_", &["4 records in 346 bytes"]),
    (
        &["--format", "json"],
        "inner_offsets_",
        &["\"offset\":2,\"relativeOffset\":0", "\"offset\":3,\"relativeOffset\":1"],
    ),
    (&[], ".kafka_cleanshutdown", &["CleanShutdown ", "brokerEpoch = 285"]),
    (
        &["--view", "tree"],
        "metadata",
        &["LogSegment ", "topic __cluster_metadata", "(UserScramCredentialRecord v0)", "(hidden, "],
    ),
];

#[test]
#[ignore = "needs ../shared"]
fn other_reports_are_what_their_readme_says() {
    let folder = common::shared("corpus/reports");
    let files: Vec<_> = fs::read_dir(&folder).unwrap().map(|entry| entry.unwrap().path()).collect();
    for (arguments, name, says) in OTHERS {
        let begins = |file: &&PathBuf| file.file_name().unwrap().to_string_lossy().starts_with(name);
        let mut file = files.iter().find(begins).unwrap_or_else(|| panic!("{name} is not there")).clone();
        if name == "metadata" {
            file.push("__cluster_metadata-0");
        }
        let text = output(arguments, &[&file]);
        for expected in says {
            assert!(text.contains(expected), "{name} without {expected:?}: {text}");
        }
    }
}

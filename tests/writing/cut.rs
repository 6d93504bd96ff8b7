//! `kdissect cut`: the result lists the same messages as the filtered capture.

use crate::common;

use std::path::{Path, PathBuf};
use std::process::Command;

use common::program::{Run, kdissect};

fn sample(name: &str) -> String {
    common::samples().join("captures").join(name).display().to_string()
}

/// The lines of `kdissect list` with messages, without the numbers of messages and connections. Topics are
/// masked, since the message that has the name of a topic id can be missing.
fn messages(arguments: &[&str]) -> Vec<String> {
    let list = kdissect(["list"]).args(arguments).run().ok();
    let lines = list.lines().filter(|line| line.contains(['→', '←']));
    let without_numbers = |line: &str| {
        let mut words: Vec<&str> = line.split_whitespace().collect();
        words.remove(2);
        words.remove(0);
        let masked = |word: &str| {
            let is_end = |rest: &&str| rest.is_empty() || rest.starts_with([',', '-']) && rest.len() < 12;
            let after_name = word.strip_prefix("orders").or(word.strip_prefix("countries"));
            after_name
                .or(word.get(22..))
                .filter(is_end)
                .map_or(word.to_owned(), |rest| format!("TOPIC{rest}"))
        };
        Vec::from_iter(words.into_iter().map(masked)).join(" ")
    };
    lines.map(without_numbers).collect()
}

fn cut(arguments: &[&str], folder: &Path) -> PathBuf {
    let path = folder.join("cut.pcapng");
    kdissect(["cut", "-o"]).arg(&path).args(arguments).run().ok();
    path
}

#[test]
fn a_connection_lists_the_same_messages() {
    let folder = tempfile::tempdir().unwrap();
    let capture = sample("java_errors.pcap");
    for connection in ["4", "11"] {
        let path = cut(&["--connection", connection, &capture], folder.path());
        let expected = messages(&["--connection", connection, &capture]);
        assert!(expected.len() > 5, "{expected:?}");
        assert_eq!(messages(&[path.to_str().unwrap()]), expected);
    }
}

#[test]
fn only_the_secrets_of_the_connection_are_kept() {
    let folder = tempfile::tempdir().unwrap();
    let (capture, keys) = (sample("java_mutual_tls.pcap"), sample("java_mutual_tls.keys"));
    let path = cut(&["--connection", "2", "--keylog", &keys, &capture], folder.path());
    let expected = messages(&["--connection", "2", "--keylog", &keys, &capture]);
    assert!(expected.len() > 5, "{expected:?}");
    assert_eq!(messages(&[path.to_str().unwrap()]), expected);
    let text = String::from_utf8_lossy(&std::fs::read(&path).unwrap()).into_owned();
    let sessions = |text: &str| text.matches("CLIENT_TRAFFIC_SECRET_0").count();
    assert_eq!(sessions(&text), 1);
    assert!(sessions(&std::fs::read_to_string(&keys).unwrap()) > 1);
}

#[test]
fn single_messages_are_cut_with_their_requests() {
    let folder = tempfile::tempdir().unwrap();
    let capture = sample("java_errors.pcap");
    let path = cut(&["--messages", "--errors", &capture], folder.path());
    let (errors, all) = (messages(&["--errors", &capture]), messages(&[path.to_str().unwrap()]));
    assert!(errors.len() > 5, "{errors:?}");
    assert_eq!(messages(&["--errors", path.to_str().unwrap()]), errors);
    assert_eq!(all.len(), 2 * errors.len(), "each with its request");
}

#[test]
#[ignore = "needs tshark"]
fn tshark_finds_comments_and_valid_checksums() {
    let folder = tempfile::tempdir().unwrap();
    let path = cut(&["--messages", "--errors", &sample("java_errors.pcap")], folder.path());
    let all = messages(&[path.to_str().unwrap()]);
    let text = Command::new("tshark")
        .args(["-o", "tcp.check_checksum:TRUE", "-T", "fields"])
        .args(["-e", "frame.comment", "-e", "tcp.checksum.status", "-e", "tcp.analysis.flags"])
        .args(["-e", "tcp.options", "-r"])
        .arg(&path)
        .run()
        .ok();
    assert_eq!(text.lines().filter(|line| line.starts_with("kdissect: #")).count(), all.len(), "{text}");
    // The marks of omissions have no data, so Wireshark takes them for duplicate ACKs.
    let is_mark = |line: &str| line.starts_with("\t1\t") && line.contains("\tfe186b643a4f");
    assert!(text.lines().all(|line| line.ends_with("\t1\t\t") || is_mark(line)), "{text}");
}

#[test]
fn nothing_is_written_if_nothing_matches() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("none.pcapng");
    let capture = sample("java_errors.pcap");
    let ran = kdissect(["cut", "--topic", "nothing", &capture, "-o"]).arg(&path).run();
    assert_eq!((ran.status, ran.errors.lines().count()), (2, 1));
    assert!(ran.errors.starts_with("kdissect: note: no message matches: --"), "{}", ran.errors);
    assert!(!path.exists());
}

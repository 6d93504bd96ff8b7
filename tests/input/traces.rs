//! Logs of strace, and of brokers.

use std::process::Command;

use crate::common::program::{Run, kdissect};

/// Two sockets with the same correlation id, a file, a short write, a peek and an interrupted call.
const LOG: &str = r#"openat(AT_FDCWD, "frame.bin", O_RDONLY) = 3
read(3, "\0\0\0\n\0\22\0\0\0\0\0\1\377\377", 99) = 14
close(3)                                = 0
[pid  4117] connect(3, {sa_family=AF_INET, sin_port=htons(9092), sin_addr=inet_addr("192.0.2.1")}, 16) = 0
[pid  4117] write(3, "\0\0\0\n\0\22\0\0\0\0\0\7\377\377", 14) = 12
[pid  4100] write(11, "\1\0\0\0\0\0\0\0", 8) = 8
[pid  4117] write(3, "\xff\xff", 2) = 2
[pid  4117] read(3, 0x7ffc, 4) = -1 EAGAIN (Resource temporarily unavailable)
[pid  4117] recvfrom(3, "\0\0\0\n", 4, MSG_PEEK, NULL, NULL) = 4
[pid  4117] read(3,  <unfinished ...>
[pid  4100] writev(4, [{iov_base="\0\0\0\f", iov_len=4}, {iov_base="\0\20\0\0\0\0\0\7\0\2\"=", iov_len=12}], 2) = 16
[pid  4117] <... read resumed>"\0\0\0\n\0\0\0\7\0\0\0\0\0\0", 99) = 14
[pid  4100] read(4, "\0\0\0\n\0\0\0\7\0\0\0\0\0\0", 99) = 14
+++ exited with 0 +++
"#;

/// The API and the receiver of each message, sorted.
fn messages(log: &str) -> Vec<String> {
    let ran = kdissect(["--format", "json", "-"]).run_with(log.as_bytes());
    assert_eq!(ran.status, 0, "{}", ran.errors);
    let line =
        |line: &serde_json::Value| format!("{} {}", line["message"]["apiName"], line["to"]).replace('"', "");
    let mut lines: Vec<_> = ran.json_lines().iter().map(line).collect();
    lines.sort();
    lines
}

#[test]
fn each_socket_is_a_connection() {
    assert_eq!(
        messages(LOG),
        [
            "ApiVersions 0.0.0.0:2",
            "ApiVersions 192.0.2.1:9092",
            "ListGroups 0.0.0.0:0",
            "ListGroups 0.0.0.0:4"
        ]
    );
}

/// The strings are short, but the dumps have all bytes. Those of the first buffer also look like hex as characters.
const DUMPED: &str = r#"7 write(1, "ab", 2) = 2
 | 00000  61 62                                             ab               |
7 connect(3, {sa_family=AF_INET, sin_port=htons(9092), sin_addr=inet_addr("192.0.2.1")}, 16) = 0
7 writev(3, [{iov_base="\0\0"..., iov_len=4}, {iov_base="\0\22"..., iov_len=18}], 2) = 22
 * 4 bytes in buffer 0
 | 00000  00 00 00 12                                       ....             |
 * 18 bytes in buffer 1
 | 00000  00 12 00 00 00 00 00 07  00 08 66 28 78 29 3d 31  ..........f(x)=1 |
 | 00010  61 62                                             ab               |
7 read(3,  <unfinished ...>
8 write(4, "\1\0"..., 8) = 8
 | 00000  01 00 00 00 00 00 00 00                           ........         |
7 <... read resumed>"\0\0"..., 99) = 14
 | 00000  00 00 00 0a 00 00 00 07  00 00 00 00 00 00        ..............   |
"#;

#[test]
fn dumps_have_the_bytes_that_strings_omit() {
    let collapsed = Vec::from_iter(DUMPED.split(' ').filter(|word| !word.is_empty())).join(" ");
    for log in [DUMPED, &collapsed] {
        assert_eq!(messages(log), ["ApiVersions 0.0.0.0:2", "ApiVersions 192.0.2.1:9092"]);
    }
    let beside = format!("{DUMPED}\n00000000: 0000 000a 0012 0000 0000 0007 ffff       ..............\n");
    assert!(kdissect(["list", "-"]).run_with(beside.as_bytes()).errors.contains("beside a log"));
    // A row is missing, or the call of a dump.
    for missing in ["f(x)=1", "writev"] {
        let log = String::from_iter(DUMPED.split_inclusive('\n').filter(|line| !line.contains(missing)));
        let ran = kdissect(["list", "-"]).run_with(log.as_bytes());
        assert!(ran.status == 1 && ran.errors.contains("starting here"), "{missing}: {ran:?}");
    }
}

#[test]
fn missing_bytes_are_named() {
    let errors = |log: &str| kdissect(["-"]).run_with(log.as_bytes()).errors;
    assert!(errors(&LOG.replace(r#"\0\0\0\0", 99"#, r#""..., 99"#)).contains("use a larger -s"));
    assert!(errors(LOG.split("[pid").next().unwrap()).contains("no TCP socket data"));
    assert!(
        errors(r#"[2026-12-01 10:00:03,500] DEBUG Completed request:{"request":{}}"#).contains("request log")
    );
}

/// The standard output and error of `list` for calls on a socket, which are a second apart.
fn listed(calls: &[&str]) -> String {
    const CONNECT: &str =
        r#"connect(3, {sa_family=AF_INET, sin_port=htons(9092), sin_addr=inet_addr("192.0.2.1")}, 16)"#;
    const REQUEST: &str = r#"write(3, "\0\0\0\n\0\22\0\0\0\0\0\7\377\377", 14) = 14"#;
    let line = |(second, call): (usize, &&str)| {
        format!("170000000{second}.000000 {}\n", call.replace("CONNECT", CONNECT).replace("REQUEST", REQUEST))
    };
    let log: String = calls.iter().enumerate().map(line).collect();
    ["list", "check"]
        .map(|command| kdissect([command, "-"]).run_with(log.as_bytes()))
        .iter()
        .map(|ran| format!("{}{}", ran.text(), ran.errors))
        .collect()
}

#[test]
fn the_end_of_a_connection_is_attributed_to_the_side_that_caused_it() {
    for (call, end) in [
        (r#"read(3, "", 4) = 0"#, "the broker side closed the connection (FIN)"),
        (r#"recvfrom(3, "", 1, MSG_PEEK, NULL, NULL) = 0"#, "the broker side closed the connection (FIN)"),
        ("read(3, 0x7ffc, 4) = -1 ECONNRESET (Connection reset by peer)", "(RST)"),
        (r#"write(3, "a", 1) = -1 EPIPE (Broken pipe)"#, "(RST)"),
        (r#"read(3, "", 0) = 0"#, "the client closed"),
        ("read(3, 0x7ffc, 4) = -1 EAGAIN (Resource temporarily unavailable)", "the client closed"),
        ("shutdown(3, SHUT_RDWR) = 0", "the client closed"),
    ] {
        let text = listed(&["CONNECT = 0", "REQUEST", call, "close(3) = 0"]);
        assert!(
            text.contains(end) && text.contains("the client closed") == end.contains("client"),
            "{call}: {text}"
        );
    }
}

#[test]
fn failures_to_connect_are_seen() {
    let begun = "CONNECT = -1 EINPROGRESS (Operation now in progress)";
    for (calls, has_failed) in [
        (&["CONNECT = -1 ECONNREFUSED (Connection refused)"][..], true),
        (&[begun, "CONNECT = -1 ECONNREFUSED (Connection refused)"], true),
        (&[begun, "getsockopt(3, SOL_SOCKET, SO_ERROR, [ECONNREFUSED], [4]) = 0"], true),
        (&[begun, "getsockopt(3, SOL_SOCKET, SO_ERROR, [111], [4]) = 0"], true),
        (&[begun, "getsockopt(3, SOL_SOCKET, SO_ERROR, [0], [4]) = 0"], false),
        (&[begun, "CONNECT = 0"], false),
    ] {
        let text = listed(&[calls, &["close(3) = 0"]].concat());
        assert_eq!(text.contains("192.0.2.1:9092"), has_failed, "{calls:?}: {text}");
    }
}

#[test]
fn the_files_of_threads_are_read_together() {
    let folder = tempfile::tempdir().unwrap();
    let busy = LOG.split_once("[pid").map(|(_, rest)| format!("[pid{rest}")).unwrap();
    std::fs::write(folder.path().join("trace.7"), "set_robust_list(0x7f00, 24) = 0\n").unwrap();
    std::fs::write(folder.path().join("trace.8"), busy).unwrap();
    let list = |files: &[&str]| kdissect(["list"]).args(files).current_dir(folder.path()).run();
    assert_eq!(list(&["trace.7", "trace.8"]).ok().matches("ApiVersions").count(), 2);

    // This thread wakes another one through a pipe.
    std::fs::write(
        folder.path().join("trace.9"),
        "set_robust_list(0x7f00, 24) = 0\nwrite(6, \"\\1\", 1) = 1\n",
    )
    .unwrap();
    let checked = kdissect(["check", "trace.8", "trace.9"]).current_dir(folder.path()).run();
    assert!(checked.errors.contains("trace.9: note: this thread has no TCP socket data"), "{checked:?}");
    assert!(
        checked.text().contains("no findings in 4 messages") && !checked.text().contains("malformed"),
        "{checked:?}"
    );
}

#[test]
#[ignore = "needs strace and Python"]
fn real_logs_are_read_with_any_options() {
    const PROGRAM: &str = "
import socket, threading
server = socket.create_server(('127.0.0.1', 0))
def serve():
    peer, _ = server.accept()
    peer.recvmsg(99)
    peer.send(bytes.fromhex('0000000a 00000007 0000 00000000'))
threading.Thread(target=serve).start()
client = socket.create_connection(server.getsockname())
client.sendmsg([bytes.fromhex('0000000a'), bytes.fromhex('0012 0000 00000007 ffff')])
client.recv(99)";
    // Without addresses, the two ends are two connections.
    for (options, count) in [
        ("-f -xx", 4),
        ("-f -s 2 -e read=all -e write=all", 4),
        ("-f -yy -s 0 -e read=all -e write=all", 2),
        ("-f -tt -T -y", 4),
        ("-f -ttt -yy -xx", 2),
        ("-f -Y -i -n -r -yy", 2),
    ] {
        let log = tempfile::NamedTempFile::new().unwrap();
        Command::new("strace")
            .args(options.split(' '))
            .arg("-o")
            .arg(log.path())
            .args(["python3", "-c", PROGRAM])
            .run()
            .ok();
        let found = messages(&std::fs::read_to_string(log).unwrap());
        assert!(
            found.len() == count && found[count - 1].starts_with("ApiVersions 127.0.0.1:"),
            "{options}: {found:?}"
        );
    }
}

//! In live captures, messages are shown as soon as they are complete.

use std::io::{BufRead, BufReader, Write};
use std::process::Stdio;
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use serde_json::json;

use crate::common::capture_files::{Captured, Order, Pcap, pcap};
use crate::common::conversation::Conversation;
use crate::common::packets::{Layer, TcpSegment, link_type, wrap};
use crate::common::program::kdissect;

/// The maximum time until a message is shown, with a large reserve for slow machines.
const LONG: Duration = Duration::from_secs(60);

/// An ApiVersions request v0 with an empty client id.
fn request(id: u8) -> Vec<u8> {
    [&[0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, id, 0, 0][..]].concat()
}

/// A capture with a connection that has too little data to be recognized, followed by one with a request in
/// each packet.
fn capture(requests: u8) -> Vec<u8> {
    let unknown = TcpSegment { source: ([10, 0, 0, 7], 700).into(), ..TcpSegment::v4(b"\0\0") };
    let unknown = TcpSegment { destination: ([10, 0, 0, 8], 800).into(), ..unknown };
    let acknowledgment = Some(unknown.sequence + 2);
    let (source, destination) = (unknown.destination, unknown.source);
    let mut segments =
        vec![unknown, TcpSegment { source, destination, acknowledgment, ..TcpSegment::v4(b"") }];
    let mut next = TcpSegment { syn: true, acknowledgment: None, ..TcpSegment::v4(b"") };
    segments.push(next.clone());
    next = TcpSegment { syn: false, sequence: next.sequence + 1, acknowledgment: Some(1), ..next };
    for id in 0..requests {
        next.payload = request(id);
        segments.push(next.clone());
        next.sequence += next.payload.len() as u32;
    }
    let packet =
        |segment| Captured::whole(1_700_000_000_000_000_000, wrap(segment, &[Layer::Raw, Layer::Ip]));
    let packets: Vec<Captured> = segments.iter().map(packet).collect();
    pcap(&packets, Order::Little, Pcap::Nanoseconds, link_type(Layer::Raw))
}

#[test]
fn messages_are_not_delayed_by_idle_connections() {
    let mut run = kdissect(["list", "-"]).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let (sender, lines) = mpsc::channel();
    let output = BufReader::new(run.stdout.take().unwrap());
    thread::spawn(move || output.lines().try_for_each(|line| sender.send(line.unwrap())));
    let mut input = run.stdin.take().unwrap();
    let next = || lines.recv_timeout(LONG).expect("no line is shown while the pipe is open");
    let (first, all) = (capture(2), capture(3));
    input.write_all(&first).unwrap();
    // The heading is written with the first message.
    let shown = [next(), next(), next()];
    assert!(shown[1..].iter().all(|line| line.contains("ApiVersions")), "{shown:?}");
    input.write_all(&all[first.len()..]).unwrap();
    assert!(next().contains("ApiVersions"));
    drop(input);
    assert!(run.wait().unwrap().success());
}

#[test]
fn a_timeline_is_shown_while_its_pipe_is_open() {
    for keeps_coming in [false, true] {
        let mut talk = Conversation::default();
        talk.exchange(
            (40_000, "kiln"),
            ("LeaveGroup", 1),
            json!({"groupId": "billing", "memberId": "m"}),
            json!({}),
        );
        let first = talk.file();
        talk.send(40_000, b"");
        let idle_packet = talk.file().split_off(first.len());

        let mut follow = kdissect(["follow", "--group", "billing", "-"]);
        let mut run = follow.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let (sender, lines) = mpsc::channel();
        let output = BufReader::new(run.stdout.take().unwrap());
        thread::spawn(move || output.lines().try_for_each(|line| sender.send(line.unwrap())));
        let mut input = run.stdin.take().unwrap();
        input.write_all(&first).unwrap();
        let step = Duration::from_millis(10);
        let shown = (0..LONG.as_millis() / step.as_millis()).find_map(|_| {
            if keeps_coming {
                input.write_all(&idle_packet).unwrap();
            }
            lines.recv_timeout(step).ok()
        });
        assert!(shown.as_ref().is_some_and(|line| line.contains("left the group")), "{shown:?}");
        drop(input);
        assert!(run.wait().unwrap().success());
        assert!(!lines.iter().any(|line| line.contains("left the group")));
    }
}

#[cfg(unix)]
mod signals {
    use std::fs;
    use std::io::Read;
    use std::os::unix::process::ExitStatusExt;
    use std::process::{Child, ChildStdin};

    use super::*;
    use crate::common::program::{Ran, Run};

    /// A capture followed by more packets without TCP than a pipe holds. Once they have been written, the program
    /// has begun to read messages. It ends within a packet.
    fn padded() -> (Vec<u8>, usize) {
        let mut udp = wrap(&TcpSegment::v4(&[0; 60_000]), &[Layer::Raw, Layer::Ip]);
        udp[9] = 17;
        let padding: Vec<_> =
            (0..40).map(|_| Captured::whole(1_700_000_000_000_000_000, udp.clone())).collect();
        let padding = pcap(&padding, Order::Little, Pcap::Nanoseconds, link_type(Layer::Raw));
        let bytes = [&capture(200), &padding[24..], &padding[24..99]].concat();
        let whole = bytes.len() - 75;
        (bytes, whole)
    }

    fn start(arguments: &[&str], bytes: &[u8]) -> (Child, ChildStdin) {
        let mut command = kdissect(arguments);
        let mut run =
            command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let mut input = run.stdin.take().unwrap();
        input.write_all(bytes).unwrap();
        (run, input)
    }

    fn send(run: &Child, signal: i32) {
        // SAFETY: no memory is involved, and the id is that of a child that has not been waited for.
        assert_eq!(unsafe { libc::kill(run.id() as i32, signal) }, 0);
    }

    #[test]
    fn the_first_one_finishes_a_run_that_reads_a_pipe() {
        let (bytes, whole) = padded();
        let commands: [&[&str]; 4] = [
            &["stats", "-"],
            &["check", "-"],
            &["follow", "--connection", "2", "-"],
            &["export", "--format", "csv", "-"],
        ];
        for (arguments, signal) in commands.into_iter().zip([libc::SIGINT, libc::SIGTERM].repeat(2)) {
            let expected = kdissect(arguments).run_with(&bytes[..whole]);
            assert!(!expected.errors.contains("interrupted"));
            let (run, _open) = start(arguments, &bytes);
            send(&run, signal);
            let ran = Ran::from(run.wait_with_output().unwrap());
            assert!(ran.errors.contains("interrupted after 200 messages"), "{}", ran.errors);
            assert_eq!(ran.ok(), expected.ok(), "{arguments:?}");
        }
    }

    #[test]
    fn the_second_one_ends_the_program() {
        // Nobody reads this output, so that the run cannot finish.
        let folder = tempfile::tempdir().unwrap();
        let pipe = folder.path().join("pipe");
        assert!(std::process::Command::new("mkfifo").arg(&pipe).status().unwrap().success());
        let (mut run, _open) = start(&["stats", "-o", pipe.to_str().unwrap(), "-"], &padded().0);
        send(&run, libc::SIGTERM);
        let mut errors = BufReader::new(run.stderr.take().unwrap());
        assert!(errors.by_ref().lines().any(|line| line.unwrap().contains("interrupted")));
        send(&run, libc::SIGTERM);
        assert_eq!(run.wait().unwrap().signal(), Some(libc::SIGTERM));
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
    }
}

//! Captures of the same traffic from several hosts: made from one recording, and recorded at both ends of a link.

use std::cell::Cell;
use std::fs;
use std::path::{Path, PathBuf};

use kdissect::capture::{Layers, PacketReader};
use serde_json::Value;

use crate::common;
use crate::common::capture_files::{Captured, Order, Pcap, pcap};
use crate::common::packets::{Layer, TcpSegment, link_type, wrap};
use crate::common::program::{Ran, Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};

const MILLISECOND: i64 = 1_000_000;
const SECOND: i64 = 1000 * MILLISECOND;

/// A capture that can be changed.
#[derive(Clone)]
struct Recording {
    link_type: u16,
    packets: Vec<Captured>,
}

/// What the network does to segments.
#[derive(Clone, Copy, Default, Debug)]
struct Middlebox {
    translates: bool,
    randomizes: bool,
    lacks_timestamps: bool,
}

impl Recording {
    fn read(path: &Path) -> Recording {
        let mut reader = PacketReader::new(fs::File::open(path).unwrap());
        let mut recording = Recording { link_type: 0, packets: Vec::new() };
        while let Some(packet) = reader.next_packet() {
            let packet = packet.unwrap();
            recording.link_type = packet.link_type;
            let (time, data) = (packet.time.unwrap().0, packet.data.to_vec());
            recording.packets.push(Captured { time, data, original_length: packet.original_length });
        }
        recording
    }

    /// By a clock that is ahead by an offset, and gains some parts per million.
    fn with_clock(mut self, offset: i64, drift: i64) -> Recording {
        let start = self.packets[0].time;
        for packet in &mut self.packets {
            packet.time += offset + (packet.time - start) * drift / 1_000_000;
        }
        self
    }

    /// The packets from one percentage of them to another.
    fn part(&self, from: usize, to: usize) -> Recording {
        let count = self.packets.len();
        Recording { packets: self.packets[count * from / 100..count * to / 100].to_vec(), ..*self }
    }

    /// As a capture tool that misses some packets has it.
    fn without_every(mut self, step: usize) -> Recording {
        let mut number = 0;
        self.packets.retain(|_| {
            number += 1;
            number % step != 0
        });
        self
    }

    /// With each segment replaced. The packets must be IPv4 without a link layer.
    fn with_segments(&self, change: impl Fn(TcpSegment) -> Vec<TcpSegment>) -> Recording {
        let file = self.file();
        let (mut reader, mut layers) = (PacketReader::new(&file[..]), Layers::new());
        let mut packets = Vec::new();
        while let Some(packet) = reader.next_packet() {
            let packet = packet.unwrap();
            let Ok(Some(segment)) = layers.segment(&packet) else { continue };
            let options = packet.data[40..packet.data.len() - segment.payload.len()].to_vec();
            for changed in change(TcpSegment { options, ..TcpSegment::read(&segment) }) {
                let data = wrap(&changed, &[Layer::Ethernet, Layer::Ip]);
                packets.push(Captured::whole(packet.time.unwrap().0, data));
            }
        }
        Recording { link_type: link_type(Layer::Ethernet), packets }
    }

    /// As it looks behind a device.
    fn behind(&self, device: Middlebox) -> Recording {
        self.with_segments(|mut segment| {
            let is_response = segment.source.port() == 9092;
            let client = if is_response { &mut segment.destination } else { &mut segment.source };
            let mut random = fastrand::Rng::with_seed(client.port().into());
            if device.translates {
                *client = ([192, 168, 0, 1], client.port() - 30_000).into();
            }
            if device.randomizes {
                let shifts = [random.u32(..), random.u32(..)];
                segment.sequence = segment.sequence.wrapping_add(shifts[usize::from(is_response)]);
                segment.acknowledgment = segment
                    .acknowledgment
                    .map(|number| number.wrapping_add(shifts[usize::from(!is_response)]));
            }
            if device.lacks_timestamps {
                segment.options.clear();
            }
            vec![segment]
        })
    }

    /// In some files, with the names that `tcpdump -C` gives them.
    fn rotated(&self, name: &str, files: usize) -> Vec<(String, Recording)> {
        let parts = self.packets.chunks(self.packets.len().div_ceil(files)).enumerate();
        parts
            .map(|(index, part)| {
                (format!("{name}.pcap{index}"), Recording { packets: part.to_vec(), ..*self })
            })
            .collect()
    }

    fn file(&self) -> Vec<u8> {
        pcap(&self.packets, Order::Little, Pcap::Nanoseconds, self.link_type)
    }
}

/// Runs a command on recordings, which get these names in a folder of the test.
fn run(test: &str, arguments: &[&str], files: &[(&str, &Recording)]) -> Ran {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("both_ends").join(test);
    fs::create_dir_all(&folder).unwrap();
    for (name, recording) in files {
        fs::write(folder.join(name), recording.file()).unwrap();
    }
    kdissect(arguments).args(files.iter().map(|(name, _)| name)).current_dir(folder).run()
}

fn check(test: &str, files: &[(&str, &Recording)]) -> Ran {
    run(test, &["check", "--format", "json"], files)
}

/// The report without its commands, which name the files.
fn report(ran: &Ran) -> Value {
    let mut report = ran.json();
    report.as_object_mut().unwrap().remove("capturePoints");
    for finding in report["findings"].as_array_mut().unwrap() {
        finding["command"].take();
    }
    report
}

fn ids(ran: &Ran) -> Vec<Value> {
    ran.json()["findings"].as_array().unwrap().iter().map(|finding| finding["id"].clone()).collect()
}

fn kafka() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/kafka")
}

/// The captures of the client and of the broker, and what the link did.
fn trial(name: &str) -> (Recording, Recording, Value) {
    let folder = kafka().join("both_ends").join(name);
    let truth = serde_json::from_slice(&fs::read(folder.join("truth.json")).unwrap()).unwrap();
    (
        Recording::read(&folder.join("client.pcap.zst")),
        Recording::read(&folder.join("broker.pcap.zst")),
        truth,
    )
}

/// The text after the first occurrence of some words.
#[track_caller]
fn after<'t>(text: &'t str, words: &str) -> &'t str {
    text.split_once(words).unwrap_or_else(|| panic!("no {words:?} in {text}")).1
}

/// The duration at the start of a text.
fn microseconds(text: &str) -> f64 {
    let (number, unit) = text.split_once(' ').unwrap();
    let factor = match &unit[..1] {
        "u" => 1.0,
        "m" => 1e3,
        _ => 1e6,
    };
    number.parse::<f64>().unwrap() * factor
}

/// Checks the losses and the delays in the notes against what the link did. Its threads add up to a millisecond that it
/// does not measure.
#[track_caller]
fn assert_link(notes: &str, truth: &Value) {
    for (receiver, direction) in [("to 10.77.0.2: ", "toBroker"), ("to 10.77.0.1: ", "toClient")] {
        let said = after(notes, receiver);
        assert!(said.starts_with(&format!("{} of ", truth[direction]["lost"])), "{notes}");
        let error =
            microseconds(after(said, "delay ")) - truth[direction]["meanMicroseconds"].as_f64().unwrap();
        assert!(error.abs() < 1000.0, "{notes}");
    }
}

fn a_shifted_copy_changes_no_finding(sweep: &Sweep) {
    let mut files = common::files_below(&kafka().join("incidents/captures"));
    files.extend(common::files(&common::samples().join("captures"), "pcap"));
    let mut random = sweep.generator();
    let test = sweep.own_name("shifted");
    let mut changed = Vec::new();
    for file in sweep.of(files) {
        let original = Recording::read(&file);
        // Small offsets are as likely as large ones.
        let offset = random.i64(-120 * SECOND..=120 * SECOND) >> random.u32(..16);
        let copy = original.clone().with_clock(offset, 0);
        let alone = check(&test, &[("one", &original)]);
        let both = check(&test, &[("one", &original), ("copy", &copy)]);
        if report(&both) != report(&alone) || both.errors.contains("between one") {
            changed.push(format!("{} with {offset} ns: {}", file.display(), both.errors));
        }
    }
    assert!(changed.is_empty(), "{changed:#?}");
}
sweep_tests!(
    #[ignore = "takes seconds"]
    a_shifted_copy_changes_no_finding,
    one_in = 64,
    thinned_by = 4
);

/// One of the two hosts has recorded everything, so the other can only confirm it.
fn two_captures_are_never_worse_than_one(sweep: &Sweep) {
    let (client, broker, _) = trial("late_responses");
    let test = sweep.own_name("never_worse");
    let outcome = |files: &[(&str, &Recording)]| {
        let ran = check(&test, files);
        let tables = run(&test, &["stats", "--by", "connection,client"], files);
        let rows = tables
            .text()
            .lines()
            .filter(|line| line.contains("10.77.0.1") || line.contains("192.168."))
            .count();
        (ids(&ran), ran.json()["messages"].clone(), rows)
    };
    let alone = outcome(&[("client", &client)]);
    let mut random = sweep.generator();
    let mut worse = Vec::new();
    for _ in sweep.of(0..48) {
        let mut device =
            Middlebox { translates: random.bool(), randomizes: random.bool(), lacks_timestamps: false };
        device.lacks_timestamps = !device.randomizes && random.bool();
        let offset = random.i64(-120 * SECOND..=120 * SECOND) >> random.u32(..8);
        let mut ends = [
            client.behind(Middlebox { lacks_timestamps: device.lacks_timestamps, ..Middlebox::default() }),
            broker.behind(device).with_clock(offset, 0),
        ];
        let shorter = random.usize(..2);
        let part = random.usize(..40)..random.usize(60..=100);
        ends[shorter] = ends[shorter].part(part.start, part.end);
        let counts = [(); 2].map(|()| if random.bool() { 1 } else { random.usize(2..30) });
        let mut files = [ends[0].rotated("client", counts[0]), ends[1].rotated("broker", counts[1])].concat();
        random.shuffle(&mut files);
        let both = outcome(&Vec::from_iter(files.iter().map(|(name, part)| (name.as_str(), part))));
        // Times can follow either clock. If the broker's is far behind, its own capture has records from the future too.
        let is_as_at_broker = || both.0 == outcome(&[("broker", &ends[1])]).0;
        if (&both.1, both.2) != (&alone.1, alone.2) || both.0 != alone.0 && !is_as_at_broker() {
            worse.push(format!(
                "{device:?}, {offset} ns, {part:?} % of {shorter}, {counts:?} files: {both:?}"
            ));
        }
    }
    assert!(worse.is_empty(), "{alone:?} became {worse:#?}");
}
sweep_tests!(
    #[ignore = "takes seconds"]
    two_captures_are_never_worse_than_one,
    one_in = 64,
    thinned_by = 4
);

#[test]
#[ignore = "slow"]
fn views_that_cannot_be_matched_stay_apart_with_a_note() {
    let (client, broker, _) = trial("late_responses");
    let plain = Middlebox { lacks_timestamps: true, ..Middlebox::default() };
    let firewall = Middlebox { randomizes: true, ..plain };
    let alone = report(&check("apart", &[("client", &client)]));
    let with = |client: &Recording, device| {
        check("apart", &[("client", client), ("broker", &broker.behind(device).with_clock(-5 * SECOND, 0))])
    };
    let matched = with(&client.behind(plain), firewall);
    assert!(matched.errors.contains("shares TCP segments") && !matched.errors.contains("no segments match"));
    assert_eq!(report(&matched), alone);
    // Only one side has timestamps, so no fingerprint is the same.
    let conflicting = with(&client, firewall);
    assert!(conflicting.errors.contains("only from the longer capture"), "{}", conflicting.errors);
    assert_eq!(report(&conflicting), alone);
    assert!(with(&client, Middlebox { translates: true, ..firewall }).errors.contains("no segments match"));
}

#[test]
#[ignore = "slow"]
fn a_reset_that_the_broker_did_not_send_came_from_the_network() {
    let (client, broker, _) = trial("late_responses");
    // The connection ends with the 20th Produce request, which is answered by a reset or by nothing.
    let ended = |recording: &Recording, has_reset: bool| {
        let requests = Cell::new(0);
        let victim = Cell::new(None);
        recording.with_segments(|segment| {
            if victim.get().is_some_and(|end| end == segment.source || end == segment.destination) {
                return Vec::new();
            }
            // Each takes a full segment and one of this size.
            let ends_request =
                segment.destination.port() == 9092 && (1000..1400).contains(&segment.payload.len());
            if !ends_request || requests.replace(requests.get() + 1) != 19 {
                return vec![segment];
            }
            victim.set(Some(segment.source));
            let reset = TcpSegment {
                source: segment.destination,
                destination: segment.source,
                sequence: segment.acknowledgment.unwrap(),
                acknowledgment: None,
                rst: true,
                ..TcpSegment::v4(&[])
            };
            if has_reset { vec![segment, reset] } else { vec![segment] }
        })
    };
    let client = ended(&client, true);
    let blames_network = |broker: Recording| {
        check("reset", &[("client", &client), ("broker", &broker)]).text().contains("but not its reset")
    };
    assert!(blames_network(ended(&broker, false)));
    assert!(!blames_network(ended(&broker, true)));
    assert!(!blames_network(ended(&broker, false).without_every(3)));
    assert!(!blames_network(ended(&broker, false).part(0, 5)));
}

#[test]
#[ignore = "slow"]
fn the_offset_the_losses_and_the_delays_of_a_real_link_are_found() {
    for (name, sender) in [("lost_requests", "client"), ("lost_responses", "broker"), ("late_responses", "")]
    {
        let (client, broker, truth) = trial(name);
        let both = check("real", &[("client", &client), ("broker", &broker)]);
        assert_link(&both.errors, &truth);
        let offset = truth["clockOffsetMicroseconds"].as_f64().unwrap();
        assert_eq!(microseconds(after(&both.errors, "its clock is ")), offset.abs());
        assert_eq!(both.errors.contains(" behind"), offset < 0.0);

        let findings = report(&both)["findings"].as_array().unwrap().clone();
        let losses = findings.iter().filter(|finding| finding["id"] == "packet-loss");
        let senders: String = losses.map(|finding| finding["facts"]["sender"].as_str().unwrap()).collect();
        assert_eq!(senders, sender);
    }
}

#[test]
#[ignore = "slow"]
fn latencies_are_the_clients_in_either_order_of_the_files() {
    let (client, broker, _) = trial("late_responses");
    let latency = |files: &[(&str, &Recording)]| {
        let listed = run("order", &["list", "--slower-than", "100ms"], files);
        listed.text().lines().filter(|line| !line.contains("note: ")).count()
    };
    let alone = latency(&[("client", &client)]);
    assert!(latency(&[("broker", &broker)]) < alone);
    assert_eq!(latency(&[("broker", &broker), ("client", &client)]), alone);
}

#[test]
#[ignore = "slow"]
fn drift_offload_nat_and_further_copies_change_nothing() {
    let (client, broker, truth) = trial("lost_responses");
    let alone = check("variants", &[("client", &client)]);
    let drifting = broker.clone().with_clock(0, 400);
    let translated = broker.with_segments(|mut segment| {
        for end in [&mut segment.source, &mut segment.destination] {
            if end.port() != 9092 {
                *end = ([192, 168, 0, 1], end.port() ^ 1).into();
            }
        }
        vec![segment]
    });
    let recut = broker.with_segments(|mut segment| {
        if segment.source.port() == 9092 || segment.payload.len() < 1000 {
            return vec![segment];
        }
        let payload = segment.payload.split_off(500);
        let rest = TcpSegment { sequence: segment.sequence.wrapping_add(500), payload, ..segment.clone() };
        vec![segment, rest]
    });
    let headers =
        Recording { packets: broker.packets.iter().map(|each| each.clone().cut(96)).collect(), ..broker };
    let third = broker.clone().with_clock(90 * SECOND, 0);
    for (others, words) in [
        (&[("broker", &drifting)][..], "gains 5."),
        (&[("broker", &translated)], "(NAT)"),
        (&[("broker", &recut)], ""),
        (&[("broker", &headers)], ""),
        (&[("again", &client), ("broker", &broker), ("third", &third)], "43.00 s ahead"),
    ] {
        let all = check("variants", &[&[("client", &client)], others].concat());
        assert_link(&all.errors, &truth);
        assert!(all.errors.contains(words), "{}", all.errors);
        assert_eq!((ids(&all), &all.json()["messages"]), (ids(&alone), &alone.json()["messages"]), "{words}");
    }
}

#[test]
#[ignore = "slow"]
fn captures_complete_each_other_and_what_they_miss_is_no_loss() {
    let (client, broker, _) = trial("late_responses");
    let alone = report(&check("parts", &[("client", &client)]));
    let (first, middle, last) = (client.part(0, 30), client.part(30, 60), client.part(60, 100));
    let (early, late) = (broker.part(0, 45), broker.part(45, 100));
    let (client_with_gaps, broker_with_gaps) =
        (client.clone().without_every(37), broker.clone().without_every(7));
    let arrangements: [&[(&str, &Recording)]; 6] = [
        &[("c0", &first), ("c1", &middle), ("c2", &last), ("b0", &early), ("b1", &late)],
        &[("client", &middle), ("broker", &broker)],
        // The second file of the broker has nothing in common with the client's.
        &[("client", &first), ("b0", &early), ("b1", &late)],
        &[("c0", &first), ("c2", &last), ("broker", &broker)],
        &[("client", &client), ("broker", &broker_with_gaps)],
        &[("client", &client_with_gaps), ("broker", &broker)],
    ];
    for (index, files) in arrangements.into_iter().enumerate() {
        let all = check("parts", files);
        assert_eq!(report(&all), alone, "{index}: {}", all.errors);
        assert_eq!(all.errors.matches(": 0 of ").count(), 2, "{index}: {}", all.errors);
    }
}

#[test]
#[ignore = "slow"]
fn rotated_files_with_retransmissions_are_not_taken_for_two_hosts() {
    let (client, _, _) = trial("lost_requests");
    let without_timestamps =
        client.with_segments(|segment| vec![TcpSegment { options: Vec::new(), ..segment }]);
    for whole in [client, without_timestamps] {
        let parts = Vec::from_iter((0..50).map(|at| (format!("part{at}"), whole.part(2 * at, 2 * at + 2))));
        let files = Vec::from_iter(parts.iter().map(|(name, part)| (name.as_str(), part)));
        let (rotated, alone) = (check("rotated", &files), check("rotated", &[("whole", &whole)]));
        assert_eq!((report(&rotated), &rotated.errors), (report(&alone), &alone.errors));
    }
}

#[test]
fn the_time_between_unrelated_captures_is_not_a_silence() {
    let (client, _, _) = trial("late_responses");
    let before = client.part(0, 10).behind(Middlebox::default());
    let is_interrupted = |translates: bool| {
        let device = Middlebox { translates, ..Middlebox::default() };
        let after = client.part(10, 20).behind(device).with_clock(60 * SECOND, 0);
        let ran = check("unrelated", &[("before", &before), ("after", &after)]);
        assert!(!translates || !ids(&ran).contains(&"broker-frozen".into()));
        ran.json().to_string().contains("the capture was interrupted")
    };
    // Connections that continue without a gap show that the network was silent.
    assert_eq!([true, false].map(is_interrupted), [true, false]);
}

#[test]
#[ignore = "slow"]
fn loss_is_found_without_timestamps() {
    let (client, broker, truth) = trial("lost_requests");
    let [client, broker] = [client, broker]
        .map(|each| each.with_segments(|segment| vec![TcpSegment { options: Vec::new(), ..segment }]));
    assert_link(&check("unstamped", &[("client", &client), ("broker", &broker)]).errors, &truth);
}

#[test]
#[ignore = "slow"]
fn retransmissions_of_segments_that_both_captures_have_were_lost_elsewhere() {
    let (client, _, _) = trial("lost_requests");
    let mut further = client.with_segments(|segment| vec![segment]);
    for packet in &mut further.packets {
        let is_response = packet.data[34..36] == 9092_u16.to_be_bytes();
        packet.time += if is_response { -MILLISECOND } else { MILLISECOND };
    }
    further.packets.sort_by_key(|packet| packet.time);
    let both = report(&check("elsewhere", &[("client", &client), ("router", &further)]));
    let finding = &both["findings"][0];
    assert_eq!(
        (&finding["id"], &finding["facts"]["lostBetweenCaptures"]),
        (&"packet-loss".into(), &0.into())
    );
    assert!(finding["likelyCause"].as_str().unwrap().contains("not lost between"));
}

#[test]
fn a_capture_that_ends_before_the_losses_does_not_clear_the_network() {
    let (client, broker, _) = trial("lost_requests");
    let ran = check("short", &[("client", &client), ("broker", &broker.part(0, 5))]);
    let finding = &report(&ran)["findings"][0];
    assert!(finding["detail"].as_str().unwrap().contains("Where the two captures overlap"), "{finding}");
    assert!(!finding.to_string().contains("not lost between"), "{finding}");
    assert!(ran.json()["capturePoints"][0].as_str().unwrap().contains("its clock is"));
}

#[test]
#[ignore = "slow"]
fn hosts_whose_names_differ_in_digits_keep_their_files() {
    let (client, broker, _) = trial("lost_responses");
    let parts = [client.part(0, 40), client.part(40, 100), broker.part(70, 100)];
    let named = |test, names: [&str; 3]| report(&check(test, &Vec::from_iter(names.into_iter().zip(&parts))));
    assert_eq!(
        named("digits", ["node1-0", "node1-1", "node2-0"]),
        named("words", ["cli-0", "cli-1", "brk-0"])
    );
}

#[test]
#[ignore = "slow"]
fn loss_that_the_receiver_cannot_see_is_a_finding() {
    let (client, _, _) = trial("late_responses");
    // The broker has sent some short responses 2 ms earlier too, and those never arrived.
    let broker = |lost: usize| {
        let mut broker = client.clone();
        let is_response = |packet: &&Captured| {
            packet.data.get(20..22) == Some(&9092_u16.to_be_bytes()) && (80..200).contains(&packet.data.len())
        };
        for packet in client.packets.iter().filter(is_response).step_by(5).skip(3).take(lost) {
            broker.packets.push(Captured { time: packet.time - 2 * MILLISECOND, ..packet.clone() });
        }
        broker.packets.sort_by_key(|packet| packet.time);
        broker
    };
    let found = |lost| ids(&check("tail", &[("client", &client), ("broker", &broker(lost))]));
    assert_eq!(found(12), ["packet-loss"]);
    assert!(found(9).is_empty());
}

#[test]
fn a_pipe_beside_a_file_is_refused() {
    let folder = kafka().join("both_ends/late_responses");
    let broker = fs::read(folder.join("broker.pcap.zst")).unwrap();
    let ran = kdissect(["check", "client.pcap.zst", "-"]).current_dir(folder).run_with(&broker);
    assert!(
        ran.status == 2 && ran.bytes.is_empty() && ran.errors.contains("a pipe cannot"),
        "{}",
        ran.errors
    );
}

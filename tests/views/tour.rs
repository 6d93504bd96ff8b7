//! The tours: every reference has a value, the values are those of the samples, and each text is as expected.

use super::html::{embedded_bytes, in_browser};
use super::pages::check_well_formed;
use crate::common::{self, program};

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Output;

use common::{folded, samples};
use kdissect::capture::PacketReader;
use kdissect::learn::render::site::Site;
use kdissect::learn::render::tour::{TourView, html, text};
use kdissect::learn::tour::{BuiltinTour, Part, Span, TOURS, Tour};
use kdissect::render::Theme;

/// The samples from which `tests/tools/cut_tour_captures.rs` makes the captures.
const CAPTURES: [&str; 6] = [
    "kafka_python_codecs",
    "java_classic_group",
    "java_consumer_group",
    "java_transactions",
    "java_sasl_scram",
    "java_share_group",
];
/// The capture that `tests/kafka/tour/record.py` records for its tour. It is not among the samples.
const OWN_CAPTURE: &str = "librdkafka_one_record";

fn kdissect(arguments: &[&str]) -> Output {
    program::kdissect(arguments).output().unwrap()
}

fn printed(arguments: &[&str]) -> String {
    let output = kdissect(arguments);
    assert!(output.status.success(), "{arguments:?}: {output:?}");
    assert_eq!(String::from_utf8_lossy(&output.stderr), "");
    String::from_utf8(output.stdout).unwrap()
}

/// All tours. A reference without a value and a check that fails are errors.
fn tours() -> Vec<Tour> {
    let tour = |entry: &BuiltinTour| {
        entry.tour(common::catalogue()).unwrap_or_else(|error| panic!("{}: {error}", entry.name))
    };
    TOURS.iter().map(tour).collect()
}

fn tour(name: &str) -> Tour {
    BuiltinTour::find(name).unwrap().tour(common::catalogue()).unwrap()
}

fn view(tour: &Tour) -> TourView<'_> {
    TourView { tour, catalogue: common::catalogue(), show_secrets: false }
}

fn plain_text(tour: &Tour, width: usize) -> String {
    let mut out = Vec::new();
    text::write_tour(&mut out, view(tour), width, &Theme::plain()).unwrap();
    String::from_utf8(out).unwrap()
}

fn html_text(tour: &Tour) -> String {
    let mut out = Vec::new();
    html::write_html(&mut out, view(tour)).unwrap();
    String::from_utf8(out).unwrap()
}

#[test]
fn texts_are_as_expected() {
    let accept = std::env::var_os("TRYCMD").is_some_and(|value| value == "overwrite");
    let mut different = Vec::new();
    for tour in TOURS {
        let name = format!("tests/golden/tour_{}.txt", tour.name.replace('-', "_"));
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(&name);
        let found = printed(&["tour", tour.name]);
        if accept {
            fs::write(&path, found).unwrap();
            continue;
        }
        let expected = fs::read_to_string(&path).unwrap_or_default();
        let mut lines = expected.lines().zip(found.lines());
        if expected != found {
            different.push(format!("{name}: {:?}", lines.find(|(expected, found)| expected != found)));
        }
    }
    assert!(different.is_empty(), "{}", different.join("\n"));
}

/// A big-endian number.
fn number(bytes: &[u8]) -> i64 {
    bytes.iter().fold(if bytes[0] < 0x80 { 0 } else { -1 }, |number, byte| number << 8 | i64::from(*byte))
}

/// The number of elements of a short array in a flexible version: a byte with the number plus 1.
fn elements(bytes: &[u8]) -> i64 {
    i64::from(bytes[0]) - 1
}

/// What the text says about a field: the number of the message in the sample, the path, how to read its
/// bytes, and the text with a gap for the number.
type Fact = (usize, &'static str, fn(&[u8]) -> i64, &'static str);

#[test]
fn numbers_are_those_in_the_bytes_of_the_samples() {
    let facts: [(&str, &str, &[Fact]); 9] = [
        (
            "encoding",
            "kafka_python_codecs",
            &[
                (11, "size", number, "182 = {}."),
                (11, "Acks", number, "ff ff is {}."),
                (11, "TimeoutMs", number, "at most {} ms"),
            ],
        ),
        (
            "first-messages",
            "kafka_python_codecs",
            &[
                (1, "size", number, "The size {} counts the bytes"),
                (2, "correlation_id", number, "correlation id of the request, {}."),
                (2, "ApiKeys", elements, "This broker knows {} APIs."),
                (4, "Brokers[0].Port", number, "port {}."),
                (10, "Topics[0].Partitions", elements, "The topic has {} partitions"),
                (12, "Responses[0].PartitionResponses[0].BaseOffset", number, "got the offset {},"),
                (70, "Responses[0].Partitions[0].HighWatermark", number, "ask for offset {} next"),
            ],
        ),
        (
            "classic-group",
            "java_classic_group",
            &[
                (6, "Coordinators[0].NodeId", number, "is broker {}."),
                (11, "SessionTimeoutMs", number, "nothing from the member for {} ms"),
                (12, "GenerationId", number, "This is generation {}."),
                (
                    16,
                    "Groups[0].Topics[0].Partitions[0].CommittedOffset",
                    number,
                    "{} means that nothing was",
                ),
            ],
        ),
        (
            "rebalance",
            "java_classic_group",
            &[
                (42, "GenerationId", number, "the group is in generation {}."),
                (56, "GenerationId", number, "begins generation {}."),
            ],
        ),
        (
            "consumer-group",
            "java_consumer_group",
            &[
                (10, "HeartbeatIntervalMs", number, "from the member every {} ms."),
                (10, "MemberEpoch", number, "Its epoch is now {}."),
                (35, "MemberEpoch", number, "and with it epoch {}."),
                (83, "MemberEpoch", number, "The epoch {} means that the member is leaving."),
            ],
        ),
        (
            "transaction",
            "java_transactions",
            &[
                (12, "ProducerId", number, "the producer id {} and"),
                (19, "Topics[0].Partitions[0].CommittedOffset", number, "`countries` up to offset {}."),
                (
                    40,
                    "Responses[0].PartitionResponses[0].BaseOffset",
                    number,
                    "one more record, at offset {},",
                ),
                (
                    54,
                    "Responses[0].Partitions[0].AbortedTransactions[0].FirstOffset",
                    number,
                    "from offset {} on",
                ),
            ],
        ),
        (
            "sasl-scram",
            "java_sasl_scram",
            &[(8, "ErrorCode", number, "The error code {} says that authentication")],
        ),
        (
            "share-group",
            "java_share_group",
            &[
                (28, "HeartbeatIntervalMs", number, "a heartbeat every {} ms."),
                (70, "AcquisitionLockTimeoutMs", number, "gets them for {} ms."),
                (
                    76,
                    "Responses[0].Partitions[0].AcquiredRecords[0].DeliveryCount",
                    number,
                    "count is {}. A broker",
                ),
            ],
        ),
        (
            "broker",
            OWN_CAPTURE,
            &[
                (2, "size", number, "so the size is {}."),
                (21, "MaxWaitMs", number, "no longer than {} ms."),
                (33, "ErrorCode", number, "the error code {}, UNSUPPORTED_VERSION"),
            ],
        ),
    ];
    let tours = tours();
    assert_eq!(facts.len(), tours.len());
    for (tour, (name, capture, facts)) in tours.iter().zip(facts) {
        assert_eq!(tour.name, name);
        let text = folded(&plain_text(tour, 100));
        let messages: Vec<_> =
            kdissect::Capture::open(sample(capture)).unwrap().map(Result::unwrap).collect();
        for (message, path, read, sentence) in facts {
            let field = messages[message - 1].message.field(path).unwrap_or_else(|| panic!("{path}"));
            let sentence = sentence.replace("{}", &read(field.bytes()).to_string());
            assert!(text.contains(&sentence), "{name} does not say: {sentence}");
        }
    }
}

fn tour_captures() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("src/learn/tour/captures")
}

fn sample(name: &str) -> PathBuf {
    let folder = if name == OWN_CAPTURE { tour_captures() } else { samples().join("captures") };
    folder.join(name).with_extension("pcap")
}

#[test]
fn latencies_are_those_between_the_packets() {
    let messages: Vec<_> =
        kdissect::Capture::open(sample("kafka_python_codecs")).unwrap().map(Result::unwrap).collect();
    // Both fit in a packet.
    let [request, response] = [11, 12].map(|number: usize| messages[number - 1].time.unwrap());
    let latency = format!("{:.1} ms", (response - request).as_secs_f64() * 1000.0);
    let text = folded(&plain_text(&tour("first-messages"), 100));
    assert!(text.contains(&format!("The response arrives {latency} later.")), "{latency}");
}

#[test]
fn first_messages_introduces_each_term_once() {
    let tours = tours();
    let terms = |tour: &Tour| -> Vec<String> {
        let parts = tour.steps.iter().flat_map(|step| &step.parts);
        let spans = parts.filter_map(|part| match part {
            Part::Paragraph(spans) => Some(spans),
            Part::Excerpt(_) => None,
        });
        let term = |span: &Span| if let Span::Term(term) = span { Some(term.to_lowercase()) } else { None };
        spans.flatten().filter_map(term).collect()
    };
    let first = terms(&tour("first-messages"));
    for term in [
        "brokers",
        "client",
        "topics",
        "partitions",
        "leader",
        "correlation id",
        "record",
        "record batch",
        "offset",
    ] {
        assert_eq!(first.iter().filter(|found| *found == term).count(), 1, "{term}");
    }
    for tour in &tours {
        let mut terms = terms(tour);
        let all = terms.len();
        terms.sort();
        terms.dedup();
        assert_eq!(terms.len(), all, "{}: a term is introduced twice", tour.name);
    }
}

#[test]
fn the_tour_of_the_encoding_shows_every_byte_of_its_request_once_and_in_order() {
    let tour = tours().remove(0);
    assert!(tour.messages[excerpts(&tour)[0].1].owned.bytes.len() < 30);
    let request = excerpts(&tour)[1].1;
    let message = &tour.messages[request];
    assert_eq!(message.owned.bytes.len(), 698);
    let mut end = 0;
    for part in tour.steps.iter().flat_map(|step| &step.parts) {
        let Part::Excerpt(excerpt) = part else { continue };
        if excerpt.message != request {
            continue;
        }
        for field in &excerpt.fields {
            let node = &message.owned.tree.nodes[field.node];
            assert_eq!(node.start() as usize, end, "{field:?}");
            end = node.stop() as usize;
        }
    }
    assert_eq!((tour.name.as_str(), end), ("encoding", message.owned.bytes.len()));
}

#[test]
#[ignore = "slow"]
fn terms_link_to_the_glossary_of_the_site_and_have_their_explanation_in_a_file() {
    let site = Site::new(common::catalogue());
    for tour in tours() {
        let page = super::site::file(&site, &format!("tour/{}.html", tour.name));
        let alone = html_text(&tour);
        let terms = page.matches("<dfn>").count();
        assert!(terms > 0 && !alone.contains("glossary.html"), "{}", tour.name);
        assert_eq!(page.matches("<dfn><a href=\"../glossary.html#").count(), terms, "{}", tour.name);
        assert_eq!(alone.matches("<dfn><span title=").count(), terms, "{}", tour.name);
    }
}

#[test]
fn lines_fit_the_terminal() {
    for tour in tours() {
        for width in [70, 80, 120] {
            for line in plain_text(&tour, width).lines() {
                assert!(line.chars().count() <= width, "{}, {width}: {line}", tour.name);
                assert_eq!(line, line.trim_end());
            }
        }
    }
}

#[test]
#[ignore = "slow"]
fn html_is_well_formed_and_has_the_same_text() {
    for tour in tours() {
        let html = html_text(&tour);
        check_well_formed(&html).unwrap_or_else(|error| panic!("{}: {error}", tour.name));
        assert_eq!(html.matches("<section id=\"step-").count(), tour.steps.len());
        for step in &tour.steps {
            assert!(html.contains(&step.title), "{}", step.title);
        }
        // A file of its own ends with the exercises too, and needs no playground for them.
        let last = html.rsplit_once("<section id=").unwrap().1;
        assert_eq!(last.matches("class=\"exercise\"").count(), 2, "{}", tour.name);
        assert_eq!(last.matches("<details class=\"online\"><summary>").count(), 4, "{}", tour.name);
        assert!(!last.contains("--wasm") && !html.contains("playground.html"), "{}", tour.name);
    }
}

/// The excerpts of a tour: the number of the step, and the index of the message.
fn excerpts(tour: &Tour) -> Vec<(usize, usize)> {
    let parts =
        (1..).zip(&tour.steps).flat_map(|(number, step)| step.parts.iter().map(move |part| (number, part)));
    parts
        .filter_map(
            |(number, part)| {
                if let Part::Excerpt(shown) = part { Some((number, shown.message)) } else { None }
            },
        )
        .collect()
}

/// The lanes of a page's diagram, and for each arrow its step, its sender and its receiver.
fn diagram(html: &str) -> (Vec<&str>, Vec<(usize, &str, &str)>) {
    fn between<'t>(text: &'t str, start: &str, end: &str) -> &'t str {
        text.split_once(start).unwrap().1.split_once(end).unwrap().0
    }
    let diagram = between(html, "<nav class=\"conversation\"", "</nav>");
    let lanes = between(diagram, "<div class=\"lanes\"", "</div>").split("<span").skip(1);
    let lanes: Vec<&str> = lanes.map(|lane| between(lane, ">", "<")).collect();
    let arrows = diagram.split("<a ").filter(|link| link.contains("--left:")).map(|link| {
        let number = |start, end| between(link, start, end).parse::<usize>().unwrap();
        let (left, right) = (number("--left:", ";"), number("--left:", ";") + number("--span:", "\""));
        let (from, to) = if link.contains("leftward") { (right, left) } else { (left, right) };
        (number("#step-", "\""), lanes[from], lanes[to])
    });
    (lanes.clone(), arrows.collect())
}

#[test]
#[ignore = "slow"]
fn the_diagram_has_an_arrow_for_each_message_in_the_order_of_the_wire() {
    for tour in tours() {
        let mut shown = excerpts(&tour);
        shown.sort_by_key(|(_, message)| *message);
        shown.dedup_by_key(|(_, message)| *message);
        let expected = shown.iter().map(|(step, message)| match &tour.messages[*message] {
            message if message.is_request() => (*step, &*message.client, "broker"),
            message => (*step, "broker", &*message.client),
        });
        assert_eq!(
            diagram(&html_text(&tour).replace("<wbr>", "")).1,
            expected.collect::<Vec<_>>(),
            "{}",
            tour.name
        );
    }
    let [_, first, _, rebalance, ..] = &tours().iter().map(html_text).collect::<Vec<_>>()[..] else {
        panic!()
    };
    assert_eq!(diagram(first).0, ["order-service-none", "broker", "billing-service-none"]);
    let error = "<span class=\"error\">";
    assert!(rebalance.contains(&format!("{error}REBALANCE_IN_PROGRESS")) && !first.contains(error));
}

#[test]
#[ignore = "slow"]
fn every_tour_opens_with_its_first_step() {
    for tour in tours() {
        let html = html_text(&tour);
        let (_, first) = html.split_once("step-").unwrap();
        assert!(first.starts_with("1\""), "{}", tour.name);
        let is_diagram_first = html.find("<nav class=\"conversation\"") < html.find("id=\"step-1\"");
        assert_eq!(is_diagram_first, tour.name != "encoding", "{}", tour.name);
    }
}

#[test]
fn each_broker_has_a_lane() {
    let mut tour = tour("first-messages");
    let billing = tour.messages.iter_mut().filter(|message| message.client.starts_with("billing"));
    billing.for_each(|message| message.broker = "127.0.0.2:9092".to_owned());
    let html = html_text(&tour);
    let (lanes, arrows) = diagram(&html);
    assert_eq!(lanes[1..3], ["broker 127.0.0.1:19092", "broker 127.0.0.2:9092"]);
    assert_eq!((arrows[0].2, arrows.last().unwrap().1), (lanes[1], lanes[2]));
}

#[test]
#[ignore = "takes seconds"]
fn html_has_every_byte_of_each_message_but_those_of_secrets() {
    for tour in tours() {
        let html = html_text(&tour);
        let (found, shown) = (embedded_bytes(&html), excerpts(&tour));
        assert_eq!((found.len(), html.matches("<noscript>").count()), (shown.len(), shown.len()));
        let mut with_secrets = 0;
        for (found, (_, index)) in found.iter().zip(shown) {
            let message = &tour.messages[index];
            let mut expected = message.owned.bytes.clone();
            message
                .owned
                .tree
                .secret_ranges(&message.owned.bytes)
                .into_iter()
                .for_each(|secret| expected[secret].fill(0));
            assert_eq!(*found, expected, "{}", message.title());
            with_secrets += usize::from(expected != message.owned.bytes);
        }
        assert_eq!(with_secrets, if tour.name == "sasl-scram" { 2 } else { 0 }, "{}", tour.name);
    }
}

#[test]
#[ignore = "needs Chromium"]
fn a_browser_opens_a_whole_message_on_demand() {
    let file = Path::new(env!("CARGO_TARGET_TMPDIR")).join("whole_message.html");
    fs::write(&file, html_text(&tour("first-messages"))).unwrap();
    let boxes = |dom: &str| dom.matches("role=\"gridcell\" id=\"message-").count();
    assert_eq!(boxes(&in_browser(&file, "")), 0);
    // The tour does not show this field of its first message, which has 54 bytes.
    let dom = in_browser(&file, "#message-1:ClientSoftwareName");
    let selected = dom.split_once("aria-selected=\"true\"").unwrap().1.split_once("</div>").unwrap().0;
    assert!(boxes(&dom) == 54 && selected.contains("kafka-python"), "{selected}");
}

#[test]
fn proofs_are_hidden_unless_they_are_asked_for() {
    let messages = kdissect::Capture::open(sample("java_sasl_scram")).unwrap().map(Result::unwrap);
    let proof = messages.map(|message| message.message).find_map(|message| {
        let proof = message.root().descendants().find(|node| node.name() == "proof")?;
        assert!(proof.is_secret());
        Some(proof.bytes().to_vec())
    });
    let proof = proof.unwrap();
    let (hex, base64) = (format!("{:02x} {:02x} {:02x}", proof[0], proof[1], proof[2]), &proof[2..12]);
    let base64 = String::from_utf8_lossy(base64);
    for format in ["text", "html", "markdown"] {
        let shown = |more: &[&str]| {
            let text = printed(&[&["tour", "sasl-scram", "--format", format], more].concat());
            [text.contains(&hex), text.contains(&*base64)]
        };
        assert_eq!(shown(&[]), [false, false], "{format}");
        assert_eq!(shown(&["--show-secrets"]), [true, true], "{format}");
    }
}

#[test]
fn captures_are_parts_of_the_samples() {
    let packets = |path: &Path| {
        let bytes = fs::read(path).unwrap();
        let (mut packets, mut reader) = (Vec::new(), PacketReader::new(&*bytes));
        while let Some(packet) = reader.next_packet() {
            let packet = packet.unwrap();
            packets.push((packet.time, packet.data.to_vec()));
        }
        packets
    };
    let folder = tour_captures();
    assert_eq!(common::files(&folder, "pcap").len(), [&CAPTURES[..], &[OWN_CAPTURE]].concat().len());
    for name in CAPTURES {
        let mut whole = packets(&sample(name)).into_iter();
        let cut = packets(&folder.join(name).with_extension("pcap"));
        assert!(!cut.is_empty());
        for packet in cut {
            assert!(whole.any(|other| other == packet), "{name} has a packet that the sample does not have");
        }
    }
}

#[test]
fn a_capture_can_be_saved_and_a_wrong_name_gets_a_suggestion() {
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join("tour.pcap");
    let path = path.to_str().unwrap();
    assert_eq!(printed(&["tour", "first-messages", "--save-capture", path]), "");
    assert!(printed(&["list", path]).contains("Produce v9"));
    for (arguments, message) in [
        (&["tour", "first-mesages"][..], "unknown tour \"first-mesages\"; did you mean first-messages?"),
        (&["tour", "--format", "html"], "<NAME>"),
        (&["tour", "--format", "markdown"], "<NAME>"),
        (&["tour", "--save-capture", path], "<NAME>"),
    ] {
        let output = kdissect(arguments);
        assert_eq!(output.status.code(), Some(2), "{arguments:?}");
        assert!(String::from_utf8_lossy(&output.stderr).contains(message), "{output:?}");
    }
}

#[test]
#[ignore = "takes seconds"]
fn colors_change_nothing_but_colors() {
    for tour in TOURS {
        let colored = printed(&["tour", tour.name, "--color", "always"]);
        let mut plain = String::new();
        for (index, piece) in colored.split("\u{1b}[").enumerate() {
            plain.push_str(if index == 0 { piece } else { piece.split_once('m').unwrap().1 });
        }
        assert_ne!(colored, plain);
        assert_eq!(plain, printed(&["tour", tour.name]));
    }
}

#[test]
fn markdown_has_the_steps_the_excerpts_and_the_exercises() {
    for tour in tours() {
        let markdown = printed(&["tour", &tour.name, "--format", "markdown", "--color", "always"]);
        assert!(markdown.starts_with(&format!("# {}\n", tour.title)) && !markdown.contains('\u{1b}'));
        let count = |start: &str| markdown.lines().filter(|line| line.starts_with(start)).count();
        let blocks = excerpts(&tour).len() + 2;
        let expected = [tour.steps.len() + 3, 4, blocks, 2 * blocks];
        assert_eq!(["## ", "### ", "```text", "```"].map(count), expected, "{}", tour.name);
    }
    let markdown = printed(&["tour", "broker", "--format", "markdown"]);
    assert!(markdown.contains("**long polling**") && markdown.contains("\n0000 00 00 00 36 "), "{markdown}");
}

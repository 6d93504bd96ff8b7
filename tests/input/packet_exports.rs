//! The packets that Wireshark exports as text are read like their capture, or a note says what is missing.

use std::process::Command;

use super::notations::dumps::hex;
use crate::common::capture_files::{Block, Captured, Interface, Order, Section, pcapng};
use crate::common::conversation::{Conversation, produce, produced};
use crate::common::packets::{Layer, TcpSegment, link_type, wrap};
use crate::common::program::{Ran, Run, kdissect};

/// A millisecond before midnight, in nanoseconds.
const START: i64 = (19_676 * 86_400_000 - 1) * 1_000_000;

/// A request and its response in the layers of a link, with a millisecond between them.
fn exchange(id: i32, of_version: fn(&[u8]) -> TcpSegment, layers: &[Layer]) -> [Captured; 2] {
    let mut request = of_version(&produce(id, 1, &[&"lamp".repeat(50)]));
    request.source.set_port(40_000 + id as u16);
    let response = TcpSegment {
        source: request.destination,
        destination: request.source,
        sequence: request.acknowledgment.unwrap(),
        acknowledgment: Some(request.sequence + request.payload.len() as u32),
        ..of_version(&produced(id, &[0]))
    };
    let time = START + i64::from(id) * 2_000_000;
    [
        Captured::whole(time, wrap(&request, layers)),
        Captured::whole(time + 1_000_000, wrap(&response, layers)),
    ]
}

/// A capture with an interface for each link.
fn capture(links: &[(Layer, Vec<Captured>)]) -> Vec<u8> {
    let mut section = Section { order: Order::Little, interfaces: Vec::new(), blocks: Vec::new() };
    for (index, (layer, packets)) in (0..).zip(links) {
        section.interfaces.push(Interface::new(link_type(*layer)));
        section.blocks.extend(packets.iter().map(|packet| Block::Enhanced(index, packet.clone())));
    }
    pcapng(&[section])
}

fn several_links() -> Vec<(Layer, Vec<Captured>)> {
    let links: [&[Layer]; 5] = [
        &[Layer::Ethernet, Layer::Ip],
        &[Layer::Cooked, Layer::Ip],
        &[Layer::Ethernet, Layer::Vlan(0x8100), Layer::Ip],
        &[Layer::Ppp, Layer::Ip],
        &[Layer::Raw, Layer::Ip],
    ];
    (0..).zip(links).map(|(id, layers)| (layers[0], exchange(id, TcpSegment::v4, layers).into())).collect()
}

fn truncated_ipv6(layers: &[Layer]) -> Vec<(Layer, Vec<Captured>)> {
    vec![(layers[0], exchange(0, TcpSegment::v6, layers).map(|packet| packet.cut(200)).into())]
}

fn k12(links: &[(Layer, Vec<Captured>)]) -> String {
    let packet = |packet: &Captured| {
        let time = jiff::Timestamp::from_nanosecond(packet.time.into()).unwrap().strftime("%T,%3f,000");
        format!(
            "+---------+---------------+----------+\n{time}   ETHER\n|0   |{}|\n\n",
            hex(&packet.data, "|")
        )
    };
    links.iter().flat_map(|(_, packets)| packets).map(packet).collect()
}

fn list(input: &[u8], fields: &str) -> Ran {
    kdissect(["list", "--fields", fields, "-"]).run_with(input)
}

const FIELDS: &str = "api,correlation_id,size,latency";

#[test]
fn other_link_types_truncated_packets_and_midnight_lose_nothing() {
    for links in [
        several_links(),
        truncated_ipv6(&[Layer::Ethernet, Layer::Ip]),
        truncated_ipv6(&[Layer::Cooked, Layer::IpOptions]),
        truncated_ipv6(&[Layer::Raw, Layer::Ip]),
    ] {
        let expected = list(&capture(&links), FIELDS);
        assert_eq!(expected.text().matches("Produce").count(), 2 * links.len(), "{}", expected.text());
        assert_eq!(list(k12(&links).as_bytes(), FIELDS), expected);
    }
}

/// A request in two packets, and its response.
fn long_request() -> Conversation {
    let mut conversation = Conversation::default();
    conversation.connect(40_000);
    for piece in produce(1, 1, &[&"lamp".repeat(400)]).chunks(1448) {
        conversation.send(40_000, piece);
    }
    conversation.answer(40_000, &produced(1, &[0]));
    conversation
}

#[test]
fn a_display_filter_is_blamed_only_if_reassembled_packets_are_missing() {
    let packets = long_request().packets;
    let json = |first: usize| {
        let packet = |(index, packet): (usize, &Captured)| {
            let reassembled = if index == 4 { r#", "tcp.reassembled.data": "00""# } else { "" };
            format!("{{\"layers\": {{\"frame_raw\": \"{}\"{reassembled}}}}}\n", hex(&packet.data, ""))
        };
        String::from_iter(packets.iter().enumerate().skip(first).map(packet))
    };
    let [whole, filtered] = [3, 4].map(|first| list(json(first).as_bytes(), "api"));
    assert_eq!((whole.status, &*whole.errors), (0, ""));
    assert!(
        filtered.status == 1 && filtered.errors.contains("line 1, column 27: a display filter"),
        "{filtered:?}"
    );
}

#[test]
#[ignore = "needs tshark"]
fn tshark_exports_lose_nothing_in_silence() {
    const FORMATS: [&[&str]; 4] = [&["-T", "json", "-x"], &["-T", "jsonraw"], &["-T", "ek", "-x"], &["-x"]];
    const FIELDS: &str = "api,correlation_id,size";
    let export = |capture: &[u8], options: &[&str]| {
        Command::new("tshark").args(["-r", "-"]).args(options).run_with(capture).bytes
    };
    let long_request = long_request().file();
    for format in FORMATS {
        for capture in [&capture(&several_links()), &long_request] {
            assert_eq!(list(&export(capture, format), FIELDS), list(capture, FIELDS), "{format:?}");
        }
        let filtered = list(&export(&long_request, &[format, &["-Y", "kafka"]].concat()), FIELDS);
        assert!(
            filtered.status == 1 && filtered.errors.contains("display filter"),
            "{format:?}: {filtered:?}"
        );
    }
    let truncated = capture(&truncated_ipv6(&[Layer::Ethernet, Layer::Ip]));
    for format in [FORMATS[0], &["-F", "k12text", "-w", "-"]] {
        assert_eq!(
            list(&export(&truncated, format), self::FIELDS),
            list(&truncated, self::FIELDS),
            "{format:?}"
        );
    }
}

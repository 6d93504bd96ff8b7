//! Captures at a relay, and the ways in which it ends connections. The law for whole recordings is in
//! `diagnosis/laws/relayed.rs`.

mod account;
mod audit;
mod routine;
mod tenants;

use std::collections::HashMap;
use std::net::SocketAddr;

use kdissect::Dissector;
use serde_json::{Value, json};

use crate::common::capture_files::Captured;
use crate::common::conversation::{file_of, produce, produced};
use crate::common::packets::{Layer, TcpSegment, wrap};
use crate::common::program::{Run, kdissect};
use crate::common::terminal::Terminal;

/// The client and the server of a connection.
type Ends = [&'static str; 2];

const FIRST: Ends = ["10.0.3.1:50000", "10.0.2.1:19092"];
/// Second legs: from the address at which the relay listens, from another one, and from a sidecar of the broker.
const CHAINED: Ends = ["10.0.2.1:40000", "10.0.1.1:9092"];
const UNCHAINED: Ends = ["10.0.2.9:40000", "10.0.1.1:9092"];
const SIDECAR: Ends = ["127.0.0.6:40000", "10.0.2.1:19092"];
/// A connection like that of a replica, or of a transparent proxy.
const SAME_ENDPOINT: Ends = ["10.0.2.9:40000", "10.0.2.1:19092"];

#[derive(Default)]
struct Script {
    packets: Vec<Captured>,
    sequences: HashMap<Ends, [u32; 2]>,
    milliseconds: i64,
}

impl Script {
    fn connected(connections: &[Ends]) -> Script {
        let mut script = Script::default();
        connections.iter().for_each(|ends| script.connect(*ends));
        script
    }

    fn connect(&mut self, ends: Ends) {
        for is_from_client in [true, false] {
            self.packet(ends, is_from_client, TcpSegment { syn: true, ..TcpSegment::v4(b"") });
        }
        self.packet(ends, true, TcpSegment::v4(b""));
    }

    fn refuse(&mut self, ends: Ends) {
        self.packet(ends, true, TcpSegment { syn: true, ..TcpSegment::v4(b"") });
        self.reset(ends);
        self.sequences.remove(&ends);
    }

    /// Sends a ListGroups v0 request.
    fn request(&mut self, ends: Ends, id: u8) {
        let frame = [0, 0, 0, 14, 0, 16, 0, 0, 0, 0, 0, id, 0, 4, b's', b'h', b'o', b'p'];
        self.packet(ends, true, TcpSegment::v4(&frame));
    }

    fn response(&mut self, ends: Ends, id: u8, error: u8) {
        self.packet(ends, false, TcpSegment::v4(&[0, 0, 0, 10, 0, 0, 0, id, 0, error, 0, 0, 0, 0]));
    }

    fn exchange(&mut self, ends: Ends, id: u8) {
        self.request(ends, id);
        self.response(ends, id, 0);
    }

    fn nested(&mut self, [first, second]: [Ends; 2], id: u8) {
        self.request(first, id);
        self.exchange(second, id);
        self.response(first, id, 0);
    }

    fn nested_write(&mut self, [first, second]: [Ends; 2], id: i32) {
        for ends in [first, second] {
            self.packet(ends, true, TcpSegment::v4(&produce(id, -1, &["paid"])));
        }
        for ends in [second, first] {
            self.packet(ends, false, TcpSegment::v4(&produced(id, &[0])));
        }
    }

    /// Sends a FIN from the server.
    fn close(&mut self, ends: Ends) {
        self.packet(ends, false, TcpSegment { fin: true, ..TcpSegment::v4(b"") });
    }

    fn reset(&mut self, ends: Ends) {
        self.packet(ends, false, TcpSegment { rst: true, ..TcpSegment::v4(b"") });
    }

    fn packet(&mut self, ends: Ends, is_from_client: bool, mut segment: TcpSegment) {
        // Equal sequence numbers would make two connections one, before and after NAT.
        let start = 1_000_000 * (self.packets.len() as u32 % 4000 + 1);
        let [of_client, of_server] = self.sequences.entry(ends).or_insert([start, start + 5000]);
        let [client, server] = ends.map(|end| end.parse::<SocketAddr>().unwrap());
        let (own, other) = if is_from_client { (of_client, of_server) } else { (of_server, of_client) };
        (segment.source, segment.destination) =
            if is_from_client { (client, server) } else { (server, client) };
        segment.sequence = *own;
        segment.acknowledgment = if segment.syn && is_from_client { None } else { Some(*other) };
        *own += segment.payload.len() as u32 + u32::from(segment.syn || segment.fin);
        self.milliseconds += 1;
        let time = (1_700_000_000_000 + self.milliseconds) * 1_000_000;
        self.packets.push(Captured::whole(time, wrap(&segment, &[Layer::Ip])));
    }

    /// Both streams of a command, with runs of white space folded.
    fn output(&self, arguments: &[&str]) -> String {
        let ran = kdissect([arguments, &["-"]].concat()).run_with(&file_of(&self.packets));
        crate::common::folded(&(ran.text().to_owned() + &ran.errors))
    }

    /// The address and the number of requests of each client.
    fn requests(&self, filter: &[&str]) -> Vec<(String, u64)> {
        let arguments = [&["stats", "--by", "client", "--format", "json", "-"], filter].concat();
        let ran = kdissect(arguments).run_with(&file_of(&self.packets));
        let row =
            |row: &Value| (row["address"].as_str().unwrap().to_owned(), row["requests"].as_u64().unwrap());
        let mut rows: Vec<_> = ran.json()["clients"].as_array().unwrap().iter().map(row).collect();
        rows.sort();
        assert_eq!(ran.errors.matches("a relay at").count(), ran.errors.matches("relay").count().min(1));
        rows
    }

    /// The number of requests of all clients at an address.
    fn requests_from(&self, address: &str) -> u64 {
        self.requests(&[]).iter().filter(|row| row.0 == address).map(|row| row.1).sum()
    }

    /// Whether the requests of all connections but `FIRST` are left out.
    fn is_paired(&self) -> bool {
        let rows = self.requests(&[]);
        assert_eq!(
            self.output(&["stats"]).contains("a relay at 10.0.2.1 forwards 1 connection"),
            rows.len() == 1
        );
        rows.len() == 1 && rows[0].0 == "10.0.3.1"
    }
}

fn relayed(second: Ends, exchanges: u8) -> Script {
    let mut script = Script::connected(&[FIRST, second]);
    (1..=exchanges).for_each(|id| script.nested([FIRST, second], id));
    script
}

#[test]
fn the_less_the_addresses_say_the_more_exchanges_it_takes() {
    for (second, enough) in [(CHAINED, 1), (UNCHAINED, 2), (SIDECAR, 8)] {
        assert!(relayed(second, enough).is_paired(), "{second:?}");
        assert!(enough == 1 || !relayed(second, enough - 1).is_paired(), "{second:?}");
    }
}

/// Four writes through a relay, or without one.
fn writes(is_relayed: bool) -> Script {
    let mut script = Script::connected(&[FIRST, CHAINED]);
    (1..=4).for_each(|id| script.nested_write([FIRST, CHAINED], id));
    if !is_relayed {
        // The client's leg is the one with its address.
        script.packets.retain(|packet| packet.data[12..20].chunks(4).any(|address| address == [10, 0, 3, 1]));
    }
    script
}

#[test]
fn only_the_wire_has_both_legs() {
    let script = writes(true);
    super::one_answer::assert_same_counts(&file_of(&script.packets));
    assert_eq!(script.output(&["list"]).matches("Produce v9").count(), 16);
    assert!(script.output(&["follow", "--topic", "orders"]).contains("wrote 4 records"));
    for filter in [&[][..], &["--host", "10.0.1.1"]] {
        assert!(
            script.output(&[&["--view", "sizes"], filter].concat()).starts_with("8 messages"),
            "{filter:?}"
        );
    }
    let direct = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(direct.path(), file_of(&writes(false).packets)).unwrap();
    let compared = script.output(&["diff", direct.path().to_str().unwrap()]);
    assert!(compared.contains("8 pairs compared: 8 equal") && !compared.contains("only in"), "{compared}");
}

#[test]
fn a_topic_has_the_name_that_its_client_uses() {
    const ID: &str = "AQEBAQEBAQEBAQEBAQEBAQ";
    let mut script = relayed(CHAINED, 3);
    let mut exchange =
        |api: &str, id: i32, request: &dyn Fn(&str) -> Value, response: &dyn Fn(&str) -> Value| {
            let legs = [(FIRST, "orders"), (CHAINED, "tenant-orders")];
            for (is_request, (ends, name)) in
                [(true, legs[0]), (true, legs[1]), (false, legs[1]), (false, legs[0])]
            {
                let mut message = json!({"apiName": api, "apiVersion": 13, "correlationId": id});
                message["direction"] = if is_request { "request" } else { "response" }.into();
                message["body"] = if is_request { request(name) } else { response(name) };
                let frame = Dissector::default().encode(&message.to_string()).unwrap();
                script.packet(ends, is_request, TcpSegment::v4(&frame));
            }
        };
    exchange("Metadata", 4, &|_| json!({"topics": null}), &|name| {
        let (host, port) = if name == "orders" { ("10.0.2.1", 19_092) } else { ("10.0.1.1", 9092) };
        let brokers = json!([{"nodeId": 1, "host": host, "port": port}]);
        json!({"brokers": brokers, "topics": [{"name": name, "topicId": ID}]})
    });
    let records = json!([{"records": [{"timestamp": 1_700_000_000_000_i64, "value": "paid"}]}]);
    exchange(
        "Produce",
        5,
        &|_| json!({"acks": -1, "topicData": [{"topicId": ID, "partitionData": [{"records": records}]}]}),
        &|_| json!({"responses": [{"topicId": ID, "partitionResponses": [{"index": 0}]}]}),
    );
    let summary = script.output(&["check"]);
    assert!(summary.contains(" orders: ") && !summary.contains("tenant-orders"), "{summary}");
    assert!(script.output(&["list"]).contains("tenant-orders"));
}

#[test]
#[ignore = "needs script"]
fn a_narrow_list_keeps_the_connection_of_a_relay() {
    for is_relayed in [true, false] {
        let capture = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(capture.path(), file_of(&writes(is_relayed).packets)).unwrap();
        let shown =
            Terminal::run(&format!("$KDISSECT list --no-pager {}", capture.path().display()), 72).end();
        assert_eq!(shown.sent.contains(" conn "), is_relayed, "{}", shown.sent);
    }
}

#[test]
fn between_connections_to_one_endpoint_only_writes_are_proof() {
    assert!(!relayed(SAME_ENDPOINT, 30).is_paired());
    let mut script = relayed(SAME_ENDPOINT, 3);
    (4..=5).for_each(|id| script.nested_write([FIRST, SAME_ENDPOINT], id));
    assert_eq!(["10.0.2.9", "10.0.3.1"].map(|address| script.requests_from(address)), [0, 5]);
    assert!(!script.output(&["stats"]).contains("undecided"));
}

#[test]
fn a_relay_that_is_proven_late_has_undecided_connections() {
    let other = ["10.0.3.2:50000", FIRST[1]];
    let mut script = Script::connected(&[other, FIRST, SAME_ENDPOINT]);
    (0..600).for_each(|id| script.exchange(other, id as u8));
    script.nested([FIRST, SAME_ENDPOINT], 1);
    (2..=4).for_each(|id| script.nested_write([FIRST, SAME_ENDPOINT], id));
    // This one is only a reader, but its route is proven.
    let later = [["10.0.3.1:50001", FIRST[1]], ["10.0.2.9:40001", FIRST[1]]];
    later.into_iter().for_each(|ends| script.connect(ends));
    (1..=3).for_each(|id| script.nested(later, id));
    assert_eq!(["10.0.2.9", "10.0.3.1"].map(|address| script.requests_from(address)), [2, 7]);
    let output = script.output(&["stats"]);
    assert!(
        output.contains("forwards 2 connections") && output.contains("on 1 undecided connection,"),
        "{output}"
    );
}

#[test]
fn rows_keep_both_legs_and_a_note_says_so() {
    for (second, is_relayed) in [(CHAINED, true), (UNCHAINED, true), (UNCHAINED, false)] {
        let mut script = Script::connected(&[FIRST, second]);
        for id in 1..=3 {
            if is_relayed {
                script.nested_write([FIRST, second], id);
                continue;
            }
            for ends in [FIRST, second] {
                script.packet(ends, true, TcpSegment::v4(&produce(id, -1, &["paid"])));
                script.packet(ends, false, TcpSegment::v4(&produced(id, &[0])));
            }
        }
        for command in [
            &["list", "--records"][..],
            &["list", "--partitions", "--requests"],
            &["export", "--format", "csv", "--tables", "records"],
        ] {
            let ran = kdissect([command, &["-"]].concat()).run_with(&file_of(&script.packets));
            assert_eq!(ran.errors.contains("a relay at 10.0.2.1 forwards"), is_relayed, "{}", ran.errors);
            assert_eq!(ran.ok().matches("orders").count(), 6, "{command:?}");
        }
    }
}

#[test]
fn a_capture_can_begin_between_the_legs_of_a_request() {
    for (wait, exchanges) in [(0, 3), (500, 3), (500, 1)] {
        let mut script = Script::connected(&[FIRST, CHAINED]);
        script.request(CHAINED, 1);
        script.milliseconds += wait;
        script.response(CHAINED, 1, 0);
        script.response(FIRST, 1, 0);
        (2..=exchanges).for_each(|id| script.nested([FIRST, CHAINED], id));
        assert_eq!(script.requests(&[]), [("10.0.3.1".to_owned(), u64::from(exchanges) - 1)], "{wait} ms");
    }
    // An equal response that comes much later has not been relayed.
    let mut script = Script::connected(&[FIRST, CHAINED]);
    script.exchange(CHAINED, 1);
    script.milliseconds += 500;
    script.response(FIRST, 1, 0);
    assert_eq!(script.requests(&[]), [("10.0.2.1".to_owned(), 1), ("10.0.3.1".to_owned(), 0)]);
}

#[test]
fn replicas_that_bootstrap_at_different_brokers_are_no_relay() {
    let mut script = Script::connected(&[FIRST, UNCHAINED]);
    for id in 1..=3 {
        // ApiVersions v0.
        let request = TcpSegment::v4(&[0, 0, 0, 14, 0, 18, 0, 0, 0, 0, 0, id, 0, 4, b's', b'h', b'o', b'p']);
        script.packet(FIRST, true, request.clone());
        script.packet(UNCHAINED, true, request);
        script.response(UNCHAINED, id, 0);
        script.response(FIRST, id, 0);
    }
    assert!(!script.is_paired());
}

#[test]
fn an_idle_timeout_belongs_to_the_side_that_closes_first() {
    for is_by_relay in [true, false] {
        let mut script = Script::default();
        for legs in [[FIRST, CHAINED], [["10.0.3.1:50001", FIRST[1]], ["10.0.2.1:40001", CHAINED[1]]]] {
            legs.into_iter().for_each(|ends| script.connect(ends));
            script.nested(legs, 1);
            script.milliseconds += 5000;
            script.close(legs[usize::from(!is_by_relay)]);
            script.close(legs[usize::from(is_by_relay)]);
        }
        let report = script.output(&["check"]);
        assert_eq!(report.contains("An idle timeout in the relay."), is_by_relay, "{report}");
        assert_eq!(report.contains("Raise the broker's"), !is_by_relay, "{report}");
    }
}

#[test]
fn one_exchange_need_not_fit() {
    let with_exceptions = |exceptions: &[u8]| {
        let mut script = Script::connected(&[FIRST, UNCHAINED]);
        for id in 1..=6 {
            script.request(FIRST, id);
            script.exchange(UNCHAINED, id);
            script.response(FIRST, id, if exceptions.contains(&id) { 15 } else { 0 });
        }
        script.is_paired()
    };
    assert!(with_exceptions(&[3]));
    assert!(!with_exceptions(&[3, 5]));
}

#[test]
fn exchanges_that_only_overlap_are_those_of_replicas() {
    let mut script = Script::connected(&[FIRST, CHAINED]);
    for id in 1..=20 {
        script.request(FIRST, id);
        script.request(CHAINED, id);
        script.response(FIRST, id, 0);
        script.response(CHAINED, id, 0);
    }
    assert_eq!(script.requests(&[]), [("10.0.2.1".to_owned(), 20), ("10.0.3.1".to_owned(), 20)]);
}

#[test]
fn a_short_connection_follows_the_long_ones_of_its_route() {
    let short = [["10.0.3.1:50001", FIRST[1]], ["10.0.2.9:40001", UNCHAINED[1]]];
    let mut script = Script::connected(&[short[0], short[1], FIRST, UNCHAINED]);
    script.nested(short, 100);
    (1..=8).for_each(|id| script.nested([FIRST, UNCHAINED], id));
    assert_eq!(script.requests(&[]), [("10.0.3.1".to_owned(), 9)]);
}

#[test]
fn a_connection_that_goes_its_own_way_counts_again() {
    let mut script = relayed(UNCHAINED, 8);
    (9..=18).for_each(|id| script.exchange(UNCHAINED, id));
    assert_eq!(script.requests(&[]), [("10.0.2.9".to_owned(), 9), ("10.0.3.1".to_owned(), 8)]);
}

#[test]
fn a_filter_finds_the_exchanges_on_either_leg() {
    let script = relayed(CHAINED, 5);
    for filter in
        [["--host", "10.0.1.1"], ["--host", "10.0.2.1"], ["--host", "10.0.3.1"], ["--connection", "2"]]
    {
        assert_eq!(script.requests(&filter), [("10.0.3.1".to_owned(), 5)], "{filter:?}");
    }
    assert_eq!(script.requests(&["--host", "10.0.1.2"]), []);
}

#[test]
fn lists_and_the_table_of_connections_keep_both_legs() {
    let script = relayed(CHAINED, 3);
    assert_eq!(script.output(&["list"]).matches("ListGroups v0").count(), 12);
    let table = script.output(&["stats", "--by", "connection"]);
    for [client, server] in [FIRST, CHAINED] {
        assert!(table.contains(&format!("{client} {server} 6 ")), "{table}");
    }
    assert!(script.output(&["check"]).contains("in 6 messages"));
    assert!(
        script.output(&["check", "--format", "json"]).contains(r#""capturePoints":["a relay at 10.0.2.1"#)
    );
    assert!(script.output(&["stats", "--by", "correlation_id"]).contains(" 3 1 1 32 "));
}

#[test]
fn the_second_leg_shows_who_closed_first() {
    let closed = |order: [Ends; 2]| {
        let mut script = relayed(CHAINED, 3);
        script.request(FIRST, 4);
        script.request(CHAINED, 4);
        order.into_iter().for_each(|ends| script.close(ends));
        script.output(&["check"])
    };
    let [by_broker, by_relay] = [closed([CHAINED, FIRST]), closed([FIRST, CHAINED])];
    for (report, is_by_broker) in [(by_broker, true), (by_relay, false)] {
        assert_eq!(report.matches("with 1 request unanswered").count(), 1, "{report}");
        assert_eq!(report.contains("10.0.1.1:9092 had disconnected first"), is_by_broker, "{report}");
        assert_eq!(report.contains("The relay disconnected first"), !is_by_broker, "{report}");
    }
}

#[test]
fn a_dead_backend_is_linked_to_the_clients_that_the_relay_turns_away() {
    let report = |caller: &'static str, mut script: Script| {
        for client in ["10.0.3.1:50001", "10.0.3.1:50002", "10.0.3.1:50003"] {
            let front = [client, "10.0.2.1:19093"];
            script.milliseconds += 1000;
            script.connect(front);
            script.request(front, 1);
            script.refuse([caller, "10.0.1.2:7000"]);
            script.close(front);
        }
        script.output(&["check"])
    };
    for script in [relayed(CHAINED, 3), Script::default()] {
        let linked = report("10.0.2.1:40001", script);
        assert!(linked.starts_with("error: Broker is unreachable"), "{linked}");
        assert!(linked.contains("may forward 10.0.2.1:19093 to 10.0.1.2:7000. This is a guess"), "{linked}");
        assert_eq!(linked.matches("error:").count(), 1, "{linked}");
    }
    let unrelated = report("10.0.3.1:40001", relayed(CHAINED, 3));
    assert!(unrelated.contains("(no-response)") && !unrelated.contains("may forward"), "{unrelated}");
}

#[test]
fn a_fin_is_no_silent_drop_even_before_the_first_message() {
    for (has_history, has_fin) in [(true, true), (false, true), (true, false), (false, false)] {
        let other = ["10.0.3.1:50001", FIRST[1]];
        let mut script = Script::connected(&[other]);
        script.exchange(other, 1);
        if has_history {
            script.connect(FIRST);
            script.exchange(FIRST, 1);
        }
        script.milliseconds += 12_000;
        if has_fin {
            script.close(FIRST);
        }
        script.milliseconds += 3999;
        script.request(FIRST, 2);
        script.reset(FIRST);
        script.exchange(other, 2);
        let report = script.output(&["check"]);
        assert_eq!(report.contains("silently drops"), !has_fin, "{report}");
        assert_eq!(report.contains("had been closed (FIN) 4.00 s before message"), has_fin, "{report}");
        assert_eq!(
            script.output(&["list"]).contains("had closed the connection (FIN) 4.00 s earlier"),
            has_fin
        );
    }
}

#[test]
fn connections_that_close_together_are_one_event() {
    let report = |pause: i64| {
        let all = [FIRST, ["10.0.3.1:50001", "10.0.2.1:19093"], ["10.0.3.2:50000", "10.0.2.1:19094"]];
        let mut script = Script::connected(&all);
        all.into_iter().for_each(|ends| script.exchange(ends, 1));
        script.milliseconds += 3000;
        for ends in all {
            script.request(ends, 2);
            script.close(ends);
            script.milliseconds += pause;
        }
        script.output(&["check"])
    };
    let [together, apart] = [report(1), report(700)];
    assert!(together.contains("with 3 requests unanswered"), "{together}");
    assert!(together.contains("At least 3 connections to 10.0.2.1 were closed within"), "{together}");
    assert!(apart.contains("with 1 request unanswered") && !apart.contains("closed within"), "{apart}");
}

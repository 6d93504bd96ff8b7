//! Relays that do what real ones do: they renumber ids, rewrite fields, and send requests of their own.

use kdissect::Dissector;
use serde_json::{Value, json};

use super::{CHAINED, Ends, FIRST, Script};
use crate::common::conversation::file_of;
use crate::common::packets::TcpSegment;
use crate::common::program::{Run, kdissect};
use crate::common::terminal::Terminal;

const LEGS: [Ends; 2] = [FIRST, CHAINED];
/// What the relay adds to each correlation id.
const SHIFT: i32 = 500;

impl Script {
    pub(super) fn say(
        &mut self,
        ends: Ends,
        client: Option<&str>,
        (api, version): (&str, i16),
        id: i32,
        body: &Value,
    ) {
        let mut message = json!({"direction": "response", "apiName": api, "apiVersion": version, "correlationId": id, "body": body});
        if let Some(client) = client {
            message["direction"] = "request".into();
            message["clientId"] = client.into();
        }
        let frame = Dissector::default().encode(&message.to_string()).unwrap();
        self.packet(ends, client.is_some(), TcpSegment::v4(&frame));
    }

    /// An exchange, with its messages as the client has them and as the broker does.
    fn relay(&mut self, api: (&str, i16), id: i32, requests: [Value; 2], responses: [Value; 2]) {
        self.say(FIRST, Some("shop"), api, id, &requests[0]);
        self.say(CHAINED, Some("shop"), api, id + SHIFT, &requests[1]);
        self.say(CHAINED, None, api, id + SHIFT, &responses[1]);
        self.say(FIRST, None, api, id, &responses[0]);
    }

    fn write(&mut self, id: i32, requests: [Value; 2]) {
        let responses =
            requests.each_ref().map(|request| acknowledgment(&request["topicData"][0]["name"], 0));
        self.relay(PRODUCE, id, requests, responses);
    }
}

pub(super) const PRODUCE: (&str, i16) = ("Produce", 9);
pub(super) const METADATA: (&str, i16) = ("Metadata", 9);

pub(super) fn write_of(topic: &str, value: &str) -> Value {
    let batch = json!({"records": [{"timestamp": 1_700_000_000_000_i64, "value": value}]});
    json!({"acks": -1, "topicData": [{"name": topic, "partitionData": [{"index": 0, "records": [batch]}]}]})
}

fn acknowledgment(topic: &Value, code: i16) -> Value {
    json!({"responses": [{"name": topic, "partitionResponses": [{"index": 0, "errorCode": code}]}]})
}

/// A relay whose legs are certain.
fn known_relay() -> Script {
    let mut script = Script::connected(&LEGS);
    for id in 1..=4 {
        script.write(id, [(); 2].map(|()| write_of("orders", &format!("order {id}"))));
    }
    script
}

fn offer(ranges: &[[i16; 3]]) -> Value {
    let range = |[key, min, max]: &[i16; 3]| json!({"apiKey": key, "minVersion": min, "maxVersion": max});
    json!({"apiKeys": Vec::from_iter(ranges.iter().map(range))})
}

impl Script {
    fn offer(&mut self, for_client: &[[i16; 3]]) {
        let of_broker = offer(&[[0, 3, 13], [1, 4, 18], [3, 0, 13], [78, 1, 1], [79, 1, 1]]);
        self.relay(("ApiVersions", 2), 5, [json!({}), json!({})], [offer(for_client), of_broker]);
    }
}

fn with_offer(for_client: &[[i16; 3]]) -> Script {
    let mut script = known_relay();
    script.offer(for_client);
    script
}

#[test]
fn routine_changes_get_one_line_each_and_no_details() {
    let mut script = Script::connected(&LEGS);
    for id in 1..=4 {
        script.write(id, ["orders", "acme-orders"].map(|topic| write_of(topic, &format!("order {id}"))));
    }
    script.offer(&[[0, 3, 12], [1, 4, 17], [3, 0, 13], [78, 1, 0]]);
    let brokers = |host: &str, port: u16| json!({"brokers": [{"nodeId": 1, "host": host, "port": port}]});
    script.relay(
        METADATA,
        6,
        [json!({}), json!({})],
        [brokers("10.0.2.1", 19_092), brokers("10.0.1.1", 9092)],
    );
    for (id, topic) in [(7, "bills"), (8, "parcels")] {
        script.write(id, [write_of(topic, "paid"), write_of(&format!("acme-{topic}"), "paid")]);
    }
    let text = script.output(&["diff"]);
    let summary = "relay at 10.0.2.1:19092 for broker 10.0.1.1:9092: 1 connection, 16 messages (32 on both legs) \
        renumbers correlation ids \
        rewrites 10.0.1.1:9092 -> 10.0.2.1:19092, in Metadata \
        caps Produce 13 -> 12, Fetch 18 -> 17; removes ShareFetch, ShareAcknowledge \
        renames topics: bills -> acme-bills, and 2 more with this prefix \
        delays requests by 1.0 ms (p99 1.0 ms), responses by 1.0 ms (p99 1.0 ms) \
        16 pairs compared: 16 with routine changes";
    assert_eq!(text, summary);
    let ran = kdissect(["diff", "--format", "json", "-"]).run_with(&file_of(&script.packets));
    assert_eq!((ran.status, ran.text().lines().count()), (1, 16));
}

#[test]
fn an_address_that_is_passed_on_beside_rewritten_ones_is_an_exception_in_text_and_json() {
    let brokers = |addresses: [(&str, u16); 2]| {
        let broker =
            |(id, (host, port)): (i32, (&str, u16))| json!({"nodeId": id, "host": host, "port": port});
        json!({"brokers": Vec::from_iter((1..).zip(addresses).map(broker))})
    };
    let [first, second, relay] = [("10.0.1.1", 9092), ("10.0.1.2", 9092), ("10.0.2.1", 19_092)];
    for (of_broker, for_client, is_exception) in [
        ([first, second], [relay, second], true),
        ([first, second], [relay, ("10.0.2.1", 19_093)], false),
        ([first, second], [first, second], false),
        ([first, relay], [("10.0.2.1", 19_093), relay], false),
    ] {
        let mut script = known_relay();
        script.relay(METADATA, 5, [json!({}), json!({})], [brokers(for_client), brokers(of_broker)]);
        let text = script.output(&["diff"]);
        assert_eq!(text.contains("except"), is_exception, "{text}");
        assert_eq!(script.output(&["check"]).contains("has 1 exception"), is_exception);
        let ran = kdissect(["diff", "--format", "json", "-"]).run_with(&file_of(&script.packets));
        let last: Value = serde_json::from_str(ran.text().lines().last().unwrap()).unwrap();
        if is_exception {
            let expected = json!({
                "kind": "address", "listener": FIRST[1], "atClient": "10.0.1.2:9092", "atBroker": "10.0.1.2:9092",
                "count": 1, "messages": [19],
            });
            assert_eq!(last["exception"], expected);
            assert!(text.contains(last["notes"][0].as_str().unwrap()), "{text}");
        } else {
            assert!(!ran.text().contains("exception"), "{last}");
        }
    }
}

#[test]
fn a_version_that_the_broker_lacks_is_not_routine() {
    let text = with_offer(&[[0, 3, 14], [1, 4, 18], [3, 0, 13], [78, 1, 1], [79, 1, 1]]).output(&["diff"]);
    assert!(text.contains("changes MaxVersion in 1 ApiVersions response (below)"), "{text}");
    assert!(text.contains("~ MaxVersion = 13 -> 14") && text.ends_with("1 different"), "{text}");
    assert!(!text.contains("caps"), "{text}");
}

#[test]
fn an_empty_range_is_info_unless_clients_need_its_api() {
    for (empty, severity, name) in [(78, "info", "ShareFetch"), (3, "error", "Metadata")] {
        let text = with_offer(&[[0, 3, 13], [empty, 1, 0]]).output(&["check"]);
        assert!(text.contains(&format!("{severity}: Message violates")), "{text}");
        assert!(text.contains(&format!("No version is offered of {name}.")), "{text}");
    }
}

#[test]
fn a_request_of_the_relay_is_not_the_copy_of_the_one_that_waits() {
    let asking =
        |topic: &str, creates: bool| json!({"topics": [{"name": topic}], "allowAutoTopicCreation": creates});
    for (forwarded, expected) in
        [("orders", "adds 1 Metadata request"), ("acme-orders", "not compared: 6 messages")]
    {
        let mut script = known_relay();
        script.say(FIRST, Some("shop"), METADATA, 5, &asking("orders", true));
        for (id, creates) in [(5, false), (6, true)] {
            script.say(CHAINED, Some("shop"), METADATA, SHIFT + id, &asking(forwarded, creates));
            script.say(CHAINED, None, METADATA, SHIFT + id, &json!({}));
        }
        script.say(FIRST, None, METADATA, 5, &json!({}));
        let text = script.output(&["diff"]);
        assert!(text.contains(expected) && !text.contains('~') && !text.contains("split"), "{text}");
    }
}

#[test]
fn an_equal_body_outranks_an_equal_id() {
    let mut script = Script::connected(&LEGS);
    (1..=4).for_each(|id| script.nested_write(LEGS, id));
    let legs = [(FIRST, 5), (CHAINED, 6)];
    for (ends, first_id) in legs {
        for (id, value) in (first_id..).zip(["one", "two", "three"]) {
            script.say(ends, Some("kiln"), PRODUCE, id, &write_of("orders", value));
        }
    }
    let text = script.output(&["diff"]);
    assert!(text.ends_with("8 equal, 3 with routine changes"), "{text}");
}

#[test]
fn transformed_writes_with_several_partners_are_not_compared() {
    let mut script = known_relay();
    for (id, value) in [(5, "one"), (6, "two")] {
        script.say(FIRST, Some("shop"), PRODUCE, id, &write_of("orders", value));
    }
    script.say(CHAINED, Some("shop"), PRODUCE, SHIFT + 5, &write_of("orders", "TWO"));
    script.milliseconds += 5000;
    script.write(7, [(); 2].map(|()| write_of("orders", "last")));
    let text = script.output(&["diff"]);
    assert!(
        text.contains("not compared: 3 messages ") && !text.contains('~') && !text.contains("drop"),
        "{text}"
    );
}

#[test]
fn clients_that_connect_at_once_are_told_apart() {
    let firsts = [["10.0.3.1:50001", FIRST[1]], ["10.0.3.1:50002", FIRST[1]]];
    let seconds = [["10.0.2.1:40001", CHAINED[1]], ["10.0.2.1:40002", CHAINED[1]]];
    for (clients, exchanges) in
        [(["till", "shop"], 3), (["till", "shop"], 8), (["shop", "shop"], 3), (["shop", "shop"], 8)]
    {
        let mut script = known_relay();
        [firsts[0], firsts[1], seconds[1], seconds[0]].into_iter().for_each(|ends| script.connect(ends));
        for id in 1..=exchanges {
            let api = if id <= 3 { METADATA } else { PRODUCE };
            let request = |client: usize| match id {
                ..=3 => json!({}),
                _ => write_of("orders", &format!("order {id} of {client}")),
            };
            let response = |client: usize| match id {
                ..=3 => json!({}),
                _ => {
                    json!({"responses": [{"name": "orders", "partitionResponses": [{"baseOffset": 2 * id + client as i32}]}]})
                }
            };
            for (legs, shift) in [(firsts, 0), (seconds, SHIFT)] {
                (0..2).for_each(|one| {
                    script.say(legs[one], Some(clients[one]), api, id + shift, &request(one))
                });
            }
            for (legs, shift) in [(seconds, SHIFT), (firsts, 0)] {
                (0..2).for_each(|one| script.say(legs[one], None, api, id + shift, &response(one)));
            }
        }
        let text = script.output(&["diff"]);
        let pairs = 8 + 4 * exchanges;
        assert!(
            text.ends_with(&format!("{pairs} pairs compared: {pairs} with routine changes")),
            "{clients:?}: {text}"
        );
    }
}

#[test]
fn clearing_the_transaction_or_the_producer_id_is_damage() {
    let batch_with = |fields: Value| {
        let mut request = write_of("orders", "paid");
        let batch = &mut request["topicData"][0]["partitionData"][0]["records"][0];
        batch.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
        request
    };
    let idempotent = |id: i64| json!({"producerId": id, "producerEpoch": 0, "baseSequence": 0});
    let mut transactional = idempotent(7);
    transactional["attributes"] = json!({"isTransactional": true});
    for (received, sent, cleared) in [
        (transactional, idempotent(7), Some("transactional flag")),
        (idempotent(7), json!({}), Some("producer id")),
        (idempotent(7), idempotent(8), None),
    ] {
        let mut script = known_relay();
        script.write(5, [batch_with(received), batch_with(sent)]);
        let text = script.output(&["check"]);
        assert_eq!(text.contains("(relay-damage)"), cleared.is_some(), "{text}");
        assert!(cleared.is_none_or(|name| text.contains(&format!("cleared the {name}"))), "{text}");
    }
}

#[test]
fn a_refusal_is_blamed_on_whoever_has_sent_it() {
    let refusal = acknowledgment(&"orders".into(), 87);
    for is_forwarded in [false, true] {
        let mut script = known_relay();
        let request = write_of("orders", "not JSON");
        if is_forwarded {
            script.relay(PRODUCE, 5, [request.clone(), request], [refusal.clone(), refusal.clone()]);
        } else {
            script.say(FIRST, Some("shop"), PRODUCE, 5, &request);
            script.say(FIRST, None, PRODUCE, 5, &refusal);
        }
        let text = script.output(&["check"]);
        assert_eq!(text.contains("Check the broker log"), is_forwarded, "{text}");
        assert_eq!(text.contains("The relay at 10.0.2.1:19092 rejected"), !is_forwarded, "{text}");
    }
}

#[test]
fn an_error_that_a_broker_has_sent_too_is_not_the_relays_own() {
    for code_of_broker in [87, 10] {
        let mut script = known_relay();
        let request = write_of("bills", "split");
        let [of_broker, of_relay] = [code_of_broker, 87].map(|code| acknowledgment(&"bills".into(), code));
        script.say(CHAINED, Some("relay"), PRODUCE, 900, &request);
        script.say(CHAINED, None, PRODUCE, 900, &of_broker);
        script.milliseconds += 5000;
        script.say(FIRST, Some("shop"), PRODUCE, 5, &write_of("bills", "not JSON"));
        script.say(FIRST, None, PRODUCE, 5, &of_relay);
        let text = script.output(&["check"]);
        assert_eq!(text.contains("rejected the request itself"), code_of_broker != 87, "{text}");
    }
}

#[test]
fn a_dropped_write_without_acks_is_not_retried() {
    for acks in [0, -1] {
        let mut script = known_relay();
        let mut request = write_of("orders", "lost");
        request["acks"] = acks.into();
        script.say(FIRST, Some("shop"), PRODUCE, 5, &request);
        script.write(6, [(); 2].map(|()| write_of("orders", "last")));
        let text = script.output(&["check"]);
        assert!(text.contains("(relay-drop)") && text.contains("a retry can") == (acks != 0), "{text}");
    }
}

#[test]
#[ignore = "needs script"]
fn the_overview_names_a_relay_and_the_command_for_it() {
    for is_relayed in [true, false] {
        let mut script = Script::connected(&LEGS);
        for id in 1..=12 {
            if is_relayed { script.nested(LEGS, id) } else { script.exchange(FIRST, id) }
        }
        let capture = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(capture.path(), file_of(&script.packets)).unwrap();
        let shown = Terminal::run(&format!("$KDISSECT --no-pager {}", capture.path().display()), 120).end();
        for words in ["at 10.0.2.1:19092; each exchange", "kdissect diff"] {
            assert!(
                shown.sent.contains("kdissect list") && shown.sent.contains(words) == is_relayed,
                "{}",
                shown.sent
            );
        }
    }
}

#[test]
fn writes_in_another_order_and_names_that_change_only_sometimes_are_not_routine() {
    for order in [[5, 6], [6, 5]] {
        let mut script = known_relay();
        for (ends, ids, shift) in [(FIRST, [5, 6], 0), (CHAINED, order, SHIFT)] {
            for id in ids {
                script.say(
                    ends,
                    Some("shop"),
                    PRODUCE,
                    id + shift,
                    &write_of("orders", &format!("order {id}")),
                );
            }
        }
        let text = script.output(&["diff"]);
        assert_eq!(text.contains("reorders 1 Produce request"), order[0] == 6, "{text}");
    }
    let mut script = known_relay();
    script.write(5, [write_of("orders", "paid"), write_of("payments", "paid")]);
    let text = script.output(&["diff"]);
    assert!(
        text.contains("except orders -> payments in 1 Produce request") && !text.contains("renames"),
        "{text}"
    );
}

#[test]
fn an_alias_is_routine_unless_two_topics_share_it() {
    for (other, is_merged) in [("bills", false), ("archive", true)] {
        let mut script = known_relay();
        script.write(5, [write_of("parcels", "sent"), write_of("archive", "sent")]);
        script.write(6, [write_of("bills", "paid"), write_of(other, "paid")]);
        let text = script.output(&["diff"]);
        assert_eq!(text.contains("parcels -> archive, but bills leads there too"), is_merged, "{text}");
        assert_eq!(text.contains("renames topics: parcels -> archive"), !is_merged, "{text}");
        assert_eq!(script.output(&["check"]).contains("unexplained: the relay"), is_merged);
    }
}

#[test]
fn a_request_without_a_second_leg_is_dropped_unless_another_connection_can_have_it() {
    for has_other_connection in [false, true] {
        let (alone, other) = (["10.0.3.1:50001", FIRST[1]], ["10.0.2.1:40001", "10.0.1.2:9092"]);
        let mut script = known_relay();
        script.connect(alone);
        script.say(alone, Some("till"), PRODUCE, 1, &write_of("orders", "lost"));
        if has_other_connection {
            script.milliseconds += 500;
            script.connect(other);
            script.say(other, Some("relay"), PRODUCE, 9, &write_of("orders", "LOST"));
        }
        script.close(alone);
        let text = script.output(&["diff"]);
        assert_eq!(text.contains("drops 1 Produce request"), !has_other_connection, "{text}");
        assert_eq!(text.contains("not compared"), has_other_connection, "{text}");
    }
}

#[test]
fn the_login_of_a_relay_is_added_also_late_in_a_capture() {
    let mut script = Script::connected(&[["10.0.3.9:50000", "10.0.1.9:9092"]]);
    script.exchange(["10.0.3.9:50000", "10.0.1.9:9092"], 1);
    script.milliseconds += 5000;
    LEGS.into_iter().for_each(|ends| script.connect(ends));
    script.say(CHAINED, Some("relay"), ("SaslHandshake", 1), 0, &json!({"mechanism": "PLAIN"}));
    script.say(CHAINED, None, ("SaslHandshake", 1), 0, &json!({"mechanisms": ["PLAIN"]}));
    (1..=4).for_each(|id| script.nested_write(LEGS, id));
    let text = script.output(&["diff"]);
    assert!(text.contains("adds 1 SaslHandshake request") && text.contains("8 equal"), "{text}");
    assert!(script.output(&["check"]).contains("(password-unencrypted)"));
}

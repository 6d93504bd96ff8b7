//! A table has a state only while there is evidence for it, and all values of a client.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use super::sentences::{ADMIN, timeline};
use crate::common::conversation::Conversation;
use crate::common::program::{Run, kdissect};

fn stats(talk: &Conversation, by: &str) -> Value {
    kdissect(["stats", "--format", "json", "--by", by, "-"]).run_with(&talk.file()).json()
}

fn log_in(talk: &mut Conversation, port: u16, mechanism: &str, tokens: [&str; 2]) {
    let [token, answer] = tokens.map(|token| STANDARD.encode(token));
    talk.exchange((port, "till"), ("SaslHandshake", 1), json!({"mechanism": mechanism}), json!({}));
    talk.exchange(
        (port, "till"),
        ("SaslAuthenticate", 1),
        json!({"authBytes": token}),
        json!({"authBytes": answer}),
    );
}

#[test]
fn a_login_has_the_outcome_that_the_broker_gave_it() {
    const BEARER: &str = "n,,\x01auth=Bearer abc\x01\x01";
    for (mechanism, tokens, has_versions, expected) in [
        ("PLAIN", ["\0ada\0pass", ""], false, [true, false]),
        ("OAUTHBEARER", [BEARER, ""], false, [true, false]),
        ("OAUTHBEARER", [BEARER, r#"{"status":"invalid_token"}"#], false, [false, true]),
        ("SCRAM-SHA-256", ["n,,n=ada,r=abc", "r=abcd,s=c2FsdA==,i=4096"], false, [false, true]),
        ("GSSAPI", ["opaque", ""], false, [false, false]),
        ("GSSAPI", ["opaque", ""], true, [true, false]),
    ] {
        let mut talk = Conversation::default();
        log_in(&mut talk, 50000, mechanism, tokens);
        if has_versions {
            talk.exchange((50000, "till"), ("ApiVersions", 2), json!({}), json!({}));
        }
        talk.close(50000);
        let phase = &stats(&talk, "connection")["connections"][0]["phases"]["login"];
        assert_eq!(
            ["isComplete", "hasFailed"].map(|key| phase[key] == true),
            expected,
            "{mechanism} {phase}"
        );
        let text = timeline(&talk, &["--connection", "1"]).join("\n");
        assert_eq!(text.contains("authenticated"), expected[0] && !has_versions, "{text}");
        assert_eq!(text.contains("failed"), expected[1], "{text}");
    }
}

#[test]
fn a_client_has_all_its_users_releases_and_settings() {
    let mut talk = Conversation::default();
    for (port, user, release, acks) in
        [(50000, "ada", "3.9.0", 1), (50001, "ada", "3.9.0", 1), (50002, "bo", "4.1.0", -1)]
    {
        log_in(&mut talk, port, "PLAIN", [&format!("\0{user}\0pass"), ""]);
        let software = json!({"clientSoftwareName": "apache-kafka-java", "clientSoftwareVersion": release});
        talk.exchange((port, "till"), ("ApiVersions", 3), software, json!({}));
        talk.exchange((port, "till"), ("Produce", 9), json!({"acks": acks, "timeoutMs": 30_000}), json!({}));
    }
    let text = kdissect(["stats", "--by", "client,profile", "-"]).run_with(&talk.file()).ok();
    for part in [
        "ada, bo",
        "3.9.0, apache-kafka-java 4.1.0",
        "acks=1 (2 requests), all (1 request)",
        "sasl.mechanism=PLAIN",
        ", Java\n",
    ] {
        assert!(text.contains(part), "{part}: {text}");
    }
    assert!(!text.contains("PLAIN (3"), "{text}");
    assert_eq!(stats(&talk, "client")["clients"][0]["principals"], json!(["ada", "bo"]));
}

#[test]
fn deleted_offsets_have_no_lag() {
    let topics = |partitions: Value| json!([{"name": "orders", "partitions": partitions}]);
    for (api, code, expected) in [
        ("DeleteGroups", 0, None),
        ("DeleteGroups", 68, Some(180)),
        ("OffsetDelete", 0, Some(90)),
        ("OffsetDelete", 86, Some(180)),
        ("DeleteTopics", 0, None),
        ("DeleteTopics", 29, Some(180)),
    ] {
        let mut talk = Conversation::default();
        let both = |key: &str, value: i64| {
            topics(json!([{"partitionIndex": 0, key: value}, {"partitionIndex": 1, key: value}]))
        };
        let commit = json!({"groupId": "g", "topics": both("committedOffset", 10)});
        talk.exchange(ADMIN, ("OffsetCommit", 8), commit, json!({"topics": both("errorCode", 0)}));
        let ends = json!({"replicaId": -1, "topics": both("timestamp", -1)});
        talk.exchange(ADMIN, ("ListOffsets", 7), ends, json!({"topics": both("offset", 100)}));
        let (request, response) = match api {
            "DeleteGroups" => {
                (json!({"groupsNames": ["g"]}), json!({"results": [{"groupId": "g", "errorCode": code}]}))
            }
            "DeleteTopics" => (
                json!({"topicNames": ["orders"]}),
                json!({"responses": [{"name": "orders", "errorCode": code}]}),
            ),
            _ => (
                json!({"groupId": "g", "topics": topics(json!([{"partitionIndex": 1}]))}),
                json!({"topics": topics(json!([{"partitionIndex": 1, "errorCode": code}]))}),
            ),
        };
        talk.exchange(ADMIN, (api, 0), request, response);
        assert_eq!(stats(&talk, "group")["groups"][0]["lagRecords"].as_u64(), expected, "{api} {code}");
    }
}

#[test]
fn an_isr_dates_from_the_message_that_lists_it() {
    let mut talk = Conversation::default();
    let leader = json!({"index": 0, "errorCode": 6, "currentLeader": {"leaderId": 2, "leaderEpoch": 1}});
    let request = json!({"acks": 1, "topicData": [{"name": "orders", "partitionData": [{"index": 0}]}]});
    talk.exchange(
        ADMIN,
        ("Produce", 10),
        request,
        json!({"responses": [{"name": "orders", "partitionResponses": [leader]}]}),
    );
    let listing = json!({"partitionIndex": 0, "leaderId": 2, "leaderEpoch": 1, "replicaNodes": [1, 2], "isrNodes": [1, 2]});
    talk.exchange(
        ADMIN,
        ("Metadata", 9),
        json!({}),
        json!({"topics": [{"name": "orders", "partitions": [listing]}]}),
    );
    let tables = stats(&talk, "leader");
    let rows = tables["leaders"].as_array().unwrap().iter();
    let found = rows.map(|row| (row["message"].as_u64().unwrap(), row["replicas"].as_array().unwrap().len()));
    assert_eq!(Vec::from_iter(found), [(2, 0), (4, 2)]);
}

#[test]
fn a_transaction_with_abort_markers_is_not_open() {
    let counts = |order: &[&str]| {
        let mut talk = Conversation::default();
        let producer = json!({"transactionalId": "till", "producerId": 7});
        for api in ["InitProducerId", "AddOffsetsToTxn"].iter().chain(order) {
            let (request, response) = match *api {
                "WriteTxnMarkers" => (json!({"markers": [{"producerId": 7}]}), json!({})),
                "AddOffsetsToTxn" => (producer.clone(), json!({})),
                _ => (json!({"transactionalId": "till"}), json!({"producerId": 7})),
            };
            talk.exchange((50000, "till"), (api, 1), request, response);
        }
        let row = &stats(&talk, "transactional-id")["transactionalIds"][0];
        ["aborted", "open"].map(|key| row[key].as_u64().unwrap())
    };
    assert_eq!(counts(&["InitProducerId"]), [0, 1]);
    assert_eq!(counts(&["WriteTxnMarkers", "InitProducerId"]), [1, 0]);
    assert_eq!(counts(&["InitProducerId", "WriteTxnMarkers"]), [1, 0]);
}

#[test]
fn the_end_of_an_established_tls_connection_is_no_failure_to_connect() {
    let mut talk = Conversation::default();
    talk.connect(50000);
    talk.send(50000, &[&[23, 3, 3, 0, 80][..], &[0xa7; 80]].concat());
    talk.close(50000);
    // The capture begins after the handshakes of TCP and TLS.
    talk.packets.drain(..3);
    let keys = ["--keylog", "samples/captures/kafka_python_tls.keys"];
    let lines = timeline(&talk, &[&keys[..], &["--connection", "1"]].concat());
    assert!(lines.is_empty(), "{lines:?}");

    let mut talk = Conversation::default();
    talk.connect(50000);
    let hello = [&[3, 3][..], &[7; 32], &[0, 0, 2, 0x13, 1, 1, 0]].concat();
    talk.send(50000, &[&[22, 3, 1, 0, 45, 1, 0, 0, 41][..], &hello].concat());
    talk.close(50000);
    let lines = timeline(&talk, &["--connection", "1"]);
    assert!(lines[0].ends_with("closed after the TLS ClientHello"), "{lines:?}");
}

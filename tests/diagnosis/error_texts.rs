//! Error messages as input. The law: a generated message gets exactly its own explanation, in any spelling and among
//! any log lines, and no other line is repeated in the output.

use fastrand::Rng;
use kdissect::inspect::error_text::{ErrorText, MAX_CLUES};
use kdissect::protocol::schema::ErrorCode;

use crate::common::program::{Run, kdissect};
use crate::common::{catalogue, folded, seed};

const SECRET: &str = "opensesame";

/// Lines that resemble errors of Kafka, or have its words, and must not be explained.
const UNRELATED: &[&str] = &[
    "sasl.password = opensesame",
    "\tmax.request.size = 1048576",
    "\tsocket.request.max.bytes = 369296129",
    "INFO Kafka consumer is at offset 1213486160",
    "DEBUG Received FETCH response from broker 1 (apiVersion=12, correlationId=7): errorCode=0",
    "DEBUG kafka: Metadata response v9, error=NONE",
    "INFO Kafka sent SASL_HANDSHAKE request with correlation id 3",
    "ERROR java.util.concurrent.TimeoutException: the database is slow",
    "ERROR kafka sink: com.example.storage.ResourceNotFoundException: opensesame",
    "ERROR {\"error\":\"invalid_request\"} from https://me:9092@login.example.com",
    "ERROR kafka: cannot open the file of topic a: [Errno 13], error code 13",
    "kafka: invalid configuration (a setting is missing)",
    "org.apache.kafka.connect.errors.ConnectException: java.sql.SQLException: Connection refused",
    "DEBUG kafka: closing a connection (disconnected)",
    "ERROR curl: wrong version number",
    "ERROR kafka.server: ZooKeeper: Connection refused",
    "kafka-1 | java.io.IOException: Packet len 4194399 is out of range!",
    "ERROR [nioEventLoopGroup-1] Frame size (700000123) larger than max length",
    "WARN kafka: dropped (disconnected=false, correlationId=6) due to a version mismatch",
    "INFO kafka: response size 1234 for the range 1 to 5",
    "kafka.streams: the store is not ready; rebalance in progress",
    "KafkaException: the token endpoint returned {\"error\":\"invalid_request\"}",
    "Failed to fetch metadata v2 from https://api.example.com",
    "ERROR consumer: GET https://api.example.com: connection reset",
    "ERROR kafka consumer: redis.exceptions.ConnectionError: Connection refused",
    "kafka.common.errors.SerializationException: no Avro\nCaused by: java.net.UnknownHostException: schemas",
    "KafkaError{code=_VALUE_SERIALIZATION,str=[Errno 111] Connection refused}",
    "kafka producer: Schema Registry: connect ECONNREFUSED 192.0.2.1:443",
    "kafka.connect.errors.DataException: Failed to serialize data\nCaused by: Connection refused",
    "Confluent.Kafka.ProduceException: Local: Key serialization error\n ---> HttpRequestException: Connection refused",
    "INFO kafka.topic=INVALID_REQUEST dlq-topic=CORRUPT_MESSAGE",
    "ERROR smtp: SSL handshake failed",
    "kafka.common.errors.SerializationException: connection refused\n\tat kafka.schemaregistry.client.A.b(A.java:1)",
    "java.net.UnknownHostException: db, in the Postgres driver",
    "org.apache.pulsar.client.api.PulsarClientException$ProducerFencedException: fenced",
    "pika.exceptions.ConnectionClosedByBroker: see the broker's log",
    "psql: SASL authentication failed",
    "ERROR the image has an invalid checksum",
    "DEBUG called from\n\tat org.apache.kafka.common.errors.NotCoordinatorException.describe(Errors.java:9092)",
];

fn titles(text: &str) -> Vec<String> {
    ErrorText::read(catalogue(), text).explanations.into_iter().map(|each| each.title).collect()
}

fn explained(text: &str) -> String {
    folded(&kdissect(["errors", text]).run().ok())
}

fn spelled(name: &str, random: &mut Rng) -> String {
    let camel: String =
        name.split('_').map(|word| word[..1].to_owned() + &word[1..].to_lowercase()).collect();
    match random.u8(..5) {
        0 => name.to_owned(),
        1 => name.to_lowercase(),
        2 => format!("RD_KAFKA_RESP_ERR_{name}"),
        3 => format!("kafka.errors.{camel}Error"),
        _ => format!("org.apache.kafka.common.errors.{camel}Exception"),
    }
}

/// A message, and the start of the title of its explanation.
fn generate(random: &mut Rng) -> (String, String) {
    match random.u8(..3) {
        0 => {
            let error = random.choice(ErrorCode::all()).unwrap();
            (format!("Kafka failed with {}", spelled(error.name, random)), format!("{}, ", error.name))
        }
        1 => {
            let bytes =
                random.choice([b"HTTP", b"GET ", b"SSH-", b"\x16\x03\x01\x02", b"\x2a\0\0\0"]).unwrap();
            let size = i32::from_be_bytes(*bytes);
            let start = random.choice(["invalid response size ", "frame too large, frame_length="]).unwrap();
            (format!("Kafka: {start}{size}"), format!("Size {size} "))
        }
        _ => {
            let api = random.choice(Vec::from_iter(catalogue().apis())).unwrap();
            let (name, version) = (&api.name, random.choice(api.versions.iter()).unwrap());
            let forms = [
                format!("{name}Request_v{version}"),
                format!("{name} request (version: {version})"),
                format!("request (apiKey={}, apiVersion={version})", api.key),
            ];
            (format!("Kafka failed: {}", random.choice(forms).unwrap()), format!("{name}Request v{version}"))
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_message_is_explained_once_among_other_lines() {
    let mut random = Rng::with_seed(seed());
    for _ in 0..600 {
        let (message, title) = generate(&mut random);
        let line = match random.u8(..4) {
            0 => format!("[2026-01-05 10:00:00,123] WARN {message} (app.Main)"),
            1 => format!("{{\"password\":\"{SECRET}\",\"stack\":\"x\\n{message}\\n\\tat a.B.c(B.java:1)\"}}"),
            2 => format!("\x1b[31m{message}\x1b[0m"),
            _ => message,
        };
        let count = random.usize(1..4);
        let mut lines = [UNRELATED, &vec![&*line; count]].concat();
        random.shuffle(&mut lines);
        let read = ErrorText::read(catalogue(), &lines.join(random.choice(["\n", "\r\n"]).unwrap()));
        let [only] = &read.explanations[..] else { panic!("{line}: {read:?}") };
        assert!(only.title.starts_with(&title), "{line}: {}", only.title);
        assert_eq!((only.count, lines.join("\n").lines().nth(only.line - 1).unwrap()), (count, &*line));
        assert!(!format!("{read:?}").contains(SECRET), "{line}");
    }
}

#[test]
fn unrelated_lines_are_not_explained() {
    for line in UNRELATED {
        assert_eq!(titles(line), [""; 0], "{line}");
    }
}

#[test]
fn errors_that_resemble_unrelated_lines_are_explained() {
    for (line, title) in [
        ("serialization-worker | kafka: connection refused", "The connection was refused"),
        ("Broker: Group rebalance in progress", "REBALANCE_IN_PROGRESS"),
        ("kafka server: a rebalance of this group is in progress", "REBALANCE_IN_PROGRESS"),
        ("kafka: {\"error\":\"INVALID_REQUEST\"}", "INVALID_REQUEST"),
        ("ERROR [http-nio-8080-exec-1] kafka: connection reset", "The connection was closed"),
        ("[Producer clientId=redis-source] SSL handshake failed", "The TLS handshake failed"),
    ] {
        assert!(explained(line).starts_with(title), "{line}");
    }
}

#[test]
fn only_an_absurd_size_is_called_wrong() {
    for (size, meaning) in
        [(369_296_129, "16 03 03 01"), (1_213_486_160, "HTTP"), (0x1b00_0000, "little-endian")]
    {
        let text = explained(&format!("Invalid receive (size = {size} larger than 104857600)"));
        assert!(text.contains(meaning) && text.contains("will not help"), "{text}");
    }
    for size in [120_000_123, 150 << 20] {
        let text = explained(&format!("Invalid receive (size = {size} larger than 104857600)"));
        assert!(
            text.contains("too large") && !text.contains("will not help") && !text.contains("TLS"),
            "{text}"
        );
    }
}

#[test]
fn a_size_of_another_parser_gets_no_claims_about_kafka() {
    for line in [
        "java.io.IOException: Len error 1195725856",
        "kafka-1:9092 | Packet len1195725856 is out of range!",
        "Unreasonable length = 1195725856\n\tat org.apache.jute.BinaryInputArchive.readRecord(A.java:1)",
        "kafka sink: thrift: Frame size (1195725856) larger than max length (16384000)",
        "grpc: received message larger than max, length 1195725856",
    ] {
        let text = explained(line);
        assert!(
            text.contains("47 45 54 20") && text.contains("HTTP request") && text.contains("port PORT"),
            "{text}"
        );
        assert!(["speak Kafka", "Kafka reads", "9092"].iter().all(|claim| !text.contains(claim)), "{text}");
    }
    for line in ["Invalid receive (size = 1195725856)", "kafka: bad frame length 1195725856"] {
        let text = explained(&format!("Len error 1195725856\n{line}"));
        assert!(text.matches("speak Kafka").count() == 1 && text.contains("port 9092"), "{text}");
    }
}

#[test]
fn different_sizes_are_counted_apart_and_crowd_out_nothing() {
    let line = |more| format!("Invalid receive (size = {})\n", 120_000_000 + more);
    let log = (0..3000).chain([1]).map(line).collect::<String>() + "Invalid receive (size = 1213486160)";
    let read = ErrorText::read(catalogue(), &log);
    assert_eq!(
        Vec::from_iter(read.explanations.iter().map(|each| (&*each.title, each.count))),
        [
            ("Size 120000000 was rejected", 1),
            ("Size 120000001 was rejected", 2),
            ("Size 120000002 was rejected", 1),
            ("Other sizes were rejected too", 2997),
            ("Size 1213486160 is the start of an HTTP response", 1)
        ]
    );
}

#[test]
fn a_stored_cluster_id_is_not_that_of_a_request() {
    for stored in [
        "kafka.common.InconsistentClusterIdException: a differs from b in meta.properties",
        "Invalid cluster.id in: /data/meta.properties",
    ] {
        assert_eq!(titles(stored), ["A log directory belongs to another cluster"]);
    }
    assert_eq!(
        titles("INCONSISTENT_CLUSTER_ID in FETCH response"),
        ["INCONSISTENT_CLUSTER_ID, error code 104"]
    );
}

#[test]
fn a_mismatch_must_be_that_of_the_correlation_id() {
    for (line, count) in [
        ("correlation ID mismatch", 1),
        ("correlation id (7) does not match request (0)", 1),
        ("correlationId=7, the epoch does not match", 0),
    ] {
        assert_eq!(titles(line).len(), count, "{line}");
    }
}

#[test]
fn a_vague_clue_yields_to_a_precise_one() {
    let trace = "buffer underrun\n    at decode (kafkajs/requests/metadata/v5/response.js:30:17)";
    let after = |api| titles(&format!("Kafka failed: {api}Response v6\n{trace}")).pop().unwrap();
    assert_eq!(after("Fetch"), "Metadata");
    assert!(after("Metadata").contains("layout"));
    let sentence = "kafka: this node is not the current leader";
    assert!(explained(sentence).contains("guess"));
    assert!(!explained(&format!("{sentence}\ntype: NOT_LEADER_OR_FOLLOWER")).contains("guess"));
}

#[test]
fn each_argument_is_explained_once() {
    let ran = kdissect(["--hex", "got NOT_COORDINATOR", "--hex", "got UNKNOWN_MEMBER_ID"]).run();
    for part in ["argument 1: NOT_COORDINATOR", "argument 2: UNKNOWN_MEMBER_ID"] {
        assert_eq!(folded(&ran.errors).matches(part).count(), 1, "{}", ran.errors);
    }
}

#[test]
fn a_field_has_its_path_its_lines_and_its_page() {
    let text = explained("Error reading field 'brokers': Error reading field 'host': in MetadataResponse v1");
    for part in ["Brokers[].Host", "+-- NodeId int32", "kdissect page Metadata --api-version 1", "earlier"] {
        assert!(text.contains(part), "{part}: {text}");
    }
    assert!(!text.contains("ThrottleTimeMs") && !text.contains("DescribeCluster"), "{text}");
    let text = explained("Error reading field 'brokers': Error reading field 'host'");
    assert!(text.contains("does not name the message") && text.contains("DescribeCluster"), "{text}");
}

#[test]
fn a_stack_frame_names_the_structure_but_no_error() {
    let null = "non-nullable field name was serialized as null\n\tat a.CreateTopicsRequestData";
    let text = explained(&format!("{null}$CreatableTopicConfig.read(A.java:1)"));
    assert!(text.contains("Topics[].Configs[].Name") && !text.contains("Topics[].Name"), "{text}");
    let frame = "  File \"kafka/a.py\", line 7, in b\n    raise Errors.NotCoordinatorError(\n";
    assert_eq!(
        titles(&format!("{frame}kafka.errors.UnknownMemberIdError")),
        ["UNKNOWN_MEMBER_ID, error code 25"]
    );
}

#[test]
fn an_unsupported_version_has_its_release() {
    let text = explained("UnsupportedVersionException: the node does not support FETCH with version 13");
    assert!(text.contains("Kafka 3.1") && !text.contains("error code 35"), "{text}");
    assert!(explained("unsupported version 3 of the Fetch request").contains("removed in Kafka 4.0"));
}

#[test]
fn keywords_count_within_one_clause() {
    assert_eq!(
        titles("kafka: this node is not the current leader"),
        ["NOT_LEADER_OR_FOLLOWER, error code 6"]
    );
    assert_eq!(titles("kafka: this node is not. The current leader is"), [""; 0]);
}

#[test]
fn local_errors_of_librdkafka_get_the_code_with_the_same_meaning() {
    for local in ["Local: Unknown partition", "KafkaError{code=_UNKNOWN_TOPIC,val=-188}"] {
        assert_eq!(titles(local), ["UNKNOWN_TOPIC_OR_PARTITION, error code 3"]);
    }
}

#[test]
fn errors_of_the_client_get_no_error_code() {
    for local in [
        "Local: Unknown group",
        "Undefined offset with no reset policy for partitions: [orders-0]",
        "Commit cannot be completed since the group has already rebalanced",
        "org.apache.kafka.common.errors.TimeoutException: Expiring 3 record(s) for orders-0",
        "RecordTooLargeException: 2000088 bytes when serialized, above max.request.size",
    ] {
        let titles = titles(local);
        assert!(titles.len() == 1 && !titles[0].contains("error code"), "{local}: {titles:?}");
    }
}

#[test]
fn running_out_of_memory_counts_only_while_reading_a_size() {
    let trace =
        |class| format!("java.lang.OutOfMemoryError\n\tat org.apache.kafka.{class}.readFrom(A.java:1)");
    assert_eq!((titles(&trace("NetworkReceive")).len(), titles(&trace("BufferPool")).len()), (1, 0));
}

#[test]
fn the_last_line_records_the_bytes() {
    for (text, command) in [
        ("kafka-1.invalid:9094/1: NOT_COORDINATOR", "kdissect proxy -w kafka.pcapng kafka-1.invalid:9094"),
        ("ssl://[::1]:9093/1: NOT_COORDINATOR", "kdissect proxy --tls -w kafka.pcapng '[::1]:9093'"),
        ("kafka-1.invalid:9094/1: invalid response size 352518912", "tcp port 9094"),
        ("NOT_COORDINATOR sasl.password = opensesame:9094", "tcp port 9092"),
        ("NOT_COORDINATOR user.info=me:19094 broker=b.invalid:9094", "kafka.pcapng b.invalid:9094"),
        ("$(reboot):9094 --listen:9094 NOT_COORDINATOR", "tcp port 9092"),
    ] {
        let text = explained(text).replace('"', "'");
        assert!(text.trim_end().ends_with(command), "{text}");
    }
}

#[test]
fn text_without_bytes_is_explained_and_refused() {
    let log = format!("{SECRET} is the password\nInvalid receive (size = 369296129 larger than 104857600)\n");
    let explanation = kdissect(["errors", "-"]).run_with(log.as_bytes()).ok();
    for arguments in [&["-"][..], &["list", "-"], &["check", "-"]] {
        let ran = kdissect(arguments).run_with(log.as_bytes());
        assert_eq!((ran.status, ran.text()), (2, ""), "{arguments:?}");
        assert!(
            ran.errors.contains("no bytes found") && ran.errors.ends_with(&explanation),
            "{}",
            ran.errors
        );
        assert!(!ran.errors.contains(SECRET), "{}", ran.errors);
    }
}

#[test]
fn an_id_that_looks_like_bytes_does_not_hide_the_error() {
    let start = "The commit of the consumer in the billing service has failed with NOT_COORDINATOR, so it will retry soon";
    let is_explained =
        |hex| kdissect(["-"]).run_with(format!("{start}: {hex}").as_bytes()).errors.contains("next step");
    assert!(is_explained("00000000000000004bf92f3577b34da6"));
    assert!(!is_explained("0000000a0012000000000001ffff"));
}

#[test]
fn unrecognized_text_gets_the_next_step_and_is_not_repeated() {
    let ran = kdissect(["errors", "it broke, password=opensesame"]).run();
    assert_eq!(ran.status, 2);
    assert!(ran.errors.contains("tcpdump") && !ran.errors.contains(SECRET), "{}", ran.errors);
}

#[test]
fn the_limit_is_reported() {
    let line = |version| format!("Kafka failed: FetchRequest v{version}\n");
    for (lines, status) in [(MAX_CLUES, 0), (MAX_CLUES + 1, 1)] {
        let log: String = (0..lines).map(line).collect();
        let ran = kdissect(["errors", "-", "--format", "json"]).run_with(log.as_bytes());
        assert_eq!((ran.status, &ran.json()["omitted"]), (status, &status.into()));
    }
}

#[test]
fn verbose_output_of_tcpdump_gets_the_command_that_records() {
    let text = "10:00:00.000001 IP (tos 0x0, ttl 64, id 7, offset 0, flags [DF], proto TCP (6), length 80)\n    \
                127.0.0.1.40000 > 127.0.0.1.9092: Flags [P.], cksum 0xfe44 (incorrect -> 0x1a2b), seq 1:29, length 28\n";
    let ran = kdissect(["-"]).run_with(text.repeat(3).as_bytes());
    assert!(ran.errors.contains("-w kafka.pcap") && !ran.errors.contains("checksum"), "{}", ran.errors);
}

#[test]
fn wording_alone_does_not_prove_that_a_message_is_about_kafka() {
    let assumptions = |text: &str| {
        let explanations = ErrorText::read(catalogue(), text).explanations;
        assert!(!explanations.is_empty(), "{text}");
        explanations.iter().flat_map(|each| &each.about).filter(|line| line.contains("This assumes")).count()
    };
    for text in ["invalid correlation id", "Error reading field 'host'", "failed Heartbeat v2"] {
        assert_eq!([assumptions(text), assumptions(&format!("kafka: {text}"))], [1, 0], "{text}");
    }
}

/// Messages in the formats of the clients, with a part of their explanation. NAME is a client id, topic or group.
#[rustfmt::skip]
const EVERYDAY: &[(&str, &str)] = &[
    // Name lookup.
    ("[Producer clientId=NAME] Error connecting to node b:9092 (id: 1 rack: null)\njava.net.UnknownHostException: b", "The broker advertises a name"),
    ("%3|1.2|FAIL|NAME#producer-1| [thrd:b:9092/bootstrap]: Failed to resolve 'b:9092': Try again (in state CONNECT)", "name in bootstrap.servers"),
    ("failed to dial: failed to open connection to b:443: dial tcp: lookup b: no such host", "could not be resolved"),
    (r#"{"logger":"kafkajs","message":"getaddrinfo ENOTFOUND b","clientId":"NAME"}"#, "could not be resolved"),
    ("kafka.conn: <BrokerConnection client_id=NAME, node_id=1>: DNS lookup failed", "could not be resolved"),
    ("brod_client: [{{\"b\",9092},nxdomain}]", "could not be resolved"),
    ("Error connecting to node b:9092 (id: -1 rack: null)\njava.net.UnknownHostException: b", "nc -vz b 9092"),
    // Connect.
    ("[Consumer clientId=NAME, groupId=NAME] Connection to node 2 (b/192.0.2.1:9092) could not be established", "its advertised.listeners"),
    ("[kafka-producer-network-thread | NAME] Connection to node -1 (b/192.0.2.1:9092) could not be established", "bootstrap server failed"),
    ("[RaftManager id=1] Connection to node 2 (c/192.0.2.1:9093) could not be established", "controller.quorum.voters"),
    ("topic NAME: dial tcp 192.0.2.1:9092: connect: connection refused", "was refused"),
    ("unable to dial: dial tcp 192.0.2.1:443: i/o timeout; group: NAME, broker: 1", "did not answer"),
    ("aiokafka: [Errno 111] Connect call failed ('192.0.2.1', 9092)", "was refused"),
    // TLS.
    ("kafka: x509: certificate is valid for a, not b", "not valid for the host name"),
    ("kafka: x509: certificate has expired", "has expired or is not valid yet"),
    ("[AdminClient clientId=NAME] SSL handshake failed\njavax.net.ssl.SSLHandshakeException: PKIX path building failed", "does not trust the issuer"),
    ("kafka: remote error: tls: certificate required", "requires a client certificate"),
    ("[thrd:ssl://b:9093/1]: SSL handshake failed: Disconnected", "The listener is plaintext"),
    ("[SocketServer nodeId=1] Failed authentication with /192.0.2.1 (SSL handshake failed)", "A plaintext client or a health check"),
    // The first request.
    ("[Producer clientId=NAME] Cancelled in-flight API_VERSIONS request, node -1 being disconnected", "The listener expects TLS"),
    ("[thrd:sasl_ssl://b:9093/1]: Disconnected while requesting ApiVersion", "already uses TLS"),
    ("kafka: out of available brokers: EOF", "Net.TLS"),
    ("client/metadata got an error from broker -1: EOF", "TLS or SASL settings do not match"),
    ("kafka.conn ERROR <BrokerConnection node_id=bootstrap-0>: socket disconnected", "TLS or SASL settings do not match"),
    ("{{kpro_req,#Ref<0.1>,api_versions,0,false,[]},\n  closed}", "first request got no response"),
    // Authentication.
    ("[Consumer clientId=NAME, groupId=NAME] Connection to node -1 terminated during authentication", "no verdict on its credentials"),
    ("NAME#consumer-1: Disconnected: the broker might require SASL authentication", "The listener requires SASL"),
    ("kafka: unexpected request during authentication", "before SASL authentication"),
    ("KafkaError{code=_AUTHENTICATION,val=-169}", "could not authenticate"),
    ("kafka server: the broker does not support this SASL mechanism", "UNSUPPORTED_SASL_MECHANISM"),
    // Later.
    ("[ReplicaFetcher replicaId=2] fetch of NAME-0 failed\njava.io.IOException: disconnected before the response was read", "A follower's replica fetcher"),
    ("[Consumer clientId=NAME, groupId=NAME] poll timeout has expired", "max.poll.interval.ms"),
    ("TimeoutException: Topic NAME not present in metadata", "no metadata for the topic"),
    ("TimeoutException: Expiring 3 record(s) for NAME-0:120000 ms", "delivery.timeout.ms"),
    ("NAME#producer-1: NAME [0]: Local: Queue full", "buffer is full"),
    ("[thrd:b:9092/bootstrap]: Disconnected (after 600000ms in state UP)", "an idle connection"),
    ("kafka: error while consuming NAME/0: read: connection reset", "was closed"),
    ("[Producer clientId=NAME] metadata: {NAME=LEADER_NOT_AVAILABLE}", "LEADER_NOT_AVAILABLE"),
    ("metadata: {NAME=UNKNOWN_TOPIC_OR_PARTITION, NAME=UNKNOWN_TOPIC_OR_PARTITION}", "UNKNOWN_TOPIC_OR_PARTITION"),
    ("metadata: my-topic=LEADER_NOT_AVAILABLE", "LEADER_NOT_AVAILABLE"),
    ("kafka: topic NAME NOT_ENOUGH_REPLICAS", "NOT_ENOUGH_REPLICAS"),
    ("Not authorized to access topics: [NAME, NAME]", "TOPIC_AUTHORIZATION_FAILED"),
    ("Not authorized to access group: NAME", "GROUP_AUTHORIZATION_FAILED"),
    ("TopicPartition(topic='NAME', partition=0) failed with error code 6", "NOT_LEADER_OR_FOLLOWER, error code 6"),
    ("client.id=NAME: the request failed with error code 6", "may be NOT_LEADER_OR_FOLLOWER"),
    ("[thrd:b:9092/bootstrap]: Disconnected (after 179ms in state UP)", "it was not idle"),
    ("unable to dial: dial tcp: lookup b.example: operation was canceled", "may well be right"),
    ("kafka: dial tcp: lookup b2f1: no such host", "nc -vz b2f1 PORT"),
    ("KafkaJSError: getaddrinfo EAI_AGAIN b", "nc -vz b PORT"),
    ("kafka: dial tcp: lookup me:opensesame@b: no such host", "nc -vz HOST PORT"),
    ("KafkaJSError: The producer is disconnected", "sent nothing"),
    ("KafkaError{code=_PARTITION_EOF,val=-191}", "Nothing has failed"),
    ("KafkaError{code=_INVALID_ARG,str=No such configuration property: sasl.jaas.config}", "sasl.username"),
    ("KafkaJSNotImplemented: Snappy compression not implemented", "for this codec"),
    ("kafka: message to topic NAME: circuit breaker is open", "fails at once"),
    ("kafka.common.errors.TimeoutException: Timeout expired while awaiting InitProducerId", "__transaction_state"),
    ("kafka: read tcp 192.0.2.1:50000->192.0.2.2:9092: i/o timeout", "was established"),
    ("topic not available: NAME: Broker: Unknown topic or partition", "UNKNOWN_TOPIC_OR_PARTITION"),
    ("kafka reader: error reading partition 0 of NAME at offset 12: unexpected EOF", "was closed"),
    ("Heartbeat failed for group NAME because it is rebalancing", "REBALANCE_IN_PROGRESS"),
    // Error codes without their names.
    ("[2] Invalid Message: a description", "CORRUPT_MESSAGE, "),
    ("[7] Request Timed Out: a description", "REQUEST_TIMED_OUT, "),
    ("Broker: Invalid message size", "INVALID_FETCH_SIZE"),
    ("kafka server: this replica assignment is invalid", "INVALID_REPLICA_ASSIGNMENT"),
    ("POLICY_VIOLATION: these do not satisfy our policy", "POLICY_VIOLATION, "),
];

/// Everything that is printed about a text.
fn everything(text: &str) -> String {
    format!("{:?}", ErrorText::read(catalogue(), text))
}

fn with_names(message: &str, mut name: impl FnMut() -> String) -> String {
    message.split("NAME").map(str::to_owned).reduce(|start, part| start + &name() + &part).unwrap()
}

#[test]
fn everyday_errors_are_explained_by_their_stage() {
    for (message, part) in EVERYDAY {
        let text = with_names(message, || "orders".to_owned());
        assert!(everything(&text).contains(part), "{text}: {}", everything(&text));
        assert_eq!(titles(&text).len(), 1, "{text}");
    }
}

#[test]
#[ignore = "slow"]
fn renaming_the_client_topic_or_group_changes_no_explanation() {
    const WORDS: &str = "jdbc rest redis zookeeper kafka sarama broker ssl disconnected enotfound invalid_record \
                         NOT_COORDINATOR policy-violation FetchRequest serialized replica-fetcher bootstrap job \
                         my-topic my.topics a_group the-client my-group-id a-member a-partition a-topic-name";
    const UNEXPLAINED: [&str; 3] = [
        "clientId=NAME: connection refused",
        "batch job for topic NAME failed with error code 1",
        "INFO [Consumer clientId=NAME, groupId=NAME] Assigned to NAME-0, NAME-1",
    ];
    let words = Vec::from_iter(WORDS.split(' '));
    let mut random = Rng::with_seed(seed());
    let mut name = || {
        let parts = Vec::from_iter((0..random.usize(1..4)).map(|_| *random.choice(&words).unwrap()));
        parts.join(random.choice(["-", "_", "."]).unwrap())
    };
    for message in EVERYDAY
        .iter()
        .map(|(message, _)| *message)
        .chain(UNEXPLAINED)
        .filter(|message| message.contains("NAME"))
    {
        let usual = everything(&with_names(message, || "orders".to_owned()));
        for _ in 0..25 {
            let renamed = with_names(message, &mut name);
            assert_eq!(everything(&renamed), usual, "{renamed}");
        }
    }
}

#[test]
fn a_disconnect_beside_a_failed_connect_is_the_same_event() {
    let failed = "[Producer clientId=a] Connection to node -2 (b/192.0.2.1:9092) could not be established";
    assert_eq!(titles(&format!("{failed}\n[Producer clientId=b] Node -2 disconnected.")).len(), 2);
    for (disconnect, lines_between, count) in [
        ("Node -2 disconnected.", 0, 1),
        ("Bootstrap broker b:9092 (id: -2 rack: null) disconnected", 3, 1),
        ("Node 2 disconnected.", 0, 2),
        ("Node -2 disconnected.", 50, 2),
        ("Cancelled in-flight METADATA request due to node -2 being disconnected", 0, 2),
    ] {
        let disconnect = format!("[Producer clientId=a] {disconnect}");
        let between = "\nINFO all is well".repeat(lines_between) + "\n";
        for text in [[failed, &disconnect].join(&between), [&disconnect, failed].join(&between)] {
            assert_eq!(titles(&text).len(), count, "{text}");
        }
    }
}

#[test]
fn a_bare_number_is_only_a_guess() {
    assert!(!everything("the broker responded with error code 1").contains("guess"));
    let bare = everything("the call failed with error code 1");
    assert!(bare.contains("guess") && bare.contains("port PORT"), "{bare}");
    for other in ["batch job failed with error code 1", "kafka-topics.sh exited with error code 1"] {
        assert_eq!(titles(other), [""; 0], "{other}");
    }
}

#[test]
fn a_detail_overrides_the_usual_explanation() {
    let large = "120000123 larger than";
    for (message, detail, usual, instead) in [
        ("kafka: NETWORK_EXCEPTION", "[ReplicaFetcher replicaId=2]", "written twice", "fetches again"),
        ("NOT_ENOUGH_REPLICAS", "cannot verify the partition of a transaction", "min.insync", "coordinator"),
        ("INVALID_TXN_STATE", "not added to the transaction", "transaction calls", "verification failed"),
        ("kafka: UNSUPPORTED_VERSION", "in ApiVersionsResponse", "or a feature", "normal negotiation"),
        (
            "Failed authentication with b (SSL handshake failed)",
            "[SocketServer id=1]",
            "both sides",
            "Find the client",
        ),
        (
            "kafka: UNSUPPORTED_VERSION for ApiVersionsRequest",
            "Disconnecting",
            "normal negotiation",
            "gave up",
        ),
        (
            "SSL handshake failed",
            "(channelId=192.0.2.1:9093-192.0.2.2:50000-3)",
            "both sides",
            "Find the client",
        ),
        ("FENCED_MEMBER_EPOCH", "a greater member epoch", "does not match", "is greater"),
        ("9000 bytes when serialized, larger than", "buffer.memory", "max.request.size", "buffer.memory"),
        (&format!("Invalid receive, size {large}"), "524288", "socket.request.max.bytes", "uses SASL"),
        ("kafka: bad frame size 120000123", "(invalid response size)", "A broker's", "client's own limit"),
        ("Invalid response size 352518912", "ssl://b:9093/1", "Enable TLS", "already uses TLS"),
        ("Disconnected in state APIVERSION_QUERY", "ssl://b:9093/1", "expects TLS", "already uses TLS"),
    ] {
        let has = |text: &str| [usual, instead].map(|part| everything(text).contains(part));
        assert_eq!(has(message), [true, false], "{message}");
        assert_eq!(has(&format!("{message} {detail}")), [false, true], "{message} {detail}");
    }
}

#[test]
fn an_unsupported_api_has_its_reason() {
    for (text, first_title, part) in [
        ("the node does not support METADATA", "The listener does not serve Metadata", "KRaft controller"),
        (
            r#"{"a":"node does not support METADATA","b":"2026-01-05"}"#,
            "The listener does not",
            "KRaft controller",
        ),
        ("the node does not support VOTE", "The listener does not serve Vote", "a broker's listener"),
        ("api key VOTE with version 0 is not enabled", "The listener does not serve Vote", "do not know"),
        ("api key PRODUCE with version 2 is not enabled", "One side does not", "removed in Kafka 4.0"),
        ("api key METADATA with version 99 is not enabled", "One side does not", "Version 99 is unknown"),
        ("the broker does not support PRODUCE (ours: 0..2, theirs: 3..9)", "One side does not", "Produce"),
        (
            "IncompatibleBrokerVersion: MetadataRequest has nothing between 0 and 3",
            "One side does not",
            "Metadata",
        ),
        ("the node does not support INIT_PRODUCER_ID", "One side does not", "Kafka 0.11"),
        ("the node does not support METADATA with version 12", "One side does not", "Metadata v12"),
        (
            "node does not support METADATA with version in range [4,12]. The supported range is [0,2]",
            "The broker is too old",
            "v4-12",
        ),
        ("{unsupported_vsn_range,produce,{0,2},{3,12}}", "The client is too old", "removed in Kafka 4.0"),
        (
            "#{api => fetch,reason => incompatible_version_ranges,\n  received => {4,17},supported => {0,3}}",
            "The client is too old",
            "Fetch v3",
        ),
        ("{:unsupported_vsn_range, :join_group, {0, 1}, {2, 6}}", "The broker does not support", "4.0.1"),
        ("api with key 11 and unsupported version 1", "The broker does not support JoinGroup", "4.0.0"),
        ("api with key 11 and unsupported version 9", "One side does not", "JoinGroup v9"),
    ] {
        assert!(titles(text)[0].starts_with(first_title), "{text}: {:?}", titles(text));
        assert!(everything(text).contains(part), "{text}: {}", everything(text));
    }
}

#[test]
fn the_next_step_fits_the_earliest_stage_and_has_the_port() {
    for (text, command) in [
        ("a:9092/1: NOT_COORDINATOR\n[thrd:a:9092/bootstrap]: b:9094/2: no such host", "nc -vz b 9094"),
        ("kafka: dial tcp: lookup b on 192.0.2.1:53: no such host", "nc -vz b PORT"),
        ("kafka: read tcp 192.0.2.1:50000->192.0.2.2:31000: connection reset", "tcp port 31000"),
        ("Connection to node -1 (b/192.0.2.1:6667) could not be established", "tcp port 6667"),
        ("aiokafka: Connect call failed ('192.0.2.1', 443)", "tcp port 443"),
        ("b:9092/1: 9000 bytes when serialized, larger than the limit", "application.log"),
        ("InvalidGroupIdException: group management needs a group.id", "application.log"),
        ("JoinGroup failed: INVALID_GROUP_ID", "tcp port 9092"),
        ("kafka.common.errors.InvalidConfigurationException: bad PEM keystore", "application.log"),
        ("SerializationException: no Avro\nCaused by: Connection refused", "application.log"),
        ("ERROR redis: connection refused\nERROR kafka: something new", "tcp port 9092"),
        ("Get http://schemas:8081/subjects: connection refused", "application.log"),
        ("ERROR redis: connection refused\nNOT_COORDINATOR", "tcp port 9092"),
        ("Local: Bad message format", "tcp port 9092"),
        ("Local: Invalid argument", "application.log"),
        ("Local: Queue full\nkafka: connection refused", "tcp port 9092"),
        ("bootstrap.servers = [b:19094]\nNOT_COORDINATOR", "tcp port 19094"),
        ("NOT_COORDINATOR\n\tat a.B.c(B.java:9094)", "tcp port 9092"),
        ("NOT_COORDINATOR for ssl://me:9094,opensesame@b", "tcp port 9092"),
    ] {
        let found = ErrorText::read(catalogue(), text).next_step.command;
        assert!(found.ends_with(command), "{text}: {found}");
    }
}

#[test]
fn a_capture_has_a_condition_unless_the_text_shows_traffic() {
    for (text, has_condition) in [
        ("ERROR kafka: something new", true),
        ("kafka.common.errors.InvalidTopicException", true),
        ("kafka.common.errors.InvalidTopicException\nNOT_COORDINATOR", false),
        ("kafka: connection refused", false),
    ] {
        let step = ErrorText::read(catalogue(), text).next_step;
        assert!(step.command.contains("tcpdump"), "{text}");
        assert_eq!(step.about.starts_with("If "), has_condition, "{text}");
    }
}

#[test]
fn a_line_break_after_the_exception_changes_no_explanation() {
    for (message, _) in EVERYDAY {
        let message = with_names(message, || "orders".to_owned());
        let with =
            |gap| everything(&format!("org.apache.kafka.common.errors.TimeoutException:{gap}{message}"));
        for gap in ["\n", " \r\n  "] {
            assert_eq!(with(gap), with(" "), "{message}");
        }
    }
    for time in ["[2026-01-05 10:00:00]", "10:00:00.123"] {
        assert_eq!(
            titles(&format!("kafka CommitFailedException: \n{time} kafka: connection refused")).len(),
            2
        );
    }
}

#[test]
fn an_exception_without_a_message_hides_no_error() {
    for (class, prefix) in [
        ("kafka CommitFailedException", "ERROR"),
        ("java.sql.SQLException", "app-1 |"),
        ("org.apache.kafka.common.errors.DisconnectException", "[main] WARN"),
        ("org.apache.kafka.common.errors.TimeoutException", "[2026-01-05 10:00:00]"),
        ("org.apache.kafka.common.errors.TimeoutException", "10:00:00.123"),
    ] {
        let lines = [format!("{class}: "), format!("{prefix} kafka: no route to host")];
        assert_eq!(titles(&lines.join("\n")), [titles(&lines[0]), titles(&lines[1])].concat(), "{class}");
    }
}

#[test]
fn the_layout_of_a_message_does_not_pass_for_a_diagnosis() {
    let admits = |text| everything(text).contains("does not recognize");
    assert!(admits("kafka: FetchRequest v0 failed for a new reason"));
    assert!(!admits("kafka: FetchRequest v0 failed with UNSUPPORTED_VERSION"));
}

#[test]
fn a_long_list_of_offsets_takes_linear_time() {
    let time = |item: &str, end: &str| {
        let text = format!("NOT_COORDINATOR {}{end}", item.repeat(8000));
        let start = std::time::Instant::now();
        assert_eq!(titles(&text).len(), 1);
        start.elapsed()
    };
    // A space ends the search for the `@` after a password. Without one, each pair must not search the whole list.
    let with_spaces = time("a:9092@ ", "");
    assert!(time("a:1234,", "") < 20 * with_spaces);
    assert!(time("a:9092,", "@") < 20 * with_spaces);
}

#[test]
fn a_local_error_of_librdkafka_has_the_explanation_of_its_counterpart() {
    for text in ["Local: Unknown partition", "KafkaError{code=_UNKNOWN_TOPIC,val=-188}", "Local_UnknownTopic"]
    {
        assert_eq!(titles(text), ["UNKNOWN_TOPIC_OR_PARTITION, error code 3"], "{text}");
    }
    assert_eq!(titles("Local: Unknown group"), ["A local error of librdkafka"]);
}

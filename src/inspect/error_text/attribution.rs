//! Decides whose message a log entry is. Other software has timeouts, checksums and error codes too, and the logs of
//! connectors and applications mix its errors with Kafka's.

use std::sync::LazyLock;

use super::entry::LogEntry;
use super::keywords::Keywords;
use super::librdkafka;
use super::next_step::is_usual_port;

/// The software that an entry is about, which need not be the one that logged it.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Attribution {
    Kafka,
    Other,
    Unknown,
}

/// Signs of equal weight.
struct Signs {
    attribution: Attribution,
    keywords: &'static [&'static str],
    /// Texts in lower case, for signs that depend on punctuation.
    marks: &'static [&'static str],
    has_port: fn(i64) -> bool,
}

/// From the strongest to the weakest.
const SIGNS: [Signs; 6] =
    [SERVICES_OF_CLIENTS, KAFKA_SIGNATURES, OTHER_SOFTWARE, BOOTSTRAP_ADDRESSES, OTHER_PORTS, KAFKA_WORDS];

/// The number of [`SIGNS`] that outweigh a stack trace.
const STRONGER_THAN_FRAMES: usize = 5;

/// Kafka's clients call these servers themselves, and wrap the errors in their own.
const SERVICES_OF_CLIENTS: Signs = Signs {
    attribution: Attribution::Other,
    keywords: &[
        "registering|retrieving * schema",
        "serialization|deserialization exception & schemaregistry client",
        // A serializer never connects to a broker.
        "serialization|deserialization exception|error & refused|econnrefused|enotfound|pkix",
        "serialization|deserialization exception|error & net connect|unknown|socket|no|ssl * exception",
        "to|error|key|value serialize|deserialize|serializing|deserializing|serialization|deserialization & \
         refused|econnrefused|enotfound|pkix",
        "to serialize|deserialize & net connect|unknown|socket|no|ssl * exception",
        "oidc|jwks",
        "token endpoint",
    ],
    marks: &[],
    has_port: |_| false,
};

/// The code that speaks Kafka's protocol prints these, whatever the application around it does.
const KAFKA_SIGNATURES: Signs = Signs {
    attribution: Attribution::Kafka,
    keywords: &[
        "kafka common errors|network|protocol",
        "kafka clients|errors|js",
        "kafkajs|aiokafka|rdkafka|thrd|kgo|kerr|kpro",
        "producer|consumer|client client id",
        "network client",
        "replica fetcher",
        "connection|connecting to node",
        "bootstrap|seed broker",
        "out of available brokers",
        "no resolvable bootstrap",
        "unsupported vsn range",
        "invalid receive",
        "invalid * response size",
        "message|request of length",
        "reading * array|string|bytes of size|length",
    ],
    marks: &["kafka server: ", "kafkaerror{", "#producer-", "#consumer-", "[socketserver "],
    has_port: |_| false,
};

const OTHER_SOFTWARE: Signs = Signs {
    attribution: Attribution::Other,
    keywords: &[
        "sql|jdbc|psql|psycopg|postgres|postgresql|mysql|mariadb|sqlite|hikari",
        "redis|jedis|mongo|mongodb|cassandra|elasticsearch|opensearch|clickhouse|etcd|hdfs",
        "mqtt|amqp|rabbitmq|rabbit|pika|kombu|activemq|jms|pulsar|nats|celery",
        "grpc|thrift|smtp|imap|ldap|ftp|sftp|curl|urllib|schemaregistry",
        "g rpc",
        "schema registry & refused|econnrefused",
        "kafka schemaregistry client",
        "rest|http client|service|connection",
        "adjusted frame length",
        // ZooKeeper, and the wording of its parser.
        "zookeeper|keeper|jute",
        "len error",
        "packet len",
        "unreasonable length",
        // Processes, the operating system and TLS libraries number their errors too.
        "exit|exited|job|script|process|command|container * error code",
        "socket|os|system|windows|ssl|tls|http error code",
        "open * file",
    ],
    marks: &["http://", "https://"],
    has_port: |_| false,
};

/// A client takes such an address for a broker, even if its port is usual for other software.
const BOOTSTRAP_ADDRESSES: Signs = Signs {
    attribution: Attribution::Kafka,
    keywords: &[],
    marks: &["bootstrap.servers", "/bootstrap:"],
    has_port: |_| false,
};

const OTHER_PORTS: Signs = Signs {
    attribution: Attribution::Other,
    keywords: &[],
    marks: &[],
    has_port: |port| matches!(port, 1433 | 1521 | 2181 | 3306 | 5432 | 5672 | 6379 | 8081 | 9200 | 27017),
};

/// An application that uses Kafka has these in all of its errors.
const KAFKA_WORDS: Signs = Signs {
    attribution: Attribution::Kafka,
    keywords: &[
        "kafka|librdkafka|kcat|kafkacat|sarama|brod|redpanda",
        "broker|brokers|topic|topics|coordinator|rebalance|rebalancing",
        "consumer group",
        "node does not support",
        "request api key",
        "bootstrap server|servers",
        "leader|member|producer epoch",
        "partition|partitions & offset|offsets|leader|replica|replicas",
        "produce request|response",
        "api version|versions request|response",
        // The operations that the Java client names when they time out, and its settings.
        "transactional state|id",
        "init producer id",
        "awaiting end|add|txn * txn|commit",
        "committing offsets",
        "committed offset|offsets",
        "offset commit|fetch request|response|failed",
        "position for partition",
        "offsets by times",
        "in sync replica|replicas",
        "max block ms",
        "max poll interval|records",
        // The states of librdkafka's connections.
        "state apiversion query",
        "state auth handshake|req|legacy",
        // kafka-go and franz-go.
        "failed to open connection to & failed to dial",
        "unable to dial",
    ],
    marks: &["client/metadata", "consumer/x/", "producer/x/"],
    has_port: is_usual_port,
};

impl Attribution {
    pub fn of(entry: &LogEntry) -> Attribution {
        static KEYWORDS: LazyLock<Keywords<usize>> = LazyLock::new(|| {
            let of_rank = |rank: usize| SIGNS[rank].keywords.iter().map(move |pattern| (*pattern, rank));
            Keywords::new((0..SIGNS.len()).flat_map(of_rank))
        });
        // A number by itself is a question to kdissect, not the message of some program.
        if entry.words.len() == 1 {
            return Attribution::Kafka;
        }
        let found = KEYWORDS.find(entry);
        let ports =
            Vec::from_iter(entry.prose().filter(|at| is_port(entry, *at)).filter_map(|at| entry.number(at)));
        for (rank, signs) in SIGNS.iter().enumerate() {
            // The innermost frame that tells anything is the closest to the socket.
            if rank == STRONGER_THAN_FRAMES
                && let Some(rank) = KEYWORDS.first_in_frames(entry)
            {
                return SIGNS[rank].attribution;
            }
            if found.iter().any(|each| each.value == rank)
                || signs.marks.iter().any(|mark| entry.contains(mark))
                || ports.iter().copied().any(signs.has_port)
            {
                return signs.attribution;
            }
        }
        if librdkafka::has_network_error(entry) { Attribution::Kafka } else { Attribution::Unknown }
    }
}

/// Python and Erlang print an address as a tuple.
fn is_port(entry: &LogEntry, at: usize) -> bool {
    matches!(entry.gap(at), ":" | "\"," | "\", " | "', ")
}

#[cfg(test)]
mod tests {
    use super::Attribution::{Kafka, Other, Unknown};
    use super::*;

    #[test]
    fn the_strongest_sign_decides() {
        for (text, attribution) in [
            ("kafka: connection refused", Kafka),
            ("kafka sink: redis: connection refused", Other),
            ("redis sink: [Producer clientId=a] connection refused", Kafka),
            ("[thrd:background]: no OIDC token: connection refused", Other),
            ("dial tcp 192.0.2.1:9092: connection refused", Kafka),
            ("kafka sink: dial tcp 192.0.2.1:5432: connection refused", Other),
            ("mq.example:5672/bootstrap: connection refused", Kafka),
            ("invalid url in bootstrap.servers: mq.example:6379", Kafka),
            ("bootstrap.servers is set; redis: connection refused", Other),
            ("Timeout expired after 60000ms while awaiting EndTxn(true)", Kafka),
            ("delivery failed: Local: Timed out", Kafka),
            ("ping printer.local: Timed out", Unknown),
            ("Timeout expired while waiting for the transaction", Unknown),
            ("dial tcp 192.0.2.1:54321: connection refused", Unknown),
            ("refused\n\tat org.postgresql.A.b(A.java:1)\n\tat org.apache.kafka.C.d(C.java:1)", Other),
            ("refused\n\tat org.apache.kafka.C.d(C.java:1)\n\tat org.postgresql.A.b(A.java:1)", Kafka),
            ("clientId=kafka-app: the batch has a bad record", Unknown),
        ] {
            assert_eq!(LogEntry::new(text).attribution(), attribution, "{text}");
        }
    }
}

//! Logs that describe messages but do not have their bytes. They are named, with the way to get the bytes.

use crate::input::text::place::{Piece, PlacedError, TextErrorKind};
use crate::input::text::unwrap::head;
use crate::inspect::error_text::{DEFAULT_PORT, tcpdump};

/// A kind of log.
#[derive(PartialEq, Eq, Debug)]
pub(in crate::input::text) struct KnownLog {
    /// Texts of which a line has one. Those with a `*` are two texts in this order.
    marks: &'static [&'static str],
    name: &'static str,
    /// What it lacks, as the continuation of its name.
    lack: &'static str,
    /// The way to get the bytes that is particular to it, if any.
    advice: &'static str,
}

impl KnownLog {
    /// Names the log, and says `how` to record the bytes.
    pub fn message(&self, has_payloads: bool, how: &str) -> String {
        let KnownLog { name, lack, advice, .. } = self;
        let lack = if has_payloads { ", so only its payloads are decoded, not whole messages" } else { lack };
        format!(
            "this is {name}{lack}; {advice}record them {how}, or without root with \
             `strace -f -ttt -yy -xx -s 10000000 -o client.trace COMMAND`"
        )
    }

    /// The error for such a log, or the note if it `has_payloads`.
    pub fn named_at(&'static self, at: usize, has_payloads: bool) -> PlacedError {
        let message = self.message(has_payloads, &format!("with `{}`", tcpdump(DEFAULT_PORT)));
        PlacedError { at, message, kind: TextErrorKind::LogWithoutBytes { log: self, has_payloads } }
    }
}

const JAVA_ADVICE: &str = "with TLS, run Java with -Djavax.net.debug=ssl:record:plaintext, or ";

/// A log counts as the first of these that it has a line of.
static KNOWN: [KnownLog; 11] = [
    KnownLog {
        marks: &["Completed request:"],
        name: "a broker request log",
        lack: ", which has the fields of messages but not their bytes",
        advice: "",
    },
    KnownLog {
        marks: &["javax.net.ssl|", ", WRITE: TLSv1", ", READ: TLSv1"],
        name: "a Java TLS debug log (javax.net.debug)",
        lack: " without the plaintext",
        advice: "run Java with -Djavax.net.debug=ssl:record:plaintext, or ",
    },
    KnownLog {
        marks: &["%*|*[thrd:", "[thrd:*]: ", "|rdkafka#"],
        name: "a librdkafka log",
        lack: ", which does not contain message bytes at any debug level",
        advice: "",
    },
    KnownLog {
        marks: &["\"kafkajs\"", "[Connection] *(key: "],
        name: "a kafkajs log",
        lack: " without readable bytes (it filters them by default)",
        advice: "for the bytes of failed responses, set KAFKAJS_DEBUG_PROTOCOL_BUFFERS=1 and \
                 KAFKAJS_LOG_LEVEL=debug; for all messages, ",
    },
    KnownLog {
        marks: &["aiokafka.", "<AIOKafkaConnection "],
        name: "an aiokafka log",
        lack: ", which does not contain message bytes",
        advice: "",
    },
    KnownLog {
        marks: &["<BrokerConnection ", "<KafkaConnection ", "kafka.protocol.parser", "kafka.conn:"],
        name: "a kafka-python log",
        lack: " without message bytes",
        advice: "from release 3.0 on, set the logger `kafka` to DEBUG, or ",
    },
    KnownLog {
        marks: &["[Sarama] ", "[sarama] ", "client/metadata ", "client/brokers ", "Connected to broker at "],
        name: "a sarama log",
        lack: ", which does not contain message bytes",
        advice: "",
    },
    KnownLog {
        marks: &["wrote * v*bytes_written", "read * v*bytes_read", "opening connection to broker"],
        name: "a franz-go log",
        lack: ", which does not contain message bytes",
        advice: "",
    },
    KnownLog {
        marks: &[
            "(kafka.server.",
            "(kafka.log.",
            "(kafka.network.",
            "(kafka.cluster.",
            "(kafka.coordinator.",
            "[BrokerServer id=",
            "[KafkaServer id=",
            "[SocketServer ",
            "[ReplicaManager broker=",
            "[GroupCoordinator ",
            "[RaftManager ",
        ],
        name: "a Kafka broker log",
        lack: ", which does not contain message bytes",
        advice: "",
    },
    KnownLog {
        marks: &[
            "[Producer clientId=",
            "[Consumer clientId=",
            "[Consumer instanceId=",
            "[AdminClient clientId=",
            "org.apache.kafka.clients.NetworkClient",
            "o.a.k.clients.NetworkClient",
            "with header RequestHeader(apiKey=",
        ],
        name: "a Kafka Java client log",
        lack: ", which does not contain message bytes at any level",
        advice: JAVA_ADVICE,
    },
    KnownLog {
        marks: &[".* > *.*: Flags ["],
        name: "the summary that tcpdump prints",
        lack: ", without the bytes of packets",
        advice: "add -X, or ",
    },
];

/// Returns the error for a known log, with the position of its first line.
pub(in crate::input::text) fn without_bytes(text: &str) -> Option<PlacedError> {
    let has = |line: &str, mark: &str| {
        mark.split('*').try_fold(line, |rest, part| Some(rest.split_once(part)?.1)).is_some()
    };
    KNOWN.iter().find_map(|log| {
        let is_possible = |mark: &&&str| mark.split('*').all(|part| text.contains(part));
        let marks: Vec<&&str> = log.marks.iter().filter(is_possible).collect();
        marks.first()?;
        let line =
            Piece::whole(text).lines().find(|line| marks.iter().any(|mark| has(head(line.text), mark)))?;
        Some(log.named_at(line.at, false))
    })
}

/// Whether a text has lines of Java's TLS library, whose dumps are mostly certificates and encrypted records.
pub(in crate::input::text) fn is_of_tls(text: &str) -> bool {
    text.contains("javax.net.ssl|") || text.contains(": TLSv1")
}

/// Whether many lines have a log level, so that the lines of a client may follow.
pub(in crate::input::text) fn is_like_log(text: &str) -> bool {
    let has_level =
        |line: &&str| ["DEBUG", "INFO", "WARN", "\"level\""].iter().any(|level| head(line).contains(level));
    text.lines().filter(has_level).count() * 8 > text.lines().count()
}

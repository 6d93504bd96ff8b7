//! A real broker refuses faulty Produce requests and accepts their repairs, and a real consumer reads the records.

use std::io::{ErrorKind, Read, Write};
use std::net::TcpStream;
use std::process::Command;
use std::thread::sleep;
use std::time::Duration;

use fastrand::Rng;
use kdissect::protocol::codec::hex::digits;

use super::bugs::{BUGS, Information, Stage};
use super::inside::diagnosis;
use super::sender::{Batch, Carrier, Plan, TOPIC};
use crate::common::broker::RealBroker;
use crate::common::program::{Run, kdissect};
use crate::common::{report, seed};

/// Sends a request, and returns the response unless the broker closes the connection.
fn exchange(address: &str, request: &[u8]) -> Option<Vec<u8>> {
    let mut stream = TcpStream::connect(address).unwrap();
    stream.set_read_timeout(Some(Duration::from_secs(60))).unwrap();
    stream.write_all(request).unwrap();
    let mut size = [0; 4];
    if let Err(error) = stream.read_exact(&mut size) {
        assert!(!matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut), "no answer");
        return None;
    }
    let mut content = vec![0; u32::from_be_bytes(size) as usize];
    stream.read_exact(&mut content).unwrap();
    Some(content)
}

/// Whether the broker appends the batch of a Produce request v7.
fn accepts(address: &str, request: &[u8]) -> bool {
    // The correlation id, the count and name of the topic, and the count and index of the partition come first.
    let error_code = 4 + 4 + 2 + TOPIC.len() + 4 + 4;
    exchange(address, request).is_some_and(|response| response[error_code..][..2] == [0, 0])
}

/// A Produce request v7 with one batch.
fn plan(rng: &mut Rng, stage: Stage) -> Plan {
    let partitions = vec![vec![Batch::random(rng, 0).without_producer()]];
    Plan { carrier: Carrier::Produce(7), partitions, ..Plan::random(rng, stage) }
}

/// The lines that `ReadRecords.java` prints for the records of a request.
fn lines(plan: &Plan) -> Vec<String> {
    let hex = |bytes: &Option<Vec<u8>>| bytes.as_deref().map_or("null".to_owned(), digits);
    let batch = &plan.partitions[0][0];
    let mut lines = Vec::new();
    for record in &batch.records {
        let time = batch.base_timestamp + record.timestamp_delta;
        let headers =
            record.headers.iter().map(|(key, value)| format!(" {key}={}", digits(value.as_bytes())));
        lines.push(format!(
            "{time} {} {}{}",
            hex(&record.key),
            hex(&record.value),
            String::from_iter(headers)
        ));
    }
    lines
}

#[test]
#[ignore = "needs Java, Maven and Kafka"]
fn a_broker_accepts_the_repairs_of_requests_that_it_refuses() {
    let mut rng = Rng::with_seed(seed());
    // The records have fixed timestamps, which the default retention would have passed.
    let broker = RealBroker::start(&[("EXTRA_PROPERTIES", "log.retention.ms=-1")]);
    let address = &broker.address("PLAINTEXT");
    // A Metadata request v0 creates the topic.
    let metadata = [b"\0\0\0\x18\0\x03\0\0\0\0\0\x01\xff\xff\0\0\0\x01\0\x08", TOPIC.as_bytes()].concat();
    let first = plan(&mut rng, Stage::Batch);
    let is_ready = (0..120).any(|_| {
        exchange(address, &metadata).unwrap();
        sleep(Duration::from_millis(500));
        accepts(address, &first.frame(None))
    });
    assert!(is_ready);

    let mut expected = lines(&first);
    let mut repaired = 0;
    let is_of_batch = |stage| matches!(stage, Stage::Batch | Stage::Compressed);
    for known in
        BUGS.iter().filter(|known| is_of_batch(known.stage) && known.information == Information::Kept)
    {
        let mut plans = std::iter::repeat_with(|| plan(&mut rng, known.stage)).take(200);
        let plan = plans.find(|plan| diagnosis(plan, &plan.frame(Some(known.bug))).is_some()).unwrap();
        let faulty = plan.frame(Some(known.bug));
        assert!(!accepts(address, &faulty), "{:?}", known.bug);
        let ran = kdissect(["--repair", "--format", "raw", "-"]).run_with(&faulty);
        if ran.status == 0 {
            assert!(accepts(address, &ran.bytes), "{:?}: {}", known.bug, ran.errors);
            expected.extend(lines(&plan));
            repaired += 1;
        } else {
            println!("{:?}: {}", known.bug, ran.errors);
        }
    }
    report(format_args!(
        "the broker refused {repaired} different faulty requests, and accepted their repairs"
    ));
    assert!(repaired >= 20);

    let class_path = Command::new("tests/kafka/classpath.sh").run().ok();
    let mut java = Command::new("java");
    java.args(["-Dfile.encoding=UTF-8", "-Dstdout.encoding=UTF-8", "-cp", class_path.trim()]);
    let read = java.args(["tests/kafka/ReadRecords.java", address, TOPIC]).run().ok();
    assert_eq!(Vec::from_iter(read.lines()), expected);
}

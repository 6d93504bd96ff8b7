//! The recipe for live decryption in `docs/recording.md`, with a real client and a real broker.

use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};

use crate::common::broker::{CERTIFICATES, RealBroker};
use crate::common::program::{Run, kdissect};

/// The number of producers, each of which sends one request with records.
const PRODUCERS: usize = 8;
const CLIENT: &str = r#"
import ssl, sys, kafka
broker, authority, count = sys.argv[1:]
for index in range(int(count)):
    context = ssl.create_default_context(cafile=authority)
    context.maximum_version = ssl.TLSVersion.TLSv1_3 if index % 2 else ssl.TLSVersion.TLSv1_2
    producer = kafka.KafkaProducer(bootstrap_servers=broker, security_protocol="SSL", ssl_context=context)
    producer.send("orders", b"value").get(60)
    producer.close()
"#;

/// A process that does not outlive a failed test.
struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        _ = self.0.kill();
        _ = self.0.wait();
    }
}

#[test]
#[ignore = "needs Java, Kafka, tcpdump and kafka-python"]
fn each_connection_of_a_running_client_is_decrypted() {
    let broker = RealBroker::with_tls("");
    let address = broker.address("SSL");
    let keys = broker.folder().join("keys.txt");
    std::fs::write(&keys, "").unwrap();
    let mut capture = Command::new("tcpdump");
    capture.args(["-i", "any", "-U", "-w", "-", "port", address.rsplit(':').next().unwrap()]);
    let mut capture = Running(capture.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap());
    let mut remarks = BufReader::new(capture.0.stderr.take().unwrap()).lines();
    assert!(remarks.any(|line| line.unwrap().contains("listening")));
    let mut list = kdissect(["list", "--keylog", keys.to_str().unwrap(), "-"]);
    let mut list =
        Running(list.stdin(capture.0.stdout.take().unwrap()).stdout(Stdio::piped()).spawn().unwrap());
    let output = BufReader::new(list.0.stdout.take().unwrap());
    let (sender, lines) = std::sync::mpsc::channel();
    std::thread::spawn(move || output.lines().try_for_each(|line| sender.send(line.unwrap())));

    let arguments = ["-c", CLIENT, &address, &format!("{CERTIFICATES}/ca.pem"), &PRODUCERS.to_string()];
    Command::new("python3").args(arguments).env("SSLKEYLOGFILE", &keys).run().ok();
    let mut connections = std::collections::BTreeSet::new();
    while connections.len() < PRODUCERS {
        let line =
            lines.recv_timeout(std::time::Duration::from_secs(60)).expect("a Produce request is missing");
        assert!(!line.contains("no secrets"), "{line}");
        if let Some((before, _)) = line.split_once("→ Produce") {
            connections.insert(before.split_whitespace().last().unwrap().to_owned());
        }
    }
}

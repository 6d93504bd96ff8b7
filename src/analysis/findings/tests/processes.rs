//! Clients that share an address, as they do behind NAT.

use crate::analysis::findings::testing::*;

#[test]
fn different_libraries_are_different_processes() {
    let is_guessed = |library: &str| {
        let greet = |talk: &mut Talk, port, name: &str| {
            let software = [text("ClientSoftwareName", name), text("ClientSoftwareVersion", "2.8.0")];
            talk.exchange(port, ("ApiVersions", 3), 1, &software, &[]);
        };
        let mut talk = checked();
        talk.client_id = "in";
        greet(&mut talk, 50100, "librdkafka");
        talk.read_from(50100, "orders");
        talk.client_id = "out";
        greet(&mut talk, 50200, library);
        talk.write_to(50200, "invoices");
        talk.close(50100, true);
        talk.close(50200, true);
        talk.finish().findings().summary.concat().contains("a guess")
    };
    assert!(is_guessed("librdkafka") && !is_guessed("apache-kafka-java"));
}

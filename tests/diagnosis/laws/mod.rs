//! Laws that hold for every recording, from any vantage point.
//!
//! `cargo test` tries a sample, and `cargo test --test integration laws -- --ignored` all recordings.
//!
//! | Variable | Effect |
//! |---|---|
//! | `LAWS_ONLY` | Selects the recordings whose names contain one of these comma-separated texts |
//! | `LAWS_SEED` | Selects other packets to drop; 1 by default |
//! | `LAWS_OUT` | Names a directory for the captures that violate a law |

mod bystanders;
mod exceptions;
mod less_evidence;
mod pairing;
mod recording;
mod unrelated_traffic;
mod vantage;

use recording::{Packet, Recording};

/// The recordings that `cargo test` tries.
const SAMPLE: &str = "healthy/idle.librdkafka,lost/offset_reset.kafkajs,slow/slow_responses.librdkafka,\
                      stuck/open_transaction.kafkajs,connecting/bootstrap_refused.kafkajs,java_transactions";

/// A violation of a law by one variant of a recording.
struct Violation {
    /// The id of the finding, or the name of the count.
    id: String,
    text: String,
}

/// Receives the name of a variant, its packets and its violations.
type Verdicts<'v> = &'v mut dyn FnMut(&str, &[Packet], Vec<Violation>);

/// Tries a law on the selected recordings, and reports all violations together.
fn hold(law: fn(&Recording, Verdicts<'_>), selection: &str) {
    let selection = std::env::var("LAWS_ONLY").unwrap_or_else(|_| selection.to_owned());
    let (mut lines, mut variants) = (Vec::new(), 0);
    for recording in Recording::selected(&selection) {
        law(&recording, &mut |variant, packets, mut violations| {
            variants += 1;
            violations.retain(|violation| !exceptions::has(&recording.name, variant, &violation.id));
            let name = format!("{}.{variant}", recording.name.replace('/', "."));
            if let Some(directory) = std::env::var_os("LAWS_OUT").filter(|_| !violations.is_empty()) {
                std::fs::create_dir_all(&directory).unwrap();
                let path = std::path::Path::new(&directory).join(format!("{name}.pcap"));
                std::fs::write(path, recording::file(packets)).unwrap();
            }
            lines.extend(violations.iter().map(|Violation { id, text }| format!("[{id}] {name}: {text}")));
        });
    }
    assert!(variants > 0, "no recording matches {selection}");
    lines.sort();
    assert!(lines.is_empty(), "{} violations in {variants} variants:\n{}", lines.len(), lines.join("\n"));
}

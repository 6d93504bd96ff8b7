//! Laws that hold for every recording, from any vantage point.
//!
//! `.ci/run` tries a sample, and `.ci/run long` a part of all recordings, which
//! differs from law to law. With `KDISSECT_EXHAUSTIVE=1`, it tries them all.
//!
//! | Variable | Effect |
//! |---|---|
//! | `LAWS_ONLY` | Selects the recordings whose names contain one of these comma-separated texts |
//! | `LAWS_SEED` | Selects other packets to drop; 1 by default |
//! | `LAWS_OUT` | Names a directory for the captures that violate a law, each with its violations |

mod agreement;
mod bystanders;
mod exceptions;
mod file_order;
mod filters;
mod late_start;
mod less_evidence;
mod merged_ends;
mod missed_packets;
mod missing_parts;
mod one_reading;
mod pairing;
mod partial_copies;
mod periods;
mod recording;
mod relayed;
mod scrubbing;
mod unrelated_traffic;
mod vantage;
mod withheld_keys;

use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use kdissect::findings::Finding;

use crate::common::sweep::Sweep;
use recording::{Packet, Recording};

/// The recordings that each change tries.
const SAMPLE: &str = "healthy/idle.librdkafka,lost/offset_reset.kafkajs,slow/slow_responses.librdkafka,\
                      stuck/open_transaction.kafkajs,connecting/bootstrap_refused.kafkajs,java_transactions,\
                      connecting/advertised_refused.librdkafka";

/// A violation of a law by one variant of a recording.
struct Violation {
    /// The id of the finding, or the name of the count.
    id: String,
    text: String,
}

/// A violation for each finding whose id the truth lacks, or has only with a lower severity.
fn added(truth: &[Finding], mut found: Vec<Finding>) -> Vec<Violation> {
    found.retain(|found| {
        !truth.iter().any(|known| known.kind.id == found.kind.id && known.severity >= found.severity)
    });
    let violation = |found: &Finding| Violation {
        id: found.kind.id.to_owned(),
        text: format!("new {}", recording::describe(found)),
    };
    found.iter().map(violation).collect()
}

/// Receives the name of a variant, its packets and its violations.
type Verdicts<'v> = &'v mut dyn FnMut(&str, &[Packet], Vec<Violation>);

/// Tries a law on all recordings, thinned by `factor`. Its name gives each law another part of them.
fn hold_for_all(name: &str, law: fn(&Recording, Verdicts<'_>), factor: u32) {
    let all = Recording::files("").map(|(recording, _)| recording);
    let sweep = Sweep::whole().thinned_by(factor);
    let part = Vec::from_iter(all.filter(|recording| sweep.takes_named(&format!("{name} {recording}"))));
    hold(law, &part.join(","));
}

/// Tries a law on the selected recordings, and reports all violations together.
fn hold(law: fn(&Recording, Verdicts<'_>), selection: &str) {
    let selection = std::env::var("LAWS_ONLY").unwrap_or_else(|_| selection.to_owned());
    let files: Vec<_> = Recording::files(&selection).collect();
    assert!(!files.is_empty(), "no recording matches {selection}");
    let next = AtomicUsize::new(0);
    let work = || {
        let own = std::iter::from_fn(|| files.get(next.fetch_add(1, Ordering::Relaxed)));
        own.flat_map(|(name, path)| violations(law, &Recording::read(name.clone(), path))).collect::<Vec<_>>()
    };
    let mut lines: Vec<String> = thread::scope(|scope| {
        let count = thread::available_parallelism().map_or(1, usize::from);
        let threads: Vec<_> = (0..count).map(|_| scope.spawn(work)).collect();
        threads.into_iter().flat_map(|thread| thread.join().unwrap()).collect()
    });
    lines.sort();
    assert!(lines.is_empty(), "{} violations:\n{}", lines.len(), lines.join("\n"));
}

/// A line for each violation by the variants of a recording.
fn violations(law: fn(&Recording, Verdicts<'_>), recording: &Recording) -> Vec<String> {
    let mut all = Vec::new();
    law(recording, &mut |variant, packets, violations| {
        let name = format!("{}.{variant}", recording.name.replace('/', "."));
        let lines: Vec<_> =
            violations.iter().map(|Violation { id, text }| format!("[{id}] {name}: {text}")).collect();
        if let Some(directory) = std::env::var_os("LAWS_OUT").filter(|_| !lines.is_empty()) {
            std::fs::create_dir_all(&directory).unwrap();
            let path = std::path::Path::new(&directory).join(format!("{name}.pcap"));
            std::fs::write(&path, recording::file(packets)).unwrap();
            std::fs::write(path.with_extension("txt"), lines.join("\n") + "\n").unwrap();
        }
        all.extend(lines);
    });
    all
}

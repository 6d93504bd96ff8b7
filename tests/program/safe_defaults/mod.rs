//! The four laws of default settings, with seeded inputs and over all commands that can break them.

mod left_out;
mod nothing_extra;
mod nothing_ignored;
mod nothing_lost;
mod true_values;

use std::fs;
use std::path::{Path, PathBuf};

use fastrand::Rng;
use kdissect::protocol::encode::records::encode;
use serde_json::{Value, json};

use crate::common::conversation::{Conversation, frame};
use crate::common::program::{Ran, Run, kdissect};
use crate::common::{files_below, seed};

const TIME: i64 = 1_700_000_000_000;

/// A temporary directory in which the program runs.
struct Workplace {
    folder: tempfile::TempDir,
    random: Rng,
}

impl Workplace {
    fn new() -> Workplace {
        Workplace { folder: tempfile::tempdir().unwrap(), random: Rng::with_seed(seed()) }
    }

    fn word(&mut self) -> String {
        (0..12).map(|_| self.random.lowercase()).collect()
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn write(&self, name: &str, bytes: impl AsRef<[u8]>) {
        fs::create_dir_all(self.path(name).parent().unwrap()).unwrap();
        fs::write(self.path(name), bytes).unwrap();
    }

    fn read(&self, name: &str) -> Vec<u8> {
        fs::read(self.path(name)).unwrap()
    }

    fn run(&self, arguments: &[&str]) -> Ran {
        kdissect(arguments).current_dir(self.folder.path()).run()
    }
}

fn contains(bytes: &[u8], text: &str) -> bool {
    bytes.windows(text.len()).any(|window| window == text.as_bytes())
}

/// The text of all files of a data set.
fn text_below(folder: &Path) -> String {
    files_below(folder).iter().map(|file| fs::read_to_string(file).unwrap()).collect()
}

/// A log segment with a batch for each value.
fn segment(values: &[&str]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for (offset, value) in values.iter().enumerate() {
        let record = json!({"timestamp": TIME + 1000 * offset as i64, "value": value, "headers": [{"key": "h", "value": "v"}]});
        let batch = json!({"baseOffset": offset, "records": [record]});
        encode(&kdissect::input::json_records::entry_from_json(&batch, "").unwrap(), &mut bytes).unwrap();
    }
    bytes
}

/// A Produce request with some records for each topic.
fn produce(id: i32, topics: &[(&str, Value)]) -> Vec<u8> {
    let topic = |(name, records): &(&str, Value)| json!({"name": name, "partitionData": [{"index": 0, "records": [{"records": records}]}]});
    frame("request", "Produce", id, json!({"acks": 0, "topicData": Vec::from_iter(topics.iter().map(topic))}))
}

/// A capture in which a client sends these requests.
fn capture(requests: &[Vec<u8>]) -> Vec<u8> {
    let mut conversation = Conversation::default();
    conversation.connect(40_000);
    requests.iter().for_each(|request| conversation.send(40_000, request));
    conversation.file()
}

//! Findings about the bytes themselves: malformed messages, and violations of the rules of messages, of
//! conversations and of log files. Other modules detect them; this one groups them by their sender.
//!
//! | File | Its job |
//! |---|---|
//! | `captures`, `frames`, `log_files` | Take the three sorts of input. |
//! | `trees`, `payloads`, `fetched_records`, `frame_pairs` | Find the faults in a message, and word them. |
//! | `relays` | Finds the faults that a relay adds to what it passes on. |
//! | `relay_changes` | Counts what else a relay does beyond its routine. |
//! | `zeros` | Names the side of a connection that sends zeros outside of its messages. |
//! | `empty_ranges` | Names the APIs of which no version is offered. |
//! | `faults` | Counts equal faults, and makes findings of them. |
//! | `answers` | Keeps what brokers answered to invalid requests. |
//! | `guesses` | Names the frames that pass only as a guess. |
//! | `kinds`, `log_repair`, `text` | Explain the findings. |
//!
//! Payloads are judged as Kafka reads them:
//!
//! - A subscription, an assignment or a record of an internal topic that cannot be decoded is reported as
//!   `malformed-message`, with a hint if there is one. Before SyncGroup v5 this is only a
//!   warning, since the message does not say that the group consists of consumers. Like Kafka, `check` accepts
//!   an unknown version of a subscription or an assignment if it begins with the fields that all versions have.
//! - Kafka ignores extra bytes at the end of such a payload, and so does `check`. The coordinator of a
//!   classic group also reads a subscription only up to `UserData`, where kafka-go's end. A group with the
//!   consumer protocol (KIP-848) reads all of it. So a capture reports such a subscription only if the member
//!   cannot join, or the group cannot be upgraded. In frames it is always reported.

mod answers;
mod captures;
mod empty_ranges;
mod faults;
mod fetched_records;
mod frame_pairs;
mod frames;
mod guesses;
pub(super) mod kinds;
mod log_files;
mod log_repair;
mod payloads;
mod relay_changes;
mod relays;
mod text;
mod trees;
mod zeros;

use std::collections::HashMap;

use answers::Answers;
use empty_ranges::EmptyRanges;
use faults::{Fault, FaultKey, FaultSender, InputFile};
use fetched_records::FetchedRecords;
use frame_pairs::FramePairs;
use guesses::Guesses;
use relays::RelayFaults;
use zeros::SentZeros;

use super::tools::rows::Rows;
use crate::analysis::cluster::ClientKey;
use crate::input::frames::Identified;
use crate::protocol::layout::Catalogue;
use crate::protocol::tree::Tree;
use crate::support::budget::Budget;
use crate::support::clauses::Clauses;

/// The texts of diagnostics, which are a matter of rendering.
#[derive(Clone, Copy)]
pub struct Wording {
    /// The diagnostic at a node, with its field and offset.
    pub diagnostic: fn(&Tree, usize) -> Option<Clauses>,
    /// The change that would make a malformed message valid.
    pub hint: fn(&Catalogue, &Identified<'_>, &Tree) -> Option<RepairHint>,
}

/// The result of the search for the mistake in a message.
pub enum RepairHint {
    /// The likely mistake.
    Cause(Clauses),
    /// The limit at which the search stopped. It must be reported, but it is no cause.
    Limit(String),
}

/// Collects the faults of messages and files.
pub struct Conformance<'c> {
    catalogue: &'c Catalogue,
    budget: Budget,
    wording: Wording,
    faults: Rows<FaultKey, Fault, 512>,
    answers: Answers,
    fetched: FetchedRecords<ClientKey>,
    pairs: FramePairs<'c>,
    pub(super) relays: RelayFaults<'c>,
    empty_ranges: EmptyRanges,
    zeros: SentZeros,
    /// The inputs that are not captures, as far as they have faults.
    inputs: Vec<InputFile>,
    /// The number of the last selected message of a capture, and its client.
    last: (u64, ClientKey),
    hints: usize,
    /// Whether extra bytes come from a misread body, by their sender, API key, version and number.
    paddings: HashMap<(FaultSender, i16, i16, u64), bool>,
    is_malformed: bool,
    /// The number of requests whose only flaw is extra bytes that Kafka ignores.
    padded: u64,
    /// Whether a capture is malformed in any other way.
    pub(super) has_harm: bool,
    /// The number of segments in the format of Redpanda.
    foreign_segments: u64,
    /// The number of excerpts that were not checked.
    excerpts: u64,
    /// The number of entries that truncations have left in preallocated indexes.
    old_index_entries: u64,
    /// The frames that are well-formed only as a guessed response.
    guesses: Guesses,
    /// The number of the frame that was added last.
    last_frame: u64,
    pub(super) frames: u64,
    pub(super) files: u64,
}

impl<'c> Conformance<'c> {
    pub(super) fn new(catalogue: &'c Catalogue, budget: &Budget, wording: Wording) -> Self {
        Conformance {
            catalogue,
            budget: budget.clone(),
            wording,
            faults: Rows::new(budget),
            answers: Answers::new(budget),
            fetched: FetchedRecords::new(),
            pairs: FramePairs::new(catalogue, budget),
            relays: RelayFaults::new(catalogue, budget),
            empty_ranges: EmptyRanges::default(),
            zeros: SentZeros::new(budget),
            inputs: Vec::new(),
            last: (0, ClientKey::OTHERS),
            hints: 0,
            paddings: HashMap::new(),
            is_malformed: false,
            padded: 0,
            has_harm: false,
            foreign_segments: 0,
            excerpts: 0,
            old_index_entries: 0,
            guesses: Guesses::default(),
            last_frame: 0,
            frames: 0,
            files: 0,
        }
    }

    /// Counts bytes that cannot be judged without those around them. Nobody is to blame, but the check has not passed.
    fn excerpt(&mut self) {
        self.excerpts += 1;
        self.is_malformed = true;
    }

    pub(super) fn is_only_padded(&self) -> bool {
        self.padded > 0 && !self.has_harm
    }

    /// Whether anything was malformed, as opposed to only violating a rule.
    pub fn is_malformed(&self) -> bool {
        self.is_malformed
    }
}

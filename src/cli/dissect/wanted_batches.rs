//! `--where` for log segments: the batches that match, and the records to show of them.

use super::Presenter;
use crate::cli::budget;
use kdissect::capture::TopicNames;
use kdissect::input::log::{LogFile, OpenLog};
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::decode::records::Ending;
use kdissect::protocol::schema::Topic;
use kdissect::protocol::tree::{Limits, Tree};
use kdissect::query::expression::{Context, LoggedBatch, Query};

/// The batches of a segment that match an expression.
pub struct WantedBatches {
    query: Query,
    /// Decodes all records, whether or not they are shown.
    decoder: Decoder<'static>,
    file: LogFile,
    /// None are known, since a batch has no topic id.
    names: TopicNames,
}

impl Presenter<'_> {
    /// The batches of a segment that the expression selects, if there is one.
    pub(super) fn wanted_batches(&self, log: &OpenLog<'_>) -> Option<WantedBatches> {
        Some(WantedBatches {
            query: self.query.clone()?,
            decoder: self.decoder_for(log, Limits::default()),
            file: log.file.clone(),
            names: TopicNames::default(),
        })
    }

    /// Creates another decoder for the batches of a segment.
    pub(super) fn decoder_for(&self, log: &OpenLog<'_>, limits: Limits) -> Decoder<'static> {
        let mut decoder = Decoder::new(self.printer.catalogue);
        decoder.topic = log.decoder.topic;
        decoder.limits = limits;
        decoder.use_schemas_of(log.file.topic.as_deref());
        decoder
    }
}

impl WantedBatches {
    /// Sets the topic of the records, which can be detected by the first ones.
    pub fn set_topic(&mut self, topic: Option<Topic>) {
        self.decoder.topic = topic;
    }

    /// Whether a batch matches. `tree` is the one to show, which need not have all records.
    pub fn has(&self, bytes: &[u8], is_aborted: Option<bool>, tree: &Tree) -> bool {
        let batch = self.batch(bytes, is_aborted);
        if tree.limits().records && tree.folds().is_empty() {
            return self.query.matches_batch(self.context(), tree, &batch);
        }
        let mut tree = Tree::new();
        self.decoder.records(bytes, Ending::Whole, &mut tree);
        // Very large batches are not in memory as a whole, so their other records could match.
        self.query.matches_batch(self.context(), &tree, &batch) || !tree.folds().is_empty()
    }

    /// Removes the records of a matching batch that are not to be shown.
    pub fn keep_shown_records(&self, bytes: &[u8], is_aborted: Option<bool>, tree: &mut Tree) {
        self.query.keep_records_of_batch(self.context(), tree, &self.batch(bytes, is_aborted));
    }

    fn batch<'b>(&'b self, bytes: &'b [u8], is_aborted: Option<bool>) -> LoggedBatch<'b> {
        LoggedBatch { bytes, topic: self.file.topic.as_deref(), partition: self.file.partition, is_aborted }
    }

    fn context(&self) -> Context<'_> {
        Context { catalogue: self.decoder.catalogue(), budget: budget::get(), names: &self.names }
    }
}

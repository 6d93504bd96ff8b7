//! Looks ahead in files for the names of topic ids.
//!
//! Fetch and Produce have only ids since v13. A capture that begins in the middle of a conversation names them later, in
//! the next Metadata response. The first id without a name that an output needs starts a second reading, which decodes
//! only the messages that can have names. It pauses as soon as it has the name, and the next unknown id resumes it.

use std::collections::VecDeque;
use std::io::{self, Read};
use std::sync::Arc;

use super::Reader;
use crate::capture::reader::{CaptureDecoder, Item, Items};
use crate::capture::{Message, NeededNames, Reach, Settings, Sink, TopicNames};
use crate::inspect::topic_names::{LaterNames, TopicId};
use crate::protocol::decode::Frame;
use crate::protocol::tree::{Limits, Tree};
use crate::query::Filter;
use crate::query::expression::{Context, Row};
use crate::query::frames::{FrameReader, Preview};
use crate::support::budget::Budget;

/// The bytes of packets that are searched at a time. Every copy of the reader's names has to take the result, which is too
/// much work for each single message.
const STEP: usize = 1 << 20;
/// The distance of [`Reach::Near`], in such steps.
pub(super) const NEAR_STEPS: usize = 256;

/// The packets of captures from their beginning.
pub(super) type Packets<'c> = Items<Box<dyn Read + Send + 'c>>;

/// A search that has not reached the end of its input.
pub(super) struct NameSearch<'c> {
    source: NameSource<'c>,
    found: Arc<LaterNames>,
    /// [`TopicNames::learned`] of the names that were published last.
    published: u64,
    reach: Reach,
    /// The conditions that a message must meet for its names to be needed.
    filter: Filter,
    /// The ids in the filter. Messages that have only the name must match them.
    ids_in_filter: Vec<TopicId>,
}

/// What is searched.
pub(super) enum NameSource<'c> {
    Captures(Box<SecondReading<'c>>),
    /// The frames that are in memory. They are read all at once.
    Frames(Box<FrameReader<'c>>, Vec<Preview>),
}

/// Captures, as far as they have been searched.
pub(super) struct SecondReading<'c> {
    packets: Packets<'c>,
    decoder: CaptureDecoder<'c>,
    /// The last packet of each step that the reader has not reached.
    steps_ahead: VecDeque<u64>,
    is_at_end: bool,
}

impl<'c> Reader<'c> {
    /// What the filter and a sink need the names of topic ids for, if anything.
    pub(super) fn needed_names(&self, sink: &dyn Sink) -> Option<NeededNames> {
        let of_sink = sink.needs().names;
        if self.filter.needs_topic_names() {
            return Some(NeededNames { reach: Reach::Whole, ..of_sink.unwrap_or(NeededNames::OF_MESSAGES) });
        }
        // The user's schemas for records can be those of a topic.
        if self.filter.searches_text() || self.catalogue.record_schemas().is_some() {
            return of_sink.or(Some(NeededNames::OF_MESSAGES));
        }
        of_sink
    }

    /// Prepares a second reading of captures with these names. Nothing is read until a name is needed.
    pub(super) fn second_reading(
        &mut self,
        packets: Packets<'c>,
        input_names: Vec<String>,
    ) -> NameSource<'c> {
        let settings = Settings {
            limits: Limits { records: false, rules: false, nodes: super::NODES, ..self.settings.limits },
            // The main reading has the same notes, and reports the limits that matter.
            budget: Budget::new(self.settings.budget.bytes() / 2),
            is_for_names: true,
            ..self.settings.clone()
        };
        // Key logs can be pipes, so they are read once. The search works on a copy: with the secrets that it finds on
        // its way, the main reading would decrypt more than without it, and number the messages differently.
        self.keys = self.take_keys();
        let keys = self.keys.as_ref().map(|keys| keys.copy_within(&settings.budget));
        let mut decoder = CaptureDecoder::new(self.catalogue, settings, input_names);
        if let Some(keys) = keys {
            decoder.session.set_key_log(keys, &mut Discard);
        }
        let reading = SecondReading { packets, decoder, steps_ahead: VecDeque::new(), is_at_end: false };
        NameSource::Captures(Box::new(reading))
    }

    /// Creates a search, and lets the names of this reader take what it finds.
    pub(super) fn name_search(&mut self, source: NameSource<'c>, needed: NeededNames) -> NameSearch<'c> {
        let found = Arc::clone(self.settings.later_names.get_or_insert_default());
        let mut columns = self.columns.iter().cloned().chain(self.filter.columns());
        let filter = if needed.is_for_skipped {
            Filter { origin: self.filter.origin.clone(), ..Filter::default() }
        } else if columns.any(|column| column.is_of_a_half()) {
            self.filter.for_exchanges()
        } else {
            Filter { topics: Vec::new(), ..self.filter.clone() }
        };
        let ids_in_filter = self.filter.topic_ids();
        NameSearch { source, found, published: 0, reach: needed.reach, filter, ids_in_filter }
    }
}

impl NameSearch<'_> {
    /// Looks for the names that a message needs. Returns whether there is more to search.
    #[inline]
    pub fn look_up(&mut self, message: &Message<'_>, context: Context<'_>) -> bool {
        let row = self.filter.row(message, context);
        let of_request = row.request.map_or(&[][..], |request| &request.unnamed_ids);
        let of_filter = if message.summary.topics.is_empty() { &[][..] } else { &self.ids_in_filter };
        // The input can override a name that the user has given.
        let own = if context.names.has_given() { &message.summary.ids } else { &message.summary.unnamed_ids };
        let ids = own.iter().chain(of_request).chain(of_filter);
        let unknown = Vec::from_iter(ids.filter(|id| context.names.stated_name(*id).is_none()).copied());
        if unknown.is_empty() || !self.may_be_selected(&row) {
            return true;
        }
        self.search(unknown, message.last.number)
    }

    fn may_be_selected(&self, row: &Row<'_>) -> bool {
        let query = self.filter.query.as_ref();
        self.filter.options_want(row) && query.is_none_or(|query| query.may_match_with_names(&row.on_trial()))
    }

    /// Searches until all ids have a name. `packet` is the one that the reader has reached.
    fn search(&mut self, mut unknown: Vec<TopicId>, packet: u64) -> bool {
        let reading = match &mut self.source {
            NameSource::Captures(reading) => reading,
            NameSource::Frames(reader, previews) => {
                self.found.publish(&reader.topic_names_in(std::mem::take(previews)));
                return false;
            }
        };
        loop {
            unknown.retain(|id| reading.names().stated_name(id).is_none());
            while reading.steps_ahead.front().is_some_and(|last| *last <= packet) {
                reading.steps_ahead.pop_front();
            }
            let is_too_far = self.reach == Reach::Near && reading.steps_ahead.len() >= NEAR_STEPS;
            if unknown.is_empty() || is_too_far || reading.is_at_end {
                break;
            }
            reading.step();
        }
        if reading.names().learned() != self.published {
            self.published = reading.names().learned();
            self.found.publish(reading.names());
        }
        !reading.is_at_end
    }
}

impl SecondReading<'_> {
    fn names(&self) -> &TopicNames {
        self.decoder.session.topic_names()
    }

    /// Reads the next packets.
    fn step(&mut self) {
        let mut bytes = 0;
        let mut last = 0;
        while bytes < STEP && !self.is_at_end {
            self.is_at_end = !self.packets.next_packet(&mut |item| {
                if let Item::Packet { packet, .. } = &item {
                    bytes += packet.data.len();
                    last = packet.number;
                }
                self.decoder.item(item, &mut Discard)
            });
        }
        self.steps_ahead.push_back(last);
        if self.is_at_end {
            self.decoder.session.finish(&mut Discard);
        }
    }
}

/// A sink that needs nothing.
struct Discard;

impl Sink for Discard {
    fn message(&mut self, _: &mut Message<'_>, _: &TopicNames) -> io::Result<()> {
        Ok(())
    }

    fn needs_summary(&mut self, _: Frame<'_>, _: &Tree) -> bool {
        false
    }
}

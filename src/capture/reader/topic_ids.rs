//! Filters by topic name, for messages that have only the id of their topic.
//!
//! Fetch and Produce have only ids since v13. A capture that begins in the middle of a conversation names them later,
//! in the next Metadata response. So files are read for the names first. Other inputs cannot be, and get a note if
//! messages were missed.

use std::collections::BTreeSet;
use std::io;

use super::decoding::CaptureDecoder;
use super::{CaptureInput, Reader, SessionSink, Sink};
use crate::capture::topic_names::{TopicId, parse_topic_id};
use crate::capture::{Filter, Message, Settings, Summary, TopicNames};
use crate::protocol::decode::Frame;
use crate::protocol::schema::Direction;
use crate::protocol::tree::{Limits, Tree};
use crate::support::budget::Budget;
use crate::support::escape;

/// The maximum number of ids without a name that are watched. With more, `--topic` cannot tell whether it
/// missed messages, so the result is incomplete.
const MAX_UNNAMED: usize = 10_000;

impl Reader<'_> {
    /// Finds the ids of the topics that the filter names, if the inputs can be read twice.
    ///
    /// Other names are left to the main reading, so that an id which a list shows still works as a filter.
    /// Returns whether the inputs were searched.
    pub(super) fn look_up_topic_ids(&mut self, inputs: &[CaptureInput]) -> bool {
        if self.filter.topics.is_empty() {
            return false;
        }
        let Some(files) = inputs.iter().map(CaptureInput::again).collect::<Option<Vec<_>>>() else {
            return false;
        };
        let has_thread = self.uses_threads(&files);
        let settings = Settings {
            limits: Limits { records: false, rules: false, nodes: super::NODES, ..self.settings.limits },
            // The main reading has the same notes and reaches the same limits, and reports them.
            budget: Budget::new(self.settings.budget.bytes()),
            ..self.settings.clone()
        };
        // Key logs can be pipes, so they are read once. The search works on a copy: with the secrets that it finds on
        // its way, the main reading would decrypt more than without the filter, and number the messages differently.
        self.keys = self.take_keys();
        let keys = self.keys.as_ref().map(|keys| keys.copy_within(&settings.budget));
        let mut decoder = CaptureDecoder::new(self.catalogue, settings, CaptureInput::names(&files));
        if let Some(keys) = keys {
            decoder.session.set_key_log(keys, &mut Discard);
        }

        decoder.files(files, has_thread, &mut Discard);
        decoder.session.finish(&mut Discard);

        // A topic that was deleted and created again has several ids.
        self.settings.known_topics = decoder.session.topic_names().ids_of(&self.filter.topics);
        true
    }
}

/// A sink that needs nothing.
struct Discard;

impl Sink for Discard {
    fn message(&mut self, _: &mut Message<'_>, _: &TopicNames) -> io::Result<()> {
        Ok(())
    }

    fn session_sink(&mut self) -> Option<&mut dyn SessionSink> {
        Some(self)
    }
}

impl SessionSink for Discard {
    fn needs_summary(&mut self, _: Frame<'_>, _: &Tree) -> bool {
        false
    }
}

/// Detects that a filter has missed a topic in messages that came before its name.
pub(super) struct LateNames {
    wanted: Vec<String>,
    /// The conditions of the filter that do not depend on topics.
    others: Filter,
    /// The ids without a name in the messages that meet these conditions.
    unnamed: BTreeSet<TopicId>,
    notes: Vec<String>,
    budget: Budget,
}

impl LateNames {
    /// Returns `None` if the filter names no topic.
    pub fn of(filter: &Filter, budget: &Budget) -> Option<LateNames> {
        if filter.topics.is_empty() {
            return None;
        }
        Some(LateNames {
            wanted: filter.topics.clone(),
            others: Filter { topics: Vec::new(), query: None, ..filter.clone() },
            unnamed: BTreeSet::new(),
            notes: Vec::new(),
            budget: budget.clone(),
        })
    }

    /// Sees each message, whether it matches or not. `request` is the summary of a response's request.
    pub fn see(&mut self, message: &Message<'_>, request: Option<&Summary>, names: &TopicNames) {
        if message.direction == Direction::Response && message.tree.names_topics() {
            self.resolve(names);
        }
        for topic in message.summary.topics.iter() {
            if let Some(id) = parse_topic_id(topic)
                && !self.unnamed.contains(&id)
                && !self.wanted.contains(topic)
                && self.others.wants(message, request)
            {
                if self.unnamed.len() < MAX_UNNAMED {
                    self.unnamed.insert(id);
                } else {
                    self.budget.report_limit(
                        "--topic may have missed messages, since too many topic ids have no name",
                        "read a capture from a file",
                    );
                }
            }
        }
    }

    /// A note for each id under which a topic was missed.
    pub fn notes(&self) -> &[String] {
        &self.notes
    }

    fn resolve(&mut self, names: &TopicNames) {
        self.unnamed.retain(|id| {
            let Some(name) = names.name(id) else { return true };
            if self.wanted.iter().any(|wanted| wanted == name) {
                self.notes.push(format!(
                    "earlier messages have only the id of topic {}, and were read before its name was known; select \
                     them with --topic={}, or read the capture from a file, which is searched for names first",
                    escape::quoted(name),
                    TopicNames::default().name_or_id(id),
                ));
            }
            false
        });
    }
}

//! Filters by topic name for messages that have only the id of their topic, and the other way round.
//!
//! Fetch and Produce have only ids since v13. A capture that begins in the middle of a conversation names them later,
//! in the next Metadata response. So files are read for the names first. Other inputs cannot be, and get a note if
//! messages were missed. So do ids that are never named.

use std::collections::BTreeSet;
use std::io;

use super::decoding::CaptureDecoder;
use super::{CaptureInput, Reader, SessionSink, Sink};
use crate::capture::query::{Column, Context, Query, Row};
use crate::capture::{Filter, Message, Settings, TopicNames};
use crate::inspect::topic_names::{TopicId, parse_topic_id};
use crate::protocol::decode::Frame;
use crate::protocol::tree::{Limits, Tree};
use crate::support::budget::Budget;
use crate::support::escape;

/// The maximum number of ids without a name that are watched. With more, a filter cannot tell whether it
/// missed messages, so the result is incomplete.
const MAX_UNNAMED: usize = 10_000;
/// The number of ids that a note names.
const EXAMPLES: usize = 3;

impl Reader<'_> {
    /// Whether the names of topic ids are needed from the first message on.
    pub(super) fn needs_all_names(&self) -> bool {
        self.filter.needs_topic_names() || self.sort_column.as_ref().is_some_and(Column::names_topics)
    }

    /// Finds the names of all topic ids, if they are needed and the inputs can be read twice.
    /// Returns whether they were searched.
    pub(super) fn look_up_topic_ids(&mut self, inputs: &[CaptureInput]) -> bool {
        if !self.needs_all_names() {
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

        self.settings.known_topics = decoder.session.topic_names().all();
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

/// Detects that a filter may have missed messages, because it has the name of a topic and they have only the id, or the
/// other way round.
pub(super) struct MissedTopics {
    /// The topics of `--topic`.
    wanted: Vec<String>,
    /// The filter without them.
    others: Filter,
    /// Whether the filter has the name of a topic.
    has_names: bool,
    /// The ids without a name in the messages that could match if they had one.
    unnamed: BTreeSet<TopicId>,
    /// The ids in the filter that have no name yet.
    wanted_ids: Vec<TopicId>,
    /// The topics of the messages that could match if they had one of those ids.
    earlier_names: BTreeSet<String>,
    /// A note for each id whose name came too late.
    late: Vec<String>,
    /// Whether the inputs are searched for names, so that none can come too late.
    pub is_searched: bool,
}

impl MissedTopics {
    /// Returns `None` if the filter has neither the name nor the id of a topic.
    pub fn of(filter: &Filter) -> Option<MissedTopics> {
        let has_names = filter.topics.iter().any(|topic| parse_topic_id(topic).is_none())
            || filter.query.as_ref().is_some_and(Query::compares_topic_names);
        let of_options = filter.topics.iter().filter_map(|topic| parse_topic_id(topic));
        let ids: BTreeSet<_> = of_options.chain(filter.query.iter().flat_map(Query::topic_ids)).collect();
        if !has_names && ids.is_empty() {
            return None;
        }
        Some(MissedTopics {
            wanted: filter.topics.clone(),
            others: Filter { topics: Vec::new(), ..filter.clone() },
            has_names,
            unnamed: BTreeSet::new(),
            wanted_ids: Vec::from_iter(ids),
            earlier_names: BTreeSet::new(),
            late: Vec::new(),
            is_searched: false,
        })
    }

    /// Sees each message, whether it matches or not.
    pub fn see(&mut self, message: &Message<'_>, row: &Row<'_>) {
        if message.tree.names_topics() {
            self.resolve_unnamed(row.context);
        }
        self.resolve_wanted(row.context.names);
        let query = self.others.query.as_ref();
        let may_match = |despite: fn(&Query, &Row<'_>) -> bool| {
            self.others.options_want(row) && query.is_none_or(|query| despite(query, &row.on_trial()))
        };
        for topic in message.summary.topics.iter().filter(|topic| !self.wanted.contains(topic)) {
            if !self.wanted_ids.is_empty()
                && self.earlier_names.len() < MAX_UNNAMED
                && !self.earlier_names.contains(topic)
                && may_match(Query::may_match_by_topic_id)
            {
                self.earlier_names.insert(topic.clone());
            }
            if self.has_names
                && let Some(id) = parse_topic_id(topic)
                && !self.unnamed.contains(&id)
                && row.context.names.name(&id).is_none()
                && !query.is_some_and(|query| query.mentions(topic))
                && may_match(Query::may_match_by_topic)
            {
                if self.unnamed.len() < MAX_UNNAMED {
                    self.unnamed.insert(id);
                } else if !self.is_searched {
                    row.context.budget.report_limit(
                        "--topic may have missed messages, since too many topic ids have no name",
                        "read a capture from a file",
                    );
                }
            }
        }
    }

    /// A note for each id under which a topic was missed, and one for the ids that still have no name.
    pub fn notes(&self) -> Vec<String> {
        let mut notes = self.late.clone();
        let mut ids = Vec::from_iter(self.unnamed.iter().take(EXAMPLES).map(text_of));
        if let more @ 1.. = self.unnamed.len().saturating_sub(EXAMPLES) {
            let is_all = self.unnamed.len() < MAX_UNNAMED;
            ids.push(format!("and {}{more} more", if is_all { "" } else { "at least " }));
        }
        if !ids.is_empty() {
            notes.push(format!(
                "the input has no name for some topic ids, so messages with them could match but are compared by the \
                 id, which works as a name: {}",
                ids.join(", ")
            ));
        }
        notes
    }

    fn resolve_unnamed(&mut self, context: Context<'_>) {
        self.unnamed.retain(|id| {
            let Some(name) = context.names.name(id) else { return true };
            let remedy = if self.wanted.iter().any(|wanted| wanted == name) {
                format!("select them with --topic={}", text_of(id))
            } else if self.others.query.as_ref().is_some_and(|query| query.tells_apart(id, context)) {
                format!("compare them with \"{}\"", text_of(id))
            } else {
                return false;
            };
            self.late.push(format!(
                "earlier messages have only the id of topic {}, and were read before its name was known; {remedy}, or \
                 read the capture from a file, which is searched for names first",
                escape::quoted(name),
            ));
            false
        });
    }

    fn resolve_wanted(&mut self, names: &TopicNames) {
        self.wanted_ids.retain(|id| {
            let Some(name) = names.name(id) else { return true };
            if self.earlier_names.contains(name) || self.earlier_names.len() == MAX_UNNAMED {
                self.late.push(format!(
                    "earlier messages have only the name of topic {}, and were read before it was known as {}; filter \
                     by the name, or read the capture from a file, which is searched for names first",
                    escape::quoted(name),
                    text_of(id),
                ));
            }
            false
        });
    }
}

/// Detects that a column has shown a topic by its id, and later by its name.
#[derive(Default)]
pub(super) struct ShownIds {
    unnamed: BTreeSet<TopicId>,
    /// The number of such topics, and the first.
    count: u64,
    example: Option<String>,
}

impl ShownIds {
    /// Sees each message, and whether it is shown.
    pub fn see(&mut self, message: &Message<'_>, names: &TopicNames, is_shown: bool) {
        if message.tree.names_topics() {
            self.unnamed.retain(|id| {
                let Some(name) = names.name(id) else { return true };
                self.count += 1;
                self.example.get_or_insert_with(|| format!("{} is {}", text_of(id), escape::quoted(name)));
                false
            });
        }
        if is_shown && self.unnamed.len() < MAX_UNNAMED {
            let ids = message.summary.topics.iter().filter_map(|topic| parse_topic_id(topic));
            self.unnamed.extend(ids.filter(|id| names.name(id).is_none()));
        }
    }

    pub fn note(&self) -> Option<String> {
        Some(format!(
            "some topics ({}) are shown by their id until a message names it: {}; a filter or --sort by topic searches a \
             file for all names first",
            self.count,
            self.example.as_ref()?
        ))
    }
}

fn text_of(id: &TopicId) -> String {
    TopicNames::default().name_or_id(id).into_owned()
}

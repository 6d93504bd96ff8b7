//! Notes on topic ids whose names come too late for a filter or for the rows of a list, or never.
//!
//! Files are searched for names (`name_search`), but a pipe cannot be, and a list looks ahead only so far.

use std::collections::BTreeSet;

use super::name_search::NEAR_STEPS;
use crate::capture::{Message, TopicNames};
use crate::inspect::topic_names::{GIVE_NAMES, TopicId, parse_topic_id, topic_id_text};
use crate::query::Filter;
use crate::query::expression::{Context, Query, Row};
use crate::support::escape;

/// The maximum number of ids without a name that are watched. With more, a filter cannot tell whether it
/// missed messages, so the result is incomplete.
const MAX_UNNAMED: usize = 10_000;
/// The number of ids that a note names.
const EXAMPLES: usize = 3;

/// Detects that a filter may have missed messages, because it has the name of a topic and they have only the id, or the
/// other way round.
pub(super) struct MissedTopics {
    /// The topics of `--topic`.
    wanted: Vec<String>,
    /// The filter without them.
    others: Filter,
    /// Whether the filter has the name of a topic.
    has_names: bool,
    /// What looks like an id in the filter, but has not been seen as one. It can be a name.
    unconfirmed: Vec<TopicId>,
    /// The names of the ids in the filter.
    namesakes: Vec<Namesake>,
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

/// The name of an id in the filter, which other topics can have too.
struct Namesake {
    id: TopicId,
    name: String,
    has_other_id: bool,
    /// Whether a message that could match has the name without any id.
    was_without_id: bool,
}

impl MissedTopics {
    /// Returns `None` if the filter has neither the name nor the id of a topic.
    pub fn of(filter: &Filter) -> Option<MissedTopics> {
        let has_names = filter.topics.iter().any(|topic| parse_topic_id(topic).is_none())
            || filter.query.as_ref().is_some_and(Query::compares_topic_names);
        let wanted_ids = filter.topic_ids();
        if !has_names && wanted_ids.is_empty() {
            return None;
        }
        Some(MissedTopics {
            wanted: filter.topics.clone(),
            others: Filter { topics: Vec::new(), ..filter.clone() },
            has_names,
            unconfirmed: wanted_ids.clone(),
            namesakes: Vec::new(),
            unnamed: BTreeSet::new(),
            wanted_ids,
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
        let names = row.context.names;
        self.unconfirmed.retain(|id| !message.summary.ids.contains(id) && names.name(id).is_none());
        for namesake in
            self.namesakes.iter_mut().filter(|namesake| message.summary.topics.contains(&namesake.name))
        {
            let mut ids =
                message.summary.ids.iter().filter(|id| names.name(*id) == Some(&namesake.name)).peekable();
            namesake.was_without_id =
                namesake.was_without_id || ids.peek().is_none() && may_match(Query::may_match_by_topic_id);
            namesake.has_other_id |= ids.any(|id| *id != namesake.id);
        }
        for topic in message.summary.topics.iter().filter(|topic| !self.wanted.contains(topic)) {
            if !self.wanted_ids.is_empty()
                && self.earlier_names.len() < MAX_UNNAMED
                && !self.earlier_names.contains(topic)
                && may_match(Query::may_match_by_topic_id)
            {
                self.earlier_names.insert(topic.clone());
            }
            if self.may_have_names()
                && let Some(id) = parse_topic_id(topic)
                && !self.unnamed.contains(&id)
                && message.summary.unnamed_ids.contains(&id)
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
        let mut ids = Vec::from_iter(self.unnamed.iter().take(EXAMPLES).map(|id| topic_id_text(id)));
        if let more @ 1.. = self.unnamed.len().saturating_sub(EXAMPLES) {
            let is_all = self.unnamed.len() < MAX_UNNAMED;
            ids.push(format!("and {}{more} more", if is_all { "" } else { "at least " }));
        }
        for Namesake { name, .. } in
            self.namesakes.iter().filter(|one| one.has_other_id && one.was_without_id)
        {
            notes.push(format!(
                "topic {} has several ids, since it was recreated or is in several clusters; messages that \
                 have only its name match every one of these ids, so narrow the selection with --from, \
                 --to or --host",
                escape::quoted(name)
            ));
        }
        if !ids.is_empty() && self.may_have_names() {
            notes.push(format!(
                "the input has no name for some topic ids, so a filter by name may miss their messages. \
                 You can use these ids in place of a name: {}; {GIVE_NAMES}",
                ids.join(", ")
            ));
        }
        notes
    }

    pub fn may_have_missed(&self) -> bool {
        !self.late.is_empty() || !self.unnamed.is_empty() && self.may_have_names()
    }

    fn may_have_names(&self) -> bool {
        self.has_names || !self.unconfirmed.is_empty()
    }

    fn resolve_unnamed(&mut self, context: Context<'_>) {
        self.unnamed.retain(|id| {
            let Some(name) = context.names.name(id) else { return true };
            let remedy = if self.wanted.iter().any(|wanted| wanted == name) {
                format!("select them with --topic={}", topic_id_text(id))
            } else if self.others.query.as_ref().is_some_and(|query| query.tells_apart(id, context)) {
                format!("compare them with \"{}\"", topic_id_text(id))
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
            self.namesakes.push(Namesake { id: *id, name: name.to_owned(), has_other_id: false, was_without_id: false });if self.earlier_names.contains(name) || self.earlier_names.len() == MAX_UNNAMED {
                self.late.push(format!(
                    "earlier messages have only the name of topic {}, and were read before it was known as {}; filter \
                     by the name, or read the capture from a file, which is searched for names first",
                    escape::quoted(name),
                    topic_id_text(id),
                ));
            }
            false
        });
    }
}

/// Detects that rows have shown a topic by its id, although a later message names it.
#[derive(Default)]
pub(super) struct ShownIds {
    /// The ids that the user has asked for, and so knows.
    in_filter: Vec<TopicId>,
    unnamed: BTreeSet<TopicId>,
    /// [`TopicNames::learned`] when these were last looked up.
    learned: u64,
    /// The number of such topics, and the first.
    count: u64,
    example: Option<String>,
}

impl ShownIds {
    pub fn new(filter: &Filter) -> ShownIds {
        ShownIds { in_filter: filter.topic_ids(), ..ShownIds::default() }
    }

    /// Sees each message, and whether it is shown.
    pub fn see(&mut self, message: &Message<'_>, names: &TopicNames, is_shown: bool) {
        if names.learned() != self.learned {
            self.learned = names.learned();
            self.unnamed.retain(|id| {
                let Some(name) = names.name(id) else { return true };
                self.count += 1;
                self.example
                    .get_or_insert_with(|| format!("{} is {}", topic_id_text(id), escape::quoted(name)));
                false
            });
        }
        if is_shown && self.unnamed.len() < MAX_UNNAMED {
            self.unnamed.extend(message.summary.unnamed_ids.iter().filter(|id| !self.in_filter.contains(id)));
        }
    }

    pub fn note(&self) -> Option<String> {
        Some(format!(
            "some topics ({}) are shown by their id until a message gives their name: {}. kdissect looks \
             for names {NEAR_STEPS} MiB ahead in a capture file. With --sort, a filter by topic, or export \
             -o, it searches the whole file",
            self.count,
            self.example.as_ref()?
        ))
    }
}

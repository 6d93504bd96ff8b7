//! A filter that can say why no message has passed it, or why its result may not be the expected one.
//!
//! Until a message matches, the conditions are applied one after the other. The last condition that any message
//! reaches is the one to explain.

use super::topic_ids::MissedTopics;
use super::unmatched_values::UnmatchedValues;
use crate::capture::{ClosedConnection, Message, duration};
use crate::protocol::codec::dates::nanoseconds;
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::Direction;
use crate::query::expression::{Query, Row};
use crate::query::{Filter, SelectedHalves};
use crate::support::budget::Budget;
use crate::support::escape;

/// The number of names that a note gives as examples, and the maximum length of one in bytes.
const EXAMPLES: usize = 8;
const MAX_NAME: usize = 249;

const SEPARATE: &str = "a request and its response are separate messages; to combine their fields, write request.NAME \
                        and response.NAME, as in response.error";

/// The note for a result in which whole messages can mislead.
pub const WHOLE_MESSAGES: &str = "some messages name several topics or partitions, and are taken as a \
                                  whole. Each condition can match a different partition, and the values \
                                  shown can belong to other topics or partitions. Use any(…) to apply all \
                                  conditions to the same partition, or list --partitions to get a row for \
                                  each partition";

/// Makes a result incomplete, because a filter could not be applied to all of the input. A note has the reason.
pub fn report_missed(budget: &Budget) {
    budget.report_limit("the filter may have missed messages", "see the note");
}

/// Makes a result incomplete if a filter by content could not read the Kafka messages of a connection.
pub fn report_encrypted(connection: &ClosedConnection, budget: &Budget) {
    if connection.hides_messages() && connection.is_kafka_port {
        budget.report_limit(
            "the filter was not applied to some connections with TLS",
            "pass their secrets with --keylog",
        );
    }
}

/// What the matching messages have besides the topics and partitions that a filter asks for.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Surplus {
    /// Whether they have topics that `--topic` does not name.
    pub has_topics: bool,
    /// Whether they have topics or partitions for which a condition of the expression is false.
    pub has_rows: bool,
    /// Whether one has several records.
    pub has_several_records: bool,
}

/// Applies a filter to messages.
pub struct Sieve {
    filter: Filter,
    stages: Vec<Stage>,
    /// The last stage that any message has reached, and the messages that it has rejected.
    reached: usize,
    rejected: Rejected,
    /// Whether several conditions can each be true for another topic of a message.
    has_loose_conditions: bool,
    /// The same for the partitions of one topic.
    has_loose_partitions: bool,
    /// Whether that can matter for a matching message.
    is_mixed: bool,
    surplus: Surplus,
    /// The direction of the first matching message.
    direction: Option<Direction>,
    /// The stages that all matching messages have passed only for lack of a field, if these have one direction.
    vacuous: Vec<usize>,
    unmatched: UnmatchedValues,
    pub(super) halves: SelectedHalves,
    /// `None` if the filter is not about topics.
    pub(super) missed_topics: Option<MissedTopics>,
}

/// One condition.
struct Stage {
    name: String,
    filter: Filter,
    subject: Subject,
}

/// The property of messages whose actual values help to correct a condition.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Subject {
    Number,
    Connection,
    Time,
    Latency,
    Version,
    ClientId,
    Group,
    Topic,
    Error,
    Other,
}

#[derive(Default)]
struct Rejected {
    requests: u64,
    responses: u64,
    /// The lowest and the highest value of the subject.
    range: Option<(i64, i64)>,
    names: Vec<String>,
    has_more_names: bool,
}

impl Sieve {
    /// Prepares a filter.
    pub fn new(filter: Filter) -> Sieve {
        let stages = stages(filter.clone());
        let is_loose = |stage: &&Stage| match &stage.filter.query {
            Some(query) => query.depends_on_row(),
            None => matches!(stage.subject, Subject::Topic | Subject::Error),
        };
        let has_loose_conditions = stages.iter().filter(is_loose).count() > 1;
        let has_loose_partitions =
            stages.iter().filter(is_loose).filter(|stage| stage.subject != Subject::Topic).count() > 1;
        let vacuous = Vec::from_iter(0..stages.len());
        Sieve {
            unmatched: UnmatchedValues::of(&filter),
            missed_topics: MissedTopics::of(&filter),
            filter,
            stages,
            halves: SelectedHalves::default(),
            reached: 0,
            rejected: Rejected::default(),
            has_loose_conditions,
            has_loose_partitions,
            is_mixed: false,
            surplus: Surplus::default(),
            direction: None,
            vacuous,
        }
    }

    /// The conditions.
    pub fn filter(&self) -> &Filter {
        &self.filter
    }

    /// Whether a message matches.
    pub fn wants(&mut self, row: &Row<'_>) -> bool {
        let Some(message) = row.message else { return false };
        if let Some(missed_topics) = &mut self.missed_topics {
            missed_topics.see(message, row);
        }
        let has_matched = self.reached == self.stages.len();
        let is_wanted = (has_matched || self.sift(message, row)) && self.filter.wants(row);
        self.halves.add(message, is_wanted);
        if is_wanted {
            self.add_match(message, row);
        }
        is_wanted
    }

    /// The reasons why no message has matched, and why matches may be missing or unintended.
    pub fn notes(&self) -> Vec<String> {
        let mut notes = self.reasons();
        notes.extend(self.filter.query.as_ref().and_then(Query::unsearched));
        notes.extend(self.filter.query.iter().flat_map(Query::other_paths));
        if self.direction.is_some() {
            let queries = self.vacuous.iter().filter_map(|stage| self.stages[*stage].filter.query.as_ref());
            notes.extend(queries.map(|query| {
                format!(
                    "no matching message has a value for {}, so the negated condition is true for all of \
                     them; {SEPARATE}",
                    query.subject()
                )
            }));
        }
        notes
    }

    /// Notes on messages that were missed or included because they have only the id or only the name of a topic.
    pub fn topic_notes(&self) -> Vec<String> {
        self.missed_topics.iter().flat_map(MissedTopics::notes).collect()
    }

    /// Whether a message may have been rejected only for lack of the name of a topic, or of a schema.
    pub fn may_have_missed(&self) -> bool {
        self.missed_topics.as_ref().is_some_and(MissedTopics::may_have_missed)
            || self.filter.query.as_ref().is_some_and(|query| query.unsearched().is_some())
    }

    /// A note if some messages have matched, but a number is beyond the `last` one.
    pub fn beyond(&self, last: u64) -> Option<String> {
        let first = self.filter.numbers.iter().map(|range| *range.start()).find(|first| *first > last)?;
        self.direction.map(|_| format!("no message {first}: the last one read is {last}"))
    }

    /// Notes on the values of lists that no matching message has, if others have matched. `last` is the number of the
    /// last message.
    pub fn unmatched_values(&self, catalogue: &Catalogue, last: u64) -> Vec<String> {
        if self.direction.is_none() {
            return Vec::new();
        }
        let mut values = self.unmatched.options(catalogue, last);
        values.extend(self.filter.query.iter().flat_map(Query::missing_alternatives));
        values
            .iter()
            .map(|value| format!("{} matches none of the selected messages", escape::line(value)))
            .collect()
    }

    /// What else the matching messages have.
    pub fn surplus(&self) -> Surplus {
        self.surplus
    }

    /// A note on messages that may match although none of their partitions does.
    pub fn looseness(&self) -> Option<&'static str> {
        self.is_mixed.then_some(WHOLE_MESSAGES)
    }

    fn add_match(&mut self, message: &Message<'_>, row: &Row<'_>) {
        let (topics, wanted) = (&message.summary.topics, &self.filter.topics);
        self.unmatched.see(row);
        let mut is_divided = false;
        if let Some(query) = &self.filter.query {
            query.look_for_alternatives(row);
            is_divided = (self.has_loose_partitions || !self.surplus.has_rows) && query.divides(row);
        }
        self.surplus.has_rows |= is_divided;
        self.surplus.has_several_records |= message.summary.records > 1;
        self.surplus.has_topics |=
            !wanted.is_empty() && topics.iter().any(|topic| !row.context.names.is_among(topic, wanted));
        self.is_mixed |=
            self.has_loose_conditions && topics.len() > 1 || self.has_loose_partitions && is_divided;
        let has_one_direction = *self.direction.get_or_insert(message.direction) == message.direction;
        self.vacuous.retain(|stage| {
            has_one_direction
                && self.stages[*stage].filter.query.as_ref().is_some_and(|query| query.is_vacuous(row))
        });
    }

    fn sift(&mut self, message: &Message<'_>, row: &Row<'_>) -> bool {
        let passed = self.stages.iter().take_while(|stage| stage.filter.wants(row)).count();
        if passed > self.reached {
            (self.reached, self.rejected) = (passed, Rejected::default());
        }
        let Some(stage) = self.stages.get(passed) else { return true };
        if passed == self.reached {
            self.rejected.add(stage.subject, message);
        }
        false
    }

    fn reasons(&self) -> Vec<String> {
        let Rejected { requests, responses, .. } = self.rejected;
        let (before, [stage, ..]) = self.stages.split_at(self.reached) else { return Vec::new() };
        let noun = match (requests, responses) {
            (0, 0) => return Vec::new(),
            (_, 0) => "request",
            (0, _) => "response",
            _ => "message",
        };
        let mut text = match requests + responses {
            1 => format!("{} rejects the only {noun}", stage.name),
            count => format!("{} rejects all {count} {noun}s", stage.name),
        };
        if !before.is_empty() {
            let names = Vec::from_iter(before.iter().map(|stage| stage.name.as_str()));
            text += &format!(" selected by {}", names.join(" and "));
        }
        text.extend(self.rejected.values(stage.subject).map(|values| format!("; {values}")));
        let mut notes = vec![text];
        notes.extend(stage.filter.query.iter().flat_map(Query::absences));
        let lacks_subject = match &stage.filter.query {
            Some(query) => query.found_nothing(),
            None => responses == 0 && matches!(stage.subject, Subject::Error | Subject::Latency),
        };
        if lacks_subject && !before.is_empty() && (requests == 0 || responses == 0) {
            notes.push(SEPARATE.to_owned());
        }
        notes
    }
}

impl Rejected {
    fn add(&mut self, subject: Subject, message: &Message<'_>) {
        match message.direction {
            Direction::Request => self.requests += 1,
            Direction::Response => self.responses += 1,
        }
        match subject {
            Subject::Number => self.add_number(message.number.try_into().ok()),
            Subject::Connection => self.add_number(message.connection.try_into().ok()),
            Subject::Time => self.add_number(message.first.time.map(|time| time.0)),
            Subject::Latency => self.add_number(message.latency.map(|latency| latency.last)),
            Subject::Version => self.add_number(message.heading.api_version.map(i64::from)),
            Subject::ClientId => message.client_id.into_iter().for_each(|id| self.add_name(id)),
            Subject::Group => message.summary.groups.iter().for_each(|name| self.add_name(name)),
            Subject::Topic => message.summary.topics.iter().for_each(|name| self.add_name(name)),
            Subject::Error | Subject::Other => {}
        }
    }

    fn add_number(&mut self, number: Option<i64>) {
        let Some(number) = number else { return };
        let (low, high) = self.range.unwrap_or((number, number));
        self.range = Some((low.min(number), high.max(number)));
    }

    fn add_name(&mut self, name: &str) {
        if self.names.iter().any(|known| known == name) {
            return;
        }
        if self.names.len() < EXAMPLES && name.len() <= MAX_NAME {
            self.names.push(name.to_owned());
        } else {
            self.has_more_names = true;
        }
    }

    /// The values of the subject in these messages.
    fn values(&self, subject: Subject) -> Option<String> {
        let range = |label: &str, text: fn(i64) -> String| {
            self.range.map(|(low, high)| match low == high {
                true => format!("{label}: {}", text(low)),
                false => format!("{label}: {} to {}", text(low), text(high)),
            })
        };
        let names = |label: &str| {
            let mut names = Vec::from_iter(self.names.iter().map(|name| escape::quoted(name)));
            names.extend(self.has_more_names.then(|| "...".to_owned()));
            Some(format!("{label}: {}", if names.is_empty() { "none".to_owned() } else { names.join(", ") }))
        };
        match subject {
            Subject::Number => range("numbers", |number| number.to_string()),
            Subject::Connection => range("connections", |number| number.to_string()),
            Subject::Version => range("versions", |number| number.to_string()),
            Subject::Time => range("times", |time| nanoseconds(time).unwrap_or_default()),
            Subject::Latency => range("latencies", duration),
            Subject::ClientId => names("client ids"),
            Subject::Group => names("groups"),
            Subject::Topic => names("topics"),
            Subject::Error | Subject::Other => None,
        }
    }
}

/// Splits a filter into its conditions, from the general to the specific.
fn stages(filter: Filter) -> Vec<Stage> {
    // Without `..`, so that a new condition cannot be forgotten.
    let Filter {
        apis,
        api_versions,
        topics,
        client_ids,
        groups,
        correlation_ids,
        numbers,
        connections,
        hosts,
        errors,
        slower_than,
        direction,
        from,
        to,
        query,
        origin,
    } = filter;
    let any = || Filter { origin: origin.clone(), ..Filter::default() };
    let side = if direction == Some(Direction::Request) { "--requests" } else { "--responses" };
    let options = [
        ("--message", Subject::Number, Filter { numbers, ..any() }),
        ("--from", Subject::Time, Filter { from, ..any() }),
        ("--to", Subject::Time, Filter { to, ..any() }),
        ("--connection", Subject::Connection, Filter { connections, ..any() }),
        ("--host", Subject::Other, Filter { hosts, ..any() }),
        ("--client-id", Subject::ClientId, Filter { client_ids, ..any() }),
        ("--api", Subject::Other, Filter { apis, ..any() }),
        ("--api-version", Subject::Version, Filter { api_versions, ..any() }),
        ("--group", Subject::Group, Filter { groups, ..any() }),
        ("--topic", Subject::Topic, Filter { topics, ..any() }),
        ("--correlation-id", Subject::Other, Filter { correlation_ids, ..any() }),
        (side, Subject::Other, Filter { direction, ..any() }),
        ("--errors", Subject::Error, Filter { errors, ..any() }),
        ("--slower-than", Subject::Latency, Filter { slower_than, ..any() }),
    ];
    let options = options.map(|(name, subject, filter)| Stage { name: name.to_owned(), filter, subject });
    let parts = query.iter().flat_map(Query::parts).map(|part| {
        let names = part.subject();
        let subject = match names.as_str() {
            "number" => Subject::Number,
            "connection" => Subject::Connection,
            "time" => Subject::Time,
            "latency" => Subject::Latency,
            "version" => Subject::Version,
            "client_id" => Subject::ClientId,
            "group" => Subject::Group,
            "topic" | "topics.name" => Subject::Topic,
            _ => Subject::Other,
        };
        Stage {
            name: format!("the condition on {names}"),
            filter: Filter { query: Some(part), ..any() },
            subject,
        }
    });
    options.into_iter().filter(|stage| stage.filter != any()).chain(parts).collect()
}

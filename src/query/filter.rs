//! Filtering messages.

use std::cmp::Ordering;
use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::ops::RangeInclusive;
use std::sync::{Arc, OnceLock};

use crate::capture::{CaptureNote, ClosedConnection, Endpoint, FirstLeg, Message, Period, Time};
use crate::inspect::topic_names::{TopicId, parse_topic_id};
use crate::protocol::decode::Heading;
use crate::protocol::schema::Direction;
use crate::query::expression::{Column, Context, Moment, Query, Row};

/// Conditions for messages. Empty fields match any message. A field with several values matches each of them.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Filter {
    /// API keys.
    pub apis: Vec<i16>,
    /// API versions.
    pub api_versions: Vec<i16>,
    /// Topics, by their names or their ids.
    pub topics: Vec<String>,
    /// Client ids.
    pub client_ids: Vec<String>,
    /// Groups.
    pub groups: Vec<String>,
    /// Correlation ids.
    pub correlation_ids: Vec<i32>,
    /// Numbers of messages.
    pub numbers: Vec<RangeInclusive<u64>>,
    /// Numbers of connections.
    pub connections: Vec<u64>,
    /// Endpoints, which can be on either side of the connection.
    pub hosts: Vec<Host>,
    /// Only messages with an error code, and malformed ones.
    pub errors: bool,
    /// Only responses with a higher latency, up to their last byte, in nanoseconds.
    pub slower_than: Option<i64>,
    /// Only requests, or only responses.
    pub direction: Option<Direction>,
    /// The earliest time.
    pub from: Option<Moment>,
    /// The latest time.
    pub to: Option<Moment>,
    /// An expression that must be true.
    pub query: Option<Query>,
    /// The start of relative times. Use a new one for each capture.
    pub origin: Origin,
}

/// The time of the first message that a filter or one of its clones has seen.
#[derive(Clone, Eq, Default, Debug)]
pub struct Origin(Arc<OnceLock<i64>>);

impl PartialEq for Origin {
    /// It is not one of the conditions.
    fn eq(&self, _: &Origin) -> bool {
        true
    }
}

/// An address, a port, or both.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Host {
    /// The address; `None` for any.
    pub address: Option<IpAddr>,
    /// The port; `None` for any.
    pub port: Option<u16>,
}

impl Filter {
    /// Whether the filter needs the summaries of requests to match their responses.
    pub fn needs_requests(&self) -> bool {
        !(self.topics.is_empty() && self.groups.is_empty())
            || self.columns().iter().any(Column::needs_summaries)
    }

    /// Whether the filter needs the fields of messages.
    pub fn needs_fields(&self) -> bool {
        self.columns().iter().any(Column::needs_fields)
    }

    /// Whether it asks if messages are malformed. The answer then includes their [records](Row::has_malformed_records).
    pub fn is_about_flaws(&self) -> bool {
        self.errors || self.columns().iter().any(Column::is_about_flaws)
    }

    /// Whether the filter needs the names of topic ids.
    pub fn needs_topic_names(&self) -> bool {
        !self.topics.is_empty() || self.columns().iter().any(Column::names_topics)
    }

    /// Whether it searches all values for a text. That finds the names of topic ids too.
    pub fn searches_text(&self) -> bool {
        self.columns().iter().any(Column::is_text)
    }

    /// The ids with which it compares the names of topics, without duplicates.
    pub(crate) fn topic_ids(&self) -> Vec<TopicId> {
        let of_options = self.topics.iter().filter_map(|topic| parse_topic_id(topic));
        let mut ids = Vec::from_iter(of_options.chain(self.query.iter().flat_map(Query::topic_ids)));
        ids.sort_unstable();
        ids.dedup();
        ids
    }

    /// The APIs that its options or its expression limit it to. Empty for all.
    pub fn selected_apis(&self) -> Vec<i16> {
        if self.apis.is_empty() {
            self.query.iter().flat_map(Query::apis).collect()
        } else {
            self.apis.clone()
        }
    }

    /// Whether the definitions allow a well-formed message of a selected API to match in a direction.
    pub(crate) fn can_select(&self, api: i16, direction: Direction, context: Context<'_>) -> bool {
        let has =
            |name| Column::of_property(name, context.catalogue).occurs_in(context.catalogue, api, direction);
        self.direction.is_none_or(|wanted| wanted == direction)
            && (!self.errors || has("error"))
            && (self.slower_than.is_none() || has("latency"))
            && self.query.as_ref().is_none_or(|query| query.can_select(api, direction, context))
    }

    /// Whether a request can match or not, depending on what becomes of it.
    pub fn needs_responses(&self) -> bool {
        self.columns().iter().any(Column::waits_for_response)
    }

    /// The columns that its expression compares.
    pub fn columns(&self) -> Vec<Column> {
        self.query.as_ref().map(Query::columns).unwrap_or_default()
    }

    /// Whether it has conditions for messages, other than their connections.
    pub(crate) fn selects_messages(&self) -> bool {
        let Filter { connections, hosts, .. } = self.clone();
        *self != Filter { connections, hosts, ..Filter::default() }
    }

    /// Its conditions for times, hosts and connections. They need not read a message.
    pub(crate) fn scope(&self) -> Filter {
        let Filter { connections, hosts, from, to, origin, .. } = self.clone();
        Filter { connections, hosts, from, to, origin, ..Filter::default() }
    }

    /// Its conditions other than `--from` and `--to`.
    pub(crate) fn without_period(&self) -> Filter {
        Filter { from: None, to: None, ..self.clone() }
    }

    /// Whether it has other conditions than those of its [scope](Filter::scope).
    pub fn selects_by_content(&self) -> bool {
        *self != self.scope()
    }

    /// Whether those conditions only name topics, clients and groups.
    pub(crate) fn selects_by_names(&self) -> bool {
        let is_name = |column: &Column| column.is("topic") || column.is("client_id") || column.names_groups();
        let others = Filter {
            topics: Vec::new(),
            client_ids: Vec::new(),
            groups: Vec::new(),
            query: None,
            ..self.clone()
        };
        !others.selects_by_content() && self.columns().iter().all(is_name)
    }

    /// Whether a message is within its [scope](Filter::scope).
    pub(crate) fn has_in_scope(&self, message: &Message<'_>) -> bool {
        is_one_of(&self.connections, Some(message.connection))
            && self.wants_host([message.from, message.to])
            && self.wants_time(message.first.time)
    }

    /// Sees a message before the filter is applied, since the first one is the start of relative times.
    #[inline]
    pub(crate) fn see(&self, message: &Message<'_>) {
        if let Some(time) = message.first.time {
            self.origin.0.get_or_init(|| time.0);
        }
    }

    /// A message as the filter and columns read it.
    pub fn row<'r>(&self, message: &'r Message<'r>, context: Context<'r>) -> Row<'r> {
        self.see(message);
        Row { origin: self.origin.0.get().copied(), ..Row::of(message, context) }
    }

    /// Whether a message matches.
    pub fn wants(&self, row: &Row<'_>) -> bool {
        self.options_want(row) && self.query.as_ref().is_none_or(|query| query.matches(row))
    }

    /// Whether a message that it [wants](Filter::wants), possibly for a single row, also matches as a whole.
    #[inline]
    pub fn also_wants_whole(&self, row: &Row<'_>) -> bool {
        self.query.as_ref().is_none_or(|query| query.also_matches_whole(row))
    }

    /// Whether a request can match, whatever becomes of it.
    pub(crate) fn may_want(&self, row: &Row<'_>) -> bool {
        self.options_want(row) && self.query.as_ref().is_none_or(|query| query.may_match(row))
    }

    /// Whether a message meets the conditions other than the expression.
    pub(crate) fn options_want(&self, row: &Row<'_>) -> bool {
        let Some(message) = row.message else { return false };

        self.wants_kind(message.direction, message.heading)
            && is_one_of(&self.correlation_ids, message.heading.correlation_id)
            && self.has_in_scope(message)
            && self.wants_number(message.number)
            && (self.topics.is_empty() || row.any_topic(&mut |topic| row.is_among(topic, &self.topics)))
            && (self.groups.is_empty()
                || row.any_group(&mut |group| self.groups.iter().any(|name| name == group)))
            && self.wants_client_id(message.client_id)
            && (!self.errors || message.summary.error.is_some() || message.is_malformed())
            && self
                .slower_than
                .is_none_or(|limit| message.latency.is_some_and(|latency| latency.last > limit))
    }

    /// The filter for requests without a response. `None` if it is the same.
    pub(crate) fn for_unanswered(&self) -> Option<Filter> {
        let filter = Filter { direction: None, errors: false, slower_than: None, ..self.clone() };
        (filter != *self || self.columns().iter().any(Column::is_latency)).then_some(filter)
    }

    /// Whether a request can match, or its response could with some latency.
    pub(crate) fn may_want_if_slow(&self, row: &Row<'_>) -> bool {
        self.options_want(row) && self.query.as_ref().is_none_or(|query| query.may_match_if_slow(row))
    }

    /// Whether the missing end of a message could make it match. Only one that `has_records` is likely to go on with
    /// other topics.
    pub(crate) fn may_want_rest(&self, row: &Row<'_>, has_records: bool) -> bool {
        let topics = if has_records { Vec::new() } else { self.topics.clone() };
        Filter { topics, ..self.clone() }.options_want(row)
            && self.query.as_ref().is_none_or(|query| query.may_match_in_rest(row))
    }

    /// The conditions that have the same result for a request and its response.
    pub(crate) fn for_exchanges(&self) -> Filter {
        let Filter { apis, client_ids, connections, hosts, origin, .. } = self.clone();
        Filter { apis, client_ids, connections, hosts, origin, ..Filter::default() }
    }

    /// Whether the connection of a note matches.
    pub(crate) fn wants_note(&self, note: &CaptureNote) -> bool {
        note.connection().is_none_or(|connection| is_one_of(&self.connections, Some(connection)))
            && note.endpoints().is_none_or(|endpoints| self.wants_host(endpoints))
    }

    /// Whether it has no conditions other than those for connections.
    pub fn selects_whole_connections(&self) -> bool {
        *self
            == Filter {
                connections: self.connections.clone(),
                hosts: self.hosts.clone(),
                ..Filter::default()
            }
    }

    /// Whether a connection that has no messages matches.
    pub fn wants_empty(&self, connection: &ClosedConnection) -> bool {
        !self.selects_by_content()
            && self.wants_connection(connection)
            && self.wants_time(connection.first.time)
    }

    /// Whether a connection matches. Conditions for messages do not apply.
    pub(crate) fn wants_connection(&self, connection: &ClosedConnection) -> bool {
        is_one_of(&self.connections, Some(connection.number))
            && self.wants_host([connection.client, connection.broker])
    }

    /// Whether it can select the first leg of a relay. One that names messages may mean those of the second leg.
    pub(crate) fn wants_leg(&self, first: &FirstLeg) -> bool {
        self.numbers.is_empty()
            && is_one_of(&self.connections, Some(first.connection))
            && self.wants_host([first.client, first.relay])
    }

    /// Whether the direction, the API and the version of a message match.
    pub fn wants_kind(&self, direction: Direction, heading: &Heading) -> bool {
        is_one_of(&self.apis, heading.api_key)
            && is_one_of(&self.api_versions, heading.api_version)
            && self.direction.is_none_or(|wanted| wanted == direction)
    }

    /// Whether the number of a message matches.
    pub fn wants_number(&self, number: u64) -> bool {
        self.numbers.is_empty() || self.numbers.iter().any(|range| range.contains(&number))
    }

    fn wants_client_id(&self, client_id: Option<&str>) -> bool {
        self.client_ids.is_empty()
            || client_id.is_some_and(|id| self.client_ids.iter().any(|wanted| wanted == id))
    }

    fn wants_host(&self, endpoints: [Endpoint; 2]) -> bool {
        self.hosts.is_empty() || self.hosts.iter().any(|host| endpoints.iter().any(|end| host.is(end)))
    }

    /// Whether a time matches.
    pub(crate) fn wants_time(&self, time: Option<Time>) -> bool {
        let Some(Time(time)) = time else { return self.from.is_none() && self.to.is_none() };
        self.compare_with_period(Time(time), Time(time)) == Ordering::Equal
    }

    /// Whether a time is before, within or after the period of `--from` and `--to`. Until there is a first message,
    /// relative times count from the `first_packet`, and none is too late.
    pub(crate) fn compare_with_period(&self, Time(time): Time, first_packet: Time) -> Ordering {
        let origin = self.origin.0.get().copied();
        let is_early = match self.from {
            // A handshake or a failed attempt can precede the first message.
            None | Some(Moment::Elapsed(..=0)) => false,
            Some(from) => time < from.resolve(origin.unwrap_or(first_packet.0)),
        };
        if is_early {
            Ordering::Less
        } else if self.to.is_some_and(|to| time > to.resolve(origin.unwrap_or(time))) {
            Ordering::Greater
        } else {
            Ordering::Equal
        }
    }

    /// Whether something lasts into the period of `--from` and `--to`; see [`Filter::compare_with_period`].
    pub(crate) fn touches_period(&self, times: Period, first_packet: Time) -> bool {
        self.compare_with_period(times.end, first_packet).is_ge()
            && self.compare_with_period(times.start, first_packet).is_le()
    }

    /// Whether it has `--from` or `--to`.
    pub fn has_period(&self) -> bool {
        self.from.is_some() || self.to.is_some()
    }
}

impl Host {
    fn is(&self, end: &Endpoint) -> bool {
        self.address.is_none_or(|address| address == end.address)
            && self.port.is_none_or(|port| port == end.port)
    }
}

impl fmt::Display for Host {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.address, self.port) {
            (Some(address), Some(port)) => SocketAddr::new(address, port).fmt(f),
            (Some(address), None) => address.fmt(f),
            (None, port) => write!(f, ":{}", port.unwrap_or_default()),
        }
    }
}

/// Whether the list is empty or contains the value.
fn is_one_of<T: PartialEq>(wanted: &[T], value: Option<T>) -> bool {
    wanted.is_empty() || value.is_some_and(|value| wanted.contains(&value))
}

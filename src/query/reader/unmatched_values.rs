//! The values in the lists of a filter that no selected message has. One that is misspelled would go unnoticed as long
//! as another one matches.

use std::ops::RangeInclusive;

use crate::protocol::layout::Catalogue;
use crate::query::expression::Row;
use crate::query::{Filter, Host};
use crate::support::escape;

/// A value of an option.
enum Listed {
    Api(i16),
    Version(i16),
    Topic(String),
    ClientId(String),
    Group(String),
    CorrelationId(i32),
    Numbers(RangeInclusive<u64>),
    Connection(u64),
    Host(Host),
}

/// The values that have not been found so far, each with a filter for it alone.
pub(super) struct UnmatchedValues(Vec<(Listed, Filter)>);

impl UnmatchedValues {
    pub fn of(filter: &Filter) -> UnmatchedValues {
        // A name can have a comma, so a list of names is also a name. Nobody expects that one to match.
        let names = |all: &[String]| Vec::from_iter(all.iter().filter(|name| !name.contains(',')).cloned());
        let lists: [Vec<Listed>; 9] = [
            filter.apis.iter().copied().map(Listed::Api).collect(),
            filter.api_versions.iter().copied().map(Listed::Version).collect(),
            names(&filter.topics).into_iter().map(Listed::Topic).collect(),
            names(&filter.client_ids).into_iter().map(Listed::ClientId).collect(),
            names(&filter.groups).into_iter().map(Listed::Group).collect(),
            filter.correlation_ids.iter().copied().map(Listed::CorrelationId).collect(),
            filter.numbers.iter().cloned().map(Listed::Numbers).collect(),
            filter.connections.iter().copied().map(Listed::Connection).collect(),
            filter.hosts.iter().copied().map(Listed::Host).collect(),
        ];
        let values = lists.into_iter().filter(|list| list.len() > 1).flatten();
        let with_filter = |value: Listed| {
            let filter = value.filter();
            (value, filter)
        };
        UnmatchedValues(values.map(with_filter).collect())
    }

    /// Called for each selected message.
    pub fn see(&mut self, row: &Row<'_>) {
        self.0.retain(|(_, filter)| !filter.wants(row));
    }

    /// The values as options. `last` is the number of the last message; those beyond it have a note of their own.
    pub fn options(&self, catalogue: &Catalogue, last: u64) -> Vec<String> {
        let is_beyond = |value: &Listed| matches!(value, Listed::Numbers(range) if *range.start() > last);
        self.0
            .iter()
            .filter(|(value, _)| !is_beyond(value))
            .map(|(value, _)| value.option(catalogue))
            .collect()
    }
}

impl Listed {
    fn filter(&self) -> Filter {
        let mut filter = Filter::default();
        match self {
            Listed::Api(key) => filter.apis.push(*key),
            Listed::Version(version) => filter.api_versions.push(*version),
            Listed::Topic(name) => filter.topics.push(name.clone()),
            Listed::ClientId(id) => filter.client_ids.push(id.clone()),
            Listed::Group(name) => filter.groups.push(name.clone()),
            Listed::CorrelationId(id) => filter.correlation_ids.push(*id),
            Listed::Numbers(range) => filter.numbers.push(range.clone()),
            Listed::Connection(number) => filter.connections.push(*number),
            Listed::Host(host) => filter.hosts.push(*host),
        }
        filter
    }

    fn option(&self, catalogue: &Catalogue) -> String {
        match self {
            Listed::Api(key) => format!("--api {}", escape::line(&catalogue.api_name(*key))),
            Listed::Version(version) => format!("--api-version {version}"),
            Listed::Topic(name) => format!("--topic {}", escape::quoted(name)),
            Listed::ClientId(id) => format!("--client-id {}", escape::quoted(id)),
            Listed::Group(name) => format!("--group {}", escape::quoted(name)),
            Listed::CorrelationId(id) => format!("--correlation-id {id}"),
            Listed::Numbers(range) if range.start() == range.end() => format!("--message {}", range.start()),
            Listed::Numbers(range) => format!("--message {}-{}", range.start(), range.end()),
            Listed::Connection(number) => format!("--connection {number}"),
            Listed::Host(host) => format!("--host {host}"),
        }
    }
}

//! The errors and waits that no finding explains. A threshold decides what is a finding, and not what is mentioned.
//!
//! Each takes the form of the finding that it is too small for, so that causes, filters and `--ignore` apply to it in the
//! same way. Those that remain become a few lines.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use foldhash::HashMap;

use super::diagnosis::Key;
use super::report::{About, Report};
use super::tools::rows::Rows;
use super::views::failures::{Ending, Failure};
use super::{Evidence, Finding, Id, Kind, Severity};
use crate::analysis::cluster::{ClientKey, Cluster};
use crate::analysis::events::{Exchange, Stamp, error_text};
use crate::analysis::names::{listed, listed_as};
use crate::analysis::waits::{Turn, Wait};
use crate::capture::{Endpoint, SECOND};
use crate::protocol::error_codes::CONCURRENT_TRANSACTIONS;
use crate::query::Filter;
use crate::support::budget::Budget;

const MAX_LINES: usize = 3;
/// The kinds of findings that state how long requests waited.
const ABOUT_WAITS: &[Id] = &[Id::SlowResponses, Id::SlowConnect, Id::RequestTimeout, Id::NoResponse];

/// The longest unexpected wait of each client, by broker and API key.
pub(super) struct LongWaits {
    longest: Rows<(ClientKey, Endpoint, i16), LongWait, 0>,
    /// Only waits that last into its period count.
    filter: Filter,
}

struct LongWait {
    request: Stamp,
    wait: Wait,
    is_answered: bool,
}

impl LongWaits {
    pub fn new(filter: &Filter, budget: &Budget) -> LongWaits {
        LongWaits { longest: Rows::new(budget), filter: filter.scope() }
    }

    pub fn completed(&mut self, exchange: &Exchange, turn: &Turn) {
        let Some(wait) = turn.wait.filter(|wait| wait.excess >= SECOND) else { return };
        let key = (exchange.client, exchange.broker, exchange.api);
        if self.longest.get(key).is_none_or(|longest| wait.excess > longest.wait.excess)
            && self.filter.touches_period(wait.period, wait.period.start)
        {
            let is_answered = exchange.response.is_some();
            self.longest.set(key, LongWait { request: exchange.request, wait, is_answered });
        }
    }
}

/// The errors without a later success, and the long waits, that no finding of a report states.
pub(super) fn candidates(waits: &LongWaits, report: &Report<'_>) -> Vec<Finding> {
    let mut by_key: HashMap<Key, Vec<&Finding>> = HashMap::default();
    for finding in &report.findings {
        finding.keys.iter().for_each(|key| by_key.entry(*key).or_default().push(finding));
    }
    let about = |key| by_key.get(&key).into_iter().flatten();

    let mut all = Vec::new();
    for failure in report.failures.iter().filter(|failure| failure.ending >= Ending::Open) {
        if !is_routine(failure) && !about(Key::Client(failure.client)).any(|finding| states(finding, failure))
        {
            all.push(of_failure(failure, report));
        }
    }
    for (key @ (_, broker, _), longest) in waits.longest.iter() {
        let is_stated = about(Key::Broker(broker)).any(|finding| {
            finding.kind.is_among(ABOUT_WAITS)
                && finding.time_in_effect().is_some_and(|times| times.overlaps(longest.wait.period))
        });
        if !is_stated {
            all.push(of_wait(key, longest, report));
        }
    }
    all
}

/// Whether a finding about the client of a failure has its error code, or a related one, and its topic.
fn states(finding: &Finding, failure: &Failure) -> bool {
    finding.span.refusal.is_some_and(|(_, code)| code == failure.code || failure.is_for(finding.kind))
        && failure.topic.is_none_or(|topic| finding.keys.contains(&Key::Topic(topic)))
}

/// Whether healthy traffic has such an error without a later success.
fn is_routine(failure: &Failure) -> bool {
    // After a change of leader, the follower can be the new leader, and then never fetches again.
    let is_handover = failure.request.is_follower && failure.is_for(Id::WrongBroker.kind());
    // Many transactions begin with this error, so a capture can end on one.
    let is_brief_wait = failure.code == CONCURRENT_TRANSACTIONS && failure.evidence.duration() < SECOND;
    is_handover || is_brief_wait
}

fn of_failure(failure: &Failure, report: &Report<'_>) -> Finding {
    let kind = Kind::all().find(|kind| failure.is_for(kind)).unwrap_or(Id::KeepsFailing.kind());
    let mut candidate = candidate(kind, failure.client, failure.keys(), failure.evidence.clone(), report);
    candidate.may_begin_at(failure.request.time).is_refusal(failure.api, failure.code);
    candidate
}

fn of_wait(key: (ClientKey, Endpoint, i16), longest: &LongWait, report: &Report<'_>) -> Finding {
    let (client, broker, api) = key;
    let period = longest.wait.period;
    let mut evidence = Evidence::of(longest.request);
    evidence.extend_to(Some(period.end));
    let keys = [Key::Broker(broker)];
    let mut candidate = candidate(Id::SlowResponses.kind(), client, keys, evidence, report);
    let words = format!(
        "client {} waited {}{} for a response to {} from {broker} (message {})",
        report.cluster.client_name(client),
        period.duration(),
        if longest.is_answered { "" } else { " in vain" },
        report.catalogue.api_name(api),
        longest.request.number
    );
    candidate.in_brief(words).with_figure(longest.wait.excess.as_nanos()).may_begin_at(period.end);
    candidate
}

fn candidate(
    kind: &'static Kind,
    client: ClientKey,
    keys: impl IntoIterator<Item = Key>,
    evidence: Evidence,
    report: &Report<'_>,
) -> Finding {
    let (subject, own_keys) = client.describe(report.cluster);
    let mut candidate = Finding::new(kind, subject, evidence, String::new());
    candidate.severity = Severity::Info;
    candidate.involves(own_keys).involves(keys).explains_nothing().locate(report.cluster);
    candidate
}

/// A line for each of the most frequent error codes, and one for the longest wait.
pub(super) fn lines(unexplained: &[Finding], cluster: &Cluster) -> Vec<String> {
    let waits = unexplained.iter().filter(|one| one.span.refusal.is_none());
    let wait = waits.max_by_key(|wait| wait.figure).and_then(|longest| longest.brief.clone());
    let mut by_code: BTreeMap<i16, Vec<&Finding>> = BTreeMap::new();
    for one in unexplained {
        if let Some((_, code)) = one.span.refusal {
            by_code.entry(code).or_default().push(one);
        }
    }
    let mut codes = Vec::from_iter(by_code);
    codes.sort_by_key(|(_, errors)| Reverse(errors.iter().map(|one| one.evidence.count).sum::<u64>()));

    let room = MAX_LINES - usize::from(wait.is_some());
    let described = if codes.len() > room { room - 1 } else { codes.len() };
    let (first, others) = codes.split_at(described);
    let mut lines =
        Vec::from_iter(first.iter().map(|(code, errors)| describe_errors(*code, errors, cluster)));
    if !others.is_empty() {
        let names = listed(others.iter().map(|(code, _)| error_text(*code)));
        lines.push(format!("also {names}"));
    }
    lines.extend(wait);
    lines
}

/// Names the clients, groups and topics that got an error code.
fn describe_errors(code: i16, errors: &[&Finding], cluster: &Cluster) -> String {
    let mut names: BTreeMap<&str, BTreeSet<String>> = BTreeMap::new();
    for key in errors.iter().flat_map(|error| &error.keys) {
        let (noun, name) = match *key {
            Key::Client(client) => ("client", cluster.client_name(client)),
            Key::Group(group) => ("group", cluster.group_name(group).to_owned()),
            Key::Topic(topic) => ("topic", cluster.marked_topic_name(topic)),
            _ => continue,
        };
        names.entry(noun).or_default().insert(name);
    }
    let parties = Vec::from_iter(names.iter().map(|(noun, names)| listed_as(noun, names))).join(", ");
    let first = errors.iter().flat_map(|error| &error.evidence.messages).min();
    let place = first.map(|number| format!(" (message {number})")).unwrap_or_default();
    format!("{} for {parties}{place}, with no later success in the capture", error_text(code))
}

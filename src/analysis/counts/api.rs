//! The counts of an API and version.

use std::cmp::Reverse;
use std::fmt;

use super::Counter;
use crate::analysis::cluster::Cluster;
use crate::analysis::events::{Event, Sent, error_name};
use crate::analysis::ledger::Ledger;
use crate::analysis::rows::{Counts, RowLimit, Rows, account};
use crate::analysis::{Api, ResponseLatencies, Table};
use crate::protocol::schema::Direction;
use crate::query::Filter;
use crate::support::budget::{self, Account, Budget};

/// The counts of an API and version.
#[derive(Default, Debug)]
#[non_exhaustive]
pub struct ApiCounts {
    /// The number of requests.
    pub requests: u64,
    /// The number of responses.
    pub responses: u64,
    /// The size of all messages, in bytes.
    pub bytes: u64,
    /// The number of malformed messages and of messages with an error code.
    pub errors: u64,
    /// Each error code, and the number of messages that have it. The most frequent is first.
    pub error_codes: Vec<ErrorCount>,
    /// The latencies of responses.
    pub latencies: ResponseLatencies,
}

/// The number of messages with an error code.
#[derive(Clone)]
#[non_exhaustive]
pub struct ErrorCount {
    /// The error code.
    pub code: i64,
    /// The name, if the code is known.
    pub name: Option<String>,
    /// The number of messages.
    pub count: u64,
    /// The number of the first of them.
    pub(crate) first_message: u64,
}

/// Shows the public fields. The same traffic has other message numbers in another capture.
impl fmt::Debug for ErrorCount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ErrorCount { code, name, count, first_message: _ } = self;
        f.debug_struct("ErrorCount").field("code", code).field("name", name).field("count", count).finish()
    }
}

impl Counts for ApiCounts {
    fn merge(&mut self, other: &ApiCounts) {
        self.requests += other.requests;
        self.responses += other.responses;
        self.bytes += other.bytes;
        self.errors += other.errors;
        self.error_codes.extend_from_slice(&other.error_codes);
        self.latencies.merge(&other.latencies);
    }

    fn rank(&self) -> impl Ord {
        [self.requests, self.responses]
    }

    fn errors(&self) -> u64 {
        self.errors
    }
}

/// The messages with an error code.
#[derive(Default)]
struct CodeCount {
    count: u64,
    /// The lowest number among them, and the one that was counted last.
    first: u64,
    last: u64,
}

pub(super) struct Apis {
    rows: Rows<Api, ApiCounts>,
    codes: budget::Table<(Api, i16), CodeCount>,
    histograms: Account,
    /// The topics of the filter.
    topics: Vec<String>,
}

impl Apis {
    pub fn new(filter: &Filter, budget: &Budget) -> Apis {
        Apis {
            rows: Rows::new(budget),
            codes: budget::Table::new(account(budget)),
            histograms: account(budget),
            topics: filter.topics.clone(),
        }
    }

    fn add_code(&mut self, api: Api, code: i16, message: u64) {
        if let Some(CodeCount { count, first, last }) = self.codes.get_or_default(&(api, code)) {
            *first = if *count == 0 { message } else { message.min(*first) };
            *count += u64::from(std::mem::replace(last, message) != message);
        }
    }
}

impl Counter for Apis {
    fn sent(&mut self, sent: &Sent) {
        let counts = self.rows.counts(&sent.api);
        match sent.direction {
            Direction::Request => counts.requests += 1,
            Direction::Response => counts.responses += 1,
        }
        counts.bytes += u64::from(sent.stamp.size);
        counts.errors += u64::from(sent.stamp.has_error);
        if let Some(latency) = sent.latency {
            counts.latencies.add(latency, &mut self.histograms);
        }
        if let Some(code) = sent.error {
            self.add_code(sent.api, code, sent.stamp.number);
        }
    }

    fn event(&mut self, event: &Event<'_>, cluster: &Cluster) {
        let Event::Completed(exchange, _) = event else { return };
        let api = Api::Known { key: exchange.api, version: exchange.version };
        for error in exchange.errors.iter().filter(|_| exchange.last().is_selected) {
            if error.topic.is_none_or(|topic| cluster.is_topic_selected(&self.topics, topic)) {
                self.add_code(api, error.code, exchange.last().number);
            }
        }
    }

    fn finish(&mut self, top: &mut RowLimit, _: &Cluster, _: &Ledger) -> Table {
        for ((api, code), CodeCount { count, first, .. }) in self.codes.take() {
            let name = error_name(code).map(str::to_owned);
            self.rows.counts(&api).error_codes.push(ErrorCount {
                code: code.into(),
                name,
                count,
                first_message: first,
            });
        }
        let mut rows = self.rows.take(top, |api, _| Some(*api));
        rows.iter_mut().for_each(|row| merge_error_codes(&mut row.counts.error_codes));
        Table::Apis(rows)
    }
}

/// Adds up the counts of each code, and puts the most frequent first.
pub(in crate::analysis) fn merge_error_codes(codes: &mut Vec<ErrorCount>) {
    codes.sort_by_key(|error| error.code);
    codes.dedup_by(|next, kept| {
        if next.code == kept.code {
            kept.count += next.count;
            kept.first_message = kept.first_message.min(next.first_message);
        }
        next.code == kept.code
    });
    codes.sort_by_key(|error| Reverse(error.count));
}

#[cfg(test)]
mod tests {
    use crate::analysis::testing::{counted, records};
    use crate::analysis::{Table, TableKind};

    #[test]
    fn latencies_are_split_at_the_first_byte_of_the_response() {
        let mut talk = counted(TableKind::Api);
        // The response has three packets, each a microsecond after the one before.
        let response = [("Responses.Partitions.Records", records(130, 1000, |_| {}))];
        talk.exchange(50000, ("Fetch", 11), 5, &[], &response);
        let Table::Apis(rows) = talk.table() else { panic!("another table") };
        let counts = &rows[0].counts;
        let latencies = &counts.latencies;
        let found = [latencies.last_byte(), latencies.first_byte(), latencies.transfer()];
        let found = found.map(|times| times.max());
        assert_eq!(found, [Some(5_003_000), Some(5_001_000), Some(2_000)]);
    }
}

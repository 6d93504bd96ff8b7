//! All tables by names of a capture. For those that count rows, a request is kept until its response arrives.

use super::exchanges::ExchangeCounter;
use super::parts::{Half, PartCounter};
use super::sums::Sums;
use crate::analysis::{ArrangedTable, TableChoice};
use crate::capture::{Message, OwnedMessage, RequestId, RequestQueue, TopicNames, queued_memory};
use crate::query::Filter;
use crate::query::expression::{Basis, Row};
use crate::support::budget::Share;

enum ValueCounter<'c> {
    Exchanges(Box<ExchangeCounter>),
    Parts(Box<PartCounter<'c>>),
}

struct OpenRequest {
    held: Box<OwnedMessage>,
    is_selected: bool,
}

pub(in crate::analysis::counts) struct ValueTables<'c> {
    counters: Vec<ValueCounter<'c>>,
    filter: Filter,
    /// The exchanges that can have matching rows; `None` if no table counts rows.
    of_exchanges: Option<Filter>,
    basis: Basis<'c>,
    /// The requests whose responses can still come.
    requests: RequestQueue<OpenRequest>,
    /// The highest number of a request that was counted alone for lack of memory.
    last_given_up: u64,
}

impl<'c> ValueTables<'c> {
    pub fn new(filter: &Filter, choice: &TableChoice, basis: &Basis<'c>) -> ValueTables<'c> {
        let counters = choice.groupings.iter().map(|grouping| {
            let sums = Sums::new(grouping, choice, &basis.budget);
            if grouping.is_of_parts() {
                ValueCounter::Parts(Box::new(PartCounter::new(sums, filter, basis)))
            } else {
                ValueCounter::Exchanges(Box::new(ExchangeCounter::new(sums, &basis.budget)))
            }
        });
        ValueTables {
            counters: counters.collect(),
            filter: filter.clone(),
            of_exchanges: choice.counts_parts().then(|| filter.for_exchanges()),
            basis: basis.clone(),
            requests: RequestQueue::default(),
            last_given_up: 0,
        }
    }

    /// Receives every message. One that is not selected still completes its exchange.
    #[inline]
    pub fn message(&mut self, row: &Row<'_>, is_selected: bool) {
        let (Some(message), false) = (row.message, self.counters.is_empty()) else { return };
        let names = row.context.names;
        self.requests.follow_names(message, names);
        for counter in &mut self.counters {
            if let ValueCounter::Exchanges(counter) = counter {
                counter.message(row, is_selected, &self.filter);
            }
        }
        if self.of_exchanges.as_ref().is_some_and(|filter| filter.options_want(row)) {
            self.pair(message, is_selected, names);
        }
    }

    fn pair(&mut self, message: &Message<'_>, is_selected: bool, names: &TopicNames) {
        let half = Half { message, is_selected };
        if message.expects_response() {
            let request = OpenRequest { held: Box::new(OwnedMessage::of(message)), is_selected };
            self.requests.push(request, queued_memory(message), Some(RequestId::of(message)));
            self.give_up_beyond(self.basis.budget.limit(Share::Buffers), names);
        } else if let Some(mut request) =
            RequestId::answered_by(message).and_then(|id| self.requests.take(id))
        {
            self.count(
                [Half { message: &request.held.message(), is_selected: request.is_selected }, half],
                names,
            );
        } else {
            if message.response_to.is_some_and(|number| number <= self.last_given_up) {
                self.basis.budget.report("some requests were counted without their responses");
            }
            self.count([half], names);
        }
    }

    /// Counts the oldest requests alone, until the others take at most this number of bytes. They are the least likely to
    /// get a response.
    fn give_up_beyond(&mut self, limit: usize, names: &TopicNames) {
        while self.requests.memory() > limit
            && let Some(mut request) = self.requests.pop()
        {
            self.last_given_up = self.last_given_up.max(request.held.facts().number);
            self.count([Half { message: &request.held.message(), is_selected: request.is_selected }], names);
        }
    }

    fn count<const N: usize>(&mut self, halves: [Half<'_>; N], names: &TopicNames) {
        let mut rows = halves.map(|half| self.filter.row(half.message, self.basis.with(names)));
        // The halves are joined by group too, which often only the request names.
        if let [_, response] = &mut rows[..] {
            response.request = Some(halves[0].message.summary);
        }
        for counter in &mut self.counters {
            if let ValueCounter::Parts(counter) = counter {
                counter.exchange(&halves, &rows);
            }
        }
    }

    pub fn finish(mut self, choice: &TableChoice) -> Vec<ArrangedTable> {
        let names = self.requests.names.take().unwrap_or_default();
        self.give_up_beyond(0, &names);
        let context = self.basis.with(&names);
        let sums = self.counters.into_iter().map(|counter| match counter {
            ValueCounter::Exchanges(counter) => counter.finish(context),
            ValueCounter::Parts(counter) => counter.finish(),
        });
        sums.map(|sums| sums.finish(choice, context)).collect()
    }
}

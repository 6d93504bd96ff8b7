//! A table by names of whole messages. A message counts under its own values, or else those of its other half.

use super::sums::{Addition, Sums};
use crate::analysis::rows::account;
use crate::capture::Message;
use crate::protocol::layout::Marks;
use crate::query::Filter;
use crate::query::expression::{Context, Row, Values};
use crate::support::budget::{self, Budget};

/// What is needed of a request or a response.
#[derive(Default)]
struct Half {
    /// The values of each name.
    values: Vec<Values>,
    /// `None` if the filter leaves it out.
    counted: Option<Addition>,
    has_error: bool,
    /// Whether its definition has a field for records. Otherwise its count of 0 is no value of its own.
    carries_records: bool,
}

impl Half {
    fn memory(&self) -> usize {
        self.values.iter().map(Values::memory).sum()
    }
}

pub(super) struct ExchangeCounter {
    sums: Sums,
    /// The requests whose responses can still come, by their numbers.
    requests: budget::Table<u64, Half>,
}

impl ExchangeCounter {
    pub fn new(sums: Sums, budget: &Budget) -> ExchangeCounter {
        ExchangeCounter { sums, requests: budget::Table::new(account(budget)) }
    }

    /// Receives every message. One that is not selected still gives its values to its other half.
    pub fn message(&mut self, row: &Row<'_>, is_selected: bool, filter: &Filter) {
        let Some(message) = row.message else { return };
        let request =
            message.response_to.and_then(|number| self.requests.remove(&number)).unwrap_or_default();
        self.requests.account().release(request.memory());
        let mut own = Half::default();
        if is_selected && filter.also_wants_whole(row) {
            own.counted = Some(Addition::of(message));
            own.has_error = has_error(message, row, &filter.topics);
        } else if request.counted.is_none() && !message.expects_response() {
            return;
        }
        own.carries_records = message.tree.root_layout().is_some_and(|layout| layout.has_records);
        own.values = Vec::from_iter(self.sums.grouping.keys.iter().map(|key| row.keep(key, false).all));
        if message.expects_response()
            && self.requests.account().take(own.memory())
            && let Some(waiting) = self.requests.get_or_default(&message.number)
        {
            *waiting = own;
            return;
        }
        self.add(&request, &own, row.context);
        self.add(&own, &request, row.context);
    }

    fn add(&mut self, own: &Half, other: &Half, context: Context<'_>) {
        let Some(message) = own.counted else { return };
        let sums = &mut self.sums;
        for (place, key) in sums.grouping.keys.iter().enumerate() {
            let halves =
                if other.carries_records && key.is_about_records() { [other, own] } else { [own, other] };
            for values in halves.into_iter().filter_map(|half| half.values.get(place)) {
                if sums.values.add(place, key, context, |accept| values.iter().any(accept)) {
                    break;
                }
            }
        }
        sums.find_keys(context);
        let mut keys = sums.keys.clone();
        sums.add(&mut keys, message);
        if own.has_error {
            sums.add(&mut keys, Addition::Error);
        }
    }

    pub fn finish(mut self, context: Context<'_>) -> Sums {
        for (_, request) in self.requests.take() {
            self.add(&request, &Half::default(), context);
        }
        self.sums
    }
}

/// Whether a message is malformed, or has an error that is not only about other topics than those of the filter.
fn has_error(message: &Message<'_>, row: &Row<'_>, topics: &[String]) -> bool {
    let mut is_wanted =
        |error: &Row<'_>| error.place.is_some_and(|at| at.place.is_among(topics, row.context.names));
    message.counts_as_malformed()
        || message.summary.error.is_some() && row.any_place(Marks::ERROR_CODE, &mut is_wanted)
}

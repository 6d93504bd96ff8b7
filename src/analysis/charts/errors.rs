//! The error codes that each client got, and when.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::net::IpAddr;

use crate::analysis::cluster::{ClientKey, Cluster};
use crate::analysis::events::Exchange;
use crate::analysis::names::short;
use crate::capture::Period;
use crate::support::budget::{Budget, Table};

/// The responses to a client that have one error code.
pub struct ClientError {
    /// The client id, or an empty text.
    pub client_id: String,
    pub address: IpAddr,
    pub code: i16,
    pub responses: Responses,
}

/// Some responses.
#[derive(Default)]
pub struct Responses {
    pub count: u64,
    /// The times of the first and of the last one.
    pub times: Option<Period>,
}

/// Collects error codes.
pub(super) struct Errors {
    responses: Table<(ClientKey, i16), Responses>,
}

impl Errors {
    pub fn new(budget: &Budget) -> Errors {
        Errors { responses: budget.table("the report omits some errors of clients") }
    }

    pub fn add(&mut self, exchange: &Exchange) {
        let response = exchange.last();
        if !response.is_selected || !exchange.has_counted_error() {
            return;
        }
        for code in BTreeSet::from_iter(exchange.errors.iter().map(|error| error.code)) {
            if let Some(responses) = self.responses.get_or_default(&(exchange.client, code)) {
                responses.count += 1;
                Period::extend(&mut responses.times, response.time);
            }
        }
    }

    /// Returns the most frequent ones first.
    pub fn finish(mut self, cluster: &Cluster) -> Vec<ClientError> {
        let mut errors = Vec::from_iter(self.responses.take().into_iter().map(|((key, code), responses)| {
            let client = cluster.client(key);
            let client_id = client.id.as_deref().map(short).unwrap_or_default();
            ClientError { client_id, address: client.address, code, responses }
        }));
        errors.sort_by_key(|error| Reverse(error.responses.count));
        errors
    }
}

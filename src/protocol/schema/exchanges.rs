//! Who sends the request of an API to whom, and which errors the response can have. The data is in
//! `exchanges.json`.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use serde::Deserialize;

/// The two sides of an API.
#[derive(Deserialize, Debug)]
#[serde(deny_unknown_fields)]
pub struct Exchange {
    /// The senders of the request, such as `consumers`.
    pub from: String,
    /// The receiver of the request, such as `the group coordinator`.
    pub to: String,
    /// The names of errors that are documented for the response, by code. Others are possible.
    pub errors: Vec<String>,
}

impl Exchange {
    /// Returns all exchanges by the name of their API.
    pub fn all() -> &'static BTreeMap<String, Exchange> {
        static EXCHANGES: OnceLock<BTreeMap<String, Exchange>> = OnceLock::new();
        EXCHANGES.get_or_init(|| {
            serde_json::from_str(include_str!("exchanges.json"))
                .expect("exchanges.json is valid; a test reads it")
        })
    }

    /// Returns the exchange of an API.
    pub fn of(api: &str) -> Option<&'static Exchange> {
        Exchange::all().get(api)
    }

    /// Whether the response can have this error.
    pub fn has_error(&self, name: &str) -> bool {
        self.errors.iter().any(|error| error == name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::schema::{Definitions, Meanings};

    #[test]
    fn every_api_has_one_and_all_errors_exist() {
        let catalogue = Definitions::embedded();
        let apis: Vec<&str> = catalogue.apis().map(|api| api.name.as_str()).collect();
        assert_eq!(Exchange::all().len(), apis.len());
        assert!(apis.iter().all(|api| Exchange::of(api).is_some()));
        let errors: Vec<&str> =
            Meanings::get().named("error").unwrap().names().map(|(_, name)| name).collect();
        for (api, exchange) in Exchange::all() {
            let codes: Option<Vec<usize>> =
                exchange.errors.iter().map(|error| errors.iter().position(|known| known == error)).collect();
            assert!(codes.is_some_and(|codes| codes.is_sorted() && !codes.is_empty()), "{api}");
        }
    }
}

//! The effect of each API on a cluster, who sends its request to whom, and which errors the response can have. The
//! data is in `exchanges.json`.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use serde::Deserialize;

use super::definitions::embedded_api_name;

/// The effect of a request on a cluster.
#[derive(Deserialize, Clone, Copy, PartialEq, Eq, Debug)]
#[serde(rename_all = "lowercase")]
pub enum Effect {
    /// It changes nothing, so `kdissect send` allows it without `--write`. Fetch and Metadata count as reading,
    /// although some values of their fields have an effect; `send` checks those.
    Reads,
    /// It changes records, groups, transactions or sessions, as part of the regular work of clients and brokers.
    Writes,
    /// An administrator changes something with it. Its errors count as failures even where producers and consumers
    /// would retry.
    Administers,
}

impl Effect {
    /// The effect of the API with this key. Nothing is known about one that is not embedded, so it counts as writing.
    pub fn of_key(key: i16) -> Effect {
        match embedded_api_name(key).and_then(Exchange::of) {
            Some(exchange) => exchange.effect,
            None => Effect::Writes,
        }
    }
}

/// The effect and the two sides of an API.
#[derive(Deserialize, Debug)]
#[serde(deny_unknown_fields)]
pub struct Exchange {
    /// The effect of the request. It has no default, so that each new API gets a decision.
    pub effect: Effect,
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
        for api in &apis {
            assert!(Exchange::of(api).is_some(), "{api} has no entry in exchanges.json");
        }
        assert_eq!(Exchange::all().len(), apis.len());
        let errors: Vec<&str> =
            Meanings::get().named("error").unwrap().names().map(|(_, name)| name).collect();
        for (api, exchange) in Exchange::all() {
            let codes: Option<Vec<usize>> =
                exchange.errors.iter().map(|error| errors.iter().position(|known| known == error)).collect();
            assert!(codes.is_some_and(|codes| codes.is_sorted() && !codes.is_empty()), "{api}");
        }
    }

    #[test]
    fn a_change_that_only_admin_clients_request_is_administration() {
        for (api, exchange) in Exchange::all() {
            if exchange.from == "admin clients" {
                assert_ne!(exchange.effect, Effect::Writes, "{api}");
            }
            if exchange.effect == Effect::Administers {
                assert!(exchange.from.contains("admin clients"), "{api}");
            }
        }
    }

    #[test]
    fn effects_are_found_by_key() {
        for api in Definitions::embedded().apis() {
            assert_eq!(Effect::of_key(api.key), Exchange::of(&api.name).unwrap().effect, "{}", api.name);
        }
        assert_eq!([3, 0, 19].map(Effect::of_key), [Effect::Reads, Effect::Writes, Effect::Administers]);
        assert_eq!([-1, 10_000].map(Effect::of_key), [Effect::Writes; 2]);
    }
}

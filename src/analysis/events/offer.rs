//! The versions in an ApiVersions response that decide whether clients can work at all.

use crate::protocol::api_keys::{API_VERSIONS, FETCH, FIND_COORDINATOR, LIST_OFFSETS, PRODUCE};
use crate::support::budget::HeapSize;

/// The lowest and the highest version of an API.
#[derive(Clone, Copy, Default, Debug)]
pub struct OfferedVersions {
    pub min: i16,
    pub max: i16,
}

/// What a broker offers of the APIs for records and groups. `None` for one that it does not list.
#[derive(Clone, Copy, Default, Debug)]
pub struct BrokerOffer {
    pub produce: Option<OfferedVersions>,
    pub fetch: Option<OfferedVersions>,
    pub list_offsets: Option<OfferedVersions>,
    pub find_coordinator: Option<OfferedVersions>,
    /// Only read if the list lacks one of the others before it, as that of a rejection does.
    pub api_versions: Option<OfferedVersions>,
}

impl HeapSize for BrokerOffer {}

impl OfferedVersions {
    pub fn contains(self, version: i16) -> bool {
        (self.min..=self.max).contains(&version)
    }
}

impl BrokerOffer {
    /// Adds an API if it is one of these, and returns its versions.
    pub(super) fn entry(&mut self, api: i16) -> Option<&mut OfferedVersions> {
        let entry = match api {
            PRODUCE => &mut self.produce,
            FETCH => &mut self.fetch,
            LIST_OFFSETS => &mut self.list_offsets,
            FIND_COORDINATOR => &mut self.find_coordinator,
            API_VERSIONS => &mut self.api_versions,
            _ => return None,
        };
        Some(entry.get_or_insert_default())
    }

    pub(super) fn has_all_for_clients(&self) -> bool {
        self.produce.is_some()
            && self.fetch.is_some()
            && self.list_offsets.is_some()
            && self.find_coordinator.is_some()
    }

    /// Whether Produce or Fetch begins at a later version than in any release of Kafka.
    pub fn skips_first_batch_versions(&self) -> bool {
        self.produce.is_some_and(|versions| versions.min > 3)
            || self.fetch.is_some_and(|versions| versions.min > 4)
    }

    /// Whether Produce or Fetch begins after the highest version of librdkafka 2.11.
    pub fn may_be_too_new_for_librdkafka(&self) -> bool {
        self.produce.is_some_and(|versions| versions.min > 10)
            || self.fetch.is_some_and(|versions| versions.min > 16)
    }

    /// Which of the first versions with record batches it lacks. librdkafka writes magic 2 only if both are offered,
    /// whichever versions it then uses. If the client `accepts_later` versions, those count too.
    pub fn lacks_for_batches(&self, accepts_later: bool) -> Option<&'static str> {
        let has = |api: Option<OfferedVersions>, version| {
            api.is_some_and(|versions| versions.contains(version) || accepts_later && versions.max > version)
        };
        match (has(self.produce, 3), has(self.fetch, 4)) {
            (true, true) => None,
            (false, true) => Some("Produce v3"),
            (true, false) => Some("Fetch v4"),
            (false, false) => Some("Produce v3 or Fetch v4"),
        }
    }
}

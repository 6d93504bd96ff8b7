//! The API versions that a client uses, and those that Kafka has removed.

use std::collections::BTreeSet;

use crate::protocol::api_keys::API_VERSIONS;
use crate::protocol::schema::History;
use crate::support::budget::Account;

/// The memory of a version in a set, in bytes.
const MEMORY: usize = 16;

/// Whether a version was removed from Kafka (KIP-896). Brokers answer such requests by closing the connection.
pub(super) fn is_removed(api: i16, version: i16) -> bool {
    // APIs that were removed altogether were only used between brokers.
    let history = History::get().of_key(api);
    // A request for the API versions is answered, whatever its version is.
    api != API_VERSIONS
        && history.is_some_and(|api| api.dropped.iter().any(|known| known.versions.contains(version)))
}

/// A set of API versions.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct UsedVersions {
    versions: BTreeSet<(i16, i16)>,
}

impl UsedVersions {
    pub(super) fn add(&mut self, api: i16, version: i16, account: &mut Account) {
        if version >= 0 && !self.versions.contains(&(api, version)) && account.take(MEMORY) {
            self.versions.insert((api, version));
        }
    }

    /// The API keys and versions, in order.
    pub fn iter(&self) -> impl Iterator<Item = (i16, i16)> {
        self.versions.iter().copied()
    }

    /// Those that Kafka 4.0 and later do not support.
    pub fn removed(&self) -> impl Iterator<Item = (i16, i16)> {
        self.iter().filter(|(api, version)| is_removed(*api, *version))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_are_kept_in_order() {
        let mut used = UsedVersions::default();
        for (api, version) in [(18, 0), (1, 3), (18, 4), (1, 12), (1, 3), (3, 40), (2, -1)] {
            used.add(api, version, &mut crate::analysis::rows::account(&Default::default()));
        }
        assert_eq!(used.iter().collect::<Vec<_>>(), [(1, 3), (1, 12), (3, 40), (18, 0), (18, 4)]);
        assert_eq!(used.removed().collect::<Vec<_>>(), [(1, 3)]);
    }
}

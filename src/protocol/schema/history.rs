//! The history of API versions: when each was added, what it changed, and when it was removed. The data is in
//! `history.json`.

use std::collections::{BTreeMap, HashMap};
use std::sync::OnceLock;

use serde::Deserialize;

use super::versions::Versions;

/// The content of `history.json`.
pub struct History {
    apis: HashMap<String, ApiHistory>,
}

/// The history of an API.
#[derive(Deserialize, Debug)]
#[serde(deny_unknown_fields)]
pub struct ApiHistory {
    /// Its key.
    pub key: i16,
    /// The number of the KIP that introduced it, if it is known.
    #[serde(default)]
    pub kip: Option<u16>,
    /// Its purpose, in a few sentences.
    pub about: String,
    /// Whether its documentation page includes `about`.
    #[serde(default = "default_true", rename = "aboutOnPage")]
    pub about_on_page: bool,
    /// Versions that were removed from Kafka, in the order of their removal.
    #[serde(default)]
    pub dropped: Vec<Dropped>,
    /// The first release without the API, if Kafka removed it.
    #[serde(default)]
    pub removed: Option<String>,
    /// Its versions.
    #[serde(deserialize_with = "by_version")]
    pub versions: BTreeMap<i16, VersionHistory>,
}

/// Versions that were removed in the same release.
#[derive(Deserialize, PartialEq, Eq, Debug)]
#[serde(deny_unknown_fields)]
pub struct Dropped {
    /// The versions.
    #[serde(deserialize_with = "versions")]
    pub versions: Versions,
    /// The first release without them.
    pub release: String,
}

/// The history of a version.
#[derive(Deserialize, PartialEq, Eq, Debug)]
#[serde(deny_unknown_fields)]
pub struct VersionHistory {
    /// The first release that supports it by default; `None` if it has only ever been unstable.
    pub release: Option<String>,
    /// A short description of the changes.
    pub change: String,
}

fn default_true() -> bool {
    true
}

impl History {
    /// Returns the embedded history, which is parsed on first use.
    pub fn get() -> &'static History {
        static HISTORY: OnceLock<History> = OnceLock::new();
        HISTORY.get_or_init(|| History {
            apis: serde_json::from_str(include_str!("history.json"))
                .expect("history.json is valid; a test reads it"),
        })
    }

    /// Returns the history of the API with this name, as in [`super::Api::name`].
    pub fn api(&self, name: &str) -> Option<&ApiHistory> {
        self.apis.get(name)
    }

    /// Returns the history of the API with this key. Names can change, keys do not.
    pub fn of_key(&self, key: i16) -> Option<&ApiHistory> {
        self.apis.values().find(|api| api.key == key)
    }
}

impl ApiHistory {
    /// Returns the history of a version.
    pub fn version(&self, version: i16) -> Option<&VersionHistory> {
        self.versions.get(&version)
    }

    /// Returns the first release that supported any version by default, or `None` if there is none.
    pub fn first_release(&self) -> Option<&str> {
        self.versions.values().find_map(|version| version.release.as_deref())
    }

    /// Returns the first release that no longer supports a version.
    pub fn dropped_in(&self, version: i16) -> Option<&str> {
        let dropped = self.dropped.iter().find(|dropped| dropped.versions.contains(version));
        dropped.map(|dropped| dropped.release.as_str()).or(self.removed.as_deref())
    }
}

fn versions<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Versions, D::Error> {
    let text = String::deserialize(deserializer)?;
    Versions::parse(&text).ok_or_else(|| serde::de::Error::custom(format!("invalid version range: {text}")))
}

/// JSON keys are always strings.
fn by_version<'de, D: serde::Deserializer<'de>>(
    deserializer: D,
) -> Result<BTreeMap<i16, VersionHistory>, D::Error> {
    let texts = HashMap::<String, VersionHistory>::deserialize(deserializer)?;
    let number = |key: String| {
        key.parse::<i16>().map_err(|_| serde::de::Error::custom(format!("invalid version: {key}")))
    };
    texts.into_iter().map(|(key, version)| Ok((number(key)?, version))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::schema::Definitions;

    /// The numbers of a release, so that 0.10.1 comes after 0.9.0 and 4.1 after 4.0.
    fn numbers(release: &str) -> Vec<u32> {
        let numbers: Vec<u32> =
            release.split('.').map(|part| part.parse().unwrap_or_else(|_| panic!("{release}"))).collect();
        // From 1.0 on, releases with new API versions have two numbers.
        assert_eq!(numbers.len(), if numbers[0] == 0 { 3 } else { 2 }, "{release}");
        numbers
    }

    #[test]
    fn every_version_of_the_catalogue_has_an_entry_and_no_other() {
        let catalogue = Definitions::embedded();
        let history = History::get();
        for api in catalogue.apis() {
            let entry = history.api(&api.name).unwrap_or_else(|| panic!("{} has none", api.name));
            assert_eq!(entry.key, api.key, "{}", api.name);
            assert!(entry.versions.keys().copied().eq(api.versions.iter()), "{}", api.name);
            for dropped in &entry.dropped {
                let known = dropped.versions.iter().all(|version| api.versions.contains(version));
                assert!(known && !dropped.versions.is_empty(), "{} {}", api.name, dropped.versions);
            }
        }
        assert_eq!(history.apis.len(), catalogue.apis().count());
    }

    #[test]
    fn releases_ascend_and_only_existing_versions_are_dropped() {
        for (name, api) in &History::get().apis {
            let releases: Vec<Vec<u32>> =
                api.versions.values().filter_map(|version| version.release.as_deref()).map(numbers).collect();
            assert!(releases.is_sorted(), "{name}");
            for (number, version) in &api.versions {
                let (came, went) = (version.release.as_deref(), api.dropped_in(*number));
                let is_later = came.zip(went).is_none_or(|(came, went)| numbers(came) < numbers(went));
                assert!(is_later, "{name} v{number}");
            }
            assert!(api.removed.is_none() || api.dropped.is_empty(), "{name}: removed says it all");
        }
    }

    #[test]
    fn unreleased_versions_are_described_as_unstable() {
        for (name, api) in &History::get().apis {
            for (number, version) in &api.versions {
                let unstable = version.change.contains("only ever unstable");
                assert_eq!(version.release.is_none(), unstable, "{name} v{number}");
            }
        }
    }

    #[test]
    fn texts_are_short_and_uniform() {
        const BEGINNINGS: [&str; 6] = [
            "flexible version",
            "only ever unstable",
            "request ",
            "response ",
            "same layout",
            "first version",
        ];
        for (name, api) in &History::get().apis {
            assert!(api.about.is_ascii() && api.about.ends_with('.'), "{name}");
            assert!((40..300).contains(&api.about.len()), "{name}: {} characters", api.about.len());
            for (place, (number, version)) in api.versions.iter().enumerate() {
                let change = &version.change;
                let beginning = BEGINNINGS.iter().find(|beginning| change.starts_with(**beginning));
                assert!(beginning.is_some(), "{name} v{number}: {change}");
                assert_eq!(place == 0, change.starts_with("first version"), "{name} v{number}: {change}");
                assert!(change.is_ascii() && change.len() < 100, "{name} v{number}: {change}");
                assert!(!change.ends_with('.'), "{name} v{number}: {change}");
                assert_eq!(change.trim(), change, "{name} v{number}");
            }
        }
    }

    /// Only the first flexible version is described as such.
    #[test]
    fn the_first_flexible_version_is_described_as_such() {
        let catalogue = Definitions::embedded();
        for api in catalogue.apis() {
            let entry = History::get().api(&api.name).unwrap();
            for (number, version) in &entry.versions {
                let first = *number == api.flexible_versions.low() && !api.flexible_versions.is_empty();
                assert_eq!(
                    version.change.contains("flexible version (KIP-482)"),
                    first,
                    "{} v{number}",
                    api.name
                );
            }
        }
    }

    #[test]
    fn selected_versions_have_the_right_release() {
        let fetch = History::get().api("Fetch").unwrap();
        assert_eq!(fetch.first_release(), Some("0.8.0"));
        assert_eq!(fetch.version(12).unwrap().release.as_deref(), Some("2.7"));
        assert_eq!((fetch.dropped_in(3), fetch.dropped_in(4)), (Some("4.0"), None));
        let share = History::get().api("ShareFetch").unwrap();
        assert_eq!((share.first_release(), share.dropped_in(0)), (Some("4.1"), Some("4.1")));
        let removed = History::get().api("LeaderAndIsr").unwrap();
        assert_eq!(removed.dropped_in(7), Some("4.0"));
        assert!(History::get().api("fetch").is_none());
        assert_eq!(History::get().of_key(1).map(|api| &api.about), Some(&fetch.about));
    }
}

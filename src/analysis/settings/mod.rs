//! The settings of client libraries: their names, their defaults, and the hashes of their partitioners.
//!
//! `settings.json` has the facts, for the version that it states for each library, and the defaults that earlier
//! releases had. The key of a setting is its name in Java, or else in librdkafka. A key with a hyphen is a field of a
//! request that Java fills from a more general setting, and one with parentheses is a call that advice names.
//! `tests/kafka/advice/libraries.py` compares the table with the libraries.

mod key_hash;
mod library;
mod release;
pub(super) mod streams;

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::LazyLock;

use serde::Deserialize;

pub use key_hash::KeyHash;
pub use library::{ClientLibrary, Library};
pub use release::Release;

/// Something that clients can be configured to do.
#[derive(Deserialize, Debug)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Setting {
    /// A description that can stand for its name in a sentence.
    pub words: String,
    /// Whether Java's name would mislead the users of most other libraries, so that an unknown client gets the words.
    #[serde(default)]
    pub needs_known_library: bool,
    libraries: BTreeMap<Library, Config>,
}

/// A setting in one library.
#[derive(Deserialize, Debug)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Config {
    /// `None` if the library has no such setting. The default is then what it always does.
    pub name: Option<String>,
    /// `None` if it is unset or unlimited, or has no single value.
    pub default: Option<Value>,
    /// The defaults of earlier releases, the oldest first.
    #[serde(default)]
    earlier: Vec<EarlierDefault>,
    /// The first release that has the setting, if clients without it are still in use.
    pub since: Option<Release>,
    consumer_default: Option<Value>,
    idempotent_default: Option<Value>,
    /// The numbers in requests with the default, if the library adjusts it before sending it.
    on_wire: Option<RangeInclusive<i64>>,
    /// The way to set each of Java's values, where that is not `name=value`.
    #[serde(default)]
    pub values: BTreeMap<String, String>,
    /// The first release that has each of those ways, if clients without it are still in use.
    #[serde(default)]
    pub values_since: BTreeMap<String, Release>,
    /// A sentence for those who are advised to change it.
    pub note: Option<String>,
}

#[derive(Deserialize, Debug)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
struct EarlierDefault {
    /// The release that changed it.
    before: Release,
    /// `None` if it is not a whole number, such as librdkafka's linger time of 0.5 ms.
    default: Option<Value>,
    consumer_default: Option<Value>,
}

/// A value as requests have it: times in milliseconds, -1 for `acks=all`, 1 for `read_committed`, and assignors
/// by their protocol names, separated by commas. Values that are not sent are spelled as in Java.
#[derive(Clone, PartialEq, Eq, Deserialize, Debug)]
#[serde(untagged)]
pub enum Value {
    /// On or off.
    Flag(bool),
    /// A time, a size, a count or a code.
    Number(i64),
    /// A name.
    Text(String),
}

/// The kind of a client, on which some defaults depend.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Role {
    /// A producer without a producer id.
    Producer,
    /// A producer with a producer id.
    IdempotentProducer,
    /// A consumer.
    Consumer,
}

impl Setting {
    /// The setting with this key.
    pub fn find(key: &str) -> Option<&'static Setting> {
        TABLE.settings.get(key)
    }

    /// All settings.
    pub fn all() -> impl Iterator<Item = &'static Setting> {
        TABLE.settings.values()
    }

    /// Its name and default in a library. `None` if the table does not have the library.
    pub fn of(&self, library: Library) -> Option<&Config> {
        self.libraries.get(&library)
    }
}

impl Config {
    /// The default for a kind of client. Without a release, it is that of the newest.
    pub fn default_for(&self, role: Role, release: Option<Release>) -> Option<&Value> {
        let special = match role {
            Role::Producer => None,
            Role::IdempotentProducer => self.idempotent_default.as_ref(),
            Role::Consumer => self.consumer_default.as_ref(),
        };
        let earlier = release.and_then(|release| self.earlier.iter().find(|one| release < one.before));
        let general = match earlier {
            Some(EarlierDefault { consumer_default: Some(value), .. }) if role == Role::Consumer => {
                Some(value)
            }
            Some(earlier) => earlier.default.as_ref(),
            None => self.default.as_ref(),
        };
        special.or(general)
    }

    /// Whether a client with the default sends this value. `None` if there is no default to compare it with, or if
    /// only an earlier release sends it and the release is unknown.
    pub fn is_default(&self, sent: &Value, role: Role, release: Option<Release>) -> Option<bool> {
        if release.is_none() && self.default.as_ref() != Some(sent) && self.was_default(sent) {
            return None;
        }
        match (&self.on_wire, sent) {
            (Some(range), Value::Number(number)) => Some(range.contains(number)),
            _ => Some(self.default_for(role, release)? == sent),
        }
    }

    /// A sentence for a client whose release lacks the setting or one of its values, or can lack that value.
    pub fn upgrade_note(
        &self,
        library: Library,
        release: Option<Release>,
        value: Option<&str>,
    ) -> Option<String> {
        let library = library.name()?;
        let of_value =
            value.and_then(|value| self.values.get(value).zip(self.values_since.get(value).copied()));
        let (name, since) = of_value.or(self.name.as_ref().zip(self.since))?;
        match release {
            Some(release) if release < since => {
                Some(format!("{library} {release} lacks {name}: upgrade to {since} or later first."))
            }
            None if of_value.is_some() => Some(format!("{name} needs {library} {since} or later.")),
            _ => None,
        }
    }

    fn was_default(&self, value: &Value) -> bool {
        self.earlier
            .iter()
            .any(|one| [&one.default, &one.consumer_default].into_iter().flatten().any(|old| old == value))
    }
}

#[derive(Deserialize)]
struct Table {
    libraries: BTreeMap<Library, library::Description>,
    settings: BTreeMap<String, Setting>,
}

static TABLE: LazyLock<Table> = LazyLock::new(|| {
    serde_json::from_str(include_str!("settings.json")).expect("settings.json is valid; a test reads it")
});

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_setting_has_all_libraries_and_one_type() {
        assert_eq!(Library::all().count(), 8);
        for (key, setting) in &TABLE.settings {
            assert!(setting.libraries.keys().copied().eq(Library::all()), "{key}");
            let earlier = setting
                .libraries
                .values()
                .flat_map(|config| &config.earlier)
                .filter_map(|one| one.default.as_ref());
            let defaults =
                setting.libraries.values().filter_map(|config| config.default.as_ref()).chain(earlier);
            assert!(
                setting.libraries.values().all(|config| config.earlier.is_sorted_by_key(|one| one.before)),
                "{key}"
            );
            let types: Vec<_> = defaults.map(std::mem::discriminant).collect();
            assert!(types.iter().all(|one| *one == types[0]), "{key}");
        }
    }

    #[test]
    fn defaults_are_compared_as_they_are_sent() {
        let wait = |library: Library, ms| {
            library.config("fetch.max.wait.ms")?.is_default(&Value::Number(ms), Role::Consumer, None)
        };
        assert_eq!([500, 8999].map(|ms| wait(Library::Java, ms)), [Some(true), Some(false)]);
        assert_eq!([500, 8999].map(|ms| wait(Library::KafkaGo, ms)), [Some(false), Some(true)]);
        assert_eq!(wait(Library::Unknown, 500), None);

        let creation = Library::Librdkafka.config("allow.auto.create.topics").unwrap();
        assert_eq!(creation.is_default(&Value::Flag(true), Role::IdempotentProducer, None), Some(true));
        assert_eq!(creation.is_default(&Value::Flag(true), Role::Consumer, None), Some(false));
    }

    #[test]
    fn defaults_follow_the_release() {
        let session = |library: Library, release: &str, ms| {
            library.config("session.timeout.ms")?.is_default(
                &Value::Number(ms),
                Role::Consumer,
                Release::parse(release),
            )
        };
        for (library, old, new) in [
            (Library::Java, "2.8.2", "3.0.0"),
            (Library::Librdkafka, "1.6.2", "1.10.0"),
            (Library::KafkaPython, "2.3.3", "3.0.0"),
        ] {
            assert_eq!([10_000, 45_000].map(|ms| session(library, old, ms)), [Some(true), Some(false)]);
            assert_eq!([10_000, 45_000].map(|ms| session(library, new, ms)), [Some(false), Some(true)]);
            assert_eq!(
                [10_000, 45_000, 6000].map(|ms| session(library, "", ms)),
                [None, Some(true), Some(false)]
            );
        }
    }

    #[test]
    fn a_default_changes_with_the_exact_release() {
        for (library, key, releases, expected) in [
            (Library::KafkaPython, "reconnect.backoff.max.ms", ["2.0.3", "2.0.4"], [1000, 30_000]),
            (Library::FranzGo, "reconnect.backoff.max.ms", ["1.18.1", "1.19.0"], [2500, 5000]),
            (Library::FranzGo, "connections.max.idle.ms", ["1.20.6", "1.20.7"], [20_000, 30_000]),
        ] {
            let config = library.config(key).unwrap();
            let defaults =
                releases.map(|release| config.default_for(Role::Consumer, Release::parse(release)).cloned());
            assert_eq!(defaults, expected.map(|ms| Some(Value::Number(ms))), "{key} {releases:?}");
        }
    }

    #[test]
    fn a_value_that_the_release_lacks_needs_an_upgrade() {
        let note = |hash: KeyHash, release| hash.upgrade_note(Library::Sarama, Release::parse(release));
        assert!(note(KeyHash::Murmur2, "1.49.0").ends_with("upgrade to 1.50.0 or later first."));
        assert_eq!([note(KeyHash::Murmur2, "1.50.0"), note(KeyHash::Fnv1a, "1.30.0")], ["", ""]);
    }

    #[test]
    fn an_earlier_default_can_be_that_of_consumers_or_no_whole_number() {
        let default = |library: Library, key, role, release| {
            library.config(key).unwrap().default_for(role, Release::parse(release)).cloned()
        };
        let timeout = |role, release| default(Library::KafkaPython, "request.timeout.ms", role, release);
        assert_eq!(
            [
                timeout(Role::Consumer, "2.3.0"),
                timeout(Role::Producer, "2.3.0"),
                timeout(Role::Consumer, "3.0.0")
            ],
            [305_000, 30_000, 30_000].map(|ms| Some(Value::Number(ms)))
        );
        assert_eq!(
            ["1.1.0", "1.4.4", "1.5.0"].map(|release| default(
                Library::Librdkafka,
                "linger.ms",
                Role::Producer,
                release
            )),
            [Some(Value::Number(0)), None, Some(Value::Number(5))]
        );
    }
}

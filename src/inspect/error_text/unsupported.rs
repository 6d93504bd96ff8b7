//! The reason why an API or a version is unsupported, if the text shows it.

use super::entry::LogEntry;
use super::mention::Mention;
use super::{ClueExplanation, keywords};
use crate::protocol::schema::{Api, Definitions, History, Versions};

/// Every broker has these APIs, and no controller.
const OF_BROKERS: [&str; 2] = ["Metadata", "Produce"];

/// Every KRaft controller has these APIs, and no broker.
const OF_CONTROLLERS: [&str; 6] =
    ["Vote", "BeginQuorumEpoch", "EndQuorumEpoch", "FetchSnapshot", "BrokerRegistration", "BrokerHeartbeat"];

#[derive(PartialEq)]
pub(super) struct Unsupported {
    api: String,
    reason: UnsupportedReason,
}

#[derive(Clone, Copy, PartialEq)]
enum UnsupportedReason {
    ControllerListener {
        has_version: bool,
    },
    BrokerListener {
        has_version: bool,
    },
    /// JoinGroup v0 and v1, the only versions that Kafka has removed and then restored.
    MissingInOneRelease,
    NoCommonVersion(VersionRanges),
}

/// The versions of an API that each side supports. They do not overlap.
#[derive(Clone, Copy, PartialEq)]
pub(super) struct VersionRanges {
    client: Versions,
    broker: Versions,
}

impl VersionRanges {
    pub fn find(entry: &LogEntry) -> Option<VersionRanges> {
        let range = |at: usize| {
            let bound = |at| i16::try_from(entry.number(at)?).ok();
            let range = Versions::new(bound(at)?, bound(at + 1)?);
            (!range.is_empty()).then_some(range)
        };
        let after = |last_words: &[&str]| {
            let follows = |at: usize| {
                last_words.iter().rev().zip(1..).all(|(word, back)| entry.before(at, back) == *word)
            };
            entry.prose().filter(|at| follows(*at)).find_map(range)
        };
        let (client, broker) = if keywords::has(entry, "unsupported vsn range") {
            // brod prints the API, the client's range and the broker's.
            let name =
                entry.prose().find(|at| (entry.before(*at, 2), entry.before(*at, 1)) == ("vsn", "range"))?;
            let first = entry.name_at(name).end;
            (range(first)?, range(first + 2)?)
        } else if keywords::has(entry, "incompatible version ranges") {
            (after(&["supported"])?, after(&["received"])?)
        } else {
            (after(&["in", "range"])?, after(&["supported", "range", "is"])?)
        };
        (client.high() < broker.low() || broker.high() < client.low())
            .then_some(VersionRanges { client, broker })
    }

    /// The client's version that comes closest to the broker's.
    pub fn closest(self) -> i16 {
        if self.is_client_older() { self.client.high() } else { self.client.low() }
    }

    fn is_client_older(self) -> bool {
        self.client.high() < self.broker.low()
    }
}

impl Unsupported {
    /// Looks at an entry that reports an unsupported API or version.
    pub fn find(entry: &LogEntry, mention: &Mention, definitions: &Definitions) -> Option<Unsupported> {
        let key = mention.api_key?;
        let Api { name: api, versions, .. } = definitions.api(key)?;
        let has_version = mention.version.is_some();
        let lacks_api = match mention.version {
            // A node logs the version even if it lacks the whole API. A removed or unknown version is reason enough.
            Some(version) => {
                let is_removed =
                    History::get().of_key(key).is_some_and(|api| api.dropped_in(version).is_some());
                let is_disabled =
                    keywords::has(entry, "is not enabled") || keywords::has(entry, "disabled api");
                is_disabled && versions.contains(version) && !is_removed
            }
            None => lacks_whole_api(entry),
        };
        let reason =
            if api == "JoinGroup" && matches!(mention.version, Some(0 | 1)) && !is_client_newer(entry) {
                UnsupportedReason::MissingInOneRelease
            } else if let Some(ranges) = VersionRanges::find(entry) {
                UnsupportedReason::NoCommonVersion(ranges)
            } else if lacks_api && OF_BROKERS.contains(&&**api) {
                UnsupportedReason::ControllerListener { has_version }
            } else if lacks_api && OF_CONTROLLERS.contains(&&**api) {
                UnsupportedReason::BrokerListener { has_version }
            } else {
                return None;
            };
        Some(Unsupported { api: api.clone(), reason })
    }

    /// Whether the port is wrong, so that the history of the API explains nothing.
    pub fn is_wrong_listener(&self) -> bool {
        matches!(
            self.reason,
            UnsupportedReason::ControllerListener { has_version: false }
                | UnsupportedReason::BrokerListener { has_version: false }
        )
    }

    pub fn explain(&self) -> ClueExplanation {
        let api = &self.api;
        let listener = |owners: &str, has_version: bool, cause: &str, action: &str| {
            let mut about = vec![format!("Only the listeners of {owners} serve {api}.")];
            if has_version {
                about.push("They log the same message for a version that they do not know.".to_owned());
            }
            ClueExplanation {
                title: format!("The listener does not serve {api}"),
                about,
                likely_cause: Some(cause.to_owned()),
                action: Some(action.to_owned()),
                ..ClueExplanation::default()
            }
        };
        match self.reason {
            UnsupportedReason::ControllerListener { has_version } => listener(
                "brokers",
                has_version,
                "The client has connected to the listener of a KRaft controller.",
                "Use a broker's listener in bootstrap.servers and advertised.listeners. To administer a controller \
                 directly, use --bootstrap-controller (bootstrap.controllers).",
            ),
            UnsupportedReason::BrokerListener { has_version } => listener(
                "KRaft controllers",
                has_version,
                "The address of a controller leads to a broker's listener.",
                "Check that controller.quorum.voters or controller.quorum.bootstrap.servers has the port of the \
                 listener in controller.listener.names.",
            ),
            UnsupportedReason::MissingInOneRelease => ClueExplanation {
                title: format!("The broker does not support {api} v0 and v1"),
                about: vec![
                    "Only Kafka 4.0.0 lacks these versions. Kafka 4.0.1 and 4.1 have restored them."
                        .to_owned(),
                ],
                action: Some(format!(
                    "Upgrade the brokers to 4.0.1 or later, or use a client that sends {api} v2 or later."
                )),
                ..ClueExplanation::default()
            },
            UnsupportedReason::NoCommonVersion(ranges) => {
                let (title, action) = if ranges.is_client_older() {
                    ("The client is too old for the broker", "Upgrade the client library.")
                } else {
                    (
                        "The broker is too old for the client",
                        "Upgrade the broker, or turn off the feature that needs this version.",
                    )
                };
                let VersionRanges { client, broker } = ranges;
                ClueExplanation {
                    title: title.to_owned(),
                    about: vec![format!(
                        "They have no version of {api} in common: the client can use v{client}, and the broker \
                         supports v{broker}."
                    )],
                    action: Some(action.to_owned()),
                    ..ClueExplanation::default()
                }
            }
        }
    }
}

/// Whether an entry says that an API is not supported, and does not go on about versions in any wording.
fn lacks_whole_api(entry: &LogEntry) -> bool {
    /// The end of a line, or of a string in JSON.
    const ENDS: [&str; 3] = ["\n", "\",", "\"}"];
    const LONGEST_SEQUEL: usize = 12;
    let is_denial = |at: &usize| {
        matches!(
            (entry.before(*at, 1), entry.word(*at)),
            ("not", "support" | "enabled") | ("disabled", "api")
        )
    };
    let Some(denial) = entry.prose().find(is_denial) else { return false };
    let mut sequel = (denial..denial + LONGEST_SEQUEL).take_while(|at| {
        entry.words.get(*at).is_some_and(|word| !word.is_in_frame)
            && !ENDS.iter().any(|end| entry.gap(*at).contains(end))
    });
    let is_about_versions = |at: usize| {
        entry.words[at].starts_name && matches!(entry.word(at), "version" | "versions" | "range")
            || entry.number(at).is_some() && entry.number(at + 1).is_some()
    };
    !sequel.any(is_about_versions)
}

/// Whether the client needs more than the broker has, in which case nothing was removed.
fn is_client_newer(entry: &LogEntry) -> bool {
    keywords::has(entry, "non default")
        || keywords::has(entry, "invalid version for")
        || VersionRanges::find(entry).is_some_and(|ranges| !ranges.is_client_older())
}

//! Error codes: what each means, whether a client should retry, and what else to do. The data is in
//! `errors.json`, and the numbers are in `meanings.json`.

use std::collections::HashMap;
use std::fmt;
use std::sync::OnceLock;

use serde::{Deserialize, Serialize};

use super::definitions::embedded_api_name;
use super::exchanges::Exchange;
use super::meanings::Meanings;
use super::spelling::bare;

/// The Java exceptions that are not named after their error codes, former names, and those of other clients.
const EXCEPTIONS: &[(&str, &str)] = &[
    ("UnknownServer", "UNKNOWN_SERVER_ERROR"),
    ("CorruptRecord", "CORRUPT_MESSAGE"),
    ("Timeout", "REQUEST_TIMED_OUT"),
    ("RecordTooLarge", "MESSAGE_TOO_LARGE"),
    ("ControllerMoved", "STALE_CONTROLLER_EPOCH"),
    ("RecordBatchTooLarge", "RECORD_LIST_TOO_LARGE"),
    ("TopicAuthorization", "TOPIC_AUTHORIZATION_FAILED"),
    ("GroupAuthorization", "GROUP_AUTHORIZATION_FAILED"),
    ("ClusterAuthorization", "CLUSTER_AUTHORIZATION_FAILED"),
    ("TopicExists", "TOPIC_ALREADY_EXISTS"),
    ("InvalidConfiguration", "INVALID_CONFIG"),
    ("OutOfOrderSequence", "OUT_OF_ORDER_SEQUENCE_NUMBER"),
    ("DuplicateSequence", "DUPLICATE_SEQUENCE_NUMBER"),
    ("InvalidPidMapping", "INVALID_PRODUCER_ID_MAPPING"),
    ("InvalidTxnTimeout", "INVALID_TRANSACTION_TIMEOUT"),
    ("TransactionalIdAuthorization", "TRANSACTIONAL_ID_AUTHORIZATION_FAILED"),
    ("KafkaStorage", "KAFKA_STORAGE_ERROR"),
    ("SaslAuthentication", "SASL_AUTHENTICATION_FAILED"),
    ("DelegationTokenDisabled", "DELEGATION_TOKEN_AUTH_DISABLED"),
    ("UnsupportedByAuthentication", "DELEGATION_TOKEN_REQUEST_NOT_ALLOWED"),
    ("DelegationTokenAuthorization", "DELEGATION_TOKEN_AUTHORIZATION_FAILED"),
    ("GroupNotEmpty", "NON_EMPTY_GROUP"),
    ("PrincipalDeserialization", "PRINCIPAL_DESERIALIZATION_FAILURE"),
    ("FetchSessionTopicId", "FETCH_SESSION_TOPIC_ID_ERROR"),
    ("NotLeaderForPartition", "NOT_LEADER_OR_FOLLOWER"),
    ("GroupCoordinatorNotAvailable", "COORDINATOR_NOT_AVAILABLE"),
    ("GroupLoadInProgress", "COORDINATOR_LOAD_IN_PROGRESS"),
    ("NotCoordinatorForGroup", "NOT_COORDINATOR"),
    ("MessageSizeTooLarge", "MESSAGE_TOO_LARGE"),
    ("MsgSizeTooLarge", "MESSAGE_TOO_LARGE"),
    ("UnknownTopicOrPart", "UNKNOWN_TOPIC_OR_PARTITION"),
];

/// An error code.
#[derive(Serialize, Debug)]
pub struct ErrorCode {
    /// The number on the wire.
    pub code: i16,
    /// The name in Kafka, such as `NOT_COORDINATOR`.
    pub name: &'static str,
    /// Whether Kafka classifies it as retriable: its Java exception is a `RetriableException`.
    pub retriable: bool,
    /// The meaning.
    pub about: &'static str,
    /// What a client or its user should do.
    pub action: &'static str,
    /// The names of APIs that are known to answer with it, including those of `special`. Others are possible.
    pub apis: Vec<&'static str>,
    /// What it means in particular APIs instead.
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    pub special: &'static [SpecialMeaning],
    #[serde(skip)]
    appended: Appended,
    /// Patterns for the sentences that clients print instead of the name.
    #[serde(skip)]
    pub(crate) keywords: &'static [String],
    /// Whether clients also raise it, or its exception, without a response.
    #[serde(skip)]
    local: bool,
    /// Whether other software has an error of this name too.
    #[serde(skip)]
    pub(crate) has_common_name: bool,
}

/// The meaning that an error code has only in some APIs.
#[derive(Serialize, Deserialize, Debug)]
#[serde(deny_unknown_fields)]
pub struct SpecialMeaning {
    /// The names of the APIs.
    pub apis: Vec<String>,
    /// The meaning.
    pub about: String,
    /// What to do, unless that is the same as in other APIs.
    pub action: Option<String>,
}

impl fmt::Display for SpecialMeaning {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "in {}: {}", self.apis.join(", "), self.about)?;
        self.action.iter().try_for_each(|action| write!(out, " {action}"))
    }
}

/// What an error code means in one API, and what to do about it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ErrorAdvice {
    /// The meaning, which begins with a [summary](super::summary).
    pub about: &'static str,
    /// What a client or its user should do.
    pub action: &'static str,
}

/// Whether the records of a Produce request are in the leader's log despite an error.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Appended {
    #[default]
    Never,
    /// The error mostly precedes the append. It can follow it, as when a leader resigns while it waits for replicas.
    Possibly,
    Probably,
    Always,
}

impl Appended {
    pub(crate) fn despite(code: i16) -> Appended {
        described(code).map_or(Appended::Never, |known| known.appended)
    }
}

/// The description of an error code, if it is known.
pub(crate) fn described(code: i16) -> Option<&'static ErrorCode> {
    ErrorCode::all().iter().find(|known| known.code == code)
}

/// An entry of `errors.json`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ErrorDescription {
    retriable: bool,
    #[serde(default)]
    appended: Appended,
    #[serde(default)]
    keywords: Vec<String>,
    #[serde(default)]
    local: bool,
    #[serde(default)]
    common: bool,
    about: String,
    action: String,
    #[serde(default)]
    special: Vec<SpecialMeaning>,
}

impl ErrorCode {
    /// Returns all error codes by number.
    pub fn all() -> &'static [ErrorCode] {
        static ENTRIES: OnceLock<HashMap<String, ErrorDescription>> = OnceLock::new();
        static CODES: OnceLock<Vec<ErrorCode>> = OnceLock::new();
        CODES.get_or_init(|| {
            let entries = ENTRIES.get_or_init(|| {
                serde_json::from_str(include_str!("errors.json"))
                    .expect("errors.json is valid; a test reads it")
            });
            let names = Meanings::get().named("error").into_iter().flat_map(|error| error.names());
            let codes = names.filter_map(|(code, name)| {
                let entry = entries.get(name)?;
                let is_special =
                    |api: &String| entry.special.iter().any(|special| special.apis.contains(api));
                let apis = Exchange::all()
                    .iter()
                    .filter(|(api, exchange)| exchange.has_error(name) || is_special(api));
                Some(ErrorCode {
                    code: i16::try_from(code).ok()?,
                    name,
                    retriable: entry.retriable,
                    appended: entry.appended,
                    keywords: &entry.keywords,
                    local: entry.local,
                    has_common_name: entry.common,
                    about: &entry.about,
                    action: &entry.action,
                    special: &entry.special,
                    apis: apis.map(|(api, _)| api.as_str()).collect(),
                })
            });
            codes.collect()
        })
    }

    /// Returns the error code with this number, name or Java exception. Case, hyphens and underscores
    /// do not matter.
    pub fn find(code_or_name: &str) -> Option<&'static ErrorCode> {
        match code_or_name.parse::<i16>() {
            Ok(code) => described(code),
            Err(_) => ErrorCode::by_bare_name(&bare(code_or_name.trim_end_matches(':').rsplit('.').next()?)),
        }
    }

    /// The number that a name stands for, which can also be `NONE`.
    pub(crate) fn number(name: &str) -> Option<i64> {
        if bare(name) == "none" {
            return Some(0);
        }
        ErrorCode::find(name).map(|error| error.code.into())
    }

    /// Its Java exception if that is named differently, its former names, and those of other clients. They lack the
    /// ending `Exception`.
    pub(crate) fn other_names(&self) -> impl Iterator<Item = &'static str> {
        EXCEPTIONS.iter().filter(|(_, name)| *name == self.name).map(|(other, _)| *other)
    }

    /// Looks up a name or a class that has only lower-case letters.
    pub(crate) fn by_bare_name(name: &str) -> Option<&'static ErrorCode> {
        static BY_STEM: OnceLock<foldhash::HashMap<String, &ErrorCode>> = OnceLock::new();
        fn stem(name: &str) -> &str {
            name.trim_end_matches("exception").trim_end_matches("error").trim_end_matches("exception")
        }
        let by_stem = BY_STEM.get_or_init(|| {
            let mut by_stem = foldhash::HashMap::default();
            for error in ErrorCode::all() {
                let names = error.other_names().chain([error.name]);
                by_stem.extend(names.map(|name| (stem(&bare(name)).to_owned(), error)));
            }
            by_stem
        });
        by_stem.get(stem(name)).copied()
    }

    /// Its meaning and action in a response of the API with this key.
    pub fn in_api(&self, key: Option<i16>) -> ErrorAdvice {
        let is_of_api = |special: &&SpecialMeaning| {
            key.and_then(embedded_api_name).is_some_and(|name| special.apis.iter().any(|api| api == name))
        };
        match self.special.iter().find(is_of_api) {
            Some(SpecialMeaning { about, action, .. }) => {
                ErrorAdvice { about, action: action.as_deref().unwrap_or(self.action) }
            }
            None => ErrorAdvice { about: self.about, action: self.action },
        }
    }

    /// A warning for those who know the error only from a client's message.
    pub(crate) fn caveat(&self) -> Option<&'static str> {
        self.local.then_some("This error can also be raised locally, without any response from a broker.")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_code_is_explained() {
        let known = Meanings::get().named("error").unwrap().names().count();
        assert_eq!(ErrorCode::all().len(), known);
        for error in ErrorCode::all() {
            for text in [error.about, error.action] {
                assert!(text.ends_with('.') && text.is_ascii() && text.len() < 200, "{}: {text}", error.name);
            }
        }
    }

    #[test]
    fn a_special_meaning_applies_to_its_apis_only() {
        let definitions = crate::protocol::schema::Definitions::embedded();
        for error in ErrorCode::all() {
            for special in error.special {
                for name in &special.apis {
                    let api = definitions.find_api(name).unwrap();
                    assert_eq!(error.in_api(Some(api.key)).about, special.about, "{} in {name}", error.name);
                    assert!(error.apis.contains(&name.as_str()), "{} lacks {name}", error.name);
                }
            }
        }
        let stale = ErrorCode::find("STALE_CONTROLLER_EPOCH").unwrap();
        let about = |api| stale.in_api(definitions.find_api(api).map(|api| api.key)).about;
        assert!(about("LeaderAndIsr").contains("leader epoch"));
        assert_eq!([about("UpdateMetadata"), about("unknown")], [stale.about; 2]);
    }

    #[test]
    fn codes_are_found_by_number_and_name() {
        let names = ["6", "not-leader-or-follower", "-1", "NONE", "500"]
            .map(|text| ErrorCode::find(text).map(|error| error.name));
        let leader = Some("NOT_LEADER_OR_FOLLOWER");
        assert_eq!(names, [leader, leader, Some("UNKNOWN_SERVER_ERROR"), None, None]);
        let leader = ErrorCode::find("6").unwrap();
        assert!(leader.retriable && leader.apis.contains(&"Produce") && !leader.apis.contains(&"Heartbeat"));
        assert!(!ErrorCode::find("PRODUCER_FENCED").unwrap().retriable);
    }
}

//! Protocol rules that the definitions do not contain. The data is in `rules.json`.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use serde::Deserialize;

use super::definitions::Direction;
use super::versions::Versions;

/// The content of `rules.json`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Rules {
    request_headers: Vec<HeaderRule>,
    response_headers: Vec<HeaderRule>,
    downgrades: Vec<Downgrade>,
    unanswered: Vec<Unanswered>,
    paddings: Vec<Padding>,
    unaligned_records: Vec<Unaligned>,
    tokens_follow: Vec<TokensFollow>,
    fixed_lengths: Vec<FixedLength>,
    former_names: BTreeMap<String, String>,
    frequent: Vec<i16>,
}

/// An exception to the header version that follows from the flexibility of the body.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
struct HeaderRule {
    api_key: i16,
    #[serde(deserialize_with = "versions")]
    versions: Versions,
    header: i16,
    reason: String,
}

/// A response that has a different version than its request if it starts with a certain error code.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Downgrade {
    api_key: i16,
    /// The error code (int16, the first field of the body).
    pub error_code: i16,
    /// The version of the response.
    pub version: i16,
    /// The reason, as text.
    pub reason: String,
}

/// A request that has no response if a field has a certain value.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Unanswered {
    api_key: i16,
    /// The name of the field.
    pub field: String,
    /// The value for which there is no response.
    pub value: i64,
    /// The reason, as text.
    pub reason: String,
}

/// Zero bytes that some clients send after the body. Brokers ignore them.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Padding {
    api_key: i16,
    #[serde(deserialize_with = "direction")]
    direction: Direction,
    #[serde(deserialize_with = "versions")]
    versions: Versions,
    /// The number of zero bytes.
    pub zero_bytes: usize,
    /// The clients that send them, as text.
    pub reason: String,
}

/// A message whose records may start at any position in a batch.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Unaligned {
    message: String,
    reason: String,
}

/// A request after whose response SASL tokens are sent without headers.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
struct TokensFollow {
    api_key: i16,
    #[serde(deserialize_with = "versions")]
    versions: Versions,
}

/// A field whose length is not compact, not even in flexible versions.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct FixedLength {
    message: String,
    /// The name as in the tree.
    field: String,
    reason: String,
}

/// The version of a header, and the reason if it is an exception.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct HeaderVersion {
    /// The version of `RequestHeader` or `ResponseHeader`.
    pub version: i16,
    /// The reason, if it is an exception.
    pub reason: Option<&'static str>,
}

impl Rules {
    /// Returns the embedded rules.
    pub fn get() -> &'static Rules {
        static RULES: OnceLock<Rules> = OnceLock::new();
        RULES.get_or_init(|| {
            serde_json::from_str(include_str!("rules.json")).expect("rules.json is valid; a test reads it")
        })
    }

    /// Returns the version of the header of a request or response whose definition does not declare it.
    ///
    /// Requests have header v1, or v2 if they are flexible. Responses have header v0, or v1 if they are
    /// flexible (KIP-482). `rules.json` lists the exceptions.
    pub fn header_version(
        &'static self,
        direction: Direction,
        api_key: i16,
        api_version: i16,
        flexible: bool,
    ) -> HeaderVersion {
        let (rules, usual) = match direction {
            Direction::Request => (&self.request_headers, 1),
            Direction::Response => (&self.response_headers, 0),
        };
        let rule = rules.iter().find(|rule| rule.api_key == api_key && rule.versions.contains(api_version));
        match rule {
            Some(rule) => HeaderVersion { version: rule.header, reason: Some(&rule.reason) },
            None => HeaderVersion { version: usual + i16::from(flexible), reason: None },
        }
    }

    /// Returns the reason if the records of a message may start at any position in a batch.
    pub(crate) fn unaligned_records(&self, message: &str) -> Option<&str> {
        let rule = self.unaligned_records.iter().find(|rule| rule.message == message);
        rule.map(|rule| rule.reason.as_str())
    }

    /// Returns the reason if the length of a field is not compact in flexible versions.
    pub(crate) fn fixed_length(&self, message: &str, field: &str) -> Option<&str> {
        let rule = self.fixed_lengths.iter().find(|rule| rule.message == message && rule.field == field);
        rule.map(|rule| rule.reason.as_str())
    }

    /// Whether SASL tokens are sent without headers after the response to a request.
    pub(crate) fn tokens_follow(&self, api_key: i16, version: i16) -> bool {
        self.tokens_follow.iter().any(|rule| rule.api_key == api_key && rule.versions.contains(version))
    }

    /// Whether an API negotiates how SASL tokens are sent, in any version.
    pub(crate) fn is_handshake(&self, api_key: i16) -> bool {
        self.tokens_follow.iter().any(|rule| rule.api_key == api_key)
    }

    /// Returns the rule by which responses of an API can have a different version than requested.
    pub(crate) fn downgrade(&self, api_key: i16) -> Option<&Downgrade> {
        self.downgrades.iter().find(|rule| rule.api_key == api_key)
    }

    /// Returns the rule by which requests of an API can have no response.
    pub fn unanswered(&self, api_key: i16) -> Option<&Unanswered> {
        self.unanswered.iter().find(|rule| rule.api_key == api_key)
    }

    /// Returns the former names of APIs, each with the current name.
    pub(crate) fn former_names(&self) -> impl Iterator<Item = (&str, &str)> {
        self.former_names.iter().map(|(former, name)| (&**former, &**name))
    }

    /// Returns the relative frequency of an API. Higher values mean more frequent.
    pub(crate) fn frequency(&self, api_key: i16) -> usize {
        let place = self.frequent.iter().position(|key| *key == api_key);
        place.map_or(0, |place| self.frequent.len() - place)
    }

    /// Returns the padding that some clients send after a message.
    pub fn padding(&self, direction: Direction, api_key: i16, api_version: i16) -> Option<&Padding> {
        self.paddings.iter().find(|rule| {
            rule.api_key == api_key && rule.direction == direction && rule.versions.contains(api_version)
        })
    }
}

pub(super) fn versions<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Versions, D::Error> {
    let text = String::deserialize(deserializer)?;
    Versions::parse(&text).ok_or_else(|| serde::de::Error::custom(format!("invalid version range: {text}")))
}

fn direction<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Direction, D::Error> {
    match String::deserialize(deserializer)?.as_str() {
        "request" => Ok(Direction::Request),
        "response" => Ok(Direction::Response),
        other => Err(serde::de::Error::custom(format!("invalid direction: {other}"))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn header_versions_follow_flexibility_except_for_listed_exceptions() {
        let version = |direction, key, api_version, flexible| {
            Rules::get().header_version(direction, key, api_version, flexible).version
        };
        use Direction::{Request, Response};
        assert_eq!((version(Request, 1, 11, false), version(Request, 1, 12, true)), (1, 2));
        assert_eq!((version(Response, 1, 11, false), version(Response, 1, 12, true)), (0, 1));
        assert_eq!((version(Request, 7, 0, false), version(Request, 7, 1, false)), (0, 1));
        assert_eq!((version(Request, 18, 3, true), version(Response, 18, 3, true)), (2, 0));
    }
}

//! What the line of each message says in a list. The data is in `lines.json`.
//!
//! An entry is a list of facts, which the line separates by commas. A fact is a text with placeholders. It is left out if
//! the version lacks one of its fields, or if a placeholder has nothing to say. Null, an empty string outside of an
//! array, an id of zeros, the number -1 and secrets have nothing to say, and neither has a structure with an error code
//! other than 0.
//!
//! A count or a detail follows the name that it belongs to, and what applies to all elements comes before them.
//!
//! A path is made of field names and dots. Of the paths in `A|B.C`, the first that the version has is used.
//!
//! | Placeholder | Example |
//! |---|---|
//! | `{PATH}` | `orders refunds stock and 4 more` |
//! | `{s}` | `s`, if another placeholder has several values |
//! | `{label PATH}`, `{word PATH}` | the name of a value, as in the tree or in lowercase: `COMMIT`, `commit` |
//! | `{host PATH}` | a host that a port can follow: `kafka-1`, `[::1]` |
//! | `{count PATH NOUN}` | `no members`, `2 members`: the elements of an array, or the value of a number |
//! | `{ids PATH NOUN}` | `brokers 1-3,7`, `14 brokers` |
//! | `{topics PATH}` | `orders 0,2-4, stock-1`, for an array of topics |
//! | `{topics PATH at PATH}` | `orders-0@41`, with a number or the records in each partition |
//! | `{topics PATH if PATH=N}`, `{topics PATH unless PATH=N}` | only the partitions for which such conditions hold, or do not |
//! | `{place}` | `2 of 3`, for an element that has no name |
//! | `{absent FIELD}` | `all topics`: the meaning of a null or empty array, from `meanings.json` |
//! | `{records}` | `3 records in 342 bytes` |
//! | `{payload PATH}` | the line of the first assignment, SASL token or enveloped message there |

use std::collections::{BTreeMap, HashMap};
use std::sync::LazyLock;

use serde::Deserialize;

/// A part of a line.
#[derive(Deserialize, Debug)]
#[serde(untagged, deny_unknown_fields)]
pub(crate) enum Fact {
    Text(String),
    /// A text that is said if all conditions of `if` hold, and none of `unless`.
    #[serde(rename_all = "camelCase")]
    Conditional {
        #[serde(rename = "if", default)]
        when: Conditions,
        #[serde(default)]
        unless: Conditions,
        say: String,
        /// Whether it is also said of a structure that has an error code.
        #[serde(default)]
        despite_error: bool,
    },
    /// The facts of the first elements of an array. If there are several, each follows its `key`.
    Each {
        each: String,
        key: Option<String>,
        /// The text before the first element.
        #[serde(default)]
        before: String,
        /// The text between two elements, instead of a semicolon.
        between: Option<String>,
        say: Vec<Fact>,
    },
    /// The facts of an element, if it is the only one, or the only one `having` a value in a field.
    Only {
        only: String,
        having: Option<String>,
        say: Vec<Fact>,
    },
    /// What the error code at a path is for, by the fields of its structure. The topic or the group of the error follows
    /// that text, if it has one.
    Error {
        error: String,
        #[serde(rename = "for")]
        subject: Vec<Fact>,
    },
}

/// The accepted values for each path.
pub(crate) type Conditions = BTreeMap<String, Vec<Accepted>>;

/// A value that fulfills a condition.
#[derive(Deserialize, Clone, Debug)]
#[serde(untagged, deny_unknown_fields)]
pub(crate) enum Accepted {
    /// The value of a number or a bool. For an array or any other type, it is the number of values that have something
    /// to say, or -1 if the path is a single field and that is null.
    Number(i64),
    /// Any lower number.
    Below { below: i64 },
    /// The value of a string.
    Text(String),
}

/// The facts of the definition with this name. `None` for a user's own API.
pub(crate) fn facts(definition: &str) -> Option<&'static [Fact]> {
    static LINES: LazyLock<HashMap<String, Vec<Fact>>> = LazyLock::new(|| {
        serde_json::from_str(include_str!("lines.json")).expect("lines.json is valid; a test reads it")
    });
    LINES.get(definition).map(Vec::as_slice)
}

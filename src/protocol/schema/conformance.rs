//! Kafka's rules beyond the layout of messages and files. The data is in `conformance.json`. Rules without checks
//! there are implemented in `validate` and `log`.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::LazyLock;

use serde::Deserialize;

use super::Versions;

/// A rule.
#[derive(PartialEq, Eq, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Rule {
    /// Its name, such as `last-offset-delta`.
    pub id: String,
    /// What it requires, as a clause.
    pub requires: String,
    /// The usual result of a violation.
    pub outcome: Outcome,
    /// Whether Kafka accepts a violation, although it does harm.
    #[serde(default)]
    pub is_tolerated: bool,
    /// Whether correct clients violate it too, for a moment after they have lost their membership in a group.
    #[serde(default)]
    pub is_transient: bool,
    /// Whether a wrong encoding of a batch breaks it, or a wrong number that follows from the records. A mistake is then
    /// searched, as in a malformed message.
    #[serde(default)]
    pub is_of_encoding: bool,
    /// The fields that it applies to.
    #[serde(default)]
    pub checks: Vec<Check>,
}

impl Rule {
    /// All rules.
    pub fn all() -> &'static [Rule] {
        static RULES: LazyLock<Vec<Rule>> = LazyLock::new(|| {
            serde_json::from_str(include_str!("conformance.json"))
                .expect("the rules are valid; a test reads them")
        });
        &RULES
    }
}

/// The name of the error that Kafka answers with, or a clause about what happens instead.
#[derive(PartialEq, Eq, Debug, Deserialize)]
pub struct Outcome(pub String);

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0.contains(' ') { f.write_str(&self.0) } else { write!(f, "Kafka answers {}", self.0) }
    }
}

/// A rule for the values of some fields.
#[derive(PartialEq, Eq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Check {
    /// Paths such as `MetadataRequest.Topics.Name`. With `[]` at the end, the elements of an array are meant.
    pub fields: Vec<String>,
    /// The test that their values must not fail.
    pub(crate) must: Test,
    #[serde(default = "all_versions", deserialize_with = "super::rules::versions")]
    pub(crate) versions: Versions,
    /// Tests that other fields must pass for the check to apply. They are in the same structure or in one around
    /// it, and are null in versions that lack them.
    #[serde(default)]
    pub(crate) when: BTreeMap<String, Test>,
    /// The names of arrays for whose elements Kafka gives its results. If there is no such element in the field's
    /// structure or below it, no error is returned and the check does not apply.
    #[serde(default)]
    pub(crate) per: Vec<String>,
    /// The result of a violation, if it is not that of the rule.
    pub outcome: Option<Outcome>,
}

fn all_versions() -> Versions {
    Versions::ALL
}

/// A test of a value. Null neither passes nor fails any test but [`Test::Null`].
#[derive(PartialEq, Eq, Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum Test {
    Not(Box<Test>),
    All(Vec<Test>),
    Null,
    /// No bytes or elements, or the uuid of zeros.
    Empty,
    Min(i64),
    /// A floating-point number above 0.
    Positive,
    /// A floating-point number without a fraction.
    Whole,
    /// Both ends are included.
    Range(i64, i64),
    OneOf(Vec<i64>),
    /// Not less than another field.
    AtLeast(String),
    /// An index of the array with this name.
    IndexOf(String),
    /// Nothing but white space.
    Blank,
    Digits,
    /// In characters.
    MaxLength(usize),
    Contains(char),
    Named(Vec<String>),
    /// The same as in an element of an array: the names of the array and of the field in its elements.
    Among(String, String),
    TopicName,
    SoftwareName,
    /// A regular expression of RE2/J.
    Pattern,
    /// No two elements agree in all of these fields, or in all of their bytes if none is given.
    Unique(Vec<String>),
}

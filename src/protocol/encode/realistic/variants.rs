//! Other names, ids and numbers for a realistic sample, so that each student of a class gets a message of their own.
//!
//! The rules are in `variants.json`. Within a message, equal values stay equal, and numbers of one kind keep their distances.

use std::sync::OnceLock;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::Value as Json;

use super::values::{Exception, Place};
use crate::protocol::schema::default::uuid;

/// The content of `variants.json`. Of the rules for names, and of those for numbers, the first that applies is used.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct VariantRules {
    /// One of these follows each word that is replaced.
    suffixes: Vec<String>,
    /// Rules that go before those of `values.json`.
    exceptions: Vec<Exception>,
    names: Vec<NameRule>,
    numbers: Vec<NumberRule>,
}

/// Replaces each of some words in a string with a different one of the others.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct NameRule {
    words: Vec<String>,
    others: Vec<String>,
    #[serde(default, rename = "why")]
    _why: IgnoredAny,
}

/// Adds a multiple of `step` to the fields whose names have one of some endings.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
struct NumberRule {
    endings: Vec<String>,
    step: i64,
    steps: i64,
    /// Whether 0 is an ordinary value. Mostly it has a meaning of its own, as negative numbers and the largest int32 do.
    #[serde(default)]
    includes_zero: bool,
    #[serde(default, rename = "why")]
    _why: IgnoredAny,
}

impl VariantRules {
    fn get() -> &'static VariantRules {
        static RULES: OnceLock<VariantRules> = OnceLock::new();
        RULES.get_or_init(|| {
            serde_json::from_str(include_str!("variants.json"))
                .expect("variants.json is valid; a test reads it")
        })
    }
}

/// The choices that a seed makes.
#[derive(Clone, Copy)]
pub(super) struct Variant {
    pub seed: u64,
}

impl Variant {
    /// Returns the rule for a field, if all variants have another one than the usual sample.
    pub fn rule(place: &Place<'_>) -> Option<&'static Json> {
        Exception::first(&VariantRules::get().exceptions, place)
    }

    /// Returns the value that a field has in place of its usual one.
    pub fn of(self, field: &str, usual: &Json) -> Option<Json> {
        match usual {
            Json::String(text) => self.id(text).or_else(|| self.name(text)).map(Json::from),
            _ => self.number(field, usual.as_i64()?).map(Json::from),
        }
    }

    /// Returns random numbers that are the same wherever a message has this subject.
    fn random(self, subject: &str) -> fastrand::Rng {
        let mut random = fastrand::Rng::with_seed(self.seed);
        for byte in subject.bytes() {
            random = fastrand::Rng::with_seed(random.u64(..) ^ u64::from(byte));
        }
        random
    }

    fn id(self, text: &str) -> Option<String> {
        // The zero uuid means that there is none.
        let mut id = uuid(text).filter(|id| *id != [0; 16])?;
        // The bytes before these have the version and the variant of the uuid.
        self.random(text).fill(&mut id[9..]);
        Some(URL_SAFE_NO_PAD.encode(id))
    }

    fn name(self, text: &str) -> Option<String> {
        let VariantRules { suffixes, names, .. } = VariantRules::get();
        names.iter().find_map(|rule| {
            let place = rule.words.iter().position(|word| text.contains(word))?;
            let first = self.random(&rule.words.concat()).u32(..) as usize % rule.others.len();
            let other = &rule.others[(first + place) % rule.others.len()];
            let word = &rule.words[place];
            let suffix = &suffixes[self.random(word).u32(..) as usize % suffixes.len()];
            Some(text.replacen(word, &format!("{other}{suffix}"), 1))
        })
    }

    fn number(self, field: &str, usual: i64) -> Option<i64> {
        let applies = |rule: &&NumberRule| rule.endings.iter().any(|ending| field.ends_with(ending));
        let rule = VariantRules::get().numbers.iter().find(applies)?;
        let least = if rule.includes_zero { 0 } else { 1 };
        if !(least..i64::from(i32::MAX)).contains(&usual) {
            return None;
        }
        Some(usual + rule.step * self.random(&rule.endings[0]).i64(..).rem_euclid(rule.steps))
    }
}

//! Divides the records and errors of an exchange among its values.
//!
//! The halves are joined by topic and partition. A partition has the values that either half has for it, for its topic,
//! for its group or for the whole message. A batch or a record has only its own values, and the errors of its
//! partition.

use std::collections::{BTreeMap, BTreeSet};

use super::half::{Half, Location, Part};
use crate::query::expression::vocabulary::Level;

/// The key of what has no value.
const NO_VALUE: &str = "null";

/// What one value gets of an exchange.
#[derive(Default)]
pub(super) struct ValueShare {
    pub records: u64,
    pub bytes: u64,
    /// Whether the request, and whether the response, has an error for it.
    pub has_error: [bool; 2],
}

/// The shares of all values of a request and its response.
pub(super) fn shares(halves: &[Half; 2], level: Level) -> BTreeMap<&str, ValueShare> {
    let values = ExchangeValues::of(halves, level);
    let mut shares: BTreeMap<&str, ValueShare> = BTreeMap::new();
    for half in halves {
        for part in &half.parts {
            let has_error = halves.each_ref().map(|half| applies(&half.errors, &part.location));
            let mut own = values.of_part(part);
            if own.is_empty() && (part.bytes > 0 || has_error.contains(&true)) {
                own.insert(NO_VALUE);
            }
            for value in own {
                let share = shares.entry(value).or_default();
                if half.counted.is_some() {
                    share.records += part.records;
                    share.bytes += part.bytes;
                }
                share.has_error = [0, 1].map(|side| share.has_error[side] || has_error[side]);
            }
        }
    }
    for value in &values.of_message {
        shares.entry(value).or_default().has_error = halves.each_ref().map(|half| !half.errors.is_empty());
    }
    for (side, half) in halves.iter().enumerate() {
        // A partition that fails in a Fetch response, for example, has no records.
        let is_unclaimed = |error: &Location| !values.covers(error);
        if values.of_message.is_empty() && half.errors.iter().any(is_unclaimed) {
            shares.entry(NO_VALUE).or_default().has_error[side] = true;
        }
    }
    if shares.is_empty() {
        shares.insert(NO_VALUE, ValueShare::default());
    }
    shares
}

/// Whether one of some errors is about a location or what is around it.
fn applies(errors: &BTreeSet<Location>, location: &Location) -> bool {
    !errors.is_empty() && location.and_around().iter().any(|around| errors.contains(around))
}

/// The values of an exchange by what they belong to.
struct ExchangeValues<'h> {
    of_message: BTreeSet<&'h str>,
    /// Those of each topic and partition. Batches and records do not share theirs.
    of_locations: BTreeMap<&'h Location, BTreeSet<&'h str>>,
    level: Level,
}

impl<'h> ExchangeValues<'h> {
    fn of(halves: &'h [Half; 2], level: Level) -> Self {
        let of_message = BTreeSet::from_iter(halves.iter().flat_map(|half| &half.values).map(String::as_str));
        let mut of_locations: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
        for part in halves.iter().flat_map(|half| &half.parts) {
            let shared = of_locations.entry(&part.location).or_default();
            if level == Level::Partition {
                shared.extend(part.values.iter().map(String::as_str));
            }
        }
        ExchangeValues { of_message, of_locations, level }
    }

    fn of_part(&self, part: &'h Part) -> BTreeSet<&'h str> {
        if self.level != Level::Partition {
            return part.values.iter().map(String::as_str).collect();
        }
        let around = part.location.and_around().map(|location| self.of_locations.get(&location));
        around.into_iter().flatten().flatten().chain(&self.of_message).copied().collect()
    }

    /// Whether an error applies to any part.
    fn covers(&self, error: &Location) -> bool {
        // The locations inside another one directly follow it.
        let next = self.of_locations.range::<&Location, _>(error..).next();
        next.is_some_and(|(next, _)| next.and_around().contains(error))
    }
}

//! Says what an input was taken for if that is not a frame, and what else it can be.

use super::Ranking;
use super::reading::{EntryStart, Flaw, Reading, Subject};
use crate::inspect::matching::evidence::BIT;
use crate::inspect::matching::names::names;
use crate::inspect::matching::{Candidate, Part};
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::{Direction, Form, Payload};

/// Readings whose scores differ by less are all possible.
const MARGIN: i32 = 6 * BIT;
/// A part with less evidence is not worth a hint.
pub(super) const MIN_EVIDENCE: i32 = 24 * BIT;
/// The maximum number of weak guesses that are worth a hint.
const MAX_WEAK: usize = 6;
/// Names with at most this many other bytes around them match many layouts.
const FEW_BETWEEN_NAMES: usize = 8;
/// So do numbers alone, up to this length in bytes.
const FEW_NUMBERS: usize = 32;

impl Reading {
    /// The part of a message that it is decoded as, unless it is a message.
    pub fn part(&self, catalogue: &Catalogue) -> Option<Part> {
        match &self.subject {
            Subject::Message { .. } | Subject::Answer => None,
            Subject::Part(part) | Subject::Headless(part) => Some(part.clone()),
            Subject::Entries(_) => Part::records(catalogue, None),
        }
    }

    /// Whether it is a part of a message that is worth a word.
    fn is_notable_part(&self) -> bool {
        match self.subject {
            Subject::Message { .. } | Subject::Answer => false,
            _ if self.is_absurd() => false,
            Subject::Part(_) if self.flaw == Flaw::None => self.fit.evidence >= MIN_EVIDENCE,
            _ => self.is_credible || self.fit.is_verified,
        }
    }

    /// Whether little but its lengths tells a part from other structures, such as those in the middle of a message.
    fn is_commonplace(&self, input: &[u8]) -> bool {
        let others = input.iter().filter(|byte| !matches!(byte, b' '..=b'~')).count();
        match &self.subject {
            _ if self.fit.is_verified => false,
            Subject::Entries(_)
            | Subject::Part(Part::Payload(Payload { form: Form::Record | Form::SaslToken, .. }, _)) => false,
            _ if !self.flaw.keeps_layout() => true,
            _ if self.fit.has_strings => others <= FEW_BETWEEN_NAMES,
            _ => input.len() <= FEW_NUMBERS && others > input.len() / 2,
        }
    }
}

impl Ranking {
    /// The readings as a part of a message that are shown or about as plausible as what is shown, the best first.
    pub fn parts(&self) -> Vec<&Reading> {
        let shown = self.best();
        let mut parts = Vec::from_iter(self.readings.iter().filter(|reading| reading.is_notable_part()));
        if let Some(shown) = shown.filter(|shown| shown.direction().is_none())
            && !parts.first().is_some_and(|first| matches!(first.subject, Subject::Headless(_)))
        {
            parts.retain(|part| part.score <= shown.score);
        }
        let Some(first) = parts.first().copied() else { return parts };
        let is_headless = |reading: &Reading| matches!(reading.subject, Subject::Headless(_));
        // A body after a size field is only named if it is better than a message.
        let least = if is_headless(first) { 0 } else { -2 * MARGIN };
        // A valid checksum is a fact. It is worth a word whenever the reading that is shown does not reach its batch.
        let has_other_batch = first.fit.is_verified && shown.is_some_and(|shown| !shown.fit.is_verified);
        if !has_other_batch && shown.is_some_and(|shown| first.score < shown.score + least) {
            return Vec::new();
        }
        parts.retain(|part| part.score + MARGIN > first.score && is_headless(part) == is_headless(first));
        // A long list of weak guesses helps nobody.
        if !first.fit.is_significant() && parts.len() > MAX_WEAK {
            parts.clear();
        }
        parts
    }

    /// Its valid bodies, to be named beside something else that is shown.
    pub(crate) fn offering_bodies(&self) -> Ranking {
        let is_valid_body =
            |one: &&Reading| matches!(one.subject, Subject::Part(Part::Body(..))) && one.flaw == Flaw::None;
        let bodies = self.readings.iter().filter(is_valid_body);
        let readings = bodies.map(|body| Reading { is_credible: false, ..body.clone() }).collect();
        Ranking { readings, effort: self.effort }
    }

    /// Says what `input` was taken for if that is a part of a message, or what else it can be.
    pub fn text(&self, catalogue: &Catalogue, input: &[u8]) -> Option<String> {
        let texts =
            Vec::from_iter(self.about_parts(catalogue, input).into_iter().chain(self.about_loser(catalogue)));
        (!texts.is_empty()).then(|| texts.join("; "))
    }

    /// Names the damaged message that a valid reading has narrowly beaten, or the valid one that has lost.
    fn about_loser(&self, catalogue: &Catalogue) -> Option<String> {
        let shown = self.best()?;
        let is_loser = |other: &&Reading| {
            let is_close = other.score + 2 * MARGIN > shown.score;
            match (shown.is_valid_without_size(), other.is_valid_without_size()) {
                (true, false) => is_close && other.is_credible && other.flaw != Flaw::None,
                (false, true) => shown.flaw != Flaw::None && (is_close || other.fit.is_significant()),
                _ => false,
            }
        };
        let others = self.readings.iter().filter(|other| other.api_key() != shown.api_key());
        let loser = others.filter(|other| other.direction().is_some()).find(is_loser)?;
        let Subject::Message { direction, api_key, ref versions } = loser.subject else { return None };
        let (name, version, direction) = (catalogue.api_name(api_key), versions.end(), direction.word());
        Some(if loser.flaw == Flaw::None {
            format!("without a size field, the bytes are also valid as a {direction} of {name} v{version}")
        } else {
            format!("the bytes may also be a damaged {direction} of {name} v{version}")
        })
    }

    fn about_parts(&self, catalogue: &Catalogue, input: &[u8]) -> Option<String> {
        let parts = self.parts();
        let (first, others) = parts.split_first()?;
        let is_shown = self.best().is_some_and(|best| best.direction().is_none());
        if let Subject::Headless(_) = first.subject {
            let bodies = describe(catalogue, &parts);
            let shown = if is_shown { "; only its record batches are shown" } else { "" };
            return Some(format!(
                "the header may be missing: the bytes after the size field are valid as {bodies}{shown}"
            ));
        }
        if !is_shown {
            return suggestion(catalogue, &parts);
        }
        let weak = if first.is_commonplace(input) { "weak guess: " } else { "" };
        let options = first.part(catalogue)?.options(catalogue);
        let mut text = format!("{weak}not a frame; shown as {} ({options})", describe(catalogue, &[first]));
        if !others.is_empty() {
            text.push_str(&format!(", also possible: {}", describe(catalogue, others)));
        }
        Some(text)
    }
}

/// Names parts that are not shown, and the options for the first.
pub(in crate::inspect::matching) fn suggestion(catalogue: &Catalogue, parts: &[&Reading]) -> Option<String> {
    let first = parts.first()?;
    let options = first.part(catalogue)?.options(catalogue);
    let all = describe(catalogue, parts);
    if first.fit.is_significant() {
        return Some(format!("the bytes may be {all}; try {options}"));
    }
    Some(format!("a weak guess is that the bytes are {all}; try {options}"))
}

/// Describes parts: `the response body of Fetch v0-1`.
fn describe(catalogue: &Catalogue, parts: &[&Reading]) -> String {
    let mut texts = Vec::new();
    for direction in [Direction::Request, Direction::Response] {
        let mut bodies = Vec::new();
        for reading in parts {
            if let Some(Part::Body(found, api_key, version)) = reading.part(catalogue)
                && found == direction
            {
                bodies.push(Candidate { direction, api_key, version, is_known: true, fit: reading.fit });
            }
        }
        if !bodies.is_empty() {
            texts.push(format!("the {} body of {}", direction.word(), names(catalogue, &bodies)));
        }
    }
    for reading in parts {
        texts.push(match &reading.subject {
            Subject::Part(part @ Part::Payload(..)) => format!("the payload {}", part.name(catalogue)),
            Subject::Entries(EntryStart::Among(at)) => {
                format!("other data with record batches from {at:#06x} on")
            }
            Subject::Entries(EntryStart::Before(len)) => {
                format!("a batch or message without its first {len} bytes")
            }
            Subject::Entries(_) => "record batches".to_owned(),
            _ => continue,
        });
    }
    texts.join(", or ")
}

//! A mistake in its first bytes makes a message look like another one. The valid side says what it was meant to be.

use std::ops::RangeInclusive;

use super::message::Compared;
use kdissect::capture::OwnedMessage;
use kdissect::capture::diagnosis::{Diagnosis, Hints};
use kdissect::input::conversation::Reason;
use kdissect::inspect::mask::conceal;
use kdissect::inspect::matching::repair::Suspect;
use kdissect::protocol::codec::hex;
use kdissect::protocol::decode::{Decoder, Frame, Heading};
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::Tree;

/// The lengths that a sender may give to the size field, the API key and the version together.
const START_LENS: RangeInclusive<usize> = 4..=16;

/// Replaces a flawed message with its correction, if that is of the API of the valid one. Returns whether it has.
pub fn correct(flawed: &mut Compared, valid: &Compared, decoder: &mut Decoder<'_>) -> bool {
    let is_evident = flawed.is_sound() && matches!(flawed.reason, Reason::Certain | Reason::Paired);
    let meant = &valid.owned.heading;
    let Some(api) = meant.api_key.zip(meant.api_version) else { return false };
    if is_evident || !valid.is_sound() || valid.reason == Reason::Part || valid.is_guess() {
        return false;
    }
    let found = repaired(flawed, flawed.diagnosis.as_deref(), meant, decoder).or_else(|| {
        match repaired_as(flawed, meant.direction, api, decoder) {
            Some(found) if found.is_sure => Some(found),
            guess => with_start_of(flawed, valid, decoder).or(guess),
        }
    });
    let Some(Corrected { message, cause, .. }) = found else { return false };
    flawed.owned = message;
    flawed.corrected_mistake = Some(cause);
    flawed.diagnosis = None;
    flawed.reason = Reason::Certain;
    flawed.note =
        Some("compared after its correction, so the bytes and offsets are the corrected ones".to_owned());
    true
}

struct Corrected {
    message: OwnedMessage,
    cause: String,
    is_sure: bool,
}

/// The repair of a diagnosis, if it has the direction and the API that are `meant`.
fn repaired(
    flawed: &Compared,
    diagnosis: Option<&Diagnosis>,
    meant: &Heading,
    decoder: &mut Decoder<'_>,
) -> Option<Corrected> {
    let repair = diagnosis?.repair.as_ref().ok()?;
    let mut tree = Tree::new();
    let heading = repair.repaired.show(decoder, decoder.limits.shows_secrets, &mut tree);
    // Bytes that are valid as something else need more than a guess.
    let is_likely = repair.is_sure || !flawed.is_sound();
    if !is_likely || (heading.direction, heading.api_key) != (meant.direction, meant.api_key) {
        return None;
    }
    Some(Corrected {
        message: OwnedMessage::of_frame(repair.repaired.frame(), heading, tree),
        cause: repair.cause(),
        is_sure: repair.is_sure,
    })
}

/// Searches for the mistake with the layout of the valid side, whatever the header says.
fn repaired_as(
    flawed: &Compared,
    direction: Direction,
    (key, version): (i16, i16),
    decoder: &mut Decoder<'_>,
) -> Option<Corrected> {
    let frame = flawed.owned.frame();
    let mut tree = Tree::new();
    let mut heading = match direction {
        Direction::Request => decoder.request(frame, &mut tree),
        Direction::Response => decoder.response(frame, key, version, &mut tree),
    };
    conceal(decoder, frame, &mut heading, &mut tree);
    heading.api_key = Some(key);
    heading.api_version = Some(version);
    let suspect = Suspect::certain(frame, &heading, &tree);
    let diagnosis = Hints::default().diagnose_frame(decoder.catalogue(), &suspect, !frame.sized);
    repaired(flawed, diagnosis.as_ref(), &heading, decoder)
}

/// Replaces all that is before the correlation id of a request, for mistakes that the search has no name for.
fn with_start_of(flawed: &Compared, valid: &Compared, decoder: &mut Decoder<'_>) -> Option<Corrected> {
    if valid.owned.heading.direction != Direction::Request {
        return None;
    }
    let key_and_version = valid.owned.frame().content().get(..4)?;
    let written = &flawed.owned.bytes;
    for len in START_LENS {
        let rest = written.get(len..)?;
        let size = u32::try_from(key_and_version.len() + rest.len()).ok()?;
        let start = [&size.to_be_bytes(), key_and_version].concat();
        let bytes = [&start, rest].concat();
        let frame = Frame { bytes: &bytes, sized: true };
        let mut tree = Tree::new();
        let mut heading = decoder.request(frame, &mut tree);
        // A few numbers are valid as many requests, so a client id has to confirm it.
        let has_client = heading.client_id.as_ref().is_some_and(|id| !id.is_empty());
        if !tree.is_sound() || !has_client && flawed.is_sound() {
            continue;
        }
        conceal(decoder, frame, &mut heading, &mut tree);
        // It is a guess, so what was hidden stays hidden.
        let moved = |offset: usize| offset.saturating_sub(len) + start.len();
        let secrets = flawed.owned.tree.secret_ranges(written);
        tree.hide(&bytes, &Vec::from_iter(secrets.iter().map(|range| moved(range.start)..moved(range.end))));
        let cause = format!(
            "the first {len} bytes may be wrong: the rest is valid after {} (size, API key and API version)",
            hex::pairs(&start)
        );
        return Some(Corrected {
            message: OwnedMessage::of_frame(frame, heading, tree),
            cause,
            is_sure: false,
        });
    }
    None
}

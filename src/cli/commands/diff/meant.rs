//! A mistake in its first bytes makes a message look like another one. The valid side says what it was meant to be.

use super::message::Compared;
use kdissect::capture::OwnedMessage;
use kdissect::capture::diagnosis::{Diagnosis, Hints};
use kdissect::input::conversation::Reason;
use kdissect::inspect::mask::conceal;
use kdissect::inspect::matching::repair::{ReplacedStart, Suspect};
use kdissect::protocol::decode::{Decoder, Heading};
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::Tree;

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
            guess => with_start_of(flawed, meant.direction, api, decoder).or(guess),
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

/// Gives a request the size field, the API key and the version that the valid side calls for.
fn with_start_of(
    flawed: &Compared,
    direction: Direction,
    api: (i16, i16),
    decoder: &mut Decoder<'_>,
) -> Option<Corrected> {
    if direction != Direction::Request {
        return None;
    }
    let faulty = Suspect::certain(flawed.owned.frame(), &flawed.owned.heading, &flawed.owned.tree);
    let ReplacedStart { bytes, heading, tree, cause } =
        ReplacedStart::of(decoder, &faulty, api, flawed.is_sound())?;
    Some(Corrected { message: OwnedMessage::new(bytes, true, heading, tree), cause, is_sure: false })
}

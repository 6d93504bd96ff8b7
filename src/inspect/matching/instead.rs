//! Says what bytes are that do not match the body or payload that the user specified.

use super::Part;
use super::evidence::{Grade, body_fit};
use super::ranking::{EntryStart, Flaw, SizeField, Subject, of_input, suggestion};
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::Direction;
use crate::protocol::tree::{ReadAs, Tree};
use crate::support::clauses::{Clauses, clauses};

/// Another reading of bytes that were given as a part of a message.
pub(crate) struct Instead {
    /// The hint that names it, with the options to use.
    pub hint: Clauses,
    /// Whether it is more likely than any mistake in the part, as a frame with its size field is.
    pub is_likelier: bool,
}

/// Returns a valid reading of bytes that are malformed as the body or payload in `tree`. If that part
/// `is_guess`, the user gave no option that the hint could replace.
pub(crate) fn instead(catalogue: &Catalogue, bytes: &[u8], tree: &Tree, is_guess: bool) -> Option<Instead> {
    if begins_with_header_tags(catalogue, bytes, tree) {
        let hint = clauses![
            "the first byte may be the tagged_fields byte of the header",
            "the bytes after it are valid as this body"
        ];
        return Some(Instead { hint, is_likelier: true });
    }
    let mut ranking = of_input(catalogue, bytes);
    let given = Part::of(tree);
    ranking.readings.retain(|reading| match reading.subject {
        _ if reading.flaw != Flaw::None => false,
        // With its correlation id, the header of a response looks like any number.
        Subject::Message { direction: Direction::Response, api_key, .. } => {
            matches!(tree.read_as, ReadAs::Body(_, key, _) if key == api_key)
                || reading.size.is_present() && reading.fit.is_significant()
        }
        Subject::Message { .. } | Subject::Answer => true,
        // Records among other bytes are shown as well as they can be.
        Subject::Headless(_) | Subject::Entries(EntryStart::Among(_) | EntryStart::Before(_)) => false,
        Subject::Part(_) | Subject::Entries(_) => reading.part(catalogue) != given,
    });
    let option = if tree.is_body() { "--body" } else { "--payload" };
    let message =
        ranking.readings.iter().find(|reading| reading.is_credible && reading.direction().is_some());
    let (hint, is_likelier) = match message.map(|message| message.size) {
        Some(SizeField::Exact | SizeField::Smaller(_)) if is_guess => {
            let direction = message?.direction()?.word();
            (clauses!["the bytes may also begin with a whole frame", "try --{direction}"], true)
        }
        Some(SizeField::Missing) if is_guess => {
            let direction = message?.direction()?.word();
            (clauses!["the bytes may also begin with a header", "try --no-size --{direction}"], false)
        }
        Some(SizeField::Exact | SizeField::Smaller(_)) => {
            (clauses!["the bytes are a whole frame, with size field and header", "omit {option}"], true)
        }
        Some(SizeField::Missing) => {
            (clauses!["the bytes begin with a header", "use --no-size instead of {option}"], false)
        }
        _ => (suggestion(catalogue, &ranking.parts())?.into(), false),
    };
    Some(Instead { hint, is_likelier })
}

/// Whether a body was taken from its message one byte too early.
fn begins_with_header_tags(catalogue: &Catalogue, bytes: &[u8], tree: &Tree) -> bool {
    let (ReadAs::Body(direction, key, version), [0, rest @ ..]) = (&tree.read_as, bytes) else {
        return false;
    };
    let Some((header, body)) = catalogue.message_layout(*direction, *key, *version) else { return false };
    let fit = body_fit(rest, body);
    header.flexible && fit.grade == Grade::Sound && !fit.has_unlikely_value
}

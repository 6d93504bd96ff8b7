//! The readings of bytes as a body or a payload.

use super::messages::AWAITED;
use super::reading::{Flaw, LENGTH, Reading, SizeField, Subject};
use super::valid::with_payloads;
use crate::inspect::matching::Part;
use crate::inspect::matching::evidence::{BIT, End, Fit, Grade, body_fit, tree_fit};
use crate::inspect::matching::judge::rarity;
use crate::protocol::decode::fragment::length_prefix;
use crate::protocol::decode::payload::token_sender;
use crate::protocol::decode::{Decoder, Frame};
use crate::protocol::layout::compiled::Op;
use crate::protocol::layout::{Catalogue, Kind, builtin};
use crate::protocol::schema::{Api, Direction, Exchange, Form, payload_names};
use crate::protocol::tree::{DiagnosticKind, Limits, ReadAs, Tree};
use crate::protocol::validate::Validator;

/// The evidence against a part, since most inputs are frames.
const PART: i32 = 6 * BIT;
/// The evidence against a payload, as against an API that is not frequent.
const PAYLOAD: i32 = 7 * BIT;
/// The evidence for a payload that lacks its last fields, compared with a message that does. No broker checks it, so
/// the mistake can go unnoticed.
const UNCHECKED: i32 = 12 * BIT;
/// The evidence against a body with an error that is not documented for its API.
const FOREIGN_ERROR: i32 = 16 * BIT;
/// The evidence against a body with a value that Kafka or its clients reject, such as port 0.
const BROKEN_RULE: i32 = 12 * BIT;
/// Inputs up to this length match too many parts to be shown as one.
const TINY: usize = 12;
/// The maximum number of bytes after a body that has no valid checksum.
const MAX_EXTRA: u64 = 8;

/// Returns the readings of bytes as a part. If they begin with a size that counts all others, `after_size` has these.
/// The response of the API and version `in_turn` is due.
pub(super) fn readings(
    catalogue: &Catalogue,
    bytes: &[u8],
    after_size: Option<&[u8]>,
    in_turn: Option<(i16, i16)>,
) -> Vec<Reading> {
    let mut found = payloads(catalogue, bytes, after_size.is_some());
    let content = after_size.unwrap_or(bytes);
    for (part, mut fit) in bodies(catalogue, catalogue.apis(), content) {
        let Part::Body(direction, key, version) = part else { continue };
        fit = with_payloads(catalogue, content, &ReadAs::Body(direction, key, version), fit);
        if fit.has_error_code && has_foreign_error(catalogue, &part, content) {
            fit.evidence = fit.evidence.saturating_sub(FOREIGN_ERROR);
        }
        let flaw = Flaw::of(fit, SizeField::Absent);
        let mut reading = Reading::new(Subject::Part(part.clone()), SizeField::Missing, flaw, fit);
        // Neither a header nor its end confirms a body that is not whole, and any text is the start of some.
        let is_nearly_whole =
            matches!(flaw, Flaw::Extra(..=MAX_EXTRA)) && fit.has_strings && !fit.has_misread_text;
        if !(flaw.keeps_layout() || fit.is_verified || is_nearly_whole && bytes.contains(&0)) {
            continue;
        }
        if after_size.is_some() {
            if !flaw.keeps_layout() {
                continue;
            }
            let is_credible = reading.is_credible;
            reading =
                Reading { is_credible, ..Reading::new(Subject::Headless(part), SizeField::Exact, flaw, fit) };
        } else if flaw == Flaw::None && direction == Direction::Response && in_turn == Some((key, version)) {
            reading = Reading { is_credible: true, ..reading.plus(AWAITED) };
        } else if reading.is_credible && !fit.is_verified && breaks_rule(catalogue, &part, content) {
            reading.score -= BROKEN_RULE;
        }
        found.push(reading);
    }
    // Among a thousand bodies, some make more of the first bytes than the right one makes of its opaque content.
    if found.iter().any(|reading| reading.is_credible && reading.flaw.keeps_layout()) {
        let is_payload = |reading: &Reading| matches!(reading.subject, Subject::Part(Part::Payload(..)));
        found.retain(|reading| reading.flaw.keeps_layout() || is_payload(reading));
    }
    for reading in &mut found {
        reading.score -= PART;
        reading.is_credible &= bytes.len() > TINY;
    }
    found
}

/// Returns the bodies of these APIs that bytes match up to their end, or to that of the body.
pub(crate) fn bodies<'c>(
    catalogue: &Catalogue,
    apis: impl IntoIterator<Item = &'c Api>,
    bytes: &[u8],
) -> Vec<(Part, Fit)> {
    let mut found = Vec::new();
    // A body that consists of one bytes field matches any frame.
    let is_opaque = length_prefix(bytes).is_some_and(|(_, len)| token_sender(&bytes[len..]).is_none());
    for api in apis {
        for version in api.versions.iter() {
            for direction in [Direction::Request, Direction::Response] {
                let Some(body) = catalogue.body_layout(direction, api.key, version) else { continue };
                if is_opaque && matches!(body.steps_of(&body.bodies[0]), [only] if only.op == Op::Bytes) {
                    continue;
                }
                let mut fit = body_fit(bytes, body);
                fit.evidence = fit.evidence.saturating_sub(rarity(api.key));
                if fit.grade == Grade::Sound || fit.end != End::Error && fit.is_significant() {
                    found.push((Part::Body(direction, api.key, version), fit));
                }
            }
        }
    }
    found
}

/// Whether a body has a value that violates a rule of the protocol.
fn breaks_rule(catalogue: &Catalogue, body: &Part, bytes: &[u8]) -> bool {
    let Part::Body(direction, key, version) = *body else { return false };
    let Some(layout) = catalogue.body_layout(direction, key, version) else { return false };
    let mut tree = without_records(catalogue, body, bytes);
    Validator::new(layout).annotate(&mut tree, bytes);
    tree.diagnostics.iter().any(
        |found| matches!(&found.kind, DiagnosticKind::Violation(violation) if !violation.rule.is_tolerated),
    )
}

fn without_records(catalogue: &Catalogue, body: &Part, bytes: &[u8]) -> Tree {
    let mut decoder = Decoder::for_judging(catalogue);
    decoder.limits.records = false;
    let mut tree = Tree::new();
    body.decode(&mut decoder, Frame::unsized_bytes(bytes), &mut tree);
    tree
}

/// Whether a body has an error code that its API is not known to answer with. The version that a payload begins with
/// reads as one of the first codes.
fn has_foreign_error(catalogue: &Catalogue, body: &Part, bytes: &[u8]) -> bool {
    let Part::Body(Direction::Response, key, _) = *body else { return false };
    let Some(exchange) = Exchange::of(&catalogue.api_name(key)) else { return false };
    let tree = without_records(catalogue, body, bytes);
    tree.nodes.iter().filter(|node| node.kind() == Kind::Int && node.is_in_frame()).any(|node| {
        let errors = tree.field_of(node).meaning.filter(|meaning| meaning.is_error_code());
        let code = node.int(bytes);
        // Any API can fail with UNKNOWN_SERVER_ERROR, which is -1.
        code > 0 && errors.and_then(|errors| errors.name(code)).is_some_and(|name| !exchange.has_error(name))
    })
}

/// Returns the payloads that bytes match, also if their end or the payloads within them are flawed. A number that
/// counts all bytes after it is not a field that has this value by chance, so with `has_size` only payloads after their
/// length are of interest.
fn payloads(catalogue: &Catalogue, bytes: &[u8], has_size: bool) -> Vec<Reading> {
    let mut decoder = Decoder::for_judging(catalogue);
    decoder.limits = Limits { rules: false, ..Limits::default() };
    let mut tree = Tree::new();
    let prefix = length_prefix(bytes).map_or(0, |(_, len)| len);
    let mut found = Vec::new();
    for named in payload_names().iter().map(|known| known.payload()) {
        for payload in named.candidates_after_length(bytes, catalogue) {
            let is_possible = match payload.form {
                Form::Records | Form::Metrics => false,
                Form::SaslToken => token_sender(bytes).or(token_sender(&bytes[prefix..])).is_some(),
                _ => true,
            };
            if !is_possible {
                continue;
            }
            decoder.payload(bytes, &payload, &mut tree);
            let has_length = tree.length_of_payload().is_some();
            let Some(flaw) = flaw_of(&tree, bytes.len()) else { continue };
            if !tree.folds().is_empty() || has_size && !has_length {
                continue;
            }
            let fit = match payload.form {
                Form::SaslToken | Form::Record if flaw != Flaw::None => None,
                Form::SaslToken => Some(unmistakable(bytes)),
                Form::Record => are_records(&tree, bytes).then(|| unmistakable(bytes)),
                _ => tree_fit(&tree, bytes).map(|fit| Fit { evidence: fit.evidence - PAYLOAD, ..fit }),
            };
            // A field that ends in the middle was rather misread, unless it is a readable name.
            let fit =
                fit.filter(|fit| flaw != Flaw::Cut || fit.truncated_name > 0).map(Fit::with_truncated_name);
            // Numbers alone are the start of many payloads.
            let Some(mut fit) = fit.filter(|fit| flaw == Flaw::None || fit.has_strings) else { continue };
            if has_length {
                fit.evidence += prefix as i32 * LENGTH;
                fit.structure += prefix as i32 * LENGTH;
            }
            let reading =
                Reading::new(Subject::Part(Part::Payload(payload, None)), SizeField::Missing, flaw, fit);
            found.push(if matches!(flaw, Flaw::Short(_)) { reading.plus(UNCHECKED) } else { reading });
        }
    }
    found
}

/// Whether bytes are a valid payload with a name in it, as other values hardly are.
pub(crate) fn is_payload(catalogue: &Catalogue, bytes: &[u8]) -> bool {
    // Payloads begin with a small version, and a log can have many thousands of other values.
    bytes.len() > TINY
        && bytes[0] <= 1
        && payloads(catalogue, bytes, false)
            .iter()
            .any(|reading| reading.is_credible && reading.flaw == Flaw::None && reading.fit.has_strings)
}

/// The flaw of a payload of `len` bytes, unless it has more than a reading can bear.
fn flaw_of(tree: &Tree, len: usize) -> Option<Flaw> {
    let mut flaw = Flaw::None;
    for found in &tree.diagnostics {
        flaw = match found.kind {
            _ if found.in_payload => Flaw::Inside,
            // The last fields were left out.
            DiagnosticKind::Short { wanted, .. } if found.offset as usize == len => Flaw::Short(wanted),
            DiagnosticKind::Length { .. } => Flaw::Cut,
            DiagnosticKind::Rest { bytes: bytes @ ..=MAX_EXTRA } => Flaw::Extra(bytes),
            _ => return None,
        };
    }
    Some(flaw)
}

/// The fit of bytes whose format leaves no doubt.
fn unmistakable(bytes: &[u8]) -> Fit {
    let evidence = (bytes.len() as i32).saturating_mul(4 * BIT).max(48 * BIT);
    Fit {
        grade: Grade::Sound,
        end: End::Exact,
        evidence,
        structure: evidence,
        opaque: 0,
        truncated_name: 0,
        stop: bytes.len(),
        is_verified: false,
        has_misread_text: false,
        has_strings: false,
        has_error_code: false,
        has_unlikely_value: false,
    }
}

/// Whether a tree has records with the only attributes that clients write. Their lengths have all been confirmed.
fn are_records(tree: &Tree, bytes: &[u8]) -> bool {
    let mut attributes = tree.nodes.iter().filter(|node| node.is_builtin(builtin::RECORD_ATTRIBUTES));
    tree.nodes.iter().any(|node| node.kind() == Kind::Record) && attributes.all(|node| node.int(bytes) == 0)
}

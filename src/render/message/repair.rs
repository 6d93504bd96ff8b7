//! Hints for malformed messages: the single change that would make all bytes valid.

use crate::capture::file::is_capture;
use crate::inspect::matching::repair::{
    Change, ChangeKind, Encoding, Repair, Spot, body_repairs, little_endian, repairs, size_hint,
};
use crate::inspect::matching::{Fit, Grade, Part, Verdict, judge, ranking, request};
use crate::protocol::decode::{Frame, Heading};
use crate::protocol::layout::compiled::{Op, Step};
use crate::protocol::layout::{Catalogue, Layout};
use crate::protocol::schema::Direction;
use crate::protocol::tree::{DiagnosticKind, ReadAs, Tree};

/// The maximum number of malformed messages for which a hint is searched. Each search takes some hundred attempts
/// to decode the message. Later messages are still reported as malformed.
const MAX_SEARCHES: usize = 20;

/// Finds hints for the malformed messages of an input.
#[derive(Default)]
pub struct Hints {
    searches: usize,
}

impl Hints {
    /// A hint for a malformed message of a capture. One with missing bytes was valid when it was sent.
    pub fn of_captured(
        &mut self,
        catalogue: &Catalogue,
        message: &crate::capture::Message<'_>,
    ) -> Option<String> {
        (message.missing == 0)
            .then(|| self.of(catalogue, message.frame.bytes, message.frame, message.heading, message.tree))?
    }

    /// The hint for a frame, if it is malformed. `input` starts with the frame and includes the bytes after it.
    pub fn of(
        &mut self,
        catalogue: &Catalogue,
        input: &[u8],
        frame: Frame<'_>,
        heading: &Heading,
        tree: &Tree,
    ) -> Option<String> {
        if tree.is_sound() {
            return None;
        }
        if is_capture(frame.bytes) {
            let hint = "this is a packet capture; pass it as a file or on standard input, without --input and --no-size";
            return Some(hint.to_owned());
        }
        if tree.is_body() || tree.payload().is_some() {
            self.searches += 1;
            return (self.searches <= MAX_SEARCHES).then(|| part_hint(catalogue, frame.bytes, tree))?;
        }
        let missing = match (frame.content().len(), heading.direction, heading.api_key) {
            (4, Direction::Response, _) | (4, _, None) => Some("a response needs a body"),
            (8, Direction::Request, Some(_)) => Some("a request needs a client id and a body"),
            _ => None,
        };
        if let Some(missing) = missing.filter(|_| {
            input.len() == frame.bytes.len() && frame.size().is_some_and(|size| (0..1 << 24).contains(&size))
        }) {
            return Some(format!("the frame is cut off after its correlation id; {missing}"));
        }
        self.searches += 1;
        if self.searches > MAX_SEARCHES { None } else { hint(catalogue, input, frame, heading, tree) }
    }
}

/// The hint for a malformed message, if one of at most two changes makes it valid.
fn hint(
    catalogue: &Catalogue,
    input: &[u8],
    frame: Frame<'_>,
    heading: &Heading,
    tree: &Tree,
) -> Option<String> {
    const REFUSAL: &str = "a response with UNSUPPORTED_VERSION must have the layout of v0 (KIP-511)";
    let is_refusal =
        tree.diagnostics.iter().any(|found| matches!(found.kind, DiagnosticKind::Downgraded { .. }));
    let message = heading.api_key.zip(heading.api_version);
    let message = message.map(|(key, version)| (heading.direction, key, version));
    let mut found = message.map(|message| repairs(catalogue, input, frame, message)).unwrap_or_default();
    if found.is_empty() {
        found.extend(little_endian(catalogue, frame));
    }
    let text = |repair| repair_text(repair, heading.direction, heading.api_version.unwrap_or_default());
    match &found[..] {
        [Repair::Version(versions)] if is_refusal => {
            Some(format!("the message is valid as {}, but {REFUSAL}", version_names(versions)))
        }
        [only] if is_refusal => Some(format!("{}; {REFUSAL}", text(only))),
        _ if is_refusal => Some(REFUSAL.to_owned()),
        _ => alternatives(&found, heading.direction, heading.api_version.unwrap_or_default()),
    }
}

/// The hint for a malformed body or payload: a change that makes it valid, or what else it is.
fn part_hint(catalogue: &Catalogue, bytes: &[u8], tree: &Tree) -> Option<String> {
    let is_valid = |frame: Frame<'_>| {
        let is_good = |fit: Fit| fit.grade == Grade::Sound && (frame.sized || fit.is_significant());
        match judge(catalogue, frame) {
            Verdict::Request => request(catalogue, frame).is_some_and(|found| is_good(found.fit)),
            // With its correlation id, the header of a response looks like any number.
            Verdict::Response(found) => found.first().is_some_and(|best| {
                let is_named = matches!(tree.read_as, ReadAs::Body(_, key, _) if key == best.api_key);
                is_good(best.fit) && (is_named || frame.sized && best.fit.is_significant())
            }),
            Verdict::Unknown => false,
        }
    };
    let option = if tree.is_body() { "--body" } else { "--payload" };
    let first = Frame::split(bytes).0;
    if first.size().is_some_and(|size| usize::try_from(size) == Ok(first.content().len())) && is_valid(first)
    {
        return Some(format!("the bytes are a whole frame, with size field and header; omit {option}"));
    }
    if let ReadAs::Body(direction, key, version) = tree.read_as {
        let found = body_repairs(catalogue, bytes, (direction, key, version));
        if let [Repair::Version(versions)] = &found[..] {
            return Some(format!("the body is valid as {}, not as v{version}", version_names(versions)));
        }
        if let Some(hint) = alternatives(&found, direction, version) {
            return Some(hint);
        }
    }
    if is_valid(Frame::unsized_bytes(bytes)) {
        return Some(format!("the bytes begin with a header; use --no-size instead of {option}"));
    }
    let mut guesses = ranking::guesses(catalogue, bytes);
    // Records that are damaged or among other bytes are shown as well as they can be.
    guesses.retain(|guess| {
        guess.fit.grade == Grade::Sound
            && guess.embedded_at.is_none()
            && Part::of(tree).as_ref() != Some(&guess.part)
    });
    ranking::Ranking { guesses, ..Default::default() }.text(catalogue)
}

/// Describes the repairs of a message, unless there are more than two.
fn alternatives(found: &[Repair], direction: Direction, version: i16) -> Option<String> {
    let text = |repair| repair_text(repair, direction, version);
    match found {
        [only] => Some(text(only)),
        [one, other] => Some(format!("{}, or {}", text(one), text(other).replacen("the message", "it", 1))),
        _ => None,
    }
}

/// Describes a repair of a message with this direction and version.
pub(crate) fn repair_text(repair: &Repair, direction: Direction, version: i16) -> String {
    match repair {
        Repair::Size { says, should } => size_hint(*says, *should),
        Repair::LittleEndian => "the integers are little-endian, but must be big-endian".to_owned(),
        Repair::Version(versions) => {
            let names = version_names(versions);
            match direction {
                Direction::Request => {
                    format!("the message is valid as {names}, but its header says v{version}")
                }
                Direction::Response => {
                    format!("the message is valid as {names}, but v{version} was requested")
                }
            }
        }
        Repair::Layout { change, at, places, lengths, layout, other } => {
            let text = match (lengths, change.spot) {
                (Some([says, should]), Spot::Length(field)) => {
                    let (word, name) = (length_word(layout, field), &layout.fields[usize::from(field)].name);
                    format!("if the {word} of {name} at {at:#06x} were {should} instead of {says}")
                }
                _ => changed_layout(change, layout, other.as_deref(), direction, *at),
            };
            // These changes apply to the whole message, so a number of places would add nothing.
            let more = if matches!(change.spot, Spot::Lengths | Spot::Ends) { 0 } else { places - 1 };
            match more {
                0 => format!("the message would be valid {text}"),
                1 => format!("the message would be valid {text} (same in 1 more place)"),
                _ => format!("the message would be valid {text} (same in {more} more places)"),
            }
        }
    }
}

fn version_names(versions: &[i16]) -> String {
    Vec::from_iter(versions.iter().map(|version| format!("v{version}"))).join(" or ")
}

fn changed_layout(
    change: &Change,
    layout: &Layout,
    other: Option<&Layout>,
    direction: Direction,
    at: usize,
) -> String {
    let at = format!("{at:#06x}");
    let field = |field: u16| &*layout.fields[usize::from(field)].name;
    let header = format!("with {} header v{}", direction.word(), layout.version);
    match (change.kind, change.spot) {
        (ChangeKind::Missing, Spot::End(..)) if change.in_header => {
            format!("{header}: add the missing tagged_fields byte at {at}")
        }
        (ChangeKind::ExtraTags, Spot::End(..)) if change.in_header && !layout.flexible => {
            format!("{header}: remove the tagged_fields byte at {at}")
        }
        (ChangeKind::Missing, Spot::Ends) => {
            format!("with a tagged_fields byte at the end of each structure: the first is missing at {at}")
        }
        (ChangeKind::Missing, Spot::End(first, end)) => {
            let structure = structure(layout, first, end);
            format!("with the missing tagged_fields byte at {at}, at the end of {structure}")
        }
        (ChangeKind::ExtraTags, Spot::End(first, end)) => {
            let structure = structure(layout, first, end);
            format!("without the extra tagged_fields byte at {at}, at the end of {structure}")
        }
        (ChangeKind::Missing, Spot::Field(place)) => {
            format!("with the missing v{} field {} at {at}", layout.version, field(place))
        }
        (ChangeKind::ExtraField { field, .. }, _) => {
            let (name, version) = other
                .map_or(("a field", 0), |other| (&*other.fields[usize::from(field)].name, other.version));
            format!("without {name} at {at}, a field of v{version} but not of v{}", layout.version)
        }
        (ChangeKind::Length(encoding), Spot::Length(place)) => {
            let word = length_word(layout, place);
            let right = match layout.step_of(place) {
                Some(Step { compact: true, .. }) => "compact (n+1)",
                Some(Step { op: Op::String, .. }) => "an int16",
                _ => "an int32",
            };
            format!("if the {word} of {} at {at} were {right} instead of {}", field(place), encoded(encoding))
        }
        (ChangeKind::Length(encoding), _) => {
            let right = if layout.flexible { "compact (n+1)" } else { "int16 and int32" };
            format!("if all lengths from {at} on were {right} instead of {}", encoded(encoding))
        }
        _ => format!("with another encoding at {at}"),
    }
}

/// What the number before a field is called.
fn length_word(layout: &Layout, field: u16) -> &'static str {
    if layout.step_of(field).is_some_and(|step| step.op == Op::Array) { "count" } else { "length" }
}

/// The name of a length encoding.
fn encoded(encoding: Encoding) -> &'static str {
    match encoding {
        Encoding::Plain => "n",
        Encoding::Compact => "compact",
        Encoding::Int16 => "an int16",
        Encoding::Int32 => "an int32",
        Encoding::Fixed => "int16 and int32",
        Encoding::Little => "little-endian",
        Encoding::Off(_) | Encoding::Entries => "another one",
    }
}

/// The name of the structure with these steps.
fn structure(layout: &Layout, first: u32, end: u32) -> &str {
    let is_it = |body: u16| {
        let body = &layout.bodies[usize::from(body)];
        (body.first_step, body.end_step) == (first, end)
    };
    let elements = layout.arrays.iter().map(|array| &array.element);
    let mut fields = layout.steps.iter().chain(elements);
    let place = fields.find(|step| step.op == Op::Struct && is_it(step.target));
    place.map_or(&layout.name, |step| &layout.fields[usize::from(step.field)].name)
}

//! Hints for flawed messages: the mistake without which all bytes would be valid.

mod marks;
mod repeats;
mod suggestion;
mod wording;

use std::ops::Range;

pub use marks::ByteMarks;
pub use repeats::Repeats;
pub use suggestion::{Fault, Repair, WireEdit};
use thiserror::Error;

use crate::capture::file::is_capture;
use crate::input::conversation::Framing;
use crate::input::log::content::is_of_redpanda;
use crate::inspect::diagnostics::DiagnosticTexts;
use crate::inspect::matching::Part;
use crate::inspect::matching::evidence::{End, fit};
use crate::inspect::matching::instead::instead;
use crate::inspect::matching::missing_start::MissingStart;
use crate::inspect::matching::repair::{
    Explanation, INPUT_WORK, Message, Repairer, Suspect, Verdict, is_flawed, is_near_id, size_hint,
};
use crate::protocol::decode::frame::BYTE_ORDER_MARK;
use crate::protocol::decode::{Decoder, Frame, Heading, Rival};
use crate::protocol::layout::{Catalogue, Kind};
use crate::protocol::schema::Direction;
use crate::protocol::tree::{Diagnostic, DiagnosticKind, Limit, ReadAs, Severity, Tree, Violation};
use crate::support::clauses::{Clauses, clauses};
use crate::support::escape;
use crate::support::ranges::overlaps;
use suggestion::Patient;
use wording::Setting;

/// The maximum number of flawed messages for which a hint is searched. Each search takes thousands of attempts
/// to read the message. Later messages are still reported as malformed.
const MAX_SEARCHES: usize = 20;
/// The maximum number of corrections besides the likeliest.
pub(crate) const MAX_RIVALS: usize = 2;

/// What is known about the cause of a flaw.
#[derive(Clone, Debug)]
pub struct Diagnosis {
    /// The mistake, or another advice.
    pub hint: Option<Clauses>,
    /// The likeliest message that its sender meant.
    pub repair: Result<Repair, NoRepair>,
    /// Other messages that it may have meant, the likeliest first.
    pub rivals: Vec<Repair>,
    /// What the hint says besides these corrections.
    pub remarks: Vec<String>,
    /// What the decoder makes of the bytes as they are.
    pub symptom: Option<Symptom>,
    /// The bytes that views of the faulty message mark.
    pub marks: ByteMarks,
    /// Says where the output has already explained this flaw. The block then leaves out the bytes.
    pub reference: Option<String>,
}

/// The first thing that the decoder objects to in a message.
#[derive(Clone, Debug)]
pub struct Symptom {
    /// The path of its field, and its offset.
    pub place: String,
    /// The objection.
    pub text: String,
    /// The bytes at which decoding stopped, with offsets as in the nodes of the tree.
    pub offsets: Range<u32>,
}

impl Symptom {
    fn of(tree: &Tree) -> Option<Symptom> {
        let is_about_encoding = |(_, found): &(usize, &Violation)| found.rule.is_of_encoding;
        let malformed = tree.diagnostics.iter().find(|found| found.severity() == Severity::Malformed);
        let first = malformed
            .or_else(|| tree.payload_misfits().first().copied())
            .or_else(|| tree.diagnostic(tree.violations().find(is_about_encoding)?.0))?;
        Symptom::at(tree, first)
    }

    fn at(tree: &Tree, first: &Diagnostic) -> Option<Symptom> {
        let (place, text) = DiagnosticTexts::new(tree).place_and_text(first.node as usize)?;
        let at = first.offset;
        let end = match tree.leaf_with(at).map(|index| &tree.nodes[index]) {
            Some(node) if node.kind() != Kind::Raw && node.start() == at => node.stop(),
            Some(_) => at + 1,
            None => at,
        };
        let symptom = Symptom { place, text: text.to_string(), offsets: at..end };
        let field = match first.kind {
            DiagnosticKind::UnknownApi { .. } => "request_api_key",
            DiagnosticKind::UnknownVersion { .. } => "request_api_version",
            _ => return Some(symptom),
        };
        // The decoder stops at the body, but the header is what is wrong. That of a response has no such field.
        Some(match tree.nodes.iter().find(|node| &*tree.field_of(node).name == field) {
            Some(node) => Symptom {
                place: format!("{field} at {:#06x}", node.start()),
                offsets: node.start()..node.stop(),
                ..symptom
            },
            None => symptom,
        })
    }

    /// Says that a frame is truncated, if that is why the decoder has stopped.
    fn name_truncation(&mut self, Suspect { frame, tree, .. }: &Suspect<'_>) {
        /// Larger numbers before bytes that match nothing are hardly a size.
        const MAX_CREDIBLE_SIZE: usize = 1 << 16;
        let sized = Frame { sized: true, ..*frame };
        let present = sized.content().len();
        let size = sized.size().and_then(|size| usize::try_from(size).ok()).filter(|size| *size > present);
        let first = tree.diagnostics.iter().find(|found| found.severity() == Severity::Malformed);
        let (Some(size), Some(first)) = (size, first) else { return };
        let numbers = if overlaps(&tree.secret_ranges(frame.bytes), 0..4) {
            "before the end that its size field announces".to_owned()
        } else {
            format!("after {present} of the {size} bytes that its size field announces")
        };
        let is_cut = match first.kind {
            DiagnosticKind::Count { limit, .. } => matches!(limit, Limit::Cut { .. }),
            DiagnosticKind::Cut { .. } => true,
            _ => first.kind.is_end(),
        };
        if is_cut && frame.sized && !first.kind.is_independent_of_cut() {
            self.text = format!("the frame is truncated {numbers}");
        } else if first.kind == DiagnosticKind::Unrecognized && size < MAX_CREDIBLE_SIZE {
            self.text = format!("the frame may be truncated {numbers}; {}", self.text);
        }
    }
}

/// The reason why it is not known what a sender meant.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Error)]
pub enum NoRepair {
    /// No edits make the message sound.
    #[error("no correction was found that makes the whole message valid")]
    NotFound,
    /// The bytes are from a broker's file, and no edits restore its checksums.
    #[error("the file is damaged, and no correction restores its checksums and offsets")]
    Damaged,
    /// The bytes are something other than they should be.
    #[error("these bytes are unrelated data, not an encoding mistake")]
    OtherContent,
    /// The bytes were skipped to find a valid frame.
    #[error("these bytes belong to no frame")]
    Skipped,
    /// Not all edits were tried.
    #[error("the search for a repair stopped at its limit")]
    Limit,
}

impl Diagnosis {
    fn without_repair(hint: Option<Clauses>) -> Diagnosis {
        let repair = Err(NoRepair::NotFound);
        Diagnosis {
            hint,
            repair,
            rivals: Vec::new(),
            remarks: Vec::new(),
            symptom: None,
            reference: None,
            marks: ByteMarks::default(),
        }
    }

    fn of((repair, marks): (Repair, ByteMarks)) -> Diagnosis {
        let hint = Some(repair.clauses());
        Diagnosis { repair: Ok(repair), marks, ..Diagnosis::without_repair(hint) }
    }

    /// Names another interpretation beside its correction.
    fn add_rival(&mut self, rival: Option<Rival>) {
        if let Some(rival) = rival {
            self.add_remark(wording::rival(rival));
        }
    }

    fn add_remark(&mut self, text: &str) {
        if let (Some(hint), Ok(_)) = (&mut self.hint, &self.repair) {
            hint.push(text);
            self.remarks.push(text.to_owned());
        }
    }

    /// The first rule that the batches of a well-formed request break. Its note would be far down in the tree.
    pub fn of_produced_batches(tree: &Tree) -> Option<Diagnosis> {
        if !matches!(tree.read_as, ReadAs::Request | ReadAs::Body(Direction::Request, ..)) {
            return None;
        }
        let (node, _) = tree.violations().find(|(_, found)| found.rule.checks.is_empty())?;
        let symptom = Symptom::at(tree, tree.diagnostic(node)?)?;
        Some(Diagnosis { symptom: Some(symptom), ..Diagnosis::without_repair(None) })
    }

    /// That of `len` skipped bytes at an offset of their input. If they are its first, an option leaves them out.
    pub fn of_skipped(headline: &str, offset: u64, len: usize, is_first: bool) -> Diagnosis {
        let end = offset + len as u64;
        let hint = clauses!["the input may begin within a message", "--skip {end} leaves these bytes out"];
        let place = format!("skipped bytes at {offset:#06x}");
        Diagnosis {
            repair: Err(NoRepair::Skipped),
            symptom: Some(Symptom { place, text: headline.to_owned(), offsets: 0..len as u32 }),
            ..Diagnosis::without_repair(is_first.then_some(hint))
        }
    }

    /// The cause in one line. If it is not known, the symptom.
    pub fn cause(&self) -> String {
        match (&self.repair, &self.symptom) {
            (Ok(repair), _) => repair.cause(),
            (Err(_), Some(Symptom { place, text, .. })) => format!("{place}: {text}"),
            (Err(reason), None) => reason.to_string(),
        }
    }

    /// All corrections, the likeliest first.
    pub fn suggestions(&self) -> impl Iterator<Item = &Repair> {
        self.repair.iter().chain(&self.rivals)
    }

    /// Whether it has a high-confidence repair.
    pub fn is_confident(&self) -> bool {
        self.repair.as_ref().is_ok_and(|repair| repair.is_sure)
    }

    /// Whether the hint accounts for all errors of the message.
    pub fn is_explanation(&self) -> bool {
        self.repair.is_ok()
    }

    /// The hint, or the reason why there may be a mistake without one.
    pub fn words(&self) -> Option<String> {
        self.line(self.ending_with("", " (a guess)"))
    }

    /// The [words](Diagnosis::words) for a user of the program, who can ask for the repair.
    pub fn advice(&self) -> Option<String> {
        self.line(self.hint_with_offer())
    }

    /// Whether the search for a repair stopped at its limit.
    pub fn is_limited(&self) -> bool {
        matches!(self.repair, Err(NoRepair::Limit))
    }

    /// The hint, with the option that applies its correction.
    pub fn hint_with_offer(&self) -> Option<Clauses> {
        let what = if self.rivals.is_empty() && self.remarks.is_empty() {
            "this"
        } else {
            "the first of these alternatives"
        };
        let if_sure = if self.rivals.is_empty() {
            " (--repair applies this)"
        } else {
            " (--repair applies the first of these alternatives)"
        };
        self.ending_with(if_sure, &format!(" (a guess; --repair=guess applies {what})"))
    }

    fn ending_with(&self, if_sure: &str, if_guess: &str) -> Option<Clauses> {
        let hint = self.hint.clone()?;
        Some(match &self.repair {
            Ok(repair) => hint.suffixed(if repair.is_sure { if_sure } else { if_guess }),
            Err(_) => hint,
        })
    }

    fn line(&self, hint: Option<Clauses>) -> Option<String> {
        match hint {
            None if self.is_limited() => Some(NoRepair::Limit.to_string()),
            hint => hint.as_ref().map(Clauses::to_string),
        }
    }
}

/// Finds hints for the flawed messages of an input.
#[derive(Default)]
pub struct Hints {
    searches: usize,
    /// Whether only the work is limited, and not the number of searches.
    wants_all: bool,
    work: usize,
}

impl Hints {
    /// Searches in any number of messages, as far as the limit of work for an input allows.
    pub fn for_all() -> Hints {
        Hints { wants_all: true, ..Hints::default() }
    }

    /// Searches with at most this number of steps.
    pub(crate) fn within(steps: usize) -> Hints {
        Hints { work: INPUT_WORK.saturating_sub(steps), ..Hints::for_all() }
    }

    /// The number of steps that further searches may take.
    pub(crate) fn steps_left(&self) -> usize {
        INPUT_WORK.saturating_sub(self.work)
    }

    /// Searches the mistake in a message. Returns `None` if it [has no flaw](Suspect::has_flaw).
    pub fn diagnose(&mut self, catalogue: &Catalogue, suspect: &Suspect<'_>) -> Option<Diagnosis> {
        self.diagnose_frame(catalogue, suspect, false)
    }

    /// Searches the mistake in a message of a reader, unless its only fault is that the capture lacks some bytes.
    pub fn diagnose_message(
        &mut self,
        catalogue: &Catalogue,
        message: &super::Message<'_>,
    ) -> Option<Diagnosis> {
        let lacks_size = message.origin.map_or(message.lacks_size(), |origin| origin.found.is_unsized);
        self.diagnose_frame(catalogue, &message.suspect()?, lacks_size)
    }

    /// The same for a frame that may lack its size field, which is a flaw too. No hint mentions it.
    pub fn diagnose_frame(
        &mut self,
        catalogue: &Catalogue,
        suspect: &Suspect<'_>,
        lacks_size: bool,
    ) -> Option<Diagnosis> {
        let patient = Patient { catalogue, suspect, lacks_size };
        if !suspect.has_flaw() {
            if !lacks_size {
                return None;
            }
            if let Some(repair) = patient.without_carriage_returns() {
                return Some(Diagnosis::of(repair));
            }
            // The size is the same for any API.
            let rival = suspect.heading.placement.rival.filter(|rival| *rival < Rival::Direction);
            let mut diagnosis = Diagnosis::of(patient.with_size_alone(rival.is_none()));
            if rival.is_none() {
                diagnosis.hint = None;
            }
            diagnosis.add_rival(rival);
            return Some(diagnosis);
        }
        if suspect.tree.read_as == ReadAs::Other
            && !suspect.frame.sized
            && let Some(found) = MissingStart::of(catalogue, suspect.frame.bytes)
        {
            return Some(Diagnosis::of(patient.with_start(&found)));
        }
        let mut diagnosis = self.search(&patient);
        diagnosis.symptom = Symptom::of(suspect.tree);
        if let (Err(_), Some(symptom)) = (&diagnosis.repair, &mut diagnosis.symptom) {
            symptom.name_truncation(suspect);
        }
        if diagnosis.marks.wrong.is_empty() {
            diagnosis.marks.wrong.extend(diagnosis.symptom.iter().map(|symptom| symptom.offsets.clone()));
        }
        Some(diagnosis)
    }

    fn search(&mut self, patient: &Patient<'_>) -> Diagnosis {
        let Patient { catalogue, suspect, .. } = *patient;
        let Suspect { input, frame, heading, tree, .. } = *suspect;
        if is_capture(frame.bytes) {
            let hint = clauses![
                "this is a packet capture",
                "pass it as a file or on standard input, without --input and --no-size"
            ];
            return Diagnosis::without_repair(Some(hint));
        }
        if is_of_redpanda(frame.bytes) {
            let hint = "kdissect does not read the disk format of Redpanda".into();
            return Diagnosis {
                repair: Err(NoRepair::OtherContent),
                ..Diagnosis::without_repair(Some(hint))
            };
        }
        // Its fields are all in place. An edit that moves the codec out of the attributes would only hide the mistake.
        let mut errors = tree.diagnostics.iter().filter(|found| found.severity() == Severity::Malformed);
        if errors.next().is_some_and(|first| first.kind == DiagnosticKind::NestedCompression)
            && errors.all(|other| other.kind == DiagnosticKind::NestedCompression)
        {
            return Diagnosis::without_repair(None);
        }
        let is_part = tree.is_body() || tree.payload().is_some();
        if !is_part && frame.bytes.starts_with(BYTE_ORDER_MARK) {
            return Diagnosis::without_repair(Some(clauses![
                "ef bb bf is a byte order mark, which programs put before text",
                "remove these 3 bytes, or save the data again as binary"
            ]));
        }
        if !suspect.is_stored
            && let Some(repair) = patient.without_carriage_returns()
        {
            return Diagnosis::of(repair);
        }
        if !is_part && let Some(missing) = missing_after_id(input, frame, heading) {
            return Diagnosis::without_repair(Some(clauses![
                "the frame is truncated after its correlation id",
                "{missing}"
            ]));
        }
        let needs_search = !has_only_wrong_size(catalogue, suspect);
        // Only the library can be given more than a frame as one.
        if needs_search && frame.sized && Frame::split(Frame::split(frame.bytes).1).0.is_whole() {
            return Diagnosis::without_repair(Some(clauses![
                "another frame follows this one",
                "use Dissector::messages to decode several frames"
            ]));
        }
        if needs_search && !is_part && is_only_body(catalogue, suspect) {
            return Diagnosis::without_repair(Some(clauses![
                "the bytes are valid as the body of this response, without size field and header",
                "use --body"
            ]));
        }
        self.searches += usize::from(needs_search);
        if needs_search && self.searches > MAX_SEARCHES && !self.wants_all {
            let is_first = self.searches == MAX_SEARCHES + 1;
            let hint = format!(
                "the search for repairs stopped after {MAX_SEARCHES} messages, so this and later messages have no \
                 repair hints"
            );
            return Diagnosis::without_repair(if is_first { Some(hint.into()) } else { None });
        }
        let mut repairer = Repairer::new(catalogue);
        repairer.topic = suspect.topic;
        repairer.asked = suspect.asked;
        repairer.is_guess = suspect.is_guess;
        repairer.has_guessed_api = suspect.has_guessed_api;
        repairer.is_inside = tree.is_sound() && suspect.wrong_id().is_none();
        repairer.is_stored = suspect.is_stored;
        repairer.is_delimited = heading.placement.is_delimited;
        repairer.work = self.work;
        let mut diagnosis =
            if is_part { in_part(&mut repairer, patient) } else { in_frame(&mut repairer, patient) };
        if needs_search || suspect.is_guess && !heading.placement.is_delimited {
            self.work = repairer.work;
        }
        if let Err(reason @ NoRepair::NotFound) = &mut diagnosis.repair {
            if repairer.is_limited {
                *reason = NoRepair::Limit;
            } else if suspect.is_stored {
                *reason = NoRepair::Damaged;
            }
        }
        diagnosis
    }
}

/// Whether a message is valid apart from its size field.
fn has_only_wrong_size(catalogue: &Catalogue, suspect: &Suspect<'_>) -> bool {
    let whole = Frame { bytes: suspect.input, ..suspect.frame };
    let is_message = matches!(suspect.tree.read_as, ReadAs::Request | ReadAs::Response { .. });
    if !is_message || !whole.sized || whole.is_whole() || suspect.wrong_id().is_some() {
        return false;
    }
    let mut tree = Tree::new();
    Decoder::for_judging(catalogue).decode_as(
        Frame::unsized_bytes(whole.content()),
        &suspect.tree.read_as,
        &mut tree,
    );
    !is_flawed(&tree)
}

/// Whether the input of a response that the user has specified is exactly its body.
fn is_only_body(catalogue: &Catalogue, suspect: &Suspect<'_>) -> bool {
    let ReadAs::Response { asked: (key, version), .. } = suspect.tree.read_as else { return false };
    if suspect.is_guess || suspect.asked.is_some() || suspect.frame.sized && suspect.frame.is_whole() {
        return false;
    }
    Part::evident_body(catalogue, suspect.input, Direction::Response, (key, version)).is_some()
}

/// Says what is missing if the input ends with the correlation id of a frame whose size is plausible.
fn missing_after_id(input: &[u8], frame: Frame<'_>, heading: &Heading) -> Option<&'static str> {
    let is_plausible = frame.size().is_some_and(|size| (0..1 << 24).contains(&size));
    if input.len() != frame.bytes.len() || !is_plausible {
        return None;
    }
    match (frame.content().len(), heading.direction, heading.api_key) {
        (4, Direction::Response, _) | (4, _, None) => Some("a response needs a body"),
        (8, Direction::Request, Some(_)) => Some("a request needs a client id and a body"),
        _ => None,
    }
}

/// The diagnosis of a flawed frame.
fn in_frame(repairer: &mut Repairer<'_>, patient: &Patient<'_>) -> Diagnosis {
    let Suspect { input, frame, heading, tree, .. } = *patient.suspect;
    const REFUSAL: &str = "a response with UNSUPPORTED_VERSION must have the layout of v0 (KIP-511)";
    let is_refusal =
        tree.diagnostics.iter().any(|found| matches!(found.kind, DiagnosticKind::Downgraded { .. }));
    let message = heading.api_key.zip(heading.api_version);
    let message = message.map(|(key, version)| (heading.direction, key, version));
    let mut verdict = message.map(|message| repairer.frame(input, frame, message)).unwrap_or_default();
    if verdict.explanations.is_empty() {
        verdict = repairer.little_endian(frame).unwrap_or(verdict);
    }
    // Most senders do not know this rule, so it is a guess that they have tried to follow it.
    verdict.is_sure &=
        !is_refusal || verdict.explanations.iter().take(1).all(|best| best.mistakes.is_empty());
    // A well-formed response may be right after all, and answer a request that the input lacks.
    if let (Some(id), Some(asked)) = (patient.suspect.wrong_id(), patient.suspect.asked)
        && tree.is_sound()
        && is_near_id(id, asked.correlation_id)
    {
        verdict.is_sure = false;
    }
    let rival = weigh_rival(&mut verdict, patient.suspect);
    let version = heading.api_version.unwrap_or_default();
    let expected = match heading.direction {
        _ if is_refusal => format!("but {REFUSAL}"),
        Direction::Request => format!("but its header says v{version}"),
        Direction::Response if patient.suspect.is_guess => format!("not as v{version}"),
        Direction::Response => format!("but v{version} was requested"),
    };
    let rival_api = verdict.rival_api;
    let mut diagnosis = described(verdict, patient, &setting(tree, "message", &expected));
    match (rival, rival_api) {
        (None | Some(Rival::Api), Some(other)) => {
            diagnosis.add_remark(&wording::rival_api(patient.catalogue, other));
        }
        _ => diagnosis.add_rival(rival),
    }
    if diagnosis.hint.is_none() && !tree.hides_size() {
        diagnosis.hint = message.and_then(|message| wrong_size(patient, message));
    }
    match &mut diagnosis.hint {
        Some(hint) if is_refusal && !hint.contains(REFUSAL) => {
            hint.push(REFUSAL);
            diagnosis.remarks.push(REFUSAL.to_owned());
        }
        None if is_refusal => diagnosis.hint = Some(REFUSAL.into()),
        _ => {}
    }
    diagnosis
}

/// The hint for a size field that misses the end of the last field, if that ends with the input. A flaw within the fields,
/// such as a placeholder for a checksum, leaves no repair, but does not make the size right.
fn wrong_size(patient: &Patient<'_>, (direction, key, version): Message) -> Option<Clauses> {
    let whole = Frame { bytes: patient.suspect.input, ..patient.suspect.frame };
    let says = whole.size().filter(|_| !whole.is_whole())?;
    let (header, body) = patient.catalogue.message_layout(direction, key, version)?;
    let fit = fit(Frame::unsized_bytes(whole.content()), header, Some(body));
    let should = i32::try_from(whole.content().len()).ok()?;
    (fit.end == End::Exact && fit.is_significant()).then(|| size_hint(says, should))
}

/// Makes a correction a guess unless it also beats the other interpretations of its message. Returns the one to name.
fn weigh_rival(verdict: &mut Verdict<'_>, suspect: &Suspect<'_>) -> Option<Rival> {
    let best = verdict.explanations.first()?;
    let rival = if verdict.may_be_truncated { Rival::Truncation } else { suspect.heading.placement.rival? };
    let is_only_size = best.count() == 0;
    match (rival, Framing::of(Frame { bytes: suspect.input, ..suspect.frame })) {
        // The size is the same for any API.
        (Rival::Api | Rival::Direction, _) if is_only_size => return None,
        (Rival::Truncation, Framing::LittleEndian) => return None,
        // A size that includes itself is more common than a paste that lacks exactly four bytes.
        (Rival::Truncation, Framing::Off(4)) if is_only_size => {}
        _ => verdict.is_sure = false,
    }
    Some(rival)
}

/// The diagnosis of a flawed body or payload. Its hint is the mistake, or what else the bytes are.
fn in_part(repairer: &mut Repairer<'_>, patient: &Patient<'_>) -> Diagnosis {
    let Suspect { frame: Frame { bytes, .. }, tree, .. } = *patient.suspect;
    let other = match instead(patient.catalogue, bytes, tree, repairer.is_guess) {
        Some(other) if other.is_likelier => return Diagnosis::without_repair(Some(other.hint)),
        other => other.map(|other| other.hint),
    };
    let (mut verdict, version) = match &tree.read_as {
        ReadAs::Body(direction, key, version) => {
            (repairer.body(bytes, (*direction, *key, *version)), *version)
        }
        ReadAs::Payload(payload) => (repairer.payload(bytes, payload, tree), 0),
        _ => (Verdict::default(), 0),
    };
    let rival = weigh_rival(&mut verdict, patient.suspect);
    // The other reading would be the same one.
    let is_other_version = verdict.explanations.iter().any(|found| found.version.is_some());
    let mut diagnosis = described(verdict, patient, &setting(tree, "body", &format!("not as v{version}")));
    diagnosis.add_rival(rival);
    diagnosis.hint = match (diagnosis.hint, other) {
        (Some(text), Some(other)) if !is_other_version => {
            diagnosis.remarks.push(format!("or {other}"));
            Some(Clauses::linked([text, other], "or "))
        }
        (text, other) => text.or(other),
    };
    diagnosis
}

fn setting<'s>(tree: &Tree, whole: &'s str, expected: &'s str) -> Setting<'s> {
    Setting { whole, expected, may_quote_size: !tree.hides_size() }
}

fn described(verdict: Verdict<'_>, patient: &Patient<'_>, setting: &Setting<'_>) -> Diagnosis {
    let Verdict { mut explanations, is_sure, other_content, .. } = verdict;
    for found in &mut explanations {
        found.hide_values(patient.suspect);
        found.explain_checksums(patient.suspect.tree);
    }
    if let (Some(found), Some(own)) = (other_content, patient.suspect.tree.root_layout()) {
        let own = format!("{} v{}", escape::line(&own.name), own.version);
        let hint = wording::other_content(patient.catalogue, &found, &own);
        return Diagnosis { repair: Err(NoRepair::OtherContent), ..Diagnosis::without_repair(Some(hint)) };
    }
    let mut groups: Vec<Vec<&Explanation<'_>>> = Vec::new();
    for found in &explanations {
        match groups.iter_mut().find(|same| same[0].repaired.bytes == found.repaired.bytes) {
            Some(same) => same.push(found),
            None => groups.push(vec![found]),
        }
    }
    let Some((best, others)) = groups.split_first() else { return Diagnosis::without_repair(None) };
    let (repair, marks) = patient.repair(best, is_sure, setting);
    let is_cause_sure = repair.is_sure && best.len() == 1;
    Diagnosis {
        hint: Some(wording::explanations(&Vec::from_iter(&explanations), is_cause_sure, setting)),
        repair: Ok(repair),
        rivals: others.iter().take(MAX_RIVALS).map(|same| patient.repair(same, false, setting).0).collect(),
        remarks: Vec::new(),
        symptom: None,
        reference: None,
        marks,
    }
}

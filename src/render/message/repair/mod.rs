//! Hints for flawed messages: the mistake without which all bytes would be valid.

mod corrections;
mod wording;

pub(crate) use corrections::correction_text;
use thiserror::Error;

use crate::capture::file::is_capture;
use crate::inspect::matching::instead::instead;
use crate::inspect::matching::repair::{Repair, Repaired, Repairer, Suspect, is_flawed, size_hint};
use crate::protocol::decode::{Frame, Heading};
use crate::protocol::layout::{Catalogue, Node};
use crate::protocol::schema::Direction;
use crate::protocol::tree::{DiagnosticKind, ReadAs, Tree};

/// The maximum number of flawed messages for which a hint is searched. Each search takes thousands of attempts
/// to read the message. Later messages are still reported as malformed.
const MAX_SEARCHES: usize = 20;

/// What is known about the cause of a flaw.
#[derive(Clone, Debug)]
pub struct Diagnosis {
    /// The mistake, or another advice.
    pub hint: Option<String>,
    /// The message as its sender meant it.
    pub repair: Result<Repaired, NoRepair>,
}

/// The reason why it is not known what a sender meant.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Error)]
pub enum NoRepair {
    /// No edits make the message sound.
    #[error("no correction was found that makes the whole message sound")]
    NotFound,
    /// This many different messages are about equally likely.
    #[error("{0} corrections with different bytes fit about equally well")]
    Several(usize),
    /// Not all edits were tried.
    #[error("the search for a mistake stopped at its limit")]
    Limit,
    /// All single edits were tried, but not all pairs.
    #[error("no single correction fits, and the search for two stopped at its limit")]
    LimitOfPairs,
}

impl Diagnosis {
    fn without_repair(hint: String) -> Diagnosis {
        Diagnosis { hint: Some(hint), repair: Err(NoRepair::NotFound) }
    }

    /// Whether the hint accounts for all errors of the message.
    pub fn is_explanation(&self) -> bool {
        matches!(self.repair, Ok(_) | Err(NoRepair::Several(_)))
    }

    /// The hint, or the reason why there may be a mistake without one.
    pub fn words(self) -> Option<String> {
        match (self.hint, self.repair) {
            (None, Err(limit @ (NoRepair::Limit | NoRepair::LimitOfPairs))) => Some(limit.to_string()),
            (hint, _) => hint,
        }
    }

    /// The same for a user of the program, who can ask for the repair.
    pub fn advice(self) -> Option<String> {
        let flag = if self.repair.is_ok() { " (--repair applies this)" } else { "" };
        self.words().map(|words| words + flag)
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

    /// The [advice](Diagnosis::advice) for a message, if it is flawed.
    pub fn of(&mut self, catalogue: &Catalogue, suspect: &Suspect<'_>) -> Option<String> {
        self.diagnose(catalogue, suspect)?.advice()
    }

    /// Searches the mistake in a message. Returns `None` if it is not [flawed](is_flawed).
    pub fn diagnose(&mut self, catalogue: &Catalogue, suspect: &Suspect<'_>) -> Option<Diagnosis> {
        let Suspect { input, frame, heading, tree, .. } = *suspect;
        if !is_flawed(tree) {
            return None;
        }
        if is_capture(frame.bytes) {
            let hint = "this is a packet capture; pass it as a file or on standard input, without --input and --no-size";
            return Some(Diagnosis::without_repair(hint.to_owned()));
        }
        let is_part = tree.is_body() || tree.payload().is_some();
        if !is_part && let Some(missing) = missing_after_id(input, frame, heading) {
            return Some(Diagnosis::without_repair(format!(
                "the frame is cut off after its correlation id; {missing}"
            )));
        }
        self.searches += 1;
        if self.searches > MAX_SEARCHES && !self.wants_all {
            let is_first = self.searches == MAX_SEARCHES + 1;
            let hint = format!(
                "mistakes were searched for in {MAX_SEARCHES} messages, but not in this and later ones"
            );
            return Some(Diagnosis { hint: is_first.then_some(hint), repair: Err(NoRepair::NotFound) });
        }
        let mut repairer = Repairer::new(catalogue);
        repairer.topic = suspect.topic;
        repairer.is_guess = suspect.is_guess;
        repairer.is_inside = tree.is_sound();
        repairer.work = self.work;
        let (hint, repairs) = if is_part {
            in_part(&mut repairer, catalogue, frame.bytes, tree)
        } else {
            in_frame(&mut repairer, suspect)
        };
        self.work = repairer.work;
        Some(Diagnosis { hint, repair: only(repairs, &repairer) })
    }
}

/// The message that all repairs agree on.
fn only(repairs: Vec<Repair<'_>>, repairer: &Repairer<'_>) -> Result<Repaired, NoRepair> {
    if repairs.is_empty() && repairer.is_limited {
        return Err(NoRepair::Limit);
    }
    if repairs.is_empty() && repairer.has_untried_pairs {
        return Err(NoRepair::LimitOfPairs);
    }
    let mut all = Vec::from_iter(repairs.into_iter().flat_map(Repair::into_repaired));
    all.sort_by(|one, other| one.bytes.cmp(&other.bytes));
    all.dedup_by(|one, other| one.bytes == other.bytes);
    match all.len() {
        0 => Err(NoRepair::NotFound),
        1 => Ok(all.remove(0)),
        count => Err(NoRepair::Several(count)),
    }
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

/// The hint and the repairs for a flawed frame.
fn in_frame<'c>(repairer: &mut Repairer<'c>, suspect: &Suspect<'_>) -> (Option<String>, Vec<Repair<'c>>) {
    let Suspect { input, frame, heading, tree, .. } = *suspect;
    const REFUSAL: &str = "a response with UNSUPPORTED_VERSION must have the layout of v0 (KIP-511)";
    let is_refusal =
        tree.diagnostics.iter().any(|found| matches!(found.kind, DiagnosticKind::Downgraded { .. }));
    let message = heading.api_key.zip(heading.api_version);
    let message = message.map(|(key, version)| (heading.direction, key, version));
    let mut found = message.map(|message| repairer.frame(input, frame, message)).unwrap_or_default();
    if found.is_empty() {
        found.extend(repairer.little_endian(frame));
    }
    let version = heading.api_version.unwrap_or_default();
    let other_version = |names: &str| match heading.direction {
        _ if is_refusal => format!("the message is valid as {names}"),
        Direction::Request => format!("the message is valid as {names}, but its header says v{version}"),
        Direction::Response => format!("the message is valid as {names}, but v{version} was requested"),
    };
    let Some(mut text) = describe(&found, tree, &other_version) else {
        return (is_refusal.then(|| REFUSAL.to_owned()), found);
    };
    match (&found[..], frame.size()) {
        ([Repair::Version { .. }], _) if is_refusal => text += &format!(", but {REFUSAL}"),
        _ if is_refusal => text += &format!("; {REFUSAL}"),
        ([.., Repair::Edits(edits)], Some(size))
            if i64::from(size) + 4 != edits.repaired.replaces as i64 && !tree.hides_size() =>
        {
            text +=
                &format!("; the size field is {size}, but {} bytes follow it", edits.repaired.replaces - 4);
        }
        _ => {}
    }
    (Some(text), found)
}

/// The hint for a flawed body or payload, which is its mistake or what else it is, and its repairs.
fn in_part<'c>(
    repairer: &mut Repairer<'c>,
    catalogue: &Catalogue,
    bytes: &[u8],
    tree: &Tree,
) -> (Option<String>, Vec<Repair<'c>>) {
    let other = instead(catalogue, bytes, tree, repairer.is_guess);
    if other.as_ref().is_some_and(|other| other.is_whole_frame) {
        return (other.map(|other| other.hint), Vec::new());
    }
    let (found, version) = match &tree.read_as {
        ReadAs::Body(direction, key, version) => {
            (repairer.body(bytes, (*direction, *key, *version)), *version)
        }
        ReadAs::Payload(payload) => (repairer.payload(bytes, payload, tree), 0),
        _ => (Vec::new(), 0),
    };
    let text = describe(&found, tree, &|names| format!("the body is valid as {names}, not as v{version}"));
    let hint = match (text, other) {
        // The other reading would be the same one.
        (text, _) if matches!(found[..], [Repair::Version { .. }, ..]) => text,
        (Some(text), Some(other)) => Some(format!("{text}; or {}", other.hint)),
        (text, other) => text.or(other.map(|other| other.hint)),
    };
    (hint, found)
}

/// Describes repairs as alternatives. `other_version` has the sentence for the names of versions.
fn describe(found: &[Repair<'_>], tree: &Tree, other_version: &dyn Fn(&str) -> String) -> Option<String> {
    let mut texts = Vec::new();
    let mut explanations = Vec::new();
    for repair in found {
        match repair {
            Repair::Size { says, should, .. } => texts.push(size_hint(*says, *should)),
            Repair::Version { versions, .. } => {
                let names = Vec::from_iter(versions.iter().map(|version| format!("v{version}")));
                texts.push(other_version(&names.join(" or ")));
            }
            Repair::Edits(explanation) => explanations.push(explanation),
        }
    }
    if !explanations.is_empty() {
        // A repair reads bytes as other fields than the tree does, so any value may be one that it hides.
        let has_secrets = tree.nodes.iter().any(Node::is_secret);
        texts.push(wording::explanations(&explanations, !has_secrets));
    }
    if texts.is_empty() { None } else { Some(texts.join("; or ")) }
}

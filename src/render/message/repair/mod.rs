//! Hints for flawed messages: the mistake without which all bytes would be valid.

mod corrections;
mod wording;

pub(crate) use corrections::correction_text;
use thiserror::Error;

use crate::capture::file::is_capture;
use crate::inspect::matching::instead::instead;
use crate::inspect::matching::repair::{Repaired, Repairer, Suspect, Verdict, is_flawed};
use crate::protocol::decode::{Frame, Heading};
use crate::protocol::layout::{Catalogue, Node};
use crate::protocol::schema::Direction;
use crate::protocol::tree::{DiagnosticKind, ReadAs, Tree};
use wording::Setting;

/// The maximum number of flawed messages for which a hint is searched. Each search takes thousands of attempts
/// to read the message. Later messages are still reported as malformed.
const MAX_SEARCHES: usize = 20;

/// What is known about the cause of a flaw.
#[derive(Clone, Debug)]
pub struct Diagnosis {
    /// The mistake, or another advice.
    pub hint: Option<String>,
    /// The likeliest message that its sender meant.
    pub repair: Result<Repair, NoRepair>,
}

/// The likeliest correction of a message.
#[derive(Clone, Debug)]
pub struct Repair {
    /// The corrected message.
    pub repaired: Repaired,
    /// The mistakes that it corrects, without the rivals that a hint names too.
    pub description: String,
    /// Whether it is clearly what the sender meant. Otherwise it is a guess.
    pub is_sure: bool,
}

/// The reason why it is not known what a sender meant.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Error)]
pub enum NoRepair {
    /// No edits make the message sound.
    #[error("no correction was found that makes the whole message sound")]
    NotFound,
    /// The bytes are from a broker's file, and no edits restore its checksums.
    #[error("the file is damaged, and no correction restores its checksums and offsets")]
    Damaged,
    /// Not all edits were tried.
    #[error("the search for a mistake stopped at its limit")]
    Limit,
}

impl Diagnosis {
    fn without_repair(hint: String) -> Diagnosis {
        Diagnosis { hint: Some(hint), repair: Err(NoRepair::NotFound) }
    }

    /// Whether the hint accounts for all errors of the message.
    pub fn is_explanation(&self) -> bool {
        self.repair.is_ok()
    }

    /// The hint, or the reason why there may be a mistake without one.
    pub fn words(self) -> Option<String> {
        self.ending_with("", " (a guess)")
    }

    /// The same for a user of the program, who can ask for the repair.
    pub fn advice(self) -> Option<String> {
        let has_rivals =
            self.repair.as_ref().is_ok_and(|repair| self.hint.as_ref() != Some(&repair.description));
        let what = if has_rivals { "the first" } else { "this" };
        self.ending_with(" (--repair applies this)", &format!(" (a guess; --repair=guess applies {what})"))
    }

    fn ending_with(self, if_sure: &str, if_guess: &str) -> Option<String> {
        match (self.hint, self.repair) {
            (None, Err(NoRepair::Limit)) => Some(NoRepair::Limit.to_string()),
            (Some(hint), Ok(repair)) => Some(hint + if repair.is_sure { if_sure } else { if_guess }),
            (hint, _) => hint,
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
        repairer.asked = suspect.asked;
        repairer.is_guess = suspect.is_guess;
        repairer.is_inside = tree.is_sound();
        repairer.is_stored = suspect.is_stored;
        repairer.work = self.work;
        let mut diagnosis = if is_part {
            in_part(&mut repairer, catalogue, frame.bytes, tree)
        } else {
            in_frame(&mut repairer, suspect)
        };
        self.work = repairer.work;
        if let Err(reason) = &mut diagnosis.repair {
            if repairer.is_limited {
                *reason = NoRepair::Limit;
            } else if suspect.is_stored {
                *reason = NoRepair::Damaged;
            }
        }
        Some(diagnosis)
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

/// The diagnosis of a flawed frame.
fn in_frame(repairer: &mut Repairer<'_>, suspect: &Suspect<'_>) -> Diagnosis {
    let Suspect { input, frame, heading, tree, .. } = *suspect;
    const REFUSAL: &str = "a response with UNSUPPORTED_VERSION must have the layout of v0 (KIP-511)";
    let is_refusal =
        tree.diagnostics.iter().any(|found| matches!(found.kind, DiagnosticKind::Downgraded { .. }));
    let message = heading.api_key.zip(heading.api_version);
    let message = message.map(|(key, version)| (heading.direction, key, version));
    let mut verdict = message.map(|message| repairer.frame(input, frame, message)).unwrap_or_default();
    if verdict.explanations.is_empty() {
        verdict = repairer.little_endian(frame).unwrap_or_default();
    }
    // Most senders do not know this rule, so it is a guess that they have tried to follow it.
    verdict.is_sure &=
        !is_refusal || verdict.explanations.iter().take(1).all(|best| best.mistakes.is_empty());
    let version = heading.api_version.unwrap_or_default();
    let expected = match heading.direction {
        _ if is_refusal => format!("but {REFUSAL}"),
        Direction::Request => format!("but its header says v{version}"),
        Direction::Response => format!("but v{version} was requested"),
    };
    let mut diagnosis = described(verdict, &setting(tree, "message", &expected));
    match &mut diagnosis.hint {
        Some(hint) if is_refusal && !hint.contains(REFUSAL) => *hint += &format!("; {REFUSAL}"),
        None if is_refusal => diagnosis.hint = Some(REFUSAL.to_owned()),
        _ => {}
    }
    diagnosis
}

/// The diagnosis of a flawed body or payload. Its hint is the mistake, or what else the bytes are.
fn in_part(repairer: &mut Repairer<'_>, catalogue: &Catalogue, bytes: &[u8], tree: &Tree) -> Diagnosis {
    let other = match instead(catalogue, bytes, tree, repairer.is_guess) {
        Some(other) if other.is_whole_frame => return Diagnosis::without_repair(other.hint),
        other => other.map(|other| other.hint),
    };
    let (verdict, version) = match &tree.read_as {
        ReadAs::Body(direction, key, version) => {
            (repairer.body(bytes, (*direction, *key, *version)), *version)
        }
        ReadAs::Payload(payload) => (repairer.payload(bytes, payload, tree), 0),
        _ => (Verdict::default(), 0),
    };
    // The other reading would be the same one.
    let is_other_version = verdict.explanations.iter().any(|found| found.version.is_some());
    let mut diagnosis = described(verdict, &setting(tree, "body", &format!("not as v{version}")));
    diagnosis.hint = match (diagnosis.hint, other) {
        (Some(text), Some(other)) if !is_other_version => Some(format!("{text}; or {other}")),
        (text, other) => text.or(other),
    };
    diagnosis
}

fn setting<'s>(tree: &Tree, whole: &'s str, expected: &'s str) -> Setting<'s> {
    // A repair reads bytes as other fields than the tree does, so any value may be one that it hides.
    let may_quote = !tree.nodes.iter().any(Node::is_secret);
    Setting { whole, expected, may_quote, may_quote_size: !tree.hides_size() }
}

fn described(verdict: Verdict<'_>, setting: &Setting<'_>) -> Diagnosis {
    let Verdict { explanations, is_sure } = verdict;
    let Some(best) = explanations.first() else {
        return Diagnosis { hint: None, repair: Err(NoRepair::NotFound) };
    };
    let same =
        Vec::from_iter(explanations.iter().filter(|found| found.repaired.bytes == best.repaired.bytes));
    let description = wording::explanations(&same, setting);
    let hint = wording::explanations(&Vec::from_iter(&explanations), setting);
    Diagnosis {
        hint: Some(hint),
        repair: Ok(Repair { repaired: best.repaired.clone(), description, is_sure }),
    }
}

//! Explains the error messages in a text, such as a log or a stack trace.
//!
//! The text is split into entries, and each entry into words (`entry.rs`), without the names that users choose
//! (`names.rs`). `attribution.rs` decides once whether an entry is about Kafka. Four extractors then look for clues:
//!
//! | File | Clue |
//! |---|---|
//! | `size.rs` | a size that a parser has rejected |
//! | `failure.rs` | a classic failure, by its stage: name lookup, connect, TLS, first request, authentication or later |
//! | `code.rs` | an error code |
//! | `mention.rs` | an API, its version and a field, which `layout.rs` and `unsupported.rs` look up |
//!
//! The details of an entry can override the usual explanation of a failure or a code (`variant.rs`).
//!
//! An explanation has only numbers and names that kdissect knows, so a secret in the text cannot reach the output. The one
//! exception is the broker's address in the next step.

mod attribution;
mod code;
mod disconnects;
mod entry;
mod failure;
mod keywords;
mod layout;
mod librdkafka;
mod mention;
mod names;
mod next_step;
mod size;
mod unsupported;
mod variant;

use std::collections::BTreeSet;

use serde::Serialize;

use crate::protocol::schema::Definitions;
use attribution::Attribution;
use code::CodeEvidence;
use disconnects::NodeEntry;
use entry::LogEntry;
use failure::{FoundFailure, Stage};
use mention::{Mention, Vocabulary};
use next_step::FirstFailure;
pub use next_step::NextStep;
pub(crate) use next_step::{DEFAULT_PORT, tcpdump};
use size::RejectedSize;
use unsupported::Unsupported;

/// The maximum number of different clues that are explained.
pub const MAX_CLUES: usize = 200;

/// The maximum number of sizes with the same meaning that are explained. A repeated error can have another size each
/// time, which must not crowd out the other clues.
const MAX_SIMILAR_SIZES: usize = 3;

/// What follows from the error messages in a text.
#[derive(Serialize, Debug)]
#[serde(rename_all = "camelCase")]
pub struct ErrorText {
    /// In the order of their first lines.
    pub explanations: Vec<ClueExplanation>,
    /// The number of clues that are left out because of [`MAX_CLUES`].
    pub omitted: usize,
    /// How to get the bytes.
    pub next_step: NextStep,
    /// Whether the text seems to report an error, known or not.
    #[serde(skip)]
    pub has_complaint: bool,
}

/// The explanation of one clue.
#[derive(Serialize, Default, Debug)]
#[serde(rename_all = "camelCase")]
pub struct ClueExplanation {
    /// What was found.
    pub title: String,
    /// The first line that has it, from 1.
    pub line: usize,
    /// The number of log entries that have it.
    pub count: usize,
    /// Kafka's error code, if the clue is one.
    pub code: Option<i16>,
    /// What it means, in sentences.
    pub about: Vec<String>,
    /// Lines of the object tree, without values.
    pub tree: Vec<String>,
    /// The usual reason, which the text does not prove.
    pub likely_cause: Option<String>,
    /// What to do.
    pub action: Option<String>,
    /// The command that shows the whole message.
    pub page: Option<String>,
}

#[derive(PartialEq)]
enum Clue {
    Size(RejectedSize),
    /// The sizes beyond [`MAX_SIMILAR_SIZES`].
    MoreSizes,
    Failure(FoundFailure),
    Unsupported(Unsupported),
    Code(code::FoundCode),
    Mention(Mention),
}

struct CountedClue {
    clue: Clue,
    line: usize,
    count: usize,
    /// Whether only its wording suggests Kafka. One clue of an entry is enough to say so.
    assumes_kafka: bool,
    /// Whether its entry only names a message, whose history could be taken for the cause.
    lacks_error: bool,
}

impl CountedClue {
    fn explain(&self, definitions: &Definitions) -> ClueExplanation {
        let mut explanation = self.clue.explain(definitions);
        if self.lacks_error {
            let note =
                "kdissect does not recognize the error in this line, only the API or field that it names.";
            explanation.about.insert(0, note.to_owned());
        }
        if self.assumes_kafka {
            explanation
                .about
                .push("This assumes that the message comes from a Kafka client or broker.".to_owned());
        }
        ClueExplanation { line: self.line, count: self.count, ..explanation }
    }
}

/// The different clues of a text.
#[derive(Default)]
struct ClueList {
    found: Vec<CountedClue>,
    omitted: usize,
}

impl ClueList {
    fn add(&mut self, mut new: CountedClue) {
        if new.clue.is_excess_size(&self.found) {
            new.clue = Clue::MoreSizes;
        }
        if let Some(known) = self.found.iter_mut().find(|known| known.clue == new.clue) {
            known.count += 1;
            known.line = known.line.min(new.line);
            if let (Clue::Code(known), Clue::Code(new)) = (&mut known.clue, new.clue) {
                known.evidence = known.evidence.max(new.evidence);
            }
        } else if self.found.len() < MAX_CLUES {
            self.found.push(new);
        } else {
            self.omitted += 1;
        }
    }
}

impl ErrorText {
    /// Reads a text, in linear time. Never panics.
    pub fn read(definitions: &Definitions, text: &str) -> ErrorText {
        let vocabulary = Vocabulary::new(definitions);
        let mut list = ClueList::default();
        let mut first_failure = FirstFailure::default();
        let mut has_complaint = false;
        let mut failed_connects = BTreeSet::new();
        let mut bare_disconnects = Vec::new();
        let entries = entry::split(text).filter(|(_, text)| !entry::is_python_frame(text));
        for (number, (line, text)) in entries.enumerate() {
            let entry = LogEntry::new(text);
            has_complaint |= entry.complains;
            let clues = clues(&entry, &vocabulary);
            let stage = clues.iter().filter_map(Clue::stage).min();
            first_failure.add(&entry, stage);
            if stage.is_some_and(|stage| disconnects::is_failed_connect(&entry, stage)) {
                failed_connects.extend(NodeEntry::of(&entry, text, number));
            }
            for (position, clue) in clues.into_iter().enumerate() {
                let is_wording = matches!(clue, Clue::Failure(_) | Clue::Unsupported(_) | Clue::Mention(_));
                let assumes_kafka = position == 0 && is_wording && entry.attribution() != Attribution::Kafka;
                let lacks_error = position == 0 && matches!(clue, Clue::Mention(_));
                let counted = CountedClue { clue, line, count: 1, assumes_kafka, lacks_error };
                if counted.clue.stage() == Some(Stage::Connection)
                    && disconnects::is_bare(&entry)
                    && let Some(place) = NodeEntry::of(&entry, text, number)
                {
                    bare_disconnects.push((place, counted));
                } else {
                    list.add(counted);
                }
            }
        }
        for (place, counted) in bare_disconnects {
            if !place.is_beside(&failed_connects) {
                list.add(counted);
            }
        }
        let ClueList { mut found, omitted } = list;
        found.sort_by_key(|each| each.line);
        let next_step = first_failure.next_step(!found.is_empty());
        let explain = |each: &CountedClue| each.explain(definitions);
        ErrorText {
            explanations: found.iter().filter(|each| !each.clue.is_implied(&found)).map(explain).collect(),
            omitted,
            next_step,
            has_complaint,
        }
    }
}

fn clues(entry: &LogEntry, vocabulary: &Vocabulary<'_>) -> Vec<Clue> {
    let size = RejectedSize::find(entry);
    if let Some(size) = size.filter(RejectedSize::is_absurd_frame) {
        // Whatever else the message says is the client's attempt to make sense of that size.
        return vec![Clue::Size(size)];
    }
    let mut codes = code::find(entry);
    let failure = FoundFailure::find(entry, &codes, size.is_some());
    if let Some(failure) = failure {
        codes.retain(|code| !failure.replaces(code));
    }
    let mut clues = Vec::from_iter(failure.map(Clue::Failure));
    if codes.is_empty() {
        clues.extend(size.map(Clue::Size));
    }
    clues.extend(codes.into_iter().map(Clue::Code));

    // Debug logs name an API in every line. Beside a timeout or an error code, its layout explains nothing.
    let stage = failure.map(FoundFailure::stage);
    let is_parser = stage == Some(Stage::Parser);
    let is_about_format =
        is_parser || stage == Some(Stage::Version) || clues.iter().any(Clue::is_about_format);
    let is_unexplained = clues.is_empty() && entry.complains;
    if !is_about_format && !is_unexplained {
        return clues;
    }
    let Some(mention) = Mention::find(entry, vocabulary, is_parser) else { return clues };
    if entry.attribution() == Attribution::Other {
        return clues;
    }
    if stage == Some(Stage::Version)
        && let Some(unsupported) = Unsupported::find(entry, &mention, vocabulary.definitions)
    {
        let is_wrong_listener = unsupported.is_wrong_listener();
        // The reason takes the place of the failure, which is the first clue.
        clues[0] = Clue::Unsupported(unsupported);
        if is_wrong_listener {
            return clues;
        }
    }
    clues.push(Clue::Mention(mention));
    clues
}

impl Clue {
    fn is_excess_size(&self, found: &[CountedClue]) -> bool {
        let Clue::Size(size) = self else { return false };
        let is_similar = |known: &&CountedClue| matches!(&known.clue, Clue::Size(other) if other != size && other.is_like(size));
        found.iter().filter(is_similar).count() >= MAX_SIMILAR_SIZES
    }

    fn is_implied(&self, found: &[CountedClue]) -> bool {
        let Clue::Mention(mention) = self else { return false };
        found.iter().any(|known| matches!(&known.clue, Clue::Mention(other) if mention.is_implied_by(other)))
    }

    /// `None` if nothing shows that a connection of Kafka has failed.
    fn stage(&self) -> Option<Stage> {
        match self {
            Clue::Size(size) if size.attribution == Attribution::Kafka => Some(Stage::Connection),
            Clue::Size(_) | Clue::MoreSizes => None,
            Clue::Code(code) if code.evidence == CodeEvidence::BareNumber => None,
            Clue::Failure(failure) => Some(failure.stage()),
            Clue::Unsupported(_) => Some(Stage::Version),
            Clue::Code(code) => Some(code.stage()),
            Clue::Mention(_) => Some(Stage::Later),
        }
    }

    fn is_about_format(&self) -> bool {
        match self {
            Clue::Code(code) => matches!(code.error.name, "UNSUPPORTED_VERSION" | "INVALID_REQUEST"),
            Clue::Size(size) => size.attribution == Attribution::Kafka,
            Clue::Failure(_) | Clue::Unsupported(_) | Clue::Mention(_) | Clue::MoreSizes => false,
        }
    }

    fn explain(&self, definitions: &Definitions) -> ClueExplanation {
        match self {
            Clue::Size(size) => size.explain(),
            Clue::MoreSizes => ClueExplanation {
                title: "Other sizes were rejected too".to_owned(),
                about: vec![format!("Only the first {MAX_SIMILAR_SIZES} sizes of each kind are shown.")],
                ..ClueExplanation::default()
            },
            Clue::Failure(failure) => failure.explain(),
            Clue::Unsupported(unsupported) => unsupported.explain(),
            Clue::Code(code) => code.explain(),
            Clue::Mention(mention) => layout::explain(definitions, mention),
        }
    }
}

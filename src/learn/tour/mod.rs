//! Tours: recorded conversations, told step by step.
//!
//! A tour consists of a capture (`captures/`) and a script (`scripts/`). The prose of a script refers to
//! fields, as in `{Topics[0].Name}`. The values come from the decoded messages, so a tour cannot say anything
//! else than its bytes. What a script claims beyond that, it states as a check, and a check that fails is an
//! error.

mod path;
mod recording;
mod reference;
mod script;

use thiserror::Error;

pub use path::find;
pub use recording::TourMessage;

use crate::protocol::layout::Catalogue;
use recording::Recording;
use reference::Resolver;
use script::Script;

/// A tour that the program has.
#[derive(Clone, Copy, Debug)]
pub struct BuiltinTour {
    /// Its name on the command line.
    pub name: &'static str,
    script: &'static str,
    /// The packets of the conversation, as a capture file.
    pub capture: &'static [u8],
}

macro_rules! tours {
    ($($name:literal, $script:literal, $capture:literal;)*) => {
        /// All tours, in the order in which to read them.
        pub const TOURS: &[BuiltinTour] = &[$(BuiltinTour {
            name: $name,
            script: include_str!(concat!("scripts/", $script, ".txt")),
            capture: include_bytes!(concat!("captures/", $capture, ".pcap")),
        }),*];
    };
}

tours! {
    "encoding", "encoding", "kafka_python_codecs";
    "first-messages", "first_messages", "kafka_python_codecs";
    "classic-group", "classic_group", "java_classic_group";
    "rebalance", "rebalance", "java_classic_group";
    "consumer-group", "consumer_group", "java_consumer_group";
    "transaction", "transaction", "java_transactions";
    "sasl-scram", "sasl_scram", "java_sasl_scram";
    "share-group", "share_group", "java_share_group";
    "broker", "broker", "librdkafka_one_record";
}

/// An error in a script.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[error("line {line} of the script: {reason}")]
pub struct ScriptError {
    /// The line, from 1.
    pub line: usize,
    /// The reason.
    pub reason: String,
}

/// A tour with all references filled in.
pub struct Tour {
    /// Its name on the command line.
    pub name: String,
    /// Its title.
    pub title: String,
    /// One sentence about it.
    pub about: String,
    /// Whether its excerpts name the fields that it leaves out.
    pub marks_skips: bool,
    /// The steps.
    pub steps: Vec<Step>,
    /// The messages of the conversation.
    pub messages: Vec<TourMessage>,
}

/// A step of a tour.
#[derive(Debug)]
pub struct Step {
    /// Its title.
    pub title: String,
    /// Its content, in order.
    pub parts: Vec<Part>,
}

/// A part of a step.
#[derive(Debug)]
pub enum Part {
    /// A paragraph.
    Paragraph(Vec<Span>),
    /// Some fields of a message.
    Excerpt(Excerpt),
}

/// A part of a paragraph.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Span {
    /// Plain text.
    Text(String),
    /// A term, where it is introduced.
    Term(String),
    /// Something to type, or the name of a field.
    Code(String),
    /// Something that was read from a message.
    Value {
        /// The value as text.
        text: String,
        /// The message and the node that it was read from, unless it belongs to the message as a whole.
        source: Option<(usize, usize)>,
    },
}

/// Some fields of a message.
#[derive(Debug)]
pub struct Excerpt {
    /// The index of the message.
    pub message: usize,
    /// The fields, in the order of their bytes.
    pub fields: Vec<Field>,
}

/// A field of an excerpt.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Field {
    /// The index of its node.
    pub node: usize,
    /// The path of the structure that it is in, such as `Topics[0]`; empty for the message.
    pub parent: String,
    /// Its name, with the index if it is an element: `Partitions[0]`.
    pub name: String,
}

impl BuiltinTour {
    /// Finds a tour by name.
    pub fn find(name: &str) -> Option<&'static BuiltinTour> {
        TOURS.iter().find(|tour| tour.name == name)
    }

    /// The title, and one sentence about it.
    ///
    /// # Errors
    /// If the script is wrong. The tests read all scripts.
    pub fn heading(&self) -> Result<(String, String), ScriptError> {
        Script::read(self.script).map(|script| (script.title, script.about))
    }

    /// Reads the script and the capture.
    ///
    /// # Errors
    /// If the script is wrong. The tests read all scripts.
    pub fn tour(&self, catalogue: &Catalogue) -> Result<Tour, ScriptError> {
        Tour::new(self.name, self.script, self.capture, catalogue)
    }
}

impl Tour {
    /// Fills a script in with the messages of a capture.
    ///
    /// # Errors
    /// If a line of the script cannot be read, refers to a message or field that does not exist, or has a
    /// check that fails.
    pub fn new(name: &str, script: &str, capture: &[u8], catalogue: &Catalogue) -> Result<Tour, ScriptError> {
        let script = Script::read(script)?;
        let recording = Recording::read(capture, catalogue);
        let resolver = Resolver::new(&script, &recording, catalogue)?;
        let steps = script.steps.iter().map(|step| resolver.step(step)).collect::<Result<_, _>>()?;
        let Script { title, about, marks_skips, .. } = script;
        Ok(Tour { name: name.to_owned(), title, about, marks_skips, steps, messages: recording.messages })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The error of a script for the first capture, whose first step begins in line 4.
    fn error(step: &str) -> String {
        let script = format!("title: A\nabout: B\n\n## Step\n> hello = ApiVersions request\n{step}");
        let tour = Tour::new("test", &script, TOURS[0].capture, &Catalogue::embedded());
        tour.err().map_or_else(String::new, |error| error.to_string())
    }

    #[test]
    fn references_without_a_value_are_errors() {
        assert_eq!(error("size\n\n{size} {hello:size} {size|hex} {@client}\n\n? size = \"50\""), "");
        for (step, expected) in [
            ("sizes", "line 5 of the script: ApiVersions request v4 has no field sizes"),
            ("size#2", "line 5 of the script: ApiVersions request v4 has no field size#2"),
            ("tagged_fields#0", "line 5 of the script: ApiVersions request v4 has no field tagged_fields#0"),
            ("correlation_id\nsize", "line 5 of the script: the fields are not in the order of their bytes"),
            ("\n{sizes}", "line 7 of the script: ApiVersions request v4 has no field sizes"),
            ("\n{other:size}", "line 7 of the script: no message has the name other"),
            ("\n{size|name}", "line 7 of the script: size|name has no text"),
            ("\n{@latency}", "line 7 of the script: ApiVersions request v4 has no latency"),
            ("\n{size", "line 7 of the script: } is missing after {size"),
            ("\n? size = correlation_id", "line 7 of the script: size is 50, and correlation_id is 1"),
        ] {
            assert_eq!(error(step), expected);
        }
        assert!(error("\n> more = Fetch request 9").contains("the capture has no such message"));
    }

    #[test]
    fn secrets_are_not_for_prose() {
        let scram = BuiltinTour::find("sasl-scram").unwrap();
        let script =
            "title: A\nabout: B\n\n## Step\n> second = SaslAuthenticate request 2\n\n{AuthBytes.token.proof}";
        let tour = Tour::new("test", script, scram.capture, &Catalogue::embedded());
        assert_eq!(tour.err().unwrap().reason, "AuthBytes.token.proof has no text");
    }
}

//! Error codes in a message: by name or exception class, by number, or by the keywords of their descriptions.

use std::ops::Range;
use std::sync::LazyLock;

use serde::Deserialize;

use super::ClueExplanation;
use super::attribution::Attribution;
use super::entry::LogEntry;
use super::failure::Stage;
use super::keywords::{KeywordMatch, Keywords};
use super::librdkafka;
use super::variant::Variant;
use crate::protocol::schema::ErrorCode;
use crate::protocol::schema::error_codes::described;

/// The titles of librdkafka and kafka-go that differ from Kafka's names. Other software uses such words too.
const TITLES: [(&str, &str); 7] = [
    ("invalidmessage", "CORRUPT_MESSAGE"),
    ("invalidmessagesize", "INVALID_FETCH_SIZE"),
    ("invalidpartitionnumber", "INVALID_PARTITIONS"),
    ("configurationisinvalid", "INVALID_CONFIG"),
    ("invalidtransactionstate", "INVALID_TXN_STATE"),
    ("brokerauthorizationfailed", "OPERATION_NOT_ATTEMPTED"),
    ("eligibleleadernotavailable", "ELIGIBLE_LEADERS_NOT_AVAILABLE"),
];

static DETAILS: LazyLock<Vec<CodeDetails>> = LazyLock::new(|| {
    serde_json::from_str(include_str!("details.json")).expect("details.json is valid; a test reads it")
});

/// An entry of `details.json`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct CodeDetails {
    codes: Vec<String>,
    variants: Vec<Variant>,
}

#[derive(Clone, Copy)]
pub(super) struct FoundCode {
    pub error: &'static ErrorCode,
    pub evidence: CodeEvidence,
    variant: Option<&'static Variant>,
}

/// What points to a code, from the weakest to the strongest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum CodeEvidence {
    /// A number in an entry that may not be about Kafka.
    BareNumber,
    Wording,
    /// A local error of librdkafka with the same meaning.
    Local,
    Number,
    Name,
}

impl PartialEq for FoundCode {
    fn eq(&self, other: &FoundCode) -> bool {
        self.error.code == other.error.code && self.variant == other.variant
    }
}

pub(super) fn find(entry: &LogEntry) -> Vec<FoundCode> {
    let mut codes: Vec<FoundCode> = Vec::new();
    let mut add = |error: &'static ErrorCode, evidence| {
        if codes.iter().all(|known| known.error.code != error.code) {
            codes.push(FoundCode { error, evidence, variant: None });
        }
    };
    let described = by_wording(entry);
    // Other software has errors of some of these names. franz-go adds the description, which settles it.
    let is_meant = |error: &&ErrorCode| {
        !error.has_common_name
            || entry.attribution() == Attribution::Kafka
            || described.as_ref().is_some_and(|found| found.value.code == error.code && found.length >= 3)
    };
    let mut numbered = Vec::new();
    let mut has_name = false;
    for at in entry.prose().filter(|at| entry.words[*at].starts_name) {
        if let Some(error) =
            by_name(entry, entry.name_at(at)).filter(is_meant).or_else(|| by_clause(entry, at))
        {
            add(error, CodeEvidence::Name);
            has_name = true;
        }
        numbered.extend(by_number(entry, at));
    }
    for error in numbered {
        match entry.attribution() {
            Attribution::Kafka => add(error, CodeEvidence::Number),
            Attribution::Unknown if !has_name => add(error, CodeEvidence::BareNumber),
            Attribution::Unknown | Attribution::Other => {}
        }
    }
    if !has_name && let Some(error) = librdkafka::counterpart(entry) {
        add(error, CodeEvidence::Local);
    }
    // The description next to a name may well have the keywords of another code.
    if codes.iter().all(|code| code.evidence == CodeEvidence::BareNumber)
        && let Some(found) = described.filter(|found| is_distinctive(entry, found))
    {
        codes = vec![FoundCode { error: found.value, evidence: CodeEvidence::Wording, variant: None }];
    }
    for code in &mut codes {
        let mut rows = DETAILS.iter().filter(|row| row.codes.iter().any(|name| name == code.error.name));
        code.variant = rows.find_map(|row| Variant::choose(&row.variants, entry));
    }
    codes
}

fn by_name(entry: &LogEntry, mut name: Range<usize>) -> Option<&'static ErrorCode> {
    let first = name.start;
    // librdkafka's local errors begin with an underscore.
    if name.len() < 2 || entry.gap(first).ends_with('_') {
        return None;
    }
    while name.len() >= 2 {
        if let Some(error) = ErrorCode::by_bare_name(&entry.joined(name.clone())) {
            // Web services answer with strings such as "invalid_request", which Kafka's clients quote.
            let is_of_web_service = error.has_common_name
                && !entry.is_capitalized(first)
                && entry.gap(first).ends_with(['"', '\'']);
            return (!is_of_web_service && !is_of_other_package(entry, first)).then_some(error);
        }
        if !matches!(entry.word(name.start), "rd" | "kafka" | "resp" | "err" | "js") {
            break;
        }
        name.start += 1;
    }
    None
}

/// Whether a class is in a package such as `java.util.concurrent`.
fn is_of_other_package(entry: &LogEntry, class: usize) -> bool {
    const DEEPEST: usize = 12;
    let is_joined = |at: &usize| matches!(entry.gap(at + 1), "." | "$" | "");
    let package =
        Vec::from_iter((0..class).rev().take(DEEPEST).take_while(is_joined).map(|at| entry.word(at)));
    !matches!(package[..], [] | ["errors" | "kerr" | "sarama"] | ["code", "error"])
        && !package.iter().any(|word| word.contains("kafka"))
}

/// A clause that is nothing but the words of a name, as in "Broker: Offset out of range".
fn by_clause(entry: &LogEntry, at: usize) -> Option<&'static ErrorCode> {
    let clause = entry.words[at].clause;
    if (at > 0 && entry.words[at - 1].clause == clause)
        || entry.gap(at + 1) != " "
        || entry.before(at, 1) == "local"
    {
        return None;
    }
    let length = entry.words[at..].iter().take_while(|word| word.clause == clause).count();
    let words = entry.joined(at..at + length);
    let title = TITLES.iter().find(|(title, _)| *title == words).and_then(|(_, name)| ErrorCode::find(name));
    let error = title.or_else(|| ErrorCode::by_bare_name(&words))?;
    // Any program may say "invalid configuration", so such words need their number or their source before them.
    let has_number = at > 0 && entry.number(at - 1) == Some(error.code.into());
    let is_ambiguous = title.is_some() || error.has_common_name || error.caveat().is_some();
    let is_meant =
        if is_ambiguous { follows_source(entry, at) } else { entry.attribution() != Attribution::Other };
    (has_number || is_meant).then_some(error)
}

/// Whether the description of a code begins here, after the prefix of librdkafka, Sarama or KafkaJS.
fn follows_source(entry: &LogEntry, at: usize) -> bool {
    let has_prefix = matches!(
        (entry.before(at, 2), entry.before(at, 1)),
        (_, "broker") | ("kafka", "server") | ("protocol", "error")
    );
    has_prefix && entry.gap(at) == ": " && entry.attribution() == Attribution::Kafka
}

fn by_number(entry: &LogEntry, at: usize) -> Option<&'static ErrorCode> {
    let number = match [0, 1, 2].map(|next| entry.word(at + next)) {
        ["error", "code", _] => entry.number(at + 2),
        ["error", "with", "code"] => entry.number(at + 3),
        _ => None,
    };
    described(number?.try_into().ok()?)
}

/// The code with the most words in common with the entry.
fn by_wording(entry: &LogEntry) -> Option<KeywordMatch<&'static ErrorCode>> {
    static KEYWORDS: LazyLock<Keywords<&ErrorCode>> = LazyLock::new(|| {
        let of_code =
            |error: &'static ErrorCode| error.keywords.iter().map(move |pattern| (&**pattern, error));
        Keywords::new(ErrorCode::all().iter().flat_map(of_code))
    });
    let mut found = KEYWORDS.find(entry);
    // Most descriptions have all words of the name in some order: "the member epoch is stale".
    if let Some(start) = entry.prose().find(|at| follows_source(entry, *at)) {
        let length =
            entry.words[start..].iter().take_while(|word| word.clause == entry.words[start].clause).count();
        let has_word =
            |word: &str| (start..start + length).any(|at| entry.word(at).eq_ignore_ascii_case(word));
        // "Invalid request size" need not be INVALID_REQUEST.
        for error in ErrorCode::all().iter().filter(|error| !error.has_common_name) {
            let length = error.name.split('_').count();
            if length >= 3 && error.name.split('_').all(has_word) {
                found.push(KeywordMatch { value: error, length });
            }
        }
    }
    found.into_iter().rev().max_by_key(|found| found.length)
}

/// Whether the keywords are enough for a guess.
fn is_distinctive(entry: &LogEntry, found: &KeywordMatch<&'static ErrorCode>) -> bool {
    let error = found.value;
    // The errors that clients raise themselves, such as a record that is too large, have the most ordinary wording.
    let needed = if error.caveat().is_some() { 5 } else { 4 };
    match entry.attribution() {
        Attribution::Kafka => true,
        Attribution::Unknown => !error.has_common_name && found.length >= needed,
        Attribution::Other => false,
    }
}

impl FoundCode {
    pub fn is_guess(self) -> bool {
        self.evidence <= CodeEvidence::Wording
    }

    pub fn is_number(self) -> bool {
        self.evidence == CodeEvidence::Number
    }

    pub fn stage(self) -> Stage {
        match self.variant {
            Some(variant) => variant.stage.unwrap_or(Stage::Later),
            None if self.error.caveat().is_some() => Stage::PerhapsLocal,
            None => Stage::Later,
        }
    }

    pub fn explain(self) -> ClueExplanation {
        let error = self.error;
        let mut explanation = ClueExplanation {
            title: format!("{}, error code {}", error.name, error.code),
            code: Some(error.code),
            about: vec![error.about.to_owned()],
            action: Some(error.action.to_owned()),
            ..ClueExplanation::default()
        };
        if let Some(variant) = self.variant {
            explanation = variant.apply(explanation);
        }
        match self.evidence {
            CodeEvidence::BareNumber => {
                explanation.title = format!("Error code {} may be {}", error.code, error.name);
                let note = "This is a guess: the text does not show that the number comes from Kafka.";
                explanation.about.insert(0, note.to_owned());
            }
            CodeEvidence::Wording => {
                let note = "The text does not name the code, so this is a guess from its wording.";
                explanation.about.push(note.to_owned());
            }
            CodeEvidence::Local => {
                let note = "librdkafka raised a local error with this meaning, so a response need not have the code.";
                explanation.about.push(note.to_owned());
            }
            CodeEvidence::Number | CodeEvidence::Name => {}
        }
        if self.variant.is_none() {
            explanation.about.extend(error.caveat().map(str::to_owned));
        }
        explanation
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_code_in_the_tables_exists() {
        let of_details = DETAILS.iter().flat_map(|row| &row.codes).map(String::as_str);
        for name in of_details.chain(TITLES.map(|(_, name)| name)) {
            assert_eq!(ErrorCode::find(name).unwrap().name, name);
        }
    }
}

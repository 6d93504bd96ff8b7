//! Error codes in a message: by name or exception class, by number, or by the keywords of their descriptions.

use std::ops::Range;
use std::sync::LazyLock;

use super::ClueExplanation;
use super::entry::LogEntry;
use super::keywords::Keywords;
use crate::protocol::schema::ErrorCode;
use crate::protocol::schema::error_codes::described;

/// Fewer keywords count only in an entry about Kafka.
const DISTINCTIVE_KEYWORDS: usize = 5;

#[derive(Clone, Copy)]
pub(super) struct FoundCode {
    pub error: &'static ErrorCode,
    /// Whether only keywords point to it.
    pub is_guess: bool,
}

impl PartialEq for FoundCode {
    fn eq(&self, other: &FoundCode) -> bool {
        self.error.code == other.error.code
    }
}

pub(super) fn find(entry: &LogEntry<'_>) -> Vec<FoundCode> {
    let mut codes = Vec::new();
    let mut add = |error| {
        let code = FoundCode { error, is_guess: false };
        if !codes.contains(&code) {
            codes.push(code);
        }
    };
    let mut numbered = Vec::new();
    for at in entry.prose().filter(|at| entry.words[*at].starts_name) {
        if let Some(error) = by_name(entry, entry.name_at(at)).or_else(|| by_clause(entry, at)) {
            add(error);
        }
        numbered.extend(by_number(entry, at));
    }
    // The operating system and TLS libraries number their errors too.
    const OTHER_NUMBERS: [&str; 9] =
        ["errno", "socket", "os", "system", "ssl", "exit", "exited", "file", "connect"];
    if !numbered.is_empty() && entry.is_about_kafka() && !entry.has_any(&OTHER_NUMBERS) {
        numbered.into_iter().for_each(add);
    }
    // The description next to a name may well have the keywords of another code.
    if codes.is_empty() {
        codes.extend(by_keywords(entry));
    }
    codes.retain(|code| !code.error.has_common_name || entry.is_about_kafka());
    codes
}

fn by_name(entry: &LogEntry<'_>, mut name: Range<usize>) -> Option<&'static ErrorCode> {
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
fn is_of_other_package(entry: &LogEntry<'_>, class: usize) -> bool {
    const DEEPEST: usize = 12;
    let is_joined = |at: &usize| matches!(entry.gap(at + 1), "." | "");
    let package =
        Vec::from_iter((0..class).rev().take(DEEPEST).take_while(is_joined).map(|at| entry.word(at)));
    !matches!(package[..], [] | ["errors" | "kerr" | "sarama"] | ["code", "error"])
        && !package.iter().any(|word| word.contains("kafka"))
}

/// A clause that is nothing but the words of a name, as in "Broker: Offset out of range".
fn by_clause(entry: &LogEntry<'_>, at: usize) -> Option<&'static ErrorCode> {
    let clause = entry.words[at].clause;
    if (at > 0 && entry.words[at - 1].clause == clause)
        || entry.gap(at + 1) != " "
        || entry.before(at, 1) == "local"
    {
        return None;
    }
    let length = entry.words[at..].iter().take_while(|word| word.clause == clause).count();
    let error = ErrorCode::by_bare_name(&entry.joined(at..at + length))?;
    // Any program may say "invalid configuration", so such words need their source or their number before them.
    let is_attributed =
        matches!(entry.before(at, 1), "broker" | "server") || entry.before(at, 1).parse() == Ok(error.code);
    let is_ambiguous = error.has_common_name || error.caveat().is_some();
    (is_attributed || !is_ambiguous).then_some(error)
}

fn by_number(entry: &LogEntry<'_>, at: usize) -> Option<&'static ErrorCode> {
    let number = match [0, 1, 2].map(|next| entry.word(at + next)) {
        ["error", "code", _] => entry.number(at + 2),
        ["error", "with", "code"] => entry.number(at + 3),
        _ => None,
    };
    described(number?.try_into().ok()?)
}

fn by_keywords(entry: &LogEntry<'_>) -> Option<FoundCode> {
    static KEYWORDS: LazyLock<Keywords<&ErrorCode>> = LazyLock::new(|| {
        let of_code =
            |error: &'static ErrorCode| error.keywords.iter().map(move |pattern| (&**pattern, error));
        Keywords::new(ErrorCode::all().iter().flat_map(of_code))
    });
    let best = KEYWORDS.find(entry).into_iter().rev().max_by_key(|found| found.length)?;
    let is_distinctive = best.length >= DISTINCTIVE_KEYWORDS || entry.is_about_kafka();
    is_distinctive.then_some(FoundCode { error: best.value, is_guess: true })
}

impl FoundCode {
    pub fn explain(self) -> ClueExplanation {
        let error = self.error;
        let mut about = vec![error.about.to_owned()];
        if self.is_guess {
            about.push("The text does not name the code, so this is a guess from its wording.".to_owned());
        }
        about.extend(error.caveat().map(str::to_owned));
        ClueExplanation {
            title: format!("{}, error code {}", error.name, error.code),
            code: Some(error.code),
            about,
            action: Some(error.action.to_owned()),
            ..ClueExplanation::default()
        }
    }
}

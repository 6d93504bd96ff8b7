//! Detects secrets in bytes by pattern: tokens, passwords and keys for which no layout is available.
//!
//! The patterns are case-insensitive regular expressions over bytes in `bindings.json`. The search takes
//! linear time. It is limited to bytes that could not be decoded and to the values of configs.

use std::sync::OnceLock;

use regex::bytes::{Regex, RegexBuilder};
use serde::Deserialize;

/// The minimum number of characters of a word that ends an explanation, since it may be a token.
const MIN_TOKEN: usize = 8;

/// The patterns for secrets, in groups.
#[derive(Deserialize, Debug)]
#[serde(deny_unknown_fields)]
pub(crate) struct ShapeTexts {
    /// SASL tokens that consist only of text between zero bytes.
    tokens: Vec<String>,
    /// The end of a PLAIN token, and parts of others with a distinctive prefix. The length before it can be a letter, as that of a server signature
    /// of SCRAM-SHA-512 is.
    marked: Vec<String>,
    /// Enough of such a token to tell it from a client id or a sentence with the same prefix.
    unmistakable: Vec<String>,
    /// Text that introduces a password or similar, and URLs that contain one.
    values: Vec<String>,
    /// What follows the name of a listener: its security protocol, or its address.
    #[serde(rename = "afterListener")]
    after_listener: Vec<String>,
    /// Matches of `values` that begin an explanation in an error message, as in "invalid token: it has expired".
    explanations: Vec<String>,
    /// Numbers and dates that have letters in them. They do not end an explanation.
    figures: Vec<String>,
    /// Formats of a whole value that neither a name nor binary data has by chance.
    credentials: Vec<String>,
    /// Signs of a secret that is stored separately from its name, as in the bytes of a message.
    words: Vec<String>,
}

/// The compiled patterns. Each set is compiled on first use, because that takes longer than decoding many
/// messages.
#[derive(Debug)]
pub(crate) struct Shapes {
    texts: &'static ShapeTexts,
    tokens: OnceLock<Regex>,
    starts: OnceLock<Regex>,
    values: OnceLock<Regex>,
    words: OnceLock<Regex>,
    listeners: OnceLock<Regex>,
    explanations: OnceLock<Regex>,
    figures: OnceLock<Regex>,
    credentials: OnceLock<Regex>,
}

impl Shapes {
    pub fn new(texts: &'static ShapeTexts) -> Shapes {
        let [tokens, starts, values, words, listeners, explanations, figures, credentials] =
            [const { OnceLock::new() }; 8];
        Shapes { texts, tokens, starts, values, words, listeners, explanations, figures, credentials }
    }

    /// Returns the position of the first PLAIN, SCRAM or OAuth token. Ordinary text with the same prefix does not count.
    pub fn token_start(&self, bytes: &[u8]) -> Option<usize> {
        find_token(self.starts.get_or_init(|| any_of(&[&self.texts.tokens, &self.texts.unmistakable])), bytes)
    }

    /// Returns the position of the first SASL token or part of one.
    pub fn token_at(&self, bytes: &[u8]) -> Option<usize> {
        find_token(self.tokens.get_or_init(|| any_of(&[&self.texts.tokens, &self.texts.marked])), bytes)
    }

    /// Whether a text contains a password or similar.
    pub fn has_secret(&self, text: &[u8]) -> bool {
        self.token_at(text).is_some() || self.has_value(text)
    }

    /// Whether a key, a value or a string has a recognizable credential. This is stricter than [`Shapes::has_secret`],
    /// which errs on the safe side for configs.
    pub fn has_credential(&self, value: &[u8]) -> bool {
        let formats =
            self.credentials.get_or_init(|| any_of(&[&self.texts.credentials, &self.texts.unmistakable]));
        // The loose pattern for a JWT also matches a name such as "surveyjob-consumer".
        let is_loose_jwt =
            |at: usize| value[at..].get(..3).is_some_and(|start| start.eq_ignore_ascii_case(b"eyJ"));
        formats.is_match(value) || self.value_offsets(value).into_iter().any(|at| !is_loose_jwt(at))
    }

    /// The offset from which an error message is hidden, if it quotes a secret: its first `=`, quotation mark or secret.
    pub fn quoted_secret_at(&self, message: &[u8]) -> Option<usize> {
        let others = [self.token_at(message), rejected_value_at(message)];
        let secret = others.into_iter().flatten().chain(self.value_offsets(message)).min()?;
        let opens_value = |at: &usize| message[*at] == b'=' || is_quotation_mark(message, *at);
        Some((0..secret).find(opens_value).unwrap_or(secret))
    }

    /// The offsets of passwords or similar in a text, after the word that introduces each, or after its explanation.
    fn value_offsets(&self, text: &[u8]) -> Vec<usize> {
        if !self.has_value(text) {
            return Vec::new();
        }
        let values = self.values.get_or_init(|| any_of(&[&self.texts.values]));
        let explanations = self.explanations.get_or_init(|| any_of(&[&self.texts.explanations]));
        let mut offsets = Vec::new();
        let mut first_explanation = None;
        for found in values.find_iter(text) {
            let separator = found.as_bytes().iter().position(|byte| matches!(byte, b'=' | b':'));
            let at = found.start() + separator.unwrap_or(0);
            if explanations.is_match(&text[found.start()..]) {
                first_explanation.get_or_insert(at);
            } else {
                offsets.push(at);
            }
        }
        offsets.extend(first_explanation.and_then(|start| self.end_of_explanation(text, start)));
        offsets
    }

    /// The offset of the first quotation mark, or word that may be a token, from `start` on.
    fn end_of_explanation(&self, text: &[u8], start: usize) -> Option<usize> {
        let mut at = start;
        for word in text[start..].split(u8::is_ascii_whitespace) {
            if self.may_be_token(word) {
                return Some(at);
            }
            if let Some(mark) = (at..at + word.len()).find(|at| is_quotation_mark(text, *at)) {
                return Some(mark);
            }
            at += word.len() + 1;
        }
        None
    }

    /// Whether a word is long, and mixes letters with digits or has capitals inside.
    fn may_be_token(&self, word: &[u8]) -> bool {
        let word = String::from_utf8_lossy(word);
        let word = word.trim_matches(|letter| ".,:;!?()[]{}<>".contains(letter));
        let is_mixed = word.contains(char::is_alphabetic) && word.contains(char::is_numeric);
        let has_capital = word.chars().skip(1).any(char::is_uppercase);
        word.chars().count() >= MIN_TOKEN
            && (is_mixed || has_capital)
            && !self.figures.get_or_init(|| any_of(&[&self.texts.figures])).is_match(word.as_bytes())
    }

    /// Whether bytes of unknown type may contain a secret.
    pub fn may_have_secret(&self, bytes: &[u8]) -> bool {
        self.token_at(bytes).is_some() || self.may_have_secret_in_records(bytes)
    }

    /// Like [`Shapes::may_have_secret`], for the bytes of records. SASL tokens are not searched for: records
    /// do not contain any, but compressed bytes often look like one.
    pub fn may_have_secret_in_records(&self, bytes: &[u8]) -> bool {
        self.words.get_or_init(|| any_of(&[&self.texts.words])).is_match(bytes) || self.has_value(bytes)
    }

    /// Whether a text introduces a password or similar. The name of a listener does not, even if it is `TOKEN`.
    pub fn has_value(&self, text: &[u8]) -> bool {
        let values = self.values.get_or_init(|| any_of(&[&self.texts.values]));
        if !values.is_match(text) {
            return false;
        }
        let listeners = self.listeners.get_or_init(|| any_of(&[&self.texts.after_listener]));
        // A letter before the colon separates it from the name, and leaves a URL a URL.
        values.is_match(&listeners.replace_all(text, &b"x${0}"[..]))
    }
}

/// Whether a quotation mark begins at an offset. An apostrophe within a word is none.
fn is_quotation_mark(text: &[u8], at: usize) -> bool {
    let is_letter = |at: usize| text.get(at).is_some_and(u8::is_ascii_alphabetic);
    if text[at] == b'\'' {
        return !(at > 0 && is_letter(at - 1) && is_letter(at + 1));
    }
    ["\"", "`", "‘", "“", "„", "«"].iter().any(|mark| text[at..].starts_with(mark.as_bytes()))
}

/// The offset of the value in Kafka's "Invalid value VALUE for configuration NAME", if that config is a secret.
fn rejected_value_at(message: &[u8]) -> Option<usize> {
    let (before, rest) = str::from_utf8(message).ok()?.split_once("nvalid value ")?;
    let (_, after) = rest.rsplit_once(" for configuration ")?;
    let name = after.split([' ', ':']).next()?;
    super::Bindings::get().is_secret_config(name.as_bytes()).then_some(before.len() + "nvalid value ".len())
}

fn find_token(tokens: &Regex, bytes: &[u8]) -> Option<usize> {
    let mut from = 0;
    loop {
        let start = tokens.find_at(bytes, from)?.start();
        if !is_other_data(bytes, start) {
            return Some(start);
        }
        from = start + 1;
    }
}

/// Whether the bytes at `start` only look like a PLAIN token, which is a zero, a user name, a zero and a password.
fn is_other_data(bytes: &[u8], start: usize) -> bool {
    let (before, token) = bytes.split_at(start);
    // The length of a string is a character if the string is as long as a member id.
    let is_string = is_long_string(token);
    // A timeout before such a string has two characters too.
    let has_timeout = before.ends_with(&[0]) && token.get(3..).is_some_and(is_long_string);
    // A token has a length before it. Without one, a single character between zeros is a small integer.
    let mut parts = token.splitn(4, |byte| *byte == 0);
    let has_number =
        matches!(parts.next(), Some([])) && matches!(parts.nth(1), Some([_])) && parts.next().is_some();
    is_string || has_timeout || has_number && before.ends_with(&[0; 2])
}

/// Whether bytes begin with a zero and a text whose first character is its length, as an int16 or compact.
fn is_long_string(bytes: &[u8]) -> bool {
    let [0, len @ b' '..=b'~', rest @ ..] = bytes else { return false };
    let text = rest.iter().take(usize::from(*len) + 1).take_while(|byte| matches!(byte, b' '..=b'~')).count();
    matches!(usize::from(*len).checked_sub(text), Some(0 | 1))
}

/// Compiles all patterns of several groups to a single expression.
fn any_of(groups: &[&Vec<String>]) -> Regex {
    let patterns: Vec<&str> = groups.iter().flat_map(|group| group.iter()).map(String::as_str).collect();
    let mut builder = RegexBuilder::new(&format!("(?:{})", patterns.join(")|(?:")));
    builder.unicode(false).case_insensitive(true).dot_matches_new_line(true);
    builder.build().expect("the patterns of bindings.json are valid; a test reads them")
}

/// Whether a text has a password, a token or a key, to judge by its format.
pub fn text_has_secret(text: &str) -> bool {
    super::Bindings::get().shapes().has_secret(text.as_bytes())
}

/// Whether a name matches a lowercase pattern, in which `*` at either end matches any text.
pub(super) fn matches(pattern: &str, name: &str) -> bool {
    match (pattern.strip_prefix('*'), pattern.strip_suffix('*')) {
        (Some(_), Some(_)) => name.contains(pattern.trim_matches('*')),
        (Some(end), None) => name.ends_with(end),
        (None, Some(start)) => name.starts_with(start),
        (None, None) => name == pattern,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::schema::Bindings;

    #[test]
    fn secrets_are_detected_by_pattern() {
        let shapes = Bindings::get().shapes();
        for text in [
            "\0user\0pw",
            "x\0\0\0\x09\0user\0pw",
            "\0ü\0pässwörd",
            "user\0pw",
            "c=biws,r=abc,p=v0X8v3Bz",
            "\0\0\0Zv=6rriTRBi",
            "n,,\u{1}auth=Bearer abc",
            "org.x required username=\"u\" password=\"pw\";",
            "jdbc:x://u:pw@host/db",
            "ssl.Keystore.Password\0\u{2}pw",
            "-----BEGIN RSA PRIVATE KEY-----",
            "\0\0\0\x07\0user\0p\0",
            "\0\0\0\0\0user\0pw\0",
            "\0$ConnectionString\0Endpoint=sb://shop.example/",
            "TOKEN:SASL_SSL,token:Hn4tRw8Z",
            "token:plaintext",
            "token:SSL4ever",
            "token://user:1234,5@host:9092",
        ] {
            assert!(shapes.may_have_secret(text.as_bytes()), "{text:?}");
        }
        for text in [
            "\0\0\0\x05hello\0\x05world",
            "\0A\0B\0C",
            "http://host:9092/path?a=b",
            "retention.ms\0\u{6}604800",
            "a1=b2, p=5",
            "kv=6rriTRBi\nkv=6rriTRBi",
            "\0\x0eenv=production",
            "INTERNAL:PLAINTEXT,TOKEN:SASL_SSL",
            "TOKEN://kafka-1.shop.example:9094,API_KEY://:9095",
            "\0\0\0'Ot\0#\0\x02",
            "\0!billing-1-0123456789-0123456789-0\0!billing-1-0123456789-0123456789-1",
            "",
        ] {
            assert!(!shapes.may_have_secret(text.as_bytes()), "{text:?}");
        }
        // This call compiles the remaining patterns, so that the test covers all of them.
        assert_eq!(shapes.token_at(b"\x01\0user\0pw"), Some(1));
        assert!(shapes.has_secret(b"password=x") && !shapes.has_secret(b"the password is wrong"));
        assert!(!shapes.may_have_secret_in_records(b"\0user\0pw"));
    }

    #[test]
    fn a_prefix_alone_is_no_unmistakable_token() {
        let token_at = |text: &str| Bindings::get().shapes().token_start(text.as_bytes());
        let [sha_256, sha_512] = [format!("Zv={}=", "r".repeat(43)), format!("Zv={}==", "r".repeat(86))];
        let url = format!("/a.js?v={}", "d6".repeat(32));
        for text in ["\0c=biws,r=a%c,p=v0X8", &sha_256, &sha_512, ",\u{1}auth=Bearer abc"] {
            assert_eq!(token_at(text), Some(1), "{text:?}");
        }
        for text in ["svc,v=2024", "/shop?c=1,p=1234", "ssl.client.auth=required", "c=biws,r=abc", &url] {
            assert_eq!(token_at(text), None, "{text:?}");
        }
    }

    #[test]
    fn an_error_message_shows_up_to_its_secret() {
        let shown = |text: &'static str| {
            Bindings::get().shapes().quoted_secret_at(text.as_bytes()).map(|at| &text[..at])
        };
        for (text, start) in [
            ("Can't parse username=\"ann\" password=\"x1\"", "Can't parse username"),
            ("rejected 'Zq7x' as password: Zq7x", "rejected "),
            ("invalid token: Hn4tRw8Z is unknown", "invalid token"),
            ("wrong passphrase: the cat is out", "wrong passphrase"),
            ("wrong password: correct horse", "wrong password"),
            ("cannot verify eyJhbGciOiJIUzI1NiJ9", "cannot verify "),
            ("invalid token: could not parse 'tulip'", "invalid token: could not parse "),
            ("invalid token: we can't parse “tulip”", "invalid token: we can't parse "),
            ("invalid token: expired (hn4trw8z)", "invalid token: expired "),
            ("invalid token: no such id HnxtRwyZ, sorry", "invalid token: no such id "),
            ("invalid token: no id 550e8400-e29b-41d4", "invalid token: no id "),
            ("wrong password: it is not `tulip`", "wrong password: it is not "),
            ("invalid token: it is old; password: tulip", "invalid token: it is old; password"),
            ("Invalid value tulip for configuration db.password: it is short", "Invalid value "),
        ] {
            assert_eq!(shown(text), Some(start));
        }
        for text in [
            "invalid token: the expiry time has passed",
            "Invalid credentials: user is locked",
            "invalid token: expired",
            "invalid token: it isn't valid for the user's Organization (RS256).",
            "invalid token: expired at 2026-03-01T12:00:00.250Z, 3600000ms ago (exp=1772366400)",
            "invalid token: expired on 01-Mar-2026",
            "invalid password: it must have 8 characters",
            "Invalid value x for configuration retention.ms: Not a number",
        ] {
            assert_eq!(shown(text), None, "{text}");
        }
    }

    #[test]
    fn credentials_are_recognized_but_names_are_not() {
        let has_credential = |text: &str| Bindings::get().shapes().has_credential(text.as_bytes());
        for text in [
            "eyJhbGciOiJIUzI1NiJ9",
            "id%3DeyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiJhbm4ifQ.c2ln",
            "Bearer tulip",
            "Authorization: Basic YW5uOnR1bGlw",
            r#"{"password":"tulip"}"#,
            "postgres://ann:tulip@db/shop",
            "\0ann\0tulip",
            "c=biws,r=abc,p=v0X8v3Bz",
        ] {
            assert!(has_credential(text), "{text:?}");
        }
        for text in [
            "consumer-billing-1-550e8400-e29b-41d4-a716-446655440000",
            "surveyJob-consumer-1-550e8400-e29b-41d4-a716-446655440000",
            "/app.js?v=2026",
            "invalid token: it has expired",
            "TOKEN://kafka-1.shop.example:9094",
            "\0\x01\0ab\0cd\0\0",
        ] {
            assert!(!has_credential(text), "{text:?}");
        }
    }

    #[test]
    fn wildcards_match_at_either_end() {
        for (pattern, name, expected) in [
            ("*token", "github.token", true),
            ("*token", "token.url", false),
            ("*secret*", "a.secret.b", true),
            ("api*", "api.key", true),
            ("api", "api.key", false),
        ] {
            assert_eq!(matches(pattern, name), expected, "{pattern} {name}");
        }
    }
}

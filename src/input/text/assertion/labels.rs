//! Values after labels: `expected: <…> but was: <…>`, `left: […]`, `got […], want […]`.

use std::sync::LazyLock;

use regex::bytes::Regex;

use super::{Operand, PRINT, depth, has_dots_in_middle, is_assigned, shortened, value};
use crate::input::text::decoded::Found;
use crate::input::text::place::{Piece, PlacedError};

/// A label in the text, and the text from there to the next label.
struct Labelled<'a> {
    at: usize,
    role: Operand,
    side: Piece<'a>,
}

/// Returns the pairs of values.
pub(super) fn pairs(text: &str) -> Result<Vec<[Found; 2]>, PlacedError> {
    let labels = labels(text);
    let (mut pairs, mut error, mut rest) = (Vec::new(), None, &labels[..]);
    while let [first, second, ..] = rest {
        let is_pair = are_pair(first.role, second.role);
        if is_pair && (is_shortened(first.side.text) || is_shortened(second.side.text)) {
            error.get_or_insert(shortened(first.at, "the test runner", PRINT));
        } else if is_pair
            && let Some(pair) = first.value(text).and_then(|one| Some([one, second.value(text)?]))
        {
            pairs.push(pair);
            rest = &rest[1..];
        }
        rest = &rest[1..];
    }
    let element = [
        ("JUnit", "array contents differ at index"),
        ("JUnit", "arrays first differed at element"),
        ("JUnit", "array lengths differ"),
        ("NUnit", "Values differ at index ["),
    ];
    let error = error.or_else(|| {
        let (runner, at) =
            element.iter().find_map(|(runner, message)| Some((runner, text.find(message)?)))?;
        Some(PlacedError::new(
            at,
            format!("{runner} shows only the first difference of two arrays, and omits their bytes; {PRINT}"),
        ))
    });
    error.filter(|_| pairs.is_empty()).map_or(Ok(pairs), Err)
}

/// Whether two labels in a row are those of one assertion.
fn are_pair(first: Operand, second: Operand) -> bool {
    match first {
        Operand::Expected => second == Operand::Actual,
        Operand::Actual => second == Operand::Expected,
        Operand::Left => second == Operand::Right,
        // No runner prints the right value first.
        Operand::Right => false,
    }
}

/// The role of the value after a label, which is given in lower case. It is empty after a call, as in `f(x) = …`.
fn role_after(label: &str) -> Operand {
    match label {
        "expected" | "exp" | "wanted" | "want" => Operand::Expected,
        _ if is_verb(label) => Operand::Expected,
        "left" => Operand::Left,
        "right" => Operand::Right,
        _ => Operand::Actual,
    }
}

/// Whether a label is a verb between the two values, such as `to equal`.
fn is_verb(label: &str) -> bool {
    label.starts_with("to ")
}

/// Whether a text has a word of which each pair of labels has one.
pub(super) fn may_be_in(text: &str) -> bool {
    ["xpect", "XPECT", "want", "Want", "WANT", " exp ", "exp:", "left", "Left", "LEFT"]
        .iter()
        .any(|word| text.contains(word))
}

fn labels(text: &str) -> Vec<Labelled<'_>> {
    static LABEL: LazyLock<Regex> = LazyLock::new(|| {
        let word = "expected|expecting|actual|left|right|wanted|want|but got|got|but:? was|but found|\
                    received|to be equal to|to (?:deeply |strictly )?equal|found|have|exp";
        // Without a colon, the value must follow. Go's tests also print the actual value as the result
        // of a call, and EUnit prints tuples.
        let value = r#"([\[<"']|b["']|0x|[0-9a-f]{10}|(?:[0-9a-f]{2} ){5}|\{ ?[0-9]|Buffer\[)"#;
        let label =
            format!(r"(?i-u)\b({word})(?:[ \t]*(?::|=[ \t])|\s+{value})|\) = {value}|\{{(expected|value),");
        Regex::new(&label).expect("the expression is valid")
    });
    // Compiling the expression takes longer than reading a frame.
    if !may_be_in(text) {
        return Vec::new();
    }
    let mut labels: Vec<Labelled<'_>> = Vec::new();
    for found in LABEL.captures_iter(text.as_bytes()) {
        let whole = found.get(0).expect("a match has a whole").range();
        let word = found.get(1).or(found.get(4)).map_or("", |word| &text[word.range()]).to_ascii_lowercase();
        let role = role_after(&word);
        if let Some(last) = labels.last_mut() {
            // In `expected A to equal B`, A is the actual value.
            if is_verb(&word) && last.role == Operand::Expected {
                last.role = Operand::Actual;
            }
            last.side = last.side.split(whole.start.saturating_sub(last.side.at)).0;
        }
        let start = found.get(2).or(found.get(3)).map_or(whole.end, |value| value.start());
        labels.push(Labelled { at: whole.start, role, side: Piece::whole(text).skip(start) });
    }
    labels
}

/// Whether bytes are omitted at the start of a value, as JUnit 4 and xUnit do, within one in hex, or in the
/// middle of a long string.
fn is_shortened(side: &str) -> bool {
    let line = side.trim_start().lines().next().unwrap_or_default();
    /// The number of characters that RSpec keeps, roughly.
    const LONG: usize = 190;
    if line.starts_with('"') && (LONG..LONG + 20).contains(&line.trim_end().len()) && has_dots_in_middle(line)
    {
        return true;
    }
    let is_dot = |c: char| matches!(c, '.' | '·' | '…');
    let is_data = |c: char| c.is_ascii_hexdigit() || "x,-[]<>\"' ".contains(c);
    let Some((_, after)) = ["...", "···", "…"].iter().find_map(|dots| line.split_once(dots)) else {
        return false;
    };
    line.chars().all(|c| is_dot(c) || is_data(c)) && after.contains(|c: char| c.is_ascii_hexdigit())
}

impl Labelled<'_> {
    fn value(&self, text: &str) -> Option<Found> {
        let side = self.side.trim();
        let line = side.text.lines().next()?;
        let bare = |text: &'_ str| text.trim().trim_end_matches([',', ';']).to_owned();
        // The bytes below `got := encode(request)` belong to other variables.
        let is_call = bare(line).ends_with(')') && line.matches('(').count() == line.matches(')').count();
        if is_call
            && is_assigned(text, side.at)
            && depth(line) == 0
            && value(line, side.at, self.role).is_none()
        {
            return None;
        }
        let paragraph = side
            .lines()
            .find(|line| line.text.trim().is_empty())
            .map_or(side, |end| side.split(end.at - side.at).0);
        let inner = line.trim_matches(['<', '>', '`', '"', '\'', ',', ' ']);
        let mut candidates = vec![bare(paragraph.text), bare(side.text), bare(line), inner.to_owned()];
        if let Some(list) = bracketed(side) {
            candidates.insert(0, bare(list));
        }
        // JUnit 4 puts brackets around the difference in a string.
        let digits = inner.replacen('[', "", 1).replacen(']', "", 1);
        if line.starts_with('<') && digits.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            candidates.insert(0, digits);
        }
        candidates.dedup();
        let first = candidates.iter().find_map(|text| value(text, side.at, self.role));
        // Text right after a dump can hide its later rows.
        let dump = value(&rows(side.text), side.at, self.role);
        dump.filter(|dump| first.as_ref().is_none_or(|first| first.bytes.len() < dump.bytes.len())).or(first)
    }
}

/// The first lines, as long as they begin like rows of one dump. Go prints `FAIL` right after the last.
fn rows(side: &str) -> String {
    let is_row = |line: &&str| {
        let first = line.split_whitespace().next().unwrap_or_default().trim_end_matches(':');
        !first.is_empty() && first.bytes().all(|byte| byte.is_ascii_hexdigit())
    };
    side.lines().take_while(is_row).collect::<Vec<_>>().join("\n")
}

/// The lines of a list that begins in the first one.
fn bracketed(side: Piece<'_>) -> Option<&str> {
    let first = side.text.lines().next()?;
    if !first.contains(['[', '{'])
        || first.contains(['"', '\''])
        || first.starts_with(|c: char| c.is_ascii_digit())
    {
        return None;
    }
    let mut open = 0;
    let last = side.lines().find(|line| {
        open += depth(line.text);
        open <= 0
    })?;
    Some(side.split(last.end() - side.at).0.text)
}

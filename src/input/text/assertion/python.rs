//! The comparisons of pytest and unittest: `assert b'…' == b'…'` and `AssertionError: b'…' != b'…'`.

use super::{Operand, PRINT, has_dots_in_middle, marked, shortened, value};
use crate::input::text::decoded::Found;
use crate::input::text::lex::quoted::{Quoted, quoted};
use crate::input::text::place::{Piece, PlacedError};

/// Returns the pairs of values.
pub(super) fn pairs(text: &str) -> Result<Vec<[Found; 2]>, PlacedError> {
    if !text.contains("assert ") && !text.contains("AssertionError: ") {
        return Ok(Vec::new());
    }
    let lines: Vec<Piece<'_>> = Piece::whole(text).lines().collect();
    let (mut pairs, mut error, mut roles) = (Vec::new(), None, [Operand::Left, Operand::Right]);
    for (index, line) in lines.iter().enumerate() {
        if let Some((_, source)) = line.text.split_once('>').and_then(|(_, rest)| rest.split_once("assert "))
        {
            roles = roles_in(source);
        }
        let Some((start, is_pytest, operands)) = comparison(line.text) else { continue };
        let at = line.at + start;
        let values =
            |[left, right]: [&str; 2]| Some([value(left, at, roles[0])?, value(right, at, roles[1])?]);
        if !operands.into_iter().any(is_shortened) {
            pairs.extend(values(operands));
        } else if let Some([right, left]) = full_diff(line.text, &lines[index + 1..]).filter(|_| is_pytest) {
            pairs.extend(values([&left, &right]));
        } else if is_pytest {
            error.get_or_insert(shortened(at, "pytest", "run it with -vv"));
        } else {
            error.get_or_insert(shortened(
                at,
                "unittest",
                &format!("run the test with pytest -vv and a plain assert, or {PRINT}"),
            ));
        }
    }
    error.filter(|_| pairs.is_empty()).map_or(Ok(pairs), Err)
}

/// The roles of the operands in a line of source code.
fn roles_in(source: &str) -> [Operand; 2] {
    let is_expected =
        |operand: &str| ["expected", "want"].iter().any(|word| operand.to_lowercase().contains(word));
    match source.split_once("==").map(|(left, right)| (is_expected(left), is_expected(right))) {
        Some((true, false)) => [Operand::Expected, Operand::Actual],
        Some((false, true)) => [Operand::Actual, Operand::Expected],
        _ => [Operand::Left, Operand::Right],
    }
}

/// The position of the comparison in a line, whether it is pytest's, and its operands.
fn comparison(line: &str) -> Option<(usize, bool, [&str; 2])> {
    [("assert ", " == "), ("AssertionError: ", " != ")].into_iter().find_map(|(word, operator)| {
        let start = line.find(word)?;
        let (left, rest) = operand(&line[start + word.len()..])?;
        let (right, _) = operand(rest.strip_prefix(operator)?)?;
        Some((start, word == "assert ", [left, right]))
    })
}

/// Splits a text after the bytes, the string of hex or the list that it begins with.
fn operand(text: &str) -> Option<(&str, &str)> {
    if text.starts_with('[') {
        return Some(text.split_at(text.find(']')? + 1));
    }
    let array = text.strip_prefix("bytearray(");
    let literal = array.unwrap_or(text);
    let string = literal.strip_prefix('b').unwrap_or(literal);
    if !string.starts_with(['\'', '"']) {
        return None;
    }
    let Quoted { content, length, .. } = quoted(string).ok()?;
    let is_hex = content
        .split(['[', ']'])
        .step_by(2)
        .all(|part| part.chars().all(|c| c.is_ascii_hexdigit() || ". ".contains(c)));
    let rest = &string[length..];
    let operand = &literal[..literal.len() - rest.len()];
    (string.len() < literal.len() || is_hex)
        .then(|| (operand, array.and(rest.strip_prefix(')')).unwrap_or(rest)))
}

/// Whether an operand lacks a part. pytest puts dots in the middle, and unittest a count such as `[42
/// chars]`.
fn is_shortened(operand: &str) -> bool {
    let is_count = |(at, _): (usize, &str)| {
        let before = operand[..at].trim_end_matches(|c: char| c.is_ascii_digit());
        before.len() < at && before.ends_with('[')
    };
    operand.ends_with("...]") || has_dots_in_middle(operand) || operand.match_indices(" chars]").any(is_count)
}

/// The right and the left value in the diff that pytest prints after a comparison, if it is complete.
fn full_diff(comparison: &str, after: &[Piece<'_>]) -> Option<[String; 2]> {
    // The lines begin with `E`, maybe after the prefix of a CI system.
    let column = comparison.find("E  ")?;
    let explanation = after.iter().map_while(|line| line.text.get(column..)?.strip_prefix('E'));
    let lines: Vec<&str> = explanation
        .map(str::trim)
        .take_while(|line| !line.contains("assert "))
        .filter(|line| !line.is_empty())
        .collect();
    let is_cut =
        |line: &&str| line.starts_with("...") || line.starts_with("Skipping ") || line.ends_with("...");
    let start = match lines.iter().position(|line| line.starts_with("Full diff:")) {
        Some(heading) => heading + 1,
        None => lines.first().filter(|line| line.starts_with("- ")).map(|_| 0)?,
    };
    (!lines.iter().any(is_cut)).then(|| marked::sides(&lines[start..]))
}

//! Finds syntax errors in regular expressions. Brokers use RE2/J, which lacks some of Java's and Perl's syntax, and
//! differs from Rust's in classes and repetitions. Names of groups and of classes are not checked.

use std::str::Chars;

/// The greatest count of a repetition.
const MAX_COUNT: u32 = 1000;

type Checked<T> = Result<T, &'static str>;

/// What precedes a position.
#[derive(Clone, Copy, PartialEq)]
enum Before {
    Nothing,
    Operand,
    Repetition,
}

/// Describes the first error in a pattern, without repeating its text.
pub(super) fn error(pattern: &str) -> Option<&'static str> {
    check(&mut pattern.chars()).err()
}

fn check(rest: &mut Chars<'_>) -> Checked<()> {
    let (mut before, mut depth) = (Before::Nothing, 0_usize);
    while let Some(letter) = rest.next() {
        if matches!(letter, '*' | '+' | '?') || letter == '{' && count(rest)? {
            skip(rest, "?");
            before = match before {
                Before::Nothing => return Err("a repetition of nothing (any text is .*, not *)"),
                Before::Repetition => return Err("a repetition of a repetition"),
                Before::Operand => Before::Repetition,
            };
            continue;
        }
        before = match letter {
            '|' => Before::Nothing,
            '(' if opens_group(rest)? => {
                depth += 1;
                Before::Nothing
            }
            '(' if before == Before::Nothing => Before::Nothing,
            ')' => {
                depth = depth.checked_sub(1).ok_or("a ')' without its '('")?;
                Before::Operand
            }
            '[' => class(rest).map(|()| Before::Operand)?,
            '\\' if skip(rest, "Q") => {
                *rest = rest.as_str().split_once(r"\E").map_or("", |(_, after)| after).chars();
                Before::Operand
            }
            '\\' if ["A", "b", "B", "z"].iter().any(|anchor| skip(rest, anchor)) => Before::Operand,
            '\\' => escape(rest).map(|_| Before::Operand)?,
            _ => Before::Operand,
        };
    }
    if depth == 0 { Ok(()) } else { Err("a '(' without its ')'") }
}

fn skip(rest: &mut Chars<'_>, prefix: &str) -> bool {
    rest.as_str().strip_prefix(prefix).map(|after| *rest = after.chars()).is_some()
}

/// Reads the rest of `{2}`, `{2,}` or `{2,5}`. Returns `false` if the brace is an ordinary character.
fn count(rest: &mut Chars<'_>) -> Checked<bool> {
    let after = rest.as_str().trim_start_matches(|letter: char| letter.is_ascii_digit() || letter == ',');
    let inside = &rest.as_str()[..rest.as_str().len() - after.len()];
    let (min, max) = inside.split_once(',').unwrap_or((inside, ""));
    let number = |text: &str| text.parse::<u32>().ok().filter(|_| text == "0" || !text.starts_with('0'));
    let max = if max.is_empty() { min } else { max };
    let (Some(min), Some(max), Some(after)) = (number(min), number(max), after.strip_prefix('}')) else {
        return Ok(false);
    };
    *rest = after.chars();
    if min <= max && max <= MAX_COUNT { Ok(true) } else { Err("an invalid count of a repetition") }
}

/// Reads what follows `(`. Returns `false` if it only sets flags.
fn opens_group(rest: &mut Chars<'_>) -> Checked<bool> {
    if !skip(rest, "?") {
        return Ok(true);
    }
    if ["=", "!", "<=", "<!"].iter().any(|kind| skip(rest, kind)) {
        return Err("a lookahead or lookbehind");
    }
    if skip(rest, "P<") || skip(rest, "<") {
        return Ok(true);
    }
    match rest.find(|letter| !"imsU-".contains(*letter)) {
        Some(':') => Ok(true),
        Some(')') => Ok(false),
        _ => Err("an unknown flag or kind of group"),
    }
}

/// Reads what follows `[`.
fn class(rest: &mut Chars<'_>) -> Checked<()> {
    let member = |rest: &mut Chars<'_>| match rest.next().ok_or("a '[' without its ']'")? {
        '\\' => escape(rest),
        letter => Ok(Some(letter)),
    };
    skip(rest, "^");
    loop {
        if skip(rest, "[:") {
            *rest = rest
                .as_str()
                .trim_start_matches(|letter: char| letter == '^' || letter.is_alphabetic())
                .chars();
            skip(rest, ":]");
        } else if let Some(low) = member(rest)?
            && !rest.as_str().starts_with("-]")
            && skip(rest, "-")
            && member(rest)?.is_some_and(|high| high < low)
        {
            return Err("a range that descends");
        }
        if skip(rest, "]") {
            return Ok(());
        }
    }
}

/// Reads what follows a backslash. Returns the character if it stands for itself.
fn escape(rest: &mut Chars<'_>) -> Checked<Option<char>> {
    let is_octal = |letter: char| letter.is_digit(8);
    match rest.next().ok_or("a backslash at the end")? {
        '1'..='7' if !rest.as_str().starts_with(is_octal) => return Err("a backreference"),
        '0'..='7' => *rest = rest.as_str().trim_start_matches(is_octal).chars(),
        'p' | 'P' | 'x' if skip(rest, "{") => _ = rest.find(|letter| *letter == '}'),
        'p' | 'P' => _ = rest.next(),
        'x' => _ = rest.nth(1),
        'd' | 'D' | 's' | 'S' | 'w' | 'W' | 'a' | 'f' | 'n' | 'r' | 't' | 'v' => {}
        letter if letter.is_ascii_alphanumeric() => return Err("an unknown escape"),
        letter => return Ok(Some(letter)),
    }
    Ok(None)
}

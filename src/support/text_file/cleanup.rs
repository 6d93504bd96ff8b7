//! Undoes what chats, wikis and word processors do to pasted text.

use std::borrow::Cow;

/// Cleans up a text without strings: fences, line ends and spaces.
pub fn plain(text: &str) -> Cow<'_, str> {
    replace(unfenced(text), white_space)
}

/// Cleans up JSON, and blanks its comments. The contents of strings stay as they are.
pub fn json(text: &str) -> Cow<'_, str> {
    code(text, false)
}

/// Cleans up a language with the strings and comments of C. Their contents stay as they are.
pub fn source_code(text: &str) -> Cow<'_, str> {
    code(text, true)
}

/// Whether a character looks like a space, or like nothing, and is not ASCII.
pub(super) fn is_odd_space(c: char) -> bool {
    !c.is_ascii() && (c.is_whitespace() || matches!(c, '\u{200b}'..='\u{200f}' | '\u{2060}' | '\u{feff}'))
}

fn white_space(c: char, rest: &str) -> char {
    match c {
        '\r' if !rest.starts_with("\r\n") => '\n',
        _ if is_odd_space(c) => ' ',
        _ => c,
    }
}

fn blank(c: char) -> char {
    if matches!(c, '\n' | '\r') { c } else { ' ' }
}

fn straight(c: char) -> char {
    match c {
        '“' | '”' | '„' => '"',
        '‘' | '’' => '\'',
        _ => c,
    }
}

#[derive(Clone, Copy)]
enum State {
    Code,
    /// Within a string that this quote opened.
    String(char),
    /// After a backslash in such a string.
    Escape(char),
    /// Within a comment, which ends where this many bytes are left.
    Comment(usize),
}

fn code(text: &str, keeps_comments: bool) -> Cow<'_, str> {
    let text = unfenced(text);
    if text.is_ascii() && !["\r", "//", "/*"].iter().any(|sign| text.contains(sign)) {
        return text;
    }
    let mut state = State::Code;
    replace(text, |c, rest| {
        if let (State::Code, '/') = (state, c)
            && let Some(len) = comment_len(rest)
        {
            state = State::Comment(rest.len() - len);
        }
        let new;
        (state, new) = match state {
            State::Code if matches!(straight(c), '"' | '\'') => (State::String(c), straight(c)),
            State::Code => (state, white_space(c, rest)),
            State::String(quote) if c == '\\' => (State::Escape(quote), c),
            // Typographic quotes within straight ones are content.
            State::String(quote) if c == quote || (!quote.is_ascii() && straight(c) == straight(quote)) => {
                (State::Code, straight(c))
            }
            State::Escape(quote) => (State::String(quote), straight(c)),
            State::String(_) => (state, c),
            State::Comment(left) => (
                if rest.len() - c.len_utf8() == left { State::Code } else { state },
                white_space(if keeps_comments { c } else { blank(c) }, rest),
            ),
        };
        new
    })
}

/// The length of the comment at the start of a text. One that is not closed extends to the end.
fn comment_len(text: &str) -> Option<usize> {
    let len = match text.split_at_checked(2)? {
        ("//", _) => text.find(['\n', '\r']),
        ("/*", rest) => rest.find("*/").map(|end| end + 4),
        _ => return None,
    };
    Some(len.unwrap_or(text.len()))
}

/// Blanks Markdown fences and the prose around them.
fn unfenced(text: &str) -> Cow<'_, str> {
    const FENCE: &str = "```";
    // After the start of the content, it is a part of a string or a comment.
    let is_prose = |before: &str| {
        let line = before.rsplit(['\n', '\r']).next().unwrap_or_default();
        line.trim().is_empty() && !before.contains(['{', ';']) && !before.contains("/*")
    };
    if !text.contains('`') || !text.split_once(FENCE).is_some_and(|(before, _)| is_prose(before)) {
        return text.into();
    }
    let (mut result, mut is_inside) = (String::with_capacity(text.len()), false);
    for line in text.split_inclusive(['\n', '\r']) {
        let is_fence = line.trim_start().starts_with(FENCE);
        is_inside ^= is_fence;
        result.extend(line.chars().map(|c| if is_inside && !is_fence { c } else { blank(c) }));
    }
    result.into()
}

/// Replaces each character, given with the text from it on. Copies the text only if one changes.
fn replace(text: Cow<'_, str>, mut with: impl FnMut(char, &str) -> char) -> Cow<'_, str> {
    let mut changed: Option<String> = None;
    for (at, old) in text.char_indices() {
        let new = with(old, &text[at..]);
        if new != old || changed.is_some() {
            changed.get_or_insert_with(|| text[..at].to_owned()).push(new);
        }
    }
    changed.map_or(text, Cow::Owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn syntax_is_cleaned_up_in_place() {
        for (text, expected) in [
            ("{“a”:\u{a0}“it’s”}", "{\"a\": \"it’s\"}"),
            ("// it's\r1 /* é\n*/ 2", "       \n1     \n   2"),
            ("So:\n```json\n1\n```\nok", "   \n       \n1\n   \n  "),
            ("/* a", "    "),
        ] {
            assert_eq!(json(text), expected);
        }
        assert_eq!(source_code("// “a”\rimport ‘b’;"), "// “a”\nimport 'b';");
    }

    #[test]
    fn strings_and_comments_keep_their_content() {
        for text in
            [r#"{ "a": "https://example.org /* b */ \"// c\"" }"#, "\"“a”\u{a0}```\"", "/", "\"\\", "\"/*"]
        {
            assert_eq!(json(text), text);
        }
        let example = "/* Use:\n```\na\n```\n*/ message A {}";
        assert_eq!(source_code(example), example);
    }
}

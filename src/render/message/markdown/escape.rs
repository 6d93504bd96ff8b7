//! Text that stays text in CommonMark with GitHub's extensions. Only what would be markup is escaped, so that the
//! source can be read and searched.

use crate::render::message::markup_signs::MarkupSigns;
use crate::render::text::string;

/// The characters that can be markup within a line.
static SIGNS: MarkupSigns = MarkupSigns::of("<&`\\_([:.@*~$|");
/// The characters that begin a block, such as a heading, a quote or a list, at the start of a line.
const BLOCK_MARKS: &str = "#>-+*_[";

/// Appends the text of a table's cell.
pub(super) fn push_cell(out: &mut Vec<u8>, text: &str) {
    push_inline(out, text, true);
}

/// The text of a paragraph or a heading, which has no line breaks.
pub(crate) fn paragraph(text: &str) -> String {
    // An indented line would be code.
    let mut escaped = inline(text.trim_start());
    let after_number = escaped.trim_start_matches(|letter: char| letter.is_ascii_digit());
    let digits = escaped.len() - after_number.len();
    let is_list_item =
        digits > 0 && matches!(after_number.as_bytes(), [b'.' | b')'] | [b'.' | b')', b' ', ..]);
    if is_list_item || escaped.starts_with(|letter| BLOCK_MARKS.contains(letter)) {
        escaped.insert(digits, '\\');
    }
    escaped
}

/// A block of code. Backticks in the text do not end it.
pub(crate) fn code_block(language: &str, text: &str) -> String {
    let most_backticks = text.split(|letter| letter != '`').map(str::len).max().unwrap_or(0);
    let fence = "`".repeat(most_backticks.max(2) + 1);
    format!("{fence}{language}\n{}\n{fence}", text.trim_end())
}

/// Escapes what is markup within a line.
pub(crate) fn inline(text: &str) -> String {
    string(|out| push_inline(out, text, false))
}

fn push_inline(out: &mut Vec<u8>, text: &str, is_cell: bool) {
    let mut may_end_emphasis = false;
    SIGNS.escape(out, text, |out, before, sign, after| {
        let is_markup = match sign {
            // Some readers take a backslash before these for text, and would then pass a tag on.
            b'<' if !after.is_empty() && !after.starts_with(' ') => return out.extend_from_slice(b"&lt;"),
            b'&' if is_reference(after) => return out.extend_from_slice(b"&amp;"),
            b'`' => true,
            b'|' => is_cell,
            b'\\' => after.starts_with(|next: char| next.is_ascii_punctuation()),
            // Underscores before a letter cannot end emphasis, as in `__consumer_offsets`.
            b'_' => {
                if !before.ends_with('_') {
                    let after_run = after.trim_start_matches('_');
                    may_end_emphasis = !after_run.starts_with(|next: char| next.is_ascii_alphanumeric());
                }
                may_end_emphasis
            }
            // Emphasis, strikethrough and formulas need a mark at both ends.
            b'*' | b'~' | b'$' => after.contains(char::from(sign)) || before.contains(char::from(sign)),
            // Links, pictures, footnotes and the links of wikis. An index such as `Topics[0]` is none of them.
            b'(' => before.ends_with(']'),
            b'[' => before.ends_with('!') || after.starts_with(['[', '^']),
            // Addresses that would become links.
            b':' => after.starts_with("//"),
            b'.' => before.ends_with("www"),
            b'@' => after.starts_with(char::is_alphanumeric),
            _ => false,
        };
        if is_markup {
            out.push(b'\\');
        }
        out.push(sign);
    });
}

/// Whether the text after an ampersand makes it a character reference, such as `&amp;` or `&#58;`.
fn is_reference(after: &str) -> bool {
    let name = after.strip_prefix('#').unwrap_or(after);
    let rest = name.trim_start_matches(|letter: char| letter.is_ascii_alphanumeric());
    rest.len() < name.len() && rest.starts_with(';')
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cell(text: &str) -> String {
        string(|out| push_cell(out, text))
    }

    #[test]
    fn text_without_markup_is_unchanged() {
        for text in [
            "2026-12-01T02:27:54.692261Z, 127.0.0.1:19092 -> [::1]:46916, answers #11",
            "UNKNOWN_TOPIC_OR_PARTITION at Topics[0].ErrorCode (compact, n+1)",
            "\"__consumer_offsets\" []TopicData ... (--max-depth)",
            "a < b & c > d, \"*\", 5 $, \\x00",
            "1.5 s",
        ] {
            assert_eq!((cell(text), paragraph(text)), (text.to_owned(), text.to_owned()));
        }
    }

    #[test]
    fn markup_is_escaped() {
        for (text, expected) in [
            ("a|b \\|", r"a\|b \\\|"),
            ("<b>*x*</b> <1@a.b>", r"&lt;b>\*x\*&lt;/b> &lt;1\@a.b>"),
            ("`$x$` ~~y~~", r"\`\$x\$\` \~\~y\~\~"),
            ("_a_ __b__", r"_a\_ __b\_\_"),
            ("&amp; &#58;", "&amp;amp; &amp;#58;"),
            ("[a](b) ![c](d) [[e]] [^f]", r"[a]\(b) !\[c]\(d) \[[e]] \[^f]"),
            ("http://a www.b.example", r"http\://a www\.b.example"),
        ] {
            assert_eq!(cell(text), expected);
        }
    }

    #[test]
    fn a_paragraph_begins_no_other_block() {
        for (text, expected) in [
            ("# a", r"\# a"),
            ("    > a", r"\> a"),
            ("- a", r"\- a"),
            ("* a", r"\* a"),
            ("12. a", r"12\. a"),
            ("[0]: a", r"\[0]: a"),
            ("~~~", r"\~\~\~"),
            ("___", r"\_\_\_"),
            ("<!-- a", "&lt;!-- a"),
        ] {
            assert_eq!(paragraph(text), expected);
        }
    }
}

//! The prompt of a shell after output that ends without a line break: `…303031dev@box:~$`.
//!
//! The name of a user can begin with hex digits, so the lexer cannot tell where the bytes end.

use super::Line;
use crate::input::text::lex::hex;
use crate::input::text::wholeness::is_whole;

/// The signs with which prompts end.
const SIGNS: [char; 3] = ['$', '#', '%'];

/// The maximum length of a prompt, in bytes.
const LONGEST: usize = 120;

/// Removes the prompts that follow other text in their line, with their commands. Returns whether there were any.
pub(super) fn remove_attached(lines: &mut [Line<'_>]) -> bool {
    let last = lines.iter().rposition(|line| !line.text.trim().is_empty());
    let mut prompt = String::new();
    let mut is_changed = false;
    for (index, line) in lines.iter_mut().enumerate() {
        let is_last = Some(index) == last;
        let start = start_of_known(&line.text, &prompt, is_last).or_else(|| start_after_frames(&line.text));
        if let Some(start) = start {
            line.text = line.part(0..start);
            is_changed = true;
        } else if let Some(own) = at_start(&line.text) {
            own.clone_into(&mut prompt);
        }
    }
    is_changed
}

/// The prompt before the command in a line.
fn at_start(line: &str) -> Option<&str> {
    let (sign, _) = super::head(line).match_indices(SIGNS).find(|(at, _)| line[at + 1..].starts_with(' '))?;
    let prompt = &line[..=sign];
    (prompt == "$" || (sign <= LONGEST && prompt.contains('@'))).then_some(prompt)
}

/// The position at which a line repeats the prompt of an earlier one, right after other text.
fn start_of_known(line: &str, prompt: &str, is_last: bool) -> Option<usize> {
    let before = match prompt {
        "" => return None,
        // Any text can have this sign.
        "$" if !is_last => return None,
        "$" => line.trim_end().strip_suffix(prompt)?,
        _ => line.split_once(prompt)?.0,
    };
    before.ends_with(|c: char| c.is_ascii_alphanumeric() || "=/+".contains(c)).then_some(before.len())
}

/// The position of a prompt after hex, as the size field of a frame shows it.
fn start_after_frames(line: &str) -> Option<usize> {
    /// The maximum number of bytes that the start of a name can look like.
    const IN_NAME: usize = 4;
    /// The digits of a size field and a correlation id.
    const FEWEST_DIGITS: usize = 16;
    let digits = line.bytes().take_while(u8::is_ascii_hexdigit).count();
    let rest = super::head(&line[digits..]);
    if digits < FEWEST_DIGITS || rest.starts_with(char::is_whitespace) {
        return None;
    }
    at_start(&format!("{rest} "))?;
    let bytes = hex::plain(&line[..digits / 2 * 2])?;
    let mut lengths = (bytes.len().saturating_sub(IN_NAME)..=bytes.len()).rev();
    let start = 2 * lengths.find(|length| is_whole(&bytes[..*length]))?;
    // No name begins with a digit. It belongs to bytes that the size field does not count.
    (!line[start..].starts_with(|c: char| c.is_ascii_digit())).then_some(start)
}

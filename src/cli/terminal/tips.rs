//! Fits a tip into the terminal, which would break it within a word. A command in it can still be copied.

use std::io::{self, IsTerminal};

use textwrap::core::display_width;

use super::streams::terminal;
use crate::cli::arguments::secrets;
use kdissect::support::escape;

const INDENT: &str = "  ";
/// The end of a line after which a shell reads on.
const CONTINUATION: &str = " \\";

/// The lines of a tip for standard error. `used` is the number of columns before it.
pub fn fitted(tip: &str, used: usize) -> String {
    // A secret argument is no longer found once it is broken.
    let tip = secrets::hide(&escape::line(tip));
    match terminal() {
        Some((columns, _)) if io::stderr().is_terminal() => wrapped(&tip, used, columns),
        _ => tip,
    }
}

fn wrapped(tip: &str, mut used: usize, columns: usize) -> String {
    let mut text = String::new();
    for piece in pieces(tip) {
        if !text.is_empty() {
            let fits = used + 1 + display_width(piece) <= columns;
            text += &if fits { " ".to_owned() } else { format!("\n{INDENT}") };
            used = if fits { used + 1 } else { INDENT.len() };
        }
        // The shells of Windows differ in how a command goes on.
        let is_whole = used + display_width(piece) <= columns || cfg!(windows);
        let words = if is_whole { vec![piece] } else { shell_words(piece) };
        for (place, word) in words.into_iter().enumerate() {
            if place > 0 && used + 1 + display_width(word) + CONTINUATION.len() > columns {
                text += &format!("{CONTINUATION}\n{INDENT}");
                used = INDENT.len();
            } else if place > 0 {
                text.push(' ');
                used += 1;
            }
            text += word;
            used += display_width(word);
        }
    }
    text
}

/// The words of a tip, and each of its commands as a whole. A command is in backticks, or is all that follows a colon.
fn pieces(tip: &str) -> Vec<&str> {
    let mut pieces: Vec<&str> = Vec::new();
    let mut rest = tip;
    while !rest.is_empty() {
        // The first colon is that of the label.
        let follows_colon = pieces.last().is_some_and(|last| last.ends_with(':') && *last != "hint:");
        let least = if follows_colon && (rest.starts_with("kdissect ") || rest.starts_with("tcpdump ")) {
            rest.len()
        } else {
            rest.strip_prefix('`').and_then(|quoted| quoted.find('`')).map_or(0, |end| end + 1)
        };
        let end = rest[least..].find(' ').map_or(rest.len(), |end| least + end);
        pieces.push(&rest[..end]);
        rest = rest.get(end + 1..).unwrap_or_default();
    }
    pieces
}

/// Splits a command at the spaces that are not in quotes.
fn shell_words(command: &str) -> Vec<&str> {
    let mut quote = None;
    let is_gap = |letter: char| {
        if quote == Some(letter) {
            quote = None;
        } else if quote.is_none() && matches!(letter, '"' | '\'') {
            quote = Some(letter);
        }
        letter == ' ' && quote.is_none()
    };
    command.split(is_gap).collect()
}

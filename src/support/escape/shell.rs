//! Quotes the words of suggested commands. They can come from the input, so a shell must take them as text.

use super::is_printed;

/// Quotes a word for the shells of this platform. `None` if that is not possible.
pub fn shell_word(word: &str) -> Option<String> {
    if cfg!(windows) { windows_word(word) } else { posix_word(word) }
}

/// Quotes a word for a POSIX shell. `None` if it has characters that cannot be printed.
pub fn posix_word(word: &str) -> Option<String> {
    if !word.chars().all(is_printed) {
        return None;
    }
    let is_plain = |letter: char| letter.is_alphanumeric() || "_-./,:+=@".contains(letter);
    // zsh expands a word that begins with an equals sign.
    if !word.is_empty() && !word.starts_with('=') && word.chars().all(is_plain) {
        return Some(word.to_owned());
    }
    Some(format!("'{}'", word.replace('\'', r"'\''")))
}

/// Quotes a word for both cmd and PowerShell, since a command can be pasted into either. They share double quotes
/// but no escape character, so the result is `None` for a word that would need one.
pub fn windows_word(word: &str) -> Option<String> {
    // Between double quotes, cmd expands % and !, and PowerShell $ and `. PowerShell also ends a string at a
    // typographic quote.
    const SPECIAL: [char; 8] = ['"', '%', '!', '$', '`', '“', '”', '„'];
    // Before version 7.3, PowerShell drops an empty argument.
    if word.is_empty() || word.contains(SPECIAL) || !word.chars().all(is_printed) {
        return None;
    }
    let is_plain = |letter: char| letter.is_alphanumeric() || r"_-./\:+=".contains(letter);
    // PowerShell splits a word such as -oa.txt in two.
    let is_split = word.starts_with('-') && word.contains(['.', ':']);
    if word.chars().all(is_plain) && !is_split {
        return Some(word.to_owned());
    }
    // From cmd, the program would get this backslash as an escape for the closing quote.
    if word.ends_with('\\') {
        return None;
    }
    Some(format!("\"{word}\""))
}

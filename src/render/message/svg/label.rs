//! The lines of a label in a figure. A viewer has its own fonts, so widths are estimates.

use crate::support::value_text::{ValuePart, ValueText};

/// The maximum number of lines for a number together with its meaning. The number can do without that.
const MAX_MEANING_LINES: usize = 2;

/// The width of a text in Arial of 15 pixels, in pixels.
pub fn width(text: &str) -> usize {
    let tenths = |letter: char| match letter {
        'i' | 'j' | 'l' | '\'' | '|' => 34,
        'f' | 't' | 'r' | 'I' | ' ' | '.' | ',' | ':' | '-' | '"' | '(' | ')' | '[' | ']' => 46,
        'm' | 'M' | 'W' | '%' => 130,
        'w' | 'A'..='Z' => 105,
        '@' => 150,
        _ if letter.is_ascii() => 83,
        _ => 150,
    };
    text.chars().map(tenths).sum::<usize>().div_ceil(10)
}

/// The name and the value of a field in lines of `room` pixels. A word of the name can be wider than that.
pub fn lines(name: &str, value: &ValueText, room: usize) -> Vec<String> {
    let mut lines = filled(words_of_name(name), room);
    if value.is_empty() {
        return lines;
    }
    let value = without_long_meaning(value, room);
    match lines.last_mut() {
        Some(last) if width(&format!("{last} = {value}")) <= room => *last += &format!(" = {value}"),
        _ if width(&format!("= {value}")) <= room => lines.push(format!("= {value}")),
        _ => lines.extend(filled(words_of_value(value, room), room)),
    }
    lines
}

fn without_long_meaning(value: &ValueText, room: usize) -> &str {
    let (number, _) = value.split_before(ValuePart::Meaning);
    let fits = value.split([' ', '_']).all(|word| width(word) <= room)
        && filled(words_of_value(value, room), room).len() <= MAX_MEANING_LINES;
    if fits || number.parse::<i64>().is_err() { value } else { number }
}

/// The words of a name, as in `Throttle|Time|Ms` or `tagged_|fields`.
fn words_of_name(name: &str) -> Vec<String> {
    split(name, |word, letter| {
        word.ends_with(['_', ' ', '-'])
            || letter == '['
            || letter.is_uppercase() && word.ends_with(char::is_lowercase)
    })
}

/// The words of a value. One that is wider than a line is divided.
fn words_of_value(value: &str, room: usize) -> Vec<String> {
    split(value, |word, letter| {
        word.ends_with(['_', ' ']) || letter != ' ' && width(&format!("{word}{letter}")) > room
    })
}

/// Divides a text before each letter that `begins_word`, given the word so far.
fn split(text: &str, begins_word: impl Fn(&str, char) -> bool) -> Vec<String> {
    let mut words: Vec<String> = Vec::new();
    for letter in text.chars() {
        match words.last_mut() {
            Some(word) if !begins_word(word, letter) => word.push(letter),
            _ => words.push(letter.to_string()),
        }
    }
    words
}

/// Puts as many words into each line as fit.
fn filled(words: Vec<String>, room: usize) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in words {
        match lines.last_mut() {
            Some(line) if width(line) + width(word.trim_end()) <= room => line.push_str(&word),
            _ => lines.push(word),
        }
    }
    lines.iter().map(|line| line.trim_end().to_owned()).collect()
}

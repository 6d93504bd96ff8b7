//! The line in which a text is entered: for a search, or options of `kdissect list` as a filter.

use std::ops::Range;

use clap::{CommandFactory, Parser};

use crate::cli::arguments::filter::{FilterArgs, MessageArgs};
use crate::cli::exit::Error;
use kdissect::protocol::layout::Catalogue;
use kdissect::query::Filter;
use ratatui::crossterm::event::{KeyCode, KeyEvent, KeyModifiers};

/// The purpose of a text.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Purpose {
    /// To search for it.
    Search,
    /// To filter the messages.
    Filter,
}

/// A text that is being entered.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Prompt {
    /// Its purpose.
    pub purpose: Purpose,
    /// The text so far.
    pub text: String,
    /// The offset in the text at which letters are inserted.
    pub cursor: usize,
}

/// The result of a key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Entered {
    /// The text is not complete.
    Partly,
    /// The text is complete.
    Whole,
    /// It is not needed.
    Cancelled,
}

impl Prompt {
    /// Changes the text.
    pub fn key(&mut self, key: KeyEvent) -> Entered {
        let has_control = key.modifiers.contains(KeyModifiers::CONTROL);
        let before = self.text[..self.cursor].chars().next_back().map_or(0, char::len_utf8);
        let after = self.text[self.cursor..].chars().next().map_or(0, char::len_utf8);
        match key.code {
            KeyCode::Enter => return Entered::Whole,
            KeyCode::Esc => return Entered::Cancelled,
            KeyCode::Char('u') if has_control => self.delete(0..self.text.len()),
            KeyCode::Char(letter) if !has_control => {
                self.text.insert(self.cursor, letter);
                self.cursor += letter.len_utf8();
            }
            KeyCode::Backspace if self.text.is_empty() => return Entered::Cancelled,
            KeyCode::Backspace => self.delete(self.cursor - before..self.cursor),
            KeyCode::Delete => self.delete(self.cursor..self.cursor + after),
            KeyCode::Left => self.cursor -= before,
            KeyCode::Right => self.cursor += after,
            KeyCode::Home => self.cursor = 0,
            KeyCode::End => self.cursor = self.text.len(),
            _ => {}
        }
        Entered::Partly
    }

    fn delete(&mut self, range: Range<usize>) {
        self.cursor = range.start;
        self.text.replace_range(range, "");
    }
}

/// The filter options as they are typed in the prompt.
#[derive(Parser, Debug)]
#[command(no_binary_name = true, disable_help_flag = true, disable_version_flag = true)]
struct FilterLine {
    #[command(flatten)]
    messages: MessageArgs,
    #[command(flatten)]
    filter: FilterArgs,
}

/// A filter from the prompt.
#[derive(Debug)]
pub struct ParsedFilter {
    pub filter: Filter,
    /// The maximum number of messages.
    pub first: Option<u64>,
    /// Whether the text was a bare expression instead of options.
    pub is_expression: bool,
}

/// Parses an expression, or options such as `--api Fetch --errors`. The dashes of the first option can be omitted.
///
/// # Errors
/// If an option is unknown or has no valid value.
pub fn parse_filter(text: &str, catalogue: &'static Catalogue) -> Result<ParsedFilter, Error> {
    let text = text.trim();
    let options = |text: &str| {
        parse_options(shlex::split(text).ok_or_else(|| Error("a quote is not closed".to_owned()))?, catalogue)
    };
    if text.is_empty() || text.starts_with('-') {
        return options(text);
    }
    let (first, rest) = text.split_once(' ').unwrap_or((text, ""));
    let is_option = FilterLine::command().get_arguments().any(|option| option.get_long() == Some(first));
    // Words such as `topic` begin both.
    let expression = parse_options(vec![format!("--where={text}")], catalogue);
    expression.map(|parsed| ParsedFilter { is_expression: true, ..parsed }).or_else(|error| {
        let is_meant = is_option && !rest.starts_with(['=', '!', '<', '>', '~']);
        options(&format!("--{text}")).map_err(|other| if is_meant { other } else { error })
    })
}

fn parse_options(words: Vec<String>, catalogue: &'static Catalogue) -> Result<ParsedFilter, Error> {
    let line = FilterLine::try_parse_from(words).map_err(|error| {
        // The first line has the reason, the others are advice for a command line.
        let text = error.to_string();
        Error(text.lines().next().unwrap_or_default().trim_start_matches("error: ").to_owned())
    })?;
    if !line.filter.port.is_empty() {
        return Err(Error("--port only works on the command line".to_owned()));
    }
    // There is only one line for the error.
    line.filter.parsed_expression(catalogue.into()).map_err(|[reason, ..]| Error(reason))?;
    let filter = line.messages.filter(&line.filter, catalogue)?;
    Ok(ParsedFilter { filter, first: line.filter.first, is_expression: false })
}

#[cfg(test)]
mod tests {
    use super::*;
    use kdissect::protocol::schema::Direction;

    #[test]
    fn filters_are_those_of_the_command_line() {
        let catalogue = Box::leak(Box::new(Catalogue::embedded()));
        let parse = |text: &str| parse_filter(text, catalogue).map_err(|Error(text)| text);
        let ParsedFilter { filter, first, .. } =
            parse("--api Fetch --topic 'a b' --responses --first 3").unwrap();
        let expected = Filter {
            apis: vec![1],
            topics: vec!["a b".to_owned()],
            direction: Some(Direction::Response),
            ..Filter::default()
        };
        assert_eq!((filter, first), (expected, Some(3)));
        assert!(parse("errors").unwrap().filter.errors);
        assert_eq!(parse("").unwrap().filter, Filter::default());
        for (text, error) in [
            ("--api Fetsh", "unknown API \"Fetsh\"; did you mean Fetch? (see `kdissect apis`)"),
            ("--topic 'a", "a quote is not closed"),
            ("--port 9092", "--port only works on the command line"),
        ] {
            assert_eq!(parse(text).unwrap_err(), error);
        }
        assert!(parse("--nonsense").unwrap_err().contains("--nonsense"));
    }
}

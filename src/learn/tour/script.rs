//! The format of scripts.
//!
//! ```text
//! title: First messages
//! about: One sentence.
//!
//! ## The title of a step
//!
//! A paragraph with a *term*, `code`, and values: {size}, {hello:ClientSoftwareName}.
//!
//! > hello = ApiVersions request 1 by order-service
//! size
//! correlation_id
//!
//! ? correlation_id = answer:correlation_id
//! ```
//!
//! `>` selects a message, gives it a name, and shows the fields below it. A response is `response to hello`;
//! `> hello` alone shows more of a message that has a name. `?` is a check. A `*term*` must be in the glossary,
//! and exercises may use it from then on. With the line `skips: marked` below the title, excerpts name the fields
//! that the tour leaves out.

use super::ScriptError;

/// A script, line by line.
#[derive(Debug)]
pub struct Script<'s> {
    pub title: String,
    pub about: String,
    pub marks_skips: bool,
    pub steps: Vec<StepText<'s>>,
}

/// A step of a script.
#[derive(Debug)]
pub struct StepText<'s> {
    pub title: &'s str,
    pub parts: Vec<(usize, PartText<'s>)>,
}

/// A part of a step. Each has the number of its first line beside it.
#[derive(Debug)]
pub enum PartText<'s> {
    Paragraph(String),
    Excerpt(ExcerptText<'s>),
    /// Two values that must be equal.
    Check(&'s str, &'s str),
}

/// Some fields of a message.
#[derive(Debug)]
pub struct ExcerptText<'s> {
    /// The name of the message.
    pub name: &'s str,
    /// The message, if the name is new.
    pub selector: Option<Selector<'s>>,
    pub fields: Vec<&'s str>,
}

/// Selects a message of a recording.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Selector<'s> {
    /// A request: its API, its number among those of the API (from 1), and its client id, if given. Only
    /// requests with that client id count.
    Request(&'s str, usize, Option<&'s str>),
    /// The response to a request, which is given by its name or its selector.
    ResponseTo(&'s str),
}

impl<'s> Script<'s> {
    /// Reads a script.
    pub fn read(text: &'s str) -> Result<Script<'s>, ScriptError> {
        let mut script =
            Script { title: String::new(), about: String::new(), marks_skips: false, steps: Vec::new() };
        let mut lines = text.lines().enumerate().map(|(index, line)| (index + 1, line.trim_end())).peekable();
        while let Some((number, line)) = lines.next() {
            let error = |reason: &str| ScriptError { line: number, reason: reason.to_owned() };
            let mut rest = std::iter::from_fn(|| lines.next_if(|(_, line)| !line.is_empty()));
            if line.is_empty() {
                continue;
            }
            if let Some(title) = line.strip_prefix("title: ") {
                script.title = title.to_owned();
                continue;
            }
            if let Some(about) = line.strip_prefix("about: ") {
                script.about = joined(about, rest);
                continue;
            }
            if line == "skips: marked" {
                script.marks_skips = true;
                continue;
            }
            if let Some(title) = line.strip_prefix("## ") {
                script.steps.push(StepText { title, parts: Vec::new() });
                continue;
            }
            let step = script.steps.last_mut().ok_or_else(|| error("text before the first step"))?;
            let part = if let Some(message) = line.strip_prefix("> ") {
                let (name, selector) = match message.split_once(" = ") {
                    None => (message, None),
                    Some((name, selector)) => {
                        let selector = Selector::read(selector);
                        (name, Some(selector.ok_or_else(|| error("no selector of a message"))?))
                    }
                };
                PartText::Excerpt(ExcerptText {
                    name,
                    selector,
                    fields: rest.map(|(_, field)| field).collect(),
                })
            } else if let Some(check) = line.strip_prefix("? ") {
                let (left, right) = check.split_once(" = ").ok_or_else(|| error("a check without ="))?;
                PartText::Check(left, right)
            } else {
                PartText::Paragraph(joined(line, rest.by_ref()))
            };
            step.parts.push((number, part));
        }
        Ok(script)
    }
}

/// Joins the lines of a paragraph.
fn joined<'s>(first: &str, rest: impl Iterator<Item = (usize, &'s str)>) -> String {
    rest.fold(first.to_owned(), |text, (_, line)| text + " " + line)
}

impl<'s> Selector<'s> {
    /// Reads `Fetch request`, `Fetch request 2`, `Fetch request 2 by billing-service` or `response to fetch`.
    pub fn read(text: &'s str) -> Option<Selector<'s>> {
        if let Some(name) = text.strip_prefix("response to ") {
            return Some(Selector::ResponseTo(name));
        }
        let (text, client) = match text.split_once(" by ") {
            Some((text, client)) => (text, Some(client)),
            None => (text, None),
        };
        let (api, number) = text.split_once(" request")?;
        let number = if number.is_empty() { 1 } else { number.trim_start().parse().ok()? };
        Some(Selector::Request(api, number, client))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn selectors() {
        assert_eq!(Selector::read("Fetch request"), Some(Selector::Request("Fetch", 1, None)));
        assert_eq!(Selector::read("Fetch request 2 by me"), Some(Selector::Request("Fetch", 2, Some("me"))));
        assert_eq!(Selector::read("response to fetch"), Some(Selector::ResponseTo("fetch")));
        assert_eq!(Selector::read("Fetch"), None);
        assert_eq!(Selector::read("Fetch request two"), None);
    }

    #[test]
    fn errors_have_a_line() {
        let error = |text| Script::read(text).unwrap_err().to_string();
        assert_eq!(error("title: A\n\ntext"), "line 3 of the script: text before the first step");
        assert_eq!(error("## A\n> a = b"), "line 2 of the script: no selector of a message");
        assert_eq!(error("## A\n\n? a"), "line 3 of the script: a check without =");
    }
}

//! The keys that set the filter, and the text that shows it.

use super::entry::Form;
use super::list::LOGS_ARE_NOT_SEARCHED;
use super::opened::Opened;
use super::prompt::{ParsedFilter, Purpose, parse_filter};
use super::state::Explorer;
use crate::cli::arguments::given::GivenOption;
use crate::cli::exit::Error;
use kdissect::query::expression::{Equality, NoCondition, conditions_for};
use kdissect::render::message::element_key::ElementKey;
use kdissect::support::escape;

/// The text of a filter; empty if there is none.
#[derive(Default)]
pub struct FilterText {
    /// For the prompt.
    pub typed: String,
    /// As the options of a command line, which people learn by seeing them.
    pub options: String,
}

impl FilterText {
    /// The text of the filter on the command line.
    pub fn of_options(given: &[GivenOption]) -> FilterText {
        let filters = given.iter().filter(|given| given.long != "time");
        let options =
            Vec::from_iter(filters.map(|given| option(&given.long, given.value.as_deref()))).join(" ");
        FilterText { typed: options.clone(), options }
    }
}

/// An option, quoted for the prompt and for a POSIX shell.
fn option(long: &str, value: Option<&str>) -> String {
    let Some(value) = value else { return format!("--{long}") };
    let separator = if value.starts_with('-') { '=' } else { ' ' };
    // A value that cannot be printed must still survive an edit in the prompt.
    let word =
        escape::posix_word(value).unwrap_or_else(|| shlex::try_quote(value).unwrap_or_default().into_owned());
    format!("--{long}{separator}{word}")
}

impl Explorer {
    /// Opens the prompt with the active filter, or with the text whose mistake is to be corrected.
    pub(super) fn edit_filter(&mut self) {
        let text = self.rejected_filter.take().unwrap_or_else(|| self.list.filter_text.typed.clone());
        self.prompt(Purpose::Filter, text);
    }

    /// Replaces the filter with one as it is typed in the prompt.
    pub(super) fn apply_filter(&mut self, typed: &str) {
        let typed = typed.trim();
        let ParsedFilter { filter, first, is_expression } = match parse_filter(typed, self.catalogue) {
            Ok(parsed) => parsed,
            Err(Error(reason)) => {
                self.status = reason;
                self.rejected_filter = Some(typed.to_owned());
                return;
            }
        };
        let options = if typed.is_empty() || typed.starts_with('-') {
            typed.to_owned()
        } else if is_expression {
            option("where", Some(typed))
        } else {
            format!("--{typed}")
        };
        self.rejected_filter = None;
        self.search = None;
        self.list.set_filter(filter, first, FilterText { typed: typed.to_owned(), options });
    }

    /// Applies a filter, or removes it if it is the active one.
    pub(super) fn toggle_filter(&mut self, typed: &str) {
        self.apply_filter(if self.list.filter_text.typed == typed { "" } else { typed });
    }

    /// Shows only the connection of the selected message.
    pub(super) fn filter_by_connection(&mut self) {
        self.open();
        match self.opened.as_ref().map(|opened| opened.entry.message.facts.connection) {
            None => {}
            Some(0) => self.status = "only the messages of a capture have a connection".to_owned(),
            Some(connection) => self.toggle_filter(&format!("connection == {connection}")),
        }
    }

    /// Opens the prompt with an expression for the selected field.
    pub(super) fn filter_by_field(&mut self) {
        self.open();
        if self.opened.as_ref().is_some_and(|opened| matches!(opened.entry.form, Form::Part { .. })) {
            self.status = LOGS_ARE_NOT_SEARCHED.to_owned();
            return;
        }
        let Some(opened) = self.opened.take() else { return };
        let expression = self.expression(&opened);
        self.opened = Some(opened);
        let reason = match expression {
            Ok(text) => return self.prompt(Purpose::Filter, text),
            Err(NoCondition::Secret) => "a secret never becomes a filter",
            Err(NoCondition::TooLong) => {
                "this value is too long for a filter; press f and use --grep with a part of it"
            }
            Err(NoCondition::NotComparable) => "a filter cannot compare this line; select another field",
        };
        self.status = reason.to_owned();
    }

    /// The expression for the selected field, or for the key of the selected element. It matches the message.
    fn expression(&mut self, opened: &Opened) -> Result<String, NoCondition> {
        let node = opened.node().ok_or(NoCondition::NotComparable)?;
        let view = self.opener.view(opened);
        let fields = ElementKey::of(view, node).map_or_else(|| vec![node], |key| key.fields);
        let mut conditions = Vec::new();
        for field in fields {
            conditions.push(self.condition(opened, field)?);
        }
        // Most topics have a partition with this number.
        if matches!(&conditions[..], [only] if only.name == "partition") {
            let around = view.tree.ancestors(node);
            let keys = around.filter_map(|element| ElementKey::of(view, element)).flat_map(|key| key.fields);
            let mut of_keys = keys.filter_map(|field| self.condition(opened, field).ok());
            if let Some(topic) = of_keys.find(|condition| condition.name == "topic") {
                conditions.insert(0, topic);
            }
        }
        let all = Vec::from_iter(conditions.iter().map(Equality::to_string)).join(" && ");
        let of_one_partition = format!("any({all})");
        let has_partition = conditions.iter().any(|condition| condition.name == "partition");
        let is_joined = conditions.len() > 1 && has_partition && self.would_match(opened, &of_one_partition);
        Ok(if is_joined { of_one_partition } else { all })
    }

    fn condition(&mut self, opened: &Opened, field: usize) -> Result<Equality, NoCondition> {
        let view = self.opener.view(opened);
        let path = view.explainer().path(field);
        let proposals = conditions_for(view.tree, view.data(), &opened.names, field, &path)?;
        let matching =
            proposals.into_iter().find(|condition| self.would_match(opened, &condition.to_string()));
        matching.ok_or(NoCondition::NotComparable)
    }

    fn would_match(&mut self, opened: &Opened, expression: &str) -> bool {
        parse_filter(expression, self.catalogue)
            .is_ok_and(|parsed| self.list.would_match(parsed.filter, opened.index))
    }
}

//! Finds the messages that `--with` adds to those that the filters select. They can come earlier, so the captures
//! are read for that first.

use std::io;
use std::net::IpAddr;
use std::ops::RangeInclusive;

use super::Inputs;
use super::capture_reader::{reader, say_notes};
use super::selectors::Task;
use crate::cli::account::RunAccount;
use crate::cli::arguments::options::Args;
use crate::cli::arguments::settings;
use crate::cli::budget;
use crate::cli::exit::Error;
use kdissect::capture::{CaptureNote, Identity, Message, Needs, TopicNames};
use kdissect::protocol::layout::Catalogue;
use kdissect::query::Filter;
use kdissect::support::budget::{Share, Table};
use kdissect::support::escape;
use kdissect::{CaptureInput, Sink};

/// How a message relates to the selected ones.
#[derive(Clone, Debug)]
pub enum Relation {
    /// It is the request or the response of one.
    Pair,
    /// It is part of the client's last exchange of this API before the first one.
    Previous(String),
    /// It is part of the client's first exchange of this API after the first one.
    Next(String),
}

/// Parses a value of `--with`.
pub fn relation(text: &str) -> Result<Relation, String> {
    match text.trim().split_once(':') {
        None if text.trim() == "pair" => Ok(Relation::Pair),
        Some(("previous", api)) => Ok(Relation::Previous(api.to_owned())),
        Some(("next", api)) => Ok(Relation::Next(api.to_owned())),
        _ => Err(format!("expected pair, previous:API or next:API, not {}", escape::quoted(text))),
    }
}

/// The numbers of the selected and the related messages. `None` if the filter needs no replacement.
///
/// # Errors
/// If an API is unknown, or the inputs cannot be read twice.
pub fn numbers(
    args: &Args,
    filter: &Filter,
    inputs: &[CaptureInput],
    catalogue: &Catalogue,
    account: &RunAccount,
) -> Result<Option<Vec<RangeInclusive<u64>>>, Error> {
    if args.output.with.is_empty() {
        return Ok(None);
    }
    let reads_standard_input = args.files.is_empty() || args.files.iter().any(|path| path.as_os_str() == "-");
    let is_piped = reads_standard_input && !super::redirected::is_file("-".as_ref());
    if is_piped || inputs.iter().any(|input| input.size.is_none()) {
        return Err(Error("--with reads a capture twice; save it to a file first".to_owned()));
    }
    let mut search = Search {
        wanted: &filter.numbers,
        most: args.filter.first.filter(|_| filter.numbers.is_empty()),
        selected: Vec::new(),
        last: 0,
        topics: args.output.fields.as_ref().map_or(&[], |fields| &fields.topics),
        has_pairs: false,
        previous: Vec::new(),
        next: Vec::new(),
        latest: Table::new(budget::get().account(Share::Tables, "--with may have missed earlier messages")),
        first: None,
        unanswered: 0,
        found: Vec::new(),
    };
    for relation in &args.output.with {
        match relation {
            Relation::Pair => search.has_pairs = true,
            Relation::Previous(api) => search.previous.push(settings::api(catalogue, api)?.key),
            Relation::Next(api) => search.next.push(settings::api(catalogue, api)?.key),
        }
    }
    let again = Inputs::open(Task::Show, &args.files, &args.input, account)?.captures;
    // Faults of the input are reported when it is shown.
    // The search applies the numbers itself, since it can only stop at a message that the reader passes on.
    let others = if filter.numbers.is_empty() { filter.clone() } else { Filter::default() };
    let (outcome, _) =
        reader(catalogue, &args.filter, account)?.filter(&others).read_until_error(again, &mut search);
    if search.selected.is_empty() {
        // The filter explains why.
        return Ok(None);
    }
    say_notes(outcome.filter_notes);
    say_notes(outcome.blind_spots);
    say_notes(outcome.looseness);
    let is_complete = search.has_enough();
    let mut numbers = ranges([search.selected, search.found].concat());
    if !is_complete {
        // They get a note.
        numbers.extend(filter.numbers.iter().filter(|range| *range.start() > search.last).cloned());
    }
    Ok(Some(numbers))
}

/// Joins consecutive numbers.
fn ranges(mut numbers: Vec<u64>) -> Vec<RangeInclusive<u64>> {
    numbers.sort_unstable();
    numbers.chunk_by(|one, next| next - one <= 1).map(|run| run[0]..=run[run.len() - 1]).collect()
}

/// An address and a client id.
type Client = (IpAddr, String);
/// An API key, and a connection or `None` for any.
type Channel = (i16, Option<u64>);

struct Search<'s> {
    /// The numbers of `--message`, and the limit of `--first`.
    wanted: &'s [RangeInclusive<u64>],
    most: Option<u64>,
    /// The numbers of the messages that the filters select, in ascending order.
    selected: Vec<u64>,
    /// The number of the last message read.
    last: u64,
    /// Exchanges that are only about other topics are not related.
    topics: &'s [String],
    has_pairs: bool,
    previous: Vec<i16>,
    /// The APIs whose next exchange has not been found yet.
    next: Vec<i16>,
    /// The request and the response of the latest exchanges.
    latest: Table<(Client, Channel), [u64; 2]>,
    /// The number and the client of the first selected message.
    first: Option<(u64, Client)>,
    /// The number of selected requests whose response is still to come.
    unanswered: u64,
    found: Vec<u64>,
}

fn client(message: &Message<'_>) -> Client {
    (message.ends()[0].address, message.client_id.unwrap_or_default().to_owned())
}

impl Search<'_> {
    fn is_selected(&self, number: u64) -> bool {
        self.selected.binary_search(&number).is_ok()
    }

    fn has_enough(&self) -> bool {
        self.most == Some(self.selected.len() as u64)
    }

    fn relate(&mut self, message: &Message<'_>) {
        self.last = message.number;
        if self.first.is_none() && self.is_selected(message.number) {
            self.begin(message);
        }
        if self.has_pairs {
            self.pair(message);
        }
        if let Some((request, api)) = message.response_to.zip(message.heading.api_key) {
            self.exchange(request, api, message);
        }
    }

    fn begin(&mut self, first: &Message<'_>) {
        for api in &self.previous {
            // Processes can share a client id, but not a connection.
            let latest = |connection| self.latest.get(&(client(first), (*api, connection)));
            self.found.extend(latest(Some(first.connection)).or(latest(None)).into_iter().flatten());
        }
        self.first = Some((first.number, client(first)));
    }

    fn pair(&mut self, message: &Message<'_>) {
        let is_selected = self.is_selected(message.number);
        match message.response_to {
            Some(request) if self.is_selected(request) => {
                self.unanswered = self.unanswered.saturating_sub(1);
                self.found.extend((!is_selected).then_some(message.number));
            }
            Some(request) if is_selected => self.found.push(request),
            None if is_selected && matches!(message.identity, Identity::Request) => {
                self.unanswered += u64::from(message.heading.answered);
            }
            _ => {}
        }
    }

    fn exchange(&mut self, request: u64, api: i16, response: &Message<'_>) {
        let topics = &response.summary.topics;
        let is_wanted = self.topics.is_empty() || topics.iter().any(|topic| self.topics.contains(topic));
        if !is_wanted && response.tree.names_topics() {
            return;
        }
        match &self.first {
            None if self.previous.contains(&api) => {
                for connection in [Some(response.connection), None] {
                    self.latest.insert((client(response), (api, connection)), [request, response.number]);
                }
            }
            Some((first, own))
                if self.next.contains(&api) && request > *first && *own == client(response) =>
            {
                self.next.retain(|other| *other != api);
                self.found.extend([request, response.number]);
            }
            _ => {}
        }
    }
}

impl Sink for Search<'_> {
    fn message(&mut self, message: &mut Message<'_>, _: &TopicNames) -> io::Result<()> {
        let number = message.number;
        let is_wanted = self.wanted.is_empty() || self.wanted.iter().any(|range| range.contains(&number));
        if is_wanted && !self.has_enough() {
            self.selected.push(number);
        }
        self.relate(message);
        let is_past = !self.wanted.is_empty() && self.wanted.iter().all(|range| *range.end() <= number);
        if (is_past || self.has_enough()) && self.unanswered == 0 && self.next.is_empty() {
            // An error is how a sink stops the reader.
            return Err(io::Error::other("all related messages are found"));
        }
        Ok(())
    }

    fn needs(&self) -> Needs {
        Needs { order: true, ..Needs::default() }
    }

    fn skip(&mut self, message: &Message<'_>, _: &TopicNames) {
        self.relate(message);
    }

    // Notes are shown with the messages.
    fn see_note(&mut self, _: &CaptureNote) -> bool {
        false
    }
}

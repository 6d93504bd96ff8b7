//! The messages of captures that match filters, for commands that then read the captures again and copy them.

use std::io;
use std::path::PathBuf;

use super::capture_reader::{read, reader, say_notes};
use super::packet_files::Failure;
use super::sources::captures;
use crate::cli::account::RunAccount;
use crate::cli::arguments::filter::FilterArgs;
use crate::cli::budget;
use crate::cli::exit::Error;
use kdissect::capture::copy::CopyPlan;
use kdissect::capture::tcp::Opening;
use kdissect::capture::{
    ClosedConnection, Message, MessageNumbers, Needs, SelectedConnections, Selection, TopicNames,
};
use kdissect::protocol::layout::Catalogue;
use kdissect::query::Filter;
use kdissect::query::reader::{WHOLE_MESSAGES, report_encrypted};
use kdissect::support::budget::{Account, Share};
use kdissect::{Note, Outcome, Sink};

/// The memory that a connection takes in a [`Selection`], and a packet with a comment, in bytes.
const CONNECTION: usize = 200;
const PACKET: usize = 24;

/// What matches the filters.
pub struct Found {
    /// The connections of the messages.
    pub connections: SelectedConnections,
    /// The numbers of packets and of the messages that they complete, in ascending order.
    pub packets: Vec<(u64, u64)>,
    /// Whether the captures have secrets of TLS sessions.
    pub has_secrets: bool,
    /// Whether any message of the captures has a password or a token.
    pub has_credentials: bool,
    /// Whether any of the messages is malformed.
    pub is_malformed: bool,
    /// The messages, and their requests.
    numbers: MessageNumbers,
}

impl Found {
    /// Reads captures and finds the messages that match. `options` has the options for reading.
    /// [`Found::packets`] is only filled if `needs_packets`.
    ///
    /// # Errors
    /// If an input cannot be read, or nothing matches.
    pub fn search(
        files: &[PathBuf],
        filter: &Filter,
        options: &FilterArgs,
        catalogue: &'static Catalogue,
        needs_packets: bool,
        account: &RunAccount,
    ) -> Result<Found, Failure> {
        let room = |what| budget::get().account(Share::Tables, what);
        let mut search = Search {
            connections: Selection::default(),
            packets: Vec::new(),
            numbers: MessageNumbers::default(),
            has_credentials: false,
            wants_whole_connections: filter.selects_whole_connections() && options.first.is_none(),
            for_attempts: options.first.is_none().then(|| filter.clone()),
            has_attempts_in_period: false,
            names_connections: *filter != Filter::default(),
            has_encrypted: false,
            lacks_secrets: false,
            account: account.clone(),
            for_connections: room("later connections cannot be selected"),
            for_packets: needs_packets.then(|| room("later packets have no comments")),
        };
        let read = read_messages(files, filter, options.first, options, catalogue, &mut search, account)?;
        if search.numbers.is_empty() && !search.has_result_without_messages() {
            if search.lacks_secrets {
                let text = "some connections use TLS, and their messages cannot be read; pass the secrets with --keylog";
                return Err(Error(text.to_owned()).into());
            }
            // The reasons of a filter have been shown.
            let text = if read.is_filtered_out { "" } else { "no message matches" };
            return Err(Error(text.to_owned()).into());
        }
        if read.surplus.has_topics || read.surplus.has_rows || read.looseness.is_some() {
            say_notes([WHOLE_MESSAGES]);
        }
        search.packets.sort_unstable();
        Ok(Found {
            connections: search.connections.finish(),
            packets: search.packets,
            has_secrets: read.has_secrets,
            has_credentials: search.has_credentials,
            is_malformed: read.is_malformed,
            numbers: search.numbers,
        })
    }

    /// Whether a message matches, or is the request or response that belongs to one.
    pub fn has(&self, message: &Message<'_>) -> bool {
        let is_answer = message.response_to.is_some_and(|request| self.numbers.has(request));
        is_answer || self.numbers.has(message.number)
    }

    /// Reads the captures again, to plan a copy of only the messages that it [has](Found::has).
    ///
    /// # Errors
    /// If an input cannot be read.
    pub fn plan(
        &self,
        files: &[PathBuf],
        filter: &Filter,
        options: &FilterArgs,
        catalogue: &'static Catalogue,
        account: &RunAccount,
    ) -> Result<CopyPlan, Failure> {
        let mut planner =
            Planner { found: self, filter, first: options.first, plan: CopyPlan::new(budget::get()) };
        read_messages(files, &Filter::default(), None, options, catalogue, &mut planner, account)?;
        Ok(planner.plan)
    }
}

/// Reads the messages that match.
///
/// # Errors
/// If an input cannot be read, or `shown` fails.
fn read_messages(
    files: &[PathBuf],
    filter: &Filter,
    first: Option<u64>,
    options: &FilterArgs,
    catalogue: &'static Catalogue,
    shown: &mut (dyn Sink + Send),
    account: &RunAccount,
) -> Result<Outcome, Failure> {
    let reader = reader(catalogue, options, account)?.filter(filter).first(first).without_records();
    let (outcome, result) = read(reader, captures(files, account)?, shown, account);
    result?;
    Ok(outcome)
}

/// Collects what matches.
struct Search {
    connections: Selection,
    packets: Vec<(u64, u64)>,
    numbers: MessageNumbers,
    has_credentials: bool,
    /// Whether connections are selected whatever their messages are.
    wants_whole_connections: bool,
    /// The filter for failed attempts to connect, if they are wanted. They tell a broker that is down from a frozen one.
    for_attempts: Option<Filter>,
    /// Whether a period has such attempts. During an outage, it may have nothing else.
    has_attempts_in_period: bool,
    /// Whether there is a filter. Otherwise TLS must be on a port of Kafka to be selected.
    names_connections: bool,
    /// Whether a connection was selected whose messages cannot be decrypted.
    has_encrypted: bool,
    /// Whether there is such a connection, selected or not.
    lacks_secrets: bool,
    account: RunAccount,
    for_connections: Account,
    for_packets: Option<Account>,
}

impl Sink for Search {
    fn see(&mut self, message: &Message<'_>, _: &TopicNames) {
        self.has_credentials =
            self.has_credentials || !message.tree.nodes.is_empty() && message.tree.holds_secret(0);
    }

    fn message(&mut self, message: &mut Message<'_>, _: &TopicNames) -> io::Result<()> {
        self.connections.select(message.connection);
        self.numbers.add(message.number);
        if let Some(request) = message.response_to {
            self.numbers.add(request);
        }
        if self.for_packets.as_mut().is_some_and(|account| account.take(PACKET)) {
            self.packets.push((message.last.number, message.number));
        }
        Ok(())
    }

    fn note(&mut self, note: &Note) -> io::Result<()> {
        if note.failed_input.is_some() {
            self.account.note(note);
        }
        Ok(())
    }

    fn needs(&self) -> Needs {
        Needs { order: true, ..Needs::default() }
    }

    fn connection(&mut self, _: u64, opening: &Opening) {
        if self.for_connections.take(CONNECTION) {
            self.connections.open(opening);
        }
    }

    fn see_closed(&mut self, connection: &ClosedConnection) {
        if let Some(filter) = &self.for_attempts
            && connection.failure.is_some()
            && connection.is_kafka_port
            && filter.wants_empty(connection)
        {
            self.has_attempts_in_period |= filter.has_period();
            self.connections.select(connection.number);
        }
        if connection.hides_messages()
            && (connection.is_kafka_port || self.names_connections && self.wants_whole_connections)
        {
            self.lacks_secrets = true;
            // Whatever the filter, it selects connections by their messages.
            if !self.wants_whole_connections {
                report_encrypted(connection, budget::get());
            }
            // Only a copy of the packets is of use without the secrets.
            if self.wants_whole_connections && self.for_packets.is_some() {
                self.has_encrypted = true;
                self.connections.select(connection.number);
            }
        }
    }

    fn has_result_without_messages(&self) -> bool {
        self.has_encrypted || self.has_attempts_in_period
    }
}

/// Collects the plan of a copy.
struct Planner<'p> {
    found: &'p Found,
    filter: &'p Filter,
    first: Option<u64>,
    plan: CopyPlan,
}

impl Sink for Planner<'_> {
    fn message(&mut self, message: &mut Message<'_>, _: &TopicNames) -> io::Result<()> {
        self.plan.add_message(message, self.found.has(message));
        Ok(())
    }

    fn needs(&self) -> Needs {
        Needs { order: true, ..Needs::default() }
    }

    fn see_closed(&mut self, connection: &ClosedConnection) {
        self.plan.add_closed(connection, self.first.is_none() && self.filter.wants_empty(connection));
    }
}

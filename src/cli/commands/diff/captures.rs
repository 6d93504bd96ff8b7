//! Reads one side or both from a capture.

use std::collections::BTreeSet;
use std::io;

use super::conversation::Conversation;
use super::message::Compared;
use super::sides::Reading;
use crate::cli::account::RunAccount;
use crate::cli::exit::Error;
use crate::cli::inputs::capture_reader::read;
use crate::cli::terminal::streams::written;
use kdissect::capture::diagnosis::Hints;
use kdissect::capture::framing::SkipReason;
use kdissect::capture::{
    self, CaptureNote, ClosedConnection, Gap, Gaps, Identity, LegUse, NeededNames, Needs, TopicNames,
};
use kdissect::inspect::diff::{Side, Turn};
use kdissect::protocol::layout::Catalogue;
use kdissect::{CaptureInput, Note, Sink};

/// The number of connections that an error lists.
const CONNECTIONS_NAMED: usize = 10;

/// Reads the messages with these numbers.
pub fn messages<const N: usize>(
    Reading { args, decoder, account }: Reading<'_>,
    input: CaptureInput,
    numbers: [u64; N],
) -> Result<[Compared; N], Error> {
    let (name, catalogue) = (input.name.clone(), decoder.catalogue());
    let filter = args.filter(catalogue)?;
    let picked = Vec::from_iter(numbers.map(|number| (number, None)));
    let mut picker = MessagePicker { copier: Copier::new(&name, catalogue), picked, account };
    let reader = args.reader(catalogue, &filter, account)?.first(numbers.into_iter().max());
    let (outcome, result) = read(reader, vec![input], &mut picker, account);
    written(result)?;
    if let Some((number, _)) = picker.picked.iter().find(|(_, message)| message.is_none()) {
        return Err(Error(if *number > outcome.messages {
            format!("{name}: no message {number}: the capture has {}", outcome.messages)
        } else {
            format!("{name}: message {number} does not match the filters")
        }));
    }
    let mut found = picker.picked.into_iter().filter_map(|(_, message)| message);
    Ok(numbers.map(|_| found.next().expect("each number has its message")))
}

/// Reads the connections with these numbers. `None` stands for all.
pub fn conversations<const N: usize>(
    Reading { args, decoder, account }: Reading<'_>,
    input: CaptureInput,
    numbers: [Option<u64>; N],
) -> Result<[Conversation; N], Error> {
    let (name, catalogue) = (input.name.clone(), decoder.catalogue());
    let empty = |number: Option<u64>| {
        let name = number.map_or_else(|| name.clone(), |number| format!("{name}, connection {number}"));
        (number, Conversation::of_capture(name))
    };
    let mut picker = ConnectionPicker {
        copier: Copier::new(&name, catalogue),
        picked: numbers.map(empty),
        of_kafka: BTreeSet::new(),
        gaps: Gaps::default(),
        account,
    };
    written(
        read(args.reader(catalogue, &args.filter(catalogue)?, account)?, vec![input], &mut picker, account).1,
    )?;
    let ConnectionPicker { picked, of_kafka, gaps, .. } = picker;
    if let Some(absent) =
        numbers.iter().flatten().find(|number| !of_kafka.contains(number) && !gaps.has_connection(**number))
    {
        let others = connections(&of_kafka);
        return Err(Error(format!(
            "{name}: no connection {absent} with Kafka messages: the capture has {others}"
        )));
    }
    Ok(picked.map(|(number, mut conversation)| {
        conversation.has_gaps = number.map_or(gaps.are_anywhere(), |number| gaps.are_in(number, None));
        conversation
    }))
}

/// `the connections 1, 2, 5`.
fn connections(numbers: &BTreeSet<u64>) -> String {
    let named = Vec::from_iter(numbers.iter().take(CONNECTIONS_NAMED).map(u64::to_string)).join(", ");
    match numbers.len() {
        0 => "none".to_owned(),
        1 => format!("only connection {named}"),
        2..=CONNECTIONS_NAMED => format!("the connections {named}"),
        all => format!("the connections {named} and {} more", all - CONNECTIONS_NAMED),
    }
}

/// Copies messages out of a capture.
pub struct Copier<'c> {
    capture: &'c str,
    catalogue: &'c Catalogue,
    hints: Hints,
}

impl<'c> Copier<'c> {
    pub fn new(capture: &'c str, catalogue: &'c Catalogue) -> Copier<'c> {
        Copier { capture, catalogue, hints: Hints::default() }
    }

    pub fn copy(&mut self, message: &capture::Message<'_>, names: &TopicNames) -> Compared {
        let guess =
            if matches!(message.identity, Identity::Unmatched(_)) { " (its API is a guess)" } else { "" };
        let name = format!("{}, message {}{guess}", self.capture, message.number);
        let own = Compared::new(name, message.number, message.frame, message.heading.clone());
        let names = names.of_message(message.tree, message.tree.data(message.frame.bytes));
        let diagnosis = self.hints.diagnose_message(self.catalogue, message);
        let mut own = own.undecoded(message.tree);
        own.was_sound |= is_cut_short(message) && !message.is_malformed();
        Compared { names, diagnosis: diagnosis.map(Box::new), ..own }
    }
}

/// Whether the connection or the capture ended within a message. Its rest was not missed, since it never came.
fn is_cut_short(message: &capture::Message<'_>) -> bool {
    message.interrupted_by.is_some() || message.is_unfinished
}

/// Takes messages out of a capture by their numbers.
struct MessagePicker<'p> {
    copier: Copier<'p>,
    picked: Vec<(u64, Option<Compared>)>,
    account: &'p RunAccount,
}

impl Sink for MessagePicker<'_> {
    fn message(&mut self, message: &mut capture::Message<'_>, names: &TopicNames) -> io::Result<()> {
        if let Some((_, picked)) = self.picked.iter_mut().find(|(number, _)| *number == message.number) {
            *picked = Some(self.copier.copy(message, names));
        }
        Ok(())
    }

    fn note(&mut self, note: &Note) -> io::Result<()> {
        self.account.note(note);
        Ok(())
    }

    fn needs(&self) -> Needs {
        Needs { order: true, names: Some(NeededNames::OF_MESSAGES), ..Needs::default() }
    }
}

/// A message of a capture as one side of a comparison.
pub fn side<'m>(message: &'m capture::Message<'_>) -> Side<'m> {
    Side { tree: message.tree, data: message.tree.data(message.frame.bytes), heading: message.heading }
}

/// Takes the messages of connections out of a capture.
struct ConnectionPicker<'p, const N: usize> {
    copier: Copier<'p>,
    picked: [(Option<u64>, Conversation); N],
    /// The connections that have messages, or can hide them in TLS.
    of_kafka: BTreeSet<u64>,
    gaps: Gaps,
    account: &'p RunAccount,
}

impl<const N: usize> Sink for ConnectionPicker<'_, N> {
    fn message(&mut self, message: &mut capture::Message<'_>, names: &TopicNames) -> io::Result<()> {
        self.of_kafka.insert(message.connection);
        if !is_cut_short(message) || message.not_kept > 0 {
            self.gaps.add_message(message);
        }
        for (number, conversation) in &mut self.picked {
            if number.is_none_or(|number| number == message.connection) && conversation.has_room() {
                let turn = Turn::of(side(message), message.connection, message.client_id);
                conversation.add(self.copier.copy(message, names), turn);
            }
        }
        Ok(())
    }

    fn note(&mut self, note: &Note) -> io::Result<()> {
        self.gaps.add_text(note);
        let is_picked =
            |number| self.picked.iter().any(|(picked, _)| picked.is_none_or(|picked| picked == number));
        if note.connection.is_none_or(is_picked) {
            self.account.note(note);
        }
        Ok(())
    }

    fn needs(&self) -> Needs {
        // A connection that is named can be either leg of a relay.
        let legs = self.picked.iter().all(|(number, _)| number.is_none()).then_some(LegUse::ClientOnly);
        Needs { order: true, names: Some(NeededNames::OF_MESSAGES), legs, ..Needs::default() }
    }

    fn skip(&mut self, message: &capture::Message<'_>, _: &TopicNames) {
        self.of_kafka.insert(message.connection);
    }

    fn see_note(&mut self, note: &CaptureNote) -> bool {
        if !matches!(note, CaptureNote::Skipped { reason: SkipReason::Midway, .. }) {
            self.gaps.add_note(note);
        }
        !matches!(note, CaptureNote::Unanswered { .. })
    }

    fn see_closed(&mut self, connection: &ClosedConnection) {
        if connection.hides_messages() && connection.is_kafka_port {
            self.of_kafka.insert(connection.number);
        }
        self.gaps.add_closed(connection);
    }

    fn skip_closed(&mut self, connection: &ClosedConnection) {
        self.gaps.forget(connection.number);
    }

    fn see_gap(&mut self, gap: &Gap) {
        self.gaps.add_gap(gap);
    }

    fn is_done(&self) -> bool {
        self.picked.iter().all(|(_, conversation)| !conversation.has_room())
    }
}

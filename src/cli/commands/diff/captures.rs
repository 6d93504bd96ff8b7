//! Reads the two sides from one capture or from two.

use std::collections::BTreeSet;
use std::io;

use super::conversation::Conversation;
use super::message::Message;
use super::{DiffArgs, FrameNumbers, Sides};
use crate::cli::account::RunAccount;
use crate::cli::arguments::options::InputArg;
use crate::cli::exit::Error;
use crate::cli::inputs::capture_reader::{read, reader_with};
use crate::cli::inputs::key_log::key_log;
use crate::cli::inputs::sources::{captures, is_capture_file};
use crate::cli::terminal::streams::written;
use kdissect::capture::{
    self, CaptureNote, ClosedConnection, Gap, GapKind, Identity, NeededNames, SessionSink, TopicNames,
};
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::layout::Catalogue;
use kdissect::render::message::repair::Hints;
use kdissect::{CaptureInput, Note, Reader, Sink};

/// The number of connections that an error lists.
const CONNECTIONS_NAMED: usize = 10;

/// Whether the inputs are to be read as captures.
pub fn are_given(args: &DiffArgs) -> bool {
    if args.message.is_some() || args.connection.is_some() || !args.port.is_empty() || !args.keylog.is_empty()
    {
        return true;
    }
    let input = &args.input;
    let describes_frames = args.frame.is_some()
        || args.part.is_some()
        || input.no_size
        || input.request
        || input.response
        || !input.api.is_empty()
        || !input.hex.is_empty()
        || !input.base64.is_empty()
        || !matches!(input.input, InputArg::Auto | InputArg::Capture);
    !describes_frames && args.files.iter().any(|file| is_capture_file(file))
}

pub fn read_sides(args: &DiffArgs, decoder: &Decoder<'_>, account: &RunAccount) -> Result<Sides, Error> {
    let inputs = captures(&args.files, account)?;
    let catalogue = decoder.catalogue();
    let reader = || -> Result<Reader<'_>, Error> {
        Ok(reader_with(catalogue, &args.port, key_log(&args.keylog, account)?)
            .shows_secrets(args.show_secrets))
    };
    if let Some(numbers) = args.message {
        let wanted = by_input(numbers, &inputs, "--message")?;
        let mut messages = Vec::new();
        for (input, numbers) in inputs.into_iter().zip(wanted) {
            messages.extend(pick_messages(reader()?, input, &numbers, catalogue, account)?);
        }
        return Ok(Sides::Pair(Box::new([messages.remove(0), messages.remove(0)])));
    }
    let wanted = match (args.connection, &inputs[..]) {
        (Some(numbers), _) => by_input(numbers, &inputs, "--connection")?,
        (None, [_, _]) => vec![Vec::new(), Vec::new()],
        (None, [only]) => {
            let advice =
                "select two of its messages with --message N,M, or two connections with --connection N,M";
            return Err(Error(format!("{}: is a packet capture; {advice}", only.name)));
        }
        (None, _) => return Err(Error(format!("expected two inputs to compare, found {}", inputs.len()))),
    };
    let mut sides = Vec::new();
    for (input, numbers) in inputs.into_iter().zip(wanted) {
        sides.extend(pick_connections(reader()?, input, &numbers, catalogue, account)?);
    }
    Ok(Sides::Conversations(Box::new([sides.remove(0), sides.remove(0)])))
}

/// The numbers that an option selects in each capture.
fn by_input(numbers: FrameNumbers, inputs: &[CaptureInput], option: &str) -> Result<Vec<Vec<u64>>, Error> {
    let (a, b) = (numbers.a as u64, numbers.b as u64);
    match inputs.len() {
        1 if a != b => Ok(vec![vec![a, b]]),
        2 => Ok(vec![vec![a], vec![b]]),
        _ => Err(Error(format!("{option}: expected one capture and two different numbers, or two captures"))),
    }
}

fn pick_messages(
    reader: Reader<'_>,
    input: CaptureInput,
    numbers: &[u64],
    catalogue: &Catalogue,
    account: &RunAccount,
) -> Result<Vec<Message>, Error> {
    let name = input.name.clone();
    let picked = numbers.iter().map(|number| (*number, None)).collect();
    let mut picker = MessagePicker { copier: Copier::new(&name, catalogue), picked, seen: 0, account };
    written(read(reader.first(numbers.iter().copied().max()), vec![input], &mut picker, account).1)?;
    let absent = |number| Error(format!("{name}: no message {number}: the capture has {}", picker.seen));
    picker.picked.into_iter().map(|(number, message)| message.ok_or_else(|| absent(number))).collect()
}

/// Reads the connections with these numbers, or the only one if there are no numbers.
fn pick_connections(
    reader: Reader<'_>,
    input: CaptureInput,
    numbers: &[u64],
    catalogue: &Catalogue,
    account: &RunAccount,
) -> Result<Vec<Conversation>, Error> {
    let name = input.name.clone();
    let mut picker = ConnectionPicker {
        copier: Copier::new(&name, catalogue),
        picked: Vec::new(),
        takes_first: numbers.is_empty(),
        of_kafka: BTreeSet::new(),
        with_gaps: BTreeSet::new(),
        has_common_gap: false,
        account,
    };
    numbers.iter().for_each(|number| picker.pick(*number));
    let (outcome, result) = read(reader, vec![input], &mut picker, account);
    written(result)?;
    let ConnectionPicker { mut picked, of_kafka, with_gaps, mut has_common_gap, .. } = picker;
    if let Some(absent) =
        numbers.iter().find(|number| !of_kafka.contains(number) && !with_gaps.contains(number))
    {
        let others = connections(&of_kafka);
        return Err(Error(format!(
            "{name}: no connection {absent} with Kafka messages: the capture has {others}"
        )));
    }
    if numbers.is_empty() {
        if of_kafka.len() > 1 {
            let advice = "select one of each capture with --connection N,M";
            return Err(Error(format!("{name}: has {}; {advice}", connections(&of_kafka))));
        }
        has_common_gap |= !outcome.missing.sentences().is_empty();
        if picked.is_empty() {
            picked.push((0, Conversation::of_capture(name)));
        }
    }
    for (number, conversation) in &mut picked {
        conversation.has_gaps |= has_common_gap || with_gaps.contains(number);
    }
    Ok(picked.into_iter().map(|(_, conversation)| conversation).collect())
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
struct Copier<'c> {
    capture: &'c str,
    catalogue: &'c Catalogue,
    hints: Hints,
}

impl<'c> Copier<'c> {
    fn new(capture: &'c str, catalogue: &'c Catalogue) -> Copier<'c> {
        Copier { capture, catalogue, hints: Hints::default() }
    }

    fn copy(&mut self, message: &capture::Message<'_>, names: &TopicNames) -> Message {
        let guess =
            if matches!(message.identity, Identity::Unmatched(_)) { " (its API is a guess)" } else { "" };
        let name = format!("{}, message {}{guess}", self.capture, message.number);
        let own = Message::new(name, message.number, message.frame, message.heading.clone());
        let names = names.of_message(message.tree, message.tree.data(message.frame.bytes));
        let diagnosis = message
            .suspect()
            .and_then(|suspect| self.hints.diagnose_frame(self.catalogue, &suspect, message.lacks_size()));
        Message { names, diagnosis: diagnosis.map(Box::new), ..own.undecoded(message.tree) }
    }
}

/// Takes messages out of a capture by their numbers.
struct MessagePicker<'p> {
    copier: Copier<'p>,
    picked: Vec<(u64, Option<Message>)>,
    seen: u64,
    account: &'p RunAccount,
}

impl Sink for MessagePicker<'_> {
    fn message(&mut self, message: &mut capture::Message<'_>, names: &TopicNames) -> io::Result<()> {
        self.seen += 1;
        if let Some((_, picked)) = self.picked.iter_mut().find(|(number, _)| *number == message.number) {
            *picked = Some(self.copier.copy(message, names));
        }
        Ok(())
    }

    fn note(&mut self, note: &Note) -> io::Result<()> {
        self.account.note(note);
        Ok(())
    }

    fn session_sink(&mut self) -> Option<&mut dyn SessionSink> {
        Some(self)
    }
}

impl SessionSink for MessagePicker<'_> {
    fn needs_names(&self) -> Option<NeededNames> {
        Some(NeededNames::OF_MESSAGES)
    }
}

/// Takes the messages of connections out of a capture.
struct ConnectionPicker<'p> {
    copier: Copier<'p>,
    picked: Vec<(u64, Conversation)>,
    /// Whether the first connection with a message is picked.
    takes_first: bool,
    /// The connections that have messages, or can hide them in TLS.
    of_kafka: BTreeSet<u64>,
    with_gaps: BTreeSet<u64>,
    /// Whether messages of any connection can be missing.
    has_common_gap: bool,
    account: &'p RunAccount,
}

impl ConnectionPicker<'_> {
    fn pick(&mut self, number: u64) {
        self.picked.push((
            number,
            Conversation::of_capture(format!("{}, connection {number}", self.copier.capture)),
        ));
    }
}

impl Sink for ConnectionPicker<'_> {
    fn message(&mut self, message: &mut capture::Message<'_>, names: &TopicNames) -> io::Result<()> {
        self.of_kafka.insert(message.connection);
        if self.takes_first && self.picked.is_empty() {
            self.pick(message.connection);
        }
        if let Some((_, conversation)) =
            self.picked.iter_mut().find(|(number, _)| *number == message.connection)
        {
            conversation.has_gaps |= message.missing + message.not_kept > 0;
            conversation.add(self.copier.copy(message, names));
        }
        Ok(())
    }

    fn note(&mut self, note: &Note) -> io::Result<()> {
        self.has_common_gap |= note.is_error && note.connection.is_none();
        let is_picked = |number| self.takes_first || self.picked.iter().any(|(picked, _)| *picked == number);
        if note.connection.is_none_or(is_picked) {
            self.account.note(note);
        }
        Ok(())
    }

    fn session_sink(&mut self) -> Option<&mut dyn SessionSink> {
        Some(self)
    }
}

impl SessionSink for ConnectionPicker<'_> {
    fn needs_names(&self) -> Option<NeededNames> {
        Some(NeededNames::OF_MESSAGES)
    }

    fn see_note(&mut self, note: &CaptureNote) -> bool {
        if let CaptureNote::Skipped { connection, .. } = note {
            self.with_gaps.insert(*connection);
        }
        true
    }

    fn see_closed(&mut self, connection: &ClosedConnection) {
        if connection.hides_messages() && connection.is_kafka_port {
            self.of_kafka.insert(connection.number);
        }
        let is_one_way = connection.is_kafka && !connection.has_data[0];
        if connection.hides_messages() || connection.missing > 0 || connection.may_lack_response || is_one_way
        {
            self.with_gaps.insert(connection.number);
        }
    }

    fn see_gap(&mut self, gap: &Gap) {
        match gap {
            // Any capture begins at some point.
            Gap::Connection(gap) if gap.kind == GapKind::Beginning => {}
            Gap::Connection(gap) if gap.kind == GapKind::OmittedElsewhere => self.has_common_gap = true,
            Gap::Connection(gap) => _ = self.with_gaps.insert(gap.connection),
            Gap::Blackout(_) => self.has_common_gap = true,
        }
    }
}

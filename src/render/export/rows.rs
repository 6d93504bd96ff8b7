//! From messages to rows.

use std::collections::BTreeMap;
use std::io;
use std::net::IpAddr;

use super::identity::id_of;
use super::outcome::{Outcome, Outcomes};
use super::partitions::Partition;
use super::records::Records;
use super::selection::{MessageFilter, RowCounts, RowSelection};
use super::table::{COMMON, Cell, ERRORS, MESSAGES, Table};
use super::waiting::{Decoding, Waiting, WaitingMessage};
use crate::capture::walk::{Found, Place, Places, Walk};
use crate::capture::{Identity, Message, Time, TopicNames};
use crate::protocol::api_keys::PRODUCE;
use crate::protocol::decode::records::DecodedRecord;
use crate::protocol::decode::{Decoder, Frame, Interpretation};
use crate::protocol::layout::{Catalogue, Kind, Marks};
use crate::protocol::schema::Direction;
use crate::protocol::tree::{Data, Limits, Tree};
use crate::support::budget::{Budget, Share};

/// What is incomplete if records exceed the budget.
pub(super) const NOT_DECODED: &str = "some records are too large to be decoded";

/// The message of a capture, or the batch of a log segment, that a row comes from.
pub struct Origin<'o> {
    /// The number of the segment, from 1; 0 for captures.
    pub(super) segment: u64,
    pub(super) number: u64,
    pub(super) time: Option<Time>,
    /// Whether the row can have secrets or decrypted data.
    pub(super) is_private: bool,
    /// The name of a file that begins with it.
    pub(super) id: &'o dyn Fn() -> String,
}

/// Receives rows.
pub trait RowReceiver {
    /// Receives a row of a table: the cells that all tables have, then those of this table.
    ///
    /// # Errors
    /// If it cannot be written.
    fn row(
        &mut self,
        origin: &Origin<'_>,
        table: Table,
        common: &[Cell<'_>],
        own: &[Cell<'_>],
    ) -> io::Result<()>;

    /// Called when a live capture pauses.
    ///
    /// # Errors
    /// If the output cannot be written to.
    fn pause(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// The maximum number of tree nodes in memory for the records of a message, 16 bytes each. Larger messages are
/// decoded section by section.
const NODES: usize = 256 << 10;

/// Converts messages to rows.
pub struct Rows<'c> {
    pub(super) catalogue: &'c Catalogue,
    pub(super) budget: Budget,
    /// The number of log segments so far.
    pub(super) segments: u64,
    /// The number of messages whose records are malformed, so that rows can be missing.
    pub damaged: u64,
    tables: Vec<Table>,
    pub(super) show_secrets: bool,
    pub(super) selection: RowSelection,
    /// What has become of the rows so far.
    pub counts: RowCounts,
    pub(super) options: String,
    /// The id of the first message.
    capture_id: Option<String>,
    /// The addresses of the last client and broker, with their text.
    addresses: [Option<(IpAddr, String)>; 2],
    /// For messages of which not all of the wanted fields are in memory.
    decoder: Decoder<'c>,
    section: Tree,
    /// `None` if records do not wait for responses.
    waiting: Option<Waiting>,
}

impl<'c> Rows<'c> {
    /// Creates the rows of some tables. `options` stands for the selection of messages, and makes the ids of
    /// exports with other options differ.
    pub fn new(catalogue: &'c Catalogue, tables: &[Table], show_secrets: bool, options: String) -> Rows<'c> {
        Rows {
            catalogue,
            budget: Budget::default(),
            segments: 0,
            damaged: 0,
            tables: tables.to_vec(),
            show_secrets,
            selection: RowSelection::default(),
            counts: RowCounts::default(),
            options,
            capture_id: None,
            addresses: [None, None],
            decoder: Decoder::new(catalogue),
            section: Tree::new(),
            waiting: None,
        }
    }

    /// Selects among the rows of each message.
    pub fn with_selection(self, selection: RowSelection) -> Rows<'c> {
        Rows { selection, ..self }
    }

    /// Decodes records within a budget, and reports those that exceed it.
    pub fn with_budget(self, budget: &Budget) -> Rows<'c> {
        Rows { budget: budget.clone(), ..self }
    }

    /// Lets the records of Produce requests wait for the responses, which say whether they were refused. The caller
    /// must then also call [`Rows::see`], [`Rows::close`] and [`Rows::finish`].
    pub fn with_responses(self) -> Rows<'c> {
        Rows { waiting: Some(Waiting::default()), ..self }
    }

    /// Whether records wait for a response.
    pub fn is_waiting(&self) -> bool {
        self.waiting.as_ref().is_some_and(|waiting| !waiting.is_empty())
    }

    /// The maximum size of a decompressed batch.
    pub(super) fn max_decompressed(&self) -> usize {
        self.budget.bytes() / 16
    }

    /// Passes on the rows of a message.
    ///
    /// # Errors
    /// If `out` fails.
    pub fn message(
        &mut self,
        message: &Message<'_>,
        names: &TopicNames,
        out: &mut dyn RowReceiver,
    ) -> io::Result<()> {
        self.counts.messages += 1;
        let has_records = message.summary.record_bytes > 0 && self.tables.contains(&Table::Records);
        let is_request = message.direction == Direction::Request;
        let outcomes = Outcomes::all(if is_request { Outcome::Unknown } else { Outcome::Stored });
        let expects_response =
            is_request && message.heading.api_key == Some(PRODUCE) && message.heading.answered;
        let must_wait = has_records && self.waiting.is_some() && (expects_response || self.is_waiting());
        if !must_wait {
            return self.convert(message, names, Step::All(&outcomes), out);
        }
        let Some(room) = self.budget.limit(Share::Buffers).checked_sub(Waiting::memory_for(message)) else {
            self.make_room(0, out)?;
            self.counts.given_up += u64::from(expects_response);
            return self.convert(message, names, Step::All(&outcomes), out);
        };
        self.make_room(room, out)?;
        self.convert(message, names, Step::WithoutRecords, out)?;
        if let Some(waiting) = &mut self.waiting {
            waiting.push(message, names, if expects_response { None } else { Some(outcomes) });
        }
        self.release(None, out)
    }

    /// Looks at a message, whether it is selected or not, and passes on the records that have waited for it.
    ///
    /// # Errors
    /// If `out` fails.
    pub fn see(
        &mut self,
        message: &Message<'_>,
        names: &TopicNames,
        out: &mut dyn RowReceiver,
    ) -> io::Result<()> {
        if let Some(request) = message.response_to
            && self.waiting.as_ref().is_some_and(|waiting| waiting.awaits(message.connection, request))
        {
            let outcomes = self.outcomes(message, names)?;
            if let Some(waiting) = &mut self.waiting {
                waiting.decide(message.connection, request, outcomes);
            }
        }
        self.release(message.last.time, out)
    }

    /// Passes on the records that have waited for a connection which has ended.
    ///
    /// # Errors
    /// If `out` fails.
    pub fn close(&mut self, connection: u64, out: &mut dyn RowReceiver) -> io::Result<()> {
        if let Some(waiting) = &mut self.waiting {
            waiting.close(connection);
        }
        self.release(None, out)
    }

    /// Passes on the records that still wait at the end of the input.
    ///
    /// # Errors
    /// If `out` fails.
    pub fn finish(&mut self, out: &mut dyn RowReceiver) -> io::Result<()> {
        while let Some(mut message) = self.waiting.as_mut().and_then(Waiting::pop) {
            message.outcomes.get_or_insert_with(|| Outcomes::all(Outcome::Unknown));
            self.pass_on(&message, out)?;
        }
        Ok(())
    }

    /// What a Produce response says about the records of its request.
    fn outcomes(&mut self, response: &Message<'_>, names: &TopicNames) -> io::Result<Outcomes> {
        let is_whole = response.missing + response.not_kept == 0 && response.tree.is_sound();
        let mut outcomes = Outcomes::all(if is_whole { Outcome::Stored } else { Outcome::Unknown });
        // The error codes of a malformed response can be any bytes.
        if response.summary.error.is_none() || response.is_malformed() {
            return Ok(outcomes);
        }
        let decoding = Decoding::of(response);
        self.decoder.limits = Limits { nodes: NODES, ..decoding.limits };
        sections(
            &mut self.decoder,
            &mut self.section,
            response.frame,
            &decoding.interpretation,
            false,
            |tree| {
                outcomes.add_errors(tree, tree.data(response.frame.bytes), names);
                Ok(())
            },
        )?;
        Ok(outcomes)
    }

    /// Passes on the first messages, as far as they need not wait any longer.
    fn release(&mut self, now: Option<Time>, out: &mut dyn RowReceiver) -> io::Result<()> {
        while let Some(message) = self.waiting.as_mut().and_then(|waiting| waiting.pop_ready(now)) {
            self.pass_on(&message, out)?;
        }
        Ok(())
    }

    /// Passes on the first messages, until the others take at most this number of bytes.
    fn make_room(&mut self, bytes: usize, out: &mut dyn RowReceiver) -> io::Result<()> {
        while let Some(message) =
            self.waiting.as_mut().filter(|waiting| waiting.memory() > bytes).and_then(Waiting::pop)
        {
            self.pass_on(&message, out)?;
        }
        Ok(())
    }

    /// Passes on the records of a message that has waited.
    fn pass_on(&mut self, waited: &WaitingMessage, out: &mut dyn RowReceiver) -> io::Result<()> {
        let unknown = Outcomes::all(Outcome::Unknown);
        self.counts.given_up += u64::from(waited.outcomes.is_none());
        let mut tree = Tree::new();
        // Only these filters look at the fields outside of records.
        if self.selection.filter.query.is_some() || self.selection.filter.errors {
            self.decoder.limits = waited.decoding.limits;
            self.decoder.interpreted(waited.frame(), &waited.decoding.interpretation, &mut tree);
        }
        let step = Step::Records(waited.outcomes.as_ref().unwrap_or(&unknown), &waited.decoding);
        self.convert(&waited.with_tree(&mut tree), &waited.names, step, out)
    }

    /// Passes on some of the rows of a message.
    fn convert(
        &mut self,
        message: &Message<'_>,
        names: &TopicNames,
        step: Step<'_>,
        out: &mut dyn RowReceiver,
    ) -> io::Result<()> {
        let has = |table| self.tables.contains(&table) && step.includes(table);
        let has_message = has(Table::Messages);
        // Most messages have none of these.
        let summary = message.summary;
        let errors = summary.error.is_some() && has(Table::Errors);
        let partitions = !summary.topics.is_empty() && has(Table::Partitions);
        let records = summary.record_bytes > 0 && has(Table::Records);
        let max_decompressed = self.max_decompressed();
        let capture_id = self.capture_id.get_or_insert_with(|| id_of(message, &self.options));
        if !(has_message || errors || partitions || records) {
            return Ok(());
        }
        let [client, broker] = message.ends();
        for (known, address) in self.addresses.iter_mut().zip([client.address, broker.address]) {
            if known.as_ref().is_none_or(|(known, _)| *known != address) {
                *known = Some((address, address.to_string()));
            }
        }
        // Frames outside of captures have no packets.
        let has_packets = message.first.number > 0;
        let [client_address, broker_address] = self
            .addresses
            .each_ref()
            .map(|known| Cell::text(known.as_ref().filter(|_| has_packets).map(|(_, text)| text.as_str())));
        let request = match message.identity {
            Identity::Response(request) => request.info.summary.as_deref(),
            _ => None,
        };
        let group = message.summary.groups.first().or_else(|| request?.groups.first());
        let heading = message.heading;
        let api = heading.api_key.map(|key| self.catalogue.api_name(key));
        let common: [Cell<'_>; COMMON.len()] = [
            Cell::Text(capture_id),
            Cell::int(Some(message.number)),
            Cell::int(message.first.time.map(|time| time.0.div_euclid(1000))),
            Cell::int(Some(message.connection)),
            client_address,
            Cell::int(has_packets.then_some(client.port)),
            broker_address,
            Cell::int(has_packets.then_some(broker.port)),
            Cell::Text(message.direction.word()),
            Cell::int(heading.api_key),
            Cell::text(api.as_deref()),
            Cell::int(heading.api_version),
            Cell::int(heading.correlation_id),
            Cell::text(message.client_id),
            Cell::text(group.map(String::as_str)),
            Cell::int(message.response_to),
        ];
        let origin = Origin {
            segment: 0,
            number: message.number,
            time: message.first.time,
            is_private: message.is_encrypted || self.show_secrets,
            id: &|| id_of(message, &self.options),
        };
        let mut rows = MessageRows { message, origin: &origin, common: &common, out };
        let selection = &self.selection;
        // A strict selection also gets messages of which only some rows match.
        let matches = || !selection.is_strict || selection.filter.wants(message, request);
        if has_message && self.counts.admit(selection, matches(), Some(false)) {
            rows.add(Table::Messages, &message_cells(message))?;
        }
        if !(errors || partitions || records) {
            return Ok(());
        }
        let (outcomes, decoding) = match step {
            Step::All(outcomes) => (outcomes, &Decoding::of(message)),
            Step::WithoutRecords => (&Outcomes::all(Outcome::Unknown), &Decoding::of(message)),
            Step::Records(outcomes, decoding) => (outcomes, decoding),
        };
        self.decoder.limits = Limits { nodes: NODES, decompressed: max_decompressed, ..decoding.limits };
        let (show_secrets, catalogue) = (self.show_secrets, self.catalogue);
        let (filter, mut by_records) =
            (MessageFilter::new(&selection.filter, message, request), BTreeMap::new());
        let mut visit = |tree: &Tree, wanted: Wanted| {
            let data = tree.data(message.frame.bytes);
            let mut converter = Converter {
                tree,
                data,
                wanted,
                show_secrets,
                catalogue,
                selection,
                filter: &filter,
                outcomes,
                by_records: &mut by_records,
                counts: &mut self.counts,
                budget: &self.budget,
                rows: &mut rows,
            };
            converter.run(names)
        };
        let (decoder, section) = (&mut self.decoder, &mut self.section);
        if errors || partitions {
            if summary.record_bytes > 0 && filter.compares_records() {
                let wanted = Wanted { by_records: true, ..Wanted::default() };
                sections(decoder, section, message.frame, &decoding.interpretation, true, |tree| {
                    visit(tree, wanted)
                })?;
            }
            let wanted = Wanted { errors, partitions, ..Wanted::default() };
            match message.tree.folds().is_empty() {
                true => visit(message.tree, wanted)?,
                false => {
                    sections(decoder, section, message.frame, &decoding.interpretation, false, |tree| {
                        visit(tree, wanted)
                    })?
                }
            }
        }
        if records {
            // Only the headers of batches have been decoded.
            let wanted = Wanted { records, ..Wanted::default() };
            sections(decoder, section, message.frame, &decoding.interpretation, true, |tree| {
                visit(tree, wanted)
            })?;
            if section.is_limited() {
                self.budget.report(NOT_DECODED);
            } else if !section.is_sound() && decoding.was_sound {
                self.damaged += 1;
            }
        }
        Ok(())
    }
}

/// The rows of a message that are made at one time.
#[derive(Clone, Copy)]
enum Step<'s> {
    All(&'s Outcomes),
    /// The records have to wait.
    WithoutRecords,
    /// The records have waited, and the message has lost its tree.
    Records(&'s Outcomes, &'s Decoding),
}

impl Step<'_> {
    fn includes(self, table: Table) -> bool {
        match self {
            Step::All(_) => true,
            Step::WithoutRecords => table != Table::Records,
            Step::Records(..) => table == Table::Records,
        }
    }
}

/// Decodes a message again, and passes on each section of its tree.
fn sections(
    decoder: &mut Decoder<'_>,
    section: &mut Tree,
    frame: Frame<'_>,
    interpretation: &Interpretation,
    records: bool,
    mut visit: impl FnMut(&Tree) -> io::Result<()>,
) -> io::Result<()> {
    decoder.limits.records = records;
    decoder.interpreted(frame, interpretation, section);
    loop {
        visit(section)?;
        if !decoder.next_section(frame, section) {
            return Ok(());
        }
    }
}

/// The cells that only the table of messages has.
fn message_cells<'m>(message: &'m Message<'_>) -> [Cell<'m>; MESSAGES.len()] {
    let (summary, latency) = (message.summary, message.latency);
    let is_request = message.direction == Direction::Request;
    [
        Cell::int(Some(message.size)),
        Cell::int(Some(message.missing)),
        Cell::int(latency.map(|latency| latency.last)),
        Cell::int(latency.map(|latency| latency.first)),
        Cell::int(summary.error.as_ref().map(|error| error.code)),
        Cell::text(summary.error.as_ref().and_then(|error| error.name.as_deref())),
        Cell::int(Some(summary.records)),
        Cell::int(Some(summary.record_bytes)),
        Cell::Bool(message.is_malformed()),
        Cell::Bool(message.is_encrypted),
        if is_request { Cell::Bool(message.heading.answered) } else { Cell::Null },
        Cell::int(Some(message.first.number).filter(|number| *number > 0)),
        Cell::int(Some(message.last.number).filter(|number| *number > 0)),
    ]
}

/// Receives the rows of a message.
struct MessageRows<'r, 'm> {
    message: &'r Message<'m>,
    origin: &'r Origin<'r>,
    common: &'r [Cell<'r>],
    out: &'r mut dyn RowReceiver,
}

impl MessageRows<'_, '_> {
    fn add(&mut self, table: Table, own: &[Cell<'_>]) -> io::Result<()> {
        self.out.row(self.origin, table, self.common, own)
    }
}

/// The tables whose rows are wanted.
#[derive(Clone, Copy, Default)]
struct Wanted {
    /// No rows, but the partitions that have matching records.
    by_records: bool,
    errors: bool,
    partitions: bool,
    records: bool,
}

impl Wanted {
    fn marks(self) -> Marks {
        let mut marks = Marks::empty();
        marks.set(Marks::ERROR_CODE, self.errors);
        marks.set(Marks::PARTITION | Marks::LISTED_PARTITION, self.partitions);
        marks.set(Marks::RECORDS, self.records || self.by_records);
        marks
    }
}

/// Converts what is found in a tree to rows.
struct Converter<'f, 'r, 'm> {
    tree: &'f Tree,
    data: Data<'f>,
    wanted: Wanted,
    show_secrets: bool,
    catalogue: &'f Catalogue,
    selection: &'f RowSelection,
    filter: &'f MessageFilter<'f>,
    outcomes: &'f Outcomes,
    /// Whether any record of a partition matches, by the offset of its structure in the frame.
    by_records: &'f mut BTreeMap<u32, bool>,
    counts: &'f mut RowCounts,
    budget: &'f Budget,
    rows: &'f mut MessageRows<'r, 'm>,
}

impl Converter<'_, '_, '_> {
    fn run(&mut self, names: &TopicNames) -> io::Result<()> {
        let mut places = Places::new(self.tree, self.data, names);
        for found in Walk::new(self.tree, self.data, self.wanted.marks()) {
            let place = places.of(&found);
            match found.mark {
                Marks::RECORDS => self.records(&place, found.index)?,
                Marks::ERROR_CODE => self.error(&place, &found, &mut places)?,
                _ => self.partition(&place)?,
            }
        }
        Ok(())
    }

    /// Whether the row of a partition or an error code is to be passed on.
    fn admit(&mut self, place: &Place<'_>, node: usize) -> bool {
        let by_records = self.by_records.get(&self.tree.nodes[place.structure].start()).copied();
        let matches = by_records.unwrap_or_else(|| self.filter.at(self.tree, self.data, node, place)(None));
        self.counts.admit(self.selection, matches, Some(false))
    }

    fn partition(&mut self, place: &Place<'_>) -> io::Result<()> {
        if !self.admit(place, place.structure) {
            return Ok(());
        }
        let message = self.rows.message;
        let cut_at = (message.missing + message.not_kept > 0).then_some(message.frame.bytes.len());
        let structure = Some(place.structure).filter(|node| self.tree.nodes[*node].kind() != Kind::Int);
        let partition = structure.map(|structure| Partition::of(self.tree, self.data, structure, cut_at));
        self.rows.add(Table::Partitions, &partition.unwrap_or_default().cells(place, message.direction))
    }

    fn error(&mut self, place: &Place<'_>, error: &Found<'_>, places: &mut Places<'_>) -> io::Result<()> {
        if !self.admit(place, error.index) {
            return Ok(());
        }
        let (code, path, text) = (places.int(error), places.path(error), places.explanation(error, place));
        let name =
            self.tree.field_of(&self.tree.nodes[error.index]).meaning.and_then(|codes| codes.name(code));
        let own: [Cell<'_>; ERRORS.len()] = [
            Cell::Text(path.as_str()),
            Cell::Int(code),
            Cell::text(name),
            Cell::text(text.as_deref()),
            Cell::text(place.topic.as_deref()),
            Cell::int(place.partition),
        ];
        self.rows.add(Table::Errors, &own)
    }

    /// `field` is the index of a field with record batches. They can continue in the next section.
    fn records(&mut self, place: &Place<'_>, field: usize) -> io::Result<()> {
        let Converter { tree, data, show_secrets, catalogue, selection, filter, budget, .. } = *self;
        let (matches, direction) = (filter.at(tree, data, field, place), self.rows.message.direction);
        if self.wanted.by_records {
            for record in DecodedRecord::within(tree, data, field..tree.end(field)) {
                let has_match = self.by_records.entry(tree.nodes[place.structure].start()).or_default();
                *has_match = *has_match || matches(Some(&record));
            }
            return Ok(());
        }
        // Conditions for the parts of records always apply to each of them.
        let query = selection.filter.query.as_ref().filter(|_| !selection.is_strict);
        let outcome = self.outcomes.at(place);
        let written = self.counts.written;
        let mut is_wanted = |record: &DecodedRecord<'_>, is_aborted| {
            let is_shown = query.is_none_or(|query| query.shows(record, direction));
            self.counts.rejected += u64::from(!is_shown);
            is_shown && self.counts.admit(selection, matches(Some(record)), is_aborted)
        };
        let ends = tree.transaction_ends(data, place.structure, field);
        let is_aborted = &|batch: &[u8]| ends.is_aborted(batch);
        let records = Records { tree, data, direction, show_secrets, catalogue, is_aborted, outcome, budget };
        records.each(field, place, &mut is_wanted, &mut |own| self.rows.add(Table::Records, own))?;
        if outcome.is_refused() == Some(true) {
            self.counts.refused += self.counts.written - written;
        }
        Ok(())
    }
}

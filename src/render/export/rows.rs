//! From messages to rows.

use std::collections::BTreeMap;
use std::io;
use std::net::IpAddr;

use super::identity::id_of;
use super::partitions::Partition;
use super::records::Records;
use super::selection::{MessageFilter, RowCounts, RowSelection};
use super::table::{COMMON, Cell, ERRORS, MESSAGES, Table};
use crate::capture::walk::{Found, Place, Places, Walk};
use crate::capture::{Identity, Message, Time, TopicNames};
use crate::protocol::decode::records::DecodedRecord;
use crate::protocol::decode::{Decoder, Interpretation};
use crate::protocol::layout::{Catalogue, Kind, Marks};
use crate::protocol::schema::Direction;
use crate::protocol::tree::{Data, Limits, Tree};
use crate::support::budget::Budget;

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
        self.decoder.limits =
            Limits { nodes: NODES, decompressed: self.max_decompressed(), ..*message.tree.limits() };
        let capture_id = self.capture_id.get_or_insert_with(|| id_of(message, &self.options));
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
        self.counts.messages += 1;
        // A strict selection also gets messages of which only some rows match.
        let matches = || !selection.is_strict || selection.filter.wants(message, request);
        if self.tables.contains(&Table::Messages) && self.counts.admit(selection, matches(), Some(false)) {
            rows.add(Table::Messages, &message_cells(message))?;
        }
        // Most messages have none of these.
        let (summary, has) = (message.summary, |table| self.tables.contains(&table));
        let errors = summary.error.is_some() && has(Table::Errors);
        let partitions = !summary.topics.is_empty() && has(Table::Partitions);
        let records = summary.record_bytes > 0 && has(Table::Records);
        if !(errors || partitions || records) {
            return Ok(());
        }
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
                sections(decoder, section, message, true, |tree| visit(tree, wanted))?;
            }
            let wanted = Wanted { errors, partitions, ..Wanted::default() };
            match message.tree.folds().is_empty() {
                true => visit(message.tree, wanted)?,
                false => sections(decoder, section, message, false, |tree| visit(tree, wanted))?,
            }
        }
        if records {
            // Only the headers of batches have been decoded.
            let wanted = Wanted { records, ..Wanted::default() };
            sections(decoder, section, message, true, |tree| visit(tree, wanted))?;
            if section.is_limited() {
                self.budget.report(NOT_DECODED);
            } else if !section.is_sound() && message.tree.is_sound() {
                self.damaged += 1;
            }
        }
        Ok(())
    }
}

/// Decodes a message again, and passes on each section of its tree.
fn sections(
    decoder: &mut Decoder<'_>,
    section: &mut Tree,
    message: &Message<'_>,
    records: bool,
    mut visit: impl FnMut(&Tree) -> io::Result<()>,
) -> io::Result<()> {
    decoder.limits.records = records;
    let interpretation = Interpretation::of(message.frame, message.heading, message.tree);
    decoder.interpreted(message.frame, &interpretation, section);
    loop {
        visit(section)?;
        if !decoder.next_section(message.frame, section) {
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
        let mut is_wanted = |record: &DecodedRecord<'_>, is_aborted| {
            let is_shown = query.is_none_or(|query| query.shows(record, direction));
            self.counts.rejected += u64::from(!is_shown);
            is_shown && self.counts.admit(selection, matches(Some(record)), is_aborted)
        };
        let ends = tree.transaction_ends(data, place.structure, field);
        let is_aborted = &|batch: &[u8]| ends.is_aborted(batch);
        let records = Records { tree, data, direction, show_secrets, catalogue, is_aborted, budget };
        records.each(field, place, &mut is_wanted, &mut |own| self.rows.add(Table::Records, own))
    }
}

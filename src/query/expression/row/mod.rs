//! What a column is read from: a whole message, or one of its partitions, error codes, batches or records.
//!
//! A row contains the rows of the levels below it. A column of such a level has the values of all of them.

mod place;
mod record;
mod shared;

pub(crate) use place::{Aborts, Outcome, RowPlace};
pub(crate) use record::{Batch, Record};
pub(crate) use shared::SharedValues;

use crate::capture::{Identity, Message, Summary, TopicNames};
use crate::inspect::matching::Part;
use crate::inspect::topic_names::parse_topic_id;
use crate::inspect::walk::{Found, Places, Walk};
use crate::protocol::decode::{Decoder, Interpretation};
use crate::protocol::layout::{Catalogue, Marks};
use crate::protocol::schema::{Direction, Payload};
use crate::protocol::tree::{Data, Limits, Tree};
use crate::support::budget::Budget;

/// The maximum number of nodes in memory for messages that are decoded again.
const NODES: usize = 64 << 10;

/// What is known about the input as a whole.
#[derive(Clone, Copy)]
pub struct Context<'c> {
    /// The definitions.
    pub catalogue: &'c Catalogue,
    /// Receives the limits that keep records from being read.
    pub budget: &'c Budget,
    /// The names of topic ids.
    pub names: &'c TopicNames,
}

/// The parts of a [`Context`] that stay the same while an input is read.
#[derive(Clone)]
pub struct Basis<'c> {
    /// The definitions.
    pub catalogue: &'c Catalogue,
    /// See [`Context::budget`].
    pub budget: Budget,
}

impl<'c> Basis<'c> {
    /// Bundles them.
    pub fn new(catalogue: &'c Catalogue, budget: &Budget) -> Basis<'c> {
        Basis { catalogue, budget: budget.clone() }
    }

    /// Adds the names of topic ids that are known by now.
    pub fn with<'n>(&'n self, names: &'n TopicNames) -> Context<'n> {
        Context { catalogue: self.catalogue, budget: &self.budget, names }
    }
}

/// A message, or a part of one.
#[derive(Clone, Copy)]
pub struct Row<'r> {
    pub(crate) context: Context<'r>,
    /// `None` in a log segment.
    pub(crate) message: Option<&'r Message<'r>>,
    /// The summary of a response's request.
    pub(crate) request: Option<&'r Summary>,
    /// The number of the message, or of the batch in a log segment.
    pub(crate) number: Option<u64>,
    /// The time of the first message of the input, in nanoseconds since 1970.
    pub(crate) origin: Option<i64>,
    /// Whether it is only read to find out if it could match. The notes on an empty result are not about such rows.
    pub(crate) is_on_trial: bool,
    /// `None` unless many rows of the message are read.
    pub(crate) shared: Option<&'r SharedValues>,
    pub(crate) place: Option<&'r RowPlace<'r>>,
    pub(crate) batch: Option<&'r Batch<'r>>,
    pub(crate) record: Option<&'r Record<'r>>,
}

/// Receives rows until it returns `true`.
pub(crate) type Visit<'v> = &'v mut dyn FnMut(&Row<'_>) -> bool;

impl<'r> Row<'r> {
    /// A whole message.
    pub fn of(message: &'r Message<'r>, context: Context<'r>) -> Row<'r> {
        let request = match message.identity {
            Identity::Response(request) => request.info.summary.as_deref(),
            _ => None,
        };
        Row { message: Some(message), request, number: Some(message.number), ..Row::without_message(context) }
    }

    /// The same for a response whose identity does not have the summary of its request.
    #[must_use]
    pub fn with_request(self, request: Option<&'r Summary>) -> Row<'r> {
        Row { request, ..self }
    }

    pub(crate) fn without_message(context: Context<'r>) -> Row<'r> {
        Row {
            context,
            message: None,
            request: None,
            number: None,
            origin: None,
            is_on_trial: false,
            shared: None,
            place: None,
            batch: None,
            record: None,
        }
    }

    /// See [`Row::is_on_trial`].
    pub(crate) fn on_trial(self) -> Row<'r> {
        Row { is_on_trial: true, ..self }
    }

    /// The rows at a place of the message.
    pub(crate) fn at(self, place: &'r RowPlace<'r>) -> Row<'r> {
        Row { place: Some(place), batch: None, record: None, ..self }
    }

    /// The message that it belongs to, or the batch in a log segment.
    pub(crate) fn whole(self) -> Row<'r> {
        let place = if self.message.is_some() { None } else { self.place };
        Row { place, batch: None, record: None, ..self }
    }

    /// The partition that it belongs to, or else itself.
    pub(crate) fn partition(self) -> Row<'r> {
        Row { batch: None, record: None, ..self }
    }

    /// Whether an error code other than 0 applies to it.
    pub(crate) fn has_error(&self) -> bool {
        match self.place {
            Some(at) => at.place.has_error,
            None => self.message.is_some_and(|message| message.summary.error.is_some()),
        }
    }

    /// Whether a message that seems well-formed is malformed within the records that its tree leaves out.
    pub fn has_malformed_records(&self) -> bool {
        let Some(message) = self.message else { return false };
        message.summary.record_bytes > 0
            && !message.tree.limits().records
            && !message.is_malformed()
            && self.any_section(true, &mut |tree, _| message.is_malformed_in(tree))
    }

    /// Calls `see` for the tree of the message until it returns `true`. If only some of the elements are in memory, or
    /// the `records` are needed and were not decoded, the message is decoded again in sections.
    pub(crate) fn any_section(&self, records: bool, see: &mut dyn FnMut(&Tree, Data<'_>) -> bool) -> bool {
        let Some(message) = self.message else { return false };
        let tree = &*message.tree;
        let frame = message.frame;
        let mut see = |tree: &Tree| {
            if records {
                tree.report_limits(self.context.budget);
            }
            see(tree, tree.data(frame.bytes))
        };
        if tree.is_only_section() && (tree.limits().records || !records) {
            return see(tree);
        }
        let (mut decoder, mut section) = self.decode_again(message, NODES, records);
        while !see(&section) {
            if !decoder.next_section(frame, &mut section) {
                return false;
            }
        }
        true
    }

    /// Decodes the first section of its message with a limit of nodes. The decoder can go on with the others.
    pub(crate) fn decode_again(
        &self,
        message: &Message<'_>,
        nodes: usize,
        records: bool,
    ) -> (Decoder<'r>, Tree) {
        let (tree, frame) = (&*message.tree, message.frame);
        let mut decoder = Decoder::new(self.context.catalogue);
        decoder.limits = Limits { nodes, records, elements: usize::MAX, ..*tree.limits() };
        // Messages with topic ids do not have the name, which schemas can be for.
        let mut summaries = [Some(message.summary), self.request].into_iter().flatten();
        if let Some([topic]) =
            summaries.find(|summary| !summary.topics.is_empty()).map(|found| &*found.topics)
        {
            decoder.use_schemas_of(Some(topic));
        }
        let mut section = Tree::new();
        match Part::of(tree) {
            Some(part) => _ = part.decode(&mut decoder, frame, &mut section),
            None => {
                let interpretation = Interpretation::of(message.heading, tree);
                decoder.interpreted(frame, &interpretation, &mut section);
            }
        }
        (decoder, section)
    }

    /// Calls `visit` for each node with one of the marks in a section of the message, until it returns `true`.
    pub(crate) fn any_place_in(
        &self,
        tree: &Tree,
        bytes: &[u8],
        direction: Direction,
        marks: Marks,
        visit: &mut dyn FnMut(RowPlace<'_>) -> bool,
    ) -> bool {
        self.any_found_in(tree, bytes, direction, Walk::new(tree, tree.data(bytes), marks), visit)
    }

    /// Calls `visit` for some nodes of a section, until it returns `true`.
    pub(crate) fn any_found_in<'t>(
        &self,
        tree: &'t Tree,
        bytes: &'t [u8],
        direction: Direction,
        walk: impl IntoIterator<Item = Found<'t>>,
        visit: &mut dyn FnMut(RowPlace<'_>) -> bool,
    ) -> bool {
        let data = tree.data(bytes);
        let is_cut = self.message.is_some_and(|message| message.missing + message.not_kept > 0);
        let mut places = Places::new(tree, data, self.context.names);
        for found in walk {
            let place = places.of(&found);
            let whole = RowPlace::of_all(tree, data, direction);
            if visit(whole.narrowed(&found, place, places.levels(), is_cut.then_some(bytes.len()))) {
                return true;
            }
        }
        false
    }

    /// Visits its own place, or else the partitions or the error codes of the message, as `marks` says.
    pub(crate) fn any_place(&self, marks: Marks, visit: Visit<'_>) -> bool {
        if self.place.is_some() {
            return visit(self);
        }
        let Some(Message { frame, direction, .. }) = self.message else { return false };
        self.any_section(false, &mut |tree, _| {
            self.any_place_in(tree, frame.bytes, *direction, marks, &mut |place| visit(&self.at(&place)))
        })
    }

    /// Visits all error codes of the message, also those of 0, unless they are only a guess.
    pub(super) fn any_error_code(&self, visit: Visit<'_>) -> bool {
        let Some(Message { frame, direction, identity, .. }) = self.message else { return false };
        if identity.has_doubtful_error() {
            return false;
        }
        self.any_section(false, &mut |tree, data| {
            let codes = Walk::new(tree, data, Marks::ERROR_CODE).with_zeros();
            self.any_found_in(tree, frame.bytes, *direction, codes, &mut |place| visit(&self.at(&place)))
        })
    }

    /// Visits its own place, or else each field with batches. `records` is whether these are needed.
    pub(super) fn any_records_field(&self, records: bool, visit: Visit<'_>) -> bool {
        if self.place.is_some() {
            return visit(self);
        }
        let Some(message) = self.message else { return false };
        let tree = &*message.tree;
        let has_records = tree.root_layout().is_some_and(|layout| layout.has_records);
        (has_records || tree.payload().is_some_and(Payload::has_topic))
            && self.any_section(records, &mut |tree, _| {
                self.any_field_of_batches_in(tree, message.frame.bytes, message.direction, visit)
            })
    }

    /// Visits each field with batches in a tree, or its root if it has nothing but batches or records.
    pub(crate) fn any_field_of_batches_in(
        &self,
        tree: &Tree,
        bytes: &[u8],
        direction: Direction,
        visit: Visit<'_>,
    ) -> bool {
        if tree.root_layout().is_none() || tree.payload().is_some_and(Payload::has_topic) {
            return visit(&self.at(&RowPlace::of_all(tree, tree.data(bytes), direction)));
        }
        self.any_place_in(tree, bytes, direction, Marks::RECORDS, &mut |place| visit(&self.at(&place)))
    }

    /// Visits its own batch, or else all that it contains. `records` is whether their records are needed.
    pub(crate) fn any_batch(&self, records: bool, visit: Visit<'_>) -> bool {
        if self.batch.is_some() {
            return visit(self);
        }
        self.any_records_field(records, &mut |row| {
            let Some(place) = row.place else { return false };
            place.batches().any(|node| visit(&Row { batch: Some(&Batch::at(place, node)), ..*row }))
        })
    }

    /// Visits its own record, or else all that it contains.
    pub(crate) fn any_record(&self, visit: Visit<'_>) -> bool {
        if self.record.is_some() {
            return visit(self);
        }
        self.any_records_field(true, &mut |row| {
            let Some(place) = row.place else { return false };
            let mut last: Option<Batch<'_>> = None;
            for decoded in place.records() {
                let node = decoded.batch.or(decoded.set.map(|(set, _)| set)).unwrap_or(decoded.index);
                last.take_if(|batch| batch.node != node);
                let batch = &*last.get_or_insert_with(|| Batch::at(place, node));
                if visit(&Row { batch: Some(batch), record: Some(&Record::new(batch, decoded)), ..*row }) {
                    return true;
                }
            }
            false
        })
    }

    /// Calls `accept` for the topics of the message and of its request, until it returns `true`.
    pub(crate) fn any_topic(&self, accept: &mut dyn FnMut(&str) -> bool) -> bool {
        let names = self.context.names;
        // The summary of a request can be older than the name that overrides a given one.
        let renamed =
            if names.has_overridden() { self.request.map(|request| request.renamed(names)) } else { None };
        self.with_request(renamed.as_ref().or(self.request)).any_name(
            |summary| &summary.topics,
            &|topic| names.resolve(topic).to_owned(),
            &mut |topic| accept(names.resolve(topic)),
        )
    }

    /// Whether one of its topics is the wanted one, which is a name or an id. An id also stands for its name, unless the row
    /// has another id for that name.
    pub(crate) fn is_topic(&self, topic: &[u8], wanted: &str) -> bool {
        if topic == wanted.as_bytes() {
            return true;
        }
        let names = self.context.names;
        let Some(id) = parse_topic_id(wanted) else { return false };
        let Some(name) = names.name(&id).filter(|name| name.as_bytes() == topic) else { return false };
        if let Some(own) = self.place.and_then(|at| at.place.topic_id) {
            return own == id;
        }
        let summaries = [self.message.map(|message| message.summary), self.request];
        let ids = || summaries.iter().flatten().flat_map(|summary| &summary.ids);
        ids().any(|own| *own == id) || !ids().any(|own| names.name(own) == Some(name))
    }

    /// Whether one of its topics [is](Row::is_topic) among the wanted ones.
    pub(crate) fn is_among(&self, topic: &str, wanted: &[String]) -> bool {
        wanted.iter().any(|wanted| self.is_topic(topic.as_bytes(), wanted))
    }

    /// Its own group, or else the first that its message or the request names.
    pub(crate) fn group(&self) -> Option<&'r str> {
        if let Some(own) = self.place.and_then(|at| at.place.group.as_deref()) {
            return Some(own);
        }
        let first = self.message?.summary.groups.first();
        first.or_else(|| self.request?.groups.first()).map(String::as_str)
    }

    /// Calls `accept` for the groups of the message and of its request, until it returns `true`.
    pub(crate) fn any_group(&self, accept: &mut dyn FnMut(&str) -> bool) -> bool {
        self.any_name(|summary| &summary.groups, &str::to_owned, accept)
    }

    /// Passes the names of the message, and then those that only its request has. Names with the same `identity` are one.
    fn any_name(
        &self,
        names_of: fn(&Summary) -> &[String],
        identity: &dyn Fn(&str) -> String,
        accept: &mut dyn FnMut(&str) -> bool,
    ) -> bool {
        let own = self.message.map_or(&[][..], |message| names_of(message.summary));
        if own.iter().any(|name| accept(name)) {
            return true;
        }
        // Nearly always, a response repeats all names of its request or none.
        match self.request.map(names_of) {
            None | Some([]) => false,
            Some(asked) if asked == own => false,
            Some(asked) if own.is_empty() => asked.iter().any(|name| accept(name)),
            Some(asked) => {
                let known =
                    std::collections::HashSet::<String>::from_iter(own.iter().map(|name| identity(name)));
                asked.iter().any(|name| !known.contains(&identity(name)) && accept(name))
            }
        }
    }
}

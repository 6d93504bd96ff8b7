//! The list of messages: those that match the filter in their order, and the selected one.

use std::time::Instant;

use super::entry::{EntryDecoder, Form, IndexedMessage};
use super::filtering::FilterText;
use super::index::Shared;
use super::matching::{can_be_judged, wants};
use super::sorting::{RANK_MEMORY, Ranking, SortKey};
use crate::cli::budget;
use kdissect::capture::Message;
use kdissect::input::log::LogFile;
use kdissect::protocol::layout::Catalogue;
use kdissect::query::Filter;
use kdissect::query::expression::Search;
use kdissect::query::reader::Sieve;
use kdissect::render::capture::clock::{Clock, TimeForm, duration};
use kdissect::render::capture::heading::{arrow, client_name, heading_line, packet_text};
use kdissect::render::capture::list::api_and_version;
use kdissect::support::budget::Share;
use kdissect::support::escape;

/// The number of messages that are filtered or sorted before the time is checked.
const STEP: usize = 256;
/// The same if each message is decoded.
const FIELDS_STEP: usize = 1;

/// Filters do not see the fields of log files.
pub const LOGS_ARE_NOT_SEARCHED: &str =
    "records of log files are not searched here; use kdissect list --where";

/// The messages that are shown.
pub struct List {
    shared: Shared,
    catalogue: &'static Catalogue,
    decoder: EntryDecoder,
    /// The format of times.
    pub time: TimeForm,
    filter: Sieve,
    /// The text of the filter.
    pub filter_text: FilterText,
    /// The part of the filter that needs the fields of messages, which are decoded for it.
    fields: Option<Sieve>,
    has_noted_topics: bool,
    /// The maximum number of messages to show.
    first: usize,
    /// The indices of the messages that match the filter, unless all do.
    matching: Option<Vec<u32>>,
    /// The number of messages that the filter was applied to.
    filtered: usize,
    /// Whether the last update ran out of time.
    is_filtering: bool,
    /// The place of the selected message in the list.
    pub selected: usize,
    /// Whether the user has chosen that message. Otherwise a sorted list stays at its top.
    pub has_selection: bool,
    /// A message that does not match the filter, and is listed only while it is selected.
    guest: Option<u32>,
    /// The index of the message to select as soon as the filter has been applied to it.
    wanted: Option<usize>,
    /// The message that was selected when the filter was set. It is selected again after a filter without matches.
    last_selected: Option<usize>,
    ranking: Ranking,
    /// The number of messages whose ranks fit into the memory budget.
    pub max_sorted: usize,
}

/// A line of the list.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Row {
    /// Number, time, connection, arrow, message, correlation id, size, latency and client.
    pub cells: [String; 9],
    /// The name of the first error.
    pub error: Option<String>,
    /// What the message is about.
    pub details: String,
    /// The same with its urgent part first, if that is not first anyway.
    pub urgent_first: Option<String>,
    /// Whether it is malformed or has an error code that is not routine.
    pub is_bad: bool,
    /// Whether it is a request.
    pub is_request: bool,
}

impl List {
    /// Creates the list of the messages in an index.
    pub fn new(shared: Shared, catalogue: &'static Catalogue, time: TimeForm) -> List {
        let decoder = EntryDecoder::new(catalogue);
        let (filter, first) = (Sieve::new(Filter::default()), usize::MAX);
        let (fields, matching, filtered, selected, wanted) = (None, None, 0, 0, None);
        List {
            shared,
            catalogue,
            decoder,
            time,
            filter,
            fields,
            first,
            matching,
            filtered,
            has_noted_topics: false,
            is_filtering: false,
            selected,
            wanted,
            last_selected: None,
            has_selection: false,
            guest: None,
            filter_text: FilterText::default(),
            ranking: Ranking::default(),
            max_sorted: budget::get().limit(Share::Tables) / RANK_MEMORY,
        }
    }

    /// Shows only messages that match a filter, and at most `first`.
    pub fn set_filter(&mut self, mut filter: Filter, first: Option<u64>, text: FilterText) {
        let stays_at_top = self.ranking.key.is_some() && !self.keeps_selection();
        let selected = self.index_at(self.selected);
        self.last_selected = self.wanted.or(selected.or(self.last_selected).filter(|_| !stays_at_top));
        self.wanted = self.last_selected;
        self.filter_text = text;
        self.guest = None;
        self.has_noted_topics = false;
        self.ranking = Ranking::new(self.ranking.key);
        self.first = first.map_or(usize::MAX, |first| first as usize);
        let is_active = filter != Filter::default() || first.is_some();
        self.fields = filter.needs_fields().then(|| {
            Sieve::new(Filter {
                query: filter.query.take(),
                origin: filter.origin.clone(),
                ..Filter::default()
            })
        });
        (self.filter, self.filtered, self.selected) = (Sieve::new(filter), 0, 0);
        self.is_filtering = is_active;
        self.matching = is_active.then(Vec::new);
        if !is_active {
            self.selected = self.wanted.take().unwrap_or(0);
        }
    }

    /// Shows all messages.
    pub fn remove_filter(&mut self) {
        self.set_filter(Filter::default(), None, FilterText::default());
    }

    /// Whether a filter would select the message at `index`.
    pub fn would_match(&mut self, filter: Filter, index: usize) -> bool {
        wants(&mut Sieve::new(filter), &mut self.decoder, &mut self.shared.lock(), index)
    }

    /// The column that the list is sorted by.
    pub fn sort_key(&self) -> Option<SortKey> {
        self.ranking.key
    }

    /// Begins to sort. A selection stays on its message.
    pub fn sort_by(&mut self, key: Option<SortKey>) {
        if self.keeps_selection() {
            self.selected = self.ranking.position(self.selected);
        }
        self.ranking = Ranking::new(key);
    }

    /// Whether some messages have yet to be moved to their places.
    pub fn is_sorting(&self) -> bool {
        self.ranking.key.is_some() && self.ranking.next_position() < self.len().0
    }

    /// Whether sorting would exceed the memory budget.
    pub fn is_too_long_to_sort(&self) -> bool {
        self.ranking.key.is_some() && self.len().0 > self.max_sorted
    }

    /// Sorts further messages until `end`.
    pub fn continue_sorting(&mut self, end: Instant) {
        if !self.is_sorting() {
            return;
        }
        let selected = self.ranking.position(self.selected);
        while let Some(at) = self.unsorted_index(self.ranking.next_position()) {
            self.ranking.add(self.shared.lock().entry(at).ok().as_ref());
            if self.ranking.next_position().is_multiple_of(STEP) && Instant::now() >= end {
                break;
            }
        }
        self.ranking.merge();
        if self.keeps_selection() {
            self.selected = self.ranking.place(selected);
        }
    }

    fn keeps_selection(&mut self) -> bool {
        self.has_selection |= self.selected != 0;
        self.has_selection
    }

    /// The texts that the filter looks for.
    pub fn search(&self) -> Option<Search> {
        self.fields.as_ref()?.filter().query.as_ref()?.search()
    }

    /// Whether there is a filter.
    pub fn is_filtered(&self) -> bool {
        self.matching.is_some()
    }

    /// Whether the filter has yet to be applied to some messages.
    pub fn is_filtering(&self) -> bool {
        self.is_filtering
    }

    /// The lines to show in place of an empty list.
    pub fn reasons(&self) -> Vec<String> {
        if self.is_filtering {
            return vec![format!("filtering: no match in {} messages so far (Esc stops)", self.filtered)];
        }
        let mut lines = vec!["no message matches the filter".to_owned()];
        if self.fields.is_some() && self.shared.lock().files.iter().any(|file| file.log.is_some()) {
            lines.push(LOGS_ARE_NOT_SEARCHED.to_owned());
        }
        lines.extend([&self.filter].into_iter().chain(&self.fields).flat_map(Sieve::notes));
        lines.extend(self.topic_notes());
        lines
    }

    /// Notes on messages that the filter may have missed for lack of a topic's name.
    pub fn topic_notes(&self) -> Vec<String> {
        [&self.filter].into_iter().chain(&self.fields).flat_map(Sieve::topic_notes).collect()
    }

    /// The first of those notes, once for each filter. An empty list shows it anyway.
    pub fn take_topic_note(&mut self) -> Option<String> {
        if self.has_noted_topics || self.len().0 == 0 {
            return None;
        }
        let note = self.topic_notes().into_iter().next();
        self.has_noted_topics = note.is_some();
        note
    }

    /// Applies the filter to further messages until `end`. Returns whether that was all.
    pub fn update(&mut self, end: Instant) -> bool {
        self.dismiss_guest();
        let Some(matching) = &mut self.matching else { return true };
        loop {
            let mut index = self.shared.lock();
            let step = if self.fields.is_some() { FIELDS_STEP } else { STEP };
            let mut until = index.len().min(self.filtered + step);
            if [&self.filter].into_iter().chain(&self.fields).any(|sieve| sieve.filter().needs_responses()) {
                until = (self.filtered..until).find(|at| !can_be_judged(&mut index, *at)).unwrap_or(until);
            }
            let is_stuck = until == self.filtered;
            for at in self.filtered..until {
                if matching.len() - usize::from(self.guest.is_some()) < self.first
                    && wants(&mut self.filter, &mut self.decoder, &mut index, at)
                    && self
                        .fields
                        .as_mut()
                        .is_none_or(|fields| wants(fields, &mut self.decoder, &mut index, at))
                {
                    matching.push(at as u32);
                }
                if self.wanted == Some(at) {
                    // The message itself, or the last one before it that matches.
                    self.selected = self.ranking.place(matching.len().saturating_sub(1));
                    self.wanted = None;
                }
            }
            self.filtered = until;
            self.is_filtering = until < index.len();
            if !self.is_filtering || is_stuck {
                return true;
            }
            if Instant::now() >= end {
                return false;
            }
        }
    }

    /// The number of messages in the list, and of all messages.
    pub fn len(&self) -> (usize, usize) {
        let all = self.shared.lock().len();
        (self.matching.as_ref().map_or(all, Vec::len), all)
    }

    /// The index of the message at a place of the list.
    pub fn index_at(&self, place: usize) -> Option<usize> {
        self.unsorted_index(self.ranking.position(place))
    }

    /// The index of the message at a position of the list before it is sorted.
    fn unsorted_index(&self, position: usize) -> Option<usize> {
        match &self.matching {
            Some(matching) => matching.get(position).map(|index| *index as usize),
            None => (position < self.shared.lock().len()).then_some(position),
        }
    }

    /// Selects the message at `index`, even if it does not match the filter. Returns `false` if the filter has not been
    /// applied to it yet.
    pub fn select(&mut self, index: usize) -> bool {
        let position = match &mut self.matching {
            None => index,
            Some(_) if index >= self.filtered => return false,
            Some(matching) => matching.binary_search(&(index as u32)).unwrap_or_else(|_| {
                matching.retain(|listed| Some(*listed) != self.guest);
                let position = matching.partition_point(|listed| (*listed as usize) < index);
                matching.insert(position, index as u32);
                self.guest = Some(index as u32);
                self.ranking = Ranking::new(self.ranking.key);
                position
            }),
        };
        self.selected = self.ranking.place(position);
        self.dismiss_guest();
        true
    }

    /// Whether the selected message does not match the filter.
    pub fn has_guest(&self) -> bool {
        self.guest.is_some()
    }

    /// Removes the message that does not match the filter, once another one is selected.
    fn dismiss_guest(&mut self) {
        let Some(guest) = self.guest else { return };
        let selected = self.index_at(self.selected).unwrap_or(0) as u32;
        if let Some(matching) = &mut self.matching
            && selected != guest
        {
            matching.retain(|listed| *listed != guest);
            self.guest = None;
            self.ranking = Ranking::new(self.ranking.key);
            self.selected = matching.partition_point(|listed| *listed < selected);
        }
    }

    /// The line at a place of the list.
    pub fn row(&mut self, place: usize) -> Row {
        let Some(at) = self.index_at(place) else { return Row::default() };
        let before = match self.ranking.position(place).checked_sub(1) {
            Some(before) if self.time == TimeForm::Delta => self.unsorted_index(before),
            _ => None,
        };
        let mut index = self.shared.lock();
        let mut clock = Clock::new(self.time);
        clock.see(index.first_time);
        if let Some(before) = before.and_then(|before| index.entry(before).ok()) {
            clock.text(before.time());
        }
        let entry = match index.entry(at) {
            Ok(entry) => entry,
            Err(error) => return Row { details: error.to_string(), is_bad: true, ..Row::default() },
        };
        let catalogue = self.catalogue;
        let mut cells = entry.with_message(|message| {
            [
                message.number.to_string(),
                clock.text(message.first.time),
                message.connection.to_string(),
                arrow(message.direction).to_owned(),
                api_and_version(&message, catalogue),
                message.heading.correlation_id.map_or_else(|| "-".to_owned(), |id| id.to_string()),
                message.size.to_string(),
                message.latency.map_or_else(String::new, |latency| duration(latency.last)),
                escape::line(&client_name(&message)).into_owned(),
            ]
        });
        let mut about = entry.about;
        if let Form::Part { texts: [name, content], .. } = entry.form {
            // A part of a log file has no header, and is neither request nor response.
            (cells[3], cells[4], cells[5]) = (String::new(), name, String::new());
            about.point = content;
            if entry.message.is_malformed {
                about.fault = "malformed".to_owned();
            }
        }
        Row {
            cells,
            error: entry.message.summary.error.as_ref().and_then(|error| error.name.clone()),
            details: about.to_string(),
            urgent_first: about.urgent_first(),
            is_bad: entry.message.is_malformed
                || entry.message.summary.has_failure(entry.message.heading.api_key),
            is_request: entry.message.facts.direction == kdissect::protocol::schema::Direction::Request,
        }
    }

    /// The packet of a captured message, with its file if there are several.
    pub fn packet(&mut self, at: usize) -> Option<String> {
        let mut index = self.shared.lock();
        let entry = index.entry(at).ok()?;
        entry.with_message(|message| packet_text(&Message { files: &index.captures, ..message }))
    }

    /// The heading of a captured message, or the name of a log file; empty for others.
    pub fn heading(&mut self, at: usize) -> String {
        let mut index = self.shared.lock();
        let mut clock = Clock::new(TimeForm::Absolute);
        match index.entry(at) {
            Ok(entry) if entry.message.facts.connection > 0 => entry.with_message(|message| {
                heading_line(&Message { files: &index.captures, ..message }, self.catalogue, &mut clock)
            }),
            Ok(IndexedMessage { form: Form::Part { file, .. }, .. }) => {
                let log = index.files.get(file).and_then(|file| file.log.as_ref());
                log.map_or_else(String::new, file_heading)
            }
            _ => String::new(),
        }
    }
}

/// The name of a log file, with its topic and partition.
fn file_heading(file: &LogFile) -> String {
    let mut text = format!("file {}", escape::line(&file.name));
    if let Some(topic) = &file.topic {
        text.push_str(&format!(", topic {}", escape::line(topic)));
    }
    if let Some(partition) = file.partition {
        text.push_str(&format!(", partition {partition}"));
    }
    text
}

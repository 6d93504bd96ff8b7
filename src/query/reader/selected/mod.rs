//! Applies the filter, and turns the notes of a session into text.

mod blind_spots;
mod legs;
mod naming;
mod open_fetches;
mod tls_notes;
mod waiting;

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;

use super::exchanges::{Event, Exchanges};
use super::name_search::NameSearch;
use super::note_scope::NoteScope;
use super::topic_ids::ShownIds;
use super::{Outcome, Sieve};
use crate::capture::diagnosis::{Diagnosis, Hints};
use crate::capture::tcp::Opening;
use crate::capture::{
    CaptureFile, CaptureNote, CaptureNoteKind, ClosedConnection, DiagnosisUse, Gap, LegUse, Message, Needs,
    Note, NoteSubject, RequestId, Segment, Sink, TopicNames, Unanswered,
};
use crate::query::Filter;
use crate::query::expression::{Basis, Column, Query, Row};
use blind_spots::BlindSpots;
use legs::{Arrival, Legs};
use open_fetches::OpenFetches;
use tls_notes::{Folding, TlsNotes};

/// The number of notes of one kind that are passed on as text. A capture may cause one for each packet. The others
/// are counted in a last note, and [`Sink::see_note`] gets all of them.
const MAX_NOTES_PER_KIND: u64 = 10;

/// The filter, and what has passed it so far.
pub(super) struct Selection<'c> {
    filter: Filter,
    context: Basis<'c>,
    needs: Needs,
    hints: Hints,
    /// The length of the bytes that the repair of the last message replaces, if the sink has applied one.
    repaired_len: Option<usize>,
    /// The numbers of the matching messages that are still to come, if an earlier reading has applied the filter.
    known_matches: Option<BTreeSet<u64>>,
    /// `None` if it has no conditions.
    sieve: Option<Sieve>,
    /// `None` unless names of topic ids are needed, and the input has more of them to find.
    name_search: Option<NameSearch<'c>>,
    /// `None` unless the sink prints rows with topics.
    shown_ids: Option<ShownIds>,
    /// `None` unless the question is about both halves of an exchange.
    exchanges: Option<Exchanges>,
    /// `None` unless the sink needs to know about relays.
    legs: Option<Box<Legs>>,
    /// Whether the filter or the columns of the sink look at the bytes of records.
    uses_records: bool,
    /// Whether they ask if messages are malformed.
    is_about_flaws: bool,
    /// Whether they look at latencies.
    is_about_latency: bool,
    /// Whether the columns of the sink have values of batches or records.
    shows_records: bool,
    blind_spots: BlindSpots,
    /// The requests that get a note if they have no response, and the filter for them if it is another one.
    of_interest: BTreeSet<RequestId>,
    for_unanswered: Option<Filter>,
    /// `None` if the filter has no conditions for messages.
    scope: Option<NoteScope>,
    /// The number of messages after which reading ends.
    first: Option<u64>,
    /// The highest number that the filter selects, if reading can end after that message.
    last_wanted: Option<u64>,
    /// Whether that message, or a later one, has come.
    has_last_wanted: bool,
    /// Whether the sink uses only the first section of each message.
    pub is_undivided: bool,
    /// The files, if there are several.
    pub files: Arc<[CaptureFile]>,
    /// The APIs of all messages, whether they match or not.
    apis: BTreeSet<i16>,
    pub matched: u64,
    pub is_malformed: bool,
    /// Whether a selected message has an error in its tree, if only because its input has ended within it.
    pub has_unsound: bool,
    malformed: u64,
    truncated: u64,
    /// Whether the sink waits for further messages, selected or not.
    is_sink_waiting: bool,
    /// Whether reading has gone on after the last wanted message, only because the sink waited.
    is_beyond_first: bool,
    /// The first error of the sink.
    error: Option<io::Error>,
    /// Whether anything was passed on since the last flush.
    has_news: bool,
    given_advice: Vec<&'static str>,
    counts: Vec<NoteCount>,
    open_fetches: OpenFetches,
    tls_notes: TlsNotes,
    /// The number of notes that the session dropped.
    omitted: u64,
}

/// The notes of one kind.
struct NoteCount {
    kind: CaptureNoteKind,
    count: u64,
    /// The first that was not passed on.
    example: Option<Note>,
}

impl<'c> Selection<'c> {
    /// `columns` are those that the sink reads.
    pub fn new(filter: Filter, columns: &[Column], first: Option<u64>, context: Basis<'c>) -> Selection<'c> {
        let shows_records = columns.iter().any(Column::is_in_batches);
        let columns = [&filter.columns(), columns].concat();
        let is_about_flaws = filter.is_about_flaws() || columns.iter().any(Column::is_about_flaws);
        Selection {
            sieve: (filter != Filter::default()).then(|| Sieve::new(filter.clone())),

            name_search: None,
            shown_ids: None,
            exchanges: Exchanges::of(&columns, &context.budget),
            legs: None,
            uses_records: is_about_flaws || columns.iter().any(Column::needs_records),
            is_about_flaws,
            is_about_latency: filter.slower_than.is_some() || columns.iter().any(Column::is_latency),
            shows_records,
            blind_spots: BlindSpots::default(),
            of_interest: BTreeSet::new(),
            for_unanswered: filter.for_unanswered(),
            scope: NoteScope::of(&filter),
            filter,
            context,
            needs: Needs::default(),
            hints: Hints::default(),
            repaired_len: None,
            known_matches: None,
            first,
            apis: BTreeSet::new(),
            last_wanted: None,
            has_last_wanted: false,
            is_undivided: false,
            files: Arc::default(),
            matched: 0,
            is_malformed: false,
            has_unsound: false,
            malformed: 0,
            truncated: 0,
            is_sink_waiting: false,
            is_beyond_first: false,
            error: None,
            has_news: false,
            given_advice: Vec::new(),
            counts: Vec::new(),
            open_fetches: OpenFetches::default(),
            tls_notes: TlsNotes::default(),
            omitted: 0,
        }
    }

    /// Adapts to what the sink needs.
    pub fn prepare_for(&mut self, needs: Needs) {
        if needs.names.is_some_and(|needed| needed.is_for_rows) {
            self.shown_ids = Some(ShownIds::new(&self.filter));
        }
        if let Some(exchanges) = &mut self.exchanges {
            exchanges.is_for_rows = needs.rows || self.filter.query.as_ref().is_some_and(Query::is_for_rows);
        }
        if needs.skipped {
            self.for_unanswered = Some(self.filter.scope().without_period());
        }
        if needs.stops_early {
            self.last_wanted = self.filter.numbers.iter().map(|range| *range.end()).max();
        }
        self.legs = needs.legs.map(|purpose| Box::new(Legs::new(purpose, &self.context.budget)));
        if matches!(needs.diagnosis, Some(DiagnosisUse::Repair | DiagnosisUse::Guess)) {
            self.hints = Hints::for_all();
        }
        self.needs = needs;
    }

    /// Prepares a second reading of the same messages, in which none waits. These numbers have matched in the first.
    pub fn start_again_with(&mut self, matches: BTreeSet<u64>) {
        self.known_matches = Some(matches);
        self.exchanges = None;
        self.matched = 0;
        self.malformed = 0;
        self.truncated = 0;
    }

    /// Whether the filter has rejected all messages.
    pub fn is_empty(&self) -> bool {
        self.sieve.is_some() && self.matched == 0 && self.first != Some(0)
    }

    /// Whether as many messages have matched as are wanted.
    pub fn has_enough(&self) -> bool {
        self.first == Some(self.matched)
    }

    /// Whether all messages that the filter can select have been passed on, and none can still get a note that it has no
    /// response.
    fn has_all_wanted(&self) -> bool {
        self.has_last_wanted
            && self.of_interest.is_empty()
            && self.exchanges.as_ref().is_none_or(Exchanges::is_empty)
    }

    /// The result after this number of messages, without what depends on the kind of input.
    pub fn outcome(&self, messages: u64) -> Outcome {
        let sieve = self.sieve.as_ref();
        if sieve.is_some_and(Sieve::may_have_missed) {
            super::report_missed(&self.context.budget);
        }
        let mut filter_notes = sieve.map(Sieve::notes).unwrap_or_default();
        if !self.has_enough() {
            filter_notes.extend(sieve.and_then(|sieve| sieve.beyond(messages)));
            let catalogue = self.context.catalogue;
            filter_notes.extend(sieve.iter().flat_map(|sieve| sieve.unmatched_values(catalogue, messages)));
        }
        filter_notes.extend(sieve.into_iter().flat_map(Sieve::topic_notes));
        filter_notes.extend(self.shown_ids.as_ref().and_then(ShownIds::note));
        Outcome {
            messages,
            matched: self.matched,
            is_malformed: self.is_malformed,
            malformed: self.malformed,
            truncated: self.truncated,
            failed_inputs: 0,
            has_secrets: false,
            incomplete: self.context.budget.incomplete(),
            missing: Default::default(),
            has_segments: false,
            is_filtered_out: self.is_empty(),
            filter_notes,
            blind_spots: self.blind_spot_notes(),
            looseness: sieve.and_then(Sieve::looseness),
            surplus: sieve.map(Sieve::surplus).unwrap_or_default(),
            halves: sieve.map(|sieve| sieve.halves.clone()).unwrap_or_default(),
            apis: self.apis.iter().copied().collect(),
        }
    }

    /// Puts the selection in front of a sink.
    pub fn before<'s>(&'s mut self, sink: &'s mut (dyn Sink + Send)) -> Selected<'s, 'c> {
        Selected { state: self, sink }
    }

    /// Whether a message is to be passed on.
    #[inline]
    fn wants(&mut self, message: &Message<'_>, names: &TopicNames) -> bool {
        self.apis.extend(message.heading.api_key);
        let has_room = !self.has_enough() && self.error.is_none();
        if let Some(matches) = &mut self.known_matches {
            return matches.remove(&message.number) && has_room;
        }
        let Some(sieve) = &mut self.sieve else { return has_room };
        let row = self.filter.row(message, self.context.with(names));

        let is_wanted = has_room && sieve.wants(&row);
        if let Some(scope) = &mut self.scope {
            scope.see(&self.filter, message, is_wanted);
        }
        if let Some(request) = RequestId::answered_by(message) {
            self.of_interest.remove(&request);
        } else if message.has_packets()
            && (is_wanted
                || self
                    .for_unanswered
                    .as_ref()
                    .is_some_and(|filter| filter.may_want_if_slow(&row.on_trial())))
            && message.expects_response()
        {
            self.of_interest.insert(RequestId::of(message));
        }
        is_wanted
    }

    /// Searches the mistake in a selected message, if the sink needs that.
    #[inline]
    fn diagnose(&mut self, message: &Message<'_>) -> Option<Box<Diagnosis>> {
        let purpose = self.needs.diagnosis?;
        let diagnosis = self.hints.diagnose_message(self.context.catalogue, message)?;
        if let Ok(repair) = &diagnosis.repair
            && purpose.applies(repair)
        {
            self.repaired_len = Some(repair.repaired.replaces);
        }
        Some(Box::new(diagnosis))
    }

    /// Whether a note matches the filter.
    fn wants_note(&mut self, note: &CaptureNote) -> bool {
        self.sieve.is_none()
            || self.filter.wants_note(note)
                && RequestId::in_note(note).is_none_or(|request| self.of_interest.remove(&request))
    }

    /// Whether a note is one of the first of its kind. If not, it is counted.
    fn is_shown(&mut self, note: &CaptureNote, subject: NoteSubject) -> bool {
        let kind = note.kind();
        let index = self.counts.iter().position(|notes| notes.kind == kind).unwrap_or_else(|| {
            self.counts.push(NoteCount { kind, count: 0, example: None });
            self.counts.len() - 1
        });
        let notes = &mut self.counts[index];
        notes.count += 1;
        if notes.count > MAX_NOTES_PER_KIND {
            notes.example.get_or_insert_with(|| describe(note, subject));
        }
        notes.count <= MAX_NOTES_PER_KIND
    }

    fn keep(&mut self, result: io::Result<()>) {
        if let Err(error) = result {
            self.error.get_or_insert(error);
        }
    }
}

fn describe(note: &CaptureNote, subject: NoteSubject) -> Note {
    Note {
        is_error: note.is_error(),
        connection: note.connection(),
        kind: Some(note.kind()),
        subject,
        ..Note::new(note.to_string())
    }
}

/// Passes what matches the filter to a sink.
pub(super) struct Selected<'s, 'c> {
    state: &'s mut Selection<'c>,
    pub sink: &'s mut (dyn Sink + Send),
}

impl Selected<'_, '_> {
    /// Whether the sink looks at TCP segments.
    pub fn passes_segments(&self) -> bool {
        self.state.needs.segments
    }

    /// Whether the sink or the filter looks at the bytes of records.
    pub fn uses_records(&self) -> bool {
        !self.state.needs.skips_records || self.state.uses_records
    }

    /// Flushes the sink if it has received anything since the last time, and lets it pass on what has waited long enough.
    pub fn flush_news(&mut self) {
        self.release_stuck_legs();
        self.state.keep(self.sink.tick());
        if std::mem::take(&mut self.state.has_news) {
            self.state.keep(self.sink.flush());
        }
    }

    /// Keeps the first error, which ends the reading.
    pub fn keep(&mut self, result: io::Result<()>) {
        self.state.keep(result);
    }

    /// Whether there has been an error.
    pub fn has_failed(&self) -> bool {
        self.state.error.is_some()
    }

    /// The number of messages that have been passed on.
    pub fn matched(&self) -> u64 {
        self.state.matched
    }

    /// The length of the bytes that the repair of the last message replaces, if the sink has applied one.
    pub fn take_repaired_len(&mut self) -> Option<usize> {
        self.state.repaired_len.take()
    }

    /// Takes the first error of the sink.
    pub fn check(&mut self) -> io::Result<()> {
        self.state.error.take().map_or(Ok(()), Err)
    }

    /// Reports the number of notes that were not passed on, and flushes the sink.
    pub fn finish(&mut self) -> io::Result<()> {
        self.finish_legs();
        if !self.is_done() {
            self.give_up_requests(None, Some(Unanswered::InputEnded));
        }
        self.check()?;
        for NoteCount { count, example, .. } in std::mem::take(&mut self.state.counts) {
            let Some(mut note) = example else { continue };
            if let more @ 2.. = count - MAX_NOTES_PER_KIND {
                note.text = format!("{more} more notes like this one, {count} in all: {note}");
                note.count = more;
            }
            self.sink.note(&note)?;
        }
        if let Some(note) = std::mem::take(&mut self.state.open_fetches).finish() {
            self.sink.note(&note)?;
        }
        if let Some(note) = std::mem::take(&mut self.state.tls_notes).finish() {
            self.sink.note(&note)?;
        }
        if self.state.omitted > 0 {
            self.sink.note(&Note::new(format!("{} more notes were left out", self.state.omitted)))?;
        }
        self.sink.flush()
    }

    /// Finds out whether the sink waits, after something that can have changed that.
    #[inline]
    fn ask_if_waiting(&mut self) {
        // What it has held back may have been written.
        self.state.has_news |= self.state.is_sink_waiting;
        self.state.is_sink_waiting = self.sink.is_waiting();
        self.state.is_beyond_first |= self.state.is_sink_waiting && self.state.has_enough();
    }

    /// Passes on a note.
    pub fn tell(&mut self, note: &Note) {
        self.state.is_malformed |= note.is_error;
        self.state.has_news = true;
        self.state.keep(self.sink.note(note));
    }

    /// Takes a message whose leg is decided.
    #[inline]
    fn enter(&mut self, message: &mut Message<'_>, names: &TopicNames) {
        if self.state.is_about_flaws
            && Row::of(message, self.state.context.with(names)).has_malformed_records()
        {
            message.was_malformed = Some(true);
        }
        self.state.filter.see(message);
        self.sink.see(message, names);
        match self.state.exchanges {
            None => self.select(message, names),
            Some(_) => self.select_in_exchange(message, names),
        }
    }

    fn enter_note(&mut self, note: &CaptureNote) {
        self.give_up_request_in(note);
        if !self.holds_back(note.connection(), || Event::Note(Box::new(note.clone()))) {
            self.pass_note(note);
        }
    }

    fn enter_opened(&mut self, number: u64, opening: &Opening) {
        if !self.holds_back(None, || Event::Opened(number, Box::new(*opening))) {
            self.sink.connection(number, opening);
        }
    }

    fn enter_gap(&mut self, gap: &Gap) {
        if !self.holds_back(None, || Event::Gap(Box::new(*gap))) {
            self.sink.see_gap(gap);
        }
    }

    fn enter_closed(&mut self, connection: &ClosedConnection) {
        if let Some(legs) = &mut self.state.legs {
            legs.pairing.forget(connection.number);
        }
        self.give_up_requests(Some(connection.number), None);
        if !self.holds_back(Some(connection.number), || Event::Closed(Box::new(connection.clone()))) {
            self.pass_closed(connection);
        }
    }

    /// Passes on a message if it matches.
    fn select(&mut self, message: &mut Message<'_>, names: &TopicNames) {
        if self.state.files.is_empty() {
            self.select_in_files(message, names);
        } else {
            let files = Arc::clone(&self.state.files);
            self.select_in_files(&mut Message { files: &files, tree: &mut *message.tree, ..*message }, names);
        }
        self.ask_if_waiting();
    }

    fn select_in_files(&mut self, message: &mut Message<'_>, names: &TopicNames) {
        let is_repeated = self.state.needs.legs == Some(LegUse::ClientOnly)
            && message.first_leg.is_some_and(|first| self.state.filter.wants_leg(first));
        let is_wanted = !is_repeated && self.state.wants(message, names);
        if message.lacks_end() && !is_repeated {
            self.state.add_cut_off(message, names, is_wanted);
        }
        self.state.has_last_wanted |= self.state.last_wanted.is_some_and(|last| message.number >= last);
        if let Some(shown_ids) = &mut self.state.shown_ids {
            shown_ids.see(message, names, is_wanted);
        }
        if !is_wanted {
            self.sink.skip(message, names);
            return;
        }
        message.tree.report_limits(&self.state.context.budget);
        if self.state.is_undivided {
            message.tree.report_sections(&self.state.context.budget);
        }
        self.state.matched += 1;
        self.state.has_news = true;
        self.state.has_unsound |= !message.tree.is_sound();
        if message.is_malformed() {
            self.state.is_malformed = true;
            if message.is_only_truncated() {
                self.state.truncated += 1;
            } else {
                self.state.malformed += 1;
            }
        }
        let result = match self.state.diagnose(message) {
            None => self.sink.message(message, names),
            Some(found) => {
                let mut message = Message { diagnosis: Some(&found), tree: &mut *message.tree, ..*message };
                self.sink.message(&mut message, names)
            }
        };
        self.state.keep(result);
    }

    fn pass_note(&mut self, note: &CaptureNote) {
        let state = &mut *self.state;
        if state.is_beyond_first || !state.wants_note(note) {
            return;
        }
        state.is_malformed |= note.is_error();
        if !self.sink.see_note(note) {
            return;
        }
        state.add_overdue(note);
        let subject = match &state.scope {
            Some(scope) => scope.subject_of(note, &state.filter),
            None => Some(note.subject()),
        };
        let Some(subject) = subject else { return };
        // Whoever selects connections wants the details of each.
        let folding =
            if state.filter.connections.is_empty() { state.tls_notes.add(note) } else { Folding::Alone };
        if let Some(more) = note.omitted() {
            state.omitted += more;
        } else if folding != Folding::Hidden
            && !state.open_fetches.add(note, subject)
            && state.is_shown(note, subject)
        {
            let mut described = describe(note, subject);
            if let Some(advice) = note.advice().filter(|advice| !state.given_advice.contains(advice)) {
                state.given_advice.push(advice);
                described.text = format!("{described}: {advice}");
            }
            if folding == Folding::ForAll {
                described.text += " (not repeated for other TLS connections)";
            }
            self.tell(&described);
        }
    }

    fn pass_closed(&mut self, connection: &ClosedConnection) {
        if let Some(scope) = &mut self.state.scope {
            scope.close(connection.number);
        }
        while let Some(request) =
            self.state.of_interest.range(RequestId::all_of(connection.number)).next().copied()
        {
            self.state.of_interest.remove(&request);
        }
        let filter = &self.state.filter;
        let is_wanted = filter.wants_connection(connection);
        // Only the messages that were read have numbers.
        if connection.is_encrypted && is_wanted && filter.selects_by_content() && filter.numbers.is_empty() {
            super::report_encrypted(connection, &self.state.context.budget);
        }
        if is_wanted {
            self.sink.see_closed(connection);
        } else {
            self.sink.skip_closed(connection);
        }
        self.ask_if_waiting();
    }
}

impl Sink for Selected<'_, '_> {
    fn note(&mut self, note: &Note) -> io::Result<()> {
        if !self.waits_for_legs(|| Arrival::Text(Box::new(note.clone()))) {
            self.tell(note);
        }
        Ok(())
    }

    fn message(&mut self, message: &mut Message<'_>, names: &TopicNames) -> io::Result<()> {
        self.enter_with_names(message, names);
        Ok(())
    }

    fn see_note(&mut self, note: &CaptureNote) -> bool {
        if !self.waits_for_legs(|| Arrival::Note(Box::new(note.clone()))) {
            self.enter_note(note);
        }
        true
    }

    fn connection(&mut self, number: u64, opening: &Opening) {
        if !self.waits_for_legs(|| Arrival::Opened(number, Box::new(*opening))) {
            self.enter_opened(number, opening);
        }
    }

    fn see_gap(&mut self, gap: &Gap) {
        if let Some(legs) = &mut self.state.legs {
            legs.pairing.add_gap(gap);
        }
        if !self.waits_for_legs(|| Arrival::Gap(Box::new(*gap))) {
            self.enter_gap(gap);
        }
    }

    fn see_closed(&mut self, connection: &ClosedConnection) {
        if let Some(legs) = &mut self.state.legs {
            legs.pairing.close(connection.number);
        }
        if !self.waits_for_legs(|| Arrival::Closed(Box::new(connection.clone()))) {
            self.enter_closed(connection);
        }
    }

    #[inline]
    fn see_segment(&mut self, segment: &Segment<'_>) {
        if !self.waits_for_legs(|| Arrival::Segment(segment.with_payload(&[]))) {
            self.sink.see_segment(segment);
        }
    }

    fn is_done(&self) -> bool {
        let is_answered = self.state.has_enough() || self.state.has_all_wanted();
        is_answered && !self.state.is_sink_waiting || self.state.error.is_some() || self.sink.is_done()
    }
}

//! Passes the events of a capture to the rules.

use std::cell::OnceCell;
use std::io;

use super::diagnosis::{diagnose, without_cause};
use super::focus::{self, Focus};
use super::listener::{Listener, Listening};
use super::report::not_judged::NotJudged;
use super::report::{Report, advice};
use super::rules::{Observer, Rules};
use super::tools::rows;
use super::unexplained::{self, LongWaits};
use super::views::absences;
use super::views::availability::Availability;
use super::views::cohorts::Cohorts;
use super::views::failures::Failures;
use super::views::outages;
use super::views::outages::drops::Drops;
use super::views::outages::silences::Silences;
use super::views::relays::Relays;
use super::views::stalls::Stalls;
use super::views::timers::Lifetimes;
use super::{Conformance, Findings, Wording};
use crate::analysis::applications::{Applications, Sources, Ties};
use crate::analysis::cluster::{ClientKey, Cluster};
use crate::analysis::connections::ConnectionHistories;
use crate::analysis::coverage::View;
use crate::analysis::events::{Details, Event, Exchange, Outcome, Undecrypted};

use crate::analysis::ledger::{Ledger, summary};
use crate::analysis::pipeline::{Counting, EventReceiver, EventSink, forward_to_event_sink};
use crate::analysis::profiles::{Profiles, Purpose};
use crate::analysis::waits::Waits;
use crate::capture::{CaptureNote, Gap, Message, Note, Period, Sink, TopicNames};
use crate::protocol::layout::Catalogue;
use crate::query::Filter;
use crate::support::budget::Budget;

/// The number of notes about captures from several hosts that a report repeats. The busiest paths come first.
const MAX_CAPTURE_POINTS: usize = 100;

/// Collects findings, within the memory budget.
pub struct Check<'c, L = ()> {
    catalogue: &'c Catalogue,
    budget: Budget,
    sink: EventSink<'c, Checked<'c, L>>,
    filter: Filter,
    /// The ids of the findings and message rules to leave out.
    pub ignored: Vec<String>,
    /// Whether findings can quote the keys of records.
    pub quotes_keys: bool,
}

/// All that follows the input of a check.
struct Checked<'c, L> {
    judge: Box<Judge>,
    listener: Listening<'c, L>,
    /// `None` unless the filter has conditions for content.
    focus: Option<Focus>,
    conformance: Conformance<'c>,
    capture_points: Vec<String>,
    omitted: Omitted,
}

/// What the filter has left out so far.
#[derive(Default)]
struct Omitted {
    messages: bool,
    connections: bool,
}

/// The views and the rules.
struct Judge {
    messages: u64,
    availability: Availability,
    silences: Silences,
    drops: Drops,
    connections: ConnectionHistories,
    cohorts: Cohorts,
    lifetimes: Lifetimes,
    relays: Relays,
    waits: Waits,
    long_waits: LongWaits,
    stalls: Stalls,
    failures: Failures,
    not_judged: NotJudged,
    rules: Rules,
    profiles: Profiles,
    ties: Ties,
}

impl<'c, L: Listener> Check<'c, L> {
    /// Creates a check for a reader with this filter. Its hosts and connections limit what is checked. Its period and
    /// its other conditions select among the findings.
    pub fn new(
        catalogue: &'c Catalogue,
        filter: &Filter,
        budget: &Budget,
        wording: Wording,
        listener: L,
    ) -> Self {
        let judge = Box::new(Judge::new(filter, budget));
        let conformance = Conformance::new(catalogue, budget, wording);
        let listener = Listening::new(listener, catalogue, filter, budget);
        let focus = Focus::of(filter, budget);
        let checked = Checked {
            judge,
            listener,
            focus,
            conformance,
            capture_points: Vec::new(),
            omitted: Omitted::default(),
        };
        let sink = EventSink::deferring(catalogue, filter, budget, checked);
        let filter = filter.clone();
        Check { catalogue, budget: budget.clone(), sink, filter, ignored: Vec::new(), quotes_keys: true }
    }

    /// Receives the inputs that are not captures.
    pub fn conformance(&mut self) -> &mut Conformance<'c> {
        &mut self.sink.receiver.conformance
    }

    /// Sets the memory for events that wait for an identity, in bytes. By default it is a part of the budget.
    pub fn limit_backlog(&mut self, bytes: usize) {
        self.sink.events.limit_backlog(bytes);
    }

    /// Returns the findings.
    pub fn findings(self) -> Findings {
        self.finish(|_, _, _| ()).0
    }

    /// Returns the findings, and what `finish` makes of the listener.
    pub fn finish<T>(mut self, finish: impl FnOnce(L, &Cluster, &Ledger) -> T) -> (Findings, T) {
        self.sink.finish();
        self.sink.receiver.conformance.finish_relays();
        if !self.quotes_keys {
            self.sink.receiver.judge.profiles.forget_key_texts();
        }
        let Checked { judge, mut listener, mut focus, conformance, capture_points, omitted } =
            self.sink.receiver;
        let Judge {
            messages,
            availability,
            silences,
            drops,
            cohorts,
            lifetimes,
            relays,
            long_waits,
            stalls,
            failures,
            not_judged,
            rules,
            profiles,
            ties,
            ..
        } = *judge;
        let cluster = self.sink.events.cluster();
        let ledger = self.sink.events.ledger();
        // Findings mark inferred names, but tables do not.
        if L::COUNTS
            && let Some(note) = cluster.inference_note()
        {
            // A listener that cannot take notes any more still gets its result.
            _ = listener.note(&note);
        }
        let result = listener.finish(cluster, ledger, finish);
        if let Some(focus) = &mut focus {
            focus.complete(ledger, cluster);
        }
        let focus = focus.as_ref();
        let messages = focus.map_or(messages, Focus::messages);
        let applications = Applications::find(Sources { ties: &ties, profiles: &profiles, ledger, cluster });
        let mut outages = outages::find(&silences, &drops, &availability, cluster);
        let cut_offs = outages::cut_offs::extract(&mut outages, &drops, &availability, cluster);
        let absences = absences::find(&mut outages, &availability, cluster);
        let mut report = Report {
            absences: &absences,
            past_absences: &absences::past(&availability, cluster),
            replication: &stalls,
            stalls: &stalls.finish(cluster),
            applications: &applications,
            catalogue: self.catalogue,
            profiles: &profiles,
            cluster,
            ledger,
            availability: &availability,
            outages: &outages,
            cut_offs: &cut_offs,
            drops: &drops,
            zookeeper_outages: &availability.zookeeper.outages(cluster.last_packet()),
            cohorts: &cohorts,
            lifetimes: &lifetimes,
            relays: &relays,
            failures: &failures.finish(cluster),
            focus,
            findings: Vec::new(),
            account: rows::report_account(&self.budget),
            dropped: None,
            application_endpoints: OnceCell::new(),
            handovers: OnceCell::new(),
            not_judged,
        };
        conformance.report(&mut report, &self.ignored);
        rules.report(&mut report);
        conformance.relays.take_blame(&mut report);
        let filter = &self.filter;
        let is_selection = focus.is_some() || filter.has_period();
        let not_judged = report.not_judged.phrases(&report, messages, is_selection);
        let candidates = unexplained::candidates(&long_waits, &report);
        let mut list = report.finish();
        let mut leftovers = without_cause(candidates, &mut list);
        leftovers.retain(|one| self.ignored.iter().all(|id| id != one.kind.id));
        let leftovers = focus::select(leftovers, filter, focus, cluster);
        let mut findings = Findings {
            not_judged,
            unexplained: [
                unexplained::lines(&leftovers, cluster),
                Vec::from_iter(conformance.relays.unexplained()),
            ]
            .concat(),
            list: diagnose(list, &self.ignored),
            messages: messages + conformance.frames,
            is_lower_bound: !cluster.coverage().is_whole(View::CAPTURE),
            summary: if messages > 0 {
                let is_user = |topic, client| focus.is_none_or(|focus| focus.is_user(topic, client, cluster));
                let selected = summary::Selected::new(filter, &is_user);
                // An application can have other topics and clients.
                let first_lines = if selected.has_filter { Vec::new() } else { applications.lines(cluster) };
                summary::lines(first_lines, ledger, cluster, &profiles.null_shares(), selected)
            } else {
                Vec::new()
            },
            capture_points,
            files: conformance.files,
            is_only_padded: conformance.is_only_padded(),
            incomplete: self.budget.incomplete(),
            is_selection,
            is_filtered: omitted.messages || omitted.connections,
            omits_connections: omitted.connections,
            duration: cluster.times().map(Period::duration),
            start: cluster.start().or(cluster.times().map(|times| times.start)),
        };
        advice::refer_to_causes(&mut findings.list);

        for finding in &mut findings.list {
            finding.complete();
        }
        findings.list = focus::select(findings.list, filter, focus, cluster);
        (findings, result)
    }
}

impl<L: Listener> Sink for Check<'_, L> {
    forward_to_event_sink!();
}

impl<L: Listener> EventReceiver for Checked<'_, L> {
    fn event(&mut self, event: &Event<'_>, cluster: &Cluster, ledger: &Ledger) {
        if let Listening::Shared(listener) = &mut self.listener {
            listener.event(event, cluster, ledger);
        }
        if let Some(focus) = &mut self.focus {
            focus.event(event, cluster);
        }
        self.judge.event(event, cluster, ledger);
        if let Event::Closed(closed) | Event::Skipped(closed) = event {
            self.conformance.close_leg(closed);
        }
        match event {
            Event::Closed(closed) => self.conformance.add_zeros(closed),
            Event::Skipped(closed) => {
                self.omitted.connections |= closed.connection.is_kafka || closed.connection.is_kafka_port;
            }
            _ => {}
        }
    }

    fn gap(&mut self, gap: &Gap) {
        self.conformance.relays.gap(gap);
    }

    fn admits(&mut self, message: &Message<'_>, names: &TopicNames, is_selected: bool) -> bool {
        if let Listening::Shared(listener) = &mut self.listener {
            listener.message(message, names, is_selected);
        }
        true
    }

    fn companion(&mut self) -> Option<&mut dyn Sink> {
        match &mut self.listener {
            Listening::Shared(_) => None,
            Listening::Apart(sink) => Some(&mut **sink),
        }
    }

    fn read(&mut self, message: &Message<'_>, client: ClientKey, counting: Counting) -> io::Result<()> {
        self.omitted.messages |= !counting.matches_filter;
        self.conformance.message(message, client, counting);
        Ok(())
    }

    fn shows(&mut self, note: &CaptureNote, _: bool) -> bool {
        self.conformance.note(note);
        self.judge.not_judged.note(note);
        // A report is passed on without the notes.
        if let CaptureNote::Points(note) = note
            && self.capture_points.len() < MAX_CAPTURE_POINTS
        {
            self.capture_points.push(note.to_string());
        }
        // These are findings, or normal at the end of a connection.
        let is_judged = matches!(
            note,
            CaptureNote::Unanswered { .. }
                | CaptureNote::HelloUnanswered { .. }
                | CaptureNote::ForeignResponse { .. }
                | CaptureNote::Connection { .. }
                | CaptureNote::Tls { .. }
        );
        !is_judged
    }

    fn note(&mut self, note: &Note) -> io::Result<()> {
        self.conformance.has_harm |= note.is_error;
        self.listener.note(note)
    }

    fn needs_undecrypted(&self) -> bool {
        true
    }

    fn needs_segments(&self) -> bool {
        true
    }
}

impl Judge {
    fn new(filter: &Filter, budget: &Budget) -> Judge {
        Judge {
            messages: 0,
            availability: Availability::new(budget),
            silences: Silences::new(budget),
            drops: Drops::new(budget),
            connections: ConnectionHistories::new(budget),
            cohorts: Cohorts::new(budget),
            lifetimes: Lifetimes::new(budget),
            relays: Relays::new(budget),
            waits: Waits::new(budget),
            long_waits: LongWaits::new(filter, budget),
            stalls: Stalls::new(budget),
            failures: Failures::new(budget),
            not_judged: NotJudged::default(),
            rules: Rules::new(budget),
            profiles: Profiles::new(Purpose::Check, budget),
            ties: Ties::new(budget),
        }
    }

    fn event(&mut self, event: &Event<'_>, cluster: &Cluster, ledger: &Ledger) {
        // Clients that the budget has no room for would look like one, which does strange things.
        let is_judged = |exchange: &Exchange| exchange.is_selected() && exchange.client != ClientKey::OTHERS;
        if let Event::Requested(exchange, _) | Event::Completed(exchange, _) = event
            && is_judged(exchange)
        {
            ledger.news().iter().for_each(|entry| self.rules.booked(entry, exchange, ledger));
        }
        self.profiles.event(event, cluster);
        self.ties.event(event, cluster, ledger);
        if let Some(history) = self.connections.event(event, cluster) {
            let is_selected = matches!(event, Event::Closed(_));
            self.cohorts.add(&history, is_selected);
            if is_selected && !history.closed.legs.is_repeated {
                self.lifetimes.add(&history, cluster.last_packet());
            }
        }
        match *event {
            Event::Sent(sent) => {
                self.availability.sent(sent, self.waits.sent(sent), cluster);
                if sent.stamp.is_selected {
                    self.messages += u64::from(sent.stamp.matches_filter);
                    self.rules.sent(sent);
                }
            }
            // The brokers behind a relay are up as long as they answer it.
            Event::Repeated(Event::Sent(sent)) => {
                self.availability.sent(sent, self.waits.sent(sent), cluster)
            }
            Event::Repeated(Event::Completed(exchange, _)) if is_judged(exchange) => {
                self.rules.relayed(exchange)
            }
            Event::Requested(exchange, frame) if is_judged(exchange) => {
                self.rules.requested(exchange, frame, cluster)
            }
            Event::Completed(exchange, _) => {
                let turn = self.waits.completed(exchange, cluster);
                self.availability.completed(exchange);
                if turn.is_first_work {
                    self.availability.worked((exchange.from.address, exchange.broker));
                }
                self.failures.completed(exchange, cluster);
                if is_judged(exchange) {
                    self.silences.completed(exchange, &turn, &self.availability);
                    self.long_waits.completed(exchange, &turn);
                    self.stalls.completed(exchange, &turn);
                    self.drops.completed(exchange, &turn);
                    self.rules.completed(exchange, &turn, cluster);
                    self.details(exchange, cluster, ledger);
                }
            }
            Event::Closed(closed) => {
                self.waits.closed(closed.connection.number);
                self.availability.closed(closed, true);
                self.relays.closed(closed);
                self.not_judged.closed(closed);
                self.silences.closed(closed);
                self.drops.closed(closed, cluster);
                self.rules.closed(closed, cluster);
            }
            Event::Skipped(closed) => {
                self.waits.closed(closed.connection.number);
                self.availability.closed(closed, false);
                self.relays.closed(closed);
            }
            Event::Noted(note) => self.rules.note(note),
            Event::Undecrypted(&Undecrypted::Answer { broker, time }) => {
                self.availability.sent_data(broker, Some(time))
            }
            Event::Undecrypted(Undecrypted::Wait(wait)) => self.silences.waited(wait, &self.availability),
            Event::FullWindow(segment) => self.rules.full_window(segment),
            Event::SlowAck(slow) => {
                self.drops.slow_ack(slow);
                self.rules.slow_ack(slow, cluster);
            }
            _ => {}
        }
    }

    fn details(&mut self, exchange: &Exchange, cluster: &Cluster, ledger: &Ledger) {
        match (&exchange.details, exchange.group()) {
            (Details::Metadata(metadata), _) if is_whole(exchange) => {
                self.rules.advertised(exchange, metadata)
            }
            (Details::Produce(produce), _) => self.rules.produced(exchange, produce, cluster),
            (Details::Fetch(fetch), _)
                if exchange.outcome == Outcome::Answered && fetch.replica.is_none() && !fetch.is_share =>
            {
                self.rules.fetched(exchange, fetch, cluster);
                for row in &fetch.partitions {
                    if let Some(key) = row.account {
                        self.rules.read(exchange, fetch, row, ledger.account(key));
                    }
                }
            }
            (Details::Membership(member), Some(group)) => self.rules.member(exchange, group, member, cluster),
            _ => {}
        }
    }
}

fn is_whole(exchange: &Exchange) -> bool {
    exchange.response.is_some_and(|response| response.is_whole)
}

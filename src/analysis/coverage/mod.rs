//! Coverage: when each connection and direction was observed completely.
//!
//! A claim that something did not happen needs coverage of the time and place where it would have. In all
//! questions, `None` stands for the start or the end of the capture so far.
//!
//! A gap shows with the next packets of its connection. A connection of which the capture has no packet at all is
//! unknown, unless other connections show a blackout. If memory is short, answers err towards "not observed".

#[cfg(test)]
mod tests;
mod view;

pub use view::View;

use foldhash::HashMap;

use super::intervals::Gaps;
use super::keys::ClientKey;
use crate::capture::{ClosedConnection, ConnectionGap, Duration, Endpoint, Gap, GapKind, Period, Side, Time};
use crate::support::budget::{Account, Budget, Share};

use view::Scope;

/// The times at which a capture lacks something. Traffic that lacks nothing takes no memory.
pub struct Coverage {
    times: Option<Period>,
    scopes: HashMap<Scope, Lacks>,
    /// The scopes with a connection that was joined midway. `None` once there are too many to tell.
    midway: Option<foldhash::HashSet<Scope>>,
    /// Applies to every view: blackouts, and the gaps of scopes that had no room.
    everywhere: Lacks,
    blackouts: Gaps,
    has_omissions: bool,
    budget: Budget,
    account: Account,
}

/// The gaps of a scope, for each sender.
#[derive(Default)]
struct Lacks {
    messages: [Gaps; 2],
    cuts: [Gaps; 2],
    /// The lifetimes of connections that were not decrypted.
    undecrypted: Gaps,
}

const NO_ROOM: &str = "capture gaps in some connections were assumed to affect all connections";
/// The memory for a scope with gaps and for one that was joined midway, in bytes. Tables can be half empty.
const SCOPE_SIZE: usize = 2 * size_of::<(Scope, Lacks)>() + 5 * Gaps::FREE * size_of::<Period>();
const MIDWAY_SIZE: usize = 2 * size_of::<Scope>();
/// The number of a connection's gaps that a new client gets one by one. The others become a single gap.
const PASSED_ON: usize = 8;

impl Coverage {
    pub(super) fn new(budget: &Budget) -> Coverage {
        Coverage {
            times: None,
            scopes: HashMap::default(),
            midway: Some(Default::default()),
            everywhere: Lacks::default(),
            blackouts: Gaps::default(),
            has_omissions: false,
            budget: budget.clone(),
            account: budget.account(Share::Tables, NO_ROOM),
        }
    }

    /// The times of the first and of the last packet so far.
    pub fn times(&self) -> Option<Period> {
        self.times
    }

    /// Whether no message between two times can be missing or cut.
    pub fn is_complete(
        &self,
        view: impl Into<View>,
        from: impl Into<Option<Time>>,
        to: impl Into<Option<Time>>,
    ) -> bool {
        let (view, from, to) = (view.into(), from.into(), to.into());
        let period = Period::covering(from, to);
        self.has_all_messages(view, from, to)
            && self.sets(view, |lacks| &lacks.cuts).all(|set| set.within(period).is_empty())
    }

    /// Whether no message since a time can be missing or cut.
    pub fn is_complete_since(&self, view: impl Into<View>, from: impl Into<Option<Time>>) -> bool {
        self.is_complete(view, from, None)
    }

    /// Whether no message at all can be missing or cut. Otherwise counts are lower bounds.
    pub fn is_whole(&self, view: impl Into<View>) -> bool {
        self.is_complete(view, None, None)
    }

    /// Whether the capture has at least the header of each message between two times.
    pub fn has_all_messages(
        &self,
        view: impl Into<View>,
        from: impl Into<Option<Time>>,
        to: impl Into<Option<Time>>,
    ) -> bool {
        let from = from.into();
        let period = Period::covering(from, to.into());
        // A gap lies between two packets that were captured.
        let is_apart = |gap: &Period| {
            gap.duration() > Duration::ZERO && (gap.end == period.start || gap.start == period.end)
        };
        from.zip(self.times).is_none_or(|(from, capture)| from >= capture.start)
            && self.message_gaps(view.into()).all(|set| set.within(period).iter().all(is_apart))
    }

    /// The longest part of a period that [has all messages](Self::has_all_messages).
    pub fn longest_observed(
        &self,
        view: impl Into<View>,
        from: impl Into<Option<Time>>,
        to: impl Into<Option<Time>>,
    ) -> Duration {
        let gaps = self.message_gaps(view.into());
        self.parts_between(gaps, Period::covering(from.into(), to.into())).max().unwrap_or_default()
    }

    /// The lengths of the parts of a period in which no request of a client can have gone unnoticed, in order. A
    /// truncated request ends a part like a missing one, since it can be the one that seems to be absent.
    pub fn silences(
        &self,
        view: impl Into<View>,
        from: impl Into<Option<Time>>,
        to: impl Into<Option<Time>>,
    ) -> impl Iterator<Item = Duration> {
        let view = view.into();
        let gaps = self.message_gaps(view).chain(self.sets(view.requests(), |lacks| &lacks.cuts));
        self.parts_between(gaps, Period::covering(from.into(), to.into()))
    }

    /// The sum of the parts of a period that [have all messages](Self::has_all_messages).
    pub fn observed(
        &self,
        view: impl Into<View>,
        from: impl Into<Option<Time>>,
        to: impl Into<Option<Time>>,
    ) -> Duration {
        self.parts_between(self.message_gaps(view.into()), Period::covering(from.into(), to.into())).sum()
    }

    /// Whether none of the connections was joined midway.
    pub fn has_beginning(&self, view: impl Into<View>) -> bool {
        self.midway.as_ref().is_some_and(|midway| !midway.contains(&view.into().scope))
    }

    /// Whether some gaps are the messages that a partial copy omits.
    pub fn has_omissions(&self) -> bool {
        self.has_omissions
    }

    /// The periods in which the capture was interrupted.
    pub fn blackouts(&self) -> &[Period] {
        self.blackouts.all()
    }

    /// Adds the time of a packet.
    #[inline]
    pub(super) fn advance(&mut self, time: Option<Time>) {
        Period::extend(&mut self.times, time);
    }

    /// Adds a gap. `client` is that of the last message of the connection.
    pub(super) fn add_gap(&mut self, gap: &Gap, client: Option<ClientKey>) {
        match *gap {
            Gap::Blackout(period) => {
                self.blackouts.add(period, Some(&mut self.account));
                for set in &mut self.everywhere.messages {
                    set.add(period, Some(&mut self.account));
                }
            }
            Gap::Connection(gap) if gap.kind == GapKind::OmittedElsewhere => {
                self.has_omissions = true;
                for scope in wider_scopes([gap.client, gap.broker], None) {
                    self.add(scope, gap.kind, gap.sender, gap.period);
                }
            }
            Gap::Connection(gap) => {
                self.has_omissions |= gap.kind == GapKind::Omitted;
                let wider = wider_scopes([gap.client, gap.broker], client).filter(|_| gap.is_kafka);
                for scope in wider.chain([Scope::Connection(gap.connection)]) {
                    self.add(scope, gap.kind, gap.sender, gap.period);
                }
            }
        }
    }

    /// Passes the gaps that a connection has had so far on to the client that turns out to use it.
    pub(super) fn add_client(&mut self, connection: u64, ends: [Endpoint; 2], client: ClientKey) {
        if !self.has_beginning(connection) {
            self.add_midway(Scope::Client(client));
        }
        let Some(lacks) = self.scopes.get(&Scope::Connection(connection)) else { return };
        let mut gaps = Vec::new();
        for (kind, sets) in [(GapKind::Messages, &lacks.messages), (GapKind::Cut, &lacks.cuts)] {
            for (sender, set) in [Side::Client, Side::Broker].into_iter().zip(sets) {
                // The client of a proxy's connection can change with each message, so this must not take long.
                let (exact, rest) = set.all().split_at(set.all().len().min(PASSED_ON));
                gaps.extend(exact.iter().map(|period| (kind, sender, *period)));
                if let Some((first, last)) = rest.first().zip(rest.last()) {
                    gaps.push((kind, sender, first.hull(*last)));
                }
            }
        }
        for (kind, sender, period) in gaps {
            wider_scopes(ends, Some(client)).for_each(|scope| self.add(scope, kind, Some(sender), period));
        }
    }

    /// Adds a connection at its end. Only then is it certain that it is not decrypted.
    pub(super) fn add_closed(&mut self, closed: &ClosedConnection) {
        if closed.hides_messages() {
            let gap = ConnectionGap {
                kind: GapKind::Undecrypted,
                period: Period::covering(closed.first.time, closed.ended_at()),
                connection: closed.number,
                client: closed.client,
                broker: closed.broker,
                sender: None,
                is_kafka: closed.is_kafka_port,
            };
            self.add_gap(&Gap::Connection(gap), None);
        }
    }

    /// Frees the memory for a connection that has ended.
    pub(super) fn forget(&mut self, connection: u64) {
        let scope = Scope::Connection(connection);
        if let Some(Lacks { messages, cuts, undecrypted }) = self.scopes.remove(&scope) {
            let sets = messages.iter().chain(&cuts).chain([&undecrypted]);
            self.account.release(SCOPE_SIZE + sets.map(Gaps::paid).sum::<usize>());
        }
        if self.midway.as_mut().is_some_and(|midway| midway.remove(&scope)) {
            self.account.release(MIDWAY_SIZE);
        }
    }

    fn add(&mut self, scope: Scope, kind: GapKind, sender: Option<Side>, period: Period) {
        if kind == GapKind::Beginning {
            return self.add_midway(scope);
        }
        let has_room = self.has_room();
        let lacks = if self.scopes.contains_key(&scope) || has_room && self.account.try_take(SCOPE_SIZE) {
            self.scopes.entry(scope).or_default()
        } else {
            self.budget.report(NO_ROOM);
            &mut self.everywhere
        };
        let sets = match kind {
            GapKind::Undecrypted => std::slice::from_mut(&mut lacks.undecrypted),
            GapKind::Cut => &mut lacks.cuts[senders(sender)],
            _ => &mut lacks.messages[senders(sender)],
        };
        for set in sets {
            set.add(period, has_room.then_some(&mut self.account));
        }
    }

    fn add_midway(&mut self, scope: Scope) {
        let has_room = self.has_room();
        let Some(midway) = self.midway.as_mut().filter(|midway| !midway.contains(&scope)) else { return };
        if has_room && self.account.try_take(MIDWAY_SIZE) {
            midway.insert(scope);
        } else {
            self.account.release(midway.len() * MIDWAY_SIZE);
            self.midway = None;
        }
    }

    /// Coverage can become coarser, which other tables cannot, so it leaves half of their memory alone.
    fn has_room(&self) -> bool {
        self.budget.available(Share::Tables) > self.budget.limit(Share::Tables) / 2
    }

    /// The sets with the times at which a view can lack whole messages.
    fn message_gaps(&self, view: View) -> impl Iterator<Item = &Gaps> {
        let scopes = if view.needs_content {
            [self.scopes.get(&view.scope), Some(&self.everywhere)]
        } else {
            [None; 2]
        };
        let undecrypted = scopes.into_iter().flatten().map(|lacks| &lacks.undecrypted);
        self.sets(view, |lacks| &lacks.messages).chain(undecrypted)
    }

    /// The sets of one kind that apply to a view.
    fn sets(&self, view: View, kind: impl Fn(&Lacks) -> &[Gaps; 2]) -> impl Iterator<Item = &Gaps> {
        let of = |lacks| &kind(lacks)[senders(view.sender)];
        let sets = self.scopes.get(&view.scope).map_or(&[][..], of).iter().chain(of(&self.everywhere));
        sets.filter(|set| !set.all().is_empty())
    }

    /// The lengths of the parts of a period that lie within the capture and between some gaps, in order.
    fn parts_between<'g>(
        &self,
        sets: impl Iterator<Item = &'g Gaps>,
        period: Period,
    ) -> impl Iterator<Item = Duration> {
        let Period { start, end } = self.times.unwrap_or(Period::at(Time(0)));
        let (mut from, to) = (period.start.max(start), period.end.min(end));
        let mut gaps: Vec<Period> = sets.flat_map(|set| set.within(period)).copied().collect();
        // A gap lies between two packets, so one that ends with the first of the period is before it.
        gaps.retain(|gap| gap.end > from);
        gaps.sort_by_key(|gap| gap.start);
        gaps.into_iter().chain([Period::at(to)]).map(move |gap| {
            let part = Period::new(from, gap.start.min(to));
            from = from.max(gap.end);
            part.duration().max(Duration::ZERO)
        })
    }
}

/// The scopes that a connection belongs to.
fn wider_scopes([from, broker]: [Endpoint; 2], client: Option<ClientKey>) -> impl Iterator<Item = Scope> {
    [Scope::Capture, Scope::Host(from.address), Scope::Broker(broker)]
        .into_iter()
        .chain(client.map(Scope::Client))
}

/// The places of one sender, or of both, in [`Lacks`].
fn senders(sender: Option<Side>) -> std::ops::Range<usize> {
    sender.map_or(0..2, |side| side as usize..side as usize + 1)
}

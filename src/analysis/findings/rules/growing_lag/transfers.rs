//! The time that the fetches and commits of consumers spend on the wire, and that commits wait for the coordinator.

use super::super::prelude::*;
use super::cause::Cause;

/// Quicker responses limit no reader, and most connections have only those, so they need no state.
const NOTICEABLE: Duration = Duration::from_millis(20);
/// A consumer has one request at a time at a broker. If responses take more of its time than all else, they set its pace.
const LIMITING: f64 = 0.5;

/// A healthy coordinator responds much sooner.
const SLOW_COMMIT: Duration = Duration::from_millis(250);
/// A consumer that loses this share of its time can fall behind although it processes records fast enough.
const HELD_UP: f64 = 1.0 / 3.0;

pub(super) struct Transfers {
    by_connection: Rows<u64, Totals, 512>,
    /// The nanoseconds in which a client had a slow commit outstanding. One that gives up changes its connection.
    commit_waits: Rows<ClientKey, Samples, 256>,
}

/// The sums for all noticeable responses so far.
#[derive(Default)]
struct Totals {
    nanoseconds: Samples,
    bytes: Samples,
}

/// Adds to a sum over time.
fn add(sum: &mut Samples, Period { start, end }: Period, amount: i64) {
    let before = sum.points().last().map_or(0, |(_, value)| *value);
    sum.add(Some(start), before);
    sum.add(Some(end), before.saturating_add(amount));
}

impl Transfers {
    pub fn new(budget: &Budget) -> Transfers {
        Transfers { by_connection: Rows::new(budget), commit_waits: Rows::new(budget) }
    }

    pub fn add(&mut self, exchange: &Exchange, turn: &Turn) {
        // The consumer also waits while its commit is queued behind a heartbeat.
        if let (Details::Commit(_), Some(sent), Some(own_turn)) =
            (&exchange.details, exchange.request.time, turn.times)
            && let times = Period::new(sent, own_turn.end)
            && times.duration() >= SLOW_COMMIT
            && let Some(waits) = self.commit_waits.at(exchange.client)
        {
            // Members that share a client id wait at the same time.
            let start = waits.times().map_or(times.start, |known| known.end.clamp(times.start, times.end));
            add(waits, Period::new(start, times.end), (times.end - start).as_nanos());
        }
        let duration = match &exchange.details {
            Details::Fetch(_) => exchange.response_transfer.on_wire(),
            // A commit fits into one packet, whose delay only shows in its acknowledgment.
            Details::Commit(_) => exchange.timing().map_or(Duration::ZERO, |timing| timing.unacknowledged),
            _ => return,
        };
        let response = exchange.last();
        if duration >= NOTICEABLE
            && let Some(end) = response.time
            && let Some(totals) = self.by_connection.at(exchange.connection)
        {
            let times = Period::new(end - duration, end);
            add(&mut totals.nanoseconds, times, duration.as_nanos());
            add(&mut totals.bytes, times, response.size.into());
        }
    }

    /// Whether slow commits took much of the time of a lag.
    pub fn has_slow_commits(&self, client: ClientKey, lag: &Evidence) -> bool {
        self.commit_waits.get(client).zip(lag.times).is_some_and(|(waits, Period { start, end })| {
            Duration::from_nanos((waits.at(end) - waits.at(start)) as i64).share_of(end - start) >= HELD_UP
        })
    }

    /// Whether the network took most of the time of a lag on a connection.
    pub fn is_slow(&self, connection: u64, lag: &Evidence) -> bool {
        self.limit(connection, lag).is_some()
    }

    /// The network as the cause of a lag, if it kept a connection busy for most of that time.
    pub fn limit(&self, connection: u64, lag: &Evidence) -> Option<Cause> {
        let Totals { nanoseconds, bytes } = self.by_connection.get(connection)?;
        let Period { start, end } = lag.times?;
        let busy = Duration::from_nanos((nanoseconds.at(end) - nanoseconds.at(start)) as i64);
        let share = busy.share_of(end - start);
        if share < LIMITING {
            return None;
        }
        let megabits = (bytes.at(end) - bytes.at(start)) * 8.0 / 1e6;
        let rate = busy.per_second(megabits);
        Some(Cause {
            observations: vec![format!(
                "Transferring Fetch responses took {:.0}% of that time, at {rate:.2} Mbit/s.",
                share.min(1.0) * 100.0
            )],
            inference: "The network is the bottleneck.",
            action: "Check the bandwidth, latency and packet loss between broker and consumer, or enable \
                     compression in the producers. Faster processing cannot help, nor can more consumers on \
                     a saturated link."
                .to_owned(),
        })
    }
}

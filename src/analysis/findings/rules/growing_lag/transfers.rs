//! The time that the fetches and commits of consumers spend on the wire.

use super::super::prelude::*;
use super::cause::Cause;

/// Quicker responses limit no reader, and most connections have only those, so they need no state.
const NOTICEABLE: Duration = Duration::from_millis(20);
/// A consumer has one request at a time at a broker. If responses take more of its time than all else, they set its pace.
const LIMITING: f64 = 0.5;

/// By connection.
pub(super) struct Transfers(Rows<u64, Totals, 512>);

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
        Transfers(Rows::new(budget))
    }

    pub fn add(&mut self, exchange: &Exchange) {
        let duration = match &exchange.details {
            Details::Fetch(_) => exchange.response_transfer.on_wire(),
            // A commit fits into one packet, whose delay only shows in its acknowledgment.
            Details::Commit(_) => exchange.timing().map_or(Duration::ZERO, |timing| timing.unacknowledged),
            _ => return,
        };
        let response = exchange.last();
        if duration >= NOTICEABLE
            && let Some(end) = response.time
            && let Some(totals) = self.0.at(exchange.connection)
        {
            let times = Period::new(end - duration, end);
            add(&mut totals.nanoseconds, times, duration.as_nanos());
            add(&mut totals.bytes, times, response.size.into());
        }
    }

    /// Whether the network took most of the time of a lag on a connection.
    pub fn is_slow(&self, connection: u64, lag: &Evidence) -> bool {
        self.limit(connection, lag).is_some()
    }

    /// The network as the cause of a lag, if it kept a connection busy for most of that time.
    pub fn limit(&self, connection: u64, lag: &Evidence) -> Option<Cause> {
        let Totals { nanoseconds, bytes } = self.0.get(connection)?;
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

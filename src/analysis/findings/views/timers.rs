//! The ends of connections, and the timers behind them. Ends that cluster at one age, or after one idle time, have a
//! clock as their cause.

use std::net::IpAddr;

use crate::analysis::cluster::ClientKey;
use crate::analysis::connections::{ConnectionHistory, Timer, Unanswered};
use crate::analysis::events::Stamp;
use crate::analysis::findings::report::Route;
use crate::analysis::findings::tools::rows::Rows;
use crate::capture::tcp::EndFlag;
use crate::capture::{Duration, Period, Side, Time, elapsed};
use crate::support::budget::Budget;

/// The shortest timer that is looked for. Connections that end sooner have failed at their start.
const SHORTEST: Duration = Duration::from_secs(2);
/// The number of the latest ends that are kept of a route. Only these are examined for a timer.
const ENDS: usize = 16;
/// The time within which the end of a connection is the answer to a request.
const REACTION: Duration = Duration::from_millis(250);
/// An end is a reaction to a request only if the silence before that was more than this many times as long as the delay.
/// On a busy connection, any end follows some request.
const SILENCE_PER_DELAY: i64 = 10;
/// The readings of one timer differ by up to this part of them, or by `MIN_TOLERANCE` if that is more. Brokers look at
/// their timers a few times a second.
const TOLERANCE_DIVISOR: i64 = 20;
const MIN_TOLERANCE: Duration = Duration::from_millis(400);
/// The number of equal readings that rules out chance. Two do if they differ by only a part of the tolerance.
const MIN_EQUAL_ENDS: usize = 3;
const PAIR_TOLERANCE_DIVISOR: i64 = 8;
/// The share of all ends that a timer must explain. Among many ends, a few are equal by chance.
const MIN_EXPLAINED_PERCENT: usize = 50;
/// The ends must be spread over more than this many tolerances. Connections that began together and were cut together
/// have one age too.
const MIN_SPREAD_IN_TOLERANCES: i64 = 2;
/// The longest time between two ends that are one event.
pub const INSTANT: Duration = Duration::from_millis(50);

/// The connections of each route that lasted for a while.
pub struct Lifetimes(Rows<Route, RouteLifetimes>);

#[derive(Default)]
pub struct RouteLifetimes {
    /// Those that the side of the broker ended.
    pub ends: Vec<ConnectionEnding>,
    /// The highest age and the longest idle time that a connection reached.
    pub oldest: Duration,
    pub longest_idle: Duration,
}

/// The end of a connection.
#[derive(Clone)]
pub struct ConnectionEnding {
    pub route: Route,
    pub number: u64,
    pub client: Option<ClientKey>,
    pub time: Time,
    pub age: Option<Duration>,
    pub idle: Option<Duration>,
    pub is_reset: bool,
    /// Whether the reset was the reply to the client's first segment after a silence, such as a keepalive.
    pub is_reply: bool,
    /// Whether a second capture shows that the broker did not send the reset.
    pub is_from_network: bool,
    /// Whether a relay has forwarded it.
    pub is_relayed: bool,
    /// Whether the capture has all of its data.
    pub is_whole: bool,
    pub unanswered: Option<Unanswered>,
    /// Whether those requests were written after the end.
    pub is_written_late: bool,
    /// The lifetime of its login in milliseconds and the response that states it, if it has passed without a renewal.
    pub expired_login: Option<(i64, Stamp)>,
    pub timers: Vec<Timer>,
}

/// Connections that the side of the broker ended in the same instant.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct JointEnding {
    pub address: IpAddr,
    pub times: Period,
    /// A lower bound, since short connections and all but the latest of a route are not kept.
    pub connections: usize,
}

/// What a timer measures.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Clock {
    Age,
    Idle,
}

/// Ends at the same reading of a clock.
pub struct EqualEnds<'e> {
    pub clock: Clock,
    /// The median reading.
    pub time: Duration,
    pub ends: Vec<&'e ConnectionEnding>,
}

impl Lifetimes {
    pub fn new(budget: &Budget) -> Lifetimes {
        Lifetimes(Rows::new(budget))
    }

    pub fn add(&mut self, history: &ConnectionHistory<'_>, now: Option<Time>) {
        let connection = history.closed.connection;
        let duration = connection.duration(now).map_or(Duration::ZERO, Duration::from_nanos);
        let may_be_kafka = connection.is_kafka || connection.is_encrypted && connection.is_kafka_port;
        let expired_login = expired_login(history);
        if !may_be_kafka || !connection.has_data[1] || duration < SHORTEST && expired_login.is_none() {
            return;
        }
        // A gap can hide the messages of a connection that only seems to be idle.
        let is_whole = history.is_observed || connection.is_encrypted && connection.missing == 0;
        let idle = if is_whole { history.final_silence } else { None };
        let route = (connection.client.address, connection.broker);
        let Some(lifetimes) = self.0.at(route) else { return };
        lifetimes.oldest = lifetimes.oldest.max(duration);
        if is_whole {
            lifetimes.longest_idle =
                lifetimes.longest_idle.max(history.longest_silence).max(idle.unwrap_or_default());
        }
        let Some(time) = history.closed.time().filter(|_| history.is_ended_by(Side::Broker)) else { return };
        let is_reset = connection.end.is_some_and(|end| end.flag == EndFlag::Reset);
        let ending = ConnectionEnding {
            route,
            number: connection.number,
            client: history.closed.client,
            time,
            age: history.age(),
            idle,
            is_reset,
            is_reply: is_reset && history.closed.flows[0].wakeup.is_some_and(|wakeup| wakeup.is_reset),
            is_from_network: history.closed.flows[1].has_network_reset,
            is_relayed: history.closed.legs.has_second,
            is_whole,
            unanswered: history.unanswered,
            is_written_late: history.is_written_late,
            expired_login,
            timers: history.timers().collect(),
        };
        let is_full = lifetimes.ends.len() == ENDS;
        if (is_full || self.0.charge(2 * size_of::<ConnectionEnding>()))
            && let Some(lifetimes) = self.0.get_mut(route)
        {
            if is_full {
                lifetimes.ends.remove(0);
            }
            lifetimes.ends.reserve_exact(1);
            lifetimes.ends.push(ending);
        }
    }

    pub fn iter(&self) -> impl Iterator<Item = (Route, &RouteLifetimes)> {
        self.0.iter().filter(|(_, lifetimes)| !lifetimes.ends.is_empty())
    }

    /// The moments at which several connections to one address were ended, in the order of address and time.
    pub fn joint_endings(&self) -> Vec<JointEnding> {
        let mut ends: Vec<&ConnectionEnding> = self.iter().flat_map(|(_, route)| &route.ends).collect();
        ends.sort_by_key(|end| (end.route.1.address, end.time));
        let moments =
            ends.chunk_by(|a, b| a.route.1.address == b.route.1.address && b.time - a.time <= INSTANT);
        let joint = |ends: &[&ConnectionEnding]| JointEnding {
            address: ends[0].route.1.address,
            times: Period::new(ends[0].time, ends[ends.len() - 1].time),
            connections: ends.len(),
        };
        moments.filter(|ends| ends.len() > 1).map(joint).collect()
    }

    pub fn of(&self, route: Route) -> Option<&RouteLifetimes> {
        self.0.get(route)
    }
}

/// A broker closes a connection at the first request after its login has expired (KIP-368).
fn expired_login(history: &ConnectionHistory<'_>) -> Option<(i64, Stamp)> {
    let (lifetime, response) = history.login.as_ref()?.lifetime?;
    let age = elapsed(response.time, history.closed.time()).unwrap_or_default();
    let has_passed = age + REACTION >= Duration::from_millis(lifetime);
    let is_at_request = history.unanswered.is_some() && !history.is_written_late
        || history.final_silence.is_some_and(|time| time < REACTION);
    let is_expired =
        has_passed && is_at_request && history.is_observed && history.login.as_ref()?.refusal.is_none();
    is_expired.then_some((lifetime, response))
}

impl ConnectionEnding {
    pub fn reading(&self, clock: Clock) -> Option<Duration> {
        let reading = if clock == Clock::Age { self.age } else { self.idle };
        reading.filter(|time| *time >= SHORTEST)
    }

    /// Whether it came so promptly after a request that the request explains it better than a clock.
    fn is_reaction(&self) -> bool {
        self.unanswered.is_some_and(|lost| {
            let delay = elapsed(lost.request.time, self.time).unwrap_or_default();
            !self.is_written_late && is_prompt(delay, lost.silence)
        })
    }
}

/// Whether a `delay` after a request is short, also compared with the `silence` before that request.
fn is_prompt(delay: Duration, silence: Duration) -> bool {
    delay < REACTION && delay * SILENCE_PER_DELAY < silence
}

/// The difference up to which two readings are those of one timer.
pub fn tolerance(reading: Duration) -> Duration {
    (reading / TOLERANCE_DIVISOR).max(MIN_TOLERANCE)
}

/// The largest group of ends with about the same reading, if that cannot be chance.
pub fn equal_ends<'e>(
    ends: &[&'e ConnectionEnding],
    clock: Clock,
    lifetimes: &Lifetimes,
) -> Option<EqualEnds<'e>> {
    let mut readings: Vec<(Duration, &ConnectionEnding)> =
        ends.iter().filter_map(|end| Some((end.reading(clock)?, *end))).collect();
    readings.sort_by_key(|(reading, _)| *reading);
    let window = |start: usize| {
        let limit = readings[start].0 + tolerance(readings[start].0);
        &readings[start..readings.partition_point(|(reading, _)| *reading <= limit)]
    };
    let near = (0..readings.len()).map(window).max_by_key(|near| near.len())?;
    let lowest = near[0].0;
    let highest = near[near.len() - 1].0;
    let is_close_pair = near.len() == 2 && highest - lowest <= tolerance(lowest) / PAIR_TOLERANCE_DIVISOR;
    let is_enough = near.len() >= MIN_EQUAL_ENDS || is_close_pair;
    let is_typical = near.len() * 100 >= ends.len() * MIN_EXPLAINED_PERCENT;
    let times = || near.iter().map(|(_, end)| end.time);
    let is_spread = elapsed(times().min(), times().max())
        .is_some_and(|spread| spread > tolerance(lowest) * MIN_SPREAD_IN_TOLERANCES);
    let is_outlived = near.iter().filter_map(|(_, end)| lifetimes.of(end.route)).any(|route| {
        let reached = if clock == Clock::Age { route.oldest } else { route.longest_idle };
        reached > highest + tolerance(highest)
    });
    // A gap can hide the request that a reset answers.
    let are_reactions =
        near.iter().all(|(_, end)| end.is_reaction() || end.is_reply || end.is_reset && !end.is_whole);
    if !is_enough || !is_typical || !is_spread || is_outlived || are_reactions {
        return None;
    }
    Some(EqualEnds { clock, time: near[near.len() / 2].0, ends: near.iter().map(|(_, end)| *end).collect() })
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;
    use crate::capture::Endpoint;

    const HOST: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);
    const ROUTE: Route = (HOST, Endpoint { address: HOST, port: 9092 });

    /// Ends at some ages, in milliseconds.
    struct Ends<'a> {
        ages: &'a [i64],
        /// The time from each to the next.
        apart: i64,
        /// The highest age of any connection on their route.
        oldest: i64,
    }

    fn at(ages: &[i64]) -> Ends<'_> {
        Ends { ages, apart: 60_000, oldest: 0 }
    }

    impl Ends<'_> {
        fn have_timer(&self) -> bool {
            let ends = Vec::from_iter(self.ages.iter().zip(0..).map(|(age, place)| ConnectionEnding {
                route: ROUTE,
                number: 1,
                client: None,
                time: Time(0) + Duration::from_millis(place * self.apart),
                age: Some(Duration::from_millis(*age)),
                idle: None,
                is_reset: false,
                is_reply: false,
                is_from_network: false,
                is_relayed: false,
                is_whole: true,
                unanswered: None,
                is_written_late: false,
                expired_login: None,
                timers: Vec::new(),
            }));
            let mut lifetimes = Lifetimes::new(&Budget::default());
            lifetimes.0.at(ROUTE).unwrap().oldest = Duration::from_millis(self.oldest);
            equal_ends(&Vec::from_iter(&ends), Clock::Age, &lifetimes).is_some()
        }
    }

    #[test]
    fn each_threshold_has_a_timer_on_one_side_only() {
        let pair = || at(&[5000, 5000]);
        for (threshold, within, beyond) in [
            ("shortest", at(&[2000, 2000]), at(&[1999, 1999])),
            ("least tolerance", at(&[5000, 5200, 5400]), at(&[5000, 5200, 5401])),
            ("relative tolerance", at(&[60_000, 61_500, 63_000]), at(&[60_000, 61_500, 63_001])),
            ("pair", at(&[5000, 5050]), at(&[5000, 5051])),
            ("share", at(&[5000, 5000, 3000, 4000]), at(&[5000, 5000, 2000, 3000, 4000])),
            ("spread", Ends { apart: 801, ..pair() }, Ends { apart: 800, ..pair() }),
            ("outlived", Ends { oldest: 5400, ..pair() }, Ends { oldest: 5401, ..pair() }),
        ] {
            assert!(within.have_timer() && !beyond.have_timer(), "{threshold}");
        }
    }

    #[test]
    fn a_reaction_is_prompt_and_follows_a_silence() {
        let reacts = |delay, silence| is_prompt(Duration::from_millis(delay), Duration::from_millis(silence));
        assert!(reacts(249, 60_000) && !reacts(250, 60_000));
        assert!(reacts(100, 1001) && !reacts(100, 1000));
    }
}

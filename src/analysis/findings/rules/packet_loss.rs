//! Lost TCP segments.

use std::net::IpAddr;

use super::prelude::*;
use crate::analysis::events::{Occurrences, SegmentCounts};
use crate::analysis::findings::Finding;
use crate::analysis::intervals::Bursts;
use crate::capture::{Crossing, PointsNote, Side};

pub(super) static KIND: Kind = Kind {
    id: "packet-loss",
    severity: Warning,
    title: "Packet loss",
    when: when! {
        any_of: [
            "One side retransmits at least 1 % of its TCP segments (ten or more), on one connection or on all \
             between a host and a broker. Spurious retransmissions do not count.",
            "Captures from both ends show that at least 1 % of the segments in one direction (ten or more) \
             never arrive.",
        ],
        severity: "Always a warning.",
    },
    why: "A lost segment delays all data behind it until it is retransmitted, which can take 200 ms or \
          more.",
    action: "Look for congestion or faulty hardware between client and broker.",
    reference: "RFC 6298",
    explains: &[(Link::Route, &[Id::SlowResponses, Id::SlowFollower, Id::SlowConnect, Id::RequestTimeout])],
    harm: Harm::Passing,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::tables(&[TableKind::Connection]),
};

/// The fewest segments that are reported as lost on a path, and the most that are sent for each.
const MIN_LOST: u64 = 10;
const SEGMENTS_PER_LOSS: u64 = 100;
/// The fewest retransmissions of a connection that count for its path. A single one can be a tail loss probe.
const RECURRING: u64 = 2;

/// Segments by their route and their sender.
pub(super) type Segments = Rows<(Route, Side), Evidence>;

/// Adds the segments that `select` finds in each direction of a Kafka connection.
pub(super) fn collect(
    found: &mut Segments,
    closed: &Closed<'_>,
    select: impl Fn(&SegmentCounts) -> Option<&Occurrences>,
) {
    if !closed.connection.is_kafka {
        return;
    }
    for (flow, side) in closed.flows.iter().zip(Side::BOTH) {
        if let Some(&Occurrences { count, times }) = select(flow) {
            found.update((route(closed), side), |all| {
                all.merge(&Evidence { count, times, ..Evidence::default() })
            });
        }
    }
}

pub(super) struct State {
    lost: Segments,
    /// The times of the retransmissions.
    bursts: Rows<(Route, Side), Bursts, { Bursts::MEMORY }>,
    /// The sums over all connections. Loss slows down a quiet connection so much that it has few retransmissions.
    totals: Rows<(Route, Side), Total, 0>,
    /// The number of retransmissions that can all be spurious.
    unconfirmed: u64,
    /// Whether there are captures from several points.
    is_compared: bool,
    /// In that case, what happened between them, by sender and receiver.
    crossings: Rows<[IpAddr; 2], Crossing, 0>,
    /// In that case, a route with Kafka connections for each sender and receiver, and the side of the sender.
    routes: Rows<[IpAddr; 2], (Route, Side), 0>,
}

#[derive(Default)]
struct Total {
    segments: u64,
    retransmissions: Evidence,
}

impl Total {
    fn add(&mut self, flow: &SegmentCounts) {
        self.segments += u64::from(flow.segments);
        let Occurrences { count, times } = flow.retransmissions;
        // Data that never gets through shows a dead peer or path, and not a lossy one.
        let count = count.saturating_sub(flow.trailing_retransmissions.into());
        if count >= RECURRING && flow.has_acknowledgments {
            self.retransmissions.merge(&Evidence { count, times, ..Evidence::default() });
        }
    }
}

fn is_lossy(lost: u64, segments: u64) -> bool {
    lost >= MIN_LOST && lost * SEGMENTS_PER_LOSS >= segments
}

impl State {
    /// The retransmissions of each lossy route and sender.
    fn losses(&self) -> impl Iterator<Item = ((Route, Side), &Evidence)> {
        let spread = self.totals.iter().filter(|(key, total)| {
            self.lost.get(*key).is_none() && is_lossy(total.retransmissions.count, total.segments)
        });
        self.lost.iter().chain(spread.map(|(key, total)| (key, &total.retransmissions)))
    }
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State {
            lost: Rows::new(budget),
            bursts: Rows::new(budget),
            totals: Rows::new(budget),
            unconfirmed: 0,
            is_compared: false,
            crossings: Rows::new(budget),
            routes: Rows::new(budget),
        }
    }

    fn note(&mut self, note: &CaptureNote) {
        let CaptureNote::Points(note) = note else { return };
        self.is_compared = true;
        // With the same address at both ends, the directions cannot be told apart.
        if let PointsNote::Path(path) = &**note
            && let [first, second] = path.hosts
            && first != second
        {
            self.crossings.set([first, second], path.crossings[0]);
            self.crossings.set([second, first], path.crossings[1]);
        }
    }

    fn closed(&mut self, closed: &Closed<'_>, _: &Cluster) {
        collect(&mut self.lost, closed, |flow| {
            Some(&flow.lost).filter(|lost| lost.count > 0 && flow.has_acknowledgments)
        });
        if !closed.connection.is_kafka {
            return;
        }
        for (flow, side) in closed.flows.iter().zip(Side::BOTH) {
            self.totals.update((route(closed), side), |total| total.add(flow));
            if !flow.has_acknowledgments {
                self.unconfirmed += flow.lost.count;
            } else if flow.retransmissions.count >= RECURRING {
                self.bursts.update((route(closed), side), |bursts| bursts.merge(&flow.losses));
            }
            if self.is_compared {
                self.routes.at_or(hosts(route(closed), side), || (route(closed), side));
            }
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    report_retransmissions(state, report);
    report_crossings(state, report);
    if state.unconfirmed > 0 {
        report.not_judged(format!(
            "{} retransmissions whose acknowledgments were not captured",
            state.unconfirmed
        ));
    }
}

fn report_retransmissions(state: &State, report: &mut Report<'_>) {
    for ((route, side), evidence) in state.losses() {
        let detail = format!("The {side} retransmitted {}.", counted(evidence.count, "TCP segment"));
        let finding = report.add(&KIND, route, evidence, detail);
        if let Some(bursts) = state.bursts.get((route, side)) {
            finding.only_in(&bursts.sufficient(|burst| burst.total.unsigned_abs() >= MIN_LOST));
        }
        describe(finding, route, side, state.crossings.get(hosts(route, side)));
    }
}

/// Reports loss that the retransmissions do not show. At the receiver, the retransmission of the last segment of a
/// message looks like its first transmission.
fn report_crossings(state: &State, report: &mut Report<'_>) {
    let reported = Vec::from_iter(state.losses().map(|((route, side), _)| hosts(route, side)));
    for (pair, crossing) in state.crossings.iter() {
        let Some(&(route, side)) = state.routes.get(pair) else { continue };
        if is_lossy(crossing.lost, crossing.segments) && !reported.contains(&pair) {
            let evidence =
                Evidence { count: crossing.lost, times: crossing.loss_times, ..Evidence::default() };
            let detail = format!("{} TCP segments from the {side} were lost in transit.", crossing.lost);
            let finding = report.add(&KIND, route, &evidence, detail);
            describe(finding, route, side, Some(crossing));
        }
    }
}

fn describe(finding: &mut Finding, route: Route, side: Side, crossing: Option<&Crossing>) {
    let receiver = !side;
    finding.fact("sender", side.word()).advise(format!(
        "Look for congestion or faulty hardware on the path from the {side} to the {receiver}."
    ));
    let Some(crossing) = crossing else { return };
    let [from, to] = hosts(route, side);
    // One capture can have ended before the retransmissions, and then says nothing about them.
    let is_covered = crossing.times.zip(finding.evidence.times).is_some_and(|(compared, retransmitted)| {
        compared.start <= retransmitted.start && retransmitted.end <= compared.end
    });
    let captures =
        if is_covered { "The two captures show" } else { "Where the two captures overlap, they show" };
    finding
        .and(format!("{captures} {crossing} from {from} to {to}."))
        .fact("segmentsBetweenCaptures", crossing.segments as i64)
        .fact("lostBetweenCaptures", crossing.lost as i64);
    if crossing.lost == 0 && is_covered {
        finding.because(
            "The data was not lost between the two capture points, so the loss is elsewhere.",
            "Look for drops inside the hosts, such as by a firewall or a full queue. Also check the path \
             beyond the capture points, and look for lost ACKs.",
        );
    }
}

/// The sender and the receiver of the segments of one side.
fn hosts((client, broker): Route, side: Side) -> [IpAddr; 2] {
    if side == Side::Client { [client, broker.address] } else { [broker.address, client] }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn losses_explain_only_the_delays_of_their_own_host() {
        let is_cause = |lossy_host: u8| {
            let talk = checked().repeat(20, 100, |talk, _| {
                talk.client_host = lossy_host;
                talk.exchange(50001, ("Metadata", 9), 1, &[], &[]);
                talk.wait(200);
                talk.send_again(50001, false, 20);
                talk.client_host = 1;
                talk.exchange(50000, ("ListOffsets", 5), 400, &[], &[]);
            });
            talk.findings().iter().find(|found| found.kind.id == "slow-responses").unwrap().cause.is_some()
        };
        assert!(is_cause(1) && !is_cause(9));
    }

    #[test]
    fn segments_that_are_sent_again() {
        let found = |count: usize, after: i64| {
            let mut talk = checked();
            for _ in 0..20 {
                talk.exchange(50000, ("Metadata", 9), 1, &[], &[]);
                talk.wait(1000);
            }
            for _ in 0..count {
                talk.exchange(50000, ("Metadata", 9), 1, &[], &[]);
                talk.wait(after);
                talk.send_again(50000, false, 20);
                talk.wait(1000);
            }
            talk.found()
        };
        assert_eq!(found(12, 200), [("packet-loss", 12)]);
        assert_eq!(found(8, 200), []);
        // Captured twice.
        assert_eq!(found(12, 0), []);
    }

    #[test]
    fn the_connections_of_a_route_add_up() {
        let losses = |connections: u16, healthy: u16| {
            let mut talk = checked().repeat(12, 1000, |talk, number| {
                let port = 50000 + number % connections;
                talk.ping(port);
                talk.wait(200);
                talk.send_again(port, false, 20);
                talk.ping(port);
            });
            talk = talk.repeat(healthy, 1000, |talk, _| {
                talk.ping(51000);
            });
            talk.found().into_iter().find(|(id, _)| *id == "packet-loss").map(|(_, count)| count)
        };
        assert_eq!([losses(3, 0), losses(12, 0), losses(3, 1300)], [Some(12), None, None]);
    }
}

//! Connections ended by a timer.

use super::prelude::*;
use crate::analysis::findings::Finding;
use crate::analysis::findings::report::contrast::Listener;
use crate::analysis::findings::views::timers::{Clock, ConnectionEnding, EqualEnds, equal_ends, tolerance};

pub(super) static KIND: Kind = Kind {
    id: "connection-timer",
    severity: Warning,
    title: "Connections are closed after a fixed time",
    when: when! {
        any_of: [
            "The broker side closes a connection at the first request after its SASL session expires.",
            "The broker side closes three connections at different times. All three were open for about the same \
             duration (2 s or more). Two connections are enough if their durations match exactly.",
            "The broker side repeatedly closes connections after the same idle time. Idle times of 9 \
             minutes or more count only if a request is lost.",
        ],
        severity: "Warning if a SASL session expires or a request is lost. Otherwise info.",
    },
    why: "The client must reconnect. Any in-flight requests fail, which can duplicate or lose records.",
    action: "Look for a matching timeout in the broker and any load balancer, proxy or firewall.",
    reference: "KIP-368",
    explains: &[
        (Link::Route, &[Id::NoResponse, Id::ReconnectLoop, Id::IdleConnectionDropped]),
        (
            Link::Client,
            &[
                Id::NoResponse,
                Id::ConnectionChurn,
                Id::RetryDuplicates,
                Id::RetryReordered,
                Id::MetadataStorm,
            ],
        ),
    ],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::tables(&[TableKind::Connection]).and_fields("SessionLifetimeMs,request_api_key"),
};

/// Brokers close idle connections after 10 minutes by default, and clients expect that.
const USUAL_IDLE: Duration = Duration::from_secs(9 * 60);
/// The time around the end of a connection in which a broker that cannot be reached explains it.
const OUTAGE: Duration = Duration::from_secs(10);

pub(super) fn report(report: &mut Report<'_>) {
    let Endings { logins, listeners } = sort_endings(report);
    logins.iter().for_each(|ends| report_expired_logins(report, ends));
    for ends in &listeners {
        let find = |clock| equal_ends(ends, clock, report.lifetimes);
        // A connection that is idle from its start has both readings, and idle timeouts are far more common.
        if let Some(equal) = find(Clock::Idle).or_else(|| find(Clock::Age)) {
            report_timer(report, &equal);
        }
    }
}

/// The connections that the side of a running broker has ended.
struct Endings<'r> {
    /// Those with an expired login, by client.
    logins: Vec<Vec<&'r ConnectionEnding>>,
    /// The others, by listener.
    listeners: Vec<Vec<&'r ConnectionEnding>>,
}

fn sort_endings<'r>(report: &Report<'r>) -> Endings<'r> {
    let Report { cluster, lifetimes, availability, .. } = *report;
    let mut listeners: Vec<Vec<&ConnectionEnding>> = Vec::new();
    let mut logins: Vec<Vec<&ConnectionEnding>> = Vec::new();
    let mut by_listener = foldhash::HashMap::default();
    let mut by_client = foldhash::HashMap::default();
    for ((_, broker), route) in lifetimes.iter() {
        let is_stopping = |end: &ConnectionEnding| {
            availability.at(broker).is_some_and(|uptime| {
                uptime.stops_at(end.time)
                    || uptime.was_down(Period::new(end.time - SECOND, end.time + OUTAGE))
            })
        };
        for end in route.ends.iter().filter(|end| !is_stopping(end)) {
            let (groups, place) = if end.expired_login.is_some() {
                let place = *by_client.entry(end.client).or_insert(logins.len());
                (&mut logins, place)
            } else {
                let place = *by_listener.entry(Listener::at(broker, cluster)).or_insert(listeners.len());
                (&mut listeners, place)
            };
            groups.resize_with(groups.len().max(place + 1), Vec::new);
            groups[place].push(end);
        }
    }
    Endings { logins, listeners }
}

fn report_expired_logins(report: &mut Report<'_>, ends: &[&ConnectionEnding]) {
    let Some((client, (lifetime, response))) = ends[0].client.zip(ends[0].expired_login) else { return };
    let mut evidence = Evidence::default();
    evidence.cite(response.number);
    add_evidence(&mut evidence, ends);
    let connections = counted(ends.len(), "connection");
    let detail =
        format!("The broker side closed {connections} at the first request after the SASL session expired.");
    let finding = report
        .add(&KIND, client, &evidence, detail)
        .and(format!("The session lifetime was {} (SessionLifetimeMs).", Duration::from_millis(lifetime)))
        .and("The client did not re-authenticate in time.")
        .fact("sessionLifetimeMs", lifetime)
        .advise(
            "Upgrade to a client release that re-authenticates. Alternatively, raise the broker's \
             connections.max.reauth.ms and the token lifetime, but revoked credentials then work for \
             longer.",
        );
    involve(finding, ends);
}

fn report_timer(report: &mut Report<'_>, EqualEnds { clock, time, ends }: &EqualEnds<'_>) {
    let lost: Vec<_> = ends.iter().filter_map(|end| end.unanswered).collect();
    // An idle connection with a Fetch request on it is cut in the middle of a long poll.
    let is_harmless = lost.is_empty();
    if *clock == Clock::Idle && is_harmless && *time >= USUAL_IDLE {
        return;
    }
    let mut evidence = Evidence::default();
    add_evidence(&mut evidence, ends);
    let verb = if ends.iter().all(|end| end.is_reset) { "reset" } else { "closed" };
    let when = if *clock == Clock::Age { "open" } else { "idle" };
    let numbers = listed(ends.iter().map(|end| end.number).collect::<std::collections::BTreeSet<_>>());
    let detail = format!("The broker side {verb} connections {numbers} after each was {when} for {time}.");
    let is_written_late = ends.iter().all(|end| end.unanswered.is_none() || end.is_written_late);
    let waiting = lost.first().map(|request| report.catalogue.api_name(request.api).into_owned());
    let backends = Vec::from_iter(
        ends.iter().filter_map(|end| report.relays.closed_by_backend(end.number, Some(end.time))),
    );
    let is_by_relay = backends.is_empty() && ends.iter().all(|end| end.is_relayed);
    let is_by_backend = backends.len() == ends.len();
    let finding = report.add(&KIND, ends[0].route, &evidence, detail).rate(Info, is_harmless);
    finding.fact(if *clock == Clock::Age { "ageMs" } else { "idleMs" }, time.as_millis());
    involve(finding, ends);
    if let Some(api) = &waiting {
        let count: u64 = lost.iter().map(|requests| requests.count).sum();
        let which = if count == 1 { "" } else { "the first was " };
        finding
            .and(format!("{} got no response ({which}{api}).", counted(count, "request")))
            .fact("unanswered", count as i64);
        if is_written_late {
            finding.and("The client wrote to the connections after they had been closed.");
        }
    }
    let is_it =
        |milliseconds: i32| (Duration::from_millis(milliseconds.into()) - *time).abs() <= tolerance(*time);
    match ends.iter().flat_map(|end| &end.timers).find(|timer| is_it(timer.milliseconds)) {
        Some(timer) => finding.and(format!("This duration matches {} in the client's requests.", timer.name)),
        None => finding.and("No timeout in the client's requests matches this duration."),
    };
    let by_network = ends.iter().find(|end| end.is_from_network);
    if let Some(end) = by_network {
        finding.and(super::no_response::lacks_reset(end.number));
    }
    if is_by_relay || is_by_backend {
        finding.and(super::no_response::who_closed_first(backends.first().copied()));
    }
    // A consumer that reconnects begins its next long poll at once, so both clocks have about the same reading.
    let is_silent_poll = |end: &&ConnectionEnding| {
        end.unanswered.is_some_and(|lost| lost.api == FETCH) && end.idle.is_some_and(|idle| idle * 2 >= *time)
    };
    let cuts_silent_polls =
        !is_written_late && ends.iter().filter(|end| is_silent_poll(end)).count() * 2 > ends.len();
    match (clock, waiting) {
        (Clock::Idle, _) if is_by_relay => finding.because(
            "An idle timeout in the relay.",
            "Raise the relay's idle timeout, or set connections.max.idle.ms on the client below it.",
        ),
        (Clock::Age, _) if is_by_relay && cuts_silent_polls => finding.because(
            "An idle timeout in the relay that is shorter than a long poll, or a maximum connection age.",
            "Raise the relay's idle timeout above the client's fetch.max.wait.ms, or lower that setting. Also check \
             the relay's maximum connection age.",
        ),
        (Clock::Age, _) if cuts_silent_polls => finding.because(
            "An idle timeout that is shorter than a long poll, or a maximum connection age.",
            "Raise the idle timeout of any load balancer, proxy or firewall above the client's fetch.max.wait.ms, or \
             lower that setting. Also look for a maximum connection age there.",
        ),
        (Clock::Age, _) if is_by_relay => {
            finding.because("The relay limits the connection age.", "Raise the relay's maximum connection age.")
        }
        (Clock::Idle, _) if is_by_backend => finding.because(
            "An idle timeout behind the relay.",
            "Raise the broker's connections.max.idle.ms, or set connections.max.idle.ms on the client below it.",
        ),
        (Clock::Idle, _) if by_network.is_some() => finding.because(
            "An idle timeout in a network device between the two capture points.",
            "Raise the idle timeout of the NAT gateway, firewall or load balancer. Alternatively, set \
             connections.max.idle.ms on the client below that timeout.",
        ),
        (Clock::Age, _) => finding.because(
            "A network device limits the connection age. Brokers do that only when a SASL session expires.",
            "Look for a maximum connection age or session timeout in any load balancer, proxy or firewall \
             along the path.",
        ),
        (Clock::Idle, Some(_)) if !is_written_late => finding.because(
            "An idle timeout expires while the client is still waiting for a response.",
            "Find the matching timeout and raise it. Check any load balancer or proxy, and the broker's \
             connections.max.idle.ms.",
        ),
        (Clock::Idle, _) => finding.because(
            "An idle timeout in the broker, a load balancer or a proxy.",
            "Raise the broker's connections.max.idle.ms or the idle timeout of the load balancer or proxy. \
             Alternatively, set connections.max.idle.ms on the client below that timeout.",
        ),
    };
    if *clock == Clock::Idle && !is_written_late && lost.iter().any(|requests| requests.api == FETCH) {
        finding.action += " For Fetch, a lower fetch.max.wait.ms helps too.";
    }
}

fn add_evidence(evidence: &mut Evidence, ends: &[&ConnectionEnding]) {
    for end in ends {
        evidence.add_time(Some(end.time));
        end.unanswered.iter().for_each(|lost| evidence.cite(lost.request.number));
    }
}

fn involve(finding: &mut Finding, ends: &[&ConnectionEnding]) {
    for end in ends {
        finding
            .involves([Key::Host(end.route.0), Key::Broker(end.route.1)])
            .involves(end.client.map(Key::Client));
    }
    finding.standing();
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    /// One connection after the other, each with a request every second, until the broker resets it.
    fn busy(ages: &[u16]) -> Talk {
        checked()
            .repeat(ages.len() as u16, 100, |talk, number| {
                for _ in 0..ages[usize::from(number)] {
                    talk.metadata(50000 + number, "10.0.0.2", &[]);
                    talk.wait(1000);
                }
                talk.request(50000 + number, "Metadata", 9, &[]);
                talk.wait(300);
                talk.reset(50000 + number, false);
            })
            .repeat(1, 0, |talk, _| talk.metadata(50099, "10.0.0.2", &[]))
    }

    fn has_timer(talk: Talk) -> bool {
        talk.found().iter().any(|(id, _)| *id == "connection-timer")
    }

    #[test]
    fn ends_at_one_age() {
        busy(&[7, 7, 7]).assert_cause(
            "connection-timer",
            Warning,
            "open for 7.31 s. 3 requests got no response",
        );
        assert!(!has_timer(busy(&[7, 4, 9])));
        assert!(!has_timer(busy(&[7, 7, 7, 12])), "a connection has outlived the timer");
    }

    #[test]
    fn a_silent_long_poll_can_meet_an_idle_timeout() {
        let polls = checked()
            .repeat(3, 100, |talk, number| {
                talk.metadata(50000 + number, "10.0.0.2", &[]);
                // Only the ages are equal.
                talk.wait(1000 * i64::from(number));
                talk.request(50000 + number, "Fetch", 11, &[int("MaxWaitMs", 20_000), int("MinBytes", 1)]);
                talk.wait(7000 - 1000 * i64::from(number));
                talk.reset(50000 + number, false);
            })
            .repeat(1, 0, |talk, _| talk.metadata(50099, "10.0.0.2", &[]));
        assert!(polls.action("connection-timer").contains("idle timeout"));
        assert!(!busy(&[7, 7, 7]).action("connection-timer").contains("idle timeout"));
    }

    #[test]
    fn connections_that_end_together_are_no_timer() {
        let mut talk = checked();
        (50000..50004).for_each(|port| talk.metadata(port, "10.0.0.2", &[]));
        talk.wait(7000);
        (50000..50004).for_each(|port| talk.close(port, false));
        assert_eq!(talk.found(), []);
    }

    #[test]
    fn ends_after_one_idle_time() {
        let talk = |idle: i64| {
            checked().repeat(3, 100, |talk, number| {
                for _ in 0..=number {
                    talk.wait(1000);
                    talk.metadata(50000 + number, "10.0.0.2", &[]);
                }
                talk.wait(idle);
                talk.close(50000 + number, false);
            })
        };
        talk(5000).assert_cause("connection-timer", Info, "idle for 5.00 s");
        assert_eq!(talk(600_000).found(), []);
    }

    #[test]
    fn a_login_that_is_not_renewed() {
        let talk = |is_renewed: bool| {
            let mut talk = checked();
            let lifetime = [int("SessionLifetimeMs", 3000)];
            talk.log_in(50000, "GSSAPI", &lifetime);
            talk.produce(50000, 2500, 0);
            if is_renewed {
                talk.log_in(50000, "GSSAPI", &lifetime);
            }
            talk.wait(1000);
            talk.send_records(50000, &[]);
            talk.close(50000, false);
            talk
        };
        assert_eq!(talk(false).causes()[0], ("connection-timer", Error));
        assert!(!has_timer(talk(true)));
    }
}

//! The broker side closes the connection instead of answering.

use super::prelude::*;
use crate::analysis::api_versions::is_removed;
use crate::analysis::findings::Finding;
use crate::analysis::findings::report::node_by_port;
use crate::analysis::findings::tools::episode_log::EpisodeLog;
use crate::analysis::findings::views::admissions::ConnectionLimit;
use crate::analysis::findings::views::relays::Relays;
use crate::analysis::findings::views::timers::{INSTANT, JointEnding};
use crate::capture::ConnectionEnd;
use crate::capture::tcp::EndFlag;

pub(super) static KIND: Kind = Kind {
    id: "no-response",
    severity: Error,
    title: "Connection closed without a response",
    when: when! {
        any_of: [
            "The broker side closes a connection with a request unanswered. Long polls (Fetch, ShareFetch, \
             JoinGroup, SyncGroup) and replies in another protocol do not count.",
        ],
        severity: "Error if the client never gets another response for that API. Warning if it recovers \
                   but is disconnected again within 2 minutes. Info for a one-time disconnect or a \
                   controlled shutdown.",
    },
    why: "The client gets no error code, and cannot tell whether its request was processed.",
    action: "Check the broker log and any proxy logs for that time.",
    reference: "Kafka protocol guide, network",
    explains: &[(Link::Route, &[Id::ReconnectLoop, Id::ConnectionChurn])],
    harm: Harm::PassingEvenAsError,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("request_api_key").with(&[Pair]).examples(3),
};

static AT_LIMIT: Kind = KIND.titled(ConnectionLimit::TITLE);

/// Requests that brokers answer later. They have no response when a broker shuts down.
const LONG_POLLS: [i16; 4] = [FETCH, SHARE_FETCH, JOIN_GROUP, SYNC_GROUP];
/// The time within which a stopping broker closes all of its connections.
const MOMENT: Duration = Duration::from_secs(2);
const CLOSED: Threshold = Threshold::times(1).pause(Duration::from_secs(5));
/// The time within which another episode shows that they recur.
const RECURRING: Duration = Duration::from_secs(120);
/// The time within which a request and the end of its connection can cross each other.
const CROSSING: Duration = Duration::from_millis(100);
/// The number of connections that must end right after a response. Fewer can have met a broker that was stopping.
const HABIT: u64 = 3;
/// No broker limits requests to less than this size.
const SMALL: u32 = 4096;

/// A client's use of an API in a cluster.
type Operation = (ClientKey, ClusterKey, i16);

pub(super) struct State {
    found: EpisodeLog<(Route, Operation), Unanswered>,
    /// The time of the last request that was answered.
    answered: Rows<Operation, Option<Time>, 0>,
    /// The size of the largest request that each broker answered, unless all were small.
    largest: Rows<Endpoint, u32, 0>,
    /// Open connections on which the broker has answered with another protocol.
    foreign: Rows<u64, (), 0>,
    /// The connections whose reset cannot be blamed on the broker.
    resets: Rows<u64, ResetOrigin, 0>,
    /// The connections with an unanswered request, and whether a relay has forwarded them.
    is_relayed: Rows<u64, bool, 0>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum ResetOrigin {
    /// A second capture shows that the broker did not send it.
    Network,
    /// It was the reply to the first segment after a silence, so any device can have forgotten the connection.
    Unknown,
}

#[derive(Default)]
struct Unanswered {
    /// The largest request.
    request: Stamp,
    version: i16,
    connection: u64,
    is_encrypted: bool,
    /// The end of its connection with the time since the request, and the silence before the request.
    end: Option<ConnectionEnd>,
    idle: Option<Duration>,
    /// The ends of the first and of the last connection.
    first_end: Option<Time>,
    last_end: Option<Time>,
}

/// The unanswered requests of one operation in an episode of a route.
struct Part<'s> {
    route: Route,
    client: ClientKey,
    api: i16,
    evidence: &'s Evidence,
    facts: &'s Unanswered,
    answered: Option<&'s Option<Time>>,
    /// A size that the broker is known to accept from some client.
    accepted: u32,
    reset: Option<ResetOrigin>,
    is_relayed: bool,
}

/// Parts that are reported together.
struct Closing<'s> {
    parts: Vec<&'s Part<'s>>,
    /// Whether their routes had no other such episode nearby.
    is_once: bool,
    /// Set if their connections ended in one instant with others.
    joint: Option<JointEnding>,
}

/// Why the requests got no response, or else what is unusual about them.
#[derive(Clone, Copy)]
enum Cause {
    NetworkReset,
    /// The listener closed this many connections right after its ApiVersions response.
    ClosedAfterVersions(u64),
    Malformed,
    RemovedVersion,
    Limit(ConnectionLimit),
    ControlledShutdown,
    JointEnding,
    WrittenLate,
    LargeRequest,
    FirstRequest,
    Unknown,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State {
            found: EpisodeLog::new(budget),
            answered: Rows::new(budget),
            largest: Rows::new(budget),
            foreign: Rows::new(budget),
            resets: Rows::new(budget),
            is_relayed: Rows::new(budget),
        }
    }

    fn note(&mut self, note: &CaptureNote) {
        if let CaptureNote::ForeignResponse { connection, .. } = note {
            self.foreign.set(*connection, ());
        }
    }

    fn completed(&mut self, exchange: &Exchange, turn: &Turn, _: &Cluster) {
        let operation = (exchange.client, exchange.cluster, exchange.api);
        let request = exchange.request;
        if request.size >= SMALL && exchange.outcome == Outcome::Answered {
            self.largest.update(exchange.broker, |size| *size = request.size.max(*size));
        }
        match exchange.outcome {
            _ if LONG_POLLS.contains(&exchange.api) => {}
            Outcome::Answered => self.answered.update(operation, |last| *last = request.time),
            Outcome::Unanswered(Some(end))
                if end.by == Side::Broker && self.foreign.get(exchange.connection).is_none() =>
            {
                let time = request.time.zip(end.after).map(|(sent, time)| sent + Duration::from_nanos(time));
                self.found.update(((exchange.from.address, exchange.broker), operation), |episodes| {
                    let found = episodes.add_wait(request, request.time, time, &CLOSED);
                    if request.size > found.request.size {
                        found.request = request;
                        found.version = exchange.version;
                        found.connection = exchange.connection;
                        found.is_encrypted = exchange.is_encrypted;
                        found.end = Some(end);
                        found.idle = turn.idle;
                    }
                    found.first_end = found.first_end.into_iter().chain(time).min();
                    found.last_end = found.last_end.max(time);
                });
                self.is_relayed.set(exchange.connection, false);
            }
            _ => {}
        }
    }

    fn closed(&mut self, closed: &Closed<'_>, _: &Cluster) {
        let number = closed.connection.number;
        self.foreign.remove(number);
        if self.is_relayed.remove(number).is_some() && closed.legs.has_second {
            self.is_relayed.set(number, true);
        }
        if closed.connection.end.is_none_or(|end| end.flag != EndFlag::Reset) {
            return;
        }
        if closed.flows[1].has_network_reset {
            self.resets.set(number, ResetOrigin::Network);
        } else if closed.flows[0].wakeup.is_some_and(|wakeup| wakeup.is_reset && wakeup.has_data) {
            self.resets.set(number, ResetOrigin::Unknown);
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let parts =
        state.found.iter().map(|((route, operation @ (client, _, api)), Episode { evidence, facts, .. })| {
            let accepted = state.largest.get(route.1).copied().unwrap_or(0);
            let reset = state.resets.get(facts.connection).copied();
            Part {
                route,
                client,
                api,
                evidence,
                facts,
                answered: state.answered.get(operation),
                accepted,
                reset,
                is_relayed: state.is_relayed.get(facts.connection) == Some(&true),
            }
        });
    let mut parts: Vec<_> = parts.collect();
    parts.sort_by_key(|part| (part.route, part.facts.first_end));
    let is_within = |a: &Part<'_>, b: &Part<'_>, limit| {
        elapsed(a.facts.last_end, b.facts.first_end).is_none_or(|pause| pause <= limit)
    };
    let joint_endings = report.lifetimes.joint_endings();
    let mut closings: Vec<Closing<'_>> = Vec::new();
    for near in parts.chunk_by(|a, b| a.route == b.route && is_within(a, b, RECURRING)) {
        let last = near.iter().filter_map(|part| part.facts.last_end).max();
        let is_once = elapsed(near[0].facts.first_end, last).is_none_or(|spread| spread <= MOMENT);
        for episode in near.chunk_by(|a, b| is_within(a, b, MOMENT)) {
            let joint = joint_ending(episode, &joint_endings);
            closings.push(Closing { parts: episode.iter().collect(), is_once, joint });
        }
    }
    closings.sort_by_key(|closing| closing.joint.map(|joint| (joint.address, joint.times.start)));
    closings.dedup_by(|later, earlier| {
        let is_one_event = later.joint.is_some() && later.joint == earlier.joint;
        if is_one_event {
            earlier.parts.append(&mut later.parts);
            earlier.is_once &= later.is_once;
        }
        is_one_event
    });
    let unprompted = report.cohorts.closed_after_versions();
    for mut closing in closings {
        closing.parts.sort_by_key(|part| part.evidence.first());
        judge(report, &closing, &unprompted);
    }
}

/// The instant in which all connections of an episode ended, if others ended with them.
fn joint_ending(episode: &[Part<'_>], all: &[JointEnding]) -> Option<JointEnding> {
    let address = episode[0].route.1.address;
    let first = episode[0].facts.first_end?;
    let last = episode.iter().filter_map(|part| part.facts.last_end).max()?;
    let joint =
        all.get(all.partition_point(|joint| (joint.address, joint.times.end + INSTANT) < (address, first)))?;
    let is_within = joint.times.start - INSTANT <= first && last <= joint.times.end + INSTANT;
    (joint.address == address && is_within).then_some(*joint)
}

/// `unprompted` has the number of connections that each listener closed right after its ApiVersions response.
fn judge(report: &mut Report<'_>, closing: &Closing<'_>, unprompted: &foldhash::HashMap<Endpoint, u64>) {
    let Closing { ref parts, is_once, joint } = *closing;
    let Report { cluster, availability, relays, .. } = *report;
    let Some(main) = parts.iter().copied().rev().max_by_key(|part| part.evidence.count) else { return };
    let route @ (host, broker) = main.route;
    let closed = parts.iter().filter_map(|part| part.facts.first_end).min();
    let mut evidence = Evidence::default();
    parts.iter().for_each(|part| evidence.merge(part.evidence));
    let has_recovered = |part: &&Part<'_>| {
        // Clients send these to any broker, and need not repeat them.
        let is_optional =
            is_once && part.evidence.count == 1 && super::behind_fetch::MAY_WAIT.contains(&part.api);
        is_optional
            && availability
                .reached_by(part.route.0)
                .any(|at| availability.last_answer(at) > part.evidence.last())
            || part.answered.is_some_and(|last| *last > part.evidence.last())
    };
    let failed: Vec<_> = parts.iter().copied().filter(|part| !has_recovered(part)).collect();
    let has_handed_over =
        availability.at(broker).zip(closed).is_some_and(|(uptime, closed)| uptime.has_handed_over(closed));
    let may_have_recovered = |part: &&Part<'_>| {
        // A gap between the request and the end of its connection can hide a retry, or the client's own FIN.
        let since = part.evidence.last().min(part.facts.last_end);
        (part.answered.is_some() || is_once && part.evidence.count == 1)
            && !cluster.coverage().has_all_messages(part.client, since, None)
    };
    let api = report.catalogue.api_name(main.api).into_owned();
    let size = main.facts.request.size;
    let version = main.facts.version;
    let ending =
        if main.reset.is_some() { "The connection was reset" } else { "The broker side disconnected" };
    let detail = format!("{ending} with {} unanswered.", counted(evidence.count, "request"));
    let last_end = parts.iter().filter_map(|part| part.facts.last_end).max();
    let requests = if evidence.count == 1 {
        format!("The request was {api} v{version} ({size} bytes).")
    } else {
        format!("The most common request was {api} v{version} (up to {size} bytes).")
    };
    let closed_after_versions = unprompted.get(&broker).copied().unwrap_or(0);
    let cause = find_cause(closing, main, &evidence, closed_after_versions, has_handed_over, report);
    let kind = if matches!(cause, Cause::Limit(_)) { &AT_LIMIT } else { &KIND };
    let finding = report
        .add(kind, route, &evidence, detail)
        .and(requests)
        .contrasted()
        .involves([main].into_iter().chain(parts.iter().copied()).map(|part| Key::Client(part.client)))
        .involves(parts.iter().flat_map(|part| [Key::Host(part.route.0), Key::Broker(part.route.1)]))
        .may_begin_at(closed)
        .lasts_until(last_end)
        .episode((), evidence.count as i64)
        .fact("api", api)
        .fact("bytes", i64::from(size));
    describe_end(finding, main, joint, relays);
    if !availability.has_answered(broker)
        && cluster.coverage().has_all_messages(broker, None, None)
        && let Some(node) = node_by_port(cluster, broker)
    {
        finding
            .and(format!(
                "Nothing ever responded on this port, which is advertised for {}.",
                node_name(cluster, node)
            ))
            .fact("nodeId", node.id);
    }
    let has_answered_since = |at| availability.last_answer(at) > last_end;
    let has_failed_over =
        !has_answered_since(broker) && availability.reached_by(host).any(has_answered_since);
    let relief = if failed.is_empty() && has_failed_over {
        Some("Only other brokers answered later requests.")
    } else if failed.is_empty() {
        Some("Later requests were answered.")
    } else if has_handed_over && is_once {
        Some("The broker had already handed over its partitions.")
    } else {
        failed
            .iter()
            .all(may_have_recovered)
            .then_some("The capture does not show whether later requests were answered.")
    };
    if let Some(relief) = relief {
        finding.and(relief).rate(Warning, true).rate(Info, is_once);
    }
    explain(finding, cause, main, cluster);
}

/// `main` is the part with the most requests, and `evidence` that of all parts.
fn find_cause(
    closing: &Closing<'_>,
    main: &Part<'_>,
    evidence: &Evidence,
    closed_after_versions: u64,
    has_handed_over: bool,
    report: &Report<'_>,
) -> Cause {
    let Unanswered { request, version, is_encrypted, .. } = *main.facts;
    let never_worked = main.answered.is_none();
    let is_joint = closing.joint.is_some();
    // Otherwise the broker may have read the request, and objected to it.
    let is_acceptable = !never_worked || main.api == API_VERSIONS && !main.is_anonymous(report.cluster);
    if main.reset == Some(ResetOrigin::Network) {
        Cause::NetworkReset
    } else if never_worked && !is_joint && closed_after_versions >= evidence.count.max(HABIT) {
        Cause::ClosedAfterVersions(closed_after_versions)
    } else if never_worked && request.has_error {
        Cause::Malformed
    } else if never_worked && is_removed(main.api, version) {
        Cause::RemovedVersion
    } else if is_acceptable
        && let Some(limit) = report.cohorts.admissions.limit(main.route, is_encrypted, evidence)
    {
        Cause::Limit(limit)
    } else if has_handed_over && closing.is_once {
        Cause::ControlledShutdown
    } else if is_joint {
        Cause::JointEnding
    } else if main.is_written_late() {
        Cause::WrittenLate
    } else if request.size >= SMALL && main.accepted < request.size {
        Cause::LargeRequest
    } else if main.api == API_VERSIONS {
        Cause::FirstRequest
    } else {
        Cause::Unknown
    }
}

/// Adds how, when and by whom the connection of a part was ended.
fn describe_end(finding: &mut Finding, part: &Part<'_>, joint: Option<JointEnding>, relays: &Relays) {
    let Unanswered { connection, request, end, idle, .. } = *part.facts;
    let Some(ConnectionEnd { flag, after: Some(after), .. }) = end else { return };
    let how = if flag == EndFlag::Fin { "closed (FIN)" } else { "reset (RST)" };
    let after = Duration::from_nanos(after);
    let number = request.number;
    if part.is_written_late() {
        let silence = idle.map(|idle| idle + after).filter(|silence| *silence >= SECOND);
        let since = silence.map(|silence| format!(", after {silence} without messages")).unwrap_or_default();
        finding.and(format!(
            "Connection {connection} had been {how} {} before message {number} was sent{since}.",
            after.abs()
        ));
    } else if after >= Duration::ZERO {
        finding.and(format!("Connection {connection} was {how} {after} after message {number}."));
    }
    if let Some(JointEnding { address, times, connections }) = joint {
        let within = times.duration().max(Duration::from_millis(1));
        finding.and(format!("At least {connections} connections to {address} were closed within {within}."));
    }
    if part.is_relayed {
        let closed = request.time.map(|sent| sent + after);
        finding.and(who_closed_first(relays.closed_by_backend(connection, closed)));
    }
}

/// The observation on a relayed connection. `backend` is set if that ended the second leg first.
pub(super) fn who_closed_first(backend: Option<Endpoint>) -> String {
    match backend {
        Some(backend) => format!("Behind the relay, {backend} had disconnected first."),
        None => "The relay disconnected first, not the broker behind it.".to_owned(),
    }
}

impl Part<'_> {
    /// Whether its client sent a null client id.
    fn is_anonymous(&self, cluster: &Cluster) -> bool {
        self.facts.request.is_whole && cluster.client(self.client).id.is_none()
    }

    /// Whether its request was sent on a connection whose end had long arrived.
    fn is_written_late(&self) -> bool {
        self.facts
            .end
            .and_then(|end| end.after)
            .is_some_and(|after| Duration::from_nanos(after) + CROSSING < Duration::ZERO)
    }
}

/// The observation that shows that the network has reset a connection.
pub(super) fn lacks_reset(connection: u64) -> String {
    format!("The capture nearer to the broker has connection {connection} without gaps, but not its reset.")
}

/// Adds the cause with its evidence, and the advice that follows from it.
fn explain(finding: &mut Finding, cause: Cause, part: &Part<'_>, cluster: &Cluster) {
    match cause {
        Cause::NetworkReset => finding.and(lacks_reset(part.facts.connection)).because(
            "A network device between the two capture points sent the reset.",
            "Check the NAT gateways, firewalls and load balancers between the two capture points.",
        ),
        Cause::ClosedAfterVersions(count) => finding
            .and(format!(
                "The broker side closed {count} connections right after its ApiVersions response, before any \
                 further request."
            ))
            .because(
                "The broker or a proxy closes each connection after one response.",
                "Fix the broker or proxy: it must keep the connection open and read the next request.",
            ),
        Cause::Malformed => finding.and("The request was malformed.").because(
            "The broker could not parse the request.",
            "Fix the client, or any proxy that modifies its requests.",
        ),
        Cause::RemovedVersion => finding
            .and("Kafka 4 removed this API version.")
            .because("The broker no longer supports this version.", super::removed_version::REFUSED),
        Cause::Limit(limit) => limit.explain(finding),
        Cause::ControlledShutdown => {
            finding.lacks_cause("Check the broker log for a controlled shutdown at that time.")
        }
        Cause::JointEnding => finding.lacks_cause(
            "Check whether the broker, or a load balancer or proxy at its address, was restarted or reloaded \
             at that time.",
        ),
        Cause::WrittenLate => finding.lacks_cause(
            "The client did not notice the end of the connection. Check the idle timeouts and the logs of the \
             broker and of any load balancer or proxy.",
        ),
        Cause::LargeRequest => finding.lacks_cause(
            "Check the broker log for that time, and compare the request size with socket.request.max.bytes.",
        ),
        Cause::FirstRequest => finding.lacks_cause(
            "Check the broker log for connections rejected by max.connections.per.ip. If there is a proxy or a \
             forwarded port, check that it can reach the broker.",
        ),
        Cause::Unknown => finding.lacks_cause(KIND.action),
    };
    let is_about_request = !matches!(cause, Cause::NetworkReset | Cause::ClosedAfterVersions(_));
    if is_about_request && part.answered.is_none() && part.is_anonymous(cluster) {
        finding.and("The client sent a null client id.");
        finding.action += " Not every server accepts a null client.id.";
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn responses_that_are_missing_in_the_capture() {
        let found = |lost: u32| {
            let mut talk = checked();
            for port in 50000..50006 {
                talk.request(port, "ApiVersions", 3, &[]);
                if lost > 0 {
                    talk.lose(port, false, lost);
                }
                talk.reset(port, false);
            }
            talk.found()
        };
        assert_eq!(found(300), []);
        assert_eq!(found(0), [("no-response", 6), ("reconnect-loop", 6)]);
    }

    #[test]
    fn a_gap_after_the_request_can_hide_that_the_client_closed_first() {
        let severity = |lost: u32| {
            let mut talk = checked();
            talk.exchange(50000, ("Heartbeat", 0), 1, &[], &[]);
            talk.send_records(50000, &[]);
            talk.wait(2);
            talk.lose(50000, true, lost);
            talk.wait(2);
            talk.half_close(50000, false);
            talk.findings().iter().find(|found| found.kind.id == "no-response").unwrap().severity
        };
        assert_eq!([24, 0].map(severity), [Info, Error]);
    }

    #[test]
    fn later_answers_are_credited_to_the_right_broker() {
        for (host, sentence) in [(2, "Later requests were answered."), (3, "Only other brokers answered")] {
            let mut talk = checked();
            talk.produce(50000, 1, 0);
            talk.request(50000, "Metadata", 9, &[]);
            talk.reset(50000, false);
            talk.broker.0 = host;
            talk.produce(50001, 1, 0);
            talk.assert_cause("no-response", Info, sentence);
        }
    }

    #[test]
    fn truncated_requests_without_a_response() {
        let found = |acks: i64| {
            let mut talk = checked();
            talk.exchange(50000, ("ApiVersions", 3), 1, &[], &[]);
            talk.snap_length = 100;
            let topics = [
                ("Acks", Value::Int(acks)),
                ("TopicData.Name", Value::from("orders")),
                ("TopicData.PartitionData.Records", records(1, 200, |_| {})),
            ];
            talk.request(50000, "Produce", 7, &topics);
            talk.reset(50000, false);
            talk.found()
        };
        assert_eq!(found(0), [("acks-zero", 1)]);
        assert_eq!(found(1), [("no-response", 1)]);
    }

    #[test]
    fn the_size_is_suspect_only_if_it_is_large_and_new() {
        let is_suspect = |answered: usize, closed: usize| {
            let mut talk = checked();
            talk.produce_to(50000, 0, records(1, answered, |_| {}));
            talk.send_records(50000, &[(RECORDS, records(1, closed, |_| {}))]);
            talk.reset(50000, false);
            talk.findings()[0].action.contains("socket.request.max.bytes")
        };
        assert_eq!([is_suspect(10, 9000), is_suspect(10, 300), is_suspect(9500, 9000)], [true, false, false]);
    }

    #[test]
    fn a_request_in_flight_at_a_controlled_shutdown() {
        let severity = |error: i64| {
            let mut talk = checked();
            talk.produce(50000, 1, error);
            talk.request(50000, "ListOffsets", 5, &[]);
            talk.reset(50000, false);
            talk.findings().iter().find(|found| found.kind.id == "no-response").unwrap().severity
        };
        assert_eq!([6, 0].map(severity), [Info, Error]);
    }

    #[test]
    fn the_size_is_not_suspect_if_another_client_sends_more() {
        let mut talk = checked();
        talk.produce_to(50000, 0, records(1, 9500, |_| {}));
        talk.client_id = "mailer";
        talk.send_records(50001, &[(RECORDS, records(1, 9000, |_| {}))]);
        talk.reset(50001, false);
        assert!(talk.findings()[0].action.ends_with(super::KIND.action));
    }

    #[test]
    fn a_limit_drops_new_connections_and_serves_older_ones() {
        let is_limit = |meanwhile: fn(&mut Talk, u16)| {
            let mut talk = checked();
            talk.ping(50000);
            let talk = talk.repeat(8, 1000, |talk, round| {
                talk.request(51000 + round, "ApiVersions", 3, &[]);
                talk.reset(51000 + round, false);
                meanwhile(talk, round);
            });
            let found = talk.findings().into_iter().find(|found| found.kind.id == "no-response").unwrap();
            assert_eq!(found.kind.title.contains("limit"), found.detail.contains("a connection limit"));
            found.kind.title.contains("limit")
        };
        assert!(is_limit(|talk, _| talk.ping(50000)));
        assert!(!is_limit(|_, _| {}));
        assert!(!is_limit(|talk, round| [50000, 52000 + round].into_iter().for_each(|port| talk.ping(port))));
    }
}

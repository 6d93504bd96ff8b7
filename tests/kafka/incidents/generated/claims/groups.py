"""Sentences about members and rebalances."""

import itertools

from claims.table import PRECISION, Claim, never, remark, require, says
from plan import Kind
from recording import Run
from truth import BROKER_FAULTS, CLIENT_FAULTS, HEARTBEATS, LINKS, NEW_EPOCHS, Span


def silences(claim: Claim, run: Run) -> list[Span]:
    """The times between the requests that keep a session alive."""
    calls = claim.truth.calls(*HEARTBEATS, "JoinGroup", "SyncGroup", run=run)
    times = [call.exchange.asked for call in calls] + [claim.truth.capture.last]
    return [Span(*pair) for pair in itertools.pairwise(times)]


def busy_time(run: Run, during: Span) -> float:
    """The time that the application spent on processing records."""
    pairs = [(got, done) for got, done in itertools.pairwise(run.journal) if done.did == "processed"]
    return sum(max(0, min(done.time, during.last) - max(got.time, during.first)) for got, done in pairs)


def require_rebalance(claim: Claim, during: Span) -> None:
    decisions = claim.truth.decisions(claim.group_id, "Stabilized group", *NEW_EPOCHS, "Replacing previously")
    require(any(each.time in during for each in decisions), "the group had no rebalance then")


@says("session-expired", r"Sent no heartbeat for {time:silenceMs} and dropped out of group {name:groupId}")
def expires(claim: Claim) -> None:
    silence, group = claim.seconds("silenceMs"), claim.facts["groupId"]
    before = claim.span.widened(silence + 1, 0)
    require(any(each.time in before for each in claim.truth.expiries(group)), "no session expired then")
    is_long = [
        run
        for run in claim.runs
        if any(each.last - each.first >= silence - 1 and each.overlaps(before) for each in silences(claim, run))
    ]
    require(is_long, "it sent heartbeats")
    claim.credit(claim.truth.events(CLIENT_FAULTS, before, runs=is_long))


@says("session-expired", r"Was no longer a member of group {name:groupId}: its heartbeat got UNKNOWN_MEMBER_ID")
@says("session-expired", r"The coordinator had removed the member, probably because its session had expired")
def was_expelled(claim: Claim) -> None:
    before = claim.span.widened(claim.group.session_timeout_ms / 1000 + 60, 0)
    require(any(each.time in before for each in claim.truth.expiries(claim.group_id)), "no session had expired")
    claim.credit(claim.truth.events(CLIENT_FAULTS, before, runs=claim.runs))


@says("session-expired", r"Its heartbeats were up to {time:silenceMs} apart")
def beats_apart(claim: Claim) -> None:
    longest = max(each.last - each.first for run in claim.runs for each in silences(claim, run))
    require(longest >= claim.seconds("silenceMs") - PRECISION, f"they were at most {longest:.2f} s apart")


@says("slow-rebalance", r"The last heartbeat of member {name:heldClientId} waited {time:heldMs} for the coordinator")
@says("slow-rebalance", r"The member gave up its id meanwhile, so the group had to wait for its old session to expire")
def heartbeat_is_held(claim: Claim) -> None:
    longest = max(call.duration for call in claim.truth.calls(*HEARTBEATS, client=claim.facts["heldClientId"]))
    require(longest >= claim.seconds("heldMs") - PRECISION, f"the slowest took {longest:.2f} s")
    before = claim.span.widened(claim.group.session_timeout_ms / 1000, 0)
    claim.blame(claim.truth.events([*BROKER_FAULTS, Kind.LOSE_PACKETS, *LINKS], before), "nothing held it up")


@says("session-expired slow-rebalance", r"The session timeout is {n:sessionTimeoutMs} ms")
@says("member-vanished", r"The member had a session timeout of {n:sessionTimeoutMs} ms")
def has_session_timeout(claim: Claim) -> None:
    true = claim.group.session_timeout_ms
    require(claim.facts["sessionTimeoutMs"] == true, f"it is {true} ms")


@says("late-heartbeats", r"Gaps between heartbeats exceeded 75% of the {n:sessionTimeoutMs} ms session timeout")
@says(
    "late-heartbeats",
    r"Gaps between heartbeats exceeded three times the {n:heartbeatIntervalMs} ms interval that the coordinator set",
)
def beats_late(claim: Claim) -> None:
    is_interval = "heartbeatIntervalMs" in claim.facts
    limit = 3 * claim.seconds("heartbeatIntervalMs") if is_interval else 0.75 * claim.seconds("sessionTimeoutMs")
    spans = [each for run in claim.runs for each in silences(claim, run) if each.last in claim.around]
    late = sum(each.last - each.first > limit - PRECISION for each in spans)
    require(claim.count <= late, f"{late} heartbeats were sent that late, not {claim.count}")


@says("poll-interval-exceeded", r"Left group {name:group}, giving the poll timeout as the reason")
@says("poll-interval-exceeded", r"Left group {name:group} without giving a reason, but kept running")
@says("poll-interval-exceeded", r"Slow processing or a blocked thread kept the application from polling in time")
@says("poll-interval-exceeded", r"The application did not poll in time")
def polls_late(claim: Claim) -> None:
    interval = claim.group.max_poll_interval_ms / 1000
    before = claim.span.widened(interval, 0)
    events = claim.truth.events([Kind.STALL_CLIENT, Kind.PAUSE_CLIENT], before, runs=claim.runs)
    events = [each for each in events if each.began + interval <= claim.span.last + 1]
    claim.credit(events)
    # An application also fails to poll while it waits for a commit, or for its own writes.
    steps = [pair for run in claim.runs for pair in itertools.pairwise(run.journal)]
    gaps = [Span(done.time, then.time) for done, then in steps if done.did in ("processed", "sent")]
    is_blocked = any(gap.last - gap.first >= interval - 1 and gap.overlaps(claim.around) for gap in gaps)
    is_logged = any(each.time in claim.around for each in claim.truth.decisions(claim.facts["group"], "poll timeout"))
    require(events or is_blocked or is_logged, "the application kept polling")


@says("poll-interval-exceeded", r"The consumer did not rejoin before the capture ended")
def stays_out(claim: Claim) -> None:
    later = Span(claim.around.last, claim.truth.capture.last)
    runs = [run for run in claim.runs if claim.span.last in claim.truth.life(run)]
    requests = [claim.truth.calls("JoinGroup", *HEARTBEATS, run=run) for run in runs]
    are_back = [any(call.is_success and call.exchange.asked in later for call in calls) for calls in requests]
    require(not all(are_back), "it joined again")


@says(
    "poll-interval-exceeded",
    r"The rebalance timeout \(usually the maximum poll interval\) is {n:rebalanceTimeoutMs} ms",
)
@says("slow-rebalance", r"The rebalance timeout is {n:rebalanceTimeoutMs} ms")
def has_poll_interval(claim: Claim) -> None:
    true = claim.group.max_poll_interval_ms
    require(claim.facts["rebalanceTimeoutMs"] == true, f"it is {true} ms")


# No application unsubscribes, so the sentence before this one must be true.
remark("poll-interval-exceeded", r"If the client log shows no poll timeout, the application unsubscribed instead")


@says("slow-rebalance", r"Members waited up to {time:longestMs} to join the group")
def wait_to_join(claim: Claim) -> None:
    longest = max((call.wait for call in claim.truth.calls("JoinGroup", group=claim.group_id)), default=0)
    require(longest >= claim.seconds("longestMs") - PRECISION, f"the longest wait was {longest:.2f} s")


@says("slow-rebalance", r"Members waited up to {time:longestMs} for partitions")
def wait_for_partitions(claim: Claim) -> None:
    stated = claim.seconds("longestMs")
    waits = []
    for run in claim.runs:
        fetches = [call.exchange.asked for call in claim.truth.calls("Fetch", run=run) if call.exchange.parts]
        times = [run.started, *fetches, claim.truth.capture.last]
        waits += [last - first for first, last in itertools.pairwise(times)]
    require(max(waits) >= stated - PRECISION, f"no member was without partitions for over {max(waits):.2f} s")


@says("slow-rebalance", r"The group took {time:longestMs} to replace a member")
def replaces_late(claim: Claim) -> None:
    stated = claim.seconds("longestMs")
    expiries = claim.truth.expiries(claim.group_id)
    require(any(each.time in claim.around for each in expiries), "no session expired then")
    quiet = [each for run in claim.runs for each in silences(claim, run) if each.first in claim.around]
    require(any(each.last - each.first >= stated - 1 for each in quiet), "no member was silent that long")


def silent_runs(claim: Claim) -> list[Run]:
    runs = claim.truth.runs(claim.facts["silentClientId"], claim.group_id)
    timeout = claim.group.session_timeout_ms / 1000
    return [run for run in runs if any(each.last - each.first >= timeout - 1 for each in silences(claim, run))]


@says("slow-rebalance", r"Member {name:silentClientId} went silent without leaving the group")
def falls_silent(claim: Claim) -> None:
    require(silent_runs(claim), "it kept sending heartbeats")


@says(
    "slow-rebalance",
    r"The member stopped, hung or lost its connection, so the group had to wait for the (session|rebalance) timeout",
)
def waits_for_silent(claim: Claim, timer: str) -> None:
    before = claim.span.widened(claim.group.session_timeout_ms / 1000, 0)
    quiet = silent_runs(claim)
    require(quiet, "it kept sending heartbeats")
    is_open = claim.span.last >= claim.truth.capture.last - 1
    removals = claim.truth.expiries(claim.group_id)
    if timer == "rebalance":
        removals = claim.truth.decisions(claim.group_id, "who haven't joined")
    require(any(each.time in claim.span.widened(0, 2) for each in removals) or is_open, f"no {timer} expired then")
    faults = claim.truth.events(CLIENT_FAULTS, before, runs=quiet)
    outages = claim.truth.events([*BROKER_FAULTS, Kind.LOSE_PACKETS, *LINKS], before)
    require(faults or outages, "nothing was wrong with that member or its connection")
    claim.credit(faults)


@says("slow-rebalance", r"Member {name:busyClientId} kept sending heartbeats but did not rejoin during that time")
@says("slow-rebalance", r"Member {name:busyClientId} was busy processing records, which held up the rebalance")
def waits_for_busy(claim: Claim) -> None:
    runs = claim.truth.runs(claim.facts["busyClientId"], claim.group_id)
    stalls = claim.truth.events([Kind.STALL_CLIENT], claim.span, runs=runs)
    is_busy = any(busy_time(run, claim.span) > (claim.span.last - claim.span.first) / 2 for run in runs)
    require(stalls or is_busy, "its application kept polling")
    claim.credit(stalls)


@says("idle-members", r"No partitions were assigned to members? {list:clients}")
def are_idle(claim: Claim) -> None:
    # A member learns of a change with its next heartbeat, and the members' times can differ.
    late = Span(claim.span.last - 1.5, claim.span.last - 1)
    for client in claim.facts["clients"].split(", "):
        runs = [run for run in claim.truth.runs(client, claim.group_id) if claim.truth.life(run).overlaps(claim.span)]
        fetches = [claim.truth.calls("Fetch", run=run, during=late) for run in runs]
        is_idle = any(not any(call.exchange.parts for call in calls) for calls in fetches)
        require(is_idle, f"{client} was fetching")


@says("idle-members", r"The capture shows {n:members} members? for {n:partitions} partitions?")
def has_members(claim: Claim) -> None:
    require(claim.facts["partitions"] == len(claim.truth.partitions), f"the topic has {len(claim.truth.partitions)}")
    assert claim.group_id
    true = claim.truth.members(claim.group_id).high
    require(claim.facts["members"] <= true, f"the group had at most {true} members")


@says("idle-members", r"The group has more members than partitions")
def has_spare_members(claim: Claim) -> None:
    has_members(claim)
    require(claim.facts["members"] > claim.facts["partitions"], "there is a partition for each member")


never("idle-members", r"The member's subscription was empty", "each member subscribes to the topic")
never("idle-members", r"The range assignor distributes each topic separately, .*", "there is one topic")


@says("rebalance-loop", r"Rebalanced {n:count} times and reached generation {n:generation}")
def rebalances(claim: Claim) -> None:
    true = len(claim.truth.decisions(claim.group_id, "Preparing to rebalance", *NEW_EPOCHS))
    require(claim.count <= true, f"it had only {true}")


@says("rebalance-loop", r"In {n} of these rebalances, a member's session timed out")
def rebalances_for_expiries(claim: Claim, count: str) -> None:
    true = len(claim.truth.expiries(claim.group_id))
    require(true >= max(int(count), claim.count / 2), f"only {true} sessions expired")

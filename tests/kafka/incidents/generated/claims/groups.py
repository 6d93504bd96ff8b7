"""Sentences about members and rebalances."""

import itertools

from claims.table import ACTIONS, PRECISION, Claim, never, remark, require, says, seconds
from plan import Kind
from recording import Run
from truth import CLIENT_FAULTS, HEARTBEATS, NEW_EPOCHS, Span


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


@says("session-expired", r"sent no heartbeat for {time}, and was removed from group {name}")
def expires(claim: Claim, time: str, group: str) -> None:
    before = claim.span.widened(seconds(time) + 1, 0)
    require(any(each.time in before for each in claim.truth.expiries(group)), "no session expired then")
    is_long = [
        run
        for run in claim.runs
        if any(each.last - each.first >= seconds(time) - 1 and each.overlaps(before) for each in silences(claim, run))
    ]
    require(is_long, "it sent heartbeats")
    claim.credit(claim.truth.events(CLIENT_FAULTS, before, runs=is_long))


@says("session-expired", r"its session timeout is {n} ms")
def has_session_timeout(claim: Claim, timeout: str) -> None:
    require(int(timeout) == claim.group.session_timeout_ms, f"it is {claim.group.session_timeout_ms} ms")


@says("late-heartbeats", r"heartbeats after more than (75% of the session timeout of|three times the) {n} ms.*")
def beats_late(claim: Claim, measure: str, milliseconds: str) -> None:
    limit = int(milliseconds) / 1000 * (0.75 if measure.startswith("75") else 3)
    spans = [each for run in claim.runs for each in silences(claim, run) if each.last in claim.around]
    late = sum(each.last - each.first > limit - PRECISION for each in spans)
    require(claim.count <= late, f"{late} heartbeats were sent that late, not {claim.count}")


@says("poll-interval-exceeded", r"leaves group {name} (?:because of the|but keeps running, as after a) poll timeout")
def polls_late(claim: Claim, group: str) -> None:
    interval = claim.group.max_poll_interval_ms / 1000
    before = claim.span.widened(interval, 0)
    events = claim.truth.events([Kind.STALL_CLIENT, Kind.PAUSE_CLIENT], before, runs=claim.runs)
    events = [each for each in events if each.began + interval <= claim.span.last + 1]
    claim.credit(events)
    # An application also fails to poll while it waits for a commit, or for its own writes.
    steps = [pair for run in claim.runs for pair in itertools.pairwise(run.journal)]
    gaps = [Span(done.time, then.time) for done, then in steps if done.did in ("processed", "sent")]
    is_blocked = any(gap.last - gap.first >= interval - 1 and gap.overlaps(claim.around) for gap in gaps)
    is_logged = any(each.time in claim.around for each in claim.truth.decisions(group, "poll timeout"))
    require(events or is_blocked or is_logged, "the application kept polling")


@says("poll-interval-exceeded", r"its rebalance timeout, usually max.poll.interval.ms, is {n} ms")
def has_poll_interval(claim: Claim, interval: str) -> None:
    require(int(interval) == claim.group.max_poll_interval_ms, f"it is {claim.group.max_poll_interval_ms} ms")


# No application unsubscribes, so the first clause must be true.
remark("poll-interval-exceeded", r"if its log has no such timeout, the application unsubscribed")


@says("slow-rebalance", r"members wait up to {time} to join")
def wait_to_join(claim: Claim, time: str) -> None:
    longest = max((call.wait for call in claim.truth.calls("JoinGroup", group=claim.group_id)), default=0)
    require(longest >= seconds(time) - PRECISION, f"the longest wait was {longest:.2f} s")


@says("slow-rebalance", r"members wait up to {time} for partitions")
def wait_for_partitions(claim: Claim, time: str) -> None:
    waits = []
    for run in claim.runs:
        fetches = [call.exchange.asked for call in claim.truth.calls("Fetch", run=run) if call.exchange.parts]
        times = [run.started, *fetches, claim.truth.capture.last]
        waits += [last - first for first, last in itertools.pairwise(times)]
    require(max(waits) >= seconds(time) - PRECISION, f"no member was without partitions for over {max(waits):.2f} s")


@says("slow-rebalance", r"it takes {time} until a member is replaced")
def replaces_late(claim: Claim, time: str) -> None:
    expiries = claim.truth.expiries(claim.group_id)
    require(any(each.time in claim.around for each in expiries), "no session expired then")
    quiet = [each for run in claim.runs for each in silences(claim, run) if each.first in claim.around]
    require(any(each.last - each.first >= seconds(time) - 1 for each in quiet), "no member was silent that long")


@says(
    "slow-rebalance", r"an earlier member \({name}\) fell silent without leaving, and the group waits for its (\w+) .*"
)
def waits_for_silent(claim: Claim, client: str, timer: str) -> None:
    runs = claim.truth.runs(client, claim.group_id)
    timeout = claim.group.session_timeout_ms / 1000
    quiet = [run for run in runs if any(each.last - each.first >= timeout - 1 for each in silences(claim, run))]
    require(quiet, "it kept sending heartbeats")
    is_open = claim.span.last >= claim.truth.capture.last - 1
    removals = claim.truth.expiries(claim.group_id)
    if timer == "rebalance":
        removals = claim.truth.decisions(claim.group_id, "who haven't joined")
    require(any(each.time in claim.span.widened(0, 2) for each in removals) or is_open, f"no {timer} expired then")
    claim.credit(claim.truth.events(CLIENT_FAULTS, claim.span.widened(timeout, 0), runs=quiet))


@says("slow-rebalance", r"{name} sends heartbeats meanwhile, but does not join")
def waits_for_busy(claim: Claim, client: str) -> None:
    runs = claim.truth.runs(client, claim.group_id)
    stalls = claim.truth.events([Kind.STALL_CLIENT], claim.span, runs=runs)
    is_busy = any(busy_time(run, claim.span) > (claim.span.last - claim.span.first) / 2 for run in runs)
    require(stalls or is_busy, "its application kept polling")
    claim.credit(stalls)


@says("idle-members", r"no partition is assigned to {list}")
def are_idle(claim: Claim, clients: str) -> None:
    # A member learns of a change with its next heartbeat, and the members' times can differ.
    late = Span(claim.span.last - 1.5, claim.span.last - 1)
    for client in clients.split(", "):
        runs = [run for run in claim.truth.runs(client, claim.group_id) if claim.truth.life(run).overlaps(claim.span)]
        fetches = [claim.truth.calls("Fetch", run=run, during=late) for run in runs]
        is_idle = any(not any(call.exchange.parts for call in calls) for calls in fetches)
        require(is_idle, f"{client} was fetching")


@says("idle-members", r"the capture shows {n} members? for {n} partitions?")
def has_members(claim: Claim, members: str, partitions: str) -> None:
    require(int(partitions) == len(claim.truth.partitions), f"the topic has {len(claim.truth.partitions)}")
    assert claim.group_id
    true = claim.truth.members(claim.group_id).high
    require(int(members) <= true, f"the group had at most {true} members")


never("idle-members", r"it subscribes to no topic", "each member subscribes to the topic")
never("idle-members", r"the range assignor spreads each topic separately", "there is one topic", ACTIONS)


@says("rebalance-loop", r"rebalances, up to generation {n}")
def rebalances(claim: Claim, _generation: str) -> None:
    true = len(claim.truth.decisions(claim.group_id, "Preparing to rebalance", *NEW_EPOCHS))
    require(claim.count <= true, f"it had only {true}")


@says("rebalance-loop", r"most often because the session of a member timed out")
def rebalances_for_expiries(claim: Claim) -> None:
    require(2 * len(claim.truth.expiries(claim.group_id)) >= claim.count, "few sessions expired")

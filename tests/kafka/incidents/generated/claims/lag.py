"""Sentences about consumers that fall behind."""

import contextlib
import itertools

from claims.commits import position
from claims.groups import busy_time
from claims.table import PRECISION, Claim, Refuted, advises, never, require, says
from plan import Kind
from truth import CLIENT_FAULTS, Span

# A rate or a lag is an estimate from samples. It may be off by this share, and by a batch or two.
ESTIMATE, FEW_RECORDS = 0.35, 6
# An application that spends this share of its time on processing is what limits its consumer.
BUSY = 0.6
# A time between a response and the next Fetch request that delays records.
PAUSE = 0.75


def is_near(stated: float, true: float, slack: float) -> bool:
    return abs(stated - true) <= ESTIMATE * max(stated, true) + slack


def lag_of(claim: Claim, time: float) -> int:
    verb = "committed" if claim.mentions("were committed") else "fetched"
    partitions = claim.facts["partitions"]
    return sum(claim.ledger.log_end(each, time) - (position(claim, each, verb, time) or 0) for each in partitions)


@says(
    "growing-lag",
    r"(?:For {time:measuredMs}, )?{rate:arrivingPerMinute} records per second arrived in (?:topic )?{list}, but "
    r"{rate:consumedPerMinute} per second were (committed|fetched)",
)
def lag_grows(claim: Claim, place: str, verb: str) -> None:
    """Both rates must hold in one part of the finding's period that is as long as the sentence says."""
    first, last = claim.span.first, claim.span.last
    length = claim.seconds("measuredMs") if "measuredMs" in claim.facts else last - first
    require(length <= last - first + PRECISION, "the finding's period is shorter")
    for step in range(int((last - first - length) / PRECISION)):
        start = first + step * PRECISION
        with contextlib.suppress(Refuted):
            require_rates(claim, place, verb, Span(start, start + length))
            return
    require_rates(claim, place, verb, Span(last - length, last))


def require_rates(claim: Claim, place: str, verb: str, during: Span) -> None:
    arriving, consumed = claim.facts["arrivingPerMinute"] / 60, claim.facts["consumedPerMinute"] / 60
    first, last = during.first, during.last + PRECISION
    partitions, slack = claim.partitions(place), FEW_RECORDS / (last - first)
    true = sum(claim.ledger.log_end(each, last) - claim.ledger.log_end(each, first) for each in partitions)
    require(is_near(arriving, true / (last - first), slack), f"{true / (last - first):.1f} arrived per second")
    true = 0
    for partition in partitions:
        steps = (
            position(claim, partition, verb, first + PRECISION + step / 2) for step in range(int(2 * (last - first)))
        )
        start = next((each for each in steps if each is not None), 0)
        true += (position(claim, partition, verb, last) or 0) - start
    require(is_near(consumed, true / (last - first), slack), f"{true / (last - first):.1f} were {verb} per second")


@says("growing-lag", r"At other times, the (lag|unfetched backlog) grew in {list}")
def lag_grows_elsewhere(claim: Claim, measure: str, place: str) -> None:
    verb = "committed" if measure == "lag" else "fetched"
    times = [claim.span.first + step for step in range(int(claim.span.last - claim.span.first) + 1)]
    for partition in claim.partitions(place):
        offsets = [(time, position(claim, partition, verb, time)) for time in times]
        lags = [claim.ledger.log_end(partition, time) - offset for time, offset in offsets if offset is not None]
        has_grown = any(later > earlier for earlier, later in itertools.combinations(lags, 2))
        require(has_grown, f"it never grew in partition {partition}")


@says("growing-lag", r"The (?:lag|unfetched backlog) reached about {n:lag} records during this period")
def lag_reaches(claim: Claim) -> None:
    lag = claim.facts["lag"]
    steps = int(claim.span.last - claim.span.first) + 1
    times = [claim.span.last - step for step in range(steps)]
    # Between two commits, the lag is higher than at either.
    lags = [lag_of(claim, time + shift) for time in times for shift in (-PRECISION, PRECISION)]
    require(is_near(lag, max(lags), FEW_RECORDS) or min(lags[:2]) <= lag <= max(lags), f"it reached {max(lags)}")


@says("growing-lag", r"The input rose: before that, {rate:earlierPerMinute} records per second had arrived")
@says("growing-lag", r"The producers now write more than the consumer can process")
def input_rises(claim: Claim) -> None:
    def arriving(first: float, last: float) -> float:
        ends = [sum(claim.ledger.log_end(each, time) for each in claim.facts["partitions"]) for time in (first, last)]
        return (ends[1] - ends[0]) / (last - first)

    before, after = arriving(claim.truth.capture.first, claim.span.first), arriving(claim.span.first, claim.span.last)
    require(after > before * (1 + ESTIMATE), f"it went from {before:.1f} to {after:.1f} records per second")


@says("growing-lag", r"The (?:lag|unfetched backlog) shrank later")
def lag_shrinks(claim: Claim) -> None:
    later = [claim.span.last + step for step in range(1, int(claim.truth.capture.last - claim.span.last) + 2)]
    peak = max(lag_of(claim, claim.span.last + shift) for shift in (-PRECISION, PRECISION))
    require(min(lag_of(claim, time) for time in later) < peak, "it did not shrink")


@says("growing-lag", r"Member {name:slowMember} fell behind")
def is_slow_member(claim: Claim) -> None:
    client = claim.facts["slowMember"]
    deliveries = claim.ledger.deliveries(claim.group_id, claim.facts["partitions"])
    require(any(each.call.connection.client_id == client for each in deliveries), "it did not read these partitions")
    runs = claim.truth.runs(client, claim.group_id)
    claim.credit(claim.truth.events([Kind.STALL_CLIENT, Kind.PAUSE_CLIENT], claim.span, runs=runs))


@says("growing-lag", r"Client {name} also consumed other topics")
def reads_other_topics(claim: Claim, client: str) -> None:
    readers = [{each.call.connection.client_id for each in ledger.fetched} for ledger in claim.ledgers]
    require(sum(client in each for each in readers) > 1, "it reads one topic")


@advises("growing-lag", r"Make processing faster")
def processes_slowly(claim: Claim) -> None:
    share = max(busy_time(run, claim.span) for run in claim.runs) / max(claim.span.last - claim.span.first, PRECISION)
    stalls = claim.truth.events([Kind.STALL_CLIENT, Kind.PAUSE_CLIENT], claim.span, runs=claim.runs)
    require(share >= BUSY or stalls, f"processing took {share:.0%} of the busiest member's time")


@says("growing-lag", r"Slow commits took much of that time")
def commits_slowly(claim: Claim) -> None:
    calls = claim.truth.calls("OffsetCommit", "TxnOffsetCommit", group=claim.group_id, during=claim.span)
    # Commits that wait at the same time count once.
    waited, reached = 0.0, claim.span.first
    for asked, until in sorted((call.exchange.asked, min(call.until, claim.span.last)) for call in calls):
        waited += max(0, until - max(asked, reached))
        reached = max(reached, until)
    require(waited >= (claim.span.last - claim.span.first) / 4, f"commits took {waited:.1f} s")


@says("records-late", r"The consumer paused between fetches, then received all available records")
def pauses(claim: Claim) -> None:
    calls = claim.truth.calls("Fetch", group=claim.group_id, during=Span(claim.truth.capture.first, claim.around.last))
    count = 0
    for connection in {id(call.connection) for call in calls}:
        own = [call for call in calls if id(call.connection) == connection]
        count += sum(then.exchange.asked - before.until >= PAUSE for before, then in itertools.pairwise(own))
    require(claim.count <= count, f"it paused only {count} times")


@advises("growing-lag", r"Check the stalled consumer")
def has_stalled(claim: Claim) -> None:
    stalls = claim.truth.events(CLIENT_FAULTS, claim.span, runs=claim.runs)
    claim.blame(stalls, "the application kept polling")


@says(
    "records-late",
    r"Records in (?:topic )?{name} waited on the broker for up to {time:delayMs} before client "
    r"{name:clientId} received them",
)
def wait_at_broker(claim: Claim, place: str) -> None:
    written = {each.name: each.call.exchange.asked for each in reversed(claim.ledger.writes)}
    deliveries = claim.ledger.deliveries(claim.group_id, claim.partitions(place))
    longest = max(
        each.call.until - written.get(each.record.name, claim.truth.capture.first - 10) for each in deliveries
    )
    require(longest >= claim.seconds("delayMs") - PRECISION, f"the longest wait was {longest:.2f} s")


@says(
    "records-late",
    r"Records in (?:topic )?{name} were up to {time:delayMs} old when client {name:clientId} received them, "
    r"according to their timestamps",
)
def arrive_old(claim: Claim, place: str) -> None:
    journals = [entry for run in claim.truth.recording.runs for entry in run.journal]
    made = {entry.record: entry.time for entry in journals if entry.did == "sent"}
    deliveries = claim.ledger.deliveries(claim.group_id, claim.partitions(place))
    own = [each for each in deliveries if each.call.connection.client_id == claim.facts["clientId"]]
    # The backlog has no entry, and an output record can have the timestamp of its input.
    oldest = max(
        each.call.until - made.get(source, claim.truth.capture.first - 10)
        for each in own
        for source in each.record.name.rpartition("<")[2].split("+")
    )
    require(oldest >= claim.seconds("delayMs") - PRECISION, f"the oldest was {oldest:.2f} s old")


never("records-late", r"The prefetch queue is full, .*", "no queue gets full")


@says("growing-lag", r"The consumer was catching up in other partitions meanwhile")
def reads_others(claim: Claim) -> None:
    got = {entry.partition for run in claim.runs for entry in run.journal if entry.time in claim.span}
    require(got - {None, *claim.facts["partitions"]}, "it read no other partition")

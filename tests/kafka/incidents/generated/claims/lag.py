"""Sentences about consumers that fall behind."""

import itertools

from claims.commits import position
from claims.groups import busy_time
from claims.table import PRECISION, Claim, advises, never, require, says, seconds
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
    verb = "committed" if "are committed" in claim.finding["detail"] else "fetched"
    partitions = claim.facts["partitions"]
    return sum(claim.ledger.log_end(each, time) - (position(claim, each, verb, time) or 0) for each in partitions)


@says("growing-lag", r"{rate} records per second arrive in {list}, and {rate} are (committed|fetched)")
def lag_grows(claim: Claim, arriving: str, place: str, consumed: str, verb: str) -> None:
    first, last = claim.span.first, claim.span.last + PRECISION
    partitions, slack = claim.partitions(place), FEW_RECORDS / (last - first)
    true = sum(claim.ledger.log_end(each, last) - claim.ledger.log_end(each, first) for each in partitions)
    require(is_near(float(arriving), true / (last - first), slack), f"{true / (last - first):.1f} arrived per second")
    true = 0
    for partition in partitions:
        steps = (
            position(claim, partition, verb, first + PRECISION + step / 2) for step in range(int(2 * (last - first)))
        )
        start = next((each for each in steps if each is not None), 0)
        true += (position(claim, partition, verb, last) or 0) - start
    require(
        is_near(float(consumed), true / (last - first), slack), f"{true / (last - first):.1f} were {verb} per second"
    )


@says("growing-lag", r"the lag reached about {n}")
def lag_reaches(claim: Claim, lag: str) -> None:
    steps = int(claim.span.last - claim.span.first) + 1
    times = [claim.span.last - step for step in range(steps)]
    # Between two commits, the lag is higher than at either.
    lags = [lag_of(claim, time + shift) for time in times for shift in (-PRECISION, PRECISION)]
    require(
        is_near(int(lag), max(lags), FEW_RECORDS) or min(lags[:2]) <= int(lag) <= max(lags), f"it reached {max(lags)}"
    )


@says("growing-lag", r"then it shrank")
def lag_shrinks(claim: Claim) -> None:
    later = [claim.span.last + step for step in range(1, int(claim.truth.capture.last - claim.span.last) + 2)]
    peak = max(lag_of(claim, claim.span.last + shift) for shift in (-PRECISION, PRECISION))
    require(min(lag_of(claim, time) for time in later) < peak, "it did not shrink")


@says("growing-lag", r"the slow member is {name}")
def is_slow_member(claim: Claim, client: str) -> None:
    deliveries = claim.ledger.deliveries(claim.group_id, claim.facts["partitions"])
    require(any(each.call.connection.client_id == client for each in deliveries), "it did not read these partitions")
    runs = claim.truth.runs(client, claim.group_id)
    claim.credit(claim.truth.events([Kind.STALL_CLIENT, Kind.PAUSE_CLIENT], claim.span, runs=runs))


@says("growing-lag", r"{name} also reads other topics")
def reads_other_topics(claim: Claim, client: str) -> None:
    readers = [{each.call.connection.client_id for each in ledger.fetched} for ledger in claim.ledgers]
    require(sum(client in each for each in readers) > 1, "it reads one topic")


@advises("growing-lag", r"Make processing faster")
def processes_slowly(claim: Claim) -> None:
    share = max(busy_time(run, claim.span) for run in claim.runs) / max(claim.span.last - claim.span.first, PRECISION)
    stalls = claim.truth.events([Kind.STALL_CLIENT, Kind.PAUSE_CLIENT], claim.span, runs=claim.runs)
    require(share >= BUSY or stalls, f"processing took {share:.0%} of the busiest member's time")


@says("records-late", r"the consumer pauses between its fetches, and then gets all that has arrived")
def pauses(claim: Claim) -> None:
    calls = claim.truth.calls("Fetch", group=claim.group_id, during=Span(claim.truth.capture.first, claim.around.last))
    count = 0
    for connection in {id(call.connection) for call in calls}:
        own = [call for call in calls if id(call.connection) == connection]
        count += sum(then.exchange.asked - before.until >= PAUSE for before, then in itertools.pairwise(own))
    require(claim.count <= count, f"it paused only {count} times")


@advises("growing-lag", r"The consumer has stalled")
def has_stalled(claim: Claim) -> None:
    stalls = claim.truth.events(CLIENT_FAULTS, claim.span, runs=claim.runs)
    claim.blame(stalls, "the application kept polling")


@says("records-late", r"records of {name} wait up to {time} at the broker for {name}")
def wait_at_broker(claim: Claim, place: str, time: str, _client: str) -> None:
    written = {each.name: each.call.exchange.asked for each in reversed(claim.ledger.writes)}
    deliveries = claim.ledger.deliveries(claim.group_id, claim.partitions(place))
    longest = max(
        each.call.until - written.get(each.record.name, claim.truth.capture.first - 10) for each in deliveries
    )
    require(longest >= seconds(time) - PRECISION, f"the longest wait was {longest:.2f} s")


never("records-late", r"librdkafka does so when its queue is full", "no queue gets full")


@says("growing-lag", r"the consumer is catching up in other partitions")
def reads_others(claim: Claim) -> None:
    got = {entry.partition for run in claim.runs for entry in run.journal if entry.time in claim.span}
    require(got - {None, *claim.facts["partitions"]}, "it read no other partition")

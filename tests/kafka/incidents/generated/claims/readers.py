"""Sentences about records that consumers repeat, skip or leave."""

import itertools
import re

from claims.commits import accepted
from claims.groups import busy_time, require_rebalance
from claims.table import ACTIONS, Claim, never, remark, require, says
from plan import Kind
from truth import CLIENT_FAULTS, CLIENT_STOPS, JOINS, Span


@says("records-repeated", r"got {n} records? of {name} again")
def gets_again(claim: Claim, count: str, place: str) -> None:
    # The records are divided among findings by their causes, and those below a threshold are left out.
    _, true = claim.ledger.delivered(claim.group_id, claim.partitions(place))
    require(int(count) <= true.high, f"it got {true} again")


@says(
    "records-repeated",
    r"(?:after (?:a restart or )?a rebalance )?it went back to its committed offset, {n} in partition {n}",
)
def resumes(claim: Claim, offset: str, partition: str) -> None:
    calls = claim.truth.calls("OffsetFetch", group=claim.group_id, during=claim.span.widened(5, 0))
    found = [(part.partition, part.offset) for call in calls for part in call.exchange.parts]
    require((int(partition), int(offset)) in found, "it did not look up that offset")
    claim.credit(claim.truth.events((*CLIENT_STOPS, Kind.SCALE_UP), claim.span.widened(8, 0), runs=claim.runs))


@says("records-repeated", r"right after an assignment it went back, last to offset {n} of partition {n}")
def returns_after_assignment(claim: Claim, offset: str, partition: str) -> None:
    require_rebalance(claim, claim.span.widened(3, 0))
    calls = claim.truth.calls("Fetch", group=claim.group_id, during=claim.around)
    asked = [(part.partition, part.offset) for call in calls for part in call.exchange.parts]
    require((int(partition), int(offset)) in asked, "it did not fetch that offset")


@says("records-repeated", r"the rebalance came when another member \({name}\) joined")
def follows_join(claim: Claim, client: str) -> None:
    before = claim.span.widened(8, 0)
    joins = claim.truth.decisions(claim.group_id, "Adding new member", *JOINS, "joins group")
    require(any(each.time in before for each in joins), "no member joined then")
    runs = claim.truth.runs(client, claim.group_id)
    require(runs, "the group has no such member")
    claim.credit(claim.truth.events((*CLIENT_STOPS, Kind.SCALE_UP), before, runs=runs))


@says("records-repeated", r"it had no committed offset yet, so it started from the beginning again")
def restarts_uncommitted(claim: Claim) -> None:
    require(claim.group.reset == "earliest", "it starts at the end")
    calls = claim.truth.calls("OffsetFetch", group=claim.group_id, during=claim.span.widened(5, 0))
    require(any(part.offset == -1 for call in calls for part in call.exchange.parts), "it had committed offsets")


@says("records-repeated", r"it does not commit offsets for {list}, so it starts from the beginning .*")
def restarts_without_commits(claim: Claim, places: str) -> None:
    restarts_uncommitted(claim)
    for partition in claim.partitions(places):
        require(not accepted(claim, partition), f"it commits for partition {partition}")


@says("records-repeated", r"two consumers \({list}\) read the same partition at the same time")
def has_rivals(claim: Claim, _clients: str) -> None:
    for partition in claim.truth.partitions:
        fetches = claim.truth.calls("Fetch", group=claim.group_id, during=claim.around)
        marks = [
            call.connection.mark for call in fetches if any(part.partition == partition for part in call.exchange.parts)
        ]
        # A handover has one change of the reader, and rivals have more.
        if len(list(itertools.groupby(marks))) > 2:
            return
    require(False, "the members read one after the other")


@says("records-repeated", r"it connects again and goes back, last to offset {n} of partition {n}")
def reconnects_and_returns(claim: Claim, offset: str, partition: str) -> None:
    calls = claim.truth.calls("Fetch", group=claim.group_id, during=claim.around)
    new = [call for call in calls if call.connection.opened in claim.span.widened(10, 1)]
    asked = [(part.partition, part.offset) for call in new for part in call.exchange.parts]
    require((int(partition), int(offset)) in asked, "no new connection fetched that offset")


NO_SEEK = "no application seeks"
never("records-repeated", r"it seeks .*|it keeps going back and discards .*", NO_SEEK)
never("records-repeated", r"Subscribe instead of assigning partitions by hand", "all members subscribe", ACTIONS)
never("records-skipped", r"seeks .*", NO_SEEK)
never("records-skipped", r"Look for a seek|Unless the application seeks", NO_SEEK, ACTIONS)


@says(
    "records-skipped", r"(had no committed offset|continued in|jumps ahead in).*, which skips {n} offsets? \({list}\)"
)
def skips(claim: Claim, how: str, count: str, ranges: str) -> None:
    if how == "had no committed offset":
        require(claim.group.reset == "latest", "it starts at the beginning")
    if "when it started again" in claim.finding["detail"]:
        claim.credit(claim.truth.events(CLIENT_STOPS, claim.span.widened(8, 0), runs=claim.runs))
    total = 0
    for text, partition in re.findall(r"([\d, -]+) of partition (\d+)", ranges):
        ends = [[int(end) for end in each.split("-")] for each in re.findall(r"\d+(?:-\d+)?", text)]
        offsets = {offset for each in ends for offset in range(each[0], each[-1] + 1)}
        got = offsets & claim.ledger.got(claim.group_id, int(partition), claim.truth.capture.last)
        require(not got, f"the application got {len(got)} of them in partition {partition}")
        total += len(offsets)
    require(total == int(count) or "more" in ranges, f"the ranges have {total} offsets")


never("consumer-stopped", r"stopped fetching at .*, after its first .*", "no application fails at a record")
never("growing-lag consumer-stuck", r"at offset \d+ it gets its first .*", "no application fails at a record")


@says("consumer-stopped", r"stopped fetching at offset {n} of {name}")
def stops_fetching(claim: Claim, _offset: str, _partition: str) -> None:
    end = claim.truth.capture.last
    last = Span(end - 4, end)
    runs = [
        run
        for run in claim.runs
        if not any(call.exchange.asked in last for call in claim.truth.calls("Fetch", run=run))
    ]
    require(runs, "it kept fetching")
    runs = [run for run in runs if not busy_time(run, last)]
    require(runs, "it had not stopped, but was processing the records that it had")
    claim.credit(claim.truth.events(CLIENT_FAULTS, Span(claim.span.first, end), runs=runs))


@says(
    "consumer-stopped",
    r"it (stayed connected|left its group|closed its connections.*), with at least {n} records? left",
)
def leaves_records(claim: Claim, ending: str, count: str) -> None:
    end = claim.truth.capture.last
    left = claim.ledger.log_end(claim.facts["partition"], end) - claim.facts["offset"]
    require(int(count) <= left, f"{left} were left")
    are_alive = [end in claim.truth.life(run) for run in claim.runs]
    if ending == "stayed connected":
        require(any(are_alive), "its process had ended")
    elif ending != "left its group":
        require(not all(are_alive), "its process was running")
    else:
        calls = claim.truth.calls("LeaveGroup", "ConsumerGroupHeartbeat", client=claim.client)
        require(calls, "it did not leave")


@says("consumer-stuck", r"keeps going back to the same (?:batch, at offset|offset,) {n} of {name}")
def is_stuck(claim: Claim, offset: str, name: str) -> None:
    deliveries = claim.ledger.deliveries(claim.group_id, claim.partitions(name))
    times = [
        sum(each.call.run is run and each.record.offset == int(offset) for each in deliveries) for run in claim.runs
    ]
    require(max(times) >= 4, f"no consumer got that record more than {max(times)} times")


@says(
    "partition-paused", r"has stopped fetching {list}, where \d+ offsets are unread, and goes on with other partitions"
)
def pauses_partition(claim: Claim, places: str) -> None:
    calls = claim.truth.calls("Fetch", group=claim.group_id, during=Span(claim.span.last - 5, claim.span.last))
    fetched = {part.partition for call in calls for part in call.exchange.parts}
    require(not fetched & set(claim.partitions(places)), "it kept fetching it")


never("partition-paused", r"Look for a pause without a resume", "no application pauses a partition", ACTIONS)


@says("offset-out-of-range", r"({name} (?:was reset from|has no|had) offset .*)")
def is_reset(claim: Claim, text: str, _first: str) -> None:
    calls = claim.truth.calls("Fetch", client=claim.client)
    asked = {(part.partition, part.offset) for call in calls for part in call.exchange.parts}
    for name, old, new in re.findall(
        r"([\w-]+) (?:was reset from|has no|had) offset (\d+)(?: (?:back )?to (\d+))?", text
    ):
        partition = claim.partitions(name)[0]
        require({(partition, int(old)), (partition, int(new or old))} <= asked, "it did not fetch those offsets")


@says("offset-out-of-range", r"the offset was beyond the end of the log")
def was_beyond_end(claim: Claim) -> None:
    require(any(each.log_end.low < claim.facts["offset"] for each in claim.ledger.elections), "no log was truncated")


never("offset-out-of-range", r"Records were deleted before the consumer read them", "no record is deleted", ACTIONS)


@says("offset-out-of-range", r"the fetch has a replica id")
def is_follower(claim: Claim) -> None:
    require(not claim.runs, "it is a consumer")


@says("consumer-stuck", r"the committed offset is {n}")
def has_committed(claim: Claim, offset: str) -> None:
    require(any(each.offset == int(offset) for each in accepted(claim, claim.facts["partition"])), "it never was")


@says("consumer-stuck", r"the high watermark is {n}")
def has_high_watermark(claim: Claim, offset: str) -> None:
    end = claim.ledger.log_end(claim.facts["partition"], claim.truth.capture.last)
    require(int(offset) <= end, f"the log ends at {end}")


@says("consumer-stuck", r"then it moved on")
def moves_on(claim: Claim) -> None:
    require(claim.facts["offset"] + 1 in claim.ledger.got(claim.group_id, claim.facts["partition"]), "it did not")


@says("records-unread", r"reads only .*, and does not read the {n} records written to partitions? [\d, ]+")
def leaves_unread(claim: Claim, count: str) -> None:
    partitions = claim.facts["unreadPartitions"]
    deliveries = claim.ledger.deliveries(claim.group_id, partitions)
    require(not any(each.call.has_response for each in deliveries), "the group got records of them")
    true = sum(each.partition in partitions and each.is_acknowledged_in_capture for each in claim.ledger.writes)
    require(int(count) == true, f"{true} were written")


remark("records-unread", r"other consumers may be outside the capture")
never("records-unread", r"no member is assigned them", "each assignor gives out all partitions")
never("records-unread", r"Subscribe to the topic instead of assigning", "all members subscribe", ACTIONS)


@says("unfinished-work", r"was assigned .*, but never fetched|(?:asked to join|looked for the coordinator of) .*")
@says("unfinished-work", r"it never fetched")
def never_fetches(claim: Claim) -> None:
    require(any(not claim.truth.calls("Fetch", run=run) for run in claim.runs), "it fetched")

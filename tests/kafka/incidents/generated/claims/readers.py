"""Sentences about records that consumers repeat, skip or leave."""

import itertools
import re
from collections import Counter

from claims.commits import accepted
from claims.groups import busy_time, require_rebalance
from claims.patterns import seconds
from claims.table import ACTIONS, Claim, never, remark, require, says
from plan import Kind
from truth import CLIENT_FAULTS, CLIENT_STOPS, JOINS, Span

NO_POISON = "no application fails at a record"
NO_SEEK = "no application seeks"
# Where a consumer went back to.
TARGET = r"offset {n:rewoundTo} of partition {n:examplePartition}"


def target(claim: Claim) -> tuple[int, int]:
    return claim.facts["examplePartition"], claim.facts["rewoundTo"]


@says("records-repeated", r"The broker redelivered {n:repeated} records? from (?:topic )?{name}")
def gets_again(claim: Claim, place: str) -> None:
    # The records are divided among findings by their causes, and those below a threshold are left out.
    _, true = claim.ledger.delivered(claim.group_id, claim.partitions(place))
    require(claim.facts["repeated"] <= true.high, f"it got {true} again")


@says("records-repeated", rf"(?:After a (?:restart or )?rebalance, the|The) consumer rewound to committed {TARGET}")
def resumes(claim: Claim) -> None:
    calls = claim.truth.calls("OffsetFetch", group=claim.group_id, during=claim.span.widened(5, 0))
    found = [(part.partition, part.offset) for call in calls for part in call.exchange.parts]
    require(target(claim) in found, "it did not look up that offset")
    claim.credit(claim.truth.events((*CLIENT_STOPS, Kind.SCALE_UP), claim.span.widened(8, 0), runs=claim.runs))


@says("records-repeated", rf"Right after an assignment, the consumer rewound to {TARGET}")
def returns_after_assignment(claim: Claim) -> None:
    require_rebalance(claim, claim.span.widened(3, 0))
    calls = claim.truth.calls("Fetch", group=claim.group_id, during=claim.around)
    asked = [(part.partition, part.offset) for call in calls for part in call.exchange.parts]
    require(target(claim) in asked, "it did not fetch that offset")


@says(
    "records-repeated",
    r"Some clients discard prefetched records when their assignment changes, so the application may have "
    r"seen these records only once",
)
def discards_prefetched(claim: Claim) -> None:
    partitions = claim.indexes()
    entries = [entry for run in claim.runs for entry in run.journal if claim.truth.is_own(entry.topic)]
    got = Counter((entry.partition, entry.offset) for entry in entries if entry.did == "got")
    sent = Counter(
        (each.record.partition, each.record.offset) for each in claim.ledger.deliveries(claim.group_id, partitions)
    )
    require(any(times > max(got[place], 1) for place, times in sent.items()), "the application saw each delivery")


@says("records-repeated", r"The rebalance began when another member \({name:joinedClientId}\) joined")
def follows_join(claim: Claim) -> None:
    before = claim.span.widened(8, 0)
    joins = claim.truth.decisions(claim.group_id, "Adding new member", *JOINS, "joins group")
    require(any(each.time in before for each in joins), "no member joined then")
    runs = claim.truth.runs(claim.facts["joinedClientId"], claim.group_id)
    require(runs, "the group has no such member")
    claim.credit(claim.truth.events((*CLIENT_STOPS, Kind.SCALE_UP), before, runs=runs))


@says("records-repeated", r"With no committed offset(?: yet)?, the consumer started over from the beginning")
def restarts_uncommitted(claim: Claim) -> None:
    require(claim.group.reset == "earliest", "it starts at the end")
    calls = claim.truth.calls("OffsetFetch", group=claim.group_id, during=claim.span.widened(5, 0))
    require(any(part.offset == -1 for call in calls for part in call.exchange.parts), "it had committed offsets")


@says("records-repeated", r"The capture shows no offset commit for {partitions:partitions}")
def restarts_without_commits(claim: Claim) -> None:
    restarts_uncommitted(claim)
    for partition in claim.indexes():
        require(not accepted(claim, partition), f"it commits for partition {partition}")


@says("records-repeated", r"Consumers {list:clientIds} fetched the same partition concurrently")
@says("records-repeated", r"Two consumers with client id {name:clientIds.0} fetched the same partition concurrently")
def names_rivals(claim: Claim) -> None:
    runs = {run.mark for client in claim.facts["clientIds"] for run in claim.truth.runs(client, claim.group_id)}
    require(len(runs) >= 2, "only one consumer had that client id")
    has_rivals(claim)


@says("records-repeated", r"Consumer {name:clientIds.0} and another consumer fetched the same partition concurrently")
def has_rivals(claim: Claim) -> None:
    require(claim.truth.runs(claim.facts["clientIds"][0], claim.group_id), "no member had that client id")
    for partition in claim.truth.partitions:
        fetches = claim.truth.calls("Fetch", group=claim.group_id, during=claim.around)
        marks = [
            call.connection.mark for call in fetches if any(part.partition == partition for part in call.exchange.parts)
        ]
        # A handover has one change of the reader, and rivals have more.
        if len(list(itertools.groupby(marks))) > 2:
            return
    require(False, "the members read one after the other")


@says("records-repeated", rf"The fetch position went back, for example to {TARGET}")
def goes_back(claim: Claim) -> None:
    partition, offset = target(claim)
    deliveries = claim.ledger.deliveries(claim.group_id, [partition])
    passed = [each.call.until for each in deliveries if each.record.offset >= offset]
    calls = claim.truth.calls("Fetch", group=claim.group_id, during=claim.around)
    later = [call for call in calls if passed and call.exchange.asked >= min(passed)]
    asked = [(part.partition, part.offset) for call in later for part in call.exchange.parts]
    require((partition, offset) in asked, "it did not ask for that offset after it had passed it")


never("records-repeated", r"The consumer (?:rewound to the beginning|kept rewinding) .*", NO_SEEK)
never("records-repeated", r"The application seeks.*", NO_SEEK)
never("records-repeated", r"Subscribe instead of assigning", "all members subscribe", ACTIONS)
never("records-skipped", r"The consumer looked up .* and jumped there|Either the application seeks, .*", NO_SEEK)
never("records-skipped", r"Look for a seek", NO_SEEK, ACTIONS)


@says("records-skipped", r"Skipped {n:skipped} offsets in (?:topic )?[\w-]+ \({list}\)")
def skips(claim: Claim, ranges: str) -> None:
    total = 0
    for text, partition in re.findall(r"([\d, -]+) of partition (\d+)", ranges):
        ends = [[int(end) for end in each.split("-")] for each in re.findall(r"\d+(?:-\d+)?", text)]
        offsets = {offset for each in ends for offset in range(each[0], each[-1] + 1)}
        got = offsets & claim.ledger.got(claim.group_id, int(partition), claim.truth.capture.last)
        require(not got, f"the application got {len(got)} of them in partition {partition}")
        total += len(offsets)
    require(total == claim.facts["skipped"] or "more" in ranges, f"the ranges have {total} offsets")


@says("records-skipped", r"The group had no committed offset and started at the end of the log")
@says("records-skipped", r'The consumer\'s offset reset policy is "latest"')
def starts_at_end(claim: Claim) -> None:
    require(claim.group.reset == "latest", "it starts at the beginning")


@says("records-skipped", r"The consumer restarted at the end of the log, with no committed offset")
def restarts_at_end(claim: Claim) -> None:
    starts_at_end(claim)
    claim.credit(claim.truth.events(CLIENT_STOPS, claim.span.widened(8, 0), runs=claim.runs))


@says("records-skipped", r"The consumer jumped ahead to offset {n:offset}")
def jumps_ahead(claim: Claim) -> None:
    calls = claim.truth.calls("Fetch", group=claim.group_id, during=claim.around)
    asked = [(part.partition, part.offset) for call in calls for part in call.exchange.parts]
    require((claim.indexes()[0], claim.facts["offset"]) in asked, "it did not fetch that offset")


@says("records-skipped", r"The consumer resumed at a committed offset beyond what it had fetched")
def resumes_ahead(claim: Claim) -> None:
    jumps_ahead(claim)
    commits = accepted(claim, claim.indexes()[0])
    require(any(each.offset == claim.facts["offset"] for each in commits), "it did not commit that offset")


never("consumer-stopped", r"The consumer had just received its first .*", NO_POISON)
never("growing-lag consumer-stuck", r"Offset \d+ (?:has|holds) the first .*", NO_POISON)
never("consumer-stopped consumer-stuck growing-lag", r"A poison pill", NO_POISON)


@says("consumer-stopped", r"Stopped (consuming|fetching) {partition:partition} at offset {n:offset}")
def stops_fetching(claim: Claim, activity: str) -> None:
    end = claim.truth.capture.last
    last = Span(end - 4, end)
    runs = [
        run
        for run in claim.runs
        if not any(call.exchange.asked in last for call in claim.truth.calls("Fetch", run=run))
    ]
    require(runs, "it kept fetching")
    runs = [run for run in runs if not busy_time(run, last)]
    require(runs or activity == "fetching", "it had not stopped, but was processing the records that it had")
    if runs:
        claim.credit(claim.truth.events(CLIENT_FAULTS, Span(claim.span.first, end), runs=runs))


@says("consumer-stopped", r"The consumer (stayed connected|left its group|closed its connections.*)")
def has_ending(claim: Claim, ending: str) -> None:
    end = claim.truth.capture.last
    are_alive = [end in claim.truth.life(run) for run in claim.runs]
    if ending == "stayed connected":
        require(any(are_alive), "its process had ended")
    elif ending != "left its group":
        require(not all(are_alive), "its process was running")
    else:
        calls = claim.truth.calls("LeaveGroup", "ConsumerGroupHeartbeat", client=claim.client)
        require(calls, "it did not leave")


@says("consumer-stopped", r"The partition had at least {n:remaining} records? from that offset on")
def leaves_records(claim: Claim) -> None:
    left = claim.ledger.log_end(claim.index(), claim.truth.capture.last) - claim.facts["offset"]
    require(claim.facts["remaining"] <= left, f"{left} were left")


@says(
    "consumer-stuck",
    r"The consumer went back {n:count} times to (?:the batch at )?offset {n:offset} of {partition:partition}",
)
def is_stuck(claim: Claim) -> None:
    offset = claim.facts["offset"]
    deliveries = claim.ledger.deliveries(claim.group_id, [claim.index()])
    times = [sum(each.call.run is run and each.record.offset == offset for each in deliveries) for run in claim.runs]
    require(max(times) >= 4, f"no consumer got that record more than {max(times)} times")
    require(claim.count <= sum(times), f"that record was delivered only {sum(times)} times")


@says("partition-paused", r"Stopped fetching {partitions:partitions}, with {n:offsets} offsets not fetched yet")
def pauses_partition(claim: Claim) -> None:
    calls = claim.truth.calls("Fetch", group=claim.group_id, during=Span(claim.span.last - 5, claim.span.last))
    fetched = {part.partition for call in calls for part in call.exchange.parts}
    require(not fetched & set(claim.indexes()), "it kept fetching it")


@says("partition-paused", r"The consumer kept receiving other partitions on the same connection")
def receives_others(claim: Claim) -> None:
    is_receiving = any(
        ledger is not claim.ledger or each.record.partition not in claim.indexes()
        for ledger in claim.ledgers
        for each in ledger.fetched
        if each.call.run in claim.runs and each.call.until in claim.span
    )
    require(is_receiving, "it got no other partition")


never("partition-paused", r"pauses the partition and never resumes it", "no application pauses a partition", ACTIONS)


@says("offset-out-of-range", r"The position in {name} was reset from offset {n} to {n}, which skipped \d+ records?")
@says("offset-out-of-range", r"The position in {name} was reset from offset {n} back to {n}")
@says("offset-out-of-range", r"A later fetch of {name} at offset {n} succeeded")
def is_reset(claim: Claim, name: str, *offsets: str) -> None:
    calls = claim.truth.calls("Fetch", client=claim.client)
    asked = {(part.partition, part.offset) for call in calls for part in call.exchange.parts}
    partition = claim.partitions(name)[0]
    require({(partition, int(offset)) for offset in offsets} <= asked, "it did not fetch those offsets")


@says("offset-out-of-range", r"Offset {n} was out of range for {name}")
def is_out_of_range(claim: Claim, offset: str, name: str) -> None:
    is_reset(claim, name, offset)


@says("offset-out-of-range", r"The requested offset was beyond the end of the log")
def was_beyond_end(claim: Claim) -> None:
    require(any(each.log_end.low < claim.facts["offset"] for each in claim.ledger.elections), "no log was truncated")


never("offset-out-of-range", r"The records at the requested offset were deleted .*", "no record is deleted")


@says("offset-out-of-range", r"The Fetch request came from a follower \(it had a replica id\)")
def is_follower(claim: Claim) -> None:
    require(not claim.runs, "it is a consumer")


@says("consumer-stuck", r"The committed offset is {n:committed}")
def has_committed(claim: Claim) -> None:
    require(any(each.offset == claim.facts["committed"] for each in accepted(claim, claim.index())), "it never was")


@says("consumer-stuck", r"The high watermark is {n:highWatermark}")
def has_high_watermark(claim: Claim) -> None:
    end = claim.ledger.log_end(claim.facts["partition"], claim.truth.capture.last)
    require(claim.facts["highWatermark"] <= end, f"the log ends at {end}")


@says(
    "consumer-stuck",
    r"The committed offset is {n:committed} and the high watermark is {n:highWatermark}, so the lag is {n:lag}",
)
def has_lag(claim: Claim) -> None:
    has_committed(claim)
    has_high_watermark(claim)
    require(claim.facts["lag"] == claim.facts["highWatermark"] - claim.facts["committed"], "that is not the difference")


@says("consumer-stuck", r"The consumer later moved on")
def moves_on(claim: Claim) -> None:
    require(claim.facts["offset"] + 1 in claim.ledger.got(claim.group_id, claim.facts["partition"]), "it did not")


@says(
    "records-unread",
    r"Did not fetch the {n:records} records produced to partitions? {list:unreadPartitions} of topic {name:topic}",
)
def leaves_unread(claim: Claim) -> None:
    partitions = claim.facts["unreadPartitions"]
    deliveries = claim.ledger.deliveries(claim.group_id, partitions)
    require(not any(each.call.has_response for each in deliveries), "the group got records of them")
    true = sum(each.partition in partitions and each.is_acknowledged_in_capture for each in claim.ledger.writes)
    require(claim.facts["records"] == true, f"{true} were written")


@says("records-unread", r"Fetched only partitions? {list:partitions}")
def reads_only(claim: Claim) -> None:
    others = [each for each in claim.truth.partitions if each not in claim.indexes()]
    deliveries = claim.ledger.deliveries(claim.group_id, others)
    own = [each for each in deliveries if claim.client in (None, each.call.connection.client_id)]
    require(not any(each.call.has_response for each in own), "it got records of other partitions")


remark("records-unread", r"Other consumers may be running outside the capture")
never("records-unread", r"No member of the group is assigned .*", "each assignor gives out all partitions")
never("records-unread", r"[Ss]ubscribe to the topic instead of assigning", "all members subscribe", ACTIONS)


@says("unfinished-work", r"As a member of .*, the consumer was assigned .* but never fetched")
@says("unfinished-work", r"(?:Asked to join|Looked up the coordinator of) .* but got no partitions and never fetched")
def never_fetches(claim: Claim) -> None:
    require(any(not claim.truth.calls("Fetch", run=run) for run in claim.runs), "it fetched")


@says("unfinished-work", r"The client stayed connected for {time}")
def stays_connected(claim: Claim, time: str) -> None:
    end = claim.truth.capture.last
    lives = [claim.truth.life(run) for run in claim.runs]
    require(any(end in life and end - seconds(time) in life for life in lives), "no process ran for all that time")


@says("unfinished-work", r"The client disconnected {time} after its first request")
def disconnects(claim: Claim, time: str) -> None:
    lengths = []
    for run in claim.runs:
        calls = [call for call in claim.truth.calls(run=run, client=claim.client) if call.has_request]
        if ends := [call.connection.closed for call in calls if call.connection.closed is not None]:
            lengths.append(max(ends) - calls[0].exchange.asked)
    require(any(abs(each - seconds(time)) <= 1 for each in lengths), "no process disconnected after that time")

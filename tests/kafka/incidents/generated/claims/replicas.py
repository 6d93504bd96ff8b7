"""Sentences about replicas, elections and lost records."""

import itertools
import re

from claims.patterns import as_list, node
from claims.table import ACTIONS, PRECISION, Claim, never, remark, require, says
from ledger import Election
from plan import Kind
from recording import Staged
from truth import BROKER_FAULTS, BROKER_HALTS, BROKER_STOPS, LINKS, Bounds, Call, Span

# What a client knows of a partition can be this much older than its request.
KNOWN_SECONDS = 5
# The leaders around a truncation. They are arguments, since one that is only known by its address has no fact.
OLD = r"({broker:oldLeader}|[Tt]he broker at [\d.:]+)"
NEW = r"({broker:newLeader}|[Tt]he broker at [\d.:]+)"
# The partition is named if the leaders of the others differ.
PLACE = r"(?:In [\w-]+, )?"


def elections(claim: Claim, leader: str | None = None) -> list[Election]:
    partitions = claim.partitions(" ".join(claim.sentences))
    own = [each for each in claim.ledger.elections if each.state.partition in partitions]
    return [each for each in own if leader is None or each.state.leader == node(leader)]


def credit_election(claim: Claim, election: Election) -> None:
    """An election comes from the events that took the replicas away, or from an administrator."""
    kinds = (*BROKER_FAULTS, Kind.ELECT_UNCLEAN, Kind.ELECT, Kind.REASSIGN)
    claim.credit(claim.truth.events(kinds, Span(election.state.time - 10, election.state.time)))


def follower_faults(claim: Claim, during: Span, follower: int, leader: int) -> list[Staged]:
    """A follower's fetches are also late if the leader loses packets, or has a slow link that the finding names."""
    links = LINKS if claim.mentions("A network or host problem") else ()
    losses = claim.truth.events([Kind.LOSE_PACKETS, *links], during, leader)
    return claim.truth.events(BROKER_HALTS, during, follower) + losses


@says("log-truncated", r"The log was truncated in {list}")
def is_truncated(claim: Claim, falls: str) -> None:
    is_approximate = claim.mentions("approximate")
    for name, old_end, new_end in re.findall(r"([\w-]+) from offset (\d+) to (\d+)", falls):
        partition = claim.partitions(name)[0]
        ends = [each.log_end for each in elections(claim) if each.state.partition == partition]
        require(ends, f"{name} kept its leader")
        if is_approximate:
            ends = [Bounds(each.low, int(old_end)) for each in ends]
        require(any(int(new_end) in each for each in ends), f"the new leader's log ended at {ends[-1]}")
        longest = claim.ledger.log_end(partition, claim.truth.capture.last)
        require(int(old_end) <= longest, f"the log never went beyond {longest}")


remark("log-truncated", r"These numbers are approximate, because the capture shows only that the log end moved back")
remark("log-truncated", r"The capture does not show why the log was truncated")


@says(
    "log-truncated",
    r"Producers? {list:producers} lost (at least )?{n:lostRecords} acknowledged records? \(acks=(all|1)\)",
)
def loses(claim: Claim, at_least: str | None, acks: str) -> None:
    partitions = set(claim.partitions(" ".join(claim.sentences)))
    possible = [each for partition in partitions for each in claim.ledger.lost(partition, is_certain=False)]
    low = sum(claim.ledger.lost_records(partition, is_certain=True) for partition in partitions)
    high = sum(claim.ledger.lost_records(partition, is_certain=False) for partition in partitions)
    true = Bounds(0 if at_least or claim.mentions("approximate") else low, high)
    require(claim.facts["lostRecords"] in true, f"{true} were lost")
    losers = {each.call.connection.client_id for each in possible}
    require(set(claim.facts["producers"]) <= losers, f"they were those of {sorted(map(str, losers))}")
    settings = [claim.truth.producer(name) for name in losers]
    require(any(each and each.acks == (-1 if acks == "all" else 1) for each in settings), "they had other acks")


@says("log-truncated", r"Consumers had already fetched {n:deliveredOffsets} of the truncated offsets")
def had_got(claim: Claim) -> None:
    delivered = [each.record for each in claim.ledger.fetched if each.call.run and each.call.has_response]

    def lost(is_certain: bool) -> int:
        offsets = set()
        for election, record in itertools.product(elections(claim), delivered):
            is_older = record.partition == election.state.partition and record.epoch < election.state.epoch
            if is_older and election.loses(record.offset, is_certain):
                offsets.add((record.partition, record.offset))
        return len(offsets)

    true = Bounds(lost(is_certain=True), lost(is_certain=False))
    require(claim.facts["deliveredOffsets"] in true, f"they had got {true}")


@says("log-truncated", rf"{PLACE}{NEW} was not in sync when it became leader after {OLD}")
@says("log-truncated", rf"{PLACE}{NEW} became leader after {OLD}, but lacked fully replicated records")
def is_unclean(claim: Claim, new: str, old: str) -> None:
    unclean = [each for each in elections(claim, new) if each.state.is_unclean]
    require(unclean, "the controller elected it cleanly" if elections(claim, new) else "it was not elected")
    require(unclean[0].previous == node(old), f"the leader before was broker {unclean[0].previous}")
    credit_election(claim, unclean[0])


@says("log-truncated", r"An unclean leader election")
@says("log-truncated", rf"Either the election was unclean, or {NEW} had lost its data")
def has_unclean_election(claim: Claim, new: str | None = None) -> None:
    require(any(each.state.is_unclean for each in elections(claim, new)), "no election was unclean")


@says("log-truncated", rf"{PLACE}[Ll]eadership moved from {OLD} to {NEW}")
def changes_leader(claim: Claim, old: str, new: str) -> None:
    require(any(each.previous == node(old) for each in elections(claim, new)), "there was no such election")


@says("log-truncated", rf"{NEW} became leader before it had replicated these records")
def was_not_replicated(claim: Claim, new: str) -> None:
    own = [each for each in elections(claim, new) if claim.facts.get("oldLeader") in (None, each.previous)]
    require(own, "there was no such election")
    require(not own[0].state.is_unclean, "the election was unclean")
    require(any(each.acks == 1 for each in claim.truth.plan.producers), "no producer has acks=1")
    credit_election(claim, own[0])


@says("log-truncated", rf"{PLACE}{OLD} kept acknowledging records after {NEW} had become leader")
def had_two_leaders(claim: Claim, old: str, new: str) -> None:
    for election in elections(claim, new):
        lost = claim.ledger.lost(election.state.partition, is_certain=False)
        if any(each.call.connection.broker == node(old) and each.call.until > election.state.time for each in lost):
            credit_election(claim, election)
            return
    require(False, "it acknowledged nothing after the election")


@says("log-truncated", r"A zombie leader|The old leader did not know that it had been replaced")
def has_zombie(claim: Claim) -> None:
    is_late = any(
        each.call.connection.broker == election.previous and each.call.until > election.state.time
        for election in elections(claim)
        for each in claim.ledger.lost(election.state.partition, is_certain=False)
    )
    require(is_late, "it acknowledged nothing after the election")


@says(
    "log-truncated",
    r"The fetch position of (?:group )?{name} was not reset, so it skipped the new records at these offsets",
)
def misses_new_records(claim: Claim, reader: str) -> None:
    group = next((run.group_id for run in claim.truth.recording.runs if reader in (run.group_id, run.client_id)), None)
    for election in elections(claim):
        records = [each.record for each in claim.ledger.deliveries(group, [election.state.partition])]
        replaced = range(election.log_end.high, claim.facts["from"])
        require(all(each.epoch < election.state.epoch for each in records if each.offset in replaced), "it got them")


@says("log-truncated", rf"{PLACE}{OLD} served the partition both before and after the truncation")
def leads_again(claim: Claim, leader: str) -> None:
    own = elections(claim)
    has_returned = any(
        one.previous == node(leader) == later.state.leader and one.state.time <= later.state.time
        for one, later in itertools.product(own, own)
        if one.state.partition == later.state.partition
    )
    require(has_returned, "it did not become the leader again")


never("log-truncated", r"The broker lost its own copy of the data", "no broker loses its data")
never("log-truncated", r"The topic was deleted and recreated", "the topic is not deleted")


@says("unclean-election", r"{broker} became leader of {name}(?: again)?(?:, although .*)?")
def elects_uncleanly(claim: Claim, leader: str, name: str) -> None:
    partition = claim.partitions(name)[0]
    stated = zip(claim.indexes(), claim.facts["leaders"], strict=True)
    require((partition, node(leader)) in stated, "its facts differ")
    unclean = [each for each in elections(claim, leader) if each.state.partition == partition and each.state.is_unclean]
    require(unclean, f"the controller elected broker {node(leader)} cleanly for {name}")
    credit_election(claim, unclean[0])


@says("no-leader not-enough-replicas", r"Partition {partition:partitions.0} was hosted on {brokers:replicas}")
def has_replicas(claim: Claim) -> None:
    stated = set(claim.facts["replicas"])
    true = [set(each.replicas) for each in claim.truth.states(claim.indexes()[0], claim.span.widened(KNOWN_SECONDS, 1))]
    require(stated in true, f"they were on {sorted(true[-1])} then")


@says("no-leader", r"Broker {n:missingBroker} was missing from the broker list in Metadata")
@says("no-leader", r"Broker {n:missingBroker} is down, or cut off from the cluster")
@says("no-leader", r"Either broker {n:missingBroker} lacks the listener that this client uses, or it is offline")
def lacks_broker(claim: Claim) -> None:
    during = claim.span.widened(KNOWN_SECONDS, 1)
    claim.blame(claim.truth.events(BROKER_FAULTS, during, claim.facts["missingBroker"]), "it was running")


remark("no-leader", r"Before Metadata v6, both get this error")


@says("no-leader", r"The last known ISR was {list:inSync}")
def was_known_in_sync(claim: Claim) -> None:
    history = claim.truth.history(claim.indexes()[0])
    stated = set(claim.facts["inSync"])
    require(any(set(each.isr) == stated for each in history), "that never was its ISR")


@says("no-leader", r"All in-sync replicas were unavailable at the same time")
def was_offline(claim: Claim) -> None:
    states = claim.truth.states(claim.indexes()[0], claim.span.widened(KNOWN_SECONDS, 1))
    require(any(each.leader == -1 for each in states), "the partition had a leader")


@says(
    "not-enough-replicas",
    r"The partition was under-replicated: ((?:broker \d(?: \([\d.:]+\))? was (?:offline|not in sync)(?:, )?)+)",
)
def lacks_replicas(claim: Claim, text: str) -> None:
    require(claim.truth.plan.min_insync_replicas > 1, "one replica is enough")
    states = claim.truth.states(claim.indexes()[0], claim.around)
    for broker, condition in re.findall(r"(broker \d).*? was (offline|not in sync)", text):
        require(any(node(broker) not in each.isr for each in states), f"{broker} was in sync then")
        # The controller also takes a paused broker for offline.
        if condition == "offline":
            claim.blame(claim.truth.events(BROKER_FAULTS, claim.around, node(broker)), f"{broker} was running")


never("no-leader", r"The topic was still being created and had no partitions yet", "the topic exists")
remark("not-enough-replicas", r"The last Metadata response showed all replicas in sync")
remark(
    "not-enough-replicas",
    r"The leader had already appended the records, so a retry without idempotence duplicates them",
)


@says(
    "slow-follower",
    r"Writes to {name:slowestPartition} with acks=all waited up to {time:longestMs} for {broker:follower} "
    r"to fetch from (?:the leader at )?{broker:leader}",
)
def waits_for_follower(claim: Claim) -> None:
    follower, leader, wait = claim.facts["follower"], node(claim.facts["leader"]), claim.seconds("longestMs")
    require(follower != leader, "no broker fetches from itself")
    calls = claim.truth.calls("Produce", broker=leader, during=claim.around)
    require(any(call.wait >= wait - PRECISION for call in calls), "no write waited that long")
    states = claim.truth.states(claim.partitions(claim.facts["slowestPartition"])[0], claim.span.widened(wait, 0))
    require(any(follower in each.isr for each in states), "it was not in sync, so no write waited for it")
    events = follower_faults(claim, claim.span.widened(wait, 0), follower, leader)
    claim.blame(events, "nothing was wrong with that follower")


def follower_fetches(claim: Claim, during: Span) -> list[Call]:
    """The Fetch requests that the finding's follower sent to its leader in a period, and that were answered."""
    calls = claim.truth.calls("Fetch", broker=node(claim.facts["leader"]), during=during)
    thread = f"broker-{claim.facts['follower']}-fetcher-0"
    return [
        call for call in calls if call.connection.client_id == thread and call.has_response and call.exchange.asked in during
    ]


@says(
    "slow-follower",
    r"Follower {n:follower} stopped fetching from (?:the leader at )?{broker:leader} for {time:silenceMs}",
)
def stops_following(claim: Claim) -> None:
    require(not follower_fetches(claim, claim.span.widened(-PRECISION, -PRECISION)), "it kept fetching")
    onset = Span(claim.span.first - 1, claim.span.first + 1)
    events = follower_faults(claim, onset, claim.facts["follower"], node(claim.facts["leader"]))
    claim.blame(events, "nothing was wrong with that follower")


@says("slow-follower", r"The follower did not fetch again before the capture ended")
def never_follows_again(claim: Claim) -> None:
    require(not follower_fetches(claim, Span(claim.span.first + PRECISION, claim.truth.capture.last)), "it did")


@says("slow-follower", r"The high watermark stood still, although another follower had later records")
def holds_high_watermark(claim: Claim) -> None:
    writes = claim.truth.calls("Produce", "OffsetCommit", broker=node(claim.facts["leader"]), during=claim.around)
    require(writes, "the leader got no records")


@says("slow-follower replica-behind", r"TCP ACKs for the leader's Fetch responses were delayed")
@says("slow-follower replica-behind", r"A network or host problem|A paused follower's host would still send TCP ACKs")
def replicates_over_bad_link(claim: Claim) -> None:
    if "leader" in claim.facts:
        leaders = {node(claim.facts["leader"])}
    else:
        histories = [claim.truth.history(each, internal_topic(claim)) for each in lagging(claim)]
        leaders = {state.leader for history in histories for state in history} - {claim.facts["follower"]}
    events = claim.truth.events([Kind.LOSE_PACKETS, *LINKS], claim.span.widened(KNOWN_SECONDS, 1))
    claim.blame([each for each in events if each.broker in leaders], "the leader's link was fast")


@says("slow-follower", r"The count includes slow writes to {list:otherPartitions}")
def others_waited(claim: Claim) -> None:
    partitions = ", ".join(claim.facts["otherPartitions"])
    calls = claim.truth.calls("Produce", broker=node(claim.facts["leader"]), during=claim.around)
    written = {part.partition for call in calls for part in call.exchange.parts}
    require(set(claim.partitions(partitions)) <= written, "that leader got no write to one of them")


def internal_topic(claim: Claim) -> str | None:
    """The finding's topic if it is one of Kafka's own, of which the truth has only the states."""
    topic: str = claim.facts["topic"]
    return topic if topic.startswith("__") else None


def lagging(claim: Claim, fact: str = "partitions") -> list[int]:
    return as_list(claim.facts[fact]) if internal_topic(claim) else claim.indexes(fact)


def is_outside(claim: Claim, partitions: list[int]) -> None:
    follower = claim.facts["follower"]
    for partition in partitions:
        states = claim.truth.states(partition, claim.span.widened(KNOWN_SECONDS, 0), internal_topic(claim))
        is_out = any(follower in each.replicas and follower not in each.isr for each in states)
        require(is_out, f"it was in the ISR of partition {partition}")


@says(
    "replica-behind",
    r"{broker:follower} was running, but out of the ISR of (?:{partition:examplePartition} for "
    r"{time:durationMs}|{partitions:partitions})",
)
def runs_outside(claim: Claim) -> None:
    follower = claim.facts["follower"]
    is_outside(claim, lagging(claim, "examplePartition" if "durationMs" in claim.facts else "partitions"))
    last = Span(claim.span.last, claim.span.last)
    # A broker is listed, and answers, a moment before its start is noticed.
    stops = [each for each in claim.truth.events(BROKER_STOPS, last, follower) if (each.gone or 0) < last.first]
    require(all(each.ended and each.ended < last.first + 2 for each in stops), "it was not running")


@says(
    "replica-behind",
    r"{broker:follower} has a replica of {partitions:partitions}, but was missing from the broker list",
)
@says("replica-behind", r"{broker:follower} disappeared from the broker list")
@says("replica-behind", r"The broker is gone|It probably crashed, or its host or network failed")
@says("replica-behind", r"No Metadata response in the [\d.]+ s of the capture listed the broker")
@says("replica-behind", r"The broker is down, stalled or cut off from the cluster")
def is_absent(claim: Claim) -> None:
    follower = claim.facts["follower"]
    faults = claim.truth.events(BROKER_FAULTS, claim.around, follower)
    # A broker needs a moment to reconnect to ZooKeeper after a pause, and its session can expire meanwhile.
    pauses = claim.truth.events([Kind.PAUSE_BROKER], claim.span.widened(3, 0), follower)
    if pauses and not faults and "partitions" in claim.facts:
        is_outside(claim, lagging(claim, "partitions"))
    claim.blame(faults or pauses, "it was running")


@says("broker-down broker-frozen black-hole slow-follower", r"Broker \d+ was missing from the broker list in later Metadata")
@says("broker-down broker-frozen black-hole slow-follower", r"The broker is down, stalled or cut off from the cluster")
def is_missing(claim: Claim) -> None:
    node = claim.facts.get("nodeId", claim.facts.get("follower"))
    claim.blame(claim.truth.events([*BROKER_FAULTS, Kind.PAUSE_BROKER], claim.around, node), "it was running")


remark("replica-behind", r"The capture shows no handover of its partitions")


@says("replica-behind", r"The broker dropped out of the ISR of {n:partitionCount} partitions?")
def leaves_isr(claim: Claim) -> None:
    states = [state for index in claim.truth.partitions for state in claim.truth.history(index)]
    follower = claim.facts["follower"]
    require(any(follower in each.replicas and follower not in each.isr for each in states), "it stayed in every ISR")


@says("replica-behind", r"The broker at {broker:follower} kept responding, although Metadata did not list it")
def responds_unlisted(claim: Claim) -> None:
    is_absent(claim)
    calls = claim.truth.calls(broker=claim.facts["follower"])
    require(any(call.has_response and call.until in claim.around for call in calls), "it answered nothing then")


@says("replica-behind", r"{broker:follower} was running, but had lost its session with {list}")
def has_lost_session(claim: Claim, registry: str) -> None:
    require("ZooKeeper" in registry, "no broker is cut off from a KRaft controller")
    claim.blame(claim.truth.events([Kind.CUT_ZOOKEEPER], claim.around, claim.facts["follower"]), "it was not cut off")


@says("replica-behind", r"{broker:follower} repeatedly dropped out of the ISR of {partitions:partitions}")
def flaps(claim: Claim) -> None:
    for partition in lagging(claim):
        history = claim.truth.history(partition, internal_topic(claim))
        inside = "".join("+" if claim.facts["follower"] in each.isr else "-" for each in history)
        require(inside.count("+-") >= 2, f"it left the ISR of partition {partition} {inside.count('+-')} times")


@says(
    "replica-behind",
    r"{broker:follower} lagged behind the leader of {partition:examplePartition} for {time:durationMs}",
)
def is_behind(claim: Claim) -> None:
    is_outside(claim, lagging(claim, "examplePartition"))


@says("replica-behind", r"The follower also lagged on {list}")
def is_also_behind(claim: Claim, partitions: str) -> None:
    topic = internal_topic(claim)
    internal = [int(index) for index in re.findall(rf"{topic}-(\d+)", partitions)] if topic else []
    is_outside(claim, internal or claim.partitions(partitions))


@says("replica-behind", r"The follower's lag went from {n:firstLag} to {n:lag} offsets")
def lags(claim: Claim) -> None:
    ends = [claim.ledger.log_end(partition, claim.around.last) for partition in claim.facts["partitions"]]
    require(claim.facts["lag"] <= max(ends), f"the log had only {max(ends)} offsets")


@says("replica-behind", r"The leader returned records whenever the follower fetched")
def is_served(claim: Claim) -> None:
    follower = f"broker-{claim.facts['follower']}-fetcher-0"
    calls = claim.truth.calls("Fetch", client=follower, during=claim.span)
    require(any(part.batches for call in calls for part in call.exchange.parts), "it got no records")


@says("replica-behind", r"The leader responded to the follower's fetches, but returned (?:no|only {n}) records?")
@says(
    "replica-behind",
    r"The follower kept omitting the partition from its fetches and received (?:no|only {n}) records?",
)
def is_starved(claim: Claim, count: str | None) -> None:
    calls = [call for call in claim.truth.calls("Fetch") if call.connection.caller == claim.facts["follower"]]
    calls = [call for call in calls if call.until in claim.span.widened(-PRECISION, -PRECISION)]
    require(any(call.has_response for call in calls), "none of its fetches was answered")
    parts = [
        part for call in calls for part in call.exchange.parts if part.partition == claim.index("examplePartition")
    ]
    true = sum(len(batch.records) for part in parts for batch in part.batches)
    require(true <= int(count or 0), f"it got {true} records")


@says("replica-behind", r"The follower later caught up, or the leader changed")
def has_caught_up(claim: Claim) -> None:
    for partition in claim.facts["partitions"]:
        states = claim.truth.states(partition, Span(claim.span.last, claim.truth.capture.last + 1))
        has_changed = len({each.leader for each in states}) > 1
        require(has_changed or any(claim.facts["follower"] in each.isr for each in states), "neither happened")


remark("replica-behind", r"At this rate, the follower will catch up in .*")


@says("replica-behind", r"A reassignment is adding this broker as a replica(?: of {list})?")
def is_being_added(claim: Claim, names: str | None) -> None:
    partitions = claim.partitions(names) if names else claim.facts["partitions"]
    last = Span(claim.span.last - 2, claim.span.last)
    states = [each for partition in partitions for each in claim.truth.states(partition, last)]
    require(any(claim.facts["follower"] in each.adding for each in states), "no reassignment was adding it then")
    claim.credit(claim.truth.events([Kind.REASSIGN], Span(0, claim.span.last)))


@says("replica-behind", r"The follower paused for {time:pauseMs} between fetches")
@says("replica-behind", r"The follower fetches too slowly")
def pauses(claim: Claim) -> None:
    events = claim.truth.events(BROKER_HALTS, Span(0, claim.span.last), claim.facts["follower"])
    claim.blame(events, "nothing was wrong with that follower")


never("replica-behind", r".* but its replica of .* was offline|A log directory .* has failed", "no disk fails")
never("no-leader", r"A log directory .* has failed", "no disk fails")
never("replica-behind", r"A replication throttle on the (?:leader|follower)", "no replication is throttled")
never("not-enough-replicas", r"If min.insync.replicas exceeds", "it does not exceed the replication factor", ACTIONS)


@says("leaders-not-preferred", r"{broker:nodeId} did not lead {list}, although it was the preferred leader and in sync")
def is_displaced(claim: Claim, partitions: str) -> None:
    broker = claim.facts["nodeId"]
    for topic, index in re.findall(r"([\w-]+)-(\d+)", partitions):
        name = topic if topic.startswith("__") else None
        states = claim.truth.states(int(index), Span(claim.span.last - 1, claim.span.last), name)
        is_true = any(each.replicas[0] == broker != each.leader and broker in each.isr for each in states)
        require(is_true, f"that is not so for partition {index}")


remark("leaders-not-preferred", r"Broker \d led \w+ of the partitions in the capture")

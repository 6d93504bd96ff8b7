"""Sentences about replicas, elections and lost records."""

import itertools
import re

from claims.table import ACTIONS, PRECISION, Claim, advises, never, node, remark, require, says, seconds
from ledger import Election
from plan import Kind
from recording import Staged
from truth import BROKER_FAULTS, BROKER_STOPS, Bounds, Span

# What a client knows of a partition can be this much older than its request.
KNOWN_SECONDS = 5


def elections(claim: Claim, leader: str | None = None) -> list[Election]:
    partitions = claim.partitions(claim.finding["detail"])
    own = [each for each in claim.ledger.elections if each.state.partition in partitions]
    return [each for each in own if leader is None or each.state.leader == node(leader)]


def credit_election(claim: Claim, election: Election) -> None:
    """An election comes from the events that took the replicas away, or from an administrator."""
    kinds = (*BROKER_FAULTS, Kind.ELECT_UNCLEAN, Kind.ELECT, Kind.REASSIGN)
    claim.credit(claim.truth.events(kinds, Span(election.state.time - 10, election.state.time)))


def follower_faults(claim: Claim, during: Span, follower: int, leader: int) -> list[Staged]:
    """A follower's fetches are also late if the leader loses packets."""
    losses = claim.truth.events([Kind.LOSE_PACKETS], during, leader)
    return claim.truth.events(BROKER_FAULTS, during, follower) + losses


@says("log-truncated", r"the log was truncated: {list}")
def is_truncated(claim: Claim, falls: str) -> None:
    is_approximate = "approximate" in claim.finding["detail"]
    for name, old_end, new_end in re.findall(r"([\w-]+) from offset (\d+) to (\d+)", falls):
        partition = claim.partitions(name)[0]
        ends = [each.log_end for each in elections(claim) if each.state.partition == partition]
        require(ends, f"{name} kept its leader")
        if is_approximate:
            ends = [Bounds(each.low, int(old_end)) for each in ends]
        require(any(int(new_end) in each for each in ends), f"the new leader's log ended at {ends[-1]}")
        longest = claim.ledger.log_end(partition, claim.truth.capture.last)
        require(int(old_end) <= longest, f"the log never went beyond {longest}")


remark("log-truncated", r"only the end of the log shows it, so the numbers are approximate|the reason is unknown")


@says("log-truncated", r"that loses (at least )?{n} acknowledged records? of {list} \(acks=(all|1)\)")
def loses(claim: Claim, at_least: str | None, count: str, producers: str, acks: str) -> None:
    partitions = claim.partitions(claim.finding["detail"])
    possible = [each for partition in partitions for each in claim.ledger.lost(partition, is_certain=False)]
    certain = [each for partition in partitions for each in claim.ledger.lost(partition, is_certain=True)]
    true = Bounds(0 if at_least or "approximate" in claim.finding["detail"] else len(certain), len(possible))
    require(int(count) in true, f"{true} were lost")
    losers = {each.call.connection.client_id for each in possible}
    require(set(producers.split(", ")) <= losers, f"they were those of {sorted(map(str, losers))}")
    settings = [claim.truth.producer(name) for name in losers]
    require(any(each and each.acks == (-1 if acks == "all" else 1) for each in settings), "they had other acks")


@says("log-truncated", r"consumers had already got {n} lost offsets?")
def had_got(claim: Claim, count: str) -> None:
    delivered = [each.record for each in claim.ledger.fetched if each.call.run and each.call.has_response]

    def lost(is_certain: bool) -> int:
        offsets = set()
        for election, record in itertools.product(elections(claim), delivered):
            is_older = record.partition == election.state.partition and record.epoch < election.state.epoch
            if is_older and election.loses(record.offset, is_certain):
                offsets.add((record.partition, record.offset))
        return len(offsets)

    true = Bounds(lost(is_certain=True), lost(is_certain=False))
    require(int(count) in true, f"they had got {true}")


@says(
    "log-truncated", r"in an unclean election, {broker} became the leader after {broker}, although it was not in sync"
)
@says("log-truncated", r"{broker} became the leader after {broker}, and lacks records that all in-sync replicas had")
def is_unclean(claim: Claim, new: str, old: str) -> None:
    unclean = [each for each in elections(claim, new) if each.state.is_unclean]
    require(unclean, "the controller elected it cleanly" if elections(claim, new) else "it was not elected")
    require(unclean[0].previous == node(old), f"the leader before was broker {unclean[0].previous}")
    credit_election(claim, unclean[0])


@says("log-truncated", r"{broker} acknowledged them before a follower had them, and then {broker} became the leader")
@says("log-truncated", r"{broker} acknowledged them before {broker} had them, which then became the leader")
def was_not_replicated(claim: Claim, old: str, new: str) -> None:
    own = [each for each in elections(claim, new) if each.previous == node(old)]
    require(own, "there was no such election")
    require(not own[0].state.is_unclean, "the election was unclean")
    require(any(each.acks == 1 for each in claim.truth.plan.producers), "no producer has acks=1")
    credit_election(claim, own[0])


@says("log-truncated", r"{broker} went on acknowledging records after {broker} had become the leader")
def had_two_leaders(claim: Claim, old: str, new: str) -> None:
    for election in elections(claim, new):
        lost = claim.ledger.lost(election.state.partition, is_certain=False)
        if any(each.call.connection.broker == node(old) and each.call.until > election.state.time for each in lost):
            credit_election(claim, election)
            return
    require(False, "it acknowledged nothing after the election")


@says("log-truncated", r"(?:group )?{name} kept its position, so it never gets the new records at these offsets")
def misses_new_records(claim: Claim, reader: str) -> None:
    group = next((run.group_id for run in claim.truth.recording.runs if reader in (run.group_id, run.client_id)), None)
    for election in elections(claim):
        records = [each.record for each in claim.ledger.deliveries(group, [election.state.partition])]
        replaced = range(election.log_end.high, claim.facts["from"])
        require(all(each.epoch < election.state.epoch for each in records if each.offset in replaced), "it got them")


never("log-truncated", r".* so it has lost the data itself", "no broker loses its data")
never("log-truncated", r".* so the topic was deleted and created again", "the topic is not deleted")


@says("unclean-election", r"(broker \d became the leader of .*)")
def elects_uncleanly(claim: Claim, text: str) -> None:
    for leader, name in re.findall(r"(broker \d) became the leader of ([\w-]+)", text):
        own = [each for each in elections(claim, leader) if each.state.partition == claim.partitions(name)[0]]
        unclean = [each for each in own if each.state.is_unclean]
        require(unclean, f"the controller elected {leader} cleanly for {name}")
        credit_election(claim, unclean[0])


@says("no-leader not-enough-replicas", r"{name} has its replicas on {list}")
def has_replicas(claim: Claim, partition: str, brokers: str) -> None:
    stated = {node(each) for each in brokers.split(", ")}
    true = [
        set(each.replicas)
        for each in claim.truth.states(claim.partitions(partition)[0], claim.span.widened(KNOWN_SECONDS, 1))
    ]
    require(stated in true, f"they were on {sorted(true[-1])} then")


@says("no-leader", r"the last in sync was broker {list}")
def was_last_in_sync(claim: Claim, brokers: str) -> None:
    history = claim.truth.history(claim.partitions(claim.finding["detail"].split(";", 1)[1])[0])
    before = [each for each in history if each.leader != -1 and each.time < claim.span.first]
    require({int(each) for each in brokers.split(", ")} == set(before[-1].isr), f"it was {before[-1].isr}")
    for broker in before[-1].isr:
        claim.credit(claim.truth.events(BROKER_FAULTS, claim.around, broker))


@says("no-leader", r"the last known ISR was {list}")
def was_known_in_sync(claim: Claim, brokers: str) -> None:
    history = claim.truth.history(claim.partitions(claim.finding["detail"].split(";", 1)[1])[0])
    stated = {int(each) for each in brokers.split(", ")}
    require(any(set(each.isr) == stated for each in history), "that never was its ISR")


@says("not-enough-replicas", r"((?:broker \d(?: \([\d.:]+\))? is (?:offline|not in sync)(?:, )?)+)")
def lacks_replicas(claim: Claim, text: str) -> None:
    require(claim.truth.plan.min_insync_replicas > 1, "one replica is enough")
    states = claim.truth.states(claim.partitions(claim.finding["detail"].split(";", 1)[1])[0], claim.around)
    for broker, condition in re.findall(r"(broker \d).*? is (offline|not in sync)", text):
        require(any(node(broker) not in each.isr for each in states), f"{broker} was in sync then")
        # The controller also takes a paused broker for offline.
        if condition == "offline":
            claim.blame(claim.truth.events(BROKER_FAULTS, claim.around, node(broker)), f"{broker} was running")


remark("not-enough-replicas", r"all were in sync in the last metadata")
remark("not-enough-replicas", r"the leader has the records, so a retry without idempotence duplicates them")


@says("slow-follower", r"acks=all writes to {name} wait up to {time} for {broker} to fetch from {broker}")
def waits_for_follower(claim: Claim, partition: str, time: str, follower: str, leader: str) -> None:
    require(node(follower) != node(leader), "no broker fetches from itself")
    calls = claim.truth.calls("Produce", broker=node(leader), during=claim.around)
    require(any(call.wait >= seconds(time) - PRECISION for call in calls), "no write waited that long")
    states = claim.truth.states(claim.partitions(partition)[0], claim.span.widened(seconds(time), 0))
    require(any(node(follower) in each.isr for each in states), "it was not in sync, so no write waited for it")
    events = follower_faults(claim, claim.span.widened(seconds(time), 0), node(follower), node(leader))
    claim.blame(events, "nothing was wrong with that follower")


@says("slow-follower", r"the count includes writes to {list}")
def others_waited(claim: Claim, partitions: str) -> None:
    calls = claim.truth.calls("Produce", broker=node(claim.facts["leader"]), during=claim.around)
    written = {part.partition for call in calls for part in call.exchange.parts}
    require(set(claim.partitions(partitions)) <= written, "that leader got no write to one of them")


def is_outside(claim: Claim, broker: str, partitions: str) -> None:
    for partition in claim.partitions(partitions):
        states = claim.truth.states(partition, claim.span.widened(KNOWN_SECONDS, 0))
        is_out = any(node(broker) in each.replicas and node(broker) not in each.isr for each in states)
        require(is_out, f"it was in the ISR of partition {partition}")


@says("replica-behind", r"{broker} is running, but outside of the ISR of {list}(?: for {time})?")
def runs_outside(claim: Claim, broker: str, partitions: str, _time: str | None) -> None:
    is_outside(claim, broker, partitions)
    last = Span(claim.span.last, claim.span.last)
    # A broker is listed, and answers, a moment before its start is noticed.
    stops = [each for each in claim.truth.events(BROKER_STOPS, last, node(broker)) if (each.gone or 0) < last.first]
    require(all(each.ended and each.ended < last.first + 2 for each in stops), "it was not running")


@says("replica-behind", r"{broker} has a replica of {list}, but is not among the brokers, so it is down")
def is_absent(claim: Claim, broker: str, _partitions: str) -> None:
    claim.blame(claim.truth.events(BROKER_FAULTS, claim.around, node(broker)), "it was running")


@says("replica-behind", r"{broker} leaves the ISR of {list} again and again")
def flaps(claim: Claim, broker: str, partitions: str) -> None:
    for partition in claim.partitions(partitions):
        inside = "".join("+" if node(broker) in each.isr else "-" for each in claim.truth.history(partition))
        require(inside.count("+-") >= 2, f"it left the ISR of partition {partition} {inside.count('+-')} times")


@says("replica-behind", r"{broker} is behind in {list} for {time}")
def is_behind(claim: Claim, broker: str, partitions: str, _time: str) -> None:
    is_outside(claim, broker, partitions)


@says("replica-behind", r"it is also behind in {list}")
def is_also_behind(claim: Claim, partitions: str) -> None:
    is_outside(claim, f"broker {claim.facts['follower']}", partitions)


@says("replica-behind", r"its lag went from {n} to {n} offsets")
def lags(claim: Claim, _first: str, last: str) -> None:
    ends = [claim.ledger.log_end(partition, claim.around.last) for partition in claim.facts["partitions"]]
    require(int(last) <= max(ends), f"the log had only {max(ends)} offsets")


@says("replica-behind", r"the leader gives it records whenever it asks")
def is_served(claim: Claim) -> None:
    follower = f"broker-{claim.facts['follower']}-fetcher-0"
    calls = claim.truth.calls("Fetch", client=follower, during=claim.span)
    require(any(part.batches for call in calls for part in call.exchange.parts), "it got no records")


@says("replica-behind", r"it has caught up since, or the leader has changed")
def has_caught_up(claim: Claim) -> None:
    for partition in claim.facts["partitions"]:
        states = claim.truth.states(partition, Span(claim.span.last, claim.truth.capture.last + 1))
        has_changed = len({each.leader for each in states}) > 1
        require(has_changed or any(claim.facts["follower"] in each.isr for each in states), "neither happened")


remark("replica-behind", r"at this pace it catches up in .*")


@says("replica-behind", r"a reassignment is adding it")
def is_being_added(claim: Claim) -> None:
    last = Span(claim.span.last - 2, claim.span.last)
    states = [each for partition in claim.facts["partitions"] for each in claim.truth.states(partition, last)]
    require(any(claim.facts["follower"] in each.adding for each in states), "no reassignment was adding it then")
    claim.credit(claim.truth.events([Kind.REASSIGN], Span(0, claim.span.last)))


@says("replica-behind", r"it pauses for {time} between fetches")
def pauses(claim: Claim, _time: str) -> None:
    events = claim.truth.events(BROKER_FAULTS, Span(0, claim.span.last), claim.facts["follower"])
    claim.blame(events, "nothing was wrong with that follower")


@advises("replica-behind", r"The follower fetches too slowly")
def fetches_slowly(claim: Claim) -> None:
    pauses(claim, "")


never("replica-behind", r".* but its replica of .* is offline|so a log directory of it has failed", "no disk fails")
never("replica-behind", r".* a replication throttle.*", "no replication is throttled")
never("not-enough-replicas", r"If min.insync.replicas exceeds", "it does not exceed the replication factor", ACTIONS)


@says("leaders-not-preferred", r"{broker} is in sync and the preferred leader of {list}, which other brokers lead")
def is_displaced(claim: Claim, broker: str, partitions: str) -> None:
    for topic, index in re.findall(r"([\w-]+)-(\d+)", partitions):
        name = topic if topic.startswith("__") else None
        states = claim.truth.states(int(index), Span(claim.span.last - 1, claim.span.last), name)
        is_true = any(each.replicas[0] == node(broker) != each.leader and node(broker) in each.isr for each in states)
        require(is_true, f"that is not so for partition {index}")


remark("leaders-not-preferred", r"of the partitions in the capture it leads \w+")

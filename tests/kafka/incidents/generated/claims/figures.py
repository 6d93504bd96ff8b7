"""The third law: each figure belongs to the subject of its sentence.

The check of a sentence asks whether the finding's client or broker had such a figure. These checks ask whether
the partition, topic or client that the sentence names had it. They run only for sentences that are true otherwise.
"""

import math

from claims.errors import CODES, REFUSALS, refusals
from claims.patterns import node
from claims.replicas import internal_topic, lagging
from claims.table import PRECISION, Claim, measures, require, says
from truth import Call

# A replica falls behind, and clients learn of it, this long before or after the controller changes the ISR.
ISR_SLACK = 6


def longest_wait(calls: list[Call], partition: int) -> float:
    own = [call for call in calls if any(part.partition == partition for part in call.exchange.parts)]
    return max((call.duration for call in own), default=0)


@measures("slow-follower", r"Writes to {name:slowestPartition} with acks=all waited up to .*")
def has_own_wait(claim: Claim) -> None:
    name = claim.facts["slowestPartition"]
    calls = claim.truth.calls("Produce", broker=node(claim.facts["leader"]), during=claim.around)
    longest = longest_wait(calls, claim.partitions(name)[0])
    require(longest >= claim.seconds("longestMs") - PRECISION, f"writes to {name} waited at most {longest:.2f} s")


@measures("slow-responses", r"The slowest request was a write to {name:slowestPartition} with acks=all")
def is_slowest(claim: Claim) -> None:
    name = claim.facts["slowestPartition"]
    calls = claim.truth.calls("Produce", broker=claim.broker, during=claim.around)
    longest = longest_wait(calls, claim.partitions(name)[0])
    require(longest >= claim.seconds("longestMs") - PRECISION, f"writes to {name} took at most {longest:.2f} s")


@measures("slow-connect", r"On \d+ connections?, the TCP handshake took {time:meanMs} on average")
def has_own_handshakes(claim: Claim) -> None:
    others = claim.facts.get("otherBrokers", [])
    brokers = {claim.broker, *map(node, others)}
    own = [each for each in claim.truth.recording.connections if each.broker in brokers]
    longest = max((each.handshake() for each in own), default=0)
    require(longest >= claim.seconds("meanMs") - PRECISION, f"the slowest to that broker took {longest:.2f} s")


@measures("records-late", r"Records in (?:topic )?{name} waited on the broker for up to .*")
def waits_for_client(claim: Claim, place: str) -> None:
    client = claim.facts["clientId"]
    written = {each.name: each.call.exchange.asked for each in reversed(claim.ledger.writes)}
    deliveries = claim.ledger.deliveries(claim.group_id, claim.partitions(place))
    own = [each for each in deliveries if each.call.connection.client_id == client]
    longest = max((each.call.until - written.get(each.record.name, -math.inf) for each in own), default=0)
    require(longest >= claim.seconds("delayMs") - PRECISION, f"they waited at most {longest:.2f} s for {client}")


@measures("replica-behind", r".* (?:lagged behind the leader|out of the ISR) of [\w-]+ for {time:durationMs}")
def is_behind_so_long(claim: Claim) -> None:
    partition, follower = lagging(claim, "examplePartition")[0], claim.facts["follower"]
    history = claim.truth.history(partition, internal_topic(claim))
    ends = [state.time for state in history[1:]] + [claim.truth.capture.last]
    outside = sum(end - state.time for state, end in zip(history, ends, strict=True) if follower not in state.isr)
    require(
        claim.seconds("durationMs") <= outside + ISR_SLACK,
        f"it was outside for {outside:.1f} s in partition {partition}",
    )


@measures("replica-behind", r"The follower's lag went from {n:firstLag} to {n:lag} offsets")
def has_own_lag(claim: Claim) -> None:
    partition = claim.index("examplePartition")
    end = claim.ledger.log_end(partition, claim.around.last)
    require(max(claim.facts["firstLag"], claim.facts["lag"]) <= end, f"partition {partition} had only {end} offsets")


@measures(REFUSALS, r"Received {code:error} for topic .*")
def counts_whole_topic(claim: Claim) -> None:
    """The count of the finding stands beside the topic, unless a sentence limits it to some partitions."""
    code = claim.facts["error"]
    parts = [part for call in refusals(claim, code, claim.span) for part in call.exchange.parts]
    refused = [part.partition for part in parts if part.error == CODES[code]]
    if claim.mentions("The count includes only partition"):
        named = set(claim.facts["partitions"])
        require(not refused or named & set(refused), "those partitions had no such error")
        return
    requests = sum(
        any(part.error == CODES[code] for part in call.exchange.parts) for call in refusals(claim, code, claim.span)
    )
    is_of_one = any(refused.count(partition) == claim.count for partition in refused)
    require(not is_of_one or claim.count >= requests, f"{claim.count} is the count of one partition, of {len(refused)}")


@measures("records-repeated", r"The broker redelivered {n:repeated} records? from (?:topic )?{name}")
def counts_own_repeats(claim: Claim, place: str) -> None:
    """A topic may have several findings, one for each reason. Together they have more than one partition's count."""
    count, partitions = claim.facts["repeated"], claim.partitions(place)
    each_own = [claim.ledger.delivered(claim.group_id, [partition])[1] for partition in partitions]
    total = sum(each.low for each in each_own)
    siblings = [each for each in claim.siblings() if each["facts"].get("topic") == claim.truth.topic.name]
    is_of_one = any(count in each for each in each_own)
    require(siblings or not is_of_one or count >= total, f"{count} is the count of one partition, of {total}")


@says(REFUSALS, r"The count includes only partitions? {list:partitions}")
def counts_some_partitions(claim: Claim) -> None:
    calls = refusals(claim, claim.facts["error"], claim.around)
    require(calls, "the client got no such error then")
    named = set(claim.indexes())
    require(named < set(claim.truth.partitions), "these are not a part of the topic")
    # The truth has no partitions for Metadata.
    if all(call.exchange.parts for call in calls):
        refused = {part.partition for call in calls for part in call.exchange.parts if part.error}
        require(named <= refused, f"the errors were for {sorted(refused)}")

"""The third law: each figure belongs to the subject of its sentence.

The check of a clause asks whether the finding's client or broker had such a figure. These checks ask whether
the partition, topic or client that the clause names had it. They run only for clauses that are true otherwise.
"""

import math
import re

from claims.errors import CODES, REFUSALS, refusals
from claims.table import PRECISION, Claim, measures, node, require, seconds
from truth import Call

# A replica falls behind, and clients learn of it, this long before or after the controller changes the ISR.
ISR_SLACK = 6


def longest_wait(calls: list[Call], partition: int) -> float:
    own = [call for call in calls if any(part.partition == partition for part in call.exchange.parts)]
    return max((call.wait for call in own), default=0)


@measures("slow-follower", r"acks=all writes to {name} wait up to {time} for .* to fetch from {broker}")
def has_own_wait(claim: Claim, name: str, time: str, leader: str) -> None:
    calls = claim.truth.calls("Produce", broker=node(leader), during=claim.around)
    longest = longest_wait(calls, claim.partitions(name)[0])
    require(longest >= seconds(time) - PRECISION, f"writes to {name} waited at most {longest:.2f} s")


@measures("slow-responses", r"the slowest is for {name} with acks=all")
def is_slowest(claim: Claim, name: str) -> None:
    calls = claim.truth.calls("Produce", broker=claim.broker, during=claim.around)
    longest = longest_wait(calls, claim.partitions(name)[0])
    require(longest >= claim.facts["longestMs"] / 1000 - PRECISION, f"writes to {name} took at most {longest:.2f} s")


@measures("slow-connect", r"the TCP handshake takes {time} on average")
def has_own_handshakes(claim: Claim, time: str) -> None:
    others = re.findall(r"[\d.]+:9092", claim.finding["detail"])
    brokers = {claim.broker, *map(node, others)}
    own = [each for each in claim.truth.recording.connections if each.broker in brokers]
    longest = max((each.handshake() for each in own), default=0)
    require(longest >= seconds(time) - PRECISION, f"the slowest to that broker took {longest:.2f} s")


@measures("records-late", r"records of {name} wait up to {time} at the broker for {name}")
def waits_for_client(claim: Claim, place: str, time: str, client: str) -> None:
    written = {each.name: each.call.exchange.asked for each in reversed(claim.ledger.writes)}
    deliveries = claim.ledger.deliveries(claim.group_id, claim.partitions(place))
    own = [each for each in deliveries if each.call.connection.client_id == client]
    longest = max((each.call.until - written.get(each.record.name, -math.inf) for each in own), default=0)
    require(longest >= seconds(time) - PRECISION, f"they waited at most {longest:.2f} s for {client}")


@measures("replica-behind", r"{broker} is (?:behind in|running, but outside of the ISR of) {list} for {time}")
def is_behind_so_long(claim: Claim, broker: str, places: str, time: str) -> None:
    for partition in claim.partitions(places):
        history = claim.truth.history(partition)
        ends = [state.time for state in history[1:]] + [claim.truth.capture.last]
        outside = sum(
            end - state.time for state, end in zip(history, ends, strict=True) if node(broker) not in state.isr
        )
        require(seconds(time) <= outside + ISR_SLACK, f"it was outside for {outside:.1f} s in partition {partition}")


@measures("replica-behind", r"its lag went from {n} to {n} offsets")
def has_own_lag(claim: Claim, first: str, last: str) -> None:
    for partition in claim.partitions(claim.finding["detail"].split(";")[0]):
        end = claim.ledger.log_end(partition, claim.around.last)
        require(max(int(first), int(last)) <= end, f"partition {partition} had only {end} offsets")


@measures(REFUSALS, r"{code} for topic {name}.*")
def counts_whole_topic(claim: Claim, code: str, _topic: str) -> None:
    """The count of the finding stands beside the topic, unless a clause limits it to some partitions."""
    parts = [part for call in refusals(claim, code, claim.span) for part in call.exchange.parts]
    refused = [part.partition for part in parts if part.error == CODES[code]]
    if limit := re.search(r"the count is only that of partitions? ([\d, ]+)", claim.finding["detail"]):
        named = {int(each) for each in re.findall(r"\d+", limit[1])}
        require(not refused or named & set(refused), "those partitions had no such error")
        return
    requests = sum(
        any(part.error == CODES[code] for part in call.exchange.parts) for call in refusals(claim, code, claim.span)
    )
    is_of_one = any(refused.count(partition) == claim.count for partition in refused)
    require(not is_of_one or claim.count >= requests, f"{claim.count} is the count of one partition, of {len(refused)}")


@measures("records-repeated", r"got {n} records? of {name} again")
def counts_own_repeats(claim: Claim, count: str, place: str) -> None:
    """A topic may have several findings, one for each reason. Together they have more than one partition's count."""
    partitions = claim.partitions(place)
    each_own = [claim.ledger.delivered(claim.group_id, [partition])[1] for partition in partitions]
    total = sum(each.low for each in each_own)
    siblings = [each for each in claim.siblings() if each["facts"].get("topic") == claim.truth.topic.name]
    is_of_one = any(int(count) in each for each in each_own)
    require(siblings or not is_of_one or int(count) >= total, f"{count} is the count of one partition, of {total}")

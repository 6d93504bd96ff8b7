"""Sentences about error codes."""

import re

from claims.brokers import known
from claims.table import ACTIONS, Claim, advises, never, node, remark, require, says
from plan import Kind
from truth import BROKER_FAULTS, CLIENT_STOPS, Call, Span

CODES = {
    "UNKNOWN_SERVER_ERROR": -1,
    "OFFSET_OUT_OF_RANGE": 1,
    "UNKNOWN_TOPIC_OR_PARTITION": 3,
    "LEADER_NOT_AVAILABLE": 5,
    "NOT_LEADER_OR_FOLLOWER": 6,
    "REQUEST_TIMED_OUT": 7,
    "MESSAGE_TOO_LARGE": 10,
    "COORDINATOR_LOAD_IN_PROGRESS": 14,
    "COORDINATOR_NOT_AVAILABLE": 15,
    "NOT_COORDINATOR": 16,
    "NOT_ENOUGH_REPLICAS": 19,
    "NOT_ENOUGH_REPLICAS_AFTER_APPEND": 20,
    "ILLEGAL_GENERATION": 22,
    "UNKNOWN_MEMBER_ID": 25,
    "REBALANCE_IN_PROGRESS": 27,
    "INVALID_REPLICA_ASSIGNMENT": 39,
    "NOT_CONTROLLER": 41,
    "OUT_OF_ORDER_SEQUENCE_NUMBER": 45,
    "DUPLICATE_SEQUENCE_NUMBER": 46,
    "INVALID_PRODUCER_EPOCH": 47,
    "INVALID_TXN_STATE": 48,
    "CONCURRENT_TRANSACTIONS": 51,
    "UNKNOWN_PRODUCER_ID": 59,
    "GROUP_ID_NOT_FOUND": 69,
    "FETCH_SESSION_ID_NOT_FOUND": 70,
    "INVALID_FETCH_SESSION_EPOCH": 71,
    "FENCED_LEADER_EPOCH": 74,
    "UNKNOWN_LEADER_EPOCH": 75,
    "OFFSET_NOT_AVAILABLE": 78,
    "MEMBER_ID_REQUIRED": 79,
    "PREFERRED_LEADER_NOT_AVAILABLE": 80,
    "FENCED_INSTANCE_ID": 82,
    "ELIGIBLE_LEADERS_NOT_AVAILABLE": 83,
    "ELECTION_NOT_NEEDED": 84,
    "NO_REASSIGNMENT_IN_PROGRESS": 85,
    "UNSTABLE_OFFSET_COMMIT": 88,
    "PRODUCER_FENCED": 90,
    "UNKNOWN_TOPIC_ID": 100,
    "FENCED_MEMBER_EPOCH": 110,
    "UNRELEASED_INSTANCE_ID": 111,
    "STALE_MEMBER_EPOCH": 113,
    "TRANSACTION_ABORTABLE": 120,
    "INVALID_RECORD_STATE": 121,
    "SHARE_SESSION_NOT_FOUND": 122,
    "INVALID_SHARE_SESSION_EPOCH": 123,
}
# The findings that begin with an error code.
REFUSALS = (
    "instance-fenced invalid-sequence keeps-failing no-coordinator no-leader not-enough-replicas offset-out-of-range "
    "producer-fenced records-too-large request-refused unknown-topic wrong-broker"
)


def refusals(claim: Claim, code: str, during: Span | None = None) -> list[Call]:
    calls = claim.truth.calls(client=claim.client, during=during)
    return [call for call in calls if call.has_response and CODES.get(code) in call.exchange.errors]


def count_of(claim: Claim, code: str) -> int:
    return sum(call.exchange.errors.count(CODES[code]) for call in refusals(claim, code))


@says(REFUSALS, r"{code}(?: for (?:topic [\w-]+)?(?:, )?(?:group [\w-]+)?(?:, )?(?:transactional id [\w-]+)?)?")
def is_refused(claim: Claim, code: str) -> None:
    require(refusals(claim, code, claim.around), "the client got no such error then")
    # One finding can sum up related codes.
    errors = sum(len(call.exchange.errors) for call in claim.truth.calls(client=claim.client))
    require(claim.count <= errors, f"it got only {errors} errors")


@says(REFUSALS, r"a request succeeded .* after the last refusal|a later request succeeded")
@says(REFUSALS, r"other records were accepted afterwards|a different request succeeded afterwards")
def recovers(claim: Claim) -> None:
    later = claim.truth.calls(known(claim.facts["api"]), client=claim.client)
    code = CODES.get(claim.facts["error"])
    exchanges = [call.exchange for call in later if call.has_response and call.until >= claim.span.last]
    is_accepted = any(code not in each.errors or any(part.error == 0 for part in each.parts) for each in exchanges)
    require(is_accepted, "all later requests were refused")


@says("not-enough-replicas", r"the leader could not check the transaction with its coordinator")
def cannot_verify(claim: Claim) -> None:
    checks = [call for call in claim.truth.calls("AddPartitionsToTxn", during=claim.around) if not call.run]
    is_away = claim.truth.events(BROKER_FAULTS, claim.span.widened(5, 1))
    require(is_away or not all(call.is_success for call in checks), "the coordinator confirmed each transaction")


@says("wrong-broker", r"first from {broker}")
def is_first_from(claim: Claim, broker: str) -> None:
    brokers = {call.connection.broker for call in refusals(claim, claim.facts["error"], claim.around)}
    require(node(broker) in brokers, "that broker sent no such error")


@says("request-refused keeps-failing", r"it sent {name} to {broker}")
def was_sent(claim: Claim, api: str, broker: str) -> None:
    require(claim.truth.calls(known(api), client=claim.client, broker=node(broker)), "it sent no such request")


@says("request-refused", r"it did not try again")
def gave_up(claim: Claim) -> None:
    calls = claim.truth.calls(known(claim.facts["api"]), client=claim.client)
    require(all(call.exchange.asked <= claim.span.last for call in calls), "it tried again")


@says("wrong-broker", r"the leader of {name} is broker {n}, as the capture shows before that")
def ignores_leader(claim: Claim, partition: str, leader: str) -> None:
    require("COORDINATOR" not in claim.facts["error"], "the error is about the coordinator, not the partition's leader")
    states = claim.truth.states(claim.partitions(partition)[0], claim.span)
    require(any(each.leader == int(leader) for each in states), "it was not the leader then")


@says("wrong-broker", r"{name} changed its leader {n} times")
def changes_leader(claim: Claim, partition: str, count: str) -> None:
    true = claim.truth.history(claim.partitions(partition)[0])[-1].epoch
    require(int(count) <= true, f"it had only {true} elections")


@says("invalid-sequence", r"an earlier batch got {code}")
@says("metadata-storm", r"(?:responses have|its other requests get) {code}")
@says("consumer-stuck", r"it keeps getting {code} meanwhile")
@says("error-burst", r"the first was {code}")
def gets_code(claim: Claim, code: str) -> None:
    require(refusals(claim, code, claim.span.widened(5, 1)), "the client got no such error then")


@says("error-burst", r"((?:[A-Z_]+ \(\d+\)(?:, )?)+)(?: and \d+ more)?")
def gets_codes(claim: Claim, codes: str) -> None:
    for code, count in re.findall(r"([A-Z_]+) \((\d+)\)", codes):
        require(int(count) <= count_of(claim, code), f"it got {code} only {count_of(claim, code)} times")


@says("metadata-storm", r"{n} Metadata requests per second(?:, for all topics)?")
def asks_for_metadata(claim: Claim, rate: str) -> None:
    times = [call.exchange.asked for call in claim.truth.calls("Metadata", client=claim.client) if call.has_request]
    require(claim.count <= len(times), f"it sent only {len(times)}")
    busiest = max(sum(start <= time < start + 1 for time in times) for start in times[:: len(times) // 50 + 1])
    # A burst can be shorter than a second.
    require(
        int(rate) <= 2 * busiest or claim.span.last - claim.span.first < 1, f"it sent at most {busiest} in a second"
    )


@says("metadata-storm", r"no response has an error")
def has_no_errors(claim: Claim) -> None:
    calls = claim.truth.calls("Metadata", client=claim.client, during=claim.span)
    require(sum(call.is_success for call in calls) >= 30, "the responses had errors")


never("unknown-topic", r"Create the topic|was deleted\.|Correct the partition", "the topic exists", ACTIONS)
remark("unknown-topic", r"a Metadata response in the capture lists the topic")


@says("keeps-failing", r"this code is normal once, but the client never gets past it")
def never_recovers(claim: Claim) -> None:
    calls = claim.truth.calls(known(claim.facts["api"]), client=claim.client, during=claim.span)
    require(not any(call.is_success and call.until in claim.span for call in calls), "some requests succeeded")


@says("no-coordinator", r"the cluster has {n} brokers?")
def has_brokers(claim: Claim, count: str) -> None:
    away = {event.broker for event in claim.truth.recording.events if event.broker}
    require(3 - len(away) <= int(count) <= 3, f"{3 - len(away)} brokers never had a fault")


@says("instance-fenced", r"its instance id is {name}")
def has_instance_id(claim: Claim, name: str) -> None:
    require(claim.group.is_static and any(run.name == name for run in claim.runs), "it has no such instance id")


@says("instance-fenced", r"this member is refused, and the older one keeps its partitions")
@says("instance-fenced", r"a newer member has replaced this one")
def has_twin(claim: Claim) -> None:
    stops = claim.truth.events(CLIENT_STOPS, claim.span.widened(10, 0), runs=claim.runs)
    claim.blame(stops, "only one process had that instance id")


@advises("instance-fenced", r"Give each member its own group.instance.id")
def shares_instance_id(claim: Claim) -> None:
    is_hedged = "If the older one has crashed" in claim.finding["action"]
    is_killed = claim.truth.events([Kind.KILL_CLIENT], claim.span.widened(10, 0), runs=claim.runs)
    require(is_hedged and is_killed, "each member has its own")

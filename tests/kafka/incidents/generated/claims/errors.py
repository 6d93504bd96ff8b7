"""Sentences about error codes."""

import json
import re
from pathlib import Path

from claims.brokers import known
from claims.patterns import node, shows_list
from claims.table import ACTIONS, Claim, advises, never, remark, require, says
from plan import Commits, Kind
from truth import BROKER_FAULTS, CLIENT_STOPS, Call, Span

CODES = {
    "UNKNOWN_SERVER_ERROR": -1,
    "OFFSET_OUT_OF_RANGE": 1,
    "UNKNOWN_TOPIC_OR_PARTITION": 3,
    "LEADER_NOT_AVAILABLE": 5,
    "NOT_LEADER_OR_FOLLOWER": 6,
    "REQUEST_TIMED_OUT": 7,
    "BROKER_NOT_AVAILABLE": 8,
    "REPLICA_NOT_AVAILABLE": 9,
    "MESSAGE_TOO_LARGE": 10,
    "STALE_CONTROLLER_EPOCH": 11,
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
    "STALE_BROKER_EPOCH": 77,
    "OFFSET_NOT_AVAILABLE": 78,
    "MEMBER_ID_REQUIRED": 79,
    "PREFERRED_LEADER_NOT_AVAILABLE": 80,
    "FENCED_INSTANCE_ID": 82,
    "ELIGIBLE_LEADERS_NOT_AVAILABLE": 83,
    "ELECTION_NOT_NEEDED": 84,
    "NO_REASSIGNMENT_IN_PROGRESS": 85,
    "UNSTABLE_OFFSET_COMMIT": 88,
    "PRODUCER_FENCED": 90,
    "INVALID_UPDATE_VERSION": 95,
    "UNKNOWN_TOPIC_ID": 100,
    "INCONSISTENT_TOPIC_ID": 103,
    "FETCH_SESSION_TOPIC_ID_ERROR": 106,
    "INELIGIBLE_REPLICA": 107,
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
# What a broker's fault can hold up, and the code that shows it.
HOLDUPS = {
    "The coordinator cannot complete the previous transaction": "CONCURRENT_TRANSACTIONS",
    "The coordinator is slow to load its internal topic": "COORDINATOR_LOAD_IN_PROGRESS",
    "The broker's metadata is older than the client's": "UNKNOWN_LEADER_EPOCH",
    "The new leader's high watermark is not advancing": "OFFSET_NOT_AVAILABLE",
}
# The codes whose meaning can be given as a likely cause.
EXPLAINED = [
    "REQUEST_TIMED_OUT",
    "BROKER_NOT_AVAILABLE",
    "REPLICA_NOT_AVAILABLE",
    "STALE_CONTROLLER_EPOCH",
    "ILLEGAL_GENERATION",
    "REBALANCE_IN_PROGRESS",
    "GROUP_ID_NOT_FOUND",
    "FETCH_SESSION_ID_NOT_FOUND",
    "INVALID_FETCH_SESSION_EPOCH",
    "FENCED_LEADER_EPOCH",
    "STALE_BROKER_EPOCH",
    "MEMBER_ID_REQUIRED",
    "INVALID_UPDATE_VERSION",
    "FETCH_SESSION_TOPIC_ID_ERROR",
    "FENCED_MEMBER_EPOCH",
    "STALE_MEMBER_EPOCH",
    "INVALID_RECORD_STATE",
    "PREFERRED_LEADER_NOT_AVAILABLE",
    "ELIGIBLE_LEADERS_NOT_AVAILABLE",
    "NO_REASSIGNMENT_IN_PROGRESS",
    "INVALID_REPLICA_ASSIGNMENT",
]
ERRORS = json.loads((Path(__file__).resolve().parents[5] / "src/protocol/schema/errors.json").read_text())


def sentences_about(code: str) -> list[str]:
    """The sentences with which a finding explains a code, in any API."""
    texts = [entry["about"] for entry in [ERRORS[code], *ERRORS[code].get("special", [])]]
    return [each for text in texts for each in text.replace("; ", ", and ").removesuffix(".").split(". ")]


MEANINGS = sorted({sentence for code in EXPLAINED for sentence in sentences_about(code)})


def refusals(claim: Claim, code: str, during: Span | None = None) -> list[Call]:
    calls = claim.truth.calls(client=claim.client, during=during)
    if claim.broker and claim.id in ("request-refused", "keeps-failing"):
        calls = [call for call in calls if call.connection.caller == claim.broker]
    return [call for call in calls if call.has_response and CODES.get(code) in call.exchange.errors]


def require_code(claim: Claim, code: str) -> None:
    require(refusals(claim, code, claim.span.widened(5, 1)), "the client got no such error then")


def count_of(claim: Claim, code: str) -> int:
    return sum(call.exchange.errors.count(CODES[code]) for call in refusals(claim, code))


@says(
    REFUSALS,
    r"Received {code:error}(?: for (?:topic {name:topic})?(?:, )?(?:group {name:group})?(?:, "
    r")?(?:transactional id {name:transactionalId})?)?",
)
def is_refused(claim: Claim) -> None:
    require(refusals(claim, claim.facts["error"], claim.around), "the client got no such error then")
    # One finding can sum up related codes.
    errors = sum(len(call.exchange.errors) for call in claim.truth.calls(client=claim.client))
    require(claim.count <= errors, f"it got only {errors} errors")


@says(REFUSALS, r"A request succeeded .* after the last error|A later request succeeded")
@says(REFUSALS, r"Other records were accepted afterwards|A different request succeeded afterwards")
def recovers(claim: Claim) -> None:
    later = claim.truth.calls(known(claim.facts["api"]), client=claim.client)
    code = CODES.get(claim.facts["error"])
    exchanges = [call.exchange for call in later if call.has_response and call.until >= claim.span.last]
    is_accepted = any(code not in each.errors or any(part.error == 0 for part in each.parts) for each in exchanges)
    require(is_accepted, "all later requests were refused")


@says("not-enough-replicas", r"The leader could not verify the transaction with its coordinator")
def cannot_verify(claim: Claim) -> None:
    checks = [call for call in claim.truth.calls("AddPartitionsToTxn", during=claim.around) if not call.run]
    is_away = claim.truth.events(BROKER_FAULTS, claim.span.widened(5, 1))
    require(is_away or not all(call.is_success for call in checks), "the coordinator confirmed each transaction")


@says("wrong-broker", r"The first rejection came from {broker:broker}")
def is_first_from(claim: Claim) -> None:
    brokers = {call.connection.broker for call in refusals(claim, claim.facts["error"], claim.around)}
    require(node(claim.facts["broker"]) in brokers, "that broker sent no such error")


@says("request-refused keeps-failing", r"The client had sent {name:api} to {broker:broker}")
def was_sent(claim: Claim) -> None:
    api, broker = claim.facts["api"], claim.facts["broker"]
    require(claim.truth.calls(known(api), client=claim.client, broker=node(broker)), "it sent no such request")


@says(
    "request-refused keeps-failing",
    r"(?:{broker:nodeId}|A broker or controller) had sent {name:api} to {broker:broker}",
)
def was_sent_by_broker(claim: Claim) -> None:
    require(claim.facts.get("nodeId") == claim.broker, "its subject is another broker")
    calls = claim.truth.calls(known(claim.facts["api"]), client=claim.client, broker=node(claim.facts["broker"]))
    callers = {call.connection.caller for call in calls if call.connection.caller}
    require(claim.broker in callers if claim.broker else callers, "it sent no such request")


@says("keeps-failing", r"{broker:nodeId} was running, but had lost its session with ZooKeeper")
def has_stale_registration(claim: Claim) -> None:
    require_code(claim, "STALE_BROKER_EPOCH")
    claim.blame(claim.truth.events([Kind.CUT_ZOOKEEPER], claim.around, claim.broker), "it was not cut off")


@says("request-refused", r"The client did not retry")
def gave_up(claim: Claim) -> None:
    calls = claim.truth.calls(known(claim.facts["api"]), client=claim.client)
    require(all(call.exchange.asked <= claim.span.last for call in calls), "it tried again")


@says("request-refused keeps-failing", r"The consumer tried to commit without a member id")
def commits_as_outsider(claim: Claim) -> None:
    refused = refusals(claim, "UNKNOWN_MEMBER_ID", claim.around)
    commits = claim.truth.calls("OffsetCommit", client=claim.client)
    require(any(call in commits for call in refused), "the coordinator knew the member of each commit")


@says("request-refused keeps-failing", r"A transaction that includes this group's offsets is still open")
def has_pending_offsets(claim: Claim) -> None:
    require_code(claim, "UNSTABLE_OFFSET_COMMIT")
    require(claim.group.commits == Commits.IN_TRANSACTION, "it commits no offsets in transactions")


@says("request-refused keeps-failing", f"({'|'.join(HOLDUPS)})")
def is_held_up_by_broker(claim: Claim, cause: str) -> None:
    require_code(claim, HOLDUPS[cause])
    faults = claim.truth.events([*BROKER_FAULTS, Kind.LOSE_PACKETS], claim.span.widened(5, 1))
    require(any(each.broker for each in faults), "nothing was wrong with a broker")


@says("request-refused keeps-failing", f"({'|'.join(map(re.escape, MEANINGS))})")
def has_meaning(claim: Claim, meaning: str) -> None:
    code = claim.facts["error"]
    require(code in EXPLAINED and meaning in sentences_about(code), f"that is not the meaning of {code}")
    require_code(claim, code)
    if code in ("STALE_BROKER_EPOCH", "STALE_CONTROLLER_EPOCH"):
        connections = [call.connection for call in refusals(claim, code, claim.around)]
        ends = {end for each in connections for end in (each.caller, each.broker)}
        faults = claim.truth.events(BROKER_FAULTS, Span(0, claim.span.last))
        claim.behind = [each for each in faults if each.broker in ends]
        require(claim.behind, "both brokers kept their registration")


@says("wrong-broker", r"The errors continued after broker {n:leaderId} was reported as leader of {name:partitionName}")
def ignores_leader(claim: Claim) -> None:
    require("COORDINATOR" not in claim.facts["error"], "the error is about the coordinator, not the partition's leader")
    states = claim.truth.states(claim.partitions(claim.facts["partitionName"])[0], claim.span)
    require(any(each.leader == claim.facts["leaderId"] for each in states), "it was not the leader then")


@says("wrong-broker", r"The client has stale metadata or cannot reach the new leader")
def misses_leader(claim: Claim) -> None:
    ignores_leader(claim)
    brokers = {call.connection.broker for call in refusals(claim, claim.facts["error"], claim.around)}
    require(brokers - {claim.facts["leaderId"]}, "only the new leader refused it")


@says("wrong-broker", r"The leader of {name:partitionName} changed {n:leaderChanges} times")
def changes_leader(claim: Claim) -> None:
    true = claim.truth.history(claim.partitions(claim.facts["partitionName"])[0])[-1].epoch
    require(claim.facts["leaderChanges"] <= true, f"it had only {true} elections")


@says("invalid-sequence", r"An earlier batch was rejected with ({code:earlierError})")
@says("metadata-storm", r"Metadata responses contained ({code:error})")
@says("metadata-storm", r"The client's other requests failed with ({code:otherError}) meanwhile")
@says("consumer-stuck", r"The consumer kept getting ({code:recurringError}) during that time")
@says("error-burst", r"The first error was ({code:firstError})")
def gets_code(claim: Claim, code: str) -> None:
    require_code(claim, code)


@says("invalid-sequence", r"To preserve the order, the broker also rejects the batches in flight behind a failed one")
def follows_failed_batch(claim: Claim) -> None:
    failed = refusals(claim, claim.facts["earlierError"], claim.span.widened(5, 1))
    behind = refusals(claim, "OUT_OF_ORDER_SEQUENCE_NUMBER", claim.around)
    require(any(one.exchange.asked <= call.exchange.asked for one in failed for call in behind), "none failed before")


@says("metadata-storm", r"The client refreshes its metadata after each error")
def refreshes_after_errors(claim: Claim) -> None:
    refused = refusals(claim, claim.facts.get("error") or claim.facts["otherError"], claim.span)
    times = [call.exchange.asked for call in claim.truth.calls("Metadata", client=claim.client, during=claim.around)]
    followed = sum(any(0 <= time - call.until <= 1 for time in times) for call in refused)
    require(2 * followed > len(refused), f"it did so after {followed} of {len(refused)} errors")


@says("consumer-stuck", r"That error prevents commits, so the consumer resumes at the same offset")
def cannot_commit(claim: Claim) -> None:
    require_code(claim, claim.facts["recurringError"])
    commits = [each for each in claim.ledger.commits_of(claim.group_id, claim.index()) if each.call.until in claim.span]
    require(not any(each.is_accepted and each.offset > claim.facts["offset"] for each in commits), "a commit succeeded")


@says("error-burst", r"Received {n:count} error responses: {list}")
def gets_codes(claim: Claim, codes: str) -> None:
    counts = dict(zip(claim.facts["errors"], claim.facts["errorCounts"], strict=True))
    require(shows_list(codes, [f"{code} ({count})" for code, count in counts.items()], claim.facts), "its facts differ")
    for code, count in counts.items():
        require(count <= count_of(claim, code), f"it got {code} only {count_of(claim, code)} times")
    true = sum(bool(call.exchange.errors) for call in claim.truth.calls(client=claim.client))
    require(claim.count <= true, f"only {true} responses had an error")


@says("metadata-storm", r"Sent {n:requestsPerSecond} Metadata requests? per second(?: for all topics)?")
def asks_for_metadata(claim: Claim) -> None:
    rate = claim.facts["requestsPerSecond"]
    times = [call.exchange.asked for call in claim.truth.calls("Metadata", client=claim.client) if call.has_request]
    require(claim.count <= len(times), f"it sent only {len(times)}")
    busiest = max(sum(start <= time < start + 1 for time in times) for start in times[:: len(times) // 50 + 1])
    # A burst can be shorter than a second.
    require(rate <= 2 * busiest or claim.span.last - claim.span.first < 1, f"it sent at most {busiest} in a second")


@says("metadata-storm", r"No Metadata response contained an error")
def has_no_errors(claim: Claim) -> None:
    calls = claim.truth.calls("Metadata", client=claim.client, during=claim.span)
    require(sum(call.is_success for call in calls) >= 30, "the responses had errors")


never("invalid-sequence", r"The producer's state has expired on the broker", "no run lasts that long")
never("invalid-sequence", r"The producer (reuses sequence numbers,|increases the sequence) .*", "the clients count right")
never("request-refused", r"The client is a consumer, but .*", "no consumer sends a replica id")
never("unknown-topic", r"The topic with this id was deleted, .*", "the topic exists")
never("unknown-topic", r"The topic was deleted|The topic existed earlier in the capture, .*", "the topic exists")
never("unknown-topic", r"Create the topic|Correct the partition", "the topic exists", ACTIONS)
remark("unknown-topic", r"A Metadata response in the capture does list the topic")


@says("keeps-failing", r"This error is normal once, but the client kept receiving it")
def never_recovers(claim: Claim) -> None:
    calls = claim.truth.calls(known(claim.facts["api"]), client=claim.client, during=claim.span)
    require(not any(call.is_success and call.until in claim.span for call in calls), "some requests succeeded")


@says("no-coordinator", r"Metadata listed {n:brokers} brokers? in the cluster")
def has_brokers(claim: Claim) -> None:
    away = {event.broker for event in claim.truth.recording.events if event.broker}
    require(3 - len(away) <= claim.facts["brokers"] <= 3, f"{3 - len(away)} brokers never had a fault")


@says("no-coordinator", r"A partition of __\w+ temporarily had no leader or too few in-sync replicas")
@says("no-coordinator", r"Either the replicas of __\w+ are down, or there are too few brokers to create that topic")
@says("no-coordinator", r"The coordinator cannot write to __\w+")
def lacks_internal_replicas(claim: Claim) -> None:
    require(claim.truth.events(BROKER_FAULTS, claim.span.widened(5, 1)), "all brokers were running")


@says("producer-fenced", r"The Produce request had no transactional id")
def has_no_transactions(claim: Claim) -> None:
    own = [each for each in claim.truth.plan.producers if each.name == claim.client]
    require(own or not claim.truth.calls("EndTxn", client=claim.client), "it has transactions")


@says(
    "producer-fenced", r"The producer bumped its epoch after an earlier error, and this batch still had the old epoch"
)
def has_old_epoch(claim: Claim) -> None:
    refused = refusals(claim, "INVALID_PRODUCER_EPOCH", claim.around)
    earlier = claim.truth.calls("Produce", client=claim.client, during=Span(0, claim.span.first))
    failed = [call for call in earlier if call.exchange.errors or call.exchange.answered is None or call.is_abandoned]
    require(refused and any(call not in refused for call in failed), "no earlier write had failed")


@says("instance-fenced", r"The member's instance id is {name:instanceId}")
def has_instance_id(claim: Claim) -> None:
    name = claim.facts["instanceId"]
    require(claim.group.is_static and any(run.name == name for run in claim.runs), "it has no such instance id")


@says("instance-fenced", r"An older member still held the instance id, so this member could not join")
@says("instance-fenced", r"A newer member with the same instance id replaced this one")
def has_twin(claim: Claim) -> None:
    stops = claim.truth.events(CLIENT_STOPS, claim.span.widened(10, 0), runs=claim.runs)
    claim.blame(stops, "only one process had that instance id")


@advises("instance-fenced", r"Give each member its own group.instance.id")
def shares_instance_id(claim: Claim) -> None:
    is_hedged = "If the older member has crashed" in claim.finding["action"]
    is_killed = claim.truth.events([Kind.KILL_CLIENT], claim.span.widened(10, 0), runs=claim.runs)
    require(is_hedged and is_killed, "each member has its own")

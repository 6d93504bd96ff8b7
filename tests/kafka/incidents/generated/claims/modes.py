"""Sentences about ZooKeeper, and those that depend on the cluster's release.

The truth has no packets to ZooKeeper, so an outage is held against the times of the firewall rule.
"""

from claims.brokers import BACKOFF, known
from claims.table import ANY, PRECISION, Claim, advises, never, require, says
from plan import BROKER_SESSION_MS, Kind
from recording import Staged
from truth import BROKER_FAULTS, lifetime

ZOOKEEPER = "10.79.0.59:2181"
# A broker pings ZooKeeper within this time, and gives up on an attempt to connect after it.
SESSION = BROKER_SESSION_MS / 1000
# The oldest versions that Kafka 4.0 accepts (KIP-896).
OLDEST_VERSIONS = {"Produce": 3, "Fetch": 4, "ListOffsets": 1, "OffsetCommit": 2, "OffsetFetch": 1}


def cut(claim: Claim) -> Staged:
    cuts = claim.truth.events([Kind.CUT_ZOOKEEPER], claim.span, claim.broker)
    claim.blame(cuts, "the broker could reach ZooKeeper")
    require(claim.truth.is_captured_at(claim.broker), "no capture has its connections to ZooKeeper")
    return cuts[0]


@says(
    "zookeeper-unreachable",
    r"The host of (?:the broker|{broker:nodeId}) received no data from ZooKeeper at {list:servers} "
    r"for {time:durationMs}",
)
def is_cut_off(claim: Claim) -> None:
    event = cut(claim)
    require(claim.facts.get("nodeId") in (None, claim.broker), f"it is broker {claim.broker}")
    require(claim.facts["servers"] == [ZOOKEEPER], f"ZooKeeper is at {ZOOKEEPER}")
    ended, end = lifetime(event).last, claim.truth.capture.last
    length = min(ended, end) - event.began
    longest = min(ended + BACKOFF, end) - event.began + PRECISION
    require(length - SESSION <= claim.seconds("durationMs") <= longest, f"it was cut off for {length:.1f} s")


@says("zookeeper-unreachable", r"Data on the established connection was retransmitted and never acknowledged")
def stalls(claim: Claim) -> None:
    delay = claim.span.first - cut(claim).began
    require(-PRECISION <= delay <= SESSION, "its connection did not stall then")


@says("zookeeper-unreachable", r"{n:count} attempts? to connect failed or stalled")
def tries_in_vain(claim: Claim) -> None:
    event = cut(claim)
    length = min(lifetime(event).last, claim.truth.capture.last) - event.began
    most = int(length / SESSION) + 1
    require(1 <= claim.count <= most, f"there was time for {most} attempts")


@says("zookeeper-unreachable", r"ZooKeeper then responded on a new connection")
def reconnects(claim: Claim) -> None:
    require(lifetime(cut(claim)).last in claim.around, "the broker was still cut off")


@says("zookeeper-unreachable", r"ZooKeeper did not respond again before the capture ended")
def stays_cut_off(claim: Claim) -> None:
    require(lifetime(cut(claim)).last + BACKOFF >= claim.truth.capture.last, "ZooKeeper was reachable again")


@advises(ANY, r"zookeeper\.[a-z.]+[a-z]|can reach ZooKeeper|ZooKeeper is running|with broker\.id set")
def has_zookeeper(claim: Claim) -> None:
    require(claim.truth.plan.has_zookeeper, "the cluster uses KRaft")


@advises(ANY, r"broker\.session\.timeout\.ms|controller\.quorum\.\w+|kafka-metadata-quorum|with node\.id set")
def has_kraft(claim: Claim) -> None:
    require(not claim.truth.plan.has_zookeeper, "the cluster uses ZooKeeper")


@says("removed-version", r"Sent {n:count} requests? using {name} v{n}, which Kafka 4.0 removed")
@says("removed-version", r"Sent {n:count} requests? using API versions that Kafka 4.0 removed, such as {name} v{n}")
def uses_removed_version(claim: Claim, api: str, version: str) -> None:
    """The truth has the APIs of the requests, but not their versions."""
    claim.is_setting = True
    require(claim.runs, "it is not a client")
    require(claim.truth.plan.has_zookeeper, "Kafka 4 served this client")
    require(int(version) < OLDEST_VERSIONS.get(api, 0), "Kafka 4 has that version")
    own = claim.truth.calls(known(api), client=claim.client)
    calls = claim.truth.calls(*OLDEST_VERSIONS, client=claim.client) if claim.mentions("such as") else own
    require(own and claim.count <= sum(call.has_request for call in calls), "it sent fewer such requests")


never("removed-version", r"The broker closed the connection on receiving .*", "all clients negotiate their versions")
never(ANY, r"The cluster is \S+", "this tells clusters apart, and there is only one")
never(
    "no-leader replica-behind",
    r"Broker \d+ was recreated without its id and data, .*",
    "each broker keeps its id and data",
)


@says(
    "no-leader replica-behind",
    r"Metadata does not list broker {n}, and broker {n:newBrokerId} has no replica of any captured topic",
)
def lists_other_broker(claim: Claim, missing: str) -> None:
    states = [each for partition in claim.truth.partitions for each in claim.truth.states(partition, claim.span)]
    require(all(claim.facts["newBrokerId"] not in each.replicas for each in states), "it has a replica")
    require(claim.truth.events(BROKER_FAULTS, claim.around, int(missing)), f"broker {missing} was registered")

"""Three brokers and a controller or ZooKeeper, which stay up across seeds and are healed between them."""

import os
import re
import shutil
import socket
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Any

from confluent_kafka import KafkaException
from confluent_kafka.admin import AdminClient
from confluent_kafka.cimpl import NewTopic
from kafka import KafkaAdminClient, TopicPartition
from kafka.errors import KafkaError
from kafka.protocol.admin import AlterClientQuotasRequest

import lan
import network
import servers
from brokers import WORK, Broker
from environment import Release
from plan import MAX_MESSAGE_BYTES, NODES, ORDERS, Plan

OFFSETS = "__consumer_offsets"
PREFERRED, UNCLEAN = 0, 1
# Other work on the machine must not cause incidents of its own.
NICE = -10

JAVA_OPTIONS = (
    "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Xshare:auto -XX:-UsePerfData "
    "-Dorg.slf4j.simpleLogger.showDateTime=true -Dorg.slf4j.simpleLogger.dateTimeFormat=yyyy-MM-dd_HH:mm:ss.SSSXXX"
)


class Cluster:
    def __init__(self, release: Release | None) -> None:
        """None is the KRaft cluster on loopback."""
        self.release = release
        self.has_zookeeper = release not in (None, Release.KRAFT)
        self.controller = servers.controller(release)
        self.brokers = {node: servers.broker(release, node) for node in NODES}
        self.bootstrap = ",".join(broker.address() for broker in self.brokers.values())

    @contextmanager
    def running(self, keep: bool) -> Iterator[None]:
        """Only the cluster on loopback can be kept. The others take turns at the same addresses."""
        with ExitStack() as stack:
            if self.release:
                stack.enter_context(lan.broker_hosts())
            for server in [self.controller, *self.brokers.values()]:
                if self.release:
                    shutil.rmtree(WORK / server.host, ignore_errors=True)
                    stack.callback(discard, server)
                elif not keep:
                    stack.callback(server.stop)
            self._boot()
            yield

    def _boot(self) -> None:
        """The first time, it archives a broker's classes, which speeds up restarts."""
        archive = WORK / f"broker-{self.release or Release.KRAFT}.jsa"
        os.environ["JAVA_TOOL_OPTIONS"] = JAVA_OPTIONS
        start(self.controller)
        if not archive.exists():
            os.environ["JAVA_TOOL_OPTIONS"] = f"{JAVA_OPTIONS} -XX:ArchiveClassesAtExit={archive}"
            start(self.brokers[1])
            self.brokers[1].stop()
        os.environ["JAVA_TOOL_OPTIONS"] = f"{JAVA_OPTIONS} -XX:SharedArchiveFile={archive}"

    def heal(self, has_eligible_leaders: bool) -> None:
        """Starts the brokers that are down, deletes the topics, and returns the coordinators to their places."""
        with ThreadPoolExecutor() as pool:
            list(pool.map(start, self.brokers.values()))
        admin = AdminClient({"bootstrap.servers": self.bootstrap})

        def attempt() -> bool:
            topics = admin.list_topics(timeout=5).topics
            internal = {OFFSETS} | {topic for topic in topics if topic.startswith("__")}
            with tool(self.bootstrap) as other:
                if old := [topic for topic in topics if topic not in internal]:
                    other.delete_topics(old)
                if not self.has_zookeeper:
                    change = ("UPGRADE", 1) if has_eligible_leaders else ("SAFE_DOWNGRADE", 0)
                    outcome = other.update_features({"eligible.leader.replicas.version": change})
                    assert set(outcome.values()) == {"OK"}, outcome
                if OFFSETS not in topics:
                    # Asking for a coordinator creates the topic.
                    admin.describe_consumer_groups(["any"], request_timeout=3)["any"].result()
                other.elect_leaders(PREFERRED, list(internal), raise_errors=False)
            return all(is_healthy(admin, topic) for topic in internal)

        retry("the cluster did not heal", attempt)

    def create_topics(self, plan: Plan, serial: int) -> None:
        admin = AdminClient({"bootstrap.servers": self.bootstrap})
        config = {
            "min.insync.replicas": str(plan.min_insync_replicas),
            "unclean.leader.election.enable": str(plan.allows_unclean).lower(),
        }
        of_orders = {"compression.type": plan.topic_codec}
        if any(each.has_large_records for each in plan.producers):
            of_orders["max.message.bytes"] = str(MAX_MESSAGE_BYTES)
        topics = {f"{name}{serial}": config | of_orders if name == ORDERS else config for name in plan.topics()}
        new = [
            NewTopic(topic, len(plan.replicas), replica_assignment=plan.replicas, config=own)
            for topic, own in topics.items()
        ]
        for creation in admin.create_topics(new).values():
            creation.result()
        retry("a topic has no leaders", lambda: all(is_healthy(admin, topic) for topic in topics))
        # The followers need a moment more.
        time.sleep(1)

    def set_quota(self, client_id: str, rate: float | None) -> None:
        """Limits the bytes per second of a client id, or removes the limit. The Python clients lack this."""
        entry = AlterClientQuotasRequest.EntryData
        changes = [
            entry.OpData(key=key, value=float(rate or 0), remove=rate is None)
            for key in ("producer_byte_rate", "consumer_byte_rate")
        ]
        entity = [entry.EntityData(entity_type="client-id", entity_name=client_id)]
        request = AlterClientQuotasRequest(entries=[entry(entity=entity, ops=changes)], validate_only=False)
        request.API_VERSION = 1
        request.with_header(1, "quotas")
        for broker in self.brokers.values():
            with suppress(OSError), socket.create_connection(network.endpoint(broker.address()), 1) as connection:
                connection.sendall(request.encode(header=True, framed=True))
                network.read_frame(connection)
                return
        raise ConnectionError("no broker took the quota")

    def coordinator_lines(self, group: str) -> list[tuple[str, str]]:
        """The times and texts of the lines that the brokers logged about a group."""
        logs = [log for broker in self.brokers.values() for log in (WORK / broker.host).glob("*.log")]
        lines = [line for log in logs for line in log.read_text().splitlines() if group in line]
        matches = [re.match(r"(\d{4}-\S+) .*? - (.*)", line) for line in lines]
        return sorted((match[1], match[2]) for match in matches if match)

    def wait_until_in_sync(self) -> None:
        admin = AdminClient({"bootstrap.servers": self.bootstrap})

        def attempt() -> bool:
            topics = admin.list_topics(timeout=5).topics.values()
            partitions = [each for topic in topics for each in topic.partitions.values()]
            return bool(partitions) and all(len(each.isrs) == len(each.replicas) for each in partitions)

        retry("a replica did not catch up", attempt)

    def metadata_log(self) -> bytes:
        data = WORK / self.controller.host / "data"
        if self.has_zookeeper:
            [log] = data.glob("version-2/log.*")
            return log.read_bytes()
        return b"".join(map(Path.read_bytes, sorted(data.glob("__cluster_metadata-0/*.log"))))


def discard(server: Broker) -> None:
    """Ends a server whose data is not needed again, unless it is down."""
    with suppress(FileNotFoundError, ProcessLookupError):
        server.crash()


def start(broker: Broker) -> None:
    # A start empties the log, of which the coordinator's decisions are needed later.
    log, pid = WORK / broker.host / "broker.log", WORK / broker.host / "pid"
    if log.exists() and not pid.exists():
        log.replace(log.with_name("previous.log"))
    with ThreadPoolExecutor() as pool:
        starting = pool.submit(broker.start)
        # The start itself needs the priority most.
        while wait([starting], timeout=0.3).not_done:
            with suppress(OSError, ValueError):
                prefer_session(int(pid.read_text()))
        starting.result()


def prefer_session(pid: int) -> None:
    """Linux may share the processors between sessions first, and ignore a process's own priority."""
    with suppress(OSError):
        Path(f"/proc/{pid}/autogroup").write_text(str(NICE))


@contextmanager
def tool(bootstrap: str, **settings: Any) -> Iterator[KafkaAdminClient]:
    admin = KafkaAdminClient(bootstrap_servers=bootstrap, **settings)
    try:
        yield admin
    finally:
        admin.close()


def retry(what: str, attempt: Callable[[], object]) -> None:
    deadline = time.time() + 60
    while time.time() < deadline:
        with suppress(KafkaError, KafkaException):
            if attempt():
                return
        time.sleep(0.3)
    raise TimeoutError(what)


def is_healthy(admin: AdminClient, topic: str) -> bool:
    metadata = admin.list_topics(timeout=5)
    if len(metadata.brokers) < len(NODES) or topic not in metadata.topics:
        return False
    partitions = metadata.topics[topic].partitions.values()
    return all(len(each.isrs) == len(each.replicas) and each.leader == each.replicas[0] for each in partitions)


def reassign(admin: KafkaAdminClient, topic: str, replicas: list[list[int]] | list[None]) -> None:
    """Moves the partitions. None cancels a move."""
    admin.alter_partition_reassignments({TopicPartition(topic, index): each for index, each in enumerate(replicas)})

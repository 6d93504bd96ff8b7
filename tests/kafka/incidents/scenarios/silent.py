"""Incidents in which every request succeeds: records are missing, late, doubled or out of order."""

import itertools
import threading
import time
from collections.abc import Callable
from typing import Any

import confluent_kafka
from confluent_kafka import TopicPartition
from confluent_kafka.admin import NewPartitions

import clients
from clients import JAVA, KAFKA_PYTHON, KAFKAJS, LIBRDKAFKA, Consumer, Position
from scene import Scene, background, scenario

AGAIN = "again|twice|repeat|duplicate"
UNREAD = "unread|nobody|(not|never) (read|fetch)|stop"


class Application:
    """Consumers that count what their library hands to them."""

    def __init__(self, scene: Scene) -> None:
        self.scene = scene
        self.received: dict[str, list[Position]] = {}

    def start(self, **settings: Any) -> None:
        """Starts a consumer that keeps polling, and gives it time to join."""
        reader = self.scene.consumer(**settings)
        background(lambda: self.read(reader, threading.TIMEOUT_MAX))
        time.sleep(4)

    def read(
        self, reader: Consumer, seconds: float, handle: Callable[[Position], object] = lambda _: None, group: str = ""
    ) -> None:
        received, end = self.received.setdefault(group or self.scene.group, []), time.monotonic() + seconds
        while time.monotonic() < end:
            if position := reader.poll():
                received.append(position)
                handle(position)

    def assigned(self, *partitions: int, offset: int = confluent_kafka.OFFSET_STORED) -> Consumer:
        """A librdkafka consumer that has the group id, but does not join the group."""
        settings = {"group_id": self.scene.group, "auto_offset_reset": "earliest", "auto_commit_interval_ms": 2000}
        assignment = [TopicPartition(self.scene.topic, each, offset) for each in partitions]
        return Assigned(self.scene.topic, self.scene.settings("reader", settings), assignment)

    def report(self, *facts: str, from_start: tuple[str, ...] = ()) -> None:
        time.sleep(2.5)
        self.scene.expect(*facts, from_start=from_start)
        groups = {group: {"received": len(each), "distinct": len(set(each))} for group, each in self.received.items()}
        self.scene.label["reported"] = {"topic": self.scene.topic, "groups": groups}


class Assigned(clients.RdConsumer):
    def __init__(self, topic: str, settings: clients.Settings, assignment: list[TopicPartition]) -> None:
        self.topic, self.client = topic, confluent_kafka.Consumer(clients.dotted(settings))
        self.client.assign(assignment)


def begin(scene: Scene, partitions: int = 1, backlog: int = 0, midstream: float = 6) -> Application:
    scene.create(partitions)
    scene.fill(backlog)
    scene.record()
    background(lambda: scene.midstream(after=midstream))
    return Application(scene)


def write(scene: Scene, seconds: int, library: clients.Library = LIBRDKAFKA, **settings: Any) -> None:
    """Writes 20 records a second, with 24 keys."""
    writer = scene.producer(library, **settings)
    for index in range(seconds * 20):
        writer.send(f"key-{index % 24}", f"{index:020}")
        time.sleep(0.05)
    writer.close()


def after(position: Position) -> Position:
    return Position(position.partition, position.offset + 1)


@scenario(LIBRDKAFKA)
def never_resumed(scene: Scene) -> None:
    """The application pauses partition 1 of three and never resumes it."""
    application = begin(scene, 3)
    reader = scene.consumer()
    assert isinstance(reader, clients.RdConsumer)
    background(lambda: write(scene, 22))
    application.read(reader, 9)
    reader.client.pause([TopicPartition(scene.topic, 1)])
    application.read(reader, 15)
    application.report(scene.topic_pattern, r"-1\b|partition 1\b", UNREAD)


@scenario(LIBRDKAFKA)
def never_committed_transactions(scene: Scene) -> None:
    """The producer aborts every transaction, so a read_committed consumer gets nothing."""
    application = begin(scene)
    application.start()
    writer = scene.transactional()
    for _ in range(12):
        writer.begin_transaction()
        for index in range(15):
            writer.produce(scene.topic, f"{index:020}")
        writer.flush()
        writer.abort_transaction()
        time.sleep(0.7)
    application.report("abort")


@scenario(KAFKA_PYTHON)
def reads_aborted(scene: Scene) -> None:
    """Each transaction is aborted once and then repeated. A read_uncommitted consumer gets both copies."""
    application = begin(scene)
    application.start()
    writer = scene.transactional()
    for batch, end in itertools.product(range(7), (writer.abort_transaction, writer.commit_transaction)):
        writer.begin_transaction()
        for index in range(15):
            writer.produce(scene.topic, f"{batch}-{index}")
        writer.flush()
        end()
        time.sleep(0.7)
    application.report(scene.topic_pattern, "abort", "isolation.level")


@scenario(KAFKA_PYTHON)
def commits_last_offset(scene: Scene) -> None:
    """A job commits the offset of its last record instead of the next, so each run gets that record again."""
    application = begin(scene, backlog=20, midstream=3)
    for _ in range(5):
        reader = scene.consumer(enable_auto_commit=False)
        application.read(reader, 3)
        reader.commit(application.received[scene.group][-1])
        reader.close()
        scene.fill(20)
    application.report(scene.group, "commit", r"\+ 1|plus (1|one)|next")


@scenario(KAFKA_PYTHON)
def random_group(scene: Scene) -> None:
    """A job makes up a group id for each of four runs, and reads all 300 records each time."""
    application = begin(scene, backlog=300, midstream=3)
    for suffix in ("5f1c9a2e", "b07d44c1", "e93a0f76", "28c6d1bb"):
        group = f"{scene.group}-{suffix}"
        reader = scene.consumer(group_id=group, client_id="reader")
        application.read(reader, 4, group=group)
        reader.close()
    application.report(scene.topic_pattern, r"group.?id")


@scenario(LIBRDKAFKA)
def assigned_twice(scene: Scene) -> None:
    """Two consumers with one group id assign themselves the same partitions, and both get every record."""
    application = begin(scene, 2)
    for _ in range(2):
        background(lambda: application.read(application.assigned(0, 1), 60))
    write(scene, 16)
    application.report(scene.topic_pattern, AGAIN + "|both", "assign")


@scenario(LIBRDKAFKA)
def restarts_at_end(scene: Scene) -> None:
    """A consumer starts at the end in spite of its commits, and misses what was written while it was down."""
    application = begin(scene, midstream=2)
    background(lambda: write(scene, 16))
    for _ in range(2):
        reader = application.assigned(0, offset=confluent_kafka.OFFSET_END)
        application.read(reader, 5)
        reader.close()
        time.sleep(4)
    application.report(scene.topic_pattern, "skip", "seek")


@scenario(KAFKA_PYTHON)
def commits_one_partition(scene: Scene) -> None:
    """A consumer of three partitions commits only partition 0, and reads the others again after a restart."""
    application = begin(scene, 3, midstream=4)
    background(lambda: write(scene, 15))

    def commit(position: Position) -> None:
        if position.partition == 0 and position.offset % 5 == 0:
            reader.commit(after(position))

    for seconds in (12, 6):
        reader = scene.consumer(enable_auto_commit=False)
        application.read(reader, seconds, commit)
        reader.close()
    application.report(scene.topic_pattern, AGAIN, "commit")


@scenario(JAVA)
def long_linger(scene: Scene) -> None:
    """With linger.ms=4000, records wait in the producer for up to 4 s."""
    application = begin(scene, midstream=9)
    application.start(library=LIBRDKAFKA)
    write(scene, 17, scene.library, linger_ms=4000)
    application.report("writer", r"linger\.ms")


@scenario(LIBRDKAFKA)
def queue_backoff(scene: Scene) -> None:
    """With queued.min.messages=1, a consumer with a backlog waits fetch.queue.backoff.ms after each fetch."""
    application = begin(scene, backlog=3000)
    reader = scene.consumer(queued_min_messages=1, max_partition_fetch_bytes=2000)
    application.read(reader, 16, lambda _: time.sleep(0.001))
    reader.close()
    application.report("reader", "queue")


@scenario(KAFKA_PYTHON)
def small_fetches(scene: Scene) -> None:
    """With max.partition.fetch.bytes=500 and responses that take 100 ms, a backlog is read at 100 records a second."""

    def delay(_: int) -> bool:
        time.sleep(0.1)
        return True

    scene.relay(delay)
    application = begin(scene, backlog=5000)
    reader = scene.consumer(max_partition_fetch_bytes=500)
    application.read(reader, 16)
    reader.close()
    application.report("reader", "max.partition.fetch.bytes")


@scenario(LIBRDKAFKA)
def random_partitioner(scene: Scene) -> None:
    """The partitioner ignores keys, so the records of one key are in four partitions and lose their order."""
    application = begin(scene, 4)
    application.start()
    write(scene, 13, partitioner="random")
    application.report("writer", "key", "order")


@scenario(LIBRDKAFKA)
def keys_move(scene: Scene) -> None:
    """The topic grows from two partitions to five, so keys move to other partitions and lose their order."""
    application = begin(scene, 2)
    application.start(topic_metadata_refresh_interval_ms=6000)
    threading.Timer(6, scene.admin.create_partitions, [[NewPartitions(scene.topic, 5)]]).start()
    write(scene, 15, topic_metadata_refresh_interval_ms=4000)
    application.report(scene.topic_pattern, "key", "order")


@scenario(KAFKAJS)
def exits_without_flush(scene: Scene) -> None:
    """A producer asks for the topic's metadata and ends before it sends its record, six times."""
    application = begin(scene)
    application.start()
    for _ in range(6):
        writer = clients.RdProducer(scene.topic, scene.settings("writer", {"client_id": "writer", "linger_ms": 2000}))
        writer.client.list_topics(scene.topic)
        writer.send("key", "value")
        del writer
        time.sleep(2)
    application.report("writer", "flush")


@scenario(KAFKAJS)
def new_group_at_end(scene: Scene) -> None:
    """A new group starts at the end, and never gets the 400 records that were written before."""
    application = begin(scene, 2, midstream=2)
    writer = scene.producer(LIBRDKAFKA)
    for index in range(400):
        writer.send(f"key-{index}", f"{index:020}")
    writer.close()
    time.sleep(3)
    application.start(auto_offset_reset="latest")
    time.sleep(7)
    application.report(scene.group, "400", "fromBeginning")


@scenario(JAVA)
def large_minimum_fetch(scene: Scene) -> None:
    """With fetch.min.bytes=500000, the broker holds records for fetch.max.wait.ms, 4 s."""
    application = begin(scene)
    application.start(fetch_min_bytes=500_000, fetch_max_wait_ms=4000)
    write(scene, 16)
    time.sleep(3)
    application.report("reader", r"fetch\.min\.bytes")

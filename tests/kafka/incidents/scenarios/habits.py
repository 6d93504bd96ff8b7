"""Habits of applications that cost time or leave records unread, and healthy twins that differ in one point."""

import queue
import signal
import threading
import time
from functools import partial
from typing import Any

from confluent_kafka import TopicPartition
from confluent_kafka.admin import NewTopic

import clients
import network
from brokers import SINGLE, TUNNEL
from clients import JAVA, KAFKA_PYTHON, KAFKAJS, LIBRDKAFKA, Consumer, Position
from scene import Scene, background, number, scenario


def subscribe(reader: Consumer, *topics: str) -> None:
    """Replaces the subscription, or unsubscribes if there is no topic."""
    assert isinstance(reader, clients.Remote | clients.RdConsumer)
    if isinstance(reader, clients.Remote):
        reader.subscribe(list(topics))
    elif topics:
        reader.client.subscribe(list(topics))
    else:
        reader.client.unsubscribe()


def read(reader: Consumer, seconds: float) -> None:
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        reader.poll()


def subscribe_for_each_job(scene: Scene, **settings: Any) -> None:
    scene.create(2)
    scene.feed(0.5)
    scene.record()
    scene.consume(**settings)
    reader = scene.consumer(**settings)
    scene.midstream(after=3)
    for _ in range(12):
        subscribe(reader, scene.topic)
        read(reader, 4)
        subscribe(reader)
        time.sleep(2)
    scene.expect(scene.group, "rebalanc", "subscrib")


@scenario(JAVA)
def resubscribes(scene: Scene) -> None:
    """One of two members subscribes for each job of 4 s, and unsubscribes after it."""
    subscribe_for_each_job(scene)


@scenario(LIBRDKAFKA)
def resubscribes_consumer_protocol(scene: Scene) -> None:
    """One of two members with the consumer protocol subscribes for each job of 4 s, and unsubscribes after it."""
    subscribe_for_each_job(scene, group_protocol="consumer")


@scenario(LIBRDKAFKA)
def slow_member_returns(scene: Scene) -> None:
    """One of two members takes 8 s for a record, with max.poll.interval.ms=6000. It keeps leaving and rejoining."""
    settings: dict[str, Any] = {"max_poll_interval_ms": 6000, "session_timeout_ms": 6000, "heartbeat_interval_ms": 1000}
    scene.create(2)
    scene.feed(1)
    scene.record()
    scene.consume(**settings)
    scene.consume(lambda *_: time.sleep(8), **settings)
    scene.midstream(after=4, then=80)
    scene.expect(scene.group, r"max\.poll\.interval\.ms")


@scenario(LIBRDKAFKA)
def pattern_matches_temporary_topics(scene: Scene) -> None:
    """Two members subscribe to a pattern, which also matches the temporary topics of another application."""
    scene.create(2)
    scene.feed(0.5)
    scene.record()
    for _ in range(2):
        reader = scene.consumer(topic_metadata_refresh_interval_ms=2000)
        subscribe(reader, f"^{scene.topic}.*")
        background(partial(read, reader, threading.TIMEOUT_MAX))
    scene.midstream(after=4)
    for index in range(7):
        name = f"{scene.topic}-export{index}"
        scene.admin.create_topics([NewTopic(name, 1)])[name].result()
        time.sleep(6)
        scene.admin.delete_topics([name])[name].result()
        time.sleep(6)
    scene.expect(scene.group, "rebalanc", "pattern")


@scenario(LIBRDKAFKA)
def handler_hangs(scene: Scene) -> None:
    """The application blocks forever at offset 80, as in a call without a timeout. Commits are automatic."""
    scene.create()
    scene.record()
    scene.feed(0.2)
    scene.consume(lambda _, position: time.sleep(1000 if position.offset == 80 else 0), auto_commit_interval_ms=5000)
    scene.midstream(after=3, then=42)
    scene.expect(scene.topic_pattern, "commit", "blocked")


@scenario(JAVA)
def worker_dies(scene: Scene) -> None:
    """The polling thread commits what a worker thread has finished. The worker dies at offset 60."""
    waiting: queue.Queue[Position] = queue.Queue()
    finished: queue.Queue[Position] = queue.Queue()

    def work() -> None:
        while (position := waiting.get()).offset != 60:
            finished.put(position)

    def handle(reader: Consumer, position: Position) -> None:
        waiting.put(position)
        if done := [finished.get() for _ in range(finished.qsize())]:
            reader.commit(Position(0, done[-1].offset + 1))

    scene.create()
    scene.record()
    scene.feed(0.2)
    background(work)
    scene.consume(handle, enable_auto_commit=False)
    scene.midstream(after=3, then=30)
    scene.expect(scene.topic_pattern, "commit", "blocked")


@scenario(LIBRDKAFKA)
def healthy_commits_by_count(scene: Scene) -> None:
    """The application commits each 75th record, which arrives every 15 s."""

    def handle(reader: Consumer, position: Position) -> None:
        if position.offset % 75 == 74:
            reader.commit(Position(0, position.offset + 1))

    scene.create()
    scene.record()
    scene.feed(0.2)
    scene.consume(handle, enable_auto_commit=False)
    scene.midstream(after=3, then=40)


def handle_for(scene: Scene, seconds: float) -> None:
    scene.create()
    scene.fill(6)
    scene.record()
    scene.consume(lambda *_: time.sleep(seconds))
    scene.midstream(after=3, then=80)


@scenario(KAFKAJS)
def handler_delays_heartbeats(scene: Scene) -> None:
    """A record takes 25 s, during which KafkaJS sends no heartbeats. Its session timeout is the default of 30 s."""
    handle_for(scene, 25)
    scene.expect("heartbeat", from_start=(number(30000),))


@scenario(KAFKAJS)
def healthy_slow_handler(scene: Scene) -> None:
    """A record takes 10 s, during which KafkaJS sends no heartbeats. Its session timeout is the default of 30 s."""
    handle_for(scene, 10)


@scenario(KAFKA_PYTHON)
def long_heartbeat_interval(scene: Scene) -> None:
    """heartbeat.interval.ms is 9000, and session.timeout.ms is 10000."""
    scene.create()
    scene.feed(1)
    scene.record()
    scene.consume(session_timeout_ms=10_000, heartbeat_interval_ms=9000)
    scene.midstream(after=3, then=38)
    scene.expect(r"heartbeat.interval.ms", from_start=(number(10000),))


@scenario(JAVA)
def pauses_consumer_protocol(scene: Scene) -> None:
    """A member with the consumer protocol is paused three times for 4 s, as by its garbage collector."""
    scene.create()
    scene.feed(1)
    scene.record()
    reader = scene.consumer(group_protocol="consumer")
    assert isinstance(reader, clients.Remote)
    read(reader, 4)
    scene.midstream(after=0)
    for _ in range(3):
        read(reader, 4)
        reader.process.send_signal(signal.SIGSTOP)
        time.sleep(4)
        reader.process.send_signal(signal.SIGCONT)
    read(reader, 4)
    scene.expect("heartbeat", "pauses")


def create_second_topic(scene: Scene, name: str) -> str:
    topic = scene.topic.replace("orders", name)
    scene.admin.create_topics([NewTopic(topic, 1)])[topic].result()
    return topic


def add_topic(scene: Scene, keeps_first: bool, **settings: Any) -> None:
    second = create_second_topic(scene, "refunds")
    scene.create(2)
    scene.record()
    scene.produce(0.3, library=LIBRDKAFKA)
    reader = scene.consumer(**settings)
    read(reader, 4)
    scene.midstream(after=0)
    read(reader, 5)
    subscribe(reader, *([scene.topic] if keeps_first else []), second)
    read(reader, 15)


@scenario(JAVA)
def second_subscribe(scene: Scene) -> None:
    """A running consumer calls subscribe() with a second topic to add it, which replaces the first."""
    add_topic(scene, keeps_first=False)
    scene.expect(scene.topic, "subscribe")


@scenario(LIBRDKAFKA)
def second_subscribe_consumer_protocol(scene: Scene) -> None:
    """A member with the consumer protocol calls subscribe() with a second topic to add it, which replaces the first."""
    add_topic(scene, keeps_first=False, group_protocol="consumer")
    scene.expect(scene.topic, "subscribe")


@scenario(LIBRDKAFKA)
def release_subscribes_twice(scene: Scene) -> None:
    """A new release of the application calls subscribe() at its start once for each of two topics."""
    second = create_second_topic(scene, "refunds")
    scene.create(2)
    scene.record()
    scene.produce(0.3)
    old = scene.consumer(client_id="reader")
    read(old, 6)
    old.close()
    time.sleep(2)
    new = scene.consumer(client_id="reader")
    subscribe(new, second)
    read(new, 15)
    scene.expect(scene.topic, "subscribe")


@scenario(LIBRDKAFKA)
def healthy_second_subscribe(scene: Scene) -> None:
    """A running consumer calls subscribe() with its topic and a second one."""
    add_topic(scene, keeps_first=True)


def write_through_tunnel(scene: Scene, no_delay: bool) -> None:
    scene.create()
    network.tunnel(TUNNEL, SINGLE.address("TUNNELED"), no_delay)
    scene.bootstrap = TUNNEL
    scene.record()
    scene.feed(0.25, size=1500)
    scene.consume()
    scene.midstream(after=3, then=10)


@scenario(KAFKA_PYTHON, alone=True)
def nagle_in_tunnel(scene: Scene) -> None:
    """A consumer reads records of 1500 bytes through a port forwarder that does not set TCP_NODELAY."""
    write_through_tunnel(scene, no_delay=False)
    scene.expect("TCP_NODELAY", "tunnel")


@scenario(KAFKA_PYTHON, alone=True)
def healthy_tunnel(scene: Scene) -> None:
    """A consumer reads records of 1500 bytes through a port forwarder that sets TCP_NODELAY."""
    write_through_tunnel(scene, no_delay=True)


def transact(scene: Scene, records: int) -> None:
    """Writes up to 10 records a second until it has written 120."""
    scene.create()
    scene.record()
    writer: Any
    if scene.library == JAVA:
        writer = scene.producer(transactional_id=f"{scene.group}-tx")
        writer.init_transactions()
    else:
        writer = scene.transactional()
    scene.midstream(after=2)
    for first in range(0, 120, records):
        values = [f"{index:020}" for index in range(first, first + records)]
        if scene.library == JAVA:
            writer.transact(*values)
        else:
            writer.begin_transaction()
            for value in values:
                writer.produce(scene.topic, value)
            writer.commit_transaction()
        time.sleep(0.1 * records)


@scenario(JAVA)
def transaction_per_record(scene: Scene) -> None:
    """The application commits a transaction for each record, of which it has up to 10 a second."""
    transact(scene, records=1)
    scene.expect("writer", "records per transaction")


@scenario(LIBRDKAFKA)
def healthy_transactions(scene: Scene) -> None:
    """The application commits a transaction for each 10 records, of which it has up to 10 a second."""
    transact(scene, records=10)


@scenario(LIBRDKAFKA)
def pipeline_transaction_per_record(scene: Scene) -> None:
    """A pipeline commits a transaction with its input offset for each record of a backlog."""
    output = create_second_topic(scene, "invoices")
    scene.create()
    scene.fill(80)
    scene.record()
    writer = scene.transactional()
    reader = scene.consumer(enable_auto_commit=False)
    assert isinstance(reader, clients.RdConsumer)
    done = 0
    while done < 80:
        if position := reader.poll():
            done = position.offset + 1
            writer.begin_transaction()
            writer.produce(output, f"{done:020}")
            offsets = [TopicPartition(scene.topic, 0, done)]
            writer.send_offsets_to_transaction(offsets, reader.client.consumer_group_metadata())
            writer.commit_transaction()
    scene.expect("writer", "records per transaction")


def read_batches(scene: Scene, limit: int) -> None:
    scene.create(2)
    scene.record()
    scene.consume(max_partition_fetch_bytes=limit)
    scene.midstream(after=5, then=1)
    with network.unrecorded():
        writer = scene.producer(LIBRDKAFKA, linger_ms=100)
    for batch in range(20):
        for index in range(12):
            writer.send(f"key-{batch}", f"{index:01000}")
        time.sleep(0.5)


@scenario(JAVA)
def batches_above_fetch_limit(scene: Scene) -> None:
    """max.partition.fetch.bytes was lowered to 8192 to save memory, and the producer writes batches of 12 kB."""
    read_batches(scene, limit=8192)
    scene.expect(number(8192), r"max\.partition\.fetch\.bytes")


@scenario(LIBRDKAFKA)
def healthy_fetch_limit(scene: Scene) -> None:
    """max.partition.fetch.bytes was lowered to 16384 to save memory, and the producer writes batches of 12 kB."""
    read_batches(scene, limit=16384)


def read_trickle(scene: Scene, **settings: Any) -> None:
    scene.create()
    scene.record()
    scene.consume(**settings)
    scene.midstream(after=4, then=1)
    with network.unrecorded():
        scene.produce(0.004, library=LIBRDKAFKA, linger_ms=0)
    scene.wait(7)


@scenario(LIBRDKAFKA, alone=True)
def fetch_per_record(scene: Scene) -> None:
    """A consumer with the default fetch.min.bytes keeps up with over 200 small records a second, written singly."""
    read_trickle(scene)
    scene.expect(r"fetch\.min\.bytes")


@scenario(LIBRDKAFKA)
def healthy_minimum_fetch(scene: Scene) -> None:
    """A consumer with fetch.min.bytes=4096 keeps up with over 200 small records a second, written singly."""
    read_trickle(scene, fetch_min_bytes=4096)

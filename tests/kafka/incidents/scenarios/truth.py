"""Workloads whose numbers are easy to get wrong, with what the admin API and the clients report about them."""

import subprocess
import time
from typing import Any

from confluent_kafka import Consumer, ConsumerGroupTopicPartitions, IsolationLevel, KafkaException, TopicPartition
from confluent_kafka.admin import OffsetSpec

import clients
from clients import JAVA, KAFKA_PYTHON, KAFKAJS, LIBRDKAFKA, Position
from scene import Scene, background, scenario


def report(scene: Scene, **numbers: int) -> None:
    """Labels the capture with the numbers of the clients and those of the admin API, whose requests it lacks."""
    scene.label["reported"] = reported = dict[str, Any](topic=scene.topic, group=scene.group, **numbers)
    if "members" not in numbers:
        reported["members"] = len(scene.admin.describe_consumer_groups([scene.group])[scene.group].result().members)
    offsets = scene.admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions(scene.group)])[scene.group]
    if committed := {each.partition: each.offset for each in offsets.result().topic_partitions}:
        latest = {TopicPartition(scene.topic, partition): OffsetSpec.latest() for partition in committed}
        ends = scene.admin.list_offsets(latest, isolation_level=IsolationLevel.READ_UNCOMMITTED)
        reported["committedOffsets"] = committed
        reported["lag"] = sum(end.result().offset for end in ends.values()) - sum(committed.values())


def commit_some(scene: Scene, **settings: Any) -> None:
    seen: set[Position] = set()

    def handle(reader: clients.Consumer, position: Position) -> None:
        seen.add(position)
        if position.offset == 17 + position.partition:
            reader.commit(position)

    scene.create(3)
    scene.record()
    members = [scene.consume(handle, enable_auto_commit=False, **settings) for _ in range(3)]
    scene.wait(16)
    scene.fill(240)
    scene.wait(8)
    members[0].set()
    scene.wait(14)
    report(scene, consumedRecords=len(seen))


@scenario(LIBRDKAFKA, KAFKA_PYTHON, KAFKAJS)
def classic_group(scene: Scene) -> None:
    """Three members read all records, with partial batches, and commit few. One leaves, so some are read again."""
    commit_some(scene, max_partition_fetch_bytes=1000)


@scenario(LIBRDKAFKA, JAVA)
def consumer_group(scene: Scene) -> None:
    """Three members with the consumer protocol read all records and commit few. One of them leaves."""
    commit_some(scene, group_protocol="consumer")


@scenario(LIBRDKAFKA)
def refused_commit(scene: Scene) -> None:
    """A member commits offset 25 of 100. A client outside the group tries to commit 100, and is refused."""
    scene.create()
    scene.fill(100)
    scene.record()
    reader = scene.consumer(enable_auto_commit=False)
    consumed = sum(reader.poll() is not None for _ in range(125))
    reader.commit(Position(0, 25))
    outsider = Consumer({"bootstrap.servers": scene.home, "group.id": scene.group, "client.id": "outsider"})
    try:
        outsider.commit(offsets=[TopicPartition(scene.topic, 0, 100)], asynchronous=False)
    except KafkaException:
        report(scene, consumedRecords=consumed)
    else:
        raise AssertionError("the commit was accepted")


@scenario(LIBRDKAFKA)
def aborted_commit(scene: Scene) -> None:
    """Five transactions write records and commit offsets: two commit, two abort, and the last is fenced."""
    scene.create()
    scene.record()
    reader = scene.consumer(enable_auto_commit=False)
    assert isinstance(reader, clients.RdConsumer)
    while not reader.client.assignment():
        reader.poll()
    writer = scene.transactional()
    ended = {"committedTransactions": 0, "abortedTransactions": 0}
    for index, commits in enumerate([True, False, True, False, True]):
        writer.begin_transaction()
        for _ in range(7):
            writer.produce(scene.topic, "payment")
        offsets = [TopicPartition(scene.topic, 0, 3 + 5 * index)]
        writer.send_offsets_to_transaction(offsets, reader.client.consumer_group_metadata())
        writer.flush()
        if index == 4:
            scene.transactional()
        try:
            (writer.commit_transaction if commits else writer.abort_transaction)()
            ended["committedTransactions" if commits else "abortedTransactions"] += 1
        except KafkaException:
            assert index == 4
            # The coordinator has aborted it before it let the new producer start.
            ended["abortedTransactions"] += 1
    report(scene, consumedRecords=sum(reader.poll() is not None for _ in range(30)), **ended)


@scenario(LIBRDKAFKA, KAFKA_PYTHON)
def compacted(scene: Scene) -> None:
    """A consumer reads all of a compacted partition, whose batches have lost records."""
    scene.create(cleanup_policy="compact", segment_ms="1000", min_cleanable_dirty_ratio="0.01")
    scene.record()
    written = (55, 34, 17, 3)
    for records in written:
        scene.fill(records)
        time.sleep(5)
    seen: set[Position] = set()
    scene.consume(lambda _, position: seen.add(position))
    scene.wait(12)
    assert 0 < len(seen) < sum(written)
    report(scene, consumedRecords=len(seen))


def java_group(scene: Scene, kind: str) -> None:
    scene.create(2)
    scene.record()
    program = [*clients.java("Groups"), scene.home, scene.group, kind]
    application = subprocess.Popen([*program, scene.topic], stdout=subprocess.PIPE, group=scene.mark)
    lines: list[bytes] = []
    background(lambda: lines.extend(application.stdout or ()))
    scene.wait(15)
    scene.fill(90)
    scene.wait(8)
    report(scene, members=int(subprocess.check_output(program)), consumedRecords=len(lines))


@scenario(JAVA)
def share_group(scene: Scene) -> None:
    """Two members of a share group consume two partitions."""
    java_group(scene, "share")


@scenario(JAVA)
def streams_group(scene: Scene) -> None:
    """Two threads of a Streams application with the streams protocol consume two partitions."""
    java_group(scene, "streams")

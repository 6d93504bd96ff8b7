"""Actions that need a second broker."""

import json
import os
import shutil
import signal
import time
from collections.abc import Callable, Iterator

from confluent_kafka import ElectionType, TopicPartition
from confluent_kafka.admin import PartitionMetadata

from bench import RECORDS, Bench, Count, producer, read, tool, write


def wait(bench: Bench, topic: str, is_ready: Callable[[PartitionMetadata], bool]) -> None:
    for _ in range(120):
        if is_ready(bench.admin.list_topics(topic, 60).topics[topic].partitions[0]):
            return
        time.sleep(0.5)
    raise TimeoutError(topic)


def elect(bench: Bench, kind: ElectionType, topic: str, leader: int) -> None:
    bench.admin.elect_leaders(kind, [TopicPartition(topic, 0)]).result()
    wait(bench, topic, lambda partition: partition.leader == leader)


def leader_crashes(bench: Bench) -> Iterator[Count]:
    # This creates the topic of the group coordinator on the broker that stays.
    read(bench.topic())
    bench.broker("start", node=2)
    weak, strong, copied = (bench.topic(replicas=[2, 1]) for _ in range(3))
    strict, alone = bench.topic({"min.insync.replicas": "2"}, replicas=[1, 2]), bench.topic(replicas=[2])
    clients = {weak: producer({"enable.idempotence": False, "acks": 1}), strong: producer()}
    for topic, client in clients.items():
        write(client, topic, RECORDS[:90])
    for topic in (copied, alone):
        write(producer(), topic, RECORDS)
    yield Count("partition on one of two brokers", read(alone))

    # The follower misses the last 10 records.
    follower, leader = (int((bench.directory / node / "pid").read_text()) for node in "12")
    os.kill(follower, signal.SIGSTOP)
    try:
        time.sleep(1)
        for number in RECORDS[90:]:
            clients[strong].produce(strong, str(number))
        write(clients[weak], weak, RECORDS[90:])
        os.kill(leader, signal.SIGKILL)
    finally:
        os.kill(follower, signal.SIGCONT)
    assert clients[strong].flush(90) == 0
    yield Count("leader crashes: acks=1", read(weak))
    yield Count("leader crashes: **acks=all with idempotence**", read(strong))

    write(producer({"enable.idempotence": False, "retries": 0}), strict, RECORDS)
    yield Count("one of two replicas is down: min.insync.replicas=2", read(strict))
    bench.configure(strict, "min.insync.replicas", 1)
    write(producer(), strict, RECORDS)
    yield Count("one of two replicas is down: **lower min.insync.replicas**", read(strict))

    plan = bench.directory / "plan.json"
    plan.write_text(json.dumps({"version": 1, "partitions": [{"topic": alone, "partition": 0, "replicas": [1]}]}))
    tool("reassign.ReassignPartitionsCommand", "--reassignment-json-file", str(plan), "--execute")
    elect(bench, ElectionType.UNCLEAN, alone, leader=1)
    yield Count("no leader: **unclean election** of a replica that has no records yet", read(alone))

    shutil.rmtree(bench.directory / "2" / "data" / f"{copied}-0")
    bench.broker("start", node=2)
    wait(bench, copied, lambda partition: 2 in partition.isrs)
    elect(bench, ElectionType.PREFERRED, copied, leader=2)
    yield Count("**remove the directory of a follower**, which then becomes the leader", read(copied))
    bench.broker("stop", node=2)

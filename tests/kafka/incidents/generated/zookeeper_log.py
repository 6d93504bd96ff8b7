"""The states of partitions, from ZooKeeper's transaction log. Kafka stores them there as JSON."""

import base64
import json
import re
import struct
from collections.abc import Iterator
from typing import Any

from recording import PartitionState

FILE_HEADER = 16
# A checksum and the size. One more byte follows each transaction.
ENTRY_HEADER = struct.Struct("!8xi")
# The ids of the session, the request and the transaction precede the time.
TIME = struct.Struct("!20xq")
# Both create and setData have the path, the size of the data, and the data, also within a multi.
WRITE = re.compile(rb'/brokers/topics/([\w.-]+)(?:/partitions/(\d+)/state)?(\0\0..)(?=\{")', re.DOTALL)


def read(log: bytes) -> tuple[dict[str, bytes], list[PartitionState]]:
    """Returns the ids of the topics, and all states with Unix times."""
    topics: dict[str, Any] = {}
    leaders: dict[str, dict[str, Any]] = {}
    states = []
    for time, topic, partition, data in writes(log):
        known = leaders.setdefault(topic, {})
        is_unclean = False
        if partition:
            is_unclean = partition in known and data["leader"] >= 0 and data["leader"] not in known[partition]["isr"]
            known[partition] = data
        else:
            topics[topic] = data
        for index in [partition] if partition else known:
            state = PartitionState(
                time=time,
                topic=topic,
                partition=int(index),
                leader=known[index]["leader"],
                epoch=known[index]["leader_epoch"],
                replicas=topics[topic]["partitions"][index],
                isr=known[index]["isr"],
                elr=[],
                adding=topics[topic]["adding_replicas"].get(index, []),
                removing=topics[topic]["removing_replicas"].get(index, []),
                is_unclean=is_unclean,
            )
            states.append(state)
    return {name: base64.urlsafe_b64decode(data["topic_id"] + "==") for name, data in topics.items()}, states


def writes(log: bytes) -> Iterator[tuple[float, str, str, Any]]:
    """The time, topic, partition and data of each write. The partition is empty for a replica assignment."""
    at = FILE_HEADER
    # The file is padded with zeros.
    while size := ENTRY_HEADER.unpack_from(log, at)[0]:
        at += ENTRY_HEADER.size
        for match in WRITE.finditer(log, at, at + size):
            data = json.loads(log[match.end() : match.end() + int.from_bytes(match[3])])
            yield TIME.unpack_from(log, at)[0] / 1000, match[1].decode(), (match[2] or b"").decode(), data
        at += size + 1

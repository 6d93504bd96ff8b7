"""The states of partitions, from the controller's log. Fields and tags are those of Kafka's records."""

import dataclasses
import io
from collections.abc import Iterator

from kafka.record import MemoryRecords

from recording import PartitionState

TOPIC, PARTITION, PARTITION_CHANGE = 2, 3, 5
LEADER_TAG, RECOVERY_TAG = 1, 5
LIST_TAGS = {0: "isr", 2: "replicas", 3: "removing", 4: "adding", 6: "elr"}
# The controller tells a leader to recover exactly when it has elected it uncleanly.
RECOVERING = b"\x01"


class Cursor(io.BytesIO):
    def integer(self) -> int:
        return int.from_bytes(self.read(4), signed=True)

    def varint(self) -> int:
        byte = self.read(1)[0]
        return byte if byte < 0x80 else byte - 0x80 + (self.varint() << 7)

    def nodes(self) -> list[int]:
        return [self.integer() for _ in range(self.varint() - 1)]

    def tags(self) -> dict[int, bytes]:
        return {self.varint(): self.read(self.varint()) for _ in range(self.varint())}


def records(log: bytes) -> Iterator[tuple[float, int, Cursor]]:
    batches = MemoryRecords(log)
    while batch := batches.next_batch():
        if batch.is_control_batch:
            continue
        for record in batch:
            cursor = Cursor(record.value)
            _frame_version, kind, _version = cursor.varint(), cursor.varint(), cursor.varint()
            yield record.timestamp / 1000, kind, cursor


def read(log: bytes) -> tuple[dict[str, bytes], list[PartitionState]]:
    """Returns the ids of the topics, and all states with Unix times."""
    names: dict[bytes, str] = {}
    latest: dict[tuple[str, int], PartitionState] = {}
    states = []
    for time, kind, cursor in records(log):
        if kind == TOPIC:
            name = cursor.read(cursor.varint() - 1).decode()
            names[cursor.read(16)] = name
        if kind not in (PARTITION, PARTITION_CHANGE):
            continue
        partition, topic = cursor.integer(), names[cursor.read(16)]
        if kind == PARTITION:
            replicas, isr, removing, adding = (cursor.nodes() for _ in range(4))
            leader, epoch = cursor.integer(), cursor.integer()
            state = PartitionState(time, topic, partition, leader, epoch, replicas, isr, [], adding, removing, False)
        else:
            tags = cursor.tags()
            is_unclean = tags.get(RECOVERY_TAG) == RECOVERING
            state = dataclasses.replace(latest[topic, partition], time=time, is_unclean=is_unclean)
            for tag in tags.keys() & LIST_TAGS.keys():
                setattr(state, LIST_TAGS[tag], Cursor(tags[tag]).nodes())
            if LEADER_TAG in tags:
                state.leader = Cursor(tags[LEADER_TAG]).integer()
                state.epoch += 1
        latest[topic, partition] = state
        states.append(state)
    return {name: topic_id for topic_id, name in names.items()}, states

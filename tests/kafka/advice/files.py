"""Actions that change the files of a broker."""

import shutil
from collections.abc import Callable, Iterator
from pathlib import Path

from confluent_kafka import TopicCollection

from bench import Bench, Count, read, transaction, write

Change = Callable[[Path], None]


def damage(pattern: str) -> Change:
    def change(partition: Path) -> None:
        path = max(partition.glob(pattern))
        data = bytearray(path.read_bytes())
        # In an entry of a transaction index, this is the producer id. Elsewhere, a checksum covers it.
        data[9 if path.suffix == ".txnindex" else len(data) // 2] ^= 0x40
        path.write_bytes(data)

    return change


def delete(pattern: str) -> Change:
    def change(partition: Path) -> None:
        paths = list(partition.glob(pattern))
        assert paths, pattern
        for path in paths:
            path.unlink()

    return change


def write_topic_id(partition: Path, topic_id: str = "SomeOtherTopicId00000A") -> None:
    (partition / "partition.metadata").write_text(f"version: 0\ntopic_id: {topic_id}")


REPAIRS: dict[str, list[Change]] = {
    "intact partition": [],
    "damaged .txnindex": [damage("*.txnindex")],
    "damaged .txnindex: delete only that file": [damage("*.txnindex"), delete("*.txnindex")],
    "damaged .txnindex: **delete all three indexes**": [damage("*.txnindex"), delete("*index")],
    "damaged .timeindex: **delete all three indexes**": [damage("*.timeindex"), delete("*index")],
    "damaged segment": [damage("*.log")],
    "damaged segment: delete all three indexes": [damage("*.log"), delete("*index")],
    "damaged segment: remove the directory of the only replica": [damage("*.log"), shutil.rmtree],
    "damaged .snapshot: delete it": [damage("*.snapshot"), delete("*.snapshot")],
    "damaged .snapshot: **leave it to the broker**": [damage("*.snapshot")],
    "partition.metadata: write another topic id": [write_topic_id],
}


def damaged_log(bench: Bench) -> Iterator[Count]:
    """Each partition has 100 committed records, 10 aborted ones, and 5 in an open transaction."""
    topics = {action: bench.topic() for action in REPAIRS}
    client = transaction("ledger")
    steps = [range(40), range(40, 70), range(70, 100), range(100, 110), range(110, 115)]
    for numbers, end in zip(steps, [client.commit_transaction] * 3 + [client.abort_transaction, None]):
        for topic in topics.values():
            write(client, topic, numbers, width=50)
        if end:
            end()
            client.begin_transaction()
    trimmed = bench.filled_topic()
    bench.delete_records(trimmed, 30)
    yield Count("30 of 100 records deleted", read(trimmed), range(30, 100))

    with bench.stopped() as data:
        delete("*-offset-checkpoint")(data)
        for action, changes in REPAIRS.items():
            for change in changes:
                change(data / f"{topics[action]}-0")
    yield Count("30 of 100 records deleted: **remove the offset checkpoints**", read(trimmed), range(30, 100))
    for action, topic in topics.items():
        yield Count(action, read(topic))

    topic_id = str(bench.admin.describe_topics(TopicCollection([trimmed]))[trimmed].result().topic_id)
    with bench.stopped() as data:
        write_topic_id(data / f"{trimmed}-0", topic_id.replace("+", "-").replace("/", "_"))
        delete(".kafka_cleanshutdown")(data)
    yield Count("partition.metadata: **write the id of the topic**", read(trimmed))
    yield Count("intact partition: **remove .kafka_cleanshutdown**", read(topics["intact partition"]))

"""Actions that change what producers and topics guarantee."""

import contextlib
import time
from collections.abc import Iterator

import kafka
from confluent_kafka import KafkaException
from confluent_kafka.cimpl import NewPartitions

from bench import HOST, PROXY, RECORDS, Bench, Config, Count, Fault, producer, read, tool, transaction, write


def acknowledgments(bench: Bench) -> Iterator[Count]:
    idempotent: Config = {"enable.idempotence": True}
    cases: list[tuple[str, Fault, Config]] = [
        ("request lost: acks=0", Fault.LOSE_REQUEST, {"acks": 0}),
        ("request lost: **acks=all with idempotence**", Fault.LOSE_REQUEST, idempotent),
        ("response lost: acks=1", Fault.LOSE_RESPONSE, {"acks": 1}),
        ("response lost: acks=all", Fault.LOSE_RESPONSE, {}),
        ("response lost: **acks=all with idempotence**", Fault.LOSE_RESPONSE, idempotent),
    ]
    for action, fault, config in cases:
        topic = bench.topic()
        client = producer({"bootstrap.servers": f"{HOST}:{PROXY}", "enable.idempotence": False} | config)
        bench.proxy.fault = fault
        for numbers in (RECORDS[:10], RECORDS[10:]):
            write(client, topic, numbers)
            time.sleep(1)
        yield Count(action, read(topic))


def producer_waits(bench: Bench) -> Iterator[Count]:
    cases = [("1 in flight", 1, False), ("5 in flight", 5, False), ("**5 in flight with idempotence**", 5, True)]
    for action, in_flight, is_idempotent in cases:
        topic = bench.topic()
        client = kafka.KafkaProducer(
            bootstrap_servers=f"{HOST}:{PROXY}",
            batch_size=150,
            linger_ms=100,
            max_in_flight_requests_per_connection=in_flight,
            enable_idempotence=is_idempotent,
        )
        bench.proxy.fault = Fault.REFUSE
        for number in RECORDS:
            client.send(topic, str(number).encode())
        client.flush(60)
        client.close()
        yield Count(f"first batch refused once: {action}", read(topic))


def small_batches(bench: Bench) -> Iterator[Count]:
    cases = [("linger.ms=0", 0, False), ("linger.ms=5000", 5000, False), ("**linger.ms=5000 and flush**", 5000, True)]
    for action, linger, flushes in cases:
        topic, client = bench.topic(), producer({"linger.ms": linger})
        write(client, topic, RECORDS[:90])
        for number in RECORDS[90:]:
            client.produce(topic, str(number))
        time.sleep(1)
        if flushes:
            client.flush()
        del client
        yield Count(f"producer exits: {action}", read(topic))


def transaction_timeout(bench: Bench) -> Iterator[Count]:
    for timeout_ms in (60_000, 3000):
        slow, dead = bench.topic(), bench.topic()
        client = transaction(slow, timeout_ms)
        write(client, slow, RECORDS)
        write(transaction(dead, timeout_ms), dead, range(100, 110))
        write(producer(), dead, RECORDS)
        time.sleep(6)
        with contextlib.suppress(KafkaException):
            client.commit_transaction(30)
        time.sleep(1)
        yield Count(f"commit after 6 s: transaction.timeout.ms={timeout_ms}", read(slow))
        yield Count(f"7 s behind a dead producer: transaction.timeout.ms={timeout_ms}", read(dead))
    client = transaction(slow)
    write(client, slow, RECORDS)
    client.commit_transaction(30)
    time.sleep(1)
    yield Count("transaction timed out: **send its records in a new one**", read(slow))


def hanging_transaction(bench: Bench) -> Iterator[Count]:
    topic = bench.topic()
    write(transaction(topic), topic, RECORDS[:10])
    write(producer(), topic, RECORDS[10:])
    yield Count("10 records in an open transaction", read(topic))
    tool("TransactionsCommand", "abort", "--topic", topic, "--partition", "0", "--start-offset", "0")
    yield Count("10 records in an open transaction: **kafka-transactions.sh abort**", read(topic))


def producer_fenced(bench: Bench) -> Iterator[Count]:
    for action, suffix in [("one transactional.id", ""), ("**a transactional.id for each**", "-2")]:
        topic = bench.topic()
        first = transaction(topic)
        write(first, topic, RECORDS[:50])
        second = transaction(topic + suffix)
        write(second, topic, RECORDS[50:])
        with contextlib.suppress(KafkaException):
            first.commit_transaction(30)
        second.commit_transaction(30)
        time.sleep(1)
        yield Count(f"two producers: {action}", read(topic))


def moved_keys(bench: Bench) -> Iterator[Count]:
    """One key moves from partition 0 to a higher one, whose consumer is faster."""
    for change, partitions in [("partitions added", 1), ("partitioner changed", 3)]:
        for catches_up in (False, True):
            topic = bench.topic(partitions=partitions)
            committing = {"enable.auto.commit": True}
            write(producer(), topic, RECORDS[:50], key="customer-2")
            got = read(topic, committing) if catches_up else []
            if partitions == 1:
                bench.admin.create_partitions([NewPartitions(topic, 3)])[topic].result()
                time.sleep(1)
            write(producer({"partitioner": "murmur2_random"}), topic, RECORDS[50:], key="customer-2")
            got += [number for partition in (2, 1, 0) for number in read(topic, committing, partition)]
            yield Count(change + (": **consumers catch up first**" if catches_up else ""), got)


def compacted_topic(bench: Bench) -> Iterator[Count]:
    topic = bench.topic({"cleanup.policy": "compact", "segment.ms": "500", "min.cleanable.dirty.ratio": "0"})
    client = producer({"enable.idempotence": False})
    write(client, topic, RECORDS)
    yield Count("compacted topic, no keys", read(topic))
    for key, numbers in [("lamp", RECORDS[:99]), ("chair", RECORDS[99:])]:
        write(client, topic, numbers, key=key)
        time.sleep(3)
    yield Count("compacted topic: **give records keys**, two different ones", read(topic))


def topic_limits(bench: Bench) -> Iterator[Count]:
    topic = bench.topic({"max.message.bytes": "1000"})
    write(producer({"enable.idempotence": False}), topic, RECORDS, width=2000)
    yield Count("large records", read(topic))
    bench.configure(topic, "max.message.bytes", 1_000_000)
    write(producer(), topic, RECORDS, width=2000)
    yield Count("large records: **increase max.message.bytes**", read(topic))

    topic = bench.topic()
    write(producer({"compression.type": "lz4"}), topic, RECORDS, width=2000)
    yield Count("**compression.type=lz4**", read(topic))

    month_ago = int(time.time() - 30 * 86_400) * 1000
    changes: dict[str, Config] = {
        "": {},
        ": **increase message.timestamp.before.max.ms**": {"message.timestamp.before.max.ms": str(2**62)},
        ": **LogAppendTime**": {"message.timestamp.type": "LogAppendTime"},
    }
    for action, change in changes.items():
        topic = bench.topic({"message.timestamp.before.max.ms": "60000"} | change)
        write(producer({"enable.idempotence": False}), topic, RECORDS, timestamp=month_ago)
        time.sleep(3)
        yield Count(f"timestamps older than the retention{action}", read(topic))

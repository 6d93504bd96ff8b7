"""Actions that change the offsets of a group, or the way in which they are committed."""

import asyncio
import contextlib
import multiprocessing
import os
import time
from collections.abc import Callable, Iterator
from functools import partial

import aiokafka
import kafka
from confluent_kafka import Consumer, KafkaException

from bench import ADDRESS, CONSUMER, RECORDS, Bench, Config, Count, commit, consumer, producer, read, tool, write

# The record during which the application crashes.
FATAL = 45
PROCESSED = list(range(FATAL))
AUTOMATIC: Config = {"enable.auto.commit": True, "auto.commit.interval.ms": 200}
IN_PYTHON: Config = {"bootstrap_servers": ADDRESS, "auto_offset_reset": "earliest", "auto_commit_interval_ms": 200}


def process(offset: int | None) -> None:
    if offset == FATAL:
        time.sleep(2)
        os._exit(0)


def with_librdkafka(config: Config, commit_every: int | None, topic: str) -> None:
    client = consumer(topic, config)
    for number in RECORDS:
        message = client.poll(60)
        assert message is not None
        process(message.offset())
        if config.get("enable.auto.offset.store") is False:
            client.store_offsets(message)
        if commit_every and (number + 1) % commit_every == 0:
            client.commit(message=message, asynchronous=False)


def with_kafka_python(topic: str) -> None:
    for message in kafka.KafkaConsumer(topic, group_id=topic, **IN_PYTHON):
        process(message.offset)


def with_aiokafka(topic: str) -> None:
    async def consume() -> None:
        async with aiokafka.AIOKafkaConsumer(topic, group_id=topic, **IN_PYTHON) as client:
            async for message in client:
                await asyncio.to_thread(process, message.offset)

    asyncio.run(consume())


def many_commits(bench: Bench) -> Iterator[Count]:
    stored = AUTOMATIC | {"enable.auto.offset.store": False}
    applications: dict[str, Callable[[str], None]] = {
        "commit each record": partial(with_librdkafka, {}, 1),
        "**commit less often, after processing**": partial(with_librdkafka, {}, 20),
        "enable.auto.commit=true in librdkafka": partial(with_librdkafka, AUTOMATIC, None),
        "**the same with enable.auto.offset.store=false**": partial(with_librdkafka, stored, None),
        "enable_auto_commit=True in kafka-python": with_kafka_python,
        "enable_auto_commit=True in aiokafka": with_aiokafka,
    }
    for action, application in applications.items():
        topic = bench.filled_topic()
        child = multiprocessing.get_context("spawn").Process(target=application, args=[topic], daemon=True)
        child.start()
        child.join(90)
        assert child.exitcode == 0
        yield Count(f"consumer crashes: {action}", PROCESSED + read(topic))


def poll_interval(bench: Bench) -> Iterator[Count]:
    for interval_ms in (6000, 60_000):
        topic = bench.filled_topic()
        config = {"max.poll.interval.ms": interval_ms, "session.timeout.ms": 6000, "heartbeat.interval.ms": 1000}
        with contextlib.closing(Consumer(CONSUMER | {"group.id": topic} | config)) as client:
            client.subscribe([topic])
            got = [int(message.value() or b"") for message in client.consume(FATAL, 60)]
            time.sleep(8)
            with contextlib.suppress(KafkaException):
                client.commit(asynchronous=False)
        yield Count(f"processing takes 8 s: max.poll.interval.ms={interval_ms}", got + read(topic))


def session_timeout(bench: Bench) -> Iterator[Count]:
    async def consume(topic: str, timeout_ms: int) -> list[int]:
        config = IN_PYTHON | {"session_timeout_ms": timeout_ms, "enable_auto_commit": False}
        async with aiokafka.AIOKafkaConsumer(topic, group_id=topic, **config) as client:
            got = [int((await client.getone()).value) for _ in PROCESSED]
            # This blocks the heartbeats too.
            time.sleep(8)
            with contextlib.suppress(aiokafka.errors.CommitFailedError):
                await client.commit()
        return got

    for timeout_ms in (6000, 45_000):
        topic = bench.filled_topic()
        got = asyncio.run(consume(topic, timeout_ms))
        yield Count(f"consumer pauses for 8 s: session.timeout.ms={timeout_ms}", got + read(topic))


def reset(topic: str, *how: str) -> None:
    target = ("--group", topic, "--topic", topic)
    tool("consumer.group.ConsumerGroupCommand", *target, "--reset-offsets", *how, "--execute")


def consumer_stuck(bench: Bench) -> Iterator[Count]:
    topic = bench.filled_topic()
    commit(topic, FATAL)
    yield Count("group at offset 45", PROCESSED + read(topic))
    for start in ("earliest", "latest"):
        rest = read(topic, {"group.id": "another", "auto.offset.reset": start})
        yield Count(f"group at offset 45: **new group.id**, {start}", PROCESSED + rest)
    reset(topic, "--shift-by", "1")
    yield Count("group at offset 45: **move the offset past the record**", PROCESSED + read(topic))
    commit(topic, FATAL, {"group.id": "copy"})
    yield Count("group at offset 45: **new group.id with its offsets**", PROCESSED + read(topic, {"group.id": "copy"}))
    bench.admin.delete_consumer_groups([topic])[topic].result()
    yield Count("group at offset 45: **delete the group**, earliest", PROCESSED + read(topic))


def offset_out_of_range(bench: Bench) -> Iterator[Count]:
    topic = bench.filled_topic()
    commit(topic, FATAL)
    bench.delete_records(topic, FATAL + 10)
    yield Count("10 unread records deleted: latest", PROCESSED + read(topic, {"auto.offset.reset": "latest"}))
    yield Count("10 unread records deleted: **auto.offset.reset=earliest**", PROCESSED + read(topic))


def topic_recreated(bench: Bench) -> Iterator[Count]:
    topic = bench.filled_topic()
    bench.admin.delete_topics([topic])[topic].result()
    write(producer(), bench.topic(name=topic), RECORDS)
    # As by a consumer that kept running.
    commit(topic, FATAL)
    yield Count("topic created again, old offset", read(topic))
    reset(topic, "--to-earliest")
    yield Count("topic created again: **reset to earliest**", read(topic))

"""Five client libraries behind one interface. Settings have the Java client's names, with underscores."""

import asyncio
import json
import os
import subprocess
import threading
from collections.abc import Coroutine
from enum import StrEnum
from typing import Any, NamedTuple, Protocol, TypeVar

import aiokafka
import confluent_kafka
import kafka

from brokers import HERE, WORK
from network import current_mark

Settings = dict[str, Any]
T = TypeVar("T")


class Library(StrEnum):
    LIBRDKAFKA = "librdkafka"
    KAFKA_PYTHON = "kafka-python"
    AIOKAFKA = "aiokafka"
    KAFKAJS = "kafkajs"
    JAVA = "java"


LIBRDKAFKA, KAFKA_PYTHON, AIOKAFKA, KAFKAJS, JAVA = Library


class Position(NamedTuple):
    partition: int
    offset: int


class Producer(Protocol):
    def send(self, key: str, value: str) -> None:
        """Sends a record without waiting for the result. An empty key is null."""

    def close(self) -> None: ...


class Consumer(Protocol):
    def poll(self) -> Position | None:
        """Waits a moment for one record."""

    def commit(self, position: Position) -> None: ...

    def seek(self, position: Position) -> None: ...

    def close(self) -> None: ...


def producer(library: Library, topic: str, settings: Settings) -> Producer:
    if library == LIBRDKAFKA:
        return RdProducer(topic, settings)
    if library == KAFKA_PYTHON:
        return PythonProducer(topic, settings)
    if library == AIOKAFKA:
        return Aio("producer", topic, settings)
    return Remote(library, "producer", topic, settings)


def consumer(library: Library, topic: str, settings: Settings) -> Consumer:
    if library == LIBRDKAFKA:
        return RdConsumer(topic, settings)
    if library == KAFKA_PYTHON:
        return PythonConsumer(topic, settings)
    if library == AIOKAFKA:
        return Aio("consumer", topic, settings)
    return Remote(library, "consumer", topic, settings)


def dotted(settings: Settings) -> Settings:
    return {name.replace("_", "."): value for name, value in settings.items()}


class RdProducer:
    def __init__(self, topic: str, settings: Settings) -> None:
        self.topic, self.client = topic, confluent_kafka.Producer(dotted(settings))

    def send(self, key: str, value: str) -> None:
        self.client.produce(self.topic, value, key or None)
        self.client.poll(0)

    def close(self) -> None:
        self.client.flush()
        del self.client


class RdConsumer:
    def __init__(self, topic: str, settings: Settings) -> None:
        self.topic, self.client = topic, confluent_kafka.Consumer(dotted(settings))
        self.client.subscribe([topic])

    def poll(self) -> Position | None:
        record: Any = self.client.poll(0.3)
        if record is None:
            return None
        if record.error():
            raise confluent_kafka.KafkaException(record.error())
        return Position(record.partition(), record.offset())

    def commit(self, position: Position) -> None:
        self.client.commit(offsets=[confluent_kafka.TopicPartition(self.topic, *position)], asynchronous=False)

    def seek(self, position: Position) -> None:
        self.client.seek(confluent_kafka.TopicPartition(self.topic, *position))

    def close(self) -> None:
        self.client.close()


class PythonProducer:
    def __init__(self, topic: str, settings: Settings) -> None:
        self.topic, self.client = topic, kafka.KafkaProducer(**settings)

    def send(self, key: str, value: str) -> None:
        self.client.send(self.topic, value.encode(), key.encode() or None)

    def close(self) -> None:
        self.client.flush()
        self.client.close()


class PythonConsumer:
    def __init__(self, topic: str, settings: Settings) -> None:
        self.topic, self.client = topic, kafka.KafkaConsumer(topic, **settings)

    def poll(self) -> Position | None:
        return first_position(self.client.poll(1000, max_records=1))

    def commit(self, position: Position) -> None:
        offset = kafka.OffsetAndMetadata(position.offset, "", -1)
        self.client.commit({kafka.TopicPartition(self.topic, position.partition): offset})

    def seek(self, position: Position) -> None:
        self.client.seek(kafka.TopicPartition(self.topic, position.partition), position.offset)

    def close(self) -> None:
        self.client.close()


def first_position(polled: dict[Any, list[Any]]) -> Position | None:
    return next((Position(each.partition, each.offset) for records in polled.values() for each in records), None)


class Aio:
    """A producer or consumer of aiokafka, whose event loop has its own thread."""

    def __init__(self, role: str, topic: str, settings: Settings) -> None:
        async def start() -> Any:
            if role == "producer":
                client = aiokafka.AIOKafkaProducer(**settings)
            else:
                client = aiokafka.AIOKafkaConsumer(topic, **settings)
            await client.start()
            return client

        self.topic, self.loop = topic, asyncio.new_event_loop()
        threading.Thread(target=self.loop.run_forever, daemon=True).start()
        self.client = self._wait(start())

    def send(self, key: str, value: str) -> None:
        self._wait(self.client.send(self.topic, value.encode(), key.encode() or None))

    def poll(self) -> Position | None:
        return first_position(self._wait(self.client.getmany(timeout_ms=300, max_records=1)))

    def commit(self, position: Position) -> None:
        self._wait(self.client.commit({aiokafka.TopicPartition(self.topic, position.partition): position.offset}))

    def seek(self, position: Position) -> None:
        partition = aiokafka.TopicPartition(self.topic, position.partition)
        self.loop.call_soon_threadsafe(self.client.seek, partition, position.offset)

    def close(self) -> None:
        self._wait(self.client.stop())

    def _wait(self, work: Coroutine[Any, Any, T]) -> T:
        return asyncio.run_coroutine_threadsafe(work, self.loop).result()


def java(main_class: str) -> list[str]:
    return ["java", "-Xmx128m", "-cp", f"{WORK / 'classes'}:{os.environ['KAFKA_CLASSPATH']}", main_class]


class Remote:
    """A producer or consumer in another process, which answers each command with one line."""

    def __init__(self, library: Library, role: str, topic: str, settings: Settings) -> None:
        program = java("Remote") if library == JAVA else ["node", str(HERE / "remote.cjs")]
        self.process = subprocess.Popen(
            [*program, role, topic, json.dumps(dotted(settings))],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
            group=current_mark(),
            env=os.environ | {"NODE_PATH": str(WORK / "node_modules")},
        )
        self._ask("open")

    def send(self, key: str, value: str) -> None:
        self._ask("send", key, value)

    def deliver(self, key: str, value: str) -> Position:
        """Sends a record and waits for its acknowledgment."""
        return Position(*map(int, self._ask("deliver", key, value)))

    def init_transactions(self) -> None:
        """Only the Java client has this and the next two."""
        self._ask("init")

    def transact(self, *values: str) -> None:
        self._ask("transact", *values)

    def subscribe(self, topics: list[str]) -> None:
        self._ask("subscribe", *topics)

    def poll(self) -> Position | None:
        answer = self._ask("poll")
        return Position(*map(int, answer)) if answer else None

    def commit(self, position: Position) -> None:
        self._ask("commit", *position)

    def seek(self, position: Position) -> None:
        self._ask("seek", *position)

    def close(self) -> None:
        self._ask("close")
        self.process.communicate()

    def _ask(self, *command: object) -> list[str]:
        assert self.process.stdout
        print(*command, sep="\t", file=self.process.stdin, flush=True)
        answer = self.process.stdout.readline()
        if not answer.startswith("ok"):
            raise RuntimeError(answer)
        return answer.split()[1:]

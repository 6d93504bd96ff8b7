"""The applications. Each run has a process of its own, and a journal of what it sent, got and committed."""

import asyncio
import dataclasses
import itertools
import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

import aiokafka.coordinator.assignors.range
import aiokafka.coordinator.assignors.roundrobin
import kafka.coordinator.assignors.range
import kafka.coordinator.assignors.roundrobin

import clients
import cluster
import lan
from clients import AIOKAFKA, JAVA, KAFKA_PYTHON, KAFKAJS, LIBRDKAFKA, Library, Position, Settings
from pipeline import Invoicing
from plan import INVOICES, LARGE_EVERY, LARGE_SIZE, PAYMENTS, Commits, Group, Producer

CLOSE, STALL = signal.SIGTERM, signal.SIGUSR1
RESUME = signal.SIGUSR2
IN_MEMORY = "org.apache.kafka.streams.state.BuiltInDslStoreSuppliers$InMemoryDslStoreSuppliers"

ASSIGNORS: dict[Library, dict[str, Any]] = {
    LIBRDKAFKA: {name: name for name in ("range", "roundrobin", "cooperative-sticky")},
    KAFKA_PYTHON: {
        "range": [kafka.coordinator.assignors.range.RangePartitionAssignor],
        "roundrobin": [kafka.coordinator.assignors.roundrobin.RoundRobinPartitionAssignor],
    },
    AIOKAFKA: {
        "range": [aiokafka.coordinator.assignors.range.RangePartitionAssignor],
        "roundrobin": [aiokafka.coordinator.assignors.roundrobin.RoundRobinPartitionAssignor],
    },
    KAFKAJS: {"roundrobin": "roundrobin"},
    JAVA: {
        "range": "org.apache.kafka.clients.consumer.RangeAssignor",
        "roundrobin": "org.apache.kafka.clients.consumer.RoundRobinAssignor",
        "cooperative-sticky": "org.apache.kafka.clients.consumer.CooperativeStickyAssignor",
    },
}


@dataclass
class Launch:
    """What a process needs to know. Its mark identifies it in the capture and in its records."""

    name: str
    mark: int
    namespace: str
    bootstrap: str
    client_id: str
    topic: str
    # It ends the names of all topics and groups.
    serial: int
    group_id: str | None
    metadata_max_age_ms: int
    # None is the monitor.
    role: Producer | Group | None
    journal: Path


class Application:
    def __init__(self, launch: Launch) -> None:
        self.launch = launch
        self.is_closing, self.is_stalled = False, False
        # Unbuffered, since the process can be killed at any time.
        self._journal = os.open(launch.journal, os.O_WRONLY | os.O_CREAT | os.O_APPEND)

    def note(self, did: str, **facts: object) -> None:
        if "partition" in facts:
            facts.setdefault("topic", self.launch.topic)
        os.write(self._journal, (json.dumps({"time": time.time(), "did": did} | facts) + "\n").encode())

    @contextmanager
    def carrying_on(self) -> Iterator[None]:
        try:
            yield
        except Exception as error:
            self.note("error", text=repr(error)[:200])
            time.sleep(0.3)

    def settings(self) -> Settings:
        return {
            "bootstrap_servers": self.launch.bootstrap,
            "client_id": self.launch.client_id,
            "metadata_max_age_ms": self.launch.metadata_max_age_ms,
        }


def main(launch: Launch) -> None:
    # A process group, so that signals also reach the process of a Java or KafkaJS client.
    os.setpgid(0, 0)
    lan.enter(launch.namespace)
    os.setgid(launch.mark)
    with launch.journal.with_suffix(".log").open("w") as log:
        os.dup2(log.fileno(), sys.stderr.fileno())
    os.environ["JAVA_TOOL_OPTIONS"] = cluster.JAVA_OPTIONS
    application = Application(launch)
    signal.signal(CLOSE, lambda *_: setattr(application, "is_closing", True))
    signal.signal(STALL, lambda *_: setattr(application, "is_stalled", True))
    signal.signal(RESUME, lambda *_: setattr(application, "is_stalled", False))
    if isinstance(launch.role, Producer):
        produce(application, launch.role)
    elif not launch.role:
        monitor(application)
    elif launch.role.pipeline:
        write_invoices(application, launch.role)
    elif launch.role.join:
        join(application, launch.role)
    elif launch.role.share:
        share(application, launch.role)
    else:
        consume(application, launch.role)
    application.note("closed")
    os._exit(0)


def produce(application: Application, producer: Producer) -> None:
    launch, library = application.launch, Library(producer.library)
    settings = application.settings() | {
        "acks": str(producer.acks) if library == JAVA else producer.acks,
        "enable_idempotence": producer.is_idempotent,
        "linger_ms": producer.linger_ms,
        "request_timeout_ms": producer.request_timeout_ms,
    }
    if producer.codec != "none":
        settings["compression_type"] = producer.codec
    if library == LIBRDKAFKA:
        # Its request.timeout.ms is only for the broker.
        settings["socket_timeout_ms"] = producer.request_timeout_ms
        settings["topic_metadata_refresh_interval_ms"] = launch.metadata_max_age_ms
        del settings["metadata_max_age_ms"]
    writer = None
    while not writer:
        with application.carrying_on():
            writer = clients.producer(library, launch.topic, settings)
    application.note("ready")

    def report(record: str, outcome: Position | object) -> None:
        if isinstance(outcome, Position):
            application.note("acknowledged", record=record, **outcome._asdict())
        else:
            application.note("failed", record=record, text=repr(outcome)[:200])

    for number in itertools.count():
        if number % producer.burst == 0:
            idle(writer, producer.pause)
            if application.is_closing:
                break
        record = f"{launch.mark}.{number}"
        key = f"customer-{number % 12}" if producer.has_keys else ""
        is_large = producer.has_large_records and number % LARGE_EVERY == LARGE_EVERY - 1
        size = LARGE_SIZE if is_large else producer.size
        application.note("sent", record=record)
        with application.carrying_on():
            send(writer, key, f"{record} ".ljust(size, "-"), partial(report, record))
    application.note("closing")
    writer.close()


def idle(writer: clients.Producer, seconds: float) -> None:
    end = time.time() + seconds
    while (left := end - time.time()) > 0:
        if isinstance(writer, clients.RdProducer):
            # It reports acknowledgments only here.
            writer.client.poll(left)
        else:
            time.sleep(left)


def send(writer: clients.Producer, key: str, value: str, report: Callable[[Position | object], None]) -> None:
    """Sends a record, and reports its position or an error when the library knows it."""
    if isinstance(writer, clients.RdProducer):

        def delivered(error: object, message: Any) -> None:
            offset = message.offset()
            report(error or Position(message.partition(), -1 if offset is None else offset))

        writer.client.produce(writer.topic, value, key or None, on_delivery=delivered)
    elif isinstance(writer, clients.PythonProducer):
        future = writer.client.send(writer.topic, value.encode(), key.encode() or None)
        future.add_callback(lambda written: report(Position(written.partition, written.offset)))
        future.add_errback(report)
    elif isinstance(writer, clients.Aio):

        def done(future: asyncio.Future[Any]) -> None:
            if future.exception():
                report(future.exception())
            elif written := future.result():
                report(Position(written.partition, written.offset))

        async def enqueue(client: Any, topic: str) -> None:
            (await client.send(topic, value.encode(), key.encode() or None)).add_done_callback(done)

        asyncio.run_coroutine_threadsafe(enqueue(writer.client, writer.topic), writer.loop).result()
    else:
        assert isinstance(writer, clients.Remote)
        try:
            report(writer.deliver(key, value))
        except RuntimeError as error:
            report(error)


def consumer_settings(application: Application, group: Group) -> Settings:
    launch, library = application.launch, Library(group.library)
    settings = application.settings() | {
        "group_id": launch.group_id,
        "auto_offset_reset": group.reset,
        "enable_auto_commit": group.commits == Commits.AUTO,
        "auto_commit_interval_ms": group.commit_interval_ms,
        "max_poll_interval_ms": group.max_poll_interval_ms,
    }
    if group.protocol == "consumer":
        settings |= {"group_protocol": "consumer", "group_remote_assignor": group.assignor}
    else:
        settings |= {
            "session_timeout_ms": group.session_timeout_ms,
            "heartbeat_interval_ms": 1000,
            "partition_assignment_strategy": ASSIGNORS[library][group.assignor],
        }
    if group.isolation:
        settings["isolation_level"] = group.isolation
    if group.is_static:
        settings["group_instance_id"] = launch.name
    if library == LIBRDKAFKA:
        settings["topic_metadata_refresh_interval_ms"] = settings.pop("metadata_max_age_ms")
    if library == KAFKAJS:
        # By default, a fetch waits longer than the session lasts.
        settings["fetch_max_wait_ms"] = 500
    return settings


def consume(application: Application, group: Group) -> None:
    launch = application.launch
    reader = None
    while not reader:
        with application.carrying_on():
            reader = clients.consumer(Library(group.library), launch.topic, consumer_settings(application, group))
    application.note("ready")
    counts = itertools.count(1)
    while not application.is_closing:
        if application.is_stalled:
            time.sleep(0.05)
            continue
        with application.carrying_on():
            if not (position := reader.poll()):
                continue
            application.note("got", **position._asdict())
            time.sleep(group.processing)
            application.note("processed", **position._asdict())
            is_fifth = next(counts) % 5 == 0
            if group.commits in (Commits.AUTO, Commits.NEVER):
                continue
            if group.commits == Commits.EVERY_FIFTH and not is_fifth:
                continue
            if group.commits != Commits.OFF_BY_ONE:
                position = Position(position.partition, position.offset + 1)
            reader.commit(position)
            application.note("committed", **position._asdict())
    application.note("closing")
    reader.close()


def write_invoices(application: Application, group: Group) -> None:
    launch, pipeline = application.launch, group.pipeline
    assert pipeline
    reading = clients.dotted(consumer_settings(application, group))
    writing: Settings = {
        "bootstrap.servers": launch.bootstrap,
        "client.id": launch.client_id,
        "enable.idempotence": True,
        "compression.type": pipeline.codec,
    }
    if pipeline.is_transactional:
        instance = launch.name if pipeline.keeps_transactional_id else launch.mark
        writing["transactional.id"] = f"{launch.group_id}-{instance}"
        writing["transaction.timeout.ms"] = pipeline.transaction_timeout_ms
    if group.library == JAVA:
        run_java(application, "Invoicing", group, {"consumer": reading, "producer": writing})
        return
    invoicing = Invoicing(application.note, group, launch.mark, f"{INVOICES}{launch.serial}", reading, writing)
    invoicing.start(launch.topic)
    application.note("ready")
    while not application.is_closing and not invoicing.is_broken:
        if application.is_stalled:
            time.sleep(0.05)
            continue
        with application.carrying_on():
            invoicing.step()
    application.note("closing")
    invoicing.close()


def join(application: Application, group: Group) -> None:
    launch = application.launch
    assert group.join
    settings = clients.dotted(application.settings()) | {
        "application.id": launch.group_id,
        "group.protocol": group.protocol,
        "processing.guarantee": "exactly_once_v2" if group.commits == Commits.IN_TRANSACTION else "at_least_once",
        "commit.interval.ms": group.commit_interval_ms,
        "max.poll.interval.ms": group.max_poll_interval_ms,
        "replication.factor": 3,
        "state.dir": str(launch.journal.with_name(launch.name)),
        # Each update reaches the changelog, and each new process must restore its stores from there.
        "statestore.cache.max.bytes": 0,
        "dsl.store.suppliers.class": IN_MEMORY,
    }
    if group.protocol == "classic":
        settings |= {"session.timeout.ms": group.session_timeout_ms, "heartbeat.interval.ms": 1000}
    if not group.join.has_client_id:
        del settings["client.id"]
    run_java(application, "Matching", group, {"streams": settings})


def share(application: Application, group: Group) -> None:
    assert group.share
    settings = clients.dotted(application.settings()) | {
        "group.id": application.launch.group_id,
        "share.acknowledgement.mode": "implicit" if group.commits == Commits.AUTO else "explicit",
        "max.poll.records": group.share.max_poll_records,
        "max.poll.interval.ms": group.max_poll_interval_ms,
    }
    run_java(application, "Shipping", group, {"consumer": settings})


def run_java(application: Application, main_class: str, group: Group, settings: dict[str, Settings]) -> None:
    """Runs a class of java/, which writes the journal itself, and passes the signals on to it as lines."""
    launch = application.launch
    order = {
        "journal": str(launch.journal),
        "mark": launch.mark,
        "orders": launch.topic,
        "payments": f"{PAYMENTS}{launch.serial}",
        "invoices": f"{INVOICES}{launch.serial}",
        "group": dataclasses.asdict(group),
        "settings": settings,
    }
    with subprocess.Popen([*clients.java(main_class), json.dumps(order)], stdin=subprocess.PIPE, bufsize=0) as process:
        assert process.stdin
        told = b"run\n"
        while process.poll() is None:
            wanted = b"run\n"
            if application.is_closing:
                wanted = b"close\n"
            elif application.is_stalled:
                wanted = b"stall\n"
            if wanted != told:
                process.stdin.write(wanted)
                told = wanted
            time.sleep(0.05)


def monitor(application: Application) -> None:
    settings = {"client_id": application.launch.client_id, "request_timeout_ms": 5000}
    application.note("ready")
    while True:
        with application.carrying_on(), cluster.tool(application.launch.bootstrap, **settings) as admin:
            while True:
                admin.describe_topic_partitions([application.launch.topic])
                admin.list_partition_reassignments()
                time.sleep(2)

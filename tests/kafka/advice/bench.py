"""A broker, a faulty proxy in front of it, and ways to write and count numbered records."""

import contextlib
import enum
import itertools
import os
import socket
import subprocess
import threading
import time
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, ResourceType
from confluent_kafka.cimpl import NewTopic

SCRIPTS = Path(__file__).resolve().parents[1]
HOST = "127.0.0.61"
PORT, BEHIND_PROXY, CONTROLLER, PROXY = 19092, 19093, 19094, 19095
ADDRESS = f"{HOST}:{PORT}"
RECORDS = range(100)
# Error codes before a base offset of -1. The proxy damages a batch so that the broker refuses it, and then gives
# the refusal a code that producers retry.
CORRUPT_MESSAGE, NOT_ENOUGH_REPLICAS = (code.to_bytes(2) + b"\xff" * 8 for code in (2, 19))
Config = dict[str, Any]
CLIENT: Config = {"bootstrap.servers": ADDRESS, "log_level": 0}
CONSUMER = CLIENT | {"auto.offset.reset": "earliest", "enable.auto.commit": False, "check.crcs": True}


@dataclass(frozen=True)
class Count:
    """The records that an application got, compared with those that it should get."""

    action: str
    got: list[int]
    wanted: range = RECORDS

    def __str__(self) -> str:
        first = list(dict.fromkeys(self.got))
        lost, unwanted = len(set(self.wanted) - set(first)), len(set(first) - set(self.wanted))
        overtaken = sum(number < highest for number, highest in zip(first, itertools.accumulate(first, max)))
        cells = (self.action, len(self.wanted), len(self.got), lost, len(self.got) - len(first), overtaken, unwanted)
        return f"| {' | '.join(map(str, cells))} |"


class Fault(enum.Enum):
    """What the proxy does to the next Produce request."""

    LOSE_REQUEST = enum.auto()
    LOSE_RESPONSE = enum.auto()
    REFUSE = enum.auto()


class Proxy:
    def __init__(self) -> None:
        self.fault: Fault | None = None
        threading.Thread(target=self._accept, args=[socket.create_server((HOST, PROXY))], daemon=True).start()

    def _accept(self, server: socket.socket) -> None:
        while True:
            threading.Thread(target=self._serve, args=[server.accept()[0]], daemon=True).start()

    def _serve(self, client: socket.socket) -> None:
        with contextlib.suppress(OSError), client, socket.create_connection((HOST, BEHIND_PROXY)) as broker:
            threading.Thread(target=self._respond, args=[broker, client], daemon=True).start()
            while size := client.recv(4, socket.MSG_WAITALL):
                request, fault = bytearray(client.recv(int.from_bytes(size), socket.MSG_WAITALL)), None
                if request.startswith(b"\0\0"):
                    fault, self.fault = self.fault, None
                if fault is Fault.REFUSE:
                    request[-5] ^= 1
                    # Meanwhile, the producer sends as many requests as it may.
                    time.sleep(1)
                elif fault:
                    client.shutdown(socket.SHUT_RDWR)
                if fault is Fault.LOSE_REQUEST:
                    return
                broker.sendall(size + request)

    @staticmethod
    def _respond(broker: socket.socket, client: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while data := broker.recv(1 << 16):
                client.sendall(data.replace(CORRUPT_MESSAGE, NOT_ENOUGH_REPLICAS))


class Bench:
    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.proxy = Proxy()
        self.admin = AdminClient(CLIENT)
        self._numbers = itertools.count()

    def broker(self, action: str, node: int = 1) -> None:
        """Starts or stops a broker. Node 1 is also the controller."""
        host = f"127.0.0.6{node}"
        properties = [
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
            "auto.create.topics.enable=false",
            "transaction.abort.timed.out.transaction.cleanup.interval.ms=500",
            "log.initial.task.delay.ms=0",
            "log.retention.check.interval.ms=1000",
            "metadata.log.max.record.bytes.between.snapshots=20000000",
        ]
        if node != 1:
            listeners = f"PLAINTEXT://{host}:{PORT},SASL_PLAINTEXT://{host}:{BEHIND_PROXY}"
            properties += [
                f"node.id={node}",
                "process.roles=broker",
                f"controller.quorum.bootstrap.servers={HOST}:{CONTROLLER}",
                f"listeners={listeners}",
                f"advertised.listeners={listeners}",
            ]
        environment = {
            "BROKER_HOST": host,
            "PORTS": f"{PORT} {BEHIND_PROXY} {CONTROLLER}",
            "ADVERTISED_SASL_PORT": str(PROXY),
            "EXTRA_PROPERTIES": "\n".join(properties),
        }
        directory = self.directory / str(node)
        subprocess.run([SCRIPTS / "broker.sh", action, directory], env=os.environ | environment, check=True)

    @contextlib.contextmanager
    def stopped(self) -> Iterator[Path]:
        """Gives the log directory while the broker is stopped."""
        self.broker("stop")
        yield self.directory / "1" / "data"
        self.broker("start")

    def topic(
        self, config: Config | None = None, partitions: int = 1, name: str = "", replicas: list[int] | None = None
    ) -> str:
        name = name or f"orders{next(self._numbers)}"
        new = NewTopic(name, partitions, replica_assignment=[replicas or [1]] * partitions, config=config or {})
        self.admin.create_topics([new])[name].result()
        while self.admin.list_topics(name).topics[name].error:
            time.sleep(0.1)
        return name

    def filled_topic(self) -> str:
        topic = self.topic()
        write(producer(), topic, RECORDS)
        return topic

    def configure(self, topic: str, name: str, value: object) -> None:
        entry = ConfigEntry(name, str(value), incremental_operation=AlterConfigOpType.SET)
        resource = ConfigResource(ResourceType.TOPIC, topic, incremental_configs=[entry])
        self.admin.incremental_alter_configs([resource])[resource].result()
        time.sleep(1)

    def delete_records(self, topic: str, before: int) -> None:
        for future in self.admin.delete_records([TopicPartition(topic, 0, before)]).values():
            future.result()


def tool(name: str, *arguments: str) -> str:
    """Runs one of Kafka's command line tools."""
    java = ["java", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error", "-cp", os.environ["KAFKA_CLASSPATH"]]
    command = [*java, f"org.apache.kafka.tools.{name}", "--bootstrap-server", ADDRESS, *arguments]
    return subprocess.check_output(command, text=True)


def producer(config: Config | None = None) -> Producer:
    return Producer(CLIENT | {"enable.idempotence": True} | (config or {}))


def transaction(name: str, timeout_ms: int = 600_000) -> Producer:
    client = producer({"transactional.id": name, "transaction.timeout.ms": timeout_ms})
    client.init_transactions(60)
    client.begin_transaction()
    return client


def write(client: Producer, topic: str, numbers: Iterable[int], width: int = 1, **fields: Any) -> None:
    client.list_topics(topic)
    for number in numbers:
        client.produce(topic, str(number).zfill(width), **fields)
    assert client.flush(60) == 0


def consumer(topic: str, config: Config | None = None, partition: int = 0) -> Consumer:
    """A read_committed consumer in the group that has the name of the topic."""
    usual = {"group.id": topic, "enable.partition.eof": True, "fetch.wait.max.ms": 50}
    client = Consumer(CONSUMER | usual | (config or {}))
    # After a start of the broker, the coordinator is not ready at once.
    for _ in range(60):
        with contextlib.suppress(KafkaException):
            client.assign(client.committed([TopicPartition(topic, partition)], 5))
            return client
        time.sleep(1)
    raise TimeoutError(f"no offsets for {topic}")


def read(topic: str, config: Config | None = None, partition: int = 0) -> list[int]:
    """The records from the offset of the group to the end, or to a damaged batch."""
    numbers = []
    with contextlib.closing(consumer(topic, config, partition)) as client:
        while (message := client.poll(60)) is not None:
            if (error := message.error()) is None:
                numbers.append(int(message.value() or b""))
            elif error.code() in (KafkaError._PARTITION_EOF, KafkaError._BAD_MSG):
                return numbers
            else:
                raise KafkaException(error)
    raise TimeoutError(topic)


def commit(topic: str, offset: int, config: Config | None = None) -> None:
    with contextlib.closing(consumer(topic, config)) as client:
        client.commit(offsets=[TopicPartition(topic, 0, offset)], asynchronous=False)

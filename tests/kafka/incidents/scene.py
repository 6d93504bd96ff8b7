"""One scenario with one client library: its topic, its applications, its capture and its label."""

import itertools
import json
import re
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from multiprocessing.synchronize import Barrier
from pathlib import Path
from typing import Any

from confluent_kafka import Producer, TopicCollection
from confluent_kafka.admin import AdminClient, NewTopic

import clients
import network
from brokers import HERE, SINGLE, WORK, Broker
from clients import Consumer, Library, Position, Settings

CAPTURES = HERE / "captures"
KEY_LOGS = HERE / "keylogs"
Play = Callable[["Scene"], None]


@dataclass(frozen=True)
class Scenario:
    play: Play
    libraries: tuple[Library, ...]
    brokers: tuple[Broker, ...]
    # It disturbs the brokers, so no other scenario may run at the same time.
    alone: bool


SCENARIOS: dict[str, Scenario] = {}


def scenario(*libraries: Library, on: tuple[Broker, ...] = (SINGLE,), alone: bool = False) -> Callable[[Play], Play]:
    """Registers a function that is recorded once with each library. Its docstring is the cause."""

    def register(play: Play) -> Play:
        SCENARIOS[play.__name__] = Scenario(play, libraries, on, alone)
        return play

    return register


def number(value: int) -> str:
    """A pattern for a number that is no part of an address or a fraction."""
    return rf"[^\w.]{value}(\.?[^\d.]|\.?$)"


def background(work: Callable[[], object]) -> None:
    threading.Thread(target=work, daemon=True).start()


@contextmanager
def carrying_on() -> Iterator[None]:
    """Logs an error and pauses, as a typical application does."""
    try:
        yield
    except Exception as error:
        print("application:", repr(error), flush=True)
        time.sleep(1)


class Scene:
    def __init__(self, staged: Scenario, library: Library, mark: int, serial: int, barrier: Barrier) -> None:
        self.staged, self.library, self.mark, self.barrier = staged, library, mark, barrier
        self.name = f"{staged.play.__name__}.{library}"
        # Names say nothing about the cause, so that they cannot match an expected fact by accident.
        self.topic, self.group = f"orders{serial}", f"billing{serial}"
        self.topic_pattern = self.topic
        self.home = self.bootstrap = staged.brokers[0].address()
        self.admin = AdminClient({"bootstrap.servers": self.home})
        self.label: dict[str, Any] = {"staged": " ".join((staged.play.__doc__ or "").split())}
        # Undoes a change to the broker, after the capture has ended.
        self.afterwards: Callable[[], object] = lambda: None
        # Files with TLS secrets. Those of the captured connections are saved.
        self.key_logs: list[Path] = []
        self._numbers = itertools.count(1)
        self._consumers: list[Consumer] = []
        self._file = WORK / f"{self.name}.pcap"

    def create(self, partitions: int = 1, replicas: list[list[int]] | None = None, **config: str) -> None:
        replicas = replicas or [[1]] * partitions
        topic = NewTopic(self.topic, len(replicas), replica_assignment=replicas, config=clients.dotted(config))
        self.admin.create_topics([topic])[self.topic].result()
        while self.topic not in self.admin.list_topics().topics:
            time.sleep(0.5)
        # The other brokers and the leaders need a moment more.
        time.sleep(2)
        described = self.admin.describe_topics(TopicCollection([self.topic]))[self.topic].result()
        # A capture that begins midstream may have only the id.
        self.topic_pattern += "|" + str(described.topic_id).replace("+", "-").replace("/", "_")

    def fill(self, records: int, size: int = 20) -> None:
        """Writes a backlog, outside the capture."""
        with network.unrecorded():
            writer = clients.RdProducer(self.topic, {"bootstrap_servers": self.home, "batch_num_messages": 10})
        for index in range(records):
            writer.send(f"key-{index}", f"{index:0{size}}")
        writer.close()

    def feed(self, pause: float = 0.3, size: int = 20) -> None:
        """Keeps writing, outside the capture."""
        with network.unrecorded():
            self.produce(pause, size, clients.LIBRDKAFKA, bootstrap_servers=self.home, linger_ms=200)

    def relay(self, forward: Callable[[int], bool] = lambda _: True, preamble: bytes = b"") -> None:
        """Puts a proxy between the clients and the broker."""
        self.bootstrap = f"127.0.{self.mark // 90}.{self.mark % 90 + 10}:9092"
        network.Relay(self.bootstrap, self.home, forward, preamble).start()

    def settings(self, role: str, settings: Settings) -> Settings:
        return {"bootstrap_servers": self.bootstrap, "client_id": f"{role}-{next(self._numbers)}"} | settings

    def producer(self, library: Library | None = None, **settings: Any) -> clients.Producer:
        return clients.producer(library or self.library, self.topic, self.settings("writer", settings))

    def transactional(self, **settings: Any) -> Producer:
        settings = {"transactional_id": f"{self.group}-tx"} | settings
        writer = Producer(clients.dotted(self.settings("writer", settings)))
        writer.init_transactions()
        return writer

    def consumer(self, library: Library | None = None, **settings: Any) -> Consumer:
        usual = {"group_id": self.group, "auto_offset_reset": "earliest", "auto_commit_interval_ms": 2000}
        reader = clients.consumer(library or self.library, self.topic, self.settings("reader", usual | settings))
        # A consumer that is garbage collected would leave its group before the capture ends.
        self._consumers.append(reader)
        return reader

    def produce(self, pause: float = 0.4, size: int = 20, library: Library | None = None, **settings: Any) -> None:
        """Starts an application that writes a record after each pause."""
        settings = self.settings("writer", settings)

        def application() -> None:
            writer = None
            for index in itertools.count():
                with carrying_on():
                    writer = writer or self.producer(library, **settings)
                    writer.send(f"key-{index % 12}", f"{index:0{size}}")
                    time.sleep(pause)

        background(application)

    def consume(
        self,
        handle: Callable[[Consumer, Position], object] = lambda *_: None,
        library: Library | None = None,
        **settings: Any,
    ) -> threading.Event:
        """Starts an application that handles records until the returned event is set."""
        settings, stop = self.settings("reader", settings), threading.Event()

        def application() -> None:
            reader = None
            while not stop.is_set():
                with carrying_on():
                    reader = reader or self.consumer(library, **settings)
                    if position := reader.poll():
                        handle(reader, position)
            if reader:
                reader.close()

        background(application)
        return stop

    def once(self, action: Callable[[], object]) -> None:
        """Does something once for the scenes of all libraries, when they have all come this far."""
        if self.barrier.wait() == 0:
            action()
        self.barrier.wait()

    def prepare(self) -> None:
        """Lets a later `record` capture the clients that start from now on, which it joins midstream."""
        network.set_mark(self.mark)

    def record(self, also: str = "", replication: bool = False) -> None:
        """Captures the clients that start from now on, unmarked packets that match a filter, and marked brokers."""
        packets = f"ip[8] = {self.mark}" + (f" or (ip[8] = {network.UNMARKED_TTL} and {also})" if also else "")
        if replication:
            packets += "".join(f" or (ip[8] = {broker.mark} and port 9092)" for broker in self.staged.brokers)
        self._capture = network.Capture(self._file, packets)
        network.set_mark(self.mark)

    def size(self) -> int:
        return self._file.stat().st_size

    def wait(self, seconds: float) -> None:
        """Waits for the first packet, since clients can take long to start, and then for some seconds."""
        file_header = 24
        while self.size() <= file_header:
            time.sleep(0.2)
        time.sleep(seconds)

    def midstream(self, after: float, then: float = 0) -> None:
        """Notes the second at which a late capture would begin."""
        self.wait(after)
        self.label["midstream"] = int(time.time())
        time.sleep(then)

    def expect(self, *facts: str, from_start: tuple[str, ...] = ()) -> None:
        """Sets the patterns that the first finding must match. A late capture cannot show those `from_start`."""
        self.label |= {"facts": facts, "factsFromStart": from_start}

    def expect_at(self, address: str, *facts: str, from_start: tuple[str, ...] = ()) -> None:
        self.expect(re.escape(address), *facts, from_start=from_start)

    def stop(self) -> None:
        """Ends the capture."""
        self._capture.stop()

    def save(self) -> None:
        self.stop()
        # The files further_tls.py and further_clients.py are both of the group "further".
        folder = CAPTURES / self.staged.play.__module__.split(".")[-1].split("_")[0]
        if self.key_logs:
            self._save_keys(KEY_LOGS / folder.name / f"{self.name}.keys")
        folder.mkdir(parents=True, exist_ok=True)
        subprocess.run(["zstd", "-qf15", self._file, "-o", folder / f"{self.name}.pcap.zst"], check=True)
        (WORK / f"{self.name}.json").write_text(json.dumps({f"{folder.name}/{self.name}": self.label}))

    def _save_keys(self, file: Path) -> None:
        packets = self._file.read_bytes()
        lines = [line for log in self.key_logs for line in log.read_text().splitlines()]
        secrets = [re.fullmatch(r"\w+ (?:Session-ID:)?([0-9a-fA-F]{64}) \S+", line) for line in lines]
        captured = dict.fromkeys(secret[0] for secret in secrets if secret and bytes.fromhex(secret[1]) in packets)
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text("".join(f"{line}\n" for line in captured))
        self.label["keylog"] = str(file.relative_to(HERE))

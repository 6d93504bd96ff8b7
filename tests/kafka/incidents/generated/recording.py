"""The truth of a recording, as it is stored beside its capture.

Times are seconds since the clients are ready. The truth covers the whole run, of which the capture is the
part from `begin` to `end`. The views of an environment can each begin later, and have only one host's connections.
"""

import dataclasses
import json
import lzma
import types
import typing
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from plan import NODES, Event, Plan

CAPTURE, TRUTH = "capture.pcap.zst", "truth.json.xz"
# The mark of the connections that a broker opens is this number plus its node id.
BROKER_MARK_BASE = 90


@dataclass(kw_only=True)
class Staged(Event):
    """An event with its real times."""

    began: float
    # When the target's process had ended.
    gone: float | None
    # When the event was complete, or its target was started again. None is after the recording.
    ended: float | None
    error: str | None


@dataclass
class Entry:
    """A line of a journal."""

    time: float
    # All clients: ready, sent, acknowledged, failed, got, processed, committed, error, closing or closed.
    # Pipelines: transaction or rewound. Streams: restoring or restored. Share groups: released.
    did: str
    record: str | None = None
    partition: int | None = None
    offset: int | None = None
    text: str | None = None
    # The topic of the partition. None stands for the orders.
    topic: str | None = None


@dataclass
class Run:
    """One process of a client."""

    name: str
    mark: int
    client_id: str
    group_id: str | None
    started: float
    killed: float | None
    journal: list[Entry]


@dataclass
class PartitionState:
    """A record of the controller's or ZooKeeper's log, applied to the previous state."""

    time: float
    topic: str
    partition: int
    leader: int
    epoch: int
    replicas: list[int]
    isr: list[int]
    elr: list[int]
    adding: list[int]
    removing: list[int]
    is_unclean: bool


@dataclass
class Decision:
    """A line that a coordinator logged about a group."""

    time: float
    group_id: str
    text: str


@dataclass
class Batch:
    offset: int
    epoch: int
    # The names. That of an invoice ends with those of its sources, as in "104.7<101.3+102.5".
    records: list[str]
    keys: list[str | None] = field(default_factory=list)
    codec: str = "none"
    # The bytes on the wire, and those of the keys and values.
    size: int = 0
    content_size: int = 0
    # Only for a batch of a transaction.
    producer_id: int | None = None
    # "commit" or "abort" for a control batch, which takes an offset and has no records.
    marker: str | None = None

    @property
    def end(self) -> int:
        return self.offset + (1 if self.marker else len(self.records))


@dataclass
class Acquired:
    """Offsets that a member of a share group has locked."""

    first: int
    last: int
    delivery_count: int


@dataclass
class Part:
    """One partition in an exchange."""

    partition: int
    error: int | None = None
    # The offset that is fetched, committed or assigned, or that a lookup found.
    offset: int | None = None
    high_watermark: int | None = None
    batches: list[Batch] = field(default_factory=list)
    # None stands for the orders.
    topic: str | None = None
    last_stable_offset: int | None = None
    acquired: list[Acquired] = field(default_factory=list)


@dataclass
class Exchange:
    """A request and its response, each with the times of its first and last byte."""

    api: int
    asking: float
    asked: float
    answering: float | None = None
    answered: float | None = None
    errors: list[int] = field(default_factory=list)
    throttle_ms: int = 0
    parts: list[Part] = field(default_factory=list)
    # Only for EndTxn.
    is_commit: bool | None = None


@dataclass
class Fragment:
    """The beginning of a request whose rest never came."""

    api: int
    asking: float
    size: int
    # Whether a later segment shows that more bytes were sent, which the network has lost.
    has_hole: bool


@dataclass
class Connection:
    # The mark of a run, of the administrator, or of a follower.
    mark: int
    port: int
    broker: int
    client_id: str | None = None
    opened: float | None = None
    accepted: float | None = None
    closed: float | None = None
    is_closed_by_broker: bool = False
    exchanges: list[Exchange] = field(default_factory=list)
    # When either side sent bytes or a SYN again.
    retransmissions: list[float] = field(default_factory=list)
    fragment: Fragment | None = None

    @property
    def caller(self) -> int | None:
        """The broker that opened it, or None for a client."""
        node = self.mark - BROKER_MARK_BASE
        return node if node in NODES else None

    def handshake(self) -> float:
        """The time from its first SYN to the SYN-ACK, or to the last repetition before its first request."""
        if self.opened is None or self.accepted is None:
            return 0
        asked = self.exchanges[0].asked if self.exchanges else self.closed or self.accepted
        return max([self.accepted, *(time for time in self.retransmissions if time <= asked)]) - self.opened


@dataclass
class Topic:
    name: str
    id: str


@dataclass
class Recording:
    plan: Plan
    # The orders.
    topic: str
    topic_id: str
    # The Unix time of second 0.
    origin: float
    begin: float
    end: float
    events: list[Staged]
    runs: list[Run]
    states: list[PartitionState]
    decisions: list[Decision]
    connections: list[Connection]
    # The payments, the invoices and the changelogs.
    other_topics: list[Topic] = field(default_factory=list)

    def topics(self) -> list[Topic]:
        return [Topic(self.topic, self.topic_id), *self.other_topics]

    def files(self) -> list[str]:
        return [view.file for view in self.plan.environment.views] if self.plan.environment else [CAPTURE]


def save(recording: Recording, folder: Path) -> None:
    text = json.dumps(dataclasses.asdict(recording), separators=(",", ":"))
    (folder / TRUTH).write_bytes(lzma.compress(text.encode()))


def load(folder: Path) -> Recording:
    recording: Recording = convert(Recording, json.loads(lzma.decompress((folder / TRUTH).read_bytes())))
    return recording


def convert(kind: Any, value: Any) -> Any:
    """Turns JSON into a value of the given type."""
    if value is None:
        return None
    if isinstance(kind, types.UnionType):
        return convert(typing.get_args(kind)[0], value)
    if typing.get_origin(kind) is list:
        return [convert(typing.get_args(kind)[0], each) for each in value]
    if isinstance(kind, type) and dataclasses.is_dataclass(kind):
        kinds = {each.name: each.type for each in dataclasses.fields(kind)}
        return kind(**{name: convert(kinds[name], each) for name, each in value.items()})
    return kind(value)

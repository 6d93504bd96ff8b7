"""Random traffic whose rows are known without kdissect: a capture, and the same facts in SQLite.

Messages have several topics, groups or transactions. Responses list them in another order than their requests, some
partitions fail, some requests get no response, and topic ids are named only in the middle of the capture.
"""

import gzip
import json
import random
import sqlite3
import struct
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field, replace

TOPICS = ["orders", "payments", "stock"]
GROUPS = ["billing", "audit", "search"]
TRANSACTIONS = ["tx-red", "tx-blue"]
CLIENTS = ["kiln", "wheel", "glazer"]
MEMBERS = ["first-one", "second-one"]
REPLICAS = [-1, 2]
KEYS = ["cup", "bowl", "plate"]
ERRORS = {"REQUEST_TIMED_OUT": 7, "MESSAGE_TOO_LARGE": 10, "NOT_COORDINATOR": 16}
NO_TAGS = b"\0"
NULL = b"\0"

SCHEMA = """
CREATE TABLE messages (number INTEGER PRIMARY KEY, request, response, direction, api, client_id, acks, member_id, size,
                       latency, replica_id);
CREATE TABLE parts (id INTEGER PRIMARY KEY, message, topic, partition, grp, txn, error, offset, fetch_offset, records,
                    text);
CREATE TABLE records (id INTEGER PRIMARY KEY, message, part, key, amount, trace, offset, compression, text);
CREATE INDEX parts_of_message ON parts (message);
CREATE INDEX records_of_message ON records (message);
CREATE INDEX records_of_part ON records (part);
"""


@dataclass(frozen=True)
class Record:
    key: str | None
    amount: int | None
    trace: str | None


@dataclass(frozen=True)
class Batch:
    compression: str
    offset: int
    records: list[Record]


@dataclass(frozen=True)
class Part:
    """A partition, or all of a message that has none."""

    topic: str | None = None
    partition: int | None = None
    group: str | None = None
    transaction: str | None = None
    error: str | None = None
    offset: int | None = None
    batches: list[Batch] | None = None

    @property
    def code(self) -> int:
        return ERRORS[self.error] if self.error else 0


@dataclass(frozen=True)
class Half:
    body: bytes
    parts: list[Part] = field(default_factory=lambda: [Part()])
    acks: int | None = None
    member_id: str | None = None
    # A response can belong to a group that only its request names.
    names_groups: bool = True
    replica_id: int | None = None
    tags: bytes = NO_TAGS


@dataclass(frozen=True)
class Exchange:
    api: str
    key: int
    version: int
    request: Half
    response: Half | None


def uvarint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + uvarint(number >> 7)


def compact(content: bytes) -> bytes:
    return uvarint(len(content) + 1) + content


def string(text: str | None) -> bytes:
    return NULL if text is None else compact(text.encode())


def in_record(text: str | None) -> bytes:
    return b"\x01" if text is None else uvarint(2 * len(text)) + text.encode()


def array(elements: Iterable[bytes]) -> bytes:
    listed = list(elements)
    return uvarint(len(listed) + 1) + b"".join(listed)


def crc32c(content: bytes) -> int:
    crc = 0xFFFFFFFF
    for byte in content:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def encode_batch(batch: Batch) -> bytes:
    content = b""
    for delta, record in enumerate(batch.records):
        value = json.dumps({} if record.amount is None else {"amount": record.amount})
        headers = b"\0" if record.trace is None else b"\x02" + in_record("trace") + in_record(record.trace)
        fields = b"\0\0" + uvarint(2 * delta) + in_record(record.key) + in_record(value) + headers
        content += uvarint(2 * len(fields)) + fields
    is_compressed = batch.compression == "gzip"
    count = len(batch.records)
    time = 1_700_000_000_000
    checked = struct.pack(">hiqqqhii", is_compressed, count - 1, time, time, -1, -1, -1, count)
    checked += gzip.compress(content, mtime=0) if is_compressed else content
    return struct.pack(">qiibI", batch.offset, len(checked) + 9, 0, 2, crc32c(checked)) + checked


def records_field(part: Part) -> bytes:
    return compact(b"".join(map(encode_batch, part.batches or [])))


def topic_id(topic: str | None) -> bytes:
    return bytes([1 + TOPICS.index(topic or "")]) * 16


def divided(parts: list[Part], name_of: Callable[[Part], str | None]) -> list[tuple[str | None, list[Part]]]:
    return [(name, [part for part in parts if name_of(part) == name]) for name in dict.fromkeys(map(name_of, parts))]


def topics(parts: list[Part], encode: Callable[[Part], bytes], has_ids: bool = False) -> bytes:
    spell = topic_id if has_ids else string
    by_topic = divided(parts, lambda part: part.topic)
    return array(spell(topic) + array(map(encode, own)) + NO_TAGS for topic, own in by_topic)


def index(part: Part) -> bytes:
    return struct.pack(">i", part.partition)


def index_and_error(part: Part) -> bytes:
    return struct.pack(">ih", part.partition, part.code) + NO_TAGS


class Model:
    """Makes exchanges. The parts of each message are in the order of their bytes."""

    def __init__(self, rng: random.Random) -> None:
        self.rng = rng

    def some(self, names: list[str]) -> list[str]:
        return self.rng.sample(names, self.rng.randint(1, len(names)))

    def partitions(self, group: str | None = None, transaction: str | None = None) -> list[Part]:
        return [
            Part(topic, partition, group, transaction)
            for topic in self.some(TOPICS)
            for partition in self.rng.sample(range(3), self.rng.randint(1, 2))
        ]

    def error(self) -> str | None:
        return self.rng.choice(list(ERRORS)) if self.rng.random() < 0.25 else None

    def answers(self, parts: list[Part]) -> list[Part]:
        ordered = parts[::-1] if self.rng.random() < 0.7 else parts
        return [replace(part, error=self.error(), offset=None, batches=None) for part in ordered]

    def with_offsets(self, parts: list[Part]) -> list[Part]:
        return [replace(part, offset=self.rng.randrange(5)) for part in parts]

    def batches(self, step: int) -> list[Batch]:
        choose = self.rng.choice
        batches = []
        for place in range(self.rng.randint(1, 2)):
            records = [
                Record(choose([*KEYS, None]), choose([None, 0, 1, 200]), choose([None, "", "traced"]))
                for _ in range(self.rng.randint(1, 3))
            ]
            batches.append(Batch(choose(["none", "gzip"]), step * place, records))
        return batches

    def produce(self) -> Exchange:
        version = self.rng.choice([9, 13])
        acks = self.rng.choice([-1, -1, 1, 1, 0])
        sent = [replace(part, batches=self.batches(0)) for part in self.partitions()]
        results = self.with_offsets(self.answers(sent))

        def result(part: Part) -> bytes:
            return struct.pack(">ihqqq", part.partition, part.code, part.offset, -1, 0) + array([]) + NULL + NO_TAGS

        data = topics(sent, lambda part: index(part) + records_field(part) + NO_TAGS, version == 13)
        request = Half(NULL + struct.pack(">hi", acks, 30_000) + data, sent, acks)
        response = Half(topics(results, result, version == 13) + bytes(4), results)
        return Exchange("Produce", 0, version, request, response if acks else None)

    def fetch(self) -> Exchange:
        version = self.rng.choice([12, 13, 15, 15])
        replica = self.rng.choice(REPLICAS)
        asked = self.with_offsets(self.partitions())
        results = [
            replace(part, batches=[]) if part.error or self.rng.random() < 0.3
            else replace(part, batches=self.batches(3), offset=0)
            for part in self.answers(asked)
        ]

        def position(part: Part) -> bytes:
            return struct.pack(">iiqiqi", part.partition, -1, part.offset, -1, -1, 1 << 20) + NO_TAGS

        def result(part: Part) -> bytes:
            figures = struct.pack(">ihqqq", part.partition, part.code, 9, 9, 0) + NULL + struct.pack(">i", -1)
            return figures + records_field(part) + NO_TAGS

        body = struct.pack(">iiibii", 500, 1, 1 << 20, 0, 0, -1)
        body += topics(asked, position, version >= 13) + array([]) + string("")
        tags = NO_TAGS
        if version < 15:
            body = struct.pack(">i", replica) + body
        elif replica >= 0:
            state = struct.pack(">iq", replica, 7) + NO_TAGS
            tags = uvarint(1) + uvarint(1) + uvarint(len(state)) + state
        request = Half(body, asked, replica_id=replica, tags=tags)
        return Exchange("Fetch", 1, version, request, Half(bytes(10) + topics(results, result, version >= 13), results))

    def offset_fetch(self) -> Exchange:
        asked = [part for group in self.some(GROUPS) for part in self.partitions(group)]
        # Here it is the whole group that fails.
        errors: dict[str | None, str | None] = {group: self.error() for group in GROUPS}
        results = [replace(part, error=errors[part.group]) for part in self.with_offsets(self.answers(asked))]

        def result(part: Part) -> bytes:
            return struct.pack(">iqi", part.partition, part.offset, -1) + string("") + bytes(2) + NO_TAGS

        request = array(
            string(group) + topics(own, index) + NO_TAGS for group, own in divided(asked, lambda part: part.group)
        )
        response = array(
            string(group) + topics(own, result) + struct.pack(">h", own[0].code) + NO_TAGS
            for group, own in divided(results, lambda part: part.group)
        )
        return Exchange("OffsetFetch", 9, 8, Half(request + b"\0", asked), Half(bytes(4) + response, results))

    def offset_commit(self) -> Exchange:
        group = self.rng.choice(GROUPS)
        member = self.rng.choice(MEMBERS)
        sent = self.with_offsets(self.partitions(group))
        results = self.answers(sent)
        data = topics(sent, lambda part: struct.pack(">iqi", part.partition, part.offset, -1) + NULL + NO_TAGS)
        request = Half(string(group) + struct.pack(">i", 1) + string(member) + NULL + data, sent, member_id=member)
        response = Half(bytes(4) + topics(results, index_and_error), results, names_groups=False)
        return Exchange("OffsetCommit", 8, 8, request, response)

    def add_partitions(self) -> Exchange:
        sent = [part for name in self.some(TRANSACTIONS) for part in self.partitions(transaction=name)]
        results = self.answers(sent)
        request = array(
            string(name) + struct.pack(">qh?", 7, 0, True) + topics(own, index) + NO_TAGS
            for name, own in divided(sent, lambda part: part.transaction)
        )
        response = array(
            string(name) + topics(own, index_and_error) + NO_TAGS
            for name, own in divided(results, lambda part: part.transaction)
        )
        return Exchange("AddPartitionsToTxn", 24, 4, Half(request, sent), Half(bytes(6) + response, results))

    def leave_group(self) -> Exchange:
        whole = Part(group=self.rng.choice(GROUPS))
        member = self.rng.choice(MEMBERS)
        result = replace(whole, error=self.error())
        request = Half(string(whole.group) + array([string(member) + NULL + NULL + NO_TAGS]), [whole], member_id=member)
        response = Half(struct.pack(">ih", 0, result.code) + array([]), [result], names_groups=False)
        return Exchange("LeaveGroup", 13, 5, request, response)

    def metadata(self) -> Exchange:
        partition = struct.pack(">hiii", 0, 0, 1, 0) + 2 * array([struct.pack(">i", 1)]) + array([]) + NO_TAGS
        named = array(
            bytes(2) + string(topic) + topic_id(topic) + b"\0" + array([partition]) + bytes(4) + NO_TAGS
            for topic in TOPICS
        )
        response = Half(bytes(4) + array([]) + NULL + bytes(4) + named, [Part(topic, 0) for topic in TOPICS])
        return Exchange("Metadata", 3, 12, Half(NULL + b"\0\0"), response)

    def exchanges(self) -> list[Exchange]:
        makers = 6 * [self.produce] + 4 * [self.fetch] + [self.metadata]
        makers += 2 * [self.offset_fetch, self.offset_commit, self.add_partitions, self.leave_group]
        self.rng.shuffle(makers)
        return [make() for make in makers]


class Traffic:
    """Each client has a connection, and a packet passes every millisecond."""

    def __init__(self, rng: random.Random) -> None:
        self.database = sqlite3.connect(":memory:")
        self.database.executescript(SCHEMA)
        self.capture = struct.pack("<IHHiIII", 0xA1B2C3D4, 2, 4, 0, 0, 65535, 101)
        self.packets = 0
        self.messages = 0
        self.sequences = {(client, is_request): 1000 for client in CLIENTS for is_request in (True, False)}
        for client in CLIENTS:
            self.packet(client, True, b"", 0x02)
            self.packet(client, False, b"", 0x12)
        model = Model(rng)
        exchanges = model.exchanges()
        while exchanges:
            clients = model.some(CLIENTS)[: len(exchanges)]
            started = [(client, exchanges.pop()) for client in clients]
            numbers = {client: self.send(client, exchange, exchange.request) for client, exchange in started}
            rng.shuffle(started)
            for client, exchange in started:
                if exchange.response:
                    self.send(client, exchange, exchange.response, numbers[client])
        unanswered = model.produce()
        self.send(CLIENTS[0], unanswered, unanswered.request)

    def packet(self, client: str, is_request: bool, payload: bytes, flags: int = 0x18) -> None:
        ends = [(bytes([10, 0, 0, 1]), 40_000 + CLIENTS.index(client)), (bytes([10, 0, 0, 2]), 9092)]
        (source, source_port), (destination, port) = ends if is_request else ends[::-1]
        sequences = self.sequences[client, is_request], self.sequences[client, not is_request]
        self.sequences[client, is_request] += len(payload) or 1
        tcp = struct.pack(">HHIIBBHHH", source_port, port, *sequences, 0x50, flags, 65535, 0, 0) + payload
        ip = struct.pack(">BBHHHBBH", 0x45, 0, 20 + len(tcp), self.packets, 0, 64, 6, 0) + source + destination + tcp
        self.packets += 1
        self.capture += struct.pack("<IIII", 1_700_000_000, 1000 * self.packets, len(ip), len(ip)) + ip

    def send(self, client: str, exchange: Exchange, half: Half, answers: int | None = None) -> int:
        self.messages += 1
        number = self.messages
        if answers:
            header = struct.pack(">i", answers)
        else:
            header = struct.pack(">hhih", exchange.key, exchange.version, number, len(client)) + client.encode()
        content = header + NO_TAGS + half.body + half.tags
        self.packet(client, not answers, struct.pack(">i", len(content)) + content)

        direction = "response" if answers else "request"
        latency = 1_000_000 * (number - answers) if answers else None
        facts = [direction, exchange.api, client, half.acks, half.member_id, len(content) + 4, latency, half.replica_id]
        self.insert("messages", number, answers or number, None, *facts)
        self.database.execute("UPDATE messages SET response = ? WHERE request = ?", (number, answers))
        for part in half.parts:
            words = [part.topic, part.transaction, part.error, half.member_id]
            words += [part.group if half.names_groups else None, None if answers else client]
            fetch_offset = part.offset if exchange.api == "Fetch" and not answers else None
            self.insert_part(part, fetch_offset, " ".join(filter(None, words)), has_offsets=bool(answers))
        return number

    def insert_part(self, part: Part, fetch_offset: int | None, text: str, has_offsets: bool) -> None:
        count = None if part.batches is None else sum(len(batch.records) for batch in part.batches)
        place = [self.messages, part.topic, part.partition, part.group, part.transaction]
        row = self.insert("parts", None, *place, part.error, part.offset, fetch_offset, count, text)
        for batch in part.batches or []:
            for offset, record in enumerate(batch.records, batch.offset):
                content = [record.key, record.amount, record.trace, offset if has_offsets else None, batch.compression]
                self.insert("records", None, self.messages, row, *content, f"{record.key or ''} {record.trace or ''}")

    def insert(self, table: str, *values: object) -> int | None:
        return self.database.execute(f"INSERT INTO {table} VALUES ({','.join('?' * len(values))})", values).lastrowid

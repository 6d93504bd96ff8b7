"""What each process exchanged with the brokers, decoded by kafka-python and not by the program under test.

A journal has only what a library hands to its application. This adds what libraries keep to
themselves: retries, records that were fetched and dropped, and automatic commits. It also shows which of
these a capture covers.
"""

import re
import struct
from collections.abc import Iterable, Iterator
from typing import Any

from kafka.protocol import admin, consumer, metadata, producer
from kafka.protocol.api_message import ApiMessage
from kafka.record import MemoryRecords

import by_hand
from packets import FIN, RST, SYN, Frame, Packet, Stream
from recording import Batch, Connection, Exchange, Part

PRODUCE, FETCH, LIST_OFFSETS, OFFSET_COMMIT, OFFSET_FETCH, API_VERSIONS, CONSUMER_HEARTBEAT = 0, 1, 2, 8, 9, 18, 68
END_TXN, TXN_OFFSET_COMMIT, SHARE_HEARTBEAT, SHARE_FETCH, SHARE_ACKNOWLEDGE, STREAMS_HEARTBEAT = 26, 28, 76, 78, 79, 88
CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]
# A value begins with the name of its record. In a changelog, it can also be a number or follow a prefix.
NAME = re.compile(rb"\d+\.\d+[\d.<+]*(?= )")
# The offsets of a fetch session, by topic and partition.
Session = dict[tuple[str, int], int]
MESSAGES: list[Any] = [
    each
    for module in (admin, consumer, metadata, producer)
    for each in vars(module).values()
    if isinstance(each, type) and issubclass(each, ApiMessage) and each is not ApiMessage
]
# By API key, and whether it is the request.
CLASSES = {(each.API_KEY, each.is_request()): each for each in MESSAGES}


class Conversation:
    """The decoding of one connection."""

    def __init__(self, connection: Connection, topics: dict[bytes, str], sessions: dict[Any, Session]):
        self.connection = connection
        # The names of the recording's topics, by their ids and by their encoded names.
        self.topics = topics
        self.requests, self.responses = Stream(), Stream()
        self.waiting: dict[int, tuple[Exchange, int]] = {}
        # A fetch session does not repeat the offsets that have not changed, and can outlive its connection.
        self.fetch_offsets = sessions.setdefault((connection.mark, connection.broker), {})

    def add(self, packet: Packet) -> None:
        connection = self.connection
        if packet.flags & SYN and not packet.is_request:
            connection.accepted = connection.accepted or packet.time
        if packet.flags & (FIN | RST) and connection.closed is None:
            connection.closed, connection.is_closed_by_broker = packet.time, not packet.is_request
        if (self.requests if packet.is_request else self.responses).is_retransmission(packet):
            connection.retransmissions.append(packet.time)
        if packet.is_request:
            for frame in self.requests.add(packet):
                self._request(frame)
        else:
            for frame in self.responses.add(packet):
                self._response(frame)

    def finish(self) -> None:
        """Notes the start of a request or a response that never arrived completely."""
        self.connection.fragment = self.requests.fragment()
        partial = self.responses.pending
        if len(partial) >= 8 and (waiting := self.waiting.get(int.from_bytes(partial[4:8], signed=True))):
            waiting[0].answering = self.responses.pending_since

    def _request(self, frame: Frame) -> None:
        api, version, correlation, length = struct.unpack_from("!hhih", frame.body)
        self.connection.client_id = frame.body[10 : 10 + length].decode()
        exchange = Exchange(api, frame.first, frame.last)
        self.connection.exchanges.append(exchange)
        self.waiting[correlation] = (exchange, version)
        if api == TXN_OFFSET_COMMIT:
            for row in by_hand.txn_offset_commit_request(frame.body, version):
                exchange.parts.append(Part(row.partition, offset=row.offset, topic=self.topics[row.topic]))
        if api not in (PRODUCE, FETCH, OFFSET_COMMIT, END_TXN):
            return
        request = CLASSES[api, True].decode(frame.body, version=version, header=True)
        if api == PRODUCE:
            for topic, each in self._partitions(request.topic_data, "partition_data"):
                exchange.parts.append(Part(each.index, batches=batches(each.records), topic=topic))
        elif api == OFFSET_COMMIT:
            for topic, each in self._partitions(request.topics):
                exchange.parts.append(Part(each.partition_index, offset=each.committed_offset, topic=topic))
        elif api == END_TXN:
            exchange.is_commit = request.committed
        else:
            if request.session_epoch <= 0:
                self.fetch_offsets.clear()
            for forgotten in self._partitions(request.forgotten_topics_data or []):
                self.fetch_offsets.pop(forgotten, None)
            for topic, each in self._partitions(request.topics):
                self.fetch_offsets[topic, each.partition] = each.fetch_offset
            for (topic, partition), offset in self.fetch_offsets.items():
                exchange.parts.append(Part(partition, offset=offset, topic=topic))

    def _response(self, frame: Frame) -> None:
        correlation = int.from_bytes(frame.body[:4], signed=True)
        if correlation not in self.waiting:
            return
        exchange, version = self.waiting.pop(correlation)
        exchange.answering, exchange.answered = frame.first, frame.last
        if exchange.api in (API_VERSIONS, CONSUMER_HEARTBEAT, SHARE_HEARTBEAT, STREAMS_HEARTBEAT):
            # kafka-python lacks the heartbeats, and the newest version of ApiVersions.
            at = 4 if exchange.api == API_VERSIONS else 9
            if code := int.from_bytes(frame.body[at : at + 2], signed=True):
                exchange.errors = [code]
            return
        if exchange.api == TXN_OFFSET_COMMIT:
            self._outcomes_by_hand(exchange, by_hand.txn_offset_commit_response(frame.body, version))
            return
        if exchange.api in (SHARE_FETCH, SHARE_ACKNOWLEDGE):
            self._outcomes_by_hand(exchange, by_hand.share_response(frame.body, version, exchange.api == SHARE_FETCH))
            return
        if exchange.api in by_hand.CONTROL_APIS:
            exchange.errors = [code for code in by_hand.control_errors(frame.body, exchange.api, version) if code]
            return
        decoder = CLASSES.get((exchange.api, False))
        if not decoder or version > decoder.max_version:
            return
        response = decoder.decode(frame.body, version=version, header=True)
        exchange.errors = list(error_codes(response.to_dict(json=False)))
        exchange.throttle_ms = getattr(response, "throttle_time_ms", 0) or 0
        self._outcomes(exchange, response, version)

    def _outcomes(self, exchange: Exchange, response: Any, version: int) -> None:
        if exchange.api == PRODUCE:
            for topic, each in self._partitions(response.responses, "partition_responses"):
                part = part_of(exchange, topic, each.index)
                part.error, part.offset = each.error_code, each.base_offset
        elif exchange.api == OFFSET_COMMIT:
            for topic, each in self._partitions(response.topics):
                part_of(exchange, topic, each.partition_index).error = each.error_code
        elif exchange.api == FETCH:
            for topic, each in self._partitions(response.responses):
                part = part_of(exchange, topic, each.partition_index)
                part.error, part.high_watermark = each.error_code, each.high_watermark
                part.last_stable_offset = each.last_stable_offset
                part.batches = batches(each.records)
        elif exchange.api == LIST_OFFSETS:
            for topic, each in self._partitions(response.topics):
                part = part_of(exchange, topic, each.partition_index)
                part.error, part.offset = each.error_code, each.offset
        elif exchange.api == OFFSET_FETCH:
            for topic, each in self._partitions(response.groups[0].topics if version >= 8 else response.topics):
                part = part_of(exchange, topic, each.partition_index)
                part.error, part.offset = each.error_code, each.committed_offset

    def _outcomes_by_hand(self, exchange: Exchange, response: by_hand.Response) -> None:
        exchange.throttle_ms = response.throttle_ms
        codes = [response.error] + [code for row in response.rows for code in row.errors]
        exchange.errors = [code for code in codes if code]
        for row in response.rows:
            part = part_of(exchange, self.topics[row.topic], row.partition)
            part.error = row.errors[0]
            part.batches = batches(row.records)
            part.acquired = row.acquired

    def _partitions(self, topics: Iterable[Any], name: str = "partitions") -> Iterator[tuple[str, Any]]:
        for topic in topics:
            own_name = getattr(topic, "name", None) or getattr(topic, "topic", None)
            topic_id = getattr(topic, "topic_id", None)
            key = own_name.encode() if own_name else topic_id and topic_id.bytes
            if key in self.topics:
                yield from ((self.topics[key], each) for each in getattr(topic, name))


def part_of(exchange: Exchange, topic: str, partition: int) -> Part:
    """Finds the part that the request has begun, or adds one."""
    for part in exchange.parts:
        if (part.topic, part.partition) == (topic, partition):
            return part
    exchange.parts.append(Part(partition, topic=topic))
    return exchange.parts[-1]


def batches(data: bytes | None) -> list[Batch]:
    found, records = [], MemoryRecords(bytes(data or b""))
    while stored := records.next_batch():
        batch = Batch(stored.base_offset, stored.leader_epoch, [], codec=CODECS[stored.compression_type])
        batch.size = stored.size_in_bytes
        if stored.is_transactional:
            batch.producer_id = stored.producer_id
        for record in stored:
            if stored.is_control_batch:
                batch.marker = "commit" if record.commit else "abort"
                continue
            key, value = bytes(record.key or b""), bytes(record.value or b"")
            name = NAME.search(value)
            batch.records.append(name[0].decode() if name else value[:16].hex())
            batch.keys.append(key.decode("latin-1") or None)
            batch.content_size += len(key) + len(value)
        found.append(batch)
    return found


def error_codes(value: object) -> Iterator[int]:
    if isinstance(value, list):
        for each in value:
            yield from error_codes(each)
    elif isinstance(value, dict):
        if value.get("error_code"):
            yield value["error_code"]
        yield from error_codes(list(value.values()))


def read(packets: Iterable[Packet], topic_ids: dict[str, bytes]) -> list[Connection]:
    topics = {key: name for name, topic_id in topic_ids.items() for key in (topic_id, name.encode())}
    conversations: list[Conversation] = []
    current: dict[tuple[str, int, int], Conversation] = {}
    sessions: dict[Any, Session] = {}
    for packet in packets:
        key = (packet.client_host, packet.client_port, packet.broker)
        is_opening = packet.is_request and bool(packet.flags & SYN)
        if key not in current or is_opening and current[key].connection.closed is not None:
            opened = packet.time if is_opening else None
            connection = Connection(packet.mark, packet.client_port, packet.broker, opened=opened)
            current[key] = Conversation(connection, topics, sessions)
            conversations.append(current[key])
        current[key].add(packet)
    for conversation in conversations:
        conversation.finish()
    return [each.connection for each in conversations]

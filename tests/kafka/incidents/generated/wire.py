"""What each process exchanged with the brokers, decoded by kafka-python and not by the program under test.

A journal has only what a library hands to its application. This adds what libraries keep to
themselves: retries, records that were fetched and dropped, and automatic commits. It also shows which of
these a capture covers.
"""

import struct
from collections.abc import Iterable, Iterator
from typing import Any

from kafka.protocol import admin, consumer, metadata, producer
from kafka.protocol.api_message import ApiMessage
from kafka.record import MemoryRecords

from packets import FIN, RST, SYN, Frame, Packet, Stream
from recording import Batch, Connection, Exchange, Part

PRODUCE, FETCH, LIST_OFFSETS, OFFSET_COMMIT, OFFSET_FETCH, API_VERSIONS, CONSUMER_HEARTBEAT = 0, 1, 2, 8, 9, 18, 68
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

    def __init__(self, connection: Connection, topic: str, topic_id: bytes, sessions: dict[Any, dict[int, int]]):
        self.connection, self.topic, self.topic_id = connection, topic, topic_id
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
        if packet.is_request:
            for frame in self.requests.add(packet):
                self._request(frame)
        else:
            for frame in self.responses.add(packet):
                self._response(frame)

    def finish(self) -> None:
        """Notes the start of a response that never arrived completely."""
        partial = self.responses.pending
        if len(partial) >= 8 and (waiting := self.waiting.get(int.from_bytes(partial[4:8], signed=True))):
            waiting[0].answering = self.responses.pending_since

    def _request(self, frame: Frame) -> None:
        api, version, correlation, length = struct.unpack_from("!hhih", frame.body)
        self.connection.client_id = frame.body[10 : 10 + length].decode()
        exchange = Exchange(api, frame.first, frame.last)
        self.connection.exchanges.append(exchange)
        self.waiting[correlation] = (exchange, version)
        if api not in (PRODUCE, FETCH, OFFSET_COMMIT):
            return
        request = CLASSES[api, True].decode(frame.body, version=version, header=True)
        if api == PRODUCE:
            for each in self._partitions(request.topic_data, "partition_data"):
                exchange.parts.append(Part(each.index, batches=batches(each.records)))
        elif api == OFFSET_COMMIT:
            for each in self._partitions(request.topics):
                exchange.parts.append(Part(each.partition_index, offset=each.committed_offset))
        else:
            if request.session_epoch <= 0:
                self.fetch_offsets.clear()
            for forgotten in self._partitions(request.forgotten_topics_data or []):
                self.fetch_offsets.pop(forgotten, None)
            self.fetch_offsets.update({each.partition: each.fetch_offset for each in self._partitions(request.topics)})
            exchange.parts = [Part(partition, offset=offset) for partition, offset in self.fetch_offsets.items()]

    def _response(self, frame: Frame) -> None:
        correlation = int.from_bytes(frame.body[:4], signed=True)
        if correlation not in self.waiting:
            return
        exchange, version = self.waiting.pop(correlation)
        exchange.answering, exchange.answered = frame.first, frame.last
        if exchange.api in (API_VERSIONS, CONSUMER_HEARTBEAT):
            # kafka-python lacks the second, and the newest version of the first.
            at = 4 if exchange.api == API_VERSIONS else 9
            if code := int.from_bytes(frame.body[at : at + 2], signed=True):
                exchange.errors = [code]
            return
        decoder = CLASSES.get((exchange.api, False))
        if not decoder or version > decoder.max_version:
            return
        response = decoder.decode(frame.body, version=version, header=True)
        exchange.errors = list(error_codes(response.to_dict(json=False)))
        exchange.throttle_ms = getattr(response, "throttle_time_ms", 0) or 0
        self._outcomes(exchange, response, version)

    def _outcomes(self, exchange: Exchange, response: Any, version: int) -> None:
        parts = {part.partition: part for part in exchange.parts}
        if exchange.api == PRODUCE:
            for each in self._partitions(response.responses, "partition_responses"):
                parts[each.index].error, parts[each.index].offset = each.error_code, each.base_offset
        elif exchange.api == OFFSET_COMMIT:
            for each in self._partitions(response.topics):
                parts[each.partition_index].error = each.error_code
        elif exchange.api == FETCH:
            for each in self._partitions(response.responses):
                part = parts.setdefault(each.partition_index, Part(each.partition_index))
                part.error, part.high_watermark = each.error_code, each.high_watermark
                part.batches = batches(each.records)
        elif exchange.api == LIST_OFFSETS:
            for each in self._partitions(response.topics):
                parts[each.partition_index] = Part(each.partition_index, each.error_code, each.offset)
        elif exchange.api == OFFSET_FETCH:
            for each in self._partitions(response.groups[0].topics if version >= 8 else response.topics):
                parts[each.partition_index] = Part(each.partition_index, each.error_code, each.committed_offset)
        exchange.parts = list(parts.values())

    def _partitions(self, topics: Iterable[Any], name: str = "partitions") -> Iterator[Any]:
        for topic in topics:
            names = (getattr(topic, "name", None), getattr(topic, "topic", None))
            topic_id = getattr(topic, "topic_id", None)
            if self.topic in names or topic_id and topic_id.bytes == self.topic_id:
                yield from getattr(topic, name)


def batches(data: bytes | None) -> list[Batch]:
    found, records = [], MemoryRecords(bytes(data or b""))
    while batch := records.next_batch():
        # Each value begins with the record's name.
        names = [bytes(record.value).split()[0].decode() for record in batch]
        found.append(Batch(batch.base_offset, batch.leader_epoch, names))
    return found


def error_codes(value: object) -> Iterator[int]:
    if isinstance(value, list):
        for each in value:
            yield from error_codes(each)
    elif isinstance(value, dict):
        if value.get("error_code"):
            yield value["error_code"]
        yield from error_codes(list(value.values()))


def read(packets: Iterable[Packet], topic: str, topic_id: bytes) -> list[Connection]:
    conversations: list[Conversation] = []
    current: dict[tuple[int, int], Conversation] = {}
    sessions: dict[Any, dict[int, int]] = {}
    for packet in packets:
        key = (packet.client_port, packet.broker)
        is_opening = packet.is_request and bool(packet.flags & SYN)
        if key not in current or is_opening and current[key].connection.closed is not None:
            connection = Connection(packet.mark, *key, opened=packet.time if is_opening else None)
            current[key] = Conversation(connection, topic, topic_id, sessions)
            conversations.append(current[key])
        current[key].add(packet)
    for conversation in conversations:
        conversation.finish()
    return [each.connection for each in conversations]

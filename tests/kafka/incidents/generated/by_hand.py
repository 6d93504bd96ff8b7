"""The messages that kafka-python lacks, decoded as far as the truth needs them. All are flexible versions."""

from collections.abc import Iterator
from dataclasses import dataclass, field

from metadata_log import Cursor
from recording import Acquired

LEADER_AND_ISR, STOP_REPLICA, UPDATE_METADATA, CONTROLLED_SHUTDOWN, ALTER_PARTITION = 4, 5, 6, 7, 56
CONTROL_APIS = (LEADER_AND_ISR, STOP_REPLICA, UPDATE_METADATA, CONTROLLED_SHUTDOWN, ALTER_PARTITION)


class Message(Cursor):
    def number(self, size: int) -> int:
        return int.from_bytes(self.read(size), signed=True)

    def compact(self) -> bytes:
        return self.read(max(0, self.varint() - 1))

    def structs(self) -> Iterator[None]:
        """Steps through an array. The caller reads the fields of each element, and this skips its tags."""
        for _ in range(self.varint() - 1):
            yield
            self.tags()


@dataclass
class Row:
    """One partition in a message."""

    # The name or the id.
    topic: bytes
    partition: int
    errors: list[int] = field(default_factory=list)
    offset: int | None = None
    records: bytes = b""
    acquired: list[Acquired] = field(default_factory=list)


@dataclass
class Response:
    throttle_ms: int
    error: int = 0
    rows: list[Row] = field(default_factory=list)


def request_body(frame: bytes) -> Message:
    message = Message(frame[8:])
    _client_id = message.read(max(0, message.number(2)))
    message.tags()
    return message


def response_body(frame: bytes) -> Message:
    message = Message(frame[4:])
    message.tags()
    return message


def txn_offset_commit_request(frame: bytes, version: int) -> Iterator[Row]:
    message = request_body(frame)
    _transactional_id, _group = message.compact(), message.compact()
    _producer_and_generation = message.read(8 + 2 + 4)
    _member, _instance = message.compact(), message.compact()
    for _ in message.structs():
        topic = message.read(16) if version >= 6 else message.compact()
        for _ in message.structs():
            yield Row(topic, message.integer(), offset=message.number(8))
            _leader_epoch, _metadata = message.integer(), message.compact()


def txn_offset_commit_response(frame: bytes, version: int) -> Response:
    message = response_body(frame)
    response = Response(message.integer())
    for _ in message.structs():
        topic = message.read(16) if version >= 6 else message.compact()
        for _ in message.structs():
            response.rows.append(Row(topic, message.integer(), [message.number(2)]))
    return response


def control_errors(frame: bytes, api: int, version: int) -> Iterator[int]:
    """The error codes in a response between the controller and a broker in ZooKeeper mode, from Kafka 2.8 on."""
    message = response_body(frame)
    if api == ALTER_PARTITION:
        _throttle = message.integer()
    yield message.number(2)
    if api == STOP_REPLICA:
        for _ in message.structs():
            _topic, _partition = message.compact(), message.integer()
            yield message.number(2)
    elif api in (LEADER_AND_ISR, ALTER_PARTITION):
        for _ in message.structs():
            _topic = message.compact() if api == ALTER_PARTITION and version < 2 else message.read(16)
            for _ in message.structs():
                _partition = message.integer()
                yield message.number(2)
                if api == ALTER_PARTITION:
                    _leader_and_epoch, _isr = message.read(8), message.nodes()
                    _recovery_and_epoch = message.read(5 if version >= 1 else 4)


def share_response(frame: bytes, version: int, is_fetch: bool) -> Response:
    """The response to ShareFetch or ShareAcknowledge."""
    message = response_body(frame)
    response = Response(message.integer(), message.number(2))
    _error_message = message.compact()
    if version >= (1 if is_fetch else 2):
        _lock_timeout = message.integer()
    for _ in message.structs():
        topic = message.read(16)
        for _ in message.structs():
            row = Row(topic, message.integer())
            # A fetch has its own error and that of its acknowledgments.
            for _ in range(2 if is_fetch else 1):
                row.errors.append(message.number(2))
                _error_message = message.compact()
            _leader, _tags = message.read(8), message.tags()
            if is_fetch:
                row.records = message.compact()
                for _ in message.structs():
                    row.acquired.append(Acquired(message.number(8), message.number(8), message.number(2)))
            response.rows.append(row)
    return response

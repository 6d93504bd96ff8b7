"""The packets and Kafka frames of a complete capture of one interface."""

import socket
import struct
from collections.abc import Iterator
from dataclasses import dataclass, field

from recording import Fragment

FILE_HEADER, PACKET_HEADER, ETHERNET_HEADER = 24, 16, 14
FIN, SYN, RST = 1, 2, 4
KAFKA_PORT = 9092


@dataclass
class Packet:
    time: float
    mark: int
    dscp: int
    # Otherwise it is to or from ZooKeeper.
    is_kafka: bool
    is_request: bool
    client_host: str
    client_port: int
    # The last digit of the broker's address is its node id.
    broker: int
    sequence: int
    flags: int
    payload: bytes
    stored: bytes


@dataclass
class Frame:
    first: float
    last: float
    body: bytes


def packet_time(seconds: int, microseconds: int, origin: float) -> float:
    """The seconds since the origin. Two times of one packet are equal only if they are rounded in the same way."""
    return round(seconds - origin + microseconds / 1e6, 6)


def read(capture: bytes, origin: float) -> Iterator[Packet]:
    at = FILE_HEADER
    while at < len(capture):
        seconds, microseconds, size, _ = struct.unpack_from("=IIII", capture, at)
        stored = capture[at : at + PACKET_HEADER + size]
        at += len(stored)
        ip = stored[PACKET_HEADER + ETHERNET_HEADER :]
        tcp = ip[(ip[0] & 15) * 4 :]
        source, destination, sequence = struct.unpack_from("!HHI", tcp)
        is_request = destination == KAFKA_PORT
        yield Packet(
            time=packet_time(seconds, microseconds, origin),
            mark=ip[8],
            dscp=ip[1] >> 2,
            is_kafka=KAFKA_PORT in (source, destination),
            is_request=is_request,
            client_host=socket.inet_ntoa(ip[12:16] if is_request else ip[16:20]),
            client_port=source if is_request else destination,
            broker=ip[19 if is_request else 15] % 10,
            sequence=sequence,
            flags=tcp[13],
            payload=tcp[(tcp[12] >> 4) * 4 :],
            stored=stored,
        )


@dataclass
class Stream:
    """One direction of a connection."""

    expected: int | None = None
    early: list[Packet] = field(default_factory=list)
    pending: bytes = b""
    pending_since: float = 0
    fin: Packet | None = None
    seen: set[tuple[int, bool]] = field(default_factory=set)

    def is_retransmission(self, packet: Packet) -> bool:
        if not packet.payload and not packet.flags & (SYN | FIN):
            return False
        key = (packet.sequence, bool(packet.payload))
        is_known = key in self.seen
        self.seen.add(key)
        if is_known or not packet.payload or self.expected is None:
            return is_known
        # No link reorders packets. So one that comes after later bytes was lost before the capture point.
        fills_hole = any(0 < (each.sequence - packet.sequence) % 2**32 < 2**31 for each in self.early)
        return fills_hole or 0 < self._known_bytes(packet) < 2**31

    def add(self, packet: Packet) -> Iterator[Frame]:
        if packet.flags & SYN and self.expected is None:
            self.expected = (packet.sequence + 1) % 2**32
        if packet.flags & FIN:
            self.fin = packet
        if not packet.payload:
            return
        if self.expected is None:
            # Followers connect before the capture. They are joined at a packet that is exactly one frame.
            if int.from_bytes(packet.payload[:4]) != len(packet.payload) - 4:
                return
            self.expected = packet.sequence
        self.early.append(packet)
        while ready := next((each for each in self.early if self._known_bytes(each) < 2**31), None):
            self.early.remove(ready)
            new = ready.payload[self._known_bytes(ready) :]
            self.expected = (self.expected + len(new)) % 2**32
            # Behind a lossy link, the first bytes of a frame can be the last to arrive.
            self.pending_since = min(self.pending_since, ready.time) if self.pending else ready.time
            self.pending += new
            while len(self.pending) >= (size := 4 + int.from_bytes(self.pending[:4])):
                yield Frame(self.pending_since, packet.time, self.pending[4:size])
                self.pending, self.pending_since = self.pending[size:], ready.time

    def fragment(self) -> Fragment | None:
        """The request that is left over at the end."""
        if len(self.pending) < 6:
            return None
        size, api = struct.unpack_from("!ih", self.pending)
        has_hole = bool(self.early) or self.fin is not None and self._known_bytes(self.fin) >= 2**31
        return Fragment(api, self.pending_since, size, has_hole)

    def _known_bytes(self, packet: Packet) -> int:
        assert self.expected is not None
        return (self.expected - packet.sequence) % 2**32

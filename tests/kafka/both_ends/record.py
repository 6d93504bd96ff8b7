#!/usr/bin/env python3
"""Records a client and a broker at both ends of a link that delays and drops packets.

Each has a network namespace with a TUN device, and this program carries the packets between the two. For each link in
LINKS, it writes client.pcap.zst, broker.pcap.zst and truth.json, which says what it did to the packets.

It needs root on Linux, Java, Maven, tcpdump, iproute2, zstd and confluent-kafka.
"""

import argparse
import ctypes
import fcntl
import json
import os
import queue
import random
import struct
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from pathlib import Path

HERE = Path(__file__).resolve().parent
ADDRESSES = {"client": "10.77.0.1", "broker": "10.77.0.2"}
TUNSETIFF = 0x400454CA
TUN_WITHOUT_HEADER = 0x1001
CLONE_NEWNET = 0x40000000
SECONDS = 12


@dataclass(frozen=True)
class Fault:
    """The treatment of one direction. Times are in seconds."""

    delay: float = 0
    loss: float = 0
    # A further delay in the second half of the recording.
    congestion: float = 0


@dataclass(frozen=True)
class Link:
    to_broker: Fault
    to_client: Fault
    # Namespaces share one clock, so this is added to the times in the broker's file afterwards.
    clock_offset: float


LINKS = {
    "lost_requests": Link(Fault(0.02, loss=0.08), Fault(0.02), clock_offset=0.8),
    "lost_responses": Link(Fault(0.005), Fault(0.005, loss=0.08), clock_offset=-47),
    "late_responses": Link(Fault(0.01), Fault(0.01, congestion=0.1), clock_offset=5),
}


@dataclass
class Direction:
    """Carries packets from one device to the other, and keeps count of the segments with data or SYN."""

    source: int
    target: int
    fault: Fault = Fault()
    congested_from: float = 0
    lost: int = 0
    delays: list[float] = field(default_factory=list)
    _packets: queue.Queue[tuple[float, float, bytes]] = field(default_factory=queue.Queue)

    def start(self) -> None:
        threading.Thread(target=self._receive, daemon=True).start()
        threading.Thread(target=self._send, daemon=True).start()

    def apply(self, fault: Fault) -> None:
        self.fault, self.congested_from = fault, time.time() + SECONDS / 2
        self.lost, self.delays = 0, []

    def truth(self) -> dict[str, int]:
        return {
            "segments": len(self.delays) + self.lost,
            "lost": self.lost,
            "shortestMicroseconds": round(min(self.delays) * 1e6),
            "meanMicroseconds": round(sum(self.delays) / len(self.delays) * 1e6),
        }

    def _receive(self) -> None:
        dice = random.Random(1)
        while True:
            packet = os.read(self.source, 65536)
            now = time.time()
            if dice.random() < self.fault.loss:
                self.lost += is_counted(packet)
                continue
            delay = self.fault.delay + (self.fault.congestion if now >= self.congested_from else 0)
            self._packets.put((now, now + delay, packet))

    def _send(self) -> None:
        while True:
            received, due, packet = self._packets.get()
            time.sleep(max(0, due - time.time()))
            if is_counted(packet):
                self.delays.append(time.time() - received)
            os.write(self.target, packet)


def is_counted(packet: bytes) -> bool:
    """Whether a packet is a TCP segment over IPv4 with data or SYN."""
    if packet[0] != 0x45 or packet[9] != 6:
        return False
    return len(packet) > 20 + (packet[32] >> 4) * 4 or packet[33] & 2 != 0


def inside(host: str) -> list[str]:
    return ["ip", "netns", "exec", f"kdissect-{host}"]


@contextmanager
def namespace(host: str) -> Iterator[int]:
    """Makes the namespace of a host, and gives the other end of its only link."""
    name = inside(host)[-1]
    subprocess.run(["ip", "netns", "add", name], check=True)
    try:
        devices: list[int] = []

        # A thread of its own, since it stays in the namespace.
        def create_device() -> None:
            with open(f"/run/netns/{name}") as handle:
                assert ctypes.CDLL(None).setns(handle.fileno(), CLONE_NEWNET) == 0
            devices.append(os.open("/dev/net/tun", os.O_RDWR))
            fcntl.ioctl(devices[0], TUNSETIFF, struct.pack("16sH22x", b"link0", TUN_WITHOUT_HEADER))

        thread = threading.Thread(target=create_device)
        thread.start()
        thread.join()
        for command in ("link set lo up", f"address add {ADDRESSES[host]}/24 dev link0", "link set link0 up"):
            subprocess.run([*inside(host), "ip", *command.split()], check=True)
        yield devices[0]
    finally:
        subprocess.run(["ip", "netns", "delete", name], check=True)


@contextmanager
def broker(work: Path) -> Iterator[None]:
    script = [*inside("broker"), str(HERE.parent / "broker.sh")]
    classpath = subprocess.check_output([HERE.parent / "classpath.sh"], text=True).strip()
    settings = {"BROKER_HOST": ADDRESSES["broker"], "PORTS": "9092 9093 9099", "KAFKA_CLASSPATH": classpath}
    subprocess.run([*script, "start", work], env=os.environ | settings, check=True)
    try:
        yield
    finally:
        subprocess.run([*script, "stop", work], check=True)


@contextmanager
def capture(host: str, file: Path) -> Iterator[None]:
    command = [*inside(host), "tcpdump", "-i", "link0", "-Z", "root", "-U", "-w", str(file), "tcp"]
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as tcpdump:
        try:
            assert tcpdump.stderr and "listening" in tcpdump.stderr.readline()
            yield
            # The kernel hands packets to tcpdump once a second.
            time.sleep(2)
        finally:
            tcpdump.terminate()
        assert "\n0 packets dropped by kernel" in tcpdump.communicate()[1]


def shifted(pcap: bytes, seconds: float) -> bytes:
    result = bytearray(pcap)
    position = 24
    while position < len(result):
        second, fraction, length = struct.unpack_from("III", result, position)
        microseconds = second * 10**6 + fraction + round(seconds * 1e6)
        struct.pack_into("II", result, position, *divmod(microseconds, 10**6))
        position += 16 + length
    return bytes(result)


def run_client(topic: str, seconds: float) -> None:
    """Writes records and reads them back."""
    from confluent_kafka import Consumer, Producer, TopicPartition

    servers = {"bootstrap.servers": f"{ADDRESSES['broker']}:9092"}
    producer = Producer(servers | {"client.id": "shop", "enable.idempotence": True})
    producer.produce(topic, b"first")
    producer.flush()
    consumer = Consumer(servers | {"client.id": "billing", "group.id": topic, "enable.auto.commit": False})
    consumer.assign([TopicPartition(topic, 0, 0)])
    end = time.time() + seconds
    while time.time() < end:
        producer.produce(topic, b"order " * 400)
        producer.poll(0)
        consumer.consume(100, 0.05)
    producer.flush()
    consumer.close()


def start_client(topic: str, seconds: float) -> None:
    code = f"import record; record.run_client({topic!r}, {seconds})"
    subprocess.run([*inside("client"), sys.executable, "-B", "-c", code], cwd=HERE, check=True)


def record(name: str, to_broker: Direction, to_client: Direction, work: Path, folder: Path) -> None:
    link = LINKS[name]
    with capture("client", work / "client"), capture("broker", work / "broker"):
        to_broker.apply(link.to_broker)
        to_client.apply(link.to_client)
        start_client(name, SECONDS)
    folder.mkdir(parents=True, exist_ok=True)
    for host, offset in {"client": 0, "broker": link.clock_offset}.items():
        packets = shifted((work / host).read_bytes(), offset)
        subprocess.run(["zstd", "-19", "-qfo", folder / f"{host}.pcap.zst"], input=packets, check=True)
    truth = {
        "clockOffsetMicroseconds": round(link.clock_offset * 1e6),
        "toBroker": to_broker.truth(),
        "toClient": to_client.truth(),
    }
    (folder / "truth.json").write_text(json.dumps(truth, indent=2) + "\n")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path, nargs="?", default=HERE)
    folder = parser.parse_args().folder
    with ExitStack() as stack:
        work = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        client_device = stack.enter_context(namespace("client"))
        broker_device = stack.enter_context(namespace("broker"))
        to_broker = Direction(client_device, broker_device)
        to_client = Direction(broker_device, client_device)
        to_broker.start()
        to_client.start()
        stack.enter_context(broker(work / "kafka"))
        # A broker answers its first requests slowly.
        start_client("warm-up", 3)
        for name in LINKS:
            record(name, to_broker, to_client, work, folder / name)


if __name__ == "__main__":
    main()

"""The network namespace of the recordings, which has only a loopback interface, and faults in it.

Scenarios run side by side. To separate their packets, a thread takes a mark as its file system group id, which its
sockets and new threads inherit. The firewall copies the mark to the TTL of both directions, where tcpdump can see it.
"""

import ctypes
import os
import socket
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from brokers import FILTERED, MARKED

NAMESPACE = os.environ.get("INCIDENTS_NAMESPACE", "kdissect-incidents")
INSIDE = ["ip", "netns", "exec", NAMESPACE]
MARKS = range(100, 250)
UNMARKED_TTL = 64


def firewall(commands: str) -> None:
    subprocess.run([*INSIDE, "nft", "-f", "-"], input=commands, text=True, check=True)


def reset_firewall() -> None:
    marking = "\n".join(f"meta skgid {mark} ct mark set {mark}; ct mark {mark} ip ttl set {mark}" for mark in MARKS)
    for mark in (broker.mark for broker in MARKED):
        # The connections that a broker accepts keep the mark of their client.
        marking += f"\nct direction original meta skgid {mark} ct mark set {mark}; ct mark {mark} ip ttl set {mark}"
    firewall(f"""
        flush ruleset
        table ip staging {{
            chain marking {{ type filter hook output priority 0; {marking}; }}
            chain faults {{ type filter hook input priority 0; ip daddr {endpoint(FILTERED)[0]} drop; }}
        }}
    """)


def fault(rule: str) -> None:
    """Applies a firewall rule to the connections with this thread's mark, after tcpdump has seen the packet."""
    firewall(f"add rule ip staging faults ct mark {current_mark()} {rule}")


def set_mark(mark: int) -> int:
    """Marks the connections that this thread opens from now on, and returns the previous mark."""
    return int(ctypes.CDLL(None).setfsgid(mark))


def current_mark() -> int:
    return set_mark(-1)


@contextmanager
def unrecorded() -> Iterator[None]:
    previous = set_mark(0)
    try:
        yield
    finally:
        set_mark(previous)


class Capture:
    """A running tcpdump, which writes the TCP packets that match a filter."""

    def __init__(self, file: Path, packets: str, namespace: str = NAMESPACE, device: str = "lo") -> None:
        command = ["ip", "netns", "exec", namespace]
        command += ["tcpdump", "-i", device, "-Z", "root", "-U", "-w", str(file), f"tcp and ({packets})"]
        self._tcpdump = subprocess.Popen(command, stderr=subprocess.PIPE, text=True)
        assert self._tcpdump.stderr and "listening" in self._tcpdump.stderr.readline()

    def stop(self) -> None:
        if self._tcpdump.returncode is not None:
            return
        # The kernel hands packets to tcpdump once a second.
        time.sleep(1.2)
        self._tcpdump.terminate()
        assert "\n0 packets dropped by kernel" in self._tcpdump.communicate()[1]


def endpoint(address: str) -> tuple[str, int]:
    host, port = address.split(":")
    return host, int(port)


@dataclass
class Relay:
    """A proxy that advertises itself in place of its broker. The two hosts must have the same length."""

    address: str
    broker: str
    # Gets the API key of each response. It may delay the response, or return False to withhold it and all later ones.
    forward: Callable[[int], bool] = lambda _: True
    preamble: bytes = b""

    def start(self) -> None:
        server = socket.create_server(endpoint(self.address), reuse_port=True)

        def accept() -> None:
            while True:
                threading.Thread(target=self._serve, args=(server.accept()[0],), daemon=True).start()

        threading.Thread(target=accept, daemon=True).start()

    def _serve(self, client: socket.socket) -> None:
        hidden, shown = (endpoint(each)[0].encode() for each in (self.broker, self.address))
        with suppress(OSError), client, socket.create_connection(endpoint(self.broker)) as broker:
            broker.sendall(self.preamble)
            while True:
                request = read_frame(client)
                broker.sendall(request)
                response = read_frame(broker)
                if not self.forward(int.from_bytes(request[4:6])):
                    break
                client.sendall(response.replace(hidden, shown))
            while client.recv(4096):
                pass


def tunnel(address: str, target: str, no_delay: bool) -> None:
    """Starts a port forwarder, which copies bytes as they come. Its connections to the target are not captured."""
    server = socket.create_server(endpoint(address), reuse_port=True)

    def copy(source: socket.socket, sink: socket.socket) -> None:
        sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, no_delay)
        with suppress(OSError):
            while chunk := source.recv(1024):
                sink.sendall(chunk)
            sink.shutdown(socket.SHUT_WR)

    def accept() -> None:
        while True:
            ends = server.accept()[0], socket.create_connection(endpoint(target))
            for direction in (ends, ends[::-1]):
                threading.Thread(target=copy, args=direction, daemon=True).start()

    with unrecorded():
        threading.Thread(target=accept, daemon=True).start()


def read_frame(peer: socket.socket) -> bytes:
    size = peer.recv(4, socket.MSG_WAITALL)
    if not size:
        raise ConnectionError("closed")
    return size + peer.recv(int.from_bytes(size), socket.MSG_WAITALL)

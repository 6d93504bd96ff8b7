"""Slow and lossy links. A slow link for responses is in user space, since not every kernel has netem.

A filter sends the packets to a TAP device, from which they return later. On loopback, tcpdump sees them only
then, so the capture shows them as the receiver gets them.
"""

import fcntl
import os
import queue
import struct
import subprocess
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import network

TUNSETIFF = 0x400454CA
TAP_WITHOUT_HEADER = 0x1002
TAP_ADDRESS = "02:00:00:00:00:01"


@dataclass
class Detour:
    """Where packets leave for the TAP device and how they return, in the words of tc."""

    exits: list[str]
    way_back: str
    # A packet for this host must have the device's Ethernet address. A bridge needs the original one.
    is_for_tap: bool


@dataclass
class Hook:
    """Where packets are dropped, in the words of nftables."""

    family: str
    name: str


def run(command: str) -> None:
    subprocess.run(command.split(), check=True)


def prepare() -> None:
    # With the usual size of packets, a large response arrives bit by bit.
    run("ip link set lo mtu 1500")
    run("tc qdisc replace dev lo clsact")
    subprocess.run(["tc", "filter", "delete", "dev", "lo", "egress"], check=False)
    # A packet that returns has lost its route, and would be dropped for its loopback addresses.
    for setting, value in {"route_localnet": 1, "accept_local": 1, "rp_filter": 0}.items():
        for device in ("all", "lo"):
            Path("/proc/sys/net/ipv4/conf", device, setting).write_text(str(value))


@contextmanager
def dropping(number: int, hook: Hook, selectors: list[str]) -> Iterator[None]:
    """Drops the packets that match a selector of nftables."""
    table = f"table {hook.family} {hook.name}{number}"
    rules = "".join(f"{each} drop; " for each in selectors)
    network.firewall(f"{table} {{ chain losses {{ type filter hook {hook.name} priority 0; {rules}}}; }}")
    try:
        yield
    finally:
        network.firewall(f"delete {table}")


class Link:
    """Delays the responses that match a selector of tc-u32, or limits them to some bytes per second."""

    def __init__(self, number: int, detour: Detour, selector: str, delay: float = 0, rate: float | None = None) -> None:
        self._number, self._delay, self._rate = number, delay, rate
        self._detour = detour
        self._is_lifted = threading.Event()
        self._packets: queue.Queue[tuple[float, bytes]] = queue.Queue()
        device = f"slow{number}"
        self._tap = os.open("/dev/net/tun", os.O_RDWR)
        fcntl.ioctl(self._tap, TUNSETIFF, struct.pack("16sH22x", device.encode(), TAP_WITHOUT_HEADER))
        run(f"ip link set {device} address {TAP_ADDRESS} up")
        run(f"tc qdisc add dev {device} clsact")
        run(f"tc filter add dev {device} ingress protocol ip u32 match u8 0 0 action mirred {detour.way_back}")
        threading.Thread(target=self._receive, daemon=True).start()
        threading.Thread(target=self._send, daemon=True).start()
        for place in detour.exits:
            run(
                f"tc filter add {place} pref {number} protocol ip u32 match ip sport 9092 0xffff match {selector} "
                f"action mirred egress redirect dev {device}"
            )

    def lift(self) -> None:
        if not self._is_lifted.is_set():
            # The queue empties first, so that no packet overtakes it.
            self._is_lifted.set()
            for place in self._detour.exits:
                run(f"tc filter delete {place} pref {self._number}")

    def _receive(self) -> None:
        while True:
            packet = os.read(self._tap, 65536)
            self._packets.put((time.time(), packet))

    def _send(self) -> None:
        destination = bytes.fromhex(TAP_ADDRESS.replace(":", "")) if self._detour.is_for_tap else b""
        while True:
            received, packet = self._packets.get()
            due = time.time() + len(packet) / self._rate if self._rate else received + self._delay
            self._is_lifted.wait(max(0, due - time.time()))
            os.write(self._tap, destination + packet[len(destination) :])

"""Slow and lossy links. A slow link for responses is in user space, since not every kernel has netem.

A filter sends the packets to a TAP device before tcpdump sees them. They return to the loopback interface
later, so the capture shows them as the receiver gets them.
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
from pathlib import Path

import network

TUNSETIFF = 0x400454CA
TAP_WITHOUT_HEADER = 0x1002
TAP_ADDRESS = "02:00:00:00:00:01"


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
def losing(number: int, selectors: list[str], share: float) -> Iterator[None]:
    """Drops a share of the packets that match a selector of nftables, after tcpdump has seen them."""
    rules = "".join(f"{each} numgen random mod 100 < {round(share * 100)} drop; " for each in selectors)
    network.firewall(f"table ip lossy{number} {{ chain losses {{ type filter hook input priority 0; {rules}}}; }}")
    try:
        yield
    finally:
        network.firewall(f"delete table ip lossy{number}")


class Link:
    """Delays the responses that match a selector of tc-u32, or limits them to some bytes per second."""

    def __init__(self, number: int, selector: str, delay: float = 0, rate: float | None = None) -> None:
        self._number, self._delay, self._rate = number, delay, rate
        self._is_lifted = threading.Event()
        self._packets: queue.Queue[tuple[float, bytes]] = queue.Queue()
        device = f"slow{number}"
        self._tap = os.open("/dev/net/tun", os.O_RDWR)
        fcntl.ioctl(self._tap, TUNSETIFF, struct.pack("16sH22x", device.encode(), TAP_WITHOUT_HEADER))
        run(f"ip link set {device} address {TAP_ADDRESS} up")
        run(f"tc qdisc add dev {device} clsact")
        run(f"tc filter add dev {device} ingress protocol ip u32 match u8 0 0 action mirred ingress redirect dev lo")
        threading.Thread(target=self._receive, daemon=True).start()
        threading.Thread(target=self._send, daemon=True).start()
        run(
            f"tc filter add dev lo egress pref {number} protocol ip u32 match ip sport 9092 0xffff match {selector} "
            f"action mirred egress redirect dev {device}"
        )

    def lift(self) -> None:
        if not self._is_lifted.is_set():
            # The queue empties first, so that no packet overtakes it.
            self._is_lifted.set()
            run(f"tc filter delete dev lo egress pref {self._number}")

    def _receive(self) -> None:
        while True:
            packet = os.read(self._tap, 65536)
            self._packets.put((time.time(), packet))

    def _send(self) -> None:
        destination = bytes.fromhex(TAP_ADDRESS.replace(":", ""))
        while True:
            received, packet = self._packets.get()
            due = time.time() + len(packet) / self._rate if self._rate else received + self._delay
            self._is_lifted.wait(max(0, due - time.time()))
            os.write(self._tap, destination + packet[len(destination) :])

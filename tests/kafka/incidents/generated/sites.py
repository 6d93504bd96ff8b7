"""The two networks that a plan can run on: how each is captured, and how a fault selects its packets."""

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path

import lan
import link
import network
import zookeeper
from brokers import MARKED

# Enough for the first runs of all clients, three more, the monitor and the administrator.
MARKS_PER_SEED = 15


class LoopbackSite:
    """All processes share one interface, and one capture has all packets."""

    client_namespace = network.NAMESPACE
    detour = link.Detour(["dev lo egress"], "ingress redirect dev lo", is_for_tap=True)
    hook = link.Hook("ip", "input")

    def __init__(self, seed: int) -> None:
        # Connections of the previous seed may still send packets, so its marks are not used again at once.
        first = network.MARKS[0] + seed % (len(network.MARKS) // MARKS_PER_SEED) * MARKS_PER_SEED
        self.marks = range(first, first + MARKS_PER_SEED)

    def capturing(self, folder: Path) -> AbstractContextManager[None]:
        link.prepare()
        marked = " or ".join(f"ip[8] = {broker.mark}" for broker in MARKED)
        packets = f"port 9092 and (ip[8] >= {self.marks[0]} and ip[8] <= {self.marks[-1]} or {marked})"
        return stopping([network.Capture(folder / "whole.pcap", packets)])

    def tc_selector(self, mark: int) -> str:
        return f"u8 {mark} 0xff at 8"

    def nft_selector(self, mark: int) -> str:
        return f"ct mark {mark}"


class LanSite:
    """Each host is captured. Packets are delayed and lost on the bridge, between any two captures."""

    client_namespace = lan.CLIENTS
    detour = link.Detour(
        [f"dev {port} ingress" for port in lan.BROKER_PORTS.values()],
        f"egress redirect dev {lan.BRIDGE}",
        is_for_tap=False,
    )
    hook = link.Hook("bridge", "forward")
    marks = network.MARKS[:MARKS_PER_SEED]

    def __init__(self, serial: int, has_nat: bool) -> None:
        # The brokers may still send packets to the clients of the previous seed.
        self._address = f"{lan.SUBNET}.{100 + serial % 150}"
        self._has_nat = has_nat

    @contextmanager
    def capturing(self, folder: Path) -> Iterator[None]:
        with lan.client_host(self._address, self._has_nat, self.marks):
            # The bridge floods packets for a host that is gone to all others, so each keeps only its own.
            packets = f"port 9092 and (host {self._address} or net {lan.PRIVATE_SUBNET}.0/24)"
            captures = [network.Capture(folder / "client.pcap", packets, lan.CLIENTS, lan.DEVICE)]
            for node, namespace in lan.BROKER_NAMESPACES.items():
                peers = [self._address, *(host for other, host in lan.BROKER_HOSTS.items() if other != node)]
                packets = f"port {zookeeper.PORT} or (port 9092 and (host {' or '.join(peers)}))"
                packets = f"host {lan.BROKER_HOSTS[node]} and ({packets})"
                captures.append(network.Capture(folder / f"broker-{node}.pcap", packets, namespace, lan.DEVICE))
            with stopping(captures):
                yield

    def tc_selector(self, mark: int) -> str:
        return f"u8 {(mark - lan.MARK_BASE) << 2} 0xfc at 1"

    def nft_selector(self, mark: int) -> str:
        return f"ip dscp {mark - lan.MARK_BASE}"


@contextmanager
def stopping(captures: list[network.Capture]) -> Iterator[None]:
    try:
        yield
    finally:
        with ThreadPoolExecutor() as pool:
            list(pool.map(network.Capture.stop, captures))

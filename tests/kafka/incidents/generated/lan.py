"""A network with a namespace for each host.

    brokers 1 to 3 --- bridge --- [router with NAT] --- clients

The bridge is in the generator's namespace, which also has ZooKeeper or the KRaft controller.
"""

import ctypes
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import network
from link import run
from plan import NODES

BRIDGE = "lan"
SUBNET, PRIVATE_SUBNET = "10.79.0", "192.168.79"
CONTROLLER_HOST = f"{SUBNET}.59"
BROKER_HOSTS = {node: f"{SUBNET}.5{node}" for node in NODES}
BROKER_NAMESPACES = {node: f"{network.NAMESPACE}-broker{node}" for node in NODES}
BROKER_PORTS = {node: f"broker{node}" for node in NODES}
CLIENTS, ROUTER = f"{network.NAMESPACE}-clients", f"{network.NAMESPACE}-router"
# The interface of each host that leads toward the bridge.
DEVICE = "eth0"
# A router changes the TTL, so a packet has its mark in the DSCP field, less this number.
MARK_BASE = network.MARKS[0] - 1


@contextmanager
def broker_hosts() -> Iterator[None]:
    with ExitStack() as stack:
        # Without an address of its own, a bridge changes it as ports come and go.
        run(f"ip link add {BRIDGE} address 02:00:00:00:00:59 up type bridge")
        stack.callback(run, f"ip link delete {BRIDGE}")
        run(f"ip address add {CONTROLLER_HOST}/24 dev {BRIDGE}")
        for node, name in BROKER_NAMESPACES.items():
            stack.enter_context(bridged_host(name, BROKER_HOSTS[node], BROKER_PORTS[node]))
            # Responses get the mark of their client.
            run(f"ip netns exec {name} sysctl -q net.ipv4.tcp_reflect_tos=1")
            run(f"tc qdisc add dev {BROKER_PORTS[node]} clsact")
        yield


@contextmanager
def client_host(address: str, has_nat: bool, marks: range) -> Iterator[None]:
    """The brokers see the clients at the given address."""
    with ExitStack() as stack:
        stack.enter_context(bridged_host(ROUTER if has_nat else CLIENTS, address, "uplink"))
        if has_nat:
            stack.enter_context(host(CLIENTS, f"{PRIVATE_SUBNET}.20", "inside", ROUTER))
            run(f"ip -n {ROUTER} address add {PRIVATE_SUBNET}.1/24 dev inside")
            run(f"ip -n {CLIENTS} route add {SUBNET}.0/24 via {PRIVATE_SUBNET}.1")
            run(f"ip netns exec {ROUTER} sysctl -q net.ipv4.ip_forward=1")
            add_chain(ROUTER, f"type nat hook postrouting priority 100; oifname {DEVICE} masquerade random")
        rules = [f"meta skgid {each} ct mark set {each}" for each in marks]
        rules += [f"ct mark {each} ip dscp set {each - MARK_BASE}" for each in marks]
        add_chain(CLIENTS, f"type filter hook output priority 0; {'; '.join(rules)}")
        yield


@contextmanager
def limited_uplink(bytes_per_second: float) -> Iterator[None]:
    """Limits the rate from the clients to the brokers, behind a queue of three seconds."""
    shape = f"tc -n {ROUTER} qdisc replace dev {DEVICE} root tbf"
    run(f"{shape} rate {round(bytes_per_second)}bps burst 3000 latency 3s")
    try:
        yield
    finally:
        # Deleting the queue would drop its packets.
        run(f"{shape} rate 1gbit burst 1m latency 3s")


def enter(namespace: str) -> None:
    """Moves this thread, and the threads and processes that it starts, to a host."""
    with Path("/run/netns", namespace).open() as file:
        if ctypes.CDLL(None, use_errno=True).setns(file.fileno(), 0):
            raise OSError(ctypes.get_errno(), f"cannot enter {namespace}")


@contextmanager
def bridged_host(name: str, address: str, port: str) -> Iterator[None]:
    with host(name, address, port, network.NAMESPACE):
        run(f"ip link set {port} master {BRIDGE}")
        yield


@contextmanager
def host(name: str, address: str, port: str, neighbor: str) -> Iterator[None]:
    """A namespace with a cable to a port in another namespace."""
    with ExitStack() as stack:
        run(f"ip netns add {name}")
        stack.callback(run, f"ip netns delete {name}")
        run(f"ip -n {neighbor} link add {port} up type veth peer name {DEVICE} netns {name}")
        # Sockets that are still closing would keep the cable after the namespace is deleted.
        stack.callback(run, f"ip -n {neighbor} link delete {port}")
        run(f"ip -n {name} address add {address}/24 dev {DEVICE}")
        # Without segmentation offload, a fault hits single packets.
        run(f"ip -n {name} link set {DEVICE} gso_max_segs 1 up")
        run(f"ip -n {name} link set lo up")
        yield


def add_chain(namespace: str, chain: str) -> None:
    table = f"table ip staging {{ chain rules {{ {chain}; }}; }}"
    subprocess.run(["ip", "netns", "exec", namespace, "nft", table], check=True)

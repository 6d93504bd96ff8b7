"""Joins the captures of all hosts into the packets of the truth, with each connection from one capture."""

from pathlib import Path

import lan
import packets
from environment import View
from packets import Packet
from plan import NODES
from recording import BROKER_MARK_BASE

NODE_OF_HOST = {host: node for node, host in lan.BROKER_HOSTS.items()}


def raw_file(raw: Path, broker: int | None) -> Path:
    return raw / (f"broker-{broker}.pcap" if broker else "client.pcap")


def all_packets(raw: Path, origin: float, views: list[View]) -> list[Packet]:
    viewed = [view.broker for view in views]
    found = []
    for place in (None, *NODES):
        for packet in packets.read(raw_file(raw, place).read_bytes(), origin):
            caller = NODE_OF_HOST.get(packet.client_host)
            # The two ends see different times. Those of the end that the program gets are the ones to judge by.
            source = packet.broker if packet.broker in viewed and caller not in viewed else caller
            if packet.is_kafka and place == source:
                packet.mark = BROKER_MARK_BASE + caller if caller else lan.MARK_BASE + packet.dscp
                found.append(packet)
    return sorted(found, key=lambda packet: packet.time)

#!/usr/bin/env python3
"""Records the capture of the tour `broker`: record.py TOY_BROKER OUT.pcap

TOY_BROKER is the program built from examples/toy_broker.rs. This script needs dumpcap and confluent-kafka.
"""

import socket
import struct
import subprocess
import sys
import time
from pathlib import Path

HOST = "127.0.0.1"
PORT = 29092
API_VERSIONS = 18


def ask_for_unsupported_version() -> None:
    """librdkafka begins with a version that the broker supports, so this request is made up."""
    request = struct.pack(">hhih", API_VERSIONS, 99, 1, 5) + b"probe\x00\x06probe\x021\x00"
    with socket.create_connection((HOST, PORT)) as connection:
        connection.sendall(struct.pack(">i", len(request)) + request)
        size = connection.recv(4, socket.MSG_WAITALL)
        connection.recv(int.from_bytes(size, "big"), socket.MSG_WAITALL)


def main(program: str, out: str) -> None:
    command = ["dumpcap", "-q", "-P", "-i", "lo", "-f", f"tcp port {PORT}", "-w", out]
    with subprocess.Popen(command) as capture, subprocess.Popen([program, str(PORT)]) as broker:
        try:
            # dumpcap needs a moment to start, and to write the last packets.
            time.sleep(2)
            if broker.poll() is not None:
                sys.exit("the broker did not start")
            subprocess.run([sys.executable, Path(__file__).with_name("client.py"), f"{HOST}:{PORT}"], check=True)
            ask_for_unsupported_version()
            time.sleep(2)
        finally:
            capture.terminate()
            broker.terminate()


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2])

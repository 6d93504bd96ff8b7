"""Runs `kdissect send` through `kdissect proxy` to a scripted broker, all on loopback."""

import signal
import socket
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from threading import Thread

from workload import Command

HOST = "127.0.0.1"
# The responses of these APIs name no broker, so the proxy learns no other address.
API_VERSIONS = {"ApiVersions": 3, "ListGroups": 4, "Fetch": 12, "OffsetCommit": 8, "Heartbeat": 4}


def receive(peer: socket.socket) -> bytes:
    """Returns the next frame, or nothing at the end of the stream."""
    size = peer.recv(4, socket.MSG_WAITALL)
    return size + peer.recv(int.from_bytes(size, "big"), socket.MSG_WAITALL) if size else b""


def sample_exchanges(program: Command) -> dict[bytes, bytes]:
    """Returns a request for each API, with its response."""

    def sample(api: str, *more: str) -> bytes:
        command = [*program, "sample", api, "--api-version", str(API_VERSIONS[api]), "--realistic", *more]
        return subprocess.run(command, stdout=subprocess.PIPE, check=True).stdout

    return {sample(api): sample(api, "--response") for api in API_VERSIONS}


@contextmanager
def broker(exchanges: dict[bytes, bytes]) -> Iterator[int]:
    """Answers each request with the response of its API. Yields the port."""
    by_api_key = {request[4:6]: response for request, response in exchanges.items()}

    def answer(peer: socket.socket) -> None:
        with peer:
            while request := receive(peer):
                response, correlation_id = by_api_key[request[4:6]], request[8:12]
                peer.sendall(response[:4] + correlation_id + response[8:])

    def serve(listener: socket.socket) -> None:
        while True:
            try:
                peer, _ = listener.accept()
            except OSError:
                return
            Thread(target=answer, args=(peer,), daemon=True).start()

    with socket.create_server((HOST, 0)) as listener:
        Thread(target=serve, args=(listener,), daemon=True).start()
        yield listener.getsockname()[1]


def connect(port: int) -> socket.socket:
    """Waits for a proxy that is starting."""
    for _ in range(300):
        try:
            return socket.create_connection((HOST, port))
        except ConnectionRefusedError:
            time.sleep(0.1)
    raise TimeoutError(f"nothing listens on port {port}")


def through_proxy(program: Command, rounds: int, options: Command) -> str:
    """Sends the samples `rounds` times through a proxy that knows the broker as localhost. Returns its live view."""
    exchanges = sample_exchanges(program)
    with socket.create_server((HOST, 0)) as free:
        port = free.getsockname()[1]

    def talk() -> None:
        with connect(port) as peer:
            for request in list(exchanges) * rounds:
                peer.sendall(request)
                if not receive(peer):
                    raise ConnectionError("the proxy has closed the connection")
        send = [*program, "send", f"localhost:{port}", "--api", "ListGroups", "--api-version", "4"]
        subprocess.run(send, stdout=subprocess.DEVNULL, check=True)

    with broker(exchanges) as broker_port, tempfile.TemporaryFile("w+") as view:
        command = [*program, "proxy", "--first-port", str(port), *options, f"localhost:{broker_port}"]
        with subprocess.Popen(command, stdout=view, stderr=subprocess.STDOUT) as proxy:
            try:
                talk()
            finally:
                proxy.send_signal(signal.SIGINT)
        view.seek(0)
        if proxy.returncode != 0:
            raise RuntimeError(f"the proxy ended with status {proxy.returncode}:\n{view.read()[-2000:]}")
        return view.read()

"""The brokers that the scenarios share. Each has its own loopback address and the usual port."""

import os
import signal
import subprocess
import time
from dataclasses import dataclass, field
from pathlib import Path

HERE = Path(__file__).resolve().parent
WORK = Path(os.environ.get("INCIDENTS_DIR", HERE.parents[2] / "target" / "incidents"))
TLS_AGENT_PATH = WORK / "tls-agent.path"


@dataclass(frozen=True)
class Listener:
    port: int
    advertised: str | None = None
    protocol: str = "PLAINTEXT"


@dataclass(frozen=True)
class Broker:
    host: str
    cluster_id: str
    node: int = 1
    controller: str | None = None
    listeners: dict[str, Listener] = field(default_factory=dict)
    properties: dict[str, object] = field(default_factory=dict)
    # Marks the connections that the broker opens. See network.py.
    mark: int = 0
    logs_keys: bool = False
    # The start is complete when the first two answer.
    ports: str = "9092 9093 9099"
    # None is the network namespace of the caller.
    namespace: str | None = None

    def address(self, listener: str = "PLAINTEXT") -> str:
        return f"{self.host}:{self._all_listeners()[listener].port}"

    def start(self) -> None:
        """Starts the broker unless it is running."""
        if not self._pid_file().exists():
            self._script("start")

    def stop(self) -> None:
        self._script("stop")

    def crash(self) -> None:
        self._signal(signal.SIGKILL)
        self._pid_file().unlink()

    def freeze(self, seconds: float) -> None:
        self._signal(signal.SIGSTOP)
        try:
            time.sleep(seconds)
        finally:
            self._signal(signal.SIGCONT)

    def key_log(self) -> Path:
        return WORK / self.host / "tls.keys"

    def _pid_file(self) -> Path:
        return WORK / self.host / "pid"

    def _inside(self) -> list[str]:
        return ["ip", "netns", "exec", self.namespace] if self.namespace else []

    def _signal(self, number: int) -> None:
        os.kill(int(self._pid_file().read_text()), number)

    def _all_listeners(self) -> dict[str, Listener]:
        usual = {"PLAINTEXT": Listener(9092), "SASL_PLAINTEXT": Listener(9093, protocol="SASL_PLAINTEXT")}
        return usual | self.listeners | ({} if self.controller else {"CONTROLLER": Listener(9099)})

    def _script(self, action: str) -> None:
        listeners = self._all_listeners()
        protocols = {name: each.protocol for name, each in listeners.items()} | {"CONTROLLER": "PLAINTEXT"}
        properties = {
            "node.id": self.node,
            "process.roles": "broker" if self.controller else "broker,controller",
            "controller.quorum.bootstrap.servers": f"{self.controller or self.host}:9099",
            "listeners": ",".join(f"{name}://{self.address(name)}" for name in listeners),
            "advertised.listeners": ",".join(
                f"{name}://{each.advertised or self.address(name)}" for name, each in listeners.items()
            ),
            "listener.security.protocol.map": ",".join(map(":".join, protocols.items())),
            "auto.create.topics.enable": "false",
            "metadata.log.max.record.bytes.between.snapshots": 20_000_000,
            "log.cleaner.backoff.ms": 2000,
            "num.network.threads": 1,
        } | self.properties
        environment = {
            "BROKER_HOST": self.host,
            "CLUSTER_ID": self.cluster_id,
            "PORTS": self.ports,
            "EXTRA_PROPERTIES": "\n".join(f"{name}={value}" for name, value in properties.items()),
        }
        if self.logs_keys:
            environment["TLS_AGENT"] = f"{TLS_AGENT_PATH.read_text()}={self.key_log()}"
        command: list[str | Path] = [*self._inside(), HERE.parent / "broker.sh", action, WORK / self.host]
        subprocess.run(command, env=os.environ | environment, group=self.mark, check=True)


CLOSED = "127.0.0.99:9092"
FILTERED = "127.0.0.98:9092"
BALANCER = "127.0.0.40:9092"
TUNNEL = "127.0.0.41:9092"

SINGLE = Broker(
    "127.0.0.21",
    "SingleBrokerCluster00A",
    listeners={
        "WRONG": Listener(9101, CLOSED),
        "FILTERED": Listener(9102, FILTERED),
        "LOCAL": Listener(9103, "localhost:9103"),
        "TUNNELED": Listener(9104, TUNNEL),
        "TLS": Listener(9094, protocol="SSL"),
        "EXPIRED": Listener(9095, protocol="SSL"),
        "MUTUAL": Listener(9096, protocol="SSL"),
    },
    properties={
        "ssl.keystore.type": "PEM",
        "ssl.keystore.location": WORK / "valid.pem",
        "ssl.truststore.type": "PEM",
        "ssl.truststore.location": WORK / "authority.pem",
        "listener.name.expired.ssl.keystore.location": WORK / "expired.pem",
        "listener.name.mutual.ssl.client.auth": "required",
        "transaction.abort.timed.out.transaction.cleanup.interval.ms": 1000,
    },
)

# Kafka's default replication factors, which one broker cannot satisfy.
UNTUNED = Broker(
    "127.0.0.31",
    "SecondBrokerCluster00A",
    properties={"offsets.topic.replication.factor": 3, "transaction.state.log.replication.factor": 3},
)

# The first is the only controller, so scenarios disturb the other two.
TRIO = tuple(
    Broker(
        f"127.0.0.1{node}",
        "ThreeBrokersCluster00A",
        node,
        controller=None if node == 1 else "127.0.0.11",
        listeners={"SHARED": Listener(9110, BALANCER)} | ({"EXTERNAL": Listener(9111)} if node < 3 else {}),
        properties={
            "offsets.topic.replication.factor": 3,
            "offsets.topic.num.partitions": 3,
            "auto.leader.rebalance.enable": "false",
        },
    )
    for node in (1, 2, 3)
)

# A broker that logs its TLS secrets, has a low limit for requests, and applies retention promptly.
SOLO = Broker(
    "127.0.0.61",
    "FourthBrokerCluster00A",
    listeners={
        "NAMED": Listener(9094, protocol="SSL"),
        "MUTUAL": Listener(9095, protocol="SSL"),
        "LIMITED": Listener(9096, protocol="SSL"),
        "TLS": Listener(9097, protocol="SSL"),
    },
    properties={
        "ssl.keystore.type": "PEM",
        "ssl.keystore.location": WORK / "solo.pem",
        "ssl.truststore.type": "PEM",
        "ssl.truststore.location": WORK / "authority.pem",
        "listener.name.named.ssl.keystore.location": WORK / "named.pem",
        "listener.name.mutual.ssl.client.auth": "required",
        "listener.name.limited.max.connection.creation.rate": 1,
        "socket.request.max.bytes": 100_000,
        "log.retention.check.interval.ms": 7000,
        "log.initial.task.delay.ms": 1000,
    },
    logs_keys=True,
)

# Three brokers with two disks each, whose connections the firewall and tcpdump can tell apart.
MARKED = tuple(
    Broker(
        f"127.0.0.5{node}",
        "MarkedBrokerCluster00A",
        node,
        controller=None if node == 1 else "127.0.0.51",
        properties={
            "metadata.log.dir": WORK / f"127.0.0.5{node}" / "data",
            "log.dirs": ",".join(str(WORK / f"127.0.0.5{node}" / disk) for disk in ("disk1", "disk2")),
            "offsets.topic.replication.factor": 3,
            "offsets.topic.num.partitions": 3,
            "auto.leader.rebalance.enable": "false",
            "replica.lag.time.max.ms": 10_000,
        },
        mark=90 + node,
    )
    for node in (1, 2, 3)
)

# Two brokers with two TLS listeners each. The first is the controller.
ENCRYPTED = tuple(
    Broker(
        f"127.0.0.8{node}",
        "CipherBrokerCluster00A",
        node,
        controller=None if node == 1 else "127.0.0.81",
        listeners={"INNER": Listener(9094, protocol="SSL"), "OUTER": Listener(9095, protocol="SSL")},
        properties={
            "ssl.keystore.type": "PEM",
            "ssl.keystore.location": WORK / "named.pem",
            "listener.name.outer.ssl.enabled.protocols": "TLSv1.2",
            "offsets.topic.replication.factor": 2,
        },
        logs_keys=True,
    )
    for node in (1, 2)
)

ALL = (SINGLE, UNTUNED, *TRIO, SOLO, *MARKED, *ENCRYPTED)

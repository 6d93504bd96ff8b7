"""Outages and healthy silences over TLS 1.2 and 1.3. The tests withhold the keys of some or all connections."""

import itertools
import time

from confluent_kafka import Consumer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

import network
from brokers import ENCRYPTED, WORK
from clients import LIBRDKAFKA, RdProducer, Settings, dotted
from scene import Scene, scenario

STEADY, DISTURBED = ENCRYPTED
LISTENERS = ("INNER", "OUTER")
encrypted = scenario(LIBRDKAFKA, on=ENCRYPTED, alone=True)


def tls(listener: str) -> Settings:
    return {
        "bootstrap_servers": STEADY.address(listener),
        "security_protocol": "SSL",
        "ssl_ca_location": str(WORK / "authority.pem"),
        "ssl_endpoint_identification_algorithm": "none",
    }


def begin(scene: Scene, replicas: list[list[int]]) -> None:
    scene.create(replicas=replicas)
    # A broker that has just started is slow at its first writes and handshakes.
    for broker, listener in itertools.product(ENCRYPTED, LISTENERS):
        AdminClient(dotted(tls(listener) | {"bootstrap_servers": broker.address(listener)})).list_topics()
    scene.fill(50)
    scene.key_logs += [broker.key_log() for broker in ENCRYPTED]
    scene.record()


def work(scene: Scene) -> None:
    """Runs a producer and a consumer on each listener."""
    begin(scene, [[1, 2], [2, 1]])
    for listener in LISTENERS:
        scene.produce(0.7, **tls(listener), enable_idempotence=True, topic_metadata_refresh_interval_ms=5000)
        scene.consume(**tls(listener), group_id=f"{scene.group}-{listener.lower()}")
    scene.wait(14)


@encrypted
def healthy_silence(scene: Scene) -> None:
    """Four consumers poll for 30 s once their topic gets no more records, and two producers write to another topic
    with acks=0. So their leader sends nothing, while the other broker answers heartbeats."""
    # The coordinator must be the other broker.
    Consumer({"bootstrap.servers": scene.home, "group.id": scene.group}).committed([TopicPartition(scene.topic, 0)])
    offsets = scene.admin.list_topics("__consumer_offsets").topics["__consumer_offsets"]
    leader = 3 - offsets.partitions[0].leader
    clicks = f"{scene.topic}-clicks"
    scene.admin.create_topics([NewTopic(clicks, 1, replica_assignment=[[leader]])])[clicks].result()
    begin(scene, [[leader]])
    for index, listener in enumerate(LISTENERS * 2):
        scene.consume(**tls(listener), group_id=f"{scene.group}-{index}", fetch_wait_max_ms=30_000)
    writer = scene.producer(**tls("INNER"))
    unconfirmed = [RdProducer(clicks, scene.settings("writer", tls(listener) | {"acks": 0})) for listener in LISTENERS]
    for step in range(100):
        for each in [*unconfirmed, writer] if step < 24 else unconfirmed:
            each.send("key", "value")
        time.sleep(0.5)
    scene.expect("acks=0")


@encrypted
def healthy_restart(scene: Scene) -> None:
    """A broker is restarted with a controlled shutdown."""
    work(scene)
    DISTURBED.stop()
    DISTURBED.start()
    scene.wait(3)


@encrypted
def paused_broker(scene: Scene) -> None:
    """A broker process is paused for 7 s."""
    work(scene)
    DISTURBED.freeze(7)
    scene.wait(5)
    scene.expect_at(DISTURBED.host, "did not respond")


@encrypted
def blocked_broker(scene: Scene) -> None:
    """A firewall drops the packets of the clients to a broker, which keeps running."""
    work(scene)
    network.fault(f"ip daddr {DISTURBED.host} drop")
    scene.wait(70)
    scene.expect_at(DISTURBED.host, "firewall")


@encrypted
def killed_broker(scene: Scene) -> None:
    """A broker process is killed."""
    work(scene)
    DISTURBED.crash()
    scene.wait(18)
    scene.expect_at(DISTURBED.host, "killed")

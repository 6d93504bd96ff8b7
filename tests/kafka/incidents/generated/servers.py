"""The addresses and settings of the servers of each cluster."""

import dataclasses

import lan
import zookeeper
from brokers import MARKED, WORK, Broker
from environment import Release
from plan import BROKER_SESSION_MS, MEMBER_SESSION_MS, RECORD_LOCK_MS, REPLICA_LAG_MS
from zookeeper import ZooKeeperModeServer

CLUSTER_ID = MARKED[0].cluster_id
LOOPBACK_CONTROLLER = "127.0.0.59"
COMMON: dict[str, object] = {
    "offsets.topic.replication.factor": 3,
    "offsets.topic.num.partitions": 3,
    "replica.lag.time.max.ms": REPLICA_LAG_MS,
    "group.min.session.timeout.ms": 3000,
    "transaction.state.log.replication.factor": 3,
    "transaction.state.log.num.partitions": 3,
    "transaction.abort.timed.out.transaction.cleanup.interval.ms": 1000,
    "log.cleaner.backoff.ms": 60_000,
    "file.delete.delay.ms": 1000,
}
KRAFT = COMMON | {
    "broker.session.timeout.ms": BROKER_SESSION_MS,
    "broker.heartbeat.interval.ms": 500,
    "group.consumer.min.session.timeout.ms": MEMBER_SESSION_MS,
    "group.consumer.session.timeout.ms": MEMBER_SESSION_MS,
    "group.consumer.heartbeat.interval.ms": 1000,
    "group.share.min.session.timeout.ms": MEMBER_SESSION_MS,
    "group.share.session.timeout.ms": MEMBER_SESSION_MS,
    "group.share.heartbeat.interval.ms": 1000,
    "group.share.min.record.lock.duration.ms": RECORD_LOCK_MS,
    "group.share.record.lock.duration.ms": RECORD_LOCK_MS,
    "group.streams.min.session.timeout.ms": MEMBER_SESSION_MS,
    "group.streams.session.timeout.ms": MEMBER_SESSION_MS,
    "group.streams.heartbeat.interval.ms": 1000,
    "share.coordinator.state.topic.replication.factor": 3,
    "share.coordinator.snapshot.update.records.per.snapshot": 500,
}
ZOOKEEPER_MODE = COMMON | {
    "zookeeper.connect": f"{lan.CONTROLLER_HOST}:{zookeeper.PORT}",
    "zookeeper.session.timeout.ms": BROKER_SESSION_MS,
    "zookeeper.connection.timeout.ms": 30_000,
    "auto.create.topics.enable": "false",
    "auto.leader.rebalance.enable": "false",
    "group.initial.rebalance.delay.ms": 0,
    "log.cleaner.dedupe.buffer.size": 4_194_304,
    "num.network.threads": 1,
    "num.io.threads": 4,
}


def controller(release: Release | None) -> Broker:
    """The server that stores the metadata: the KRaft controller, or ZooKeeper."""
    host = lan.CONTROLLER_HOST if release else LOOPBACK_CONTROLLER
    properties: dict[str, object]
    if release is None or release == Release.KRAFT:
        properties = {
            "process.roles": "controller",
            "listeners": f"CONTROLLER://{host}:9099",
            "advertised.listeners": f"CONTROLLER://{host}:9099",
            "broker.session.timeout.ms": BROKER_SESSION_MS,
            "broker.heartbeat.interval.ms": 500,
            "auto.leader.rebalance.enable": "false",
        }
        return Broker(host, CLUSTER_ID, node=9, ports="9099 9099 9099", properties=properties)
    properties = {
        "dataDir": WORK / host / "data",
        "clientPortAddress": host,
        "clientPort": zookeeper.PORT,
        "tickTime": 500,
        "admin.enableServer": "false",
        # A busy disk must not end sessions.
        "forceSync": "no",
        "preAllocSize": 1024,
    }
    main_class = "org.apache.zookeeper.server.ZooKeeperServerMain"
    return ZooKeeperModeServer(
        host, CLUSTER_ID, properties=properties, release=release, main_class=main_class, ready="Snapshotting"
    )


def broker(release: Release | None, node: int) -> Broker:
    if release is None:
        return dataclasses.replace(MARKED[node - 1], controller=LOOPBACK_CONTROLLER, properties=KRAFT)
    host = lan.BROKER_HOSTS[node]
    namespace = lan.BROKER_NAMESPACES[node]
    if release == Release.KRAFT:
        return Broker(host, CLUSTER_ID, node, lan.CONTROLLER_HOST, properties=KRAFT, namespace=namespace)
    own = {"broker.id": node, "listeners": f"PLAINTEXT://{host}:9092", "log.dirs": WORK / host / "data"}
    return ZooKeeperModeServer(
        host,
        CLUSTER_ID,
        node,
        properties=ZOOKEEPER_MODE | own,
        namespace=namespace,
        release=release,
        main_class="kafka.Kafka",
        ready=f"[KafkaServer id={node}] started",
    )

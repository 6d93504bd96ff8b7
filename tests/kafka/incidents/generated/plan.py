"""The clients, settings and schedule of a seed. Times are seconds since the clients are ready."""

import random
from dataclasses import dataclass, field
from enum import StrEnum

from environment import Environment, Release

NODES = (1, 2, 3)
SECONDS = 26.0
# A late capture begins here, when the groups have formed. The events leave time for their effects.
MIDSTREAM = 5.0
FIRST_EVENT, LAST_EVENT = 7.0, 15.0
# The brokers' timers, shortened so that an outage has consequences within a recording.
BROKER_SESSION_MS = 3000
REPLICA_LAG_MS = 5000
MEMBER_SESSION_MS = 6000
RECORD_LOCK_MS = 4000
# Earlier seeds have only plain producers and groups. Their plans must not change, since recordings are stored.
FIRST_SEED_WITH_APPLICATIONS = 100
# A recording appends a serial number to these names of topics.
ORDERS, PAYMENTS, INVOICES = "orders", "payments", "invoices"
# The limit of a topic to which a producer sends large records, their size, and how often it sends one.
MAX_MESSAGE_BYTES, LARGE_SIZE, LARGE_EVERY = 20_000, 60_000, 15
CODECS = ["gzip", "snappy", "lz4", "zstd"]

PYTHON_LIBRARIES = ["librdkafka"] * 9 + ["kafka-python"] * 4 + ["aiokafka"] * 4
# The last two need a process of their own, which costs more.
LIBRARIES = PYTHON_LIBRARIES + ["kafkajs"] * 2 + ["java"] * 2


class Kind(StrEnum):
    KILL_BROKER = "kill-broker"
    RESTART_BROKER = "restart-broker"
    PAUSE_BROKER = "pause-broker"
    KILL_CLIENT = "kill-client"
    RESTART_CLIENT = "restart-client"
    PAUSE_CLIENT = "pause-client"
    # The application stops polling, while the threads of its library go on.
    STALL_CLIENT = "stall-client"
    SCALE_UP = "scale-up"
    SCALE_DOWN = "scale-down"
    REASSIGN = "reassign"
    # The next replica becomes the preferred one, and is elected.
    ELECT = "elect"
    ELECT_UNCLEAN = "elect-unclean"
    # These two apply to the responses of one broker, or to those for one client.
    DELAY = "delay"
    LIMIT_RATE = "limit-rate"
    QUOTA = "quota"
    # A share of the packets of one broker or client, in both directions.
    LOSE_PACKETS = "lose-packets"
    # All packets between one broker and ZooKeeper are dropped.
    CUT_ZOOKEEPER = "cut-zookeeper"
    # The router forwards less toward the brokers than the producers send. All clients share its queue.
    SATURATE_UPLINK = "saturate-uplink"
    # The truth has one RESTART_BROKER for each broker instead.
    ROLLING_RESTART = "rolling-restart"


# `choose_event` leaves these out.
SPECIAL_KINDS = (Kind.ELECT_UNCLEAN, Kind.LOSE_PACKETS, Kind.CUT_ZOOKEEPER, Kind.SATURATE_UPLINK, Kind.ROLLING_RESTART)


class Flaw(StrEnum):
    """Settings that do harm without an event."""

    SPLIT_KEYS = "a join of topics with different partitioners"
    LARGE_RECORDS = "records that are too large"


class Commits(StrEnum):
    AUTO = "auto"
    EACH = "each"
    EVERY_FIFTH = "every-fifth"
    # A bug: the offset of the record instead of the next one.
    OFF_BY_ONE = "off-by-one"
    NEVER = "never"
    IN_TRANSACTION = "in-transaction"


@dataclass
class Producer:
    name: str
    library: str
    acks: int
    is_idempotent: bool
    linger_ms: int
    request_timeout_ms: int
    # It sends a burst of records after each pause.
    pause: float
    burst: int
    size: int
    has_keys: bool
    topic: str = ORDERS
    codec: str = "none"
    has_large_records: bool = False


@dataclass
class Pipeline:
    """A group whose members write an invoice for each order. The group's `commits` say how they commit."""

    is_transactional: bool
    # How long it collects records for one transaction, or for one flush.
    round_seconds: float
    # Otherwise each process has a new transactional id, and cannot end the transaction of its predecessor.
    keeps_transactional_id: bool
    transaction_timeout_ms: int
    keeps_timestamps: bool
    codec: str


@dataclass
class Join:
    """A Kafka Streams application that joins orders and payments to invoices, and counts orders in a store."""

    # Otherwise the payments are a table.
    is_windowed: bool
    # Otherwise Streams derives the client ids from the application id.
    has_client_id: bool


@dataclass
class Share:
    """A share group. Its members acknowledge implicitly if the group's `commits` are automatic."""

    # They release the records at every such offset, whenever they get them.
    releases_every: int | None
    max_poll_records: int


@dataclass
class Group:
    name: str
    library: str
    protocol: str
    assignor: str
    commits: Commits
    commit_interval_ms: int
    reset: str
    session_timeout_ms: int
    max_poll_interval_ms: int
    processing: float
    is_static: bool
    shares_client_id: bool
    members: list[str]
    topic: str = ORDERS
    # None leaves it to the library.
    isolation: str | None = None
    pipeline: Pipeline | None = None
    join: Join | None = None
    share: Share | None = None


@dataclass
class Event:
    kind: Kind
    at: float
    # How long it lasts, or how long its target stays away. None is until the end.
    seconds: float | None = None
    broker: int | None = None
    client: str | None = None
    # The delay in seconds, the rate in bytes per second, or the share of packets that is lost.
    amount: float = 0
    replicas: list[list[int]] = field(default_factory=list)


@dataclass
class Plan:
    seed: int
    has_eligible_leaders: bool
    is_midstream: bool
    # The producers stop three seconds before the end.
    is_drained: bool
    # A tool describes the partitions and lists the reassignments every two seconds.
    has_monitor: bool
    metadata_max_age_ms: int
    replicas: list[list[int]]
    min_insync_replicas: int
    allows_unclean: bool
    backlog: int
    producers: list[Producer]
    groups: list[Group]
    events: list[Event]
    # The compression.type of the orders.
    topic_codec: str = "producer"
    # None is KRaft on loopback, with one capture of all traffic.
    environment: Environment | None = None
    # It has no fault and no risky setting, so any warning is a false alarm.
    is_healthy: bool = False

    @property
    def release(self) -> Release | None:
        return self.environment.release if self.environment else None

    @property
    def has_zookeeper(self) -> bool:
        return self.release not in (None, Release.KRAFT)

    def topics(self) -> list[str]:
        """The topics that an administrator creates. All have the same replicas and settings."""
        used = {each.topic for each in self.producers}
        if any(group.pipeline or group.join for group in self.groups):
            used.add(INVOICES)
        return [topic for topic in (ORDERS, PAYMENTS, INVOICES) if topic in used]


def choose(seed: int) -> Plan:
    """A plan on loopback. `seeds.choose` gives the plan of any seed."""
    dice = random.Random(seed)
    plan = choose_workload(dice, seed)
    if seed >= FIRST_SEED_WITH_APPLICATIONS:
        add_applications(dice, plan)
        return plan
    # Independent events would hardly ever leave a partition with nothing but a stale replica.
    if dice.random() < 0.15:
        plan.replicas = [replicas[:2] for replicas in plan.replicas]
        plan.events = lose_both_replicas(dice, plan)
        return plan
    for _ in range(dice.choice([0, 1, 1, 1, 1, 2, 2, 2, 3, 3])):
        plan.events.append(choose_event(dice, plan))
    plan.events.sort(key=lambda event: event.at)
    return plan


def choose_workload(dice: random.Random, seed: int) -> Plan:
    factor = dice.choice([2, 2, 3, 3, 3])
    return Plan(
        seed=seed,
        # By parity, so that two clusters can share the seeds without changing the feature.
        has_eligible_leaders=seed % 2 == 1,
        is_midstream=dice.random() < 0.5,
        is_drained=dice.random() < 0.4,
        has_monitor=dice.random() < 0.35,
        metadata_max_age_ms=dice.choice([5000, 300_000]),
        replicas=[dice.sample(NODES, factor) for _ in range(dice.choice([1, 2, 2, 3, 4]))],
        min_insync_replicas=dice.choice([1, 2]),
        allows_unclean=dice.random() < 0.4,
        backlog=dice.choice([0, 0, 24]),
        producers=[choose_producer(dice, f"writer-{number}") for number in range(1, dice.choice([2, 2, 3]))],
        groups=[choose_group(dice, name) for name in ["billing", "audit"][: dice.choice([1, 1, 2])]],
        events=[],
    )


def choose_producer(dice: random.Random, name: str) -> Producer:
    library = dice.choice(LIBRARIES)
    # These two wait for each acknowledgment.
    acks = dice.choice([-1, -1, 1] if library in ("kafkajs", "java") else [-1] * 6 + [1] * 3 + [0])
    return Producer(
        name=name,
        library=library,
        acks=acks,
        is_idempotent=acks == -1 and library != "kafkajs" and dice.random() < 0.5,
        linger_ms=dice.choice([0, 5, 5, 100]),
        request_timeout_ms=dice.choice([2000, 30_000]),
        pause=dice.choice([0.25, 0.4, 0.6]),
        burst=dice.choice([1, 1, 3]),
        size=dice.choice([40, 300, 2000]),
        has_keys=dice.random() < 0.7,
    )


def choose_group(dice: random.Random, name: str) -> Group:
    library = dice.choice(LIBRARIES)
    has_both_protocols = library in ("librdkafka", "java")
    protocol = dice.choice(["classic", "consumer"]) if has_both_protocols else "classic"
    assignors = ["range", "roundrobin", "cooperative-sticky"] if has_both_protocols else ["range", "roundrobin"]
    if protocol == "consumer":
        assignors = ["range", "uniform"]
    elif library == "kafkajs":
        assignors = ["roundrobin"]
    ways = [Commits.AUTO] * 6 + [Commits.EACH] * 3 + [Commits.EVERY_FIFTH] * 2 + [Commits.OFF_BY_ONE, Commits.NEVER]
    return Group(
        name=name,
        library=library,
        protocol=protocol,
        assignor=dice.choice(assignors),
        commits=dice.choice(ways),
        commit_interval_ms=dice.choice([500, 2000, 5000]),
        reset=dice.choice(["earliest", "earliest", "latest"]),
        session_timeout_ms=MEMBER_SESSION_MS if protocol == "consumer" else dice.choice([4000, 6000]),
        max_poll_interval_ms=dice.choice([6000, 300_000]),
        processing=dice.choice([0, 0, 0, 0.02, 0.02, 0.1, 0.6]),
        is_static=library != "kafkajs" and dice.random() < 0.12,
        shares_client_id=dice.random() < 0.35,
        members=[f"{name}-{number}" for number in range(1, dice.choice([2, 2, 3, 3, 3, 4]))],
    )


def choose_event(dice: random.Random, plan: Plan) -> Event:
    """An event for a broker or client that no other event has."""
    taken = {event.broker for event in plan.events} | {event.client for event in plan.events}
    brokers = [node for node in NODES if node not in taken]
    members = [name for group in plan.groups for name in group.members if name not in taken]
    producers = [producer.name for producer in plan.producers if producer.name not in taken]
    while True:
        kind = dice.choice([kind for kind in Kind if kind not in SPECIAL_KINDS])
        event = Event(kind, round(dice.uniform(FIRST_EVENT, LAST_EVENT), 1))
        clients = members * 2 + producers
        match kind:
            case Kind.KILL_BROKER | Kind.RESTART_BROKER:
                event.broker, event.seconds = dice.choice(brokers), dice.choice([0, 4, None])
            case Kind.PAUSE_BROKER:
                event.broker, event.seconds = dice.choice(brokers), dice.choice([2, 5, 8])
            case Kind.KILL_CLIENT if clients:
                event.client, event.seconds = dice.choice(clients), dice.choice([0.5, 3, None])
            case Kind.RESTART_CLIENT if clients:
                event.client, event.seconds = dice.choice(clients), dice.choice([0.5, 3])
            case Kind.PAUSE_CLIENT if clients:
                event.client, event.seconds = dice.choice(clients), dice.choice([2, 8, 8])
            case Kind.STALL_CLIENT if members:
                event.client, event.seconds = dice.choice(members), dice.choice([8, 8, None])
            case Kind.SCALE_UP:
                event.client = f"{dice.choice(plan.groups).name}-{7 + len(plan.events)}"
            case Kind.SCALE_DOWN if members:
                event.client = dice.choice(members)
            case Kind.REASSIGN:
                event.replicas = [dice.sample(NODES, 2) for _ in plan.replicas]
                # If it is still in progress by then, it is canceled.
                event.seconds = dice.choice([3, None])
            case Kind.ELECT:
                pass
            case Kind.DELAY | Kind.LIMIT_RATE:
                if clients and dice.random() < 0.6:
                    event.client = dice.choice(clients)
                else:
                    event.broker = dice.choice(brokers)
                event.seconds = dice.choice([8, None])
                event.amount = dice.choice([0.15, 0.6, 1.5] if kind == Kind.DELAY else [800, 3000])
            case Kind.QUOTA if clients:
                event.client, event.amount = dice.choice(clients), 200
                # A quota is for one client id, and Streams has several.
                if any(group.join and event.client in group.members for group in plan.groups):
                    continue
            case _:
                continue
        return event


def lose_both_replicas(dice: random.Random, plan: Plan) -> list[Event]:
    """The follower of partition 0 is away until it has left the ISR, and returns when the leader has gone."""
    leader, follower = plan.replicas[0]
    plan.allows_unclean = dice.random() < 0.6
    kind = dice.choice([Kind.KILL_BROKER, Kind.KILL_BROKER, Kind.RESTART_BROKER])
    events = [
        Event(Kind.PAUSE_BROKER, FIRST_EVENT, seconds=dice.choice([7, 9]), broker=follower),
        Event(kind, FIRST_EVENT + 6, seconds=dice.choice([4, None]), broker=leader),
    ]
    if not plan.allows_unclean and dice.random() < 0.5:
        events.append(Event(Kind.ELECT_UNCLEAN, FIRST_EVENT + 11.5))
    return events


def add_applications(dice: random.Random, plan: Plan) -> None:
    """Adds up to one application with an event of its own, and then codecs, lost packets and other events."""
    add = dice.choice([add_pipeline] * 4 + [add_join] * 3 + [add_share_group] * 2 + [None])
    if add:
        # Each process needs a mark and a part of the processors.
        plan.producers = plan.producers[:1]
        plan.groups = plan.groups[: dice.choice([0, 0, 1])]
        for group in plan.groups:
            group.members = group.members[:2]
        add(dice, plan)
    if dice.random() < 0.5:
        add_codecs(dice, plan)
    if dice.random() < 0.22:
        plan.events.append(choose_loss(dice, plan))
    for _ in range(dice.choice([0, 0, 0, 1] if plan.events else [0, 1, 1, 2])):
        plan.events.append(choose_event(dice, plan))
    plan.events.sort(key=lambda event: event.at)


def choose_application(dice: random.Random, name: str, library: str) -> Group:
    """A group of one or two members, with the settings that all applications have."""
    return Group(
        name=name,
        library=library,
        protocol="classic",
        assignor="range",
        commits=Commits.AUTO,
        commit_interval_ms=dice.choice([2000, 5000]),
        reset="earliest",
        session_timeout_ms=MEMBER_SESSION_MS,
        max_poll_interval_ms=dice.choice([6000, 300_000]),
        processing=dice.choice([0, 0, 0.02, 0.02, 0.1]),
        is_static=False,
        shares_client_id=False,
        members=[f"{name}-{number}" for number in range(1, dice.choice([2, 2, 3]))],
    )


def add_pipeline(dice: random.Random, plan: Plan) -> None:
    group = choose_application(dice, "invoicing", dice.choice(["librdkafka", "librdkafka", "java"]))
    group.protocol = dice.choice(["classic", "classic", "consumer"])
    group.shares_client_id = dice.random() < 0.3
    group.commits = dice.choice([Commits.IN_TRANSACTION] * 3 + [Commits.AUTO] * 3 + [Commits.EACH])
    group.pipeline = Pipeline(
        is_transactional=group.commits == Commits.IN_TRANSACTION or dice.random() < 0.75,
        round_seconds=dice.choice([0.1, 0.5, 2]),
        keeps_transactional_id=dice.random() < 0.75,
        transaction_timeout_ms=dice.choice([10_000, 60_000]),
        keeps_timestamps=dice.random() < 0.5,
        codec=dice.choice(["none", dice.choice(CODECS)]),
    )
    plan.groups.append(group)
    add_archive(dice, plan)
    member = dice.choice(group.members)
    at = round(dice.uniform(FIRST_EVENT, 11), 1)
    chance = dice.random()
    if chance < 0.45:
        plan.events.append(Event(Kind.KILL_CLIENT, at, seconds=dice.choice([0.5, 3]), client=member))
    elif chance < 0.6:
        # A crash loop. Each process lives long enough to get partitions after its predecessor's session.
        plan.events += [Event(Kind.KILL_CLIENT, time, seconds=0.5, client=member) for time in (6, 14, 22)]
    elif chance < 0.7:
        plan.events.append(Event(Kind.RESTART_CLIENT, at, seconds=0.5, client=member))


def add_join(dice: random.Random, plan: Plan) -> None:
    while len(plan.replicas) < 2:
        plan.replicas.append(dice.sample(NODES, len(plan.replicas[0])))
    writer = plan.producers[0]
    writer.has_keys = True
    payer = choose_producer(dice, "cashier-1")
    payer.topic = PAYMENTS
    payer.has_keys = True
    # librdkafka hashes keys with CRC-32, and the others with murmur2.
    is_alike = dice.random() < 0.6
    is_crc = (writer.library == "librdkafka") == is_alike
    payer.library = "librdkafka" if is_crc else dice.choice(["kafka-python", "aiokafka"])
    plan.producers.append(payer)

    group = choose_application(dice, "matching", "java")
    group.protocol = dice.choice(["classic", "classic", "streams"])
    group.assignor = "stream"
    if dice.random() < 0.5:
        group.commits = Commits.IN_TRANSACTION
        group.commit_interval_ms = dice.choice([100, 1000])
    group.join = Join(is_windowed=dice.random() < 0.5, has_client_id=dice.random() < 0.5)
    plan.groups.append(group)
    add_archive(dice, plan)
    at = round(dice.uniform(FIRST_EVENT, 11), 1)
    chance = dice.random()
    if chance < 0.5:
        group.members = group.members[:1]
        plan.events.append(Event(Kind.SCALE_UP, at, client=f"{group.name}-2"))
    elif chance < 0.75:
        plan.events.append(Event(Kind.KILL_CLIENT, at, dice.choice([0.5, None]), client=dice.choice(group.members)))


def add_archive(dice: random.Random, plan: Plan) -> None:
    """Most plans with invoices have a reader for them."""
    if dice.random() < 0.75:
        group = choose_application(dice, "archive", dice.choice(PYTHON_LIBRARIES))
        group.members = group.members[:1]
        group.processing = 0
        group.topic = INVOICES
        group.isolation = dice.choice(["read_committed", "read_committed", "read_uncommitted"])
        plan.groups.append(group)


def add_share_group(dice: random.Random, plan: Plan) -> None:
    group = choose_application(dice, "shipping", "java")
    group.protocol = "share"
    group.assignor = "simple"
    group.reset = "latest"
    group.commits = dice.choice([Commits.AUTO, Commits.EACH])
    group.processing = dice.choice([0, 0.02, 0.1, 0.6])
    is_releasing = group.commits == Commits.EACH and dice.random() < 0.5
    group.share = Share(releases_every=10 if is_releasing else None, max_poll_records=dice.choice([5, 500]))
    plan.groups.append(group)
    if dice.random() < 0.5:
        kind, seconds = dice.choice([(Kind.KILL_CLIENT, 3), (Kind.STALL_CLIENT, 8), (Kind.PAUSE_CLIENT, 8)])
        at = round(dice.uniform(FIRST_EVENT, LAST_EVENT), 1)
        plan.events.append(Event(kind, at, seconds, client=dice.choice(group.members)))


def add_codecs(dice: random.Random, plan: Plan) -> None:
    plan.topic_codec = dice.choice(["producer", "producer", "uncompressed", "uncompressed", *CODECS])
    # KafkaJS needs other packages for most codecs.
    if any(group.library == "kafkajs" for group in plan.groups):
        plan.topic_codec = dice.choice(["uncompressed", "gzip"])
    for producer in plan.producers:
        if producer.library != "kafkajs":
            producer.codec = dice.choice(["none", *CODECS])
    # They fit while they are compressed, so it depends on both codecs whether the broker refuses them.
    writer = plan.producers[0]
    writer.has_large_records = writer.acks != 0 and dice.random() < 0.35


def choose_loss(dice: random.Random, plan: Plan) -> Event:
    event = Event(Kind.LOSE_PACKETS, round(dice.uniform(FIRST_EVENT, LAST_EVENT), 1), dice.choice([8, None]))
    event.amount = dice.choice([0.05, 0.15, 0.3])
    taken = {each.client for each in plan.events}
    names = [each.name for each in plan.producers] + [name for group in plan.groups for name in group.members]
    if dice.random() < 0.6:
        event.client = dice.choice([name for name in names if name not in taken])
    else:
        event.broker = dice.choice(plan.replicas)[0]
    return event

"""The plan of any seed. From seed 400 on, the environment is chosen first, and the plan is made to fit it."""

import random

import plan as plans
from environment import Environment, Release, View
from plan import FIRST_EVENT, MIDSTREAM, NODES, PYTHON_LIBRARIES, Commits, Event, Kind, Plan

FIRST_SEED_WITH_ENVIRONMENT = 400
# A controlled shutdown from which the broker returns is routine, too.
ROUTINE = (Kind.RESTART_BROKER, Kind.RESTART_CLIENT, Kind.SCALE_UP, Kind.SCALE_DOWN, Kind.REASSIGN, Kind.ELECT)


def choose(seed: int) -> Plan:
    if seed < FIRST_SEED_WITH_ENVIRONMENT:
        return plans.choose(seed)
    dice = random.Random(seed)
    # By remainders, so that any six seeds in a row have each release with and without a fault.
    environment = choose_environment(dice, list(Release)[seed % len(Release)])
    plan = plans.choose_workload(dice, seed)
    plan.is_healthy = seed % 2 == 0
    if plan.is_healthy:
        remove_risks(dice, plan)
    fit(plan, environment)
    if plan.is_healthy:
        add_routine(dice, plan)
    else:
        add_faults(dice, plan, environment)
    return plan


def choose_environment(dice: random.Random, release: Release) -> Environment:
    begins = dice.sample([None, MIDSTREAM / 2, MIDSTREAM], 2)
    client = View(None, begins[0])
    broker = View(dice.choice(NODES), begins[1])
    return Environment(release, has_nat=dice.random() < 0.6, views=dice.choice([[client], [broker], [client, broker]]))


def fit(plan: Plan, environment: Environment) -> None:
    plan.environment = environment
    plan.is_midstream = all(view.begin for view in environment.views)
    # Nobody would capture at a broker that has nothing to do with the topic.
    captured = environment.views[-1].broker
    if captured and all(replicas[0] != captured for replicas in plan.replicas):
        others = [node for node in plan.replicas[0] if node != captured]
        plan.replicas[0] = [captured, *others][: len(plan.replicas[0])]
    if plan.has_zookeeper:
        plan.has_eligible_leaders = False
        # It needs DescribeTopicPartitions.
        plan.has_monitor = False
        for group in plan.groups:
            if group.protocol == "consumer":
                group.protocol = "classic"
                group.assignor = "range"


def remove_risks(dice: random.Random, plan: Plan) -> None:
    """Leaves no setting that deserves a warning."""
    # More partitions than members, also after a group has grown.
    plan.replicas = [dice.sample(NODES, 3) for _ in range(4)]
    plan.min_insync_replicas = 2
    plan.allows_unclean = False
    for producer in plan.producers:
        # The staged KafkaJS producer cannot be idempotent.
        if producer.library == "kafkajs":
            producer.library = "java"
        producer.acks = -1
        producer.is_idempotent = True
        producer.request_timeout_ms = 30_000
        producer.linger_ms = 5
    # Two libraries can hash the same key to different partitions.
    for producer in plan.producers[1:]:
        producer.has_keys = False
    for group in plan.groups:
        if group.commits != Commits.EACH:
            group.commits = Commits.AUTO
        if group.protocol == "classic":
            group.session_timeout_ms = 30_000
        group.reset = "earliest"
        group.max_poll_interval_ms = 300_000
        group.processing = min(group.processing, 0.01)
        group.is_static = False


def add_routine(dice: random.Random, plan: Plan) -> None:
    group = dice.choice(plan.groups)
    match dice.choice([Kind.ROLLING_RESTART] * 4 + [Kind.SCALE_UP, Kind.RESTART_CLIENT, Kind.ELECT, None, None]):
        case Kind.SCALE_UP:
            plan.events.append(Event(Kind.SCALE_UP, FIRST_EVENT, client=f"{group.name}-7"))
        case Kind.RESTART_CLIENT:
            plan.events.append(Event(Kind.RESTART_CLIENT, FIRST_EVENT, seconds=0.5, client=group.members[0]))
        case Kind() as kind:
            plan.events.append(Event(kind, FIRST_EVENT))


def add_faults(dice: random.Random, plan: Plan, environment: Environment) -> None:
    at = round(dice.uniform(FIRST_EVENT, 11), 1)
    chance = dice.random()
    if chance < 0.25 and plan.has_zookeeper:
        leader = dice.choice(plan.replicas)[0]
        plan.events.append(Event(Kind.CUT_ZOOKEEPER, at, dice.choice([10, None]), broker=leader))
    elif 0.25 <= chance < 0.5 and environment.has_nat:
        plan.events.append(saturate_uplink(dice, plan, at))
    elif 0.5 <= chance < 0.6:
        plan.replicas = [replicas[:2] for replicas in plan.replicas]
        plan.events = plans.lose_both_replicas(dice, plan)
    elif 0.6 <= chance < 0.7:
        plan.events.append(plans.choose_loss(dice, plan))
    else:
        plan.events.append(choose_fault(dice, plan))
        if dice.random() < 0.3:
            plan.events.append(plans.choose_event(dice, plan))
    for event in plan.events:
        # A broker exits if ZooKeeper still has the session of its previous process.
        if plan.has_zookeeper and event.kind == Kind.KILL_BROKER and event.seconds == 0:
            event.seconds = plans.BROKER_SESSION_MS / 1000
    plan.events.sort(key=lambda event: event.at)


def choose_fault(dice: random.Random, plan: Plan) -> Event:
    """An event that is not routine. A producer that stops looks like one with nothing to send."""
    producers = [each.name for each in plan.producers]
    while True:
        event = plans.choose_event(dice, plan)
        stops_producer = event.kind in (Kind.KILL_CLIENT, Kind.PAUSE_CLIENT) and event.client in producers
        if event.kind not in ROUTINE and not stops_producer:
            return event


def saturate_uplink(dice: random.Random, plan: Plan, at: float) -> Event:
    producer = plan.producers[0]
    # The other libraries wait for each acknowledgment, so they would not fill the router's queue.
    producer.library = dice.choice(PYTHON_LIBRARIES)
    producer.pause = 0.25
    producer.burst = 3
    producer.size = 8000
    offered = producer.burst * producer.size / producer.pause
    return Event(Kind.SATURATE_UPLINK, at, dice.choice([10, None]), amount=round(offered * dice.choice([0.3, 0.6])))

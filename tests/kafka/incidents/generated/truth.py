"""Questions about a recording: who did what, when, and which part of that the capture has."""

import dataclasses
import math
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import datetime

from packets import packet_time
from plan import INVOICES, Group, Kind, Producer
from recording import Connection, Decision, Exchange, Fragment, PartitionState, Recording, Run, Staged, Topic

APIS = {
    "Produce": 0,
    "Fetch": 1,
    "ListOffsets": 2,
    "Metadata": 3,
    "LeaderAndIsr": 4,
    "StopReplica": 5,
    "UpdateMetadata": 6,
    "ControlledShutdown": 7,
    "OffsetCommit": 8,
    "OffsetFetch": 9,
    "FindCoordinator": 10,
    "JoinGroup": 11,
    "Heartbeat": 12,
    "LeaveGroup": 13,
    "SyncGroup": 14,
    "ApiVersions": 18,
    "CreateTopics": 19,
    "InitProducerId": 22,
    "OffsetForLeaderEpoch": 23,
    "AddPartitionsToTxn": 24,
    "AddOffsetsToTxn": 25,
    "EndTxn": 26,
    "WriteTxnMarkers": 27,
    "TxnOffsetCommit": 28,
    "DescribeConfigs": 32,
    "ElectLeaders": 43,
    "AlterPartitionReassignments": 45,
    "ListPartitionReassignments": 46,
    "AlterPartition": 56,
    "DescribeCluster": 60,
    "AllocateProducerIds": 67,
    "ConsumerGroupHeartbeat": 68,
    "GetTelemetrySubscriptions": 71,
    "DescribeTopicPartitions": 75,
    "ShareGroupHeartbeat": 76,
    "ShareFetch": 78,
    "ShareAcknowledge": 79,
    "InitializeShareGroupState": 83,
    "ReadShareGroupState": 84,
    "WriteShareGroupState": 85,
    "StreamsGroupHeartbeat": 88,
}
HEARTBEATS = ("Heartbeat", "ConsumerGroupHeartbeat", "ShareGroupHeartbeat", "StreamsGroupHeartbeat")
FETCHES = ("Fetch", "ShareFetch")
COMMITS = ("OffsetCommit", "TxnOffsetCommit")
# What coordinators log about the groups whose members only send heartbeats.
JOINS = tuple(f"joins the {kind} group" for kind in ("consumer", "share", "streams"))
LEAVES = tuple(f"left the {kind} group" for kind in ("consumer", "share", "streams"))
NEW_EPOCHS = ("Bumped group epoch", "Bumped streams group epoch")

BROKER_STOPS = (Kind.KILL_BROKER, Kind.RESTART_BROKER)
BROKER_HALTS = (*BROKER_STOPS, Kind.PAUSE_BROKER)
# Without ZooKeeper, a broker drops out of the cluster, but keeps running.
BROKER_FAULTS = (*BROKER_HALTS, Kind.CUT_ZOOKEEPER)
CLIENT_STOPS = (Kind.KILL_CLIENT, Kind.RESTART_CLIENT, Kind.SCALE_DOWN)
CLIENT_FAULTS = (*CLIENT_STOPS, Kind.PAUSE_CLIENT, Kind.STALL_CLIENT)
LINKS = (Kind.DELAY, Kind.LIMIT_RATE, Kind.SATURATE_UPLINK)


@dataclass(frozen=True)
class Span:
    first: float
    last: float

    def __contains__(self, time: float | None) -> bool:
        return time is not None and self.first <= time <= self.last

    def widened(self, before: float, after: float) -> "Span":
        return Span(self.first - before, self.last + after)

    def overlaps(self, other: "Span") -> bool:
        return self.first <= other.last and other.first <= self.last


@dataclass(frozen=True)
class Bounds:
    """The lowest and highest value that a number can have. They are equal if it is known exactly."""

    low: int
    high: int

    def __contains__(self, value: int) -> bool:
        return self.low <= value <= self.high

    def __add__(self, other: "Bounds") -> "Bounds":
        return Bounds(self.low + other.low, self.high + other.high)

    def __str__(self) -> str:
        return str(self.low) if self.low == self.high else f"{self.low} to {self.high}"


@dataclass(eq=False)
class Call:
    """An exchange with its circumstances."""

    exchange: Exchange
    connection: Connection
    # None for a follower and for the administrator.
    run: Run | None
    has_request: bool
    has_response: bool
    # When the waiting ended: with the response, the connection, or the capture.
    until: float

    @property
    def span(self) -> Span:
        return Span(self.exchange.asking, self.until)

    @property
    def wait(self) -> float:
        return self.until - self.exchange.asked

    @property
    def duration(self) -> float:
        """The wait, and the upload of the request before it."""
        return self.until - self.exchange.asking

    @property
    def is_success(self) -> bool:
        return self.has_response and not self.exchange.errors

    @property
    def is_abandoned(self) -> bool:
        """Whether the client had closed the connection when the response came."""
        closed, answered = self.connection.closed, self.exchange.answered
        return closed is not None and answered is not None and closed < answered


def lifetime(event: Staged) -> Span:
    return Span(event.began, math.inf if event.ended is None else event.ended)


class Truth:
    """A recording as seen from one topic. It has all exchanges, but only the partitions of that topic."""

    def __init__(self, recording: Recording, topic: Topic | None = None) -> None:
        self.recording, self.plan = recording, recording.plan
        self.topic = topic or recording.topics()[0]
        self.is_changelog = self.topic.name.endswith("-changelog")
        self.capture = Span(recording.begin, recording.end)
        self.partitions = range(len(self.plan.replicas))
        runs = {run.mark: run for run in recording.runs}
        self.all_calls = sorted(
            (self._call(each, one, runs.get(one.mark)) for one in recording.connections for each in one.exchanges),
            key=lambda call: call.exchange.asked,
        )

    def _call(self, exchange: Exchange, connection: Connection, run: Run | None) -> Call:
        covered = self.coverage(connection)
        has_request = exchange.asking in covered and exchange.asked in covered
        has_response = exchange.answering in covered and exchange.answered in covered
        # A response can still begin after the client has closed the connection.
        until = exchange.answered or max(exchange.answering or 0, connection.closed or self.capture.last)
        parts = [part for part in exchange.parts if self.is_own(part.topic)]
        return Call(dataclasses.replace(exchange, parts=parts), connection, run, has_request, has_response, until)

    def coverage(self, connection: Connection) -> Span:
        """The time for which either end of a connection is captured. It is empty if neither is."""
        if not self.plan.environment:
            return self.capture
        views = [view for view in self.plan.environment.views if view.broker in (connection.caller, connection.broker)]
        return Span(min((view.begin or self.capture.first for view in views), default=math.inf), self.capture.last)

    def may_show(self, call: Call) -> bool:
        """Whether a capture can have any part of a request."""
        began = call.exchange.asking
        if began > self.capture.last:
            # A request that arrived behind a lost segment has the time at which the previous one became complete.
            began = min([began] + [each.asking for each in call.connection.exchanges if each.asked == began])
        return Span(began, call.exchange.asked).overlaps(self.coverage(call.connection))

    def fragments(self, *apis: str, client: str | None = None) -> list[Fragment]:
        """The requests that begin in a capture, and never end."""
        own = [each for each in self.recording.connections if client in (None, each.client_id)]
        found = [each.fragment for each in own if each.fragment and each.fragment.asking in self.coverage(each)]
        return [each for each in found if not apis or each.api in [APIS[name] for name in apis]]

    def requests(self, *apis: str, client: str | None = None) -> Bounds:
        """The number of captured requests. One of which a capture has only a part may count."""
        return self.captured(self.calls(*apis, client=client)) + Bounds(0, len(self.fragments(*apis, client=client)))

    def captured(self, calls: list[Call]) -> Bounds:
        """A request that the start or the end of the capture cuts may count."""
        return Bounds(sum(call.has_request for call in calls), sum(map(self.may_show, calls)))

    def is_captured(self, connection: Connection) -> bool:
        return self.capture.last in self.coverage(connection)

    def is_captured_at(self, broker: int | None) -> bool:
        """Whether a capture has all traffic of a broker, or for None of the clients."""
        return not self.plan.environment or any(view.broker == broker for view in self.plan.environment.views)

    def is_own(self, topic: str | None) -> bool:
        """Whether a part of an exchange or an entry of a journal is about this topic."""
        return (topic or self.recording.topic) == self.topic.name

    def since_origin(self, time: str) -> float:
        """Converts a time of the program's output, which has nanoseconds."""
        moment = datetime.fromisoformat(f"{time[:26]}+00:00")
        return packet_time(int(moment.timestamp()), moment.microsecond, self.recording.origin)

    def calls(
        self,
        *apis: str,
        client: str | None = None,
        group: str | None = None,
        broker: int | None = None,
        run: Run | None = None,
        during: Span | None = None,
    ) -> list[Call]:
        """The exchanges of the whole run that meet all conditions. A client is given by its client id."""
        keys = [APIS[name] for name in apis]
        return [
            call
            for call in self.all_calls
            if (not keys or call.exchange.api in keys)
            and client in (None, call.connection.client_id)
            and (group is None or call.run is not None and call.run.group_id == group)
            and broker in (None, call.connection.broker)
            and (run is None or call.run is run)
            and (during is None or during.overlaps(call.span))
        ]

    def events(
        self,
        kinds: Iterable[Kind],
        during: Span,
        broker: int | None = None,
        runs: list[Run] | None = None,
    ) -> list[Staged]:
        kinds = tuple(kinds)
        return [
            event
            for event in self.recording.events
            if event.kind in kinds
            and lifetime(event).overlaps(during)
            and broker in (None, event.broker)
            and (runs is None or any(self.is_target(event, run) for run in runs))
        ]

    def is_target(self, event: Staged, run: Run) -> bool:
        if event.kind == Kind.SATURATE_UPLINK:
            return True
        # A quota applies to all clients with the id.
        if event.kind == Kind.QUOTA:
            return any(each.name == event.client and each.client_id == run.client_id for each in self.recording.runs)
        return event.client == run.name

    def runs(self, client: str | None = None, group: str | None = None) -> list[Run]:
        """The runs of a client id. Streams derives several ids for one run."""
        marks = {each.mark for each in self.recording.connections if each.client_id == client}
        runs = [run for run in self.recording.runs if client in (None, run.client_id) or run.mark in marks]
        return [run for run in runs if group in (None, run.group_id)]

    def group_ids(self) -> list[str]:
        return sorted({run.group_id for run in self.recording.runs if run.group_id})

    def group(self, group_id: str | None) -> Group | None:
        return next((each for each in self.plan.groups if group_id and group_id.startswith(each.name)), None)

    def producer(self, client: str | None) -> Producer | None:
        """The settings of a producer, which can be that of a pipeline or of Streams."""
        for each in self.plan.producers:
            if each.name == client:
                return each
        group = next((self.group(run.group_id) for run in self.runs(client)), None) if client else None
        if not client or not group or not (group.pipeline or group.join):
            return None
        return Producer(
            name=client,
            library=group.library,
            acks=-1,
            is_idempotent=True,
            # The defaults of Streams, and of both libraries.
            linger_ms=100 if group.join else 5,
            request_timeout_ms=30_000,
            pause=0,
            burst=1,
            size=200,
            has_keys=self.plan.producers[0].has_keys,
            topic=INVOICES,
            codec=group.pipeline.codec if group.pipeline else "none",
        )

    def life(self, run: Run) -> Span:
        closed = next((entry.time for entry in run.journal if entry.did == "closed"), None)
        return Span(run.started, run.killed or closed or math.inf)

    def decisions(self, group: str | None, *texts: str) -> list[Decision]:
        logged = [each for each in self.recording.decisions if each.group_id == group]
        return [each for each in logged if any(text in each.text for text in texts)]

    def expiries(self, group: str | None) -> list[Decision]:
        return self.decisions(group, "has failed, removing it", "member session expired")

    def history(self, partition: int, topic: str | None = None) -> list[PartitionState]:
        key = (topic or self.topic.name, partition)
        return [state for state in self.recording.states if (state.topic, state.partition) == key]

    def states(self, partition: int, during: Span, topic: str | None = None) -> list[PartitionState]:
        """The states that a partition was in at some time of a span."""
        history = self.history(partition, topic)
        ends = [state.time for state in history[1:]] + [math.inf]
        return [state for state, end in zip(history, ends, strict=True) if Span(state.time, end).overlaps(during)]

    def failed_attempts(self, broker: int | None) -> list[Connection]:
        attempts = [each for each in self.recording.connections if each.opened in self.coverage(each)]
        return [each for each in attempts if each.broker == broker and each.accepted not in self.capture]

    def members(self, group: str, at_end: bool = False) -> Bounds:
        """The highest number of members at one time, or their number at the end."""
        beats = [
            [call.until for call in self.calls(*HEARTBEATS, run=run) if call.has_request and call.is_success]
            for run in self.runs(group=group)
        ]

        def is_member(times: list[float], now: float) -> bool:
            # Heartbeats are a second apart, and no member is removed and back within two of them.
            return any(now - 1.2 < time <= now for time in times) and any(now < time < now + 1.2 for time in times)

        low = max((sum(is_member(times, now) for times in beats) for own in beats for now in own), default=0)
        if at_end:
            end = self.capture.last
            are_running = [end in self.life(run) for run in self.runs(group=group)]
            low = sum(
                is_running and any(time > end - 1.2 for time in times)
                for is_running, times in zip(are_running, beats, strict=True)
            )
        # A process that has ended stays a member until its session expires.
        settings = self.group(group)
        assert settings
        lives = [self.life(run).widened(0, settings.session_timeout_ms / 1000) for run in self.runs(group=group)]
        present = max(sum(max(life.first, self.capture.first) in other for other in lives) for life in lives)
        if at_end:
            present = sum(self.capture.last in life for life in lives)
        # One that loses its connection can join under a new id while the old one is still known.
        ids = len(self.decisions(group, "Created a new member", *JOINS))
        return Bounds(low, present + max(0, ids - len(lives)))

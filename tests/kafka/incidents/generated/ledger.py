"""What happened to the records: writes, deliveries, commits, and losses at elections."""

import math
from collections.abc import Iterable
from dataclasses import dataclass

from plan import Commits
from recording import Batch, Part, PartitionState, Recording
from truth import APIS, COMMITS, FETCHES, Bounds, Call, Span, Truth

# No response, success, REQUEST_TIMED_OUT and NOT_ENOUGH_REPLICAS_AFTER_APPEND.
MAY_BE_WRITTEN = (None, 0, 7, 20)


@dataclass(frozen=True)
class Stored:
    """A record in a log. After a truncation, an offset has another one."""

    partition: int
    offset: int
    epoch: int
    name: str


@dataclass
class Write:
    call: Call
    partition: int
    name: str
    error: int | None
    # None unless it was acknowledged.
    offset: int | None

    @property
    def is_acknowledged_in_capture(self) -> bool:
        return self.offset is not None and self.call.has_request and self.call.has_response


@dataclass
class Delivery:
    call: Call
    record: Stored
    # A response has whole batches, which can begin before the offset that was asked for.
    is_wanted: bool


@dataclass
class Commit:
    call: Call
    partition: int
    offset: int
    is_accepted: bool


@dataclass
class Election:
    """A change of the leader. Records of earlier leaders are lost from the new leader's log end on."""

    state: PartitionState
    previous: int
    log_end: Bounds
    # The previous leader was elected again before it had followed this one, so it still has its own records.
    is_undone: bool = False

    def loses(self, offset: int, is_certain: bool) -> bool:
        if is_certain:
            return offset >= self.log_end.high and not self.is_undone
        return offset >= self.log_end.low


class Ledger:
    def __init__(self, truth: Truth) -> None:
        self.truth = truth
        self.writes = [
            Write(call, part.partition, name, part.error, None if part.error != 0 else (part.offset or 0) + index)
            for call in truth.calls("Produce")
            for part in call.exchange.parts
            for index, name in enumerate(name for batch in part.batches for name in batch.records)
        ]
        fetches = sorted(truth.calls(*FETCHES), key=lambda call: call.until)
        # The batches that followers and consumers were sent, by partition and offset.
        self.log = {
            (part.partition, batch.offset): batch
            for call in fetches
            for part in call.exchange.parts
            for batch in part.batches
        }
        self._outcomes = outcomes(self.log)
        self.fetched = [
            Delivery(call, Stored(part.partition, offset, batch.epoch, name), self._is_wanted(call, part, offset))
            for call in fetches
            for part in call.exchange.parts
            for batch in part.batches
            for offset, name in enumerate(batch.records, batch.offset)
        ]
        self._transaction_ends = truth.calls("EndTxn")
        self.commits = [
            Commit(call, part.partition, part.offset or 0, part.error == 0)
            for call in sorted(truth.calls(*COMMITS), key=lambda call: call.until)
            for part in call.exchange.parts
        ]
        self.elections = [each for partition in truth.partitions for each in self._elections(partition)]

    def takes_effect(self, commit: Call) -> bool | None:
        """Offsets in a transaction do so when it commits. None if the capture does not confirm its end."""
        if commit.exchange.api != APIS["TxnOffsetCommit"]:
            return True
        ends = (call for call in self._transaction_ends if call.run is commit.run)
        end = next((call for call in ends if call.exchange.asked > commit.exchange.asked), None)
        return end.exchange.is_commit if end and end.is_success else None

    def outcome(self, record: Stored) -> str | None:
        """Returns "commit" or "abort", or None while its transaction is open. Other records count as committed."""
        return self._outcomes.get((record.partition, record.offset))

    def hidden(self, calls: list[Call], partition: int) -> list[int]:
        """The offsets in responses that no application gets: markers, and aborted records with read_committed."""
        found: list[int] = []
        for call in calls:
            for part in (part for part in call.exchange.parts if part.partition == partition):
                for batch in part.batches:
                    if batch.marker or self._is_dropped(call, partition, batch.offset):
                        found += range(batch.offset, batch.end)
        return found

    def deliveries(self, group: str | None, partitions: Iterable[int]) -> list[Delivery]:
        """The records that the members of a group were sent in the whole run."""
        partitions = set(partitions)
        wanted = [each for each in self.fetched if each.is_wanted and each.record.partition in partitions]
        return [each for each in wanted if each.call.run and each.call.run.group_id == group]

    def delivered(self, group: str | None, partitions: Iterable[int]) -> tuple[Bounds, Bounds]:
        """The numbers of records that a group got in the capture for the first time, and again."""
        captured = [each for each in self.deliveries(group, partitions) if each.call.has_response]
        certain = [each for each in captured if is_certain(each)]
        first = Bounds(len({each.record for each in certain}), len({each.record for each in captured}))
        return first, Bounds(len(certain) - first.low, len(captured) - first.high)

    def commits_of(self, group: str | None, partition: int) -> list[Commit]:
        own = [each for each in self.commits if each.call.run and each.call.run.group_id == group]
        return [each for each in own if each.partition == partition]

    def got(self, group: str | None, partition: int, until: float = math.inf) -> set[int | None]:
        """The offsets that the applications of a group have noted."""
        entries = [entry for run in self.truth.runs(group=group) for entry in run.journal if entry.did == "got"]
        entries = [entry for entry in entries if self.truth.is_own(entry.topic)]
        return {entry.offset for entry in entries if entry.partition == partition and entry.time <= until}

    def names_at(self, partition: int, offset: int) -> set[str]:
        written = {each.name for each in self.writes if (each.partition, each.offset) == (partition, offset)}
        stored = [each.record for each in self.fetched]
        return written | {each.name for each in stored if (each.partition, each.offset) == (partition, offset)}

    def log_end(self, partition: int, time: float) -> int:
        """The highest end that any replica's log is known to have had by a time."""
        written = [each.offset for each in self.writes if each.partition == partition and each.call.until <= time]
        fetched = [each for each in self.fetched if each.record.partition == partition and each.call.until <= time]
        ends = [offset + 1 for offset in written if offset is not None] + [each.record.offset + 1 for each in fetched]
        parts = [part for call in self.truth.calls("Fetch") if call.until <= time for part in call.exchange.parts]
        parts = [part for part in parts if part.partition == partition]
        ends += [batch.end for part in parts for batch in part.batches]
        return max(ends + [part.high_watermark or 0 for part in parts], default=0)

    def lost(self, partition: int, is_certain: bool) -> list[Write]:
        """The writes that were acknowledged in the capture, and that were certainly or possibly lost."""
        written = [each for each in self.writes if each.partition == partition and each.is_acknowledged_in_capture]
        return [each for each in written if self._is_lost(each, is_certain)]

    def lost_records(self, partition: int, is_certain: bool) -> int:
        """The retry of an idempotent producer is acknowledged with the offset that the record already has."""
        return len({(each.call.connection.broker, each.offset, each.name) for each in self.lost(partition, is_certain)})

    def lost_in_capture(self, partition: int) -> Bounds:
        """A capture must show a loss if it has a record of a later leader, and may show any."""
        certain = self.lost(partition, is_certain=True)
        new = [each for each in self.fetched if each.call.has_response and each.call.run]
        replaced = {each.record.offset: each.record.name for each in new if each.record.partition == partition}
        replaced |= {
            each.offset or 0: each.name
            for each in sorted(self.writes, key=lambda write: write.call.until)
            if each.partition == partition and each.is_acknowledged_in_capture
        }
        is_shown = any(replaced[each.offset or 0] != each.name for each in certain)
        low = self.lost_records(partition, is_certain=True) if is_shown else 0
        return Bounds(low, self.lost_records(partition, is_certain=False))

    def _is_wanted(self, call: Call, part: Part, offset: int) -> bool:
        if call.exchange.api == APIS["ShareFetch"]:
            return any(each.first <= offset <= each.last for each in part.acquired)
        return offset >= (part.offset or 0) and not self._is_dropped(call, part.partition, offset)

    def _is_dropped(self, call: Call, partition: int, offset: int) -> bool:
        if self._outcomes.get((partition, offset)) != "abort" or not call.run:
            return False
        group = self.truth.group(call.run.group_id)
        assert group
        return group.isolation == "read_committed" or bool(group.join) and group.commits == Commits.IN_TRANSACTION

    def _is_lost(self, write: Write, is_certain: bool) -> bool:
        # A leader that wakes up can acknowledge a write after its successor was elected.
        history = self.truth.history(write.partition)
        broker = write.call.connection.broker
        reign = max(each.time for each in history if each.leader == broker and each.time <= write.call.until)
        for election in self.elections:
            is_later = reign < election.state.time <= self.truth.capture.last
            if (
                election.state.partition == write.partition
                and is_later
                and election.loses(write.offset or 0, is_certain)
            ):
                return True
        return False

    def _elections(self, partition: int) -> list[Election]:
        elections: list[Election] = []
        history = self.truth.history(partition)
        previous = history[0].leader
        for state in history:
            if state.leader in (previous, -1):
                continue
            log_end = self._log_end_at(state)
            if elections and elections[-1].previous == state.leader:
                last = elections[-1]
                last.is_undone = not self._follower_fetches(state, since=last.state.time)
                if last.is_undone:
                    # The two logs differ from the earlier election on.
                    log_end = Bounds(min(last.log_end.low, log_end.low), log_end.high)
            elections.append(Election(state, previous, log_end))
            previous = state.leader
        return elections

    def _follower_fetches(self, elected: PartitionState, since: float = -math.inf) -> list[tuple[Call, Part]]:
        """The fetches of the partition by its new leader, when that was a follower."""
        calls = self.truth.calls("Fetch", client=f"broker-{elected.leader}-fetcher-0", during=Span(since, elected.time))
        return [(call, part) for call in calls for part in call.exchange.parts if part.partition == elected.partition]

    def _log_end_at(self, elected: PartitionState) -> Bounds:
        """The end of the new leader's log. Its first write gives it exactly, if that was acknowledged."""
        partition, leader = elected.partition, elected.leader
        own = [each for each in self.writes if (each.partition, each.call.connection.broker) == (partition, leader)]
        later = [each for each in own if each.call.until > elected.time and each.error in MAY_BE_WRITTEN]
        stored = [each.record for each in self.fetched if each.record.partition == partition]
        if later and later[0].offset is not None:
            # A leader also acknowledges the retry of a batch that it had before.
            first = [each for each in stored if (each.offset, each.name) == (later[0].offset, later[0].name)]
            if any(each.epoch >= elected.epoch for each in first) or not first:
                return Bounds(later[0].offset, later[0].offset)
        # A follower has all that precedes the offset that it fetches, and at most what it was sent.
        parts = self._follower_fetches(elected)
        low = high = 0
        if parts:
            low = parts[-1][1].offset or 0
            high = max([low] + [batch.end for batch in parts[-1][1].batches])
        # If it has led the partition since, it has what it has served, and at most all that was sent to it.
        since = parts[-1][0].until if parts else -math.inf
        for each in self.fetched:
            is_own = each.call.connection.broker == leader and each.record.partition == partition
            if is_own and since < each.call.until and each.record.epoch < elected.epoch:
                low = max(low, each.record.offset + 1)
        doubtful = [each for each in own if since < each.call.exchange.asked < elected.time]
        high = max(low, high) + sum(each.offset is None or each.offset >= low for each in doubtful)
        return Bounds(low, min([high] + [each.offset for each in stored if each.epoch >= elected.epoch]))


def read_ledgers(recording: Recording) -> list[Ledger]:
    """A ledger for each topic. The first is that of the orders."""
    return [Ledger(Truth(recording, topic)) for topic in recording.topics()]


def outcomes(log: dict[tuple[int, int], Batch]) -> dict[tuple[int, int], str | None]:
    found = {}
    # Backward, since the next marker of a producer decides about its batch.
    markers: dict[tuple[int, int | None], str] = {}
    for partition, first in sorted(log, reverse=True):
        batch = log[partition, first]
        if batch.marker:
            markers[partition, batch.producer_id] = batch.marker
        for offset in range(first, batch.end):
            found[partition, offset] = (
                "commit" if batch.producer_id is None else markers.get((partition, batch.producer_id))
            )
    return found


def is_certain(delivery: Delivery) -> bool:
    """A response on a connection that the client has closed is sent, but does not arrive."""
    return not delivery.call.is_abandoned

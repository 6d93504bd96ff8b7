"""The ledger and the table of groups."""

from collections import Counter
from collections.abc import Iterator

from counts.tables import Row, Tables, compare, compare_sets, offsets, one_of, total
from ledger import is_certain
from truth import COMMITS, FETCHES, HEARTBEATS, JOINS, LEAVES, NEW_EPOCHS, Bounds, Span
from verdict import Verdict


class Readers(Tables):
    def judge(self) -> Iterator[Verdict]:
        # The consumers that restore a store have no group.
        if self.truth.is_changelog:
            return
        for group in self.truth.group_ids():
            yield from self.offsets(group)
            for partition in self.truth.partitions:
                yield from self.account(group, partition)

    def groups(self) -> Iterator[Verdict]:
        for group in self.truth.group_ids():
            yield from self.group(group)

    def account(self, group: str, partition: int) -> Iterator[Verdict]:
        ledger, subject = self.ledger, f"{group} in partition {partition}"
        rows = [row for row in self.rows("ledger", partition) if self.group_of(row) == group]
        first, again = ledger.delivered(group, [partition])
        yield compare("ledger.deliveredRecords", subject, total(rows, "deliveredRecords"), first)
        yield compare("ledger.repeatedRecords", subject, total(rows, "repeatedRecords"), again)
        if not rows:
            return

        def stated(key: str) -> set[int]:
            return {offset for row in rows for offset in offsets(row[key])}

        deliveries = ledger.deliveries(group, [partition])
        captured = [each for each in deliveries if each.call.has_response]
        # After a truncation, the ranges describe only the new records.
        elections = [each for each in ledger.elections if each.state.partition == partition]
        cuts = [each.log_end.low for each in elections if each.log_end.low < ledger.log_end(partition, each.state.time)]
        stable = set(range(min(cuts, default=ledger.log_end(partition, self.truth.capture.last))))
        certain = {each.record.offset for each in captured if is_certain(each)} & stable
        fetches = self.truth.calls(*FETCHES, group=group)
        hidden = set(ledger.hidden(fetches, partition))
        possible = {each.record.offset for each in captured}
        possible |= set(ledger.hidden([call for call in fetches if call.has_response], partition))
        yield compare_sets("ledger.delivered", subject, stated("delivered"), certain, possible)

        writes = [each for each in ledger.writes if each.partition == partition and each.call.has_response]
        # A deposed leader can acknowledge records after the election, beyond the end that any log had then.
        lost = ledger.lost(partition, is_certain=True)
        kept = [each for each in writes if each not in lost]
        written = {each.offset or 0 for each in kept if each.is_acknowledged_in_capture and not each.call.is_abandoned}
        if rows[0]["lostRecords"] == ledger.lost_in_capture(partition).high:
            # A row that knows of all losses must not list them as written.
            writes = kept
        acknowledged = {each.offset for each in writes if each.offset is not None}
        if any(row["written"].get("unlisted") for row in rows):
            # The lowest of too many ranges are only counted.
            written = {offset for offset in written if offset >= min(stated("written"))}
        yield compare_sets("ledger.written", subject, stated("written"), written & stable, acknowledged)
        yield compare("ledger.lostRecords", subject, rows[0]["lostRecords"], ledger.lost_in_capture(partition))

        everything = set(range(ledger.log_end(partition, self.truth.capture.last + 1)))
        ever = {each.record.offset for each in deliveries if each.call.until <= self.truth.capture.last}
        holes = {offset for offset in stable - ever - hidden if certain and min(certain) < offset < max(certain)}
        never_got = everything - (ledger.got(group, partition, self.truth.capture.last) & stable)
        yield compare_sets("ledger.skipped", subject, stated("skipped"), holes, never_got)
        yield compare_sets("ledger.deleted", subject, stated("deleted"), set(), set())
        outside = {each.record.offset for each in deliveries if not each.call.has_response} | hidden
        yield compare_sets("ledger.notCaptured", subject, stated("notCaptured"), set(), outside)
        read = {offset for other in self.truth.group_ids() for offset in self.read_in_capture(other, partition)}
        yield compare_sets("ledger.unread", subject, stated("unread"), set(), everything - (read & stable))
        times = Counter(each.record for each in captured)
        repeated = {record.offset for record, count in times.items() if count > 1}
        needed = repeated & stable if again.low == again.high else set()
        yield compare_sets("ledger.repeated", subject, stated("repeated"), needed, repeated | hidden)
        commits = [each for each in ledger.commits_of(group, partition) if each.call.has_request]
        commits = [each for each in commits if ledger.takes_effect(each.call) is not False]
        accepted = [each.call for each in commits if each.is_accepted and each.call.has_response]
        true = Bounds(sum(not call.is_abandoned and bool(ledger.takes_effect(call)) for call in accepted), len(commits))
        yield compare("ledger.commits", subject, total(rows, "commits"), true)
        for row in rows:
            yield from self.places(group, row)
            if row["committedOffset"] is not None:
                yield self.committed("ledger.committedOffset", group, partition, row["committedOffset"])

    def places(self, group: str, row: Row) -> Iterator[Verdict]:
        """Where a reader began, and where it is at the end."""
        truth, ledger, partition = self.truth, self.ledger, row["partition"]
        subject = f"{group} in partition {partition}"
        calls = [call for call in truth.calls(*FETCHES, group=group) if call.has_request or call.has_response]
        parts = [part for call in calls for part in call.exchange.parts if part.partition == partition]
        if row["startOffset"] is not None:
            # A fetch session hides the offset until the first records come.
            asked = [part for call in calls if call.has_request for part in call.exchange.parts]
            first = [part.offset for part in parts][:1]
            first += [part.offset for part in asked if part.partition == partition][:1]
            first += [part.offset for part in parts if part.batches][:1]
            first += [each.first for part in parts for each in part.acquired][:1]
            yield one_of("ledger.startOffset", subject, row["startOffset"], first)
            yield self.start_reason(group, row)
        if row["position"] is not None:
            # The last request and the last response can be those of different members.
            answered = sorted((call for call in calls if call.has_response), key=lambda call: call.until)
            got = [
                each
                for call in answered
                for each in call.exchange.parts
                if each.partition == partition and each.batches
            ]
            ends = [part.batches[-1].end for part in got[-1:]]
            yield one_of("ledger.position", subject, row["position"], [part.offset for part in parts[-1:]] + ends)
        if row["logEndOffset"] is not None:
            true = Bounds(self.lowest_end(partition), ledger.log_end(partition, truth.capture.last))
            yield compare("ledger.logEndOffset", subject, row["logEndOffset"], true)

    def start_reason(self, group: str, row: Row) -> Verdict:
        reason, settings = row["startReason"], self.truth.group(group)
        assert settings
        lookups = [part for call in self.truth.calls("OffsetFetch", group=group) for part in call.exchange.parts]
        is_true = {
            "unknown": True,
            "committed": any(
                (part.partition, part.offset) == (row["partition"], row["startOffset"]) for part in lookups
            ),
            "beginning": settings.reset == "earliest" and row["startOffset"] == 0,
            "end": settings.reset == "latest",
        }
        why = None if is_true.get(reason) else "the group starts at its commit, or else by auto.offset.reset"
        return Verdict("ledger.startReason", f"{group} in partition {row['partition']}: {reason}", why)

    def lowest_end(self, partition: int) -> int:
        """The last high watermark that a consumer was told, unless an unclean election can have lowered it."""
        if any(each.state.partition == partition and each.state.is_unclean for each in self.ledger.elections):
            return 0
        fetches = sorted((call for call in self.truth.calls("Fetch") if call.run), key=lambda call: call.until)
        parts = [part for call in fetches if call.has_response for part in call.exchange.parts]
        told = [part.high_watermark or 0 for part in parts if part.partition == partition and part.error == 0]
        return told[-1] if told else 0

    def read_in_capture(self, group: str, partition: int) -> set[int]:
        deliveries = self.ledger.deliveries(group, [partition])
        return {each.record.offset for each in deliveries if each.call.has_response and is_certain(each)}

    def committed(self, source: str, group: str, partition: int, stated: int) -> Verdict:
        """The last commit that was accepted in the capture, or what the coordinator said it was since."""
        commits = [each for each in self.ledger.commits_of(group, partition) if each.call.has_request]
        commits = [each for each in commits if self.ledger.takes_effect(each.call) is not False]
        accepted = [each for each in commits if each.is_accepted and each.call.has_response]
        # A slow link can change the order of the responses.
        last = accepted[-1:] + sorted(accepted, key=lambda each: each.call.exchange.asked)[-1:]
        last += [each for each in accepted if self.ledger.takes_effect(each.call)][-1:]
        since = min((each.call.exchange.asked for each in last), default=self.truth.capture.first)
        lookups = self.truth.calls("OffsetFetch", group=group, during=Span(since, self.truth.capture.last))
        true = {each.offset for each in last}
        true |= {part.offset or 0 for call in lookups for part in call.exchange.parts if part.partition == partition}
        return one_of(source, f"{group} in partition {partition}", stated, true)

    def group(self, group: str) -> Iterator[Verdict]:
        truth = self.truth
        rows = [row for row in self.tables.get("groups", []) if row["group"] == group]
        yield compare("groups.members", group, total(rows, "members"), truth.members(group))
        yield compare("groups.membersAtEnd", group, total(rows, "membersAtEnd"), truth.members(group, at_end=True))
        yield compare("groups.commits", group, total(rows, "commits"), self.attempts(group, *COMMITS))
        # With the newer protocol, members also join and leave by a heartbeat.
        others = truth.decisions(group, *JOINS, *LEAVES)
        beats = self.attempts(group, *HEARTBEATS) + Bounds(-sum(each.time in truth.capture for each in others), 0)
        yield compare("groups.heartbeats", group, total(rows, "heartbeats"), beats)
        yield compare("groups.rebalances", group, total(rows, "rebalances"), self.rebalances(group))

    def offsets(self, group: str) -> Iterator[Verdict]:
        rows = [each for row in self.tables.get("groups", []) if row["group"] == group for each in row["offsets"]]
        own = [each for each in rows if each["topic"] in (self.truth.topic.name, self.truth.topic.id)]
        for each in (each for each in own if each["committedOffset"] is not None):
            yield self.committed("groups.committedOffset", group, each["partition"], each["committedOffset"])
            if each["lagRecords"] is not None:
                yield self.lag(group, each)

    def lag(self, group: str, row: Row) -> Verdict:
        partition, committed = row["partition"], row["committedOffset"]
        low = 0 if row["lagIsLowerBound"] else self.lowest_end(partition) - committed
        true = Bounds(max(0, low), max(0, self.ledger.log_end(partition, self.truth.capture.last) - committed))
        return compare("groups.lagRecords", f"{group} in partition {partition}", row["lagRecords"], true)

    def attempts(self, group: str, *apis: str) -> Bounds:
        """The docs leave open whether requests count that were refused or not answered."""
        calls = [call for call in self.truth.calls(*apis, group=group) if self.ledger.takes_effect(call) is not False]
        certain = [call for call in calls if call.has_request and call.is_success and self.ledger.takes_effect(call)]
        return Bounds(len(certain), self.truth.captured(calls).high)

    def rebalances(self, group: str) -> Bounds:
        """Changes that overlap can count as one, and a rebalance can have begun before the capture."""
        truth = self.truth
        begun = truth.decisions(group, "Preparing to rebalance", *NEW_EPOCHS)
        done = truth.decisions(group, "Assignment received", "Computed a new target assignment")
        syncs = [call for call in truth.calls("SyncGroup", group=group) if call.has_request and call.is_success]
        # A static member that returns also syncs, so the end of a rebalance alone does not show one.
        joins = [call.until for call in truth.calls("JoinGroup", group=group) if call.has_request]
        syncs = [call for call in syncs if any(time <= call.until for time in joins)]
        seen = [each for each in done if any(each.time in call.span.widened(0.002, 0.002) for call in syncs)]
        # A member with the newer protocol can take some heartbeats to learn of an epoch.
        earlier = [each for each in begun if each.time < truth.capture.first]
        is_under_way = any(truth.capture.first - 3 < each.time for each in earlier + done[len(earlier) - 1 :][:1])
        # A share group logs no new epoch when a member's session expires.
        most = max(sum(each.time in truth.capture for each in decisions) for decisions in (begun, done))
        return Bounds(len(seen), most + (bool(earlier) and is_under_way))

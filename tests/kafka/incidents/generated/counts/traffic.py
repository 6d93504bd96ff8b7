"""The numbers of requests and records by API, topic, partition, follower and client."""

from collections.abc import Iterator

from counts.tables import Row, Tables, compare, exactly, total
from ledger import Ledger, is_certain
from truth import APIS, Bounds
from verdict import Verdict

# The error codes with which a leader can answer after it has appended the records.
POSSIBLY_WRITTEN = {-1, 6, 7, 13, 20, 56}


class Traffic(Tables):
    def judge(self) -> Iterator[Verdict]:
        yield from self.records("topics", self.rows("topics"), list(self.truth.partitions))
        for partition in self.truth.partitions:
            yield from self.records("partitions", self.rows("partitions", partition), [partition])
            yield from self.followers(partition)
        yield from self.flows()

    def messages(self) -> Iterator[Verdict]:
        for name, key in APIS.items():
            rows = [row for row in self.tables.get("apis", []) if row["apiKey"] == key]
            calls = self.truth.calls(name)
            if not rows and not any(call.has_request for call in calls):
                continue
            yield compare("apis.requests", name, total(rows, "requests"), self.truth.requests(name))
            # A response whose request precedes the capture does not always show its API.
            low = sum(call.has_request and call.has_response and not call.is_abandoned for call in calls)
            covered = [(call.exchange, self.truth.coverage(call.connection)) for call in calls]
            high = sum(each.answering in span or each.answered in span for each, span in covered)
            yield compare("apis.responses", name, total(rows, "responses"), Bounds(low, high))
        for broker in sorted({each.broker for each in self.truth.recording.connections}):
            rows = [row for row in self.tables.get("failedConnections", []) if row["broker"].endswith(f"{broker}:9092")]
            failed = self.truth.failed_attempts(broker)
            refused = sum(each.is_closed_by_broker and each.closed in self.truth.capture for each in failed)
            if rows or refused:
                stated = total(rows, "attempts")
                yield compare("failedConnections.attempts", f"broker {broker}", stated, Bounds(refused, len(failed)))

    def records(self, table: str, rows: list[Row], partitions: list[int]) -> Iterator[Verdict]:
        subject = f"topic {self.truth.topic.name}" if table == "topics" else f"{self.truth.topic.name}-{partitions[0]}"
        if table == "partitions":
            sides = [(row, row.get("produced") or {}, row.get("fetched") or {}) for row in rows]
            rows = [
                row | {"producedRecords": produced.get("records"), "fetchedRecords": fetched.get("records")}
                for row, produced, fetched in sides
            ]
        sent = [each for each in self.ledger.writes if each.partition in partitions and each.call.has_request]
        errors = [each.error for each in sent if each.error and each.call.has_response]
        delivered = [self.delivered(group, partitions) for group in self.truth.group_ids()]
        true = {
            "producedRecords": exactly(len(sent) - len(errors)),
            "refusedRecords": exactly(sum(error not in POSSIBLY_WRITTEN for error in errors)),
            "unconfirmedProducedRecords": exactly(sum(error in POSSIBLY_WRITTEN for error in errors)),
            "fetchedRecords": sum((first for first, _ in delivered), exactly(0)),
            "repeatedRecords": sum((again for _, again in delivered), exactly(0)),
            "replicatedRecords": self.replicated(partitions),
        }
        # Without its request, a response to a follower can be taken for a consumer's, if the table says so.
        copies = [each for each in self.ledger.fetched if each.record.partition in partitions and not each.call.run]
        unknown = sum(each.call.has_response and not each.call.has_request for each in copies)
        true["fetchedRecords"] += Bounds(0, min(unknown, total(rows, "unconfirmedFetchedRecords")))
        if self.truth.is_changelog:
            # It is open which of the consumers that restore a store are the same reader.
            got = true.pop("fetchedRecords") + true.pop("repeatedRecords")
            stated = total(rows, "fetchedRecords") + total(rows, "repeatedRecords")
            yield compare(f"{table}.fetchedRecords", f"{subject}, with those fetched again", stated, got)
        for key, bounds in true.items():
            yield compare(f"{table}.{key}", subject, total(rows, key), bounds)

    def delivered(self, group: str, partitions: list[int]) -> tuple[Bounds, Bounds]:
        """Fetch requests name no group. Without the coordinator's traffic, each member can be a reader of its own."""
        first, again = self.ledger.delivered(group, partitions)
        lookups = self.truth.calls("OffsetFetch", group=group)
        # The capture that has the coordinator's traffic can begin later than the one with the records.
        is_late = any(call.exchange.asked in self.truth.capture and not self.truth.may_show(call) for call in lookups)
        if not is_late and all(self.truth.is_captured(call.connection) for call in lookups):
            return first, again
        captured = [each for each in self.ledger.deliveries(group, partitions) if each.call.has_response]
        handed_over = len({(each.record, each.call.connection.mark) for each in captured}) - first.high
        return first + Bounds(0, handed_over), Bounds(max(0, again.low - handed_over), again.high)

    def replicated(self, partitions: list[int], follower: str | None = None) -> Bounds:
        copies = [each for each in self.ledger.fetched if each.record.partition in partitions and not each.call.run]
        copies = [each for each in copies if each.call.has_response]
        copies = [each for each in copies if follower in (None, each.call.connection.client_id)]
        return Bounds(
            sum(each.call.has_request and is_certain(each) and each.is_wanted for each in copies), len(copies)
        )

    def followers(self, partition: int) -> Iterator[Verdict]:
        rows = self.rows("followers", partition)
        for node in sorted({row["follower"] for row in rows}):
            stated = total([row for row in rows if row["follower"] == node], "records")
            true = self.replicated([partition], f"broker-{node}-fetcher-0")
            # Markers are records that a follower copies, too.
            calls = [call for call in self.truth.calls("Fetch", client=f"broker-{node}-fetcher-0") if call.has_response]
            true += Bounds(0, len(self.ledger.hidden(calls, partition)))
            yield compare("followers.records", f"broker {node} in partition {partition}", stated, true)

    def clients(self, ledgers: list[Ledger]) -> Iterator[Verdict]:
        for client in sorted({each.client_id for each in self.truth.recording.connections if each.client_id}):
            rows = [row for row in self.tables.get("clients", []) if row["clientId"] == client]
            yield compare("clients.requests", client, total(rows, "requests"), self.truth.requests(client=client))
            profiles = [row for row in self.tables.get("profiles", []) if row["clientId"] == client]
            if any(run.group_id for run in self.truth.runs(client)):
                got = [each for one in ledgers for each in one.fetched if each.call.connection.client_id == client]
                got = [each for each in got if each.is_wanted and each.call.has_response]
                true = Bounds(sum(map(is_certain, got)), len(got))
                yield compare("profiles.fetchedRecords", client, total(profiles, "fetchedRecords"), true)
            if producer := self.truth.producer(client):
                sent = [each for one in ledgers for each in one.writes if each.call.connection.client_id == client]
                true = self.truth.captured([each.call for each in sent])
                fragments = self.truth.fragments("Produce", client=client)
                true += Bounds(0, sum(each.size // producer.size for each in fragments))
                yield compare("profiles.sentRecords", client, total(profiles, "sentRecords"), true)

    def flows(self) -> Iterator[Verdict]:
        for client in sorted({each.call.connection.client_id or "" for each in self.ledger.writes}):
            sent = [each for each in self.ledger.writes if each.call.connection.client_id == client]
            sent = [each for each in sent if each.call.has_request]
            # The retry of an idempotent producer is acknowledged with the offset that the record already has.
            accepted = [each for each in sent if each.is_acknowledged_in_capture and not each.call.is_abandoned]
            acknowledged = len({(each.partition, each.offset, each.name) for each in accepted})
            if (producer := self.truth.producer(client)) and not producer.is_idempotent:
                acknowledged = len(accepted)
            unanswered = sum(not each.call.has_response or each.call.is_abandoned for each in sent)
            for row in self.rows("flows"):
                if row["producer"] == client:
                    true = Bounds(acknowledged, acknowledged + unanswered)
                    yield compare("flows.writtenRecords", client, row["writtenRecords"], true)
        for group in self.truth.group_ids():
            rows = [row for row in self.rows("flows") if self.group_of(row) == group]
            by_reader = {row["reader"]: row["deliveredRecords"] for row in rows}
            if by_reader and not self.truth.is_changelog:
                first, _ = self.delivered(group, list(self.truth.partitions))
                yield compare("flows.deliveredRecords", group, sum(by_reader.values()), first)

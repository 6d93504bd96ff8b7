"""Holds the decoded exchanges against the clients' journals, so that the judge can rely on either."""

from ledger import Ledger, read_ledgers
from recording import Recording


def disagreements(recording: Recording) -> list[str]:
    return [each for ledger in read_ledgers(recording) for each in disagreements_in_topic(ledger)]


def disagreements_in_topic(ledger: Ledger) -> list[str]:
    recording = ledger.truth.recording
    found = []
    for run in recording.runs:
        writes = [each for each in ledger.writes if each.call.run is run]
        on_wire: dict[str, set[tuple[int, int | None]]] = {
            "acknowledged": {(each.partition, each.offset) for each in writes},
            "got": {(each.record.partition, each.record.offset) for each in ledger.fetched if each.call.run is run},
            "committed": {(each.partition, each.offset) for each in ledger.commits if each.call.run is run},
        }
        producer = ledger.truth.producer(run.client_id)
        if producer and producer.acks == 0:
            # Its library makes up the acknowledgments.
            del on_wire["acknowledged"]
        for entry in run.journal:
            is_checked = entry.did in on_wire and entry.time <= recording.end and ledger.truth.is_own(entry.topic)
            # After DUPLICATE_SEQUENCE_NUMBER, a library acknowledges records without knowing their offsets.
            if is_checked and entry.offset != -1 and (entry.partition, entry.offset) not in on_wire[entry.did]:
                found.append(f"{run.name} noted {entry}, which is not on the wire")
        # Streams writes these itself.
        if ledger.truth.is_changelog:
            continue
        sent = {entry.record for entry in run.journal if entry.did == "sent"}
        found += [f"{run.name} did not note that it sent {each.name}" for each in writes if each.name not in sent]
    return found

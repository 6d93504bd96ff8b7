"""Checks that the judge can rely on a recording: the exchanges fit the journals, and a healthy run was healthy."""

from ledger import Ledger, read_ledgers
from plan import Kind
from recording import Recording
from truth import Span, Truth

# Twice the time for which a broker may hold a fetch.
STALL_SECONDS = 1


def unplanned_harm(recording: Recording) -> list[str]:
    """The signs that a healthy plan became an incident, as it can on a busy machine."""
    if not recording.plan.is_healthy:
        return []
    truth = Truth(recording)
    found = [each.text for group in truth.group_ids() for each in truth.expiries(group) if each.time in truth.capture]
    for run in recording.runs:
        found += [f"{run.name} noted {entry}" for entry in run.journal if entry.did == "failed"]

    def is_planned(during: Span) -> bool:
        return bool(truth.events([Kind.RESTART_BROKER, Kind.ELECT], during.widened(5, 0)))

    for state in recording.states:
        is_short = len(state.isr) < len(state.replicas)
        if is_short and state.time in truth.capture and not is_planned(Span(state.time, state.time)):
            found.append(f"a replica fell out of sync: {state}")
    for call in truth.calls("Produce", "Fetch"):
        if call.has_response and call.wait > STALL_SECONDS and not is_planned(call.span):
            found.append(f"{call.connection.client_id} waited {call.wait:.1f} s at {call.exchange.asked:.1f} s")
    return found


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

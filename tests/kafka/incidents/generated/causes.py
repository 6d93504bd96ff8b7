"""Which events can be behind a finding, and which events a capture can show at all."""

from collections.abc import Sequence

from claims import Claim
from claims.errors import CODES
from ledger import Ledger
from outputs import Outputs
from plan import INVOICES, Flaw, Kind
from recording import Staged
from truth import APIS, BROKER_STOPS, CLIENT_FAULTS, FETCHES, LINKS, Call, Span, lifetime
from verdict import Verdict

# Sessions expire, leaders move and clients catch up for some seconds after an event has ended.
AFTERMATH = 8
# A finding can begin with the last healthy message, such as a commit, which is this much earlier.
LEAD = 5
# A response is noticeably late after this time, not counting the time for which a broker may hold a fetch.
NOTICEABLE, FETCH_WAIT = 0.5, 0.5
# The time for which a record must go unread to show that its consumer is away.
UNREAD = 5


def reaches(event: Staged, claim: Claim) -> bool:
    """Whether an event can have an effect on the subject of a finding, at its time."""
    truth = claim.truth
    if claim.id == "no-response" and event.kind in BROKER_STOPS and event.broker == claim.broker:
        # The finding has the times of its requests, which can have waited long when the stop cuts them off.
        calls = truth.calls(broker=claim.broker, during=claim.span)
        cut = [call for call in calls if call.exchange.answered is None and call.connection.is_closed_by_broker]
        if any(call.until in lifetime(event) for call in cut):
            return True
    if not lifetime(event).widened(0, AFTERMATH).overlaps(claim.around):
        return False
    # A cause begins before its effect. The time of an unanswered request is earlier than its failure.
    if claim.id not in ("no-response", "request-timeout") and event.began > claim.span.first + LEAD:
        return False
    if event.kind == Kind.SATURATE_UPLINK:
        return True
    targets = [run for run in truth.recording.runs if truth.is_target(event, run)]
    if not targets:
        # While a broker is paused, nothing about another one changes what happens there.
        onset = Span(claim.span.first - FETCH_WAIT, claim.span.first + FETCH_WAIT)
        pauses = truth.events([Kind.PAUSE_BROKER], onset, claim.place) if claim.place else []
        if claim.id == "slow-responses":
            # A request that was overdue before the pause began has waited for something else.
            latest_start = claim.span.last - claim.seconds("longestMs")
            pauses = [each for each in pauses if each.began <= latest_start + LEAD]
        return not pauses or event in pauses or event.broker == claim.place
    if claim.broker:
        api = [claim.facts["api"]] if "api" in claim.facts else []
        return any(truth.calls(*api, run=run, broker=claim.broker, during=claim.around) for run in targets)
    if group := truth.group(targets[0].group_id):
        # An application that writes also has an effect on the readers of its output.
        reader = truth.group(claim.group_id)
        is_downstream = bool(group.pipeline or group.join) and (reader is None or reader.topic == INVOICES)
        return targets[0].group_id == claim.group_id or is_downstream
    # A producer has an effect on itself, and on whoever reads.
    return claim.client in (None, targets[0].client_id) or claim.group_id is not None


def suspects(claim: Claim) -> list[Staged]:
    if claim.is_setting:
        return []
    events = claim.truth.recording.events
    known = [each for each in events if each in claim.named + claim.behind]
    return known or [each for each in events if reaches(each, claim)]


def judge_consequence(root: Claim, consequence: Claim) -> Verdict:
    """A finding led to another only if the same event is behind both, or the same group's settings."""
    is_shared = any(event in suspects(consequence) for event in suspects(root))
    is_same_group = root.group_id is not None and root.group_id == consequence.group_id
    is_by_settings = is_same_group and (root.is_setting or not root.named and not consequence.named)
    # A refused batch leaves a gap in the sequence numbers of its producer.
    is_gap = consequence.id == "invalid-sequence"
    is_by_refusal = is_gap and Flaw.LARGE_RECORDS in root.flaws and root.client == consequence.client
    reason = None
    if not is_shared and not is_by_settings and not is_by_refusal:
        reason = (
            f"behind the first is {describe(suspects(root))}, and behind the second {describe(suspects(consequence))}"
        )
    return Verdict(f"{root.id} led to", f"{consequence.id}: {consequence.finding['evidence'][0]}", reason)


def describe(events: list[Staged], flaws: Sequence[Flaw] = ()) -> str:
    names = [
        f"{event.kind} {event.broker or event.client or ''}".strip() + f" at {event.began:.1f} s" for event in events
    ]
    return " or ".join([*names, *flaws]) or "no event"


def shown_flaws(ledgers: list[Ledger]) -> list[Flaw]:
    flaws = []
    if Outputs(ledgers).split_keys():
        flaws.append(Flaw.SPLIT_KEYS)
    if any(each.error == CODES["MESSAGE_TOO_LARGE"] and each.call.has_response for each in ledgers[0].writes):
        flaws.append(Flaw.LARGE_RECORDS)
    return flaws


def is_shown(event: Staged, ledgers: list[Ledger]) -> bool:
    """Whether an event has left harm in the capture. This is decided without the program.

    Reassignments, clean elections and members that join or leave in good order are routine, for which no
    finding is right. A producer that stops looks like one that has nothing to send.
    """
    ledger = ledgers[0]
    truth = ledger.truth
    during = Span(event.began, min(lifetime(event).last, truth.capture.last))
    runs = [run for run in truth.recording.runs if truth.is_target(event, run)]
    calls = [call for run in runs for call in truth.calls(run=run, during=during)]
    if event.broker:
        calls = truth.calls(broker=event.broker, during=during)
    calls = [call for call in calls if truth.is_captured(call.connection)]
    if event.kind == Kind.CUT_ZOOKEEPER:
        is_felt = any(is_late(call, during) or call.has_response and call.exchange.errors for call in calls)
        return is_felt or truth.is_captured_at(event.broker)
    if event.kind in BROKER_STOPS:
        return any(each.opened in during for each in truth.failed_attempts(event.broker))
    if event.kind in (Kind.PAUSE_BROKER, Kind.LOSE_PACKETS, *LINKS):
        return any(is_late(call, during) for call in calls)
    if event.kind == Kind.QUOTA:
        return any(call.has_response and call.exchange.throttle_ms for call in calls)
    if event.kind == Kind.ELECT_UNCLEAN:
        return any(each.state.is_unclean and each.state.time in during for each in ledger.elections)
    if event.kind not in CLIENT_FAULTS or not runs[0].group_id:
        return False
    group = truth.group(runs[0].group_id)
    assert group
    # A static member does not leave when it is closed, and neither does Streams. Their partitions wait.
    if event.kind in (Kind.RESTART_CLIENT, Kind.SCALE_DOWN) and not group.is_static and not group.join:
        return False
    if (group.pipeline or group.join) and Outputs(ledgers).duplicates().low:
        return True
    return any(leaves_records_unread(event, each) for each in ledgers)


def is_late(call: Call, during: Span) -> bool:
    waited = min(call.until, during.last) - max(call.exchange.asking, during.first)
    if call.exchange.api in (APIS["JoinGroup"], APIS["SyncGroup"]):
        return False
    if call.exchange.api == APIS["Produce"] and call.exchange.answered is None and call.connection.closed is None:
        # It has acks=0, or the capture ends first.
        return False
    return waited >= NOTICEABLE + (FETCH_WAIT if call.exchange.api in [APIS[name] for name in FETCHES] else 0)


def leaves_records_unread(event: Staged, ledger: Ledger) -> bool:
    """Whether the group stopped getting a partition that the member had, although records arrived."""
    truth = ledger.truth
    run = [run for run in truth.recording.runs if truth.is_target(event, run) and run.started < event.began][-1]
    fetches = truth.calls(*FETCHES, run=run, during=Span(event.began - 3, event.began))
    fetches = [call for call in fetches if truth.is_captured(call.connection)]
    entries = [entry for each in truth.runs(group=run.group_id) for entry in each.journal if entry.did == "got"]
    entries = [entry for entry in entries if truth.is_own(entry.topic)]
    # An application finishes the record that it has.
    gap = Span(event.began + 1, event.began + UNREAD)
    for partition in {part.partition for call in fetches for part in call.exchange.parts}:
        has_arrived = ledger.log_end(partition, gap.last) > ledger.log_end(partition, gap.first)
        if has_arrived and not any(entry.partition == partition and entry.time in gap for entry in entries):
            return True
    return False

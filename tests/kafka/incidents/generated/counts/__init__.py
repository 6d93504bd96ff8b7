"""The first law: every count in a table equals the clients' own, as far as the capture covers it."""

from collections.abc import Iterator
from typing import Any

from counts.leaders import Leaders
from counts.readers import Readers
from counts.tables import Tables
from counts.traffic import Traffic
from ledger import Ledger
from plan import Kind
from truth import LINKS, Truth
from verdict import Verdict

TABLES = "api,client,profile,topic,partition,leader,follower,group,ledger,flow,failed-connection"


def skipped_tables(truth: Truth) -> dict[type[Tables], str]:
    """The counts that the captures of a recording leave open, each with a note for the report."""
    if not truth.plan.environment:
        return {}
    views = truth.plan.environment.views
    if len(views) > 1 and truth.events([Kind.LOSE_PACKETS, *LINKS], truth.capture):
        reason = "the two ends of a faulty link see different messages"
        return {Traffic: f"requests and records, since {reason}", Readers: f"ledger and groups, since {reason}"}
    clients = [each for each in truth.recording.connections if each.caller is None]
    if any(truth.coverage(each) != truth.capture for each in clients):
        return {Readers: "ledger and groups, since some connections of the clients are not captured throughout"}
    return {}


def judge_tables(ledgers: list[Ledger], tables: dict[str, Any]) -> Iterator[Verdict]:
    skipped = skipped_tables(ledgers[0].truth)
    if Traffic not in skipped:
        yield from Traffic(ledgers[0], tables).messages()
        yield from Traffic(ledgers[0], tables).clients(ledgers)
    if Readers not in skipped:
        yield from Readers(ledgers[0], tables).groups()
    for ledger in ledgers:
        for kind in (Traffic, Readers, Leaders):
            if kind not in skipped:
                yield from kind(ledger, tables).judge()

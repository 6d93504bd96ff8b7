"""The first law: every count in a table equals the clients' own, as far as the capture covers it."""

from collections.abc import Iterator
from typing import Any

from counts.leaders import Leaders
from counts.readers import Readers
from counts.traffic import Traffic
from ledger import Ledger
from verdict import Verdict

TABLES = "api,client,profile,topic,partition,leader,follower,group,ledger,flow,failed-connection"


def judge_tables(ledgers: list[Ledger], tables: dict[str, Any]) -> Iterator[Verdict]:
    yield from Traffic(ledgers[0], tables).messages()
    yield from Traffic(ledgers[0], tables).clients(ledgers)
    yield from Readers(ledgers[0], tables).groups()
    for ledger in ledgers:
        for kind in (Traffic, Readers, Leaders):
            yield from kind(ledger, tables).judge()

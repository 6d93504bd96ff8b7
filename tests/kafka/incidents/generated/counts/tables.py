"""The rows of `stats`, and their comparison with the truth."""

from collections.abc import Iterable
from typing import Any

from ledger import Ledger
from truth import Bounds
from verdict import Verdict

Row = dict[str, Any]


def exactly(count: int) -> Bounds:
    return Bounds(count, count)


def offsets(ranges: Row) -> set[int]:
    return {offset for first, last in ranges["ranges"] for offset in range(first, last + 1)}


def total(rows: list[Row], key: str) -> int:
    return sum(row.get(key) or 0 for row in rows)


def compare(source: str, subject: str, stated: int, true: Bounds) -> Verdict:
    return Verdict(source, f"{subject}: {stated}", None if stated in true else f"it is {true}")


def one_of(source: str, subject: str, stated: int, true: Iterable[int | None]) -> Verdict:
    known = sorted({each for each in true if each is not None})
    reason = None if stated in known else f"it is {' or '.join(map(str, known)) or 'unknown'}"
    return Verdict(source, f"{subject}: {stated}", reason)


def compare_sets(source: str, subject: str, stated: set[int], needed: set[int], allowed: set[int]) -> Verdict:
    reasons = [f"it lacks {sorted(needed - stated)}"] if needed - stated else []
    reasons += [f"not true of {sorted(stated - allowed)}"] if stated - allowed else []
    return Verdict(source, f"{subject}: {len(stated)} offsets", "; ".join(reasons) or None)


class Tables:
    def __init__(self, ledger: Ledger, tables: dict[str, Any]) -> None:
        self.ledger, self.truth, self.tables = ledger, ledger.truth, tables

    def rows(self, table: str, partition: int | None = None) -> list[Row]:
        names = (self.truth.topic.name, self.truth.topic.id)
        own = [row for row in self.tables.get(table, []) if row["topic"] in names]
        return [row for row in own if partition is None or row["partition"] == partition]

    def group_of(self, row: Row) -> str | None:
        """A reader is a group, or a client whose group the program does not know."""
        reader: str = row.get("reader") or ""
        if reader.startswith("group "):
            return reader.split()[1]
        runs = [run for word in reader.split() for run in self.truth.runs(word)]
        return row.get("group") or next((run.group_id for run in runs), None)

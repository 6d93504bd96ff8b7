"""What applications made of their input: the outcomes of transactions, duplicates, and the results of joins."""

from collections import Counter
from dataclasses import dataclass

from ledger import Ledger, Stored
from plan import INVOICES, ORDERS, PAYMENTS
from truth import Bounds


@dataclass(frozen=True)
class Invoice:
    record: Stored
    # "commit" or "abort". None while its transaction is open. A record without a transaction is committed.
    outcome: str | None

    @property
    def sources(self) -> str:
        """The name of its order, and for a join also that of its payment."""
        return self.record.name.partition("<")[2]


class Outputs:
    def __init__(self, ledgers: list[Ledger]) -> None:
        self.by_name = {each.truth.topic.name.rstrip("0123456789"): each for each in ledgers}
        self.invoices = read_invoices(self.by_name[INVOICES]) if INVOICES in self.by_name else []

    def duplicates(self) -> Bounds:
        """The committed invoices whose sources had one already. Those of open transactions may follow."""

        def surplus(outcomes: tuple[str | None, ...]) -> int:
            times = Counter(each.sources for each in self.invoices if each.outcome in outcomes)
            return sum(times.values()) - len(times)

        return Bounds(surplus(("commit",)), surplus(("commit", None)))

    def common_keys(self) -> set[str]:
        """The keys that both orders and payments have."""
        return partitions_of_keys(self.by_name[ORDERS]).keys() & partitions_of_keys(self.by_name[PAYMENTS]).keys()

    def split_keys(self) -> set[str]:
        """The keys whose orders and payments are in different partitions, so that a join never matches them."""
        if PAYMENTS not in self.by_name:
            return set()
        orders, payments = (partitions_of_keys(self.by_name[name]) for name in (ORDERS, PAYMENTS))
        return {key for key in orders.keys() & payments.keys() if not orders[key] & payments[key]}

    def unjoined_orders(self) -> set[str]:
        """The names of the orders that reached the log, and that no invoice has."""
        joined = {each.sources.partition("+")[0] for each in self.invoices}
        return {each.record.name for each in self.by_name[ORDERS].fetched} - joined


def read_invoices(ledger: Ledger) -> list[Invoice]:
    records = {(each.record.partition, each.record.offset): each.record for each in ledger.fetched}
    return [Invoice(record, ledger.outcome(record)) for record in records.values()]


def partitions_of_keys(ledger: Ledger) -> dict[str, set[int]]:
    found: dict[str, set[int]] = {}
    for part in (part for call in ledger.truth.calls("Produce") for part in call.exchange.parts):
        for key in (key for batch in part.batches for key in batch.keys if key):
            found.setdefault(key, set()).add(part.partition)
    return found

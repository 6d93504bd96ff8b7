"""The outcome of judging one statement."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Verdict:
    # The id of a finding, or the table and key of a count.
    source: str
    statement: str
    # Why it is false. None if it is true.
    reason: str | None

"""The table of the second law: for each sentence of each finding, what must be true in the recording.

The detail of a finding consists of clauses. Each must match a pattern of its finding's id, or it counts as
false. The action is advice, so only those of its sentences are judged that presume a cause.

A check raises `Refuted` through `require`. If the sentence names an event, it calls `blame` or `credit`.
"""

from claims import brokers, commits, errors, groups, lag, paces, producers, readers, replicas
from claims.table import Claim, judge_finding

__all__ = [
    "Claim",
    "brokers",
    "commits",
    "errors",
    "groups",
    "judge_finding",
    "lag",
    "paces",
    "producers",
    "readers",
    "replicas",
]

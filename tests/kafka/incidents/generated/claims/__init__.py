"""The table of the second law: for each sentence of each finding, what must be true in the recording.

Each sentence of the evidence and of the likely cause must match a pattern of its finding's id, or it counts as
false. The action is advice, so only those of its sentences are judged that presume a cause.
A pattern leaves out the final period, and `patterns` describes its placeholders.

A check raises `Refuted` through `require`. If the sentence names an event, it calls `blame` or `credit`.
It sees the recording from the first topic that its sentence names, or else from the topic of the finding.

`figures` and `advice` have the third and the fourth law.
"""

from claims import (
    applications,
    brokers,
    commits,
    crashes,
    errors,
    figures,
    groups,
    lag,
    links,
    modes,
    paces,
    producers,
    readers,
    replicas,
)
from claims.advice import judge_action
from claims.table import Claim, judge_finding

__all__ = [
    "Claim",
    "applications",
    "brokers",
    "commits",
    "crashes",
    "errors",
    "figures",
    "groups",
    "judge_action",
    "judge_finding",
    "lag",
    "links",
    "modes",
    "paces",
    "producers",
    "readers",
    "replicas",
]

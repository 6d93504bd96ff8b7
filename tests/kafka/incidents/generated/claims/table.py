"""The registry of sentences, and a finding as the checks see it."""

import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from ledger import Ledger
from outputs import Outputs
from plan import ORDERS, Flaw, Group
from recording import Run, Staged
from truth import Span, Truth
from verdict import Verdict

# Placeholders in patterns. Each is one argument of the check.
PLACEHOLDERS = {
    "{n}": r"(\d+)",
    "{rate}": r"([\d.]+)",
    "{time}": r"([\d.]+ (?:us|ms|s))",
    "{name}": r"([\w-]+)",
    "{code}": r"([A-Z_]{5,})",
    "{list}": r"(.+?)",
    "{broker}": r"(broker \d(?: \([\d.:]+\))?|[\d.]+:9092)",
}
# Times in the output are rounded, and a journal notes a record a moment before or after its packet.
PRECISION = 0.05
# For patterns that any finding can have.
ANY = "*"


class Refuted(Exception):
    pass


def require(condition: object, reason: str) -> None:
    if not condition:
        raise Refuted(reason)


def seconds(text: str) -> float:
    number, unit = text.split()
    return float(number) / {"us": 1e6, "ms": 1e3, "s": 1}[unit]


def node(text: str) -> int:
    """The node id in "broker 2", or in its address."""
    match = re.search(r"broker (\d)|(\d):9092", text)
    assert match
    return int(match[1] or match[2])


class Claim:
    def __init__(self, ledgers: list[Ledger], finding: dict[str, Any], report: list[dict[str, Any]]) -> None:
        self.ledgers = ledgers
        self.ledger = ledgers[0]
        self.finding = finding
        self.report = report
        self.id: str = finding["id"]
        self.count: int = finding["count"]
        self.facts: dict[str, Any] = finding["facts"]
        subject = finding["subject"]
        self.client: str | None = subject.get("clientId")
        self.broker = node(subject["broker"]) if subject.get("broker") else None
        # The broker at which it happened, even if the subject is a client.
        self.place = self.broker
        self.runs: list[Run] = []
        if self.client or subject.get("group"):
            self.runs = self.truth.runs(self.client, subject.get("group"))
        self.group_id = next((run.group_id for run in self.runs), None)
        self.span = self.truth.capture
        if finding["firstTime"]:
            self.span = Span(*(self.truth.since_origin(finding[key]) for key in ("firstTime", "lastTime")))
        # The time of a finding is that of its messages. What they show can begin or end a moment away.
        self.around = self.span.widened(1, 1)
        # The checks note what the finding is due to: events, or a setting, which no event can have led to.
        self.named: list[Staged] = []
        # The events behind a symptom, if a check knows them.
        self.behind: list[Staged] = []
        self.flaws: list[Flaw] = []
        self.is_setting = False
        self.focus("")

    @property
    def truth(self) -> Truth:
        return self.ledger.truth

    @cached_property
    def outputs(self) -> Outputs:
        return Outputs(self.ledgers)

    def focus(self, clause: str) -> None:
        """Turns to the topic that a clause names first, or else to that of the finding or of its client."""
        role = self.truth.group(self.group_id) or self.truth.producer(self.client)
        own = self.truth.recording.topic.replace(ORDERS, role.topic if role else ORDERS)
        text = " ".join(
            [clause, str(self.facts.get("topic")), str(self.finding["subject"]), self.finding["detail"], own]
        )
        names = {name: each for each in self.ledgers for name in (each.truth.topic.name, each.truth.topic.id)}
        self.ledger = names[min((name for name in names if name in text), key=text.index)]

    def siblings(self) -> list[dict[str, Any]]:
        """The other findings with the same id and subject."""
        others = [each for each in self.report if each is not self.finding]
        return [each for each in others if (each["id"], each["subject"]) == (self.id, self.finding["subject"])]

    @property
    def group(self) -> Group:
        group = self.truth.group(self.group_id)
        require(group, "its subject is not a consumer")
        assert group
        return group

    def blame(self, events: list[Staged], reason: str) -> None:
        """The sentence states a cause, which must be one of these events."""
        require(events, reason)
        self.credit(events)

    def credit(self, events: list[Staged]) -> None:
        """The sentence is true anyway, and names these events if there are any."""
        self.named += events

    def partitions(self, text: str) -> list[int]:
        """The partitions in a list. A topic stands for all of them."""
        topic = self.truth.topic
        require(topic.name in text or topic.id in text, "the clients use another topic")
        indexes = re.findall(rf"(?:{topic.name}|{topic.id})-(\d+)", text)
        return [int(index) for index in indexes] or list(self.truth.partitions)


Check = Callable[..., None]


@dataclass
class Sentence:
    ids: list[str]
    pattern: re.Pattern[str]
    # None if it states nothing about what happened.
    check: Check | None


CLAUSES: list[Sentence] = []
ACTIONS: list[Sentence] = []
FIGURES: list[Sentence] = []


def add(table: list[Sentence], ids: str, pattern: str, check: Check | None) -> None:
    for placeholder, expression in PLACEHOLDERS.items():
        pattern = pattern.replace(placeholder, expression)
    table.append(Sentence(ids.split(), re.compile(pattern), check))


def register(table: list[Sentence], ids: str, pattern: str) -> Callable[[Check], Check]:
    def decorate(check: Check) -> Check:
        add(table, ids, pattern, check)
        return check

    return decorate


def says(ids: str, pattern: str) -> Callable[[Check], Check]:
    """Registers the check of a clause. It gets the claim and the groups of the pattern."""
    return register(CLAUSES, ids, pattern)


def advises(ids: str, pattern: str) -> Callable[[Check], Check]:
    """Registers the check of a part of an action that presumes a cause."""
    return register(ACTIONS, ids, pattern)


def measures(ids: str, pattern: str) -> Callable[[Check], Check]:
    """Registers the check that the figure of a clause is that of its subject."""
    return register(FIGURES, ids, pattern)


def never(ids: str, pattern: str, reason: str, table: list[Sentence] = CLAUSES) -> None:
    """Registers a cause that no plan has."""
    add(table, ids, pattern, lambda *_: require(False, reason))


def remark(ids: str, pattern: str) -> None:
    """Registers a clause about the limits of the capture, which does not count as a statement."""
    add(CLAUSES, ids, pattern, None)


remark(ANY, r"this is the worst of \d+ episodes")
remark(ANY, r"the capture does not show whether [^,]*")
remark(ANY, r'the broker says: ".*"')


@says(ANY, r"the topic name is inferred for {list}")
def infers_name(claim: Claim, names: str) -> None:
    known = {each.name for each in claim.truth.recording.topics()}
    require(set(names.split(", ")) <= known, "the topic has another name")


def apply(claim: Claim, text: str, check: Check, match: re.Match[str]) -> Verdict:
    claim.focus(text)
    try:
        check(claim, *match.groups())
    except Refuted as refuted:
        return Verdict(claim.id, text, str(refuted))
    except (LookupError, ValueError, ZeroDivisionError) as error:
        # The sentence speaks of something that the recording does not have, such as a commit or a partition.
        return Verdict(claim.id, text, f"nothing in the recording fits it ({error!r})")
    return Verdict(claim.id, text, None)


def judge_finding(claim: Claim) -> Iterator[Verdict]:
    def own(table: list[Sentence]) -> list[Sentence]:
        return [each for each in table if claim.id in each.ids or ANY in each.ids]

    def judge_clause(clause: str, check: Check, match: re.Match[str]) -> Verdict:
        verdict = apply(claim, clause, check, match)
        for figure in own(FIGURES):
            if not verdict.reason and figure.check and (found := figure.pattern.fullmatch(clause)):
                verdict = apply(claim, clause, figure.check, found)
        return verdict

    # A broker's message in quotes can have semicolons of its own.
    for clause in re.split(r'; (?=(?:[^"]*"[^"]*")*[^"]*$)', claim.finding["detail"]):
        for sentence in own(CLAUSES):
            if match := sentence.pattern.fullmatch(clause):
                if sentence.check:
                    yield judge_clause(clause, sentence.check, match)
                break
        else:
            yield Verdict(claim.id, clause, "the table has no justification for this sentence")
    # A consequence is shown without its action.
    if claim.finding["cause"] is None:
        for sentence in own(ACTIONS):
            if sentence.check and (match := sentence.pattern.search(claim.finding["action"])):
                yield apply(claim, f"action: {match[0]}", sentence.check, match)
    claim.focus("")

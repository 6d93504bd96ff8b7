"""The registry of sentences, and a finding as the checks see it."""

import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from claims.patterns import Facts, Pattern, as_list, node
from ledger import Ledger
from outputs import Outputs
from plan import ORDERS, Flaw, Group
from recording import Run, Staged
from truth import Span, Truth
from verdict import Verdict

# Times in the output are rounded, and a journal notes a record a moment before or after its packet.
PRECISION = 0.05
# For patterns that any finding can have.
ANY = "*"
# A broker's message in quotes can have periods of its own.
BETWEEN_SENTENCES = re.compile(r'(?<=\.) (?=(?:[^"]*"[^"]*")*[^"]*$)')


class Refuted(Exception):
    pass


def require(condition: object, reason: str) -> None:
    if not condition:
        raise Refuted(reason)


class Claim:
    def __init__(self, ledgers: list[Ledger], finding: dict[str, Any], report: list[dict[str, Any]]) -> None:
        self.ledgers = ledgers
        self.ledger = ledgers[0]
        self.finding = finding
        self.report = report
        self.id: str = finding["id"]
        self.count: int = finding["count"]
        self.facts: Facts = finding["facts"]
        texts = [*finding["evidence"], finding["likelyCause"]]
        self.sentences: list[str] = [each for text in texts if text for each in BETWEEN_SENTENCES.split(text)]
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

    def focus(self, sentence: str) -> None:
        """Turns to the topic that a sentence names first, or else to that of the finding or of its client."""
        role = self.truth.group(self.group_id) or self.truth.producer(self.client)
        own = self.truth.recording.topic.replace(ORDERS, role.topic if role else ORDERS)
        text = " ".join([sentence, str(self.facts.get("topic")), str(self.finding["subject"]), *self.sentences, own])
        names = {name: each for each in self.ledgers for name in (each.truth.topic.name, each.truth.topic.id)}
        self.ledger = names[min((name for name in names if name in text), key=text.index)]

    def mentions(self, words: str) -> bool:
        return any(words in each for each in self.sentences)

    def seconds(self, fact: str) -> float:
        """Converts a fact in milliseconds."""
        return float(self.facts[fact]) / 1000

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

    def indexes(self, fact: str = "partitions") -> list[int]:
        """The partitions in a fact, which belong to the finding's topic."""
        require(self.facts["topic"] in (self.truth.topic.name, self.truth.topic.id), "the clients use another topic")
        return as_list(self.facts[fact])

    def index(self, fact: str = "partition") -> int:
        return self.indexes(fact)[0]


Check = Callable[..., None]


@dataclass
class Sentence:
    ids: list[str]
    pattern: Pattern
    # None if it states nothing about what happened.
    check: Check | None

    def match(self, text: str) -> re.Match[str] | None:
        return self.pattern.regex.fullmatch(text.removesuffix("."))


STATEMENTS: list[Sentence] = []
ACTIONS: list[Sentence] = []
FIGURES: list[Sentence] = []


def add(table: list[Sentence], ids: str, pattern: str, check: Check | None) -> None:
    table.append(Sentence(ids.split(), Pattern(pattern), check))


def register(table: list[Sentence], ids: str, pattern: str) -> Callable[[Check], Check]:
    def decorate(check: Check) -> Check:
        add(table, ids, pattern, check)
        return check

    return decorate


def says(ids: str, pattern: str) -> Callable[[Check], Check]:
    """Registers the check of a sentence. It gets the claim and those groups of the pattern that are not facts."""
    return register(STATEMENTS, ids, pattern)


def advises(ids: str, pattern: str) -> Callable[[Check], Check]:
    """Registers the check of a part of an action that presumes a cause."""
    return register(ACTIONS, ids, pattern)


def measures(ids: str, pattern: str) -> Callable[[Check], Check]:
    """Registers the check that the figure of a sentence is that of its subject."""
    return register(FIGURES, ids, pattern)


def never(ids: str, pattern: str, reason: str, table: list[Sentence] = STATEMENTS) -> None:
    """Registers a cause that no plan has."""
    add(table, ids, pattern, lambda *_: require(False, reason))


def remark(ids: str, pattern: str) -> None:
    """Registers a sentence about the limits of the capture, which does not count as a statement."""
    add(STATEMENTS, ids, pattern, None)


remark(ANY, r"This is the worst of \d+ episodes")
remark(ANY, r"The capture does not show whether [^,]*")
remark("retry-duplicates", r"No Produce response shows whether both attempts were written")
remark(ANY, r'The broker\'s error message is ".*"')


def apply(claim: Claim, text: str, sentence: Sentence, match: re.Match[str]) -> Verdict:
    assert sentence.check
    claim.focus(text)
    try:
        mismatches = sentence.pattern.mismatches(match, claim.facts | {"count": claim.count})
        require(not mismatches, ", and ".join(mismatches))
        sentence.check(claim, *sentence.pattern.arguments(match))
    except Refuted as refuted:
        return Verdict(claim.id, text, str(refuted))
    except (LookupError, ValueError, ZeroDivisionError) as error:
        # The sentence speaks of something that the recording does not have, such as a commit or a partition.
        return Verdict(claim.id, text, f"nothing in the recording fits it ({error!r})")
    return Verdict(claim.id, text, None)


def judge_finding(claim: Claim) -> Iterator[Verdict]:
    def own(table: list[Sentence]) -> list[Sentence]:
        return [each for name in (claim.id, ANY) for each in table if name in each.ids]

    def judge_statement(text: str, sentence: Sentence, match: re.Match[str]) -> Verdict:
        verdict = apply(claim, text, sentence, match)
        for figure in own(FIGURES):
            if not verdict.reason and (found := figure.match(text)):
                verdict = apply(claim, text, figure, found)
        return verdict

    known = {each.name for each in claim.truth.recording.topics()}
    for name in claim.facts.get("inferredTopics", []):
        yield Verdict(claim.id, f"topic {name} (inferred)", None if name in known else "the topic has another name")
    for text in claim.sentences:
        for sentence in own(STATEMENTS):
            if match := sentence.match(text):
                if sentence.check:
                    yield judge_statement(text, sentence, match)
                break
        else:
            yield Verdict(claim.id, text, "the table has no justification for this sentence")
    # A consequence is shown without its action.
    if claim.finding["cause"] is None:
        for sentence in own(ACTIONS):
            if match := sentence.pattern.regex.search(claim.finding["action"]):
                yield apply(claim, f"action: {match[0]}", sentence, match)
    claim.focus("")

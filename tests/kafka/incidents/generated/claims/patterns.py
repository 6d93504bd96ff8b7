"""Regular expressions with placeholders for the figures and names in a sentence.

`{n}` matches a number, which becomes an argument of the check. `{n:records}` matches a number that must be the
fact `records`, which the check then reads from the claim. `{n:offsets.0}` is the first element of a fact, and
`{n:count}` is the count of the finding.
"""

import re
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

Facts = dict[str, Any]
PER_SECOND = {"us": 1e6, "ms": 1e3, "s": 1}


def seconds(text: str) -> float:
    number, unit = text.split()
    return float(number) / PER_SECOND[unit]


def nodes(text: str) -> list[int]:
    """The node ids in "broker 2", and in addresses."""
    return [int(name or address) for name, address in re.findall(r"[Bb]roker (\d)|(\d):9092", text)]


def node(text: str) -> int:
    return nodes(text)[0]


def as_list(fact: Any) -> list[Any]:
    return fact if isinstance(fact, list) else [fact]


def is_rounded(number: str, value: float, resolution: float) -> bool:
    """Whether a number is the rounded form of a value that is only known to some resolution."""
    decimals = len(number.partition(".")[2])
    return abs(float(number) - value) <= 0.5 * 0.1**decimals + resolution


def shows_value(text: str, fact: Any, _facts: Facts) -> bool:
    return text == str(fact)


def shows_time(text: str, milliseconds: int, _facts: Facts) -> bool:
    number, unit = text.split()
    millisecond = PER_SECOND[unit] / 1000
    return is_rounded(number, milliseconds * millisecond, millisecond)


def shows_rate(per_second: str, per_minute: int, _facts: Facts) -> bool:
    return is_rounded(per_second, per_minute / 60, 1 / 60)


def shows_megabits(text: str, size: int, _facts: Facts) -> bool:
    return is_rounded(text, size * 8e-6, 8e-6)


def shows_list(text: str, fact: Any, _facts: Facts) -> bool:
    items = [str(each) for each in as_list(fact)]
    cuts = [f"{', '.join(items[:shown])} and {len(items) - shown} more" for shown in range(1, len(items))]
    plain = ", ".join(items)
    return text in (plain, " and ".join(plain.rsplit(", ", 1)), *cuts)


def shows_partitions(text: str, indexes: Any, facts: Facts) -> bool:
    return shows_list(text, [f"{facts.get('topic')}-{index}" for index in as_list(indexes)], facts)


def shows_brokers(text: str, fact: Any, _facts: Facts) -> bool:
    expected = [{each if isinstance(each, int) else node(each)} for each in as_list(fact)]
    return [set(nodes(each)) for each in re.split(", | and ", text)] == expected


@dataclass(frozen=True)
class Form:
    expression: str
    shows: Callable[[str, Any, Facts], bool] = shows_value


BROKER = r"(?:[Bb]roker \d(?: \([\d.:]+\))?|[\d.]+:9092)"
FORMS = {
    "n": Form(r"\d+"),
    "rate": Form(r"[\d.]+", shows_rate),
    "megabits": Form(r"[\d.]+", shows_megabits),
    "time": Form(r"[\d.]+ (?:us|ms|s)", shows_time),
    "name": Form(r"[\w-]+"),
    "code": Form(r"[A-Z_]{5,}"),
    "list": Form(r".+?", shows_list),
    "partition": Form(r"[\w-]+", shows_partitions),
    "partitions": Form(r".+?", shows_partitions),
    "broker": Form(BROKER, shows_brokers),
    "brokers": Form(rf"{BROKER}(?:(?:, | and ){BROKER})*", shows_brokers),
}
PLACEHOLDER = re.compile(r"\{([a-z]+)(?::(\w+)(?:\.(\d))?)?\}")


@dataclass(frozen=True)
class Mention:
    """A place where a sentence shows a fact."""

    form: Form
    fact: str
    element: int | None

    def mismatch(self, text: str, facts: Facts) -> str | None:
        if self.fact not in facts:
            return f"the finding lacks the fact {self.fact}"
        value = facts[self.fact] if self.element is None else facts[self.fact][self.element]
        # The sentences describe the worst episode, and the count covers all.
        is_part = self.fact == "count" and "episodes" in facts and int(text) <= value
        return None if is_part or self.form.shows(text, value, facts) else f"its {self.fact} is {value}, not {text}"


class Pattern:
    def __init__(self, text: str) -> None:
        self.mentions: dict[str, Mention] = {}
        self.regex = re.compile(PLACEHOLDER.sub(self._expand, text))

    def _expand(self, placeholder: re.Match[str]) -> str:
        name, fact, element = placeholder.groups()
        form = FORMS[name]
        if not fact:
            return f"({form.expression})"
        group = f"mention{len(self.mentions)}"
        self.mentions[group] = Mention(form, fact, int(element) if element else None)
        return f"(?P<{group}>{form.expression})"

    def arguments(self, match: re.Match[str]) -> list[str | None]:
        """The groups that are not facts."""
        return [text for index, text in enumerate(match.groups(), 1) if index not in self.regex.groupindex.values()]

    def mismatches(self, match: re.Match[str], facts: Facts) -> list[str]:
        """How the sentence differs from the facts that it shows."""
        reasons = [each.mismatch(match[group], facts) for group, each in self.mentions.items() if match[group]]
        return [reason for reason in reasons if reason]

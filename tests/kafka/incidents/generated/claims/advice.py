"""The fourth law: each setting that an action says to change is set badly, or is the limit in the capture.

A setting belongs to the last verb before it in its sentence. A condition before that verb does not excuse
the advice. Verbs such as "check" and "compare" change nothing, and neither does a sentence on the effect of
a setting, as in "A lower max.poll.records shortens …", or a warning that begins with "Do not". A change without
a check is wrong advice.
"""

import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from enum import Enum, auto

from claims.errors import CODES
from claims.producers import settings, writes
from claims.table import Claim, Refuted, require
from plan import Commits, Kind
from truth import CLIENT_FAULTS, CLIENT_STOPS, LINKS, Span
from verdict import Verdict


class Direction(Enum):
    UP = auto()
    DOWN = auto()
    # To a value that the action gives or describes.
    OTHER = auto()


UP, DOWN, OTHER = Direction
# None is for verbs that ask to look at a setting.
VERBS: dict[str, Direction | None] = (
    dict.fromkeys(["increase", "raise"], UP)
    | dict.fromkeys(["reduce", "lower", "decrease", "shorten"], DOWN)
    | dict.fromkeys(["set", "use", "give", "keep", "correct", "change", "turn", "enable", "disable", "make"], OTHER)
    | dict.fromkeys(["add", "fix", "replace", "switch", "try"], OTHER)
    | dict.fromkeys(["check", "compare", "look", "see", "find", "start", "commit", "poll", "process"])
    # These begin a remark on a consequence.
    | dict.fromkeys(["which", "since", "because", "otherwise", "whose", "within", "after"])
)
VERB = re.compile(rf"(?<![\w.])(?<!\ba )(?<!\bis )(?<!\bdo not )({'|'.join(VERBS)})(?![\w.])", re.IGNORECASE)
SETTING = re.compile(r"(?<![\w.-])(?:[a-z]+(?:[._][a-z]+)+|[a-z]+(?:[A-Z][a-z]+)+|(?:acks|partitioner)(?==))(?![\w(-])")
# Values and names that look like settings.
NO_SETTINGS = {"read.committed", "read.uncommitted", "exactly.once"}
# The names of other libraries, as far as they differ by more than their spelling.
JAVA_NAMES = {
    "fetch.wait.max.ms": "fetch.max.wait.ms",
    "max.wait.time.in.ms": "fetch.max.wait.ms",
    "min.bytes": "fetch.min.bytes",
    "max.batch.size": "batch.size",
    "socket.timeout.ms": "request.timeout.ms",
    "request.timeout": "request.timeout.ms",
    "session.timeout": "session.timeout.ms",
    "heartbeat.interval": "heartbeat.interval.ms",
    "rebalance.timeout": "max.poll.interval.ms",
    "from.beginning": "auto.offset.reset",
    "max.in.flight.requests": "max.in.flight.requests.per.connection",
    "partitioner": "partitioner.class",
    "group.consumer.session.timeout.ms": "session.timeout.ms",
    "group.share.session.timeout.ms": "session.timeout.ms",
    "group.streams.session.timeout.ms": "session.timeout.ms",
    "share.record.lock.duration.ms": "group.share.record.lock.duration.ms",
}
# The default batch.size of most libraries. A batch counts as full from half of it.
BATCH_SIZE = 16_384


@dataclass(frozen=True)
class Change:
    setting: str
    direction: Direction


Check = Callable[[Claim], None]
CHECKS: dict[Change, Check] = {}


def judge_action(claim: Claim) -> Iterator[Verdict]:
    # A consequence is shown without its action.
    if claim.finding["cause"] is not None:
        return
    for change, sentence in changes(claim.finding["action"]).items():
        reason = None
        try:
            require(change in CHECKS, "no plan sets it badly, and the table knows no sign that it is the limit")
            CHECKS[change](claim)
        except Refuted as refuted:
            reason = str(refuted)
        yield Verdict(claim.id, f"{change.setting} in: {sentence}", reason)


def changes(action: str) -> dict[Change, str]:
    """The changes that an action asks for, each with its sentence."""
    found = {}
    # Parentheses have the names of other libraries.
    for sentence in re.split(r"(?<=[.;]) ", re.sub(r" \([^)]+\)", "", action)):
        for match in SETTING.finditer(sentence):
            name = re.sub(r"_|(?=[A-Z])", ".", match[0]).lower()
            verbs = VERB.findall(sentence[: match.start()])
            if verbs and (direction := VERBS[verbs[-1].lower()]) and name not in NO_SETTINGS:
                found[Change(JAVA_NAMES.get(name, name), direction)] = sentence
    return found


def justifies(names: str, *directions: Direction) -> Callable[[Check], Check]:
    """Registers the check that decides whether it is right to change some settings in these directions."""

    def decorate(check: Check) -> Check:
        CHECKS.update({Change(name, direction): check for name in names.split() for direction in directions})
        return check

    return decorate


def has_event(claim: Claim, *kinds: Kind) -> bool:
    """Whether the finding's clients had such an event before its end."""
    return bool(claim.truth.events(kinds, Span(0, claim.around.last), runs=claim.runs))


@justifies("acks", OTHER)
def has_weak_acks(claim: Claim) -> None:
    producers = [settings(claim)] if claim.client else claim.truth.plan.producers
    # Idempotence needs acks=all, so an action names both.
    is_needed = "idempoten" in claim.finding["action"] and not all(each.is_idempotent for each in producers)
    require(is_needed or any(each.acks != -1 for each in producers), "it is all already")


@justifies("enable.idempotence max.in.flight.requests.per.connection", OTHER)
def lacks_idempotence(claim: Claim) -> None:
    require(not settings(claim).is_idempotent, "the producer is idempotent")


@justifies("linger.ms", DOWN)
def lingers(claim: Claim) -> None:
    linger = settings(claim).linger_ms
    require(linger >= claim.facts.get("delayMs", 200) / 2, f"it is {linger}")


@justifies("linger.ms max.in.flight.requests.per.connection", UP)
def waits_for_round_trips(claim: Claim) -> None:
    calls = claim.truth.calls("Produce", client=claim.client, during=claim.span)
    share = sum(call.wait for call in calls) / max(claim.span.last - claim.span.first, 1)
    require(share >= 0.5, f"it waited for responses during {share:.0%} of the time")


@justifies("batch.size", UP)
def fills_batches(claim: Claim) -> None:
    parts = [part for each in writes(claim) for part in each.call.exchange.parts]
    largest = max((batch.size for part in parts for batch in part.batches), default=0)
    require(largest >= BATCH_SIZE / 2, f"its largest batch had {largest} bytes")


@justifies("compression.type", OTHER)
def has_wrong_codec(claim: Claim) -> None:
    plan = claim.truth.plan
    if "the topic's compression.type" in claim.finding["action"]:
        require(plan.topic_codec not in ("producer", settings(claim).codec), "the broker converts no batch")
        return
    require(settings(claim).codec == "none", f"it is {settings(claim).codec}")
    is_limited = has_event(claim, Kind.QUOTA, Kind.SATURATE_UPLINK)
    require(claim.id == "uncompressed" or is_limited, "the size of its requests is not the limit")


@justifies("max.message.bytes", UP)
def refuses_large_records(claim: Claim) -> None:
    require(any(each.error == CODES["MESSAGE_TOO_LARGE"] for each in writes(claim)), "no batch was too large")


@justifies("partitioner.class", OTHER)
def has_two_partitioners(claim: Claim) -> None:
    hashes = {each.library == "librdkafka" for each in claim.truth.plan.producers if each.has_keys}
    require(len(hashes) == 2, "the producers have the same partitioner")


@justifies("request.timeout.ms", UP)
def times_out_early(claim: Claim) -> None:
    timeout = settings(claim).request_timeout_ms
    require(timeout < 30_000, f"it is {timeout}")


@justifies("producer.byte.rate consumer.byte.rate request.percentage", UP)
def has_quota(claim: Claim) -> None:
    # A response does not say which quota applies, so an action names each that can.
    require(has_event(claim, Kind.QUOTA), "the client has no quota")


@justifies("unclean.leader.election.enable", OTHER)
def allows_unclean(claim: Claim) -> None:
    require(claim.truth.plan.allows_unclean, "it is off")


@justifies("min.insync.replicas", UP, OTHER)
def needs_one_replica(claim: Claim) -> None:
    require(claim.truth.plan.min_insync_replicas == 1, "it is 2 already")


@justifies("auto.offset.reset", OTHER)
def starts_at_end(claim: Claim) -> None:
    require(claim.group.reset == "latest", "it is earliest already")


@justifies("isolation.level", OTHER)
def reads_uncommitted(claim: Claim) -> None:
    require(claim.group.isolation == "read_uncommitted", "it reads no aborted records")


@justifies("fetch.max.wait.ms", DOWN)
def holds_up_requests(claim: Claim) -> None:
    # All consumers have fetch.min.bytes=1, so a fetch that waits delays only the requests behind it.
    calls = claim.truth.calls(client=claim.client, group=claim.group_id, during=claim.around)
    fetches = claim.truth.calls("Fetch", "ShareFetch", client=claim.client, group=claim.group_id, during=claim.around)
    others = [call for call in calls if call not in fetches and call.wait >= 0.1]
    is_held = any(
        call.connection is one.connection and call.exchange.asked in one.span for call in others for one in fetches
    )
    require(is_held, "no request waited behind a fetch")


@justifies("max.poll.interval.ms", UP)
def polls_too_rarely(claim: Claim) -> None:
    interval = claim.group.max_poll_interval_ms
    require(interval < 300_000, f"it is {interval}")
    gaps = [then.time - now.time for run in claim.runs for now, then in zip(run.journal, run.journal[1:], strict=False)]
    require(max(gaps, default=0) >= interval / 1000 - 1, "the application was never busy for that long")


@justifies("session.timeout.ms", UP)
def expires_while_alive(claim: Claim) -> None:
    require(claim.truth.expiries(claim.group_id), "no session expired")
    is_alive = has_event(claim, Kind.PAUSE_CLIENT, Kind.STALL_CLIENT, Kind.QUOTA, Kind.LOSE_PACKETS, *LINKS)
    require(is_alive or not has_event(claim, *CLIENT_STOPS), "the member had ended")


@justifies("session.timeout.ms", DOWN)
def waits_for_session(claim: Claim) -> None:
    require(has_event(claim, *CLIENT_FAULTS), "no member ended or hung")


@justifies("auto.commit.interval.ms", DOWN)
@justifies("enable.auto.commit", OTHER)
def commits_automatically(claim: Claim) -> None:
    require(claim.group.commits == Commits.AUTO, f"its commits are not automatic ({claim.group.commits})")


@justifies("processing.guarantee", OTHER)
def is_at_least_once(claim: Claim) -> None:
    require(claim.group.join and claim.group.commits == Commits.AUTO, "it is no Streams application with at_least_once")


@justifies("transactional.id", OTHER)
def changes_transactional_id(claim: Claim) -> None:
    pipeline = claim.group.pipeline
    require(pipeline and not pipeline.keeps_transactional_id, "each instance has its own, and keeps it")


@justifies("transaction.timeout.ms", UP)
def outlasts_transaction(claim: Claim) -> None:
    require(has_event(claim, Kind.PAUSE_CLIENT, Kind.STALL_CLIENT, *LINKS), "its transactions were short")


@justifies("transaction.timeout.ms", DOWN)
def leaves_transaction_open(claim: Claim) -> None:
    require(claim.truth.events([Kind.KILL_CLIENT], claim.truth.capture), "no producer left a transaction open")


@justifies("max.poll.records", DOWN)
@justifies("group.share.record.lock.duration.ms", UP)
def takes_too_many(claim: Claim) -> None:
    require(claim.group.processing >= 0.1, "its records take no time to process")

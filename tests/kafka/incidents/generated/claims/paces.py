"""Sentences about clients that wait for each request before they go on."""

from statistics import mean

from claims.brokers import slow_links
from claims.lag import is_near
from claims.patterns import seconds
from claims.table import Claim, require, says
from plan import Commits
from truth import Call

# A round trip on the loopback interface takes far less, unless a link is slow.
SLOW_TRIP = 0.05
# Waits limit a consumer if they take half of its time, during half of the finding's time.
LIMITING = 0.25


def rounds(claim: Claim) -> list[Call]:
    api = "Produce" if claim.id == "producer-waits" else "OffsetCommit"
    return claim.truth.calls(api, client=claim.client, group=claim.group_id, during=claim.span)


@says("many-commits", r"Sent {n:count} OffsetCommit requests, averaging {rate} records per commit")
def commits_often(claim: Claim, records: str) -> None:
    commits = rounds(claim)
    require(claim.count <= len(commits), f"it sent only {len(commits)}")
    got = sum(entry.did == "got" and entry.time in claim.span for run in claim.runs for entry in run.journal)
    require(is_near(float(records), got / len(commits), 0.2), f"it got {got / len(commits):.1f} for each")


@says("producer-waits", r"Sent {n:count} Produce requests one at a time, averaging {rate} records each")
def sends_one_by_one(claim: Claim, records: str) -> None:
    calls = rounds(claim)
    require(claim.count <= len(calls), f"it sent only {len(calls)}")
    true = sum(write.call in calls for write in claim.ledger.writes) / len(calls)
    require(is_near(float(records), true, 0), f"they had {true:.1f} records")


@says("growing-lag", r"Client [\w-]+ waited for a commit after (?:each record|every \d+ records)")
def waits_for_commits(claim: Claim) -> None:
    require(claim.group.commits not in (Commits.AUTO, Commits.NEVER), "it does not wait for its commits")


@says("growing-lag", r"Synchronous commits limit the consumer's throughput")
def is_limited_by_commits(claim: Claim) -> None:
    waits_for_commits(claim)
    share = sum(call.wait for call in rounds(claim)) / (claim.span.last - claim.span.first)
    require(share >= LIMITING, f"it waited for commits during {share:.0%} of the time")


@says(
    "growing-lag many-commits producer-waits",
    r"Each request took {time}(?: \(round trip (?:up to )?{time}(?:, may include client time)?\))?, and the "
    r"client handled \d+ records per second",
)
def each_takes(claim: Claim, time: str, trip: str | None) -> None:
    # The stretch can be a part of the finding's time, and belong to one of several members.
    waits = [call.wait for call in rounds(claim)]
    require(min(waits) <= seconds(time) <= max(waits), f"they took {mean(waits):.3f} s on average")
    if trip and seconds(trip) >= SLOW_TRIP:
        claim.credit(slow_links(claim))

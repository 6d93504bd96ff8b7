"""Sentences about commits."""

from claims.groups import require_rebalance
from claims.table import ACTIONS, PRECISION, Claim, advises, never, require, says, seconds
from ledger import Commit
from plan import Commits, Kind
from truth import Span


def accepted(claim: Claim, partition: int) -> list[Commit]:
    return [each for each in claim.ledger.commits_of(claim.group_id, partition) if each.is_accepted]


@says("commit-mismatch", r"its commits are off by one: .*")
@says("commit-mismatch", r"it gets that record again after each restart")
def is_off_by_one(claim: Claim) -> None:
    claim.is_setting = True
    require(claim.group.commits == Commits.OFF_BY_ONE, f"it commits the next offset ({claim.group.commits})")


@says("commit-mismatch", r"each of its commits leaves out the last record that it got, such as {n} of {name}, .*")
def leaves_out_last(claim: Claim, offset: str, name: str) -> None:
    partition = claim.partitions(name)[0]
    commits = [each for each in accepted(claim, partition) if each.call.has_request]
    require(any(each.offset == int(offset) for each in commits), "it did not commit that offset")
    for commit in commits:
        if commit.call.until in claim.span:
            fetched = position(claim, partition, "fetched", commit.call.exchange.asked) or 0
            require(commit.offset < fetched, f"its commit of {commit.offset} had all records that it got")


@says("commit-mismatch", r"it got that record again (after a restart or a rebalance|when it went back to that commit)")
def repeats_last_record(claim: Claim, occasion: str) -> None:
    if occasion.startswith("after"):
        require_rebalance(claim, claim.truth.capture)
    require(claim.ledger.delivered(claim.group_id, claim.truth.partitions)[1].high, "it got no record again")


@says("commit-mismatch", r"commits ahead of what it got: {n} for {name}, where it had read up to \d+")
def commits_ahead(claim: Claim, offset: str, name: str) -> None:
    partition = claim.partitions(name)[0]
    commits = [each for each in accepted(claim, partition) if each.offset == int(offset)]
    require(commits, "it did not commit that offset")
    got = claim.ledger.got(claim.group_id, partition, commits[0].call.until + 1)
    require(int(offset) - 1 not in got, "it had got the record before that offset")


@says("commit-mismatch", r"its commits go backward: {n} after {n} for {name}")
def commits_backward(claim: Claim, low: str, high: str, name: str) -> None:
    offsets = [each.offset for each in accepted(claim, claim.partitions(name)[0])]
    require(int(high) in offsets and int(low) in offsets[offsets.index(int(high)) :], "no such commits were accepted")


never("commit-mismatch", r"commit from one thread", "each member commits from one thread, in order", ACTIONS)


@says("no-commits", r"got {n} records of {name}, and sent no commit in {time}")
def never_commits(claim: Claim, count: str, place: str, _time: str) -> None:
    claim.is_setting = claim.group.commits == Commits.NEVER
    true, _ = claim.ledger.delivered(claim.group_id, claim.partitions(place))
    require(int(count) in true, f"it got {true}")
    require(not claim.truth.calls("OffsetCommit", group=claim.group_id, during=claim.span), "it sent commits")


@advises("no-commits records-repeated", r"With enable.auto.commit off, the application must commit")
def lacks_commits(claim: Claim) -> None:
    require(claim.group.commits == Commits.NEVER, f"it does commit ({claim.group.commits})")


@says("commits-stopped", r"{name} got {n} records of {list} and has committed none for {time}")
def stops_committing(claim: Claim, client: str, count: str, places: str, time: str) -> None:
    quiet = Span(claim.span.last - seconds(time) + PRECISION, claim.span.last)
    partitions = claim.partitions(places)
    runs = []
    for run in claim.truth.runs(client, claim.group_id):
        got = [each for each in claim.ledger.deliveries(claim.group_id, partitions) if each.call.run is run]
        commits = [each for each in claim.ledger.commits if each.call.run is run and each.call.exchange.asked in quiet]
        if len(got) >= int(count) and not commits:
            runs.append(run)
    require(runs, "it sent commits, or got fewer records")
    claim.credit(claim.truth.events([Kind.STALL_CLIENT], claim.span, runs=runs))


@says("commits-stopped", r"other commits came within {time}")
def committed_before(claim: Claim, _time: str) -> None:
    require(claim.truth.calls("OffsetCommit", group=claim.group_id), "the group never committed")


def position(claim: Claim, partition: int, verb: str, time: float) -> int | None:
    if verb == "committed":
        offsets = [each.offset for each in accepted(claim, partition) if each.call.until <= time]
        return offsets[-1] if offsets else None
    deliveries = [each for each in claim.ledger.deliveries(claim.group_id, [partition]) if each.call.until <= time]
    return deliveries[-1].record.offset + 1 if deliveries else None

"""Sentences about commits."""

from claims.groups import require_rebalance
from claims.table import ACTIONS, PRECISION, Claim, advises, never, require, says
from ledger import Commit
from plan import Commits, Kind
from truth import Span


def accepted(claim: Claim, partition: int) -> list[Commit]:
    return [each for each in claim.ledger.commits_of(claim.group_id, partition) if each.is_accepted]


@says("commit-mismatch", r"The commits are off by one")
@says("commit-mismatch", r"The application commits the last record's offset instead of the next offset")
@says("commit-mismatch", r"Each restart will redeliver that record")
def is_off_by_one(claim: Claim) -> None:
    claim.is_setting = True
    require(claim.group.commits == Commits.OFF_BY_ONE, f"it commits the next offset ({claim.group.commits})")


@says("commit-mismatch", r"{n:count} commits left out the last record received")
def counts_short_commits(claim: Claim) -> None:
    short = sum(
        each.offset < (position(claim, partition, "fetched", each.call.exchange.asked) or 0)
        for partition in claim.indexes()
        for each in claim.ledger.commits_of(claim.group_id, partition)
    )
    require(claim.count <= short, f"only {short} did")


@says("commit-mismatch", r"For {name}, the consumer committed {n:committed} when the next offset was {n:nextOffset}")
def leaves_out_last(claim: Claim, name: str) -> None:
    require(claim.facts["nextOffset"] == claim.facts["committed"] + 1, "they are not one record apart")
    partition = claim.partitions(name)[0]
    commits = [each for each in accepted(claim, partition) if each.call.has_request]
    require(any(each.offset == claim.facts["committed"] for each in commits), "it did not commit that offset")
    for commit in commits:
        if commit.call.until in claim.span:
            fetched = position(claim, partition, "fetched", commit.call.exchange.asked) or 0
            require(commit.offset < fetched, f"its commit of {commit.offset} had all records that it got")


@says(
    "commit-mismatch",
    r"The last record was redelivered (after a restart or a rebalance|when the consumer rewound to its "
    r"committed offset)",
)
def repeats_last_record(claim: Claim, occasion: str) -> None:
    if occasion.startswith("after"):
        require_rebalance(claim, claim.truth.capture)
    require(claim.ledger.delivered(claim.group_id, claim.truth.partitions)[1].high, "it got no record again")


@says(
    "commit-mismatch",
    r"Committed offset {n:committed} for {name} after receiving records only up to offset {n:lastReceived}",
)
def commits_ahead(claim: Claim, name: str) -> None:
    partition = claim.partitions(name)[0]
    commits = [each for each in accepted(claim, partition) if each.offset == claim.facts["committed"]]
    require(commits, "it did not commit that offset")
    got = claim.ledger.got(claim.group_id, partition, commits[0].call.until + 1)
    require(claim.facts["committed"] - 1 not in got, "it had got the record before that offset")


@says("commit-mismatch", r"The committed offset of {name} went backward from {n:previousCommitted} to {n:committed}")
def commits_backward(claim: Claim, name: str) -> None:
    high, low = claim.facts["previousCommitted"], claim.facts["committed"]
    offsets = [each.offset for each in accepted(claim, claim.partitions(name)[0])]
    require(high in offsets and low in offsets[offsets.index(high) :], "no such commits were accepted")


never("commit-mismatch", r"commit from one thread", "each member commits from one thread, in order", ACTIONS)


@says("no-commits", r"Fetched {n:records} records from (?:topic )?{name}, but sent no commit in {time:durationMs}")
def never_commits(claim: Claim, place: str) -> None:
    claim.is_setting = claim.group.commits == Commits.NEVER
    true, _ = claim.ledger.delivered(claim.group_id, claim.partitions(place))
    require(claim.facts["records"] in true, f"it got {true}")
    require(not claim.truth.calls("OffsetCommit", group=claim.group_id, during=claim.span), "it sent commits")


@says(
    "records-repeated",
    r"The application never commits, (?:or stops before its first commit|not even when it leaves the group)",
)
def has_no_commit_yet(claim: Claim) -> None:
    ended = [run for run in claim.runs if claim.truth.life(run).last <= claim.span.last]
    is_early = any(not claim.truth.calls("OffsetCommit", run=run) for run in ended)
    require(claim.group.commits == Commits.NEVER or is_early, f"it does commit ({claim.group.commits})")


@says("records-repeated", r"Each restart or rebalance then replays everything")
def replays(claim: Claim) -> None:
    has_no_commit_yet(claim)
    require(claim.group.reset == "earliest", "it starts at the end")


@advises("no-commits", r"If enable.auto.commit is off, commit after processing")
@advises("records-repeated", r"With enable.auto.commit off, the application must commit")
def lacks_commits(claim: Claim) -> None:
    require(claim.group.commits == Commits.NEVER, f"it does commit ({claim.group.commits})")


@says(
    "commits-stopped",
    r"Client {name} received {n:records} records from {partitions:partitions} but committed nothing for "
    r"{time:silenceMs}",
)
def stops_committing(claim: Claim, client: str) -> None:
    quiet = Span(claim.span.last - claim.seconds("silenceMs") + PRECISION, claim.span.last)
    partitions = claim.indexes()
    runs = []
    for run in claim.truth.runs(client, claim.group_id):
        got = [each for each in claim.ledger.deliveries(claim.group_id, partitions) if each.call.run is run]
        commits = [each for each in claim.ledger.commits if each.call.run is run and each.call.exchange.asked in quiet]
        if len(got) >= claim.facts["records"] and not commits:
            runs.append(run)
    require(runs, "it sent commits, or got fewer records")
    claim.credit(claim.truth.events([Kind.STALL_CLIENT], claim.span, runs=runs))


@says("commits-stopped", r"The group's other commits came within {time:usualMs} of receiving records")
def committed_before(claim: Claim) -> None:
    require(claim.truth.calls("OffsetCommit", group=claim.group_id), "the group never committed")


@says(
    "commits-stopped",
    r"The member kept sending heartbeats, and the group's commits were at most {time:intervalMs} apart",
)
@says("commits-stopped", r"The application's handler is hung, or its worker thread has died")
def hangs(claim: Claim) -> None:
    require(claim.truth.events([Kind.STALL_CLIENT], claim.span, runs=claim.runs), "no member stalled")


def position(claim: Claim, partition: int, verb: str, time: float) -> int | None:
    if verb == "committed":
        offsets = [each.offset for each in accepted(claim, partition) if each.call.until <= time]
        return offsets[-1] if offsets else None
    deliveries = [each for each in claim.ledger.deliveries(claim.group_id, [partition]) if each.call.until <= time]
    return deliveries[-1].record.offset + 1 if deliveries else None

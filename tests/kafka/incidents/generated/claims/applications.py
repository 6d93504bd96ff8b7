"""Sentences about pipelines, joins, transactions, share groups, codecs and large records."""

from claims.crashes import require_timeout, unfinished_writes
from claims.errors import CODES
from claims.producers import settings, writes
from claims.table import PRECISION, Claim, never, remark, require, says, seconds
from plan import INVOICES, ORDERS, PAYMENTS, RECORD_LOCK_MS, Commits, Flaw, Kind
from recording import Batch
from truth import CLIENT_FAULTS, CLIENT_STOPS, Span

# The header of a batch, and at most this much for each record, come on top of the keys and values.
BATCH_HEADER, RECORD_HEADER = 61, 20


def credit_writers(claim: Claim, during: Span) -> None:
    """A transaction stays open or is aborted because of a fault of its application."""
    runs = [run for run in claim.truth.recording.runs if any(each.call.run is run for each in claim.ledger.writes)]
    claim.credit(claim.truth.events(CLIENT_FAULTS, during, runs=runs))


@says("commits-outside-transaction", r"it writes to {name} in transactions, but commits its offsets outside of them")
def commits_outside(claim: Claim, topic: str) -> None:
    pipeline = claim.group.pipeline
    require(pipeline and pipeline.is_transactional, "it has no transactions")
    require(claim.group.commits != Commits.IN_TRANSACTION, "it commits inside")
    require(claim.outputs.by_name[INVOICES].truth.is_own(topic), "it writes another topic")


@says("commits-outside-transaction", r"its clients are {list}")
def has_clients(claim: Claim, clients: str) -> None:
    require(all(claim.truth.runs(each, claim.group_id) for each in clients.split(", ")), "that is another client")


@says(
    "commits-outside-transaction",
    r"the group got {n} records? of {name} again, although a transaction was committed after their first delivery, "
    r"so the output probably has duplicates",
)
def duplicates_output(claim: Claim, count: str, _topic: str) -> None:
    _, again = claim.ledger.delivered(claim.group_id, claim.truth.partitions)
    require(int(count) <= again.high, f"it got {again} again")
    require(claim.outputs.duplicates().high, "no order has two invoices")
    claim.credit(claim.truth.events(CLIENT_FAULTS, claim.around, runs=claim.runs))


@says("commits-outside-transaction", r"it committed offsets during a transaction that it never finished, so .*")
def loses_output(claim: Claim) -> None:
    outcomes: dict[str, set[str | None]] = {}
    for invoice in claim.outputs.invoices:
        outcomes.setdefault(invoice.sources, set()).add(invoice.outcome)
    require({"abort"} in outcomes.values(), "each order of an aborted transaction got another invoice")
    claim.blame(claim.truth.events(CLIENT_STOPS, claim.around, runs=claim.runs), "no process ended")


@says("partitioner-mismatch", r"reads {name} and {name}, in which {n} of {n} common keys are in different partitions")
def splits_keys(claim: Claim, first: str, second: str, split: str, common: str) -> None:
    claim.is_setting = True
    require({first.rstrip("0123456789"), second.rstrip("0123456789")} == {ORDERS, PAYMENTS}, "it joins other topics")
    require(claim.group.join, "it joins nothing")
    true = len(claim.outputs.split_keys())
    require(int(split) == true, f"{true} keys are")
    require(int(common) == len(claim.outputs.common_keys()), f"{len(claim.outputs.common_keys())} keys are common")
    claim.flaws.append(Flaw.SPLIT_KEYS)


@says("partitioner-mismatch", r"{name}(?: \((\w+)\))? writes {name}, and {name}(?: \((\w+)\))? writes {name}")
def write_inputs(claim: Claim, *words: str) -> None:
    for client, stated, topic in (words[:3], words[3:]):
        producer = claim.truth.producer(client)
        require(producer and topic.startswith(producer.topic), f"{client} writes another topic")
        assert producer
        true = "CRC32" if producer.library == "librdkafka" else "murmur2"
        require(stated in (None, true), f"{client} uses {true}")


@says("restart-loop", r"{list} ended abruptly {n} times within {time}")
def keeps_ending(claim: Claim, clients: str, count: str, time: str) -> None:
    runs = [run for each in clients.split(", ") for run in claim.truth.runs(each, claim.group_id)]
    stops = claim.truth.events(CLIENT_STOPS, claim.around, runs=runs)
    require(int(count) <= len(stops), f"it was stopped {len(stops)} times")
    true = stops[-1].began - stops[0].began
    require(abs(true - seconds(time)) <= 1, f"that took {true:.2f} s")
    claim.credit(stops)


remark("commits-outside-transaction", r"it is a guess that the consumer and the producer are one process, .*")
never("restart-loop", r"among them is its first .*", "no application fails at a record")


@says("restart-loop", r"each time it ends right after its first records from {name}, and commits no progress")
def ends_at_records(claim: Claim, _partition: str) -> None:
    ended = [run for run in claim.runs if claim.truth.life(run).last in claim.around]
    require(not any(each.call.run in ended for each in claim.ledger.commits), "it committed")


@says("records-late", r"with read_committed, they are delivered when their transaction commits")
def waits_for_commit(claim: Claim) -> None:
    require(claim.group.isolation == "read_committed", "it reads uncommitted records")
    require(any(each.producer_id is not None for each in claim.ledger.log.values()), "the topic has no transactions")


@says("unfinished-work", r"closed its connections without committing a transaction with {n} records?")
def leaves_transaction(claim: Claim, count: str) -> None:
    left = []
    for run in claim.runs:
        own = [each for ledger in claim.ledgers for each in unfinished_writes(ledger, run) if each.call.has_request]
        if claim.truth.life(run).last <= claim.truth.capture.last:
            left.append(len(own))
    require(int(count) in left, f"its processes left {left}")
    claim.blame(claim.truth.events(CLIENT_FAULTS, claim.around, runs=claim.runs), "the producer did not end")


@says("unfinished-work", r"this was one of several runs with that client id")
def has_several_runs(claim: Claim) -> None:
    require(len(claim.runs) > 1, "one process had it")


@says("aborted-records", r"got {n} aborted records? of {list} with read_uncommitted")
def gets_aborted(claim: Claim, count: str, places: str) -> None:
    claim.is_setting = True
    require(claim.group.isolation == "read_uncommitted", "it has read_committed")
    deliveries = claim.ledger.deliveries(claim.group_id, claim.partitions(places))
    aborted = sum(claim.ledger.outcome(each.record) == "abort" and each.call.has_response for each in deliveries)
    require(int(count) <= aborted, f"it got {aborted}")


@says("stable-offset-stuck", r"waits with read_committed at the last stable offset {n} of {name} for {time}")
def is_held_back(claim: Claim, offset: str, name: str, time: str) -> None:
    require(claim.group.isolation == "read_committed", "it reads uncommitted records")
    place = (claim.partitions(name)[0], int(offset))
    times = [
        call.until
        for call in claim.truth.calls("Fetch", group=claim.group_id)
        if any((part.partition, part.last_stable_offset) == place for part in call.exchange.parts)
    ]
    # A fetch session leaves out a partition that has not changed, so the wait ends with the next record.
    later = [each for each in claim.ledger.fetched if each.call.run in claim.runs]
    later = [each for each in later if each.record.partition == place[0] and each.record.offset >= place[1]]
    waited = min((each.call.until for each in later), default=claim.truth.capture.last) - min(times)
    require(waited >= seconds(time) - PRECISION, f"it waited {waited:.2f} s")
    credit_writers(claim, claim.span.widened(3, 0))


@says("stable-offset-stuck", r"the high watermark is {n}")
def has_high_watermark(claim: Claim, offset: str) -> None:
    parts = [part for call in claim.truth.calls("Fetch", group=claim.group_id) for part in call.exchange.parts]
    own = [part for part in parts if part.partition in claim.partitions(claim.finding["detail"])]
    require(any(part.high_watermark == int(offset) for part in own), "it never was")


@says("stable-offset-stuck", r"then the transaction ended")
def transaction_ends(claim: Claim) -> None:
    partitions = claim.partitions(claim.finding["detail"])
    calls = claim.truth.calls("Fetch", during=Span(claim.span.first, claim.truth.capture.last))
    parts = [part for call in calls for part in call.exchange.parts if part.partition in partitions]
    require(any(batch.marker for part in parts for batch in part.batches), "no marker followed")


@says("stable-offset-stuck", r"the transaction is that of {name}(?:, with a timeout of {n} ms)?")
def owns_transaction(claim: Claim, name: str, timeout: str | None) -> None:
    runs = [each.call.run for each in claim.ledger.writes if each.call.run]
    owners = [run for run in runs if run in claim.truth.runs(name) or name.startswith(str(run.group_id))]
    require(owners, "it wrote nothing there")
    if timeout:
        require_timeout(claim, owners[0].group_id, int(timeout))


@says("small-transactions", r"{n} transactions per second, with {rate} records per transaction")
def commits_often(claim: Claim, rate: str, _records: str) -> None:
    claim.is_setting = True
    ends = [call for run in claim.runs for call in claim.truth.calls("EndTxn", run=run, during=claim.span)]
    true = len(ends) / (claim.span.last - claim.span.first)
    require(int(rate) <= true + 1, f"it had {true:.1f} per second")


@says("records-repeated", r"got {n} records? again")
def gets_shared_again(claim: Claim, count: str) -> None:
    _, true = claim.ledger.delivered(claim.group_id, claim.truth.partitions)
    require(int(count) <= true.high, f"it got {true} again")


@says("records-repeated", r"{name} takes {time} to acknowledge records, and their lock expires after {n} ms")
def outlasts_lock(claim: Claim, client: str, time: str, timeout: str) -> None:
    require(claim.group.share and int(timeout) == RECORD_LOCK_MS, "no lock has that duration")
    runs = claim.truth.runs(client, claim.group_id)
    calls = [call for run in runs for call in claim.truth.calls("ShareFetch", run=run)]
    held = [(call, got) for call in calls for got in call.exchange.parts if got.acquired]
    require(held and seconds(time) * 1000 >= RECORD_LOCK_MS - 100, "it acknowledged in time")
    events = claim.truth.events([Kind.STALL_CLIENT, Kind.PAUSE_CLIENT], claim.span.widened(8, 0), runs=runs)
    most = max(sum(each.last - each.first + 1 for each in got.acquired) for _, got in held)
    require(events or len(held) * most * claim.group.processing * 1000 >= RECORD_LOCK_MS, "its application was fast")
    claim.credit(events)


def batches_with(claim: Claim, error: int) -> list[Batch]:
    parts = [part for each in writes(claim) for part in each.call.exchange.parts if part.error == error]
    return [batch for part in parts for batch in part.batches]


@says("records-too-large", r"{n} records? in {n} bytes")
def is_too_large(claim: Claim, count: str, size: str) -> None:
    claim.is_setting = True
    refused = batches_with(claim, CODES["MESSAGE_TOO_LARGE"])
    require(any((len(each.records), each.size) == (int(count), int(size)) for each in refused), "none such was refused")
    claim.flaws.append(Flaw.LARGE_RECORDS)


@says("records-too-large", r"the batch is compressed with {name}, and unpacks to {n} bytes")
def unpacks(claim: Claim, codec: str, size: str) -> None:
    refused = [each for each in batches_with(claim, CODES["MESSAGE_TOO_LARGE"]) if each.codec == codec]
    extras = [(int(size) - each.content_size - BATCH_HEADER) / len(each.records) for each in refused]
    require(any(0 <= extra <= RECORD_HEADER for extra in extras), "no refused batch has that codec and size")


@says("records-too-large", r"the topic has accepted a compressed batch of {n} bytes")
def accepts_compressed(claim: Claim, size: str) -> None:
    parts = [part for each in claim.ledger.writes for part in each.call.exchange.parts if part.error == 0]
    batches = [batch for part in parts for batch in part.batches if batch.codec != "none"]
    require(any(batch.size == int(size) for batch in batches), "it accepted no such batch")


@says(
    "records-too-large uncompressed request-refused",
    r"(?:in [\w-]+, )?batches that are written (?:as |with )?{name} "
    r"are fetched (?:as |with )?{name}, so the broker converts them",
)
def converts(claim: Claim, written: str, fetched: str) -> None:
    codecs = {settings(claim).codec, "none"}
    require(written.replace("uncompressed", "none") in codecs, f"it writes {settings(claim).codec}")
    require(fetched == claim.truth.plan.topic_codec, f"the topic has {claim.truth.plan.topic_codec}")

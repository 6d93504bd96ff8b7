"""Sentences about pipelines, joins, transactions, share groups, codecs and large records."""

from claims.crashes import require_timeout, unfinished_writes
from claims.errors import CODES
from claims.producers import settings, writes
from claims.readers import NO_POISON
from claims.table import PRECISION, Claim, never, remark, require, says
from plan import INVOICES, ORDERS, PAYMENTS, RECORD_LOCK_MS, Commits, Flaw, Kind
from recording import Batch, Run
from truth import CLIENT_FAULTS, CLIENT_STOPS, Span

# The header of a batch, and at most this much for each record, come on top of the keys and values.
BATCH_HEADER, RECORD_HEADER = 61, 20


def credit_writers(claim: Claim, during: Span) -> None:
    """A transaction stays open or is aborted because of a fault of its application."""
    runs = [run for run in claim.truth.recording.runs if any(each.call.run is run for each in claim.ledger.writes)]
    claim.credit(claim.truth.events(CLIENT_FAULTS, during, runs=runs))


@says(
    "commits-outside-transaction",
    r"Wrote to topic {name:outputTopics} in transactions, but committed offsets outside the transactions",
)
def commits_outside(claim: Claim) -> None:
    pipeline = claim.group.pipeline
    require(pipeline and pipeline.is_transactional, "it has no transactions")
    require(claim.group.commits != Commits.IN_TRANSACTION, "it commits inside")
    require(claim.outputs.by_name[INVOICES].truth.is_own(claim.facts["outputTopics"]), "it writes another topic")


@says("commits-outside-transaction", r"The application ran as clients? {list:clients}")
def has_clients(claim: Claim) -> None:
    clients = claim.facts["clients"]
    require(all(claim.truth.runs(each, claim.group_id) for each in clients.split(", ")), "that is another client")


@says(
    "commits-outside-transaction",
    r"The group received {n:repeated} records? from topic [\w-]+ again, with a transaction commit "
    r"between the two deliveries",
)
def duplicates_output(claim: Claim) -> None:
    _, again = claim.ledger.delivered(claim.group_id, claim.truth.partitions)
    require(claim.facts["repeated"] <= again.high, f"it got {again} again")
    require(claim.outputs.duplicates().high, "no order has two invoices")
    claim.credit(claim.truth.events(CLIENT_FAULTS, claim.around, runs=claim.runs))


@says(
    "commits-outside-transaction",
    r"The application stopped between committing a transaction and committing its offsets, so the output "
    r"probably has duplicates",
)
def stops_before_offsets(claim: Claim) -> None:
    require(claim.outputs.duplicates().high, "no order has two invoices")
    require(claim.truth.events(CLIENT_FAULTS, claim.around, runs=claim.runs), "no process ended or hung")


@says("commits-outside-transaction", r"Offsets were committed during a transaction that was never finished")
@says(
    "commits-outside-transaction",
    r"The application stopped after committing offsets but before committing the transaction, so the "
    r"output is probably missing records",
)
def loses_output(claim: Claim) -> None:
    outcomes: dict[str, set[str | None]] = {}
    for invoice in claim.outputs.invoices:
        outcomes.setdefault(invoice.sources, set()).add(invoice.outcome)
    require({"abort"} in outcomes.values(), "each order of an aborted transaction got another invoice")
    claim.blame(claim.truth.events(CLIENT_STOPS, claim.around, runs=claim.runs), "no process ended")


@says(
    "partitioner-mismatch",
    r"Consumed topics {name:topics.0} and {name:topics.1}, where {n:keys} of {n:commonKeys} common keys are in "
    r"different partitions",
)
@says("partitioner-mismatch", r"A join would miss these keys")
def splits_keys(claim: Claim) -> None:
    claim.is_setting = True
    require(
        {each.rstrip("0123456789") for each in claim.facts["topics"]} == {ORDERS, PAYMENTS}, "it joins other topics"
    )
    require(claim.group.join, "it joins nothing")
    true = len(claim.outputs.split_keys())
    require(claim.facts["keys"] == true, f"{true} keys are")
    common = len(claim.outputs.common_keys())
    require(claim.facts["commonKeys"] == common, f"{common} keys are common")
    claim.flaws.append(Flaw.SPLIT_KEYS)


@says("partitioner-mismatch", r"Client {name}(?: \((\w+)\))? produced to topic {name}")
def writes_input(claim: Claim, client: str, stated: str | None, topic: str) -> None:
    require((client, topic) in zip(claim.facts["clientIds"], claim.facts["topics"], strict=True), "its facts differ")
    producer = claim.truth.producer(client)
    require(producer and topic.startswith(producer.topic), f"{client} writes another topic")
    assert producer
    true = "CRC32" if producer.library == "librdkafka" else "murmur2"
    require(stated in (None, true), f"{client} uses {true}")


@says("restart-loop", r"Clients? {list:clients} stopped (?:abruptly )?{n:ends} times in {time:durationMs}")
def keeps_ending(claim: Claim) -> None:
    runs = [run for each in claim.facts["clients"].split(", ") for run in claim.truth.runs(each, claim.group_id)]
    stops = claim.truth.events(CLIENT_STOPS, claim.around, runs=runs)
    require(claim.facts["ends"] <= len(stops), f"it was stopped {len(stops)} times")
    true = stops[-1].began - stops[0].began
    require(abs(true - claim.seconds("durationMs")) <= 1, f"that took {true:.2f} s")
    claim.credit(stops)


@says("restart-loop", r"Each run left the group")
def keeps_leaving(claim: Claim) -> None:
    require(any(claim.truth.calls("LeaveGroup", "ConsumerGroupHeartbeat", run=run) for run in claim.runs), "none left")


@says("restart-loop", r"A crash loop")
def keeps_crashing(claim: Claim) -> None:
    kills = claim.truth.events([Kind.KILL_CLIENT], claim.around, runs=claim.runs)
    require(len(kills) > 1, f"it was killed {len(kills)} times")


remark("commits-outside-transaction", r"This assumes that the consumer and the producer are one process, .*")
never("restart-loop", r"These records include the consumer's first .*", NO_POISON)
never("restart-loop", r"The application fails on these records after every restart", NO_POISON)


@says("restart-loop", r"Each run ended right after receiving its first records from {partition:examplePartition}")
@says("restart-loop", r"No run advanced the committed offset")
def ends_at_records(claim: Claim) -> None:
    ended = [run for run in claim.runs if claim.truth.life(run).last in claim.around]
    require(not any(each.call.run in ended for each in claim.ledger.commits), "it committed")


@says("records-late", r"The records are transactional, and the consumer uses read_committed")
@says("records-late", r"The broker withholds the records until their transaction commits")
def waits_for_commit(claim: Claim) -> None:
    require(claim.group.isolation == "read_committed", "it reads uncommitted records")
    require(any(each.producer_id is not None for each in claim.ledger.log.values()), "the topic has no transactions")


@says("unfinished-work", r"Disconnected without committing a transaction that held {n:records} records?")
@says("unfinished-work", r"The application exited or crashed in the middle of a transaction")
def leaves_transaction(claim: Claim) -> None:
    left = []
    for run in claim.runs:
        own = [each for ledger in claim.ledgers for each in unfinished_writes(ledger, run) if each.call.has_request]
        if claim.truth.life(run).last <= claim.truth.capture.last:
            left.append(len(own))
    require(claim.facts["records"] in left, f"its processes left {left}")
    claim.blame(claim.truth.events(CLIENT_FAULTS, claim.around, runs=claim.runs), "the producer did not end")


@says("unfinished-work", r"This was one of several runs with the same client id")
def has_several_runs(claim: Claim) -> None:
    require(len(claim.runs) > 1, "one process had it")


@says("aborted-records", r"Received {n:records} aborted records? from (?:topic )?{list} with read_uncommitted")
def gets_aborted(claim: Claim, places: str) -> None:
    claim.is_setting = True
    require(claim.group.isolation == "read_uncommitted", "it has read_committed")
    deliveries = claim.ledger.deliveries(claim.group_id, claim.partitions(places))
    aborted = sum(claim.ledger.outcome(each.record) == "abort" and each.call.has_response for each in deliveries)
    require(claim.facts["records"] <= aborted, f"it got {aborted}")


@says(
    "stable-offset-stuck",
    r"The read_committed consumer was blocked for {time:waitedMs} at last stable offset "
    r"{n:lastStableOffset} of {partition:partition}",
)
def is_held_back(claim: Claim) -> None:
    require(claim.group.isolation == "read_committed", "it reads uncommitted records")
    place = (claim.index(), claim.facts["lastStableOffset"])
    times = [
        call.until
        for call in claim.truth.calls("Fetch", group=claim.group_id)
        if any((part.partition, part.last_stable_offset) == place for part in call.exchange.parts)
    ]
    # A fetch session leaves out a partition that has not changed, so the wait ends with the next record.
    later = [each for each in claim.ledger.fetched if each.call.run in claim.runs]
    later = [each for each in later if each.record.partition == place[0] and each.record.offset >= place[1]]
    waited = min((each.call.until for each in later), default=claim.truth.capture.last) - min(times)
    require(waited >= claim.seconds("waitedMs") - PRECISION, f"it waited {waited:.2f} s")
    credit_writers(claim, claim.span.widened(3, 0))


@says("stable-offset-stuck", r"A long-running or hanging transaction")
def has_long_transaction(claim: Claim) -> None:
    waits_for_commit(claim)
    is_held_back(claim)


@says("stable-offset-stuck", r"The high watermark was {n:highWatermark}")
def has_high_watermark(claim: Claim) -> None:
    parts = [part for call in claim.truth.calls("Fetch", group=claim.group_id) for part in call.exchange.parts]
    own = [part for part in parts if part.partition == claim.index()]
    require(any(part.high_watermark == claim.facts["highWatermark"] for part in own), "it never was")


@says("stable-offset-stuck", r"The transaction ended later in the capture")
def transaction_ends(claim: Claim) -> None:
    calls = claim.truth.calls("Fetch", during=Span(claim.span.first, claim.truth.capture.last))
    parts = [part for call in calls for part in call.exchange.parts if part.partition == claim.index()]
    require(any(batch.marker for part in parts for batch in part.batches), "no marker followed")


def owners(claim: Claim) -> list[Run]:
    """The processes that wrote to the topic with the finding's transactional id."""
    name = claim.facts["transactionalId"]
    runs = [each.call.run for each in claim.ledger.writes if each.call.run]
    return [run for run in runs if run in claim.truth.runs(name) or name.startswith(str(run.group_id))]


@says("stable-offset-stuck", r"The open transaction has transactional id {name:transactionalId}")
def owns_transaction(claim: Claim) -> None:
    require(owners(claim), "it wrote nothing there")


@says("stable-offset-stuck", r"The transaction timeout is {n:timeoutMs} ms")
def has_transaction_timeout(claim: Claim) -> None:
    require_timeout(claim, owners(claim)[0].group_id, claim.facts["timeoutMs"])


@says(
    "small-transactions",
    r"Ran {n:transactionsPerSecond} transactions per second, averaging {rate} records per transaction",
)
def commits_often(claim: Claim, _records: str) -> None:
    claim.is_setting = True
    ends = [call for run in claim.runs for call in claim.truth.calls("EndTxn", run=run, during=claim.span)]
    true = len(ends) / (claim.span.last - claim.span.first)
    require(claim.facts["transactionsPerSecond"] <= true + 1, f"it had {true:.1f} per second")


@says("records-repeated", r"The broker redelivered {n:repeated} records?")
def gets_shared_again(claim: Claim) -> None:
    _, true = claim.ledger.delivered(claim.group_id, claim.truth.partitions)
    require(claim.facts["repeated"] <= true.high, f"it got {true} again")


@says("records-repeated", r"The acquisition lock expires after {n:lockTimeoutMs} ms")
def has_lock(claim: Claim) -> None:
    require(claim.group.share and claim.facts["lockTimeoutMs"] == RECORD_LOCK_MS, "no lock has that duration")


@says("records-repeated", r"Client {name:clientId} took up to {time:longestMs} to acknowledge records")
@says("records-repeated", r"The locks expired before the consumer had finished processing")
def outlasts_lock(claim: Claim) -> None:
    runs = claim.truth.runs(claim.facts["clientId"], claim.group_id)
    calls = [call for run in runs for call in claim.truth.calls("ShareFetch", run=run)]
    held = [(call, got) for call in calls for got in call.exchange.parts if got.acquired]
    require(held and claim.facts["longestMs"] >= RECORD_LOCK_MS - 100, "it acknowledged in time")
    events = claim.truth.events([Kind.STALL_CLIENT, Kind.PAUSE_CLIENT], claim.span.widened(8, 0), runs=runs)
    most = max(sum(each.last - each.first + 1 for each in got.acquired) for _, got in held)
    require(events or len(held) * most * claim.group.processing * 1000 >= RECORD_LOCK_MS, "its application was fast")
    claim.credit(events)


def batches_with(claim: Claim, error: int) -> list[Batch]:
    parts = [part for each in writes(claim) for part in each.call.exchange.parts if part.error == error]
    return [batch for part in parts for batch in part.batches]


@says("records-too-large", r"The producer sent {n:records} records? in {n:totalBytes} bytes")
def is_too_large(claim: Claim) -> None:
    claim.is_setting = True
    stated = (claim.facts["records"], claim.facts["totalBytes"])
    refused = batches_with(claim, CODES["MESSAGE_TOO_LARGE"])
    require(any((len(each.records), each.size) == stated for each in refused), "none such was refused")
    claim.flaws.append(Flaw.LARGE_RECORDS)


@says("records-too-large", r"The batch is compressed with {name:codec} and decompresses to {n:unpackedBytes} bytes")
def unpacks(claim: Claim) -> None:
    codec, size = claim.facts["codec"], claim.facts["unpackedBytes"]
    refused = [each for each in batches_with(claim, CODES["MESSAGE_TOO_LARGE"]) if each.codec == codec]
    extras = [(size - each.content_size - BATCH_HEADER) / len(each.records) for each in refused]
    require(any(0 <= extra <= RECORD_HEADER for extra in extras), "no refused batch has that codec and size")


@says("records-too-large", r"The same topic accepted a compressed batch of {n:acceptedBytes} bytes")
def accepts_compressed(claim: Claim) -> None:
    parts = [part for each in claim.ledger.writes for part in each.call.exchange.parts if part.error == 0]
    batches = [batch for part in parts for batch in part.batches if batch.codec != "none"]
    require(any(batch.size == claim.facts["acceptedBytes"] for batch in batches), "it accepted no such batch")


@says(
    "records-too-large uncompressed request-refused",
    r"(?:In topic [\w-]+, b|B)atches that are written as {name} are fetched as {name:storedCodec}",
)
def converts(claim: Claim, written: str) -> None:
    codecs = {settings(claim).codec, "none"}
    require(written.replace("uncompressed", "none") in codecs, f"it writes {settings(claim).codec}")
    require(claim.facts["storedCodec"] == claim.truth.plan.topic_codec, f"the topic has {claim.truth.plan.topic_codec}")


@says("records-too-large", r"The batch exceeds the limit after the broker converts it to the topic's codec")
def grows_by_conversion(claim: Claim) -> None:
    refused = batches_with(claim, CODES["MESSAGE_TOO_LARGE"])
    converted = [each for each in refused if claim.truth.plan.topic_codec not in ("producer", each.codec)]
    require(converted, "the broker converted no refused batch")
    require(any(each.size < each.content_size for each in converted), "compression had not made it smaller")

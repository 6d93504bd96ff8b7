"""Sentences about producers."""

from collections import Counter

from claims.table import PRECISION, Claim, never, remark, require, says, seconds
from ledger import Write
from plan import Flaw, Kind, Producer
from truth import CLIENT_FAULTS, LINKS


def settings(claim: Claim) -> Producer:
    producer = claim.truth.producer(claim.client)
    require(producer, "its subject is not a producer")
    assert producer
    return producer


def writes(claim: Claim) -> list[Write]:
    return [each for each in claim.ledger.writes if each.call.connection.client_id == claim.client]


@says("acks-zero acks-one", r"Produce requests with acks={n}")
def has_acks(claim: Claim, acks: str) -> None:
    claim.is_setting = True
    require(settings(claim).acks == int(acks), f"it has acks={settings(claim).acks}")
    true = sum(call.has_request for call in claim.truth.calls("Produce", client=claim.client))
    require(claim.count == true, f"it sent {true} requests, not {claim.count}")


@says("request-timeout", r"the producer is not idempotent, so a retry can store the records twice")
def is_not_idempotent(claim: Claim) -> None:
    require(not settings(claim).is_idempotent, "it is idempotent")


@says("retry-duplicates", r"sent at least {n} records? to {name} again without a producer id")
def sends_again(claim: Claim, count: str, _topic: str) -> None:
    is_not_idempotent(claim)
    true = sum(times - 1 for times in Counter(each.name for each in writes(claim)).values())
    require(int(count) <= true, f"it sent {true} again")


@says("retry-duplicates", r"the first duplicate is at offsets {n} and {n} of {name}")
def is_duplicate(claim: Claim, first: str, second: str, partition: str) -> None:
    names = [claim.ledger.names_at(claim.partitions(partition)[0], int(offset)) for offset in (first, second)]
    require(first != second, "one offset has one record, which is no duplicate")
    require(names[0] & names[1], f"the records there are {sorted(names[0])} and {sorted(names[1])}")


@says("retry-duplicates", r"the first attempt got only RST, so it was probably not written")
def was_not_written(claim: Claim) -> None:
    own = {each.name for each in writes(claim)}
    places = {(each.record.name, each.record.offset) for each in claim.ledger.fetched if each.record.name in own}
    require(len(places) == len({name for name, _ in places}), "records are in the log twice")


remark("retry-duplicates", r"they are duplicates if the first attempt was written")


@says(
    "retry-reordered",
    r"a retry put records out of order in {name}: those at offset {n} were first sent before those at {n}",
)
def reorders(claim: Claim, partition: str, later: str, earlier: str) -> None:
    is_not_idempotent(claim)
    order = [each.name for each in writes(claim)]
    names = [claim.ledger.names_at(claim.partitions(partition)[0], int(offset)) for offset in (later, earlier)]
    first, second = ([order.index(name) for name in each if name in order] for each in names)
    require(first and second and min(first) < max(second), "they were sent in the order of their offsets")


@says("records-late", r"records for {name} are up to {time} old when they are sent, by their timestamps")
def are_old(claim: Claim, _topic: str, time: str) -> None:
    runs = claim.truth.recording.runs
    made = {entry.record: entry.time for run in runs for entry in run.journal if entry.did == "sent"}
    group = claim.truth.group(claim.group_id)
    passes_on = bool(group and (group.join or group.pipeline and group.pipeline.keeps_timestamps))

    def timestamp(name: str) -> float:
        if not passes_on:
            return made[name]
        # The backlog and the counts in a changelog have no entry. They can be as old as the first record.
        sources = name.rpartition("<")[2].split("+")
        return max(made.get(each, runs[0].started - 1) for each in sources)

    oldest = max(each.call.exchange.asked - timestamp(each.name) for each in writes(claim))
    require(oldest >= seconds(time) - PRECISION, f"the oldest was {oldest:.2f} s old")


@says("records-late", r"each batch is sent the same time after its first record, so it waits in the producer to fill up")
def lingers(claim: Claim) -> None:
    linger = settings(claim).linger_ms
    require(linger >= claim.facts["delayMs"] / 2, f"linger.ms is {linger}")


@says("records-late", r"their age grows while full batches follow each other without a pause, so they queue .*")
def queues(claim: Claim) -> None:
    calls = claim.truth.calls("Produce", client=claim.client, during=claim.span)
    brakes = claim.truth.events([Kind.QUOTA, Kind.PAUSE_BROKER, Kind.LOSE_PACKETS, *LINKS], claim.around)
    require(calls and brakes, "nothing slowed its requests down")


@says("partitioner-mismatch", r"\d+ keys are in two partitions|one is sent to partition .*")
def partitions_differ(claim: Claim) -> None:
    claim.is_setting = True
    # librdkafka hashes with CRC-32, and the others with murmur2.
    hashes = {each.library == "librdkafka" for each in claim.truth.plan.producers if each.has_keys}
    require(len(hashes) == 2, "the producers have the same partitioner")
    if claim.outputs.split_keys():
        claim.flaws.append(Flaw.SPLIT_KEYS)


@says("no-keys", r"sends records with no key to {n} partitions of {name}")
def has_no_keys(claim: Claim, count: str, _topic: str) -> None:
    claim.is_setting = True
    require(not settings(claim).has_keys, "its records have keys")
    true = len({each.partition for each in writes(claim) if each.call.has_request})
    require(int(count) == true, f"it wrote to {true} partitions")


@says("no-keys", r"{name} gets them out of order")
def gets_out_of_order(claim: Claim, reader: str) -> None:
    sent = [entry.record for run in claim.runs for entry in run.journal if entry.did == "sent"]
    own = [each for each in claim.ledger.fetched if each.call.connection.client_id == reader]
    order = [sent.index(each.record.name) for each in own if each.record.name in sent]
    require(order != sorted(order), "it got them in order")


@says("unfinished-work", r"closed its connections without waiting for the response to {n} records?")
def abandons(claim: Claim, count: str) -> None:
    true = sum(each.call.exchange.answered is None or each.call.is_abandoned for each in writes(claim))
    require(int(count) <= true, f"only {true} had no response")
    claim.blame(claim.truth.events(CLIENT_FAULTS, claim.around, runs=claim.runs), "the producer did not end")


remark("unfinished-work", r"any that it had not sent yet are lost")
never("keys-spread", r"sends the same key to different partitions .*", "every producer hashes its keys")
never("duplicate-writes", r".* have the key and the value of an earlier one", "each record is unique")

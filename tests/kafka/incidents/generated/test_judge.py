"""Tests of the judge with the stored recordings and made-up output. Run them with `python3 -m unittest`."""

import copy
import inspect
import unittest
from collections import Counter
from dataclasses import replace
from datetime import UTC, datetime
from functools import cache
from pathlib import Path
from typing import Any

import audit
import recording
import seeds
from causes import suspects
from claims.advice import DOWN, OTHER, UP, Change, changes
from claims.patterns import Pattern
from claims.table import ACTIONS, FIGURES, STATEMENTS, Claim
from counts.leaders import LEADER_NOT_AVAILABLE, Leaders
from counts.readers import Readers
from counts.traffic import Traffic
from environment import View
from judge import Judgment, judge, judge_status
from ledger import outcomes, read_ledgers
from packets import FIN, Packet, Stream
from recording import Batch, Connection, Exchange, Part, Recording
from truth import APIS, Bounds, Truth

RECORDINGS = Path(__file__).resolve().parent / "recordings"
# Nothing happens.
HEALTHY = 17
# Broker 1 is paused from 7 to 14 s, broker 3 is killed at 13 s, and broker 1 is elected from the ELR.
ELIGIBLE = 21
# Broker 3 is paused from 7 to 14 s, broker 1 is killed at 13 s, and broker 3 is elected uncleanly.
UNCLEAN = 31
# A member with automatic commits is killed.
AUTOMATIC = 53
# A member of the group audit is paused, and its partitions are read again: 21, 19, 29 and 32 records.
REPEATED = 29
# The producer has acks=1 and linger.ms=100.
ONE_ACK = 43
# invoicing-1 is killed at 10.1 s, in a transaction that begins at offset 25 of partition 0.
CRASHED = 214
# Broker 2 is cut off from ZooKeeper from 7.9 to 18 s, and is captured like the clients.
CUT_OFF = 415
# The uplink carries 28,800 bytes per second from 9.5 to 19.5 s.
SATURATED = 435


@cache
def load(seed: int) -> Recording:
    return recording.load(RECORDINGS / str(seed))


def timestamp(seed: int, second: float) -> str:
    return datetime.fromtimestamp(load(seed).origin + second, UTC).strftime("%Y-%m-%dT%H:%M:%S.%f000Z")


def finding(
    seed: int, kind: str, subject: dict[str, str], text: str, first: float, last: float, **facts: object
) -> dict[str, Any]:
    times = {"firstTime": timestamp(seed, first), "lastTime": timestamp(seed, last)}
    return {
        "id": kind,
        "subject": subject,
        "evidence": [text],
        "likelyCause": None,
        "count": 1,
        "facts": facts,
        "action": "",
        "cause": None,
    } | times


def wrote(broker: int, time: float, *names: str, offset: int = 0) -> Connection:
    parts = [Part(1, 0, offset, batches=[Batch(0, 0, list(names))])]
    exchange = Exchange(APIS["Produce"], time, time, time, time, parts=parts)
    return Connection(101, 50000, broker, exchanges=[exchange])


def judged(seed: int, *findings: dict[str, Any]) -> Judgment:
    return judge(load(seed), {"findings": list(findings)}, {})


def reasons(judgment: Judgment) -> list[str | None]:
    return [each.reason for each in judgment.sentences]


def down(broker: int, *causes: str) -> dict[str, Any]:
    text = f"1 attempt to connect to broker {broker} failed."
    found = finding(UNCLEAN, "broker-down", {"broker": f"127.0.0.5{broker}:9092"}, text, 13.1, 16.5, nodeId=broker)
    return found | {"likelyCause": " ".join(causes) or None}


def frozen() -> dict[str, Any]:
    text = "The broker did not respond to any request for at least 6.50 s."
    return finding(UNCLEAN, "broker-frozen", {"broker": "127.0.0.53:9092"}, text, 7, 14, silenceMs=6500)


class Causes(unittest.TestCase):
    def test_only_the_killed_broker_is_down(self) -> None:
        self.assertEqual(reasons(judged(UNCLEAN, down(1))), [None])
        self.assertEqual(reasons(judged(UNCLEAN, down(2))), ["only 0 attempts failed, not 1"])

    def test_a_pause_explains_only_the_waits_that_began_in_it(self) -> None:
        def has_other_suspect(wait_ms: int) -> bool:
            slow = finding(UNCLEAN, "slow-responses", {"broker": "127.0.0.53:9092"}, "", 14, 14, longestMs=wait_ms)
            events = suspects(Claim(read_ledgers(load(UNCLEAN)), slow, [slow]))
            return any(each.broker == 1 for each in events)

        self.assertEqual([has_other_suspect(7000), has_other_suspect(13_000)], [False, True])

    def test_a_crash_is_not_a_shutdown(self) -> None:
        crash = "The broker crashed, was killed or lost its network."
        shutdown = "A controlled shutdown."
        expected = [None, None, "the broker had no controlled shutdown"]
        self.assertEqual(reasons(judged(UNCLEAN, down(1, crash, shutdown))), expected)

    def test_the_controller_says_which_election_was_unclean(self) -> None:
        def elected(seed: int, broker: int) -> list[str | None]:
            topic = load(seed).topic
            text = f"Broker {broker} became leader of {topic}-0."
            facts = {"topic": topic, "partitions": [0], "leaders": [broker]}
            return reasons(judged(seed, finding(seed, "unclean-election", {"topic": topic}, text, 16, 16, **facts)))

        self.assertEqual(elected(UNCLEAN, 3), [None])
        self.assertRegex(str(elected(ELIGIBLE, 1)[0]), "elected broker 1 cleanly")

    def test_commits_are_off_by_one_only_by_the_settings(self) -> None:
        def off_by_one(seed: int) -> list[str | None]:
            group = {"group": str(load(seed).runs[-1].group_id or load(seed).runs[1].group_id)}
            return reasons(judged(seed, finding(seed, "commit-mismatch", group, "The commits are off by one.", 5, 7)))

        self.assertEqual(off_by_one(ELIGIBLE), [None])
        self.assertEqual(off_by_one(AUTOMATIC), ["it commits the next offset (auto)"])

    def test_only_the_killed_member_has_vanished(self) -> None:
        def vanished(client: str, offset: int) -> list[bool]:
            group, topic = (load(CRASHED).topic.replace("orders", name) for name in ("invoicing", "invoices"))
            text = (
                f"Client {client} closed its connections without leaving the group. "
                f"While open, the transaction blocks read_committed consumers at offset {offset} of {topic}-0."
            )
            found = finding(CRASHED, "member-vanished", {"group": group}, text, 10.1, 10.1, clientId=client)
            return [reason is None for reason in reasons(judged(CRASHED, found))]

        self.assertEqual(vanished("invoicing-1", 25), [True, True])
        self.assertEqual(vanished("invoicing-2", 24), [False, False])

    def test_what_the_table_does_not_know_is_false(self) -> None:
        unknown = "the table has no justification for this sentence"
        self.assertEqual(reasons(judged(UNCLEAN, down(1, "Its disk is full."))), [None, unknown])
        self.assertEqual(reasons(judged(UNCLEAN, down(1) | {"id": "two-clusters"})), [unknown])

    def test_a_consequence_needs_the_event_of_its_cause(self) -> None:
        text = "1 Fetch response was delayed by 6.50 s."
        facts = {"api": "Fetch", "longestMs": 6500, "lateResponses": 1, "responses": 1}
        late = finding(UNCLEAN, "slow-responses", {"broker": "127.0.0.53:9092"}, text, 14, 14, **facts)
        late["cause"] = {"index": 0}
        self.assertEqual(reasons(judged(UNCLEAN, frozen(), late)), [None, None, None])
        self.assertRegex(str(reasons(judged(UNCLEAN, down(1), late))[-1]), "kill-broker 1 .* pause-broker 3")

    def test_a_cause_is_first_only_in_a_true_first_finding(self) -> None:
        self.assertTrue(judged(UNCLEAN, down(1)).is_cause_first)
        self.assertFalse(judged(UNCLEAN, down(1, "Its disk is full.")).is_cause_first)
        second = judged(UNCLEAN, down(2), frozen())
        self.assertEqual((second.is_cause_first, second.is_cause_named), (False, True))

    def test_only_a_recording_with_harm_needs_a_cause(self) -> None:
        self.assertEqual(judged(HEALTHY).shown, [])
        self.assertEqual([each.kind for each in judged(UNCLEAN).shown], ["pause-broker", "kill-broker"])


def truths(seed: int, found: dict[str, Any]) -> list[bool]:
    return [reason is None for reason in reasons(judged(seed, found))]


class ZooKeeper(unittest.TestCase):
    def outage(self, broker: int = 2, seconds: int = 11, sequel: str = "") -> dict[str, Any]:
        server = "10.79.0.59:2181"
        text = f"The host of broker {broker} received no data from ZooKeeper at {server} for {seconds} s. {sequel}"
        facts = {"nodeId": broker, "servers": [server], "durationMs": seconds * 1000}
        subject = {"broker": f"10.79.0.5{broker}:9092"}
        return finding(CUT_OFF, "zookeeper-unreachable", subject, text.strip(), 8.5, 19.5, **facts)

    def test_an_outage_has_the_broker_and_the_length_of_the_cut(self) -> None:
        self.assertTrue(judged(CUT_OFF, self.outage()).is_cause_first)
        for wrong in (self.outage(broker=1), self.outage(seconds=3), self.outage(seconds=17)):
            self.assertEqual(truths(CUT_OFF, wrong), [False])

    def test_an_outage_ends_with_the_cut(self) -> None:
        sequel = (
            "ZooKeeper then responded on a new connection. ZooKeeper did not respond again before the capture ended."
        )
        self.assertEqual(truths(CUT_OFF, self.outage(sequel=sequel)), [True, True, False])

    def test_only_the_broker_that_is_cut_off_has_lost_its_session(self) -> None:
        for broker in (1, 2):
            text = (
                "The broker is down, stalled or cut off from the cluster. "
                f"Broker {broker} was running, but had lost its session with ZooKeeper."
            )
            found = finding(CUT_OFF, "replica-behind", {"topic": load(CUT_OFF).topic}, text, 12, 17, follower=broker)
            self.assertEqual(truths(CUT_OFF, found), [broker == 2] * 2)

    def test_a_cut_is_no_pause(self) -> None:
        paused = {"id": "broker-frozen", "evidence": [], "action": "Check the broker and any proxy for a GC pause."}
        self.assertEqual(truths(CUT_OFF, self.outage() | paused), [False])
        self.assertEqual(truths(UNCLEAN, frozen() | paused), [True])

    def test_advice_must_fit_the_mode(self) -> None:
        for prefix in ("zookeeper", "broker"):
            action = {"action": f"Check {prefix}.session.timeout.ms."}
            self.assertEqual(truths(CUT_OFF, self.outage() | action), [True, prefix == "zookeeper"])
            self.assertEqual(truths(UNCLEAN, down(1) | action), [True, prefix == "broker"])

    def test_a_capture_at_the_clients_shows_the_other_brokers(self) -> None:
        unseen = down(1, "The capture does not show whether clients reached the other brokers.")
        self.assertEqual(truths(UNCLEAN, unseen), [True, False])


class Saturation(unittest.TestCase):
    def saturated(self, seed: int, rate: int = 27_500, trip: int = 3, sender: str = "client") -> list[bool]:
        direction = "from" if sender == "client" else "to"
        text = (
            f"TCP acknowledged about {rate * 8e-6:.2f} Mbit/s {direction} this host for 8 s, while more data was in "
            f"flight. The round trip grew from 20 us to {trip} s. "
            "A link on the path has too little bandwidth for its traffic, so packets queue."
        )
        facts = {"sender": sender, "bytesPerSecond": rate, "shortestRoundTripMs": 0, "longestRoundTripMs": trip * 1000}
        return truths(seed, finding(seed, "link-saturated", {"address": "192.168.79.20"}, text, 10, 18, **facts))

    def test_only_the_limited_direction_is_saturated(self) -> None:
        self.assertEqual(self.saturated(SATURATED), [True] * 3)
        self.assertEqual(self.saturated(SATURATED, sender="broker"), [False] * 3)
        self.assertEqual(self.saturated(CUT_OFF), [False] * 3)

    def test_its_figures_are_those_of_the_link(self) -> None:
        self.assertEqual(self.saturated(SATURATED, rate=40_000), [False, True, True])
        self.assertEqual(self.saturated(SATURATED, rate=10_000, trip=30), [False, False, True])


class Rewinds(unittest.TestCase):
    def test_only_an_offset_that_was_passed_is_a_way_back(self) -> None:
        def went_back(seed: int, group: str) -> bool:
            ledger = read_ledgers(load(seed))[0]
            group_id = next(each for each in ledger.truth.group_ids() if each.startswith(group))
            times = Counter(each.record.offset for each in ledger.deliveries(group_id, [0]) if each.call.until > 5)
            offset = times.most_common(1)[0][0]
            text = f"The fetch position went back, for example to offset {offset} of partition 0."
            facts = {"rewoundTo": offset, "examplePartition": 0}
            return truths(seed, finding(seed, "records-repeated", {"group": group_id}, text, 5, 26, **facts))[0]

        self.assertTrue(went_back(REPEATED, "audit"))
        self.assertFalse(went_back(HEALTHY, "billing"))


class Stalls(unittest.TestCase):
    def test_only_a_side_that_does_not_read_has_a_full_window(self) -> None:
        def is_full(seed: int, side: str) -> bool:
            text = f"The {side} advertised a TCP zero window 1 time."
            return truths(seed, finding(seed, "zero-window", {"broker": "127.0.0.53:9092"}, text, 9, 13))[0]

        self.assertEqual([is_full(UNCLEAN, "broker"), is_full(REPEATED, "client")], [True, True])
        self.assertEqual([is_full(HEALTHY, "broker"), is_full(HEALTHY, "client")], [False, False])

    def test_the_reason_for_empty_fetches_must_be_in_the_responses(self) -> None:
        text = (
            "The fetch offset was above the high watermark. The broker throttled the client. "
            "The client exceeds a quota and ignores the throttle time."
        )
        truth = copy.deepcopy(load(HEALTHY))
        calls = read_ledgers(truth)[0].truth.calls("Fetch")
        call = next(each for each in calls if each.run and each.is_success and each.wait < 0.2)
        found = finding(HEALTHY, "empty-fetches", {"clientId": str(call.connection.client_id)}, text, 0, 26)
        self.assertEqual(truths(HEALTHY, found), [False] * 3)
        for connection in truth.connections:
            for exchange in connection.exchanges:
                if exchange.asked == call.exchange.asked:
                    exchange.parts, exchange.throttle_ms = [Part(0, 0, 9, 8)], 900
        self.assertEqual(reasons(judge(truth, {"findings": [found]}, {})), [None, *["the client had no quota"] * 2])


class Facts(unittest.TestCase):
    def test_a_sentence_must_show_its_facts(self) -> None:
        def reason(**facts: int) -> str | None:
            return reasons(judged(UNCLEAN, frozen() | {"facts": facts}))[0]

        self.assertIsNone(reason(silenceMs=6504))
        self.assertEqual(reason(silenceMs=6400), "its silenceMs is 6400, not 6.50 s")
        self.assertEqual(reason(), "the finding lacks the fact silenceMs")

    def test_each_form_tells_its_fact_from_another(self) -> None:
        cases: list[tuple[str, str, object, object]] = [
            ("{n:fact.1}", "7", [3, 7], [7, 3]),
            ("{time:fact}", "104.5 ms", 104, 102),
            ("{rate:fact}", "2.3", 139, 150),
            ("{megabits:fact}", "0.80", 100_000, 110_000),
            ("{list:fact}", "a, b and 1 more", ["a", "b", "c"], ["a", "b"]),
            ("{partitions:fact}", "orders-0, orders-2", [0, 2], [0, 1]),
            ("{broker:fact}", "Broker 3 (127.0.0.53:9092)", "127.0.0.53:9092", 2),
            ("{brokers:fact}", "broker 1, broker 3", [1, 3], [1]),
        ]
        for placeholder, text, right, wrong in cases:
            with self.subTest(placeholder):
                pattern = Pattern(placeholder)
                match = pattern.regex.fullmatch(text)
                assert match
                self.assertEqual(pattern.arguments(match), [])
                self.assertFalse(pattern.mismatches(match, {"topic": "orders", "fact": right}))
                self.assertTrue(pattern.mismatches(match, {"topic": "orders", "fact": wrong}))

    def test_each_check_takes_the_arguments_of_its_pattern(self) -> None:
        for each in STATEMENTS + ACTIONS + FIGURES:
            if each.check:
                with self.subTest(each.pattern.regex.pattern):
                    arguments = [""] * (each.pattern.regex.groups - len(each.pattern.mentions))
                    inspect.signature(each.check).bind("claim", *arguments)


class Figures(unittest.TestCase):
    def test_a_partition_has_its_own_wait(self) -> None:
        # At broker 3, writes to partition 1 wait up to 6.03 s, and those to partition 0 up to 5.43 s.
        def slowest(partition: int) -> str | None:
            name = f"{load(ELIGIBLE).topic}-{partition}"
            text = f"The slowest request was a write to {name} with acks=all."
            late = finding(ELIGIBLE, "slow-responses", {"broker": "127.0.0.53:9092"}, text, 7, 14)
            return reasons(judged(ELIGIBLE, late | {"facts": {"longestMs": 6000, "slowestPartition": name}}))[0]

        self.assertIsNone(slowest(1))
        self.assertRegex(str(slowest(0)), "-0 took at most 5.43 s")

    def test_a_topic_has_the_count_of_all_its_partitions(self) -> None:
        truth = load(REPEATED)
        group = {"group": truth.topic.replace("orders", "audit")}

        def repeated(count: int, place: str) -> str | None:
            text = f"The broker redelivered {count} records from {place}."
            found = finding(REPEATED, "records-repeated", group, text, 13, 26, repeated=count)
            return reasons(judged(REPEATED, found))[0]

        self.assertIsNone(repeated(101, truth.topic))
        self.assertIsNone(repeated(32, f"{truth.topic}-3"))
        self.assertEqual(repeated(32, truth.topic), "32 is the count of one partition, of 101")


class Advice(unittest.TestCase):
    def advised(self, seed: int, action: str, **more: object) -> Judgment:
        late = finding(seed, "records-late", {"clientId": "writer-1"}, "", 7, 14)
        return judged(seed, late | {"action": action, "facts": {"delayMs": 110}} | more)

    def wrong(self, seed: int, action: str) -> list[str | None]:
        return [each.reason for each in self.advised(seed, action).advice]

    def test_a_setting_must_be_set_badly(self) -> None:
        self.assertEqual(self.wrong(ONE_ACK, "Set acks=all."), [None])
        self.assertEqual(self.wrong(UNCLEAN, "Set acks=all."), ["it is all already"])
        self.assertEqual(self.wrong(UNCLEAN, "Turn off unclean.leader.election.enable."), [None])
        self.assertEqual(self.wrong(ELIGIBLE, "Turn off unclean.leader.election.enable."), ["it is off"])

    def test_a_condition_is_no_excuse(self) -> None:
        self.assertEqual(self.wrong(ONE_ACK, "If its clock is right, reduce linger.ms."), [None])
        self.assertEqual(self.wrong(HEALTHY, "If its clock is right, reduce linger.ms."), ["it is 5"])

    def test_a_setting_can_be_the_limit_in_the_capture(self) -> None:
        # With the paused broker, the producer spends its time waiting for responses.
        action = "Increase max.in.flight.requests.per.connection."
        self.assertEqual(self.wrong(ELIGIBLE, action), [None])
        self.assertRegex(str(self.wrong(HEALTHY, action)), "it waited for responses during")

    def test_what_the_table_does_not_know_is_wrong(self) -> None:
        self.assertRegex(str(self.wrong(HEALTHY, "Increase num.io.threads.")), "no plan sets it badly")

    def test_it_is_counted_apart_from_statements(self) -> None:
        judgment = self.advised(HEALTHY, "Increase num.io.threads.")
        self.assertEqual(len(judgment.wrong()), 1)
        self.assertNotIn(judgment.wrong()[0], judgment.false())

    def test_a_consequence_has_no_action(self) -> None:
        self.assertEqual(self.advised(HEALTHY, "Increase num.io.threads.", cause={"index": 0}).advice, [])

    def test_only_some_verbs_change_a_setting(self) -> None:
        action = (
            "Check retention.ms, and raise max_request_size (librdkafka: message.max.bytes). "
            "A lower max.poll.records helps too. Reduce maxWaitTimeInMs, or set isolation.level=read_committed. "
            "Do not shorten transaction.timeout.ms."
        )
        expected = [Change("max.request.size", UP), Change("fetch.max.wait.ms", DOWN), Change("isolation.level", OTHER)]
        self.assertEqual(list(changes(action)), expected)


class Transactions(unittest.TestCase):
    def test_the_next_marker_of_its_producer_decides_about_a_record(self) -> None:
        batches = [
            Batch(0, 0, ["1.0"], producer_id=1),
            Batch(1, 0, ["2.0"], producer_id=2),
            Batch(2, 0, [], producer_id=2, marker="abort"),
            Batch(3, 0, [], producer_id=1, marker="commit"),
            Batch(4, 0, ["1.1"], producer_id=1),
            Batch(5, 0, ["3.0"]),
        ]
        found = outcomes({(0, batch.offset): batch for batch in batches})
        self.assertEqual([found[0, offset] for offset in (0, 1, 4, 5)], ["commit", "abort", None, "commit"])


class Counts(unittest.TestCase):
    def test_counts_must_equal_the_journals(self) -> None:
        # This capture has the clients' start, and its producer stops in time for the journals to be complete.
        truth = load(AUTOMATIC)
        sent = sum(entry.did == "acknowledged" for run in truth.runs for entry in run.journal)
        billing = [run for run in truth.runs if run.name.startswith("billing")]
        got = sum((entry.did, entry.partition) == ("got", 0) for run in billing for entry in run.journal)

        def false(produced: int, delivered: int) -> set[str]:
            empty: dict[str, Any] = {"ranges": []}
            ranges = dict.fromkeys(
                ["delivered", "written", "skipped", "deleted", "notCaptured", "unread", "repeated"], empty
            )
            unknown = dict.fromkeys(["committedOffset", "startOffset", "position", "logEndOffset"])
            account = {
                "topic": truth.topic,
                "partition": 0,
                "group": billing[0].group_id,
                "deliveredRecords": delivered,
            }
            tables = {
                "topics": [{"topic": truth.topic, "producedRecords": produced}],
                "ledger": [account | ranges | unknown | {"lostRecords": 0}],
            }
            verdicts = [each for each in judge(truth, {"findings": []}, tables).counts if each.reason]
            own = [
                each for each in verdicts if each.statement.startswith(("topic", f"{account['group']} in partition 0"))
            ]
            return {each.source for each in own} & {"topics.producedRecords", "ledger.deliveredRecords"}

        self.assertEqual(false(sent, got), set())
        self.assertEqual(false(sent + 1, got), {"topics.producedRecords"})
        self.assertEqual(false(sent, got - 1), {"ledger.deliveredRecords"})

    def test_a_request_may_count_only_if_the_capture_can_have_part_of_it(self) -> None:
        truth = read_ledgers(load(HEALTHY))[0].truth
        call = copy.copy(next(each for each in truth.calls("Produce") if each.has_request))
        end = truth.capture.last
        cut, behind, later = (Exchange(0, end + first, end + last) for first, last in [(-1, 1), (1, 1), (2, 2)])
        call.connection = replace(call.connection, exchanges=[cut, behind, later])
        shown = [truth.may_show(replace(call, exchange=each)) for each in (cut, behind, later)]
        self.assertEqual(shown, [True, True, False])

    def test_a_finding_has_exactly_the_times_of_its_packets(self) -> None:
        truth = read_ledgers(load(HEALTHY))[0].truth
        times = [call.exchange.asked for call in truth.calls("Produce")]
        self.assertEqual([truth.since_origin(timestamp(HEALTHY, each)) for each in times], times)

    def test_the_flow_of_a_group_is_judged(self) -> None:
        ledger = read_ledgers(load(HEALTHY))[0]
        group = ledger.truth.group_ids()[0]
        true = ledger.delivered(group, ledger.truth.partitions)[0].high
        row = {"topic": ledger.truth.topic.name, "producer": None, "reader": f"group {group}"}
        for stated in (true, true + 1):
            verdicts = Traffic(ledger, {"flows": [row | {"deliveredRecords": stated}]}).flows()
            self.assertEqual([each.reason is None for each in verdicts], [stated == true])

    def test_a_handover_is_a_redelivery_only_with_the_traffic_of_the_coordinator(self) -> None:
        def repeated(*views: View) -> Bounds:
            truth = copy.deepcopy(load(CUT_OFF))
            assert truth.plan.environment
            truth.plan.environment.views = list(views)
            # Broker 3 is the coordinator, and two members get the same record from broker 2.
            member = next(run for run in truth.runs if run.group_id)
            truth.runs = [replace(member, mark=mark) for mark in (101, 102)]
            lookup = Exchange(APIS["OffsetFetch"], 1, 1, 1, 1)
            fetch = Exchange(APIS["Fetch"], 2, 2, 2, 2, parts=[Part(1, 0, 0, 1, [Batch(0, 0, ["1.0"])])])
            truth.connections = [
                Connection(run.mark, 50000, broker, exchanges=[exchange])
                for run in truth.runs
                for broker, exchange in [(3, lookup), (2, fetch)]
            ]
            return Traffic(read_ledgers(truth)[0], {}).delivered(str(member.group_id), [1])[1]

        self.assertEqual(repeated(View(None, 0.5), View(2, None)), Bounds(1, 1))
        self.assertEqual(repeated(View(None, 2.5), View(2, None)), Bounds(0, 1))
        self.assertEqual(repeated(View(2, None)), Bounds(0, 1))

    def test_a_rebalance_must_count_only_if_a_join_is_captured(self) -> None:
        def rebalances(first_api: str) -> Bounds:
            whole = read_ledgers(load(AUTOMATIC))[0].truth
            group = next(each for each in whole.group_ids() if whole.calls("SyncGroup", group=each))
            end = next(call for call in whole.calls("SyncGroup", group=group) if call.is_success).until
            begin = whole.calls(first_api, group=group)[0].exchange.asking
            return Readers(read_ledgers(replace(load(AUTOMATIC), begin=begin, end=end))[0], {}).rebalances(group)

        self.assertEqual([rebalances("JoinGroup").low, rebalances("SyncGroup").low], [1, 0])

    def test_a_record_that_is_acknowledged_twice_is_lost_once(self) -> None:
        def lost(retry_offset: int) -> Bounds:
            connections = [wrote(2, 12, "1.0"), wrote(2, 12.5, "1.0", offset=retry_offset), wrote(1, 13, "1.1")]
            return read_ledgers(replace(load(CUT_OFF), connections=connections))[0].lost_in_capture(1)

        self.assertEqual([lost(0), lost(1)], [Bounds(1, 1), Bounds(2, 2)])

    def test_a_response_to_a_closed_socket_need_not_count_as_written(self) -> None:
        def is_required(closed: float) -> bool:
            truth = replace(load(CUT_OFF), connections=[replace(wrote(1, 13, "1.0"), closed=closed)])
            row = {"topic": truth.topic, "partition": 1, "group": "billing", "lostRecords": 0}
            ranges: dict[str, Any] = {"delivered": {"ranges": []}, "written": {"ranges": []}}
            verdicts = Readers(read_ledgers(truth)[0], {"ledger": [row | ranges]}).account("billing", 1)
            return next(each.reason for each in verdicts if each.source == "ledger.written") is not None

        self.assertEqual([is_required(12.9), is_required(13.1)], [False, True])

    def test_the_records_of_a_deposed_leader_are_lost_and_not_written(self) -> None:
        # Broker 1 is elected at 11.6 s.
        truth = replace(load(CUT_OFF), connections=[wrote(2, 12, "1.0", "1.1", "1.2"), wrote(1, 13, "1.3", "1.4")])

        def reason(last: int) -> str | None:
            row = {"topic": truth.topic, "partition": 1, "group": "billing", "lostRecords": 3}
            ranges = {"delivered": {"ranges": []}, "written": {"ranges": [[0, last]]}}
            verdicts = Readers(read_ledgers(truth)[0], {"ledger": [row | ranges]}).account("billing", 1)
            return next(each.reason for each in verdicts if each.source == "ledger.written")

        self.assertEqual([reason(0), reason(1), reason(2)], ["it lacks [1]", None, "not true of [2]"])


class LostSegments(unittest.TestCase):
    def arrive(self, *sequences: int) -> tuple[list[bool], list[tuple[float, float]]]:
        """The halves of a frame of 100 bytes arrive a second apart."""
        frame = (96).to_bytes(4) + bytes(96)
        stream, repeated, times = Stream(expected=0), [], []
        for time, start in enumerate(sequences):
            packet = Packet(time, 101, 0, True, True, "", 50000, 1, start, 0, frame[start : start + 50], b"")
            repeated.append(stream.is_retransmission(packet))
            times += [(each.first, each.last) for each in stream.add(packet)]
        return repeated, times

    def test_a_segment_that_fills_a_hole_was_sent_before(self) -> None:
        self.assertEqual(self.arrive(0, 50), ([False, False], [(0, 1)]))
        self.assertEqual(self.arrive(50, 0), ([False, True], [(0, 1)]))


class Fragments(unittest.TestCase):
    def recorded(self, arrived: int, sent: int, time: float = 10) -> Recording:
        """A Produce request of 100 bytes, and then a FIN."""
        frame = (96).to_bytes(4) + bytes(96)
        stream = Stream(expected=0)
        for sequence, flags, payload in [(0, 0, frame[:arrived]), (sent, FIN, b"")]:
            list(stream.add(Packet(time, 101, 0, True, True, "", 50000, 1, sequence, flags, payload, b"")))
        return replace(load(HEALTHY), connections=[Connection(101, 50000, 1, "shop", fragment=stream.fragment())])

    def test_a_fragment_may_count_for_its_api_and_client(self) -> None:
        truth = Truth(self.recorded(40, 40))
        self.assertEqual(truth.requests("Produce", client="shop"), Bounds(0, 1))
        self.assertEqual([truth.requests("Fetch").high, truth.requests(client="audit").high], [0, 0])
        self.assertEqual(Truth(self.recorded(100, 100)).fragments(), [])
        self.assertEqual(Truth(self.recorded(40, 40, time=27)).fragments(), [])

    def test_a_capture_is_incomplete_only_if_it_lacks_bytes_that_were_sent(self) -> None:
        self.assertIsNone(judge_status(self.recorded(40, 100), "check", 1).reason)
        self.assertIsNotNone(judge_status(self.recorded(40, 40), "check", 1).reason)


class StaleLeaders(unittest.TestCase):
    """Broker 2 is cut off at 7.9 s, and leads partition 1 in epoch 0 until 11.5 s. Broker 1 leads partition 0."""

    def is_true(self, truth: Recording, time: float, partition: int, leader: int | None) -> bool:
        row = {"topic": truth.topic, "partition": partition, "time": timestamp(CUT_OFF, time)}
        state = {"leader": leader, "leaderEpoch": 0, "replicas": []}
        return next(Leaders(read_ledgers(truth)[0], {"leaders": [row | state]}).judge()).reason is None

    def test_only_a_broker_without_zookeeper_keeps_an_old_state(self) -> None:
        self.assertTrue(self.is_true(load(CUT_OFF), 25, 1, 2))
        self.assertFalse(self.is_true(load(CUT_OFF), 25, 1, 3))
        self.assertFalse(self.is_true(replace(load(CUT_OFF), events=[]), 25, 1, 2))

    def test_a_row_without_a_leader_needs_the_error_and_a_fault_of_that_leader(self) -> None:
        def is_leaderless(time: float, partition: int, *errors: int) -> bool:
            listing = Exchange(APIS["Metadata"], time, time, time, time, list(errors))
            truth = replace(load(CUT_OFF), connections=[Connection(101, 50000, 1, exchanges=[listing])])
            return self.is_true(truth, time, partition, None)

        self.assertTrue(is_leaderless(11, 1, LEADER_NOT_AVAILABLE))
        self.assertFalse(is_leaderless(11, 1))
        self.assertFalse(is_leaderless(11, 0, LEADER_NOT_AVAILABLE))
        self.assertFalse(is_leaderless(7, 1, LEADER_NOT_AVAILABLE))


class Recordings(unittest.TestCase):
    def test_each_has_the_plan_of_its_seed_and_agrees_with_its_journals(self) -> None:
        for folder in RECORDINGS.iterdir():
            with self.subTest(folder.name):
                truth = load(int(folder.name))
                self.assertEqual(truth.plan, seeds.choose(int(folder.name)))
                self.assertEqual(audit.disagreements(truth), [])

    def test_a_record_that_was_never_on_the_wire_is_noticed(self) -> None:
        truth = copy.deepcopy(load(HEALTHY))
        next(entry for run in truth.runs for entry in run.journal if entry.did == "got").offset = 9999
        self.assertEqual(len(audit.disagreements(truth)), 1)

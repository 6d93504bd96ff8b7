"""Plays a plan on the cluster, and notes when things really happened. Times are Unix times."""

import dataclasses
import json
import multiprocessing
import os
import signal
import threading
import time
from contextlib import suppress
from multiprocessing.process import BaseProcess
from pathlib import Path
from typing import Any

import application
import clients
import cluster
import lan
import network
import zookeeper
from application import Launch
from cluster import Cluster
from link import Hook, Link, dropping
from plan import NODES, ORDERS, SECONDS, Event, Group, Kind, Plan, Producer
from sites import LanSite, LoopbackSite

# The time that the clients get after a rolling restart.
SETTLE_SECONDS = 6
DRAIN_SECONDS = 3

# Clients are forked from a process that has loaded the libraries and has no threads.
FORKING = multiprocessing.get_context("forkserver")
FORKING.set_forkserver_preload(["application"])


@dataclasses.dataclass
class Process:
    launch: Launch
    process: BaseProcess
    started: float
    killed: float | None = None

    def signal(self, number: int) -> None:
        assert self.process.pid
        os.kill(self.process.pid, number)

    def signal_all(self, number: int) -> None:
        assert self.process.pid
        with suppress(ProcessLookupError):
            os.killpg(self.process.pid, number)


class Stage:
    def __init__(self, plan: Plan, serial: int, folder: Path) -> None:
        self.plan, self.serial, self.folder = plan, serial, folder
        self.topic = f"{ORDERS}{serial}"
        self.cluster = Cluster(plan.release)
        self.site = LanSite(serial, plan.environment.has_nat) if plan.environment else LoopbackSite(plan.seed)
        self.free_marks = iter(self.site.marks[1:])
        self.end = SECONDS
        self.processes: list[Process] = []
        self.events: list[dict[str, Any]] = []
        self.failures: list[Exception] = []
        self.is_over = threading.Event()

    def play(self) -> dict[str, Any]:
        """Writes the captures and the journals to the folder, and returns the other notes."""
        with self.site.capturing(self.folder):
            self._run()
        if self.failures:
            raise ExceptionGroup("events were not staged", self.failures)
        return self._notes()

    def _run(self) -> None:
        timed = [event for event in self.plan.events if event.kind != Kind.ROLLING_RESTART]
        threads = [threading.Thread(target=self._perform, args=each) for each in enumerate(timed, 1)]
        try:
            self.cluster.create_topics(self.plan, self.serial)
            self._fill()
            for name in [each.name for each in self.plan.producers] + self._members():
                self._launch(name)
            if self.plan.has_monitor:
                self._launch("monitor")
            cluster.retry("a client did not start", self._are_ready)
            self.origin = time.time()
            for thread in threads:
                thread.start()
            for event in self.plan.events:
                if event.kind == Kind.ROLLING_RESTART:
                    self._roll(event.at)
            self._wait_until(self.end - DRAIN_SECONDS)
            for each in self.processes:
                if self.plan.is_drained and isinstance(each.launch.role, Producer) and each.process.is_alive():
                    each.signal(application.CLOSE)
            # The journals get a moment more than the capture, which is cut at the planned end.
            self._wait_until(self.end + 0.3)
        finally:
            self.is_over.set()
            for each in self.processes:
                each.signal_all(signal.SIGKILL)
            for thread in filter(threading.Thread.is_alive, threads):
                thread.join()

    def _roll(self, at: float) -> None:
        """Restarts each broker when the previous one is in sync again. The recording lasts as long as that takes."""
        for node in NODES:
            self._perform(node, Event(Kind.RESTART_BROKER, at, seconds=0, broker=node))
            self.cluster.wait_until_in_sync()
            at = round(time.time() - self.origin + 2, 1)
        self.end = max(self.end, at + SETTLE_SECONDS)

    def _notes(self) -> dict[str, Any]:
        runs = [
            {
                "name": each.launch.name,
                "mark": each.launch.mark,
                "client_id": each.launch.client_id,
                "group_id": each.launch.group_id,
                "started": each.started,
                "killed": each.killed,
                "journal": [json.loads(line) for line in each.launch.journal.read_text().splitlines()],
            }
            for each in self.processes
        ]
        group_ids = [self._group_id(group) for group in self.plan.groups]
        return {
            "topic": self.topic,
            "origin": self.origin,
            "end": self.end,
            "events": sorted(self.events, key=lambda event: event["began"]),
            "runs": runs,
            "coordinator": {group_id: self.cluster.coordinator_lines(group_id) for group_id in group_ids},
        }

    def _are_ready(self) -> bool:
        return all('"ready"' in each.launch.journal.read_text() for each in self.processes)

    def _members(self) -> list[str]:
        return [name for group in self.plan.groups for name in group.members]

    def _group_id(self, group: Group) -> str:
        return f"{group.name}{self.serial}"

    def _fill(self) -> None:
        writer = clients.RdProducer(self.topic, {"bootstrap_servers": self.cluster.bootstrap, "batch_num_messages": 4})
        for number in range(self.plan.backlog):
            writer.send(f"old-{number}", f"0.{number} ")
        writer.close()

    def _wait_until(self, second: float) -> None:
        time.sleep(max(0, self.origin + second - time.time()))

    def _launch(self, name: str) -> None:
        if self.is_over.is_set():
            return
        producer = next((each for each in self.plan.producers if each.name == name), None)
        group = next((each for each in self.plan.groups if name.startswith(each.name)), None)
        role = producer or group
        mark = next(self.free_marks)
        launch = Launch(
            name=name,
            mark=mark,
            namespace=self.site.client_namespace,
            bootstrap=self.cluster.bootstrap,
            client_id=f"{group.name}-service" if group and group.shares_client_id else name,
            topic=f"{role.topic}{self.serial}" if role else self.topic,
            serial=self.serial,
            group_id=self._group_id(group) if group else None,
            metadata_max_age_ms=self.plan.metadata_max_age_ms,
            role=role,
            journal=self.folder / f"{mark}.journal",
        )
        launch.journal.touch()
        process = FORKING.Process(target=application.main, args=(launch,))
        started = time.time()
        process.start()
        self.processes.append(Process(launch, process, started))

    def _perform(self, number: int, event: Event) -> None:
        self._wait_until(event.at)
        # "gone" is when a controlled stop was complete, and "ended" when the target worked again.
        times: dict[str, Any] = {"began": time.time(), "gone": None, "ended": None, "error": None}
        try:
            if event.kind in (Kind.DELAY, Kind.LIMIT_RATE):
                self._slow_down(number, event)
            elif event.kind == Kind.LOSE_PACKETS:
                self._lose_packets(number, event)
            elif event.kind == Kind.CUT_ZOOKEEPER:
                self._cut_zookeeper(number, event)
            elif event.kind == Kind.SATURATE_UPLINK:
                with lan.limited_uplink(event.amount):
                    self.is_over.wait(event.seconds)
            elif event.broker:
                self._disturb_broker(event, times)
            elif event.client:
                self._disturb_client(event, times)
            else:
                self._administer(event)
        except Exception as error:
            # An administrator's request can fail while brokers are away, and may have had its effect anyway.
            if event.kind not in (Kind.REASSIGN, Kind.ELECT, Kind.ELECT_UNCLEAN):
                self.failures.append(error)
            times["error"] = type(error).__name__
        if not self.is_over.is_set():
            times["ended"] = time.time()
        self.events.append(dataclasses.asdict(event) | times)

    def _process(self, name: str | None) -> Process:
        return [each for each in self.processes if each.launch.name == name][-1]

    def _slow_down(self, number: int, event: Event) -> None:
        if event.broker:
            selector = f"ip src {self.cluster.brokers[event.broker].host}/32"
        else:
            selector = self.site.tc_selector(self._process(event.client).launch.mark)
        if event.kind == Kind.DELAY:
            link = Link(number, self.site.detour, selector, delay=event.amount)
        else:
            link = Link(number, self.site.detour, selector, rate=event.amount)
        self.is_over.wait(event.seconds)
        link.lift()

    def _lose_packets(self, number: int, event: Event) -> None:
        if event.broker:
            host = self.cluster.brokers[event.broker].host
            selectors = [f"ip saddr {host} tcp sport 9092", f"ip daddr {host} tcp dport 9092"]
        else:
            selectors = [self.site.nft_selector(self._process(event.client).launch.mark)]
        share = f"numgen random mod 100 < {round(event.amount * 100)}"
        with dropping(number, self.site.hook, [f"{each} {share}" for each in selectors]):
            self.is_over.wait(event.seconds)

    def _cut_zookeeper(self, number: int, event: Event) -> None:
        assert event.broker
        host = self.cluster.brokers[event.broker].host
        with (
            dropping(number, Hook("ip", "input"), [f"ip saddr {host} tcp dport {zookeeper.PORT}"]),
            dropping(number, Hook("ip", "output"), [f"ip daddr {host} tcp sport {zookeeper.PORT}"]),
        ):
            self.is_over.wait(event.seconds)

    def _disturb_broker(self, event: Event, times: dict[str, Any]) -> None:
        assert event.broker
        broker = self.cluster.brokers[event.broker]
        if event.kind == Kind.PAUSE_BROKER:
            assert event.seconds
            broker.freeze(event.seconds)
            return
        if event.kind == Kind.KILL_BROKER:
            broker.crash()
        else:
            broker.stop()
        times["gone"] = time.time()
        if not self.is_over.wait(event.seconds):
            cluster.start(broker)

    def _disturb_client(self, event: Event, times: dict[str, Any]) -> None:
        assert event.client
        if event.kind == Kind.SCALE_UP:
            self._launch(event.client)
            return
        target = self._process(event.client)
        match event.kind:
            case Kind.PAUSE_CLIENT:
                target.signal_all(signal.SIGSTOP)
                self.is_over.wait(event.seconds)
                target.signal_all(signal.SIGCONT)
            case Kind.STALL_CLIENT:
                target.signal(application.STALL)
                if not self.is_over.wait(event.seconds):
                    target.signal(application.RESUME)
            case Kind.QUOTA:
                self.cluster.set_quota(target.launch.client_id, event.amount)
                self.is_over.wait()
                self.cluster.set_quota(target.launch.client_id, None)
            case _:
                if event.kind == Kind.KILL_CLIENT:
                    target.killed = time.time()
                    target.signal_all(signal.SIGKILL)
                else:
                    target.signal(application.CLOSE)
                target.process.join()
                times["gone"] = time.time()
                if not self.is_over.wait(event.seconds):
                    self._launch(event.client)

    def _administer(self, event: Event) -> None:
        lan.enter(self.site.client_namespace)
        network.set_mark(self.site.marks[0])
        with cluster.tool(self.cluster.bootstrap, client_id="admin", request_timeout_ms=5000) as admin:
            if event.kind == Kind.ELECT_UNCLEAN:
                admin.elect_leaders(cluster.UNCLEAN, [self.topic], raise_errors=False)
            elif event.kind == Kind.ELECT:
                partitions = admin.describe_topics([self.topic])[0]["partitions"]
                replicas = [each["replica_nodes"] for each in sorted(partitions, key=lambda p: p["partition_index"])]
                cluster.reassign(admin, self.topic, [each[1:] + each[:1] for each in replicas])
                admin.elect_leaders(cluster.PREFERRED, [self.topic], raise_errors=False)
            else:
                cluster.reassign(admin, self.topic, event.replicas)
                if event.seconds and not self.is_over.wait(event.seconds) and admin.list_partition_reassignments():
                    cluster.reassign(admin, self.topic, [None for _ in event.replicas])

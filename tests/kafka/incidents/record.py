#!/usr/bin/env python3
"""Stages scenarios against real brokers, and updates captures/ and manifest.json. See README.md."""

import argparse
import importlib
import json
import multiprocessing
import os
import random
import signal
import subprocess
import sys
import time
import traceback
from multiprocessing.synchronize import Barrier
from pathlib import Path

import brokers
import certificates
import network
from brokers import HERE, WORK
from clients import Library
from scene import CAPTURES, SCENARIOS, Scenario, Scene

SCENARIOS_AT_ONCE = 6
SECONDS_PER_SCENE = 240


def main() -> int:
    for file in sorted((HERE / "scenarios").glob("*.py")):
        importlib.import_module(f"scenarios.{file.stem}")
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", metavar="SCENARIO", help="default: all of " + ", ".join(SCENARIOS))
    parser.add_argument("--keep", action="store_true", help="leave the brokers running for the next recording")
    options = parser.parse_args()
    if unknown := set(options.names) - set(SCENARIOS):
        parser.error(f"unknown scenarios: {', '.join(unknown)}")
    if subprocess.check_output(["ip", "netns", "identify"], text=True).strip() != network.NAMESPACE:
        install_tls()
        return run_in_namespace(options.keep)

    chosen = [SCENARIOS[name] for name in options.names or SCENARIOS]
    together = [each for each in chosen if not each.alone]
    rounds = [together[at : at + SCENARIOS_AT_ONCE] for at in range(0, len(together), SCENARIOS_AT_ONCE)]
    rounds += [[each] for each in chosen if each.alone]
    try:
        return 1 if sum(map(record, rounds)) else 0
    finally:
        if not options.keep:
            for broker in reversed(brokers.ALL):
                broker.stop()


def install_tls() -> None:
    WORK.mkdir(parents=True, exist_ok=True)
    if not (WORK / "authority.key").exists():
        certificates.write(WORK, brokers.SINGLE.host, brokers.SOLO.host)
    if not brokers.TLS_AGENT_PATH.exists():
        maven = ["mvn", "-q", "-B", "-f", str(HERE.parent / "clients" / "pom-agent.xml"), "dependency:build-classpath"]
        subprocess.run([*maven, f"-Dmdep.outputFile={brokers.TLS_AGENT_PATH}"], check=True)


def run_in_namespace(keep: bool) -> int:
    """Installs what needs the network, and runs this script again where there is none."""
    WORK.mkdir(parents=True, exist_ok=True)
    class_path = subprocess.check_output(HERE.parent / "classpath.sh", text=True).strip()
    os.environ["KAFKA_CLASSPATH"] = class_path
    compile_java(class_path)
    if not (WORK / "node_modules").exists():
        subprocess.run(["npm", "install", "--silent", "--prefix", WORK, "kafkajs@2.2.4"], check=True)
    if not Path("/run/netns", network.NAMESPACE).exists():
        subprocess.run(["ip", "netns", "add", network.NAMESPACE], check=True)
        subprocess.run([*network.INSIDE, "ip", "link", "set", "lo", "up"], check=True)
    try:
        return subprocess.call([*network.INSIDE, sys.executable, *sys.argv])
    finally:
        if not keep:
            subprocess.run(["ip", "netns", "delete", network.NAMESPACE], check=True)


def compile_java(class_path: str) -> None:
    classes = WORK / "classes"
    sources = list(HERE.rglob("*.java"))
    for source in sources:
        compiled = classes / f"{source.stem}.class"
        if not compiled.exists() or compiled.stat().st_mtime < source.stat().st_mtime:
            subprocess.run(["javac", "-proc:none", "-cp", class_path, "-d", classes, *sources], check=True)
            return


def record(scenarios: list[Scenario]) -> int:
    """Records scenarios side by side, and returns the number of scenes that failed."""
    network.reset_firewall()
    for broker in brokers.ALL:
        if any(broker in each.brokers for each in scenarios):
            broker.start()
    # Closed connections of the previous round may still send packets, so marks should rarely repeat.
    marks = iter(random.sample(network.MARKS, len(network.MARKS)))
    forking = multiprocessing.get_context("fork")
    barriers = [forking.Barrier(len(each.libraries)) for each in scenarios]
    processes = []
    for staged, barrier in zip(scenarios, barriers, strict=True):
        for library in staged.libraries:
            name = f"{staged.play.__name__}.{library}"
            (WORK / f"{name}.json").unlink(missing_ok=True)
            processes.append(forking.Process(target=play, name=name, args=(staged, library, next(marks), barrier)))
            processes[-1].start()
            time.sleep(0.5)
    for process in processes:
        process.join()
    return sum(not add_to_manifest(process.name) for process in processes)


def play(staged: Scenario, library: Library, mark: int, barrier: Barrier) -> None:
    """Plays a scene in a new process group, which is killed afterwards with its clients, since many are stuck."""
    os.setsid()
    with (WORK / f"{multiprocessing.current_process().name}.log").open("w") as log:
        os.dup2(log.fileno(), sys.stdout.fileno())
        os.dup2(log.fileno(), sys.stderr.fileno())
    signal.signal(signal.SIGALRM, signal.default_int_handler)
    signal.alarm(SECONDS_PER_SCENE)
    try:
        scene = Scene(staged, library, mark, random.randrange(100_000, 1_000_000), barrier)
        staged.play(scene)
        scene.save()
        scene.afterwards()
    except (Exception, KeyboardInterrupt):
        traceback.print_exc()
        barrier.abort()
    finally:
        os.killpg(os.getpid(), signal.SIGKILL)


def add_to_manifest(name: str) -> bool:
    label, manifest = WORK / f"{name}.json", HERE / "manifest.json"
    if not label.exists():
        print(f"{name} failed: see {WORK / name}.log", flush=True)
        return False
    labels = json.loads(manifest.read_text()) | json.loads(label.read_text())
    kept = sorted(key for key in labels if (CAPTURES / f"{key}.pcap.zst").exists())
    manifest.write_text("{\n" + ",\n".join(f'"{key}": {json.dumps(labels[key])}' for key in kept) + "\n}\n")
    return True


if __name__ == "__main__":
    sys.exit(main())

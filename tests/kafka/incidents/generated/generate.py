#!/usr/bin/env python3
"""Records the incidents of seeds on real brokers, each as a capture and its truth. See ../README.md."""

import argparse
import json
import multiprocessing
import os
import random
import shutil
import subprocess
import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parent.parent))

import cluster
import network
import record
import seeds
import zookeeper
from assemble import assemble
from brokers import WORK
from cluster import Cluster
from plan import Plan
from stage import Stage

# A recording fails if the machine was too busy to keep a healthy run healthy.
ATTEMPTS = 3


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path, help="where the recordings go")
    parser.add_argument("seeds", type=int, nargs="*", metavar="SEED")
    parser.add_argument("--keep", action="store_true", help="leave the brokers on loopback running")
    options = parser.parse_args()
    plans = [seeds.choose(seed) for seed in options.seeds]
    if subprocess.check_output(["ip", "netns", "identify"], text=True).strip() != network.NAMESPACE:
        for plan in plans:
            if plan.release and plan.has_zookeeper:
                zookeeper.install(plan.release)
        return record.run_in_namespace(options.keep)

    os.setpriority(os.PRIO_PROCESS, 0, cluster.NICE)
    network.reset_firewall()
    options.folder.mkdir(parents=True, exist_ok=True)
    outcomes = []
    for release in dict.fromkeys(plan.release for plan in plans):
        with Cluster(release).running(options.keep):
            outcomes += [attempt(plan, options.folder) for plan in plans if plan.release == release]
    return 0 if all(outcomes) else 1


def attempt(plan: Plan, folder: Path) -> bool:
    for _ in range(ATTEMPTS):
        # A process for each attempt, so that no thread, socket or device is left over.
        process = multiprocessing.get_context("fork").Process(target=generate, args=(plan, folder))
        process.start()
        process.join()
        print(f"seed {plan.seed}: {'failed' if process.exitcode else 'recorded'}", flush=True)
        if not process.exitcode:
            return True
    return False


def generate(plan: Plan, folder: Path) -> None:
    os.setsid()
    cluster.prefer_session(os.getpid())
    raw = WORK / "raw" / str(plan.seed)
    shutil.rmtree(raw, ignore_errors=True)
    raw.mkdir(parents=True)
    servers = Cluster(plan.release)
    servers.heal(plan.has_eligible_leaders)
    # New names for each attempt, since the cluster remembers groups.
    notes = Stage(plan, random.SystemRandom().randrange(100_000, 1_000_000), raw).play()
    (raw / "notes.json").write_text(json.dumps(notes))
    (raw / "metadata.log").write_bytes(servers.metadata_log())
    assemble(plan, raw, folder / str(plan.seed))


if __name__ == "__main__":
    sys.exit(main())

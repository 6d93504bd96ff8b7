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
import link
import network
import plan
import record
from assemble import assemble
from brokers import WORK
from stage import Stage


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path, help="where the recordings go")
    parser.add_argument("seeds", type=int, nargs="*", metavar="SEED")
    parser.add_argument("--keep", action="store_true", help="leave the brokers running for the next recording")
    options = parser.parse_args()
    if subprocess.check_output(["ip", "netns", "identify"], text=True).strip() != network.NAMESPACE:
        return record.run_in_namespace(options.keep)

    os.setpriority(os.PRIO_PROCESS, 0, cluster.NICE)
    network.reset_firewall()
    options.folder.mkdir(parents=True, exist_ok=True)
    failed = []
    try:
        cluster.boot()
        for seed in options.seeds:
            # A process for each seed, so that no thread, socket or device is left over.
            process = multiprocessing.get_context("fork").Process(target=generate, args=(seed, options.folder))
            process.start()
            process.join()
            print(f"seed {seed}: {'failed' if process.exitcode else 'recorded'}", flush=True)
            if process.exitcode:
                failed.append(seed)
    finally:
        if not options.keep:
            cluster.shut_down()
    return 1 if failed else 0


def generate(seed: int, folder: Path) -> None:
    os.setsid()
    cluster.prefer_session(os.getpid())
    chosen = plan.choose(seed)
    raw = WORK / "raw" / str(seed)
    shutil.rmtree(raw, ignore_errors=True)
    raw.mkdir(parents=True)
    link.prepare()
    cluster.heal(chosen.has_eligible_leaders)
    # New names for each attempt, since the cluster remembers groups.
    notes = Stage(chosen, random.SystemRandom().randrange(100_000, 1_000_000), raw).play()
    (raw / "notes.json").write_text(json.dumps(notes))
    (raw / "metadata.log").write_bytes(b"".join(map(Path.read_bytes, sorted(cluster.METADATA_LOG.glob("*.log")))))
    assemble(chosen, raw, folder / str(seed))


if __name__ == "__main__":
    sys.exit(main())

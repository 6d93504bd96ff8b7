#!/usr/bin/env python3
"""Follows the advice of `kdissect check` against a real broker, and prints a table of the records that arrive."""

import argparse
import os
import subprocess
import tempfile
from pathlib import Path

import delivery
import files
import offsets
import replicas
from bench import SCRIPTS, Bench

EXPERIMENTS = (
    offsets.many_commits,
    offsets.poll_interval,
    offsets.session_timeout,
    offsets.consumer_stuck,
    offsets.offset_out_of_range,
    offsets.topic_recreated,
    delivery.acknowledgments,
    delivery.small_batches,
    delivery.transaction_timeout,
    delivery.producer_fenced,
    delivery.moved_keys,
    delivery.compacted_topic,
    delivery.topic_limits,
    delivery.producer_waits,
    delivery.hanging_transaction,
    files.damaged_log,
    replicas.leader_crashes,
)


def main() -> None:
    experiments = {each.__name__: each for each in EXPERIMENTS}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", nargs="+", choices=experiments, default=list(experiments))
    names = parser.parse_args().only
    os.environ["KAFKA_CLASSPATH"] = subprocess.check_output([SCRIPTS / "classpath.sh"], text=True).strip()
    os.environ.setdefault("JAVA_TOOL_OPTIONS", "-XX:TieredStopAtLevel=1")
    with tempfile.TemporaryDirectory() as directory:
        bench = Bench(Path(directory))
        try:
            bench.broker("start")
            print("| Situation and action | Wanted | Read | Missing | Doubled | Overtaken | Unwanted |")
            print("|---" + "|--:" * 6 + "|")
            for name in names:
                for count in experiments[name](bench):
                    print(count, flush=True)
        except Exception as error:
            lines = (bench.directory / "1" / "broker.log").read_text().splitlines()
            error.add_note("\n".join([line for line in lines if "ERROR" in line or "Exception" in line][:20]))
            raise
        finally:
            for node in (2, 1):
                bench.broker("stop", node)


if __name__ == "__main__":
    main()

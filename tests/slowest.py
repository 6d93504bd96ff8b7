#!/usr/bin/env python3
"""Lists the tests that take the most CPU time, including that of the programs that they start.

Each test runs in a process of its own, so work that tests share counts for each of them. Doc tests are left out.
The waiting time is the rest of a test's duration. It includes the work of processes that the test does not wait for,
and on a busy machine the wait for a core.
"""

import argparse
import json
import os
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
# A run of the ignored tests is long, so a test that takes this long is also reported as soon as it ends.
PROGRESS_SECONDS = 5


@dataclass(frozen=True)
class Test:
    executable: str
    name: str


@dataclass(frozen=True)
class Timing:
    name: str
    seconds: float
    waiting_seconds: float
    has_passed: bool

    def __str__(self) -> str:
        return f"{self.seconds:7.2f} s CPU {self.waiting_seconds:7.2f} s waiting  {self.name}"


def output_lines(command: list[str]) -> list[str]:
    return subprocess.run(command, cwd=ROOT, check=True, stdout=subprocess.PIPE, text=True).stdout.splitlines()


def build(ignored: bool) -> list[str]:
    """Builds the tests, and returns their executables."""
    options = ["--config", "tests/optimized.toml", "--test", "integration"] if ignored else []
    lines = output_lines(["cargo", "test", *options, "--no-run", "--message-format=json-render-diagnostics"])
    artifacts = [artifact for artifact in map(json.loads, lines) if artifact.get("executable")]
    return [artifact["executable"] for artifact in artifacts if artifact["profile"]["test"]]


def tests_of(executable: str, filters: list[str], ignored: bool) -> list[Test]:
    listing = [executable, "--list", "--format=terse", *filters]
    ignored_lines = set(output_lines([*listing, "--ignored"]))
    lines = [line for line in output_lines(listing) if (line in ignored_lines) == ignored]
    return [Test(executable, line.removesuffix(": test")) for line in lines]


def measure(test: Test) -> Timing:
    command = [test.executable, "--include-ignored", "--exact", test.name]
    quiet = subprocess.DEVNULL
    start = time.monotonic()
    with subprocess.Popen(command, cwd=ROOT, stdin=quiet, stdout=quiet, stderr=quiet) as process:
        _, status, usage = os.wait4(process.pid, 0)
    seconds = usage.ru_utime + usage.ru_stime
    timing = Timing(test.name, seconds, max(0.0, time.monotonic() - start - seconds), has_passed=status == 0)
    if timing.seconds + timing.waiting_seconds >= PROGRESS_SECONDS:
        print(timing, file=sys.stderr)
    return timing


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("filters", nargs="*", metavar="FILTER", help="run only tests whose names contain this")
    parser.add_argument("--top", type=int, default=30, metavar="N", help="number of tests to list (default: 30)")
    parser.add_argument("--ignored", action="store_true", help="run the ignored integration tests, optimized as in the long run")
    arguments = parser.parse_args()

    executables = build(arguments.ignored)
    tests = [test for executable in executables for test in tests_of(executable, arguments.filters, arguments.ignored)]
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        timings = sorted(pool.map(measure, tests), key=lambda timing: timing.seconds, reverse=True)
    for timing in timings[: arguments.top]:
        print(timing)
    print(f"{sum(timing.seconds for timing in timings):7.2f} s CPU in all {len(timings)} tests")
    failed = [timing.name for timing in timings if not timing.has_passed]
    for name in failed:
        print(f"failed: {name}", file=sys.stderr)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())

#!/usr/bin/env python3
"""Lists the tests of `cargo test` that take the most CPU time, including that of the programs that they start.

Each test runs in a process of its own, so work that tests share counts for each of them. Doc tests are left out.
"""

import argparse
import json
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent


@dataclass(frozen=True)
class Test:
    executable: str
    name: str


@dataclass(frozen=True)
class Timing:
    name: str
    seconds: float
    has_passed: bool


def output_lines(command: list[str]) -> list[str]:
    return subprocess.run(command, cwd=ROOT, check=True, stdout=subprocess.PIPE, text=True).stdout.splitlines()


def build() -> list[str]:
    """Builds the tests, and returns their executables."""
    lines = output_lines(["cargo", "test", "--no-run", "--message-format=json-render-diagnostics"])
    artifacts = [artifact for artifact in map(json.loads, lines) if artifact.get("executable")]
    return [artifact["executable"] for artifact in artifacts if artifact["profile"]["test"]]


def default_tests(executable: str, filters: list[str]) -> list[Test]:
    listing = [executable, "--list", "--format=terse", *filters]
    ignored = set(output_lines([*listing, "--ignored"]))
    return [Test(executable, line.removesuffix(": test")) for line in output_lines(listing) if line not in ignored]


def measure(test: Test) -> Timing:
    command = [test.executable, "--exact", test.name]
    quiet = subprocess.DEVNULL
    with subprocess.Popen(command, cwd=ROOT, stdin=quiet, stdout=quiet, stderr=quiet) as process:
        _, status, usage = os.wait4(process.pid, 0)
    return Timing(test.name, usage.ru_utime + usage.ru_stime, has_passed=status == 0)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("filters", nargs="*", metavar="FILTER", help="run only tests whose names contain this")
    parser.add_argument("--top", type=int, default=30, metavar="N", help="number of tests to list (default: 30)")
    arguments = parser.parse_args()

    tests = [test for executable in build() for test in default_tests(executable, arguments.filters)]
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        timings = sorted(pool.map(measure, tests), key=lambda timing: timing.seconds, reverse=True)
    for timing in timings[: arguments.top]:
        print(f"{timing.seconds:7.2f} s  {timing.name}")
    print(f"{sum(timing.seconds for timing in timings):7.2f} s  in all {len(timings)} tests")
    failed = [timing.name for timing in timings if not timing.has_passed]
    for name in failed:
        print(f"failed: {name}", file=sys.stderr)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())

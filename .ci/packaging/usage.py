#!/usr/bin/env python3
"""Uses a build of kdissect as the README says. The program is a command, so it can begin with an emulator."""

import argparse
import re
import shlex
import subprocess
import sys
import tempfile
from dataclasses import dataclass, field
from pathlib import Path

sys.dont_write_bytecode = True
import live
from workload import REPOSITORY, SAMPLES, Command

# The files that the README expects its reader to have.
OWN_FILES = {"frame.bin": "end_txn_request_v4.bin", "capture.pcap": "captures/java_errors.pcap"}


def require(condition: object, problem: str) -> None:
    if not condition:
        sys.exit(f"failed: {problem}")


@dataclass
class Example:
    command: str
    status: int = 0
    lines: list[str] = field(default_factory=list)


def readme_examples() -> list[Example]:
    """The indented commands, and those in console blocks with their output and their exit status."""
    readme = (REPOSITORY / "README.md").read_text(encoding="utf-8").replace("cargo run --", "kdissect")
    examples = [Example(command) for command in re.findall(r"^    (kdissect .*)", readme, re.MULTILINE)]
    for status, block in re.findall(r"^```console(?:,status=(1))?\n(.*?)^```", readme, re.MULTILINE | re.DOTALL):
        for line in block.splitlines():
            if line.startswith("$ "):
                examples.append(Example(line[2:], int(status or 0)))
            elif line not in ("", "..."):
                examples[-1].lines.append(line)
    require(any(example.lines for example in examples), "the README has no example with its output")
    return examples


def run_examples(program: Command, folder: Path, environment: dict[str, str]) -> None:
    """One of them writes the site to `folder`."""
    (folder / "samples").symlink_to(SAMPLES)
    for name, sample in OWN_FILES.items():
        (folder / name).symlink_to(SAMPLES / sample)
    for example in readme_examples():
        command = [*program, *shlex.split(example.command, comments=True)[1:]]
        ran = subprocess.run(command, cwd=folder, env=environment, capture_output=True, encoding="utf-8")
        printed = (ran.stdout + ran.stderr).splitlines()
        require(ran.returncode == example.status, f"{example.command}: status {ran.returncode}\n{ran.stderr}")
        for line in example.lines:
            require(line in printed, f"{example.command} does not print: {line}")


def use_proxy(program: Command) -> None:
    view = live.through_proxy(program, 3, [])
    require(view.count("Fetch v12") == 6, f"the proxy does not show three fetches with their responses:\n{view}")


def main() -> None:
    parser = argparse.ArgumentParser(description="Runs the examples of the README.")
    parser.add_argument("program", type=Path, help="the path of kdissect")
    program: Path = parser.parse_args().program.resolve()
    with tempfile.TemporaryDirectory() as folder:
        run_examples([program], Path(folder), {})


if __name__ == "__main__":
    main()

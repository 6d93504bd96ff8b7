"""Uses a build of kdissect as the README says. The program is a command, so it can begin with an emulator."""

import re
import shlex
import subprocess
import sys
from dataclasses import dataclass, field
from pathlib import Path

import live
from workload import REPOSITORY, SAMPLES, Command


def require(condition: object, problem: str) -> None:
    if not condition:
        sys.exit(f"failed: {problem}")


@dataclass
class Example:
    command: str
    status: int = 0
    lines: list[str] = field(default_factory=list)


def readme_examples() -> list[Example]:
    """The indented commands, and those in console blocks with their output."""
    readme = (REPOSITORY / "README.md").read_text().replace("cargo run --", "kdissect")
    examples = [Example(command) for command in re.findall(r"^    (kdissect .*)", readme, re.MULTILINE)]
    for block in re.findall(r"^```console\n(.*?)^```", readme, re.MULTILINE | re.DOTALL):
        for line in block.splitlines():
            if line.startswith("$ "):
                examples.append(Example(line[2:]))
            elif line.startswith("? "):
                examples[-1].status = int(line[2:])
            elif line not in ("", "..."):
                examples[-1].lines.append(line)
    require(any(example.lines for example in examples), "the README has no example with its output")
    return examples


def run_examples(program: Command, folder: Path, environment: dict[str, str]) -> None:
    """One of them writes the site to `folder`."""
    (folder / "samples").symlink_to(SAMPLES)
    for example in readme_examples():
        command = [*program, *shlex.split(example.command)[1:]]
        ran = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True)
        printed = (ran.stdout + ran.stderr).splitlines()
        require(ran.returncode == example.status, f"{example.command}: status {ran.returncode}\n{ran.stderr}")
        for line in example.lines:
            require(line in printed, f"{example.command} does not print: {line}")


def use_proxy(program: Command) -> None:
    view = live.through_proxy(program, 3, [])
    require(view.count("Fetch v12") == 6, f"the proxy does not show three fetches with their responses:\n{view}")

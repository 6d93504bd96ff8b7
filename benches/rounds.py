"""Runs kdissect, tcpdump and tshark in turns, and prints medians. captures.sh describes the variables."""

import os
import shutil
import sys
import time
from statistics import median

# The arguments of kdissect, and the command that each is compared with.
COMMANDS: dict[str, tuple[list[str], str]] = {
    "list": (["list"], "tcpdump"),
    "stats": (["stats"], "tcpdump"),
    "check": (["check"], "tcpdump"),
    "scrub": (["scrub"], "tcpdump"),
    "tree": (["--view", "tree"], "tshark-tree"),
    "compact": (["--view", "compact"], "tshark-tree"),
    "json": (["--format", "json"], "tshark-json"),
}


def measure(command: list[str], statuses: tuple[int, ...]) -> tuple[float, float]:
    """Returns the wall time in seconds and the peak memory in MiB."""
    quiet = [(os.POSIX_SPAWN_OPEN, descriptor, os.devnull, os.O_RDWR, 0) for descriptor in (0, 1, 2)]
    start = time.perf_counter()
    _, status, used = os.wait4(os.posix_spawnp(command[0], command, os.environ, file_actions=quiet), 0)
    if os.waitstatus_to_exitcode(status) not in statuses:
        sys.exit(f"failed: {' '.join(command)}")
    return time.perf_counter() - start, used.ru_maxrss / (1 << 20 if sys.platform == "darwin" else 1 << 10)


def main(program: str, file: str, port: str) -> None:
    tshark = ["tshark", "-n", "-r", file, "-d", f"tcp.port=={port},kafka"]
    others = {
        "tcpdump": ["tcpdump", "-r", file, "-w", os.devnull],
        "tshark-tree": [*tshark, "-V", "-O", "kafka"],
        "tshark-json": [*tshark, "-T", "json", "-J", "kafka"],
    }
    commands = {name: command for name, command in others.items() if shutil.which(command[0])}
    for name, (arguments, _) in COMMANDS.items():
        commands[name] = [program, *arguments, file]
        if before := os.environ.get("BEFORE"):
            commands[f"{name} before"] = [before, *arguments, file]
    only = os.environ.get("ONLY")
    runs: dict[str, list[tuple[float, float]]] = {
        name: [] for name in commands if not only or name.split()[0] in only.split(",")
    }
    for number in range(int(os.environ.get("RUNS", "7"))):
        for name, results in runs.items():
            if not name.startswith("tshark") or number < int(os.environ.get("SLOW_RUNS", "3")):
                # Status 1 of kdissect is a result: malformed messages.
                results.append(measure(commands[name], (0,) if name in others else (0, 1)))
    print(f"{os.path.getsize(file) / 1e6:.1f} MB")
    for name, results in runs.items():
        seconds, memory = map(median, zip(*results))
        line = f"{name:14} {seconds:8.3f} s {memory:6.0f} MiB"
        if name not in others and (other := COMMANDS[name.split()[0]][1]) in runs:
            ratio = median(own[0] / theirs[0] for own, theirs in zip(results, runs[other]))
            line += f" {ratio:7.1f} times as long as" if other == "tcpdump" else f" {1 / ratio:7.1f} times as fast as"
            line += f" {other}"
        print(line)


if __name__ == "__main__":
    main(*sys.argv[1:])

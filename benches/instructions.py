"""Counts the instructions of kdissect's commands with Valgrind. captures.sh describes the variables.

Unlike times, the counts hardly depend on what else the machine does. They include all threads, but neither the kernel
nor the time spent waiting for memory.
"""

import os
import re
import shutil
import subprocess
import sys

from rounds import COMMANDS


def count(command: list[str]) -> int:
    valgrind = ["valgrind", "--tool=cachegrind", "--cache-sim=no", f"--cachegrind-out-file={os.devnull}"]
    result = subprocess.run([*valgrind, *command], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, check=False)
    found = re.search(rb"^==\d+== I +refs: +([\d,]+)$", result.stderr, re.MULTILINE)
    # Status 1 of kdissect is a result: malformed messages.
    if result.returncode not in (0, 1) or not found:
        sys.exit(f"failed: {' '.join(command)}\n{result.stderr[-2000:].decode(errors='replace')}")
    return int(found[1].replace(b",", b""))


def main(program: str, file: str) -> None:
    if not shutil.which("valgrind"):
        sys.exit("valgrind is not installed")
    only, before = os.environ.get("ONLY"), os.environ.get("BEFORE")
    print(f"{os.path.getsize(file) / 1e6:.1f} MB, in millions of instructions")
    for name, (arguments, _) in COMMANDS.items():
        if only and name not in only.split(","):
            continue
        now = count([program, *arguments, file])
        line = f"{name:7} {now / 1e6:9.1f}"
        if before:
            earlier = count([before, *arguments, file])
            line += f"  before: {earlier / 1e6:9.1f}  {now / earlier - 1:+6.1%}"
        print(line, flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])

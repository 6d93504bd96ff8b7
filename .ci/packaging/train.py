"""Runs all commands of an instrumented kdissect, which records where it spends its time.

The compiler optimizes code that never ran for size, so every command must be here. It weighs the rest by how often it
ran, so the commands for captures also get one large file.
"""

import gzip
import os
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import live
import workload
from workload import Command


def run(program: Path, command: Command) -> None:
    with tempfile.TemporaryDirectory() as folder:
        ran = subprocess.run([program, *command], cwd=folder, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)
    # Status 1 is a result: some recordings have malformed messages.
    if ran.returncode not in (0, 1):
        sys.exit(f"status {ran.returncode} of {' '.join(map(str, command))[:200]}\n{ran.stderr.decode()}")


def explore(program: Path, capture: Path) -> None:
    """Moves through the panes in a terminal."""
    import pty
    import termios
    from threading import Thread

    def discard_output() -> None:
        try:
            while os.read(keyboard, 1 << 16):
                pass
        except OSError:
            # Linux reports the end of a terminal as an error.
            pass

    keyboard, terminal = pty.openpty()
    termios.tcsetwinsize(terminal, (40, 120))
    command: Command = [program, "explore", capture]
    with subprocess.Popen(command, stdin=terminal, stdout=terminal, start_new_session=True) as explorer:
        os.close(terminal)
        Thread(target=discard_output, daemon=True).start()
        time.sleep(3)
        for key in b"j" * 60 + b"/order\r" + (b"\t" + b"j" * 20) * 3 + b"q":
            os.write(keyboard, bytes([key]))
            time.sleep(0.02)
        try:
            status = explorer.wait(60)
        finally:
            explorer.kill()
    if status not in (0, 1):
        sys.exit(f"status {status} of explore")


def main(program: Path) -> None:
    by_directory = defaultdict(list)
    for recording in workload.recordings():
        by_directory[recording.parent].append(recording)
    commands = workload.sample_commands() + [["site", "-o", "site"]]
    for captures in by_directory.values():
        commands += workload.main_commands(captures)
    commands += workload.other_commands(by_directory[workload.SAMPLES / "captures"])
    commands += workload.other_commands(by_directory[workload.REPOSITORY / "tests/kafka/incidents/captures/further"])

    with tempfile.TemporaryDirectory() as folder, ThreadPoolExecutor(os.cpu_count()) as threads:
        merged = Path(folder, "all.pcapng")
        # All recordings in one command would come near the 32,767 characters that Windows allows.
        parts = [Path(folder, f"{number}.pcapng") for number in range(len(by_directory))]
        for part, captures in zip(parts, by_directory.values()):
            run(program, ["cut", "-o", part, *workload.with_secrets(captures)])
        run(program, ["cut", "-o", merged, *parts])
        commands += workload.main_commands([merged])
        for packed in workload.REPOSITORY.glob("tests/kafka/logs/recorded/*.log.gz"):
            client_log = Path(folder, packed.stem)
            client_log.write_bytes(gzip.decompress(packed.read_bytes()))
            commands.append(["list", client_log])
        list(threads.map(lambda command: run(program, command), commands))
        # Windows has neither these terminals nor a signal that ends the proxy.
        if os.name == "posix":
            explore(program, merged)
            live.through_proxy([program], 2000, ["-w", Path(folder, "traffic.pcapng")])


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve())

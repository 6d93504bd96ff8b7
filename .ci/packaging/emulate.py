#!/usr/bin/env python3
"""Builds kdissect for Windows and for Arm without optimization, and uses it under Wine and QEMU.

It runs on x86-64 Debian 12, with the packages that CONTRIBUTING.md lists under "Releasing".
"""

import argparse
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

sys.dont_write_bytecode = True
from usage import require, run_examples, use_proxy
from workload import REPOSITORY, SAMPLES, Command

BUILD = REPOSITORY / "target/packaging/emulated"

# Rust's standard library needs ProcessPrng, which Wine 8 lacks. RtlGenRandom does the same.
PROCESS_PRNG = """
#include <windows.h>
#include <ntsecapi.h>
__declspec(dllexport) BOOL WINAPI ProcessPrng(BYTE *data, SIZE_T size) { return RtlGenRandom(data, size); }
"""


def build(target: str, **variables: str) -> Path:
    """Returns the directory with the program."""
    subprocess.run(["rustup", "target", "add", target], check=True)
    command: Command = ["cargo", "build", "--locked", "--target", target, "--target-dir", BUILD]
    subprocess.run(command, cwd=REPOSITORY, env=os.environ | variables, check=True)
    return BUILD / target / "debug"


def try_arm(folder: Path) -> None:
    built = build(
        "aarch64-unknown-linux-musl",
        CC_aarch64_unknown_linux_musl="aarch64-linux-musl-gcc",
        CARGO_TARGET_AARCH64_UNKNOWN_LINUX_MUSL_LINKER="aarch64-linux-gnu-gcc",
    )
    program: Command = ["qemu-aarch64", built / "kdissect"]
    run_examples(program, folder, dict(os.environ))
    use_proxy(program)
    print("Arm: the README's examples and the proxy work", flush=True)


def try_windows(folder: Path) -> None:
    shutil.copy(build("x86_64-pc-windows-gnu") / "kdissect.exe", folder)
    compiler: Command = ["x86_64-w64-mingw32-gcc", "-shared", "-o", folder / "bcryptprimitives.dll", "-x", "c", "-"]
    subprocess.run(compiler, input=PROCESS_PRNG, text=True, check=True)
    # Without the overrides, Wine offers to download .NET and a browser, and adds itself to the user's menus.
    environment = os.environ | {
        "WINEPREFIX": str(folder / "wine"),
        "WINEDEBUG": "-all",
        "WINEDLLOVERRIDES": "mscoree,mshtml,winemenubuilder.exe=",
    }
    try:
        run_examples(["wine", folder / "kdissect.exe"], folder, environment)
        use_command_prompt(folder, environment)
    finally:
        # The server writes to the directory until it ends.
        subprocess.run(["wineserver", "--wait"], env=environment)
    print("Windows: the README's examples, wildcards and a suggested command work", flush=True)


def use_command_prompt(folder: Path, environment: dict[str, str]) -> None:
    """cmd.exe neither expands wildcards nor knows single quotes."""

    def enter(line: str, status: int = 0) -> str:
        (folder / "line.bat").write_text(f"@{line}\n@exit %errorlevel%\n", newline="\r\n")
        command = ["wine", "cmd", "/c", "line.bat"]
        ran = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True)
        require(ran.returncode == status, f"{line}: status {ran.returncode}\n{ran.stderr}")
        return ran.stdout if status == 0 else ran.stderr

    (folder / "my files").mkdir()
    shutil.copy(SAMPLES / "end_txn_request_v4.bin", folder / "my files/1.bin")
    shutil.copy(SAMPLES / "produce_request_v11.bin", folder / "my files/2.bin")
    trees = enter(r'kdissect "my files\*.bin"')
    require("EndTxnRequest" in trees and "ProduceRequest" in trees, f"a wildcard does not find both files:\n{trees}")

    shutil.copy(SAMPLES / "captures/java_errors.pcap", folder / "my files/errors.pcap")
    error = enter(r'kdissect lsit "my files\errors.pcap" --where "api == Fetch && error"', status=2)
    suggestions = re.findall(r"kdissect list [^`\n]*", error)
    require(suggestions, f"no command is suggested:\n{error}")
    listed = enter(suggestions[0])
    require("Fetch" in listed and "Metadata" not in listed, f"{suggestions[0]} prints:\n{listed}")


def main() -> None:
    platforms = {"windows": try_windows, "arm": try_arm}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("platform", nargs="?", choices=platforms, help="both by default")
    chosen = parser.parse_args().platform
    for name in [chosen] if chosen else platforms:
        with tempfile.TemporaryDirectory() as folder:
            platforms[name](Path(folder))


if __name__ == "__main__":
    main()

#!/usr/bin/env python3
"""Installs each package in target/packages into an empty directory without Rust, and uses it as the README says.

It also starts the program in a root without libraries, and compares its output with that of an ordinary build.
On Linux, it needs dpkg, rpm, and root or user namespaces.
"""

import argparse
import hashlib
import os
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
import venv
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

sys.dont_write_bytecode = True
import workload
from usage import require, run_examples, use_proxy
from workload import REPOSITORY, SAMPLES, Command

PACKAGES = REPOSITORY / "target/packages"
INSTALLERS = REPOSITORY / "target/packaging/installers/bin"
# Rust from rustup is not in these directories.
SYSTEM_PATH = "/usr/sbin:/usr/bin:/sbin:/bin"
INSTALL_SECONDS = 10
AS_ROOT: Command = [] if os.geteuid() == 0 else ["unshare", "--map-root-user"]


def run(command: Command, place: Path, **variables: str) -> None:
    """Runs an installer whose home is `place`."""
    environment = {"PATH": SYSTEM_PATH, "HOME": str(place), **variables}
    ran = subprocess.run(command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    require(ran.returncode == 0, f"{shlex.join(map(str, command))}\n{ran.stdout}")


def install_archive(package: Path, place: Path) -> None:
    run(["tar", "-xzf", package, "-C", place], place)


def install_with_pip(package: Path, place: Path) -> None:
    venv.create(place, symlinks=True)
    run([INSTALLERS / "pip", "--python", place / "bin/python", "install", "--no-index", package], place)


def install_with_pipx(package: Path, place: Path) -> None:
    command: Command = [INSTALLERS / "pipx", "install", "--python", INSTALLERS / "python", package]
    run(command, place, PATH=f"{INSTALLERS}:{SYSTEM_PATH}", UV_OFFLINE="1")


def install_with_uv(package: Path, place: Path) -> None:
    run([INSTALLERS / "uv", "tool", "install", "--offline", "--python", INSTALLERS / "python", package], place)


def install_deb(package: Path, place: Path) -> None:
    (place / "var/lib/dpkg").mkdir(parents=True)
    run(
        [*AS_ROOT, "dpkg", f"--root={place}", f"--log={place}/dpkg.log", "--path-include=*", "--install", package],
        place,
    )


def install_rpm(package: Path, place: Path) -> None:
    run([*AS_ROOT, "rpm", "--root", place, "--install", package], place)


@dataclass(frozen=True)
class Installation:
    name: str
    package: str
    install: Callable[[Path, Path], None]
    # Patterns for the program, the licenses of dependencies, and what else it must install.
    program: str
    licenses: str
    others: tuple[str, ...]


WHEEL_LICENSES = "**/kdissect-*.dist-info/licenses/LICENSE-THIRD-PARTY"
MANUAL = "**/man1/kdissect-check.1*"
COMPLETIONS = ("usr/share/bash-completion/*/kdissect", "usr/share/zsh/*/_kdissect", "usr/share/fish/*/kdissect.fish")
EVERYWHERE = [
    Installation("archive", "*.tar.gz", install_archive, "*/kdissect", "*/LICENSE-THIRD-PARTY", ("*/man/kdissect.1",)),
    Installation("pip", "*.whl", install_with_pip, "bin/kdissect", WHEEL_LICENSES, (MANUAL,)),
    Installation("pipx", "*.whl", install_with_pipx, ".local/bin/kdissect", WHEEL_LICENSES, (MANUAL,)),
    Installation("uv", "*.whl", install_with_uv, ".local/bin/kdissect", WHEEL_LICENSES, (MANUAL,)),
]
ON_LINUX = [
    Installation("deb", "*.deb", install_deb, "usr/bin/kdissect", "usr/share/doc/*/copyright", (MANUAL, *COMPLETIONS)),
    Installation("rpm", "*.rpm", install_rpm, "usr/bin/kdissect", "**/LICENSE-THIRD-PARTY", (MANUAL, *COMPLETIONS)),
]


def find(directory: Path, pattern: str) -> Path:
    found = sorted(directory.glob(pattern))
    require(found, f"{directory} has no {pattern}")
    return found[0]


def use(program: Path) -> None:
    """Runs the examples with nothing but the program in the path."""
    with tempfile.TemporaryDirectory() as folder:
        run_examples([program.name], Path(folder), {"PATH": str(program.parent)})
        playground = find(Path(folder), "*/playground.html")
        require('src="module.js"' in playground.read_text(), "the playground does not load its module")
        # That is the beginning of WebAssembly, in base64.
        require('"AGFzbQEAAAA' in playground.with_name("module.js").read_text(), "the site has no module")
        licenses = find(playground.parent, "licenses.txt").read_text()
        for name in ("\nkdissect ", "\nnom ", "\nzstd-sys ", "\nthe Rust standard library"):
            require(name in licenses, f"the site lacks the license of{name}")
    use_proxy([program])


def check_installation(installation: Installation, place: Path) -> Path:
    package = find(PACKAGES, installation.package)
    place.mkdir()
    start = time.monotonic()
    installation.install(package, place)
    seconds = time.monotonic() - start
    require(seconds < INSTALL_SECONDS, f"{installation.name} takes {seconds:.0f} s to install")
    program = find(place, installation.program)
    licenses = find(place, installation.licenses).read_text()
    for name in ("\nnom ", "\nring ", "\nzstd-sys ", "\nthe Rust standard library"):
        require(name in licenses, f"{installation.name} lacks the license of{name}")
    if sys.platform == "linux":
        require("\nmusl " in licenses, f"{installation.name} lacks the license of musl")
    require("\ntrycmd " not in licenses, f"{installation.name} has the licenses of tests")
    for pattern in installation.others:
        find(place, pattern)
    use(program)
    print(
        f"{installation.name:8} {package.stat().st_size / 1e6:5.1f} MB, installed in {seconds:.1f} s, and works",
        flush=True,
    )
    return program


def check_root_without_libraries(program: Path, root: Path) -> None:
    (root / "etc").mkdir(parents=True)
    shutil.copy(program, root / "kdissect")
    shutil.copy(SAMPLES / "end_txn_request_v4.bin", root)
    (root / "etc/hosts").write_text("127.0.0.1 localhost\n")
    inside: Command = [*AS_ROOT, shutil.which("chroot", path=SYSTEM_PATH) or "chroot", root, "/kdissect"]
    tree = subprocess.run([*inside, "end_txn_request_v4.bin"], stdout=subprocess.PIPE, text=True, check=True).stdout
    require("EndTxnRequest" in tree, f"in a root without libraries, it prints:\n{tree}")
    use_proxy(inside)
    print("it works in a root without libraries", flush=True)


def result(program: Path, command: Command) -> dict[str, object]:
    """All that a command prints and writes."""
    with tempfile.TemporaryDirectory() as folder:
        ran = subprocess.run([program, *command], cwd=folder, capture_output=True)
        files = {str(path.relative_to(folder)): path.read_bytes() for path in Path(folder).rglob("*") if path.is_file()}
    return {"status": ran.returncode, "standard output": ran.stdout, "standard error": ran.stderr, **files}


def compare(packaged: Path, ordinary: Path) -> None:
    refused: list[Command] = []

    def difference(command: Command) -> str | None:
        ours, theirs = result(packaged, command), result(ordinary, command)
        if ours["status"] not in (0, 1):
            refused.append(command)
        parts = sorted(part for part in ours | theirs if ours.get(part) != theirs.get(part))
        return f"{shlex.join(map(str, command))}: {', '.join(parts)}" if parts else None

    commands = workload.sample_commands()
    for recording in workload.recordings():
        commands += workload.main_commands([recording]) + workload.other_commands([recording])
    with ThreadPoolExecutor(os.cpu_count()) as threads:
        differences = [line for line in threads.map(difference, commands) if line]
    require(not differences, "the ordinary build has other results:\n" + "\n".join(differences))
    # Recordings of failed connections have nothing to cut or follow. Many refusals would mean that little was compared.
    require(len(refused) < len(commands) / 20, f"{len(refused)} commands were refused, such as {refused[:1]}")
    print(f"{len(commands)} commands have equal results; {len(refused)} of them were refused")


def ordinary_build() -> Path:
    build = REPOSITORY / "target"
    subprocess.run(["cargo", "build", "--locked", "--release", "--target-dir", build], cwd=REPOSITORY, check=True)
    return build / "release/kdissect"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("ordinary", nargs="?", type=Path, help="kdissect as Cargo builds it; built by default")
    ordinary: Path = parser.parse_args().ordinary or ordinary_build()
    venv.create(INSTALLERS.parent, symlinks=True, with_pip=True)
    subprocess.run([INSTALLERS / "pip", "install", "--quiet", "--upgrade", "pip", "pipx", "uv"], check=True)
    is_linux = sys.platform == "linux"
    with tempfile.TemporaryDirectory() as folder:
        installations = EVERYWHERE + ON_LINUX if is_linux else EVERYWHERE
        programs = [check_installation(one, Path(folder, one.name)) for one in installations]
        hashes = {hashlib.sha256(program.read_bytes()).digest() for program in programs}
        require(len(hashes) == 1, "the packages have different binaries")
        for path in (REPOSITORY, Path.home() / ".cargo"):
            require(bytes(path) not in programs[0].read_bytes(), f"the program contains the path {path}")
        if is_linux:
            check_root_without_libraries(programs[0], Path(folder, "root"))
        compare(programs[0], ordinary.resolve())


if __name__ == "__main__":
    main()

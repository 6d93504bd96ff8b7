"""Prints the licenses of the code that is linked into kdissect for a target. Equal texts are printed once."""

import html
import json
import re
import subprocess
import sys
from collections import defaultdict
from pathlib import Path
from typing import Any

LICENSE_FILE = re.compile(r"(licen[cs]e|copying|copyright|notice|unlicense)", re.IGNORECASE)

# The GNU LGPL lets users replace a library that is linked statically.
GLIBC = """\
kdissect is linked statically with the GNU C Library, {version}. Its source is the package glibc of that
distribution. To link kdissect with another build of the library, run .ci/package in the source of kdissect.

"""


def output(*command: str) -> str:
    return subprocess.run(command, stdout=subprocess.PIPE, encoding="utf-8", check=True).stdout


def read(path: Path) -> str:
    return path.read_text(encoding="utf-8", errors="replace").strip()


def linked_crates(target: str) -> set[str]:
    """The name and version of each, for the program and for the module in it."""
    crates = set()
    for manifest, platform in [("Cargo.toml", target), ("web/Cargo.toml", "wasm32-unknown-unknown")]:
        tree = ["cargo", "tree", "--locked", "--edges", "normal", "--prefix", "none"]
        for line in output(*tree, "--manifest-path", manifest, "--target", platform).splitlines():
            name, version = line.split()[:2]
            if not name.startswith("kdissect"):
                crates.add(f"{name} {version.removeprefix('v')}")
    return crates


def crate_licenses(target: str) -> dict[str, list[str]]:
    """The texts for each crate, including those of the C libraries in it."""
    packages: dict[str, Any] = {}
    for manifest in ["Cargo.toml", "web/Cargo.toml"]:
        metadata = output("cargo", "metadata", "--locked", "--format-version", "1", "--manifest-path", manifest)
        packages |= {f"{package['name']} {package['version']}": package for package in json.loads(metadata)["packages"]}
    licenses = {}
    for crate in sorted(linked_crates(target)):
        package = packages[crate]
        files = sorted(Path(package["manifest_path"]).parent.rglob("*"))
        texts = [
            read(path) for path in files if path.is_file() and path.suffix != ".rs" and LICENSE_FILE.match(path.name)
        ]
        licenses[f"{crate} ({package['license']})"] = texts or [
            standard_text(crate, package["license"], package["authors"])
        ]
    return licenses


def standard_text(crate: str, expression: str, authors: list[str]) -> str:
    """The text for a crate that was published without one."""
    choices = re.split(r" OR |/", expression)
    if "Apache-2.0" in choices:
        return read(Path("LICENSE-APACHE"))
    if "MIT" in choices:
        mit = read(Path("LICENSE-MIT"))
        return f"Copyright (c) {', '.join(authors) or 'the authors of ' + crate}\n\n{mit[mit.index('Permission') :]}"
    sys.exit(f"{crate} has no license file, and there is no standard text for {expression}")


def runtime_licenses(target: str) -> dict[str, list[str]]:
    rust = Path(output("rustc", "--print", "sysroot").strip(), "share/doc/rust")
    page = read(rust / "COPYRIGHT-library.html")
    text = re.sub(r"\n\s*\n", "\n\n", html.unescape(re.sub(r"<[^>]*>", "", page)))
    only_named = [rust / "licenses/Unicode-3.0.txt", rust / "licenses/BSD-2-Clause.txt"]
    licenses = {"the Rust standard library": [text.strip(), *map(read, only_named)]}
    if target.endswith("-linux-gnu"):
        # These are the places in Debian and Ubuntu.
        notices = [read(Path("/usr/share/doc/libc6/copyright")), read(Path("/usr/share/common-licenses/LGPL-2.1"))]
        version = output("ldd", "--version").splitlines()[0].removeprefix("ldd ")
        licenses["the GNU C Library (LGPL-2.1-or-later)"] = [GLIBC.format(version=version) + "\n\n".join(notices)]
    return licenses


def main(target: str) -> None:
    users = defaultdict(list)
    for name, texts in (crate_licenses(target) | runtime_licenses(target)).items():
        for text in dict.fromkeys(texts):
            users[text].append(name)
    sections = ["kdissect contains the following software of others. Each list of names is followed by its license.\n"]
    for text, names in users.items():
        sections.append("\n".join(["=" * 79, *names, "-" * 79, text, ""]))
    sys.stdout.buffer.write("\n".join(sections).encode())


if __name__ == "__main__":
    main(sys.argv[1])

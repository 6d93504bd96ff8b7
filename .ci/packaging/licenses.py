"""Collects the licenses of the code that is linked into kdissect. Equal texts are printed once."""

import argparse
import html
import json
import re
import subprocess
import sys
from collections import defaultdict
from pathlib import Path

LICENSE_FILE = re.compile(r"(licen[cs]e|copying|copyright|notice|unlicense)", re.IGNORECASE)

# The texts for each piece of software.
Licenses = dict[str, list[str]]


def output(*command: str) -> str:
    return subprocess.run(command, stdout=subprocess.PIPE, encoding="utf-8", check=True).stdout


def read(path: Path) -> str:
    return path.read_text(encoding="utf-8", errors="replace").strip()


def linked_crates(manifest: str, target: str) -> set[str]:
    """The name and version of each."""
    crates = set()
    tree = ["cargo", "tree", "--locked", "--edges", "normal", "--prefix", "none"]
    for line in output(*tree, "--manifest-path", manifest, "--target", target).splitlines():
        name, version = line.split()[:2]
        if not name.startswith("kdissect"):
            crates.add(f"{name} {version.removeprefix('v')}")
    return crates


def crate_licenses(manifest: str, target: str) -> Licenses:
    """The texts for each crate, including those of the C libraries in it."""
    metadata = output("cargo", "metadata", "--locked", "--format-version", "1", "--manifest-path", manifest)
    packages = {f"{package['name']} {package['version']}": package for package in json.loads(metadata)["packages"]}
    licenses = {}
    for crate in sorted(linked_crates(manifest, target)):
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


def rust_documents() -> Path:
    return Path(output("rustc", "--print", "sysroot").strip(), "share/doc/rust")


def standard_library_texts() -> list[str]:
    rust = rust_documents()
    page = rust / "COPYRIGHT-library.html"
    if not page.exists():
        # Debian's Rust has its notices in the package of the library.
        notices = sorted(Path("/usr/share/doc").glob("libstd-rust*/copyright"))
        if not notices:
            sys.exit(f"{page} with the licenses of Rust is missing; use Rust from rustup")
        return [read(path) for path in notices]
    text = re.sub(r"\n\s*\n", "\n\n", html.unescape(re.sub(r"<[^>]*>", "", read(page))))
    only_named = [rust / "licenses/Unicode-3.0.txt", rust / "licenses/BSD-2-Clause.txt"]
    return [text.strip(), *map(read, only_named)]


def module_licenses() -> Licenses:
    crates = crate_licenses("web/Cargo.toml", "wasm32-unknown-unknown")
    return crates | {"the Rust standard library": standard_library_texts()}


def program_licenses(target: str) -> Licenses:
    """The program of the packages contains the module."""
    licenses = crate_licenses("Cargo.toml", target) | module_licenses()
    if target.endswith("-musl"):
        # Rust links its own copies of these two, but lacks the notices of musl. They come with Debian's musl-tools.
        licenses["musl (MIT)"] = [read(Path("/usr/share/doc/musl/copyright"))]
        licenses["LLVM's libunwind (Apache-2.0 WITH LLVM-exception)"] = [
            read(rust_documents() / "licenses" / name) for name in ("Apache-2.0.txt", "LLVM-exception.txt")
        ]
    return licenses


def document(subject: str, licenses: Licenses) -> bytes:
    users = defaultdict(list)
    for name, texts in licenses.items():
        for text in dict.fromkeys(texts):
            users[text].append(name)
    sections = [f"{subject} contains the following software. Each list of names is followed by its license.\n"]
    for text, names in users.items():
        sections.append("\n".join(["=" * 79, *names, "-" * 79, text, ""]))
    return "\n".join(sections).encode()


def with_size(content: bytes) -> bytes:
    """Prefixes bytes with their number as a varint, as WebAssembly does."""
    size = len(content)
    prefix = bytearray()
    while size >= 0x80:
        prefix.append(size & 0x7F | 0x80)
        size >>= 7
    return bytes([*prefix, size]) + content


def custom_section() -> bytes:
    """The section that src/learn/render/site/licenses.rs reads."""
    own = {"kdissect (MIT OR Apache-2.0)": [read(Path("LICENSE-MIT")), read(Path("LICENSE-APACHE"))]}
    return b"\0" + with_size(with_size(b"licenses") + document("The playground", own | module_licenses()))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    subject = parser.add_mutually_exclusive_group(required=True)
    subject.add_argument("--target", help="print the licenses of the program for this target")
    subject.add_argument("--module", type=Path, help="print this WebAssembly module with its licenses appended")
    arguments = parser.parse_args()
    if arguments.module:
        sys.stdout.buffer.write(arguments.module.read_bytes() + custom_section())
    else:
        sys.stdout.buffer.write(document("kdissect", program_licenses(arguments.target)))


if __name__ == "__main__":
    main()

#!/usr/bin/env bash
# Builds the WebAssembly module and prints its path. The argument is the profile, by default release, which
# optimizes for size. The browser tests use dev; CARGO_PROFILE_DEV_STRIP=false keeps its function names for stack traces.
set -euo pipefail
cd "$(dirname "$0")"

profile=${1:-release} target=wasm32-unknown-unknown
# Cargo shows its progress on standard error, so that the path is all that standard output has.
build=(build --profile "$profile" --target "$target" --target-dir target)
if [ "$profile" = release ]; then
    # Sites are published, and the messages of panics would have the paths of this machine.
    cargo_home=${CARGO_HOME:-$HOME/.cargo} checkout=$(dirname "$PWD")
    flags=("--remap-path-prefix=$cargo_home=cargo" "--remap-path-prefix=$checkout=kdissect")
    CARGO_ENCODED_RUSTFLAGS=$(IFS=$'\x1f' && echo "${flags[*]}")
    export CARGO_ENCODED_RUSTFLAGS
fi
if [ -d "$(rustc --print target-libdir --target "$target")" ]; then
    cargo "${build[@]}"
elif [ -x /usr/bin/cargo ]; then
    # Debian has the source of the standard library instead of a build for this target.
    env -u LD_LIBRARY_PATH -u RUSTC PATH="/usr/bin:$PATH" RUSTC_BOOTSTRAP=1 \
        CARGO_TARGET_WASM32_UNKNOWN_UNKNOWN_LINKER=wasm-ld cargo "${build[@]}" -Z build-std=std,panic_abort
else
    echo "no Rust for WebAssembly; run: rustup target add $target" >&2
    exit 2
fi
module=$PWD/target/$target/${profile/dev/debug}/kdissect_web.wasm
if [ "$profile" = release ]; then
    # Whoever publishes the module must publish its licenses, so it carries them to `kdissect site`.
    licensed=$PWD/target/kdissect.wasm
    (cd .. && "${PYTHON:-python3}" .ci/packaging/licenses.py --module "$module") >"$licensed"
    module=$licensed
fi
echo "$module"

#!/usr/bin/env bash
# Fuzzes one function of tests/fuzz/entries with libFuzzer, guided by coverage. Needs a C++ compiler.
#
#   fuzz/run.sh NAME [OPTION-OF-LIBFUZZER | DIRECTORY-WITH-SEEDS]...
#   fuzz/run.sh frames -max_total_time=60
#
# The corpus in fuzz/corpus/NAME starts with the samples of this repository, and grows with each run.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
export KDISSECT_FUZZ=${1:?specify the function to fuzz, such as frames}
shift
export RUSTFLAGS="--cfg fuzzing -Cpasses=sancov-module"
for option in level=4 inline-8bit-counters pc-table trace-compares; do
    RUSTFLAGS+=" -Cllvm-args=-sanitizer-coverage-$option"
done
export KDISSECT_FUZZ_SEEDS="$here/corpus/$KDISSECT_FUZZ"
mkdir -p "$KDISSECT_FUZZ_SEEDS" "$here/artifacts"
export CARGO_PROFILE_RELEASE_DEBUG_ASSERTIONS=true CARGO_PROFILE_RELEASE_OVERFLOW_CHECKS=true
# With a target, build scripts are not instrumented.
exec cargo run --manifest-path "$here/../Cargo.toml" --target-dir "$here/target" --profile "${PROFILE:-release}" \
    --example libfuzzer --no-default-features --features export,network,libfuzzer,libfuzzer-sys/link_libfuzzer \
    --target "$(rustc --print host-tuple)" -- -artifact_prefix="$here/artifacts/" "$KDISSECT_FUZZ_SEEDS" "$@"

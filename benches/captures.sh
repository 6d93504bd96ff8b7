#!/usr/bin/env bash
# Measures how fast captures are read, compared with tcpdump and tshark in the same run.
#
#   captures.sh [FILE [PORT]]    FILE is a capture of Kafka on PORT (default: 9092). By default, one of 100 MiB
#                                is generated.
#
# RUNS (7) is the number of rounds in which each command runs once; medians count. SLOW_RUNS (3) is that for tshark.
# ONLY ("list,tcpdump") selects commands, and BEFORE is an earlier program to measure in the same rounds.
# INSTRUCTIONS=1 counts instructions with Valgrind instead of measuring time. SIZE=10M is enough for that.
# SIZE (100M), SEED (1) and MAKE ("--mixed", "--small", "--mss 1448", "--topic-ids") configure the generated capture.
# MAKE=--busy is production traffic in versions that tshark 4.0 reads. "--busy --topic-ids" has topic ids that are
# named late, and "--busy --topic-ids --names-first" names them at its start.
# KDISSECT is the program to measure, which is built by default. Programs that are not installed are skipped.
# Requires Python.
set -euo pipefail

here=$(cd "$(dirname "$0")/.." && pwd)
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

if [ -z "${KDISSECT:-}" ]; then
    cargo build --release --quiet --manifest-path "$here/Cargo.toml"
    KDISSECT=${CARGO_TARGET_DIR:-$here/target}/release/kdissect
fi
file=${1:-} port=${2:-9092}
if [ -z "$file" ]; then
    file=$scratch/made.pcap
    [[ ${MAKE:-} != *--mixed* ]] || port=19092-19094
    # shellcheck disable=SC2086
    cargo run --release --quiet --manifest-path "$here/Cargo.toml" --example make_capture -- \
        "${SIZE:-100M}" "$file" --seed "${SEED:-1}" ${MAKE:-}
fi
# Load the file into the page cache, so that all commands have the same conditions.
cat "$file" >/dev/null

if [ -n "${INSTRUCTIONS:-}" ]; then
    python3 -B "$here/benches/instructions.py" "$KDISSECT" "$file"
else
    python3 "$here/benches/rounds.py" "$KDISSECT" "$file" "$port"
fi

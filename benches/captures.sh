#!/usr/bin/env bash
# Measures how fast captures are read, compared with tcpdump and tshark in the same run.
#
#   captures.sh [FILE [PORT]]    FILE is a capture of Kafka on PORT (default: 9092). By default, three of 100 MiB
#                                are generated: small messages, mixed traffic and a busy broker.
#
# RUNS (7) is the number of rounds in which each command runs once; medians count. SLOW_RUNS (3) is that for tshark.
# ONLY ("list,tcpdump") selects commands, and BEFORE is an earlier program to measure in the same rounds.
# INSTRUCTIONS=1 counts instructions with Valgrind instead of measuring time. SIZE=10M is enough for that.
# SIZE (100M) and SEED (1) configure the generated captures. MAKE ("--mixed", "--small", "--mss 1448", "--topic-ids")
# selects a single one, which has large batches if MAKE is empty.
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

# measure FILE PORT
measure() {
    # Load the file into the page cache, so that all commands have the same conditions.
    cat "$1" >/dev/null
    if [ -n "${INSTRUCTIONS:-}" ]; then
        python3 -B "$here/benches/instructions.py" "$KDISSECT" "$1"
    else
        python3 "$here/benches/rounds.py" "$KDISSECT" "$1" "$2"
    fi
}

if [ $# -gt 0 ]; then
    measure "$1" "${2:-9092}"
    exit
fi
# Each kind hides slow paths that another one shows: a busy broker has few messages for its size.
kinds=(--small --mixed --busy)
[ -z "${MAKE+set}" ] || kinds=("$MAKE")
for kind in "${kinds[@]}"; do
    port=9092
    [[ $kind != *--mixed* ]] || port=19092-19094
    # shellcheck disable=SC2086
    cargo run --release --quiet --manifest-path "$here/Cargo.toml" --example make_capture -- \
        "${SIZE:-100M}" "$scratch/made.pcap" --seed "${SEED:-1}" $kind
    printf '%s: ' "${kind:-large batches}"
    measure "$scratch/made.pcap" "$port"
done

#!/usr/bin/env bash
# Measures whether ten times the length of production traffic takes ten times the time, and no more memory.
#
# RUNS (3) is the number of runs, of which the median counts. KDISSECT and MAKE_CAPTURE are the programs, which are
# built by default. Requires GNU time, and 5 GB in the directory for temporary files.
set -euo pipefail

here=$(cd "$(dirname "$0")/.." && pwd)
runs=${RUNS:-3} built=${CARGO_TARGET_DIR:-$here/target}/release
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

if [ -z "${KDISSECT:-}" ] || [ -z "${MAKE_CAPTURE:-}" ]; then
    cargo build --release --quiet --manifest-path "$here/Cargo.toml" --bin kdissect --example make_capture
fi
for rounds in 1 10; do
    "${MAKE_CAPTURE:-$built/examples/make_capture}" $rounds "$scratch/$rounds.pcap" --production >/dev/null
done

row() { # COMMAND ARGUMENT...
    rm -f "$scratch"/*.times
    for _ in $(seq "$runs"); do
        for rounds in 1 10; do
            command time -a -o "$scratch/$rounds.times" -f '%U %S %M' \
                "${KDISSECT:-$built/kdissect}" "$@" "$scratch/$rounds.pcap" >/dev/null
            rm -rf "$scratch/tables"
        done
    done
    for rounds in 1 10; do
        awk '{ print $1 + $2, $3 / 1024 }' "$scratch/$rounds.times" | sort -n | sed -n "$(((runs + 1) / 2))p"
    done | paste -s - | awk -v name="$1" \
        '{ printf "%-7s %6.2f s %6.2f s %5.1f times %5d MiB %5d MiB\n", name, $1, $3, $3 / $1, $2, $4 }'
}

echo "CPU time and peak memory, for one round and for ten"
row list
row stats
row check
row export -o "$scratch/tables"
row cut
row scrub

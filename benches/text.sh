#!/usr/bin/env bash
# Measures how fast long texts are read, in MB of text per second of CPU time. Fails if one is below its aim.
#
# RUNS (5) is the number of runs for each text; the fastest counts. KDISSECT is the program to measure, which is built
# by default. Tools that are not installed are skipped. Requires Python.
set -euo pipefail

here=$(cd "$(dirname "$0")/.." && pwd)
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

if [ -z "${KDISSECT:-}" ]; then
    cargo build --release --quiet --manifest-path "$here/Cargo.toml"
    KDISSECT=${CARGO_TARGET_DIR:-$here/target}/release/kdissect
fi
export LC_ALL=C
failed=0

# A Produce request with 4 MB of records, and a Java client log of 20 MB.
python3 - "$scratch" <<'PYTHON'
import json, random, sys
random.seed(1)
records = [{"timestamp": 1700000000000, "value": "%0500x" % random.getrandbits(2000)} for _ in range(8000)]
partition = {"index": 0, "records": [{"records": records}]}
body = {"acks": -1, "timeoutMs": 30000, "topicData": [{"name": "rides", "partitionData": [partition]}]}
with open(sys.argv[1] + "/request.json", "w") as out:
    json.dump({"direction": "request", "apiName": "Produce", "apiVersion": 9, "correlationId": 1, "body": body}, out)
entries = [
    "INFO handled ride {n} in 12 ms (com.example.Rides)",
    "INFO [Consumer clientId=billing-1, groupId=billing] Seeking to offset {n} for partition rides-3",
    "DEBUG [Producer clientId=rides-1] Sending PRODUCE request with header RequestHeader(apiKey=PRODUCE, apiVersion=9, "
    "clientId=rides-1, correlationId={n}) and timeout 30000 to node 1: {{acks=-1,partitionSizes=[rides-3=812]}}",
]
with open(sys.argv[1] + "/client.log", "w") as out:
    for n in range(130000):
        print(f"[2026-01-05 10:{n // 60000:02}:{n // 1000 % 60:02},{n % 1000:03}]", entries[n % 3].format(n=n), file=out)
PYTHON
"$KDISSECT" encode -o "$scratch/request.bin" "$scratch/request.json"

# measure AIM STATUS COMMAND…: lists what the command prints, which must end with this exit status.
measure() {
    local aim=$1 expected=$2 status TIMEFORMAT='%U %S'
    shift 2
    command -v "$1" >/dev/null || return 0
    (cd "$scratch" && "$@" >text 2>/dev/null)
    for _ in $(seq "${RUNS:-5}"); do
        status=0
        { time "$KDISSECT" list "$scratch/text" >/dev/null 2>&1 || status=$?; } 2>&1
        [ "$status" = "$expected" ] || { echo "$*: exit status $status" >&2; exit 1; }
    done >"$scratch/times"
    awk -v name="$*" -v aim="$aim" -v bytes="$(wc -c <"$scratch/text")" '
        NR == 1 || $1 + $2 < best { best = $1 + $2 }
        END {
            speed = bytes / 1e6 / best
            printf "%-28s %5.1f MB %6.2f s %5.0f MB/s (aim: %d)\n", name, bytes / 1e6, best, speed, aim
            exit speed < aim
        }' "$scratch/times" || failed=1
}

# Small packets of a real client, as many times as it takes. Their repetition counts as retransmissions.
sample=$here/samples/captures/java_codecs.pcap
{
    cat "$sample"
    for _ in $(seq $((3000000 / $(wc -c <"$sample")))); do tail -c +25 "$sample"; done
} >"$scratch/packets.pcap"

measure 30 0 xxd request.bin
measure 30 0 hexdump -C request.bin
measure 30 0 od request.bin
measure 30 0 od -Ax -tx1z request.bin
measure 30 0 od -An -v -tx1 request.bin
measure 30 0 tcpdump -n -X -r packets.pcap
measure 20 2 cat client.log
exit "$failed"

#!/usr/bin/env bash
# Makes samples/walkthroughs/many_partitions.pcap.zst again: a capture that begins midstream, with many partitions in each
# message, and the names of its topic ids at the end.
#
#   record_many_partitions.sh FILE
#
# Needs Java 17 with Maven, zstd, and tcpdump with the right to capture.
set -euo pipefail

[ $# -eq 1 ] || { echo "usage: record_many_partitions.sh FILE" >&2; exit 2; }
here=$(cd "$(dirname "$0")" && pwd)
. "$here/scratch_broker.sh"

PORTS="19092 19094 19093 19095 19096" start_broker
coproc clients { run -Xmx256m "$here/ManyPartitions.java" "127.0.0.1:$PLAINTEXT_PORT"; }
read -r _ <&"${clients[0]}"
# Written by the shell, since tcpdump gives up root before it opens files.
tcpdump -i lo -n -U -B 32768 -w - "tcp port $PLAINTEXT_PORT" >"$scratch/capture.pcap" 2>"$scratch/tcpdump.log" &
tcpdump=$!
sleep 2
echo >&"${clients[1]}"
read -r _ <&"${clients[0]}"
sleep 2
kill -INT $tcpdump
wait $tcpdump
echo >&"${clients[1]}"
grep -q '^0 packets dropped by kernel' "$scratch/tcpdump.log" || { cat "$scratch/tcpdump.log" >&2; exit 1; }
zstd -q -19 -f "$scratch/capture.pcap" -o "$1"

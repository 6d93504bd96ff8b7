#!/usr/bin/env bash
# Writes three batches to KAFKA_BOOTSTRAP_SERVERS with kcat, and prints the records from the beginning.
set -euo pipefail

kcat=(timeout 120 kcat -b "$KAFKA_BOOTSTRAP_SERVERS" -m 60 -t letters)
write() { # VALUE...
    # The batch is sent when it is full, however slow the machine is.
    printf '%s\n' "$@" | "${kcat[@]}" -P -p 0 -X linger.ms=60000 -X batch.num.messages=$#
}

write a b
write c
write d e f
"${kcat[@]}" -C -o beginning -e -X check.crcs=true -f '%o %s\n'

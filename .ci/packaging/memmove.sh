#!/usr/bin/env bash
# Usage: memmove.sh COMPILER DIRECTORY
# Compiles memmove.c to DIRECTORY/memmove.o, and tests that object.
set -euo pipefail
compiler=$1 out=$2 sources=$(dirname "$0")

mkdir -p "$out"
"$compiler" -O2 -fPIC -ffreestanding -c "$sources/memmove.c" -o "$out/memmove.o"
# With _FORTIFY_SOURCE, which Ubuntu sets, the test would call glibc's functions instead.
"$compiler" -O2 -fno-builtin -U_FORTIFY_SOURCE -static "$sources/memmove_test.c" "$out/memmove.o" -o "$out/memmove_test"
"$out/memmove_test"

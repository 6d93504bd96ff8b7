# shellcheck shell=bash
# Divides the ignored tests between `.ci/run` and `.ci/run long`, by the reasons in their `#[ignore]`, and runs them.

# Prints the first of the words that is in a text, or fails if there is none.
word_in() { # TEXT WORD...
    local text=$1 word
    shift
    for word in "$@"; do
        if [[ " $text " == *" $word "* ]]; then
            echo "$word"
            return 0
        fi
    done
    return 1
}

# Prints the name and the reason of each ignored test.
ignored_tests() { # OPTIONS_OF_CARGO_TEST...
    local listing names
    listing=$(cargo test "$@" -- --ignored --list --format terse) || return 1
    read -rd '' -a names <<<"${listing//: test/}" || true
    # A list lacks the reasons. Selecting exactly these tests without `--ignored` prints them, and runs none.
    cargo test "$@" -- --exact "${names[@]}" | sed -nE 's/^test ([^ ]+) \.\.\. ignored,?/\1/p'
}

# Whether a reason assigns its test to the long run.
is_long() { # REASON
    [[ $1 == slow || $1 == slow:* || $1 == "needs ../shared" ]]
}

# Filters the lines of `ignored_tests` down to the names of those that take seconds or need a tool. Fails if an
# unknown reason is not a list such as "needs A, B and C" in which each item has a word that tools.sh knows.
# shellcheck disable=SC2154 # tools.sh sets `known` and `unavailable`.
for_each_change() {
    local name reason needs need missing status=0
    while read -r name reason; do
        if is_long "$reason"; then
            continue
        elif [ "$reason" = "takes seconds" ]; then
            echo "$name"
            continue
        elif [[ $reason != "needs "* ]]; then
            echo "$name: the reason in #[ignore] must be \"takes seconds\", \"slow\" or \"needs ...\"" >&2
            status=1
            continue
        fi
        reason=${reason#needs }
        reason=${reason// and /,}
        IFS=, read -ra needs <<<"${reason// with /,}"
        for need in "${needs[@]}"; do
            if ! word_in "$need" "${known[@]}" >/dev/null; then
                echo "$name needs \"${need# }\", which .ci/tools.sh does not know in this spelling" >&2
                status=1
            fi
        done
        if missing=$(word_in "${needs[*]}" ${unavailable[@]+"${unavailable[@]}"}); then
            echo "NOT RUN without $missing: $name" >&2
        else
            echo "$name"
        fi
    done
    return "$status"
}

# Filters the lines of `ignored_tests` down to the names of those of the long run.
for_long_run() {
    local name reason
    while read -r name reason; do
        if [[ $reason == "needs ../shared" && ! -d ../shared/corpus ]]; then
            echo "NOT RUN without ../shared: $name" >&2
        elif is_long "$reason"; then
            echo "$name"
        fi
    done
}

run_ignored() { # NAMES THREADS OPTIONS_OF_CARGO_TEST...
    local names threads=$2
    read -rd '' -a names <<<"$1" || true
    shift 2
    # Without a name, `cargo test` would run them all.
    if [ "${#names[@]}" = 0 ]; then
        echo "found no ignored test in the output of cargo test" >&2
        return 1
    fi
    cargo test --no-fail-fast "$@" -- --ignored --test-threads "$threads" --exact "${names[@]}"
}

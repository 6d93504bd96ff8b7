# shellcheck shell=bash
# Installs the programs that `cargo test -- --ignored` needs, as far as the user may. To be sourced at the top of the
# repository. Sets `known` to all needs that it checks and `unavailable` to those that are still missing, both in the
# words of the tests' `#[ignore]`.

# The word in `#[ignore]`, a command that it provides, and its packages in Debian.
tools=(
    "Java javac default-jdk-headless"
    "Maven mvn maven"
    "OpenSSL openssl openssl"
    "tshark tshark tshark"
    "kcat kcat kcat"
    "tcpdump tcpdump tcpdump"
    "Chromium chromium chromium"
    "Firefox firefox-esr firefox-esr"
    "Node.js node nodejs"
    "Mermaid npm npm"
    "Go go golang-go"
    "Python pip3 python3-pip"
    "rustc rustc rustc"
    "od od coreutils"
    "base64 base64 coreutils"
    "xxd xxd xxd"
    "hexdump hexdump bsdextrautils"
    "hexyl hexyl hexyl"
    "socat socat socat"
    "BusyBox busybox busybox"
    "binutils objdump binutils"
    "gdb gdb gdb"
    "script script bsdutils"
    "script pkill procps"
    "less less less"
    "strace strace strace"
    "WebAssembly clang clang"
    "C++ c++ g++"
)
python_modules=(DuckDB pandas fastavro protobuf grpcio-tools confluent-kafka kafka-python)
known=("${python_modules[@]}" Kafka Linux)
unavailable=()

apt_install() { # PACKAGE...
    local apt=(env DEBIAN_FRONTEND=noninteractive apt-get -q)
    command -v apt-get >/dev/null || return 1
    if [ "$(id -u)" != 0 ]; then
        sudo -n true 2>/dev/null || { echo "to install as root: apt-get install $*"; return 1; }
        apt=(sudo -n "${apt[@]}")
    fi
    [ -n "${is_updated:-}" ] || "${apt[@]}" update || return 1
    is_updated=1
    "${apt[@]}" install -y --no-install-recommends "$@"
}

for tool in "${tools[@]}"; do
    read -r word program package <<<"$tool"
    known+=("$word")
    command -v "$program" >/dev/null || apt_install "$package" || unavailable+=("$word")
done

# The recipe for a key log is compiled against OpenSSL.
[ -f /usr/include/openssl/ssl.h ] || apt_install libssl-dev || unavailable+=(OpenSSL)

# Capturing takes a permission too.
tcpdump -i any -L >/dev/null 2>&1 || unavailable+=(tcpdump)

dpkg -s rustc-web cargo-web rust-web-src lld >/dev/null 2>&1 ||
    timeout 60 rustup target add wasm32-unknown-unknown ||
    apt_install rustc-web cargo-web rust-web-src lld || unavailable+=(WebAssembly)

# The packages are kept for the next run.
packages="${XDG_CACHE_HOME:-$HOME/.cache}/kdissect/python"
export PYTHONPATH="$packages${PYTHONPATH:+:$PYTHONPATH}"
python3 -c "import duckdb, pandas, pyarrow, fastavro, grpc_tools, kafka, confluent_kafka.schema_registry.protobuf" 2>/dev/null ||
    timeout 600 python3 -m pip install -q --upgrade --target "$packages" duckdb pandas pyarrow fastavro protobuf \
        grpcio-tools 'confluent-kafka[avro,protobuf,schemaregistry]' kafka-python || unavailable+=("${python_modules[@]}")

# Mermaid runs in Node.js with a simulated DOM. The folder has the versions in its name, so that others are installed anew.
mermaid=(mermaid@11.12.0 jsdom@26.1.0)
export MERMAID_DIR="${XDG_CACHE_HOME:-$HOME/.cache}/kdissect/${mermaid[0]}-${mermaid[1]}"
[ -f "$MERMAID_DIR/node_modules/.package-lock.json" ] ||
    timeout 300 npm install --silent --ignore-scripts --no-audit --no-fund --save-exact --prefix "$MERMAID_DIR" \
        "${mermaid[@]}" || unavailable+=(Mermaid)

if KAFKA_CLASSPATH=$(timeout 600 tests/kafka/classpath.sh); then
    export KAFKA_CLASSPATH
else
    unavailable+=(Maven Kafka)
fi

[ "$(uname)" = Linux ] || unavailable+=(Linux)

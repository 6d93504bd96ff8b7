"""Commands on the project's own recordings and samples. They train the compiler, and they compare two builds."""

from pathlib import Path

REPOSITORY = Path(__file__).resolve().parents[2]
SAMPLES = REPOSITORY / "samples"
INCIDENTS = REPOSITORY / "tests/kafka/incidents"
# With a key, `scrub` gives the same names in each run.
SCRUB_KEY = REPOSITORY / "tests/compatibility/0.1.0-c56568f2/scrub.key"
TABLES = (
    "api,client,profile,broker,topic,partition,leader,follower,group,ledger,flow,transactional-id,producer-id,"
    "connection,failed-connection"
)

# The arguments of kdissect. What it writes goes to the working directory.
Command = list[str | Path]


def recordings() -> list[Path]:
    places = [SAMPLES, REPOSITORY / "tests/kafka"]
    return sorted(path for place in places for path in place.rglob("*.pcap*"))


def with_secrets(captures: list[Path]) -> Command:
    """The arguments that read captures, with their key logs. Those of incidents have a directory of their own."""
    arguments: Command = []
    for capture in captures:
        key_log = capture.with_name(capture.name.split(".pcap")[0] + ".keys")
        if key_log.is_relative_to(INCIDENTS / "captures"):
            key_log = INCIDENTS / "keylogs" / key_log.relative_to(INCIDENTS / "captures")
        if key_log.exists():
            arguments += ["--keylog", key_log]
    return [*arguments, *captures]


def main_commands(captures: list[Path]) -> list[Command]:
    """What users run on large captures."""
    commands: list[Command] = [["list"], ["stats"], ["check"], ["--format", "json"]]
    return [[*command, *with_secrets(captures)] for command in commands]


def other_commands(captures: list[Path]) -> list[Command]:
    commands: list[Command] = [
        ["--view", "tree", "--color", "always"],
        ["--view", "page", "--first", "200"],
        ["--view", "sizes"],
        ["--format", "html", "-o", "messages.html"],
        ["list", "--partitions"],
        ["list", "--records"],
        ["list", "--grep", "order"],
        ["list", "--where", "latency > 10ms || record.value_size > 100", "--format", "json"],
        ["stats", "--by", TABLES, "--interval", "5s"],
        ["stats", "--records", "--by", "client_id+topic"],
        ["stats", "--partitions", "--by", "topic+error"],
        ["check", "--format", "html", "-o", "findings.html"],
        ["follow", "--connection", "1"],
        ["cut", "--first", "200", "-o", "cut.pcapng"],
        ["scrub", "--key", SCRUB_KEY, "-o", "scrubbed.pcapng"],
        ["export", "--host-name", "sample", "-o", "tables"],
    ]
    return [[*command, *with_secrets(captures)] for command in commands]


def sample_commands() -> list[Command]:
    """The commands for frames, texts and log files, and those that need no input."""
    frames = sorted(SAMPLES.rglob("*.bin"))
    produce, fetch = SAMPLES / "produce_request_v11.bin", SAMPLES / "fetch_response_v11_records.bin"
    schemas: Command = ["--schema-registry", SAMPLES / "schemas/schemas.json"]
    commands: list[Command] = [[frame] for frame in frames]
    commands += [["encode", "--hex", message] for message in sorted(SAMPLES.glob("json/*.json"))]
    for key_log in sorted(SAMPLES.glob("captures/*.keys")):
        commands.append(["decrypt", "--plain", *with_secrets([key_log.with_suffix(".pcap")])])
    return commands + [
        [SAMPLES / "heartbeat_request_v4.hex"],
        [SAMPLES / "walkthroughs/test.txt"],
        [SAMPLES / "payments-0"],
        [*schemas, SAMPLES / "orders-0"],
        ["list", "--records", SAMPLES / "payments-0"],
        ["--value-schema", SAMPLES / "schemas/shipment.proto", SAMPLES / "shipments-0"],
        ["--repair", SAMPLES / "metadata_response_v12_wrong_count.bin"],
        ["--format", "svg", fetch],
        ["--view", "annotated", fetch],
        ["--at", "Acks", produce],
        ["check", produce],
        ["diff", produce, SAMPLES / "produce_request_v9_acks_0.bin"],
        ["sample", "Fetch", "--realistic", "--pair"],
        ["exercise", "--task", "mistake", "--seed", "1", produce],
        ["tour", "transaction"],
        ["page", "Fetch"],
        ["apis"],
        ["types", "varint"],
        ["errors"],
        ["completions", "bash"],
        ["man"],
        ["--help"],
    ]

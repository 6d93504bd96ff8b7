#!/usr/bin/env python3
"""Compares settings.json with the libraries, and records their partitioners and Kafka's config names for tests."""

import ctypes
import inspect
import json
import random
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

import aiokafka
import aiokafka.partitioner
import confluent_kafka
import kafka
import kafka.partitioner

HERE = Path(__file__).resolve().parent
SETTINGS = json.loads((HERE.parents[2] / "src/analysis/settings/settings.json").read_text())["settings"]
# A prime, so that every bit of a hash counts.
PARTITIONS = 9973
KEYS = [random.Random(length).randbytes(length) for length in range(1, 25)]
# Values that the table spells as requests or the Java client do.
SPELLINGS = {"all": "-1", "read_uncommitted": "0", "read_committed": "1", "consistent_random": "crc32"}
# Settings whose defaults are objects, or are placeholders that the library replaces when it starts.
COMPUTED = {
    "java": {"partitioner.class", "partition.assignment.strategy"},
    "librdkafka": {"receive.buffer.bytes", "send.buffer.bytes", "allow.auto.create.topics", "auto.offset.reset"},
    "kafka-python": {
        "partitioner.class",
        "partition.assignment.strategy",
        "receive.buffer.bytes",
        "send.buffer.bytes",
        "socket.nagle.disable",
    },
    "aiokafka": {"partitioner.class", "partition.assignment.strategy", "acks", "rebalance-timeout", "client.rack"},
}


@dataclass
class Library:
    partitions: dict[str, list[int]]
    defaults: dict[str, object] = field(default_factory=dict)
    server_configs: list[str] = field(default_factory=list)


def probe(*command: str) -> dict[str, Library]:
    output = subprocess.check_output([*command, str(PARTITIONS), *(key.hex() for key in KEYS)], cwd=HERE)
    return {name: Library(**facts) for name, facts in json.loads(output).items()}


def librdkafka() -> Library:
    native = ctypes.CDLL(confluent_kafka.cimpl.__file__)
    library = Library({})
    for hash_id, name in {"murmur2": "murmur2", "crc32": "consistent", "fnv1a": "fnv1a"}.items():
        place = native[f"rd_kafka_msg_partitioner_{name}_random"]
        library.partitions[hash_id] = [
            place(None, key, ctypes.c_size_t(len(key)), PARTITIONS, None, None) for key in KEYS
        ]
    for scope in ("topic_conf", "conf"):
        create = native[f"rd_kafka_{scope}_new"]
        create.restype = ctypes.c_void_p
        conf = ctypes.c_void_p(create())
        for setting in SETTINGS.values():
            for name in setting["libraries"]["librdkafka"].get("name", "").split(" and "):
                value, size = ctypes.create_string_buffer(256), ctypes.c_size_t(256)
                if native[f"rd_kafka_{scope}_get"](conf, name.encode(), value, ctypes.byref(size)) == 0:
                    library.defaults[name] = value.value.decode()
                # A config without a default cannot be read, but it can be set.
                elif native[f"rd_kafka_{scope}_set"](ctypes.c_void_p(create()), name.encode(), b"x", value, size) == 0:
                    library.defaults.setdefault(name, "")
    return library


def python_libraries() -> dict[str, Library]:
    indexes = list(range(PARTITIONS))
    signatures = map(inspect.signature, (aiokafka.AIOKafkaConsumer, aiokafka.AIOKafkaProducer))
    return {
        "kafka-python": Library(
            {"murmur2": [(kafka.partitioner.murmur2(key) & 0x7FFFFFFF) % PARTITIONS for key in KEYS]},
            kafka.KafkaConsumer.DEFAULT_CONFIG | kafka.KafkaProducer.DEFAULT_CONFIG,
        ),
        "aiokafka": Library(
            {"murmur2": [aiokafka.partitioner.DefaultPartitioner()(key, indexes, indexes) for key in KEYS]},
            {name: each.default for signature in signatures for name, each in signature.parameters.items()},
        ),
    }


def differences(library: str, defaults: dict[str, object]) -> Iterator[str]:
    for key, setting in SETTINGS.items():
        config = setting["libraries"][library]
        if key.endswith("()"):
            continue
        for name in filter(None, config.get("name", "").split(" and ")):
            found = str(defaults.get(name)).lower()
            if name not in defaults:
                yield f"{library} has no {name}"
            elif "default" in config and key not in COMPUTED[library]:
                if SPELLINGS.get(found, found) != str(config["default"]).lower():
                    yield f"{library}: {name} is {found}, not {config['default']}"


def main() -> None:
    classpath = subprocess.check_output([HERE.parent / "classpath.sh"], text=True).strip()
    libraries = probe("java", "-cp", classpath, "Probe.java") | {"librdkafka": librdkafka()} | python_libraries()
    libraries |= probe("node", "probe.cjs") | probe("go", "run", ".")
    (HERE / "server_configs.txt").write_text("".join(f"{name}\n" for name in libraries["java"].server_configs))
    (HERE / "client_configs.txt").write_text("".join(f"{name}\n" for name in sorted(libraries["java"].defaults)))
    placed = ",\n".join(f'"{name}": {json.dumps(each.partitions)}' for name, each in libraries.items())
    keys = json.dumps([list(key) for key in KEYS])
    (HERE / "partitions.json").write_text(f'{{"count": {PARTITIONS},\n"keys": {keys},\n"libraries": {{\n{placed}}}}}\n')
    sys.exit("\n".join(line for name in COMPUTED for line in differences(name, libraries[name].defaults)) or None)


if __name__ == "__main__":
    main()

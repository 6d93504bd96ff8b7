"""Makes a recording of what a stage has left: cuts the captures, and gathers the truth on one clock."""

import base64
import json
import subprocess
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import Any

import audit
import metadata_log
import packets
import recording
import vantage
import wire
import zookeeper_log
from plan import MIDSTREAM, ORDERS, Plan
from recording import Decision, Recording, Run, Staged, Topic

TIMES = ("time", "began", "gone", "ended", "started", "killed")


@dataclass
class Excerpt:
    """The part of a raw capture that the program gets."""

    source: Path
    name: str
    begin: float


def assemble(plan: Plan, raw: Path, folder: Path) -> None:
    notes = json.loads((raw / "notes.json").read_text())
    topic, origin = notes["topic"], notes["origin"]
    read_log = zookeeper_log.read if plan.has_zookeeper else metadata_log.read
    topic_ids, states = read_log((raw / "metadata.log").read_bytes())
    for state in states:
        state.time = round(state.time - origin, 3)
    topic_ids = {name: topic_id for name, topic_id in topic_ids.items() if topic.removeprefix(ORDERS) in name}
    topics = {name: base64.urlsafe_b64encode(topic_id).decode().rstrip("=") for name, topic_id in topic_ids.items()}
    # The coordinators' partitions are older than the topics.
    internal = [state for state in states if state.topic.startswith("__")]
    before = {(state.topic, state.partition): state for state in internal if state.time < 0}
    during = [state for state in internal if state.time >= 0] + [state for state in states if state.topic in topics]
    start = round(notes["runs"][0]["started"] - origin, 3)
    if plan.environment:
        views = plan.environment.views
        captured = vantage.all_packets(raw, origin, views)
        excerpts = [Excerpt(vantage.raw_file(raw, view.broker), view.file, view.begin or start) for view in views]
    else:
        captured = list(packets.read((raw / "whole.pcap").read_bytes(), origin))
        excerpts = [Excerpt(raw / "whole.pcap", recording.CAPTURE, MIDSTREAM if plan.is_midstream else start)]
    truth = Recording(
        plan=plan,
        topic=topic,
        topic_id=topics[topic],
        origin=origin,
        begin=min(each.begin for each in excerpts),
        end=notes["end"],
        events=recording.convert(list[Staged], since(origin, notes["events"])),
        runs=recording.convert(list[Run], since(origin, notes["runs"])),
        states=[*before.values(), *during],
        decisions=[
            Decision(round(datetime.strptime(time, "%Y-%m-%d_%H:%M:%S.%f%z").timestamp() - origin, 3), group, text)
            for group, lines in notes["coordinator"].items()
            for time, text in lines
        ],
        connections=wire.read(captured, topic_ids),
        other_topics=[Topic(name, topic_id) for name, topic_id in topics.items() if name != topic],
    )
    if found := audit.disagreements(truth) + audit.unplanned_harm(truth):
        raise ValueError("\n".join(found))
    folder.mkdir(exist_ok=True)
    for excerpt in excerpts:
        write(excerpt, truth, folder)
    recording.save(truth, folder)


def write(excerpt: Excerpt, truth: Recording, folder: Path) -> None:
    whole = excerpt.source.read_bytes()
    kept = [each.stored for each in packets.read(whole, truth.origin) if excerpt.begin <= each.time <= truth.end]
    command: list[str | Path] = ["zstd", "-qf", "-15", "-o", folder / excerpt.name]
    subprocess.run(command, input=whole[: packets.FILE_HEADER] + b"".join(kept), check=True)


def since(origin: float, value: Any) -> Any:
    """Replaces the Unix times in JSON."""
    if isinstance(value, list):
        return [since(origin, each) for each in value]
    if isinstance(value, dict):
        times = {name: round(value[name] - origin, 4) for name in TIMES if value.get(name)}
        return {name: since(origin, each) for name, each in value.items()} | times
    return value

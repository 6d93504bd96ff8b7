#!/usr/bin/env python3
"""Holds the output of kdissect against the truth of recordings. See ../README.md.

The exit status is 1 if a statement is false, advice is wrong or a healthy run has a warning,
and 2 if the program or a recording cannot be used.
"""

import argparse
import json
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import causes
import recording
from claims import Claim, judge_action, judge_finding
from counts import TABLES, judge_tables, skipped_tables
from ledger import read_ledgers
from plan import Flaw
from recording import Recording, Staged
from truth import Truth
from verdict import Verdict


@dataclass
class Judgment:
    counts: list[Verdict]
    sentences: list[Verdict]
    advice: list[Verdict]
    # The events and the settings that have left harm in the capture.
    shown: list[Staged]
    flaws: list[Flaw]
    first_finding: str
    is_cause_first: bool
    is_cause_named: bool
    is_healthy: bool
    # The warnings and errors of a healthy run.
    alarms: list[str]
    # The counts that were not checked, and why.
    skipped: list[str]

    def false(self) -> list[Verdict]:
        return [each for each in self.counts + self.sentences if each.reason]

    def wrong(self) -> list[Verdict]:
        return [each for each in self.advice if each.reason]

    def is_incident(self) -> bool:
        return not self.is_healthy and bool(self.shown or self.flaws)


def judge(truth: Recording, report: dict[str, Any], tables: dict[str, Any]) -> Judgment:
    """Judges the JSON of `check` and of `stats`."""
    ledgers = read_ledgers(truth)
    claims = [Claim(ledgers, finding, report["findings"]) for finding in report["findings"]]
    verdicts = [list(judge_finding(claim)) for claim in claims]
    sentences = [each for own in verdicts for each in own]
    for claim in claims:
        if cause := claim.finding["cause"]:
            sentences.append(causes.judge_consequence(claims[cause["index"]], claim))
    # A finding that names the cause but also says something false does not count.
    is_naming = [
        bool(claim.named or claim.flaws) and not any(each.reason for each in own)
        for claim, own in zip(claims, verdicts, strict=True)
    ]
    return Judgment(
        counts=list(judge_tables(ledgers, tables)),
        sentences=sentences,
        advice=[each for claim in claims for each in judge_action(claim)],
        shown=[event for event in truth.events if causes.is_shown(event, ledgers)],
        flaws=causes.shown_flaws(ledgers),
        first_finding=claims[0].id if claims else "none",
        is_cause_first=any(is_naming[:1]),
        is_cause_named=any(is_naming),
        is_healthy=truth.plan.is_healthy,
        alarms=alarms(report) if truth.plan.is_healthy else [],
        skipped=list(skipped_tables(ledgers[0].truth).values()),
    )


def alarms(report: dict[str, Any]) -> list[str]:
    return [f"{each['severity']}: {each['id']}" for each in report["findings"] if each["severity"] != "info"]


def judge_status(truth: Recording, command: str, status: int) -> Verdict:
    is_true = status == 0 or any(each.has_hole for each in Truth(truth).fragments())
    reason = "real clients and brokers sent every message, and the capture has all packets"
    return Verdict("exit status", f"{command}: malformed or incomplete", None if is_true else reason)


def run(program: Path, folder: Path) -> Judgment:
    truth = recording.load(folder)
    files = [folder / name for name in truth.files()]
    outputs, statuses = [], []
    for arguments in (["check"], ["stats", "--by", TABLES, "--top", "1000"]):
        command: list[str | Path] = [program, *arguments, "--format", "json", *files]
        done = subprocess.run(command, capture_output=True, text=True)
        if done.returncode not in (0, 1):
            raise OSError(f"{arguments[0]} ended with status {done.returncode}: {done.stderr}")
        outputs.append(json.loads(done.stdout))
        statuses.append(judge_status(truth, arguments[0], done.returncode))
    judgment = judge(truth, *outputs)
    judgment.counts += statuses
    return judgment


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path, metavar="KDISSECT")
    parser.add_argument("folders", type=Path, nargs="+", metavar="RECORDING")
    options = parser.parse_args()
    judgments = []
    for folder in options.folders:
        try:
            judgment = run(options.program, folder)
        except OSError as error:
            print(f"{folder}: {error}", file=sys.stderr)
            return 2
        judgments.append(judgment)
        for note in judgment.skipped:
            print(f"{folder.name}: not checked: {note}")
        for alarm in judgment.alarms:
            print(f"{folder.name}: false alarm: {alarm}")
        for each in judgment.false():
            print(f"{folder.name}: false: {each.source}: {each.statement} -- {each.reason}")
        for each in judgment.wrong():
            print(f"{folder.name}: wrong advice: {each.source}: {each.statement} -- {each.reason}")
        if judgment.is_incident() and not judgment.is_cause_first:
            where = "named later" if judgment.is_cause_named else "not named"
            events = causes.describe(judgment.shown, judgment.flaws)
            print(f"{folder.name}: missed: {events} -- {where}; first is {judgment.first_finding}")
    summarize(judgments)
    return 1 if any(each.false() or each.wrong() or each.alarms for each in judgments) else 0


def summarize(judgments: list[Judgment]) -> None:
    print(f"recordings: {len(judgments)}, with a false statement: {sum(bool(each.false()) for each in judgments)}")
    sentences = [one for each in judgments for one in each.sentences]
    counts = [one for each in judgments for one in each.counts]
    for name, verdicts in {"statements in findings": sentences, "statements in tables": counts}.items():
        print(f"{name}: {len(verdicts)}, false: {sum(bool(each.reason) for each in verdicts)}")
    advice = [one for each in judgments for one in each.advice]
    print(f"settings that actions change: {len(advice)}, wrong: {sum(bool(each.reason) for each in advice)}")
    if partial := sum(bool(each.skipped) for each in judgments):
        print(f"recordings with counts that were not checked: {partial}")
    if healthy := [each for each in judgments if each.is_healthy]:
        print(
            f"healthy recordings: {len(healthy)}, with a warning or error: {sum(bool(each.alarms) for each in healthy)}"
        )
    incidents = [each for each in judgments if each.is_incident()]
    first, named = sum(each.is_cause_first for each in incidents), sum(each.is_cause_named for each in incidents)
    print(f"recordings that show harm: {len(incidents)}, cause first: {first}, named at all: {named}")


if __name__ == "__main__":
    sys.exit(main())

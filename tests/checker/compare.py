"""Compares the checker's findings with a report, and counts the outcomes of many runs."""

import argparse
import os
import re
import tempfile
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from checker import check

PROMISES = {
    "nothing-lost": "No acknowledged record is lost",
    "nothing-read-lost": "No record is lost after it was read",
    "stored-once": "No record is stored twice",
    "key-order": "Records with the same key stay in order",
    "read-all": "Every group reads every record",
    "read-once": "No group reads a record twice",
    "no-aborted-read": "A read_committed consumer reads nothing that was aborted",
}
OUTCOMES = ("BROKEN", "kept", "NOT TESTED")
# Where a verdict has a number that the checker also has.
COUNTS = {
    ("nothing-lost", "kept"): r"(\d+) records? acknowledged",
    ("nothing-lost", "BROKEN"): r"(\d+) records? (?:lost|acknowledged and never stored)",
    ("nothing-read-lost", "kept"): r"(\d+) records? read",
    ("nothing-read-lost", "BROKEN"): r"(\d+) records? read and then lost",
    ("stored-once", "kept"): r"(\d+) records? stored",
    ("stored-once", "BROKEN"): r"(\d+) duplicates? ",
    ("no-aborted-read", "BROKEN"): r"(\d+) records? read",
}


class NotCompared(Exception):
    """The run has no complete history."""


def parse_log(line):
    """Returns a replica's {offset: value}, from its line in the answer of `describe log`."""
    return {int(offset): text.split("=")[-1] for offset, text in re.findall(r"(\d+)e\d+ (\S+)", line)}


def leader_log(lines):
    leaders = [line for line in lines if "[leader]" in line]
    if len(leaders) != 1:
        raise NotCompared("a partition has no leader, or two")
    return parse_log(leaders[0])


def parse_report(report):
    """Returns each promise's outcome, and the text after its title."""
    verdicts = {}
    for promise, title in PROMISES.items():
        match = re.search(rf"^  ({'|'.join(OUTCOMES)}) +{title}(.*(?:\n {{6,}}.*)*)", report, re.MULTILINE)
        if not match:
            raise ValueError(f"the report has no verdict on {promise}:\n{report}")
        verdicts[promise] = match[1], " ".join(match[2].lstrip(".").split())
    return verdicts


def compare(promise, found, outcome, text, prefetches=False):
    """Returns (agrees, remark). The remark is None if checker and report plainly say the same."""
    if outcome == "NOT TESTED":
        state = "harm" if found.harmed else "a group behind" if found.unread else "no harm" if found.checked else None
        reason = re.sub(r"\d+", "N", re.split(r"(?<=\.) ", text)[0])
        nothing_to_check = reason.startswith("No ")  # Otherwise the report states a doubt.
        return not (found.harmed and nothing_to_check), state and f"not tested, the checker found {state}: {reason}"
    if outcome == "kept" and found.harmed:
        if found.harmed <= found.invented:
            return True, "kept, but the client reported success for a missing record, without an offset from a broker"
        if prefetches and promise == "read-all" and int(text.split()[0]) >= found.checked + len(found.harmed):
            return True, "kept, but the client fetched records that it never gave to the application"
        return False, "false all-clear"
    if outcome == "kept" and found.exposed:
        return False, "kept, but the log has committed an aborted record"
    if outcome == "kept" and found.unread:
        return prefetches, "kept, but the application had not got every record when the run ended"
    if outcome == "kept" and not found.checked and not found.unseen and not found.undecided:
        return False, "kept, but there was nothing to check"
    if outcome == "BROKEN" and found.unread and not found.harmed:
        return True, "BROKEN, the checker can't decide: a group has not read a record, nor any later one"
    if outcome == "BROKEN" and not found.harmed and not found.undecided:
        return False, "false alarm"
    if found.undecided and not found.harmed and not (outcome == "kept" and promise in ("nothing-read-lost", "read-once") and prefetches):
        return True, f"{outcome}, the checker can't decide: {min(found.undecided.values())}"
    if (pattern := COUNTS.get((promise, outcome))) and not found.undecided:
        count, match = len(found.harmed) if outcome == "BROKEN" else found.checked, re.search(pattern, text)
        invented = len(found.invented) if outcome == "BROKEN" else 0
        if match and count - invented <= int(match[1]) < count:
            return True, "BROKEN, and the client reported success for another missing record, without an offset from a broker"
        if not match or not count <= int(match[1]) <= count + found.unseen:
            return False, f"{outcome} with another count"
        if int(match[1]) != count:
            return True, f"{outcome}, and counts records whose ack, marker or fetch the application did not see"
    return True, None


def arguments(description, jobs):
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("program", help="the path of kafka-playground")
    parser.add_argument("runs", type=int)
    parser.add_argument("seed", type=int, nargs="?", default=1, help="the first run's seed; each run has the next")
    parser.add_argument("--jobs", type=int, default=jobs, help="the number of runs at once")
    parser.add_argument("--out", type=Path, help="the folder for the files of runs that disagree [default: a temporary one]")
    return parser


def run_all(options, run):
    """Calls `run(seed, folder)`, which returns a history, a report and the kind of its clients, for each seed. Returns the exit code."""
    out = options.out or Path(tempfile.mkdtemp(prefix="checker-"))
    out.mkdir(parents=True, exist_ok=True)
    scratch = tempfile.TemporaryDirectory()
    os.environ["TMPDIR"] = scratch.name  # Reports write their links there.

    def one(seed):
        try:
            history, report, kind = run(seed, out)
        except NotCompared as reason:
            return [("run", None, True, f"not compared: {reason}")]
        rows, findings = [("run", kind, True, None)], check(history)
        for promise, (outcome, text) in parse_report(report).items():
            agrees, remark = compare(promise, findings[promise], outcome, text, history.prefetches)
            rows.append((promise, outcome, agrees, remark))
            if not agrees:
                print(f"DISAGREES seed {seed} ({kind}) {promise}: {remark} ({out / f'{seed}.txt'})\n"
                      f"  report:  {outcome} {text}\n  checker: {findings[promise]}", flush=True)
        if all(agrees for _, _, agrees, _ in rows) and options.runs > 1:
            for file in out.glob(f"{seed}.*"):
                file.unlink()
        return rows

    outcomes, remarks, examples, disagreeing = Counter(), Counter(), {}, 0
    seeds = range(options.seed, options.seed + options.runs)
    with ThreadPoolExecutor(options.jobs) as pool:
        for seed, rows in zip(seeds, pool.map(one, seeds)):
            disagreeing += not all(agrees for _, _, agrees, _ in rows)
            for promise, outcome, agrees, remark in rows:
                outcomes[promise, outcome] += 1
                if remark:
                    line = f"{promise}: {remark}" if agrees else f"DISAGREES {promise}: {remark}"
                    remarks[line] += 1
                    examples.setdefault(line, seed)
    print(f"{'':18}" + "".join(f"{outcome.lower():>12}" for outcome in OUTCOMES))
    for promise in PROMISES:
        print(f"{promise:18}" + "".join(f"{outcomes[promise, outcome]:12}" for outcome in OUTCOMES))
    for line, count in sorted(remarks.items()):
        print(f"{count:6}  {line} (first: seed {examples[line]})")
    print(", ".join(f"{count} {kind}" for (row, kind), count in sorted(outcomes.items(), key=str) if row == "run" and kind))
    compared = options.runs - outcomes["run", None]
    print(f"{compared} of {options.runs} runs compared, {disagreeing} disagree.")
    return 1 if disagreeing or compared < 0.9 * options.runs else 0

"""Checks that cleaning up after a random run neither hides its harm nor counts as harm. Tests often do that before they end."""

import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from compare import PROMISES, arguments, parse_report
from simulated import Scenario


def cleanups(scenario):
    """Returns the lines of each way to clean up. None of them writes or reads a record."""
    close = [f"close {name}" for name in scenario.consumers]
    partitions = scenario.cluster.partitions
    return {
        "delete": ["delete t"],
        "recreate": [*close, "delete t", "wait 2s", "topic t partitions=1 replication=1"],
        "reset": [*close, *(f"reset {group} t-{partition}@0" for group in scenario.groups for partition in partitions)],
        "retention": [*close, "config t retention.ms=1", "wait 6m"],
        "compaction": [*close, "config t cleanup.policy=compact"],
        "producers": [line for name in scenario.producers for line in (f"close {name}", f"producer {name} transactional.id={name}")],
        "partitions": [*close, "partitions t 5"],
    }


def main():
    options = arguments(__doc__, jobs=2).parse_args()
    folder = Path(tempfile.mkdtemp(prefix="cleanup-", dir=options.out))

    def outcomes(file, lines):
        file.write_text("\n".join([*lines, *(f"promise {promise}" for promise in PROMISES)]) + "\n")
        report = subprocess.run([options.program, "report", file], capture_output=True, text=True)
        return {promise: outcome for promise, (outcome, _) in parse_report(report.stdout).items()} if report.returncode < 2 else None

    def run(seed):
        """Returns how many cleanups were compared, and a line for each verdict that one has turned into its opposite."""
        scenario, compared, changes = Scenario(seed), 0, []
        before = outcomes(folder / f"{seed}.txt", scenario.lines)
        for name, lines in cleanups(scenario).items() if before else []:
            file = folder / f"{seed}-{name}.txt"
            after = outcomes(file, [*scenario.lines, *lines, "wait 1s"]) or {}
            compared += bool(after)
            changed = [promise for promise in after if before[promise] != after[promise] and "NOT TESTED" not in (before[promise], after[promise])]
            changes += [f"{file}: {promise} was {before[promise]}, and is now {after[promise]}" for promise in changed]
            if not changed:
                file.unlink()
        (folder / f"{seed}.txt").unlink()
        return compared, changes

    with ThreadPoolExecutor(options.jobs) as pool:
        results = list(pool.map(run, range(options.seed, options.seed + options.runs)))
    compared, changes = sum(count for count, _ in results), [line for _, lines in results for line in lines]
    print(*changes, f"{compared} cleanups of {options.runs} runs compared, {len(changes)} verdicts reversed.", sep="\n")
    if not changes:
        folder.rmdir()
    return int(bool(changes) or compared < options.runs)


if __name__ == "__main__":
    sys.exit(main())

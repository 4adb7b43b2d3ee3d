"""Shared helpers of the Python client tests: the test records, and the lines that tests/clients/README.md describes."""

import asyncio
import inspect
import os
import sys
import threading
import time
import traceback
import uuid

BOOTSTRAP = sys.argv[1]
FAULT_TOPIC = sys.argv[2] if len(sys.argv) > 2 else None
PARTITIONS = range(12)
HOUR_AGO = int(time.time() * 1000) - 3_600_000
RECORDS = [(f"key-{i % 10}", f"value-{i:03}") for i in range(1000)]


def new_name(of):
    """A name that no earlier run has used on this cluster."""
    return f"{of}-{uuid.uuid4().hex[:8]}"


def check(read, expected=RECORDS):
    """Fails unless every record was read once, and in order by key."""
    by_key = sorted(read, key=lambda record: record[0])
    assert by_key == sorted(expected), f"read {len(read)} records, expected {len(expected)}, each once and in order by key"


def eventually(condition):
    """Polls the condition for up to 30 s, because metadata changes reach the brokers asynchronously."""
    end = time.monotonic() + 30
    while not condition():
        assert time.monotonic() < end, "not true after 30 s"
        time.sleep(0.02)


def report(*words):
    """Prints a line with a single write, so that the lines of different threads don't mix."""
    os.write(1, " ".join(map(str, words)).replace("\n", " ").encode() + b"\n")


def input_records():
    """Yields each partition with each number of the standard input. Exits when the input ends."""
    for line in sys.stdin:
        yield from ((partition, line.strip()) for partition in PARTITIONS)
    os._exit(0)


def call(function):
    result = function()
    return asyncio.run(result) if inspect.isawaitable(result) else result


def report_errors(function):
    try:
        call(function)
    except Exception as why:
        traceback.print_exc()
        report("error", repr(why))


def run(client, *steps, during_faults):
    """Runs the functions of `during_faults` in parallel if there is a topic for them, and otherwise every step.

    Each step returns a short description of its result.
    """
    report("client", client)
    if FAULT_TOPIC:
        for function in during_faults:
            threading.Thread(target=report_errors, args=[function], daemon=True).start()
        threading.Event().wait()
    for step in steps:
        try:
            report("ok", step.__name__, call(step))
        except Exception as why:
            report("failed", step.__name__, f"{type(why).__name__}: {why}")

"""Shared helpers of the Python client tests: the test records, and a runner that prints one line per step."""

import asyncio
import inspect
import sys
import time
import uuid

BOOTSTRAP = sys.argv[1]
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


def run(client, *steps):
    """Runs every step, even if an earlier one fails. Each step returns a short description of its result."""
    print("client", client, flush=True)
    failed = False
    for step in steps:
        try:
            saw = step()
            print("ok", step.__name__, asyncio.run(saw) if inspect.isawaitable(saw) else saw, flush=True)
        except Exception as why:
            failed = True
            print("failed", step.__name__, f"{type(why).__name__}: {why}".replace("\n", " "), flush=True)
    sys.exit(failed)

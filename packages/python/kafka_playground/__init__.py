"""Starts `kafka-playground serve`, and controls its simulated Kafka cluster over HTTP."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
from base64 import b64decode
from collections.abc import Sequence
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path
from typing import NamedTuple
from urllib.parse import quote, urlsplit

__all__ = ["PROGRAM", "KafkaCluster", "PlaygroundError", "Record", "Report"]

PROGRAM = Path(__file__).with_name("kafka-playground.exe" if os.name == "nt" else "kafka-playground")


class PlaygroundError(Exception):
    """The cluster did not start, or it refused a request."""


class Record(NamedTuple):
    partition: int
    offset: int
    key: bytes | None
    value: bytes | None


class Report(NamedTuple):
    failed: bool
    """Whether a promise is broken or was not tested, a fault never struck, or no client connected."""
    text: str


class KafkaCluster:
    """A running cluster. It stops when it is closed, and when this process ends.

    `scenario` creates the brokers, topics, promises and faults; the default is three brokers. `options` are further arguments of
    `kafka-playground serve`, such as `["--user", "alice:secret"]`.

    A node is a broker's id, a client id, or a role such as `"leader:orders-0"`.
    """

    bootstrap_servers: str
    """The value of a client's `bootstrap.servers`."""
    url: str
    """The address of the page that shows the cluster."""
    env: dict[str, str]
    """The environment variables with which a child process finds the cluster."""

    def __init__(self, scenario: str = "", options: Sequence[str | os.PathLike[str]] = ()):
        arguments = [PROGRAM, "serve", "--json", f"--scenario={scenario}", *options]
        self._process = subprocess.Popen(arguments, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        line = self._process.stdout.readline()
        if not line:
            self.close()
            raise PlaygroundError("The cluster did not start. The reason is in its standard error.")
        self._use(json.loads(line)["env"])

    @classmethod
    def attach(cls) -> KafkaCluster:
        """Returns the cluster of the `kafka-playground serve` or `explore` that has started this process."""
        if "PLAYGROUND_URL" not in os.environ:
            raise PlaygroundError("PLAYGROUND_URL is not set. Run this process with `kafka-playground serve -- COMMAND`.")
        cluster = cls.__new__(cls)
        cluster._process = None
        cluster._use({name: value for name, value in os.environ.items() if name.endswith("BOOTSTRAP_SERVERS") or name.startswith("PLAYGROUND_")})
        return cluster

    def _use(self, env: dict[str, str]) -> None:
        self.env, self.bootstrap_servers, self.url = env, env["BOOTSTRAP_SERVERS"], env["PLAYGROUND_URL"]
        if token := env.get("PLAYGROUND_TOKEN"):
            self.url += f"/?token={token}"

    def command(self, line: str) -> str:
        """Runs one line of the scenario language, such as `"on Produce orders lose response"`. Returns its output when it has finished."""
        return self._request("POST", "/command", line)[1].rstrip("\n")

    def kill(self, node: int | str) -> None:
        """Crashes a node."""
        self.command(f"kill {node}")

    def stop(self, node: int | str) -> None:
        """Shuts a broker down cleanly."""
        self.command(f"stop {node}")

    def start(self, node: int | str) -> None:
        """Starts a broker again."""
        self.command(f"start {node}")

    def cut(self, node: int | str, other: int | str) -> None:
        """Cuts the link between two nodes."""
        self.command(f"cut {node} {other}")

    def isolate(self, node: int | str) -> None:
        """Cuts a node off from all others."""
        self.command(f"isolate {node}")

    def heal(self) -> None:
        """Restores all links."""
        self.command("heal")

    def records(self, topic: str) -> list[Record]:
        """The records that the leaders of a topic have stored, by partition and offset, without those of uncommitted transactions."""
        rows = map(json.loads, self._request("GET", f"/records/{quote(topic, safe='')}")[1].splitlines())
        return [Record(row["partition"], row["offset"], _decode(row["key"]), _decode(row["value"])) for row in rows]

    def report(self) -> Report:
        """The report that the run would get if it ended now."""
        status, text = self._request("GET", "/report", accepted=(200, 409, 422))
        return Report(status != 200, text)

    def verify(self) -> None:
        """Raises an `AssertionError` with the report if the run has failed."""
        __tracebackhide__ = True
        failed, text = self.report()
        if failed:
            raise AssertionError(text)

    def close(self) -> None:
        """Stops the cluster."""
        process, self._process = self._process, None
        if process:
            with process:  # This closes the pipes and waits. A fork of this process can keep them open, hence the signal.
                if os.name != "nt":
                    process.terminate()

    def __enter__(self) -> KafkaCluster:
        return self

    def __exit__(self, *_) -> None:
        self.close()

    def __repr__(self) -> str:
        return f"<KafkaCluster {self.bootstrap_servers}>"

    def _request(self, method: str, path: str, body: str = "", accepted: Sequence[int] = (200,)) -> tuple[int, str]:
        __tracebackhide__ = True
        token = self.env.get("PLAYGROUND_TOKEN")
        with closing(HTTPConnection(urlsplit(self.url).netloc)) as connection:  # Unlike urllib, this ignores HTTP_PROXY.
            connection.request(method, path, body.encode(), {"Authorization": f"Bearer {token}"} if token else {})
            response = connection.getresponse()
            text = response.read().decode()
        if response.status not in accepted:
            raise PlaygroundError(f"{body or path}: {text.strip()}")
        return response.status, text


def _decode(text: str | None) -> bytes | None:
    return None if text is None else b64decode(text)


def main() -> None:
    """Runs the program with the arguments of this process."""
    arguments = [PROGRAM, *sys.argv[1:]]
    if os.name == "nt":  # There, `execv` would return to the shell at once.
        # The console sends Ctrl-C to the program too. A KeyboardInterrupt here would kill it before it has written its report.
        signal.signal(signal.SIGINT, lambda *_: None)
        sys.exit(subprocess.call(arguments))
    os.execv(PROGRAM, arguments)

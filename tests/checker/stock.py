"""Compares checker and report on random runs with real client libraries."""

import os
import pickle
import shlex
import subprocess
import sys
import threading
import time
from http.client import HTTPConnection
from pathlib import Path
from random import Random

from checker import History, Read, Send
from compare import NotCompared, arguments, leader_log, run_all
from faults import Cluster

STEPS = {"send": 10, "wait": 3, "fault": 6, "repair": 0.7, "end": 3, "rejoin": 0.4}  # With their weights.


class Driver:
    """The test command of `serve`: feeds a workload, injects faults, and collects what the workload saw."""

    def __init__(self, seed, workload):
        self.random = random = Random(seed)
        self.cluster = Cluster(random, session_ms=800)
        self.scenario = self.cluster.create()
        self.mode = random.choice(["plain", "plain", "plain", "idempotent", "idempotent", "transactional"])
        self.acks = random.choice(["0", "1", "1", "1", "all", "all", "all"]) if self.mode == "plain" else "all"
        retries = random.choice(["0", "2", "10", "10"]) if self.mode == "plain" else "10"
        self.reset, self.isolation = random.choice(["earliest", "latest"]), random.choice(["read_committed"] * 2 + ["read_uncommitted"])
        self.command = [*shlex.split(workload), self.mode, self.acks, retries, self.reset, self.isolation]
        self.history, self.sends, self.replies, self.transaction = History(prefetches=True), {}, [], None
        self.cut_from_controller = False

    def note(self, line):
        os.write(2, f"{time.monotonic() - self.start:7.3f} {line}\n".encode())

    def ask(self, command):
        if self.cut_from_controller and command.startswith(("stop", "start")):
            self.ask("heal")  # Otherwise the broker waits for the controller for minutes.
        self.cut_from_controller = command != "heal" and (self.cut_from_controller or command.startswith("cut") and "3001" in command)
        self.note(f"$ {command}")
        server = HTTPConnection(os.environ["PLAYGROUND_URL"].split("/")[2])
        server.request("POST", "/command", command)
        answer = server.getresponse().read().decode()
        self.note(f"= {answer.strip()}")
        return answer.splitlines()

    def tell(self, line):
        self.note(f"> {line}")
        self.workload.stdin.write(f"{line}\n")

    def listen(self):
        for line in self.workload.stdout:
            self.note(f"< {line.strip()}")
            verb, *words = line.split()
            if verb == "read":
                self.history.reads.append(Read("g", self.isolation == "read_committed", int(words[0]), int(words[1]), words[2]))
            elif verb in ("acked", "failed") and words[0] in self.sends:
                # `answered` stays 0, so the checker looks for no gaps: the cluster can't see what a client gives up.
                send = self.sends[words[0]]
                send.failed = send.unseen_ack = verb == "failed"
                send.answered = 2  # After each `sent`, because the order of a failure and the next request is not known.
                send.offset = int(words[1]) if verb == "acked" and self.acks != "0" else send.offset
                self.waiting.discard(send.value)
            else:
                self.replies.append(line.strip())

    def until(self, condition, seconds):
        deadline = time.monotonic() + seconds
        while not condition() and time.monotonic() < deadline:
            time.sleep(0.03)
        return condition()

    def call(self, verb):
        """Returns whether `begin`, `commit` or `abort` succeeded. One that has no answer yet counts as failed."""
        self.calls += 1
        self.tell(verb)
        return self.until(lambda: len(self.replies) > self.calls, 3.5) and self.replies[self.calls] == f"{verb} ok"

    def send(self, partition=None):
        random = self.random
        if self.mode == "transactional" and self.transaction is None:
            if len(self.replies) <= self.calls or not self.call("begin"):
                return
            self.transaction = []
        count = random.choice([1, 1, 2, 4]) if partition is None else 1
        partition = random.choice(self.cluster.partitions) if partition is None else partition
        key = random.choice(["-", f"a{partition}", f"a{partition}", f"b{partition}"])
        for _ in range(count):
            send = Send("writer", partition, None if key == "-" else key, f"v{len(self.sends)}", sent=int(bool(self.history.starts)), unseen_ack=True)
            if self.transaction is not None:
                self.transaction.append(send)
            self.sends[send.value] = send
            self.history.sends.append(send)
            self.waiting.add(send.value)
            self.tell(f"send {partition} {key} {send.value}")
            time.sleep(random.choice([0, 0.005, 0.03]))

    def end_transaction(self, commit):
        if self.transaction is not None:
            if commit and self.call("commit"):
                outcome = "committed"
            else:
                self.call("abort")
                outcome = "unknown" if commit else "aborted"
            for send in self.transaction:
                send.transaction = outcome
            self.transaction = None

    def write_until_read(self, seconds):
        """Writes to each partition until the group has read one of these records from it."""
        first, deadline = len(self.sends), time.monotonic() + seconds

        def missing():
            return set(self.cluster.partitions) - {read.partition for read in self.history.reads if int(read.value[1:]) >= first}

        while missing() and time.monotonic() < deadline:
            for partition in missing():
                self.send(partition)
            self.end_transaction(commit=True)
            self.until(lambda: not missing(), 0.5)
        return not missing()

    def drive(self):
        random, cluster = self.random, self.cluster
        self.start, self.calls, self.waiting = time.monotonic(), 0, set()
        self.workload = subprocess.Popen(self.command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1)
        listener = threading.Thread(target=self.listen)
        listener.start()
        try:
            if not self.until(lambda: self.replies or not listener.is_alive(), 60) or not self.write_until_read(30):
                raise NotCompared("the workload did not start")
            for read in reversed(self.history.reads):  # No fault has struck yet, so the group began at its first read.
                self.history.starts["g", read.partition] = read.offset if self.reset == "latest" else 0
            # The rest has its own seed, because the number of records so far depends on the machine.
            random.seed(self.scenario[0])
            for step in random.choices(list(STEPS), STEPS.values(), k=random.randint(10, 35)):
                if step == "send":
                    self.send()
                elif step == "wait":
                    time.sleep(random.choice([0.02, 0.1, 0.3, 1.2]))
                elif step == "end":
                    self.end_transaction(commit=random.random() < 0.6)
                elif step == "rejoin":
                    self.tell("rejoin")
                else:
                    for command in cluster.fault(["writer", "reader"]) if step == "fault" else cluster.repair():
                        self.ask(command)
            time.sleep(0.2)
            for command in ["on off", *cluster.repair(), "wait 1300ms", *(f"elect unclean t-{partition}" for partition in cluster.partitions)]:
                self.ask(command)
            self.until(lambda: not self.waiting, 3)
            self.end_transaction(commit=True)
            self.write_until_read(5)
            self.until(lambda: not self.waiting, 3)
            time.sleep(0.3)
        except BrokenPipeError:
            raise NotCompared("the workload crashed") from None
        finally:
            self.workload.kill()
            listener.join()
        self.ask("wait 3s")  # Requests may still be delayed, or on a slow link.
        self.history.logs = {partition: leader_log(self.ask(f"describe log t-{partition}")) for partition in cluster.partitions}
        return self.history


def drive(seed, workload, result):
    try:
        history = Driver(int(seed), workload).drive()
    except NotCompared as reason:
        history = reason
    Path(result).write_bytes(pickle.dumps(history))


def main():
    parser = arguments(__doc__, jobs=8)
    parser.add_argument("--client", action="append", required=True, metavar="NAME=COMMAND", help="a workload; the runs use them in turn")
    options = parser.parse_args()
    clients = [client.split("=", 1) for client in options.client]

    def run(seed, folder):
        name, workload = clients[seed % len(clients)]
        driver, file = Driver(seed, workload), folder / f"{seed}.txt"
        file.write_text("\n".join([f"# {name} {' '.join(driver.command[-5:])}", *driver.scenario]) + "\n")
        result, log = file.with_suffix(".history"), file.with_suffix(".log")
        serve = [options.program, "serve", file, "--page", "0", "--save", file.with_suffix(".saved")]
        with log.open("w") as output:
            test = [sys.executable, __file__, "--drive", str(seed), workload, result]
            subprocess.run([*serve, "--", *test], stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        if not result.exists():
            raise RuntimeError(f"the run failed, see {log}")
        history = pickle.loads(result.read_bytes())
        if isinstance(history, NotCompared):
            raise NotCompared(f"{name}: {history}")
        return history, log.read_text(), f"{name} {driver.mode}"

    return run_all(options, run)


if __name__ == "__main__":
    sys.exit(drive(*sys.argv[2:]) if sys.argv[1:2] == ["--drive"] else main())

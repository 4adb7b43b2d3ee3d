"""Compares checker and report on random scenarios with simulated clients."""

import json
import re
import subprocess
import sys
from collections import defaultdict
from random import Random

from checker import History, Read, Send
from compare import NotCompared, arguments, leader_log, parse_log, run_all
from faults import Cluster

TIMEOUTS = "request.timeout.ms=1000 delivery.timeout.ms=4000 max.block.ms=3000"


class Scenario:
    """A random scenario: a calm start, traffic with faults, and a healed end."""

    def __init__(self, seed):
        self.random = random = Random(seed)
        self.cluster = cluster = Cluster(random, session_ms=2000, has_zookeeper=random.random() < 0.25)
        self.lines = cluster.create()
        self.producers = [self.start_producer() for _ in range(random.choice([0, 1, 1, 1, 2, 2]))]
        self.transactional = self.start_transactional() if not self.producers or random.random() < 0.4 else None
        self.in_transaction, self.consumers, self.groups, self.killed = False, {}, {}, {}
        self.lines.append("producer calm")
        if random.random() < 0.4:
            self.lines.append(f"produce calm t partition=0 value=old count={random.randint(2, 3)}")
        for group in ["g", "h"][: random.choice([0, 1, 1, 1, 2])]:
            self.groups[group] = (
                f"topics=t group={group} auto.offset.reset={random.choice(['earliest', 'latest'])}"
                f" isolation.level={random.choice(['read_committed', 'read_committed', 'read_uncommitted'])}"
                f" auto.commit.interval.ms={random.choice([300, 5000])} enable.auto.commit={random.choice(['true', 'true', 'false'])}"
                f" {random.choice(['session.timeout.ms=3000 heartbeat.interval.ms=1000'] * 3 + ['group.protocol=consumer'] * (not cluster.has_zookeeper))}"
                " request.timeout.ms=4000 metadata.max.age.ms=3000"
            )
            self.start_consumer(group)
        if not cluster.has_zookeeper and random.random() < 0.25:
            isolation = random.choice(["read_committed", "read_uncommitted"])
            self.lines.append(f"config group=s share.auto.offset.reset=earliest share.isolation.level={isolation}")
            self.start_consumer("s")
            self.lines.append("wait 2s")
        self.lines.append("wait 2s")
        steps = [self.send, self.wait, self.fault, self.repair, self.outcomes, self.end_transaction, self.disturb_consumer, self.delete]
        steps += [self.lose_tail, self.blackout]
        weights = [10, 5, random.choice([0, 2, 5, 8]), 0.7, 1.5, 3, random.choice([0, 0, 2]), random.choice([0, 0, 0, 1]), random.choice([0, 0, 1])]
        weights.append(random.choice([0, 0, 1]))
        for step in random.choices(steps, weights, k=random.randint(5, 45)):
            step()
            if step != self.send:
                self.read()
        self.finish()

    def name(self, prefix):
        return f"{prefix}{len(self.lines)}"

    def start_producer(self):
        random, name = self.random, self.name("p")
        settings = random.choice(["acks=0", "acks=1", "acks=1", "acks=all", "acks=all", None, None])
        settings = f"{settings} enable.idempotence=false retries={random.choice([0, 2, 99, 99])}" if settings else "enable.idempotence=true"
        self.lines.append(f"producer {name} {settings} batch.size={random.choice([1, 16384])} {TIMEOUTS}")
        return name

    def start_transactional(self):
        name = self.name("x")
        self.lines.append(f"producer {name} transactional.id=x transaction.timeout.ms={self.random.choice([3000, 60000])} {TIMEOUTS}")
        return name

    def start_consumer(self, group, name=None):
        name = name or self.name("c")
        self.consumers[name] = group
        self.lines.append(f"share {name} topics=t group=s" if group == "s" else f"consumer {name} {self.groups[group]}")

    def senders(self):
        return self.producers + [self.transactional] * bool(self.transactional)

    def send(self, producer=None, partitions=None):
        random = self.random
        producer = producer or random.choice(self.senders())
        if producer == self.transactional and not self.in_transaction:
            self.lines.append(f"begin {producer}")
            self.in_transaction = True
        partition, count = random.choice(partitions or self.cluster.partitions), random.choice(["", "", " count=2", " count=4"])
        key = random.choice(["", f" key=a{partition}", f" key=a{partition}", f" key=b{partition}"])  # A key has one partition.
        self.lines.append(f"send {producer} t partition={partition}{key} value={self.name('v')}_{count}")

    def read(self):
        """`read` shows only the last record at each offset, so ask before a truncation can put another one there."""
        self.lines += [f"read {name}" for name in self.consumers]

    def wait(self):
        self.lines.append(f"wait {self.random.choice([5, 50, 300, 1000, 3000, 5000])}ms")

    def fault(self):
        self.lines += self.cluster.fault(self.senders() + list(self.consumers))

    def lose_tail(self):
        """Loses the end of t-0. If that is a transaction's marker, the next transaction's marker decides for both."""
        self.send(self.transactional, [0])
        self.lines += ["wait 300ms", *self.cluster.cut_off_follower(), f"wait {self.random.choice([50, 7000, 7000])}ms"]
        self.end_transaction() if self.transactional else self.send(None, [0])
        self.lines.append("wait 300ms")
        self.read()
        self.lines += [*self.cluster.replace_leader(), "wait 3s"]
        self.send(self.transactional, [0])
        self.end_transaction()

    def blackout(self):
        self.lines += self.cluster.blackout()

    def repair(self):
        self.lines += self.cluster.repair()

    def outcomes(self):
        self.lines.append(f"await {self.random.choice(self.senders())}")

    def end_transaction(self):
        if self.in_transaction:
            self.in_transaction, producer = False, self.transactional
            # An application aborts if its commit has failed. After a commit that succeeded, the abort is refused.
            for verb in self.random.choice([["commit", "abort"]] * 4 + [["await", "abort"]] * 2 + [["abort"], ["await", "kill"]]):
                self.lines.append(f"{verb} {producer}")
            if verb == "kill" or self.random.random() < 0.1:  # The new instance fences the old one.
                self.lines += [f"await {producer}"] * (verb != "kill")
                self.transactional = self.start_transactional()
            else:
                self.lines.append(f"await {producer}")

    def disturb_consumer(self):
        random = self.random
        if not self.consumers:
            return
        name, action = random.choice(list(self.consumers)), random.choice(["kill", "kill", "close", "seek", "join", "poll", "freeze", "reset"])
        if self.consumers[name] == "s" and action in ("seek", "poll", "reset"):
            action = "kill"
        if action == "seek":
            self.lines.append(f"seek {name} t-{random.choice(self.cluster.partitions)} {random.randrange(10)}")
        elif action == "freeze":
            self.lines.append(f"freeze {name}")
            self.send()
            self.lines += [f"wait {random.choice([1, 5])}s", f"thaw {name}"]
        elif action == "join":
            self.start_consumer(self.consumers[name])
        elif action == "poll":
            self.lines.append(f"poll {name} off")
        else:
            self.lines += [f"{'kill' if action == 'kill' else 'close'} {name}", f"read {name}"]
            self.send()
            if action == "reset":
                self.lines.append(f"reset {self.consumers[name]} t-{random.choice(self.cluster.partitions)}@{random.randrange(10)}")
            if action == "kill":
                self.killed[name] = self.consumers[name]
            self.start_consumer(self.consumers.pop(name))

    def delete(self):
        partition = self.random.choice(self.cluster.partitions)
        self.lines += [f"describe log t-{partition}", f"delete-records t-{partition} {self.random.randint(1, 5)}", f"describe log t-{partition}"]

    def finish(self):
        partitions, members = self.cluster.partitions, [name for name, group in self.consumers.items() if group != "s"]
        # A deposed leader can still serve reads for a moment after the repair, so read in short steps.
        for line in ["on off", *self.cluster.repair(), *(f"poll {name} on" for name in members), *["wait 100ms"] * 40]:
            self.lines.append(line)
            self.read()
        self.lines += [f"elect unclean t-{partition}" for partition in partitions]
        self.end_transaction()
        self.lines += [f"await {producer}" for producer in self.senders()]
        if self.transactional:
            self.start_transactional()  # This ends a transaction that is still open.
        self.lines.append("wait 5s")
        self.read()
        if self.random.random() < 0.85:  # A last record shows how far each group has come.
            self.lines += [f"produce calm t partition={partition} value=last{partition}" for partition in partitions]
        # The judge restarts killed consumers and waits for sessions and locks to expire. The checker must see what they read then.
        for name, group in self.killed.items():
            self.start_consumer(group, name)
        for wait in "4s", "30s", "30s":
            self.lines.append(f"wait {wait}")
            self.read()
        self.lines += [f"describe log t-{partition}" for partition in partitions]


def when_failed(following, sent, error):
    """`await` doesn't say when a send failed. Returns a step that was before that and one that was after, from the timeouts."""
    pending, answered, waited_ms = sent, sent, 0
    for command in following:
        verb, *words = command["command"].split()
        answered = command["line"]
        # Consecutive sends take no time, unless they wait for metadata until they time out.
        if verb == "send" and pending == answered - 1 and error != "TIMED_OUT":
            pending = answered
        waited_ms += int(words[0].replace("ms", "").replace("s", "000")) if verb == "wait" else 0
        if waited_ms > 7100:  # max.block.ms and delivery.timeout.ms
            break
    return pending, answered


def history_of(commands):
    """Collects what the clients saw from the commands and answers of `run --json`."""
    history, pending, consumers, seen, old = History(), defaultdict(list), {}, defaultdict(dict), 0
    transactions, committing = {}, set()  # Each producer's open transaction, and those whose commit has failed.
    for command in commands:
        step, answer, words = command["line"], command["answer"], command["command"].split()
        verb, client, settings = words[0], words[1] if len(words) > 1 else None, dict(word.split("=") for word in words if "=" in word)
        if verb == "topic":
            partitions = range(settings["replicas"].count("/") + 1)
        elif verb == "config":
            share_settings = {"isolation.level": settings["share.isolation.level"], "auto.offset.reset": "earliest"}
        elif verb in ("consumer", "share"):
            if verb == "share":
                settings |= share_settings
                history.share_groups.add(settings["group"])
                history.possible_rereads[None] = "`read` shows a share consumer's record only once"
            group, read_committed = consumers[client] = settings["group"], settings["isolation.level"] == "read_committed"
            for partition in partitions:  # Each group starts while the cluster is calm.
                history.starts.setdefault((group, partition), old if partition == 0 and settings["auto.offset.reset"] == "latest" else 0)
        elif verb == "begin" and not answer:
            transactions[client] = []
            committing.discard(client)
        elif verb in ("commit", "abort") and client in transactions:
            for send in (send for send in transactions[client] if not send.unseen_ack and send.transaction != "aborted"):
                if not answer:
                    send.transaction = "committed" if verb == "commit" else "aborted"
                elif verb == "commit" and answer[0] not in ("INVALID_TXN_STATE", "INVALID_PRODUCER_EPOCH"):
                    send.transaction = "unknown"
                elif verb == "commit" and send.transaction == "abandoned":  # The coordinator has already aborted it.
                    send.transaction = "aborted"
            if not answer:
                del transactions[client]
            elif verb == "commit":
                committing.add(client)
        elif verb in ("seek", "reset"):
            history.moved.add((consumers[client][0] if verb == "seek" else client, int(words[2][2:].split("@")[0])))
        elif verb == "read":
            for partition, offset, value, mark in re.findall(r"t-(\d+)@(\d+) \S+=(\S+)( \(again\))?", " ".join(answer)):
                history.reads.append(Read(*consumers[client], int(partition), int(offset), value))
                if mark:
                    history.possible_rereads[value] = "an offset came twice between two reads"
        elif verb == "describe" and step > len(commands) - len(partitions):
            history.logs[int(words[2][2:])] = leader_log(answer)
        elif verb == "describe":  # Before and after `delete-records`. What a replica held below its start offset was deleted on purpose.
            for line in answer:
                held, start = seen[words[2], line.split()[0]], re.search(r"start=(\d+)", line)
                held.update(parse_log(line))
                deleted = {offset: value for offset, value in held.items() if start and offset < int(start[1])}
                if deleted:
                    history.deleted.append(deleted)
        if verb in ("send", "produce"):
            value, count = settings["value"], int(settings.get("count", 0))
            old = count if value == "old" else old
            for value in [f"{value}{index}" for index in range(count)] or [value]:
                send = Send(client, int(settings["partition"]), settings.get("key"), value, sent=0 if value.startswith("old") else step)
                if client.startswith("x"):
                    send.transaction = "unknown" if client in committing else "abandoned"
                    transactions.get(client, []).append(send)
                history.sends.append(send)
                pending[client].append(send)
        if verb in ("await", "produce"):
            for send, result in zip(pending.pop(client, []), " ".join(answer).split(), strict=True):
                send.failed = "@" not in result
                if result == "IllegalStateException":  # The record stays in the producer's buffer, and joins a later transaction.
                    send.transaction, send.unseen_ack, send.refused = "unknown", True, True
                if send.failed:
                    send.pending, send.answered = when_failed(commands[send.sent : step], send.sent, result)
                send.offset = int(result.split("@")[1]) if result[-1].isdigit() and "@" in result else None
    return history


def main():
    options = arguments(__doc__, jobs=2).parse_args()

    def run(seed, folder):
        file = folder / f"{seed}.txt"
        file.write_text("\n".join(Scenario(seed).lines) + "\n")
        answers = subprocess.run([options.program, "run", "--json", file], capture_output=True, text=True)
        if answers.returncode not in (0, 1):
            raise NotCompared(re.sub(r"\d+", "N", answers.stderr.split(": ", 1)[-1].strip()))
        history = history_of([json.loads(line) for line in answers.stdout.splitlines()])
        return history, subprocess.run([options.program, "report", file], capture_output=True, text=True).stdout, "simulated"

    return run_all(options, run)


if __name__ == "__main__":
    sys.exit(main())

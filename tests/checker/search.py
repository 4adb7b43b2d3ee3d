"""Looks for false all-clears of the search: if `report` shows that a random run breaks a promise, a search of its faults must not keep it."""

import json
import re
import subprocess
import sys
import tempfile
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from random import Random

from compare import PROMISES, arguments

WAITS = {"write-within": "Every write succeeds within", "read-within": "No consumer lags by more than", "online-within": "No partition is offline for longer than"}
LIMITS_S = [2, 3, 5, 8, 10, 12, 15, 20, 25, 30, 35, 40, 50, 60, 75, 90, 120]
RUNS_PER_SCOPE = 10
PRODUCERS = [
    *[""] * 3,
    *["transactional.id={name}"] * 3,
    "transactional.id={name} transaction.timeout.ms=20000",
    "acks=1",
    "enable.idempotence=false",
    "enable.idempotence=false max.in.flight.requests.per.connection=1",
    "enable.idempotence=false retries=0",
    "retries=10",
    "linger.ms=100",
    "request.timeout.ms=5000 delivery.timeout.ms=20000",
    "request.timeout.ms=10000",
    "delivery.timeout.ms=600000 batch.size=100",
]
CONSUMERS = [*[""] * 3, "isolation.level=read_committed", "isolation.level=read_committed", "session.timeout.ms=10000", "process=100ms", "auto.commit.interval.ms=1000"]
TOPICS = [*[""] * 6, "unclean.leader.election.enable=true", "flush.messages=1", "message.timestamp.before.max.ms=20000"]


class Scope:
    """A random cluster with mostly default timeouts, and one or two faults."""

    def __init__(self, seed):
        self.random = random = Random(seed)
        self.brokers = [str(id) for id in range(1, random.choice([2, 3, 3, 3, 3, 4]) + 1)]
        self.scenario, self.clients, self.producers = [], [], {}
        self.create_cluster()
        self.create_clients()
        self.scenario.append(f"wait {random.randint(12_000, 25_000)}ms")
        self.kinds, self.nodes, self.faults = set(), set(), []
        self.fault_count = random.choice([1, 1, 1, 1, 1, 2])
        for _ in range(self.fault_count):
            self.add_fault()

    def create_cluster(self):
        random, count = self.random, len(self.brokers)
        version = random.choice(["", "", "", "profile=3.9-zk", "profile=3.9-kraft", "controllers=3", *["combined=1,2,3"] * (count > 2)])
        self.is_latest = "profile" not in version
        self.controllers = ["zk"] if "zk" in version else [] if "combined" in version else ["3001", "3002", "3003"][: 3 if "controllers" in version else 1]
        # The search says that it does not wait for the return to the preferred leaders.
        self.scenario.append(
            f"cluster brokers={count} seed={random.randrange(1000)} {version} auto.leader.rebalance.enable=false offsets.topic.num.partitions=3"
            f" transaction.state.log.num.partitions=3 {'' if 'zk' in version else 'share.coordinator.state.topic.num.partitions=3'}"
        )
        replication, self.partitions = min(count, random.choice([2, 3, 3, 3])), random.choice([1, 1, 2, 3])
        replicas = "/".join(",".join(random.sample(self.brokers, replication)) for _ in range(self.partitions))
        self.scenario.append(f"topic t replicas={replicas} min.insync.replicas={random.randint(1, replication - 1)} {random.choice(TOPICS)}")

    def create_clients(self):
        random = self.random
        for name in ["p", "q"][: random.choice([1, 1, 1, 2])]:
            settings = random.choice(PRODUCERS).format(name=name)
            self.scenario.append(f"producer {name} {settings}")
            self.producers[name] = "transactional" in settings
            if not self.producers[name] and random.random() < 0.5:
                self.scenario.append(f"produce {name} t partition=0 value=earlier")
        kind = random.choice(["classic", "classic", "none", *["group.protocol=consumer", "share"] * self.is_latest])
        settings = f"auto.offset.reset={random.choice(['earliest', 'earliest', 'latest'])} {random.choice(CONSUMERS)}"
        if kind == "share":
            self.scenario.append("config group=g share.auto.offset.reset=earliest")
        elif kind == "group.protocol=consumer":
            settings = re.sub(r"session\S+", "", settings) + " " + kind
        for name in ["c", "d"][: 0 if kind == "none" else random.choice([1, 1, 2])]:
            self.scenario.append(f"share {name} topics=t group=g" if kind == "share" else f"consumer {name} topics=t group=g {settings}")
            self.clients.append(name)

    def add_fault(self):
        random = self.random
        kind = random.choice(["stop", "pause", "pause", "cut", "cut", "cut-one-way", "isolate", "isolate", "kill", "kill", "power-loss", "lose-disk"])
        is_link, broker = kind.startswith("cut"), random.choice(self.brokers)
        others = [other for other in self.brokers if other != broker] * 2 + self.controllers * 2
        # A client that was killed or closed would not continue its traffic.
        others += self.clients + list(self.producers) * is_link if kind not in ("power-loss", "lose-disk") else []
        node = random.choice([other for other in others if kind not in ("power-loss", "lose-disk") or other != "zk"])
        begin, end = {
            "cut": (f"cut {broker} {node}", f"heal {broker} {node}"),
            "cut-one-way": (random.choice([f"cut {broker} -> {node}", f"cut {node} -> {broker}"]), f"heal {broker} {node}"),
            "isolate": (f"isolate {node}", f"heal {node}"),
            "pause": (f"pause {node}", f"resume {node}"),
            "stop": (f"{'close' if node in self.clients else 'stop'} {node}", f"start {node}"),
        }.get(kind, (f"{kind} {node}", f"start {node}"))
        self.faults.append((begin, end, random.choice([1, 15, 15, 50, 50, 150][: 7 - self.fault_count])))
        self.kinds.add(kind)
        self.nodes |= {node, broker} if is_link else {node}

    def search_options(self):
        lists = {"kinds": self.kinds, "nodes": self.nodes, "lasts": {f"{seconds}s" for _, _, seconds in self.faults}}
        return ["--faults", str(self.fault_count), *(f"--{name}={','.join(sorted(values))}" for name, values in lists.items())]


class Run:
    """The faults of a scope at random times, with random traffic. Times are in milliseconds from the end of the scope's scenario."""

    def __init__(self, scope):
        self.scope, self.random, self.faults = scope, scope.random, []
        self.anchors = [self.random.randint(0, 12_000)]
        for begin, end, seconds in scope.faults:
            at = self.random.choice(self.anchors) + self.delay()
            self.faults += [(at, begin), (at + 1000 * seconds, end)]
            self.anchors = [at for at, _ in self.faults]
        self.end = max(self.anchors) + self.random.randint(5_000, 20_000)
        self.traffic = [line for name, is_transactional in scope.producers.items() for line in self.writes(name, is_transactional)]

    def delay(self):
        return self.random.randint(0, self.random.choice([5, 50, 1_000, 5_000, 12_000, 40_000]))

    def writes(self, name, is_transactional):
        """A steady stream, or a few writes near the beginning and the end of the faults."""
        random, partition = self.random, self.random.randrange(self.scope.partitions)
        is_steady, interval = random.random() < 0.6, random.choice([200, 1_000, 1_000, 1_000, 3_000])
        start = max(0, random.choice([0, self.anchors[0]]) + random.choice([1, -1]) * self.delay())
        if is_steady and not is_transactional:
            keys = random.choice([f"partition={partition} key=k{partition}", "key=a,b,c,d,e,f"])
            return [(start, f"rate {name} t 1/{interval}ms {keys}"), (max(start, self.end), f"rate {name} off")]
        near = sorted(max(0, random.choice(self.anchors) + random.choice([1, 1, -1]) * self.delay()) for _ in range(random.randint(1, 4)))
        lines = []
        for at in range(start, self.end, max(interval, 1_000)) if is_steady else near:
            send = [f"send {name} t partition={partition} key=k{partition} value={name}{at}-{number}" for number in range(random.choice([1, 2]))]
            lines += [(at, line) for line in ([f"begin {name}", *send, f"commit {name}"] if is_transactional else send)]
        return lines

    def text(self, with_faults):
        lines = sorted(self.traffic + self.faults * with_faults, key=lambda line: line[0])
        promises = [*PROMISES, *(f"{promise} {limit}s" for promise in WAITS for limit in LIMITS_S)]
        deferred = [f"after {at + 1}ms {line}" for at, line in lines]
        return "\n".join([*self.scope.scenario, *deferred, f"wait {max(self.end, *(at for at, _ in lines)) + 70_000}ms", *(f"promise {promise}" for promise in promises), ""])


def broken_promises(report):
    """Returns {promise: its longest broken limit in seconds, or 0}."""
    broken = {promise: 0 for promise, title in PROMISES.items() if re.search(rf"^  BROKEN +{title}", report, re.MULTILINE)}
    for promise, title in WAITS.items():
        for minutes, seconds in re.findall(rf"^  BROKEN +{title} (?:(\d+) min ?)?(?:(\d+) s)?", report, re.MULTILINE):
            broken[promise] = max(broken.get(promise, 0), 60 * int(minutes or 0) + int(seconds or 0))
    return broken


def outcome_of(search):
    if search.returncode != 1:
        return "missed" if search.returncode == 0 else "refused"
    report = json.loads(search.stdout)
    return "at random" if report["random"]["broken"] else "found" if report["found"] else "not tested"


def main():
    options = arguments(__doc__, jobs=2).parse_args()
    out = options.out or Path(tempfile.mkdtemp(prefix="checker-"))
    out.mkdir(parents=True, exist_ok=True)

    def program(*words, text):
        with tempfile.TemporaryDirectory() as scratch:  # Reports write their links there.
            return subprocess.run([options.program, *words], input=text, capture_output=True, text=True, env={"TMPDIR": scratch})

    def harms(run, with_faults):
        return broken_promises(program("report", "-", text=run.text(with_faults)).stdout)

    def one(seed):
        scope, outcomes = Scope(seed), []
        scenario, runs = "\n".join(scope.scenario) + "\n", [Run(scope) for _ in range(RUNS_PER_SCOPE)]
        broken = [harms(run, True) for run in runs]
        for name in sorted({name for of_run in broken for name in of_run}):
            limits = [of_run.get(name, -1) for of_run in broken]
            # The longest limit is the hardest for the search. Harm that most runs show is too easy to be worth a search.
            limit, run = max(limits), runs[limits.index(max(limits))]
            if 2 * limits.count(limit) > len(runs) or name in harms(run, False):
                continue
            promise = f"{name} {limit}s" if limit else name
            search = program("search", "-", "--json", "--time-limit=30s", "--promise", promise, *scope.search_options(), text=scenario)
            outcomes.append((name, outcome := outcome_of(search)))
            if outcome in ("missed", "refused"):
                (out / f"{seed}.txt").write_text(scenario)
                (out / f"{seed}.{name}.txt").write_text(run.text(True))
                print(f"{outcome.upper()}: search {out / f'{seed}.txt'} --promise '{promise}'", *scope.search_options(), flush=True)
        return outcomes

    with ThreadPoolExecutor(options.jobs) as pool:
        counts = Counter(outcome for outcomes in pool.map(one, range(options.seed, options.seed + options.runs)) for outcome in outcomes)
    columns = ["found", "at random", "not tested", "missed", "refused"]
    print(f"{'':18}" + "".join(f"{column:>12}" for column in columns))
    for promise in [*PROMISES, *WAITS]:
        print(f"{promise:18}" + "".join(f"{counts[promise, column]:12}" for column in columns))
    totals = Counter(column for _, column in counts.elements())
    print(f"{totals.total()} searches in {options.runs} scopes, {totals['missed']} false all-clears.")
    return 1 if totals["missed"] or totals["refused"] or not totals["found"] else 0


if __name__ == "__main__":
    sys.exit(main())

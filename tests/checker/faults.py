"""Random clusters with short timeouts, and random faults with their repairs."""

from compare import PROMISES

ERRORS = "NOT_ENOUGH_REPLICAS NOT_ENOUGH_REPLICAS_AFTER_APPEND NOT_LEADER_OR_FOLLOWER REQUEST_TIMED_OUT INVALID_RECORD".split()
SHARE_SETTINGS = (
    " group.share.min.session.timeout.ms=3000 group.share.session.timeout.ms=3000 group.share.min.heartbeat.interval.ms=500"
    " group.share.heartbeat.interval.ms=500 group.share.min.record.lock.duration.ms=2000 group.share.record.lock.duration.ms=2000"
    " share.coordinator.state.topic.num.partitions=1 share.coordinator.state.topic.min.isr=1"
)


class Cluster:
    """A cluster with the topic `t`. Its methods return commands."""

    def __init__(self, random, session_ms, has_zookeeper=False):
        self.random, self.session_ms, self.has_zookeeper = random, session_ms, has_zookeeper
        self.brokers = range(1, random.choice([1, 2, 2, 3, 3, 3, 4]) + 1)
        self.partitions = range(random.choice([1, 1, 2, 3]))
        self.repairs = {}  # Broker: the command that brings it back.

    def create(self):
        random, count = self.random, len(self.brokers)
        replication, internal = random.randint(min(count, random.choice([1, 2, 2])), min(count, 3)), min(count, 3)
        self.replicas = [random.sample(self.brokers, replication) for _ in self.partitions]
        replicas = "/".join(",".join(map(str, brokers)) for brokers in self.replicas)
        zookeeper = f" profile=3.9-zk zookeeper.session.timeout.ms={self.session_ms}" if self.has_zookeeper else ""
        return [
            f"cluster brokers={count} seed={random.randrange(1000)}{zookeeper} broker.session.timeout.ms={self.session_ms}"
            f" broker.heartbeat.interval.ms={self.session_ms // 4} replica.lag.time.max.ms={self.session_ms * 2}"
            " group.initial.rebalance.delay.ms=0 group.min.session.timeout.ms=500 min.insync.replicas=1"
            " group.consumer.min.session.timeout.ms=3000 group.consumer.session.timeout.ms=3000"
            " group.consumer.min.heartbeat.interval.ms=500 group.consumer.heartbeat.interval.ms=500"
            + ("" if self.has_zookeeper else SHARE_SETTINGS) +
            f" offsets.topic.num.partitions=1 offsets.topic.replication.factor={internal}"
            f" transaction.state.log.num.partitions=1 transaction.state.log.replication.factor={internal} transaction.state.log.min.isr=1",
            f"topic t replicas={replicas} min.insync.replicas={random.randint(1, min(replication, 2))}"
            f" unclean.leader.election.enable={random.choice(['true', 'false'])}",
            *(f"promise {promise}" for promise in PROMISES),
        ]

    def fault(self, clients):
        random = self.random
        broker, kind = random.choice(self.brokers), random.choice(["broker", "broker", "link", "request", "request"])
        if kind == "broker":
            if broker in self.repairs:
                return [self.repairs.pop(broker)]
            fault = random.choice(["kill", "stop", "power-loss", "power-loss", "lose-disk", "pause"])
            self.repairs[broker] = f"resume {broker}" if fault == "pause" else f"start {broker}"
            partial = fault == "power-loss" and broker in self.replicas[0] and random.random() < 0.4
            keep = f" keep=t-0:{random.randrange(12)}" if partial else ""
            return [f"{fault} {broker}{keep}"]
        if kind == "link":
            others = [other for other in self.brokers if other != broker]
            controller = "zookeeper" if self.has_zookeeper else 3001
            other = random.choice([*others, *others, controller, *clients])
            return random.choice([
                [f"cut {broker} {other}"],
                [f"cut {broker} -> {other}"],
                [f"cut {broker} {node}" for node in [*others, controller]],
                [f"slow {broker} {other} latency={random.choice([20, 40, 200])}ms"],
                ["heal"],
            ])
        effect = random.choice([f"error {random.choice(ERRORS)}"] * 2 + ["lose response", "lose response", "lose request", "delay request 1200ms"])
        request = "Produce t"
        if not effect.startswith("error") and random.random() < 0.2:
            request = random.choice(["EndTxn", "OffsetCommit", f"Fetch t from={random.choice(clients)}"])
        return [f"on {request} nth={random.randint(1, 3)} times={random.choice([1, 1, 2])} {effect}"]

    def blackout(self):
        """All running brokers lose power together, and come back."""
        running = [broker for broker in self.brokers if broker not in self.repairs]
        return [*(f"power-loss {broker}" for broker in running), f"wait {self.session_ms * 2}ms", *(f"start {broker}" for broker in running)]

    def cut_off_follower(self):
        leader, *followers = self.replicas[0]
        return [f"cut {leader} {follower}" for follower in followers]

    def replace_leader(self):
        """Takes the first leader of t-0 away, elects any other replica, and repairs everything."""
        leader = self.replicas[0][0]
        if leader in self.repairs:
            return self.repair()
        self.repairs[leader] = f"start {leader}"
        fault = f"kill {leader}" if len(self.replicas[0]) > 1 else f"power-loss {leader} keep=t-0:{self.random.randint(1, 8)}"
        return [fault, "heal", f"wait {self.session_ms * 3 // 2}ms", "elect unclean t-0", *self.repair()]

    def repair(self):
        repairs, self.repairs = self.repairs, {}
        return ["heal", *repairs.values()]

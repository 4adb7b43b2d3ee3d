"""Shared test harness. It uses plain Kafka clients only.

Client ids: "app" is the application, "seed" writes its input, "check" reads its output.
Exit codes: 0 = OK, 1 = HARM, 3 = the harness itself could not finish.
"""
import collections, os, sqlite3, subprocess, sys, tempfile, time
from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

MENDED = "mended" in sys.argv
BASE = {"bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"], "log_level": 0}
DIR = os.environ.get("ZOO_DIR") or os.environ.setdefault("ZOO_DIR", tempfile.mkdtemp(prefix="zoo-"))
LIMIT = float(os.environ.get("ZOO_LIMIT", 40))


def end(code, text):
    print({0: "OK", 1: "HARM", 3: "HARNESS"}[code] + ": " + text, flush=True)
    os._exit(code)


def topics(**partitions):
    admin = AdminClient({**BASE, "client.id": "seed"})
    for future in admin.create_topics([NewTopic(t, n, 3, config={"min.insync.replicas": "2"}) for t, n in partitions.items()]).values():
        try:
            future.result()
        except KafkaException as e:
            if e.args[0].code() != KafkaError.TOPIC_ALREADY_EXISTS:
                end(3, str(e))


def producer(settings={}):
    return Producer({**BASE, "client.id": "app", "enable.idempotence": True, "linger.ms": 0, **settings})


def consumer(group, settings={}):
    return Consumer({**BASE, "client.id": "app", "group.id": group, "auto.offset.reset": "earliest", "enable.auto.commit": False,
                     "enable.partition.eof": True, "session.timeout.ms": 6000, "heartbeat.interval.ms": 500, "fetch.wait.max.ms": 50, **settings})


def seed(topic, n):
    p, failed = producer({"client.id": "seed", "linger.ms": 5}), []
    for i in range(n):
        p.produce(topic, key=f"k{i % 8}", value=str(i), on_delivery=lambda e, _: e and failed.append(e))
    if p.flush(LIMIT) or failed:
        end(3, "could not seed")
    return list(range(n))


def batches(c, topic, size=10):
    """Yields lists of records until every assigned partition has been read to its end."""
    done = set()
    c.subscribe([topic], on_assign=lambda *_: done.clear())
    while not (done and len(done) == len(c.assignment())):
        batch = []
        while len(batch) < size and (m := c.poll(0.05)) is not None:
            if not m.error():
                done.discard(m.partition())
                batch.append(m)
            elif m.error().code() == KafkaError._PARTITION_EOF:
                done.add(m.partition())
        if batch:
            yield batch
            if REWOUND:
                done.clear(), REWOUND.clear()


REWOUND = []  # an application that seeks back appends to this, so that batches() reads on


def commit(c):
    try:
        c.commit(asynchronous=False)
    except KafkaException as e:
        print("commit failed:", e.args[0].name(), file=sys.stderr)


def stored(topic):
    """All committed values of a topic, in the order of each partition."""
    c = consumer("check", {"client.id": "check"})
    left = set(c.list_topics(topic, timeout=LIMIT).topics[topic].partitions)
    c.assign([TopicPartition(topic, p, 0) for p in left])
    values, deadline = [], time.time() + LIMIT
    while left:
        if time.time() > deadline:
            end(3, "could not read " + topic)
        if (m := c.poll(0.1)) is None:
            continue
        if not m.error():
            values.append(int(m.value()))
        elif m.error().code() == KafkaError._PARTITION_EOF:
            left.discard(m.partition())
    return values


def stored_soon(topic, expected):
    """Like stored(), but waits a few seconds for missing values. A record can be acknowledged shortly before it is readable."""
    deadline = time.time() + 3
    while set(expected) - set(values := stored(topic)) and time.time() < deadline:
        time.sleep(0.3)
    return values


def db():
    d = sqlite3.connect(DIR + "/app.db", timeout=30)
    d.execute("pragma synchronous=off")
    d.execute("create table if not exists done(id integer primary key)")
    return d


def column(sql):
    return [row[0] for row in db().execute(sql)]


def supervise():
    """Runs service() in a child process and restarts it when it dies."""
    deadline = time.time() + LIMIT
    while True:
        child = subprocess.Popen([sys.executable, *sys.argv, "service"])
        try:
            if child.wait(max(0, deadline - time.time())) == 0:
                return
        except subprocess.TimeoutExpired:
            child.kill()
            end(1, "the service stalled")
        print("service died, restarting", file=sys.stderr)


def judge(expected, got, twice_is_harm=False):
    missing = sorted(set(expected) - set(got))
    twice = sorted(v for v, n in collections.Counter(got).items() if n > 1) if twice_is_harm else []
    if missing or twice:
        end(1, f"{len(missing)} missing {missing[:5]}, {len(twice)} twice {twice[:5]}")
    end(0, f"{len(expected)} records")


def main(service, test):
    if "service" in sys.argv:
        service()
        os._exit(0)
    test()

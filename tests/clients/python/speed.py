"""Measures a cluster's produce and consume throughput in records per second. Prints one line per workload: its name and the result."""

import sys
import time

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

CLUSTER = {"bootstrap.servers": sys.argv[1]}
# By default, librdkafka stops fetching for a second whenever 100,000 records are queued.
EAGER = {"queued.min.messages": 1_000_000, "queued.max.messages.kbytes": 1_000_000, "fetch.queue.backoff.ms": 0}


def new_topic(name, partitions):
    name = f"{name}-{time.time_ns()}"
    admin = AdminClient(CLUSTER)
    [created] = admin.create_topics([NewTopic(name, partitions)]).values()
    created.result()
    while len(getattr(admin.list_topics().topics.get(name), "partitions", ())) < partitions:
        time.sleep(0.02)
    return name


def write(topic, count, size, **config):
    producer = Producer(CLUSTER | {"queue.buffering.max.messages": 0, "queue.buffering.max.kbytes": 2_000_000} | config)
    value = b"x" * size
    producer.produce(topic, value)  # warm-up: connects and fetches the metadata
    producer.flush()
    start = time.monotonic()
    for _ in range(count):
        producer.produce(topic, value)
    assert producer.flush() == 0
    return count / (time.monotonic() - start)


def read(topic, partitions, count):
    consumer = Consumer(CLUSTER | EAGER | {"group.id": "speed", "auto.offset.reset": "earliest", "enable.auto.commit": False})
    consumer.assign([TopicPartition(topic, partition, 0) for partition in range(partitions)])
    [first] = consumer.consume(1, 30)
    assert not first.error(), first.error()
    start, left = time.monotonic(), count
    while left > 0:
        left -= len(consumer.consume(10_000, 1))
    consumer.close()
    return count / (time.monotonic() - start)


def thousands(rate):
    return f"{rate / 1000:.0f}k" if rate > 100_000 else f"{rate / 1000:.1f}k"


for name, count, size, partitions in [("100,000 × 100 B", 100_000, 100, 3), ("1,000,000 × 100 B", 1_000_000, 100, 3), ("300,000 × 1 kB", 300_000, 1000, 12)]:
    topic = new_topic("batches", partitions)
    written = write(topic, count, size, **{"acks": "all", "linger.ms": 5})
    print(f"{name}: {thousands(written)} / {thousands(read(topic, partitions, count))}", flush=True)
for acks in ["all", "1"]:
    rate = write(new_topic("single", 3), 5_000, 100, **{"acks": acks, "linger.ms": 0, "batch.num.messages": 1})
    print(f"one record per request, acks={acks}: {thousands(rate)}", flush=True)

"""The workload of tests/checker with librdkafka. Its README describes the arguments and the lines."""

import os
import sys
import threading

from confluent_kafka import Consumer, KafkaException, Producer

mode, acks, retries, reset, isolation = sys.argv[1:]
CLUSTER = {"bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"], "log_level": 0, "reconnect.backoff.max.ms": 200, "retry.backoff.max.ms": 200}
CLUSTER |= {"topic.metadata.refresh.interval.ms": 500}
settings = {"client.id": "writer", "acks": acks, "retries": retries, "enable.idempotence": mode != "plain", "linger.ms": 0}
settings |= {"socket.timeout.ms": 1000, "request.timeout.ms": 700, "message.timeout.ms": 2500}
producer = Producer(CLUSTER | settings | ({"transactional.id": "x"} if mode == "transactional" else {}))


def say(line):
    os.write(1, f"{line}\n".encode())


def delivered(error, record):
    value = record.value().decode()
    say(f"failed {value}" if error else f"acked {value} {-1 if record.offset() is None else record.offset()}")


def deliver():
    while True:
        try:
            producer.poll(0.1)
        except (KafkaException, SystemError):  # A fatal error; the sends report it too.
            pass


def consume(closing):
    settings = {"client.id": "reader", "group.id": "g", "auto.offset.reset": reset, "isolation.level": isolation, "fetch.wait.max.ms": 100}
    settings |= {"session.timeout.ms": 2000, "heartbeat.interval.ms": 300, "auto.commit.interval.ms": 1000, "fetch.error.backoff.ms": 100}
    consumer = Consumer(CLUSTER | settings)
    consumer.subscribe(["t"])
    while (record := consumer.poll(0.1)) or not closing.is_set():
        if record and not record.error():
            say(f"read {record.partition()} {record.offset()} {record.value().decode()}")
    consumer.close()


def start_consumer():
    closing = threading.Event()
    threading.Thread(target=consume, args=[closing], daemon=True).start()
    return closing


if mode == "transactional":
    producer.init_transactions(20)
threading.Thread(target=deliver, daemon=True).start()
closing = start_consumer()
say("ready")
for line in sys.stdin:
    verb, *words = line.split()
    try:
        if verb == "send":
            producer.produce("t", partition=int(words[0]), key=None if words[1] == "-" else words[1], value=words[2], on_delivery=delivered)
        elif verb == "rejoin":
            closing.set()
            closing = start_consumer()
        else:
            producer.begin_transaction() if verb == "begin" else getattr(producer, f"{verb}_transaction")(3)
            say(f"{verb} ok")
    except (KafkaException, SystemError):
        say(f"failed {words[2]}" if verb == "send" else f"{verb} failed")
os._exit(0)

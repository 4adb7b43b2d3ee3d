"""The second test fails on purpose, to show a report."""

import pytest
from confluent_kafka import Producer

pytestmark = pytest.mark.kafka("""
cluster brokers=3 broker.session.timeout.ms=1000 broker.heartbeat.interval.ms=200
topic orders replicas=1,2,3
""")


def send(producer, order):
    producer.produce("orders", order)
    assert producer.flush(30) == 0


def test_orders_survive_the_death_of_their_leader(kafka):
    producer = Producer({"bootstrap.servers": kafka.bootstrap_servers, "enable.idempotence": True})
    send(producer, "first")
    kafka.kill("leader:orders-0")
    send(producer, "second")
    assert [record.value for record in kafka.records("orders")] == [b"first", b"second"]


def test_acks_1_loses_an_order(kafka):
    producer = Producer({"bootstrap.servers": kafka.bootstrap_servers, "acks": 1})
    kafka.cut(1, 2)
    kafka.cut(1, 3)
    send(producer, "first")
    kafka.kill(1)

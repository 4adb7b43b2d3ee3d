"""A sample shop's billing service: consumes the orders that Checkout.java writes, and produces a payment for each."""

import sys

from confluent_kafka import Consumer, Producer

cluster = {"bootstrap.servers": sys.argv[1], "client.id": "billing"}
producer = Producer(cluster)
consumer = Consumer({**cluster, "group.id": "billing", "auto.offset.reset": "earliest"})
consumer.subscribe(["orders"])
while True:
    order = consumer.poll(0.1)
    producer.poll(0)
    if order and not order.error():
        producer.produce("payments", key=order.key(), value=order.value())

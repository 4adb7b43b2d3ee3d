"""Writes with librdkafka and the security settings of each input line. tests/clients/README.md describes the lines."""

import sys
import time

from confluent_kafka import Producer


def attempt(bootstrap, mechanism, password, trusted, own, seconds):
    errors = []
    settings = {"bootstrap.servers": bootstrap, "message.timeout.ms": 10_000, "error_cb": errors.append}
    settings["security.protocol"] = ("SASL_" if mechanism != "-" else "") + ("SSL" if trusted != "-" else "PLAINTEXT")
    if mechanism != "-":
        settings |= {"sasl.mechanism": mechanism, "sasl.username": "alice", "sasl.password": password}
    if trusted != "-":
        settings["ssl.ca.location"] = f"{trusted}/ca.pem"
    if own != "-":
        settings |= {"ssl.certificate.location": f"{own}/client.pem", "ssl.key.location": f"{own}/client.key"}
    producer, end = Producer(settings), time.monotonic() + int(seconds)
    while not errors:
        producer.produce("orders", "order", on_delivery=lambda error, _: error and errors.append(error))
        while producer.flush(0.05) and not errors:
            pass
        if time.monotonic() > end:
            break
        time.sleep(0.1)
    producer.purge()
    return f"refused {errors[0]}" if errors else "ok"


for line in sys.stdin:
    print(attempt(*line.split()), flush=True)

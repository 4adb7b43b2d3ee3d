"""An account's events must stay in order. Bug: the producer retries without idempotence."""
import time, kit

kit.topics(events=1)
p = kit.producer({"enable.idempotence": kit.MENDED})
for i in range(30):
    p.produce("events", key="account", value=str(i))
    time.sleep(0.01) if i else p.flush(kit.LIMIT)
p.flush(kit.LIMIT)
events = list(dict.fromkeys(kit.stored_soon("events", range(30))))  # The readers ignore duplicates.
if events != sorted(events):
    kit.end(1, f"out of order: {events}")
kit.judge(range(30), events)

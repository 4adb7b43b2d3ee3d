"""A correct consumer that reads while orders arrive. librdkafka 2.2.0 stops reading after two leader changes (its issue 4425)."""
import threading, time, kit

kit.topics(orders=1)
c, seen, deadline = kit.consumer("billing"), set(), time.time() + 25
c.subscribe(["orders"])


def checkout():
    p = kit.producer({"client.id": "seed"})
    for i in range(40):
        p.produce("orders", key=f"k{i % 8}", value=str(i))
        time.sleep(0.1)
    p.flush(kit.LIMIT)


threading.Thread(target=checkout).start()
while len(seen) < 40 and time.time() < deadline:
    if (m := c.poll(0.05)) is not None and not m.error():
        seen.add(int(m.value()))
kit.judge(range(40), seen)

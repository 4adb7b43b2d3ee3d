"""Billing parses each batch and writes its invoices. Bug: one record that can't be parsed ends the consumer."""
import time, kit


def parse(m):
    try:
        return [int(m.value())]
    except (TypeError, ValueError):
        if not kit.MENDED:
            raise
        return []


kit.topics(orders=1)
orders, done, c = kit.seed("orders", 35), [], kit.consumer("billing")
for batch in kit.batches(c, "orders"):
    for order in [order for m in batch for order in parse(m)]:
        time.sleep(0.01)
        done.append(order)
    kit.commit(c)
c.close()
kit.judge(orders, done)

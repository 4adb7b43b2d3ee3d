"""Checkout publishes each order in a transaction, and retries. Bug: it keeps its producer after a fatal error."""
import time, kit


def connect():
    p = kit.producer({"transactional.id": "checkout-tx"})
    p.init_transactions(kit.LIMIT)
    return p


kit.topics(orders=1)
p = connect()
for i in range(10):
    for attempt in range(5):
        try:
            p.begin_transaction()
            p.produce("orders", key=f"k{i % 8}", value=str(i))
            p.commit_transaction(kit.LIMIT)
            break
        except kit.KafkaException as e:
            if e.args[0].txn_requires_abort() and not kit.MENDED:
                p.abort_transaction(kit.LIMIT)
            elif kit.MENDED:
                p = connect()
    time.sleep(0.05)
kit.judge(range(10), kit.stored_soon("orders", range(10)))

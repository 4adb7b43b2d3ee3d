"""Exactly-once step from orders to invoices. Bug: it commits the offset of the last record, and not that of the next one."""
import time, kit


def service():
    c, p = kit.consumer("billing"), kit.producer({"transactional.id": "billing-tx", "transaction.timeout.ms": 10000})
    p.init_transactions()
    for batch in kit.batches(c, "orders"):
        time.sleep(0.05)
        p.begin_transaction()  # After any error the service exits, and the supervisor restarts it.
        for m in batch:
            p.produce("invoices", key=m.key(), value=m.value())
        offset = batch[-1].offset() + (1 if kit.MENDED else 0)
        p.send_offsets_to_transaction([kit.TopicPartition("orders", 0, offset)], c.consumer_group_metadata(), 8)
        p.commit_transaction(8)
    c.close()


def test():
    kit.topics(orders=1, invoices=1)
    orders = kit.seed("orders", 40)
    kit.supervise()
    kit.judge(orders, kit.stored_soon("invoices", orders), twice_is_harm=True)


kit.main(service, test)

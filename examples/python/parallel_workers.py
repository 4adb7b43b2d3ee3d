"""Billing hands orders to a pool of workers. Bug: it commits the highest finished offset, although earlier ones are unfinished."""
import time, kit
from concurrent.futures import ThreadPoolExecutor, as_completed


def work(m):
    time.sleep(0.15 if m.offset() % 10 == 0 else 0.01)
    with kit.db() as db:
        db.execute("insert or ignore into done values (?)", (int(m.value()),))
    return m


def service():
    c, pool = kit.consumer("billing"), ThreadPoolExecutor(4)
    for batch in kit.batches(c, "orders"):
        unfinished, highest, committed = {m.offset() for m in batch}, 0, batch[0].offset()
        for future in as_completed([pool.submit(work, m) for m in batch]):
            unfinished.remove(future.result().offset())
            highest = max(highest, future.result().offset())
            offset = min(unfinished, default=highest + 1) if kit.MENDED else highest + 1
            if offset > committed:
                committed = offset
                c.commit(offsets=[kit.TopicPartition("orders", 0, offset)])
    c.close()


def test():
    kit.topics(orders=1)
    orders = kit.seed("orders", 30)
    kit.supervise()
    kit.judge(orders, kit.column("select id from done"))


kit.main(service, test)

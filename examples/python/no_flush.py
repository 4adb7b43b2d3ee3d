"""A relay copies orders to an archive. Bug: on SIGTERM it commits what it has read, without waiting for its writes."""
import signal, time, kit


def service():
    c, p, stopping, failed = kit.consumer("relay"), kit.producer(), [], []
    signal.signal(signal.SIGTERM, lambda *_: stopping.append(True))
    for batch in kit.batches(c, "orders"):
        time.sleep(0.05)
        for m in batch:
            p.produce("archive", key=m.key(), value=m.value(), on_delivery=lambda e, _: e and failed.append(e))
        while p.flush(0.01) and (kit.MENDED or not stopping):
            pass
        if failed:
            kit.os._exit(1)
        kit.commit(c)
        if stopping:
            c.close()
            kit.os._exit(143)
    c.close()


def test():
    kit.topics(orders=1, archive=1)
    orders = kit.seed("orders", 40)
    kit.supervise()
    kit.judge(orders, kit.stored("archive"))


kit.main(service, test)

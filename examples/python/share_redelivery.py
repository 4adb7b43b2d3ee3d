"""A share consumer charges a card (SQLite) and then acknowledges. Bug: the charge is not idempotent, so a redelivery charges twice."""
import time, kit
from confluent_kafka import ShareConsumer
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource

COUNT = 40


def service():
    c, db = ShareConsumer({**kit.BASE, "client.id": "app", "group.id": "billing", "max.poll.records": 10}), kit.db()
    c.subscribe(["orders"])
    last_work = time.time()
    # Each poll acknowledges the records of the previous one. A share consumer is not told that it has reached the end.
    while len(kit.column("select id from done")) < COUNT or time.time() - last_work < 1:
        for m in c.poll(0.05) or []:
            time.sleep(0.01)
            with db:
                new = db.execute("insert or ignore into done values (?)", (int(m.value()),)).rowcount
                if new or not kit.MENDED:
                    db.execute("insert into charges values (?)", (int(m.value()),))
            last_work = time.time()
    c.close()


def test():
    kit.topics(orders=2)
    admin = AdminClient({**kit.BASE, "client.id": "seed"})
    reset = ConfigEntry("share.auto.offset.reset", "earliest", incremental_operation=AlterConfigOpType.SET)
    for future in admin.incremental_alter_configs([ConfigResource("GROUP", "billing", incremental_configs=[reset])]).values():
        future.result()
    kit.db().execute("create table charges(id)")
    orders = kit.seed("orders", COUNT)
    kit.supervise()
    kit.judge(orders, kit.column("select id from charges"), twice_is_harm=True)


kit.main(service, test)

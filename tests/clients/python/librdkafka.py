"""Tests the cluster with librdkafka, through confluent-kafka."""

import threading
from importlib.metadata import version

import confluent_kafka
from confluent_kafka import Consumer, ConsumerGroupTopicPartitions, Producer, ShareConsumer, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewPartitions, NewTopic, OffsetSpec
from steps import BOOTSTRAP, FAULT_TOPIC, HOUR_AGO, RECORDS, check, eventually, input_records, new_name, report, run

CLUSTER = {"bootstrap.servers": BOOTSTRAP, "client.id": "librdkafka"}
FROM_START = {"auto.offset.reset": "earliest", "enable.auto.commit": False, "heartbeat.interval.ms": 500}
admin = AdminClient(CLUSTER)


def wait(futures):
    """Returns the results of an admin request, or raises its first error."""
    return [future.result() for future in futures.values()]


def new_topic():
    topic = new_name("librdkafka")
    wait(admin.create_topics([NewTopic(topic, 3)]))
    eventually(lambda: partition_count(topic) == 3)
    return topic


def partition_count(topic):
    found = admin.list_topics().topics.get(topic)
    return found and len(found.partitions)


def partitions(topic, offset=0):
    return [TopicPartition(topic, partition, offset) for partition in range(3)]


def send(producer, topic):
    errors = []
    for key, value in RECORDS:
        producer.produce(topic, value, key, headers={"from": "librdkafka"}, on_delivery=lambda error, _: error and errors.append(error))
    assert producer.flush(30) == 0 and not errors, errors


def write(topic, **config):
    send(Producer(CLUSTER | config), topic)


def read(consumers, count=len(RECORDS)):
    records = []
    while len(records) < count:
        for consumer in consumers:
            for message in consumer.consume(count, 0.1):
                assert not message.error(), message.error()
                assert message.headers() == [("from", b"librdkafka")], message.headers()
                records.append((message.key().decode(), message.value().decode()))
    return records


def read_all(topic):
    consumer = Consumer(CLUSTER | FROM_START | {"group.id": "unused", "isolation.level": "read_committed"})
    consumer.assign(partitions(topic))
    records = read([consumer])
    consumer.close()
    return records


def topics():
    topic = new_topic()
    wait(admin.create_partitions([NewPartitions(topic, 5)]))
    eventually(lambda: partition_count(topic) == 5)
    wait(admin.delete_topics([topic]))
    eventually(lambda: partition_count(topic) is None)
    return "created, extended and deleted"


def configs():
    topic = ConfigResource(ConfigResource.Type.TOPIC, new_topic())
    change = ConfigEntry("retention.ms", "3600000", incremental_operation=AlterConfigOpType.SET)
    wait(admin.incremental_alter_configs([ConfigResource(topic.restype, topic.name, incremental_configs=[change])]))
    eventually(lambda: wait(admin.describe_configs([topic]))[0]["retention.ms"].value == "3600000")
    return "retention.ms=3600000"


def idempotent():
    topic = new_topic()
    write(topic, **{"enable.idempotence": True})
    check(read_all(topic))
    return f"{len(RECORDS)} records"


def compressed():
    codecs = ["gzip", "snappy", "lz4", "zstd"]
    for codec in codecs:
        topic = new_topic()
        write(topic, **{"compression.type": codec})
        check(read_all(topic))
    return ", ".join(codecs)


def transactions():
    """Copies a topic twice: the first copy is aborted, the second is committed."""
    source, target, group = new_topic(), new_topic(), new_name("librdkafka")
    write(source)
    consumer = Consumer(CLUSTER | FROM_START | {"group.id": group})
    consumer.subscribe([source])
    check(read([consumer]))
    producer = Producer(CLUSTER | {"transactional.id": group})
    producer.init_transactions()
    for end in (producer.abort_transaction, producer.commit_transaction):
        producer.begin_transaction()
        send(producer, target)
        producer.send_offsets_to_transaction(consumer.position(partitions(source)), consumer.consumer_group_metadata())
        end()
    check(read_all(target))
    assert sum(partition.offset for partition in consumer.committed(partitions(source))) == len(RECORDS)
    consumer.close()
    return "aborted one copy, committed the other with its offsets"


def share_work(protocol):
    """Two members consume a topic, and a third resumes from their committed offsets."""
    topic, group = new_topic(), new_name("librdkafka")
    config = CLUSTER | FROM_START | {"group.id": group, "group.protocol": protocol}
    if protocol == "consumer":
        del config["heartbeat.interval.ms"]  # the broker sets the interval in this protocol
    members = [Consumer(config), Consumer(config)]
    for member in members:
        member.subscribe([topic])
    while not all(member.assignment() for member in members):
        for member in members:
            member.poll(0.1)
    write(topic)
    check(read(members))
    for member in members:
        member.commit(asynchronous=False)
        member.close()
    write(topic)
    last = Consumer(config)
    last.subscribe([topic])
    check(read([last]))
    last.close()
    return "two members, then a third that resumed"


def classic_group():
    return share_work("classic")


def consumer_group():
    return share_work("consumer")


def share_group():
    topic, group = new_topic(), ConfigResource(ConfigResource.Type.GROUP, new_name("librdkafka"))
    change = ConfigEntry("share.auto.offset.reset", "earliest", incremental_operation=AlterConfigOpType.SET)
    wait(admin.incremental_alter_configs([ConfigResource(group.restype, group.name, incremental_configs=[change])]))
    write(topic)
    records = []
    with ShareConsumer(CLUSTER | {"group.id": group.name}) as consumer:
        consumer.subscribe([topic])
        while len(records) < len(RECORDS):
            records += [(message.key().decode(), message.value().decode()) for message in consumer.poll(1.0)]
            consumer.commit_sync()
    check(records)
    return f"acknowledged {len(records)} records"


def groups():
    """Resets a group's offsets to 0, and deletes the group."""
    topic, group = new_topic(), new_name("librdkafka")
    consumer = Consumer(CLUSTER | {"group.id": group})
    consumer.commit(offsets=partitions(topic, 7), asynchronous=False)
    consumer.close()
    assert group in [listed.group_id for listed in admin.list_consumer_groups().result().valid]
    [described] = wait(admin.describe_consumer_groups([group]))
    assert described.state.name == "EMPTY", described.state
    wait(admin.alter_consumer_group_offsets([ConsumerGroupTopicPartitions(group, partitions(topic, 0))]))
    [found] = wait(admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions(group)]))
    assert [partition.offset for partition in found.topic_partitions] == [0, 0, 0]
    wait(admin.delete_consumer_groups([group]))
    assert group not in [listed.group_id for listed in admin.list_consumer_groups().result().valid]
    return "listed, described, reset and deleted"


def offsets():
    """Finds offsets by time, and deletes records."""
    topic = new_topic()
    producer = Producer(CLUSTER)
    for second in range(10):
        producer.produce(topic, "value", partition=0, timestamp=HOUR_AGO + second * 1000)
    producer.flush()
    partition = TopicPartition(topic, 0)

    def find(spec):
        return wait(admin.list_offsets({partition: spec}))[0].offset

    assert find(OffsetSpec.for_timestamp(HOUR_AGO + 3500)) == 4
    wait(admin.delete_records([TopicPartition(topic, 0, 6)]))
    assert (find(OffsetSpec.earliest()), find(OffsetSpec.latest())) == (6, 10)
    return "found by timestamp, deleted records"


def produce_input():
    producer = Producer(CLUSTER | {"enable.idempotence": True})

    def on_delivery(error, message):
        report("error", error) if error else report("acked", message.partition(), message.value().decode())

    def serve_callbacks():
        while True:
            producer.poll(1)

    threading.Thread(target=serve_callbacks, daemon=True).start()
    for partition, number in input_records():
        producer.produce(FAULT_TOPIC, number, partition=partition, on_delivery=on_delivery)


def consume():
    consumer = Consumer(CLUSTER | {"group.id": FAULT_TOPIC, "auto.offset.reset": "earliest"})
    consumer.subscribe([FAULT_TOPIC])
    while True:
        for message in consumer.consume(1000, 0.1):
            assert not message.error(), message.error()
            report("read", message.partition(), message.value().decode(), message.offset())


run(
    f"confluent-kafka {version('confluent-kafka')} (librdkafka {confluent_kafka.libversion()[0]})",
    topics, configs, idempotent, compressed, transactions, classic_group, consumer_group, share_group, groups, offsets,
    during_faults=[produce_input, consume],
)  # fmt: skip

"""Tests the cluster with kafka-python."""

import traceback

import kafka
from kafka import KafkaAdminClient, KafkaConsumer, KafkaProducer, TopicPartition
from kafka.admin import ConfigResource, ConfigResourceType, OffsetSpec, OffsetTimestamp
from kafka.errors import KafkaConnectionError, UnknownBrokerIdError
from kafka.structs import OffsetAndMetadata
from steps import BOOTSTRAP, FAULT_TOPIC, HOUR_AGO, RECORDS, check, eventually, input_records, new_name, report, run

CLUSTER = {"bootstrap_servers": BOOTSTRAP.split(","), "client_id": "kafka-python"}
FROM_START = {"auto_offset_reset": "earliest", "enable_auto_commit": False, "heartbeat_interval_ms": 500}
admin = KafkaAdminClient(**CLUSTER)


def new_topic():
    topic = new_name("kafka-python")
    admin.create_topics({topic: {"num_partitions": 3}}, wait_for_metadata=True)
    return topic


def partitions(topic):
    return [TopicPartition(topic, partition) for partition in range(3)]


def send(producer, topic):
    sent = [producer.send(topic, value.encode(), key.encode(), headers=[("from", b"kafka-python")]) for key, value in RECORDS]
    producer.flush()
    for record in sent:
        record.get()


def write(topic, **config):
    producer = KafkaProducer(**CLUSTER, **config)
    send(producer, topic)
    producer.close()


def member_of(group, topic, **config):
    consumer = KafkaConsumer(topic, group_id=group, **CLUSTER, **FROM_START | config)
    # Fetch the metadata first, or the consumer joins twice. If poll() times out during the second SyncGroup, kafka-python 3.0.13 never
    # applies its assignment.
    consumer.partitions_for_topic(topic)
    return consumer


def read(consumer):
    records = []
    while len(records) < len(RECORDS):
        for record in (record for batch in consumer.poll(100).values() for record in batch):
            assert list(record.headers) == [("from", b"kafka-python")], record.headers
            records.append((record.key.decode(), record.value.decode()))
    return records


def read_all(topic):
    consumer = KafkaConsumer(**CLUSTER, **FROM_START, isolation_level="read_committed")
    consumer.assign(partitions(topic))
    records = read(consumer)
    consumer.close()
    return records


def topics():
    topic = new_topic()
    admin.create_partitions({topic: 5})
    eventually(lambda: len(admin.describe_topics([topic])[0]["partitions"]) == 5)
    admin.delete_topics([topic])
    eventually(lambda: topic not in admin.list_topics())
    return "created, extended and deleted"


def configs():
    topic = new_topic()
    admin.alter_configs([ConfigResource(ConfigResourceType.TOPIC, topic, {"retention.ms": "3600000"})])

    def changed():
        found = admin.describe_configs([ConfigResource(ConfigResourceType.TOPIC, topic)])
        return found["topic"][topic].get("retention.ms", {}).get("value") == "3600000"

    eventually(changed)
    return "retention.ms=3600000"


def idempotent():
    topic = new_topic()
    write(topic, enable_idempotence=True)
    check(read_all(topic))
    return f"{len(RECORDS)} records"


def compressed():
    codecs = ["gzip", "snappy", "lz4", "zstd"]
    for codec in codecs:
        topic = new_topic()
        write(topic, compression_type=codec)
        check(read_all(topic))
    return ", ".join(codecs)


def transactions():
    """Copies a topic twice: the first copy is aborted, the second is committed."""
    source, target, group = new_topic(), new_topic(), new_name("kafka-python")
    write(source)
    consumer = member_of(group, source)
    check(read(consumer))
    producer = KafkaProducer(**CLUSTER, transactional_id=group)
    producer.init_transactions()
    offsets = {partition: OffsetAndMetadata(consumer.position(partition), "", -1) for partition in partitions(source)}
    for end in (producer.abort_transaction, producer.commit_transaction):
        producer.begin_transaction()
        send(producer, target)
        producer.send_offsets_to_transaction(offsets, consumer.group_metadata())
        end()
    check(read_all(target))
    assert sum(consumer.committed(partition) for partition in partitions(source)) == len(RECORDS)
    producer.close()
    consumer.close()
    return "aborted one copy, committed the other with its offsets"


def classic_group():
    """One member consumes a topic, and a second resumes from its committed offsets."""
    topic, group = new_topic(), new_name("kafka-python")
    for _ in range(2):
        write(topic)
        member = member_of(group, topic)
        check(read(member))
        member.commit()
        member.close()
    return "one member, then another that resumed"


def groups():
    """Resets a group's offsets to the earliest, and deletes the group."""
    topic, group = new_topic(), new_name("kafka-python")
    admin.alter_group_offsets(group, {partition: OffsetAndMetadata(7, "note", -1) for partition in partitions(topic)})
    assert group in [listed["group_id"] for listed in admin.list_groups()]
    assert admin.describe_groups([group])[group]["group_state"] == "Empty"
    assert {offset.metadata for offset in admin.list_group_offsets({group: None})[group].values()} == {"note"}
    admin.reset_group_offsets(group, {partition: OffsetSpec.EARLIEST for partition in partitions(topic)})
    assert [offset.offset for offset in admin.list_group_offsets({group: None})[group].values()] == [0, 0, 0]
    admin.delete_groups([group])
    assert group not in [listed["group_id"] for listed in admin.list_groups()]
    return "listed, described, reset and deleted"


def offsets():
    """Finds offsets by time, and deletes records."""
    partition = TopicPartition(new_topic(), 0)
    producer = KafkaProducer(**CLUSTER)
    for second in range(10):
        producer.send(partition.topic, b"value", partition=0, timestamp_ms=HOUR_AGO + second * 1000)
    producer.close()

    def find(spec):
        return admin.list_partition_offsets({partition: spec})[partition].offset

    assert find(OffsetTimestamp(HOUR_AGO + 3500)) == 4
    admin.delete_records({partition: 6})
    assert (find(OffsetSpec.EARLIEST), find(OffsetSpec.LATEST)) == (6, 10)
    return "found by timestamp, deleted records"


def produce_input():
    producer = KafkaProducer(**CLUSTER, enable_idempotence=True)
    for partition, number in input_records():
        sent = producer.send(FAULT_TOPIC, number.encode(), partition=partition)
        sent.add_callback(lambda number, stored: report("acked", stored.partition, number), number)
        sent.add_errback(lambda why: report("error", repr(why)))


def consume():
    while True:
        consumer = member_of(FAULT_TOPIC, FAULT_TOPIC, enable_auto_commit=True, session_timeout_ms=10_000)
        try:
            for record in consumer:
                report("read", record.partition, record.value.decode(), record.offset)
        except (UnknownBrokerIdError, KafkaConnectionError):
            # A Fetch response has named a new leader (KIP-951) that was down at the last metadata refresh. The client fetches from it
            # without waiting for its address, and after this error never fetches from it again. Only a new consumer recovers.
            # A refused connection can also escape from its search for the coordinator.
            traceback.print_exc()
            consumer.close()


run(
    f"kafka-python {kafka.__version__}",
    topics, configs, idempotent, compressed, transactions, classic_group, groups, offsets,
    during_faults=[produce_input, consume],
)  # fmt: skip

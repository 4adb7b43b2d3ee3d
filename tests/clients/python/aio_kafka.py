"""Tests the cluster with aiokafka."""

import asyncio
from contextlib import asynccontextmanager
from functools import partial

import aiokafka
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition
from aiokafka.admin import AIOKafkaAdminClient, NewPartitions, NewTopic, RecordsToDelete
from aiokafka.admin.config_resource import ConfigResource, ConfigResourceType
from steps import BOOTSTRAP, FAULT_TOPIC, HOUR_AGO, RECORDS, check, input_records, new_name, report, run

CLUSTER = {"bootstrap_servers": BOOTSTRAP.split(","), "client_id": "aiokafka"}
FROM_START = {"auto_offset_reset": "earliest", "enable_auto_commit": False, "heartbeat_interval_ms": 500}


@asynccontextmanager
async def admin_client():
    admin = AIOKafkaAdminClient(**CLUSTER)
    await admin.start()
    try:
        yield admin
    finally:
        await admin.close()


async def partition_count_is(admin, topic, count):
    """Polls until the topic has `count` partitions, because metadata changes reach the brokers asynchronously."""
    for _ in range(500):
        [found] = await admin.describe_topics([topic])
        if len(found["partitions"]) == count:
            return
        await asyncio.sleep(0.02)
    raise AssertionError(f"expected {count} partitions, found {found}")


async def new_topic():
    topic = new_name("aiokafka")
    async with admin_client() as admin:
        await admin.create_topics([NewTopic(topic, 3, 1)])
        await partition_count_is(admin, topic, 3)
    return topic


def partitions(topic):
    return [TopicPartition(topic, partition) for partition in range(3)]


async def send(producer, topic):
    sent = [await producer.send(topic, value.encode(), key.encode(), headers=[("from", b"aiokafka")]) for key, value in RECORDS]
    await asyncio.gather(*sent)


async def write(topic, **config):
    async with AIOKafkaProducer(**CLUSTER, **config) as producer:
        await send(producer, topic)


async def read(*consumers):
    records = []
    while len(records) < len(RECORDS):
        for consumer in consumers:
            for record in (record for batch in (await consumer.getmany(timeout_ms=100)).values() for record in batch):
                assert record.headers == (("from", b"aiokafka"),), record.headers
                records.append((record.key.decode(), record.value.decode()))
    return records


async def read_all(topic):
    consumer = AIOKafkaConsumer(**CLUSTER, **FROM_START, isolation_level="read_committed")
    consumer.assign(partitions(topic))
    async with consumer:
        return await read(consumer)


async def topics():
    topic = await new_topic()
    async with admin_client() as admin:
        await admin.create_partitions({topic: NewPartitions(5)})
        await partition_count_is(admin, topic, 5)
        await admin.delete_topics([topic])
        await partition_count_is(admin, topic, 0)
    return "created, extended and deleted"


async def configs():
    topic = await new_topic()
    async with admin_client() as admin:
        await admin.alter_configs([ConfigResource(ConfigResourceType.TOPIC, topic, {"retention.ms": "3600000"})])
        for _ in range(500):
            [found] = await admin.describe_configs([ConfigResource(ConfigResourceType.TOPIC, topic)])
            values = {name: value for name, value, *_ in found.resources[0][4]}
            if values["retention.ms"] == "3600000":
                return "retention.ms=3600000"
            await asyncio.sleep(0.02)
    raise AssertionError(values)


async def idempotent():
    topic = await new_topic()
    await write(topic, enable_idempotence=True)
    check(await read_all(topic))
    return f"{len(RECORDS)} records"


async def compressed():
    codecs = ["gzip", "snappy", "lz4", "zstd"]
    for codec in codecs:
        topic = await new_topic()
        await write(topic, compression_type=codec)
        check(await read_all(topic))
    return ", ".join(codecs)


async def transactions():
    """Copies a topic twice: the first copy is aborted, the second is committed."""
    source, target, group = await new_topic(), await new_topic(), new_name("aiokafka")
    await write(source)
    async with (
        AIOKafkaConsumer(source, group_id=group, **CLUSTER, **FROM_START) as consumer,
        AIOKafkaProducer(**CLUSTER, transactional_id=group) as producer,
    ):
        check(await read(consumer))
        offsets = {partition: await consumer.position(partition) for partition in partitions(source)}
        for end in (producer.abort_transaction, producer.commit_transaction):
            await producer.begin_transaction()
            await send(producer, target)
            await producer.send_offsets_to_transaction(offsets, group)
            await end()
        check(await read_all(target))
        assert sum([await consumer.committed(partition) for partition in partitions(source)]) == len(RECORDS)
    return "aborted one copy, committed the other with its offsets"


async def classic_group():
    """Two members consume a topic, and a third resumes from their committed offsets."""
    topic, group = await new_topic(), new_name("aiokafka")

    def member():
        return AIOKafkaConsumer(topic, group_id=group, **CLUSTER, **FROM_START)

    async with member() as one, member() as other:
        while not (one.assignment() and other.assignment() and one.assignment().isdisjoint(other.assignment())):
            await asyncio.sleep(0.1)
        await write(topic)
        check(await read(one, other))
        await one.commit()
        await other.commit()
    await write(topic)
    async with member() as last:
        check(await read(last))
    return "two members, then a third that resumed"


async def groups():
    topic, group = await new_topic(), new_name("aiokafka")
    consumer = AIOKafkaConsumer(group_id=group, **CLUSTER)
    consumer.assign(partitions(topic))
    async with consumer, admin_client() as admin:
        await consumer.commit({partition: (7, "note") for partition in partitions(topic)})
        assert group in [name for name, *_ in await admin.list_consumer_groups()]
        [described] = await admin.describe_consumer_groups([group])
        assert described.groups[0][:3] == (0, group, "Empty"), described
        committed = await admin.list_consumer_group_offsets(group)
        assert committed == {partition: (7, "note") for partition in partitions(topic)}, committed
    return "listed and described"


async def offsets():
    """Finds offsets by time, and deletes records."""
    partition = TopicPartition(await new_topic(), 0)
    async with AIOKafkaProducer(**CLUSTER) as producer:
        for second in range(10):
            await producer.send_and_wait(partition.topic, b"value", partition=0, timestamp_ms=HOUR_AGO + second * 1000)
    async with AIOKafkaConsumer(**CLUSTER) as consumer, admin_client() as admin:
        assert (await consumer.offsets_for_times({partition: HOUR_AGO + 3500}))[partition].offset == 4
        await admin.delete_records({partition: RecordsToDelete(before_offset=6)})
        assert await consumer.beginning_offsets([partition]) == {partition: 6}
        assert await consumer.end_offsets([partition]) == {partition: 10}
    return "found by timestamp, deleted records"


async def produce_input():
    def on_done(number, sent):
        report("error", repr(sent.exception())) if sent.exception() else report("acked", sent.result().partition, number)

    records = input_records()
    async with AIOKafkaProducer(**CLUSTER, enable_idempotence=True) as producer:
        while True:
            partition, number = await asyncio.to_thread(next, records)
            sent = await producer.send(FAULT_TOPIC, number.encode(), partition=partition)
            sent.add_done_callback(partial(on_done, number))


async def consume():
    async with AIOKafkaConsumer(FAULT_TOPIC, group_id=FAULT_TOPIC, auto_offset_reset="earliest", **CLUSTER) as consumer:
        async for record in consumer:
            report("read", record.partition, record.value.decode(), record.offset)


run(
    f"aiokafka {aiokafka.__version__}",
    topics, configs, idempotent, compressed, transactions, classic_group, groups, offsets,
    during_faults=[produce_input, consume],
)  # fmt: skip

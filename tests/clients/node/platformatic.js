// Tests the cluster with @platformatic/kafka.
import { setTimeout as sleep } from "node:timers/promises";
import * as kafka from "@platformatic/kafka";
import { brokers, check, eventually, hourAgo, newName, produceInput, records, run } from "./steps.js";

const cluster = { clientId: "platformatic", bootstrapBrokers: brokers };
const admin = new kafka.Admin({ ...cluster, metadataMaxAge: 0 });

async function newTopic() {
  const topic = newName("platformatic");
  await admin.createTopics({ topics: [topic], partitions: 3, replicas: -1 });
  await eventually(async () => (await partitionCount(topic)) === 3);
  return topic;
}

const partitionCount = async (topic) => (await admin.metadata({ topics: [topic], forceUpdate: true })).topics.get(topic).partitionsCount;

const copies = (topic) => ({ messages: records.map((record) => ({ topic, ...record, headers: { from: "platformatic" } })) });

const newProducer = (options) => new kafka.Producer({ ...cluster, serializers: kafka.stringSerializers, idempotent: true, ...options });

async function write(topic, options) {
  const producer = newProducer(options);
  await producer.send(copies(topic));
  await producer.close();
}

/** Starts a consumer in the group, and appends each message that it consumes to `read`. */
async function join(groupId, topic, read, options) {
  const common = { ...cluster, deserializers: kafka.stringDeserializers, maxWaitTime: 100, autocommit: false };
  const consumer = new kafka.Consumer({ ...common, groupId, ...options });
  const stream = await consumer.consume({ topics: [topic], mode: "committed", fallbackMode: "earliest" });
  stream.on("data", (message) => read.push(message));
  // Ignore errors after closing: a member that is closed during a rebalance reports a failed rejoin seconds later.
  consumer.on("error", (error) => {
    if (!consumer.closed) throw error;
  });
  consumer.stream = stream;
  return consumer;
}

async function leave(consumer) {
  await consumer.stream.close();
  await consumer.close();
}

/**
 * Waits until all records have been read, and returns the last message of each partition.
 *
 * Duplicates are removed by offset, because a group gets each record at least once. Other clients drop fetched records of partitions that
 * a rebalance has revoked in the meantime. This client delivers them, so two members can read the same records.
 */
async function readAll(read) {
  const distinct = () => [...new Map(read.map((message) => [`${message.partition}:${message.offset}`, message])).values()];
  await eventually(() => distinct().length >= records.length);
  const messages = distinct();
  for (const { headers } of messages) if (headers.get("from") !== "platformatic") throw new Error(`found headers ${[...headers]}`);
  check(messages.map(({ key, value }) => ({ key, value })));
  return new Map(messages.map((message) => [message.partition, message])).values();
}

async function checkTopic(topic) {
  const read = [];
  const consumer = await join(newName("platformatic"), topic, read, { isolationLevel: kafka.FetchIsolationLevels.READ_COMMITTED });
  await readAll(read);
  await leave(consumer);
}

async function topics() {
  const topic = await newTopic();
  await admin.createPartitions({ topics: [{ name: topic, count: 5 }] });
  await eventually(async () => (await partitionCount(topic)) === 5);
  await admin.deleteTopics({ topics: [topic] });
  await eventually(async () => !(await admin.listTopics()).includes(topic));
  return "created, extended and deleted";
}

async function configs() {
  const resource = { resourceType: kafka.ConfigResourceTypes.TOPIC, resourceName: await newTopic() };
  const change = { name: "retention.ms", configOperation: kafka.IncrementalAlterConfigOperationTypes.SET, value: "3600000" };
  await admin.incrementalAlterConfigs({ resources: [{ ...resource, configs: [change] }] });
  await eventually(async () => {
    const [found] = await admin.describeConfigs({ resources: [{ ...resource, configurationKeys: ["retention.ms"] }] });
    return found.configs[0].value === "3600000";
  });
  return "retention.ms=3600000";
}

async function idempotent() {
  const topic = await newTopic();
  await write(topic);
  await checkTopic(topic);
  return `${records.length} records`;
}

/** Tests every available compression codec. zstd needs Node.js 22.15. */
async function compressed() {
  const codecs = Object.keys(kafka.compressionsAlgorithms).filter((codec) => codec !== "none" && kafka.compressionsAlgorithms[codec].available);
  for (const compression of codecs) {
    const topic = await newTopic();
    await write(topic, { compression });
    await checkTopic(topic);
  }
  return codecs.join(", ");
}

/** Copies a topic twice: the first copy is aborted, the second is committed. */
async function transactions() {
  const [source, target, group, read] = [await newTopic(), await newTopic(), newName("platformatic"), []];
  await write(source);
  const consumer = await join(group, source, read);
  const last = [...(await readAll(read))];
  const producer = newProducer({ transactionalId: group });
  for (const end of ["abort", "commit"]) {
    const transaction = await producer.beginTransaction();
    await transaction.send(copies(target));
    await transaction.addConsumer(consumer);
    for (const message of last) await transaction.addOffset(message);
    await transaction[end]();
  }
  await checkTopic(target);
  const [found] = await admin.listConsumerGroupOffsets({ groups: [group] });
  const committed = found.topics[0].partitions.reduce((sum, { committedOffset }) => sum + Number(committedOffset), 0);
  if (committed !== records.length) throw new Error(`found ${committed} committed, expected ${records.length}`);
  await producer.close();
  await leave(consumer);
  return "aborted one copy, committed the other with its offsets";
}

/** Two members consume a topic, and a third resumes from their committed offsets. */
async function shareWork(options) {
  const [topic, group, read, rest] = [await newTopic(), newName("platformatic"), [], []];
  const members = [await join(group, topic, read, options), await join(group, topic, read, options)];
  const count = ({ assignments }) => assignments?.find((assigned) => assigned.topic === topic)?.partitions.length ?? 0;
  await eventually(() => members.every((member) => count(member) > 0 && count(member) < 3));
  await write(topic);
  for (const message of await readAll(read)) await message.commit();
  for (const member of members) await leave(member);
  await write(topic);
  const last = await join(group, topic, rest, options);
  await readAll(rest);
  await leave(last);
  return "two members, then a third that resumed";
}

const classic_group = () => shareWork({ heartbeatInterval: 500 });
const consumer_group = () => shareWork({ groupProtocol: "consumer" });

/** Resets a group's offset to 0, and deletes the group. */
async function groups() {
  const [topic, group] = [await newTopic(), newName("platformatic")];
  for (const offset of [7n, 0n]) {
    await admin.alterConsumerGroupOffsets({ groupId: group, topics: [{ name: topic, partitionOffsets: [{ partition: 2, offset }] }] });
    const [found] = await admin.listConsumerGroupOffsets({ groups: [group] });
    if (found.topics[0].partitions[0].committedOffset !== offset) throw new Error(`expected ${offset}, found ${found.topics[0].partitions}`);
  }
  const described = (await admin.describeGroups({ groups: [group] })).get(group);
  if (described.state !== "EMPTY") throw new Error(described.state);
  await admin.deleteGroups({ groups: [group] });
  if ((await admin.listGroups()).has(group)) throw new Error(`${group} is still there`);
  return "described, reset and deleted";
}

/** Finds offsets by time, and deletes records. */
async function offsets() {
  const topic = await newTopic();
  const producer = newProducer();
  const timestamps = Array.from({ length: 10 }, (_, i) => BigInt(hourAgo + i * 1000));
  await producer.send({ messages: timestamps.map((timestamp) => ({ topic, value: "value", partition: 0, timestamp })) });
  await producer.close();
  const find = async (timestamp) => {
    const [found] = await admin.listOffsets({ topics: [{ name: topic, partitions: [{ partitionIndex: 0, timestamp }] }] });
    return found.partitions[0].offset;
  };
  const byTime = await find(BigInt(hourAgo + 3500));
  if (byTime !== 4n) throw new Error(`found offset ${byTime} by time, expected 4`);
  await admin.deleteRecords({ topics: [{ name: topic, partitions: [{ partition: 0, offset: 6n }] }] });
  const ends = [await find(kafka.ListOffsetTimestamps.EARLIEST), await find(kafka.ListOffsetTimestamps.LATEST)];
  if (String(ends) !== "6,10") throw new Error(`found offsets ${ends}, expected 6 and 10`);
  return "found by timestamp, deleted records";
}

const inTime = (promise) => Promise.race([promise, sleep(5000).then(() => Promise.reject(new Error("no result within 5 s")))]);

/** Consumes the topic. After an error, a new consumer in a new group resumes at the next offsets. */
async function consumeForever(topic) {
  const offsets = Array.from({ length: 12 }, (_, partition) => ({ topic, partition, offset: 0n }));
  for (; ; await sleep(200)) {
    const options = { groupId: newName(topic), deserializers: kafka.stringDeserializers, maxWaitTime: 500, autocommit: false, retries: 0 };
    const consumer = new kafka.Consumer({ ...cluster, ...options });
    try {
      const stream = await inTime(consumer.consume({ topics: [topic], mode: "manual", offsets }));
      for (const messages = stream[Symbol.asyncIterator](); ; ) {
        const { partition, value, offset } = (await inTime(messages.next())).value;
        console.log(`read ${partition} ${value} ${offset}`);
        offsets[partition].offset = offset + 1n;
      }
    } catch (why) {
      console.error(why);
      consumer.close(true).catch(console.error);
    }
  }
}

/**
 * Replaces the producer or the consumer after each error, because this client doesn't follow a leader that moves. It retries only at the
 * old leader, can't parse the tagged field that names the new one (KIP-951), and throws from its callbacks when a broker is down.
 */
async function runThroughFaults(topic) {
  process.removeAllListeners("uncaughtException").on("uncaughtException", console.error);
  consumeForever(topic);
  let producer;
  await produceInput(async (messages) => {
    for (; ; await sleep(200)) {
      producer ??= newProducer({ idempotent: false, retries: 0 });
      try {
        // send() ignores the acks of the producer's options, and its default is 1.
        return await inTime(producer.send({ acks: kafka.ProduceAcks.ALL, messages: messages.map((message) => ({ topic, ...message })) }));
      } catch (why) {
        console.error(why);
        producer.close(true).catch(console.error);
        producer = undefined;
      }
    }
  });
}

const steps = { topics, configs, idempotent, compressed, transactions, classic_group, consumer_group, groups, offsets };
await run("@platformatic/kafka", steps, runThroughFaults);

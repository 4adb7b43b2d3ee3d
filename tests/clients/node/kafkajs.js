// Tests the cluster with KafkaJS, whose only built-in compression codec is gzip.
import kafkajs from "kafkajs";
import { brokers, check, eventually, hourAgo, newName, produceInput, records, reportError, run } from "./steps.js";

const { CompressionTypes, ConfigResourceTypes, Kafka, Partitioners, logLevel } = kafkajs;
const kafka = new Kafka({ clientId: "kafkajs", brokers, logLevel: logLevel.NOTHING });
const admin = kafka.admin();
await admin.connect();

async function newTopic() {
  const topic = newName("kafkajs");
  // KafkaJS can wait for the leaders itself, but fails if the broker doesn't know the topic yet.
  await admin.createTopics({ topics: [{ topic, numPartitions: 3 }], waitForLeaders: false });
  await eventually(async () => (await partitionCount(topic).catch(() => 0)) === 3);
  return topic;
}

const copies = (topic) => ({ topic, messages: records.map((record) => ({ ...record, headers: { from: "kafkajs" } })) });

async function write(topic, { compression, ...options } = {}) {
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner, ...options });
  await producer.connect();
  await producer.send({ ...copies(topic), compression });
  await producer.disconnect();
}

/** Starts a consumer, waits until it has joined the group, and appends each message that it consumes to `read`. */
async function join(groupId, topic, read) {
  const consumer = kafka.consumer({ groupId, heartbeatInterval: 500, maxWaitTimeInMs: 100 });
  await consumer.connect();
  await consumer.subscribe({ topic, fromBeginning: true });
  consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => (consumer.partitions = payload.memberAssignment[topic] ?? []));
  await consumer.run({ eachMessage: async ({ message }) => read.push(message) });
  await eventually(() => consumer.partitions);
  return consumer;
}

async function readAll(read) {
  await eventually(() => read.length >= records.length);
  for (const { headers } of read) if (String(headers.from) !== "kafkajs") throw new Error(`found headers ${JSON.stringify(headers)}`);
  check(read.splice(0).map(({ key, value }) => ({ key: String(key), value: String(value) })));
}

async function checkTopic(topic) {
  const read = [];
  const consumer = await join(newName("kafkajs"), topic, read);
  await readAll(read);
  await consumer.disconnect();
}

const partitionCount = async (topic) => (await admin.fetchTopicMetadata({ topics: [topic] })).topics[0].partitions.length;

async function topics() {
  const topic = await newTopic();
  await admin.createPartitions({ topicPartitions: [{ topic, count: 5 }] });
  await eventually(async () => (await partitionCount(topic)) === 5);
  await admin.deleteTopics({ topics: [topic] });
  await eventually(async () => !(await admin.listTopics()).includes(topic));
  return "created, extended and deleted";
}

async function configs() {
  const resource = { type: ConfigResourceTypes.TOPIC, name: await newTopic() };
  await admin.alterConfigs({ resources: [{ ...resource, configEntries: [{ name: "retention.ms", value: "3600000" }] }] });
  await eventually(async () => {
    const found = await admin.describeConfigs({ resources: [{ ...resource, configNames: ["retention.ms"] }] });
    return found.resources[0].configEntries[0].configValue === "3600000";
  });
  return "retention.ms=3600000";
}

async function idempotent() {
  const topic = await newTopic();
  await write(topic, { idempotent: true });
  await checkTopic(topic);
  return `${records.length} records`;
}

async function compressed() {
  const topic = await newTopic();
  await write(topic, { compression: CompressionTypes.GZIP });
  await checkTopic(topic);
  return "gzip";
}

/** Writes all records twice in transactions: the first is aborted, the second is committed. */
async function transactions() {
  const [topic, group] = [await newTopic(), newName("kafkajs")];
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner, transactionalId: group, maxInFlightRequests: 1 });
  await producer.connect();
  for (const end of ["abort", "commit"]) {
    const transaction = await producer.transaction();
    await transaction.send(copies(topic));
    await transaction.sendOffsets({ consumerGroupId: group, topics: [{ topic, partitions: [{ partition: 1, offset: "7" }] }] });
    await transaction[end]();
  }
  await producer.disconnect();
  await checkTopic(topic);
  const [committed] = await admin.fetchOffsets({ groupId: group, topics: [topic] });
  if (committed.partitions.find(({ partition }) => partition === 1).offset !== "7") throw new Error(JSON.stringify(committed));
  return "aborted one copy, committed the other with its offsets";
}

/** Two members consume a topic, and a third resumes from their committed offsets. */
async function classic_group() {
  const [topic, group, read] = [await newTopic(), newName("kafkajs"), []];
  const members = [await join(group, topic, read), await join(group, topic, read)];
  await eventually(() => members.every(({ partitions }) => partitions.length > 0 && partitions.length < 3));
  await write(topic);
  await readAll(read);
  for (const member of members) await member.disconnect();
  await write(topic);
  const last = await join(group, topic, read);
  await readAll(read);
  await last.disconnect();
  return "two members, then a third that resumed";
}

async function groups() {
  const [topic, groupId] = [await newTopic(), newName("kafkajs")];
  await admin.setOffsets({ groupId, topic, partitions: [{ partition: 2, offset: "7" }] }); // takes 5 s with any cluster
  const [{ partitions }] = await admin.fetchOffsets({ groupId, topics: [topic] });
  if (partitions.find(({ partition }) => partition === 2).offset !== "7") throw new Error(JSON.stringify(partitions));
  const { groups } = await admin.describeGroups([groupId]);
  if (groups[0].state !== "Empty") throw new Error(JSON.stringify(groups));
  await admin.deleteGroups([groupId]);
  if ((await admin.listGroups()).groups.some((listed) => listed.groupId === groupId)) throw new Error(`${groupId} is still there`);
  return "described, set and deleted";
}

/** Finds offsets by time, and deletes records. */
async function offsets() {
  const topic = await newTopic();
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  const messages = Array.from({ length: 10 }, (_, i) => ({ value: "value", partition: 0, timestamp: String(hourAgo + i * 1000) }));
  await producer.send({ topic, messages });
  await producer.disconnect();
  const first = (found) => found.find(({ partition }) => partition === 0);
  const byTime = first(await admin.fetchTopicOffsetsByTimestamp(topic, hourAgo + 3500));
  if (byTime.offset !== "4") throw new Error(JSON.stringify(byTime));
  await admin.deleteTopicRecords({ topic, partitions: [{ partition: 0, offset: "6" }] });
  const { low, high } = first(await admin.fetchTopicOffsets(topic));
  if (low !== "6" || high !== "10") throw new Error(`found offsets ${low} to ${high}`);
  return "found by timestamp, deleted records";
}

async function runThroughFaults(topic) {
  const retry = { maxRetryTime: 1000 };
  const consumer = kafka.consumer({ groupId: topic, maxWaitTimeInMs: 500, sessionTimeout: 6000, heartbeatInterval: 1000, retry });
  // KafkaJS restarts a consumer by itself after retriable errors. The new member waits until the session of the old one has expired.
  consumer.on(consumer.events.CRASH, ({ payload }) => (payload.restart ? console.error(payload.error) : reportError(payload.error)));
  await consumer.connect();
  await consumer.subscribe({ topic, fromBeginning: true });
  const eachMessage = async ({ partition, message }) => console.log(`read ${partition} ${message.value} ${message.offset}`);
  await consumer.run({ eachMessage });
  const createPartitioner = Partitioners.DefaultPartitioner;
  const producer = kafka.producer({ createPartitioner, idempotent: true, retry: { ...retry, retries: 60 } });
  await producer.connect();
  // One send() per partition. When a send() to several partitions is retried, KafkaJS skips the brokers that have already responded. It
  // silently drops the messages of a partition that has moved to one of them.
  await produceInput((messages) => Promise.all(messages.map((message) => producer.send({ topic, messages: [message] }))));
}

await run("kafkajs", { topics, configs, idempotent, compressed, transactions, classic_group, groups, offsets }, runThroughFaults);

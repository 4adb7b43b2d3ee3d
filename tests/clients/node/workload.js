// The workload of tests/checker with KafkaJS. Its README describes the arguments and the lines.
import { createInterface } from "node:readline";
import kafkajs from "kafkajs";

const [mode, acks, retries, reset, isolation] = process.argv.slice(2);
const retry = { initialRetryTime: 50, maxRetryTime: 200, retries: 5 };
const settings = { brokers: process.env.BOOTSTRAP_SERVERS.split(","), logLevel: kafkajs.logLevel.NOTHING, requestTimeout: 1000, retry };
const client = (clientId) => new kafkajs.Kafka({ ...settings, clientId });
process.on("unhandledRejection", console.error);

function startConsumer() {
  const timeouts = { sessionTimeout: 2000, rebalanceTimeout: 2000, heartbeatInterval: 300, maxWaitTimeInMs: 100, metadataMaxAge: 1000 };
  const consumer = client("reader").consumer({ groupId: "g", readUncommitted: isolation !== "read_committed", retry, ...timeouts });
  const eachMessage = async ({ partition, message }) => console.log(`read ${partition} ${message.offset} ${message.value}`);
  const subscribed = consumer.connect().then(() => consumer.subscribe({ topic: "t", fromBeginning: reset === "earliest" }));
  subscribed.then(() => consumer.run({ eachMessage }));
  return consumer;
}

const producer = client("writer").producer({
  createPartitioner: kafkajs.Partitioners.DefaultPartitioner,
  idempotent: mode !== "plain",
  transactionalId: mode === "transactional" ? "x" : undefined,
  retry: { ...retry, retries: Number(retries) },
});
await producer.connect();
let consumer = startConsumer();
let transaction;
let sending = Promise.resolve();
let waiting = [];

/** KafkaJS promises no order between calls of `send`, so there is one call at a time, with the messages that have been waiting. */
async function sendWaiting() {
  const messages = waiting;
  waiting = [];
  if (messages.length === 0) return;
  try {
    const results = await (transaction ?? producer).send({ topic: "t", acks: acks === "all" ? -1 : Number(acks), timeout: 700, messages });
    const offsets = new Map(results.map(({ partition, baseOffset }) => [partition, Number(baseOffset)]));
    for (const { partition, value } of messages) {
      const offset = offsets.get(partition) ?? -1;
      console.log(`acked ${value} ${offset}`);
      if (offset >= 0) offsets.set(partition, offset + 1);
    }
  } catch {
    for (const { value } of messages) console.log(`failed ${value}`);
  }
}

console.log("ready");
const input = createInterface({ input: process.stdin }).on("close", () => process.exit());
for await (const line of input) {
  const [verb, partition, key, value] = line.split(" ");
  if (verb === "send") {
    waiting.push({ partition: Number(partition), key: key === "-" ? null : key, value });
    sending = sending.then(sendWaiting);
  } else if (verb === "rejoin") {
    consumer.disconnect();
    consumer = startConsumer();
  } else {
    try {
      await sending;
      if (verb === "begin") transaction = await producer.transaction();
      else await transaction[verb]();
      console.log(`${verb} ok`);
    } catch {
      console.log(`${verb} failed`);
    }
  }
}

import kafkajs from "kafkajs";

export const scenario = `
cluster brokers=3 broker.session.timeout.ms=1000 broker.heartbeat.interval.ms=200
topic orders replicas=1,2,3
`;

/** Calls `work` with a function that sends an order and waits for its ack. */
export async function withProducer(brokers, acks, work) {
  const client = new kafkajs.Kafka({ brokers, logLevel: kafkajs.logLevel.NOTHING, retry: { retries: 8 } });
  const producer = client.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
  await producer.connect();
  try {
    await work((value) => producer.send({ topic: "orders", acks, messages: [{ value }] }));
  } finally {
    await producer.disconnect();
  }
}

// Writes with KafkaJS and the security settings of each input line. tests/clients/README.md describes the lines.
import { readFileSync } from "node:fs";
import { setTimeout } from "node:timers/promises";
import kafkajs from "kafkajs";

for (const line of readFileSync(0, "utf8").trim().split("\n")) {
  const [bootstrap, mechanism, password, trusted, own, seconds] = line.split(" ");
  const identity = own === "-" ? {} : { cert: readFileSync(`${own}/client.pem`), key: readFileSync(`${own}/client.key`) };
  const producer = new kafkajs.Kafka({
    brokers: bootstrap.split(","),
    ssl: trusted === "-" ? undefined : { ca: readFileSync(`${trusted}/ca.pem`), ...identity },
    sasl: mechanism === "-" ? undefined : { mechanism: mechanism.toLowerCase(), username: "alice", password },
    connectionTimeout: 5000,
    reauthenticationThreshold: 1000,
    retry: { retries: 0 },
    logLevel: kafkajs.logLevel.NOTHING,
  }).producer({ retry: { retries: 0 } });
  try {
    await producer.connect();
    const end = Date.now() + seconds * 1000;
    do {
      await producer.send({ topic: "orders", messages: [{ value: "order" }] });
      await setTimeout(100);
    } while (Date.now() < end);
    console.log("ok");
  } catch (error) {
    console.log("refused", error.message.replaceAll("\n", " "));
  }
  await producer.disconnect();
}

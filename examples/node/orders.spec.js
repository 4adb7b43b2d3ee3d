// For Vitest. The second test fails on purpose, to show a report.
import { expect, test } from "vitest";
import { withKafka } from "kafka-playground";
import { scenario, withProducer } from "./producer.js";

test("orders survive the death of their leader", { timeout: 30_000 }, withKafka(scenario, async (kafka) => {
  await withProducer(kafka.brokers, -1, async (send) => {
    await send("first");
    await kafka.kill("leader:orders-0");
    await send("second");
  });
  const values = (await kafka.records("orders")).map((record) => record.value.toString());
  expect(values).toEqual(["first", "second"]);
}));

test("acks=1 loses an order", withKafka(scenario, async (kafka) => {
  await kafka.cut(1, 2);
  await kafka.cut(1, 3);
  await withProducer(kafka.brokers, 1, (send) => send("first"));
  await kafka.kill(1);
}));

// Tests `withKafka` under Vitest. `cargo xtask package --test` runs this file beside the installed package.
import { withKafka } from "kafka-playground";
import { expect, test } from "vitest";

const scenario = "topic orders\nproducer p";
const withOrder = test.extend({ order: ({ task }, use) => use(task.type) });

// Why: Vitest refused the wrapper's parameters, so no test could have both a cluster and a fixture.
withOrder("a test gets its fixtures", withKafka(scenario, async (kafka, { order }) => {
  expect(order).toBe("test");
  await kafka.command("produce p orders");
}));

withOrder("a test needs no fixture", withKafka(scenario, (kafka) => kafka.command("produce p orders")));

// Why: its application may have written to another cluster.
test("a test that does not use its cluster fails", { timeout: 30_000 }, async () => {
  await expect(withKafka(() => {})()).rejects.toThrow("No client connected");
});

// Why: with users, the page needs the token.
test("the address of the page works with users", withKafka({ scenario, options: ["--user", "a:b"] }, async (kafka) => {
  expect((await fetch(kafka.url, { redirect: "manual" })).status).toBe(303);
  await kafka.command("produce p orders");
}));

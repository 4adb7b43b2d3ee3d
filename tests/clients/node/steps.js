// Shared helpers of the Node.js client tests: the test records, and the lines that tests/clients/README.md describes.
import { deepStrictEqual } from "node:assert";
import { randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

export const brokers = process.argv[2].split(",");
const faultTopic = process.argv[3];
export const hourAgo = Date.now() - 3_600_000;
export const records = Array.from({ length: 1000 }, (_, i) => ({ key: `key-${i % 10}`, value: `value-${String(i).padStart(3, "0")}` }));

/** A name that no earlier run has used on this cluster. */
export const newName = (of) => `${of}-${randomUUID().slice(0, 8)}`;

/** Fails unless every record was read once, and in order by key. */
export function check(read) {
  const byKey = (records) => records.toSorted((a, b) => a.key.localeCompare(b.key));
  deepStrictEqual(byKey(read), byKey(records), `read ${read.length} records, expected ${records.length}, each once and in order by key`);
}

/** Polls the condition for up to 30 s, because metadata changes reach the brokers asynchronously. */
export async function eventually(condition) {
  for (const end = Date.now() + 30_000; !(await condition()); await sleep(20)) {
    if (Date.now() > end) throw new Error("not true after 30 s");
  }
}

const versionOf = (name) => JSON.parse(readFileSync(new URL(`node_modules/${name}/package.json`, import.meta.url))).version;

export function reportError(why) {
  console.error(why);
  console.log("error", String(why).replaceAll("\n", " "));
}

/** Calls `send` with one message per partition for each number of the standard input, and reports them when it has succeeded. */
export async function produceInput(send) {
  for await (const value of createInterface({ input: process.stdin })) {
    const messages = Array.from({ length: 12 }, (_, partition) => ({ partition, value }));
    await send(messages);
    console.log(messages.map(({ partition }) => `acked ${partition} ${value}`).join("\n"));
  }
  process.exit();
}

/** Calls `runThroughFaults` if there is a topic for it, and otherwise every step. Each step returns a short description of its result. */
export async function run(client, steps, runThroughFaults) {
  console.log("client", client, versionOf(client));
  if (faultTopic) {
    process.on("uncaughtException", reportError);
    return runThroughFaults(faultTopic).catch(reportError);
  }
  for (const [name, step] of Object.entries(steps)) {
    try {
      console.log("ok", name, await step());
    } catch (why) {
      console.log("failed", name, String(why.stack).replaceAll("\n", " "));
    }
  }
  process.exit();
}

// Starts `kafka-playground serve`, and controls its simulated Kafka cluster over HTTP. index.d.ts documents the API.
const { spawn } = require("node:child_process");
const { once } = require("node:events");
const { createInterface } = require("node:readline");
const findProgram = require("./program.js");

// A test may replace the global function with a mock.
const { fetch } = globalThis;

class KafkaCluster {
  #child;
  #exited;
  #token;
  #origin;

  static async start(settings = {}) {
    const { scenario = "", options = [] } = typeof settings === "string" ? { scenario: settings } : settings;
    const child = spawn(findProgram(), ["serve", "--json", `--scenario=${scenario}`, ...options]);
    const exited = once(child, "close");
    let errors = "";
    const collect = (text) => (errors += text);
    child.stderr.on("data", collect);
    const started = once(createInterface({ input: child.stdout }), "line");
    const [line] = await Promise.race([started, exited.then(() => [])]);
    if (!line) throw new Error(`The cluster did not start: ${errors.trim()}`);
    process.stderr.write(errors);
    child.stderr.off("data", collect).on("data", (text) => process.stderr.write(text));
    // A cluster that a test forgets to close must not keep Node.js running. It ends with this process.
    for (const handle of [child, child.stdin, child.stdout, child.stderr]) handle.unref();
    return new KafkaCluster(child, exited, JSON.parse(line));
  }

  constructor(child, exited, { bootstrap_servers, url, token, env }) {
    [this.#child, this.#exited, this.#token, this.#origin] = [child, exited, token, url];
    if (token) url += `/?token=${token}`;
    Object.assign(this, { bootstrapServers: bootstrap_servers, brokers: bootstrap_servers.split(","), url, env });
  }

  async command(line) {
    return (await this.#request("/command", line)).text.trimEnd();
  }

  kill = (node) => this.command(`kill ${node}`);
  stop = (node) => this.command(`stop ${node}`);
  start = (node) => this.command(`start ${node}`);
  cut = (node, other) => this.command(`cut ${node} ${other}`);
  isolate = (node) => this.command(`isolate ${node}`);
  heal = () => this.command("heal");

  async records(topic) {
    const { text } = await this.#request(`/records/${encodeURIComponent(topic)}`);
    const decode = (name, value) => (["key", "value"].includes(name) && value !== null ? Buffer.from(value, "base64") : value);
    return text.split("\n").filter(Boolean).map((line) => JSON.parse(line, decode));
  }

  async report() {
    const { status, text } = await this.#request("/report", undefined, [200, 409, 422]);
    return { failed: status !== 200, text };
  }

  async verify() {
    const { failed, text } = await this.report();
    if (failed) throw new Error(text);
  }

  async close() {
    for (const handle of [this.#child, this.#child.stdout, this.#child.stderr]) handle.ref();
    this.#child.stdin.destroy();
    await this.#exited;
  }

  [Symbol.asyncDispose]() {
    return this.close();
  }

  async #request(path, body, accepted = [200]) {
    const headers = this.#token ? { authorization: `Bearer ${this.#token}` } : {};
    const response = await fetch(this.#origin + path, { method: body === undefined ? "GET" : "POST", body, headers });
    const text = await response.text();
    if (!accepted.includes(response.status)) throw new Error(`${body ?? path}: ${text.trim()}`);
    return { status: response.status, text };
  }
}

function withKafka(settings, test) {
  if (!test) [settings, test] = [{}, settings];
  const wrapped = async (...context) => {
    const kafka = await KafkaCluster.start(settings);
    try {
      try {
        await test(kafka, ...context);
      } catch (error) {
        await kafka.report().then(({ text }) => console.error(`Kafka report:\n${text}`), () => {});
        throw error;
      }
      await kafka.verify();
    } finally {
      await kafka.close();
    }
  };
  // Vitest finds the fixtures of `test.extend` in the source of a test's parameters. Show it those that follow the cluster.
  wrapped.toString = () => (test.length < 2 ? "() => {}" : test.toString().replace(/\(\s*(\{[^}]*\}|[^,]*)\s*,/, "("));
  return wrapped;
}

module.exports = { KafkaCluster, withKafka };

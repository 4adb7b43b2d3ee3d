/// <reference types="node" />

export interface Settings {
  /** The scenario that creates the brokers, topics, promises and faults. The default is three brokers. */
  scenario?: string;
  /** Further arguments of `kafka-playground serve`, such as `["--user", "alice:secret"]`. */
  options?: string[];
}

/** A broker's id, a client id, or a role such as `"leader:orders-0"`. */
export type NodeName = number | string;

export interface StoredRecord {
  partition: number;
  offset: number;
  key: Buffer | null;
  value: Buffer | null;
}

export interface Report {
  /** Whether a promise is broken or was not tested, a fault never struck, or no client connected. */
  failed: boolean;
  text: string;
}

/** A running cluster. It stops when it is closed, and when this process ends. A method rejects if the cluster refuses the request. */
export class KafkaCluster {
  /** A string is the scenario. */
  static start(settings?: string | Settings): Promise<KafkaCluster>;
  private constructor();

  /** The value of a client's `bootstrap.servers`. */
  readonly bootstrapServers: string;
  /** The same addresses as a list. */
  readonly brokers: string[];
  /** The address of the page that shows the cluster. */
  readonly url: string;
  /** The environment variables with which a child process finds the cluster. */
  readonly env: Record<string, string>;

  /** Runs one line of the scenario language, such as `"on Produce orders lose response"`. Resolves to its output when it has finished. */
  command(line: string): Promise<string>;
  /** Crashes a node. */
  kill(node: NodeName): Promise<string>;
  /** Shuts a broker down cleanly. */
  stop(node: NodeName): Promise<string>;
  /** Starts a broker again. */
  start(node: NodeName): Promise<string>;
  /** Cuts the link between two nodes. */
  cut(node: NodeName, other: NodeName): Promise<string>;
  /** Cuts a node off from all others. */
  isolate(node: NodeName): Promise<string>;
  /** Restores all links. */
  heal(): Promise<string>;
  /** The records that the leaders of a topic have stored, by partition and offset, without those of uncommitted transactions. */
  records(topic: string): Promise<StoredRecord[]>;
  /** The report that the run would get if it ended now. */
  report(): Promise<Report>;
  /** Rejects with the report if the run has failed. */
  verify(): Promise<void>;
  /** Stops the cluster. */
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

type Test<Context extends unknown[]> = (kafka: KafkaCluster, ...context: Context) => unknown;

/** Wraps a test function, so that it gets a fresh cluster and fails if the run breaks a promise. A string is the scenario. */
export function withKafka<Context extends unknown[]>(test: Test<Context>): (...context: Context) => Promise<void>;
export function withKafka<Context extends unknown[]>(settings: string | Settings, test: Test<Context>): (...context: Context) => Promise<void>;

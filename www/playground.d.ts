/** Kafka Playground's JavaScript API: `window.playground`, or this module. Times are microseconds since the start of the run; offsets and epochs are Numbers. */

/** Resolves when the program is loaded. */
export const ready: Promise<unknown>;

/** Runs a scenario in a separate simulation and returns its text with each command's output. An invalid line throws an Error that gives the line, what was found and what was expected; the Error's `text` has the output up to that line. */
export function run(script: string): string;

/** Applies one command to the run on screen, or starts a new run if given `cluster` and further lines. Resolves to the command's output lines when the playhead reaches its result. Rejects if the line is invalid or the user leaves the run first. */
export function apply(line: string): Promise<string[]>;

export interface PartitionState { leader: number; leaderEpoch: number; partitionEpoch: number; replicas: number[]; isr: number[]; elr: number[] }
export interface ReplicaState { startOffset: number; endOffset: number; highWatermark: number }
export interface BrokerState { running: boolean; paused: boolean; registered: boolean; fenced: boolean; metadataOffset: number; logs: Record<string, ReplicaState> }
export interface ConsumerState { group?: string | null; positions: Record<string, number>; read: number }
export interface MessageState { id: number; from: string; to: string; api: string; response: boolean; sentAt: number; arrivesAt: number; held: boolean }

export interface State {
  time: number;
  end: number;
  playing: boolean;
  steps: number;
  facts: number;
  /** A hash of the cluster's state, as 16 hexadecimal digits. Equal states have the same hash, in every browser and natively. */
  hash: string;
  topics: Record<string, PartitionState[]>;
  brokers: Record<string, BrokerState>;
  consumers: Record<string, ConsumerState>;
  messages: MessageState[];
}

/** The state of the cluster at the playhead. */
export function state(): State;

export interface Fact { number: number; time: number; node: string; text: string }

/** The facts from number `from` up to the playhead, each as one line of canonical text. */
export function facts(from: number): Fact[];

/** The facts up to the playhead as JSON lines: `{"time":…,"node":…,"fact":…,"text":…}`. */
export function events(): string;

/** The run up to the playhead in Chrome's Trace Event Format, which https://ui.perfetto.dev opens. */
export function trace(): string;

/** A URL that opens the whole run at the current playhead position. */
export function link(): string;

/** The state of a real cluster after the metadata record at `offset`, as the output of `describe brokers` and of `describe topic` for every topic. `files` maps names to the contents of the folder `__cluster_metadata-0`, or holds one file printed by kafka-dump-log.sh. */
export function incident(files: Record<string, Uint8Array>, offset: number): string;

/** Moves the playhead backwards or forwards to `time`. */
export function seek(time: number): void;
/** Starts playback. */
export function play(): void;
/** Pauses playback. */
export function pause(): void;
/** The IDs of the in-flight messages that the page draws, in order. */
export function drawn(): Float64Array;
/** The fingerprint of a fixed, long run. It is the same in every browser and natively. */
export function fingerprint(): string;

import { type Schema, superjsonCodec } from "@mosaik/primitives";
import { RefusedChange } from "../errors.ts";
import { type Fingerprint, Fingerprinter } from "../fingerprint.ts";
import type { SavedItem } from "../machine.ts";
import { type CollectionKey, decodeList, type Values } from "../values.ts";

/**
 * The state of a job. `delayed`: it waits for a time, of its own or for another attempt. `failed`: a dead
 * letter, which stays until it is sent back or removed.
 */
export type JobState = "waiting" | "delayed" | "running" | "completed" | "failed";

/** All states of jobs, in the order in which a job passes through them. */
export const jobStates = ["waiting", "delayed", "running", "completed", "failed"] as const;

/** A job of a queue. */
export interface Job<Value, Result = unknown> {
  /** Unique among the jobs that the queue has, finished ones included. */
  readonly key: string;
  readonly state: JobState;
  /** Jobs with a higher priority start first. */
  readonly priority: number;
  readonly value: Value;
  /**
   * Number of times that the job was started; 0 before the first. It only grows, so it is the fencing token
   * of the present run: a resource that has seen a later attempt must refuse an earlier one.
   */
  readonly attempt: number;
  /** Number of runs that failed since the job was added or sent back. */
  readonly failures: number;
  /** Number of runs that ended because their worker was lost. */
  readonly losses: number;
  /** The last error, with its stack; empty if there was none. */
  readonly error: string;
  /** The last progress that the handler reported. */
  readonly progress: unknown;
  /** The value that the handler returned, once the job is completed. */
  readonly result: Result | undefined;
  /**
   * The time since which the job is waiting, from which a delayed one may start, or at which it completed or
   * failed; milliseconds since 1970.
   */
  readonly atMs: number;
}

/** Codecs of what a job contains. */
export interface JobValues {
  /** Schema of the keys: strings. */
  readonly keys: Schema<CollectionKey>;
  readonly values: Values<unknown>;
  readonly results: Values<unknown>;
}

/** The stored part of a job. Values are encoded. */
export interface JobFields {
  readonly key: string;
  /** Position among all jobs that were ever added. */
  readonly order: number;
  readonly state: JobState;
  readonly priority: number;
  readonly atMs: number;
  /** The worker that runs it; empty if there is none. */
  readonly worker: string;
  readonly attempt: number;
  readonly failures: number;
  readonly losses: number;
  readonly error: string;
  readonly value: Uint8Array;
  /** The last progress; the result of a completed job. */
  readonly output: Uint8Array | undefined;
}

/** The fields that a job keeps from when it is added until it is removed. */
type JobContent = "key" | "value" | "order" | "priority";

/** A change of the other fields. */
export type JobChange = Partial<Omit<JobFields, JobContent>>;

/** A job as members store it: immutable, and decoded when it is read. */
export class StoredJob implements Job<unknown> {
  readonly fields: JobFields;
  readonly fingerprint: Fingerprint;
  readonly #codecs: JobValues;
  /** The fingerprint of the fields that stay. */
  readonly #content: Fingerprint;

  constructor(fields: JobFields, codecs: JobValues, content: Fingerprint = contentOf(fields)) {
    this.fields = fields;
    this.#codecs = codecs;
    this.#content = content;
    this.fingerprint = fingerprintOf(fields, content);
  }

  /** The same job with other fields. */
  with(changes: JobChange): StoredJob {
    return new StoredJob({ ...this.fields, ...changes }, this.#codecs, this.#content);
  }

  get key(): string {
    return this.fields.key;
  }

  get state(): JobState {
    return this.fields.state;
  }

  get priority(): number {
    return this.fields.priority;
  }

  get value(): unknown {
    return this.#codecs.values.decode(this.fields.value, this.fields.key);
  }

  /** The value without a schema; `undefined` if it cannot be decoded. */
  get shown(): unknown {
    return this.#codecs.values.show(this.fields.value);
  }

  get attempt(): number {
    return this.fields.attempt;
  }

  get failures(): number {
    return this.fields.failures;
  }

  get losses(): number {
    return this.fields.losses;
  }

  get error(): string {
    return this.fields.error;
  }

  get progress(): unknown {
    const { state, output } = this.fields;
    if (state === "completed" || output === undefined) return undefined;
    const decoded = superjsonCodec.decode(output);
    return decoded.ok ? decoded.value : undefined;
  }

  get result(): unknown {
    const { state, output } = this.fields;
    if (state !== "completed" || output === undefined) return undefined;
    return this.#codecs.results.decode(output, this.fields.key);
  }

  get atMs(): number {
    return this.fields.atMs;
  }
}

function contentOf({ key, value, order, priority }: Pick<JobFields, JobContent>): Fingerprint {
  return new Fingerprinter().key(key).bytes(value).number(order).number(priority).finish();
}

function fingerprintOf(job: JobFields, [a, b]: Fingerprint): Fingerprint {
  const { state, atMs, worker, attempt, failures, losses, error, output } = job;
  const print = new Fingerprinter().number(a).number(b).number(jobStates.indexOf(state));
  print.number(atMs).key(worker).number(attempt).number(failures).number(losses).key(error);
  return (output === undefined ? print : print.bytes(output)).finish();
}

function numbersOf(job: JobFields): readonly number[] {
  const { order, state, priority, atMs, attempt, failures, losses } = job;
  return [order, jobStates.indexOf(state), priority, atMs, attempt, failures, losses];
}

/** A job as an item of a snapshot. */
export function saveJob({ fields }: StoredJob): SavedItem {
  const { key, worker, error, value, output } = fields;
  return ["job", key, worker, error, value, output ?? null, ...numbersOf(fields)];
}

type SavedJob = readonly [
  key: string,
  worker: string,
  error: string,
  value: Uint8Array,
  output: Uint8Array | null,
  ...numbers: number[],
];

/** Reads the item of {@link saveJob}. */
export function loadJob([, ...item]: SavedItem, codecs: JobValues): StoredJob {
  const [key, worker, error, value, output, ...numbers] = item as unknown as SavedJob; // checked by its hash
  const [order = 0, state = 0, priority = 0, atMs = 0, attempt = 0, failures = 0, losses = 0] =
    numbers;
  const fields = { key, worker, error, value: value.slice(), output: output?.slice() };
  const rest = { order, state: jobStates[state] ?? "waiting", priority, atMs };
  return new StoredJob({ ...fields, ...rest, attempt, failures, losses }, codecs);
}

/** The fields of a job that does not run. */
export const idle = { worker: "", output: undefined } as const;

/** The fields of a job that is added, decoded. */
export function newJob(part: unknown): JobFields {
  const [key, priority, atMs, isDelayed, value] = decodeList(part);
  if (typeof key !== "string" || !(value instanceof Uint8Array))
    throw new RefusedChange("a job needs a string as its key, and a value");
  const state = isDelayed === true ? "delayed" : "waiting";
  const counts = { order: 0, attempt: 0, failures: 0, losses: 0 };
  const times = { priority: Number(priority), atMs: Number(atMs) };
  // The value is copied: it is part of a larger buffer.
  return { ...idle, ...counts, ...times, key, state, value: value.slice(), error: "" };
}

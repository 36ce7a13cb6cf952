import { type Codec, MosaikError, type Schema } from "@mosaik/primitives";
import {
  checkDueTime,
  checkInteger,
  checkType,
  clampedDate,
  type OptionNames,
} from "@mosaik/primitives/internal";
import { thrownMessage } from "../../client/thrown-message.ts";
import { decodeKey } from "../../engine/encoding/key-format.ts";
import { encodeNothing, encodeUnstored, isNothing } from "../../engine/encoding/value-format.ts";
import { Values } from "../../engine/encoding/values.ts";
import type { Key } from "../../engine/table.ts";
import { itemLimits } from "../../items/limits.ts";
import { encodeName } from "../../items/names.ts";
import { hideStack } from "../error-stack.ts";
import { describeFailure, firstLine } from "../failure.ts";
import { type QueueSpans, queueSpans } from "../spans.ts";
import type { AddedJob, Job, JobOptions, JobOrId, JobStatus } from "./job.ts";
import { type IdSources, newJobId } from "./job-ids.ts";
import { queueLimits } from "./operations/limits.ts";
import type { StoredJob } from "./operations/reads/reading.ts";
import { isCompensating, mustRestart } from "./operations/records/job-record.ts";
import type { AddReceipt, NewJob } from "./operations/transitions/adding.ts";
import { readDeadlineMs, readSettings } from "./settings.ts";
import { UnsendableResult, unstoredResultError } from "./unstored-result.ts";

/** The names of the {@link JobOptions} that every way of adding a job accepts. */
export const commonJobOptions: OptionNames<
  Omit<JobOptions, "id" | "replace" | "maxDelayMs" | "unique">
> = {
  key: true,
  priority: true,
  delayMs: true,
  at: true,
  retry: true,
  interrupted: true,
  timeoutMs: true,
  totalTimeoutMs: true,
};

/** The names of {@link JobOptions}. */
export const jobOptions: OptionNames<JobOptions> = {
  id: true,
  ...commonJobOptions,
  replace: "boolean",
  maxDelayMs: true,
  unique: true,
};

/** The format of each definition that `defineQueue` has made. */
export const queueFormats: WeakMap<object, JobFormat<unknown, unknown>> = new WeakMap();

/** The checked options of a definition that apply to its jobs. */
interface JobFormatInit<Value, Result> {
  readonly schema: Schema<Value>;
  readonly result: Schema<Result> | undefined;
  readonly codec: Codec | undefined;
  readonly capacity: number | undefined;
  readonly deadlineMs: number | null | undefined;
  readonly interrupted: JobOptions["interrupted"];
}

/** Checks, encodes and decodes what the jobs of one queue carry. */
export class JobFormat<Value, Result> {
  readonly codecId: string;
  /** The `capacity` of the definition, which travels with each new job. */
  readonly capacity: number | undefined;
  /** The `totalTimeoutMs` of the definition, which does too. It is `null` if the definition states `Infinity`. */
  readonly deadlineMs: number | null | undefined;
  /** The `interrupted` of the definition. Only `"fail"` goes with each job. */
  readonly interrupted: JobOptions["interrupted"];
  readonly spans: QueueSpans;
  readonly #queue: string;
  readonly #values: Values<Value>;
  readonly #results: Values<Result>;
  readonly #hasResultSchema: boolean;
  readonly #progress: Values<unknown>;

  constructor(queue: string, init: JobFormatInit<Value, Result>) {
    const { schema, result, codec, capacity, deadlineMs } = init;
    this.capacity = capacity;
    this.deadlineMs = deadlineMs;
    this.spans = queueSpans(queue);
    this.#queue = queue;
    this.interrupted = init.interrupted;
    this.#values = new Values(queue, schema, codec);
    this.#results = new Values(queue, result, codec, "result");
    this.#hasResultSchema = result !== undefined;
    // Progress has no schema, so it does not use the queue's codec, which may know only the queue's types.
    this.#progress = new Values(queue, undefined, undefined, "progress");
    this.codecId = this.#values.codecId;
  }

  /** @throws `TypeError` or `RangeError` for a bad option; `INVALID_VALUE` or `TOO_LARGE` for a bad value. */
  newJob(value: unknown, options: JobOptions | undefined, context: IdSources): NewJob {
    const { id, key, priority, delayMs, at, replace, maxDelayMs, unique } = options ?? {};
    const encodedId = encodeJobId(id === undefined ? newJobId(context) : id);
    if (priority !== undefined) checkPriority(priority);
    checkDueTime({ delayMs, at });
    if (replace === true && id === undefined)
      throw new TypeError("replace needs the id of the job to replace");
    if (replace === true && unique !== undefined)
      throw new TypeError("a job takes replace or unique, but not both");
    if (maxDelayMs !== undefined) {
      if (replace !== true)
        throw new TypeError("maxDelayMs limits a debounce, so it needs replace: true");
      checkInteger("maxDelayMs", maxDelayMs, 0, queueLimits.durationMs);
    }
    let settings = options && readSettings(options);
    // The job takes the protection along, because all workers may still be of an older release.
    if (this.interrupted === "fail")
      settings = { ...settings, interrupted: settings?.interrupted ?? "fail" };
    return {
      id: encodedId,
      value: this.encodeValue(value, id),
      key:
        key === undefined ? undefined : encodeName("the key of a job", key, itemLimits.keyLength),
      priority,
      // A delay that was computed from a point in time may be negative or fractional.
      delayMs: delayMs === undefined ? undefined : Math.max(0, Math.ceil(delayMs)),
      atMs: at?.getTime(),
      settings,
      deadlineMs: readDeadlineMs(options?.totalTimeoutMs ?? this.deadlineMs ?? undefined),
      replace,
      maxDelayMs,
      unique:
        unique === undefined
          ? undefined
          : encodeName("the unique name of a job", unique, itemLimits.idLength),
      // Nobody can repeat an id that was generated for this call.
      opensWindow: id === undefined ? undefined : true,
      capacity: this.capacity,
    };
  }

  encodeValue(value: unknown, id: string | undefined): Uint8Array {
    const bytes = this.#values.encodeOptional(value, id) ?? encodeNothing();
    return this.#limited("value", bytes, itemLimits.valueBytes);
  }

  /**
   * Returns `null` for the result `undefined`. It throws only if the queue has a `result` schema. Other handlers often
   * return something by accident, so the reason why it cannot be stored takes its place.
   */
  encodeResult(result: unknown, id: string): Uint8Array | null {
    try {
      if (result instanceof UnsendableResult) throw result.cause;
      const bytes = this.#results.encodeOptional(result, id);
      return bytes === undefined ? null : this.#limited("result", bytes, queueLimits.outputBytes);
    } catch (error) {
      if (this.#hasResultSchema) throw error;
      return encodeUnstored(firstLine(describeFailure(error)).slice(0, queueLimits.reasonLength));
    }
  }

  encodeProgress(progress: unknown, id: string): Uint8Array {
    return this.#limited(
      "progress",
      this.#progress.encode(progress, id),
      queueLimits.progressBytes,
    );
  }

  /** @throws `UNREADABLE_VALUE`. */
  decodeValue(bytes: Uint8Array, id: string): Value {
    return isNothing(bytes) ? this.#values.decodeNothing(id) : this.#values.decode(bytes, id);
  }

  /** @throws `UNREADABLE_VALUE`. */
  decodeResult(bytes: Uint8Array | null, id: string): Result {
    const unstored = unstoredResultError(this.#queue, id, bytes);
    if (unstored !== undefined) throw unstored;
    return bytes === null ? (undefined as Result) : this.#results.decode(bytes, id); // the handler returned nothing
  }

  /** Never fails for a result that cannot be read. */
  status(stored: Omit<StoredJob, "value">): JobStatus<Result> {
    return hideStack(this.#statusWithStack(stored));
  }

  #statusWithStack({
    id: encodedId,
    record: job,
    version,
  }: Omit<StoredJob, "value">): JobStatus<Result> {
    const id = decodeJobId(encodedId);
    const { state, key, priority, attempt, failures, losses, error, output, atMs, flow } = job;
    let status: JobStatus<Result> = {
      id,
      state,
      compensating: isCompensating(job),
      ...(isCompensating(job) && flow?.ending && { endingAs: flow.ending }),
      ...(flow !== null && flow.generation > 0 && { restarts: flow.generation }),
      ...(key !== null && { key: String(decodeKey(key)) }),
      ...(flow !== null && flow.signals > 0 && { unreceivedSignals: flow.signals }),
      ...(mustRestart(job) && { mustRestart: true as const }),
      ...(job.successorIn > 0 && { hasSuccessor: true as const }),
      priority,
      attempt,
      failures,
      losses,
      postponements: job.postponements,
      error: error === "" ? undefined : error,
      ...(state === "declined" && job.decline !== null && { declineReason: job.decline.reason }),
      progress: undefined,
      result: undefined,
      addedAt: new Date(job.addedAtMs),
      at: clampedDate(atMs),
      version,
    };
    try {
      if (job.progress !== null)
        status = { ...status, progress: this.#progress.decode(job.progress.value, id) };
      if (output === null || state !== "completed") return status;
      return { ...status, result: this.decodeResult(output, id) };
    } catch (cause) {
      return { ...status, unreadable: thrownMessage(cause) };
    }
  }

  /** @throws `UNREADABLE_VALUE` if the value of the job cannot be read. */
  job(stored: StoredJob): Job<Value, Result> {
    const status = this.#statusWithStack(stored);
    const value = this.decodeValue(stored.value, status.id);
    return hideStack({ ...status, ...parentOf(stored), value });
  }

  /** The snapshot of a job that has just been added. */
  added(job: NewJob, { state, atMs, addedAtMs, version }: AddReceipt): AddedJob<Value, Result> {
    const id = decodeJobId(job.id);
    const added = {
      id,
      state,
      compensating: false,
      priority: job.priority ?? 0,
      attempt: state === "running" ? 1 : 0,
      failures: 0,
      losses: 0,
      postponements: 0,
      error: undefined,
      progress: undefined,
      result: undefined,
      addedAt: new Date(addedAtMs),
      at: clampedDate(atMs),
      version,
      value: this.decodeValue(job.value, id),
      isNew: true,
    };
    return job.key === undefined
      ? added
      : Object.assign(added, { key: String(decodeKey(job.key)) });
  }

  /** Never fails for a value that cannot be read, so that one job cannot hide the others in a listing. */
  listedJob(stored: StoredJob): Job<Value | undefined, Result> {
    try {
      return this.job(stored);
    } catch (cause) {
      return hideStack({
        ...this.#statusWithStack(stored),
        ...parentOf(stored),
        value: undefined,
        unreadable: thrownMessage(cause),
      });
    }
  }

  #limited(field: string, bytes: Uint8Array, bytesMax: number): Uint8Array {
    if (bytes.byteLength <= bytesMax) return bytes;
    const message =
      `the ${field} of a job in "${this.#queue}" has ${bytes.byteLength} bytes, but at most ${bytesMax} are allowed; ` +
      "store it elsewhere and pass a reference";
    const data = { collection: this.#queue, field, bytes: bytes.byteLength };
    throw new MosaikError("TOO_LARGE", message, { data });
  }
}

function parentOf({ parent }: StoredJob): Pick<Job<unknown>, "parent"> | undefined {
  return parent && { parent: { queue: parent.queue, id: decodeJobId(parent.id) } };
}

/** @throws `RangeError` if a number cannot be a priority. */
export function checkPriority(priority: number): void {
  checkInteger("priority", priority, -queueLimits.priority, queueLimits.priority);
}

/** @throws `TypeError` if a value is neither a job nor a string. */
export function idOfJob(job: JobOrId): string {
  const id = typeof job === "object" && job !== null ? job.id : job;
  checkType("the id of a job", "a string", id ?? job, typeof id === "string");
  return id;
}

/**
 * Like {@link encodeJobId}, for a method that removes, cancels or alters a job.
 *
 * @throws `TypeError` for a job, which reads as "this job", although the call could reach a newer job with its id.
 */
export function encodeIdToChange(owner: string, id: string): Key {
  if (typeof id !== "object" || !("id" in Object(id))) return encodeJobId(id);
  throw new TypeError(
    `${owner} takes only ids, got an object, and has changed nothing. Pass \`job.id\`, which means the job that has this id now, even if that is a newer job`,
  );
}

/** @throws `TypeError` or `RangeError` if a value cannot be the id of a job. */
export function encodeJobId(id: string): Key {
  return encodeName("the id of a job", id, itemLimits.idLength);
}

/** Decodes the id of a job. */
export function decodeJobId(key: Key): string {
  return decodeKey(key) as string; // data nodes accept no other ids
}

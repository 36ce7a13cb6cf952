import type { KeyspaceClient } from "../../client/client.ts";
import type { CollectionRef } from "../../engine/operation.ts";
import type { Change } from "../../engine/wire.ts";
import { queueWatchBytesMax, watchedChangeBytes } from "../config.ts";
import type { JobStatus } from "./job.ts";
import { decodeJobId, type JobFormat } from "./job-format.ts";
import { decodeWatchedJob } from "./operations/records/job-record.ts";
import { decodeMode, type QueueMode } from "./operations/records/queue-head.ts";
import { isOutputKey, queueKeys } from "./operations/records/queue-keys.ts";

/** One change in a {@link QueueEvent}. */
export type QueueChange<Result = unknown> =
  /**
   * A job was added or has changed. Its value is omitted because it may be large. Use
   * {@link Queue.get} to read it.
   */
  | { readonly kind: "set"; readonly job: JobStatus<Result> }
  /** A job was removed, by a call or by the retention. */
  | { readonly kind: "removed"; readonly id: string }
  /** The queue was paused, resumed or set to drain. */
  | { readonly kind: "mode"; readonly mode: QueueMode }
  /** The queue was dropped, with all its jobs. */
  | { readonly kind: "cleared" };

/** An event from {@link Queue.watch}. */
export type QueueEvent<Result = unknown> =
  /** The changes of one write, in order. */
  | {
      readonly kind: "changed";
      readonly version: number;
      readonly changes: readonly QueueChange<Result>[];
    }
  /** Changes up to `version` were missed. Read what you need again, with `counts()`, `jobs()` or `get()`. */
  | { readonly kind: "resync"; readonly version: number };

/** Options of {@link Queue.watch}. */
export interface QueueWatchOptions {
  /**
   * Start after this version, such as the `version` of a job or of an earlier event. Default: start
   * now.
   */
  readonly after?: number | undefined;
  /** Ends the iteration when it aborts. */
  readonly signal?: AbortSignal | undefined;
}

/** The changes of one write, or a `resync` if there are none. They are decoded when they are read. */
interface Pending {
  readonly version: number;
  readonly changes: Change[];
}

/** A watch of a queue. It subscribes when it is created, and buffers a bounded number of bytes. */
export class QueueWatch<Result> implements AsyncIterator<QueueEvent<Result>> {
  readonly #format: JobFormat<unknown, Result>;
  readonly #subscription: Disposable;
  #pending: Pending[] = [];
  #bytes = 0;
  #arrival: PromiseWithResolvers<void> | undefined;
  #isEnded = false;
  #error: Error | undefined;

  constructor(
    client: KeyspaceClient,
    queue: CollectionRef,
    format: JobFormat<unknown, Result>,
    after: number | undefined,
  ) {
    this.#format = format;
    this.#subscription = client.subscribe(
      queue,
      { prefix: queueKeys.watched, after },
      {
        changes: (changes, version) => this.#receive(changes, version),
        resync: (version) => this.#resync(version),
        failed: (error) => {
          if (error.code !== "CLOSED") this.#error = error;
          this.#end();
        },
      },
    );
  }

  async next(): Promise<IteratorResult<QueueEvent<Result>>> {
    while (this.#pending.length === 0 && !this.#isEnded) {
      this.#arrival ??= Promise.withResolvers();
      await this.#arrival.promise;
    }
    const next = this.#pending.shift();
    if (next === undefined) {
      if (this.#error !== undefined) throw this.#error;
      return { done: true, value: undefined };
    }
    const { version } = next;
    if (next.changes.length === 0) return { done: false, value: { kind: "resync", version } };
    for (const change of next.changes) this.#bytes -= bytesOf(change);
    const changes: QueueChange<Result>[] = [];
    for (const [at, change] of next.changes.entries()) {
      if (change.kind !== "cleared" && isOutputKey(change.key)) continue;
      const decoded = this.#decode(change, next.changes[at - 1]);
      if (decoded === undefined) return { done: false, value: { kind: "resync", version } };
      changes.push(decoded);
    }
    return { done: false, value: { kind: "changed", version, changes } };
  }

  async return(): Promise<IteratorResult<QueueEvent<Result>>> {
    this.#pending = [];
    this.#end();
    return { done: true, value: undefined };
  }

  #receive(changes: readonly Change[], version: number): void {
    if (changes.length === 0) return;
    if (this.#bytes > queueWatchBytesMax) return this.#resync(version);
    for (const change of changes) {
      const last = this.#pending.at(-1);
      if (last?.version === change.version) last.changes.push(change);
      else this.#pending.push({ version: change.version, changes: [change] });
      this.#bytes += bytesOf(change);
    }
    this.#wake();
  }

  #resync(version: number): void {
    this.#pending = [{ version, changes: [] }];
    this.#bytes = 0;
    this.#wake();
  }

  #end(): void {
    this.#isEnded = true;
    this.#subscription[Symbol.dispose]();
    this.#wake();
  }

  #wake(): void {
    this.#arrival?.resolve();
    this.#arrival = undefined;
  }

  /** Returns `undefined` for a job whose large result did not fit into the write. */
  #decode(change: Change, previous: Change | undefined): QueueChange<Result> | undefined {
    if (change.kind === "cleared") return { kind: "cleared" };
    const { key, version } = change;
    const record = change.kind === "put" ? change.entry.value : undefined;
    if (key === queueKeys.mode) return { kind: "mode", mode: decodeMode(record) };
    const id = key.slice(queueKeys.job.length);
    if (record === undefined) return { kind: "removed", id: decodeJobId(id) };
    const job = decodeWatchedJob(record, previous);
    return job && { kind: "set", job: this.#format.status({ id, record: job, version }) };
  }
}

function bytesOf(change: Change): number {
  const content = change.kind === "put" ? change.key.length + change.entry.value.byteLength : 0;
  return watchedChangeBytes + content;
}

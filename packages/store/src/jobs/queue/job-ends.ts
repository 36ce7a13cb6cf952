import type { MosaikError } from "@mosaik/primitives";
import { abortable } from "@mosaik/primitives/internal";
import type { KeyspaceClient } from "../../client/client.ts";
import type { CollectionRef } from "../../engine/operation.ts";
import type { Key } from "../../engine/table.ts";
import { decodeWatchedJob, hasEnded, type JobWithOutput } from "./operations/records/job-record.ts";
import { isOutputKey, queueKeys } from "./operations/records/queue-keys.ts";
import { isLatestAt } from "./operations/records/successors.ts";

/** The record with which a job has ended, or `gone` if it was removed. */
export type End = JobWithOutput | "gone";

/** Follows one id of a queue until it is disposed of, and notes how the jobs with that id end. */
export class JobEnds implements Disposable {
  /** The version up to which all ends have been noted. */
  reached = 0;
  readonly #ends: { readonly version: number; readonly end: End }[] = [];
  readonly #subscription: Disposable;
  #hasMissedChanges = false;
  #error: MosaikError | undefined;
  #wake = (): void => {};

  /**
   * @param after - The version after which to start, or `undefined` for the current version of the
   * data node.
   */
  constructor(client: KeyspaceClient, queue: CollectionRef, id: Key, after: number | undefined) {
    this.#subscription = client.subscribe(
      queue,
      { prefix: queueKeys.job + id, after },
      {
        changes: (changes, reached) => {
          if (this.#hasMissedChanges) return;
          for (const [at, change] of changes.entries()) {
            if (change.kind !== "cleared" && isOutputKey(change.key)) continue;
            const end =
              change.kind === "put"
                ? decodeWatchedJob(change.entry.value, changes[at - 1])
                : "gone";
            // The write that completes a job always has its result.
            if (end === undefined) continue;
            if (end === "gone" || hasEnded(end.state))
              this.#ends.push({ version: change.version, end });
          }
          this.reached = reached;
          this.#wake();
        },
        resync: () => {
          this.#hasMissedChanges = true;
          this.#wake();
        },
        failed: (error) => {
          this.#error = error;
          this.#wake();
        },
      },
    );
  }

  /** The first end after a version, except that of a job which already had a successor at the version `existedAt`. */
  firstAfter(after: number, existedAt: number): End | undefined {
    return this.#ends.find(
      ({ version, end }) => version > after && (end === "gone" || isLatestAt(end, existedAt)),
    )?.end;
  }

  /** The record with which the job that existed at a version has ended. Later jobs with its id do not count. */
  endOf(existedAt: number): End | undefined {
    return this.#ends.find(
      ({ version, end }) => version >= existedAt && end !== "gone" && isLatestAt(end, existedAt),
    )?.end;
  }

  /**
   * Waits until a condition holds, or until changes have been missed.
   *
   * @throws the error with which the subscription has failed; the reason of the signal.
   */
  async until(holds: () => boolean, signal: AbortSignal | undefined): Promise<void> {
    while (!holds() && !this.#hasMissedChanges) {
      if (this.#error !== undefined) throw this.#error;
      const { promise, resolve } = Promise.withResolvers<void>();
      this.#wake = resolve;
      await abortable(promise, signal);
    }
  }

  [Symbol.dispose](): void {
    this.#subscription[Symbol.dispose]();
  }
}

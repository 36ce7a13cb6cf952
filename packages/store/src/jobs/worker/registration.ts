import { isMosaikError, MosaikError } from "@mosaik/primitives";
import { invariant, sleep } from "@mosaik/primitives/internal";
import type { KeyspaceClient } from "../../client/client.ts";
import { workerBackoff } from "../../config.ts";
import { readPage } from "../../engine/common-operations.ts";
import { type CollectionRef, call } from "../../engine/operation.ts";
import { type Entry, keyAfter, prefixRange } from "../../engine/table.ts";
import { removeWorkerMetrics } from "../metrics.ts";
import { getRunValue } from "../queue/operations/reads/reading.ts";
import {
  decodeMail,
  type JobAssignment,
  type JobDelivery,
  type Mail,
  mailboxPrefix,
} from "../queue/operations/records/mailbox.ts";
import type { WorkerLease } from "./worker-lease.ts";

/** What a {@link Registration} tells its worker. */
export interface RegistrationListener {
  /** Jobs were assigned. It is called once for each delivery. */
  delivered(registration: Registration, delivery: JobDelivery): void;
  /** The job of an earlier assignment was cancelled, replaced or removed, or has reached its deadline. */
  revoked(token: number, reason: MosaikError): void;
  /** The job of a parked run has ended, or has gone on without that run. */
  dismissed(token: number): void;
  /** The step log of the job of an earlier assignment has a new outcome. */
  touched(token: number): void;
  /** All workers were failing, and another one has just succeeded. */
  recovered(): void;
  /** Changes were missed, and they may include the end of the registration. */
  missed(): void;
}

/** A worker's place in its queue under one lease. It follows the worker's mailbox until the lease ends. */
export class Registration {
  /** Identifies the worker in the queue. It is the version of the write that has registered the worker. */
  readonly id: number;
  readonly lease: WorkerLease;
  /** Whether it ends because its queue is being moved to another space. */
  isMoving = false;
  readonly #client: KeyspaceClient;
  readonly #queue: CollectionRef;
  readonly #listener: RegistrationListener;
  #subscription: Disposable | undefined;
  /** Tokens rise, so an assignment up to this token has been seen before. */
  #lastToken = 0;
  /** The version of the latest recovery, whose mail stays in the mailbox and may be read again. */
  #lastRecovery = 0;
  /** The mail that the worker has not been told of. The first batch is still being read; its reads end with the lease. */
  readonly #batches: { complete: readonly Mail[] | undefined }[] = [];

  constructor(
    client: KeyspaceClient,
    queue: CollectionRef,
    lease: WorkerLease,
    id: number,
    listener: RegistrationListener,
  ) {
    this.#client = client;
    this.#queue = queue;
    this.lease = lease;
    this.id = id;
    this.#listener = listener;
  }

  start(): void {
    const { signal } = this.lease;
    const usage = this.#client.usage.of(this.#queue);
    if (!signal.aborted) usage.workers += 1;
    signal.addEventListener("abort", () => {
      usage.workers -= 1;
      this.#subscription?.[Symbol.dispose]();
    });
    // The write that registered the worker may have assigned jobs already.
    this.#follow(this.id - 1);
  }

  #follow(after: number): void {
    if (this.lease.signal.aborted) return;
    const lose = (error: unknown): void => this.lease.lose(String(error), error);
    try {
      this.#subscription = this.#client.subscribe(
        this.#queue,
        { prefix: mailboxPrefix(this.id), after },
        {
          changes: (changes) => {
            this.#receive(changes.flatMap((change) => (change.kind === "put" ? change.entry : [])));
            for (const change of changes) {
              if (change.kind === "cleared") {
                this.lease.lose("its queue was dropped");
                removeWorkerMetrics(this.#client.context.meter, this.#queue.name);
              } else if (change.kind !== "put" && change.key === mailboxPrefix(this.id))
                this.lease.lose("the data nodes have ended it");
            }
          },
          resync: () => void this.#resync(),
          failed: lose,
        },
      );
    } catch (error) {
      lose(error);
    }
  }

  /** Reads the mailbox as it is, and then follows the changes since the first page. */
  async #resync(): Promise<void> {
    this.#subscription?.[Symbol.dispose]();
    const { signal } = this.lease;
    let range = prefixRange(mailboxPrefix(this.id));
    let after: number | undefined;
    const mails: Entry[] = [];
    while (!signal.aborted) {
      try {
        const reading = call(this.#queue, readPage, range);
        const { output, point } = await this.#client.read(reading, { signal });
        after ??= point.version;
        for (const [key, entry] of output.entries) {
          mails.push(entry);
          range = { ...range, start: keyAfter(key) };
        }
        if (!output.isLast) continue;
        // Revocations sort after deliveries, so a job must not start before the last page is read.
        this.#receive(mails);
        this.#listener.missed();
        return this.#follow(after);
      } catch {
        // If the data nodes stay unavailable, the lease ends, which also ends this loop.
        await sleep(this.#client.context.clock, workerBackoff.firstMs);
      }
    }
  }

  /** Whether mail has arrived that waits for its omitted values. */
  get isReading(): boolean {
    return this.#batches.length > 0;
  }

  /**
   * Tells the worker of mail that has arrived together, once its omitted values have been read. Later mail waits too, so
   * that jobs start in their order, and no news overtakes the assignment that it is about.
   */
  #receive(entries: readonly Entry[]): void {
    let mails = entries.map(({ value }) => decodeMail(value));
    if (mails.some(({ kind }) => kind === "moving")) this.isMoving = true;
    if (this.isReading || mails.some(omitsValues)) {
      // A run that the worker already has is aborted at once.
      const isUrgent = (mail: Mail): boolean =>
        (mail.kind === "revoked" || mail.kind === "overdue") && mail.token <= this.#lastToken;
      for (const mail of mails.filter(isUrgent)) this.#see(mail);
      mails = mails.filter((mail) => !isUrgent(mail));
    }
    const batch: { complete: readonly Mail[] | undefined } = { complete: undefined };
    this.#batches.push(batch);
    const finish = (complete: readonly Mail[]): void => {
      batch.complete = complete;
      // Handlers start only after this loop, so a cancellation that has arrived meanwhile stops its job in time.
      while (this.#batches[0]?.complete !== undefined)
        for (const mail of this.#batches.shift()?.complete ?? []) this.#see(mail);
    };
    if (!mails.some(omitsValues)) return finish(mails);
    void Promise.all(mails.map((mail) => this.#withValues(mail))).then(finish);
  }

  async #withValues(mail: Mail): Promise<Mail> {
    if (mail.kind !== "delivery") return mail;
    const assignments = await Promise.all(mail.assignments.map((one) => this.#withValue(one)));
    return { ...mail, assignments };
  }

  /** Reads the omitted value of a new assignment. It stays omitted if the run has lost its job, or the lease has ended. */
  async #withValue(assignment: JobAssignment): Promise<JobAssignment> {
    const { signal } = this.lease;
    const { id, token } = assignment;
    while (isOmitted(assignment) && token > this.#lastToken && !signal.aborted) {
      try {
        const reading = call(this.#queue, getRunValue, { id, token });
        const value = await this.#client.run(reading, { signal, isUnordered: true });
        return { ...assignment, value, omittedBytes: undefined };
      } catch (error) {
        if (signal.aborted || isMosaikError(error, "LEASE_LOST")) break;
        // If the data nodes stay unavailable, the lease ends, which also ends this loop.
        if (isMosaikError(error) && error.retryable)
          await sleep(this.#client.context.clock, workerBackoff.firstMs);
        else this.lease.lose(String(error), error);
      }
    }
    return assignment;
  }

  #see(mail: Mail): void {
    if (this.lease.signal.aborted) return;
    switch (mail.kind) {
      case "registered":
      case "moving":
        return;
      case "recovered":
        if (mail.version <= this.#lastRecovery) return;
        this.#lastRecovery = mail.version;
        return this.#listener.recovered();
      case "revoked": {
        const message =
          "the job was cancelled, replaced or removed, or its consumer group was moved";
        return this.#listener.revoked(mail.token, new MosaikError("JOB_CANCELLED", message));
      }
      case "overdue": {
        const message = "the job did not end within its totalTimeoutMs, and has failed";
        return this.#listener.revoked(mail.token, new MosaikError("TIMEOUT", message));
      }
      case "dismissed":
        return this.#listener.dismissed(mail.token);
      case "touched":
        return this.#listener.touched(mail.token);
      case "delivery": {
        const last = mail.assignments.at(-1);
        invariant(last !== undefined, "a delivery has an assignment");
        if (last.token <= this.#lastToken) return;
        this.#lastToken = last.token;
        this.#client.usage.of(this.#queue).taken += mail.assignments.length;
        this.#listener.delivered(this, mail);
        // These runs have lost their jobs. Their notices may still be on their way, and their handlers must not start.
        for (const { token } of mail.assignments.filter(isOmitted))
          this.#see({ kind: "revoked", token });
      }
    }
  }
}

function omitsValues(mail: Mail): boolean {
  return mail.kind === "delivery" && mail.assignments.some(isOmitted);
}

function isOmitted({ omittedBytes }: JobAssignment): boolean {
  return omittedBytes !== undefined;
}

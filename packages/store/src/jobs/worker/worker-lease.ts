import { isMosaikError, type Timer } from "@mosaik/primitives";
import { onAbort } from "@mosaik/primitives/internal";
import type { KeyspaceClient } from "../../client/client.ts";
import type { Lease } from "../../client/leases.ts";
import { leaseSafeShare } from "../../config.ts";
import { type CollectionRef, call } from "../../engine/operation.ts";
import { longLeaseLingerMs } from "../config.ts";
import { changeWorkerLease } from "../queue/operations/transitions/registering.ts";

/**
 * The lease of a registered worker. While the worker holds a job that needs more time than its `leaseMs`, it is
 * exchanged for a longer lease. All jobs of the worker share it, because a handler that blocks stops them all.
 */
export class WorkerLease implements Omit<Lease, "id" | "check"> {
  readonly #client: KeyspaceClient;
  readonly #queue: CollectionRef;
  readonly #usualMs: number;
  readonly #controller = new AbortController();
  /** The durations that runs need, by their tokens. */
  readonly #needs = new Map<number, number>();
  #lease: Lease;
  #leaseMs: number;
  /** The longest lease that the ticket of this node allows, once a longer lease was refused. */
  #allowedMs = Number.POSITIVE_INFINITY;
  /** The latest exchange. Each waits for the one before it. */
  #exchanging = Promise.resolve();
  #linger: Timer | undefined;

  constructor(client: KeyspaceClient, queue: CollectionRef, lease: Lease, leaseMs: number) {
    this.#client = client;
    this.#queue = queue;
    this.#usualMs = leaseMs;
    this.#lease = lease;
    this.#leaseMs = leaseMs;
    this.#follow(lease);
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  get isHeld(): boolean {
    return this.#lease.isHeld;
  }

  async release(): Promise<void> {
    await Promise.all([this.#lease.release(), this.#exchanging]);
  }

  lose(reason: string, cause?: unknown): void {
    this.#lease.lose(reason, cause);
  }

  /** Makes the lease last `leaseMs` until {@link forget} is called. It never rejects: if it is refused, the lease stays. */
  extend(token: number, leaseMs: number): Promise<void> {
    this.#needs.set(token, leaseMs);
    return this.#adjust();
  }

  /** Notes that a run has ended. */
  forget(token: number): void {
    if (this.#needs.delete(token)) this.#adjustLater();
  }

  #follow(lease: Lease): void {
    onAbort(lease.signal, (reason) => {
      if (lease !== this.#lease) return;
      this.#linger?.cancel();
      this.#controller.abort(reason);
    });
  }

  #adjust(): Promise<void> {
    this.#exchanging = this.#exchanging.then(() => this.#exchange());
    return this.#exchanging;
  }

  #adjustLater(): void {
    if (this.signal.aborted) return;
    this.#linger ??= this.#client.context.clock.after(longLeaseLingerMs, () => {
      this.#linger = undefined;
      void this.#adjust();
    });
  }

  async #exchange(): Promise<void> {
    const { context, leases } = this.#client.at(this.#queue);
    const leaseMs = Math.min(Math.max(this.#usualMs, ...this.#needs.values()), this.#allowedMs);
    const old = this.#lease;
    if (leaseMs === this.#leaseMs || !old.isHeld) return;
    // The data nodes may already count the shorter lease while their answer is held up.
    const overdue = context.clock.after(Math.ceil(leaseMs * leaseSafeShare), () =>
      old.lose("it could not be exchanged in time"),
    );
    try {
      const { lease } = await leases.grant(
        { leaseMs, collection: this.#queue, key: "", isExclusive: false },
        (id) => call(this.#queue, changeWorkerLease, { from: old.id, to: id }),
      );
      if (isMosaikError(old.signal.reason, "CLOSED")) return await lease.release();
      if (old.signal.aborted) return lease.lose("the lease before it was lost");
      this.#lease = lease;
      this.#leaseMs = leaseMs;
      this.#follow(lease);
      void old.release();
    } catch (error) {
      const allowedMs = isMosaikError(error, "NOT_ALLOWED")
        ? error.data?.["maxLeaseMs"]
        : undefined;
      if (typeof allowedMs === "number" && allowedMs < leaseMs) {
        this.#allowedMs = allowedMs;
        return this.#exchange();
      }
      // After an unknown outcome the new lease is given back, and the registration may end with it.
      if (isMosaikError(error, "UNKNOWN_OUTCOME") || isMosaikError(error, "LEASE_LOST"))
        old.lose("it could not be exchanged", error);
      this.#adjustLater();
    } finally {
      overdue.cancel();
    }
  }
}

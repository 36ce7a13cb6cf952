import {
  type Clock,
  detached,
  encodeHex,
  every,
  isMosaikError,
  MosaikError,
  type Timer,
} from "@mosaik/primitives";
import type { ServiceContext } from "@mosaik/transport";
import { leaseSafeShare, renewalsPerLease } from "../config.ts";
import { type Call, call } from "../engine/operation.ts";
import {
  abandonLease,
  checkLease,
  endEarlierRuns,
  grantLease,
  type LeaseRef,
  type LeaseTerms,
  leasePrefix,
  leasesCollection,
  releaseLease,
  renewLease,
} from "../lock/lease-operations.ts";

/** A lease that this node holds, and renews until it is released or lost. */
export interface Lease {
  readonly id: string;
  /**
   * Aborts with `LEASE_LOST` when the lease can no longer be relied on, or with `CLOSED` when it is released. Unless
   * the process is paused, that is before the data nodes end an exclusive lease.
   */
  readonly signal: AbortSignal;
  /**
   * True while the lease can be relied on. Unlike `signal`, this is correct immediately after a
   * pause of the process.
   */
  readonly isHeld: boolean;
  /** A call that fails a write with `LEASE_LOST`, unless the lease is held when the write is applied. */
  readonly check: Call<void>;
  /** Aborts `signal`, and gives the lease back. It never rejects: if no data node answers, the lease runs out. */
  release(): Promise<void>;
  /**
   * Aborts `signal` with `LEASE_LOST`, and tells the data nodes that the lease was lost rather than released.
   *
   * @param reason - completes the sentence "the lease was lost, because".
   */
  lose(reason: string, cause?: unknown): void;
}

/** What leases need from their client. */
export interface LeaseHost {
  /** Waits for a data node, and returns a version from before this run of the node was granted any lease. */
  firstVersion(): Promise<number>;
  /** Writes in a session of its own, so that a renewal never waits behind the application's writes. */
  write(calls: readonly Call[]): Promise<{ readonly outputs: readonly unknown[] }>;
  /** Called when a lease begins, so that the client keeps its connection alive. */
  wake(): void;
}

/** The leases of one run of a node. This is the only lease mechanism: locks, elections, schedules and workers use it. */
export class Leases {
  readonly #context: ServiceContext;
  readonly #host: LeaseHost;
  readonly #prefix: string;
  readonly #held = new Set<HeldLease>();
  #lastNumber = 0;
  #hasEndedEarlierRuns = false;

  constructor(context: ServiceContext, host: LeaseHost) {
    this.#context = context;
    this.#host = host;
    this.#prefix = `${leasePrefix(context.peer)}${encodeHex(context.random.bytes(6))}/`;
  }

  get isBusy(): boolean {
    return this.#held.size > 0;
  }

  /**
   * Obtains a lease, and makes a call that uses it in the same write, so that both cost one commit.
   *
   * The lease counts from before the write was sent. If the write took longer than the lease lasts, the lease is
   * returned with its `signal` aborted.
   *
   * @param use - creates the call from the id of the lease.
   * @throws as every write. No lease is left behind.
   */
  async grant<Output>(
    terms: LeaseTerms,
    use: (id: string) => Call<Output>,
  ): Promise<{ readonly lease: Lease; readonly output: Output }> {
    const seen = await this.#host.firstVersion();
    const id = this.#prefix + (++this.#lastNumber).toString(36);
    const { name, kind, codec } = terms.collection;
    const granted = { ...terms, collection: { name, kind, codec }, id };
    const calls = [
      ...(this.#hasEndedEarlierRuns ? [] : [call(leasesCollection, endEarlierRuns, { seen })]),
      call(leasesCollection, grantLease, granted),
      use(id),
    ];
    const lease: HeldLease = new HeldLease(granted, this.#context.clock, this.#host, () =>
      this.#held.delete(lease),
    );
    // It is listed before it is granted, so that closing the node or a restore also ends a grant that is under way.
    this.#held.add(lease);
    this.#host.wake();
    try {
      const { outputs } = await this.#host.write(calls);
      this.#hasEndedEarlierRuns = true;
      lease.start();
      return { lease, output: outputs.at(-1) as Output }; // the output of the last call
    } catch (error) {
      void lease.release(); // the grant may have been applied without being confirmed
      throw error;
    }
  }

  /** Renews the non-exclusive leases now. After a new link or a new leader, this shows that the node has not crashed. */
  proveAlive(): void {
    for (const lease of [...this.#held]) lease.proveAlive();
  }

  /** The key space has begun a new epoch, which has ended all leases. */
  epochChanged(): void {
    for (const lease of [...this.#held]) lease.lose("the key space was restored or replaced");
  }

  async releaseAll(): Promise<void> {
    await Promise.all([...this.#held].map((lease) => lease.release()));
  }
}

class HeldLease implements Lease {
  readonly id: string;
  readonly check: Call<void>;
  readonly #ref: LeaseRef;
  readonly #leaseMs: number;
  readonly #isExclusive: boolean;
  readonly #clock: Clock;
  readonly #host: LeaseHost;
  readonly #ended: () => void;
  readonly #controller = new AbortController();
  /** The end of the time for which the lease can be relied on, on the monotonic clock. */
  #safeUntilMs: number;
  #expiry: Timer | undefined;
  #stopRenewing: (() => void) | undefined;
  #releasing: Promise<void> | undefined;

  constructor(terms: LeaseTerms & LeaseRef, clock: Clock, host: LeaseHost, ended: () => void) {
    const { id, collection, key } = terms;
    this.id = id;
    this.#ref = { id, collection, key };
    this.check = call(leasesCollection, checkLease, this.#ref);
    this.#leaseMs = terms.leaseMs;
    this.#isExclusive = terms.isExclusive;
    this.#clock = clock;
    this.#host = host;
    this.#ended = ended;
    this.#safeUntilMs = this.#safeEnd();
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  get isHeld(): boolean {
    if (this.#clock.monotonic() >= this.#safeUntilMs) this.lose("it could not be renewed in time");
    return !this.signal.aborted;
  }

  /** Starts to renew the lease, which has been granted. */
  start(): void {
    this.#watchExpiry();
    if (this.signal.aborted) return;
    const intervalMs = this.#leaseMs / renewalsPerLease;
    this.#stopRenewing = every(this.#clock, intervalMs, () => void this.#renew());
    // A slow grant has used up a part of the lease, and the rest may not last until the first regular renewal.
    if (this.#safeEnd() - this.#safeUntilMs > intervalMs) void this.#renew();
  }

  proveAlive(): void {
    // A grant that is still under way is a sign of life itself.
    if (!this.#isExclusive && this.#stopRenewing !== undefined) void this.#renew();
  }

  lose(reason: string, cause?: unknown): void {
    if (this.signal.aborted) return;
    void this.#end(
      new MosaikError("LEASE_LOST", `the lease was lost, because ${reason}`, { cause }),
    );
  }

  release(): Promise<void> {
    return this.#releasing ?? this.#end(new MosaikError("CLOSED", "the lease was released"));
  }

  #end(reason: MosaikError): Promise<void> {
    this.#expiry?.cancel();
    this.#stopRenewing?.();
    this.#ended();
    // The write leaves in a later turn, so the holder has been told before anyone else can get the lease. If it fails,
    // the lease runs out by itself.
    const operation = reason.code === "LEASE_LOST" ? abandonLease : releaseLease;
    const ignore = (): void => {};
    this.#releasing = this.#host
      .write([call(leasesCollection, operation, this.id)])
      .then(ignore, ignore);
    detached(() => this.#controller.abort(reason));
    return this.#releasing;
  }

  /** Data nodes count from when they apply a renewal, so counting from before it is sent always ends earlier. */
  #safeEnd(): number {
    return this.#clock.monotonic() + this.#leaseMs * leaseSafeShare;
  }

  #watchExpiry(): void {
    if (!this.isHeld) return;
    this.#expiry = this.#clock.after(Math.ceil(this.#safeUntilMs - this.#clock.monotonic()), () =>
      this.#watchExpiry(),
    );
  }

  /**
   * Renewals do not wait for each other. A renewal that was delayed by an election says little
   * about the time after the election.
   */
  async #renew(): Promise<void> {
    if (!this.isHeld) return;
    const safeUntilMs = this.#safeEnd();
    try {
      const { outputs } = await this.#host.write([call(leasesCollection, renewLease, this.#ref)]);
      if (outputs[0] !== true) this.lose("the data nodes have ended it");
      else this.#safeUntilMs = Math.max(this.#safeUntilMs, safeUntilMs);
    } catch (error) {
      // Any other failure does not show that the lease has ended, so the lease is lost only when
      // its time runs out.
      if (isMosaikError(error, "NOT_ALLOWED"))
        this.lose(`its renewal was refused: ${error.message}`);
    }
  }
}

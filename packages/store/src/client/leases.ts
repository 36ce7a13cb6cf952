import { type Clock, isMosaikError, MosaikError, type Timer } from "@mosaik/primitives";
import { encodeHex, interrupt } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { leaseSafeShare, renewalsPerLease } from "../config.ts";
import {
  abandonLeaseSignature,
  checkLeaseSignature,
  grantLeaseSignature,
  type HeardLosses,
  type LeaseRef,
  type LeaseTerms,
  leasePrefix,
  leasesCollection,
  type Renewal,
  releaseLeaseSignature,
  renewLeasesSignature,
  termsPrefix,
} from "../engine/lock/lease-operations.ts";
import { type Call, type CollectionRef, call, type EngineCall } from "../engine/operation.ts";
import type { Written } from "../engine/requests.ts";
import { remoteRead, remoteWrite } from "../engine/signature.ts";

const grantLease = remoteWrite(grantLeaseSignature);
const renewLeases = remoteWrite(renewLeasesSignature);
const releaseLease = remoteWrite(releaseLeaseSignature);
const abandonLease = remoteWrite(abandonLeaseSignature);
const checkLease = remoteRead(checkLeaseSignature);

/** The terms on which a client asks for a lease. */
export interface LeaseRequest extends LeaseTerms {
  readonly collection: CollectionRef;
}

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
  /** @internal A call that fails a write with `LEASE_LOST`, unless the lease is held when the write is applied. */
  readonly check: Call<void>;
  /** Aborts `signal`, and gives the lease back. It never rejects: if no data node answers, the lease ends later. */
  release(): Promise<void>;
  /**
   * Aborts `signal` with `LEASE_LOST`, and tells the data nodes that the lease was lost rather than released.
   *
   * @param reason - completes the sentence "the lease was lost, because".
   * @internal
   */
  lose(reason: string, cause?: unknown): void;
}

/** What leases need from their client. */
export interface LeaseHost {
  /** Waits for a data node, and returns a version from before this run of the node was granted any lease. */
  firstVersion(): Promise<number>;
  /** Writes in a session of its own, so that grants and releases never wait behind the application's writes. */
  write(calls: readonly EngineCall[]): Promise<Written>;
  /** Writes in a further session, so that a renewal never waits behind a burst of grants either. */
  writeRenewal(renewal: EngineCall): Promise<Written>;
  /** Why the data nodes are not answering. */
  explain(): MosaikError;
  /** Called when a lease begins, so that the client keeps its connection alive. */
  wake(): void;
}

type LeaseContext = Pick<ServiceContext, "peer" | "clock" | "random">;

/** What this node knows about its record at the data nodes. A new epoch needs a new record. */
interface HolderState {
  readonly id: string;
  /** When the last successful renewal was sent, on the monotonic clock. */
  renewedMs: number;
  /** The leases that were granted before this version have ended. */
  lostBefore: number;
}

/**
 * The leases of one run of a node. This is the only lease mechanism: locks, elections, schedules and workers use it.
 * One timer and one renewal serve them all, at the pace of the shortest.
 */
export class Leases {
  readonly #context: LeaseContext;
  readonly #host: LeaseHost;
  readonly #held = new Map<string, HeldLease>();
  /** The same leases by their duration. Each set is in the order in which its leases are granted and run out. */
  readonly #byDuration = new Map<number, Set<HeldLease>>();
  /** Releases that have failed. They must be repeated, or the renewals would keep their leases for ever. */
  readonly #failedReleases: EngineCall[] = [];
  #holder: HolderState;
  #lastNumber = 0;
  /** The renewal for which refused grants are waiting. */
  #clearing: Promise<void> | undefined;
  /** The monotonic time from which the pause before the next renewal counts. */
  #pacedFromMs = 0;
  #timer: Timer | undefined;
  #timerMs = Number.POSITIVE_INFINITY;

  constructor(context: LeaseContext, host: LeaseHost) {
    this.#context = context;
    this.#host = host;
    this.#holder = this.#newHolder();
  }

  get isBusy(): boolean {
    return this.#held.size > 0;
  }

  /** The duration of the shortest lease in milliseconds, or infinity if there is none. */
  get shortestMs(): number {
    return Math.min(...this.#byDuration.keys());
  }

  /**
   * Obtains a lease, and makes a call that uses it in the same write, so that both cost one commit.
   *
   * If the data nodes were silent for longer than the lease lasts, the lease is returned with its `signal` aborted.
   *
   * @param use - creates the call from the id of the lease. It may be called again with another id.
   * @throws as every write. No lease is left behind.
   */
  async grant<Output>(
    terms: LeaseRequest,
    use: (id: string) => EngineCall<Output>,
  ): Promise<{ readonly lease: Lease; readonly output: Output }> {
    const seen = await this.#host.firstVersion();
    const id = termsPrefix(this.#holder.id, terms) + (++this.#lastNumber).toString(36);
    const granted = { ...terms, id, seen };
    const calls = [call(leasesCollection, grantLease, granted), use(id)];
    const lease = new HeldLease(
      granted,
      this.#holder,
      this.#context.clock,
      this.#end,
      this.#expire,
    );
    // It is listed before it is granted, so that closing the node or a restore also ends a grant that is under way.
    this.#add(lease);
    // These go first, because one of them may free the very lock that is asked for.
    this.#repeatReleases();
    try {
      const { version, outputs } = await this.#host.write(calls);
      lease.grantedAt = version;
      if (lease.isHeld) this.#wakeBy(lease.safeUntilMs);
      return { lease, output: outputs.at(-1) as Output }; // the output of the last call
    } catch (error) {
      if (isMosaikError(error, "UNKNOWN_OUTCOME")) void lease.release();
      else this.#remove(lease);
      if (!isMosaikError(error, "CONFLICT")) throw error;
    }
    // Another lease of this node was revoked. The renewal finds out which, and gives it back.
    this.#clearing ??= this.#renew().finally(() => {
      this.#clearing = undefined;
    });
    await this.#clearing;
    return this.grant(terms, use);
  }

  /** Renews now. After a new link or a new leader, this shows that the node has not crashed. */
  proveAlive(): void {
    if (this.isBusy) void this.#renew();
  }

  /** The key space has begun a new epoch, in which no earlier lease can be renewed. */
  epochChanged(): void {
    this.#holder = this.#newHolder();
    for (const lease of [...this.#held.values()])
      lease.lose("the key space was restored or replaced");
  }

  async releaseAll(): Promise<void> {
    await Promise.all([...this.#held.values()].map((lease) => lease.release()));
  }

  #newHolder(): HolderState {
    const { peer, random } = this.#context;
    const id = `${leasePrefix(peer)}${encodeHex(random.bytes(6))}/`;
    return { id, renewedMs: Number.NEGATIVE_INFINITY, lostBefore: 0 };
  }

  #add(lease: HeldLease): void {
    const { id, leaseMs } = lease;
    const nowMs = this.#context.clock.monotonic();
    if (!this.isBusy) this.#pacedFromMs = nowMs;
    this.#held.set(id, lease);
    this.#byDuration.set(
      leaseMs,
      (this.#byDuration.get(leaseMs) ?? new Set<HeldLease>()).add(lease),
    );
    this.#wakeBy(nowMs + leaseMs / renewalsPerLease);
    this.#host.wake();
  }

  #remove(lease: HeldLease): void {
    this.#held.delete(lease.id);
    const leases = this.#byDuration.get(lease.leaseMs);
    leases?.delete(lease);
    if (leases?.size === 0) this.#byDuration.delete(lease.leaseMs);
    if (this.isBusy) return;
    this.#timer?.cancel();
    this.#timerMs = Number.POSITIVE_INFINITY;
  }

  readonly #end = (lease: HeldLease, release: EngineCall): Promise<void> => {
    this.#remove(lease);
    return this.#release(release);
  };

  /** Gives up a lease whose time has run out, and says whether this process or the data nodes were late. */
  readonly #expire = (lease: HeldLease): void => {
    const idleMs = Math.round(this.#context.clock.monotonic() - this.#pacedFromMs);
    const cause = idleMs > lease.leaseMs / 2 ? undefined : this.#host.explain();
    const why = cause?.message ?? `this process was paused or blocked for up to ${idleMs} ms`;
    lease.lose(`it could not be renewed in time: ${why}`, cause);
  };

  async #release(release: EngineCall): Promise<void> {
    await this.#host.write([release]).catch(() => this.#failedReleases.push(release));
  }

  #repeatReleases(): void {
    for (const release of this.#failedReleases.splice(0)) void this.#release(release);
  }

  #wakeBy(atMs: number): void {
    if (atMs >= this.#timerMs || !this.isBusy) return;
    const { clock } = this.#context;
    this.#timer?.cancel();
    this.#timerMs = atMs;
    this.#timer = clock.after(Math.max(0, Math.ceil(atMs - clock.monotonic())), () => {
      this.#timerMs = Number.POSITIVE_INFINITY;
      this.#review();
    });
  }

  /** Gives up the leases that can no longer be relied on, renews the others if that is due, and sets the timer. */
  #review(): void {
    let pauseMs = Number.POSITIVE_INFINITY;
    for (const [leaseMs, leases] of this.#byDuration) {
      for (const lease of leases) {
        if (!lease.isHeld) continue;
        pauseMs = Math.min(pauseMs, leaseMs / renewalsPerLease);
        // The answer to a grant can be lost and overtaken, so a lease that waits for it says nothing about the next.
        if (lease.grantedAt === undefined) continue;
        this.#wakeBy(lease.safeUntilMs);
        break;
      }
    }
    if (this.#context.clock.monotonic() >= this.#pacedFromMs + pauseMs) void this.#renew();
    this.#wakeBy(this.#pacedFromMs + pauseMs);
  }

  /**
   * Renewals do not wait for each other. A renewal that was delayed by an election says little
   * about the time after the election.
   */
  async #renew(heard?: HeardLosses): Promise<void> {
    const holder = this.#holder;
    const sentMs = this.#context.clock.monotonic();
    this.#pacedFromMs = sentMs;
    const renewal = call(leasesCollection, renewLeases, { holder: holder.id, heard });
    // A failure does not show that a lease has ended, so each is lost only when its time runs out.
    const written = await this.#host.writeRenewal(renewal).catch(() => undefined);
    if (written === undefined) return;
    const { lostBefore, lost, isRenewed } = written.outputs[0] as Renewal; // the output of that call
    holder.lostBefore = Math.max(holder.lostBefore, lostBefore);
    for (const [id, reason] of lost) this.#held.get(id)?.lose(reason);
    this.#repeatReleases();
    if (isRenewed) {
      holder.renewedMs = Math.max(holder.renewedMs, sentMs);
      return this.#review();
    }
    // The other leases cannot wait for the releases of these, which may be behind a burst of grants.
    await this.#renew({ version: written.version, lastId: lost.at(-1)?.[0] ?? holder.id });
  }
}

class HeldLease implements Lease {
  readonly id: string;
  readonly check: Call<void>;
  readonly leaseMs: number;
  /** The version of the write that granted it, or `undefined` while that write is under way. */
  grantedAt: number | undefined;
  readonly #holder: HolderState;
  readonly #clock: Clock;
  readonly #askedMs: number;
  readonly #giveBack: (lease: HeldLease, release: EngineCall) => Promise<void>;
  readonly #expire: (lease: HeldLease) => void;
  readonly #controller = new AbortController();
  #releasing: Promise<void> | undefined;

  constructor(
    { id, collection, key, leaseMs }: LeaseRequest & LeaseRef,
    holder: HolderState,
    clock: Clock,
    giveBack: (lease: HeldLease, release: EngineCall) => Promise<void>,
    expire: (lease: HeldLease) => void,
  ) {
    this.id = id;
    const { space, subject } = collection;
    this.check = call({ ...leasesCollection, space, subject }, checkLease, { id, collection, key });
    this.leaseMs = leaseMs;
    this.#holder = holder;
    this.#clock = clock;
    this.#askedMs = clock.monotonic();
    this.#giveBack = giveBack;
    this.#expire = expire;
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /**
   * The end of the time for which the lease can be relied on, on the monotonic clock. Data nodes count from when they
   * apply a grant or a renewal, so counting from before it was sent always ends earlier. That also holds for a renewal
   * that has overtaken the grant, which is why a grant may wait in a long queue.
   */
  get safeUntilMs(): number {
    if (this.grantedAt === undefined) return Number.POSITIVE_INFINITY;
    return Math.max(this.#askedMs, this.#holder.renewedMs) + this.leaseMs * leaseSafeShare;
  }

  get isHeld(): boolean {
    if (this.signal.aborted) return false;
    if (this.#clock.monotonic() >= this.safeUntilMs) this.#expire(this);
    else if (this.grantedAt !== undefined && this.grantedAt < this.#holder.lostBefore)
      this.lose("the data nodes have ended it");
    return !this.signal.aborted;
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
    // The write leaves in a later turn, so the holder has been told before anyone else can get the lease.
    const operation = reason.code === "LEASE_LOST" ? abandonLease : releaseLease;
    this.#releasing = this.#giveBack(this, call(leasesCollection, operation, this.id));
    interrupt(this.#controller, reason);
    return this.#releasing;
  }
}

import { backoffMs, type Timer } from "@mosaik/primitives";
import type { ServiceContext } from "@mosaik/transport";
import { clockRoundMs, frameWritesMax, retryBackoff } from "../config.ts";
import { expireLease, leasesCollection } from "../kinds/leases.ts";
import { call } from "../operation.ts";
import type { Command, Stamp } from "../state/machine.ts";
import { encodeWrite } from "../wire.ts";
import type { Member } from "./member.ts";

/**
 * What the leader does without being asked: it begins the epoch of a new instance, ends leases that have run out, and
 * commits the time when entries expire. It has one command under way at a time. Every such command is harmless if a
 * stalled former leader delivers it late.
 */
export class LeaderDuties {
  readonly #context: ServiceContext;
  readonly #member: Member;
  #timer: Timer | undefined;
  /** When the timer fires, on the monotonic clock. */
  #timerMs = Number.POSITIVE_INFINITY;
  #isBusy = false;
  #isClosed = false;
  #failures = 0;

  constructor(context: ServiceContext, member: Member) {
    this.#context = context;
    this.#member = member;
  }

  /** Sets the timer for the next duty. Call it whenever the state or the status of the member has changed. */
  review(): void {
    const stamp = this.#stampOfLeader();
    if (stamp === undefined || this.#isBusy || this.#failures > 0) return;
    const { machine, leases, hasBegun } = this.#member;
    const nowMs = this.#context.clock.monotonic();
    const expiryMs =
      hasBegun && !machine.store.hasGarbage ? machine.store.nextExpiry - stamp.now : 0;
    const waitMs = Math.min(expiryMs, leases.earliestMs - nowMs);
    // The agreed time may jump forward, so a distant expiry is looked at again after each round of the clocks.
    if (waitMs !== Number.POSITIVE_INFINITY)
      this.#wakeIn(Math.max(0, Math.min(Math.ceil(waitMs), clockRoundMs)));
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #stampOfLeader(): Stamp | undefined {
    const { role, online } = this.#member.group.status.value;
    return role === "leader" && online && !this.#isClosed ? this.#member.clock.stamp() : undefined;
  }

  #wakeIn(waitMs: number): void {
    const { clock } = this.#context;
    const atMs = clock.monotonic() + waitMs;
    if (atMs >= this.#timerMs) return;
    this.#timer?.cancel();
    this.#timerMs = atMs;
    this.#timer = clock.after(waitMs, () => {
      this.#timerMs = Number.POSITIVE_INFINITY;
      void this.#act();
    });
  }

  async #act(): Promise<void> {
    const stamp = this.#stampOfLeader();
    const command = stamp && this.#nextCommand(stamp);
    this.#isBusy = true;
    try {
      if (command !== undefined) await this.#member.group.execute(command);
      this.#failures = 0;
    } catch (error) {
      this.#context.log.debug("a command of the leader failed, and will be tried again", { error });
      if (!this.#isClosed)
        this.#wakeIn(backoffMs(retryBackoff, ++this.#failures, this.#context.random));
    }
    this.#isBusy = false;
    this.review();
  }

  #nextCommand(stamp: Stamp): Command | undefined {
    const { machine, leases, hasBegun, predecessor, group } = this.#member;
    if (!hasBegun) {
      const { instance } = group.status.value;
      return { kind: "begin", ...stamp, instance, after: machine.head.epoch, predecessor };
    }
    const writes = leases
      .overdue(frameWritesMax)
      .map((lease) => encodeWrite([call(leasesCollection, expireLease, lease)]));
    const isDue =
      writes.length > 0 || machine.store.hasGarbage || machine.store.nextExpiry <= stamp.now;
    return isDue ? { kind: "tick", ...stamp, writes } : undefined;
  }
}

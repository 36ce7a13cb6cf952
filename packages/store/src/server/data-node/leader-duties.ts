import type { Timer } from "@mosaik/primitives";
import { backoffMs } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { clockRoundMs, frameWritesMax, recordOverheadBytes, retryBackoff } from "../../config.ts";
import type { Stamp } from "../../engine/commands.ts";
import { unlessEngineFails } from "../../engine/engine.ts";
import { splitParts } from "../../engine/frames.ts";
import { expireLeases } from "../../engine/lock/ending-operations.ts";
import { leasesCollection } from "../../engine/lock/lease-operations.ts";
import { call } from "../../engine/operation.ts";
import { decodeFailure, encodeWrite } from "../../engine/requests.ts";
import { defaultSpace } from "../../engine/spaces/names.ts";
import { schedulesCollection } from "../../jobs/schedule/record-operations.ts";
import type { KeyspaceMember } from "./member.ts";

/**
 * What the leader does without being asked: it begins the epoch of a new instance, ends leases that have run out, runs
 * the schedules of queues, and commits the time when entries or reservations expire. It has one command under way at a time. Every such
 * command is harmless if a stalled former leader delivers it late.
 */
export class LeaderDuties {
  readonly #context: ServiceContext;
  readonly #member: KeyspaceMember;
  #timer: Timer | undefined;
  /** When the timer fires, on the monotonic clock. */
  #timerMs = Number.POSITIVE_INFINITY;
  #isBusy = false;
  #isClosed = false;
  #failures = 0;

  constructor(context: ServiceContext, member: KeyspaceMember) {
    this.#context = context;
    this.#member = member;
  }

  /** Sets the timer for the next duty. Call it whenever the state or the status of the member has changed. */
  review(): void {
    const stamp = this.#stampOfLeader();
    if (stamp === undefined || this.#isBusy || this.#failures > 0) return;
    const { machine, leases, schedules, hasBegun } = this.#member;
    const nowMs = this.#context.clock.monotonic();
    const nextExpiry = unlessEngineFails(() => machine.store.nextExpiry);
    if (nextExpiry === undefined) return;
    const dueAt = Math.min(nextExpiry, machine.reservations.dueAt);
    const expiryMs = hasBegun && !machine.store.hasChores ? dueAt - stamp.now : 0;
    const workMs = Math.min(expiryMs, schedules.waitMs(stamp.wallMs));
    // Once work is due, the outlook no longer shows it, although it has yet to reach a worker.
    if (workMs <= clockRoundMs) this.#context.clock.preventSkips?.(Math.max(0, workMs));
    const waitMs = Math.min(workMs, leases.earliestMs - nowMs);
    // The agreed time may jump forward, so a distant expiry is looked at again after each round of the clocks.
    if (waitMs !== Number.POSITIVE_INFINITY)
      this.#wakeIn(Math.max(0, Math.min(Math.ceil(waitMs), clockRoundMs)));
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #stampOfLeader(): Stamp | undefined {
    const { role, online } = this.#member.group.overview.value;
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
    this.#isBusy = true;
    try {
      if (stamp !== undefined) await this.#commitWhatIsDue(stamp);
      this.#failures = 0;
    } catch (error) {
      this.#context.log.debug("a command of the leader failed, and will be tried again", { error });
      if (!this.#isClosed)
        this.#wakeIn(backoffMs(retryBackoff, ++this.#failures, this.#context.random));
    }
    this.#isBusy = false;
    this.review();
  }

  async #commitWhatIsDue(stamp: Stamp): Promise<void> {
    const { machine, leases, schedules, hasBegun, predecessor, group } = this.#member;
    if (!hasBegun) {
      const { instance } = group.overview.value;
      // A space in memory bootstraps by itself. A new network must not wait for such a space, because some of its
      // founders may not have started.
      const isNewInMemory =
        !this.#member.isDurable && machine.head.epoch === 0 && predecessor.version === 0;
      await group.propose({
        kind: "begin",
        ...stamp,
        instance,
        after: machine.head.epoch,
        // A lock of this state may have passed to another holder in the entries that were lost.
        predecessor: leases.addLocksTo(predecessor),
        capacity: this.#member.capacity,
        overheadBytes: recordOverheadBytes[this.#member.isDurable ? "disk" : "memory"],
        isNamedSpace: this.#member.space !== defaultSpace,
        spaces: isNewInMemory ? [] : this.#member.otherSpaces(),
      });
      return;
    }
    const scheduled = schedules.due(stamp.wallMs);
    const expiries = leases
      .overdue(frameWritesMax)
      .map((silence) => encodeWrite([call(leasesCollection, expireLeases, silence)]));
    // A tick may be cut short. Expiries go first because they come to an end, while schedules can be due for ever.
    const writes = [...expiries, ...scheduled.map(({ write }) => write)];
    const dueAt = Math.min(machine.store.nextExpiry, machine.reservations.dueAt);
    const isDue = writes.length > 0 || machine.store.hasChores || dueAt <= stamp.now;
    if (!isDue) return;
    const result = await group.propose({ kind: "tick", ...stamp, writes }, { startsEntry: true });
    if (typeof result === "string") return; // only the frames of clients fail as a whole
    for (const [at, outcome] of splitParts(result.outcomes).slice(expiries.length).entries()) {
      const [step, error] = [scheduled[at], decodeFailure(outcome)];
      if (step === undefined || error === undefined) continue;
      // The collection that holds the schedules is internal, so its name would only confuse.
      const reason = error.message.replace(`collection "${schedulesCollection.name}": `, "");
      schedules.log.warn(`${step.ifRefused}: ${reason}`, { code: error.code });
    }
  }
}

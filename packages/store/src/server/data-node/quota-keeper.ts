import type { Timer } from "@mosaik/primitives";
import { backoffMs, formatBytes } from "@mosaik/primitives/internal";
import type { ProblemReporter, ServiceContext } from "@mosaik/transport";
import { quotaCalmShare, retryBackoff } from "../../config.ts";
import type { Capacity } from "../../engine/head.ts";
import type { QuotaLevel } from "../../engine/quota.ts";
import { SpaceFull, SpaceNearlyFull } from "../problems.ts";
import type { KeyspaceMember } from "./member.ts";

/**
 * Keeps the capacity of a voter in the replicated state, where the smallest capacity is the quota, and warns when the
 * data comes near the quota. As the leader, it also removes the capacities of data nodes that no longer vote. A spare
 * never lowers the quota: it loses its copy if that outgrows it.
 */
export class QuotaKeeper {
  readonly #context: ServiceContext;
  readonly #member: KeyspaceMember;
  readonly #committed: () => void;
  /** The highest capacity that was proposed since the last one was confirmed. It may still be committed. */
  #proposedBytes = 0;
  #isBusy = false;
  #isClosed = false;
  #failures = 0;
  #retry: Timer | undefined;
  #reportedLevel: QuotaLevel = "ok";
  readonly #problems: ProblemReporter;

  /** @param committed - called when a capacity of this data node has been committed. */
  constructor(context: ServiceContext, member: KeyspaceMember, committed: () => void) {
    this.#committed = committed;
    this.#context = context;
    this.#problems = context.diagnostics.problems();
    this.#member = member;
  }

  /** Call it whenever the overview of the group has changed. */
  review(): void {
    if (this.#isActive && !this.#isBusy) this.#declare();
  }

  /** The most that the space may take of this data node: its share, or a higher share that is still in force. */
  get claimedBytes(): number {
    return Math.max(this.#member.capacity.bytes, this.#declared?.bytes ?? 0, this.#proposedBytes);
  }

  get #declared(): Capacity | undefined {
    const { machine, capacity } = this.#member;
    return machine.head.quota.capacities.find(({ peer }) => peer === capacity.peer);
  }

  get #isActive(): boolean {
    const { group, hasBegun } = this.#member;
    return !this.#isClosed && hasBegun && group.overview.value.online;
  }

  close(): void {
    this.#isClosed = true;
    this.#retry?.cancel();
    this.#problems[Symbol.dispose]();
  }

  #declare(): void {
    const { group, machine, capacity } = this.#member;
    const { role, members } = group.overview.value;
    const isVoter = (peer: string) =>
      members.some((member) => member.voting && member.peer === peer);
    // A data node that has lost its vote must not undo what the leader has cleaned up.
    if (!isVoter(capacity.peer)) {
      this.#proposedBytes = 0;
      return;
    }
    const { capacities } = machine.head.quota;
    const gone = role === "leader" ? capacities.filter(({ peer }) => !isVoter(peer)) : [];
    const declared = this.#declared;
    const isDeclared =
      declared?.bytes === capacity.bytes &&
      declared.reachableBytes === capacity.reachableBytes &&
      this.#proposedBytes === 0;
    if (isDeclared && gone.length === 0) return;
    this.#proposedBytes = Math.max(this.#proposedBytes, capacity.bytes);
    this.#isBusy = true;
    const proceed = (): void => {
      this.#isBusy = false;
      this.review();
    };
    group.propose({ kind: "capacity", capacity, gone: gone.map(({ peer }) => peer) }).then(
      () => {
        this.#failures = 0;
        this.#proposedBytes = 0;
        this.#committed();
        proceed();
      },
      (error: unknown) => {
        if (this.#isClosed) return;
        const { clock, log, random } = this.#context;
        log.debug("the capacity of this data node was not stored, and is sent again", { error });
        this.#retry = clock.after(backoffMs(retryBackoff, ++this.#failures, random), proceed);
      },
    );
  }

  /** Call it whenever the state or the status of the member has changed. */
  warn(): void {
    const { quota, head } = this.#member.machine;
    const { level, usedBytes, limitBytes: quotaBytes } = quota;
    const shown = this.#reportedLevel;
    if (level === shown || !this.#isActive) return;
    // Data that hovers around a threshold must not flood the log, so a warning ends only well below it.
    const isRising = shown === "ok" || level === "full";
    if (!isRising && usedBytes > quotaBytes * quotaCalmShare[shown]) return;
    this.#reportedLevel = level;
    this.#problems.clear(shown === "full" ? SpaceFull : SpaceNearlyFull);
    if (level === "ok") return;
    const state =
      level === "full"
        ? "is full, so writes that grow the data are refused"
        : "is nearly full, and will refuse writes that grow the data";
    const message =
      `the key space ${state}: it uses ${formatBytes(usedBytes)} of its quota of ${formatBytes(quotaBytes)}. ` +
      quota.advice;
    const problem = level === "full" ? SpaceFull : SpaceNearlyFull;
    const details = { usedBytes, quotaBytes, setBy: head.quota.capacities[0]?.peer };
    this.#problems.set(problem, { space: this.#member.space }, message, details);
  }
}

import { placement } from "../../../config.ts";
import { type ClusterState, isPresent } from "./cluster-state.ts";
import type { NodeHealthRecord } from "./reports.ts";

/** How long absences count, in milliseconds. */
export interface NodeHealthLimits {
  readonly replaceAfterMs: number;
  readonly probationMs: number;
}

interface Absence {
  /** The sum of the holder's absences. */
  readonly totalMs: number;
  /** Since when the holder has been present without a break, or `undefined` while it is absent. */
  readonly backAtMs: number | undefined;
  readonly observedAtMs: number;
}

/**
 * The planner's memory of which data nodes were absent or sick. Every data node keeps a copy, from which the next
 * planner starts. The copy has durations instead of times, so no clocks are compared.
 */
export class NodeHealthHistory {
  readonly #limits: NodeHealthLimits;
  /** The absences that still count, by space and then by the peer id of the holder. */
  readonly #absences = new Map<string, Map<string, Absence>>();
  /** When each data node on probation was last absent or sick, and whether it has been overdue. */
  readonly #lapses = new Map<string, { readonly atMs: number; readonly wasOverdue: boolean }>();
  /** The data nodes that answered in the last round, or `undefined` before the first round. */
  #answered: readonly string[] | undefined;
  #nowMs = 0;

  constructor(limits: NodeHealthLimits) {
    this.#limits = limits;
  }

  /** Takes in a round. The other methods answer for the time of that round. */
  observe(cluster: ClusterState, silent: readonly string[], nowMs: number): void {
    this.#nowMs = nowMs;
    if (this.#answered === undefined) this.#inherit(cluster);
    for (const peer of [...silent, ...(this.#answered ?? [])])
      if (!cluster.nodes.has(peer)) this.#noteLapse(peer, nowMs);
    this.#answered = [...cluster.nodes.keys()];
    for (const [peer, { health, interruptedAgoMs }] of cluster.nodes) {
      if (health === "sick") this.#noteLapse(peer, nowMs);
      else if (interruptedAgoMs !== undefined) this.#noteLapse(peer, nowMs - interruptedAgoMs);
    }
    // A space without a leader keeps its absences, so that an election does not restart the wait for a dead holder.
    for (const space of cluster.spaces.values()) {
      const before = this.#absences.get(space.name);
      const absences = new Map<string, Absence>();
      this.#absences.set(space.name, absences);
      for (const peer of space.holders) {
        const isHere = isPresent(peer, space, cluster);
        const earlier = before?.get(peer);
        const absence = isHere ? this.#whilePresent(earlier) : this.#whileAbsent(earlier);
        if (absence !== undefined) absences.set(peer, absence);
        if (!isHere) this.#noteLapse(peer, nowMs, this.isOverdue(peer, space.name));
      }
    }
    for (const peer of this.#lapses.keys())
      if (!this.isOnProbation(peer) && !this.#hasJustLapsed(peer)) this.#lapses.delete(peer);
  }

  /** True if a holder has absences that still count, even if it is present now. */
  hasAbsences(peer: string, space: string): boolean {
    return this.#absences.get(space)?.has(peer) === true;
  }

  /** True if the absences of a holder add up to `replaceAfterMs`, even if it is present now. */
  isOverdue(peer: string, space: string): boolean {
    return (this.#absences.get(space)?.get(peer)?.totalMs ?? 0) >= this.#limits.replaceAfterMs;
  }

  /** True if a data node was absent or sick within `probationMs`. */
  isOnProbation(peer: string): boolean {
    return this.#steadyMs(peer) < this.#limits.probationMs;
  }

  /** True if a data node has been overdue, and has not been present for `replaceAfterMs` since its last absence. */
  isUnreliable(peer: string): boolean {
    return this.#lapses.get(peer)?.wasOverdue === true && this.#hasJustLapsed(peer);
  }

  /** True if a data node has gone so recently that it may only be restarting. */
  expectsReturn(cluster: ClusterState): boolean {
    return [...this.#lapses.keys()].some(
      (peer) => !cluster.nodes.has(peer) && !cluster.isDrained(peer) && this.#hasJustLapsed(peer),
    );
  }

  toRecord(): NodeHealthRecord {
    return {
      lapses: [...this.#lapses].map(([peer, { wasOverdue }]) => ({
        peer,
        agoMs: this.#steadyMs(peer),
        wasOverdue,
      })),
      absences: [...this.#absences].flatMap(([space, absences]) =>
        [...absences].map(([peer, { totalMs, backAtMs }]) => ({
          space,
          peer,
          totalMs,
          ...(backAtMs !== undefined && { presentMs: this.#nowMs - backAtMs }),
        })),
      ),
    };
  }

  /** Starts from the newest copy. The time without a planner counts as no absence, because nobody was watching. */
  #inherit({ nodes }: ClusterState): void {
    const copies = [...nodes.values()].flatMap(({ attendance }) => attendance ?? []);
    const [newest] = copies.sort((a, b) => a.ageMs - b.ageMs);
    if (newest === undefined) return;
    const thenMs = this.#nowMs - newest.ageMs;
    for (const { peer, agoMs, wasOverdue } of newest.record.lapses)
      this.#noteLapse(peer, thenMs - agoMs, wasOverdue);
    for (const { space, peer, totalMs, presentMs } of newest.record.absences) {
      const backAtMs = presentMs === undefined ? undefined : thenMs - presentMs;
      const absences = this.#absences.get(space) ?? new Map<string, Absence>();
      absences.set(peer, { totalMs, backAtMs, observedAtMs: this.#nowMs });
      this.#absences.set(space, absences);
    }
  }

  #whileAbsent(before: Absence | undefined): Absence {
    const goesOn = before !== undefined && before.backAtMs === undefined;
    const totalMs = (before?.totalMs ?? 0) + (goesOn ? this.#nowMs - before.observedAtMs : 0);
    return { totalMs, backAtMs: undefined, observedAtMs: this.#nowMs };
  }

  #whilePresent(before: Absence | undefined): Absence | undefined {
    if (before === undefined) return undefined;
    const nowMs = this.#nowMs;
    if (before.backAtMs !== undefined)
      return nowMs - before.backAtMs < this.#limits.replaceAfterMs ? before : undefined;
    // The holder may have returned early in a long gap between two observations, so at most one round counts.
    const lastMs = Math.min(nowMs - before.observedAtMs, placement.idleRoundMs);
    return { totalMs: before.totalMs + lastMs, backAtMs: nowMs, observedAtMs: nowMs };
  }

  #noteLapse(peer: string, atMs: number, isOverdue = false): void {
    const before = this.#lapses.get(peer);
    this.#lapses.set(peer, {
      atMs: Math.max(atMs, before?.atMs ?? atMs),
      wasOverdue: isOverdue || before?.wasOverdue === true,
    });
  }

  #hasJustLapsed(peer: string): boolean {
    return this.#steadyMs(peer) < this.#limits.replaceAfterMs;
  }

  #steadyMs(peer: string): number {
    return this.#nowMs - (this.#lapses.get(peer)?.atMs ?? -Infinity);
  }
}

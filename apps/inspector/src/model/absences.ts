// Many nodes report many things when one node comes or goes. This file finds the reports that say nothing new.
import { type AddressOwners, ownersOf, peerOfTarget } from "./dials.ts";
import type { NodeEvent } from "./fact.ts";
import { peerIn } from "./identity.ts";
import type { Snapshot } from "./snapshot.ts";

/** The time from a peer's departure to its return. */
export interface Absence {
  /** The first report of the departure. */
  readonly departure: NodeEvent;
  /** When the run that has departed joined, and when it joined again, ms. */
  readonly joinedAt: number;
  returnedAt: number;
}

/** How long a node that has started finds the nodes that were there before it, ms. */
const findingMs = 10_000;
/** How long before its departure is reported a node may have failed, ms. */
const noticeMs = 60_000;
/** How long after a node's return others may still report the failure of a dial that they began before it, ms. */
const lateDialMs = 5_000;

/** The fact that names the other node, for the events that follow when that node is gone. */
const otherNodes: ReadonlyMap<string, string> = new Map([
  ["peer.departed", "peer"],
  ["connection.closed", "peer"],
  ["stream.disconnected", "producer"],
  ["stream.returned", "consumer"],
  ["function.circuit-open", "handler"],
]);

/** Who joined a network and who was absent from it, according to its events. */
export class Absences {
  readonly #snapshot: Snapshot;
  readonly #absences = new Map<string, Absence[]>();
  readonly #joinedAt = new Map<string, number>();
  readonly #findings = new Set<NodeEvent>();
  readonly #owners = new Map<string, AddressOwners>();

  /** @param events - oldest first. */
  constructor(events: readonly NodeEvent[], snapshot: Snapshot) {
    this.#snapshot = snapshot;
    const runs = new Map<string, Set<number>>();
    for (const { peer, startedAt } of events)
      runs.set(peer, (runs.get(peer) ?? new Set<number>()).add(startedAt));
    const lost = new Set<string>();
    for (const event of events) {
      const { peer } = event.facts;
      if (typeof peer !== "string") continue;
      const pair = `${event.peer} ${event.startedAt} ${peer}`;
      if (event.name === "peer.departed") {
        lost.add(pair);
        this.#departed(peer, event);
      } else if (event.name === "peer.discovered") {
        if (lost.has(pair) || isYounger(runs.get(peer), event)) this.#joined(peer, event.at);
        else this.#findings.add(event);
      }
    }
  }

  /** True if a node reports that it has found a node that was there before it. */
  isFinding(event: NodeEvent): boolean {
    return this.#findings.has(event);
  }

  /** The absence that an event reports, or that has caused it. */
  behind(event: NodeEvent): Absence | undefined {
    const { name, facts, at } = event;
    if (name === "dial.failed") return this.#absenceAt(this.dialledBy(event), at, lateDialMs);
    const other = facts[otherNodes.get(name) ?? ""];
    return typeof other === "string" ? this.#absenceAt(peerOfTarget(other), at, 0) : undefined;
  }

  /** The peer that a failed dial was meant for, or `undefined` if nothing but the address is known. */
  dialledBy({ facts, at }: NodeEvent): string | undefined {
    const target = String(facts["target"]);
    const named = peerOfTarget(target);
    if (named !== undefined) {
      const isKnown = this.#absences.has(named) || peerIn(this.#snapshot, named) !== undefined;
      return isKnown || target.includes(named) ? named : undefined;
    }
    const owners = this.#owners.get(target) ?? ownersOf(target, this.#snapshot);
    this.#owners.set(target, owners);
    const isTaken = owners.running.some(
      (id) => (this.#joinedAt.get(id) ?? Number.NEGATIVE_INFINITY) + lateDialMs <= at,
    );
    const former = isTaken ? [] : owners.former;
    // A running peer is named only if it was absent then, because it may have inherited the port.
    const absent = [...owners.running, ...former].find((id) => this.#absenceAt(id, at, lateDialMs));
    return absent ?? former[0];
  }

  /** The absence of a peer at a time. It counts until `lateMs` after the return. */
  #absenceAt(peer: string | undefined, at: number, lateMs: number): Absence | undefined {
    return this.#absences
      .get(peer ?? "")
      ?.findLast(
        ({ departure, joinedAt, returnedAt }) =>
          at >= Math.max(joinedAt, departure.at - noticeMs) && at < returnedAt + lateMs,
      );
  }

  #departed(peer: string, departure: NodeEvent): void {
    const earlier = this.#absences.get(peer) ?? [];
    if (earlier.at(-1)?.returnedAt === Number.POSITIVE_INFINITY) return;
    const joinedAt = this.#joinedAt.get(peer) ?? Number.NEGATIVE_INFINITY;
    const absence = { departure, joinedAt, returnedAt: Number.POSITIVE_INFINITY };
    this.#absences.set(peer, [...earlier, absence]);
  }

  #joined(peer: string, at: number): void {
    const last = this.#absences.get(peer)?.at(-1);
    const isAbsent = last?.returnedAt === Number.POSITIVE_INFINITY;
    if (isAbsent) last.returnedAt = at;
    // Only the first report counts. A slow node may find a peer after it has already failed.
    if (isAbsent || !this.#joinedAt.has(peer)) this.#joinedAt.set(peer, at);
  }
}

/** True if a discovered peer started after the node that reports it. `starts` is unknown if it cannot be inspected. */
function isYounger(starts: ReadonlySet<number> | undefined, { at, startedAt }: NodeEvent): boolean {
  if (starts === undefined) return Math.abs(at - startedAt) > findingMs;
  return [...starts].some((start) => start >= startedAt && start - at < findingMs);
}

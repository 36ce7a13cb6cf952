// Many nodes report many things when one node comes or goes. This file finds the reports that say nothing new.
import { formatAddress } from "@mosaik/transport/internal";
import type { NodeEvent } from "./fact.ts";
import type { Snapshot } from "./snapshot.ts";

/** The time from a peer's departure to its return. */
export interface Absence {
  /** The first report of the departure. */
  readonly departure: NodeEvent;
  /** When the peer last joined before it, and when it joined again, ms. */
  readonly joinedAt: number;
  returnedAt: number;
}

/** How long a node that has started finds the nodes that were there before it, ms. */
const findingMs = 10_000;
/** How long before its departure is reported a node may have failed, ms. */
const noticeMs = 60_000;

/** The fact that names the other node, for the events that follow when that node is gone. */
const otherNodes: ReadonlyMap<string, string> = new Map([
  ["peer.departed", "peer"],
  ["connection.closed", "peer"],
  ["dial.failed", "target"],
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
  behind({ name, facts, at }: NodeEvent): Absence | undefined {
    const other = facts[otherNodes.get(name) ?? ""];
    if (typeof other !== "string") return undefined;
    const peer = /[0-9a-f]{64}/.exec(other)?.[0] ?? this.#absentOwnerOf(other, at);
    return this.#absences
      .get(peer ?? "")
      ?.find(
        ({ departure, joinedAt, returnedAt }) =>
          at >= Math.max(joinedAt, departure.at - noticeMs) && at < returnedAt,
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
    this.#joinedAt.set(peer, at);
    const last = this.#absences.get(peer)?.at(-1);
    if (last !== undefined) last.returnedAt = Math.min(last.returnedAt, at);
  }

  /** The departed peer that had an address, unless a running peer had taken it over by that time. */
  #absentOwnerOf(target: string, at: number): string | undefined {
    const heirs = [...this.#snapshot.peers.values()].filter(({ entry }) =>
      isAmong(target, entry?.addresses),
    );
    // A node that has restarted with its key is its own heir, and its absence says when it was gone.
    const returned = heirs.find(({ id }) => this.#absences.has(id));
    if (returned !== undefined) return returned.id;
    const isTaken = heirs.some(({ id }) => (this.#joinedAt.get(id) ?? at) <= at);
    return isTaken ? undefined : formerOwnerOf(target, this.#snapshot);
  }
}

/** True if a discovered peer started after the node that reports it. `starts` is unknown if it cannot be inspected. */
function isYounger(starts: ReadonlySet<number> | undefined, { at, startedAt }: NodeEvent): boolean {
  if (starts === undefined) return Math.abs(at - startedAt) > findingMs;
  return [...starts].some((start) => start >= startedAt && start - at < findingMs);
}

/** The departed peer that had an address. A running peer is never named, because it may have inherited the port. */
export function formerOwnerOf(target: string, { departed }: Snapshot): string | undefined {
  return departed.findLast(({ entry }) => isAmong(target, entry?.addresses))?.id;
}

/** True if a dial went to one of the addresses. A seed is reported as the user wrote it, such as `10.0.0.2:4180`. */
function isAmong(target: string, addresses: readonly string[] = []): boolean {
  return addresses.map(formatAddress).includes(formatAddress(target));
}

import { WatchSource } from "@mosaik/primitives";
import type { GroupStatus, PeerEntry } from "mosaik";
import { claimOf, type Role, type Status } from "./contract.ts";
import type { LatestState } from "./latest.ts";
import type { LedgerState } from "./ledger.ts";
import type { Ranges } from "./ranges.ts";
import type { TotalsState } from "./totals.ts";

/** The known facts about a node. */
export interface NodeView {
  readonly peer: string;
  readonly name: string;
  readonly role: Role | undefined;
  readonly departed?: { readonly at: number; readonly reason: string };
  /** Its latest report. */
  readonly status: Status | undefined;
}

/** A subscription as its consumer reported it. */
export interface LinkView {
  readonly stream: string;
  readonly from: string;
  readonly to: string;
  readonly items: number;
  readonly dropped: number;
  readonly lagMs: number | undefined;
  /** When the consumer reported it, milliseconds of its wall clock. */
  readonly at: number;
}

/** The aggregators' group as the dashboard's own membership sees it. */
export interface LedgerView {
  readonly status: GroupStatus;
  readonly state: LedgerState;
}

/** Number of versions of shared states that are remembered. */
const versionsMax = 256;

/** Departed nodes that are remembered; the oldest are forgotten. */
const departedMax = 64;

/**
 * The cluster as one node sees it: catalog events, and what the nodes report over mosaik.
 *
 * A node is known while its entry is in the catalog and for a while after it departed. A status of a
 * node that is not in the catalog is ignored. Names and roles come from the tags of the entries.
 */
export class ClusterView {
  readonly #nodes = new Map<string, NodeView>();
  readonly #changes = new WatchSource(0);
  readonly #acknowledged = new Map<string, Ranges>();
  #ledger: LedgerView | undefined;
  readonly #totals = new Map<number, TotalsState>();
  readonly #shares = new Map<number, LatestState>();
  #forgottenItems = 0;

  /** Counts every change. */
  get changes(): WatchSource<number> {
    return this.#changes;
  }

  /** All known nodes by peer id, the departed ones included. */
  get nodes(): ReadonlyMap<string, NodeView> {
    return this.#nodes;
  }

  /** The nodes that are there. */
  get present(): readonly NodeView[] {
    return [...this.#nodes.values()].filter((node) => node.departed === undefined);
  }

  /** The subscriptions of the nodes that are there, as the newest status of each consumer says. */
  get links(): readonly LinkView[] {
    return this.present.flatMap((node) => linksOf(node));
  }

  /** Items that all nodes together have consumed so far, according to their reports. */
  get items(): number {
    let items = this.#forgottenItems;
    for (const node of this.#nodes.values()) items += node.status?.audit.items ?? 0;
    return items;
  }

  /** The group, once the dashboard's node has caught up with it. */
  get ledger(): LedgerView | undefined {
    return this.#ledger;
  }

  /** The acknowledged entries of each writer according to its reports, including departed ones. */
  get acknowledged(): ReadonlyMap<string, Ranges> {
    return this.#acknowledged;
  }

  /** An entry came into the catalog, or changed. */
  discovered(entry: PeerEntry): void {
    const known = this.#nodes.get(entry.peer);
    const fresh = known === undefined || known.departed !== undefined;
    this.#nodes.set(entry.peer, {
      peer: entry.peer,
      ...claimOf(entry),
      // The reports from before it departed are outdated.
      status: fresh ? undefined : known.status,
    });
    this.#changed();
  }

  /** An entry left the catalog. */
  departed(peer: string, reason: string, now: number): void {
    const known = this.#nodes.get(peer);
    if (known === undefined) return;
    this.#nodes.set(peer, { ...known, departed: { at: now, reason } });
    const gone = [...this.#nodes.values()].filter((node) => node.departed !== undefined);
    const [oldest] = gone.sort((a, b) => (a.departed?.at ?? 0) - (b.departed?.at ?? 0));
    if (gone.length > departedMax && oldest !== undefined) {
      this.#forgottenItems += oldest.status?.audit.items ?? 0;
      this.#nodes.delete(oldest.peer);
    }
    this.#changed();
  }

  /** A node sent its status. */
  reported(peer: string, status: Status): void {
    const known = this.#nodes.get(peer);
    if (known === undefined || known.departed !== undefined) return;
    const told = status.ledger?.acknowledged;
    if (told !== undefined) this.#acknowledged.set(told.writer, told.ranges);
    this.#nodes.set(peer, { ...known, status });
    this.#changed();
  }

  /** The state or the status of the group changed. */
  agreed(status: GroupStatus, state: LedgerState): void {
    this.#ledger = { status, state };
    this.#changed();
  }

  /** The states of the map of newest summaries on this node, by version; the newest is last. */
  get shares(): ReadonlyMap<number, LatestState> {
    return this.#shares;
  }

  /** The map of newest summaries changed on this node. */
  shared(latest: LatestState): void {
    remember(this.#shares, latest.version, latest);
    this.#changed();
  }

  /** The states of the view of the summaries on this node, by offset; the newest is last. */
  get totals(): ReadonlyMap<number, TotalsState> {
    return this.#totals;
  }

  /** The view of the summaries changed on this node. */
  folded(totals: TotalsState): void {
    remember(this.#totals, totals.nextOffset, totals);
    this.#changed();
  }

  #changed(): void {
    this.#changes.set(this.#changes.value + 1);
  }
}

function remember<Key, Value>(versions: Map<Key, Value>, version: Key, value: Value): void {
  versions.set(version, value);
  const [oldest] = versions.keys();
  if (versions.size > versionsMax && oldest !== undefined) versions.delete(oldest);
}

function linksOf(node: NodeView): LinkView[] {
  const last = node.status;
  if (last === undefined) return [];
  return last.inputs.map((input) => ({
    stream: input.stream,
    from: input.peer,
    to: node.peer,
    items: input.items,
    dropped: input.dropped,
    lagMs: input.lagMs,
    at: last.at,
  }));
}

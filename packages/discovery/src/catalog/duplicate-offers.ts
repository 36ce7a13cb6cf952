import type { Digest } from "@mosaik/primitives";
import type { DuplicateNode, PeerEntry } from "../discovery.ts";

/** The number of ids of one kind that are remembered, which is as many as an entry lists. */
const idsMax = 64;

/**
 * Collects the offers of another node that has the same key as this node, from that node's entries.
 */
export class DuplicateOffers {
  /** Replaced by a new map whenever it changes. */
  all: DuplicateNode["otherOffers"] = new Map();
  #addresses: string | undefined;

  /** Adds the offers of an entry that has this node's key, but was not signed in this run. */
  add({ addresses, offers, more }: PeerEntry): void {
    // The earlier entries belonged to a different node, such as the previous run of this node.
    if (addresses.join() !== this.#addresses) this.all = new Map();
    this.#addresses = addresses.join();
    for (const [kind, ids] of offers) {
      const known = this.all.get(kind) ?? new Set<Digest>();
      if (known === "many") continue;
      const union = new Set([...known, ...ids]);
      if (union.size > known.size) this.#set(kind, union.size > idsMax ? "many" : union);
    }
    for (const kind of more?.keys() ?? []) {
      if (this.all.get(kind) !== "many") this.#set(kind, "many");
    }
  }

  #set(kind: string, ids: ReadonlySet<Digest> | "many"): void {
    this.all = new Map(this.all).set(kind, ids);
  }
}

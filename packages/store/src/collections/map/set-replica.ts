import { checkOptions } from "@mosaik/primitives/internal";
import type { CollectionKey } from "../../engine/encoding/key-format.ts";
import type { Keys } from "../../engine/encoding/keys.ts";
import { CollectionReplica, type ReplicaSource } from "../collection/local/replica.ts";
import { firstItems } from "../collection/local/replica-table.ts";
import type { Tracking } from "../collection/local/watch.ts";
import { limitOf, type RangeOptions, rangeOptions } from "../collection/options.ts";

/** A change to a set. A write that changes only the TTL of a member is reported as `added`. */
export type SetChange<Value> =
  | { readonly kind: "added" | "deleted" | "expired" | "evicted"; readonly value: Value }
  | { readonly kind: "cleared" };

/** The members of a set at one version. */
export type SetView<Value extends CollectionKey> = Omit<SetReplica<Value>, keyof CollectionReplica>;

/**
 * A local copy of a set, in sorted order. {@link CollectionReplica} describes its guarantees and
 * errors.
 */
export class SetReplica<Value extends CollectionKey> extends CollectionReplica {
  readonly #name: string;
  readonly #members: Keys<Value>;

  /** @internal */
  constructor(source: ReplicaSource, members: Keys<Value>) {
    super(source);
    this.#name = source.collection.name;
    this.#members = members;
  }

  /** The number of members. */
  get size(): number {
    return this.table.count();
  }

  /** Returns true if the value is a member of the set. */
  has(value: Value): boolean {
    return this.table.get(this.#members.encode(value)) !== undefined;
  }

  /** Iterates over the members in a range. Later changes do not affect the iteration. */
  values(range?: RangeOptions<Value>): IterableIterator<Value> {
    checkOptions("values()", range, rangeOptions);
    const limit = limitOf(this.#name, range?.limit);
    const entries = this.table.scan(this.#members.range(range));
    return firstItems(entries, limit, (key) => this.#members.decode(key));
  }

  /** Iterates over all members, like `values()`. */
  [Symbol.iterator](): IterableIterator<Value> {
    return this.values();
  }
}

/** How the watchers and replicas of a set read its entries. */
export function trackSet<Value extends CollectionKey>(
  members: Keys<Value>,
): Tracking<SetReplica<Value>, SetChange<Value>> {
  return {
    view: (source) => new SetReplica(source, members),
    event: (change) => {
      if (change.kind === "cleared") return { kind: "cleared" };
      const kind = change.kind === "put" ? "added" : change.kind;
      return { kind, value: members.decode(change.key) };
    },
  };
}

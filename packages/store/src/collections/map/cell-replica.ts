import type { FrozenValues } from "../collection/local/frozen-values.ts";
import { CollectionReplica, type ReplicaSource } from "../collection/local/replica.ts";
import type { Tracking } from "../collection/local/watch.ts";
import { onlySlot } from "../collection/remote-values.ts";

/**
 * A change to a cell or a write-once value. A write that changes only the TTL is reported as `set`.
 */
export type CellChange<Value> =
  | { readonly kind: "set"; readonly value: Value }
  | { readonly kind: "deleted" | "expired" };

/** The content of a cell or a write-once value at one version. */
export type CellView<Value> = Omit<CellReplica<Value>, keyof CollectionReplica>;

/**
 * A local copy of a cell or a write-once value. {@link CollectionReplica} describes its guarantees
 * and errors.
 */
export class CellReplica<Value> extends CollectionReplica {
  readonly #values: FrozenValues<Value>;

  /** @internal */
  constructor(source: ReplicaSource, values: FrozenValues<Value>) {
    super(source);
    this.#values = values;
  }

  /**
   * Returns the frozen value, or `undefined` if there is no value.
   *
   * @throws `UNREADABLE_VALUE` if stored data does not match this node's schema.
   */
  get(): Value | undefined {
    const entry = this.table.get(onlySlot.encoded);
    return entry && this.#values.read(entry);
  }
}

/** How the watchers and replicas of a cell read its entry. */
export function trackCell<Value>(
  values: FrozenValues<Value>,
): Tracking<CellReplica<Value>, CellChange<Value>> {
  return {
    view: (source) => new CellReplica(source, values),
    event: (change) => {
      if (change.kind === "put") return { kind: "set", value: values.read(change.entry) };
      return { kind: change.kind === "expired" ? "expired" : "deleted" };
    },
  };
}

import type { CollectionKey } from "../../../engine/encoding/key-format.ts";
import type { Values } from "../../../engine/encoding/values.ts";
import type { Entry } from "../../../engine/table.ts";

/** Decodes each entry once for all the replicas and watchers of a definition, which is safe because it is frozen. */
export class FrozenValues<Value> {
  readonly #values: Values<Value>;
  readonly #decoded = new WeakMap<Entry, Value>();

  constructor(values: Values<Value>) {
    this.#values = values;
  }

  /**
   * If the value has a part that cannot be frozen, each caller gets a copy.
   *
   * @param bytes - the value, if the entry holds more than that.
   * @throws `UNREADABLE_VALUE`.
   */
  read(entry: Entry, key?: CollectionKey, bytes: Uint8Array = entry.value): Value {
    const known = this.#decoded.get(entry);
    if (known !== undefined) return known;
    const value = this.#values.decode(bytes, key);
    if (freezeDeep(value)) this.#decoded.set(entry, value);
    return value;
  }
}

/** Freezes plain objects and arrays. Returns false if the value contains other objects, such as dates or bytes. */
function freezeDeep(value: unknown): boolean {
  if (typeof value !== "object" || value === null) return true;
  const prototype: unknown = Object.getPrototypeOf(value);
  if (!Array.isArray(value) && prototype !== Object.prototype && prototype !== null) return false;
  let isImmutable = true;
  for (const item of Object.values(value)) if (!freezeDeep(item)) isImmutable = false;
  Object.freeze(value);
  return isImmutable;
}

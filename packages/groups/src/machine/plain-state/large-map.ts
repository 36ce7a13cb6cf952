/** A map without a limit on its size, since a state may have more objects than a `Map` can hold. */
export class LargeMap<Key, Value> {
  readonly #full: Map<Key, Value>[] = [];
  readonly #partEntriesMax: number;
  #newest = new Map<Key, Value>();

  /** V8 refuses more than 2^24 entries. Smaller parts also shorten the pause in which a part grows. */
  constructor(partEntriesMax = 2 ** 21) {
    this.#partEntriesMax = partEntriesMax;
  }

  get(key: Key): Value | undefined {
    let value = this.#newest.get(key);
    for (let at = 0; value === undefined && at < this.#full.length; at++)
      value = this.#full[at]?.get(key);
    return value;
  }

  /** Sets a value. An earlier value in a full part stays there, hidden by the new value. */
  set(key: Key, value: Value): void {
    if (this.#newest.size === this.#partEntriesMax) {
      this.#full.unshift(this.#newest);
      this.#newest = new Map();
    }
    this.#newest.set(key, value);
  }
}

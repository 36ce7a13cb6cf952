import { type Linked, LinkedList } from "../../structures/linked-list.ts";

/** An entry of a {@link LaneQueue}. Its fields must not change while it is in the queue. */
export interface Queued<Entry> extends Linked<Entry> {
  /** Its place in the queue. The lowest turn is first. */
  readonly turn: number;
  /** It is passed over for a member that holds this many suspects, or more. */
  readonly suspectsMax: number | undefined;
}

/**
 * The lanes that wait for a member, in order. There is one list for each limit, so that any number of
 * lanes is passed over in one step. There are few lists, because items that are lost together share a limit.
 */
export class LaneQueue<Entry extends Queued<Entry>> {
  readonly #unlimited = new LinkedList<Entry>();
  readonly #limited = new Map<number, LinkedList<Entry>>();

  /** Adds an entry, whose turn must be lower or higher than all others. */
  add(entry: Entry): void {
    const list = this.#listOf(entry);
    if (list.first !== undefined && entry.turn < list.first.turn) list.prepend(entry);
    else list.append(entry);
  }

  remove(entry: Entry): void {
    const list = this.#listOf(entry);
    list.remove(entry);
    if (list.first === undefined && entry.suspectsMax !== undefined)
      this.#limited.delete(entry.suspectsMax);
  }

  /** Returns the first entry for a member that holds this many suspects. */
  first(suspects: number): Entry | undefined {
    let best = this.#unlimited.first;
    if (this.#limited.size === 0) return best;
    for (const [suspectsMax, { first }] of this.#limited) {
      if (suspects >= suspectsMax || first === undefined) continue;
      if (best === undefined || first.turn < best.turn) best = first;
    }
    return best;
  }

  #listOf({ suspectsMax }: Entry): LinkedList<Entry> {
    if (suspectsMax === undefined) return this.#unlimited;
    const list = this.#limited.get(suspectsMax) ?? new LinkedList();
    this.#limited.set(suspectsMax, list);
    return list;
  }
}

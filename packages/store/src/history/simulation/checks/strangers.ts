import type { Event } from "../events.ts";
import type { Run } from "./run.ts";

/** A time in which a history did not know of some keepers. */
interface BlindSpell {
  /** The processes of those keepers. */
  readonly unknown: readonly number[];
  /** True if it gave out the items of a consumer group meanwhile. */
  readonly leads: boolean;
  /** How many items of each run had been sent when it ended; `undefined` while it lasts. */
  offered: ReadonlyMap<Run, number> | undefined;
}

/**
 * Nobody can wait for a keeper of which they have never heard. That is the only case in which a stored item may be taken
 * for one that is not retained, so the model records exactly when it applied, and to which items.
 */
export class Strangers {
  readonly #keepers: readonly number[];
  readonly #runs: ReadonlyMap<string, Run>;
  readonly #peers = new Map<number, string>();
  readonly #spells: BlindSpell[] = [];
  /** The spell that each process is in. */
  readonly #current = new Map<number, BlindSpell>();

  /** `keepers`: the processes that keep the stream on a disk. */
  constructor(keepers: readonly number[], runs: ReadonlyMap<string, Run>) {
    this.#keepers = keepers;
    this.#runs = runs;
  }

  take({ process, peer, knows, leads }: Extract<Event, { kind: "keeping" }>): void {
    this.ended(process);
    this.#peers.set(process, peer);
    const unknown = this.#keepers.filter(
      (keeper) => keeper !== process && !knows.includes(this.#peers.get(keeper) ?? ""),
    );
    if (unknown.length === 0) return;
    const spell = { unknown, leads, offered: undefined };
    this.#spells.push(spell);
    this.#current.set(process, spell);
  }

  /** Ends the spell of a process. */
  ended(process: number): void {
    const spell = this.#current.get(process);
    if (spell === undefined) return;
    spell.offered = new Map([...this.#runs.values()].map((run) => [run, run.offered]));
    this.#current.delete(process);
  }

  /** True if a history that did not know all keepers may have told a replay about an item. */
  mayMisleadReplay(run: Run, n: number): boolean {
    return this.#spellsAfter(run, n).length > 0;
  }

  /** True if a history led a group after an item was sent, without knowing a keeper that has the item. */
  mayMisleadGroup(run: Run, n: number): boolean {
    const holders = run.stored.get(n);
    return this.#spellsAfter(run, n).some(
      ({ leads, unknown }) => leads && unknown.some((keeper) => holders?.has(keeper) ?? true),
    );
  }

  #spellsAfter(run: Run, n: number): BlindSpell[] {
    return this.#spells.filter(
      ({ offered }) => offered === undefined || n < (offered.get(run) ?? 0),
    );
  }
}

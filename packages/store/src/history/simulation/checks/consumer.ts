import type { Event } from "../events.ts";
import { customerOf, matchesFilter } from "../orders.ts";
import type { ConsumerRole, Role } from "../plan.ts";
import type { Run } from "./run.ts";
import type { Check, Truth } from "./truth.ts";

/** Where a consumer is in the items of one producer. */
interface Place {
  /** The run of the last item; `undefined` before the first item, and after a gap for a restart. */
  run: Run | undefined;
  next: number;
  /** The number of items in the gaps since then. */
  missed: number;
  /** True after a gap of unknown size, which includes the first items of the next run. */
  hasRestarted?: boolean;
}

/** A live consumer gets the items that it selects in order and at most once, with exact gaps for the others. */
export class ConsumerCheck implements Check {
  readonly #truth: Truth;
  readonly #role: ConsumerRole & Role;
  readonly #startedAt: number;
  readonly #places = new Map<string, Place>();
  #subscribed: readonly string[] = [];
  /** For `latestBy`: the items that it got, and whether a gap has said that the newest of some keys were lost. */
  readonly #got = new Set<string>();
  #wasToldOfLoss = false;

  constructor(truth: Truth, role: ConsumerRole & Role) {
    this.#truth = truth;
    this.#role = role;
    this.#startedAt = truth.now;
  }

  take(event: Event): string | undefined {
    if (event.kind === "subscribed") this.#subscribed = event.peers;
    if (event.kind !== "item" && event.kind !== "gap") return undefined;
    const place: Place = this.#places.get(event.peer) ?? { run: undefined, next: 0, missed: 0 };
    if (event.kind === "gap") {
      const { count } = event;
      this.#wasToldOfLoss ||= event.hasReason === true;
      const restarted = { run: undefined, next: 0, missed: 0, hasRestarted: true };
      const after = count === undefined ? restarted : { ...place, missed: place.missed + count };
      this.#places.set(event.peer, after);
      const isLossless = this.#truth.isCalm && this.#role.selects !== "latest-by";
      // One that starts at the same time as a producer may be told of its first items.
      const wasThere = this.#role.afterMs === 0;
      return isLossless && wasThere ? "got a gap without any failure" : undefined;
    }
    const { n } = event;
    const run = this.#truth.run(event.run);
    this.#truth.count("consumed");
    if (this.#role.selects === "latest-by") this.#got.add(`${run.id}#${n}`);
    this.#places.set(event.peer, { run, next: n + 1, missed: 0 });
    if (!this.#wants(n)) return `got ${run.id}#${n}, which does not match its filter`;
    const isLate = place.run === undefined && run.openedAt < this.#startedAt;
    if (isLate || place.hasRestarted) return undefined;
    if (place.run !== undefined && place.run !== run) return `left ${place.run.id} without a gap`;
    if (place.missed >= this.#wanted(place.next, n) && place.missed <= n - place.next)
      return undefined;
    return `got ${run.id}#${n} after ${place.next - 1} and gaps of ${place.missed} items`;
  }

  unready(): string[] {
    const isThere = this.#truth.openRuns.every(({ peer }) => this.#subscribed.includes(peer));
    return isThere ? [] : ["is not subscribed to all producers"];
  }

  unfinished(): string[] {
    return this.#truth.openRuns.flatMap((run) => {
      const place = this.#places.get(run.peer);
      const last = run.sent - 1;
      // A filtered consumer hears of a gap only with the next item that matches.
      if (!this.#wants(last)) return [];
      const isThere = place?.run === run && place.next + place.missed === run.sent;
      return isThere ? this.#lostKeys(run) : `has neither item nor gap for ${run.id}#${last}`;
    });
  }

  /** A consumer that was subscribed all the time gets the newest item of each key, or is told that some were lost. */
  #lostKeys({ id, sent }: Run): string[] {
    const { selects, afterMs } = this.#role;
    if (selects !== "latest-by" || !this.#truth.isCalm || afterMs > 0 || this.#wasToldOfLoss)
      return [];
    const newest = new Map(
      Array.from({ length: sent }, (_, n) => [customerOf(id, n), `${id}#${n}`]),
    );
    const lost = [...newest.values()].filter((item) => !this.#got.has(item));
    return lost.map((item) => `lacks ${item}, the newest item of its key`);
  }

  #wants(n: number): boolean {
    return this.#role.selects !== "filter" || matchesFilter(n);
  }

  #wanted(from: number, to: number): number {
    let count = 0;
    for (let n = from; n < to; n++) if (this.#wants(n)) count++;
    return count;
  }
}

import type { Event } from "../events.ts";
import { customerOf, isPoison } from "../orders.ts";
import type { MemberRole } from "../plan.ts";
import type { Run } from "./run.ts";
import type { Check, Truth } from "./truth.ts";

type Handling = Extract<Event, { kind: "handler" }>;

/**
 * A consumer group handles each item at least once, and begins an item only when the earlier ones of its key are done.
 * All members of the group share one check.
 */
export class GroupCheck implements Check {
  /** Counts the steps of all handlers. */
  steps = 0;
  readonly #truth: Truth;
  readonly #isDurable: boolean;
  /** The items that were done at least once. */
  readonly #done = new Map<Run, Set<number>>();
  /** The first item of each run that was begun. A live group is not owed what was sent before it existed. */
  readonly #first = new Map<Run, number>();
  /** The latest item of each key that was begun. */
  readonly #latest = new Map<string, { readonly run: string; readonly n: number }>();
  /** The handlers that are running and whose signals have not aborted. */
  #running: Handling[] = [];
  /** The handlers that still run although their signals have aborted. */
  #aborted: Handling[] = [];
  /** The number of items in the gaps of each producer. */
  readonly #gaps = new Map<string, number>();
  /** The items that the stored position of the group has passed. */
  #passed = new Map<Run, Set<number>>();

  constructor(truth: Truth, group: MemberRole["group"]) {
    this.#truth = truth;
    this.#isDurable = group === "durable";
  }

  take(event: Event): string | undefined {
    if (event.kind === "gap") {
      this.#gaps.set(event.peer, (this.#gaps.get(event.peer) ?? 0) + (event.count ?? 0));
      // A producer that closes waits two seconds for a live group, and a few handlers take longer.
      const hasClosed =
        !this.#isDurable && !this.#truth.openRuns.some(({ peer }) => peer === event.peer);
      return this.#truth.isCalm && !hasClosed ? "got a gap without any failure" : undefined;
    }
    if (event.kind !== "handler") return undefined;
    this.steps++;
    if (event.step === "began") return this.#begin(event);
    const isOther = ({ actor, run, n }: Handling): boolean =>
      actor !== event.actor || run !== event.run || n !== event.n;
    const ended = this.#running.find((handling) => !isOther(handling));
    this.#running = this.#running.filter(isOther);
    const wasAborted = !this.#aborted.every(isOther);
    this.#aborted = this.#aborted.filter(isOther);
    if (event.step === "aborted") this.#aborted.push(event);
    // A handler that ignores its signal may overlap with later items of its key. That does not make its item done.
    if (wasAborted && ended === undefined && this.#isBeforeLatest(event)) return undefined;
    const isGraceful = !this.#isDurable && this.#truth.weather !== "faults";
    if (event.step === "aborted" && ended?.step === "began" && isGraceful) {
      if (this.#truth.run(event.run).isOpen) return `lost ${event.run}#${event.n} in its handler`;
    }
    if (event.step === "hangs") this.#running.push(event);
    return event.step === "done" || event.step === "dead" ? this.#finish(event) : undefined;
  }

  /** Notes that a process has ended with its handlers. */
  ended(process: number): void {
    this.#running = this.#running.filter((handling) => handling.process !== process);
  }

  /** Notes that the group has been idle for long enough to store its position. */
  settled(): void {
    this.#passed = new Map([...this.#done].map(([run, done]) => [run, new Set(done)]));
  }

  unready(): string[] {
    return [];
  }

  /** The items that are owed and not done. Only the keys of handlers that hang may be held back. */
  unfinished(): string[] {
    const hanging = this.#running.filter(({ step }) => step === "hangs");
    const stuck = new Set(hanging.map(({ run, n }) => this.#laneOf(run, n)));
    const open = new Map<string, string[]>();
    const mayLoseAny = !this.#isDurable || this.#truth.hasLimits;
    for (const run of this.#truth.runs.values()) {
      const items = open.get(run.peer) ?? [];
      open.set(run.peer, items);
      for (const n of this.#owed(run)) {
        if (this.#done.get(run)?.has(n) || stuck.has(this.#laneOf(run.id, n))) continue;
        // A durable group may lose a stored item only to limits or to a keeper that is unknown, and must then be told.
        if (!mayLoseAny && !this.#truth.strangers.mayMisleadGroup(run, n)) {
          return [`is in a group that lacks the retained item ${run.id}#${n}`];
        }
        items.push(`${run.id}#${n}`);
      }
    }
    return [...open].flatMap(([peer, items]) => {
      const gaps = this.#gaps.get(peer) ?? 0;
      if (items.length <= gaps) return [];
      return `is in a group that lacks ${items.length} items, with gaps of ${gaps}: ${items.slice(0, 5)}`;
    });
  }

  #owed(run: Run): Iterable<number> {
    if (this.#isDurable) return new Set([...run.stored.keys(), ...run.confirmed]);
    // A live group dies with its producer.
    const first = run.isOpen ? (this.#first.get(run) ?? run.sent) : run.sent;
    return Array.from({ length: Math.max(0, run.sent - first) }, (_, index) => first + index);
  }

  #begin(event: Handling): string | undefined {
    const { run: id, n } = event;
    const run = this.#truth.run(id);
    const key = this.#keyOf(id, n);
    this.#first.set(run, Math.min(n, this.#first.get(run) ?? n));
    if (!this.#isBeforeLatest(event)) this.#latest.set(key, { run: id, n });
    const rival = this.#running.find((other) => this.#keyOf(other.run, other.n) === key);
    this.#running.push(event);
    if (this.#passed.get(run)?.has(n)) return `got ${id}#${n} again, long after it was done`;
    // Otherwise a member can be cut off without knowing it, or members may be changing keepers.
    const isUndisturbed = this.#isDurable ? this.#truth.isCalm : this.#truth.weather !== "faults";
    if (!isUndisturbed) return undefined;
    if (rival !== undefined) return `began ${id}#${n} while #${rival.n} of its key was running`;
    return this.#done.get(run)?.has(n) ? `got ${id}#${n} again without any failure` : undefined;
  }

  #finish(event: Handling): string | undefined {
    const { run: id, n, step } = event;
    const run = this.#truth.run(id);
    const done = this.#done.get(run) ?? new Set();
    this.#done.set(run, done);
    this.#truth.count(step === "dead" ? "deadLetters" : "handled");
    if (step === "dead" && !isPoison(event)) return `gave up the good item ${id}#${n}`;
    if (done.has(n)) return undefined;
    done.add(n);
    // An item that was in a gap may still turn up, at another keeper or in a handler that was cut off.
    if (!this.#isBeforeLatest(event) || (this.#gaps.get(run.peer) ?? 0) > 0) return undefined;
    // So may an item of a keeper that the leader did not know, if that keeper takes over before it learns the position.
    if (this.#isDurable && this.#truth.strangers.mayMisleadGroup(run, n)) return undefined;
    const latest = this.#latest.get(this.#keyOf(id, n));
    return `finished ${id}#${n} after ${latest?.run}#${latest?.n} of its key had begun`;
  }

  #isBeforeLatest({ run, n }: Handling): boolean {
    const latest = this.#latest.get(this.#keyOf(run, n));
    return latest !== undefined && (latest.run === run ? n < latest.n : run < latest.run);
  }

  /** The items that wait for each other. At a keeper, those of all producers with the same key do. */
  #laneOf(run: string, n: number): string {
    return this.#isDurable ? `${customerOf(run, n)}` : this.#keyOf(run, n);
  }

  /** A durable group keeps the order of a key over all runs of a producer. */
  #keyOf(run: string, n: number): string {
    return `${this.#isDurable ? this.#truth.run(run).peer : run}/${customerOf(run, n)}`;
  }
}

import type { Event } from "../events.ts";
import type { ReplayRole } from "../plan.ts";
import type { Run } from "./run.ts";
import type { Check, Truth } from "./truth.ts";

/** A replay delivers each item of a run once and in order, or inside a gap, and one run after the other. */
export class ReplayCheck implements Check {
  readonly #truth: Truth;
  readonly #role: ReplayRole;
  /** The run that it is reading of each producer. */
  readonly #current = new Map<string, string>();
  /** For each run, the end of the items that were delivered or reported as missing. */
  readonly #next = new Map<string, number>();
  /** The runs whose end a gap of unknown size has reported. */
  readonly #left = new Set<string>();
  /** The number of items of each run that were confirmed before the replay began. */
  readonly #confirmed: ReadonlyMap<Run, number>;
  #position: Extract<Event, { kind: "position" }> | undefined;

  constructor(truth: Truth, role: ReplayRole) {
    this.#truth = truth;
    this.#role = role;
    this.#confirmed = new Map([...truth.runs.values()].map((run) => [run, run.confirmed.length]));
  }

  take(event: Event): string | undefined {
    if (event.kind === "position") this.#position = event;
    if (event.kind === "item") {
      this.#truth.count("replayed");
      return this.#advance(event.peer, event.run, event.n, event.n + 1);
    }
    if (event.kind !== "history-gap") return undefined;
    const { peer, run, from, to, reason } = event;
    this.#truth.count("missed", (to ?? from) - from);
    if (this.#truth.isCalm) return `got a gap in ${run} from ${from} to ${to} without any failure`;
    if (reason === "unreadable") return `cannot read ${run}#${from}`;
    if (to !== undefined && to <= from) return `got a gap from ${from} to ${to}`;
    const retained = reason === "not-retained" ? this.#retained(run, from, to ?? from) : undefined;
    if (retained !== undefined)
      return `was told that the confirmed ${run}#${retained} is not retained`;
    if (reason === "late") return this.#cover(run, from, to ?? from, 0);
    const fault = this.#advance(peer, run, from, to ?? from);
    if (to === undefined) this.#left.add(run);
    return fault;
  }

  unready(): string[] {
    const { isLive = false, places = {} } = this.#position ?? {};
    const isThere = this.#truth.openRuns.every(({ peer, id }) => places[peer]?.incarnation === id);
    return isLive && isThere ? [] : ["is not live"];
  }

  unfinished(): string[] {
    return [...this.#truth.runs.values()].flatMap(({ id, isOpen, sent, storedTo }) => {
      const { start } = this.#role;
      const next = this.#next.get(id) ?? 0;
      if (isOpen && typeof start === "object" && "offset" in start && start.offset >= sent)
        return [];
      // A reader of everything must also hear of the runs that are over, as far as a keeper has them.
      const end = isOpen ? sent : start === "first" ? storedTo : 0;
      return next < end ? `has neither item nor gap for ${id}#${next}` : [];
    });
  }

  /** An item of a range that is certainly on the disk of a keeper that all histories know. */
  #retained(id: string, from: number, to: number): number | undefined {
    if (this.#truth.hasLimits) return undefined;
    const run = this.#truth.run(id);
    return run.confirmed
      .slice(0, this.#confirmed.get(run) ?? 0)
      .find((n) => from <= n && n < to && !this.#truth.strangers.mayMisleadReplay(run, n));
  }

  #advance(peer: string, run: string, from: number, to: number): string | undefined {
    const current = this.#current.get(peer);
    this.#current.set(peer, run);
    if (this.#left.has(run)) return `returned to the run ${run}`;
    if (current !== undefined && current !== run) {
      if (run < current) return `got the run ${run} after ${current}`;
      if (!this.#left.has(current)) return `left the run ${current} without a gap`;
    }
    const startsAnywhere = current === undefined && this.#role.start !== "first";
    return this.#cover(run, from, to, startsAnywhere ? from : 0);
  }

  #cover(run: string, from: number, to: number, first: number): string | undefined {
    const expected = this.#next.get(run) ?? first;
    this.#next.set(run, to);
    if (from !== expected) return `got ${run}#${from} where ${expected} was next`;
    if (to > from && to > this.#truth.run(run).offered) return `${run}#${to - 1} was never sent`;
    return undefined;
  }
}

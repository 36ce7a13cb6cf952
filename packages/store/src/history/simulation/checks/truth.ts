import type { Event, Places } from "../events.ts";
import type { Plan } from "../plan.ts";
import type { Run } from "./run.ts";
import { Strangers } from "./strangers.ts";

/** The facts that all checks share. */
export class Truth {
  readonly plan: Plan;
  readonly runs = new Map<string, Run>();
  readonly violations: string[] = [];
  readonly counts: Record<string, number> = {};
  readonly strangers: Strangers;
  /** The weather of the plan, until the faults of another workload make it worse. */
  weather: Plan["weather"];
  /** The number of the current event. */
  now = 0;

  constructor(plan: Plan) {
    this.plan = plan;
    this.weather = plan.weather;
    const keepers = [...plan.processes.entries()].flatMap(([process, { roles }]) =>
      roles.some((role) => role.is === "keeper" && role.isDurable) ? process : [],
    );
    this.strangers = new Strangers(keepers, this.runs);
  }

  get isCalm(): boolean {
    return this.weather === "calm";
  }

  /** True if keepers may drop items. */
  get hasLimits(): boolean {
    return this.plan.processes.some(({ roles }) =>
      roles.some((role) => role.is === "keeper" && Object.keys(role.limits).length > 0),
    );
  }

  get openRuns(): Run[] {
    return [...this.runs.values()].filter(({ isOpen }) => isOpen);
  }

  run(id: string): Run {
    const run = this.runs.get(id);
    if (run === undefined) throw new Error(`no producer had the run ${id}`);
    return run;
  }

  /** The open runs whose end is not the position of a reader. */
  behind(places: Places): string[] {
    return this.openRuns.flatMap(({ id, peer, sent }) => {
      const { incarnation, sequence } = places[peer] ?? {};
      if (incarnation === id && sequence === sent) return [];
      return `is at ${incarnation}#${sequence} instead of ${id}#${sent}`;
    });
  }

  count(what: string, amount = 1): void {
    this.counts[what] = (this.counts[what] ?? 0) + amount;
  }
}

/** The checks of one actor. */
export interface Check {
  /** Takes an observation, and returns the promise that it breaks, if any. */
  take(event: Event): string | undefined;
  /** What must still happen until the actor is sure to get the next items of all open runs. */
  unready(): string[];
  /** What must still happen after the last items were sent. */
  unfinished(): string[];
}

import { flowsMax } from "../config.ts";
import type { EngineCall, EngineRef } from "../engine/operation.ts";
import { defaultSpace, type Routed } from "../engine/spaces/names.ts";
import type { ClientFlow, ClientReport, ReportedRecorder } from "./client-section.ts";

type UsageCounters = {
  -readonly [Field in keyof Omit<ClientFlow, "name" | "unregistered" | "space">]: ClientFlow[Field];
} & {
  /** The space that its definition names, if any. */
  readonly space: string | undefined;
  /** The workers that have started and not ended, whether or not they are registered. */
  started: number;
};

/** Counts what a client does with the key space, so that its diagnostics can say where jobs and events flow. */
export class Usage {
  readonly #flows = new Map<string, UsageCounters>();
  readonly #recorders = new Set<() => ReportedRecorder>();
  readonly #scheduleFailures = new Map<string, number>();
  #reads = 0;
  #writes = 0;

  /** Counts a read that was answered. */
  read(): void {
    this.#reads += 1;
  }

  /** Counts a write that was applied, and the jobs and events that its calls have added. */
  wrote(calls: readonly EngineCall[]): void {
    this.#writes += 1;
    for (const { collection, operation, input } of calls) {
      if (operation.access === "write" && operation.countAdded !== undefined)
        this.of(collection).added += operation.countAdded(input);
    }
  }

  /** The counters of a queue or an event log. Keep them only while they count a worker, since others may be forgotten. */
  of({ name, kind, space }: Pick<EngineRef, "name" | "kind" | "space">): UsageCounters {
    const known = this.#flows.get(name);
    if (known !== undefined) return known;
    const counters: UsageCounters = {
      kind: kind === "event-log" ? kind : "queue",
      added: 0,
      taken: 0,
      workers: 0,
      started: 0,
      space,
    };
    if (this.#flows.size < flowsMax || this.#forgetOne()) this.#flows.set(name, counters);
    return counters;
  }

  /** Forgets the oldest counters without a worker. Returns false if all of them have a worker. */
  #forgetOne(): boolean {
    for (const [name, { workers, started }] of this.#flows) {
      if (workers + started === 0) return this.#flows.delete(name);
    }
    return false;
  }

  /** Counts a worker of a queue, until the result is disposed of. */
  addWorker(queue: EngineRef): Disposable {
    const counters = this.of(queue);
    counters.started += 1;
    let isCounted = true;
    return {
      [Symbol.dispose]: () => {
        if (isCounted) counters.started -= 1;
        isCounted = false;
      },
    };
  }

  /** Lists a recorder in the report, until the result is disposed of. */
  addRecorder(describe: () => ReportedRecorder): Disposable {
    this.#recorders.add(describe);
    return { [Symbol.dispose]: () => void this.#recorders.delete(describe) };
  }

  /** Counts a run of a schedule that has thrown. */
  countScheduleFailure(name: string): void {
    this.#scheduleFailures.set(name, (this.#scheduleFailures.get(name) ?? 0) + 1);
  }

  /** Notes that a run of a schedule has succeeded, or that this node no longer runs it. */
  forgetScheduleFailures(name: string): void {
    this.#scheduleFailures.delete(name);
  }

  /** A copy of the counters, and the state of the recorders. */
  report(
    spaceOf: (collection: Routed) => string,
  ): Pick<ClientReport, "reads" | "writes" | "flows" | "recorders" | "failingSchedules"> {
    const flows = [...this.#flows].map(
      ([name, { started, space = defaultSpace, ...counters }]) => ({
        name,
        ...counters,
        ...(started > counters.workers && { unregistered: started - counters.workers }),
        space: spaceOf({ name, space }),
      }),
    );
    const recorders = [...this.#recorders].map((describe) => describe());
    const failingSchedules = [...this.#scheduleFailures].map(([name, failures]) => ({
      name,
      failures,
    }));
    return {
      reads: this.#reads,
      writes: this.#writes,
      flows,
      recorders,
      ...(failingSchedules.length > 0 && { failingSchedules }),
    };
  }
}

import { flowsMax } from "../config.ts";
import type { Call, CollectionRef } from "../engine/operation.ts";
import type { ClientFlow, ClientReport, ReportedRecorder } from "./client-section.ts";

type UsageCounters = { -readonly [Field in keyof Omit<ClientFlow, "name">]: ClientFlow[Field] };

/** Counts what a client does with the key space, so that its diagnostics can say where jobs and events flow. */
export class Usage {
  readonly #flows = new Map<string, UsageCounters>();
  readonly #recorders = new Set<() => ReportedRecorder>();
  #reads = 0;
  #writes = 0;

  /** Counts a read that was answered. */
  read(): void {
    this.#reads += 1;
  }

  /** Counts a write that was applied, and the jobs and events that its calls have added. */
  wrote(calls: readonly Call[]): void {
    this.#writes += 1;
    for (const { collection, operation, input } of calls) {
      if (operation.access === "write" && operation.countAdded !== undefined)
        this.of(collection).added += operation.countAdded(input);
    }
  }

  /** The counters of a queue or an event log. Keep them only while they count a worker, since others may be forgotten. */
  of({ name, kind }: Pick<CollectionRef, "name" | "kind">): UsageCounters {
    const known = this.#flows.get(name);
    if (known !== undefined) return known;
    const counters: UsageCounters = {
      kind: kind === "event-log" ? kind : "queue",
      added: 0,
      taken: 0,
      workers: 0,
    };
    if (this.#flows.size < flowsMax || this.#forgetOne()) this.#flows.set(name, counters);
    return counters;
  }

  /** Forgets the oldest counters without a worker. Returns false if all of them have a worker. */
  #forgetOne(): boolean {
    for (const [name, { workers }] of this.#flows) {
      if (workers === 0) return this.#flows.delete(name);
    }
    return false;
  }

  /** Lists a recorder in the report, until the result is disposed of. */
  addRecorder(describe: () => ReportedRecorder): Disposable {
    this.#recorders.add(describe);
    return { [Symbol.dispose]: () => void this.#recorders.delete(describe) };
  }

  /** A copy of the counters, and the state of the recorders. */
  report(): Pick<ClientReport, "reads" | "writes" | "flows" | "recorders"> {
    const flows = [...this.#flows].map(([name, counters]) => ({ name, ...counters }));
    const recorders = [...this.#recorders].map((describe) => describe());
    return { reads: this.#reads, writes: this.#writes, flows, recorders };
  }
}

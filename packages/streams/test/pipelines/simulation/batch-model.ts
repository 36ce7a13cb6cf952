import type { Process, Simulation } from "@mosaik/simulator";
import type { BatchRun } from "@mosaik/streams";
import { type Copy, nameOf } from "./model.ts";

/** No circuit opens before this many failures. */
const circuitFailures = 16;
/** For how long a recall may still arrive after a success. A link that is silent for longer is closed. */
const recallMsMax = 10_000;

/** Judges how one worker composes its batches. A worker without batches has a `size` of 1. */
export class BatchModel {
  readonly #sim: Simulation;
  readonly #process: Process;
  readonly #limits: BatchLimits;
  readonly #running = new Map<BatchRun, readonly Copy[]>();
  /** The copies that are still to be tried alone, and when their batch failed, by their ids. */
  readonly #suspects = new Map<number, { readonly lane: string; readonly sinceMs: number }>();

  /** How many items of each run of a producer have failed alone at their first attempt, since its last success. */
  readonly #firstFailures = new Map<string, number>();
  /** When a success last ended enough failures to open the circuit, for each run of a producer. */
  readonly #recoveredAtMs = new Map<string, number>();

  constructor(sim: Simulation, process: Process, limits: BatchLimits) {
    this.#sim = sim;
    this.#process = process;
    this.#limits = limits;
  }

  /** `uptimeMs` is the age of the subscription that the batch has come from. */
  began(copies: readonly Copy[], run: BatchRun, uptimeMs: number): void {
    const { size, concurrency } = this.#limits;
    if (copies.length < 1 || copies.length > size || run.sequences.length !== copies.length)
      this.#violation(`gets ${copies.length} items with ${run.sequences.length} sequences`);
    if (this.#running.size >= concurrency) this.#violation("runs too many batches");
    if (copies.length > 1) this.#sim.count("batches");
    const busyLanes = [...this.#running].flatMap(([other, its]) =>
      other.signal.aborted ? [] : its.map((copy) => this.#laneOf(copy, other)),
    );
    for (const copy of copies) {
      if (busyLanes.includes(this.#laneOf(copy, run)))
        this.#violation(`gets ${nameOf(copy)} while its key is in a running batch`);
      const suspect = this.#suspects.get(copy.id);
      this.#suspects.delete(copy.id);
      // A new subscription knows nothing of the batches of the previous one.
      const isSuspect =
        suspect !== undefined && this.#process.clock.monotonic() - suspect.sinceMs < uptimeMs;
      if (isSuspect && copies.length > 1 && !this.#mayBeRecalled(run, suspect.sinceMs))
        this.#violation(`has not tried ${nameOf(copy)} alone after its batch failed`);
    }
    this.#running.set(run, copies);
  }

  failed(copies: readonly Copy[], run: BatchRun): void {
    if (run.signal.aborted) return;
    if (copies.length > 1) this.#sim.count("failedBatches");
    else if (run.attempt === 1)
      this.#firstFailures.set(run.incarnation, (this.#firstFailures.get(run.incarnation) ?? 0) + 1);
    for (const copy of copies) {
      const lane = this.#laneOf(copy, run);
      if (copies.length > 1)
        this.#suspects.set(copy.id, { lane, sinceMs: this.#process.clock.monotonic() });
      else this.#giveBack(lane);
    }
  }

  succeeded(run: BatchRun): void {
    if (run.signal.aborted) return;
    if (this.#mayBeOpen(run))
      this.#recoveredAtMs.set(run.incarnation, this.#process.clock.monotonic());
    this.#firstFailures.delete(run.incarnation);
  }

  #mayBeOpen({ incarnation }: BatchRun): boolean {
    return (this.#firstFailures.get(incarnation) ?? 0) >= circuitFailures;
  }

  /** True if the circuit may have been open at any time since a batch failed. */
  #mayBeRecalled(run: BatchRun, failedAtMs: number): boolean {
    const recoveredAtMs = this.#recoveredAtMs.get(run.incarnation) ?? Number.NEGATIVE_INFINITY;
    return this.#mayBeOpen(run) || failedAtMs < recoveredAtMs + recallMsMax;
  }

  ended(run: BatchRun): void {
    this.#running.delete(run);
  }

  /** The later items of a key go back to the producer with the item that has failed alone. */
  #giveBack(lane: string): void {
    for (const [id, suspect] of this.#suspects)
      if (suspect.lane === lane) this.#suspects.delete(id);
  }

  /** Names the items that must be handled in order with this one. */
  #laneOf({ key, id }: Copy, { incarnation }: BatchRun): string {
    return `${incarnation} ${this.#limits.isPartitioned ? key : id}`;
  }

  #violation(text: string): void {
    this.#sim.violation(`${this.#limits.group} on ${this.#process.machine.name} ${text}`);
  }
}

interface BatchLimits {
  readonly group: string;
  readonly size: number;
  readonly concurrency: number;
  readonly isPartitioned: boolean;
}

import type { Process, Simulation } from "@mosaik/simulator";
import type { BatchRun, StreamWorker } from "@mosaik/streams";
import type { CallOutcome, KeyedItem } from "../../simulation/progress-model.ts";
import { idsOf, PostponementModel } from "./postponement-model.ts";

/** No circuit opens before this many failures. */
const circuitFailures = 16;
/** For how long a recall may still arrive after a success. A link that is silent for longer is closed. */
const recallMsMax = 10_000;

/** An item in one call of the handler. */
interface Entry {
  readonly id: number;
  /** Names the items that must be handled in order with this one. */
  readonly lane: string;
  readonly origin: BatchRun["origins"][number];
  /** When the call began, in milliseconds of the worker's monotonic clock. */
  readonly atMs: number;
}

/** The retries of one failed batch. */
interface Retries {
  /** How many items the next may have: 1 after a failure, and after a success twice as many as that had. */
  size: number;
  /** Half of the smallest batch that has failed since the last dead letter, or else of the first. */
  sizeMax: number;
  readonly firstSize: number;
}

/** An item of a failed batch, which is still to be tried again. */
interface Suspect extends Entry {
  readonly retries: Retries;
  /** The size of the last batch in which it has failed. */
  readonly failedSize: number;
}

/** Judges how one worker composes its batches. A worker without batches has a `size` of 1. */
export class BatchModel {
  readonly #sim: Simulation;
  readonly #process: Process;
  readonly #worker: StreamWorker;
  readonly #limits: BatchLimits;
  readonly #running = new Map<BatchRun, readonly Entry[]>();
  readonly #postponements: PostponementModel<Entry>;
  /** By the ids of their items. */
  readonly #suspects = new Map<number, Suspect>();
  /** The aborted batches whose calls have ended, until the handler is called again. */
  #aborted: (readonly Entry[])[] = [];

  /** How many items of each run of a producer have failed alone at their first attempt, since its last success. */
  readonly #firstFailures = new Map<string, number>();
  /** When a success last ended enough failures to open the circuit, for each run of a producer. */
  readonly #recoveredAtMs = new Map<string, number>();

  constructor(sim: Simulation, process: Process, worker: StreamWorker, limits: BatchLimits) {
    this.#sim = sim;
    this.#process = process;
    this.#worker = worker;
    this.#limits = limits;
    this.#postponements = new PostponementModel(sim, process, {
      isHeld: (entry) => this.#isHeld(entry),
      isIdle: () => this.#running.size === 0,
      violation: (text) => this.#violation(text),
    });
  }

  began(items: readonly KeyedItem[], run: BatchRun): void {
    if (items.length < 1 || items.length > this.#limits.size || run.origins.length !== items.length)
      this.#violation(`gets ${items.length} items with ${run.origins.length} origins`);
    const entries = this.#entriesOf(items, run);
    if (items.length > 1) this.#sim.count("batches");
    if (new Set(run.origins.map(({ producer }) => producer)).size > 1)
      this.#sim.count("mixedBatches");
    const isResumed = this.#postponements.resumes(entries, run.attempt);
    this.#occupy(run, entries);
    if (!isResumed && !this.#continuesAborted(entries)) this.#checkRetry(entries);
  }

  /** `onDeadLetter` has been called, which counts as a part of the handler. */
  beganDeadLetter(item: KeyedItem, run: BatchRun): void {
    const entries = this.#entriesOf([item], run);
    if (!entries.every((entry) => this.#isHeld(entry)))
      this.#violation(`sets item ${item.id} aside, although its subscription has ended`);
    this.#occupy(run, entries);
  }

  /** A handler has asked to wait for `askedMs` milliseconds. `onEnd` is called when it no longer waits. */
  postponed(run: BatchRun, askedMs: number, onEnd: () => void): void {
    const entries = this.#running.get(run) ?? [];
    this.#running.delete(run);
    this.#postponements.add({ entries, attempt: run.attempt, askedMs, onEnd });
  }

  ended(run: BatchRun, outcome: CallOutcome): void {
    const entries = this.#running.get(run) ?? [];
    this.#running.delete(run);
    if (run.signal.aborted) this.#aborted.push(entries);
    else if (outcome === "handled") this.#succeeded(entries);
    else if (outcome === "failed") this.#failed(entries, run.attempt);
    else if (outcome === "set-aside") for (const entry of entries) this.#setAside(entry);
  }

  #entriesOf(items: readonly KeyedItem[], run: BatchRun): Entry[] {
    const atMs = this.#process.clock.monotonic();
    return items.flatMap(({ id, key }, at) => {
      const origin = run.origins[at];
      const lane = `${origin?.incarnation} ${this.#limits.isPartitioned ? key : id}`;
      return origin === undefined ? [] : [{ id, lane, origin, atMs }];
    });
  }

  /** A call needs a free handler, and keys that are free too. A postponed batch keeps its handler and its keys. */
  #occupy(run: BatchRun, entries: readonly Entry[]): void {
    const batches = [...this.#running.values(), ...this.#postponements.waiting];
    if (batches.length >= this.#limits.concurrency) this.#violation("runs too many batches");
    const running = batches.flat().filter((entry) => this.#isHeld(entry));
    const busyLanes = new Set(running.map(({ lane }) => lane));
    for (const { id, lane } of entries)
      if (busyLanes.has(lane))
        this.#violation(`gets item ${id} while its key is in a running batch`);
    this.#running.set(run, entries);
  }

  /** True if an aborted batch has items left. The next call must have exactly those. */
  #continuesAborted(entries: readonly Entry[]): boolean {
    const rests = this.#aborted.map((batch) => batch.filter((entry) => this.#isHeld(entry)));
    this.#aborted = rests.filter((rest) => rest.length > 0);
    if (this.#aborted.length === 0) return false;
    const at = this.#aborted.findIndex((rest) => idsOf(rest) === idsOf(entries));
    const left = this.#aborted.map(idsOf).join(" or ");
    if (at < 0) this.#violation(`gets ${idsOf(entries)}, but an aborted batch has left ${left}`);
    this.#aborted.splice(at, 1);
    this.#sim.count("continuedBatches");
    return true;
  }

  #checkRetry(entries: readonly Entry[]): void {
    const what = `gets ${idsOf(entries)} after a failed batch`;
    const suspects = entries.flatMap((entry) => this.#suspectOf(entry) ?? []);
    if (suspects.length > 1) this.#sim.count("retriedBatches");
    for (const { retries, failedSize } of suspects) {
      if (entries.some((entry) => !this.#mayShare(entry, retries)))
        this.#violation(`${what}, together with items that were not in it`);
      else if (entries.length > failedSize / 2)
        this.#violation(`${what}, which is more than half of its ${failedSize} items`);
      else if (entries.length > retries.size)
        this.#violation(`${what}, although a batch of ${retries.size} is next`);
    }
    // With several handlers, the other items may be behind a key that is being handled.
    const retries = suspects[0]?.retries;
    if (retries === undefined || this.#limits.concurrency > 1) return;
    const left = [...this.#suspects.values()].filter(
      (one) => this.#suspectOf(one)?.retries === retries,
    );
    const sizeMin = Math.min(retries.size, retries.sizeMax, left.length);
    if (entries.length < sizeMin) this.#violation(`${what}, although it could try ${sizeMin}`);
  }

  #mayShare({ id }: Entry, retries: Retries): boolean {
    return this.#suspects.get(id)?.retries === retries;
  }

  #succeeded(entries: readonly Entry[]): void {
    const retries = this.#retriesOf(entries);
    if (retries !== undefined) retries.size = 2 * entries.length;
    for (const { id, origin } of entries) {
      this.#suspects.delete(id);
      if (this.#mayBeOpen(origin.incarnation))
        this.#recoveredAtMs.set(origin.incarnation, this.#process.clock.monotonic());
      this.#firstFailures.delete(origin.incarnation);
    }
  }

  #failed(entries: readonly Entry[], attempt: number): void {
    const [first] = entries;
    if (entries.length > 1 || first === undefined) {
      const retries = this.#retriesOf(entries) ?? {
        size: 1,
        sizeMax: entries.length,
        firstSize: entries.length,
      };
      retries.size = 1;
      this.#sim.count("failedBatches");
      retries.sizeMax = Math.min(retries.sizeMax, Math.floor(entries.length / 2));
      for (const entry of entries)
        this.#suspects.set(entry.id, { ...entry, retries, failedSize: entries.length });
      return;
    }
    const { incarnation } = first.origin;
    if (attempt === 1)
      this.#firstFailures.set(incarnation, (this.#firstFailures.get(incarnation) ?? 0) + 1);
    this.#leftAlone(first);
  }

  /** A dead letter explains the failures so far, so the other items are tried as after the first failure. */
  #setAside(entry: Entry): void {
    const retries = this.#retriesOf([entry]);
    this.#suspects.delete(entry.id);
    if (retries === undefined) return;
    retries.size = 1;
    retries.sizeMax = Math.floor(retries.firstSize / 2);
    for (const [id, suspect] of this.#suspects) {
      if (suspect.retries === retries)
        this.#suspects.set(id, { ...suspect, failedSize: retries.firstSize });
    }
  }

  /** An item has failed alone. It leaves its failed batch with the later items of its key. */
  #leftAlone(entry: Entry): void {
    const retries = this.#retriesOf([entry]);
    if (retries !== undefined) retries.size = 1;
    for (const [id, { lane }] of this.#suspects) if (lane === entry.lane) this.#suspects.delete(id);
  }

  #retriesOf(entries: readonly Entry[]): Retries | undefined {
    const held = entries.flatMap(({ id }) => this.#suspects.get(id) ?? []);
    return held.find((suspect) => this.#isHeld(suspect))?.retries;
  }

  /** Returns nothing if the item may have gone back to its producer since its batch failed. */
  #suspectOf({ id }: Entry): Suspect | undefined {
    const suspect = this.#suspects.get(id);
    if (suspect === undefined || !this.#isHeld(suspect)) return undefined;
    return this.#mayBeRecalled(suspect) ? undefined : suspect;
  }

  /** False if the subscription that an item has come from has ended. A new one knows nothing of its batches. */
  #isHeld({ origin, atMs }: Entry): boolean {
    const subscription = this.#worker.producers.find(({ peer }) => peer === origin.producer);
    const ageMs = Math.floor(this.#process.clock.monotonic() - atMs);
    return subscription !== undefined && ageMs <= subscription.uptimeMs;
  }

  #mayBeOpen(incarnation: string): boolean {
    return (this.#firstFailures.get(incarnation) ?? 0) >= circuitFailures;
  }

  /** True if the circuit may have been open at any time since a batch began. */
  #mayBeRecalled({ origin: { incarnation }, atMs }: Suspect): boolean {
    const recoveredAtMs = this.#recoveredAtMs.get(incarnation) ?? Number.NEGATIVE_INFINITY;
    return this.#mayBeOpen(incarnation) || atMs < recoveredAtMs + recallMsMax;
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

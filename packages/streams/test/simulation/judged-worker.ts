import { PermanentError, RetryLaterError } from "@mosaik/primitives";
import type { Process, Simulation } from "@mosaik/simulator";
import type {
  BatchRun,
  ItemRun,
  StreamDefinition,
  StreamWorker,
  StreamWorkOptions,
} from "@mosaik/streams";
import { BatchModel } from "../pipelines/simulation/batch-model.ts";
import type { CallOutcome, KeyedItem, Member, ProgressModel } from "./progress-model.ts";

interface JudgedWorkerInit<Item> extends Pick<StreamWorkOptions, "onGap"> {
  readonly stream: StreamDefinition<Item>;
  readonly group: string;
  /** With `"single"`, it calls `work()`. */
  readonly size: number | "single";
  readonly concurrency: number;
  readonly progress: ProgressModel;
  handle(items: readonly Item[], run: BatchRun): Promise<void>;
  setAside?(item: Item): Promise<void>;
}

/** A handler has thrown a `PermanentError` on an item that was alone. */
interface Refusal {
  readonly error: PermanentError;
  readonly run: BatchRun;
}

/** A worker whose calls are shown to the models of batches and of progress. Its handler always gets a batch. */
export class JudgedWorker<Item extends KeyedItem> {
  readonly #sim: Simulation;
  readonly #process: Process;
  readonly #init: JudgedWorkerInit<Item>;
  readonly #worker: StreamWorker;
  readonly #member: Member;
  readonly #batches: BatchModel;
  /** The items for which `onDeadLetter` is due, by their ids. */
  readonly #refusals = new Map<number, Refusal>();

  constructor(sim: Simulation, process: Process, init: JudgedWorkerInit<Item>) {
    const { stream, group, size, concurrency, progress, onGap, setAside } = init;
    const { streams } = process.node;
    const onDeadLetter = (item: Item, error: unknown, run: ItemRun) =>
      this.#setAside(item, error, batchRunOf(run));
    const options = { concurrency, ...(onGap && { onGap }), ...(setAside && { onDeadLetter }) };
    const handleItem = (item: Item, run: ItemRun) => this.#call([item], batchRunOf(run));
    // The array belongs to the handler, so it may be emptied.
    const handleBatch = (items: Item[], run: BatchRun) => this.#call(items.splice(0), run);
    this.#sim = sim;
    this.#process = process;
    this.#init = init;
    this.#worker =
      size === "single"
        ? streams.work(stream, group, handleItem, options)
        : streams.workBatches(stream, group, handleBatch, { ...options, size });
    this.#member = progress.addWorker(process, this.#worker, concurrency);
    this.#batches = new BatchModel(sim, process, this.#worker, {
      group,
      size: size === "single" ? 1 : size,
      concurrency,
      isPartitioned: stream.partitionBy !== undefined,
    });
  }

  close(): Promise<void> {
    this.#member.isLeaving = true;
    return this.#worker.close();
  }

  /**
   * The models listen to the same promise as the worker, and just before it. If they learned of an outcome any earlier,
   * they would expect the worker to know it too, when several calls end at the same moment.
   */
  #call(items: readonly Item[], run: BatchRun): Promise<void> {
    const { progress, handle } = this.#init;
    if (!this.#process.isAlive) return Promise.resolve();
    this.#batches.began(items, run);
    progress.began(this.#member, items, run);
    const call = handle(items, run);
    call.then(
      () => this.#ended(run, "handled"),
      (error: unknown) => this.#threw(items, run, error),
    );
    return call;
  }

  #threw(items: readonly Item[], run: BatchRun, error: unknown): void {
    const { progress, setAside } = this.#init;
    const alone = items.length === 1 ? items[0] : undefined;
    if (!this.#process.isAlive || run.signal.aborted) this.#ended(run, "failed");
    else if (error instanceof RetryLaterError) {
      const askedMs = error.delayMs ?? Number(error.at) - this.#process.clock.now();
      const wait = progress.postponed(this.#member, run);
      this.#batches.postponed(run, askedMs, () => progress.ended(this.#member, wait, "undecided"));
    } else if (error instanceof PermanentError && alone !== undefined && setAside !== undefined) {
      this.#refusals.set(alone.id, { error, run });
      this.#ended(run, "undecided");
    } else this.#ended(run, "failed");
  }

  #setAside(item: Item, error: unknown, run: BatchRun): Promise<void> {
    if (!this.#process.isAlive) return Promise.resolve();
    this.#checkDeadLetter(item, error, run);
    this.#batches.beganDeadLetter(item, run);
    this.#init.progress.began(this.#member, [item], run);
    const call = Promise.resolve(this.#init.setAside?.(item));
    call.then(
      () => this.#ended(run, "set-aside"),
      () => this.#ended(run, "failed"),
    );
    return call;
  }

  #checkDeadLetter({ id }: Item, error: unknown, run: BatchRun): void {
    const refusal = this.#refusals.get(id);
    this.#refusals.delete(id);
    const what = `${this.#init.group} on ${this.#process.machine.name} sets item ${id} aside`;
    if (refusal === undefined || refusal.error !== error)
      this.#sim.violation(`${what}, although its handler has not thrown that error on it alone`);
    else if (!refusal.run.signal.aborted)
      this.#sim.violation(`${what} before the signal of its handler has aborted`);
    else if (run.signal.aborted) this.#sim.violation(`${what} with a signal that has aborted`);
  }

  #ended(run: BatchRun, outcome: CallOutcome): void {
    if (!this.#process.isAlive) return;
    this.#batches.ended(run, outcome);
    this.#init.progress.ended(this.#member, run, outcome);
  }
}

function batchRunOf({ producer, incarnation, sequence, attempt, signal }: ItemRun): BatchRun {
  return { attempt, signal, origins: [{ producer, incarnation, sequence }] };
}

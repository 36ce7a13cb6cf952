import type { Process, Simulation } from "@mosaik/simulator";
import type {
  BatchRun,
  ItemRun,
  StreamDefinition,
  StreamWorker,
  StreamWorkOptions,
} from "@mosaik/streams";
import { BatchModel } from "../pipelines/simulation/batch-model.ts";
import type { KeyedItem, Member, ProgressModel } from "./progress-model.ts";

interface JudgedWorkerInit<Item> extends Pick<StreamWorkOptions, "onGap"> {
  readonly stream: StreamDefinition<Item>;
  readonly group: string;
  /** With `"single"`, it calls `work()`. */
  readonly size: number | "single";
  readonly concurrency: number;
  readonly progress: ProgressModel;
  handle(items: readonly Item[], run: BatchRun): Promise<void>;
}

/** A worker whose calls are shown to the models of batches and of progress. Its handler always gets a batch. */
export class JudgedWorker<Item extends KeyedItem> {
  readonly #process: Process;
  readonly #init: JudgedWorkerInit<Item>;
  readonly #worker: StreamWorker;
  readonly #member: Member;
  readonly #batches: BatchModel;

  constructor(sim: Simulation, process: Process, init: JudgedWorkerInit<Item>) {
    const { stream, group, size, concurrency, progress, onGap } = init;
    const { streams } = process.node;
    const options = { concurrency, ...(onGap && { onGap }) };
    const handleItem = (item: Item, run: ItemRun): Promise<void> => {
      const { producer, incarnation, sequence, attempt, signal } = run;
      return this.#call([item], {
        attempt,
        signal,
        origins: [{ producer, incarnation, sequence }],
      });
    };
    // The array belongs to the handler, so it may be emptied.
    const handleBatch = (items: Item[], run: BatchRun) => this.#call(items.splice(0), run);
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

  async #call(items: readonly Item[], run: BatchRun): Promise<void> {
    const { progress, handle } = this.#init;
    if (!this.#process.isAlive) return;
    this.#batches.began(items, run);
    progress.began(this.#member, items, run);
    let outcome: "handled" | "failed" = "failed";
    try {
      await handle(items, run);
      outcome = "handled";
    } finally {
      if (this.#process.isAlive) {
        this.#batches.ended(run, outcome);
        progress.ended(this.#member, run, outcome);
      }
    }
  }
}

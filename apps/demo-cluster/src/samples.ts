import { setTimeout as pause } from "node:timers/promises";
import { defineFunction, defineQueue, isMosaikError, type Node, type Queue } from "mosaik";
import { z } from "zod";
import { inBackground, patiently, whenOpen } from "./shared-data.ts";

/** A sample is due this long after it was added, so that a move always has unfinished jobs to take along. */
const settlingMs = 250;
/** Analysing a sample takes this long. */
const analysingMs = 50;
/** A sensor stops after this many samples, which bounds the lists of ids that the sensors and the recorders keep. */
const samplesMax = 10_000;

const Sample = z.object({ at: z.number() });
type Sample = z.infer<typeof Sample>;

/**
 * The busy queue that the story moves. The sensors add its jobs, and the recorders run them. The definition names no
 * space, and neither side knows about the move.
 */
export const Samples = defineQueue("demo.samples", { schema: Sample });

/** Makes a sensor add samples, with this pause between two of them. */
export const StartSampling = defineFunction("demo.start-sampling", {
  input: z.object({ everyMs: z.number() }),
});

/** Makes a sensor stop adding samples. It answers once the last one has been added. */
export const StopSampling = defineFunction("demo.stop-sampling", {});

const Added = z.object({
  /** The jobs that the data nodes have acknowledged. */
  ids: z.array(z.string()),
  /** The number of calls to `add` that had to be repeated. */
  repeated: z.number(),
  /** The longest time that it took to add a job, including repetitions. */
  longestMs: z.number(),
});

/** Asks a sensor what it has added. */
export const ListAdded = defineFunction("demo.list-added", { output: Added });

/** Asks a recorder for the id of every job that its handler has been called for, including repetitions. */
export const ListRuns = defineFunction("demo.list-runs", { output: z.array(z.string()) });

/** Adds samples on request. The account is in the memory of the process, so it does not depend on the data nodes. */
export function produceSamples(node: Node, name: string): void {
  const added: z.infer<typeof Added> = { ids: [], repeated: 0, longestMs: 0 };
  let isStopped = false;
  let sampling: Promise<void> | undefined;

  const add = async (samples: Queue<Sample>, id: string): Promise<void> => {
    for (;;) {
      try {
        await samples.add({ at: Date.now() }, { id, delayMs: settlingMs });
        return;
      } catch (error) {
        // A write gives up after ten seconds, which an overloaded machine can exceed. The id makes it safe to repeat.
        if (!isMosaikError(error) || !(error.retryable || error.code === "UNKNOWN_OUTCOME"))
          throw error;
        added.repeated += 1;
      }
    }
  };
  const sample = async (everyMs: number): Promise<void> => {
    const samples = await patiently(() => node.open(Samples));
    for (let number = 1; number <= samplesMax && !isStopped; number++) {
      const id = `${name}/${number}`;
      const calledAt = performance.now();
      await add(samples, id);
      added.ids.push(id);
      added.longestMs = Math.max(added.longestMs, performance.now() - calledAt);
      await pause(everyMs, undefined, { signal: node.closing });
    }
  };

  node.functions.serve(StartSampling, ({ everyMs }) => {
    sampling ??= sample(everyMs);
    inBackground(node, sampling);
  });
  node.functions.serve(StopSampling, async () => {
    isStopped = true;
    await sampling;
  });
  node.functions.serve(ListAdded, () => added);
}

/** Runs the jobs of the queue, and remembers every run. */
export function analyseSamples(node: Node): void {
  const runs: string[] = [];
  whenOpen(node, Samples, (samples) =>
    samples.work(
      async (_sample, { id, signal }) => {
        runs.push(id);
        await pause(analysingMs, undefined, { signal });
      },
      { concurrency: 16 },
    ),
  );
  node.functions.serve(ListRuns, () => runs);
}

import { rounded } from "../rounded.ts";
import type { BenchCase, Seats } from "../run-cases.ts";
import { median, medianRatio } from "../statistics.ts";
import { inTurns } from "../turns.ts";

/** How the middle stage sends. */
type Sending = "handled" | "plain";

/** The calls to the processes of a pipeline. */
export interface PipelineCalls {
  /** Starts the first stage, and answers with its invite. */
  source: { ask: null; answer: string };
  /** Starts the middle stage. */
  middle: { ask: { seed: string; concurrency: number; sending: Sending }; answer: null };
  /** Starts the last stage. */
  sink: { ask: { seed: string; concurrency: number }; answer: null };
  /** Makes the source send this many items. */
  send: { ask: number; answer: null };
  /** Waits until the next stage has handled all that this stage has sent. */
  flush: { ask: null; answer: null };
  /** The number of items that the sink has handled since the last such call. */
  count: { ask: null; answer: number };
  /** The processor time that the process has used, in microseconds. */
  cpu: { ask: null; answer: number };
}

const program = new URL("./pipeline-worker.ts", import.meta.url);
const concurrency = 64;

/** Compares the processor time of three stages whose middle stage sends until "handled" with that of plain sends. */
export const pipelineCase: BenchCase = {
  name: `pipeline-${concurrency}`,
  async run({ quick }, seats) {
    const { rounds, items } = quick ? { rounds: 3, items: 30_000 } : { rounds: 7, items: 100_000 };
    const pipelines = [await start(seats, "handled"), await start(seats, "plain")];
    for (const pass of pipelines) await pass(items); // connects the stages, and warms up their code
    const [handled = [], plain = []] = await inTurns(pipelines, rounds, (pass) => pass(items));
    const handledUs = handled.map((round) => round.cpuUs);
    const plainUs = plain.map((round) => round.cpuUs);
    return {
      handledCpuUs: rounded(median(handledUs)),
      plainCpuUs: rounded(median(plainUs)),
      handledCpuRatio: rounded(medianRatio(handledUs, plainUs)),
      handledItemsPerSecond: Math.round(median(handled.map((round) => round.itemsPerSecond))),
      plainItemsPerSecond: Math.round(median(plain.map((round) => round.itemsPerSecond))),
    };
  },
};

/** Starts a process for each stage. Returns a function that passes items through them, and measures that. */
async function start(seats: Seats, sending: Sending) {
  const startStage = (role: string) => seats.start<PipelineCalls>(program, `${sending}-${role}`);
  const [source, middle, sink] = [startStage("source"), startStage("middle"), startStage("sink")];
  const seed = await source.call("source", null);
  await middle.call("middle", { seed, concurrency, sending });
  await sink.call("sink", { seed, concurrency });
  const totalCpuUs = async () => {
    const times = await Promise.all([source, middle, sink].map((stage) => stage.call("cpu", null)));
    return times.reduce((sum, time) => sum + time);
  };

  return async (items: number) => {
    const beforeUs = await totalCpuUs();
    const startMs = performance.now();
    await source.call("send", items);
    await source.call("flush", null);
    await middle.call("flush", null);
    const seconds = (performance.now() - startMs) / 1_000;
    const usedUs = (await totalCpuUs()) - beforeUs;
    const arrived = await sink.call("count", null);
    if (arrived !== items)
      throw new Error(`${sending}: ${items} items were sent, ${arrived} arrived`);
    return { cpuUs: usedUs / items, itemsPerSecond: items / seconds };
  };
}

import { isMosaikError } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import type { Machine, Process, Simulation } from "@mosaik/simulator";
import { defineStream, defineView } from "mosaik";

/** Consecutive ticks of a source, as one run of a copy has sent them. A state has all ticks so far. */
export interface Stretch {
  readonly source: string;
  /** The index of the run in its source. */
  readonly run: number;
  readonly count: number;
  /** The number of the last tick. The first has the number 1. */
  readonly last: number;
}

const Ticks = defineStream<Stretch>("simulated ticks");

/** For each source, which run has contributed which ticks, in the order of folding. */
export const Stretches = defineView("simulated-stretches", {
  from: Ticks,
  acceptPartial: true,
  key: ({ source }) => source,
  initial: (): Stretch[] => [],
  reduce(stretches, next) {
    const before = stretches.at(-1);
    if (before?.run !== next.run) return [...stretches, next];
    return stretches.with(-1, { ...next, count: before.count + next.count });
  },
});

/** A counter that two of three machines send at any time. The third is where the next deploy goes. */
export class Source {
  readonly name: string;
  readonly machines: readonly Machine[];
  /** The processes that have sent it, in the order of their starts. */
  readonly runs: Process[] = [];
  /** The machines that have lost the counter, and stay connected without sending. */
  readonly hung = new Set<Machine>();
  ticks = 0;
  readonly #hasState: boolean;

  constructor(sim: Simulation, name: string, hasState: boolean) {
    this.name = name;
    this.#hasState = hasState;
    this.machines = ["a", "b", "c"].map((letter) =>
      sim.addMachine({
        name: `${name} ${letter}`,
        options: { tags: [name] },
        program: (process) => void this.#produce(process),
      }),
    );
  }

  async #produce(process: Process): Promise<void> {
    const { node, clock, dice, machine } = process;
    const origin = { source: this.name, run: this.runs.push(process) - 1 };
    let last = this.ticks;
    const initialState = () => [{ ...origin, count: last, last }];
    const producer = node.streams.produce(Ticks, this.#hasState ? { initialState } : {});
    try {
      for (;;) {
        await sleep(clock, dice.between(200, 600));
        while (last < this.ticks && !this.hung.has(machine)) {
          await producer.send({ ...origin, count: 1, last: last + 1 });
          last++;
        }
      }
    } catch (error) {
      if (!isMosaikError(error, "CLOSED")) throw error;
    }
  }
}

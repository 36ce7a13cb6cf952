import { isMosaikError } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import type { Machine, Process, Simulation } from "@mosaik/simulator";
import { defineStream, defineView, type Producer } from "mosaik";

interface Amount {
  readonly key: string;
  readonly amount: number;
}

const Amounts = defineStream<Amount>("simulated amounts");

/** Amounts add up, so an item or a state that is folded twice, or not at all, shows. */
export const Sums = defineView("simulated-sums", {
  from: Amounts,
  acceptPartial: true,
  key: ({ key }) => key,
  initial: () => 0,
  reduce: (sum, { amount }) => sum + amount,
});

/** A machine that produces amounts. Each of its runs has a new state, whose keys begin with `FEED/RUN/`. */
export class Feed {
  readonly machine: Machine;
  readonly prefix: string;
  /** When each run began. */
  readonly runs: number[] = [];
  state = new Map<string, number>();
  /** While it is true, `initialState` throws. Existing subscriptions continue. */
  isRefusing = false;
  isSending = false;
  readonly #sim: Simulation;
  #producer: Producer<Amount> | undefined;

  constructor(sim: Simulation, index: number) {
    this.prefix = `${index}/`;
    this.#sim = sim;
    this.machine = sim.addMachine({
      name: `feed ${index}`,
      program: (process) => void this.#produce(process),
    });
  }

  /** Replaces the state, by closing the producer and producing again. */
  async replace(): Promise<void> {
    const { process } = this.machine;
    await this.#producer?.close();
    if (process?.isAlive) void this.#produce(process);
  }

  async #produce({ node, clock, dice }: Process): Promise<void> {
    const prefix = `${this.prefix}${this.runs.push(this.#sim.now) - 1}/`;
    const state = new Map([[`${prefix}0`, 1]]);
    const producer = node.streams.produce(Amounts, {
      initialState: () => {
        if (this.isRefusing) throw new Error("the state is not available");
        return [...state].map(([key, amount]) => ({ key, amount }));
      },
    });
    this.state = state;
    this.#producer = producer;
    try {
      while (this.#producer === producer) {
        await sleep(clock, dice.between(100, 1_000));
        if (!this.isSending) continue;
        const [key, amount] = [`${prefix}${dice.between(0, 3)}`, dice.between(1, 9)];
        await producer.send({ key, amount });
        state.set(key, (state.get(key) ?? 0) + amount);
      }
    } catch (error) {
      if (!isMosaikError(error, "CLOSED")) throw error;
    }
  }
}

import { isMosaikError } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import type { Process, Simulation } from "@mosaik/simulator";
import { z } from "zod";
import { defineMap } from "../../../src/index.ts";
import type { GrowingRegister } from "./model.ts";

export const Register = defineMap("reads-register", { schema: z.number() });
export const key = "value";

/** The calls with which a reader learns the value of the register. */
const ways = {
  get: async ({ node }) => (await node.open(Register)).get(key),
  scan: async ({ node }) => {
    for await (const [, value] of (await node.open(Register)).entries()) return value;
    return undefined;
  },
  transaction: ({ node }) => node.transaction((tx) => tx.open(Register).get(key)),
  // The first read chooses the version for the second.
  "longer transaction": ({ node }) =>
    node.transaction(async (tx) => {
      await tx.open(Register).get("another");
      return tx.open(Register).get(key);
    }),
} satisfies Record<string, (process: Process) => Promise<number | undefined>>;

export type Way = keyof typeof ways;

/** How a client reads in a seed. */
export interface ReaderPlan {
  readonly ways: readonly Way[];
  /** Whether it awaits each read before it begins the next. */
  readonly isLone: boolean;
  /** What each of its messages takes in addition, in milliseconds. */
  readonly distanceMs: number;
}

/** A client that reads the register again and again. */
export class Reader {
  readonly process: Process;
  /** While this is set, it begins no read, and so does not learn that its leader was deposed. */
  isQuiet = true;
  readonly #sim: Simulation;
  readonly #plan: ReaderPlan;
  readonly #register: GrowingRegister;
  readonly #answered: (way: Way, calledAt: number) => void;
  #pending = 0;

  constructor(
    sim: Simulation,
    process: Process,
    plan: ReaderPlan,
    register: GrowingRegister,
    answered: (way: Way, calledAt: number) => void,
  ) {
    this.process = process;
    this.#sim = sim;
    this.#plan = plan;
    this.#register = register;
    this.#answered = answered;
  }

  get isIdle(): boolean {
    return this.#pending === 0;
  }

  async run(signal: AbortSignal): Promise<void> {
    const { clock, dice } = this.process;
    const pendingMax = this.#plan.isLone ? 1 : 16;
    while (!signal.aborted) {
      if (!this.isQuiet && this.#pending < pendingMax) void this.#read(dice.pick(this.#plan.ways));
      await sleep(clock, dice.between(10, 40));
    }
  }

  async #read(way: Way): Promise<void> {
    const calledAt = this.#sim.now;
    const who = `a ${way} of ${this.process.machine.name}`;
    this.#pending++;
    try {
      await this.#register.read(who, async () => (await ways[way](this.process)) ?? 0);
      this.#answered(way, calledAt);
    } catch (error) {
      if (!isMosaikError(error, "NO_QUORUM") && !isMosaikError(error, "UNAVAILABLE")) throw error;
      this.#sim.count("failedReads");
    } finally {
      this.#pending--;
    }
  }
}

import { isMosaikError } from "@mosaik/primitives";
import type { Machine, Process, Program, Simulation } from "@mosaik/simulator";
import { defineFunction } from "../../../src/index.ts";
import { only } from "../fleet.ts";
import type { Plan } from "./plan.ts";

/** How long the query of a call takes in milliseconds, unless a cache answers the call at once. */
type Query = number | "cached";

const Render = defineFunction<Query, void>("render");

/** How a call differs from the others. */
export interface RenderOptions {
  readonly query?: Query;
  /** True if only the first handler may get it. */
  readonly isPinned?: boolean;
}

export type Outcome = "answered" | "refused" | "missed";

/** Handlers that await a query and then compute, and their callers. */
export class Renderers {
  readonly #sim: Simulation;
  readonly #plan: Plan;
  readonly #callers: readonly Machine[];
  readonly #handlers: readonly Machine[];
  #calls = 0;

  constructor(sim: Simulation, plan: Plan) {
    this.#sim = sim;
    this.#plan = plan;
    this.#callers = Array.from({ length: plan.callers }, (_, at) =>
      sim.addMachine({ name: `caller ${at}` }),
    );
    this.#handlers = Array.from({ length: plan.handlers }, (_, at) =>
      sim.addMachine({ name: `handler ${at}`, program: (process) => this.#serve(process) }),
    );
  }

  /** Starts the machines, and waits until every handler has answered every caller. */
  async start(): Promise<void> {
    for (const machine of [...this.#callers, ...this.#handlers]) await machine.start();
    for (const { node } of this.#callers.map(processOf)) {
      for (const handler of this.#handlers.map(processOf))
        await node.functions.call(Render, 0, { peers: only(handler), timeoutMs: 60_000 });
    }
  }

  /** Makes a call from the next caller. */
  async render({ query = this.#plan.queryMs, isPinned }: RenderOptions = {}): Promise<Outcome> {
    const { node } = processOf(this.#callers[this.#calls++ % this.#callers.length]);
    const route = isPinned ? { peers: only(processOf(this.#handlers[0])) } : {};
    try {
      await node.functions.call(Render, query, { timeoutMs: this.#plan.timeoutMs, ...route });
      return "answered";
    } catch (error) {
      if (!isMosaikError(error)) throw error;
      return error.code === "UNAVAILABLE" ? "refused" : "missed";
    }
  }

  /** A process that computes reads nothing and fires no timers, which a pause imitates. */
  #serve(process: Process): Program {
    const sim = this.#sim;
    const { timeoutMs, callsPerTimeout } = this.#plan;
    let busyUntil = 0;
    let computing = 0;
    let pause: Disposable | undefined;
    process.node.functions.serve(Render, async (query) => {
      if (query === "cached") return;
      await sim.sleep(query);
      busyUntil = Math.max(sim.now, busyUntil) + timeoutMs / callsPerTimeout;
      if (computing++ === 0) pause = process.pause();
      await sim.sleep(busyUntil - sim.now);
      if (--computing === 0) pause?.[Symbol.dispose]();
    });
    return {};
  }
}

function processOf(machine: Machine | undefined): Process {
  if (machine?.process === undefined) throw new Error(`${machine?.name} is down`);
  return machine.process;
}

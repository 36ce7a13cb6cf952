import { sleep } from "@mosaik/primitives/internal";
import type { Machine, Process, Program, Simulation } from "@mosaik/simulator";
import { type CallContext, defineFunction, itemsOf, type ServedFunction } from "../../src/index.ts";

// The input of a call is the number of its script.
export const Embed = defineFunction<number, number>("embed", { idempotent: true });
/** A handler runs one call of it at a time. */
export const Train = defineFunction<number, number>("train", { idempotent: true });
export const Chat = defineFunction<number, AsyncIterable<number>>("chat", {
  output: itemsOf<number>(),
});
export const Follow = defineFunction<number, AsyncIterable<number>>("follow", {
  output: itemsOf<number>(),
  subscription: true,
});

/** One run of a call, as its script sees it. */
export interface Run {
  readonly process: Process;
  /** Waits on the clock of the process, and rejects if the call is aborted. */
  work(ms: number): Promise<void>;
}

/** Two callers, and handlers that do with each input what its script says. */
export class Fleet {
  readonly machines: readonly Machine[];
  /** The `timeoutMs` with which a handler closes from now on. */
  shutdownMs = 30_000;
  readonly #sim: Simulation;
  readonly #callers: readonly [Machine, Machine];
  readonly #scripts: ((run: Run) => Promise<void>)[] = [];
  readonly #streamScripts: ((run: Run) => AsyncIterable<number>)[] = [];
  readonly #follows = new WeakMap<Process, ServedFunction>();

  constructor(sim: Simulation, handlers: number) {
    this.#sim = sim;
    this.#callers = [sim.addMachine({ name: "caller 0" }), sim.addMachine({ name: "caller 1" })];
    this.machines = Array.from({ length: handlers }, (_, at) =>
      sim.addMachine({ name: `handler ${at}`, program: (process) => this.#serve(process) }),
    );
  }

  get callers(): [Process, Process] {
    return [processOf(this.#callers[0]), processOf(this.#callers[1])];
  }

  get handlers(): Process[] {
    return this.machines.map(processOf);
  }

  /** Returns an input for `Embed` or `Train`. The handler answers with that input when the script has ended. */
  inputFor(script: (run: Run) => Promise<void>): number {
    return this.#scripts.push(script) - 1;
  }

  /** Returns an input for `Chat` or `Follow`. */
  streamInputFor(script: (run: Run) => AsyncIterable<number>): number {
    return this.#streamScripts.push(script) - 1;
  }

  /** Closes `Follow` on a handler, and serves it again at once. Resolves when it has closed. */
  async replaceFollow(process: Process): Promise<void> {
    const closing = this.#follows.get(process)?.close();
    this.#serveFollow(process);
    await closing;
  }

  /** Starts the machines that are down, and waits until every handler has answered every caller. */
  async restore(): Promise<void> {
    const sim = this.#sim;
    for (const machine of [...this.#callers, ...this.machines]) await machine.start();
    const input = this.inputFor(async () => {});
    const greetings = this.callers.flatMap(({ node }) =>
      this.handlers.map((handler) =>
        node.functions
          .call(Embed, input, { peers: only(handler), timeoutMs: 60_000 })
          .catch((error: unknown) => sim.violation(`a healthy handler is out of reach: ${error}`)),
      ),
    );
    await Promise.all(greetings);
  }

  #serve(process: Process): Program {
    const { node } = process;
    const answer = async (input: number, context: CallContext): Promise<number> => {
      await scriptOf(this.#scripts, input)(runOf(process, context));
      return input;
    };
    node.functions.serve(Embed, answer);
    node.functions.serve(Train, answer, { maxConcurrent: 1 });
    node.functions.serve(Chat, (input, context) =>
      scriptOf(this.#streamScripts, input)(runOf(process, context)),
    );
    this.#serveFollow(process);
    return { close: () => node.close({ timeoutMs: this.shutdownMs }) };
  }

  #serveFollow(process: Process): void {
    const served = process.node.functions.serve(Follow, (input, context) =>
      scriptOf(this.#streamScripts, input)(runOf(process, context)),
    );
    this.#follows.set(process, served);
  }
}

function runOf(process: Process, { signal }: CallContext): Run {
  return { process, work: (ms) => sleep(process.clock, ms, signal) };
}

/** A rule for `peers` that allows one process. */
export function only({ node }: Process): (info: { readonly peer: string }) => boolean {
  return ({ peer }) => peer === node.peer;
}

function processOf({ name, process }: Machine): Process {
  if (process === undefined) throw new Error(`${name} is down`);
  return process;
}

function scriptOf<Script>(scripts: readonly Script[], input: number): Script {
  const script = scripts[input];
  if (script === undefined) throw new Error(`the input ${input} has no script`);
  return script;
}

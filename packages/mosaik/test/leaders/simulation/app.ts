import { AsyncResource } from "node:async_hooks";
import { every, onAbort, sleep } from "@mosaik/primitives/internal";
import type { Process, Program, Simulation } from "@mosaik/simulator";
import { defineFunction, defineQueue, isMosaikError, itemsOf } from "mosaik";
import { z } from "zod";
import { type Call, describeRun, type Journal, type Run, type Task } from "./journal.ts";
import { type ChainGroup, joinChain, type Mandate, type Office, stand } from "./office.ts";
import type { Plan, Shape } from "./plan.ts";

/** Its input is the position of the call in the journal. */
const Submit = defineFunction("submit", { input: z.int(), output: z.void(), idempotent: true });
/** It streams the leader's token without end. A hand-over must not wait for that. */
const Follow = defineFunction("follow", { output: itemsOf(z.int()) });
const Imports = defineQueue("imports", { schema: z.null() });
/** Every node serves it, whoever leads. Its input says how long it takes, in milliseconds. */
const Report = defineFunction("report", { input: z.int(), output: z.void() });

/** How often the client sends a call and a job, and how long a quick block takes, in milliseconds. */
const paceMs = 150;

/** What the processes of a seed share. */
export interface Stage {
  readonly sim: Simulation;
  readonly plan: Plan;
  readonly journal: Journal;
  /** The tasks that begin now take up to this much longer than usual, in milliseconds. */
  delayMsMax: number;
  /** Each run that begins now takes one of these shapes. */
  shapes: readonly Shape[];
  /** Whether the client sends calls and jobs. */
  hasLoad: boolean;
}

/** A process that may lead. Its function serves calls, works a queue and commits blocks. */
export class Sequencer implements Program {
  readonly process: Process;
  /** It is missing while the process starts or has withdrawn. */
  office: Office | undefined;
  readonly #stage: Stage;
  #hang: Promise<void> | undefined;

  constructor(stage: Stage, process: Process) {
    this.#stage = stage;
    this.process = process;
    process.node.functions.serve(Report, (ms) => sleep(process.clock, ms));
    void this.#stand();
  }

  /** Gives up its part in the group or election, and takes it up again after a while. */
  async withdraw(forMs: number, how: "close" | "leave" = "close"): Promise<void> {
    const { office } = this;
    this.office = undefined;
    this.#noteWithdrawal();
    await (how === "leave" ? office?.group?.leave({ deleteFiles: true }) : office?.withdraw());
    await sleep(this.process.clock, forMs);
    await this.#stand();
  }

  /** Makes the next block hang until the result is disposed of. It ignores the signal, and then commits. */
  hang(): Disposable {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#hang = promise;
    return { [Symbol.dispose]: resolve };
  }

  /** Begins a call that has nothing to do with the leadership, and that delays the shutdown of the node. */
  beginReport(ms: number): void {
    const { node } = this.process;
    node.functions.call(Report, ms, { peers: ({ peer }) => peer === node.peer }).catch(tolerate);
  }

  close(): void {
    this.#noteWithdrawal();
  }

  ended(): void {
    const { sim, journal } = this.#stage;
    for (const run of journal.runs)
      if (run.process === this.process) run.endedAt = Math.min(run.endedAt, sim.now);
    for (const task of journal.tasks)
      if (task.run.process === this.process) task.to = Math.min(task.to, sim.now);
  }

  #noteWithdrawal(): void {
    const { sim, journal } = this.#stage;
    for (const run of journal.runs)
      if (run.process === this.process) run.withdrawnAt = Math.min(run.withdrawnAt, sim.now);
  }

  async #stand(): Promise<void> {
    const lead = (mandate: Mandate) => this.#lead(mandate);
    this.office = await stand(this.process, this.#stage.plan, lead).catch(tolerate);
  }

  async #lead(mandate: Mandate): Promise<void> {
    const { sim, journal, shapes } = this.#stage;
    const { process } = this;
    const { signal, token } = mandate;
    if (!process.isAlive) return;
    const run: Run = {
      process,
      token,
      shape: process.dice.pick(shapes),
      startedAt: sim.now,
      abortedAt: Infinity,
      returnedAt: Infinity,
      endedAt: Infinity,
      withdrawnAt: process.isClosing ? sim.now : Infinity,
    };
    journal.runs.push(run);
    sim.trace(`${describeRun(run)} starts its ${run.shape}`);
    onAbort(signal, () => {
      run.abortedAt = sim.now;
      sim.trace(`${describeRun(run)} must stop`);
    });
    try {
      await this.#perform(run, mandate);
    } finally {
      run.returnedAt = sim.now;
      sim.trace(`${describeRun(run)} returns`);
      onAbort(signal, () => {
        run.endedAt = Math.min(run.endedAt, sim.now);
      });
    }
  }

  async #perform(run: Run, mandate: Mandate): Promise<unknown> {
    const { plan, journal } = this.#stage;
    const { node, clock } = this.process;
    const { signal } = mandate;
    const options = plan.passesSignal ? { signal } : {};
    const answer = (position: number): Promise<void> => {
      const call = journal.calls[position];
      if (call !== undefined) call.attempts++;
      return this.#work("call", run, mandate);
    };
    node.functions.serve(Submit, answer, options);
    async function* follow(_: unknown, call: { signal: AbortSignal }) {
      for (; ; await sleep(clock, 1_000, call.signal)) yield run.token;
    }
    node.functions.serve(Follow, follow, options);
    const imports = await node.open(Imports, { signal });
    const openWorker = () =>
      imports.work(() => this.#work("job", run, mandate), { concurrency: 32, ...options });
    openWorker();
    const loop = async (): Promise<void> => {
      while (!signal.aborted) await this.#work("block", run, mandate);
    };
    switch (run.shape) {
      case "loop":
        return loop();
      case "timer":
        return this.#startTimer(run, mandate);
      case "second-loop":
        return Promise.all([
          sleep(clock, Infinity, signal),
          loop().then(openWorker).catch(tolerate),
        ]);
    }
  }

  #startTimer(run: Run, mandate: Mandate): void {
    const { clock, dice } = this.process;
    // Unlike a virtual timer, `setInterval` calls its function in the asynchronous context that has started it.
    const tick = AsyncResource.bind(() => void this.#work("block", run, mandate));
    const stop = every(clock, 2 * paceMs, tick);
    onAbort(mandate.signal, () => clock.after(dice.pick([0, 8_000]), stop));
    tick();
  }

  /** It never looks at a signal, and so always finishes what it has begun. */
  async #work(kind: Task["kind"], run: Run, { commit }: Mandate): Promise<void> {
    const { sim, journal, delayMsMax } = this.#stage;
    const { clock, dice } = this.process;
    if (!this.process.isAlive) return;
    const task: Task = { kind, run, from: sim.now, to: Infinity };
    journal.tasks.push(task);
    await sleep(clock, (kind === "block" ? 2 * paceMs : 20) + dice.between(0, delayMsMax));
    if (kind === "block") await this.#hang;
    try {
      await commit(kind);
    } catch (error) {
      if (this.process.isAlive) task.error = error;
      tolerate(error);
    }
    task.to = Math.min(task.to, sim.now);
  }
}

/** A process that never leads. It sends calls and jobs at a steady pace, follows a stream of the leader, and observes the group. */
export class Client {
  group: ChainGroup | undefined;
  readonly #stage: Stage;
  readonly #process: Process;

  constructor(stage: Stage, process: Process) {
    this.#stage = stage;
    this.#process = process;
    void this.#send();
    void this.#follow();
  }

  async #send(): Promise<void> {
    const { node, clock } = this.#process;
    if (this.#stage.plan.kind === "group") this.group = await joinChain(node, "observer");
    const imports = await node.open(Imports);
    for (; ; await sleep(clock, paceMs)) {
      if (!this.#stage.hasLoad) continue;
      void this.#call();
      imports.add(null).catch(tolerate);
    }
  }

  async #follow(): Promise<void> {
    const { node, clock } = this.#process;
    for (; ; await sleep(clock, paceMs)) {
      try {
        for await (const token of await node.functions.call(Follow))
          if (token !== this.#stage.journal.runs.at(-1)?.token) break;
      } catch (error) {
        tolerate(error);
      }
    }
  }

  async #call(): Promise<void> {
    const { sim, journal } = this.#stage;
    const call: Call = { from: sim.now, to: Infinity, attempts: 0 };
    const position = journal.calls.push(call) - 1;
    try {
      await this.#process.node.functions.call(Submit, position, { timeoutMs: 20_000 });
    } catch (error) {
      call.error = error;
      tolerate(error);
    }
    call.to = sim.now;
  }
}

/** Any fault may fail an operation. The model decides when that is a violation. */
export function tolerate(error: unknown): undefined {
  if (!isMosaikError(error)) throw error;
}

import { isMosaikError } from "@mosaik/primitives";
import type { Dice, Process, Simulation } from "@mosaik/simulator";
import { Embed, type Fleet, only, type Run, Train } from "./fleet.ts";

/** Long enough for a call to fall silent on every handler in turn. */
const timeoutMs = 60_000;
/** One fault reaches all its victims within this time. With the latency, that is below the 250 ms before a repeat. */
const faultSpreadMs = 150;
/** Machines fall silent within about one ping interval, so that a ping often comes between them. */
const silenceSpreadMs = 1_400;

/** The episodes that check when an idempotent call is repeated, and when it is not. */
export class RepeatedCalls {
  readonly #sim: Simulation;
  readonly #fleet: Fleet;
  readonly #dice: Dice;

  constructor(sim: Simulation, fleet: Fleet, dice: Dice) {
    this.#sim = sim;
    this.#fleet = fleet;
    this.#dice = dice;
  }

  /** One input harms each handler that runs it, in one of these ways. A blocked handler answers in the end. */
  async fatalInput(harms: readonly ("crash" | "vanish" | "block")[]): Promise<void> {
    const [sim, dice] = [this.#sim, this.#dice];
    const harmed = new Set<Process>();
    const blocks: Promise<void>[] = [];
    const input = this.#fleet.inputFor(async ({ process, work }) => {
      await work(dice.between(0, 500));
      if (harmed.add(process).size > 2) sim.violation("one call has harmed three handlers");
      const harm = dice.pick(harms);
      sim.count(`fatalInputs.${harm}`);
      if (harm === "crash") return process.machine.crash();
      const pause = process.pause();
      if (harm === "vanish") return new Promise(() => {});
      const block = sim.sleep(dice.between(9_000, 25_000)).then(() => pause[Symbol.dispose]());
      blocks.push(block);
      await block;
    });
    const { node } = dice.pick(this.#fleet.callers);
    // These calls may be on both victims together with the input, and nothing can tell them from it.
    const bystanders = this.#keepCalling(1_000, (error) => {
      if (harmed.size === 2 && isMosaikError(error, "UNKNOWN_OUTCOME")) sim.count("bystandersLost");
      else sim.violation(`a call beside a fatal input has failed: ${error}`);
    });
    try {
      await node.functions.call(Embed, input, { timeoutMs });
    } catch (error) {
      if (blocks.length > 0) sim.violation(`a call has not waited for a blocked handler: ${error}`);
      else if (harmed.size < 2) sim.violation(`a call has given up after one handler: ${error}`);
      else if (!isMosaikError(error, "UNKNOWN_OUTCOME") || !/its input/.test(error.message))
        sim.violation(`the error of a fatal call does not suspect its input: ${error}`);
    }
    await Promise.all([bystanders, ...blocks]);
    for (const process of harmed) if (process.isPaused) process.machine.crash();
    // A handler that was blocked has taken its peers for lost, and its connections may still end.
    await sim.sleep(10_000);
  }

  /** One fault hits several handlers while they are busy. At least one handler survives it. */
  async sharedFault(fault: "crashes" | "silent-machines" | "reset"): Promise<void> {
    const [sim, dice, { handlers, callers }] = [this.#sim, this.#dice, this.#fleet];
    const victims =
      fault === "reset"
        ? dice.pick([handlers, handlers, callers])
        : dice.sample(handlers, dice.between(2, handlers.length - 1));
    const calls = this.#keepCalling(fault === "silent-machines" ? 9_000 : 3_000, (error) =>
      sim.violation(`one fault (${fault}) has failed an idempotent call: ${error}`),
    );
    await sim.sleep(dice.between(1_000, 2_500));
    const spreadMs = fault === "silent-machines" ? silenceSpreadMs : faultSpreadMs;
    for (const victim of victims) {
      void sim.sleep(dice.between(0, spreadMs)).then(() => {
        if (fault === "reset") sim.network.reset(victim.node.peer);
        else if (fault === "crashes") victim.machine.crash();
        else victim.pause();
      });
    }
    await calls;
    for (const victim of victims) if (victim.isPaused) victim.machine.crash();
  }

  /** All handlers of a call but the last close before they have finished it, except for one that crashes. */
  async gracefulCloses(): Promise<void> {
    const [dice, fleet] = [this.#dice, this.#fleet];
    const lastRun = fleet.machines.length - 1;
    const crashingRun = dice.between(0, lastRun - 1);
    const closes: Promise<void>[] = [];
    let runs = 0;
    fleet.shutdownMs = dice.between(500, 3_000);
    await this.#expectAnswer("graceful closes", Embed, async ({ process, work }) => {
      const run = runs++;
      if (run >= lastRun) return;
      await work(dice.between(0, 500));
      if (run === crashingRun) return process.machine.crash();
      closes.push(process.machine.stop());
      await work(timeoutMs);
    });
    await Promise.all(closes);
  }

  /** All handlers but two are full, and the first that takes the call crashes. */
  async refusals(): Promise<void> {
    const [sim, fleet] = [this.#sim, this.#fleet];
    const { handlers, callers } = fleet;
    const full = this.#dice.sample(handlers, handlers.length - 2);
    const over = Promise.withResolvers<void>();
    let running = 0;
    const input = fleet.inputFor(() => {
      running++;
      return over.promise;
    });
    // The other caller fills them, so they look idle to the first.
    const fillers = full.map((handler) =>
      callers[1].node.functions.call(Train, input, { peers: only(handler), timeoutMs }),
    );
    await sim.expect("the handlers are full", () => running === full.length);
    let runs = 0;
    await this.#expectAnswer("refusals", Train, async ({ process }) => {
      if (runs++ === 0) process.machine.crash();
    });
    over.resolve();
    await Promise.all(fillers);
  }

  async #expectAnswer(
    cause: string,
    definition: typeof Embed,
    script: (run: Run) => Promise<void>,
  ): Promise<void> {
    const [{ node }] = this.#fleet.callers;
    try {
      await node.functions.call(definition, this.#fleet.inputFor(script), { timeoutMs });
    } catch (error) {
      this.#sim.violation(`${cause} and one crash have failed an idempotent call: ${error}`);
    }
  }

  /** Makes harmless calls for some time, and waits until all of them are settled. */
  async #keepCalling(forMs: number, onError: (error: unknown) => void): Promise<void> {
    const [sim, dice, fleet] = [this.#sim, this.#dice, this.#fleet];
    const calls: Promise<void>[] = [];
    for (const endMs = sim.now + forMs; sim.now < endMs; await sim.sleep(dice.between(0, 150))) {
      const input = fleet.inputFor(({ work }) => work(dice.between(0, 3_000)));
      const onAnswer = (answer: number): void => {
        if (answer === input) sim.count("answers");
        else sim.violation(`the call ${input} has got the answer of the call ${answer}`);
      };
      const { node } = dice.pick(fleet.callers);
      calls.push(node.functions.call(Embed, input, { timeoutMs }).then(onAnswer, onError));
    }
    await Promise.all(calls);
  }
}

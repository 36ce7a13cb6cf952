import { isMosaikError } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import type { Machine, Process, Simulation } from "@mosaik/simulator";
import { defineStream, type Producer } from "@mosaik/streams";
import { type History, type Item, itemSchema, type Run } from "./history.ts";
import type { FeedChange, FeedPlan, Plan } from "./plan.ts";

/** The tag of the machines of the first feed. */
export const firstFeedTag = "first-feed";

/** A service that sends numbered items, and is deployed to two machines in turn. */
export class Feed {
  /** The runs that have begun last. */
  latestRuns: readonly Run[] = [];
  readonly #sim: Simulation;
  readonly #history: History;
  readonly #plan: FeedPlan;
  readonly #streams: readonly string[];
  #active: Machine;
  #spare: Machine;
  #producers: readonly Producer<Item>[] = [];
  #isEnding = false;

  constructor(sim: Simulation, history: History, plan: Plan, index: number) {
    this.#sim = sim;
    this.#history = history;
    this.#plan = plan.feeds[index] as FeedPlan; // the caller has the index from that list
    this.#streams = plan.streams;
    const addMachine = (letter: string): Machine =>
      sim.addMachine({
        name: `feed ${index}${letter}`,
        options: { tags: index === 0 ? [firstFeedTag] : [] },
        program: (process) => void this.#beginRuns(process),
      });
    this.#active = addMachine("a");
    this.#spare = addMachine("b");
  }

  start(): Promise<void> {
    return this.#active.start();
  }

  async deploy(how: FeedChange): Promise<void> {
    const machine = this.#active;
    switch (how) {
      case "reopen":
        await Promise.all(this.#producers.map((producer) => producer.close()));
        if (machine.process !== undefined) this.#beginRuns(machine.process);
        return;
      case "restart":
        return machine.restart("close", 100);
      case "crash":
        return machine.restart("killed", 100);
      case "overlap":
        [this.#active, this.#spare] = [this.#spare, machine];
        await this.#active.start();
        await this.#sim.sleep(500);
        return machine.stop();
    }
  }

  /** Stops sending, and leaves the producers open. */
  end(): void {
    this.#isEnding = true;
  }

  #beginRuns(process: Process): void {
    const { runs } = this.#history;
    const begun = this.#streams.map((stream) => {
      const name = `run ${runs.size} (${stream} of ${process.machine.name})`;
      const run: Run = { name, sent: 0, refused: new Set() };
      runs.set(name, run);
      const definition = defineStream(stream, { schema: itemSchema });
      const producer = process.node.streams.produce(definition, {
        ...this.#plan.options,
        ...(this.#plan.isRestricted && { allow: () => true }),
      });
      this.#sim.trace(`${name} begins`);
      void this.#send(process, producer, run);
      return { run, producer };
    });
    this.latestRuns = begun.map(({ run }) => run);
    this.#producers = begun.map(({ producer }) => producer);
  }

  async #send({ clock, dice }: Process, producer: Producer<Item>, run: Run): Promise<void> {
    const { burstMax, paddingBytes, refusedShare } = this.#plan;
    const padding = "x".repeat(paddingBytes);
    const nextItem = (): Item => {
      const number = run.sent++;
      const isRefused = dice.chance(refusedShare);
      if (isRefused) run.refused.add(number);
      return { run: run.name, number, isRefused, padding };
    };
    try {
      while (!this.#isEnding) {
        await producer.sendMany(Array.from({ length: dice.between(1, burstMax) }, nextItem));
        await sleep(clock, dice.between(0, 400));
      }
    } catch (error) {
      if (!isMosaikError(error, "CLOSED")) throw error;
    }
  }
}

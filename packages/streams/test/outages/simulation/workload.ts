import { isMosaikError } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import type { Machine, Process, Simulation, Workload, WorkloadRun } from "@mosaik/simulator";
import { type Consumer, defineStream } from "@mosaik/streams";
import { type Plan, planOf } from "./plan.ts";
import { plantedBugs } from "./planted-bugs.ts";

/** Each item has its number, and a size that makes a busy consumer return credit. */
const Rows = defineStream<{ readonly n: number; readonly padding: string }>("simulated rows");
const padding = "x".repeat(400);

/** The time in which the consumers must be back after an outage, and have read everything. */
const recoveryMsMax = 45_000;

/**
 * A producer and plain loops, all with default options, whose connections are cut for up to 15 seconds. Each loop must
 * get every item once and in order, and no node may report a loss.
 */
export const outages: Workload<Plan> = {
  name: "outages",
  plan: planOf,
  conditions: () => ({ dataNodes: 0, latencyMsMax: 30 }),
  plantedBugs,
  create: (sim, plan) => new OutagesRun(sim, plan),
};

/** A consumer, and the number of the item that its loop must get next. */
interface Reader {
  readonly name: string;
  readonly consumer: Consumer<{ readonly n: number }>;
  next: number;
}

class OutagesRun implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #plan: Plan;
  readonly #machines: Machine[] = [];
  readonly #readers: Reader[] = [];
  #sent = 0;
  #isSending = true;

  constructor(sim: Simulation, plan: Plan) {
    this.#sim = sim;
    this.#plan = plan;
  }

  async start(): Promise<void> {
    for (const [index, consumers] of [0, ...this.#plan.consumers].entries()) {
      const name = `outages client ${index}`;
      const program = (process: Process) => {
        if (index === 0) void this.#produce(process);
        for (let each = 0; each < consumers; each++) void this.#read(process);
        const logged = (message: string): void => {
          if (message.includes("data loss")) this.#sim.violation(`${name} logs: ${message}`);
        };
        return { logged };
      };
      const machine = this.#sim.addMachine({ name, program });
      this.#machines.push(machine);
      await machine.start();
    }
  }

  async settle(): Promise<void> {
    await this.#expectAll(0);
    for (const { fault, ms, victim } of this.#plan.outages) {
      await this.#sim.sleep(2_000);
      await this.#sim.inflict(fault, { victim: this.#machines[victim] as Machine, ms }); // the plan knows their number
      await this.#expectAll(this.#sent + 1);
    }
    this.#isSending = false;
    await this.#sim.sleep(1_000);
    await this.#expectAll(this.#sent);
  }

  check(): string[] {
    return []; // each item is judged at once
  }

  /** Waits until each consumer is subscribed, and its loop has had so many items. */
  async #expectAll(items: number): Promise<void> {
    const lacking = () =>
      this.#readers.filter(({ consumer, next }) => consumer.producers.length === 0 || next < items);
    await this.#sim.until(() => lacking().length === 0, recoveryMsMax);
    for (const { name, next } of lacking())
      this.#sim.violation(`${name} has stopped at ${next} of ${items} items`);
  }

  async #produce({ node, clock, dice }: Process): Promise<void> {
    const producer = node.streams.produce(Rows);
    const atLeast = this.#plan.consumers.reduce((sum, each) => sum + each);
    try {
      await producer.when.subscribed({ atLeast });
      while (this.#isSending) {
        for (let left = dice.between(1, this.#plan.burstMax); left > 0; left--) {
          await producer.send({ n: this.#sent, padding });
          this.#sent++;
        }
        await sleep(clock, dice.between(0, 400));
      }
    } catch (error) {
      if (!isMosaikError(error, "CLOSED")) throw error;
    }
  }

  async #read({ node, machine }: Process): Promise<void> {
    const name = `consumer ${this.#readers.length} on ${machine.name}`;
    const reader = { name, consumer: node.streams.consume(Rows), next: 0 };
    this.#readers.push(reader);
    for await (const { n } of reader.consumer) {
      if (n !== reader.next) this.#sim.violation(`${name} got #${n} when #${reader.next} was due`);
      reader.next = n + 1;
      this.#sim.count("consumed");
    }
  }
}

import { sleep } from "@mosaik/primitives/internal";
import type { Dice, Machine, Process, Simulation, Workload, WorkloadRun } from "@mosaik/simulator";
import type { Producer } from "@mosaik/streams";
import { App, type Pipeline } from "./app.ts";
import { type Copy, type Item, PipelineModel } from "./model.ts";
import { type Plan, planOf } from "./plan.ts";
import { plantedBugs } from "./planted-bugs.ts";

/** Long enough for the held keys of a lost worker to pass on while faults still begin. */
const stormMs = 25_000;
/** The mean time between two sends of the source, in milliseconds. */
const sendEveryMs = 250;

/** A source feeds four stages, which pass items on, alone or in batches, until they are "handled". Only the source never ends. */
export const pipelines: Workload<Plan> = {
  name: "pipelines",
  plan: planOf,
  conditions: ({ faults }) => ({ dataNodes: 0, faults, faultEveryMs: 4_000, stormMs }),
  plantedBugs,
  create: (sim, plan, dice) => new PipelinesRun(sim, plan, dice),
};

class PipelinesRun implements WorkloadRun, Pipeline {
  readonly sim: Simulation;
  readonly plan: Plan;
  readonly model: PipelineModel;
  readonly #dice: Dice;
  readonly #hosts: readonly Machine[];
  #source!: { readonly process: Process; readonly app: App; readonly producer: Producer<Copy> };
  /** The number of keys for which the source is still sending. */
  #feeds = 0;

  constructor(sim: Simulation, plan: Plan, dice: Dice) {
    this.sim = sim;
    this.plan = plan;
    this.model = new PipelineModel(sim, plan);
    this.#dice = dice;
    this.#addMachine({ name: "the source", isSpared: true }, (app, process) => {
      this.#source = { process, app, producer: app.produce(0) };
    });
    this.#hosts = Array.from({ length: plan.machines }, (_, number) =>
      this.#addMachine({ name: `host ${number}` }, (app) => {
        for (const stage of plan.stages) if (stage.hosts.includes(number)) app.work(stage);
      }),
    );
    if (plan.bystanders.length === 0) return;
    this.#addMachine({ name: "the bystander" }, (app) => {
      for (const bystander of plan.bystanders) void app.watch(bystander);
    });
  }

  /** Nobody waits for a subscription, so the first items are sent before their workers are known. */
  async start(): Promise<void> {
    await Promise.all(this.sim.machines.map((machine) => machine.start()));
  }

  async act(): Promise<void> {
    for (let key = 0; key < this.plan.keys; key++) void this.#feed(key);
    await Promise.all([this.#takeStageDown(), this.#disturbSource()]);
  }

  async settle(): Promise<void> {
    const { sim, model } = this;
    await sim.expect("every stage has handled every item", () => model.outstanding === 0);
    await sim.expect("all sends of the source have ended", () => this.#feeds === 0);
    await this.#closeSource();
  }

  check(): string[] {
    return [];
  }

  #addMachine(
    options: { readonly name: string; readonly isSpared?: boolean },
    setUp: (app: App, process: Process) => void,
  ): Machine {
    const program = (process: Process): App => {
      const app = new App(this, process);
      setUp(app, process);
      return app;
    };
    return this.sim.addMachine({ ...options, program });
  }

  async #feed(key: number): Promise<void> {
    const { clock, dice } = this.#source.process;
    this.#feeds++;
    while (this.sim.isStormy) {
      const length = dice.pick([1, 1, 1, 2, 5]);
      await this.#send(Array.from({ length }, () => this.model.nextItem(key)));
      // Half of the sends follow at once, so that they could overtake each other.
      if (dice.chance(0.5)) await sleep(clock, dice.between(1, 4 * sendEveryMs * this.plan.keys));
    }
    this.#feeds--;
  }

  async #send(items: readonly Item[]): Promise<void> {
    const { app, producer, process } = this.#source;
    const copies = items.map((item) => this.model.copy(item, 0, process));
    if (this.plan.sourceUntil === "queued") return producer.sendMany(copies);
    try {
      await app.send(producer, copies);
    } catch {
      await sleep(process.clock, 1);
      await this.#send(items);
    }
  }

  async #takeStageDown(): Promise<void> {
    const { sim, plan } = this;
    const { hosts, how, ms } = plan.outage;
    await sim.sleep(this.#dice.between(0, stormMs));
    const machines = this.#machinesOf(hosts);
    // A fault that has ended a process would start the next one in the middle of the outage.
    const isUp = ({ process }: Machine): boolean => process?.isClosing === false;
    await sim.expect("the stage is up", () => machines.every(isUp));
    await Promise.all(machines.map((machine) => machine.restart(how, ms)));
  }

  /** The nemesis spares the source, because it must live. It need not be reachable, though. */
  async #disturbSource(): Promise<void> {
    if (this.#dice.chance(0.5)) return;
    await this.sim.sleep(this.#dice.between(0, stormMs));
    const victim = this.#source.process.machine;
    await this.sim.inflict(this.#dice.pick(["pause", "isolate", "reset"]), { victim });
  }

  /** The source closes with more items while its workers are away, and must wait for their successors. */
  async #closeSource(): Promise<void> {
    const { sim, plan, model } = this;
    const { producer, process } = this.#source;
    await sim.untilCalm();
    await producer.flush();
    const first = plan.stages.filter(({ input }) => input === 0);
    const machines = this.#machinesOf(first.flatMap(({ hosts }) => hosts));
    await Promise.all(machines.map((machine) => machine.stop()));
    // Without its node, a producer also waits for slow items that take longer than any deadline together.
    const isAlone = this.#dice.chance(0.5);
    const items = isAlone ? Math.min(3, plan.lags[0]?.maxItems ?? 3) : 1;
    for (let sent = 0; sent < items; sent++)
      await producer.send({
        ...model.copy(model.nextItem(0), 0, process),
        ...(isAlone && { takesMs: 10_000 }),
      });
    const closing = isAlone ? producer.close() : process.node.close();
    await sim.sleep(this.#dice.between(0, 5_000));
    await Promise.all([closing, ...machines.map((machine) => machine.start())]);
    if (model.outstanding > 0) sim.violation("the source has closed before its items were handled");
  }

  #machinesOf(hosts: readonly number[]): Machine[] {
    return this.#hosts.filter((_, number) => hosts.includes(number));
  }
}

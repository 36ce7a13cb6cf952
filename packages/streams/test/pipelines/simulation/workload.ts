import { invariant, sleep } from "@mosaik/primitives/internal";
import type { Dice, Machine, Process, Simulation, Workload, WorkloadRun } from "@mosaik/simulator";
import type { Producer } from "@mosaik/streams";
import { App, type Pipeline } from "./app.ts";
import { type Copy, type Item, PipelineModel } from "./model.ts";
import { type Plan, planOf } from "./plan.ts";
import { plantedBugs } from "./planted-bugs.ts";

/** Long enough for the held keys of a lost worker to pass on while faults still begin. */
const stormMs = 25_000;
/** The mean time between two sends of all sources together, in milliseconds. */
const sendEveryMs = 250;

/** Up to a dozen sources feed four stages, which pass items on, alone or in batches, until they are "handled". Only the first source never ends. */
export const pipelines: Workload<Plan> = {
  name: "pipelines",
  plan: planOf,
  conditions: ({ faults, regions }) => ({
    dataNodes: 0,
    faults,
    regions,
    faultEveryMs: 4_000,
    stormMs,
  }),
  plantedBugs,
  create: (sim, plan, dice) => new PipelinesRun(sim, plan, dice),
};

/** One process of a source. */
interface Source {
  readonly process: Process;
  readonly app: App;
  readonly producer: Producer<Copy>;
  /** The number of keys for which it is still sending. */
  feeds: number;
}

class PipelinesRun implements WorkloadRun, Pipeline {
  readonly sim: Simulation;
  readonly plan: Plan;
  readonly model: PipelineModel;
  readonly #dice: Dice;
  readonly #hosts: readonly Machine[];
  /** The latest process of each source. */
  readonly #sources: Source[] = [];

  constructor(sim: Simulation, plan: Plan, dice: Dice) {
    this.sim = sim;
    this.plan = plan;
    this.model = new PipelineModel(sim, plan);
    this.#dice = dice;
    this.#addSource(0);
    this.#hosts = Array.from({ length: plan.machines }, (_, number) =>
      this.#addMachine({ name: `host ${number}` }, (app) => {
        for (const stage of plan.stages) if (stage.hosts.includes(number)) app.work(stage);
      }),
    );
    for (let number = 1; number < plan.sources; number++) this.#addSource(number);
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
    for (const source of this.#sources) this.#feedAll(source);
    const disturbances = this.#sources.map((source, at) => this.#disturb(source, at > 0));
    await Promise.all([this.#takeStageDown(), ...disturbances]);
  }

  async settle(): Promise<void> {
    const { sim, model } = this;
    await sim.expect("every stage has handled every item", () => model.outstanding === 0);
    await sim.expect("all sends of the sources have ended", () =>
      this.#sources.every(({ feeds }) => feeds === 0),
    );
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

  #addSource(number: number): void {
    this.#addMachine({ name: `source ${number}`, isSpared: true }, (app, process) => {
      const source = { process, app, producer: app.produce(0), feeds: 0 };
      this.#sources[number] = source;
      if (this.sim.isStormy) this.#feedAll(source);
      process.run(() => ({
        ended: (isCrash) => void (isCrash && this.model.sourceCrashed(process)),
      }));
    });
  }

  #feedAll(source: Source): void {
    for (let key = 0; key < this.plan.keys; key++) void this.#feed(source, key);
  }

  async #feed(source: Source, key: number): Promise<void> {
    const { process } = source;
    const { clock, dice } = process;
    const pauseMsMax = 4 * sendEveryMs * this.plan.keys * this.plan.sources;
    source.feeds++;
    while (this.sim.isStormy && process.isAlive) {
      const length = dice.pick([1, 1, 1, 2, 5]);
      await this.#send(
        source,
        Array.from({ length }, () => this.model.nextItem(process, key)),
      );
      // Half of the sends follow at once, so that they could overtake each other.
      if (dice.chance(0.5)) await sleep(clock, dice.between(1, pauseMsMax));
    }
    source.feeds--;
  }

  async #send(source: Source, items: readonly Item[]): Promise<void> {
    const { app, producer, process } = source;
    const copies = items.map((item) => this.model.copy(item, 0, process));
    if (this.plan.sourceUntil === "queued")
      return app.queue(producer, copies, () => producer.sendMany(copies, { until: "queued" }));
    try {
      await app.send(producer, copies);
    } catch {
      await sleep(process.clock, 1);
      await this.#send(source, items);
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

  /** The nemesis spares the sources, because the first must live and none may close. They need not be reachable, though. */
  async #disturb({ process }: Source, mayCrash: boolean): Promise<void> {
    const dice = this.#dice;
    if (dice.chance(0.5)) return;
    await this.sim.sleep(dice.between(0, stormMs));
    const fault = mayCrash && dice.chance(0.5) ? "kill" : dice.pick(["pause", "isolate", "reset"]);
    await this.sim.inflict(fault, { victim: process.machine });
  }

  /** The first source closes with more items while its workers are away, and must wait for their successors. */
  async #closeSource(): Promise<void> {
    const { sim, plan, model } = this;
    const [source] = this.#sources;
    invariant(source !== undefined, "every plan has a source");
    const { producer, process } = source;
    await sim.untilCalm();
    await producer.flush();
    const first = plan.stages.filter(({ input }) => input === 0);
    const machines = this.#machinesOf(first.flatMap(({ hosts }) => hosts));
    await Promise.all(machines.map((machine) => machine.stop()));
    // Without its node, a producer also waits for slow items that take longer than any deadline together.
    const isAlone = this.#dice.chance(0.5);
    const items = isAlone ? Math.min(3, plan.lags[0]?.maxItems ?? 3) : 1;
    for (let sent = 0; sent < items; sent++) {
      const copy = model.copy(model.nextItem(process, 0), 0, process);
      await producer.send({ ...copy, ...(isAlone && { takesMs: 10_000 }) }, { until: "queued" });
    }
    const closing = isAlone ? producer.close() : process.node.close();
    await sim.sleep(this.#dice.between(0, 5_000));
    await Promise.all([closing, ...machines.map((machine) => machine.start())]);
    if (model.outstanding > 0) sim.violation("the source has closed before its items were handled");
  }

  #machinesOf(hosts: readonly number[]): Machine[] {
    return this.#hosts.filter((_, number) => hosts.includes(number));
  }
}

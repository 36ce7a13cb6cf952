import { sleep } from "@mosaik/primitives/internal";
import type { Machine, Process, Simulation, Workload, WorkloadRun } from "@mosaik/simulator";
import { defineStream, type Producer } from "@mosaik/streams";
import { z } from "zod";
import { defineEventLog } from "../../../../src/replay/event-log/index.ts";
import { collect } from "../../../jobs/setup.ts";
import { insist } from "../../../jobs/simulation/expectations.ts";
import { type Plan, planOf, type Restart } from "./plan.ts";
import { plantedBugs } from "./planted-bugs.ts";

/** Each item is its own number. */
const schema = z.number();
const Counts = defineStream("restarted counts", { schema });
const History = defineEventLog("restarted-counts", { schema });

/** The time in which the recorders must be back after a restart, and have appended everything. */
const recoveryMsMax = 45_000;

/**
 * A feed without `recent`, whose recorders are killed and closed, also while they cannot append. They return within ten
 * minutes, with or without their keys. The log must have every item once and in order, and no recorder may report a gap.
 */
export const recorderRestarts: Workload<Plan> = {
  name: "recorder-restarts",
  plan: planOf,
  conditions: () => ({ dataNodes: 1, latencyMsMax: 30 }),
  plantedBugs,
  create: (sim, plan) => new RestartsRun(sim, plan),
};

class RestartsRun implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #plan: Plan;
  readonly #recorders: Machine[] = [];
  readonly #feed = Promise.withResolvers<{ process: Process; producer: Producer<number> }>();
  #sent = 0;
  #isSending = true;

  constructor(sim: Simulation, plan: Plan) {
    this.#sim = sim;
    this.#plan = plan;
  }

  async start(): Promise<void> {
    const feed = (process: Process) => void this.#produce(process);
    await this.#sim.addMachine({ name: "restarts feed", program: feed }).start();
    for (let index = 0; index < this.#plan.recorders; index++) {
      const machine = this.#sim.addMachine({
        name: `restarts recorder ${index}`,
        keepsIdentity: this.#plan.keepsKeys,
        program: (process) => void this.#record(process),
      });
      this.#recorders.push(machine);
      await machine.start();
    }
  }

  async settle(): Promise<void> {
    const { process, producer } = await this.#feed.promise;
    for (const restart of this.#plan.restarts) {
      await this.#sim.sleep(2_000);
      await this.#restart(restart);
      const isBack = ({ peer }: Machine) => producer.consumers.some((each) => each.peer === peer);
      await this.#sim.until(() => this.#recorders.every(isBack), recoveryMsMax);
    }
    this.#isSending = false;
    await this.#sim.sleep(recoveryMsMax);
    await this.#checkLog(process);
  }

  check(): string[] {
    return []; // the log is judged while its data node runs
  }

  async #restart({ how, victims, outageMs, downMs }: Restart): Promise<void> {
    const sim = this.#sim;
    const outage = outageMs > 0 && sim.inflict("isolate-data-node", { ms: outageMs + 1_000 });
    await sim.sleep(outageMs);
    await Promise.all([outage, ...victims.map((at) => this.#recorders[at]?.restart(how, downMs))]);
  }

  async #checkLog({ node }: Process): Promise<void> {
    const sim = this.#sim;
    const read = async () => collect((await node.open(History)).read({ follow: false }));
    let next = 0;
    for (const { value } of await insist(sim, read)) {
      if (value !== next) sim.violation(`the log has #${value} where #${next} was due`);
      next = value + 1;
      sim.count("recordedItems");
    }
    if (next < this.#sent) sim.violation(`the log has only ${next} of ${this.#sent} items`);
  }

  async #produce(process: Process): Promise<void> {
    const { node, clock, dice } = process;
    const { isRestricted, policy, recorders, waits } = this.#plan;
    const producer = node.streams.produce(Counts, {
      lag: { policy },
      onlineWhen: { atLeast: waits ? 1 : 0 },
      ...(isRestricted && { allow: () => true }),
    });
    await producer.when.subscribed({ atLeast: recorders });
    this.#feed.resolve({ process, producer });
    while (this.#isSending) {
      for (let left = dice.between(1, 5); left > 0; left--) {
        if (producer.trySend(this.#sent) === "sent") this.#sent++;
      }
      await sleep(clock, dice.between(0, 600));
    }
  }

  async #record({ node, machine }: Process): Promise<void> {
    const log = await insist(this.#sim, () => node.open(History));
    node.streams.record(Counts, log, {
      unknownFields: "drop",
      onGap: ({ count }) => this.#sim.violation(`${machine.name} reports a gap of ${count}`),
    });
  }
}

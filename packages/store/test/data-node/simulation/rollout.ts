import { invariant } from "@mosaik/primitives/internal";
import type { Dice, Machine, Simulation, Workload, WorkloadRun } from "@mosaik/simulator";
import { defineMap } from "mosaik";
import { healthHandler, type NetworkWatch, watchNetwork } from "mosaik/operations";
import { z } from "zod";
import { rolloutBugs } from "./planted-bugs.ts";

/** What can happen to a data node, and the title of the problem that the verdict must then have. */
const titles = {
  "hung-disk": /^The disk of .* hangs$/,
  "slow-disk": /^The disk of .* needs attention$/,
  starved: /^The process of .* is starved$/,
  frozen: /disappeared$|does not answer$|is missing from/,
};
const harms = ["hung-disk", "slow-disk", "starved", "frozen"] as const;
const replacements = ["drain", "close", "crash"] as const;
/** The time in which readiness and the verdict must show the harm, in milliseconds. */
const noticeMs = 20_000;
/** For how long in all an election may keep a healthy data node from being ready, in milliseconds. */
const electionMs = 4_000;
const lookEveryMs = 100;

interface Plan {
  readonly harm: (typeof harms)[number];
  readonly isIdle: boolean;
  readonly hitsLeader: boolean;
  /** How the old machines go if the rollout ends by replacing them, together with their disks. */
  readonly replacement: (typeof replacements)[number] | undefined;
}

const Counts = defineMap("rollout-counts", { schema: z.number() });
const Orders = defineMap("rollout-orders", { schema: z.number(), space: "orders" });

/**
 * One of three data nodes falls sick. The probes and the verdict must tell the truth about each of them, and a rollout
 * that asks before each stop must replace the sick node and restart the others without stopping writes.
 *
 * In half of the seeds, a second rollout then replaces every machine. It knows only readiness, and must lose no space.
 */
export const rollout: Workload<Plan> = {
  name: "rollout",
  plan: (dice, seed) => {
    const harm = harms[seed % harms.length] ?? "hung-disk";
    const isIdle = Math.floor(seed / harms.length) % 2 === 1;
    const replacement = seed % 16 < 8 ? undefined : replacements[seed % replacements.length];
    return { harm, isIdle, hitsLeader: dice.chance(0.3), replacement };
  },
  conditions: ({ replacement }) => ({ stormMs: 0, ...(replacement && { replaceAfterMs: 15_000 }) }),
  plantedBugs: rolloutBugs,
  create: (sim, plan, dice) => new RolloutRun(sim, plan, dice),
};

class RolloutRun implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #plan: Plan;
  readonly #dice: Dice;
  readonly #operator: Machine;

  constructor(sim: Simulation, plan: Plan, dice: Dice) {
    this.#sim = sim;
    this.#plan = plan;
    this.#dice = dice;
    this.#operator = sim.addMachine({ name: "operator" });
  }

  start(): Promise<void> {
    return this.#operator.start();
  }

  async settle(): Promise<void> {
    const sim = this.#sim;
    const { harm, isIdle, hitsLeader, replacement } = this.#plan;
    invariant(this.#operator.process !== undefined, "the operator runs");
    const { node } = this.#operator.process;
    using watch = watchNetwork(node);
    const counts = await node.open(Counts);
    await watch.settle();
    await sim.sleep(this.#dice.between(1_000, 6_000));

    const leader = sim.leaderOf("default");
    const sick = this.#dice.pick(sim.dataNodes.filter((one) => (one === leader) === hitsLeader));
    const healthy = sim.dataNodes.filter((one) => one !== sick);
    this.#harm(sick);
    await Promise.all([
      this.#observe(watch, sick, () => {
        if (!isIdle) counts.set("n", 0).catch(() => {}); // Other workloads judge writes under faults.
      }),
      (harm === "hung-disk" || harm === "frozen") &&
        this.#expectRefusal(watch, this.#dice.pick(healthy)),
    ]);

    for (const machine of [sick, ...healthy]) {
      const reason = await watch.whyNotStop(machine.peer, { timeoutMs: 30_000 });
      if (reason !== undefined) return sim.violation(`${machine.name} may not stop: ${reason}`);
      if (machine === sick) machine.crash();
      else await machine.stop();
      await counts.set("n", 1).catch((error) => sim.violation(`without ${machine.name}: ${error}`));
      machine.diskSlowness = 1;
      if (replacement !== undefined) this.#equip(machine);
      await machine.start();
    }
    if (replacement === undefined) return;
    await sim.expect("the new space has started", () => sim.leaderOf("orders") !== undefined);
    const orders = await node.open(Orders);
    await orders.set("n", 1);
    await this.#replaceAll();
    for (const map of [counts, orders]) {
      const value = await map.get("n").catch(String);
      if (value !== 1) sim.violation(`after the replacement, a read gives ${value}`);
    }
  }

  check(): string[] {
    return [];
  }

  #equip(machine: Machine): Machine {
    machine.spaces = ["default", "orders"];
    machine.leaveOnClose = this.#plan.replacement === "drain";
    return machine;
  }

  /** Starts one machine ahead. Whenever the newest machine is ready, it stops an old machine and starts the next. */
  async #replaceAll(): Promise<void> {
    const sim = this.#sim;
    const old = sim.dataNodes;
    await this.#addReadyMachine();
    for (const machine of old) {
      const { peer, name } = machine;
      const isMember = (): boolean =>
        machine.spaces.some((space) =>
          sim
            .leaderOf(space)
            ?.groupOf(space)
            ?.status.value.members.some((one) => one.peer === peer),
        );
      const stopping = this.#stopForGood(machine).then(() => {
        if (machine.leaveOnClose && isMember()) sim.violation(`${name} has closed undrained`);
      });
      await this.#addReadyMachine();
      if (isMember()) sim.violation(`a new machine is ready before ${name} was replaced`);
      await stopping;
    }
  }

  async #stopForGood(machine: Machine): Promise<void> {
    // A closing machine goes on answering for as long as its application takes.
    const busyMs = this.#dice.pick([0, 6_000]);
    machine.process?.node.beforeClose(() => this.#sim.sleep(busyMs));
    if (this.#plan.replacement === "crash") machine.crash("dropped");
    else await machine.stop();
    machine.remove();
  }

  async #addReadyMachine(): Promise<void> {
    const sim = this.#sim;
    const machine = this.#equip(sim.addDataNode("default"));
    await machine.start();
    if (this.#dice.chance(0.5)) {
      await sim.sleep(this.#dice.between(0, 2_000));
      await machine.restart("killed", 100);
    }
    const hasPassed = (): boolean => machine.dataNode?.when.ready().met === true;
    await sim.expect(`${machine.name} is ready`, hasPassed, 90_000);
  }

  #harm(sick: Machine): void {
    switch (this.#plan.harm) {
      case "hung-disk":
        sick.diskSlowness = 1e7;
        return;
      case "slow-disk":
        sick.diskSlowness = 2_000; // A sync takes 1 to 5 seconds.
        return;
      case "starved":
        return void this.#starve(sick);
      case "frozen":
        return void sick.pause();
    }
  }

  async #starve(sick: Machine): Promise<void> {
    const { process } = sick;
    while (process?.isAlive) {
      // A pause in the middle of a write is the one that looks like a slow disk.
      await this.#sim.sleep(100);
      await Promise.race([sick.nextSync(), this.#sim.sleep(200)]);
      using _pause = process.pause();
      await this.#sim.sleep(this.#dice.between(800, 1_800));
    }
  }

  async #expectRefusal(watch: NetworkWatch, { name, peer }: Machine): Promise<void> {
    // A node may answer with a report that it made a moment before the harm.
    await this.#sim.sleep(500);
    if ((await watch.whyNotStop(peer, { timeoutMs: noticeMs })) === undefined)
      this.#sim.violation(`${name} may stop, although writes depend on it`);
  }

  async #observe(watch: NetworkWatch, sick: Machine, write: () => void): Promise<void> {
    const sim = this.#sim;
    const { harm, hitsLeader } = this.#plan;
    const able = sim.dataNodes.filter((one) => one !== sick || harm === "slow-disk");
    const wrongCause = harm === "starved" ? /^The disk/ : titles.starved;
    let shown: string[] = [];
    let unreadyMs = 0;
    for (let ms = 0; ms < noticeMs; ms += lookEveryMs) {
      write();
      await sim.sleep(lookEveryMs);
      if ((await Promise.all(able.map(isReady))).includes(false)) unreadyMs += lookEveryMs;
      shown = watch.assess().problems.map(({ title }) => title);
      if (shown.some((title) => wrongCause.test(title)))
        sim.violation(`${harm} is shown as: ${shown}`);
    }
    if (unreadyMs > (hitsLeader ? electionMs : 0))
      sim.violation(`beside ${harm}, a working data node was not ready for ${unreadyMs} ms`);
    if (harm === "hung-disk" && (await isReady(sick))) sim.violation(`${sick.name} is still ready`);
    if (!shown.some((title) => titles[harm].test(title)))
      sim.violation(`${harm} is not among: ${shown}`);
  }
}

async function isReady({ process }: Machine): Promise<boolean> {
  const request = new Request("http://localhost/readyz");
  return process !== undefined && (await healthHandler(process.node).fetch(request)).ok;
}

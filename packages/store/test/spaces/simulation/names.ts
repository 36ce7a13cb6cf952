import { downloadSnapshot, uploadSnapshot } from "@mosaik/groups";
import { isMosaikError } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import type { Dice, Machine, Process, Simulation, Workload, WorkloadRun } from "@mosaik/simulator";
import { cancelMove, findDuplicates, moveData } from "@mosaik/store/internal";
import { defineMap } from "mosaik";
import { z } from "zod";
import { insist } from "../../jobs/simulation/expectations.ts";
import { checkOutage } from "./outage.ts";
import { nameBugs } from "./planted-bugs.ts";

const spaces = ["default", "first", "second"] as const;
const stormMs = 15_000;
/** All releases begin to use the next name after this long, in milliseconds. */
const roundMs = 500;

/** What may have happened to the map of one round. */
interface Coupons {
  redemptions: number;
  /** How often it may have been emptied, by a drop or by the restore. */
  losses: number;
  mayHaveBeenInDefault: boolean;
}

/**
 * Three releases give the same names different spaces, and redeem a coupon in each new map at the same moment, through
 * `open` or in a transaction. They crash in the middle of that, and an operator drops and moves the maps. In the end, the
 * default space is restored from a backup that knows none of the names, while another space is cut off.
 *
 * No name may exist in two spaces, and a coupon may be redeemed once, and once more for each time that its map was lost.
 * Last of all, one space is cut off as a whole, and must not count as empty.
 */
export const names: Workload<null> = {
  name: "names",
  plan: () => null,
  conditions: () => ({ spaces, stormMs }),
  // A restore of any space at any time can bring back a map that has been dropped, and created again elsewhere.
  excludedFaults: ["restore", "recover"],
  plantedBugs: nameBugs,
  create: (sim, _plan, dice) => new NamesRun(sim, dice),
};

class NamesRun implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #dice: Dice;
  readonly #releases: Map<Machine, string>;
  readonly #operator: Machine;
  readonly #maps = new Map<string, Coupons>();
  readonly #backup: Uint8Array[] = [];

  constructor(sim: Simulation, dice: Dice) {
    this.#sim = sim;
    this.#dice = dice;
    this.#releases = new Map(
      spaces.map((space) => [sim.addMachine({ name: `release for ${space}` }), space]),
    );
    this.#operator = sim.addMachine({ name: "operator of names" });
  }

  async start(): Promise<void> {
    await this.#sim.untilSettled();
    await Promise.all([this.#operator, ...this.#releases.keys()].map((one) => one.start()));
    const { inspection, group } = await this.#inspectDefaultSpace();
    await using _closing = inspection;
    for await (const part of downloadSnapshot(inspection, group)) this.#backup.push(part);
  }

  async act(): Promise<void> {
    const rounds: Promise<unknown>[] = [];
    for (; this.#sim.isStormy; await this.#sim.sleep(roundMs))
      rounds.push(this.#round(`coupons-${rounds.length}`));
    await Promise.all(rounds);
  }

  async settle(): Promise<void> {
    const sim = this.#sim;
    const { client } = this.#operator.runningProcess.node.data;
    for (const space of spaces) await insist(sim, () => cancelMove(client, space));
    await this.#checkOwners();

    // These processes have never heard of the names.
    const late = spaces.map((space) => [sim.addMachine({ name: `late ${space}` }), space] as const);
    await Promise.all(late.map(([machine]) => machine.start()));
    const away = sim.dataNodesOf(this.#dice.pick(spaces.slice(1))).map(({ peer }) => peer);
    const cut = sim.network.partition(away);
    await this.#restoreDefaultSpace();
    const redeemAll = () =>
      Promise.all(
        [...this.#maps.keys()].flatMap((name) =>
          late.map(([machine, space]) => this.#redeem(machine, space, name)),
        ),
      );
    const redeeming = redeemAll();
    await sim.sleep(this.#dice.between(2_000, 15_000));
    cut[Symbol.dispose]();
    await redeeming;
    await sim.untilSettled();
    await redeemAll();
    await this.#checkOwners();

    // No crash may have left a name that nobody can use.
    for (const name of this.#maps.keys()) {
      const [machine, space] = this.#dice.pick(late);
      const { node } = machine.runningProcess;
      await insist(sim, async () => (await node.open(define(name, space))).set("last", ""));
    }
    await this.#checkOwners();
    await checkOutage(sim, this.#dice, this.#operator);
  }

  *check(): Generator<string> {
    for (const [name, { redemptions, losses }] of this.#maps) {
      if (redemptions > 1 + losses)
        yield `the coupon in ${name} was redeemed ${redemptions} times, after ${losses} losses`;
    }
  }

  async #round(name: string): Promise<void> {
    const dice = this.#dice;
    const coupons = { redemptions: 0, losses: 0, mayHaveBeenInDefault: false };
    this.#maps.set(name, coupons);
    const race = () =>
      Promise.all(
        [...this.#releases].map(([machine, space]) => this.#redeem(machine, space, name)),
      );
    await Promise.all([race(), this.#mayCrash(dice.pick([...this.#releases.keys()]))]);
    const to = dice.pick(spaces);
    const isMoved = dice.chance(0.3);
    if (isMoved) coupons.mayHaveBeenInDefault ||= to === "default";
    else coupons.losses++;
    const operating = this.#attempt(this.#operator, async ({ node }) => {
      if (isMoved) await moveData(node.data.client, { collections: [name], to }, { drainMs: 0 });
      else await node.data.drop(name);
    });
    await Promise.all([operating, race(), this.#mayCrash(this.#operator)]);
    await race();
  }

  async #mayCrash(machine: Machine): Promise<void> {
    if (!this.#dice.chance(0.15)) return;
    await this.#sim.sleep(this.#dice.between(0, 100));
    if (this.#sim.isStormy && machine.process !== undefined)
      await this.#sim.inflict("kill-client", { victim: machine, ms: 200 });
  }

  /** A process that has used the name before remembers its space, as an old handle does. */
  #redeem(machine: Machine, space: string, name: string): Promise<void> {
    return this.#attempt(machine, async ({ node, clock, dice }) => {
      const coupons = this.#maps.get(name) as Coupons; // its round has added it
      const Definition = define(name, space);
      await sleep(clock, dice.between(0, 30));
      const isRedeemed = dice.chance(0.5)
        ? await (await node.open(Definition)).setIfAbsent("WELCOME", "used")
        : await node.transaction((tx) => tx.open(Definition).setIfAbsent("WELCOME", "used"));
      if (!isRedeemed) return;
      coupons.redemptions++;
      coupons.mayHaveBeenInDefault ||= node.data.client.spaceOf(Definition) === "default";
      this.#sim.count("redemptions");
    });
  }

  /** Any call may fail, or end with its process. */
  async #attempt(machine: Machine, act: (process: Process) => Promise<void>): Promise<void> {
    const { process } = machine;
    if (process === undefined) return;
    const acting = act(process).catch((error: unknown) => {
      if (!isMosaikError(error)) throw error;
      this.#sim.count(error.code);
    });
    await Promise.race([acting, process.ended]);
  }

  async #checkOwners(): Promise<void> {
    const { client } = this.#operator.runningProcess.node.data;
    for (;;) {
      const { duplicates, failures } = await findDuplicates(client);
      for (const { name, spaces: owners } of duplicates)
        this.#sim.violation(`${name} exists in ${owners.join(" and ")}`);
      if (failures.size === 0 && client.spaces().served.length === spaces.length) return;
      await this.#sim.sleep(500);
    }
  }

  async #restoreDefaultSpace(): Promise<void> {
    const sim = this.#sim;
    for (const coupons of this.#maps.values()) if (coupons.mayHaveBeenInDefault) coupons.losses++;
    const { inspection, group } = await this.#inspectDefaultSpace();
    await using _closing = inspection;
    const period = { space: "default", from: sim.now, to: Number.POSITIVE_INFINITY };
    sim.restores.push(period);
    await uploadSnapshot(inspection, group, this.#backup);
    await sim.sleep(100);
    period.to = sim.now;
  }

  async #inspectDefaultSpace() {
    const leader = this.#sim.leaderOf("default");
    if (leader?.group === undefined) throw new Error("the default space has no leader");
    const { node } = leader.runningProcess;
    return { inspection: await node.diagnostics.inspect(node.peer), group: leader.group.id };
  }
}

function define(name: string, space: string) {
  return defineMap(name, { schema: z.string(), space });
}

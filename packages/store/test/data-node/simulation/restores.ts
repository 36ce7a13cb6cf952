import { downloadSnapshot, uploadSnapshot } from "@mosaik/groups";
import { isMosaikError } from "@mosaik/primitives";
import { invariant } from "@mosaik/primitives/internal";
import type { Dice, Machine, Simulation, Workload, WorkloadRun } from "@mosaik/simulator";
import { defineMap } from "mosaik";
import { z } from "zod";
import { restoreBugs } from "./planted-bugs.ts";

const crashModes = ["killed", "dropped", "torn", "reordered"] as const;

/** A restore, and the crash that interrupts it. */
interface Round {
  /** The crash comes with this sync, counted over all data nodes from the start of the upload. */
  readonly sync: number;
  readonly mode: (typeof crashModes)[number];
  /** If false, only the data node that syncs crashes. */
  readonly hitsAll: boolean;
  readonly isFileCut: boolean;
}

const Pages = defineMap("pages", { schema: z.string() });
/** Together, the pages fill several chunks of a snapshot. */
const keys = Array.from({ length: 30 }, (_, at) => String(at));
const pageBytes = 20_000;

/**
 * An operator restores a backup again and again, while one of three data nodes or all of them crash or lose power. Each
 * time, they must all end with the whole old data or the whole backup.
 */
export const restores: Workload<readonly Round[]> = {
  name: "restores",
  // The first few syncs decide the outcome. During the others, the remaining data nodes get their copies.
  plan: (dice) =>
    [3, 6, 12, 40, 80].map((syncMax) => ({
      sync: dice.between(1, syncMax),
      mode: dice.pick(crashModes),
      hitsAll: dice.chance(0.5),
      isFileCut: dice.chance(0.1),
    })),
  conditions: () => ({ stormMs: 0, dataNodes: 3, isDurable: true }),
  plantedBugs: restoreBugs,
  create: (sim, rounds, dice) => new RestoresRun(sim, rounds, dice),
};

class RestoresRun implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #rounds: readonly Round[];
  readonly #dice: Dice;
  readonly #backup: Uint8Array[] = [];

  constructor(sim: Simulation, rounds: readonly Round[], dice: Dice) {
    this.#sim = sim;
    this.#rounds = rounds;
    this.#dice = dice;
  }

  async start(): Promise<void> {
    const sim = this.#sim;
    await sim.untilSettled();
    for (const machine of sim.dataNodes) {
      // A repair from the other data nodes would hide that a crash has left half a state.
      machine.run(() => ({
        logged: (message) => {
          if (/damaged/.test(message)) sim.violation(`${machine.name} has found damage`);
        },
      }));
    }
    // A follower's backup may lack the last writes.
    const machine = this.#dice.pick(sim.dataNodes.filter((one) => one === sim.leaderOf("default")));
    await writePages(machine, "new");
    const { node, group } = running(machine);
    await using inspection = await node.diagnostics.inspect(node.peer);
    for await (const part of downloadSnapshot(inspection, group.id)) this.#backup.push(part);
  }

  async settle(): Promise<void> {
    const sim = this.#sim;
    for (const round of this.#rounds) {
      const target = this.#dice.pick(sim.dataNodes);
      await writePages(target, "old");
      const [isConfirmed] = await Promise.all([this.#upload(target, round), this.#crash(round)]);
      await sim.untilSettled();
      const found = new Set<string>();
      for (const machine of sim.dataNodes)
        for (const page of await this.#pagesOf(machine)) found.add(page);
      const outcome = [...found].join(" and ");
      const mayBeOld = !isConfirmed;
      const mayBeNew = !round.isFileCut;
      if (!(outcome === "old" && mayBeOld) && !(outcome === "new" && mayBeNew))
        return sim.violation(
          `the pages are ${outcome} after ${JSON.stringify({ ...round, isConfirmed })}`,
        );
      sim.count(isConfirmed ? "confirmed" : outcome);
    }
  }

  /** Violations are reported when they happen. */
  check(): string[] {
    return [];
  }

  /** Resolves with true if the restore was confirmed. */
  async #upload(target: Machine, { isFileCut }: Round): Promise<boolean> {
    const { node, group, ended } = running(target);
    const upload = async (): Promise<boolean> => {
      await using inspection = await node.diagnostics.inspect(node.peer);
      await uploadSnapshot(
        inspection,
        group.id,
        isFileCut ? this.#backup.slice(0, -1) : this.#backup,
      );
      return true;
    };
    // The promises of a process that crashes never settle.
    return Promise.race([upload(), ended.then(() => false)]).catch((error: unknown) => {
      if (!isMosaikError(error)) throw error;
      return false;
    });
  }

  async #crash({ sync, mode, hitsAll }: Round): Promise<void> {
    const { dataNodes } = this.#sim;
    let syncing = dataNodes;
    for (let count = 0; count < sync; count++)
      syncing = await Promise.race(dataNodes.map((one) => one.nextSync().then(() => [one])));
    const victims = hitsAll ? dataNodes : syncing;
    await Promise.all(victims.map((one) => one.restart(mode, this.#dice.between(0, 4_000))));
  }

  /** Makes a data node the leader, so that its own copy answers, and reads all pages there. */
  async #pagesOf(machine: Machine): Promise<string[]> {
    const sim = this.#sim;
    const { node } = running(machine);
    const leader = sim.leaderOf("default");
    if (leader !== machine) leader?.group?.transferLeadership(machine.peer).catch(() => {}); // checked below
    await sim.expect(
      `${machine.name} leads`,
      () => sim.leaderOf("default") === machine && sim.isSettled,
    );
    const pages = await (await node.open(Pages)).getMany(keys);
    return pages.map((page) => page?.trimEnd() ?? "missing");
  }
}

async function writePages(machine: Machine, text: string): Promise<void> {
  const pages = await running(machine).node.open(Pages);
  await Promise.all(keys.map((key) => pages.set(key, text.padEnd(pageBytes))));
}

function running({ process, group }: Machine) {
  invariant(process !== undefined && group !== undefined, "the data nodes have settled");
  return { node: process.node, ended: process.ended, group };
}

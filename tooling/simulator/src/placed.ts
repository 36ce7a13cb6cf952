import { isMosaikError } from "@mosaik/primitives";
import { invariant } from "@mosaik/primitives/internal";
import { inventoryPages, moveData } from "@mosaik/store/internal";
import type { Machine } from "./machine.ts";
import type { Simulation } from "./simulation.ts";
import type { Workload } from "./workload.ts";

/** The space that has the data of the workload. */
const space = "work";
/** How many machines are replaced in a seed. */
const replacements = 2;
/** The time in which a machine must be emptied, in milliseconds. */
const drainMsMax = 180_000;

/**
 * Runs a workload in a named space whose replicas the planner places. Meanwhile, an operator replaces machines that hold
 * the space. That is no fault, so it excuses nothing in the model of the workload.
 */
export function placed(workload: Workload): Workload {
  return {
    ...workload,
    conditions: (plan) => ({
      ...workload.conditions(plan),
      spaces: ["default", space],
      sharesDataNodes: true,
      dataNodes: 4,
      isDurable: true,
    }),
    excludedFaults: [
      ...(workload.excludedFaults ?? []),
      // These rely on nobody else changing the members of a space meanwhile.
      ...(["leave", "configure", "clone", "restore", "recover"] as const),
      ...(["wipe", "old-disk", "corrupt", "corrupt-while-away"] as const),
    ],
    create: (sim, plan, dice) => {
      const run = workload.create(sim, plan, dice);
      return {
        start: async () => {
          await assignSets(sim);
          await run.start();
        },
        act: async () => void (await Promise.all([run.act?.(), replaceHolders(sim)])),
        settle: async () => {
          await checkSets(sim);
          await run.settle();
        },
        check: () => run.check(),
      };
    },
  };
}

/** The definitions of a workload name no space, so their names are moved there before they are first used. */
async function assignSets(sim: Simulation): Promise<void> {
  await sim.untilSettled();
  const client = clientOf(sim);
  for (const set of sim.sets) await moveData(client, { ...set, from: "default", to: space });
}

/** The scenario would show nothing if the collections had been created in the default space after all. */
async function checkSets(sim: Simulation): Promise<void> {
  const names = sim.sets.flatMap(({ collections }) => collections);
  for await (const page of inventoryPages(clientOf(sim), { space: "default" })) {
    for (const { name } of page)
      if (names.includes(name)) sim.violation(`${name} is not in the space ${space}`);
  }
}

function clientOf(sim: Simulation) {
  const client = sim.leaderOf("default")?.process?.node.data.client;
  invariant(client !== undefined, "data nodes that have settled have a leader");
  return client;
}

async function replaceHolders(sim: Simulation): Promise<void> {
  const dice = sim.dice("replacements");
  for (let done = 0; done < replacements; done++) {
    // The first drain has the fourth machine as its successor.
    if (done > 0) await sim.addDataNode(space).start();
    await sim.sleep(dice.between(0, 1_000));
    await sim.expect(`${space} has a holder`, () => sim.holdersOf(space).length > 0);
    const leader = dice.chance(0.5) ? sim.leaderOf(space) : undefined;
    const machine = leader ?? dice.pick(sim.holdersOf(space));
    sim.trace(`the operator drains ${machine.name}`);
    let isEmpty = false;
    void (async () => {
      while (!(await drain(machine))) await sim.sleep(1_000);
      isEmpty = true;
    })();
    await sim.expect(`${machine.name} is drained`, () => isEmpty, drainMsMax);
    sim.count("drains");
  }
}

/** Returns whether the machine has given up its replicas. */
async function drain({ process, dataNode }: Machine): Promise<boolean> {
  if (process === undefined || dataNode === undefined) return false;
  if (process.isPaused || process.isClosing) return false;
  try {
    // The promises of a process that crashes never settle.
    return await Promise.race([dataNode.leave().then(() => true), process.ended.then(() => false)]);
  } catch (error) {
    if (!isMosaikError(error)) throw error;
    return false;
  }
}

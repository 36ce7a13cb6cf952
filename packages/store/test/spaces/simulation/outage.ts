import { isMosaikError } from "@mosaik/primitives";
import type { Dice, Machine, Simulation } from "@mosaik/simulator";
import { defineMap } from "mosaik";
import { z } from "zod";
import { insist } from "../../jobs/simulation/expectations.ts";

/** The longest that a drop in a healthy space may take, in milliseconds. A search that waits takes ten seconds. */
const dropMsMax = 5_000;

/**
 * Takes all data nodes of one space away, and checks that it never counts as empty: neither for a client that has been
 * idle since before the outage, nor for a client that starts during it. The other spaces go on, and so does that space
 * once it is back.
 */
export async function checkOutage(sim: Simulation, dice: Dice, idle: Machine): Promise<void> {
  const { spaces } = sim.conditions;
  const [down = "", healthy = ""] = dice.sample(spaces, 2);
  const newcomer = sim.addMachine({ name: "newcomer" });
  const nameOf = (space: string, { name }: Machine) => `files-${space}-${name.split(" ")[0]}`;
  const { node } = idle.runningProcess;
  for (const space of [down, healthy]) {
    for (const machine of [idle, newcomer]) {
      const Files = defineMap(nameOf(space, machine), { schema: z.string(), space });
      await insist(sim, async () => (await node.open(Files)).set("passport", "scan"));
    }
  }
  await sim.sleep(1_000);

  const cut = sim.network.partition(sim.dataNodesOf(down).map(({ peer }) => peer));
  // The calls begin before or after the catalog has lost those data nodes.
  await sim.sleep(dice.pick([0, 6_000, 20_000, 20_000]));
  await newcomer.start();
  const mustFail = (what: string, call: Promise<unknown>): Promise<void> =>
    call.then(
      () => sim.violation(`${what} has taken the space ${down} for empty`),
      (error: unknown) => {
        if (!isMosaikError(error, "UNAVAILABLE") && !isMosaikError(error, "NO_QUORUM")) throw error;
        if (error.message.includes(`"${down}"`)) sim.count("refusalsForOutage");
        else sim.violation(`${what} does not name the space ${down}: ${error.message}`);
      },
    );
  const dropHealthy = async (machine: Machine): Promise<void> => {
    const startMs = sim.now;
    const dropped = await machine.runningProcess.node.data.drop(nameOf(healthy, machine));
    const tookMs = sim.now - startMs;
    if (dropped?.entries !== 1 || tookMs > dropMsMax)
      sim.violation(`a drop in ${healthy} gave ${JSON.stringify(dropped)} after ${tookMs} ms`);
  };
  await Promise.all(
    [idle, newcomer].flatMap((machine) => {
      const { data, schedule } = machine.runningProcess.node;
      return [
        mustFail(`list() of the ${machine.name}`, data.list()),
        mustFail(`drop() of the ${machine.name}`, data.drop(nameOf(down, machine))),
        mustFail(`schedule.list() of the ${machine.name}`, schedule.list().next()),
        dropHealthy(machine),
      ];
    }),
  );

  cut[Symbol.dispose]();
  await sim.untilSettled();
  for (const machine of [idle, newcomer]) {
    const { data } = machine.runningProcess.node;
    const listed = await insist(sim, () => data.list());
    if (!listed.some(({ name }) => name === nameOf(down, machine)))
      sim.violation(`list() of the ${machine.name} leaves out ${down} after its return`);
  }
}

import { groupTimings } from "@mosaik/groups";
import { MemoryDisk } from "@mosaik/groups/memory";
import type { Digest } from "@mosaik/primitives";
import { type Fault, keep, risky, type Strike } from "./fault.ts";

/** Faults of the disks of data nodes. */
export const diskFaults = {
  "full-disk": { victim: "data node", inflict: onDisk(fullDisk) },
  "slow-disk": { victim: "data node", inflict: onDisk(slowDisk) },
  "slow-disks": { victim: "several", inflict: onDisk(slowDisks) },
  "hang-disk": { victim: "data node", inflict: onDisk(hangDisk) },
  "hang-leader-disk": { victim: "leader", inflict: onDisk(hangDisk) },
  "failed-disk": { victim: "data node", inflict: failedDisk },
  wipe: { victim: "data node", inflict: risky(wipe) },
  "old-disk": { victim: "data node", inflict: risky(oldDisk) },
  corrupt: { victim: "data node", inflict: risky(corrupt) },
  "corrupt-while-away": { victim: "several", inflict: risky(corruptWhileAway) },
} satisfies Record<string, Fault>;

/** Makes a fault that counts only if the data is on disk. */
function onDisk(inflict: Fault["inflict"]): Fault["inflict"] {
  return (strike) => {
    if (!strike.sim.conditions.isDurable) strike.skip();
    return inflict(strike);
  };
}

async function fullDisk({ sim, victim, ms }: Strike): Promise<void> {
  victim.isDiskFull = true;
  await sim.sleep(ms);
  victim.isDiskFull = false;
}

async function slowDisk({ sim, dice, victim, ms }: Strike): Promise<void> {
  victim.diskSlowness = dice.between(20, 400);
  await sim.sleep(ms);
  victim.diskSlowness = 1;
}

/** Every sync in a space takes two seconds, as on cloud volumes that are throttled. */
async function slowDisks(strike: Strike): Promise<void> {
  const { sim, space } = strike;
  const delay = (): Promise<void> => sim.sleep(2_000);
  await keep(strike, ...sim.dataNodesOf(space).map((machine) => machine.delaySyncs(delay)));
  await delay(); // the last of them is still under way
}

/** No sync returns before the fault is over. */
async function hangDisk({ sim, victim, ms }: Strike): Promise<void> {
  const over = sim.sleep(ms);
  using _hanging = victim.delaySyncs(() => over);
  await over;
}

/** One write fails. */
async function failedDisk({ sim, nemesis, dice, victim, ms, skip }: Strike): Promise<void> {
  victim.nextDiskFault = dice.pick(["failed", "full"]);
  await sim.sleep(ms);
  if (victim.nextDiskFault !== undefined) skip(); // nothing was written
  victim.nextDiskFault = undefined;
  // A member whose disk has failed stays stopped until its process is restarted.
  if (victim.status?.state === "halted") await nemesis.restart(victim, "killed", nemesis.drawMs());
}

/** The data node comes back with an empty disk, or without the files of one space. */
function wipe(strike: Strike): Promise<void> {
  return whileDown(strike, (disk, group) => {
    if (strike.dice.chance(0.5)) disk.restore(new MemoryDisk());
    else disk.destroy(group);
  });
}

/** The data node comes back with an earlier copy of its disk, and has forgotten what it promised since. */
async function oldDisk(strike: Strike): Promise<void> {
  const copy = strike.victim.disk.fork();
  await strike.sim.sleep(strike.nemesis.drawMs());
  await whileDown(strike, (disk) => disk.restore(copy));
}

/** The data node comes back with a damaged checkpoint or log. */
async function corrupt(strike: Strike): Promise<void> {
  const { sim, nemesis, dice } = strike;
  let hasDamagedState = false;
  await whileDown(strike, (disk, group) => {
    const state = stateFileOf(disk, group);
    const log = disk
      .files(group)
      .find(({ name, bytes }) => name.startsWith("log-") && bytes >= 700);
    if (state !== undefined && dice.chance(0.6)) {
      const how = dice.pick(["flip", "flip", "flip", "truncate", "remove"]);
      if (how === "remove") disk.remove(group, state.name);
      else disk[how](group, state.name, dice.between(0, state.bytes - 1));
      hasDamagedState = true;
      sim.count("statesDamaged");
    } else if (log !== undefined) disk.flip(group, log.name, dice.between(0, log.bytes - 600));
    else strike.skip();
  });
  // Damage in the state is noticed only when it is read, so this copy may fail at any time from now on. No other
  // copy may be given up meanwhile.
  if (hasDamagedState) await sim.until(() => !nemesis.isStormy, 60_000);
}

/** Keeps a data node away for longer than a silent voter is waited for, and removes the state of another one meanwhile. */
async function corruptWhileAway({ sim, nemesis, dice, space, ms, skip }: Strike): Promise<void> {
  const [away, harmed] = dice.sample(sim.holdersOf(space), 2);
  // Another fault could keep the third data node from getting what the harmed one has confirmed.
  if (away === undefined || harmed === undefined || nemesis.ongoing.length > 1) return skip();
  away.crash();
  await sim.sleep(groupTimings.demoteAfterMs + 3_000);
  const { disk } = harmed;
  const group = harmed.groupOf(space);
  const state = group && stateFileOf(disk, group.id);
  if (group !== undefined && state !== undefined) {
    harmed.crash("dropped");
    disk.remove(group.id, state.name);
    sim.count("statesDamagedWhileAway");
    await harmed.start();
  } else skip();
  await sim.sleep(ms);
  await away.start();
}

/** Cuts the power of a data node, and harms its files before it starts again. */
async function whileDown(
  { sim, victim, space, ms, skip }: Strike,
  harm: (disk: MemoryDisk, group: Digest) => void,
): Promise<void> {
  const { disk } = victim;
  const group = victim.groupOf(space);
  if (group === undefined || !sim.isSettled) return skip();
  victim.crash("dropped");
  harm(disk, group.id);
  sim.count("disksHarmed");
  await sim.sleep(ms);
  await victim.start();
}

function stateFileOf(disk: MemoryDisk, group: Digest): { name: string; bytes: number } | undefined {
  return disk.files(group).find(({ name }) => /^state-\d+$/.test(name));
}

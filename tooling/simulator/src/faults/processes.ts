import type { CrashMode, Machine } from "../machine.ts";
import { type Fault, keep, type Strike } from "./fault.ts";

/** Faults that pause, kill or close processes, or break their handlers. A machine whose process has ended starts the next one when the fault is over. */
export const processFaults = {
  pause: { victim: "any", inflict: pause },
  "pause-client": { victim: "client", inflict: pause },
  "pause-data-node": { victim: "data node", inflict: pause },
  "pause-leader": { victim: "leader", inflict: pause },
  "short-pauses": { victim: "several", inflict: shortPauses },
  "starve-leader": { victim: "leader", inflict: starve },
  "saturate-leader": { victim: "several", inflict: saturateLeader },
  "busy-data-nodes": { victim: "several", inflict: busyDataNodes },
  kill: { victim: "any", inflict: kill },
  "kill-client": { victim: "client", inflict: kill },
  "kill-data-node": { victim: "data node", inflict: kill },
  "kill-leader": { victim: "leader", inflict: kill },
  "kill-leader-with-client": { victim: "several", inflict: killLeaderWithClient },
  "power-loss": { victim: "any", inflict: powerLoss },
  "power-loss-in-write": { victim: "any", inflict: powerLossInWrite },
  "crash-data-nodes": { victim: "several", inflict: together("dataNodes", powerLoss) },
  "crash-everything": { victim: "several", inflict: together("machines", powerLoss) },
  restart: { victim: "any", inflict: restart },
  "restart-client": { victim: "client", inflict: restart },
  "restart-data-nodes": { victim: "several", inflict: together("dataNodes", restart) },
  "restart-everything": { victim: "several", inflict: together("machines", restart) },
  deploy: { victim: "several", inflict: (strike) => rollingRestart(strike, "close") },
  "deploy-kill": { victim: "several", inflict: (strike) => rollingRestart(strike, "killed") },
  "throwing-handlers": {
    victim: "client",
    excusesNothing: true,
    inflict: (strike) => keep(strike, strike.victim.breakHandlers()),
  },
} satisfies Record<string, Fault>;

function pause(strike: Strike): Promise<void> {
  if (strike.victim.process === undefined) strike.skip();
  return keep(strike, strike.victim.pause());
}

/** Pauses as short as those of a garbage collector, on one machine after the other. */
async function shortPauses({ sim, nemesis, dice }: Strike): Promise<void> {
  for (let count = 0; count < 10 && nemesis.isStormy; count++)
    await keep({ sim, ms: 150 * dice.next() }, dice.pick(nemesis.targets).pause());
}

/** The process runs for 20 ms at a time, between pauses that slowly grow to 2.5 seconds. */
async function starve({ sim, dice, victim, ms }: Strike): Promise<void> {
  const endMs = sim.now + ms;
  for (let pauseMs = dice.between(300, 600); sim.now < endMs; pauseMs *= 1.4) {
    await keep({ sim, ms: Math.min(pauseMs, 2_500, endMs - sim.now) }, victim.pause());
    await sim.sleep(20);
  }
}

/** The load follows the leadership, so an election would not help. */
function saturateLeader(strike: Strike): Promise<void> {
  return keepBusy(strike, () => strike.sim.leaderOf(strike.space) ?? strike.victim);
}

async function busyDataNodes(strike: Strike): Promise<void> {
  const machines = strike.sim.dataNodesOf(strike.space);
  await Promise.all(machines.map((machine) => keepBusy(strike, () => machine)));
}

/** Blocks an event loop for most of the time, but never for as long as an election timeout. */
async function keepBusy({ sim, dice, ms }: Strike, choose: () => Machine): Promise<void> {
  for (const endMs = sim.now + ms; sim.now < endMs; await sim.sleep(dice.between(20, 200)))
    await keep({ sim, ms: dice.between(0, 750) }, choose().pause());
}

async function endProcess(
  { nemesis, victim, ms, skip }: Strike,
  how: CrashMode | "close",
): Promise<void> {
  if (!(await nemesis.restart(victim, how, ms))) skip();
}

function kill(strike: Strike): Promise<void> {
  return endProcess(strike, "killed");
}

/** The new leader has never heard from the client, and has to find out that it is dead. */
async function killLeaderWithClient(strike: Strike): Promise<void> {
  const { sim, nemesis, dice } = strike;
  const leader = sim.leaderOf(strike.space) ?? strike.victim;
  const victims: Machine[] = [leader, ...dice.sample(nemesis.clients, 1)];
  await Promise.all(victims.map((victim) => kill({ ...strike, victim })));
}

function powerLoss(strike: Strike): Promise<void> {
  const mode = strike.dice.pick(["dropped", "dropped", "kept", "torn", "torn", "reordered"]);
  return endProcess(strike, mode);
}

/** The worst moment for a power loss is the middle of a write. */
async function powerLossInWrite(strike: Strike): Promise<void> {
  const { sim, nemesis, victim } = strike;
  await Promise.race([victim.nextSync(), sim.sleep(nemesis.drawMs())]);
  await powerLoss(strike);
}

function restart(strike: Strike): Promise<void> {
  return endProcess(strike, "close");
}

/** Ends many processes at the same instant. Each comes back in its own time. */
function together(whom: "dataNodes" | "machines", end: Fault["inflict"]): Fault["inflict"] {
  return async (strike) => {
    const { sim, nemesis } = strike;
    if (!sim.conditions.isDurable) return strike.skip();
    const victims = sim[whom].filter(({ isSpared }) => !isSpared);
    await Promise.all(victims.map((victim) => end({ ...strike, victim, ms: nemesis.drawMs() })));
  };
}

/** Restarts one machine after the other, each as soon as the data nodes have settled again. */
async function rollingRestart(
  { sim, nemesis, skip }: Strike,
  how: CrashMode | "close",
): Promise<void> {
  let hasRestarted = false;
  for (const machine of nemesis.targets) {
    await sim.until(() => sim.isSettled || !nemesis.isStormy, sim.conditions.stormMs);
    if (nemesis.isStormy && (await nemesis.restart(machine, how, 300))) hasRestarted = true;
  }
  if (!hasRestarted) skip();
}

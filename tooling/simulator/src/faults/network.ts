import type { PeerId } from "@mosaik/primitives";
import type { Machine } from "../machine.ts";
import { type Fault, keep, type Strike } from "./fault.ts";

/** Faults of the network. */
export const networkFaults = {
  isolate: { victim: "any", inflict: isolate },
  "isolate-client": { victim: "client", inflict: isolate },
  "isolate-data-node": { victim: "data node", inflict: isolate },
  "isolate-leader": { victim: "leader", inflict: isolate },
  "isolate-leader-with-client": { victim: "several", inflict: isolateLeaderWithClient },
  "cut-off-leader": { victim: "leader", inflict: cutOff },
  reset: { victim: "any", inflict: async ({ sim, victim }) => sim.network.reset(victim.peer) },
  "new-addresses": { victim: "several", inflict: newAddresses },
  mute: { victim: "any", inflict: mute },
  deafen: { victim: "any", inflict: deafen },
  stall: { victim: "any", inflict: stall },
  partition: { victim: "several", inflict: partition },
  "one-way": { victim: "several", inflict: oneWay },
  "long-silence": { victim: "several", inflict: longSilence },
  ring: { victim: "several", inflict: ring },
  swizzle: { victim: "several", inflict: swizzle },
  lossy: { victim: "several", inflict: lossy },
  "packet-loss": { victim: "several", inflict: packetLoss },
  "delay-clients": { victim: "several", inflict: delayClients },
} satisfies Record<string, Fault>;

function isolate(strike: Strike): Promise<void> {
  return keep(strike, strike.sim.network.partition([strike.victim.peer]));
}

/** The client still reaches the old leader, which is the only node that could give it a stale answer. */
function isolateLeaderWithClient(strike: Strike): Promise<void> {
  const { sim, nemesis, dice, victim, space } = strike;
  const minority = [sim.leaderOf(space) ?? victim, ...dice.sample(nemesis.clients, 1)];
  return keep(strike, sim.network.partition(peersOf(minority)));
}

/** The victim reaches no other data node of its space, while clients still reach them all. */
function cutOff(strike: Strike): Promise<void> {
  const { sim, victim, space } = strike;
  const others = peersOf(sim.dataNodesOf(space), victim);
  return keep(strike, ...others.map((other) => sim.network.stall(victim.peer, other)));
}

/** All data nodes restart at new addresses, as pods do. DNS and the load balancer follow when the fault ends. */
async function newAddresses(strike: Strike): Promise<void> {
  const { sim, nemesis, dice } = strike;
  if (sim.conditions.seeds === "addresses") return strike.skip(); // nobody could find them again
  const moves = sim.dataNodes.map(async (machine) => {
    const outdated = sim.routes.move(machine);
    await nemesis.restart(machine, dice.pick(["killed", "close"]), 100);
    await keep(strike, outdated);
  });
  await Promise.all(moves);
}

/** The victim hears everybody, but nobody hears it. */
function mute(strike: Strike): Promise<void> {
  const { sim, victim } = strike;
  return keep(strike, sim.network.partitionOneWay([victim.peer], peersOf(sim.machines, victim)));
}

/** Everybody hears the victim, but it hears nobody. */
function deafen(strike: Strike): Promise<void> {
  const { sim, victim } = strike;
  return keep(strike, sim.network.partitionOneWay(peersOf(sim.machines, victim), [victim.peer]));
}

/** The victim and one other machine cannot reach each other, although both reach all the rest. */
function stall(strike: Strike): Promise<void> {
  const { sim, nemesis, dice, victim } = strike;
  const others = dice.sample(peersOf(nemesis.targets, victim), 1);
  return keep(strike, ...others.map((other) => sim.network.stall(victim.peer, other)));
}

function partition(strike: Strike): Promise<void> {
  const { sim, nemesis, dice } = strike;
  return keep(strike, sim.network.partition(dice.some(peersOf(nemesis.targets), 0.5)));
}

/** About half of the machines do not hear the victim. */
function oneWay(strike: Strike): Promise<void> {
  const { sim, nemesis, dice, victim } = strike;
  const deaf = dice.some(peersOf(nemesis.targets, victim), 0.5);
  return keep(strike, sim.network.partitionOneWay([victim.peer], deaf));
}

/** Requests arrive, but no answer does for longer than a request waits, so outcomes become unknown. */
function longSilence({ sim, nemesis }: Strike): Promise<void> {
  const silence = sim.network.partitionOneWay(peersOf(sim.dataNodes), peersOf(nemesis.clients));
  return keep({ sim, ms: 11_000 }, silence);
}

/** Each machine reaches only its two neighbours in a ring, so no two machines agree on who is there. */
function ring(strike: Strike): Promise<void> {
  const { sim, nemesis, dice } = strike;
  const peers = dice.sample(peersOf(nemesis.targets), nemesis.targets.length);
  const stalls = peers.flatMap((one, at) =>
    peers.slice(at + 2, at === 0 ? -1 : undefined).map((other) => sim.network.stall(one, other)),
  );
  return keep(strike, ...stalls);
}

/** The machines are cut off one after the other, and come back in another order. */
async function swizzle(strike: Strike): Promise<void> {
  const { sim, nemesis } = strike;
  const cuts = nemesis.targets.map(async (victim) => {
    await sim.sleep(nemesis.drawMs());
    await isolate({ ...strike, victim, ms: nemesis.drawMs() });
  });
  await Promise.all(cuts);
}

/** Connections break and dials fail. Bytes also arrive either in pieces, or late. */
function lossy(strike: Strike): Promise<void> {
  const conditions = strike.dice.pick([
    { connectionLoss: 0.02, connectFailure: 0.2, split: 0.3 },
    { connectionLoss: 0.05, connectFailure: 0.3, latencyMs: [1, 60] },
  ]);
  return keep(strike, strike.sim.degradeNetwork(conditions));
}

/** Messages take 80 ms, and 2% are lost. As in TCP, they are sent again after a timeout that doubles, and hold up the rest. */
function packetLoss(strike: Strike): Promise<void> {
  const latencyMs = (): number => {
    let ms = 80;
    for (let timeoutMs = 360; strike.dice.chance(0.02); timeoutMs *= 2) ms += timeoutMs;
    return ms;
  };
  return keep(strike, strike.sim.degradeNetwork({ latencyMs }));
}

/** For a moment, messages to clients take seconds. Unlike those that a partition has held back, they arrive one by one. */
async function delayClients({ sim, nemesis, dice }: Strike): Promise<void> {
  const clients = peersOf(nemesis.clients);
  const delayMs = dice.between(700, 2_500);
  const latencyMs = (_from: PeerId, to: PeerId): number => (clients.includes(to) ? delayMs : 4);
  await keep({ sim, ms: 300 }, sim.degradeNetwork({ latencyMs }));
  await sim.sleep(delayMs); // the last of them is still on its way
}

function peersOf(machines: readonly Machine[], except?: Machine): PeerId[] {
  return machines.map(({ peer }) => peer).filter((peer) => peer !== except?.peer);
}

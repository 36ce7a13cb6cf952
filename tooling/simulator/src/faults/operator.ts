import { downloadSnapshot, uploadSnapshot } from "@mosaik/groups";
import { RecoverAction } from "@mosaik/groups/internal";
import { isMosaikError } from "@mosaik/primitives";
import type { Machine } from "../machine.ts";
import { type Fault, keep, risky, type Strike } from "./fault.ts";

/** What operators do to data nodes, on purpose or by mistake. */
export const operatorFaults = {
  scale: { victim: "several", inflict: scale },
  leave: { victim: "data node", inflict: delicately(leave) },
  transfer: { victim: "data node", inflict: transfer },
  configure: { victim: "data node", inflict: configure },
  clone: { victim: "data node", inflict: risky(clone) },
  "shared-disk": { victim: "data node", inflict: risky(shareDisk) },
  restore: { victim: "several", inflict: delicately(restore) },
  recover: { victim: "several", inflict: delicately(recover) },
} satisfies Record<string, Fault>;

function delicately(inflict: Fault["inflict"]): Fault["inflict"] {
  return async (strike) => {
    if (!(await strike.nemesis.delicately(() => inflict(strike)))) strike.skip();
  };
}

async function scale({ sim, space, skip }: Strike): Promise<void> {
  if (sim.dataNodesOf(space).length >= 5) return skip();
  await sim.addDataNode(space).start();
}

/** Takes a data node out for good, after adding another if fewer than three would be left. */
async function leave({ sim, victim, space, skip }: Strike): Promise<void> {
  if (sim.dataNodesOf(space).length <= 3) await sim.addDataNode(space).start();
  if (!(await sim.until(() => sim.isSettled, 10_000))) return skip();
  const hasLeft = await victim.dataNode?.leave().then(() => true, ignoreMosaikError);
  // A member in memory closes even if nobody has confirmed that it has left.
  if (!hasLeft && (sim.conditions.isDurable || victim.status?.state !== "closed")) return skip();
  victim.remove();
  await victim.stop();
  sim.count("left");
}

/** Makes the victim the leader. */
async function transfer({ sim, victim, space, skip }: Strike): Promise<void> {
  const successor = victim.groupOf(space)?.me;
  const leader = sim.leaderOf(space);
  if (successor === undefined || leader === undefined || leader === victim) return skip();
  // The victim may have no vote, or suffer from another fault.
  leader
    .groupOf(space)
    ?.transferLeadership(victim.peer)
    .catch(() => {});
}

async function configure({ dice, victim, space, skip }: Strike): Promise<void> {
  const configuring = victim.groupOf(space)?.configure({ maxVoters: dice.between(3, 5) });
  if (configuring === undefined) skip();
  // The promises of a process that crashes never settle.
  await Promise.race([configuring?.catch(ignoreMosaikError), victim.process?.ended]);
}

/** Starts a second process with the key of a data node, on a copy of its disk. */
async function clone({ sim, nemesis, victim, space, ms, skip }: Strike): Promise<void> {
  // Until it is noticed, a clone votes too, so a new leader could lose what the original has confirmed. The
  // documentation says so. The clone is therefore started only while the leader can be expected to stay.
  if (sim.leaderOf(space) === victim || nemesis.ongoing.length > 1) return skip();
  const twin = sim.addDataNode(space, { twinOf: { machine: victim, disk: "copied" } });
  await twin.startOnce();
  sim.count("twins");
  await sim.sleep(ms + nemesis.drawMs());
  // The operator throws away the one without a vote, because the group counts on the data of the other.
  const own = sim.leaderOf(space)?.status?.members.find(({ id }) => id === twin.group?.me);
  const hasReplaced = own?.voting === true && own.id !== victim.group?.me;
  const [kept, discarded] = hasReplaced ? [twin, victim] : [victim, twin];
  discarded.crash();
  discarded.remove();
  // The simulated network knows processes by their keys, so it has disconnected both.
  kept.crash();
  await kept.start();
}

/** Tries to start a second process on the disk of a data node, which the lock of its log must prevent. */
async function shareDisk({ sim, victim, space, skip }: Strike): Promise<void> {
  // A spare has no log. A real one is protected by the lock of its data folder, which simulated machines lack.
  if (victim.groupOf(space) === undefined) return skip();
  const twin = sim.addDataNode(space, { twinOf: { machine: victim, disk: "shared" } });
  const refusal = await twin.startOnce().catch((error: unknown) => error);
  if (!isMosaikError(refusal, "STORAGE_LOCKED"))
    sim.violation(`a second process on a disk that is in use was not locked out: ${refusal}`);
  twin.remove();
  sim.count("twins");
}

/** Restores a backup that was taken a moment ago. */
async function restore(strike: Strike): Promise<void> {
  const { sim, dice, ms } = strike;
  const member = quietMember(strike, dice.sample(sim.holdersOf(strike.space), 1)[0]);
  if (member === undefined) return strike.skip();
  await using inspection = await member.node.diagnostics.inspect(member.node.peer);
  const backup: Uint8Array[] = [];
  for await (const part of downloadSnapshot(inspection, member.group)) backup.push(part);
  await sim.sleep(ms);
  await startEpoch(strike, async () => {
    await uploadSnapshot(inspection, member.group, backup);
    sim.count("epochs");
  });
}

/** Kills the other holders of a space, and lets its leader continue alone as if they were lost. They then return after all. */
async function recover(strike: Strike): Promise<void> {
  const { sim, space } = strike;
  const survivor = sim.leaderOf(space);
  const member = quietMember(strike, survivor);
  const lost = sim.holdersOf(space).filter((machine) => machine !== survivor);
  if (member === undefined || lost.length === 0) return strike.skip();
  const statusOf = (machine: Machine | undefined) => machine?.groupOf(space)?.status.value;
  await using inspection = await member.node.diagnostics.inspect(member.node.peer);
  await startEpoch(strike, async () => {
    for (const machine of lost) machine.crash();
    // A group that has a leader refuses to be recovered.
    await sim.until(() => statusOf(survivor)?.leader === undefined, 30_000);
    const recovering = inspection
      .act(RecoverAction, { group: member.group })
      .catch(ignoreMosaikError);
    // A workload may kill the survivor, whose promises then never settle.
    if (await Promise.race([recovering, survivor?.process?.ended])) sim.count("epochs");
    else strike.skip();
    // Together they would be a majority of the old instance, so each waits until the one before it has followed.
    for (const machine of lost) {
      await machine.start();
      await sim.until(() => statusOf(machine)?.instance === statusOf(survivor)?.instance, 30_000);
    }
  });
}

/** The node and the group of a data node, if an operator would work on it now. */
function quietMember({ nemesis, space }: Strike, machine: Machine | undefined) {
  // An operator works on a quiet cluster. Clients that are cut off stay so, since they are the ones at risk.
  const others = nemesis.ongoing.slice(0, -1);
  if (!others.every(({ name }) => name === "isolate" || name === "isolate-client")) return;
  const node = machine?.process?.node;
  // A backup from before the key space first began belongs to no key space, and its restore is reported as a loss.
  const held = node?.dataNode?.spaces.get(space);
  if (node === undefined || held?.settled !== true) return;
  return { node, group: held.group.id };
}

/** Begins a new epoch of the key space. Half of the time, a client is cut off meanwhile and still relies on its leases. */
async function startEpoch(
  { sim, nemesis, dice, space, skip }: Strike,
  act: () => Promise<void>,
): Promise<void> {
  if (!sim.isSettled) return skip();
  const cutOff = dice.sample(nemesis.clients, dice.between(0, 1));
  const cuts = cutOff.map(({ peer }) =>
    keep({ sim, ms: nemesis.drawMs() }, sim.network.partition([peer])),
  );
  const period = { space, from: sim.now, to: Number.POSITIVE_INFINITY };
  sim.restores.push(period);
  await act();
  await sim.sleep(100);
  await sim.until(() => sim.isSettled, 60_000);
  period.to = sim.now;
  await Promise.all(cuts);
}

/** There may be no leader, or the node may stop meanwhile. */
function ignoreMosaikError(error: unknown): void {
  if (!isMosaikError(error)) throw error;
}

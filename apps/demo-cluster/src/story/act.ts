import type { Cluster } from "../cluster.ts";
import type { Role } from "../contract.ts";
import type { RunningMember } from "../supervisor.ts";
import type { Checks } from "./checks.ts";
import { missingLinks, missingPeers } from "./expectations.ts";
import { type Carried, followContinuity, readingsWithout } from "./measures.ts";

/** The environment of an act. */
export interface Stage {
  readonly cluster: Cluster;
  readonly checks: Checks;
}

/** A part of the story. */
export interface Act {
  readonly title: string;
  play(stage: Stage): Promise<void>;
}

/**
 * The member of a name, which must be up.
 *
 * @throws `Error` where it is not.
 */
export function memberOf({ cluster }: Stage, name: string): RunningMember {
  const member = cluster.supervisor.members.get(name);
  if (member?.state.kind !== "up") throw new Error(`${name} is not running`);
  return { ...member, state: member.state };
}

/** The running processes of a role. */
export function membersOf(stage: Stage, role: Role): RunningMember[] {
  return [...stage.cluster.supervisor.members.values()]
    .filter((member) => member.role === role && member.state.kind === "up")
    .map(({ name }) => memberOf(stage, name));
}

/** All nodes that are up, including the dashboard's. */
export function livePeers({ cluster }: Stage): ReadonlySet<string> {
  const members = [...cluster.supervisor.members.values()];
  const peers = members.flatMap(({ state }) => (state.kind === "up" ? [state.peer] : []));
  return new Set([cluster.observer.node.peer, ...peers]);
}

/** Missing catalog entries and subscriptions; empty if the cluster has converged. */
export function unconverged(stage: Stage): string[] {
  const { view } = stage.cluster.observer;
  return [...missingPeers(view, livePeers(stage)), ...missingLinks(view)];
}

/** Expected subscriptions from or to a peer that have not delivered an item yet. */
export function notFlowing({ cluster }: Stage, way: "from" | "to", peer: string): string[] {
  const { view } = cluster.observer;
  if (!view.present.some((node) => node.peer === peer)) return ["it is not known yet"];
  return missingLinks(view, { where: (link) => link[way].peer === peer, itemsMin: 1 });
}

/** Checks that the subscriptions to readings between all other nodes than `peer` go on for two more seconds. */
export async function checkFlowWithout(
  { cluster, checks }: Stage,
  { name, peer, before }: { name: string; peer: string; before: readonly Carried[] },
): Promise<void> {
  await checks.pass(2_000);
  const continuity = followContinuity(before, () => readingsWithout(cluster.observer.view, peer));
  await checks.holds({
    name,
    targetMs: 500,
    missing: () => (continuity().state === "whole" ? [] : [continuity().detail]),
    detail: () => continuity().detail,
  });
}

/** Explains that a time was measured from when a member's node was up, and says how long its process took to start. */
export function sinceUp(member: RunningMember): string {
  const now = performance.now();
  const startMs = Math.round(member.state.at - member.spawnedAt);
  const inAll = Math.round(now - member.spawnedAt);
  return `measured from when its node was up; ${inAll} ms including the ${startMs} ms that the process took to start`;
}

/**
 * Assertions of the numbered rules of the planner. They look at its results, so they also cover any new path that leads
 * to an order.
 *
 * @module
 */

import { invariant } from "@mosaik/primitives/internal";
import { type ClusterState, isCatchingUp, isPresent, votes } from "./cluster-state.ts";
import type { FoundingInput } from "./founding.ts";
import type { PlacementOrder } from "./reports.ts";

/** Asserts rules 2 and 6 for an order to the data node `peer`. */
export function assertOrderIsSafe(
  peer: string,
  order: PlacementOrder,
  cluster: ClusterState,
): void {
  const space = cluster.spaces.get(order.space);
  invariant(space !== undefined, "only a space with a leader is changed");
  if (order.kind === "dismiss" && votes(order.peer, space)) {
    const remaining = space.holders
      .filter((holder) => holder !== order.peer)
      .filter((holder) => isPresent(holder, space, cluster))
      .filter((holder) => !isCatchingUp(holder, space, cluster));
    invariant(
      remaining.length >= space.replicas,
      "a voter is dismissed only when enough other holders have caught up",
    );
  } else if (order.kind === "release") {
    const replica = cluster.replicaOf(peer, space.name);
    invariant(!space.holders.includes(peer), "the replica of a member is never deleted");
    invariant(
      replica?.isBlank === true || (space.isComplete && replica?.instance === space.instance),
      "a replica with data is deleted only when its space is complete without it",
    );
  }
}

/** Asserts rule 7 for a space whose founders have just been chosen. */
export function assertMayFound(
  space: string,
  { reports, silent, records }: Omit<FoundingInput, "cluster">,
): void {
  invariant(silent.length === 0, "a space is founded only when every data node has answered");
  const state = records.find(({ name }) => name === space)?.state;
  invariant(
    state === undefined || state === "wanted" || state === "in-memory",
    "a space is founded only once, unless an operator recreates it",
  );
  const replicas = [...reports.values()].flatMap(({ holds }) => holds);
  invariant(
    replicas.every((replica) => replica.space !== space || replica.isBlank),
    "a space is founded only if no data node has its data",
  );
}

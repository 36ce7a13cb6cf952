/**
 * Load balancing. A replica or a leadership moves only if that improves the balance by a margin (hysteresis), so that
 * small changes in the sizes of spaces do not move replicas back and forth.
 *
 * @module
 */

import { defaultSpace } from "../../../engine/spaces/names.ts";
import { type ActiveSpace, type ClusterState, lowest } from "./cluster-state.ts";

/** The holder to remove from a space that has too many: first by shared failure domains, and then by load. */
export function leastSuited(cluster: ClusterState, space: ActiveSpace): string | undefined {
  return lowest(space.holders, (peer) => [
    -cluster.holdersInDomain(peer, space.holders),
    -cluster.loadWith(peer, space),
    Number(peer === space.leader),
  ]);
}

/**
 * The copy that would improve the balance most, if any does. Once the copy has caught up, its space has one holder too
 * many, and loses the {@link leastSuited} holder.
 */
export function bestCopy(
  cluster: ClusterState,
  spaces: readonly ActiveSpace[],
  mayCopy: (space: ActiveSpace, peer: string) => boolean,
  mayLead: (peer: string) => boolean,
): { readonly space: ActiveSpace; readonly peer: string } | undefined {
  const copies = spaces.flatMap((space) =>
    cluster.candidates(space).flatMap((peer) => {
      if (!cluster.hasAmpleRoom(peer, space) || !mayCopy(space, peer)) return [];
      const holders = [...space.holders, peer];
      const source = leastSuited(cluster, { ...space, holders });
      if (source === undefined || source === peer) return [];
      // A leader hands over before its replica moves. The target is not a voter yet, so it can become the next leader
      // only if the space has a single voter.
      const successors = space.holders.length > 1 ? successorsOf(cluster, space) : [peer];
      if (source === space.leader && !successors.some(mayLead)) return [];
      const spread =
        cluster.holdersInDomain(source, holders) - cluster.holdersInDomain(peer, holders);
      const [from, to] = [cluster.loadWith(source, space), cluster.loadWith(peer, space)];
      const margin = cluster.weight(source, space) / 2;
      return spread > 0 || from - to >= margin ? [{ space, peer, spread, from, to }] : [];
    }),
  );
  return lowest(copies, ({ spread, from, to }) => [-spread, -from, to]);
}

/** The best leadership transfer, if some data node leads at least two spaces more than another data node. */
export function bestHandOver(
  cluster: ClusterState,
  spaces: readonly ActiveSpace[],
  mayLead: (peer: string) => boolean,
): { readonly space: ActiveSpace; readonly peer: string } | undefined {
  const handOvers = spaces
    // The leader of the default space runs the planner, which a transfer would interrupt.
    .filter(({ name }) => name !== defaultSpace)
    .flatMap((space) =>
      successorsOf(cluster, space)
        .filter(mayLead)
        .map((peer) => {
          const gain = cluster.leaderships(space.leader) - cluster.leaderships(peer);
          return { space, peer, gain };
        }),
    );
  return lowest(
    handOvers.filter(({ gain }) => gain >= 2),
    ({ gain }) => [-gain],
  );
}

/** The voters that could lead a space in place of its leader. */
export function successorsOf(
  cluster: ClusterState,
  { name, members, leader }: ActiveSpace,
): string[] {
  return members
    .filter(({ peer, voting, bonded }) => voting && bonded && peer !== leader)
    .map(({ peer }) => peer)
    .filter((peer) => cluster.nodes.get(peer)?.health === "ok" && !cluster.isDrained(peer))
    .filter((peer) => cluster.replicaOf(peer, name)?.isOnline);
}

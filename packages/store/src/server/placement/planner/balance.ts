/**
 * The changes that no space needs, and that only spread the load. Each makes the network more even by a margin, so a
 * settled network stays still although the sizes of its spaces vary.
 *
 * @module
 */

import { defaultSpace } from "../../../engine/spaces/names.ts";
import { type Layout, type LedSpace, lowest } from "./layout.ts";

/** The holder that a space with one too many does best without. */
export function leastSuited(layout: Layout, space: LedSpace): string | undefined {
  return lowest(space.holders, (peer) => [
    -layout.crowding(peer, space.holders),
    -layout.loadWith(peer, space),
    Number(peer === space.leader),
  ]);
}

/**
 * The best further copy among the given spaces, if there is a good one. Once it has caught up, its space has one holder
 * too many, and loses the {@link leastSuited} one.
 */
export function bestCopy(
  layout: Layout,
  spaces: readonly LedSpace[],
  mayCopy: (space: LedSpace, peer: string) => boolean,
): { readonly space: LedSpace; readonly peer: string } | undefined {
  const copies = spaces.flatMap((space) =>
    layout.candidates(space).flatMap((peer) => {
      if (!layout.isRoomy(peer, space) || !mayCopy(space, peer)) return [];
      const holders = [...space.holders, peer];
      const source = leastSuited(layout, { ...space, holders });
      if (source === undefined || source === peer) return [];
      const spread = layout.crowding(source, holders) - layout.crowding(peer, holders);
      const [from, to] = [layout.loadWith(source, space), layout.loadWith(peer, space)];
      const margin = layout.weight(source, space) / 2;
      return spread > 0 || from - to >= margin ? [{ space, peer, spread, from, to }] : [];
    }),
  );
  return lowest(copies, ({ spread, from, to }) => [-spread, -from, to]);
}

/** The best change of a leader among the given spaces, if some data node leads two more than another. */
export function bestHandOver(
  layout: Layout,
  spaces: readonly LedSpace[],
): { readonly space: LedSpace; readonly peer: string } | undefined {
  const handOvers = spaces
    // Its leader runs the planner, which would lose its timers.
    .filter(({ name }) => name !== defaultSpace)
    .flatMap((space) =>
      successorsOf(layout, space).map((peer) => {
        const gain = layout.leaderships(space.leader) - layout.leaderships(peer);
        return { space, peer, gain };
      }),
    );
  return lowest(
    handOvers.filter(({ gain }) => gain >= 2),
    ({ gain }) => [-gain],
  );
}

/** The voters that could lead a space in place of its leader. */
export function successorsOf(layout: Layout, { name, members, leader }: LedSpace): string[] {
  return members
    .filter(({ peer, voting, bonded }) => voting && bonded && peer !== leader)
    .map(({ peer }) => peer)
    .filter((peer) => layout.nodes.get(peer)?.health === "ok" && !layout.isDrained(peer))
    .filter((peer) => layout.replicaOf(peer, name)?.isOnline);
}

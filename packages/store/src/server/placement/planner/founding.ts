import { quoteArguments } from "@mosaik/primitives/internal";
import { placement } from "../../../config.ts";
import { defaultSpace } from "../../../engine/spaces/names.ts";
import { recordIn, type SpaceRecord } from "../../../engine/spaces/records.ts";
import { type ClusterState, lowest } from "./cluster-state.ts";
import type { Obstacle, PlacementNodeReport } from "./reports.ts";

/** What {@link planFounding} decides from. */
export interface FoundingInput {
  readonly cluster: ClusterState;
  /** All reports, also those of data nodes in memory. */
  readonly reports: ReadonlyMap<string, PlacementNodeReport>;
  /** The data nodes in the catalog that have not answered. */
  readonly silent: readonly string[];
  /** What the default space and all data nodes that have answered remember. */
  readonly records: readonly SpaceRecord[];
}

/**
 * Chooses the founders of the named spaces that nobody remembers, and says why other spaces have not started. A choice
 * has no effect until the default space has committed it, and the first one that is committed stays.
 */
export function planFounding({ cluster, reports, silent, records }: FoundingInput): {
  readonly founded: SpaceRecord[];
  readonly obstacles: Obstacle[];
} {
  const founded: SpaceRecord[] = [];
  const obstacles: Obstacle[] = [];
  const listed = [...cluster.nodes.values()].flatMap(({ spaces }) => spaces);
  const names = new Set([...listed, ...records.map(({ name }) => name)]);
  names.delete(defaultSpace);
  for (const space of [...names].sort()) {
    const addObstacle = (why: string): void =>
      void obstacles.push({ space, message: `the space "${space}" ${why}` });
    const record = records.find(({ name }) => name === space);
    const isHeld = [...reports.values()].some(({ holds }) =>
      holds.some((replica) => replica.space === space && !replica.isBlank),
    );
    if (isHeld || record?.state === "retired") continue;
    if (record?.state === "founded") {
      addObstacle(
        `is missing: no data node that answers has its data. Start its data nodes. If they are lost, run \`mosaik data recreate ${quoteArguments(space)}\` and restore a backup, or \`mosaik data retire ${quoteArguments(space)}\``,
      );
    } else if (record?.state === "founding") {
      const absent = record.founders.filter(
        (peer) => !cluster.nodes.get(peer)?.spaces.includes(space),
      );
      if (absent.length > 0)
        addObstacle(
          `has not started, because it waits for its founders ${absent.join(", ")}. Start them, or run \`mosaik data recreate ${quoteArguments(space)}\``,
        );
    } else if (listed.includes(space)) {
      const eligible = cluster.eligible(space);
      const count = founderCountOf(space, cluster);
      if (eligible.length < count)
        addObstacle(
          `has not started, because it needs ${count} founders, and ${eligible.length} data nodes may hold it. Start more with that \`space\``,
        );
      // After a restore of the default space, only a silent data node may remember that the space exists.
      else if (silent.length > 0)
        addObstacle(
          `has not started, because ${silent.join(", ")} must first say whether it exists`,
        );
      else {
        const pending = [...records, ...founded].filter(({ name }) => !cluster.spaces.has(name));
        const founders = chooseFounders(cluster, eligible, count, pending);
        founded.push(recordIn(records, space, "founding", founders));
      }
    }
  }
  return { founded, obstacles };
}

/** How many founders a space needs. If the data nodes that list it disagree, the highest number counts. */
function founderCountOf(space: string, { nodes }: ClusterState): number {
  const counts = [...nodes.values()]
    .filter(({ spaces }) => spaces.includes(space))
    .map(({ founders, replicas = placement.replicas }) => Math.min(founders, replicas));
  return Math.max(1, ...counts);
}

/**
 * Chooses founders in different failure domains if possible, and then by load.
 *
 * @param pending - the spaces without a leader, whose load on their founders is not in `cluster` yet.
 */
function chooseFounders(
  cluster: ClusterState,
  eligible: readonly string[],
  count: number,
  pending: readonly SpaceRecord[],
): string[] {
  const loadOf = (peer: string): number =>
    cluster.loadWithout(peer, "") +
    placement.spaceWeight * pending.filter(({ founders }) => founders.includes(peer)).length;
  const founders: string[] = [];
  while (founders.length < count) {
    const others = eligible.filter((peer) => !founders.includes(peer));
    const next = lowest(others, (peer) => [cluster.holdersInDomain(peer, founders), loadOf(peer)]);
    if (next === undefined) break;
    founders.push(next);
  }
  return founders;
}

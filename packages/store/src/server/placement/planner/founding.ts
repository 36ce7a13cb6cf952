import { placement } from "../../../config.ts";
import { defaultSpace } from "../../../engine/spaces/names.ts";
import { recordIn, type SpaceRecord } from "../../../engine/spaces/records.ts";
import { type Layout, lowest } from "./layout.ts";
import type { NodeReport, Obstacle } from "./reports.ts";

/** What {@link planFounding} decides from. */
interface FoundingInput {
  readonly layout: Layout;
  /** All reports, also those of data nodes in memory. */
  readonly reports: ReadonlyMap<string, NodeReport>;
  /** The data nodes in the catalog that have not answered. */
  readonly silent: readonly string[];
  /** What the default space and all data nodes that have answered remember. */
  readonly records: readonly SpaceRecord[];
}

/**
 * Chooses the founders of the named spaces that nobody remembers, and says why other spaces have not started. A choice
 * has no effect until the default space has committed it, and the first one that is committed stays.
 */
export function planFounding({ layout, reports, silent, records }: FoundingInput): {
  readonly founded: SpaceRecord[];
  readonly obstacles: Obstacle[];
} {
  const founded: SpaceRecord[] = [];
  const obstacles: Obstacle[] = [];
  const listed = [...layout.nodes.values()].flatMap(({ spaces }) => spaces);
  const names = new Set([...listed, ...records.map(({ name }) => name)]);
  names.delete(defaultSpace);
  for (const space of [...names].sort()) {
    const blame = (why: string): void =>
      void obstacles.push({ space, message: `the space "${space}" ${why}` });
    const record = records.find(({ name }) => name === space);
    const isHeld = [...reports.values()].some(({ holds }) =>
      holds.some((replica) => replica.space === space && !replica.isBlank),
    );
    if (isHeld || record?.state === "retired") continue;
    if (record?.state === "founded") {
      blame(
        `is missing: no data node that answers has its data. Start its data nodes. If they are lost, run \`mosaik data refound ${space}\` and restore a backup, or \`mosaik data retire ${space}\``,
      );
    } else if (record?.state === "founding") {
      const absent = record.founders.filter(
        (peer) => !layout.nodes.get(peer)?.spaces.includes(space),
      );
      if (absent.length > 0)
        blame(
          `has not started, because it waits for its founders ${absent.join(", ")}. Start them, or run \`mosaik data refound ${space}\``,
        );
    } else if (listed.includes(space)) {
      const willing = layout.willing(space);
      const count = foundersOf(space, layout);
      if (willing.length < count)
        blame(
          `has not started, because it needs ${count} founders, and ${willing.length} data nodes may hold it. Start more with that \`space\``,
        );
      // After a restore of the default space, only a silent data node may remember that the space exists.
      else if (silent.length > 0)
        blame(`has not started, because ${silent.join(", ")} must first say whether it exists`);
      else {
        const pending = [...records, ...founded].filter(({ name }) => !layout.spaces.has(name));
        const founders = chooseFounders(layout, willing, count, pending);
        founded.push(recordIn(records, space, "founding", founders));
      }
    }
  }
  return { founded, obstacles };
}

/** The data nodes that list a space may disagree, and the most careful one decides. */
function foundersOf(space: string, { nodes }: Layout): number {
  const counts = [...nodes.values()]
    .filter(({ spaces }) => spaces.includes(space))
    .map(({ founders, replicas = placement.replicas }) => Math.min(founders, replicas));
  return Math.max(1, ...counts);
}

/** @param pending - the spaces without a leader, whose founders do not show in the layout yet. */
function chooseFounders(
  layout: Layout,
  willing: readonly string[],
  count: number,
  pending: readonly SpaceRecord[],
): string[] {
  const loadOf = (peer: string): number =>
    layout.loadBeside(peer, "") +
    placement.spaceWeight * pending.filter(({ founders }) => founders.includes(peer)).length;
  const founders: string[] = [];
  while (founders.length < count) {
    const others = willing.filter((peer) => !founders.includes(peer));
    const next = lowest(others, (peer) => [layout.crowding(peer, founders), loadOf(peer)]);
    if (next === undefined) break;
    founders.push(next);
  }
  return founders;
}

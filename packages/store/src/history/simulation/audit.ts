import { discovery } from "@mosaik/discovery";
import { type Clock, Deadline } from "@mosaik/primitives";
import { type BlockStorage, history, views } from "@mosaik/store/history";
import { streams } from "@mosaik/streams";
import type { Found } from "./events.ts";
import { marksIn, Orders, sight } from "./orders.ts";
import type { Node } from "./program.ts";

/** The services of every node in a story. */
export function services() {
  return { discovery: discovery(), streams: streams(), history: history(), views: views() };
}

/**
 * Reads everything that is on a copy of a keeper's disk, and closes the node. The node must be alone in its network, so
 * that no other keeper can hide a loss, and it has no limits, so that dropped items show if they are still there.
 */
export async function audit(
  node: Node,
  clock: Clock,
  storage: BlockStorage,
  files: readonly Uint8Array[],
): Promise<Found> {
  const items: Record<string, [from: number, to: number][]> = {};
  const faults: string[] = [];
  const { status } = await node.history.retain(Orders, { storage });
  const stored = status.value.items;
  let read = 0;
  if (stored > 0) {
    // The disk remembers the other keepers, which this node will never meet.
    const replay = node.history.consume(Orders, { tuning: { gapTimeoutMs: 500 } });
    using deadline = new Deadline(clock, 60_000);
    deadline.signal.addEventListener("abort", () => void replay.close());
    for await (const delivery of replay.deliveries()) {
      if (delivery.kind !== "item") continue;
      const { item, incarnation: run, sequence: n } = delivery;
      if (!sight(item, run, n).isIntact) faults.push(`serves ${item.run}#${item.n} as ${run}#${n}`);
      const ranges = items[run] ?? [];
      items[run] = ranges;
      const last = ranges.at(-1);
      if (last?.[1] === n) last[1]++;
      else ranges.push([n, n + 1]);
      if (++read === stored) break;
    }
  }
  if (read < stored) faults.push(`counts ${stored} items and serves ${read}`);
  // Crashes tear only the last write, which must not be taken for damage.
  if (status.value.damagedBlocks > 0) faults.push("has damaged blocks");
  await node.close();
  return { items, faults, marks: files.flatMap(marksIn) };
}

import { digest } from "@mosaik/primitives";
import { defineMap, type Node } from "mosaik";
import { type Status, Summary } from "./contract.ts";
import { patiently, whenOpen } from "./shared-data.ts";

/** The newest summary of each aggregator, by its name. Only aggregators write it. */
export const Latest = defineMap("demo.latest", { schema: Summary });

/** The state of a replica of {@link Latest}, for comparing it with other replicas. */
export type LatestState = NonNullable<Status["latest"]>;

/** Keeps a replica of the map on a node, and tells its state after each change. */
export function followLatest(node: Node, changed: (state: LatestState) => void): void {
  whenOpen(node, Latest, async (latest) => {
    const copy = await patiently(() => latest.replica());
    const tell = (): void => {
      const entries = [...copy.entries()];
      // A replica's own version also rises with writes to other collections, so two replicas seldom show the same one.
      const version = entries.reduce((sum, [, { at }]) => sum + at, 0);
      const hash = digest("demo.latest", JSON.stringify(entries)).slice(0, 16);
      changed({ version, size: entries.length, hash });
    };
    tell();
    for await (const _ of copy.changes()) tell();
  });
}

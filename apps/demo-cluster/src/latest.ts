import {
  defineMap,
  type GroupKey,
  lanTimings,
  type MapReader,
  type MapWriter,
  type Node,
} from "mosaik";
import { Summary } from "./contract.ts";
import { founders } from "./ledger.ts";

/** The newest summary of each aggregator, by its name. Only aggregators write it. */
export const Latest = defineMap("demo.latest", {
  durability: "fsync",
  schema: Summary,
});

const shared = { founders, timings: lanTimings } as const;

/** Opens it to write. */
export function writeLatest(
  { collections }: Node,
  key: GroupKey,
): Promise<MapWriter<string, Summary>> {
  return collections.writer(Latest, { ...shared, key });
}

/** Opens it to read. */
export function readLatest(
  { collections }: Node,
  key: GroupKey,
): Promise<MapReader<string, Summary>> {
  return collections.reader(Latest, { ...shared, key });
}

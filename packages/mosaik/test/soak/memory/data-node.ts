// A data node that sends its invite, and then answers each message with its memory.
import { getHeapCodeStatistics, getHeapSpaceStatistics } from "node:v8";
import { createNode } from "mosaik";
import type { Sample } from "./plateau.ts";

process.on("disconnect", () => process.exit(0));
const node = await createNode(JSON.parse(process.argv[2] ?? ""));
process.on("message", () => {
  // Resident memory includes the garbage, as it does for an operator.
  const resident = process.memoryUsage.rss();
  const young = getHeapSpaceStatistics().find((space) => space.space_name === "new_space");
  gc?.();
  gc?.(); // buffers are counted until the collection after the one that found them
  const { heapUsed, external } = process.memoryUsage();
  const code = getHeapCodeStatistics();
  process.send?.({
    heap: heapUsed / 1e6,
    code: (code.code_and_metadata_size + code.bytecode_and_metadata_size) / 1e6,
    external: external / 1e6,
    resident: resident / 1e6,
    young: (young?.physical_space_size ?? 0) / 1e6,
  } satisfies Sample);
});
process.send?.(node.invite());

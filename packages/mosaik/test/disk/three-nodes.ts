import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { z } from "zod";
import { createNode, defineMap, type Node, silentLogger } from "../../src/index.ts";
import { lonely } from "./steps.ts";

export const Pages = defineMap("pages", { schema: z.string() });
export const pageKeys: readonly string[] = Array.from({ length: 50 }, (_, at) => String(at));

/** Starts three data nodes below one folder, and waits until they have settled in one instance of the space. */
export async function startThree(folder: string): Promise<Node[]> {
  const nodes: Node[] = [];
  for (const name of ["one", "two", "three"]) {
    const seeds = nodes.flatMap(({ addresses }) => addresses);
    nodes.push(
      await createNode({
        ...lonely,
        founders: 3,
        seeds,
        dir: join(folder, name),
        log: silentLogger,
      }),
    );
  }
  const haveSettled = (): boolean => {
    const statuses = nodes.map(
      ({ dataNode }) => dataNode?.spaces.get("default")?.group.status.value,
    );
    return statuses.every((status) => status?.settled && status.instance === statuses[0]?.instance);
  };
  while (!haveSettled()) await setTimeout(50);
  return nodes;
}

import type { Cluster } from "../cluster.ts";

/** The space of the tools' tests. It is not the default space, because a tool that forgets the space still works there. */
export const space = "shop";

/** Starts a sole data node, and waits until it serves the default space and {@link space}. Neither stands in for the other. */
export async function startDataNode(cluster: Cluster): Promise<void> {
  const { dataNode } = await cluster.dataNode({ founders: 1, space: ["default", space] });
  await cluster.until(() => dataNode.spaces.get(space)?.group.status.value.online === true, 20_000);
}

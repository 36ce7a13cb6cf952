import { DataNodeSection, placementOffer } from "@mosaik/store/internal";
import { findDataNodes, inspectPeer } from "../../../src/internal.ts";
import type { Row } from "../table.ts";

const protocols = ["diagnostics"];

export const rows: readonly Row[] = [
  {
    way: "is taken for a data node by the tools",
    protocols,
    needs: ["keep:data"],
    needsCatalog: true,
    async setUp(scene) {
      const tool = await scene.start();
      return async (visitor) => {
        visitor.discovery.offer(placementOffer.kind, placementOffer.id);
        await scene.world.sleep(1_000);
        return async () => (await findDataNodes(tool)).dataNodes.includes(visitor.peer);
      };
    },
  },
  {
    way: "tells the tools about a space",
    protocols,
    needs: ["keep:data"],
    async setUp(scene) {
      const tool = await scene.start();
      return async (visitor) => {
        visitor.raw.diagnostics.addSection(DataNodeSection, () => []);
        const client = await inspectPeer(tool, visitor.peer, {});
        return async () => Array.isArray(await client.read(DataNodeSection));
      };
    },
  },
];

import { encodeId } from "@mosaik/primitives";
import { defineZone } from "../../../src/zones/define-zone.ts";
import { type ZoneMessage, ZoneProtocol } from "../../../src/zones/wire.ts";
import { insiders } from "../scene.ts";
import { listenTo } from "../stream-tools.ts";
import type { Row } from "../table.ts";

export const rows: readonly Row[] = [
  {
    way: "gets the keys of a zone",
    protocols: ["zones"],
    needs: "insiders",
    needsCatalog: true,
    async setUp(scene) {
      const Trading = defineZone("trading", { join: insiders });
      const coordinator = await scene.start();
      await coordinator.zones.join(Trading);
      return async ({ raw, discovery }) => {
        const link = await raw.open(ZoneProtocol, coordinator.peer);
        const heard = listenTo<ZoneMessage>(link);
        const entry = discovery.signedEntry;
        link.send({ kind: "join", zone: encodeId(Trading.id), entry, keys: [] });
        let wasAllowed = false;
        return async () => {
          // Every later key is sent over this link, so it must have ended by now.
          if (wasAllowed) return !link.closed;
          wasAllowed = await scene.comesTrue(() => heard.messages.length > 0);
          return wasAllowed;
        };
      };
    },
  },
];

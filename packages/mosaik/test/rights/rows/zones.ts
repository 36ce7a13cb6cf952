import { defineZone } from "../../../src/zones/define-zone.ts";
import { insiders } from "../scene.ts";
import { alwaysOnline, collect, freshNumber, Unguarded } from "../stream-tools.ts";
import type { Row } from "../table.ts";

const Trading = defineZone("trading", { join: insiders });
/** The same names without the rule, so that only the other side can refuse a visitor. */
const Forged = defineZone("trading", { join: () => true });

export const rows: readonly Row[] = [
  {
    way: "consumes a stream of a zone",
    protocols: ["streams"],
    needs: "insiders",
    async setUp(scene) {
      const zone = await (await scene.start()).zones.join(Trading);
      const producer = zone.produce(Unguarded, alwaysOnline);
      return async ({ zones }) => {
        const consumer = (await zones.join(Forged)).consume(Unguarded);
        const items = collect(consumer);
        await scene.comesTrue(() => consumer.producers.length + consumer.refusals.size > 0);
        return freshNumber(scene, producer, (number) => items.includes(number));
      };
    },
  },
];

import { createNode, defineStream } from "mosaik";
import { Item, type Stages } from "./calls.ts";

const First = defineStream("first", { schema: Item, partitionBy: (item) => item.account });
const Second = defineStream("second", { schema: Item, partitionBy: (item) => item.account });

const start = (seeds: readonly string[]) =>
  createNode({ network: "bench", seeds, listen: ["127.0.0.1:0"], mdns: false });

/** The stages of the guide to pipelines. */
export const ourStages: Stages = {
  async source() {
    const node = await start([]);
    const producer = node.streams.produce(First, { requiredGroups: ["middle"] });
    return {
      address: node.invite(),
      send: (items) => producer.sendMany(items, { until: "queued" }),
      settle: () => producer.flush(),
    };
  },
  async middle({ address, size }, convert) {
    const { streams } = await start([address]);
    const producer = streams.produce(Second, { requiredGroups: ["sink"] });
    streams.workBatches(
      First,
      "middle",
      (items, { signal }) => producer.sendMany(items.map(convert), { until: "handled", signal }),
      { size },
    );
  },
  async sink({ address, size }, take) {
    const { streams } = await start([address]);
    streams.workBatches(Second, "sink", take, { size });
  },
};

import { createNode, defineStream } from "mosaik";
import { Item, type System } from "./calls.ts";

const Work = defineStream("work", { schema: Item });

const start = (seeds: readonly string[]) =>
  createNode({ network: "bench", seeds, listen: ["127.0.0.1:0"], mdns: false });

/** A required consumer group with default options. */
export const ourSystem: System = {
  async startWorkers({ workers, size }, handle) {
    const first = await start([]);
    const nodes = [first];
    while (nodes.length < workers) nodes.push(await start([first.invite()]));
    for (const { streams } of nodes) {
      if (size === 1) streams.work(Work, "workers", (item) => handle([item]));
      else streams.workBatches(Work, "workers", handle, { size });
    }
    return first.invite();
  },
  async startProducer({ address, workers }) {
    const { streams } = await start([address]);
    const producer = streams.produce(Work, { requiredGroups: ["workers"] });
    await producer.when.subscribed({ atLeast: workers });
    return (item) => producer.send(item, { until: "queued" });
  },
};

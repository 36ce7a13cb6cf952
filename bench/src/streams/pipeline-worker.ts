import { createNode, defineStream, type Producer } from "mosaik";
import { z } from "zod";
import type { Answers } from "../processes/calls.ts";
import { cpuUs } from "../processes/clock.ts";
import { serveCalls } from "../processes/serve.ts";
import type { PipelineCalls } from "./pipeline.ts";

/** Far more keys than handlers, so that the order of a key leaves no handler idle. */
const accounts = 1_000;

const Item = z.object({ id: z.number(), account: z.string(), cents: z.number() });
type Item = z.infer<typeof Item>;
const First = defineStream("first", { schema: Item, partitionBy: (item) => item.account });
const Second = defineStream("second", { schema: Item, partitionBy: (item) => item.account });

const start = (seeds: readonly string[]) =>
  createNode({ network: "bench", seeds, listen: ["127.0.0.1:0"], mdns: false });

let output: Producer<Item> | undefined;
let handled = 0;

const answers: Answers<PipelineCalls> = {
  source: async () => {
    const node = await start([]);
    output = node.streams.produce(First, { requiredGroups: ["middle"] });
    return node.invite();
  },
  middle: async ({ seed, concurrency, sending }) => {
    const { streams } = await start([seed]);
    const producer = streams.produce(Second, { requiredGroups: ["sink"] });
    output = producer;
    streams.work(
      First,
      "middle",
      sending === "handled"
        ? (item, { signal }) => producer.send(item, { until: "handled", signal })
        : (item) => producer.send(item),
      { concurrency },
    );
    return null;
  },
  sink: async ({ seed, concurrency }) => {
    const { streams } = await start([seed]);
    streams.work(Second, "sink", () => void handled++, { concurrency });
    return null;
  },
  send: async (items) => {
    if (output === undefined) throw new Error("this stage has no producer");
    for (let id = 0; id < items; id++) {
      await output.send({ id, account: `account-${id % accounts}`, cents: 100 });
    }
    return null;
  },
  flush: async () => {
    if (output === undefined) throw new Error("this stage has no producer");
    await output.flush();
    return null;
  },
  count: async () => {
    const count = handled;
    handled = 0;
    return count;
  },
  cpu: async () => cpuUs(),
};

serveCalls<PipelineCalls>(async () => answers, ["cpu"]);

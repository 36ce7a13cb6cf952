import { defineStream } from "@mosaik/streams";
import { z } from "zod";
import type { Cluster } from "../cluster.ts";
import { viewer } from "../view/setup.ts";
import { type NumberOptions, numbers } from "./setup.ts";

/** An item that the log does not accept, so that the recording lacks it. */
export const lost = -1;

/** Starts a producer whose items all have one key, and a recorder that writes them into the log of numbers. */
export async function startLossyRecording(cluster: Cluster, options: NumberOptions = {}) {
  const Numbers = defineStream("numbers", { schema: z.number(), partitionBy: () => "key" });
  const node = await viewer(cluster);
  const log = await node.open(numbers({ ...options, schema: z.number().nonnegative() }));
  node.streams.record(Numbers, log, { unknownFields: "drop", onGap: () => {} });
  const producer = node.streams.produce(Numbers);
  return {
    /** Sends items, and leaves the recorder the time to write them. */
    async send(...values: number[]): Promise<void> {
      await producer.sendMany(values);
      await cluster.sleep(500);
    },
    /** Ends the run of the producer. */
    async end(): Promise<void> {
      await producer.close();
      await cluster.sleep(500);
    },
  };
}

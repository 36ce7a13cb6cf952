import { defineQueue } from "mosaik";
import { z } from "zod";
import { joinNetwork } from "../../data/network.ts";
import { type Place, stepNames, type Workflow, type WorkflowSide } from "../calls.ts";

const Orders = defineQueue("orders", { schema: z.enum(["plain", "sleeping"]) });

/** Opens a queue on a client of the data nodes. */
export async function openOurs(
  { secret, addresses, concurrency }: Place,
  workflow: Workflow,
): Promise<WorkflowSide> {
  const node = await joinNetwork({ secret, seeds: addresses });
  const queue = await node.open(Orders);
  if (concurrency > 0) queue.work(workflow, { steps: [...stepNames, "cooling-off"], concurrency });
  return {
    async start(kind) {
      await queue.add(kind);
    },
    async isBusy() {
      const { waiting, delayed, running, failed } = await queue.counts();
      if (failed > 0) throw new Error(`${failed} workflows have failed`);
      return waiting + delayed + running > 0;
    },
  };
}

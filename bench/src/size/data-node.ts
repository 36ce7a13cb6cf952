import { monitorEventLoopDelay } from "node:perf_hooks";
import { createNode, type Node } from "mosaik";
import type { Answers } from "../processes/calls.ts";
import { serveCalls } from "../processes/serve.ts";
import type { DataNodeCalls } from "./side.ts";

const delays = monitorEventLoopDelay({ resolution: 2 });
let node: Node | undefined;

const answers: Answers<DataNodeCalls> = {
  async open({ dir, secret, seeds }) {
    node = await createNode({
      network: "bench",
      secret,
      seeds,
      dir,
      ...(seeds.length === 0 && { founders: 1 }),
    });
    // Loading modules blocks the event loop too, but an application does that before it serves anything.
    delays.enable();
    await node.dataNode?.when.ready();
    return node.invite();
  },
  longestStallMs: async () => delays.max / 1e6,
  async close() {
    await node?.close();
    return null;
  },
};

serveCalls<DataNodeCalls>(async () => answers, ["open"]);

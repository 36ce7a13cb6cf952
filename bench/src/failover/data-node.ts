import { createNode, type Node, silentLogger } from "mosaik";
import type { Answers } from "../processes/calls.ts";
import { serveCalls } from "../processes/serve.ts";
import { type DataNodeCalls, timings } from "./calls.ts";

let node: Node | undefined;

const answers: Answers<DataNodeCalls> = {
  async open(options) {
    // A shorter search for an existing key space only makes the cluster start sooner.
    const data = { timings: { ...timings, bootstrapDelayMs: 200 } };
    node = await createNode({ ...options, log: silentLogger, tuning: { data } });
    return null;
  },
  async role() {
    const status = node?.dataNode?.spaces.get("default")?.group.status.value;
    if (status?.leader === undefined) return "none";
    if (status.members.filter(({ voting }) => voting).length < 3) return "none";
    return status.role === "leader" ? "leader" : "follower";
  },
};

serveCalls<DataNodeCalls>(async () => answers, []);

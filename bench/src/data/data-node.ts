import type { Node } from "mosaik";
import type { Answers } from "../processes/calls.ts";
import { cpuUs } from "../processes/clock.ts";
import { serveCalls } from "../processes/serve.ts";
import { type DataNodeCalls, value } from "./calls.ts";
import { joinNetwork, openTexts } from "./network.ts";

/** The entries of one `setMany` while the map is filled. */
const fillStep = 2_000;

let node: Node | undefined;

const answers: Answers<DataNodeCalls> = {
  async open({ dir, ...access }) {
    node = await joinNetwork(access, dir);
    return node.invite();
  },
  async fill({ entries }) {
    if (node === undefined) throw new Error("the node is not open");
    const map = await openTexts(node);
    for (let from = 0; from < entries; from += fillStep) {
      const length = Math.min(fillStep, entries - from);
      await map.setMany(Array.from({ length }, (_, at) => [`k${from + at}`, value] as const));
    }
    return null;
  },
  cpuUs: async () => cpuUs(),
};

serveCalls<DataNodeCalls>(async () => answers, ["cpuUs"]);

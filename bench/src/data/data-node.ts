import type { Answers } from "../processes/calls.ts";
import { cpuUs } from "../processes/clock.ts";
import { serveCalls } from "../processes/serve.ts";
import type { DataNodeCalls } from "./calls.ts";
import { joinNetwork } from "./network.ts";

const answers: Answers<DataNodeCalls> = {
  async open({ dir, ...access }) {
    const node = await joinNetwork(access, dir);
    return node.invite();
  },
  cpuUs: async () => cpuUs(),
};

serveCalls<DataNodeCalls>(async () => answers, ["cpuUs"]);

// A member of a group in a process of its own, for tests in which it dies without notice.

import { noMachine } from "@mosaik/groups";
import { fileStorage } from "@mosaik/groups/node";
import { createNode, lanTimings, parseGroupKey } from "mosaik";
import { memoryStorage } from "mosaik/advanced";
import { Counter } from "./counter.ts";

const [network = "", seed = "", groupKey = "", folder = ""] = process.argv.slice(2);

const node = await createNode({ network, seeds: [seed], listen: ["127.0.0.1:0"] });
await node.groups.join(folder === "" ? noMachine : Counter, {
  key: parseGroupKey(groupKey),
  storage: folder === "" ? memoryStorage() : fileStorage(folder),
  founders: folder === "" ? 2 : 3,
  timings: lanTimings, // as the other member has them
});

// The middle stage as a process of its own: see docs/guides/pipelines.md.
import { createNode, optionsFromEnv } from "mosaik";
import { startConverter } from "./stages.ts";

const node = await createNode({ ...optionsFromEnv({ network: "bank" }), closeOnSignals: true });
startConverter(node);
node.beforeClose(() => console.log("finishing the running payments"));

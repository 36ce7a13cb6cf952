// The first stage as a process of its own: see docs/guides/pipelines.md.
import { createNode, optionsFromEnv } from "mosaik";
import { followLog } from "./stages.ts";

const node = await createNode({ ...optionsFromEnv({ network: "bank" }), closeOnSignals: true });
await followLog(node);

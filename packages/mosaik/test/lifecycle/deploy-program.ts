// The process that `deploy.integration.test.ts` stops. Its handlers run child processes that never end by themselves.
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { setTimeout as pause } from "node:timers/promises";
import { createNode, defineQueue } from "mosaik";
import { z } from "zod";

const { seeds, closeOnSignals } = JSON.parse(process.argv[2] ?? "");
const options = { network: "deploy", listen: ["127.0.0.1:0"], mdns: false, closeOnSignals };
const node = await createNode({ ...options, seeds });
// This node has to wait for the first one, and so begins to close only after its handler has thrown.
const dataNode = await createNode({ ...options, network: "local", data: "memory" });
node.beforeClose(() => pause(100));
const Videos = defineQueue("videos", { schema: z.string() });
const retry = { attempts: 1 };

const children = Promise.withResolvers<void>();
let childCount = 0;

async function render(): Promise<never> {
  const child = spawn("sleep", ["600"]);
  if (++childCount === 3) children.resolve();
  const [, signal] = await once(child, "exit");
  throw new Error(`the child has ended by ${signal}`);
}

/** It throws before the process has seen the signal, because its child process blocks the event loop. */
async function renderBlocking(): Promise<never> {
  await children.promise;
  const { signal } = spawnSync("sh", ["-c", "echo ready; exec sleep 600"], { stdio: "inherit" });
  throw new Error(`the child has ended by ${signal}`);
}

(await node.open(Videos)).work(
  (kind, run) => {
    if (kind === "step") return run.step("render", render, { retry });
    return kind === "blocking" ? renderBlocking() : render();
  },
  { steps: ["render"], concurrency: 3 },
);
const local = await dataNode.open(Videos);
local.work(render);
await local.add("job", { retry });

import { setTimeout as sleep } from "node:timers/promises";
import type { Answers } from "../processes/calls.ts";
import { serveCalls } from "../processes/serve.ts";
import {
  type Calls,
  stepNames,
  type Workflow,
  type WorkflowKind,
  type WorkflowSide,
} from "./calls.ts";

const pendingStarts = 64;
const lookEveryMs = 10;
const thirtyDaysMs = 30 * 86_400_000;

let side: WorkflowSide | undefined;
let stepsRun = 0;

function opened(): WorkflowSide {
  if (side === undefined) throw new Error("the side is not open");
  return side;
}

const workflow: Workflow = async (kind, engine) => {
  for (const name of stepNames) {
    if (name === "pack" && kind === "sleeping") await engine.sleep("cooling-off", thirtyDaysMs);
    await engine.step(name, async () => {
      stepsRun++;
      return `${name} 0000001`;
    });
  }
};

async function start(workflows: number, kind: WorkflowKind): Promise<void> {
  let left = workflows;
  const loop = async (): Promise<void> => {
    while (left-- > 0) await opened().start(kind);
  };
  await Promise.all(Array.from({ length: pendingStarts }, loop));
}

const answers: Answers<Calls> = {
  startDataNode: async (place) => (await import("../data/network.ts")).startDataNode(place),
  open: async (place) => {
    side =
      place.side === "ours"
        ? await (await import("./sides/ours.ts")).openOurs(place, workflow)
        : await (await import("./sides/dbos.ts")).openDbos(place, workflow);
    return null;
  },
  load: async ({ workflows, kind }) => {
    await start(workflows, kind);
    while (await opened().isBusy()) await sleep(lookEveryMs);
    return null;
  },
  stepsRun: async () => {
    const count = stepsRun;
    stepsRun = 0;
    return count;
  },
  cpuMs: async () => {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1_000;
  },
  liveBytes: async () => {
    if (globalThis.gc === undefined) throw new Error("start the process with --expose-gc");
    globalThis.gc();
    // Buffers are freed only after the collection that finds them unused.
    await sleep(100);
    globalThis.gc();
    const { heapUsed, arrayBuffers } = process.memoryUsage();
    return heapUsed + arrayBuffers;
  },
};

serveCalls<Calls>(async () => answers, ["load", "startDataNode", "open"]);

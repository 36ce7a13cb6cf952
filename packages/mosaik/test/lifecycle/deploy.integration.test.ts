// Supervisors such as systemd and pm2 signal all processes of a service, also the child processes of its handlers.
import { fork } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createNode, defineQueue } from "mosaik";
import { expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";

const timeout = 120_000;
const Videos = defineQueue("videos", { schema: z.string() });
const pm2 = { NODE_APP_INSTANCE: "0" };

test.for([
  { signal: "SIGTERM", closeOnSignals: undefined, env: {}, end: "SIGTERM" },
  { signal: "SIGTERM", closeOnSignals: true, env: {}, end: 0 },
  { signal: "SIGINT", closeOnSignals: undefined, env: pm2, end: "SIGINT" },
  { signal: "SIGINT", closeOnSignals: true, env: pm2, end: 0 },
])(
  "$signal to a whole process group fails no job, with closeOnSignals: $closeOnSignals",
  { timeout },
  async ({ signal, closeOnSignals, env, end }) => {
    const options = { network: "deploy", listen: ["127.0.0.1:0"], mdns: false };
    await using node = await createNode({ ...options, data: "memory" });
    const videos = await node.open(Videos);
    const kinds = ["job", "step", "blocking"];
    for (const kind of kinds) await videos.add(kind, { id: kind, retry: { attempts: 1 } });
    const argument = JSON.stringify({ seeds: node.addresses, closeOnSignals });
    const worker = fork(join(import.meta.dirname, "deploy-program.ts"), [argument], {
      execArgv: ["--conditions=mosaik-source"],
      env: { ...process.env, DEBUG: "", ...env },
      detached: true, // It leads a process group of its own.
      silent: true,
    });
    const group = -(worker.pid ?? expect.unreachable());
    onTestFinished(() => {
      if (worker.exitCode === null && worker.signalCode === null) process.kill(group, "SIGKILL");
    });
    let output = "";
    for (const stream of [worker.stdout, worker.stderr])
      stream?.on("data", (text) => (output += text));
    await vi.waitFor(() => expect(output).toContain("ready"), timeout / 2);

    process.kill(group, signal);
    const [code, endSignal] = await once(worker, "close");
    expect(endSignal ?? code).toBe(end);
    // The job of the worker's own data node has died with it, so only the log shows that it has not failed.
    expect(output).not.toContain("failed");
    videos.work((kind, run) => (kind === "step" ? run.step("render", () => {}) : undefined), {
      steps: ["render"],
    });
    for (const id of kinds) {
      await videos.waitFor(id);
      expect(await videos.get(id)).toMatchObject({ attempt: 1, failures: 0, losses: 0 });
    }
  },
);

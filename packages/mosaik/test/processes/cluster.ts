import { fork } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createProcessReaper } from "@mosaik/testing/internal/processes";
import { createNode, type NodeOptions, type PeerId, silentLogger } from "mosaik";
import type { TestContext } from "vitest";
import type { roles } from "./roles.ts";

/** The argument of a process, as JSON. */
export interface Launch {
  readonly role: keyof typeof roles;
  readonly options: NodeOptions;
}

/** These limits only stop a test that hangs. */
export const patience = { timeout: 150_000, interval: 100 };

/** The options of a call to one process. */
export const at = (process: { readonly peer: PeerId }) => ({
  peers: ({ peer }: { readonly peer: PeerId }) => peer === process.peer,
  timeoutMs: patience.timeout,
});

/**
 * Starts a node in the process of the test, which is the seed of the processes that `start` adds. Everything ends with
 * the test. The options `own` are for this node, and `shared` are for the processes as well.
 */
export async function startCluster(
  { onTestFinished }: TestContext,
  own: Partial<NodeOptions> = {},
  shared: Partial<NodeOptions> = {},
) {
  const common = { network: "processes", listen: ["127.0.0.1:0"], mdns: false, ...shared };
  const node = await createNode({ ...common, ...own, log: silentLogger });
  const folder = mkdtempSync(join(tmpdir(), "mosaik-processes-"));
  const reaper = createProcessReaper("the processes of a test", folder);
  onTestFinished(async () => {
    await reaper.close();
    await node.close({ timeoutMs: 0 }); // nobody is left to hand anything over to
  });

  /** Resolves once the process has taken up its role. */
  async function start(role: Launch["role"], options: Partial<NodeOptions> = {}) {
    const launch: Launch = { role, options: { ...common, seeds: node.addresses, ...options } };
    const child = fork(join(import.meta.dirname, "main.ts"), [JSON.stringify(launch)], {
      execArgv: ["--conditions=mosaik-source"],
    });
    reaper.add(child.pid ?? 0);
    const exited = once(child, "exit").finally(() => reaper.remove(child.pid ?? 0));
    const notes: unknown[] = [];
    const peer = await new Promise<PeerId>((resolve, reject) => {
      child.on("message", (message: { note: unknown } | { peer: PeerId }) =>
        "note" in message ? notes.push(message.note) : resolve(message.peer),
      );
      child.once("exit", (code) => reject(new Error(`the ${role} has exited with ${code}`)));
    });
    return {
      peer,
      /** What its role has told the test so far. */
      notes,
      pause: () => void child.kill("SIGSTOP"),
      resume: () => void child.kill("SIGCONT"),
      /** Resolves with the exit code and the signal. */
      end(signal: "SIGKILL" | "SIGTERM") {
        child.kill(signal);
        return exited;
      },
    };
  }

  /** Starts a data node on disk. */
  const startDataNode = (options: Partial<NodeOptions>) =>
    start("idle", { ...options, dir: mkdtempSync(join(folder, "data-")) });

  return { node, start, startDataNode };
}

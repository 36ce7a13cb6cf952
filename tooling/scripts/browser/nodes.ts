import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { defineBrowserCommand } from "@vitest/browser-playwright";

const root = join(import.meta.dirname, "..", "..", "..");
const nodes = new Map<number, ChildProcess>();

/**
 * Starts a Node program, given by its path from the root. Returns its process id and its first line
 * of output.
 */
export const startNode = defineBrowserCommand<[path: string, args?: readonly string[]]>(
  async (_context, path, args = []) => {
    const command = ["--conditions=mosaik-source", join(root, path), ...args];
    const child = spawn(process.execPath, command, { stdio: ["pipe", "pipe", "inherit"] });
    const lines = createInterface(child.stdout);
    const [line] = await Promise.race([once(lines, "line"), once(lines, "close")]);
    if (line === undefined) throw new Error(`${path} ended before it wrote a line`);
    const pid = child.pid ?? 0;
    nodes.set(pid, child);
    return { pid, line: String(line) };
  },
);

/** Sends a signal to a program that `startNode` started, and waits until it has exited. */
export const stopNode = defineBrowserCommand<[pid: number, signal: "SIGKILL" | "SIGTERM"]>(
  async (_context, pid, signal) => {
    const child = nodes.get(pid);
    nodes.delete(pid);
    if (!child || child.exitCode !== null || child.signalCode !== null) return;
    child.kill(signal);
    await once(child, "exit");
  },
);

declare module "vitest/browser" {
  interface BrowserCommands {
    startNode(
      path: string,
      args?: readonly string[],
    ): Promise<{ readonly pid: number; readonly line: string }>;
    stopNode(pid: number, signal: "SIGKILL" | "SIGTERM"): Promise<void>;
  }
}

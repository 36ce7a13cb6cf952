import { spawn } from "node:child_process";
import { fileURLToPath } from "node:url";

/**
 * Kills child processes when this process ends, for any reason. It is returned by
 * {@link createProcessReaper}.
 */
export interface ProcessReaper {
  /** The id of the reaper's own process. */
  readonly pid: number;
  /** Registers a process to be killed when this process ends. */
  add(pid: number): void;
  /** Unregisters a process. Call this when the process has ended, because its id may be reused. */
  remove(pid: number): void;
  /**
   * Kills the registered processes now, and ends the reaper. Resolves when the reaper has exited.
   */
  close(): Promise<void>;
}

const guard = import.meta.url.endsWith(".ts") ? "./guard.ts" : "./guard.js";

/**
 * Starts a helper process that sends SIGKILL to all registered processes when this process ends.
 * This works even if this process is killed, or the registered processes are stopped.
 *
 * @param label - The name under which the reaper appears in the process list.
 * @param folder - A folder to delete at the end. Default: none.
 * @example
 * ```ts
 * import { spawn } from "node:child_process";
 * import { createProcessReaper } from "@mosaik/testing/internal/processes";
 *
 * const reaper = createProcessReaper("an example");
 * const child = spawn("sleep", ["60"]);
 * reaper.add(child.pid ?? 0);
 * await reaper.close();
 * ```
 */
export function createProcessReaper(label: string, folder = ""): ProcessReaper {
  // The reaper is detached, so that signals from the terminal do not reach it.
  const program = fileURLToPath(new URL(guard, import.meta.url));
  const child = spawn(process.execPath, [program, label, folder], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
  });
  child.stdin.on("error", () => {}); // the reaper was killed itself
  const ended = new Promise<void>((resolve) => child.once("exit", () => resolve()));
  return {
    pid: child.pid ?? 0,
    add: (pid) => void child.stdin.write(`+${pid}\n`),
    remove: (pid) => void child.stdin.write(`-${pid}\n`),
    close() {
      child.stdin.end();
      return ended;
    },
  };
}

import { type ChildProcess, spawn } from "node:child_process";
import { constants } from "node:os";
import { setTimeout as delay } from "node:timers/promises";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";

/** A running command of the user. */
export interface ChildCommand {
  /**
   * The exit code, or 128 plus the number of the signal that ended the command, as in a shell. After `end()` it also
   * waits for the subprocesses of the command.
   *
   * @throws `USAGE` if it cannot be started.
   */
  readonly exit: Promise<number>;
  /**
   * Sends SIGTERM to the command and its subprocesses, and SIGKILL if they do not exit in time. Processes that have
   * left its process group are not stopped.
   */
  end(): void;
}

/** Time between SIGTERM and SIGKILL, ms. */
const graceMs = 5_000;
/** Time between two checks whether the subprocesses of a command have exited, ms. */
const pollMs = 20;

/**
 * True on platforms where a `detached` child leads a process group, so that a signal also reaches
 * its subprocesses.
 */
const hasProcessGroups: boolean = process.platform !== "win32";

/**
 * Starts a command with the standard streams, folder and environment of this process, plus the given
 * variables.
 */
export function startCommand(
  environment: Environment,
  [program = "", ...args]: readonly string[],
  more: Readonly<Record<string, string>>,
): ChildCommand {
  const env = { ...environment.env, ...more };
  const { cwd } = environment;
  const child = spawn(program, args, { stdio: "inherit", env, cwd, detached: hasProcessGroups });
  const watchdog = startWatchdog(child);
  let killing: NodeJS.Timeout | undefined;
  let isKilled = false;
  const closed = new Promise<number>((resolve, reject) => {
    child.once("error", (cause: NodeJS.ErrnoException) => {
      const message = `${program} cannot be run: ${cause.code}`;
      reject(new CliError("USAGE", message, { cause }));
    });
    child.once("close", (code, signal) =>
      resolve(signal === null ? (code ?? 1) : 128 + constants.signals[signal]),
    );
  });
  return {
    exit: closed.finally(async () => {
      // A shell exits at once on SIGTERM, while the program that it has started may still be cleaning up.
      while (killing !== undefined && !isKilled && signalAll(child, 0)) await delay(pollMs);
      clearTimeout(killing);
      watchdog?.kill("SIGKILL");
    }),
    end: () => {
      if (!signalAll(child, "SIGTERM")) return;
      killing ??= setTimeout(() => {
        isKilled = true;
        signalAll(child, "SIGKILL");
      }, graceMs).unref();
    },
  };
}

/**
 * Signals a command and its subprocesses, and returns false if none is left. Signal 0 only checks
 * whether they exist.
 */
function signalAll(child: ChildProcess, signal: NodeJS.Signals | 0): boolean {
  if (child.pid === undefined) return false;
  if (!hasProcessGroups) return child.kill(signal);
  try {
    return process.kill(-child.pid, signal);
  } catch {
    return false; // the group is empty, or the rest of it belongs to another user
  }
}

/**
 * Starts a shell that kills the process group of a command when this process dies, even by SIGKILL. The shell waits
 * for the end of its input, a pipe that the operating system then closes.
 */
function startWatchdog({ pid }: ChildProcess): ChildProcess | undefined {
  if (pid === undefined || !hasProcessGroups) return undefined;
  const watchdog = spawn("/bin/sh", ["-c", `read _; kill -s KILL -- -${pid}`], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
  });
  return watchdog.on("error", () => {}); // a container without a shell must still run its command
}

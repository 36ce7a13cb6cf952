import { spawn } from "node:child_process";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";

/** A running command of the user. */
export interface ChildCommand {
  /**
   * The exit code, or 1 if a signal ended the command.
   *
   * @throws `USAGE` if it cannot be started.
   */
  readonly exit: Promise<number>;
  /** Sends SIGTERM, and SIGKILL if the command does not exit in time. */
  end(): void;
}

/** Time between SIGTERM and SIGKILL, ms. */
const graceMs = 5_000;

/**
 * Starts a command with the terminal, folder and environment of this process, plus the given
 * variables.
 */
export function startCommand(
  environment: Environment,
  [program = "", ...args]: readonly string[],
  more: Readonly<Record<string, string>>,
): ChildCommand {
  const env = { ...environment.env, ...more };
  const child = spawn(program, args, { stdio: "inherit", env, cwd: environment.cwd });
  const exit = new Promise<number>((resolve, reject) => {
    child.once("error", (cause: NodeJS.ErrnoException) => {
      const message = `${program} cannot be run: ${cause.code}`;
      reject(new CliError("USAGE", message, { cause }));
    });
    child.once("close", (code) => resolve(code ?? 1));
  });
  return {
    exit,
    end: () => {
      child.kill("SIGTERM");
      setTimeout(() => child.kill("SIGKILL"), graceMs).unref();
    },
  };
}

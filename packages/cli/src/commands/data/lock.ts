import { isMosaikError } from "@mosaik/primitives";
import { onAbort } from "@mosaik/primitives/internal";
import type { JoinFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError, Exit, exitCodes } from "../../errors.ts";
import { withNode } from "../../network/join.ts";
import { notice } from "../../output/printer.ts";
import { startCommand } from "../node/child-command.ts";

/** Options of `lock`. The times are in milliseconds. */
export type LockFlags = JoinFlags & {
  readonly space?: string | undefined;
  readonly wait?: number | undefined;
  readonly lease?: number | undefined;
};

/**
 * Runs a command while this process holds a lock, and exits with the command's exit code. The fencing token is in
 * `MOSAIK_FENCING_TOKEN`. If the lock is lost, the command is stopped.
 */
export async function runLocked(
  environment: Environment,
  name: string,
  command: readonly string[],
  options: LockFlags,
): Promise<void> {
  const { wait: waitMs = Number.POSITIVE_INFINITY, lease: leaseMs, space } = options;
  let exitCode: number = exitCodes.failed;
  // Ctrl-Z would suspend only this process, and the command would go on without the lock.
  const ignore = (): void => {};
  await withNode(environment, options, async ({ node, signal }) => {
    notice(environment, options, `waiting for the lock '${name}'`);
    const lock = await node
      .lock(name, { waitMs, leaseMs, space, signal })
      .catch((cause: unknown) => {
        if (!isMosaikError(cause, "TIMEOUT")) throw cause;
        const hint = "see who holds it: mosaik data locks";
        throw new CliError("TIMEOUT", `the lock '${name}' is held by another process`, {
          cause,
          hint,
        });
      });
    process.on("SIGTSTP", ignore);
    try {
      notice(environment, options, `holding the lock '${name}' with token ${lock.token}`);
      const variables = { MOSAIK_FENCING_TOKEN: String(lock.token) };
      const running = startCommand(environment, command, variables);
      // After Ctrl-C the lock stays held until the command has really ended.
      using _stopping = onAbort(AbortSignal.any([lock.signal, signal]), running.end);
      exitCode = await running.exit;
      if (!lock.signal.aborted) return;
      throw new CliError("LEASE_LOST", "the lock was lost while the command was running", {
        hint: "check the data nodes with mosaik data status, then run this again",
      });
    } finally {
      process.off("SIGTSTP", ignore);
      await lock.release();
    }
  });
  throw new Exit(exitCode);
}

import { discovery } from "@mosaik/discovery";
import { type Elections, elections, groups, parseGroupKey } from "@mosaik/groups";
import { composeNode, diagnostics } from "@mosaik/transport";
import type { JoinFlags } from "../config/options.ts";
import { readSecret } from "../config/secrets.ts";
import type { Environment } from "../environment.ts";
import { CliError, Exit } from "../errors.ts";
import type { BaseInit } from "../network/join.ts";
import { type CliNode, withCustomNode } from "../network/join.ts";
import { startCommand } from "../node/child-command.ts";
import { notice } from "../output/printer.ts";

/** Options of `groups lock`. */
export type LockOptions = JoinFlags & {
  readonly groupKey?: string | undefined;
  readonly groupKeyFile?: string | undefined;
  readonly groupKeyEnv?: string | undefined;
  readonly founders?: number | undefined;
};

type LockNode = CliNode & { readonly elect: Elections };

/**
 * Runs a command while this process holds the lock, that is, while it leads the election of that name.
 * The token is in `MOSAIK_FENCING_TOKEN`. Exits with the exit code of the command. If the lock is
 * lost, the command is stopped.
 */
export async function lock(
  environment: Environment,
  name: string,
  command: readonly string[],
  options: LockOptions,
): Promise<void> {
  const { groupKey: text, groupKeyFile: file, groupKeyEnv: env, founders } = options;
  const secret = await readSecret(environment, { text, file, env });
  const defaults = { listen: "for-peers" } as const;
  await withCustomNode(
    environment,
    options,
    startLockNode,
    async ({ node, signal, deadline }) => {
      const ended = new AbortController();
      const expire = (): void => ended.abort(deadline.reason);
      if (options.timeout !== undefined) deadline.addEventListener("abort", expire);
      notice(environment, options, `waiting for the lock '${name}'`);
      const code = await node.elect(
        name,
        async ({ signal: held, token }) => {
          deadline.removeEventListener("abort", expire);
          notice(environment, options, `holding the lock '${name}' in term ${token}`);
          const variables = { MOSAIK_FENCING_TOKEN: String(token) };
          try {
            const running = startCommand(environment, command, variables);
            held.addEventListener("abort", running.end, { once: true });
            const exit = await running.exit;
            if (held.aborted && !signal.aborted) throw lockLost();
            return exit;
          } catch (error) {
            ended.abort(error); // the command runs once
            throw error;
          }
        },
        {
          signal: AbortSignal.any([signal, ended.signal]),
          ...(secret !== undefined && { key: parseGroupKey(secret) }),
          ...(founders !== undefined && { founders }),
        },
      );
      throw new Exit(code);
    },
    defaults,
  );
}

function startLockNode(init: BaseInit): Promise<LockNode> {
  return composeNode({
    ...init,
    services: {
      discovery: discovery(),
      diagnostics: diagnostics(),
      groups: groups(),
      elect: elections(),
    },
  });
}

function lockLost(): CliError {
  const message = "the lock was lost while the command was running";
  return new CliError("LEASE_LOST", message, {
    hint: "run it again: it starts once it has the lock",
  });
}

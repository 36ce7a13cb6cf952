import { ChangeQueueAction } from "@mosaik/collections";
import type { ActFlags } from "../config/options.ts";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";
import { inspectToWrite } from "../network/inspect.ts";
import { withNode } from "../network/join.ts";
import { confirm } from "../output/confirm.ts";
import { Printer } from "../output/printer.ts";
import { findQueue, readQueues } from "./show.ts";

/** A change of a queue. Without keys, `retry` means all failed jobs. */
export interface QueueChange {
  readonly kind: "retry" | "remove" | "pause" | "drain" | "resume";
  readonly keys: readonly string[];
}

/** Changes a queue or some of its jobs, and prints the number of changed jobs. */
export async function changeQueue(
  environment: Environment,
  name: string,
  { kind, keys }: QueueChange,
  options: ActFlags,
): Promise<void> {
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    const queue = findQueue(await readQueues(environment, options, session), name);
    if (kind === "remove")
      await confirm(environment, options, `remove ${countOf(keys.length)} from '${queue.name}'?`);
    await using inspection = await inspectToWrite(environment, options, session, queue.peer);
    const input = { queue: queue.id, kind, ...(keys.length > 0 && { keys: [...keys] }) };
    let total = 0;
    for (;;) {
      const { count } = await inspection.act(ChangeQueueAction, input, {
        signal: session.deadline,
      });
      total += count;
      // Dead letters are sent back in parts. Those that fail again meanwhile are left for the next time.
      if (kind !== "retry" || keys.length > 0 || count === 0 || total >= queue.failed) break;
    }
    const isMode = kind !== "retry" && kind !== "remove";
    const text = isMode ? `${queue.name}: ${modes[kind]}` : `${countOf(total)} ${changed[kind]}`;
    const facts = isMode ? { mode: modes[kind] } : { count: total };
    printer.one({ queue: queue.id, ...facts }, () => [[{ text }]]);
    if (!isMode && keys.length > 0 && total === 0)
      throw new CliError("NOT_FOUND", `'${queue.name}' has no ${nouns[kind]} with these keys`);
  });
}

const countOf = (count: number): string => `${count} ${count === 1 ? "job" : "jobs"}`;
const modes = { pause: "paused", drain: "draining", resume: "running" } as const;
const changed = { retry: "sent back", remove: "removed" } as const;
const nouns = { retry: "failed jobs", remove: "jobs" } as const;

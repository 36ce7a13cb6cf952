import { isMosaikError, jsonCodec } from "@mosaik/primitives";
import { z } from "zod";
import { defineQueue, type Queue } from "../../../../src/jobs/index.ts";

/** A queue that declares no result, and takes any JSON or no value at all. */
export const Webhooks = defineQueue("webhooks", { schema: z.unknown(), codec: jsonCodec });

/** Values that must reach the handler as they are. */
export const ordinaryValues: readonly unknown[] = [
  undefined,
  { constructor: "Example Works", prototype: true },
  { prototype: { constructor: null } },
];

/** Results that `jsonCodec` cannot store, because of their type, their size or a key. */
export const unstorableResults: readonly unknown[] = [
  new Map([[1, 2]]),
  "x".repeat(300_000),
  { constructor: { prototype: 1 } },
];

/** Runs a job with one of these values and one of these results, and returns the violations. */
export async function checkOrdinaryJob(
  queue: Queue<unknown>,
  value: unknown,
  result: unknown,
): Promise<string[]> {
  const violations: string[] = [];
  const job = await queue.add(value);
  const worker = queue.work((received) => {
    if (JSON.stringify(received) !== JSON.stringify(value))
      violations.push(`the value ${JSON.stringify(value)} has changed on its way to the handler`);
    return result;
  });
  const answer = await queue.waitFor(job).catch((error: unknown) => error);
  await worker.close();
  if (!isMosaikError(answer, "UNREADABLE_VALUE"))
    violations.push(`the wait for a result that cannot be stored has ended with ${answer}`);
  const ended = await queue.get(job.id);
  if (ended?.state !== "completed" || ended.unreadable === undefined)
    violations.push("a job whose result cannot be stored has not completed with the reason");
  return violations;
}

/** Two releases of a queue, of which the second has nested defaults. Each call has defaults of its own. */
export function defineMails() {
  const recipients = z.object({ to: z.array(z.string()) }).default({ to: [] });
  const schema = z.object({ recipients }).prefault({});
  return {
    Former: defineQueue("mails", { schema: z.unknown() }),
    Current: defineQueue("mails", { schema }),
  };
}

/** Runs jobs of the former release with a handler that changes their defaults, and returns the violations. */
export async function checkDefaults(
  former: Queue<unknown>,
  current: Pick<Queue<{ recipients: { to: string[] } }>, "work">,
): Promise<string[]> {
  const violations: string[] = [];
  const worker = current.work(({ recipients: { to } }, { id }) => {
    if (to.length > 0) violations.push(`the default of job ${id} has the data of job ${to}`);
    to.push(id);
  });
  for (const value of [{}, undefined, {}]) await former.waitFor(await former.add(value));
  await worker.close();
  return violations;
}

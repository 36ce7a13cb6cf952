import { PermanentError } from "@mosaik/primitives";
import { z } from "zod";
import { defineSignal, type Queue, type Step } from "../../../src/jobs/index.ts";
import type { Cluster } from "../../cluster.ts";

/** A signal with the name of whoever has approved. */
export const Approval = defineSignal("approval", { schema: z.string() });

/** Waits until a job is in a state. */
export async function untilState(
  queue: Queue<number>,
  cluster: Cluster,
  id: string,
  state: string,
) {
  while ((await queue.get(id))?.state !== state) await cluster.sleep(20);
}

/** The names and states of the steps of a job. */
export async function timeline(
  queue: Queue<number>,
  id: string,
  earlier = false,
): Promise<string[]> {
  return (await queue.steps(id, { earlier })).map(({ name, state }) => `${name} ${state}`);
}

/** A step that fails for good. */
export function refuse(): never {
  throw new PermanentError("refused");
}

/** A step that succeeds in its second attempt. */
export function failOnce({ attempt }: Step): number {
  if (attempt === 1) throw new Error("503");
  return attempt;
}

/** Lets one task run at a time, like `p-limit`. */
export function createLimiter() {
  let last: Promise<unknown> = Promise.resolve();
  return <Value>(task: () => Promise<Value>): Promise<Value> => {
    const result = last.then(task);
    last = result.catch(() => {});
    return result;
  };
}

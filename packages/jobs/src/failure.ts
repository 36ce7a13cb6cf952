import { queueLimits } from "@mosaik/keyspace/queue";
import { summarizeValue } from "@mosaik/primitives";

/**
 * An error that ends the retries of a job. If a handler throws it, the job becomes a dead letter at once.
 *
 * @example
 * ```ts
 * import { createNode, defineQueue, PermanentError } from "mosaik";
 * import { z } from "zod";
 *
 * await using node = await createNode({ network: "shop", data: "memory" });
 * const mails = await node.open(defineQueue("mails", { schema: z.string() }));
 * mails.work((address) => {
 *   if (!address.includes("@")) throw new PermanentError(`${address} is not an address`);
 * });
 * const job = await mails.add("ann");
 * await mails.waitFor(job).catch((error) => console.log(error.code)); // JOB_FAILED
 * ```
 */
export class PermanentError extends Error {
  override name = "PermanentError";
}

/** Whether a thrown value is a {@link PermanentError}, which may come from another copy of this package. */
export function isPermanent(thrown: unknown): boolean {
  try {
    return (
      thrown instanceof PermanentError ||
      (thrown instanceof Error && thrown.name === "PermanentError")
    );
  } catch {
    return false; // a proxy or a getter that throws
  }
}

/** The most errors that are described, among a thrown error, its causes and the members of an `AggregateError`. */
const errorsMax = 8;

/** Describes whatever a handler has thrown, as text that can be stored. It never throws. */
export function describeFailure(thrown: unknown): string {
  const pending = [{ label: "", value: thrown }];
  const parts: string[] = [];
  for (const { label, value } of pending) {
    if (parts.length >= errorsMax) break;
    try {
      if (!(value instanceof Error)) {
        const text = typeof value === "string" ? value : undefined;
        parts.push(label + (text || summarizeValue(value, queueLimits.errorLength)));
        continue;
      }
      // The stack was written when the error was created, and lacks later changes to its name or message.
      const stack = String(value.stack ?? "");
      const title = String(value);
      parts.push(label + (stack.includes(title) ? stack : `${title}\n${stack}`));
      if (value.cause !== undefined) pending.push({ label: "Caused by: ", value: value.cause });
      const members = value instanceof AggregateError ? value.errors.slice(0, errorsMax) : [];
      for (const member of members) pending.push({ label: "Including: ", value: member });
    } catch {
      parts.push(`${label}a value that cannot be inspected`);
    }
  }
  // Each error gets its share, so that a long stack does not push out the cause.
  const share = Math.floor(queueLimits.errorLength / parts.length) - 1;
  return parts
    .map((part) => part.slice(0, share))
    .join("\n")
    .toWellFormed();
}

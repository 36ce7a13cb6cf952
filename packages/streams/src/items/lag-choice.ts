import { checkInteger, checkOptions } from "@mosaik/primitives/internal";
import { sampleIntervalMaxMs } from "../config.ts";
import type { Subscribe } from "../wire.ts";
import { parsePath } from "./field-path.ts";

/**
 * What happens while a consumer is slower than a producer. Skipped items are reported as gaps.
 * The choice holds whatever the producer's schema or `version`.
 *
 * - `"latest"`: The consumer gets the newest item each time it has read an item.
 * - `{ latestBy: "symbol" }`: The consumer gets the newest item for each value of that field, which
 *   may be a path such as `"venue.name"`. Items without the field share one key. If the newest
 *   items of all keys exceed the producer's `lag` limits, the producer drops the oldest. This is
 *   **data loss**: both ends log a warning, and the gap has a `reason`.
 * - `{ sample: { everyMs: 100 } }`: Like `"latest"`, but the consumer gets at most one item per
 *   interval. The interval is 1 to 3,600,000 milliseconds.
 * - `"drop-oldest"`, `"disconnect"`, `"wait"`: See {@link LagOptions.policy}. `"wait"` delays the
 *   producer's other consumers, so the producer must allow it with {@link LagOptions.allowWait}.
 *
 * With `latestBy`, the producer by default holds up to 65,536 keys and 64 MiB for a consumer.
 */
export type LagChoice<Item = unknown> =
  | "latest"
  | "drop-oldest"
  | "disconnect"
  | "wait"
  | { readonly latestBy: unknown extends Item ? string : FieldOf<Item> }
  | { readonly sample: { readonly everyMs: number } };

type FieldOf<Item> = (Item extends object ? keyof Item & string : never) | `${string}.${string}`;

/** A {@link LagChoice} in a `subscribe` message. */
type EncodedLagChoice = NonNullable<Subscribe["lag"]>;

/**
 * Encodes a choice for producers.
 *
 * @throws `RangeError` if it is unknown, or if `everyMs` is not an integer from 1 to 3,600,000.
 */
export function encodeLagChoice(choice: LagChoice): EncodedLagChoice {
  if (typeof choice === "object") checkOptions("lag", choice, { latestBy: true, sample: true });
  if (typeof choice === "object" && "latestBy" in choice) {
    const { latestBy: key } = choice;
    if (typeof key !== "string") {
      throw new TypeError(
        `lag.latestBy must be the name of a field, such as "symbol", got ${typeof key}`,
      );
    }
    checkInteger("the length of lag.latestBy", key.length, 1, 128);
    parsePath(key);
    return { policy: "latest", key };
  }
  if (typeof choice === "object" && "sample" in choice) {
    checkOptions("lag.sample", choice.sample, { everyMs: true });
    const { everyMs } = choice.sample;
    checkInteger("lag.sample.everyMs", everyMs, 1, sampleIntervalMaxMs);
    return { policy: "latest", everyMs };
  }
  if (["latest", "drop-oldest", "disconnect", "wait"].includes(choice)) return { policy: choice };
  const allowed = '"latest", "drop-oldest", "disconnect", "wait", { latestBy } or { sample }';
  throw new RangeError(`unknown lag policy ${JSON.stringify(choice)}: expected ${allowed}`);
}

/**
 * True if the consumer gets only the newest items, and asks for more only after it has read them.
 */
export function isConflating(choice: EncodedLagChoice | undefined): boolean {
  return choice?.policy === "latest";
}

/** Formats a choice for diagnostics. */
export function formatLagChoice({ policy, key, everyMs }: EncodedLagChoice): string {
  if (key !== undefined) return `latest by ${key}`;
  return everyMs === undefined ? policy : `latest every ${everyMs} ms`;
}

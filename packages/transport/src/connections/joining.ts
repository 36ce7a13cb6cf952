import {
  type Clock,
  condition,
  type ErrorCode,
  type ErrorDetail,
  MosaikError,
  type Watch,
} from "@mosaik/primitives";
import { Deadline, every } from "@mosaik/primitives/internal";
import { refusalCheckMs } from "../config.ts";
import type { DialAttempt } from "../diagnostics/sections.ts";

/** Refusals by a peer, which say more than "unreachable". The most specific is first. */
const refusals: readonly (readonly [ErrorCode, ErrorDetail])[] = [
  ["WRONG_NETWORK", "different-network"],
  ["WRONG_NETWORK", "wrong-secret"],
  ["NOT_ALLOWED", "not-admitted"],
  ["INCOMPATIBLE", "peer-version"],
  ["OVERLOADED", "no-capacity"],
];

/**
 * Returns the most informative error among the last failed dials, or `undefined` if no dial has
 * failed.
 */
export function dialFailure(
  dials: Readonly<Record<string, readonly DialAttempt[]>>,
): MosaikError | undefined {
  const failed = Object.values(dials).flatMap((attempts) =>
    attempts.slice(-1).filter(({ ok }) => !ok),
  );
  if (failed.length === 0) return undefined;
  for (const [code, detail] of refusals) {
    const found = failed.find((attempt) => attempt.detail === detail);
    if (found !== undefined) return new MosaikError(code, found.reason ?? detail, { detail });
  }
  const reasons = new Set(failed.map(({ reason }) => reason ?? "unknown reason"));
  return new MosaikError("UNAVAILABLE", [...reasons].join("; "), { detail: "unreachable" });
}

/**
 * Waits until a node has joined its network.
 *
 * @throws a `MosaikError` that explains the failure after `withinMs`, or as soon as every seed
 * has refused the node, or the reason of `signal` if it aborts.
 */
export async function joinWithin(init: {
  readonly withinMs: number;
  readonly clock: Clock;
  /** The services that say when they can work with other nodes. */
  readonly ready: readonly Watch<boolean>[];
  readonly dials: () => Readonly<Record<string, readonly DialAttempt[]>>;
  /** The error of a seed, if all of them refuse the node. */
  readonly refusal: () => MosaikError | undefined;
  readonly signal: AbortSignal;
}): Promise<void> {
  const message = `no seed answered within ${init.withinMs} ms`;
  using deadline = new Deadline(init.clock, init.withinMs, {
    signal: init.signal,
    reason: () =>
      dialFailure(init.dials()) ??
      new MosaikError("UNAVAILABLE", message, { detail: "unreachable" }),
  });
  const refused = new AbortController();
  const stopChecking = every(init.clock, refusalCheckMs, () => {
    const refusal = init.refusal();
    if (refusal !== undefined) refused.abort(refusal);
  });
  const signal = AbortSignal.any([deadline.signal, refused.signal]);
  try {
    for (const ready of init.ready) await condition(ready, (is) => is, { signal });
  } finally {
    stopChecking();
  }
}

import type { RegisterInput } from "@mosaik/testing";
import type { PorcupineOperation } from "./porcupine.ts";

/** An operation of a client and its outcome. Times are in ms of one clock. */
export interface Act {
  /** Unlike that of any other. */
  readonly operation: number;
  readonly client: number;
  readonly key: number;
  readonly input: RegisterInput;
  readonly calledAt: number;
  readonly outcome:
    | { readonly kind: "acknowledged"; readonly returnedAt: number; readonly value: number }
    /** It was said that it was not carried out, and never will be. */
    | { readonly kind: "refused" }
    | { readonly kind: "unknown" };
}

/** An act as Porcupine takes it. A register starts at 0, which is `null` there. */
export function forPorcupine({ client, key, input, calledAt, outcome }: Act): PorcupineOperation {
  const holding = (value: number) => ({ [`register-${key}`]: value === 0 ? null : value });
  const call = { client, name: input.kind, calledAt };
  if (outcome.kind === "refused") return { ...call, returnedAt: calledAt, outcome: "failed" };
  const writes = input.kind === "read" ? {} : holding(input.value);
  if (outcome.kind === "unknown") {
    const reads = input.kind === "swap" ? holding(input.expected) : {};
    return { ...call, outcome: "unknown", reads, writes };
  }
  // Every reply is the value that the register had before.
  const { returnedAt, value } = outcome;
  const hasFailed = input.kind === "swap" && value !== input.expected;
  return {
    ...call,
    returnedAt,
    outcome: hasFailed ? "failed" : "ok",
    reads: holding(value),
    writes,
  };
}

import { isMosaikError } from "@mosaik/primitives";

/** Overwrites every number in a value. */
export function spoil(value: unknown): void {
  if (value instanceof Map) value.forEach(spoil);
  if (typeof value !== "object" || value === null) return;
  for (const [key, item] of Object.entries(value)) {
    if (typeof item === "number") Reflect.set(value, key, 1_000_000);
    else spoil(item);
  }
}

/** Lets the errors pass that faults and halts cause. */
export function tolerate(error: unknown): undefined {
  const codes = [
    "CLOSED",
    "HALTED",
    "INCOMPATIBLE",
    "NO_QUORUM",
    "UNKNOWN_OUTCOME",
    "TIMEOUT",
    "UNAVAILABLE",
  ];
  if (!isMosaikError(error) || !codes.includes(error.code)) throw error;
}

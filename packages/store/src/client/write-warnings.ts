import type { Logger } from "@mosaik/primitives";
import type { EngineCall } from "../engine/operation.ts";

/** Logs the warnings that the operations of a write have about their outputs. */
export function logWarnings(
  log: Logger,
  calls: readonly EngineCall[],
  outputs: readonly unknown[],
): void {
  for (let at = 0; at < calls.length; at++) {
    const { collection, operation, input } = calls[at] as EngineCall; // the index is in range
    const warning = operation.access === "write" && operation.warning?.(input, outputs[at]);
    if (warning) log.warn(warning.message, { collection: collection.name, ...warning.facts });
  }
}

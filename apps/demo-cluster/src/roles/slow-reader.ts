import { setTimeout as pause } from "node:timers/promises";
import { anyOf, flowOf, Telemetry } from "../contract.ts";
import type { RoleContext, Work } from "./role.ts";

/** It rests this long after each reading: sensors together send some hundred times as much. */
const restMs = 500;

/** Size of its receive window for each sensor: about ten readings. */
const windowBytes = 4_096;

/** Consumes readings much more slowly than they arrive, until the supervisor tells it to hurry. */
export function slowReader({ node, reporter }: RoleContext): Work {
  const awake = new AbortController();
  const readings = node.streams.consume(Telemetry, {
    peers: anyOf(flowOf(Telemetry).from),
    tuning: { windowBytes },
  });
  void reporter.follow(readings, async () => {
    if (awake.signal.aborted) return;
    await pause(restMs, undefined, { signal: awake.signal }).catch(() => {});
  });
  return { hurry: () => awake.abort(), close: () => awake.abort() };
}

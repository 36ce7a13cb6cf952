import { setTimeout as pause } from "node:timers/promises";
import { anyOf, flowOf, Pace, Telemetry } from "../contract.ts";
import { inBackground } from "../shared-data.ts";
import type { RoleContext, Work } from "./role.ts";

/** At first it rests this long after each reading: sensors together send some hundred times as much. */
const firstRestMs = 500;

/** Size of its receive window for each sensor: about ten readings. */
const windowBytes = 4_096;

/** Consumes readings much more slowly than they arrive, until a message on the topic `demo.pace` changes its pace. */
export function slowReader({ node, reporter, name }: RoleContext): Work {
  let restMs = firstRestMs;
  const subscribed = node.topics.subscribe(Pace, name, {
    onMessage: ({ value }) => {
      restMs = value.restMs;
    },
  });
  inBackground(node, subscribed);
  const closed = new AbortController();
  const readings = node.streams.consume(Telemetry, {
    peers: anyOf(flowOf(Telemetry).from),
    tuning: { windowBytes },
  });
  void reporter.follow(readings, async () => {
    if (restMs > 0) await pause(restMs, undefined, { signal: closed.signal }).catch(() => {});
  });
  return { close: () => closed.abort() };
}

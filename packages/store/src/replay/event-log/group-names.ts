import type { EngineRef } from "../../engine/operation.ts";
import { companionOf, companionSeparator } from "../../engine/spaces/names.ts";

/** The queue of a consumer group, which is a companion of its log. */
export function groupRef<Log extends EngineRef>(
  log: Log,
  group: string,
): Omit<EngineRef, "space"> & Pick<Log, "space"> {
  return companionOf(log, { name: group, kind: "queue", codec: log.codec });
}

/** Splits the name of a queue into those of its log and its group. Returns `undefined` for an ordinary queue. */
export function parseGroupName(queue: string): { log: string; group: string } | undefined {
  const at = queue.indexOf(companionSeparator);
  return at < 0 ? undefined : { log: queue.slice(0, at), group: queue.slice(at + 1) };
}

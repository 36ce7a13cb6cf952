/**
 * How a job stores its list of steps, and the names that it is bound to without having their records.
 *
 * These are records of its step log, which the data nodes keep like any other. Each is a sleep without a time, so it never
 * ends, takes no sequence, and holds up no replay. No step begins with `undo:`, so no compensation has such a name.
 *
 * | name | output |
 * |---|---|
 * | `undo:undo:steps` | the list, or nothing if the list consists of the names of the earlier records |
 * | `undo:undo:steps:` number | the list of a worker that lacks some of the job's names, and has continued the job |
 * | `undo:undo:has:` name | nothing |
 *
 * @module
 */

import { decodeKey, encodeKey, encodeKeyPrefix } from "../../engine/encoding/key-format.ts";
import type { Key } from "../../engine/table.ts";
import { undoPrefix } from "./define-signal.ts";
import type { StepChange } from "./operations/step-report.ts";
import type { StepNames } from "./step-names.ts";

const prefix = undoPrefix + undoPrefix;
const keyPrefix = encodeKeyPrefix(prefix);
const narrowerPrefix = `${prefix}steps:`;
const narrowerKeyPrefix = encodeKeyPrefix(narrowerPrefix);
const markPrefix = `${prefix}has:`;

/** The name of the record with the job's list. */
export const listKey: Key = encodeKey(`${prefix}steps`);

/** Whether a record is a list or a mark, which applications never see. */
export function isListRecord(key: Key): boolean {
  return key.startsWith(keyPrefix);
}

/** Stores a list. Without one, the job's list consists of the names of the records that it has by then. */
export function listChange(names: StepNames | undefined): StepChange {
  return { name: listKey, kind: "sleep", state: "waiting", output: names?.encoded };
}

/** Whether a record has the list of a worker that lacks some of the job's names. */
export function isNarrowerList(key: Key): boolean {
  return key.startsWith(narrowerKeyPrefix);
}

/** Stores the list of a worker that lacks some of the job's names. `number` counts the earlier such lists. */
export function narrowerListChange(number: number, names: StepNames): StepChange {
  return { ...listChange(names), name: encodeKey(narrowerPrefix + number) };
}

/** Stores a mark, which counts as a record of a name. */
export function markChange(name: string): StepChange {
  return { name: encodeKey(markPrefix + name), kind: "sleep", state: "waiting" };
}

/** The name that a worker has to list for a record. It is `undefined` for a list, a compensation and a loose signal. */
export function nameToList(key: Key): string | undefined {
  const name = decodeKey(key);
  if (typeof name !== "string") return undefined;
  if (name.startsWith(markPrefix)) return name.slice(markPrefix.length);
  return name.startsWith(undoPrefix) ? undefined : name;
}

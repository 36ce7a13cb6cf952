// What people want to know about a worker. It never changes, so it lies outside the record that each report rewrites,
// and it outlives the worker, so that a job has to store only the number of the worker that has run it.

import { type Layout, layout } from "@mosaik/primitives/internal";
import { counterKey, type Key, type ReadonlyTable, type Table } from "../../../../engine/table.ts";
import { counterLayout } from "../../../../items/fields.ts";
import { queueLimits } from "../limits.ts";
import { queueKeys } from "./queue-keys.ts";

/** Who a worker is. */
export interface WorkerProfile {
  /** The name of its node, as `node.nameOf` returns it. The worker has chosen it. */
  readonly name: string;
  /** The id of its node. */
  readonly peer: string;
  /** The `concurrency` that it was started with. */
  readonly concurrency: number;
  /** When it registered, in milliseconds since 1970. */
  readonly sinceMs: number;
}

/** The fields of a {@link WorkerProfile}. */
export const profileFields: {
  readonly [Name in keyof WorkerProfile]: Layout<WorkerProfile[Name]>;
} = {
  name: layout.text(queueLimits.workerNameLength),
  peer: layout.text(),
  concurrency: layout.uint(1, queueLimits.concurrency),
  sinceMs: counterLayout,
};

const profileLayout: Layout<WorkerProfile> = layout.struct(profileFields);
const formerLayout = layout.list(counterLayout);

/** Stores the profile of a worker that joins. */
export function storeProfile(table: Table, worker: number, profile: WorkerProfile): void {
  table.put(profileKey(worker), layout.encode(profileLayout, profile));
}

/** The profile of a worker, unless too many others have left since it has. */
export function readProfile(table: ReadonlyTable, worker: number): WorkerProfile | undefined {
  const entry = table.get(profileKey(worker));
  return entry && layout.decode(profileLayout, entry.value);
}

/** Notes that a worker has left, and makes room by deleting the profile of the worker that left first. */
export function retireProfile(table: Table, worker: number): void {
  if (table.get(profileKey(worker)) === undefined) return;
  const entry = table.get(queueKeys.formerWorkers);
  const former = [...(entry ? layout.decode(formerLayout, entry.value) : []), worker];
  for (const forgotten of former.splice(0, former.length - queueLimits.formerWorkers))
    table.delete(profileKey(forgotten));
  table.put(queueKeys.formerWorkers, layout.encode(formerLayout, former));
}

function profileKey(worker: number): Key {
  return queueKeys.profile + counterKey(worker);
}

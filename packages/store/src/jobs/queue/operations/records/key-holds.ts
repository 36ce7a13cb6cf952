/**
 * A run that is aborted loses its job at once, but its handler may go on writing. So it keeps a hold on its key. So
 * does a run that ends or sleeps while the function of a step goes on after its timeout.
 *
 * 1. A hold ends when the worker says that the handler has returned.
 * 2. Otherwise it expires one lease period after the worker has confirmed the abort, or has lost its lease. Until then
 *    it has no expiry, because the handler may not even have been told to stop.
 * 3. A client that changes the jobs of a key in several writes can hold that key too. Its hold always has an expiry.
 *
 * @module
 */
import { type Layout, layout } from "@mosaik/primitives/internal";
import { keyLayout } from "../../../../engine/operation.ts";
import {
  counterKey,
  counterKeyBytes,
  type Entry,
  type Key,
  prefixRange,
  readCounter,
  type Table,
} from "../../../../engine/table.ts";
import { counterLayout } from "../../../../items/fields.ts";
import type { QueueExtension } from "../extension.ts";
import type { JobRecord } from "./job-record.ts";
import type { KeyLines } from "./key-lines.ts";
import type { QueueHead } from "./queue-head.ts";
import { queueKeys } from "./queue-keys.ts";
import type { QueueWorkers } from "./workers.ts";

/** What holds need of the write that they are a part of. */
interface HoldsHost {
  readonly table: Table;
  readonly context: { readonly now: number; nextToken(): number };
  readonly head: QueueHead;
  readonly keys: KeyLines;
  readonly workers: QueueWorkers;
  readonly extensions: readonly QueueExtension[];
}

/** What is known about the handler of an aborted run. `unaware`: its worker may not have heard of the abort. */
export type HandlerState = "unaware" | "stopping" | "gone";

const holdLayout: Layout<{ readonly key: Key; readonly leaseMs: number }> = layout.struct({
  key: keyLayout,
  leaseMs: counterLayout,
});

/** Lets the run of a running job keep the job's key, if it has one, whatever becomes of the job. */
export function holdKey(queue: HoldsHost, { key, worker, token }: JobRecord): void {
  if (key === null) return;
  const entryKey = holdsOf(worker) + counterKey(token);
  const { leaseMs, hasLeft } = queue.workers.get(worker);
  // A worker that has left got the holds for all its handlers at that moment.
  if (hasLeft || queue.table.get(entryKey) !== undefined) return;
  queue.table.put(entryKey, layout.encode(holdLayout, { key, leaseMs }));
  queue.keys.countHold(key, 1);
}

/** Keeps the jobs of a key from starting for a time. It renews the hold `token` if that has not expired, and returns the token that is valid. */
export function holdForClient(
  { table, context, keys }: HoldsHost,
  key: Key,
  token: number | undefined,
  leaseMs: number,
): number {
  const value = layout.encode(holdLayout, { key, leaseMs });
  const held = token === undefined ? undefined : table.get(clientHold(token));
  const isHeld = held !== undefined && layout.decode(holdLayout, held.value).key === key;
  const valid = isHeld && token !== undefined ? token : context.nextToken();
  table.put(clientHold(valid), value, context.now + leaseMs);
  if (!isHeld) keys.countHold(key, 1);
  return valid;
}

/** Ends a hold of {@link holdForClient}, unless it has expired. */
export function endClientHold(queue: HoldsHost, token: number): void {
  const entry = queue.table.get(clientHold(token));
  if (entry === undefined) return;
  endHold(queue, entry);
  queue.table.delete(clientHold(token));
}

/** Ends the holds of a worker, or starts their time. It has at most one for each assignment and each stuck handler. */
export function reviewHolds(
  queue: HoldsHost,
  worker: number,
  stateOf: (token: number, isExpiring: boolean) => HandlerState,
): void {
  const { table, head, context } = queue;
  if (head.keys.holds === 0) return;
  for (const [entryKey, entry] of [...table.scan(prefixRange(holdsOf(worker)))]) {
    const isExpiring = entry.expiresAt !== 0;
    const state = stateOf(readCounter(entryKey, 1 + counterKeyBytes), isExpiring);
    if (state === "gone") {
      endHold(queue, entry);
      table.delete(entryKey);
    } else if (state === "stopping" && !isExpiring) {
      const { leaseMs } = layout.decode(holdLayout, entry.value);
      table.put(entryKey, entry.value, context.now + leaseMs);
    }
  }
}

/** Frees the key of a hold whose entry has expired, or is being deleted. */
export function endHold({ keys, extensions }: HoldsHost, { value }: Entry): void {
  const { key } = layout.decode(holdLayout, value);
  keys.countHold(key, -1);
  for (const extension of extensions) extension.holdEnded?.(key);
}

/** No worker has the number 0. */
function clientHold(token: number): Key {
  return holdsOf(0) + counterKey(token);
}

function holdsOf(worker: number): Key {
  return queueKeys.hold + counterKey(worker);
}

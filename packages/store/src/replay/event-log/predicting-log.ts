import { inBatches } from "@mosaik/primitives/internal";
import type { CollectionDefinition } from "../../client/definition.ts";
import { getBounds } from "../../engine/bound-operations.ts";
import { boundOf } from "../../engine/bounds.ts";
import { encodeKey } from "../../engine/encoding/key-format.ts";
import { call } from "../../engine/operation.ts";
import type { Key } from "../../engine/table.ts";
import type { EventLogDefinition } from "./define-event-log.ts";
import type { EventOptions } from "./event-api.ts";
import { logLimits } from "./operations/limits.ts";
import { checkIds, findIds } from "./operations/log-operations.ts";

/** An event log inside a transaction that has to know before its commit which events are duplicates. */
interface PredictingLog<Input> {
  /** Appends events, and returns for each whether it is new. A transaction may call it only once for a log. */
  appendMany(
    events: readonly (EventOptions & { readonly value: Input })[],
  ): Promise<{ readonly isNew: boolean }[]>;
}

/**
 * Derives a definition for `tx.open` whose appends tell their outcomes, as the HTTP gateway needs to store its response in
 * the same commit. Ids then cost a read and can cause a conflict, which is why an ordinary transaction does not do this.
 */
export function predictingLog<Input>(
  log: EventLogDefinition<unknown, Input>,
): CollectionDefinition<unknown, PredictingLog<Input>> {
  const withoutHandleTypes: Omit<typeof log, symbol> = log;
  return {
    ...withoutHandleTypes,
    createTransactionHandle: (transaction, client) => ({
      appendMany: async (events) => {
        const handle = log.createTransactionHandle(transaction, client);
        for (const { value, ...options } of events) await handle.append(value, options);
        const ids = events.map(({ id }) => (id === undefined ? undefined : encodeKey(id)));
        const taken = new Set<Key>();
        const distinct = new Set(ids.filter((id) => id !== undefined));
        for (const batch of inBatches(distinct, { itemsMax: logLimits.batchEvents })) {
          const found = await transaction.readLatest(call(log, findIds, batch));
          const answers = batch.map((id, at) => [id, found[at] === true] as const);
          transaction.require(call(log, checkIds, answers));
          for (const [id, isTaken] of answers) if (isTaken) taken.add(id);
        }
        // An id that occurs twice in the list is a duplicate the second time, unless the log remembers no ids.
        const repeats = distinct.size < ids.filter((id) => id !== undefined).length;
        const stored = repeats
          ? await transaction.readLatest(call(log, getBounds, null))
          : undefined;
        const windowMs = boundOf(log.kind, (stored ?? log).bounds, "duplicateWindowMs");
        return ids.map((id) => {
          const isNew = id === undefined || !taken.has(id);
          if (id !== undefined && windowMs > 0) taken.add(id);
          return { isNew };
        });
      },
    }),
  };
}

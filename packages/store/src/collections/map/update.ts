import { MosaikError } from "@mosaik/primitives";
import {
  abortable,
  checkOptions,
  checkType,
  copyValue,
  Deadline,
  type OptionNames,
} from "@mosaik/primitives/internal";
import { type Executor, KeyspaceClient } from "../../client/client.ts";
import { runTransaction } from "../../client/transaction/transaction.ts";
import { transactionTimeoutMs } from "../../config.ts";
import { describePlace } from "../../engine/encoding/errors.ts";
import type { Values } from "../../engine/encoding/values.ts";
import { type CollectionRef, call } from "../../engine/operation.ts";
import { lifetimeOf, type TtlOptions, ttlOptions } from "../collection/options.ts";
import { encodeToFit, type Slot } from "../collection/remote-values.ts";
import { getValue, swapEntry } from "./operations.ts";

/** Options of `update`. Without `ttlMs`, the entry keeps its TTL. */
export interface UpdateOptions<Value> extends TtlOptions {
  /** The value that the callback gets if there is no entry. Default: the call fails with `NOT_FOUND`. */
  readonly initial?: Value | undefined;
  /**
   * How long all attempts together may take, in milliseconds. Inside a transaction, only the limit
   * of the transaction applies. Default: 30 seconds.
   */
  readonly timeoutMs?: number | undefined;
}

const updateOptions: OptionNames<UpdateOptions<unknown>> = {
  ...ttlOptions,
  initial: true,
  timeoutMs: true,
};

/** Carries out `update` of a map or a cell, which is documented there. */
export async function updateValue<Value>(
  executor: Executor,
  { collection, values }: { readonly collection: CollectionRef; readonly values: Values<Value> },
  slot: Slot,
  change: (value: Value) => unknown,
  options: UpdateOptions<Value> = {},
): Promise<Value> {
  checkType("the callback of update()", "a function", change, typeof change === "function");
  checkOptions("update()", options, updateOptions);
  const { initial, signal, timeoutMs = transactionTimeoutMs } = options;
  if (!(timeoutMs > 0)) {
    throw new RangeError(`timeoutMs of update() must be above 0, got ${timeoutMs}`);
  }
  const lifetime = lifetimeOf(collection.name, options, "keep");
  const { encoded, key } = slot;
  const place = { collection: collection.name, field: "value", key };

  const readAndWrite = async (transaction: Executor): Promise<Value> => {
    const stored = await transaction.run(call(collection, getValue, encoded), { signal });
    if (stored === undefined && initial === undefined) {
      const message = `${describePlace(place)} does not exist, so update() has written nothing; to create it, pass the option initial`;
      throw new MosaikError("NOT_FOUND", message, { data: place });
    }
    // The callback may change its argument, and may run again.
    const current = copyValue(stored ? values.decode(stored, key) : initial) as Value; // a copy has the same type
    const changed = await change(current);
    // A schema with a default would turn a forgotten `return` into that default.
    checkType("the result of update()'s callback", "the new value", changed, changed !== undefined);
    const own = encodeToFit(collection.name, values, slot, changed);
    const next = stored ? values.keepUnknownFields(stored, own, key) : own;
    const swap = { key: encoded, expected: stored ?? null, next, lifetime };
    if (await transaction.run(call(collection, swapEntry, swap), { signal }))
      return values.decode(own, key);
    throw new TypeError(
      `${describePlace(place)} was changed by another call of the transaction while update() was running, so ` +
        "update() has written nothing; await each call that writes this key before you make the next",
    );
  };

  return inTurn(executor, JSON.stringify([collection.name, encoded]), async (turn) => {
    if (!(executor instanceof KeyspaceClient)) {
      if (turn !== undefined) await turn;
      return readAndWrite(executor);
    }
    const { clock } = executor.context;
    const endMs = clock.monotonic() + timeoutMs;
    if (turn !== undefined) {
      const message = `${describePlace(place)} was not updated, because this node's earlier updates of it took more than ${timeoutMs} ms; start fewer at once, or raise timeoutMs`;
      const reason = () =>
        new MosaikError("TIMEOUT", message, { detail: "no-effect", data: place });
      using deadline = new Deadline(clock, timeoutMs, { signal, reason });
      await abortable(turn, deadline.signal);
    }
    const definition = {
      ...collection,
      createHandle: () => undefined,
      createTransactionHandle: (transaction: Executor) => () => readAndWrite(transaction),
    };
    const leftMs = Math.max(1, Math.round(endMs - clock.monotonic()));
    return runTransaction(executor, (tx) => tx.open(definition)(), { signal, timeoutMs: leftMs });
  });
}

/** For each client and each attempt of a transaction, the end of the last pending update of each entry. */
const lastUpdates = new WeakMap<Executor, Map<string, Promise<void>>>();

/**
 * Lines up the updates of one entry. On a client they would otherwise conflict with each other, and in a transaction
 * they would all read the same value.
 *
 * @param update - gets a promise for the end of the earlier updates, if there are any.
 */
function inTurn<Value>(
  executor: Executor,
  entry: string,
  update: (turn: Promise<void> | undefined) => Promise<Value>,
): Promise<Value> {
  const last = lastUpdates.get(executor) ?? new Map<string, Promise<void>>();
  lastUpdates.set(executor, last);
  const turn = last.get(entry);
  const result = update(turn);
  // An update that has given up waiting must not let its successor overtake the others.
  const end = Promise.allSettled([turn, result]).then(() => {
    if (last.get(entry) === end) last.delete(entry);
  });
  last.set(entry, end);
  return result;
}

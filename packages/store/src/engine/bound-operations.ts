import { MosaikError } from "@mosaik/primitives";
import { layout } from "@mosaik/primitives/internal";
import {
  areValidBounds,
  type Bounds,
  boundsLayout,
  configuredLayout,
  entriesOf,
  raisedBounds,
  type StoredBounds,
} from "./bounds.ts";
import {
  type AnyOperation,
  defineRead,
  defineWrite,
  type EngineRef,
  noInput,
  type ReadOperation,
  type WriteOperation,
} from "./operation.ts";
import { isConsumerGroup, need, needToOpen } from "./rights.ts";
import type { Signature } from "./signature.ts";

const storedLayout = layout.optional(
  layout.struct({ bounds: boundsLayout, configured: configuredLayout }),
);

/** Reads the bounds of a collection. The output is `undefined` if no definition has created it yet. */
export const getBounds: ReadOperation<null, StoredBounds | undefined> = defineRead({
  name: "bounds.get",
  keysOf: () => [],
  // No single grant for a log includes another, and the grant for a consumer group does not even name the log.
  needs: (_input, { collection }) =>
    collection.kind === "event-log" ? [] : [needToOpen(collection)],
  input: noInput,
  output: storedLayout,
  run: (_table, _input, context, collection) => context.boundsOf(collection),
});

/** The signature of {@link raiseBounds}. */
export const raiseBoundsSignature: Signature<Bounds, StoredBounds | undefined> = {
  name: "bounds.raise",
  keysOf: () => [],
  input: boundsLayout,
  output: storedLayout,
};

/** Stores those bounds of a definition that keep more, and returns the bounds from before. */
export const raiseBounds: WriteOperation<Bounds, StoredBounds | undefined> = defineWrite({
  ...raiseBoundsSignature,
  // A node that may only add could otherwise make a queue or a log fill the key space with the data of others.
  needs: (_input, { collection }) => [
    need(collection, collection.kind === "queue" ? "work" : "write"),
  ],
  allowance: "always",
  run: (_table, stated, context, collection) => {
    checkBounds(collection, stated);
    const before = context.boundsOf(collection);
    if (before === undefined) return undefined;
    const bounds = { ...before.bounds, ...raisedBounds(collection.kind, before, stated) };
    context.setBounds(collection, { ...before, bounds });
    return before;
  },
});

/** The signature of {@link configureBounds}. */
export const configureBoundsSignature: Signature<Bounds, void> = {
  name: "bounds.configure",
  input: boundsLayout,
  output: layout.nothing,
};

/** Sets some bounds for good. It is never refused for lack of room, because it is a way to make room. */
const configureBounds: WriteOperation<Bounds, void> = defineWrite({
  ...configureBoundsSignature,
  needs: "manage",
  allowance: "always",
  run: (table, given, context, collection) => {
    checkBounds(collection, given);
    if (!context.has(collection)) {
      const message = "it does not exist, so nothing was configured; create it with node.open()";
      throw new MosaikError("NOT_FOUND", message);
    }
    const before = context.boundsOf(collection) ?? { bounds: collection.bounds, configured: [] };
    const names = entriesOf(given).map(([name]) => name);
    context.setBounds(collection, {
      bounds: { ...before.bounds, ...given },
      configured: [...new Set([...before.configured, ...names])],
    });
    context.kindNamed(collection.kind).configured?.(table, context, collection);
  },
});

/** The operations of every kind that has bounds. */
export const boundWrites: readonly AnyOperation[] = [raiseBounds, configureBounds];

function checkBounds(collection: EngineRef, bounds: Bounds): void {
  if (isConsumerGroup(collection)) {
    const message =
      "it is a consumer group, which keeps its dead letters until somebody discards them, so nothing was configured; configure its log instead";
    throw new MosaikError("REJECTED", message, { data: { reason: "consumer-group" } });
  }
  if (!areValidBounds(collection.kind, bounds))
    throw new MosaikError("INVALID_VALUE", `a ${collection.kind} cannot have these settings`);
}

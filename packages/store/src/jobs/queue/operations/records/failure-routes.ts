/**
 * Where a queue sends the notices of its failures. Both queues store the route, and keep these rules:
 *
 * 1. The target exists, in the space of the source. It can be neither dropped nor moved on its own, so a notice never
 *    has to wait for it.
 * 2. No queue is both a source and a target, so a notice never causes another.
 *
 * @module
 */
import { MosaikError, superjsonCodec } from "@mosaik/primitives";
import { type Layout, layout } from "@mosaik/primitives/internal";
import {
  collectionLayout,
  definedCollectionLayout,
  defineWrite,
  type EngineRef,
  type WriteContext,
  type WriteOperation,
} from "../../../../engine/operation.ts";
import { isConsumerGroup, need, textOf } from "../../../../engine/rights.ts";
import {
  type Key,
  noValue,
  prefixRange,
  type ReadonlyTable,
  type Table,
  take,
  textKey,
} from "../../../../engine/table.ts";
import { deadlineMsLayout } from "./fields.ts";
import { queueKeys } from "./queue-keys.ts";

/** The route of a queue's failure notices. */
export interface FailureRoute {
  readonly source: string;
  readonly target: EngineRef;
  /** The `totalTimeoutMs` in the definition of the target. */
  readonly deadlineMs?: number | undefined;
  /** The `interrupted` that a definition of the target has stated last. */
  readonly interrupted?: "retry" | "fail" | undefined;
}

const routeLayout: Layout<FailureRoute> = layout.struct({
  source: layout.text(),
  target: collectionLayout,
  deadlineMs: layout.optional(deadlineMsLayout),
  interrupted: layout.optional(layout.oneOf(["retry", "fail"])),
});

/**
 * Sets the route of a queue, or ends it. The target is created if it does not exist. The stored deadline stays if
 * `deadlineMs` is omitted, and `null` removes it.
 */
export const routeFailures: WriteOperation<
  {
    readonly target: EngineRef;
    readonly deadlineMs?: number | null | undefined;
    readonly interrupted?: "retry" | "fail" | undefined;
  } | null,
  void
> = defineWrite({
  name: "queue.route-failures",
  needs: (route, { collection }) => [
    need(collection, "manage"),
    // The right to add is not enough, because a route keeps its target from being dropped or moved.
    ...(route === null ? [] : [need(route.target, "manage")]),
  ],
  // A process that makes this call when it starts may be the one that would drain a full key space.
  allowance: "reserve",
  input: layout.nullable(
    layout.struct({
      target: layout.checked(
        definedCollectionLayout,
        ({ kind, codec }) => kind === "queue" && codec === superjsonCodec.id,
      ),
      deadlineMs: layout.optional(layout.nullable(deadlineMsLayout)),
      interrupted: layout.optional(layout.oneOf(["retry", "fail"])),
    }),
  ),
  output: layout.nothing,
  run: (table, route, context, source) => {
    if (route === null) return endRoute(table, context);
    const stored = readFailureRoute(table);
    const { target, deadlineMs = stored?.deadlineMs, interrupted = stored?.interrupted } = route;
    if (stored !== undefined && stored.target.name !== target.name) {
      const message = `it sends its failure notices to "${stored.target.name}", so nothing was changed; call sendFailuresTo(null) first`;
      throw new MosaikError("REJECTED", message, { data: { reason: "failure-notices" } });
    }
    if (isConsumerGroup(source) || isConsumerGroup(target)) {
      const message = "a consumer group can neither send nor receive failure notices";
      throw new MosaikError("REJECTED", message, { data: { reason: "consumer-group" } });
    }
    table.put(
      queueKeys.failureRoute,
      layout.encode(routeLayout, {
        source: source.name,
        target,
        deadlineMs: deadlineMs ?? undefined,
        interrupted,
      }),
    );
    context.table(target).put(sourceKey(source.name), noValue);
    for (const queue of [source, target]) refuseChain(context.table(queue), queue);
  },
});

/** Reads the route of a queue that sends failure notices. */
export function readFailureRoute(table: ReadonlyTable): FailureRoute | undefined {
  const entry = table.get(queueKeys.failureRoute);
  return entry && layout.decode(routeLayout, entry.value);
}

/** The names of the first queues that send their failure notices to a queue. */
export function readFailureSources(table: ReadonlyTable, limit: number): string[] {
  const prefix = queueKeys.failureSource;
  return take(table, prefixRange(prefix), limit).map(([key]) => textOf(key.slice(prefix.length)));
}

/** Ends the route of a queue that is being dropped. @throws `REJECTED` if the queue is a target. */
export function dropFailureRoute(table: Table, context: WriteContext): void {
  const [source] = readFailureSources(table, 1);
  if (source === undefined) return endRoute(table, context);
  const message =
    `it receives the failure notices of "${source}", so it was not dropped; ` +
    "call sendFailuresTo(null) on that queue first, or drop that queue";
  throw new MosaikError("REJECTED", message, { data: { reason: "failure-notices", source } });
}

function endRoute(table: Table, context: WriteContext): void {
  const route = readFailureRoute(table);
  if (route === undefined) return;
  table.delete(queueKeys.failureRoute);
  context.table(route.target).delete(sourceKey(route.source));
}

function refuseChain(table: ReadonlyTable, { name }: EngineRef): void {
  if (readFailureRoute(table) === undefined || readFailureSources(table, 1).length === 0) return;
  const message =
    `"${name}" would both send and receive failure notices, which could go round in a circle, so nothing was ` +
    "changed; a notice that fails stays in its queue as a dead letter";
  throw new MosaikError("REJECTED", message, { data: { reason: "failure-notices" } });
}

function sourceKey(name: string): Key {
  return queueKeys.failureSource + textKey(name);
}

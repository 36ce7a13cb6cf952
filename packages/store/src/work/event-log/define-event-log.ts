import { type Codec, isMosaikError, type Schema, type SchemaOption } from "@mosaik/primitives";
import {
  checkDefineArguments,
  checkInteger,
  checkOptions,
  checkSchemas,
  checkType,
  inSpan,
  type OptionNames,
} from "@mosaik/primitives/internal";
import type { KeyspaceClient, WaitOptions } from "../../client/client.ts";
import {
  type CollectionDefinition,
  checkCollectionName,
  type TransactionExecutor,
} from "../../client/definition.ts";
import { type CollectionRef, call } from "../../engine/operation.ts";
import { checkNoSeparator, type SpaceOptions, spaceIn } from "../../engine/spaces/names.ts";
import { duplicateWindowMsDefault } from "../jobs/config.ts";
import { queueLimits } from "../jobs/queue/operations/limits.ts";
import { withSpanContext } from "../jobs/spans.ts";
import type { EventOptions } from "./event-api.ts";
import { EventFormat, eventOptions } from "./event-format.ts";
import { EventLog } from "./event-log.ts";
import { logLimits } from "./operations/limits.ts";
import type { LogRetention } from "./operations/log-layout.ts";
import { appendEvents, getRetention, setRetention } from "./operations/log-operations.ts";

/** Options of {@link defineEventLog}. */
export interface EventLogOptions<Value, Input = Value> extends SpaceOptions {
  /** The schema of the events, from any Standard Schema library. */
  readonly schema: SchemaOption<Value, Input>;
  /** The codec of the events. All nodes must use the same codec. Default: superjson. */
  readonly codec?: Codec | undefined;
  /**
   * How much the log keeps. An event is removed as soon as it exceeds either limit, even if a
   * consumer group has not come to it yet. The retention of the node that has opened the log last
   * applies. Default: everything is kept, and a full key space refuses further appends.
   */
  readonly retain?: LogRetention | undefined;
  /**
   * How long after an event was appended with an `id` a repetition appends nothing, in
   * milliseconds. Each such id leaves a small record for this time, which counts against the quota.
   * Default: one hour.
   */
  readonly duplicateWindowMs?: number | undefined;
}

/** An event log inside a transaction, as returned by `tx.open`. */
export interface TransactionEventLog<Input> {
  /**
   * Appends an event if, and only if, the transaction commits. Its offset is chosen at the commit,
   * so appending never causes a conflict. If the event is a duplicate, the transaction commits
   * without it.
   *
   * @throws `INVALID_VALUE` or `TOO_LARGE` for a bad value, and `TypeError` or `RangeError` for a
   * bad option.
   * @example
   * ```ts
   * const Accounts = defineMap("accounts", { schema: z.number() });
   * const Transfers = defineEventLog("transfers", { schema: z.object({ cents: z.number() }) });
   *
   * await node.transaction(async (tx) => {
   *   await tx.open(Accounts).incrementAtCommit("ann", -30);
   *   await tx.open(Transfers).append({ cents: 30 }, { key: "ann" });
   * });
   * ```
   */
  append(event: Input, options?: EventOptions): Promise<void>;
}

/** The definition of an event log, as returned by {@link defineEventLog}. Pass it to `node.open` or `tx.open`. */
export type EventLogDefinition<Value, Input = Value> = CollectionDefinition<
  EventLog<Value, Input>,
  TransactionEventLog<Input>
>;

/** The format and the retention of each definition that `defineEventLog` has made. */
export const logParts: WeakMap<
  object,
  { readonly format: EventFormat<unknown>; readonly retain: LogRetention }
> = new WeakMap();

const logOptions: OptionNames<EventLogOptions<never>> = {
  schema: true,
  codec: true,
  retain: true,
  duplicateWindowMs: true,
  space: true,
};

/**
 * Defines an event log: a sequence of events that the data nodes store in one order. Any node can
 * append to it, read it from any position, or share its events with others in a consumer group.
 *
 * A log is identified by its name alone, so releases of your application may differ in every option
 * except `codec`.
 *
 * @throws `TypeError` for an unknown option, and `RangeError` for an option that is out of range.
 * @example
 * ```ts
 * const Orders = defineEventLog("orders", {
 *   schema: z.object({ order: z.string(), type: z.enum(["created", "paid"]) }),
 *   retain: { forMs: 7 * 86_400_000 },
 * });
 *
 * const orders = await node.open(Orders);
 * orders.work("billing", (event) => console.log(event.order, event.type));
 * await orders.append({ order: "A-7", type: "paid" }, { id: "A-7:paid", key: "A-7" });
 * ```
 */
export function defineEventLog<Value, Input = Value>(
  name: string,
  options: EventLogOptions<Value, Input>,
): EventLogDefinition<Value, Input> {
  checkDefineArguments("defineEventLog", name, options, logOptions);
  checkCollectionName(name);
  checkNoSeparator("an event log", name);
  const owner = `defineEventLog("${name}")`;
  const { schema, codec, duplicateWindowMs = duplicateWindowMsDefault } = options;
  checkType(`schema of ${owner}`, "a schema", schema, schema !== undefined);
  checkSchemas(owner, options, ["schema"]);
  checkInteger("duplicateWindowMs", duplicateWindowMs, 0, queueLimits.durationMs);
  const retain = readRetention(options.retain);
  // Only the type of the schema's input is forgotten.
  const format = new EventFormat(name, schema as Schema<Value>, codec, duplicateWindowMs);
  const log = { name, kind: "event-log", codec: format.values.codecId, ...spaceIn(options) };
  const definition: EventLogDefinition<Value, Input> = {
    ...log,
    schemas: { value: schema },
    prepare: (client, options) => storeRetention(client, log, retain, options),
    createHandle: (client) => new EventLog(client, log, format, retain),
    createTransactionHandle: (transaction, client) => ({
      append: async (input, options) => {
        checkOptions("append()", options, eventOptions);
        const event = format.newEvent(input, options);
        createOnce(transaction, log, retain);
        const span = client.context.tracer?.start(format.transactionSpan);
        const appending = call(log, appendEvents, [withSpanContext(event, span)]);
        inSpan(span, () => transaction.defer(appending, logLimits.batchEvents));
      },
    }),
  };
  logParts.set(definition, { format, retain });
  return definition;
}

function readRetention(retain: LogRetention | undefined): LogRetention {
  checkOptions("retain", retain, { forMs: true, bytes: true });
  const forMs = retain?.forMs === Number.POSITIVE_INFINITY ? undefined : retain?.forMs;
  const bytes = retain?.bytes === Number.POSITIVE_INFINITY ? undefined : retain?.bytes;
  if (forMs !== undefined) checkInteger("retain.forMs", forMs, 1, queueLimits.durationMs);
  if (bytes !== undefined) checkInteger("retain.bytes", bytes, 1);
  return { forMs, bytes };
}

/** Creates the log, or changes its retention. A node without the right to do that uses the log as it is. */
async function storeRetention(
  client: KeyspaceClient,
  log: CollectionRef,
  retain: LogRetention,
  options: WaitOptions | undefined,
): Promise<void> {
  const read = () => client.run(call(log, getRetention, null), options);
  const isOwn = (stored: LogRetention | null) =>
    stored !== null && stored.forMs === retain.forMs && stored.bytes === retain.bytes;
  const stored = await read();
  if (isOwn(stored)) return;
  const trySet = async (replaces: boolean): Promise<boolean> => {
    try {
      await client.run(call(log, setRetention, { retain, replaces }), options);
      return true;
    } catch (error) {
      if (isMosaikError(error, "NOT_ALLOWED")) return false;
      throw error;
    }
  };
  // A node that may only append can still give a new log its first retention.
  if (!(await trySet(true))) await trySet(false);
  const now = await read();
  if (stored !== null && isOwn(now)) {
    const facts = { log: log.name, before: stored, now };
    client.context.log.warn(
      "this node's definition has changed the retention of an event log",
      facts,
    );
  }
  if (now === null || isOwn(now)) return;
  client.context.log.warn(
    `the event log keeps another retention than its definition has, because this node lacks the grant "manage:log:${log.name}"`,
    { log: log.name, stored: now, defined: retain },
  );
}

/** The logs that each attempt of a transaction has appended to. */
const used = new WeakMap<TransactionExecutor, Set<string>>();

/** Gives a log its retention, in case no node has opened it yet. */
function createOnce(
  transaction: TransactionExecutor,
  log: CollectionRef,
  retain: LogRetention,
): void {
  const names = used.get(transaction) ?? new Set();
  if (names.has(log.name)) return;
  used.set(transaction, names.add(log.name));
  transaction.defer(call(log, setRetention, { retain, replaces: false }));
}

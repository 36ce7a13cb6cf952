import type { Codec, Schema, SchemaOption } from "@mosaik/primitives";
import {
  checkDefineArguments,
  checkOptions,
  checkSchemas,
  checkType,
  inSpan,
  type OptionNames,
} from "@mosaik/primitives/internal";
import { boundsIn } from "../../client/bounds.ts";
import { type CollectionDefinition, checkCollectionName } from "../../client/definition.ts";
import { call } from "../../engine/operation.ts";
import { checkNoSeparator, checkSpace, type SpaceOptions } from "../../engine/spaces/names.ts";
import { withSpanContext } from "../../items/span-context.ts";
import type { EventLogSettings, EventOptions } from "./event-api.ts";
import { EventFormat, eventOptions } from "./event-format.ts";
import { EventLog } from "./event-log.ts";
import { logLimits } from "./operations/limits.ts";
import { appendEvents } from "./operations/log-operations.ts";

/** Options of {@link defineEventLog}. */
export interface EventLogOptions<Value, Input = Value> extends SpaceOptions, EventLogSettings {
  /** The schema of the events, from any Standard Schema library. */
  readonly schema: SchemaOption<Value, Input>;
  /** The codec of the events. All nodes must use the same codec. Default: superjson. */
  readonly codec?: Codec | undefined;
  /**
   * The paths of the stored fields that this schema converts on purpose, such as `"version"` or `"lines[].price"`. If it
   * reads any other field as something else, views save no checkpoint. Default: none.
   */
  readonly convertedFields?: readonly string[] | undefined;
}

/** An event log inside a transaction, as returned by `tx.open`. */
export interface TransactionEventLog<Input> {
  /**
   * Appends an event if, and only if, the transaction commits. Its offset is chosen at the commit,
   * so appending never causes a conflict. If the event is a duplicate, the transaction commits
   * without it, and logs a warning if its value differs from the original's.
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

/** The format of each definition that `defineEventLog` has made. */
export const logFormats: WeakMap<object, EventFormat<unknown>> = new WeakMap();

const logOptions: OptionNames<EventLogOptions<never>> = {
  schema: true,
  codec: true,
  convertedFields: true,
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
  const { schema, codec } = options;
  checkType(`schema of ${owner}`, "a schema", schema, schema !== undefined);
  checkSchemas(owner, options, ["schema"]);
  const bounds = boundsIn(owner, "event-log", options);
  // Only the type of the schema's input is forgotten.
  const format = new EventFormat(name, schema as Schema<Value>, codec, options.convertedFields);
  const log = {
    name,
    kind: "event-log",
    codec: format.values.codecId,
    space: checkSpace(options?.space),
    ...bounds,
  };
  const definition: EventLogDefinition<Value, Input> = {
    ...log,
    schemas: { value: schema },
    createHandle: (client) => new EventLog(client, log, format),
    createTransactionHandle: (transaction, client) => ({
      append: async (input, options) => {
        checkOptions("append()", options, eventOptions);
        const event = format.newEvent(input, options);
        const span = client.context.tracer?.start(format.transactionSpan);
        const appending = call(log, appendEvents, [withSpanContext(event, span)]);
        inSpan(span, () => transaction.defer(appending, logLimits.batchEvents));
      },
    }),
  };
  logFormats.set(definition, format);
  return definition;
}

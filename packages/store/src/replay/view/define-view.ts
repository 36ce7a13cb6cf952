import { type Codec, type PeerId, superjsonCodec } from "@mosaik/primitives";
import {
  checkDefineArguments,
  checkInteger,
  checkType,
  type OptionNames,
} from "@mosaik/primitives/internal";
import type { StreamDefinition } from "@mosaik/streams";
import type { Bounds } from "../../engine/bounds.ts";
import type { EventLogDefinition } from "../event-log/define-event-log.ts";
import type { EventInfo } from "../event-log/event-api.ts";
import { viewNameLengthMax } from "./config.ts";

/**
 * The marker that the `reduce` of a view returns to remove an entry. The next event for that key
 * starts from `initial` again.
 *
 * @example
 * ```ts
 * const Balances = defineView("balances", {
 *   from: Sales,
 *   key: (sale) => sale.city,
 *   initial: () => 0,
 *   reduce: (total, { amount }) => (total + amount === 0 ? removeEntry : total + amount),
 * });
 * ```
 */
export const removeEntry: unique symbol = /* @__PURE__ */ Symbol.for("mosaik.remove-entry");

/** What a view of a live stream is told about an item apart from its value. */
export interface ItemInfo {
  /** The node that sent the item. */
  readonly producer: PeerId;
}

/**
 * Options of {@link defineView}. `Info` is what the functions are told about an event apart from its value.
 * `Part` is what `key` and `reduce` get: an element of the result of `flatMap`, or else the event.
 * `Previous` is the type of the values of the `previous` version.
 */
export interface ViewOptions<From, Event, Value, Info, Part = Event, Previous = never> {
  /** The definition of the event log or of the stream that the view is computed from. */
  readonly from: From;
  /**
   * Splits an event into parts, so that it can change several entries. `key` and `reduce` then get a
   * copy of each part in place of the event, in order, with the `info` of the event. Parts with equal
   * keys each fold, and an empty array ignores the event. Readers see all parts of an event or none,
   * unless `initial` or `reduce` throws. Default: events are not split.
   *
   * Instances of classes are not copied, so give each part its own if `reduce` changes them.
   * Write `flatMap` above `key` and `reduce`, because TypeScript infers their types from top to bottom.
   *
   * @example
   * ```ts
   * const Revenue = defineView("revenue", {
   *   from: Sales,
   *   flatMap: ({ city, amount }) => [
   *     { row: "total", amount },
   *     { row: `city/${city}`, amount },
   *   ],
   *   key: ({ row }) => row,
   *   initial: () => 0,
   *   reduce: (total, { amount }) => total + amount,
   * });
   * ```
   */
  readonly flatMap?: (event: Event, info: Info) => readonly Part[];
  /**
   * Returns the key of the entry that an event belongs to, or `undefined` to ignore the event.
   * Default: all events go into one entry, whose key is the empty string.
   */
  readonly key?: (event: NoInfer<Part>, info: Info) => string | undefined;
  /**
   * Returns the value of an entry before its first event. If it returns a constant, each entry gets
   * its own copy, also when `reduce` returns that constant or spreads it into its result.
   */
  readonly initial: (key: string) => Value;
  /**
   * Returns the value of an entry after an event, or {@link removeEntry}. Returning `undefined` is
   * an error. The result must depend on nothing but the arguments. It may keep parts of the event,
   * and change `value` in place. It must not change an object that another entry holds, such as a
   * constant that it has assigned to both. The test kit checks that.
   *
   * The test kit sees an instance of a class through `toJSON`, or else through its public fields.
   */
  readonly reduce: (
    value: Value,
    event: NoInfer<Part>,
    info: Info,
  ) => NonNullable<Value> | (Value & null) | typeof removeEntry;
  /**
   * Lets the nodes share a checkpoint of a view of an event log, from which a node that starts
   * continues. Each version, from 0 to 65,535, has its own checkpoint, so **increase it whenever
   * `flatMap`, `key`, `initial` or `reduce` produce different keys or values**. Default: the view stores
   * nothing, and each node folds the log from its first event.
   */
  readonly version?: number;
  /**
   * The definition of an earlier version of this view, whose checkpoint this version continues from. It
   * needs {@link migrate}, the same name, the same log and a lower `version`, and may have a `previous`
   * itself. The events in that checkpoint keep the results of the earlier rules, even if the log still
   * has them. Default: a new version folds the log from its first event.
   *
   * If several versions have a checkpoint, the view takes the one that lacks the fewest of the events which the
   * retention has removed. The newest version wins a tie. Each `migrate` along the chain is applied in turn.
   *
   * @example
   * ```ts
   * const First = defineView("revenue", {
   *   from: Sales,
   *   version: 1,
   *   initial: () => 0,
   *   reduce: (total, { amount }) => total + amount,
   * });
   *
   * const Second = defineView("revenue", {
   *   from: Sales,
   *   version: 2,
   *   previous: First,
   *   migrate: (total) => ({ total, sales: 0 }),
   *   initial: () => ({ total: 0, sales: 0 }),
   *   reduce: ({ total, sales }, { amount }) => ({ total: total + amount, sales: sales + 1 }),
   * });
   * ```
   */
  readonly previous?: {
    readonly name: string;
    readonly version: number | undefined;
    readonly initial: (key: string) => Previous;
  };
  /**
   * Converts the value of an entry of the {@link previous} version. The entry keeps its key. One node
   * calls it for each entry, and stores the results for all nodes.
   */
  readonly migrate?: (value: NoInfer<Previous>, key: string) => NoInfer<Value>;
  /**
   * If true, the view goes on answering although it lacks events, and counts them in `missed`.
   * Default: false, so it stops with `EVENTS_MISSED`. Items of a recorded stream that never reached
   * the log count in `missed` too, but stop no view.
   */
  readonly acceptPartial?: boolean;
  /**
   * The codec for the values in checkpoints, and for copying values that contain instances of
   * classes. If it does not restore a value as it is, the view saves no checkpoint, which
   * becomes a problem of its node, and a value that needs it to be copied cannot be read. Default: superjson, which
   * restores neither two references to one object nor an object without a prototype.
   *
   * An entry may hold one `Date` twice, but a checkpoint restores two dates, so do not change such a date in place.
   */
  readonly codec?: Codec<Value> | Codec; // the second keeps a codec for any value from making the entries `unknown`
}

/** Describes how to reduce events to one value per key. Created by {@link defineView}. */
export interface ViewDefinition<From, Event, Value, Info, Part = Event>
  extends Required<
      Omit<
        ViewOptions<From, Event, Value, Info, Part>,
        "version" | "flatMap" | "codec" | "previous" | "migrate"
      >
    >,
    Pick<ViewOptions<From, Event, Value, Info, Part>, "flatMap"> {
  readonly name: string;
  readonly version: number | undefined;
  readonly codec: Codec<Value>;
  /** @internal */
  readonly migration?: ViewMigration;
}

/** @internal How a view continues an earlier version. */
interface ViewMigration {
  readonly previous: VersionedView<unknown>;
  migrate(value: unknown, key: string): unknown;
}

/** @internal The definition of a view of an event log that has checkpoints. */
export type VersionedView<Value> = LogViewDefinition<unknown, Value> & { readonly version: number };

/** The definition of a view of an event log. */
export type LogViewDefinition<Event, Value, Part = Event> = ViewDefinition<
  EventLogDefinition<Event, never>,
  Event,
  Value,
  EventInfo,
  Part
>;

/** The definition of a view of a live stream. */
export type StreamViewDefinition<Item, Value, Part = Item> = ViewDefinition<
  StreamDefinition<Item, never>,
  Item,
  Value,
  ItemInfo,
  Part
>;

type ViewOptionName = keyof ViewOptions<never, never, never, never>;

/**
 * The type of the parts until it is inferred, by the names of the given options. TypeScript checks a `key` or `reduce`
 * that has annotations before it looks into a `flatMap` that has none, and only `never` passes that first check.
 */
type DefaultPart<Event, Given> = "flatMap" extends Given ? never : Event;

/**
 * An event log or a stream. Only a log has a `kind`. The compiler can infer that even from a generic source, whereas
 * it could not decide a condition on the whole source.
 */
type ViewSource<Event, Kind> = (
  | EventLogDefinition<Event, never>
  | StreamDefinition<Event, never>
) & {
  readonly name: string;
  readonly kind?: Kind;
};

/** What the functions of a view learn about each event or item of its source. */
type InfoOf<Kind> = Kind extends "stream" ? ItemInfo : EventInfo;

const viewOptions: OptionNames<ViewOptions<never, never, never, never>> = {
  from: true,
  flatMap: true,
  key: true,
  initial: true,
  reduce: true,
  version: true,
  previous: true,
  migrate: true,
  acceptPartial: "boolean",
  codec: true,
};

/**
 * Defines a materialized view, which reduces an event log to one value per key. A definition starts
 * nothing: pass it to {@link Views.fold}. The view is the same on every node at the same offset.
 *
 * A view of a live stream needs no data node. It folds the items of different producers in order of
 * arrival, so nodes agree only if `reduce` does not depend on that order. It needs `acceptPartial: true`,
 * because it cannot know what a producer has sent that has ended or cannot be reached. For an exact
 * result, record the stream into an event log, and fold that.
 *
 * @param name - The name that identifies the view in the network, 1 to 100 characters.
 * @throws `TypeError` if an option is unknown or missing, or if the log has a retention and the view
 * has neither a `version` nor `acceptPartial`, or if `previous` is not an earlier version of this view.
 * `RangeError` if the name or the version is out of range.
 * @example
 * ```ts
 * const LargestSale = defineView("largest-sale", {
 *   from: Sales,
 *   key: (sale) => sale.city,
 *   initial: () => 0,
 *   reduce: (largest, sale) => Math.max(largest, sale.amount),
 * });
 *
 * const largestSale = node.views.fold(LargestSale);
 * ```
 */
export function defineView<
  Event,
  Value,
  Given extends ViewOptionName = never,
  Part = DefaultPart<Event, Given>,
  Kind extends string = "stream",
  Previous = never,
>(
  name: string,
  options: ViewOptions<ViewSource<Event, Kind>, Event, Value, InfoOf<Kind>, Part, Previous> & {
    readonly [Name in Given]?: unknown;
  } & NoInfer<Kind extends "stream" ? { readonly acceptPartial: true } : unknown> &
    NoInfer<
      [Previous] extends [never] ? unknown : { readonly version: number; readonly migrate: unknown }
    >,
): Kind extends "stream"
  ? StreamViewDefinition<Event, Value, Part>
  : LogViewDefinition<Event, Value, Part>;
export function defineView<From, Event, Value, Info, Part>(
  name: string,
  options: Omit<ViewOptions<From, Event, Value, Info, Part>, "previous" | "migrate">,
): ViewDefinition<From, Event, Value, Info, Part> {
  checkDefineArguments("defineView", name, options, viewOptions);
  if (name.length === 0 || name.length > viewNameLengthMax || !name.isWellFormed()) {
    throw new RangeError(
      `the name of a view must be well-formed text of 1 to ${viewNameLengthMax} characters, got ${name.length}`,
    );
  }
  const {
    from,
    flatMap,
    key = () => "",
    initial,
    reduce,
    version,
    acceptPartial = false,
  } = options;
  const expected = "a definition made by defineEventLog() or defineStream()";
  checkType(`from of the view "${name}"`, expected, from, isEventLog(from) || isStream(from));
  const splitting = flatMap === undefined ? {} : { flatMap };
  for (const [option, value] of Object.entries({ ...splitting, key, initial, reduce }))
    checkType(`${option} of the view "${name}"`, "a function", value, typeof value === "function");
  if (version !== undefined) checkInteger("the version of a view", version, 0, 0xffff);
  const codec = (options.codec ?? superjsonCodec) as Codec<Value>; // the result of `reduce` must fit it
  if (isStream(from) && !acceptPartial) {
    throw new TypeError(
      `the view "${name}" needs acceptPartial: true, because a view of a live stream cannot know whether it has all items; ` +
        "for an exact result, record the stream into an event log, and fold that",
    );
  }
  const source = from as { readonly name: string; readonly bounds?: Bounds }; // a log or a stream, as checked above
  const view = { from: source, version, acceptPartial };
  const refusal = retentionRefusal(view, source.bounds);
  if (refusal !== undefined) throw new TypeError(`the view "${name}" is refused: ${refusal}`);
  const migration = readMigration(name, options, source);
  const rules = { ...splitting, key, initial, reduce };
  return { name, from, version, acceptPartial, ...rules, codec, ...(migration && { migration }) };
}

function readMigration(
  name: string,
  options: { readonly version?: number; readonly previous?: unknown; readonly migrate?: unknown },
  from: { readonly name: string },
): ViewMigration | undefined {
  const { version, previous, migrate } = options;
  if (previous === undefined && migrate === undefined) return undefined;
  const refuse = (reason: string) => new TypeError(`the view "${name}" ${reason}`);
  if (previous === undefined) throw refuse("has migrate, so it needs previous");
  if (!isEventLog(from))
    throw refuse("cannot have previous, because a view of a stream has no checkpoint");
  const isView =
    typeof previous === "object" && previous !== null && "reduce" in previous && "name" in previous;
  checkType(
    `previous of the view "${name}"`,
    "a definition made by defineView()",
    previous,
    isView,
  );
  const earlier = previous as VersionedView<unknown>; // the following checks refuse any other view
  if (migrate === undefined)
    throw refuse("has previous, so it needs migrate to convert the value of each entry");
  checkType(`migrate of the view "${name}"`, "a function", migrate, typeof migrate === "function");
  if (earlier.name !== name)
    throw refuse(`needs a previous version with the same name, got "${earlier.name}"`);
  if (!isEventLog(earlier.from) || earlier.from.name !== from.name)
    throw refuse(
      `needs a previous version of the log "${from.name}", got one of "${earlier.from.name}"`,
    );
  if (version === undefined || !(earlier.version < version)) {
    throw refuse(
      `needs a higher version than its previous version, got ${version ?? "none"} after ${earlier.version ?? "none"}`,
    );
  }
  return { previous: earlier, migrate: migrate as ViewMigration["migrate"] }; // a function, as checked above
}

/** What decides whether a view can do with a log that has a retention. */
type RetentionNeeds = Pick<
  ViewDefinition<{ readonly name: string }, never, never, never>,
  "from" | "version" | "acceptPartial"
>;

/** Whether a view can begin only while its log has all its events. */
export function needsWholeLog({ version, acceptPartial }: RetentionNeeds): boolean {
  return version === undefined && !acceptPartial;
}

/** Whether a log with these bounds ever removes events. */
export function hasRetention(bounds: Bounds | undefined): boolean {
  return Number.isFinite(bounds?.["retain.forMs"]) || Number.isFinite(bounds?.["retain.bytes"]);
}

/** Says why a view cannot be folded from a log with these bounds, or returns `undefined` if it can. */
export function retentionRefusal(
  view: RetentionNeeds,
  bounds: Bounds | undefined,
): string | undefined {
  if (!hasRetention(bounds) || !needsWholeLog(view)) return undefined;
  return (
    `its log "${view.from.name}" has a retention, so a node that starts later would lack the oldest events; ` +
    "give the view a version, with which the nodes share a checkpoint, or acceptPartial: true"
  );
}

/** Whether a value is the definition of an event log. */
export function isEventLog(from: unknown): boolean {
  return typeof from === "object" && from !== null && "kind" in from && from.kind === "event-log";
}

function isStream(from: unknown): boolean {
  return typeof from === "object" && from !== null && "previous" in from;
}

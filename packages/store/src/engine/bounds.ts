/**
 * The settings by which a collection discards or refuses data: its retention, its duplicate window, its limit and
 * `keepHighest`. Each is a number that keeps more the higher it is, and `Infinity` means that there is no bound.
 *
 * They are stored in the inventory, and change in only three ways:
 *
 * 1. Every write carries what its definition states, and the write that creates the collection stores that.
 * 2. A definition may later raise a bound, unless it has been configured. It can neither lower nor remove it.
 * 3. `configure` sets any value.
 *
 * @module
 */
import { type Layout, layout } from "@mosaik/primitives/internal";
import { ttlMsMax } from "../config.ts";

/** The name of a bound is the path of its option in a definition. */
const boundNames = [
  "retain.jobs",
  "retain.bytes",
  "retain.forMs",
  "retainFailed.jobs",
  "retainFailed.forMs",
  "duplicateWindowMs",
  "limit.entries",
  "limit.bytes",
  "limit.whenFull",
  "keepHighest",
] as const;

/** The name of a bound. */
export type BoundName = (typeof boundNames)[number];

/** The values of some bounds. */
export type Bounds = { readonly [Name in BoundName]?: number };

/** The bounds of a collection. Those that are absent have their defaults. */
export interface StoredBounds {
  readonly bounds: Bounds;
  /** The bounds that `configure` has set, which no definition changes any more. */
  readonly configured: readonly BoundName[];
}

/** The values that a bound can have. */
export interface BoundRule {
  readonly byDefault: number;
  readonly min: number;
  readonly max: number;
  readonly mayBeInfinite: boolean;
}

const none = Number.POSITIVE_INFINITY;
const dayMs = 86_400_000;

/** The values of `limit.whenFull`. To stop evicting removes a bound, and to begin keeps less, so no definition can do either. */
export const whenFullValues: Readonly<Record<"evict" | "refuse", number>> = {
  evict: 0,
  refuse: none,
};

function amount(min: number, byDefault: number = none): BoundRule {
  return { byDefault, min, max: Number.MAX_SAFE_INTEGER, mayBeInfinite: true };
}

function duration(min: number, byDefault: number = none): BoundRule {
  return { byDefault, min, max: ttlMsMax, mayBeInfinite: true };
}

type BoundRules = { readonly [Name in BoundName]?: BoundRule };

// An hour outlasts the retries of most callers, and an outage of the data nodes.
const duplicateWindowMs = { ...duration(0, 3_600_000), mayBeInfinite: false };
const limitRules = { "limit.entries": amount(1), "limit.bytes": amount(1) };
// Only entries that are independent of each other can be evicted.
const cacheRules = { ...limitRules, "limit.whenFull": { ...amount(0), max: 0 } };

const rulesByKind = new Map<string, BoundRules>([
  ["map", cacheRules],
  ["set", cacheRules],
  ["list", limitRules],
  ["priority-queue", { keepHighest: amount(1) }],
  ["event-log", { "retain.forMs": duration(1), "retain.bytes": amount(1), duplicateWindowMs }],
  [
    "queue",
    {
      "retain.jobs": amount(0, 1_000),
      "retain.forMs": duration(0, dayMs),
      // Dead letters are work that was not done, so they stay long enough for somebody to come back from a holiday.
      "retainFailed.jobs": amount(0, 100_000),
      "retainFailed.forMs": duration(0, 30 * dayMs),
      duplicateWindowMs,
    },
  ],
]);

/** No bound at all is stated. */
export const noBounds: Bounds = {};

/** The bounds that a kind has. */
export function boundRulesOf(kind: string): readonly (readonly [BoundName, BoundRule])[] {
  return entriesOf(rulesByKind.get(kind) ?? {});
}

/** The value of a bound, or else its default for this kind. */
export function boundOf(kind: string, bounds: Bounds | undefined, name: BoundName): number {
  return bounds?.[name] ?? rulesByKind.get(kind)?.[name]?.byDefault ?? none;
}

/** Lists what a record has for each bound. */
export function entriesOf<Value>(
  record: { readonly [Name in BoundName]?: Value },
): [BoundName, Value][] {
  return Object.entries(record) as [BoundName, Value][]; // it has no other keys
}

/** Whether a kind has these bounds, and allows their values. */
export function areValidBounds(kind: string, bounds: Bounds): boolean {
  return entriesOf(bounds).every(([name, value]) => {
    const rule = rulesByKind.get(kind)?.[name];
    if (rule === undefined) return false;
    return value === none ? rule.mayBeInfinite : value >= rule.min && value <= rule.max;
  });
}

/** Those bounds of a definition that take the place of the stored bounds, because they keep more. */
export function raisedBounds(kind: string, stored: StoredBounds, stated: Bounds): Bounds {
  const isRaised = ([name, value]: readonly [BoundName, number]): boolean =>
    value !== none &&
    !stored.configured.includes(name) &&
    value > boundOf(kind, stored.bounds, name);
  return Object.fromEntries(entriesOf(stated).filter(isRaised));
}

/** The size limit of one collection. */
export interface CollectionLimit {
  readonly entries?: number | undefined;
  /** The most bytes of keys and values. */
  readonly bytes?: number | undefined;
  /** Whether the entries that were written longest ago make room for a write. Otherwise the write is refused. */
  readonly evicts: boolean;
}

/** The size limit among some bounds, if they have one. */
export function limitIn(bounds: Bounds | undefined): CollectionLimit | undefined {
  const entries = bounds?.["limit.entries"] ?? none;
  const bytes = bounds?.["limit.bytes"] ?? none;
  if (entries === none && bytes === none) return undefined;
  const evicts = bounds?.["limit.whenFull"] === whenFullValues.evict;
  return { ...(entries !== none && { entries }), ...(bytes !== none && { bytes }), evicts };
}

const nameLayout = layout.oneOf(boundNames);
const pairsLayout = layout.list(
  layout.tuple(nameLayout, layout.nullable(layout.uint())),
  boundNames.length,
);

/** The layout of {@link Bounds}. Most definitions state none, which takes one byte. */
export const boundsLayout: Layout<Bounds> = {
  write: (writer, bounds) =>
    pairsLayout.write(
      writer,
      entriesOf(bounds).map(([name, value]) => [name, value === none ? null : value] as const),
    ),
  read(reader) {
    const pairs = pairsLayout.read(reader);
    if (pairs.length === 0) return noBounds;
    return Object.fromEntries(pairs.map(([name, value]) => [name, value ?? none]));
  },
};

/** The layout of {@link StoredBounds.configured}. */
export const configuredLayout: Layout<readonly BoundName[]> = layout.list(
  nameLayout,
  boundNames.length,
);

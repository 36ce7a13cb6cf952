import type { PeerId } from "@mosaik/primitives";
import type { Offset } from "../position.ts";
import type { Holdings } from "./holdings.ts";

/** The item at which a reader starts to read a producer. */
export type StartPosition =
  | { readonly kind: "first" }
  | { readonly kind: "latest" }
  | { readonly kind: "initial-state" }
  /** An item of the producer's latest run. */
  | { readonly kind: "offset"; readonly sequence: number }
  /** The item after the last one that is known to be older. Nodes are asked with the time. */
  | { readonly kind: "since"; readonly sinceMs: number }
  | { readonly kind: "last"; readonly items: number }
  /**
   * The offset at which an earlier reader stopped. `earlier`: where that reader left the runs from `firstRun` on. Any
   * further items of those runs are then reported as late.
   */
  | {
      readonly kind: "at";
      readonly offset: Offset;
      readonly earlier?: { readonly firstRun: string; readonly left: readonly Offset[] };
    };

/** The offset at which to start in history; `undefined` if history does not contain the producer. */
export function startInHistory(
  holdings: Holdings,
  producer: PeerId,
  start: StartPosition,
): Offset | undefined {
  if (start.kind === "at") return start.offset;
  const runs = holdings.incarnations(producer);
  switch (start.kind) {
    case "first":
      return at(runs[0], 0);
    case "offset":
      return at(runs.at(-1), start.sequence);
    case "since":
      return firstSince(holdings, producer, runs);
    case "last":
      return lastItems(holdings, producer, runs, start.items);
    default:
      return undefined;
  }
}

/** The offset at which to start if only the live stream contains the producer. */
export function startInLive(start: StartPosition, live: Offset): Offset {
  switch (start.kind) {
    case "first":
    case "since": // the age of earlier items is unknown
      return { ...live, sequence: 0 };
    case "offset":
      return { ...live, sequence: start.sequence };
    case "last":
      return { ...live, sequence: Math.max(0, live.sequence - start.items) };
    default:
      return live;
  }
}

function at(incarnation: string | undefined, sequence: number): Offset | undefined {
  return incarnation === undefined ? undefined : { incarnation, sequence };
}

/**
 * Returns the item after the last item that any node knows to be older, because a node that started
 * later knows less. If clocks differ, it skips no item that some node retains and does not consider
 * older.
 */
function firstSince(
  holdings: Holdings,
  producer: PeerId,
  runs: readonly string[],
): Offset | undefined {
  let offset: Offset | undefined;
  for (const incarnation of runs) {
    const holders = holdings.holders(producer, incarnation);
    const older = Math.max(...holders.map((holder) => holder.older ?? 0));
    const found = holders.flatMap(({ since = [] }) => since);
    const sequence = Math.min(older, ...found);
    offset = { incarnation, sequence };
    if (holders.some(({ end }) => end > sequence)) break;
  }
  return offset;
}

function lastItems(
  holdings: Holdings,
  producer: PeerId,
  runs: readonly string[],
  items: number,
): Offset | undefined {
  let left = items;
  let offset: Offset | undefined;
  for (const incarnation of [...runs].reverse()) {
    const holders = holdings.holders(producer, incarnation);
    const end = Math.max(...holders.map((holder) => holder.end));
    offset = { incarnation, sequence: Math.max(0, end - left) };
    left -= end - offset.sequence;
    if (left <= 0) break;
  }
  return offset;
}

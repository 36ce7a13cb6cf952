/** A write to an entry. */
export interface Change {
  /** The `source` of the item that it stores, or `undefined` if it deletes the entry. */
  readonly source: string | undefined;
  /** The scan whose loop has made it, more than a page before it reached the entry. */
  readonly scan: string | undefined;
  /** When it was acknowledged. It stays `Infinity` if that never happens. */
  doneAt: number;
}

/** What a reader has seen of a map whose keys are numbers. */
export interface Scan {
  readonly name: string;
  readonly startedAt: number;
  /** The keys that it would find if all entries existed, in its order. */
  readonly route: readonly number[];
  readonly seen: { readonly number: number; readonly source: string }[];
  isComplete: boolean;
}

/**
 * Describes the first thing that a scan should not have seen.
 *
 * @param changes - The writes to each entry, in their order.
 */
export function checkScan(scan: Scan, changes: readonly (readonly Change[])[]): string | undefined {
  const { name, startedAt, route, seen, isComplete } = scan;
  let next = 0;
  for (const number of route) {
    if (next === seen.length && !isComplete) return undefined;
    const source = seen[next]?.number === number ? seen[next++]?.source : undefined;
    const all = changes[number] ?? [];
    const due = all.findLastIndex(
      ({ scan, doneAt }) => doneAt < (scan === name ? Number.POSITIVE_INFINITY : startedAt),
    );
    if (all.slice(due).some((change) => change.source === source)) continue;
    const found = source === undefined ? "nothing" : `the value of ${source}`;
    const missed = all[due]?.scan === name ? "its own write" : "a write from before it began";
    return `${name} has found ${found} at the key ${number}, and so missed ${missed}`;
  }
  const extra = seen[next];
  return extra && `${name} has found the key ${extra.number} twice or out of order`;
}

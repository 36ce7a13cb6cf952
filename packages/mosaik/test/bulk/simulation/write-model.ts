import { isMosaikError } from "../../../src/index.ts";
import type { WriteKind } from "./plan.ts";
import { refusals } from "./scene.ts";

/** How a call has ended. It stays `open` if its process has died. */
type Ending =
  | { readonly state: "open" }
  /** An append also returns the offset of each event. */
  | { readonly state: "done"; readonly offsets: readonly number[] | undefined }
  | { readonly state: "failed"; readonly error: unknown };

/** A call that writes the items from `first` to just before `end`. */
export interface WriteCall {
  readonly first: number;
  readonly end: number;
  ending: Ending;
}

/** The calls that one process has made at the same moment, to a collection that nobody else writes. */
export interface Import {
  readonly name: string;
  readonly kind: WriteKind;
  readonly calls: readonly WriteCall[];
}

/**
 * Compares what the calls of an import have reported with what they have left.
 *
 * @param stored - The numbers of the items in the collection, in its order.
 */
export function* checkImport(
  { name, calls }: Import,
  stored: readonly number[],
  count: (what: string) => void,
): Iterable<string> {
  const disorder = stored.findIndex((number, at) => number <= (stored[at - 1] ?? -1));
  if (disorder >= 0)
    yield `${name} has item ${stored[disorder]} after item ${stored[disorder - 1]}`;

  const present = new Set(stored);
  for (const { first, end, ending } of calls) {
    const call = `the call of ${name} for the items ${first} to ${end - 1}`;
    const numbers = Array.from({ length: end - first }, (_, at) => first + at);
    const own = numbers.filter((number) => present.has(number));
    const hole = own.findIndex((number, at) => number !== first + at);
    if (hole >= 0)
      yield `${call} has left item ${own[hole]} without item ${first + hole} before it`;

    if (ending.state === "done") {
      if (own.length < numbers.length) yield `${call} has succeeded, but left ${own.length} items`;
      if (ending.offsets?.some((offset, at) => stored[offset] !== first + at))
        yield `${call} has returned the offsets of other events`;
    } else if (ending.state === "failed") {
      if (!isTrue(ending.error, own.length))
        yield `${call} has left ${own.length} items, but reports: ${ending.error}`;
      if (own.length > 0 && own.length < numbers.length) count(counterOf(ending.error));
    }
  }
}

/** Whether an error agrees with the number of items that its call has left. */
function isTrue(error: unknown, left: number): boolean {
  if (!isMosaikError(error)) return true; // the reason of a signal promises nothing
  const isRefusal = refusals.includes(error.code);
  const written = error.data?.["written"];
  if (typeof written === "number") return isRefusal ? left === written : left >= written;
  // Logs and queues say only in the message that a beginning was written.
  const reportsBeginning = /the first [1-9]\d* of \d+ /.test(error.message);
  if (reportsBeginning) return left > 0 && !error.retryable;
  return left === 0 || !isRefusal;
}

function counterOf(error: unknown): string {
  if (!isMosaikError(error)) return "abortsInMidSeries";
  return error.code === "QUOTA_EXCEEDED" ? "refusalsInMidSeries" : "outagesInMidSeries";
}

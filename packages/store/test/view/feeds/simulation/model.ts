import type { Node, View } from "mosaik";
import type { Feed } from "./feed.ts";

/** A node that folds the feeds. */
export interface Board {
  readonly name: string;
  readonly node: Node;
  readonly view: View<number>;
}

/** The longest time for which a calm view shows a replaced run: the pass under way and the next, and some slack. */
const staleMsMax = 25_000;

/** True if a new subscription would get the state of the feed. */
export function answers({ machine, isRefusing }: Feed): boolean {
  return machine.process !== undefined && !isRefusing;
}

/**
 * Says what is wrong with a board once things have settled and a feed answers. It must have exactly the state of each
 * running feed, except that it may lack a refusing feed altogether. Its node must have a problem for each feed that it
 * lacks, and for no other.
 */
export function faultOfSettled(board: Board, feeds: readonly Feed[]): string | undefined {
  if (!board.view.when.ready().met) return "is not ready";
  let lacking = 0;
  for (const feed of feeds) {
    const isRunning = feed.machine.process !== undefined;
    const shown = entriesOf(board, feed);
    const [actual, expected] = [shown, isRunning ? [...feed.state].sort() : []].map(String);
    if (isRunning && feed.isRefusing && shown.length === 0) lacking++;
    else if (actual !== expected)
      return `shows [${actual}] of ${feed.machine.name}, whose state is [${expected}]`;
  }
  const { problems } = board.node.status.value;
  const reported = problems.filter(({ name }) => name === "view.lacks-producer").length;
  return reported === lacking ? undefined : `lacks ${lacking} feeds, and reports ${reported}`;
}

/** Says what is wrong with a board at any moment of a calm seed, in which each run ends before the next begins. */
export function faultOfCalm(board: Board, feed: Feed): string | undefined {
  const runs = runsOf(board, feed);
  if (runs.length < 2) return undefined;
  return `counts the runs ${runs.join(" and ")} of ${feed.machine.name} together`;
}

/** Says so if a board has not followed a feed that has answered throughout a series of deploys. */
export function faultOfChurned(board: Board, feed: Feed, nowMs: number): string | undefined {
  const [run] = runsOf(board, feed);
  const replacedAtMs = run === undefined ? undefined : feed.runs[run + 1];
  if (replacedAtMs === undefined || nowMs - replacedAtMs <= staleMsMax) return undefined;
  return `still shows run ${run} of ${feed.machine.name}, ${nowMs - replacedAtMs} ms after its end`;
}

function entriesOf({ view }: Board, { prefix }: Feed): [string, number][] {
  return [...view.unchecked.entries()].filter(([key]) => key.startsWith(prefix));
}

function runsOf(board: Board, feed: Feed): number[] {
  return [...new Set(entriesOf(board, feed).map(([key]) => Number(key.split("/")[1])))];
}

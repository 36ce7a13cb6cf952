import {
  type CalledFunctionInfo,
  FunctionsSection,
  isFailure,
  type ServedFunctionInfo,
} from "@mosaik/functions/internal";
import {
  type Counter,
  counterOf,
  type Earlier,
  flowRate,
  rateHistoryMs,
  recentValues,
  sharesOf,
} from "mosaik/internal";
import { earlierOf, type Peer, type Snapshot, sectionOf } from "./snapshot.ts";

/** The latest calls of one side of a function. Figures are `undefined` until two reports have arrived. */
interface Recent {
  /** The rates of a function's handlers have one span, so that they add up to the rate of the function. */
  readonly callsPerSecond: number | undefined;
  readonly counter: Counter;
  /** Share of the calls of the last minute that failed, 0 to 1; `undefined` without calls. */
  readonly failedShare: number | undefined;
  /** Mean duration of these calls, or of all if there were none lately, ms. */
  readonly meanMs: number | undefined;
}

/** A node that serves a function. */
export interface Handler extends Recent {
  readonly handler: string;
  readonly running: number;
  readonly maxConcurrent: number;
  /** Calls so far. */
  readonly calls: number;
  readonly failed: number;
  readonly refused: number;
}

/** A node that has called a function. */
export interface Caller extends Recent {
  readonly caller: string;
  readonly pending: number;
  /** Calls that have failed so far. */
  readonly failed: number;
  /** Settled calls so far, by outcome. */
  readonly outcomes: Readonly<Record<string, number>>;
  /** Handlers that get no calls of this node, and the reason. */
  readonly avoided: readonly { readonly handler: string; readonly state: string }[];
  /** True if every handler that it can reach keeps failing. It then calls them all the same. */
  readonly hasNoHealthyHandler: boolean;
}

/** A function, as inspected nodes report it. */
export interface RemoteFunction {
  readonly id: string;
  readonly name: string;
  readonly version: number;
  readonly handlers: readonly Handler[];
  readonly callers: readonly Caller[];
  /** The calls that it has served, also on nodes that have left lately. Without handlers, those of its callers. */
  readonly counters: readonly Counter[];
}

interface Draft extends Pick<RemoteFunction, "id" | "name" | "version"> {
  readonly handlers: Handler[];
  readonly callers: Caller[];
}

/** The functions of the network, sorted by name. `down` has the ids of those whose handlers have all disappeared. */
export function functionsOf(snapshot: Snapshot, down: readonly string[] = []): RemoteFunction[] {
  const found = new Map<string, Draft>();
  const draft = (reported: ServedFunctionInfo | CalledFunctionInfo): Draft => {
    const { function: id, name, version } = reported;
    const known = found.get(id) ?? { id, name, version, handlers: [], callers: [] };
    found.set(id, known);
    return known;
  };
  for (const peer of snapshot.peers.values()) {
    const reported = sectionOf(peer, FunctionsSection);
    for (const served of Object.values(reported?.served ?? {}))
      draft(served).handlers.push(handlerOf(peer, served));
    for (const called of Object.values(reported?.called ?? {}))
      draft(called).callers.push(callerOf(peer, called));
  }
  // A function that nobody serves or calls any more is not listed for the sake of its former callers, unless it is down.
  for (const peer of snapshot.peers.values()) {
    for (const called of Object.values(sectionOf(peer, FunctionsSection)?.calledEarlier ?? {})) {
      if (found.has(called.function) || down.includes(called.function))
        draft(called).callers.push(callerOf(peer, called));
    }
  }
  const departed = snapshot.departed.filter(
    ({ id, leftAt }) => snapshot.at - leftAt < rateHistoryMs && !snapshot.peers.has(id),
  );
  const order = (one: RemoteFunction): string => `${one.name} ${`${one.version}`.padStart(5)}`;
  return [...found.values()]
    .map((one) => withCounters(one, departed))
    .sort((a, b) => (order(a) < order(b) ? -1 : 1));
}

/** Without the calls of the handlers that have left, the rate of a function would drop during every deploy. */
function withCounters(draft: Draft, departed: readonly Peer[]): RemoteFunction {
  const { id, handlers, callers } = draft;
  if (handlers.length === 0) return { ...draft, counters: callers.map(({ counter }) => counter) };
  const former = departed.flatMap((peer) => {
    const served = sectionOf(peer, FunctionsSection)?.served[id];
    return served === undefined ? [] : [handlerOf(peer, served)];
  });
  const counters = [...handlers, ...former].map(({ counter }) => counter);
  const shareOf = sharesOf(counters);
  const shares = handlers.map((one) => ({ ...one, callsPerSecond: shareOf([one.counter]) }));
  return { ...draft, handlers: shares, counters };
}

/**
 * The calls of a function that have failed so far. Only callers count a call that reached no handler, and only handlers
 * count one whose caller has left, so the side that knows of more is taken.
 */
export function failuresOf({ handlers, callers }: RemoteFunction): number {
  const totals = [handlers, callers].map((side) =>
    side.reduce((sum, { failed }) => sum + failed, 0),
  );
  return Math.max(...totals);
}

function handlerOf(peer: Peer, served: ServedFunctionInfo): Handler {
  const earlier = earlierOf(peer, FunctionsSection);
  const { running, maxConcurrent, calls, failed, refused } = served;
  const { counter, ...figures } = recent(served, earlier, (then) => then.served[served.function]);
  // A new handler has no past yet, but its time tells how long ago the calls of those that have left were.
  const reporting = counter.reporting ?? { atMs: peer.heardAt, everyMs: 0 };
  return {
    handler: peer.id,
    running,
    maxConcurrent,
    calls,
    failed,
    refused,
    ...figures,
    counter: { ...counter, reporting },
  };
}

function callerOf(peer: Peer, called: CalledFunctionInfo): Caller {
  const earlier = earlierOf(peer, FunctionsSection);
  const { pending, outcomes, handlers } = called;
  const reachable = Object.values(handlers).filter(({ state }) => state !== "unreachable");
  // An open circuit only steers calls to other handlers, so it does nothing if there are none.
  const hasNoHealthyHandler =
    reachable.length > 0 && reachable.every(({ state }) => state === "circuit-open");
  const avoided = Object.entries(handlers)
    .filter(
      ([, { state }]) =>
        state === "unreachable" || (state === "circuit-open" && !hasNoHealthyHandler),
    )
    .map(([handler, { state }]) => ({ handler, state }));
  const now = countsOf(called);
  return {
    caller: peer.id,
    pending,
    failed: now.failed,
    outcomes,
    avoided,
    hasNoHealthyHandler,
    ...recent(now, earlier, (then) => {
      const before = then.called[called.function] ?? then.calledEarlier[called.function];
      return before && countsOf(before);
    }),
  };
}

interface Counts {
  readonly calls: number;
  readonly failed: number;
  readonly totalMs: number;
}

/** The calls of a caller. Those that it aborted, or that ended with a declared error, have not failed. */
function countsOf({ outcomes, totalMs }: CalledFunctionInfo): Counts {
  let calls = 0;
  let failed = 0;
  for (const [outcome, count] of Object.entries(outcomes)) {
    calls += count;
    if (isFailure(outcome)) failed += count;
  }
  return { calls, failed, totalMs };
}

/** A share of fewer calls than this says little: one failure among three would be 33 %. */
const shareCallsMin = 20;

function recent<Value>(
  now: Counts,
  earlier: Earlier<Value> | undefined,
  countsIn: (value: Value) => Counts | undefined,
): Recent {
  const from = startOfShare(now, earlier, countsIn);
  const calls = now.calls - from.calls;
  const overallMeanMs = now.calls === 0 ? undefined : now.totalMs / now.calls;
  const counter = counterOf(now.calls, earlier, (value) => countsIn(value)?.calls);
  return {
    callsPerSecond: flowRate(counter),
    counter,
    failedShare: calls > 0 ? (now.failed - from.failed) / calls : undefined,
    meanMs: calls > 0 ? (now.totalMs - from.totalMs) / calls : overallMeanMs,
  };
}

/**
 * The counts of a minute ago. A page that has only just begun to watch, and has seen few calls, uses all calls so far.
 * If it has seen none, those calls may be of any age, and none is used.
 */
function startOfShare<Value>(
  now: Counts,
  earlier: Earlier<Value> | undefined,
  countsIn: (value: Value) => Counts | undefined,
): Counts {
  let from = now;
  let spanMs = 0;
  for (const { value, elapsedMs } of recentValues(earlier).reverse()) {
    const then = countsIn(value);
    // The counts have begun anew since then, so all calls are recent.
    if (then === undefined || then.calls > from.calls || then.failed > from.failed) return none;
    [from, spanMs] = [then, elapsedMs];
  }
  const seen = now.calls - from.calls;
  return spanMs < rateHistoryMs && seen > 0 && seen < shareCallsMin ? none : from;
}

const none: Counts = { calls: 0, failed: 0, totalMs: 0 };

import {
  type CalledFunctionInfo,
  FunctionsSection,
  isFailure,
  type ServedFunctionInfo,
} from "@mosaik/functions/internal";
import { perSecond } from "mosaik/internal";
import { earlierOf, type Peer, type Snapshot, sectionOf } from "./snapshot.ts";

/** The latest calls of one side of a function. Figures are `undefined` until two reports have arrived. */
interface Recent {
  readonly callsPerSecond: number | undefined;
  /** Share of the latest calls that failed, 0 to 1; `undefined` without calls. */
  readonly failedShare: number | undefined;
  /** Mean duration of the latest calls, or of all if there were none lately, ms. */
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
  /** Settled calls so far, by outcome. */
  readonly outcomes: Readonly<Record<string, number>>;
  /** Handlers that get no calls of this node, and the reason. */
  readonly avoided: readonly { readonly handler: string; readonly state: string }[];
}

/** A function, as inspected nodes report it. */
export interface RemoteFunction {
  readonly id: string;
  readonly name: string;
  readonly version: number;
  readonly handlers: readonly Handler[];
  readonly callers: readonly Caller[];
}

type Draft = RemoteFunction & { readonly handlers: Handler[]; readonly callers: Caller[] };

/** The functions of the network, sorted by name. */
export function functionsOf(snapshot: Snapshot): RemoteFunction[] {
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
  const order = (one: RemoteFunction): string => `${one.name} ${`${one.version}`.padStart(5)}`;
  return [...found.values()].sort((a, b) => (order(a) < order(b) ? -1 : 1));
}

function handlerOf(peer: Peer, served: ServedFunctionInfo): Handler {
  const earlier = earlierOf(peer, FunctionsSection);
  const before = earlier?.value.served[served.function];
  const { running, maxConcurrent, calls, failed, refused } = served;
  return {
    handler: peer.id,
    running,
    maxConcurrent,
    calls,
    failed,
    refused,
    ...recent(served, before, earlier?.elapsedMs),
  };
}

function callerOf(peer: Peer, called: CalledFunctionInfo): Caller {
  const earlier = earlierOf(peer, FunctionsSection);
  const before = earlier?.value.called[called.function];
  const { pending, outcomes, handlers } = called;
  const avoided = Object.entries(handlers)
    .filter(([, { state }]) => state === "circuit-open" || state === "unreachable")
    .map(([handler, { state }]) => ({ handler, state }));
  const now = countsOf(called);
  return {
    caller: peer.id,
    pending,
    outcomes,
    avoided,
    ...recent(now, before && countsOf(before), earlier?.elapsedMs),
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

function recent(now: Counts, before: Counts | undefined, elapsedMs: number | undefined): Recent {
  const from = before ?? none;
  const calls = now.calls - from.calls;
  const overallMeanMs = now.calls === 0 ? undefined : now.totalMs / now.calls;
  return {
    callsPerSecond: perSecond(now.calls, before?.calls, elapsedMs),
    failedShare: calls > 0 ? (now.failed - from.failed) / calls : undefined,
    meanMs: calls > 0 ? (now.totalMs - from.totalMs) / calls : overallMeanMs,
  };
}

const none: Counts = { calls: 0, failed: 0, totalMs: 0 };

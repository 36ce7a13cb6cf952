import { MosaikError } from "@mosaik/primitives";
import {
  backoffMs,
  interrupt,
  isAbortOf,
  onAbort,
  sleep,
  waitAtMost,
} from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { createLeaderRun } from "@mosaik/transport/internal";
import { leadBackoff, leadStopMs } from "../../config.ts";
import type { Group, GroupLeadership, GroupStatus } from "../../groups.ts";
import { LeadFailures } from "./lead-failures.ts";

interface LeadInit<Value> {
  readonly context: Pick<ServiceContext, "clock" | "random" | "log" | "lifecycle" | "diagnostics">;
  readonly group: Pick<Group, "id" | "overview" | "when" | "transferLeadership">;
  readonly machineName: string;
  readonly run: (leadership: GroupLeadership) => Value | PromiseLike<Value>;
  readonly onFailure: (() => void) | undefined;
  /** The signal of the caller. */
  readonly signal: AbortSignal | undefined;
  /** Makes a controller abort when the caller gives up or the group closes. */
  readonly link: (stop: AbortController) => Disposable;
}

/** Runs a function whenever this member leads, as {@link Group.lead} describes. */
export async function lead<Value>(init: LeadInit<Value>): Promise<Value> {
  const { context, group } = init;
  const stop = new AbortController();
  const { signal } = stop;
  const ended = Promise.withResolvers<void>();
  using throws = new LeadFailures(context, init.machineName, group.id);
  using _linked = init.link(stop);
  let isTerminated = false;
  using _work = context.lifecycle.addWork((withinMs) => {
    isTerminated = context.lifecycle.isTerminating && !signal.aborted;
    stop.abort(new MosaikError("CLOSED", "the node is closing"));
    return waitAtMost(context.clock, Math.min(withinMs, leadStopMs), ended.promise);
  });
  try {
    for (;;) {
      await group.when.isLeader({ signal });
      const outcome = await leadTerm(init, throws, signal);
      if (outcome !== "interrupted") return outcome.value;
    }
  } finally {
    ended.resolve();
    if (isTerminated) await context.lifecycle.untilExit(init.signal);
  }
}

/** Calls the function until it returns or the present leadership ends. */
async function leadTerm<Value>(
  { context, group, machineName, run, onFailure }: LeadInit<Value>,
  throws: LeadFailures,
  signal: AbortSignal,
): Promise<{ readonly value: Value } | "interrupted"> {
  const { clock, random, log } = context;
  const { isLeader, term, instance } = group.overview.value;
  if (!isLeader) return "interrupted";
  const leadership = new AbortController();
  using _aborting = onAbort(signal, (reason) => leadership.abort(reason));
  const isLost = (now: GroupStatus): boolean =>
    !now.isLeader || now.term !== term || now.instance !== instance;
  using _watching = group.overview.subscribe((now) => {
    if (isLost(now)) leadership.abort();
  });
  throws.beginTerm();
  for (let failures = 1; !leadership.signal.aborted; failures++) {
    const attempt = new AbortController();
    using _ending = onAbort(leadership.signal, (cause) =>
      // The cause may be an error of the application, whose rejections must not be ignored.
      interrupt(attempt, new MosaikError("CLOSED", "the leadership has ended", { cause })),
    );
    const leader = createLeaderRun(context, {
      title: `the function of lead() of the group ${machineName} (${group.id.slice(0, 8)})`,
      identity: { id: `group ${group.id} ${instance}`, token: term },
      controller: attempt,
      isLost: () => isLost(group.overview.value),
      stopMs: leadStopMs,
    });
    let givesWay = false;
    try {
      const value = await leader.call(() => run({ signal: attempt.signal, token: term }));
      // A function that returns because the leadership has ended has not finished its work.
      return leadership.signal.aborted && !signal.aborted ? "interrupted" : { value };
    } catch (error) {
      if (leader.misuse !== undefined) throw error;
      if (!isAbortOf(attempt.signal, error) && !isAbortOf(signal, error))
        log.error("the function of lead() failed", { group: group.id, term, failures, error });
      if (!leadership.signal.aborted) givesWay = throws.record(error) === "give-way";
    }
    if (!leadership.signal.aborted) onFailure?.();
    if (givesWay) {
      log.warn("this leader tries to hand over, because lead() keeps failing", { group: group.id });
      await group.transferLeadership(undefined, { signal: leadership.signal }).catch((error) => {
        if (!leadership.signal.aborted)
          log.warn("no voter has taken over", { group: group.id, error });
      });
    }
    const pauseMs = backoffMs(leadBackoff, failures, random);
    await sleep(clock, pauseMs, leadership.signal).catch(() => {}); // the loop sees the abort
  }
  return "interrupted";
}

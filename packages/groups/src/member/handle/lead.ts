import { condition, MosaikError } from "@mosaik/primitives";
import {
  backoffMs,
  detached,
  interrupt,
  isAbortOf,
  type LeaderRun,
  onAbort,
  sleep,
} from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { createLeaderRun } from "@mosaik/transport/internal";
import { leadBackoff, leadStopMs } from "../../config.ts";
import type { Group, GroupLeadership } from "../../groups.ts";
import { HungRunWatch } from "./hung-run-watch.ts";
import { LeadFailures } from "./lead-failures.ts";
import type { LeaderWork } from "./leader-work.ts";
import { hasLostLead } from "./term-fence.ts";

interface LeadInit<Value> {
  readonly context: Pick<ServiceContext, "clock" | "random" | "log" | "lifecycle" | "diagnostics">;
  readonly group: Pick<Group, "id" | "overview" | "when" | "transferLeadership">;
  readonly work: LeaderWork;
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
  const { context, group, work } = init;
  const stop = new AbortController();
  const { signal } = stop;
  using throws = new LeadFailures(context, init.machineName, group.id);
  using _linked = init.link(stop);
  let isTerminated = false;
  using _retiring = onAbort(work.retiring, (reason) => {
    isTerminated = context.lifecycle.isTerminating && !signal.aborted;
    stop.abort(reason);
  });
  try {
    signal.throwIfAborted();
    using _call = work.addCall();
    const call = { hasRun: false };
    for (;;) {
      await group.when.isLeader({ signal });
      if (work.isPaused.value) await condition(work.isPaused, (is) => !is, { signal });
      const outcome = await leadTerm(init, throws, call, signal);
      if (outcome !== "interrupted") return outcome.value;
    }
  } finally {
    if (isTerminated) await context.lifecycle.untilExit(init.signal);
  }
}

/** Calls the function until it returns, the present leadership ends, or a hand-over begins. */
async function leadTerm<Value>(
  init: LeadInit<Value>,
  throws: LeadFailures,
  call: { hasRun: boolean },
  signal: AbortSignal,
): Promise<{ readonly value: Value } | "interrupted"> {
  const { context, group, work, machineName, run, onFailure } = init;
  const { clock, random, log } = context;
  const first = group.overview.value;
  const { term, instance } = first;
  if (!first.isLeader || work.isPaused.value) return "interrupted";
  const fence = work.presentFence();
  const leadership = new AbortController();
  using _aborting = onAbort(signal, (reason) => leadership.abort(reason));
  using _watching = group.overview.subscribe((now) => {
    if (hasLostLead(first, now)) leadership.abort();
  });
  using _pausing = work.isPaused.subscribe(() => leadership.abort(work.pauseCause));
  throws.beginTerm();
  for (let failures = 1; !leadership.signal.aborted; failures++) {
    const attempt = new AbortController();
    using _ending = onAbort(leadership.signal, (cause) =>
      // The cause may be an error of the application, whose rejections must not be ignored.
      interrupt(attempt, new MosaikError("CLOSED", "the leadership has ended", { cause })),
    );
    const leader = createLeaderRun(
      context,
      {
        title: `the function of lead() of the group ${machineName} (${group.id.slice(0, 8)})`,
        identity: { id: `group ${group.id} ${instance}`, token: term },
        controller: attempt,
        isLost: () => hasLostLead(first, group.overview.value),
        stopMs: leadStopMs,
        fence,
      },
      call.hasRun,
    );
    call.hasRun = true;
    work.addRun(group, leader, attempt.signal);
    let givesWay = false;
    const hanging = watchForHang(init, leader, leadership.signal, signal);
    try {
      const value = await leader.call(() => run({ signal: attempt.signal, token: term }));
      // A function that returns because it was interrupted has not finished its work.
      return leadership.signal.aborted && !signal.aborted ? "interrupted" : { value };
    } catch (error) {
      if (leader.misuse !== undefined) throw error;
      if (![attempt.signal, signal, fence.signal].some((each) => isAbortOf(each, error)))
        log.error("the function of lead() failed", { group: group.id, term, failures, error });
      if (!leadership.signal.aborted) givesWay = throws.record(error) === "give-way";
    } finally {
      hanging[Symbol.dispose]();
    }
    if (!leadership.signal.aborted) onFailure?.();
    if (givesWay) {
      log.warn("this leader tries to hand over, because lead() keeps failing", { group: group.id });
      await giveWay(init, signal);
    }
    const pauseMs = backoffMs(leadBackoff, failures, random);
    await sleep(clock, pauseMs, leadership.signal).catch(() => {}); // the loop sees the abort
  }
  return "interrupted";
}

/** Watches a run from when it is `interrupted` until its call of `lead` is `stopped`, or the result is disposed of. */
function watchForHang(
  init: LeadInit<unknown>,
  leader: LeaderRun,
  interrupted: AbortSignal,
  stopped: AbortSignal,
): Disposable {
  const { context, group, work } = init;
  let watch: HungRunWatch | undefined;
  const starting = onAbort(interrupted, () => {
    if (stopped.aborted) return;
    watch = new HungRunWatch({
      clock: context.clock,
      status: group.overview,
      work,
      leader,
      giveWay: () => {
        const message = "this leader tries to hand over, because an earlier run of lead() hangs";
        context.log.warn(message, { group: group.id, term: leader.identity.token });
        return giveWay(init, stopped);
      },
    });
  });
  const stopping = onAbort(stopped, () => watch?.[Symbol.dispose]());
  return {
    [Symbol.dispose]: () => {
      for (const each of [starting, stopping, watch]) each?.[Symbol.dispose]();
    },
  };
}

async function giveWay({ context, group }: LeadInit<unknown>, signal: AbortSignal): Promise<void> {
  try {
    // The transfer must wait for the function of another call, even if that has led to this code.
    await detached(() => group.transferLeadership(undefined, { signal }));
  } catch (error) {
    if (!signal.aborted) context.log.warn("no voter has taken over", { group: group.id, error });
  }
}

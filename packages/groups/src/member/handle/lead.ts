import { condition, MosaikError } from "@mosaik/primitives";
import {
  backoffMs,
  detached,
  interrupt,
  isAbortOf,
  LeaderRun,
  onAbort,
  sleep,
} from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { reportIfHung } from "@mosaik/transport/internal";
import { leadBackoff, leadStopMs } from "../../config.ts";
import type { Group, GroupLeadership } from "../../groups.ts";
import { HungRunWatch } from "./hung-run-watch.ts";
import { LeadFailures } from "./lead-failures.ts";
import type { LeaderWork } from "./leader-work.ts";
import { hasLostLead } from "./term-fence.ts";

interface LeadInit {
  readonly context: Pick<ServiceContext, "clock" | "random" | "log" | "lifecycle" | "diagnostics">;
  readonly group: Pick<Group, "id" | "overview" | "when" | "transferLeadership">;
  readonly work: LeaderWork;
  readonly machineName: string;
  readonly run: (leadership: GroupLeadership) => unknown;
  readonly onFailure: (() => void) | undefined;
  /** The signal of the caller. */
  readonly signal: AbortSignal | undefined;
  /** Makes a controller abort when the caller gives up or the group closes. */
  readonly link: (stop: AbortController) => Disposable;
}

/** Runs a function whenever this member leads, as {@link Group.lead} describes. */
export async function lead(init: LeadInit): Promise<never> {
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
    using _call = work.addCall(signal);
    for (;;) {
      await group.when.isLeader({ signal });
      if (work.isPaused.value) await condition(work.isPaused, (is) => !is, { signal });
      await leadTerm(init, throws, signal);
      signal.throwIfAborted();
    }
  } finally {
    if (isTerminated) await context.lifecycle.untilExit(init.signal);
  }
}

/** Runs the function, and again after each throw, until the present leadership ends or a hand-over begins. */
async function leadTerm(init: LeadInit, throws: LeadFailures, signal: AbortSignal): Promise<void> {
  const { context, group, work, machineName, run, onFailure } = init;
  const { clock, random, log, lifecycle } = context;
  const first = group.overview.value;
  const { term, instance } = first;
  if (!first.isLeader || work.isPaused.value) return;
  const fence = work.presentFence();
  const title = `the function of lead() of the group ${machineName} (${group.id.slice(0, 8)})`;
  const leadership = new AbortController();
  // The cause may be an error of the application, whose rejections must not be ignored.
  const end = (cause?: unknown): void =>
    interrupt(leadership, new MosaikError("CLOSED", "the leadership has ended", { cause }));
  using _aborting = onAbort(signal, end);
  using _watching = group.overview.subscribe((now) => {
    if (hasLostLead(first, now)) end();
  });
  using _pausing = work.isPaused.subscribe(() => end(work.pauseCause));
  const callWatched = async (leader: LeaderRun): Promise<void> => {
    using _hanging = reportIfHung(context, {
      title,
      interrupted: leadership.signal,
      stopMs: leadStopMs,
      stopped: signal,
      whileStopping: () => giveWayIfHung(init, leader, signal),
    });
    await leader.call((signal) => run({ signal, token: term }));
  };
  throws.beginTerm();
  for (let failures = 1; !leadership.signal.aborted; failures++) {
    const leader = new LeaderRun({
      clock,
      log,
      lifecycle,
      title,
      identity: { id: `group ${group.id} ${instance}`, token: term },
      interrupted: leadership.signal,
      isLost: () => hasLostLead(first, group.overview.value),
      stopMs: leadStopMs,
      fence,
    });
    work.addRun(group, leader);
    let givesWay = false;
    try {
      return await callWatched(leader);
    } catch (error) {
      if (![leader.signal, signal, fence.signal].some((each) => isAbortOf(each, error)))
        log.error("the function of lead() failed", { group: group.id, term, failures, error });
      if (!leadership.signal.aborted) givesWay = throws.record(error) === "give-way";
    }
    if (!leadership.signal.aborted) onFailure?.();
    if (givesWay) {
      log.warn("this leader tries to hand over, because lead() keeps failing", { group: group.id });
      await giveWay(init, signal);
    }
    const pauseMs = backoffMs(leadBackoff, failures, random);
    await sleep(clock, pauseMs, leadership.signal).catch(() => {}); // the loop sees the abort
  }
}

function giveWayIfHung(init: LeadInit, leader: LeaderRun, stopped: AbortSignal): HungRunWatch {
  const { context, group, work } = init;
  return new HungRunWatch({
    clock: context.clock,
    status: group.overview,
    isPaused: work.isPaused,
    awaitsTransfer: () => work.awaitsTransfer(leader),
    giveWay: () => {
      const message = "this leader tries to hand over, because an earlier run of lead() hangs";
      context.log.warn(message, { group: group.id, term: leader.identity.token });
      return giveWay(init, stopped);
    },
  });
}

async function giveWay({ context, group }: LeadInit, signal: AbortSignal): Promise<void> {
  try {
    // The transfer must wait for the function of another call, even if that has led to this code.
    await detached(() => group.transferLeadership(undefined, { signal }));
  } catch (error) {
    if (!signal.aborted) context.log.warn("no voter has taken over", { group: group.id, error });
  }
}

import {
  backoffMs,
  type Clock,
  checkOptions,
  checkType,
  condition,
  decodeUtf8,
  detached,
  digest,
  encodeId,
  encodeUtf8,
  MosaikError,
  type NetworkId,
  type OptionNames,
  onAbort,
  sleep,
  type Timer,
  waitAtMost,
} from "@mosaik/primitives";
import { nextCronTime } from "@mosaik/primitives/cron";
import type { Service, ServiceContext, ServiceFactory } from "@mosaik/transport";
import {
  electedStopMs,
  electionBackoff,
  groupTimings,
  leaderlessElectionsMax,
  scheduleWaitMaxMs,
} from "./config.ts";
import { defineMachine, noMachine } from "./define-machine.ts";
import { GroupKey } from "./group-key.ts";
import type { Group, GroupStatus, Groups, JoinOptions } from "./groups.ts";
import type { MachineDefinition } from "./state-machine.ts";
import { volatileStorage } from "./storage/memory/memory-storage.ts";

/** The leadership of one node. */
export interface Leadership {
  /** Aborts when the leadership is lost, so that another node may lead. */
  readonly signal: AbortSignal;
  /**
   * A number that grows with each leader and never falls. Pass it as fencing token to what you change: a
   * resource that has seen a higher one must refuse a lower one.
   */
  readonly token: number;
}

/** Options of an election. `key` and `founders` must be the same on all nodes. */
export interface ElectionOptions
  extends Pick<JoinOptions<never, never, never, never>, "founders" | "timings"> {
  /** A secret that a node must know to take part. Default: every node of the network can. */
  readonly key?: GroupKey;
  /** Ends the participation, and the run of this node. */
  readonly signal?: AbortSignal;
}

const electionNames: OptionNames<ElectionOptions> = {
  key: true,
  founders: true,
  timings: true,
  signal: true,
};

/** The elections of a node. */
export interface Elections extends Service {
  /**
   * Runs a function on one of all nodes that ask for the same name. When that node fails or is cut off, the
   * function starts on another one. If the function throws, the error is logged, and it starts elsewhere, or
   * here after a pause.
   *
   * Resolves to the function's result, once it has returned on this node; then it starts on the next node. **A
   * function that is to run on one node only must not return.**
   *
   * **With the default of one founder, nodes that cannot see each other may both lead (split brain).** With
   * `founders: n`, a majority must be connected; use at most 2 n - 1 nodes.
   *
   * @throws `RangeError` if this node already takes part; `CLOSED`; the reason of `signal`.
   */
  <Result>(
    name: string,
    run: (leadership: Leadership) => Result | PromiseLike<Result>,
    options?: ElectionOptions,
  ): Promise<Result>;
}

/** Options of a schedule. */
export interface ScheduledRunOptions extends ElectionOptions {
  /** The time zone of the expression as an IANA name, such as `Europe/Berlin`. Default: UTC. */
  readonly timeZone?: string;
}

const scheduleNames: OptionNames<ScheduledRunOptions> = { ...electionNames, timeZone: true };

/** A function that runs on a schedule; `at` is the time of the schedule. */
export type ScheduledRun = (leadership: Leadership & { readonly at: Date }) => unknown;

/** The schedules of a node. */
export interface Schedules extends Service {
  /**
   * Runs a function at each time of a cron expression, on one of all nodes that ask for the same name. If its node
   * fails meanwhile, the function runs again on another one. An error that it throws is logged. Times at which
   * no node takes part are skipped.
   *
   * Resolves when `signal` aborts or the node closes.
   *
   * @throws `RangeError` if the expression or the time zone is not valid, or this node already takes part.
   */
  (name: string, cron: string, run: ScheduledRun, options?: ScheduledRunOptions): Promise<void>;
}

/**
 * Elections as a service of `composeNode`.
 *
 * @example
 * ```ts
 * import { elections } from "@mosaik/groups";
 *
 * console.log(elections().dependencies); // [ 'groups' ]
 * ```
 */
export function elections(): ServiceFactory<Elections, { groups: Groups }> {
  return {
    dependencies: ["groups"],
    create: (context, { groups }) => {
      const campaigns = new Campaigns(context, groups);
      const elect = <Result>(
        name: string,
        run: (leadership: Leadership) => Result | PromiseLike<Result>,
        options: ElectionOptions = {},
      ): Promise<Result> =>
        rejectingOnError(() => {
          checkOptions("elect()", options, electionNames);
          checkType("the second argument of elect", "a function", run, typeof run === "function");
          return campaigns.start(
            name,
            noMachine,
            async (_, leadership) => run(leadership),
            options,
          );
        });
      return Object.assign(elect, { close: () => campaigns.close() });
    },
  };
}

/**
 * Schedules as a service of `composeNode`.
 *
 * @example
 * ```ts
 * import { schedules } from "@mosaik/groups";
 *
 * console.log(schedules().dependencies); // [ 'groups' ]
 * ```
 */
export function schedules(): ServiceFactory<Schedules, { groups: Groups }> {
  return {
    dependencies: ["groups"],
    create: (context, { groups }) => {
      const campaigns = new Campaigns(context, groups);
      const schedule = (
        name: string,
        cron: string,
        run: ScheduledRun,
        options: ScheduledRunOptions = {},
      ): Promise<void> =>
        rejectingOnError(() => {
          checkOptions("schedule()", options, scheduleNames);
          checkType("the third argument of schedule", "a function", run, typeof run === "function");
          const { timeZone = "UTC" } = options;
          const next = (afterMs: number): number =>
            nextCronTime(cron, timeZone, afterMs) ?? Number.POSITIVE_INFINITY;
          next(context.clock.now()); // fails at once if the expression is not valid
          const runs = new ScheduledRuns(context, name, next, run);
          return campaigns.start(
            name,
            scheduleMachine((doneMs) => runs.seen(doneMs)),
            (group, leadership) => runs.follow(group, leadership),
            options,
          );
        });
      return Object.assign(schedule, { close: () => campaigns.close() });
    },
  };
}

/**
 * Turns an error that `start` throws into a rejection. An async function would not do: it returns a new promise,
 * whose rejection at the close of the node would be unhandled if the caller does not await it.
 */
function rejectingOnError<Result>(start: () => Promise<Result>): Promise<Result> {
  try {
    return start();
  } catch (error) {
    return Promise.reject(error);
  }
}

/** The key of an election without a secret: every node of the network can derive it. */
export function openElectionKey(network: NetworkId, name: string): GroupKey {
  return GroupKey.of(encodeId(digest("mosaik/election", network, name)));
}

/** The participations of a node in elections. */
class Campaigns {
  readonly #context: ServiceContext;
  readonly #groups: Groups;
  readonly #running = new Map<string, Promise<unknown>>();
  readonly #closed = new AbortController();

  constructor(context: ServiceContext, groups: Groups) {
    this.#context = context;
    this.#groups = groups;
  }

  /** Ends all participations, and waits until others can lead, but not for functions that do not end. */
  async close(): Promise<void> {
    this.#closed.abort(new MosaikError("CLOSED", "the node is closed"));
    await waitAtMost(
      this.#context.clock,
      electedStopMs,
      Promise.allSettled(this.#running.values()),
    );
  }

  /** Takes part in an election until `lead` has returned on this node. */
  start<Command, Result, Query, Answer, Returned>(
    name: string,
    machine: MachineDefinition<Command, Result, Query, Answer>,
    lead: (
      group: Group<Command, Result, Query, Answer>,
      leadership: Leadership,
    ) => Promise<Returned>,
    { key, founders, timings, signal: given }: ElectionOptions,
  ): Promise<Returned> {
    checkType("the name of an election or a schedule", "a string", name, typeof name === "string");
    checkOptions("timings", timings, groupTimings);
    if (this.#running.has(name))
      throw new RangeError(
        `this node already takes part in "${name}": use another name, or end that first`,
      );
    const signal = given ? AbortSignal.any([given, this.#closed.signal]) : this.#closed.signal;
    const options = {
      key: key ?? openElectionKey(this.#context.network, name),
      machine,
      storage: volatileStorage(),
      ...(founders !== undefined && { founders }),
      ...(timings !== undefined && { timings }),
    };
    // With more founders, a minority must wait: the others may have a leader.
    const mayBeginAgain = founders === undefined || founders === 1;
    const { electionMaxMs = groupTimings.electionMaxMs } = timings ?? {};
    const join = () => this.#groups.join(options);
    const ownMaxMs = mayBeginAgain ? electionMaxMs : undefined;
    const running = this.#repeat(name, join, lead, signal, ownMaxMs).finally(() =>
      this.#running.delete(name),
    );
    running.catch(() => {}); // not every caller awaits it, and errors of `lead` are logged
    this.#running.set(name, running);
    return running;
  }

  /** Leads again and again, until `lead` returns. `electionMaxMs`: see {@link whenLeaderless}. */
  async #repeat<Joined extends AnyGroup, Returned>(
    name: string,
    join: () => Promise<Joined>,
    lead: (group: Joined, leadership: Leadership) => Promise<Returned>,
    signal: AbortSignal,
    electionMaxMs: number | undefined,
  ): Promise<Returned> {
    const { clock, log, random } = this.#context;
    for (let failures = 0; ; ) {
      signal.throwIfAborted();
      const joinedMs = clock.monotonic();
      const group = await join();
      const abandoned = new AbortController();
      const abandon = (why: string): void => {
        log.warn(why, { name });
        abandoned.abort();
        void group.close();
      };
      using _ = whenLeaderless(group, clock, electionMaxMs, () =>
        abandon("most nodes of an election are gone: the others begin it again"),
      );
      const leading = lateToStop(lead, clock, () =>
        abandon(
          "an elected function ignores its signal: its node takes part again when it has ended",
        ),
      );
      try {
        return await whileLeading(group, leading, AbortSignal.any([signal, abandoned.signal]));
      } catch (error) {
        if (signal.aborted) throw error;
        if (abandoned.signal.aborted) continue;
        if (group.status.value.state !== "running") throw error;
        log.error("an elected function failed and starts again", { name, error });
      } finally {
        await group.leave().catch(() => group.close()); // leaving is refused if the others are unreachable
      }
      if (clock.monotonic() - joinedMs > electionBackoff.longestMs) failures = 0;
      await sleep(clock, backoffMs(electionBackoff, ++failures, random), signal);
    }
  }
}

/**
 * Calls a function when a group has been without a leader for several elections: most voters have died one
 * after the other, and will not come back, since their state was in memory.
 *
 * @param electionMaxMs - longest election while the group has no settings; never calls without it.
 */
function whenLeaderless(
  { status }: AnyGroup,
  clock: Clock,
  electionMaxMs: number | undefined,
  run: () => void,
): Disposable {
  let timer: Timer | undefined;
  const look = ({ instance, online, settings }: GroupStatus): void => {
    if (electionMaxMs === undefined) return;
    const patienceMs = leaderlessElectionsMax * (settings?.electionMaxMs ?? electionMaxMs);
    if (instance !== "" && !online) timer ??= clock.after(patienceMs, run);
    else {
      timer?.cancel();
      timer = undefined;
    }
  };
  look(status.value);
  const following = status.subscribe(look);
  return {
    [Symbol.dispose]() {
      following[Symbol.dispose]();
      timer?.cancel();
    },
  };
}

/** Wraps an elected function: `late` is called if it runs on for long after its signal has aborted. */
function lateToStop<Joined, Returned>(
  lead: (group: Joined, leadership: Leadership) => Promise<Returned>,
  clock: Clock,
  late: () => void,
): typeof lead {
  return async (group, leadership) => {
    let timer: Timer | undefined;
    using _ = onAbort(leadership.signal, () => {
      timer = clock.after(electedStopMs, late);
    });
    try {
      return await lead(group, leadership);
    } finally {
      timer?.cancel();
    }
  };
}

type AnyGroup = Pick<Group<never, unknown, never, unknown>, "status" | "leave" | "close">;

/** Calls a function whenever this node leads, until one call has returned without losing the leadership. */
async function whileLeading<Joined extends AnyGroup, Returned>(
  group: Joined,
  lead: (group: Joined, leadership: Leadership) => Promise<Returned>,
  ended: AbortSignal,
): Promise<Returned> {
  for (;;) {
    await condition(group.status, isLeading, { signal: ended });
    const { term: token } = group.status.value;
    const lost = new AbortController();
    const lose = (): void => lost.abort(new MosaikError("LEASE_LOST", "another node may lead now"));
    using _ = group.status.subscribe((now) => {
      if (!isLeading(now) || now.term !== token) lose();
    }, lose);
    // Not `AbortSignal.any`: the function's abort listeners would run in the context of whoever ends the election.
    const over = new AbortController();
    const { signal } = over;
    using _ended = onAbort(ended, (reason) => detached(() => over.abort(reason)));
    using _lost = onAbort(lost.signal, (reason) => over.abort(reason));
    try {
      const returned = await detached(() => lead(group, { signal, token }));
      if (!lost.signal.aborted) return returned;
    } catch (error) {
      if (!lost.signal.aborted) throw error;
    }
  }
}

/** True for the leader, unless another instance of the group has one, too. */
function isLeading({ role, conflicts }: GroupStatus): boolean {
  return role === "leader" && conflicts.length === 0;
}

/**
 * The time up to which a schedule was followed, ms since 1970: a new leader continues from there. `seen` gets
 * the times that this node learns of.
 */
const scheduleMachine = (seen: (doneMs: number) => void) =>
  defineMachine("mosaik/schedule", {
    create: () => {
      let doneMs = 0;
      return {
        apply: (untilMs: number) => {
          doneMs = Math.max(doneMs, untilMs);
          seen(doneMs);
          return doneMs;
        },
        query: (_: "done") => doneMs,
        snapshot: () => [encodeUtf8(String(doneMs))],
        restore: (chunk) => {
          doneMs = Number(decodeUtf8(chunk));
          seen(doneMs);
        },
      };
    },
  });

type ScheduleGroup = Group<number, number, "done", number>;

/** The runs of a schedule while this node leads. */
class ScheduledRuns {
  readonly #context: ServiceContext;
  readonly #name: string;
  readonly #next: (afterMs: number) => number;
  readonly #run: ScheduledRun;
  /** The latest time up to which this node knows that the schedule was followed. */
  #seenMs = 0;

  constructor(
    context: ServiceContext,
    name: string,
    next: (afterMs: number) => number,
    run: ScheduledRun,
  ) {
    this.#context = context;
    this.#name = name;
    this.#next = next;
    this.#run = run;
  }

  /** Notes a time up to which the schedule was followed. */
  seen(doneMs: number): void {
    this.#seenMs = Math.max(this.#seenMs, doneMs);
  }

  async follow(group: ScheduleGroup, leadership: Leadership): Promise<void> {
    const { clock, log } = this.#context;
    const { signal } = leadership;
    let { value: doneMs } = await group.query("done", { consistency: "strong", signal });
    if (doneMs === 0) doneMs = await group.execute(this.#seenMs || clock.now(), { signal });
    for (;;) {
      const atMs = this.#next(doneMs);
      while (clock.now() < atMs)
        await sleep(clock, Math.min(atMs - clock.now(), scheduleWaitMaxMs), signal);
      const startedMs = clock.now();
      try {
        await detached(() => this.#run({ ...leadership, at: new Date(atMs) }));
      } catch (error) {
        if (!signal.aborted) log.error("a scheduled run failed", { name: this.#name, error });
      }
      signal.throwIfAborted();
      doneMs = await group.execute(Math.max(atMs, startedMs), { signal }); // several missed times count as one
    }
  }
}

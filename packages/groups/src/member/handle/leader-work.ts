import { type GroupId, MosaikError, type Watch, WatchSource } from "@mosaik/primitives";
import {
  currentLeadership,
  invariant,
  type LeaderRun,
  type LeaderScope,
  onAbort,
  waitAtMost,
} from "@mosaik/primitives/internal";
import type { ProblemReporter, ServiceContext } from "@mosaik/transport";
import { whileRecent } from "@mosaik/transport/internal";
import type { GroupStatus } from "../../groups.ts";
import { GroupCommandsFenced } from "../../problems.ts";
import { TermFence } from "./term-fence.ts";

interface LeaderWorkInit {
  readonly context: Pick<ServiceContext, "clock" | "log" | "lifecycle" | "diagnostics">;
  readonly group: GroupId;
  readonly machineName: string;
  /** The present member, if there is one. */
  readonly member: () => { readonly overview: Watch<GroupStatus> } | undefined;
  /** Gives up the lead. It is called when the functions of a closing node have stopped. */
  readonly retired: () => Promise<void>;
}

/** Keeps the functions of `lead` from running until it is disposed of. */
export interface WorkPause extends Disposable {
  /** Resolves when the functions and their handlers have ended or have had their time. It is `undefined` if none runs. */
  readonly stopped: Promise<unknown> | undefined;
}

/** The work that the calls of `lead` do for one group on this node, through all handles. A hand-over stops it first. */
export class LeaderWork {
  /** The cause with which the signal of a function aborts in a pause. */
  readonly pauseCause: Error = new Error("the leader is handing over");
  readonly #init: LeaderWorkInit;
  readonly #isPaused = new WatchSource(false);
  readonly #retiring = new AbortController();
  /** The runs that a hand-over waits for, each with the handle that has started it. */
  readonly #runs = new Map<LeaderRun, object>();
  #fence: TermFence | undefined;
  readonly #problems: ProblemReporter;
  /** The functions and handlers that wait for a transfer, once for each of their calls. */
  readonly #transfers = new Set<{ readonly asker: LeaderScope }>();
  #calls = 0;
  readonly #pauses = new Set<object>();
  /** It outlives the calls, because a program may stop them just before it closes its node. */
  #registration: Disposable | undefined;
  #retirement: Promise<void> | undefined;

  constructor(init: LeaderWorkInit) {
    this.#init = init;
    this.#problems = init.context.diagnostics.problems();
  }

  /** True once `lead` has been called. */
  get isUsed(): boolean {
    return this.#registration !== undefined;
  }

  get isPaused(): Watch<boolean> {
    return this.#isPaused;
  }

  /** Aborts when a closing node stops the functions. */
  get retiring(): AbortSignal {
    return this.#retiring.signal;
  }

  /** The function or handler of this group's leader that has led to the calling code. It may have ended. */
  get caller(): LeaderScope | undefined {
    const scope = currentLeadership();
    return this.#fenceOf(scope) && scope;
  }

  /** The fence that holds for the commands of the calling code, if there is one. */
  get callerFence(): TermFence | undefined {
    const { caller } = this;
    // A job that failed for a refused command would run again, although its handler still had the lease.
    return caller?.owned?.work.hasOwnLease ? undefined : this.#fenceOf(caller);
  }

  /** The fence of the present term, in which this member must lead. */
  presentFence(): TermFence {
    if (this.#fence?.signal.aborted === false) return this.#fence;
    const { context, group } = this.#init;
    const status = this.#init.member()?.overview;
    invariant(status?.value.isLeader === true, "only a leader has a fence");
    this.#fence = new TermFence({ context, group, status });
    return this.#fence;
  }

  /** Reports that code has sent a new command long after its leadership. Such code is refused for good. */
  reportLateCommand(error: unknown): void {
    const { group, machineName: machine } = this.#init;
    const message = `commands to the group ${machine} are refused, because they come from code that was started in lead(), whose leadership has ended: open shared sockets, servers and timers in node.outside()`;
    this.#problems.set(GroupCommandsFenced, { group, machine }, message, { error }, whileRecent);
  }

  /** Registers a call of `lead`, which the signal `stopped` ends, until the result is disposed of. */
  addCall(stopped: AbortSignal): Disposable {
    const { lifecycle } = this.#init.context;
    this.#registration ??= lifecycle.addWork((withinMs) => this.#retire(withinMs));
    this.#calls++;
    // The node works as usual during `beforeClose`. The signal `node.closing` aborts just before that.
    let isStoppedByHook = false;
    onAbort(stopped, () => {
      isStoppedByHook = lifecycle.isClosing;
    });
    return {
      [Symbol.dispose]: () => {
        if (--this.#calls === 0 && lifecycle.isClosing && !isStoppedByHook)
          void this.#retireEarly();
      },
    };
  }

  /** Makes hand-overs wait for a run, until it has ended or has had its time. */
  addRun(handle: object, leader: LeaderRun): void {
    this.#runs.set(leader, handle);
    void leader.ended.then(() => this.#runs.delete(leader));
  }

  /**
   * Waits for the runs that have been told to stop. Returns `undefined` if there are none.
   *
   * @param asker - is not waited for, because it may be waiting for the hand-over itself.
   * @param handle - limits the wait to the runs of this handle.
   */
  stopped(asker: LeaderScope | undefined, handle?: object): Promise<unknown> | undefined {
    const runs = [...this.#runs].filter(([, owner]) => handle === undefined || owner === handle);
    if (runs.length === 0) return undefined;
    asker?.asksForHandOver();
    const ended = Promise.all(runs.map(([run]) => run.ended));
    // Commands leave at the end of a turn. Those that a listener of the signal has sent must still get into this term.
    return ended.then(() => new Promise<void>((resolve) => this.#init.context.clock.soon(resolve)));
  }

  /** Tells the functions to stop. They start again after the last pause, if this member still leads. */
  pause(asker?: LeaderScope): WorkPause {
    const pause = {};
    this.#pauses.add(pause);
    this.#isPaused.set(true);
    return {
      stopped: this.stopped(asker),
      [Symbol.dispose]: () => {
        this.#pauses.delete(pause);
        this.#isPaused.set(this.#pauses.size > 0);
      },
    };
  }

  /** Notes that a function or handler waits for a transfer, until the result is disposed of. */
  addTransfer(asker: LeaderScope): Disposable {
    const transfer = { asker };
    this.#transfers.add(transfer);
    return { [Symbol.dispose]: () => void this.#transfers.delete(transfer) };
  }

  awaitsTransfer(leader: LeaderRun): boolean {
    return [...this.#transfers].some(({ asker }) => asker.leader === leader);
  }

  close(): void {
    this.#registration?.[Symbol.dispose]();
    this.#problems[Symbol.dispose]();
  }

  /** The fence of a function or handler, if that belongs to this group. */
  #fenceOf(scope: LeaderScope | undefined): TermFence | undefined {
    const fence = scope?.leader.fence;
    const { group, context } = this.#init;
    return fence instanceof TermFence && fence.guards(group, context.lifecycle) ? fence : undefined;
  }

  /** A closing node gives up the lead as soon as the functions have ended, since its other handlers may take much longer. */
  async #retire(withinMs: number): Promise<void> {
    this.#retiring.abort(new MosaikError("CLOSED", "the node is closing"));
    const stopped = this.stopped(undefined);
    if (stopped) await waitAtMost(this.#init.context.clock, withinMs, stopped);
    for (const run of this.#runs.keys()) run.stopWaiting(); // no later step of the shutdown has time for them
    await this.#giveUpLead();
  }

  /** Calls with the signal `node.closing` end a whole step of the shutdown earlier, during which nobody would lead. */
  async #retireEarly(): Promise<void> {
    await this.stopped(undefined);
    // The code that awaits the last call may make another one.
    this.#init.context.clock.soon(() => {
      if (this.#calls === 0) this.#giveUpLead().catch(() => {}); // the registered work reports it
    });
  }

  #giveUpLead(): Promise<void> {
    this.#retirement ??= this.#init.retired();
    return this.#retirement;
  }
}

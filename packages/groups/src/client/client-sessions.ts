import type { MosaikError, Timer } from "@mosaik/primitives";
import { backoffMs, OncePerTurn, onAbort } from "@mosaik/primitives/internal";
import { sharedFrameCommandsMax, submitBytesMax } from "../config.ts";
import { commandFrameSize, encodeCommandFrames, sessionKey } from "../peers/frames.ts";
import type { AnyReplica } from "../replica/apply-queue.ts";
import type { Outcome } from "../replica/outcome.ts";
import type { Applied } from "../replica/replica.ts";
import { CommandQueue, type QueuedCall, type SentFrame } from "./command-queue.ts";
import { Proposer } from "./proposer.ts";
import { SendWindow } from "./send-window.ts";
import {
  type AppliedLookup,
  closedInFlight,
  noQuorum,
  notSentInTime,
  type Sender,
  type SenderInit,
  tooManyPending,
  unknownOutcome,
} from "./sender.ts";

/** The callbacks of a pending command. */
export interface PendingCommand<Result> {
  /** A leader has appended it at this position. */
  accepted(index: number): void;
  /** It was applied. */
  applied(outcomes: readonly Outcome<Result>[]): void;
  failed(error: MosaikError): void;
}

/**
 * The client session of one handle: sends its commands to the leader in order, and again to the
 * next leader, until they are applied here or time out. Its key and sequence numbers ensure that
 * each command is applied once, however often it is sent.
 *
 * No command leaves once its signal has aborted. If it was sent before, an empty frame takes its
 * place in each repetition. Whichever of the two reaches the log first uses up their number, so
 * later commands need not wait, and are never followed by the aborted command.
 *
 * Nor does a command leave once its fence has aborted. A frame is then repeated without its fenced
 * commands, and the number of outcomes tells which of its two forms has reached the log.
 */
export class ClientSession<Result> implements Sender<Result> {
  readonly #init: SenderInit<Result>;
  readonly #queue = new CommandQueue<PendingCommand<Result>>();
  /** The last sequence with a known result. */
  #confirmed = 0;
  #key: string;
  /** Counts how often all pending commands were resent. Answers to earlier requests are ignored. */
  #route = 0;
  /** The route on which the leader has refused commands that are yet to be sent again. */
  #refusedRoute: number | undefined;
  /** Sends the commands of one turn of the event loop together, with one append and one sync. */
  readonly #nextFlush: OncePerTurn;
  #turn = 0;
  /** How often all pending commands were resent without the oldest command getting a result. */
  #vainRetries = 0;
  /** Timer for sending all pending commands again; `soon`: without the usual wait. */
  #resendTimer: { readonly timer: Timer; readonly soon: boolean } | undefined;
  readonly #window: SendWindow;
  /** Whether the last flush has left commands unsent, although there was a leader. */
  #isHoldingBack = false;
  /** While the leader slows writes down, this has the size that frames had before. */
  #throttled = { untilMs: Number.NEGATIVE_INFINITY, sharedMax: 0 };
  #reviewTimer: Timer | undefined;
  #closed: MosaikError | undefined;
  /** The latest fence. A member has one leadership at a time, so the earlier fences have aborted. */
  #fence: { readonly signal: AbortSignal; readonly listening: Disposable } | undefined;

  constructor(init: SenderInit<Result>) {
    this.#nextFlush = new OncePerTurn(init.clock, () => {
      this.#turn++;
      this.#flush();
    });
    this.#init = init;
    this.#window = new SendWindow(init.timeoutMs);
    this.#key = sessionKey(init.peer, init.random);
  }

  /** The key of the session in the log. */
  get key(): string {
    return this.#key;
  }

  /**
   * Sends commands in one log entry. Once the signal has aborted, the callbacks mean nothing.
   *
   * @param fence - once it has aborted, the call fails with its reason, unless it may have been applied.
   * @throws `OVERLOADED`, the reason of the fence, or the reason why the session is closed.
   */
  send(
    commands: readonly Uint8Array[],
    callbacks: PendingCommand<Result>,
    signal?: AbortSignal,
    fence?: AbortSignal,
  ): void {
    if (this.#closed) throw this.#closed;
    if (fence !== undefined) this.#follow(fence);
    const { clock, timeoutMs, position, isOpen } = this.#init;
    const calledMs = clock.monotonic();
    const isAdded = this.#queue.add({
      turn: this.#turn,
      commands,
      bytes: commandFrameSize(commands),
      sentAfterPosition: position(),
      calledMs,
      windowMs: this.#window.time(calledMs, isOpen()),
      signal,
      fence,
      callbacks,
    });
    if (!isAdded) throw this.#refusal(tooManyPending("execute()"));
    this.#reviewTimer ??= this.#reviewWithin(timeoutMs);
    this.#nextFlush.schedule();
  }

  #follow(fence: AbortSignal): void {
    fence.throwIfAborted();
    if (this.#fence?.signal === fence) return;
    const drop = (): void => fail(this.#queue.dropFenced(fence), () => fence.reason);
    this.#fence = { signal: fence, listening: onAbort(fence, drop) };
  }

  /** Resends all pending commands, because the leader or the route to it has changed. */
  routeChanged(): void {
    this.#route++;
    this.#queue.rewind();
    this.#flush();
  }

  /** Handles an applied entry of this session. */
  applied(applied: Applied<Result>, findApplied: () => AppliedLookup<Result>): void {
    const pending = this.#queue.find(applied.sequence);
    if (pending === undefined) return;
    if (applied.verdict === "fresh") return this.#done(pending, applied);
    if (applied.verdict === "duplicate") return this.#settle(pending, findApplied());
    if (applied.verdict === "gap") return this.#scheduleResend();
    this.abandon(); // the group has forgotten the session
  }

  /** Handles a restored snapshot, which may contain pending commands. */
  restored(findApplied: (sequence: number) => AppliedLookup<Result>): void {
    for (let next = this.#queue.oldestInFlight; next; next = this.#queue.oldestInFlight) {
      const known = findApplied(next.sequence);
      if (known === "unseen") return;
      this.#settle(next, known);
    }
  }

  /** Fails all pending commands and accepts no more. */
  close(error: MosaikError): void {
    if (this.#closed) return;
    this.#closed = error;
    this.#resendTimer?.timer.cancel();
    this.#reviewTimer?.cancel();
    this.#fence?.listening[Symbol.dispose]();
    // CLOSED tells the caller that nothing was applied, but the group may still commit a command that was sent.
    const inFlight = this.#queue.settle(Number.POSITIVE_INFINITY);
    fail(inFlight, () => (error.code === "CLOSED" ? closedInFlight(error) : error));
    fail(this.#queue.dropUnsent(), () => error);
  }

  #settle(pending: SentFrame<PendingCommand<Result>>, known: AppliedLookup<Result>): void {
    if (typeof known === "object") return this.#done(pending, known);
    fail(this.#queue.settle(pending.sequence), unknownOutcome);
  }

  #done(
    pending: SentFrame<PendingCommand<Result>>,
    { position, outcomes, forgotten }: Applied<Result>,
  ): void {
    const { clock, isOpen, recordDuration } = this.#init;
    const nowMs = clock.monotonic();
    fail(this.#queue.settle(pending.sequence - 1), unknownOutcome);
    this.#confirmed = pending.sequence;
    this.#window.confirm(this.#window.time(nowMs, isOpen()), pending.calls.length);
    let start = 0;
    const lacksFenced = outcomes.length < pending.commands.length;
    for (const { callbacks, commands, calledMs, fence } of this.#queue.settle(pending.sequence)) {
      if (lacksFenced && fence?.aborted) {
        callbacks.failed(fence.reason);
        continue;
      }
      recordDuration(nowMs - calledMs);
      callbacks.accepted(position);
      const end = start + commands.length;
      if (forgotten?.some((at) => at >= start && at < end)) callbacks.failed(unknownOutcome());
      else callbacks.applied(outcomes.slice(start, end));
      start += commands.length;
    }
    if (this.#queue.oldestUnsent !== undefined) this.#nextFlush.schedule();
  }

  #flush(): void {
    const { clock, isOpen, submit } = this.#init;
    const nowMs = clock.monotonic();
    const windowMs = this.#window.time(nowMs, isOpen());
    this.#refuseLate(nowMs, windowMs);
    const oldest = this.#queue.oldestInFlight ?? this.#queue.oldestUnsent;
    const inFlightMax = this.#window.limit(windowMs, oldest?.windowMs ?? windowMs);
    // After a refusal, later commands wait for the next attempt. They would leave a gap, and only take room in the log.
    const isWaiting = (): boolean => this.#refusedRoute === this.#route;
    while (!this.#closed && isOpen() && !isWaiting()) {
      const { settled } = this.#queue;
      const pending = this.#queue.take(submitBytesMax, {
        inFlightMax,
        sharedMax: this.#sharedMax(nowMs),
      });
      if (pending.length === 0) break;
      const session = this.#key;
      const entries = encodeCommandFrames(
        pending.map((frame) => ({
          session,
          sequence: frame.sequence,
          settled,
          sentAfterPosition: frame.sentAfterPosition,
          commands: commandsToSend(frame),
        })),
      );
      const route = this.#route;
      submit(entries, (index, refusal) => {
        if (route !== this.#route) return;
        if (index === undefined) {
          this.#refusedRoute = route;
          if (refusal === "overloaded") this.#noteThrottling(pending);
          return this.#scheduleResend();
        }
        for (const [at, { calls }] of pending.entries())
          for (const call of calls) if (!isFencedOff(call)) call.callbacks.accepted(index + at);
      });
    }
    this.#isHoldingBack = isOpen() && this.#queue.oldestUnsent !== undefined;
    if (this.#queue.size > 0) this.#scheduleRetry();
  }

  #sharedMax(nowMs: number): number {
    // An entry is applied in one turn, so a row of slow commands would hold up heartbeats.
    if (this.#init.hasSlowCommands?.()) return 1;
    return nowMs < this.#throttled.untilMs ? this.#throttled.sharedMax : sharedFrameCommandsMax;
  }

  /** The leader's throttle counts bytes. Its refusals bunch calls together, and larger frames would slip more of them through. */
  #noteThrottling(refused: readonly SentFrame<unknown>[]): void {
    const { clock, timeoutMs } = this.#init;
    const nowMs = clock.monotonic();
    if (nowMs >= this.#throttled.untilMs)
      this.#throttled.sharedMax = Math.max(...refused.map(({ calls }) => calls.length));
    this.#throttled.untilMs = nowMs + timeoutMs;
  }

  /** Sends all pending commands again after a while. */
  #scheduleResend(): void {
    if (this.#resendTimer?.soon === true) return;
    this.#resendTimer?.timer.cancel();
    const { clock, retryMs } = this.#init;
    this.#resendTimer = { soon: true, timer: clock.after(retryMs / 8, () => this.#resend()) };
  }

  /**
   * Resends pending commands if nothing happens, because they may have been lost. The wait grows
   * each time, because a group that is merely slow gets slower with every copy in its log.
   */
  #scheduleRetry(): void {
    if (this.#resendTimer !== undefined) return;
    const first = this.#queue.oldestInFlight;
    // This is a retransmission timeout: jitter would only send copies of commands that are still on their way.
    const { retryMs } = this.#init;
    const policy = { firstMs: retryMs, longestMs: retryMs * retryGrowthMax };
    const waitMs = backoffMs(policy, this.#vainRetries + 1, "no-jitter");
    const timer = this.#init.clock.after(waitMs, () => {
      if (this.#queue.oldestInFlight === first && !this.#init.isCongested?.()) {
        this.#vainRetries++;
        return this.#resend();
      }
      this.#vainRetries = 0;
      this.#resendTimer = undefined;
      if (this.#queue.size > 0) this.#scheduleRetry();
    });
    this.#resendTimer = { soon: false, timer };
  }

  #resend(): void {
    this.#resendTimer = undefined;
    this.#refusedRoute = undefined;
    if (!this.#closed && this.#queue.size > 0) this.routeChanged();
  }

  /** Ends the commands whose time is up. It also looks at the window, which changes with time alone. */
  #review(): void {
    const { clock, timeoutMs } = this.#init;
    const queue = this.#queue;
    const expiredMs = clock.monotonic() - timeoutMs;
    while (queue.oldestInFlight !== undefined && queue.oldestInFlight.calledMs <= expiredMs)
      fail(queue.settle(queue.oldestInFlight.sequence), unknownOutcome);
    if (queue.oldestUnsent !== undefined) this.#flush();
    const oldest = queue.oldestInFlight ?? queue.oldestUnsent;
    this.#reviewTimer = oldest && this.#reviewWithin(Math.ceil(oldest.calledMs - expiredMs));
  }

  #reviewWithin(ms: number): Timer {
    const { clock, timeoutMs } = this.#init;
    return clock.after(Math.min(ms, timeoutMs / reviewsPerTimeout), () => this.#review());
  }

  /** Fails the commands that can no longer be sent in time. */
  #refuseLate(nowMs: number, windowMs: number): void {
    const { isOpen, timeoutMs, whyNoGroup } = this.#init;
    const isOverloaded = this.#isHoldingBack && isOpen();
    const late = this.#queue.dropUnsent(
      (call) =>
        call.calledMs <= nowMs - timeoutMs ||
        (isOverloaded && windowMs - call.windowMs >= this.#window.refuseAfterMs),
    );
    fail(late, () => (isOverloaded ? this.#refusal(notSentInTime()) : noQuorum(whyNoGroup?.())));
  }

  #refusal(error: MosaikError): MosaikError {
    this.#init.recordRefusal();
    return error;
  }

  /**
   * Gives up all pending commands, which fail with `error` or have an unknown outcome. The session
   * keeps its key, and later commands mark these commands as settled. A copy that is still in
   * flight is therefore never applied after a later command.
   */
  abandon(error?: MosaikError): void {
    this.#route++;
    fail(this.#queue.settle(Number.POSITIVE_INFINITY), () => error ?? unknownOutcome());
    fail(this.#queue.dropUnsent(), () => error ?? noQuorum());
  }

  /**
   * Continues with the state of another member. If that state lacks a confirmed command, other
   * members may still propose the command again, and our later commands under the same key would
   * make the group refuse it. The session gets a new key in that case.
   */
  resume(isKnown: (sequence: number) => boolean): void {
    const hasSent = this.#queue.oldestInFlight !== undefined;
    if (hasSent || this.#confirmed === 0 || isKnown(this.#confirmed)) return;
    const before = this.#key;
    this.#key = sessionKey(this.#init.peer, this.#init.random);
    this.#init.renamed(this, before);
  }
}

function isFencedOff({ fence }: QueuedCall<unknown>): boolean {
  return fence?.aborted === true;
}

function commandsToSend({ signal, calls, commands }: SentFrame<unknown>): readonly Uint8Array[] {
  if (signal?.aborted) return [];
  if (!calls.some(isFencedOff)) return commands;
  return calls.flatMap((call) => (isFencedOff(call) ? [] : call.commands));
}

function fail<Result>(
  calls: readonly QueuedCall<PendingCommand<Result>>[],
  error: () => MosaikError,
): void {
  for (const { callbacks } of calls) callbacks.failed(error());
}

/** How often a session with open commands looks at their ages during one time limit. */
const reviewsPerTimeout = 20;

/** The longest wait before a retry, as a multiple of the first wait. */
const retryGrowthMax = 32;

/** The member that the sessions send commands through. */
type MemberPort<Result> = Pick<
  SenderInit<Result>,
  "position" | "isOpen" | "whyNoGroup" | "isCongested" | "hasSlowCommands" | "submit"
> & {
  readonly replica: AnyReplica<Result>;
};

type ClientSessionsInit<Result> = Pick<
  SenderInit<Result>,
  "clock" | "random" | "peer" | "timeoutMs" | "retryMs" | "recordDuration"
> & {
  /** Counts and reports the refusals. It ends with the sessions. */
  readonly overload?: Disposable & { refuse(): void };
};

/**
 * The client sessions of all handles to a group, and the proposer that they share. They continue when
 * the member is replaced by another one.
 */
export class ClientSessions<Result> {
  readonly #init: SenderInit<Result>;
  /** By key. */
  readonly #sessions = new Map<string, Sender<Result>>();
  readonly #overload: Disposable | undefined;
  #proposer: Proposer<Result> | undefined;
  #member: MemberPort<Result> | undefined;

  constructor(init: ClientSessionsInit<Result>) {
    this.#overload = init.overload;
    this.#init = {
      ...init,
      recordRefusal: () => init.overload?.refuse(),
      position: () => this.#member?.position() ?? 0,
      isOpen: () => this.#member?.isOpen() === true,
      whyNoGroup: () => this.#member?.whyNoGroup?.(),
      isCongested: () => this.#member?.isCongested?.() === true,
      hasSlowCommands: () => this.#member?.hasSlowCommands?.() === true,
      submit: (entries, answered) => {
        const member = this.#member;
        member?.submit(entries, (index, refusal) => {
          if (member === this.#member) answered(index, refusal);
        });
      },
      renamed: (own, before) => {
        this.#sessions.delete(before);
        this.#sessions.set(own.key, own);
      },
    };
  }

  get proposer(): Proposer<Result> {
    if (this.#proposer === undefined) {
      // A change of leader ends a proposal at once, so its limit mostly cuts short the wait for slow
      // disks. Its caller would then propose it again, and wait as long once more.
      this.#proposer = new Proposer({ ...this.#init, timeoutMs: 2 * this.#init.timeoutMs });
      this.#sessions.set(this.#proposer.key, this.#proposer);
    }
    return this.#proposer;
  }

  /** Sets the member that commands go through; without one they wait. */
  connect(member: MemberPort<Result> | undefined): void {
    this.#member = member;
    this.#proposer?.routeChanged();
  }

  /** True if a handle of this node has the session with this key. */
  has(key: string): boolean {
    return this.#sessions.has(key);
  }

  /** Gives up all pending commands: they fail with `error`, or have an unknown outcome. */
  abandon(error?: MosaikError): void {
    for (const session of this.#sessions.values()) session.abandon(error);
  }

  /** Opens a session for a handle. */
  open(): ClientSession<Result> {
    const session = new ClientSession(this.#init);
    this.#sessions.set(session.key, session);
    return session;
  }

  /** Closes a session. */
  end(session: Sender<Result>, error: MosaikError): void {
    this.#sessions.delete(session.key);
    session.close(error);
  }

  /** Closes all sessions. */
  close(error: MosaikError): void {
    for (const session of [...this.#sessions.values()]) this.end(session, error);
    this.#overload?.[Symbol.dispose]();
  }

  /** Continues with the state of a member that has replaced another one. */
  resume(): void {
    const { replica } = this.#member ?? {};
    if (replica === undefined) return;
    for (const [key, session] of [...this.#sessions]) {
      session.resume((sequence) => replica.findApplied(key, sequence) !== "unseen");
    }
  }

  /** Handles a change of the leader or of the way to it. */
  routeChanged(): void {
    for (const session of this.#sessions.values()) session.routeChanged();
  }

  /** Handles an applied entry with commands. */
  applied(applied: Applied<Result>): void {
    const { session: key, sequence } = applied;
    const findApplied = () => this.#member?.replica.findApplied(key, sequence) ?? "unseen";
    this.#sessions.get(key)?.applied(applied, findApplied);
  }

  /** Handles a state that was replaced by a snapshot. */
  restored(): void {
    const { replica } = this.#member ?? {};
    if (replica === undefined) return;
    for (const [key, session] of this.#sessions) {
      session.restored((sequence) => replica.findApplied(key, sequence));
    }
  }
}

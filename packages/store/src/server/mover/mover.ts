import { isMosaikError, MosaikError } from "@mosaik/primitives";
import { backoffMs, checkInteger, sleep } from "@mosaik/primitives/internal";
import type { KeyspaceClient, WaitOptions } from "../../client/client.ts";
import type { SpaceClient } from "../../client/space-client.ts";
import {
  moveAbandonedMs,
  moveBackoff,
  moveDrainMsDefault,
  moveLimits,
  movePollMs,
  moveProgressMs,
} from "../../config.ts";
import { readPage } from "../../engine/common-operations.ts";
import { revokeLease } from "../../engine/lock/ending-operations.ts";
import { leasesCollection, readLease, subjectOfLease } from "../../engine/lock/lease-operations.ts";
import { call, type EngineCall, type Operation } from "../../engine/operation.ts";
import { isInSet, isSameSet, type Move, membersOf } from "../../engine/spaces/move.ts";
import { describeSubject, type Subject } from "../../engine/spaces/names.ts";
import { moveNoticeOf } from "../../engine/spaces/subject-location.ts";
import { keyAfter } from "../../engine/table.ts";
import { getQueueStatus } from "../../jobs/queue/operations/reads/reading.ts";
import {
  type CopyCursor,
  type CopyPage,
  type MovedCollection,
  readCopy,
  readScheduleCopy,
  receiveCollection,
  type SchedulesPage,
  surveySet,
  writeCopy,
  writeScheduleCopy,
} from "./copy-operations.ts";
import { type MoveRequest, planMove, readMove, readMoveState } from "./move-plan.ts";
import {
  activateSet,
  beginSeek,
  callOffMove,
  checkMove,
  commitMove,
  discardSet,
  expectSet,
  forgetSet,
  freezeSet,
  movesCollection,
  otherMoveError,
  reportProgress,
  stopLeases,
  wasCalledOff,
} from "./operations.ts";

/** How far a move has got. */
export interface MoveProgress {
  readonly step: "finishing-jobs" | "finishing-locks" | "copying" | "switching";
  /** The number of running jobs, or of leases, that the step is waiting for. */
  readonly waitingFor: number;
  /** How much of the keys and values has been copied, and how much there is. Both are 0 before the copy. */
  readonly copiedBytes: number;
  readonly bytes: number;
}

/** Options of {@link moveData}. */
export interface MoveOptions {
  /**
   * Makes the move although its plan has objections, and ends the leases of the jobs and locks that outlast `drainMs`, as
   * if their nodes had crashed. Default: false.
   */
  readonly force?: boolean | undefined;
  /**
   * How long running jobs and held locks may take to finish, in milliseconds from the beginning of the move. No job of
   * the set starts meanwhile. Default: 5 seconds.
   */
  readonly drainMs?: number | undefined;
  /** Stops driving the move, which the source then ends within 20 seconds. {@link cancelMove} ends it at once. */
  readonly signal?: AbortSignal | undefined;
  readonly onProgress?: ((progress: MoveProgress) => void) | undefined;
}

/** What a move has done. */
export interface MoveResult {
  readonly from: string;
  readonly to: string;
  readonly entries: number;
  readonly bytes: number;
  /** How long writes to the set have waited while this call was running, in milliseconds. */
  readonly pausedMs: number;
}

/**
 * Moves a set to another space, or continues that move if it was interrupted. It does nothing if the set is there.
 *
 * @throws the errors of `planMove`, and `REJECTED` if the plan has objections, if jobs or locks outlast `drainMs`, or if
 * the move is called off. A caller that wakes up late cannot change a move that another has finished or called off.
 * @throws `UNAVAILABLE` or `NO_QUORUM` if a space stops answering. If the source can still call the move off, it has
 * done so, as it has after any other error. Otherwise the source finishes the move once both spaces answer.
 */
export async function moveData(
  client: KeyspaceClient,
  request: MoveRequest,
  options: MoveOptions = {},
): Promise<MoveResult> {
  const { force, signal, drainMs = moveDrainMsDefault } = options;
  checkInteger("drainMs", drainMs, 0);
  const { from, to, set, entries, bytes, objections } = await planMove(client, request, { signal });
  if (from === to) return { from, to, entries, bytes, pausedMs: 0 };
  if (objections.length > 0 && !force) {
    const message = `the set was not moved, because ${objections.join("; ")}. Move those things too, or use force`;
    throw new MosaikError("REJECTED", message, { data: { objections } });
  }
  const mover = new Mover(client, from, to, { ...options, drainMs });
  const move = await mover.begin(set);
  try {
    return { from, to, entries, bytes, ...(await mover.finish(move.id)) };
  } catch (error) {
    // A set that nobody is moving must not stay frozen.
    if (!signal?.aborted) await mover.callOff(move.id).catch(() => {});
    throw error;
  }
}

/**
 * Ends the move in which a space is taking part. It is called off if its source has not committed it, and finished
 * otherwise. Calling off needs only the source: if the target does not answer, this throws after the set is served again.
 */
export async function cancelMove(
  client: KeyspaceClient,
  space: string,
  wait: WaitOptions = {},
): Promise<"called-off" | "finished" | "none"> {
  const move = await readMove(client, space, wait);
  if (move === undefined) return "none";
  return endMove(client, move, wait);
}

/**
 * Ends a move as {@link cancelMove} does, but only if its driver has gone. The leaders of both spaces call this with the
 * move that they have, which may be outdated. The target only drops the copy of a move that the source has called off.
 */
export async function endAbandonedMove(
  client: KeyspaceClient,
  seen: Move,
  wait: WaitOptions,
): Promise<"called-off" | "finished" | "none"> {
  const source = await readMoveState(client, seen.from, wait);
  const { move, now } = source;
  const isAbandoned =
    seen.phase === "arriving"
      ? wasCalledOff(seen, source)
      : move?.id === seen.id && now >= move.progressAt + moveAbandonedMs;
  return isAbandoned ? endMove(client, seen, wait) : "none";
}

async function endMove(
  client: KeyspaceClient,
  { id, from, to }: Move,
  wait: WaitOptions,
): Promise<"called-off" | "finished"> {
  const mover = new Mover(client, from, to, { ...wait, drainMs: 0 });
  if (await mover.callOff(id)) return "called-off";
  await mover.finish(id);
  return "finished";
}

/** Drives a move. It remembers nothing that matters: before each step, it asks the source how far the move has got. */
class Mover {
  readonly #client: KeyspaceClient;
  readonly #source: SpaceClient;
  readonly #target: SpaceClient;
  readonly #options: MoveOptions & { readonly drainMs: number };
  readonly #wait: WaitOptions;
  /** The version of the target at which this mover has found the copy complete. */
  #copiedAt: number | undefined;
  /** When the source last heard of progress, on the monotonic clock. */
  #progressMs = Number.NEGATIVE_INFINITY;
  #size = { entries: 0, bytes: 0 };

  constructor(
    client: KeyspaceClient,
    from: string,
    to: string,
    options: MoveOptions & { readonly drainMs: number },
  ) {
    this.#client = client;
    this.#source = client.inSpace(from);
    this.#target = client.inSpace(to);
    this.#options = options;
    this.#wait = { signal: options.signal };
  }

  /** Returns the move of this set, which it begins if it is not under way. */
  async begin(set: Move["set"]): Promise<Move> {
    const [from, to] = [this.#source.space, this.#target.space];
    for (;;) {
      const { move: leftOver } = await this.#state(this.#target);
      // The source is asked second, so it has had the move of the target.
      const source = await this.#state(this.#source);
      const { move, version } = source;
      if (move?.to === to && isSameSet(move.set, set)) return move;
      if (move === null && leftOver?.phase === "arriving" && leftOver.from === from) {
        if (!wasCalledOff(leftOver, source)) throw otherMoveError(leftOver);
        await this.#run(this.#target, discardSet, leftOver);
      }
      this.#progressMs = this.#client.context.clock.monotonic();
      await this.#attempt(() =>
        this.#run(this.#source, beginSeek, { from, to, set, after: version }).catch((error) =>
          this.#claimMember(error),
        ),
      );
    }
  }

  /** Gets the source a member that does not exist yet, if that is why it has refused to begin. */
  async #claimMember(refusal: unknown): Promise<void> {
    const notice = moveNoticeOf(refusal);
    if (!notice?.isUnclaimed) throw refusal;
    const owner = await this.#client.claim(notice.subject, this.#source.space);
    if (owner === this.#source.space) return;
    const message = `${describeSubject(notice.subject)} is in the space "${owner}"`;
    throw new MosaikError("REJECTED", message);
  }

  /** Takes a move to its end. A command and a leader that has taken over both finish a move here. */
  async finish(id: number): Promise<Partial<MoveResult> & Pick<MoveResult, "pausedMs">> {
    const { clock } = this.#client.context;
    let frozenMs: number | undefined;
    let pausedMs = 0;
    for (;;) {
      const { move, epoch, version, now } = await this.#state(this.#source);
      if (move?.id !== id) break;
      if (move.frozenAt > 0) frozenMs ??= clock.monotonic();
      const drainEndMs = clock.monotonic() + move.startedAt + this.#options.drainMs - now;
      await this.#attempt(async () => {
        if (move.phase === "finishing-jobs") return this.#finishJobs(move, drainEndMs);
        if (move.phase === "finishing-locks") return this.#finishLocks(move, drainEndMs);
        if (move.phase === "frozen") {
          if (!(await this.#hasLostCommit(move, epoch))) await this.#copy(move);
          return this.#run(this.#source, commitMove, id);
        }
        if (!(await this.#hasArrived(id))) {
          const after = this.#copiedAt ?? (await this.#copy(move));
          this.#copiedAt = undefined;
          await this.#run(this.#target, activateSet, { id, version, now, after });
          pausedMs = Math.round(clock.monotonic() - (frozenMs ?? 0));
        }
        await this.#run(this.#source, forgetSet, id);
      });
    }
    if (await this.#hasArrived(id)) return { ...(this.#size.entries > 0 && this.#size), pausedMs };
    throw new MosaikError(
      "REJECTED",
      "the move was called off by somebody else or because it had stalled, or its source was restored; repeat it",
    );
  }

  /** Calls a move off, and returns false if it is too late for that. */
  async callOff(id: number): Promise<boolean> {
    for (;;) {
      const { move, epoch } = await this.#state(this.#source);
      if (move?.id !== id) break;
      if (move.phase === "moved" || (await this.#hasLostCommit(move, epoch))) return false;
      await this.#attempt(() => this.#run(this.#source, callOffMove, id));
    }
    await this.#run(this.#target, discardSet, { id, from: this.#source.space });
    return !(await this.#hasArrived(id));
  }

  /** Runs a step. If it was overtaken, or its outcome is unknown, the state of the source will tell what comes next. */
  async #attempt(step: () => Promise<unknown>): Promise<void> {
    try {
      await step();
    } catch (error) {
      if (!isMosaikError(error, "CONFLICT") && !isMosaikError(error, "UNKNOWN_OUTCOME"))
        throw error;
      const { clock, random } = this.#client.context;
      await sleep(clock, backoffMs(moveBackoff, 1, random), this.#wait.signal);
    }
  }

  async #hasArrived(id: number): Promise<boolean> {
    const { arrivals } = await this.#state(this.#target);
    return arrivals.some(
      (end) => end.from === this.#source.space && end.id === id && end.hasArrived,
    );
  }

  /** Whether the source was restored to a frozen state of a set that the target serves. Thawing it would double the set. */
  async #hasLostCommit({ id, phase, frozenAt }: Move, epoch: number): Promise<boolean> {
    return phase === "frozen" && frozenAt < epoch && (await this.#hasArrived(id));
  }

  /** Makes the target expect the set. @throws `REJECTED` if it never will, so that nobody tries for ever. */
  async #expect(move: Move): Promise<void> {
    try {
      await this.#run(this.#target, expectSet, move);
    } catch (error) {
      if (!isMosaikError(error, "CONFLICT")) throw error;
      // The target has ended the move, which it does only after the source has committed it or called it off.
      const hasArrived = await this.#hasArrived(move.id);
      const current = (await this.#state(this.#source)).move;
      if (current?.id !== move.id || (current.phase === "moved" && hasArrived)) throw error;
      const message = `the space "${move.from}" was restored to the middle of a move that had ended; \`mosaik doctor\` shows whether the set exists twice`;
      throw new MosaikError("REJECTED", message);
    }
  }

  async #finishJobs(move: Move, endMs: number): Promise<void> {
    const { clock } = this.#client.context;
    for (;;) {
      const running = await this.#runningJobs(move);
      const waitingFor = [...running.values()].reduce((sum, count) => sum + count, 0);
      this.#report({ step: "finishing-jobs", waitingFor });
      const busy = [...running].filter(([, count]) => count > 0);
      const queues = busy.map(([name]) => ({ sort: "collection", name }) as const);
      if (waitingFor === 0 || this.#mustInterrupt(queues, endMs)) break;
      await this.#noteProgress(move.id);
      await sleep(clock, movePollMs, this.#wait.signal);
      // If the move has been called off, jobs are starting again.
      const current = (await this.#state(this.#source)).move;
      if (current?.id !== move.id || current.phase !== move.phase) return;
    }
    await this.#run(this.#source, stopLeases, move.id);
  }

  /** Whether the time is over for these queues with running jobs and held locks. @throws `REJECTED` then, without `force`. */
  #mustInterrupt(busy: readonly Subject[], endMs: number): boolean {
    const { force, drainMs } = this.#options;
    const [first] = busy;
    if (first === undefined || this.#client.context.clock.monotonic() < endMs) return false;
    if (force) return true;
    const what = `${describeSubject(first)} ${first.sort === "lock" ? "was still held" : "still had running jobs"}`;
    const message = `the set was not moved, because ${what} after ${drainMs} ms. Try again later, allow more time, or use force to interrupt that work`;
    const names = [...new Set(busy.map(({ name }) => name))].slice(0, moveLimits.names);
    throw new MosaikError("REJECTED", message, { data: { busy: names } });
  }

  /** Tells the source now and then that the move is getting further. @throws `CONFLICT` if the move has ended. */
  async #noteProgress(id: number): Promise<void> {
    const nowMs = this.#client.context.clock.monotonic();
    if (nowMs < this.#progressMs + moveProgressMs) return;
    this.#progressMs = nowMs;
    await this.#run(this.#source, reportProgress, id);
  }

  async #runningJobs({ set }: Move): Promise<Map<string, number>> {
    const { collections } = await this.#run(this.#source, surveySet, { set });
    const counting = collections
      .filter(({ kind }) => kind === "queue")
      .map(async (queue) => {
        const { counts } = await this.#source
          .run(call(queue, getQueueStatus, null), this.#wait)
          .catch(asConflict);
        return [queue.name, counts.running] as const;
      });
    return new Map(await Promise.all(counting));
  }

  /** No lease of the set is granted in this phase, so once none is left, none comes. */
  async #finishLocks(move: Move, endMs: number): Promise<void> {
    const { clock } = this.#client.context;
    const revoked = new Set<string>();
    const check = call(movesCollection, checkMove, move.id);
    for (;;) {
      const { point } = await this.#source.read(check, this.#wait);
      const leases = await this.#leases(move);
      this.#report({ step: "finishing-locks", waitingFor: leases.length });
      if (
        leases.length === 0 &&
        (await this.#run(this.#source, freezeSet, { id: move.id, after: point.version }))
      )
        return;
      const running = await this.#runningJobs(move);
      // Locks and jobs end by themselves. Idle workers and elected functions go on until they are told to stop.
      const isBusy = ({ sort, name }: Subject): boolean =>
        sort === "lock" || (sort === "collection" && (running.get(name) ?? 0) > 0);
      const busy = leases.map(({ subject }) => subject).filter(isBusy);
      const interrupts = this.#mustInterrupt(busy, endMs);
      const due = leases.filter(
        ({ id, subject }) => !revoked.has(id) && (interrupts || !isBusy(subject)),
      );
      const revoking = due.map(({ id, subject }) => {
        revoked.add(id);
        // A worker without a job relies on nothing, so nobody has to wait until it has heard.
        const force = subject.sort === "collection" && running.get(subject.name) === 0;
        const reason = `it is being moved to the space "${move.to}"`;
        return this.#source.write(
          [check, call(leasesCollection, revokeLease, { id, reason, force })],
          this.#wait,
        );
      });
      await Promise.all(revoking);
      await this.#noteProgress(move.id);
      if (due.length === 0) await sleep(clock, movePollMs, this.#wait.signal);
    }
  }

  async #leases({ set }: Move): Promise<{ id: string; subject: Subject }[]> {
    const leases = [];
    for (let start = ""; ; ) {
      const page = await this.#source.run(call(leasesCollection, readPage, { start }), this.#wait);
      for (const [id, entry] of page.entries) {
        const subject = subjectOfLease(readLease(entry));
        if (isInSet(set, subject)) leases.push({ id, subject });
        start = keyAfter(id);
      }
      if (page.isLast) return leases;
    }
  }

  /** Copies what the target lacks, and returns a version of the target from before the copy. */
  async #copy(move: Move): Promise<number> {
    const { id, set } = move;
    await this.#expect(move);
    const { version } = await this.#state(this.#target);
    const { collections } = await this.#run(this.#source, surveySet, { set });
    const lacking = async (): Promise<MovedCollection[]> => {
      const there = (await this.#run(this.#target, surveySet, { set })).collections;
      const sizes = new Map(there.map(({ name, entries, bytes }) => [name, `${entries} ${bytes}`]));
      return collections.filter(
        ({ name, entries, bytes }) => sizes.get(name) !== `${entries} ${bytes}`,
      );
    };
    const sum = (all: readonly MovedCollection[], size: "entries" | "bytes") =>
      all.reduce((total, one) => total + one[size], 0);
    const bytes = sum(collections, "bytes");
    this.#size = { entries: sum(collections, "entries"), bytes };
    const missing = await lacking();
    let copiedBytes = bytes - sum(missing, "bytes");
    this.#report({ step: "copying", copiedBytes, bytes });

    // The writes of a client are applied in order, so the next page is read while the last ones are being stored.
    const writing: Promise<unknown>[] = [];
    const write = async (step: EngineCall): Promise<void> => {
      const written = this.#target.run(step, this.#wait);
      written.catch(() => {}); // It is awaited below, unless an earlier one has failed.
      if (writing.push(written) > moveLimits.pagesInFlight) await writing.shift();
      await this.#noteProgress(id);
    };
    for (const collection of missing) {
      const { name } = collection;
      await write(call(movesCollection, receiveCollection, { id, collection }));
      for (let start: CopyCursor | undefined = { key: "", offset: 0 }; start !== undefined; ) {
        const page: CopyPage = await this.#run(this.#source, readCopy, { id, name, start });
        await write(call(movesCollection, writeCopy, { id, name, start, entries: page.entries }));
        copiedBytes += page.bytes;
        this.#report({ step: "copying", copiedBytes, bytes });
        start = page.next;
      }
    }
    const queues = new Set(
      collections.filter(({ kind }) => kind === "queue").map(({ name }) => name),
    );
    for (const owner of membersOf(set)) {
      if (owner.sort === "collection" ? !queues.has(owner.name) : owner.sort !== "schedule")
        continue;
      for (let after: string | undefined = ""; after !== undefined; ) {
        const page: SchedulesPage = await this.#run(this.#source, readScheduleCopy, {
          id,
          owner,
          after,
        });
        for (const schedule of page.schedules)
          await write(call(movesCollection, writeScheduleCopy, { id, schedule }));
        after = page.last;
      }
    }
    for (const written of writing) {
      await written;
      await this.#noteProgress(id);
    }
    if ((await lacking()).length > 0) throw new MosaikError("CONFLICT", "the copy is incomplete");
    this.#report({ step: "switching", copiedBytes: bytes, bytes });
    this.#copiedAt = version;
    return version;
  }

  #state({ space }: SpaceClient) {
    return readMoveState(this.#client, space, this.#wait);
  }

  #run<Input, Output>(
    space: SpaceClient,
    operation: Operation<Input, Output>,
    input: NoInfer<Input>,
  ): Promise<Output> {
    return space.run(call(movesCollection, operation, input), this.#wait);
  }

  #report(progress: Pick<MoveProgress, "step"> & Partial<MoveProgress>): void {
    this.#options.onProgress?.({ waitingFor: 0, copiedBytes: 0, bytes: 0, ...progress });
  }
}

/** A queue refuses a read only if another mover has got further. */
function asConflict(error: unknown): never {
  throw isMosaikError(error, "UNAVAILABLE", "moving")
    ? new MosaikError("CONFLICT", error.message)
    : error;
}

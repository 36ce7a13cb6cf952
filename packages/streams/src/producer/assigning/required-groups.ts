import { waitAtMost } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { closingWorkMs, closingWorkShare } from "../../config.ts";
import { notSentError, type SendInput, withdrawnError } from "../send-errors.ts";
import { HandledSend } from "./handled-send.ts";
import type { GroupPack, LiveGroup } from "./live-group.ts";

/**
 * The consumer groups that a producer names in `requiredGroups`, and the calls that wait for them.
 *
 * A stage of a pipeline that sends until "handled" acknowledges its input only after the next stage
 * has acknowledged its output. So the source keeps each item until the last stage has finished it,
 * and nothing is lost with the memory of a stage in between.
 *
 * Invariants:
 * 1. An item leaves a required group only if the group has handled it, if its `send()` has rejected,
 *    or if the producer closes and reports it as lost.
 * 2. While the node stops its workers and one of the groups has no worker, no `send()` waits until
 *    "handled". Its caller still has the item, so waiting would only use up the node's deadline.
 *    A terminating node does not know whether the caller is a handler, and may not reject the calls of
 *    its program. It withdraws their items once its handlers have ended, and leaves the calls pending.
 */
export class RequiredGroups {
  readonly all: readonly LiveGroup[];
  /** The sequence of the first item that was lost when the producer closed, or infinity. */
  lostFrom = Number.POSITIVE_INFINITY;
  readonly #context: ServiceContext;
  /** All calls that wait until "handled", including those that still wait for room. */
  readonly #sends = new Set<HandledSend>();
  /** The calls whose items are in the producer's current pack, by sequence. */
  readonly #packed = new Map<number, HandledSend>();
  readonly #work: Disposable;
  /** True once the node has begun to stop its workers. */
  #isNodeLeaving = false;
  #isTerminated = false;
  /** Ends the current wait of {@link drain}. */
  #wake: (() => void) | undefined;
  #finishedBeforeWait = 0;

  constructor(context: ServiceContext, groups: readonly LiveGroup[]) {
    this.all = groups;
    this.#context = context;
    this.#work = context.lifecycle.addWork(async () => {
      this.#isNodeLeaving ||= !context.lifecycle.isTerminating;
      this.review();
      this.#wake?.();
    });
  }

  /** True if the groups have handled all items that were not withdrawn. */
  get isDrained(): boolean {
    return this.all.every(({ queue }) => queue.unfinished === 0);
  }

  /** True if the group is required and has items left, so that even a closing producer accepts its workers. */
  needsWorkers(name: string | undefined): boolean {
    const group = this.all.find((each) => each.name === name);
    return group !== undefined && !group.isStopped && group.queue.unfinished > 0;
  }

  /**
   * Begins a call that waits until its `count` items are handled.
   *
   * @throws `CLOSED` as invariant 2 demands, or the reason of `signal` if it has aborted.
   */
  beginSend(input: SendInput, count: number, signal: AbortSignal): HandledSend {
    signal.throwIfAborted();
    const refusal = this.#refusal();
    if (refusal !== undefined && !this.#isTerminated) throw notSentError("CLOSED", refusal, input);
    const copies = count * this.all.length;
    const send = new HandledSend(input, copies, signal, (settled) => this.#sends.delete(settled));
    this.#sends.add(send);
    return send;
  }

  /** Records which item of the current pack a call waits for. */
  track(sequence: number, send: HandledSend): void {
    this.#packed.set(sequence, send);
  }

  /** The encoded items of pending calls that the producer's state lacks, in the order in which they were queued. */
  *itemsBeyondState(): Iterable<Uint8Array> {
    for (const send of this.#sends) yield* send.itemsBeyondState;
  }

  /** Adds the current pack to all groups. */
  push(pack: GroupPack): void {
    for (const group of this.all) group.push(pack, this.#packed);
    this.#packed.clear();
  }

  /** Must be called when a group has finished items, or has lost a worker. */
  review(): void {
    const refusal = this.#refusal();
    if (refusal !== undefined) this.#rejectSends(refusal);
    if (this.#wake === undefined) return;
    // A finished item renews the time of a producer, but not the deadline of a node.
    const isRenewed =
      !this.#context.lifecycle.isClosing && this.#finished > this.#finishedBeforeWait;
    if (isRenewed || this.isDrained) this.#wake();
  }

  /** Waits until the groups have handled their items, until they stop finishing any, or until the node's deadline. */
  async drain(): Promise<void> {
    const { lifecycle } = this.#context;
    while (!lifecycle.isClosing && !this.isDrained) {
      const wasWoken = await this.#wait(closingWorkMs);
      if (!wasWoken) break;
    }
    // If the node has begun to close meanwhile, its deadline replaces that of the producer.
    while (lifecycle.isClosing && !this.isDrained) {
      const leftMs = lifecycle.limitMs(Number.POSITIVE_INFINITY);
      const wasWoken = await this.#wait(Math.floor(leftMs * closingWorkShare));
      if (!wasWoken) return;
    }
  }

  /** Called when a terminating node begins to close the producer. */
  terminate(): void {
    this.#isTerminated = true;
    this.#isNodeLeaving = true;
    this.review();
  }

  /** Rejects the calls that still wait. Their items are withdrawn, and so do not count as lost. */
  close(): void {
    this.#work[Symbol.dispose]();
    this.#rejectSends("the producer has closed");
    this.lostFrom = Math.min(...this.all.map(({ queue }) => queue.position));
    if (!this.isDrained) this.#context.lifecycle.failShutdown();
  }

  get #finished(): number {
    return this.all.reduce((sum, { queue }) => sum + queue.finished, 0);
  }

  #wait(ms: number): Promise<boolean> {
    const woken = Promise.withResolvers<void>();
    this.#wake = woken.resolve;
    this.#finishedBeforeWait = this.#finished;
    return waitAtMost(this.#context.clock, ms, woken.promise);
  }

  /** Says why no call may wait until "handled" now, if that is so. */
  #refusal(): string | undefined {
    if (!this.#isNodeLeaving) return undefined;
    // A group that has stopped has handled everything, and has sent its workers away.
    const absent = this.all.find(({ isStopped, members }) => !isStopped && members.size === 0);
    return absent && `the node is closing, and the required group "${absent.name}" has no worker`;
  }

  #rejectSends(reason: string): void {
    for (const send of this.#sends) {
      if (this.#isTerminated) send.withdraw();
      else send.reject(withdrawnError(reason, send.input));
    }
  }
}

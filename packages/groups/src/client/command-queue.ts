import { BoundedQueue } from "@mosaik/primitives/internal";
import {
  commandsBytesMax,
  commandsMax,
  sharedFrameBytesMax,
  sharedFrameCommandsMax,
} from "../config.ts";

/** A call of `execute`, `feed` or their batch forms, whose outcome is open. */
export interface QueuedCall<Callbacks> {
  readonly commands: readonly Uint8Array[];
  /** The size of a frame with only these commands. */
  readonly bytes: number;
  /** A position that was applied here when the call was made. */
  readonly sentAfterPosition: number;
  /** When it was made, in monotonic milliseconds, and on the clock of the `SendWindow`. */
  readonly calledMs: number;
  readonly windowMs: number;
  /** It is equal for the calls of one turn of the event loop. */
  readonly turn: number;
  readonly signal: AbortSignal | undefined;
  /** Aborts when the leadership that has made the call ends. */
  readonly fence?: AbortSignal | undefined;
  readonly callbacks: Callbacks;
}

/** The calls that share a log entry. The frame has the times and the signal of the first, and the commands of all. */
export interface SentFrame<Callbacks>
  extends Omit<QueuedCall<Callbacks>, "turn" | "fence" | "callbacks"> {
  readonly sequence: number;
  readonly calls: readonly QueuedCall<Callbacks>[];
}

/** The limits for calls that are sent for the first time. */
interface SendLimits {
  /** How many calls may be in flight. */
  readonly inFlightMax: number;
  /** How many commands a frame of several calls may have. */
  readonly sharedMax: number;
}

const usualLimits: SendLimits = { inFlightMax: commandsMax, sharedMax: sharedFrameCommandsMax };

/**
 * The open calls of one session, in their order: first those in flight, and then those that were never sent.
 *
 * 1. A frame is made and numbered when it is first sent, so an unsent call can be dropped without leaving a gap.
 * 2. Consecutive calls of one turn share a frame if they have the same signal, so they time out and abort together.
 * 3. An unsent call whose signal has aborted is dropped.
 * 4. After `rewind`, the frames in flight are taken again as they are, before any other.
 */
export class CommandQueue<Callbacks> {
  readonly #inFlight = new BoundedQueue<SentFrame<Callbacks>>(commandsMax);
  readonly #unsent = new BoundedQueue<QueuedCall<Callbacks>>(commandsMax);
  #callsInFlight = 0;
  #settled = 0;
  /** The sequence up to which frames were taken since the last rewind. */
  #taken = 0;
  #bytes = 0;

  /** The number of open calls. */
  get size(): number {
    return this.#callsInFlight + this.#unsent.length;
  }

  /** The sequence up to which no result is needed any more. */
  get settled(): number {
    return this.#settled;
  }

  get oldestInFlight(): SentFrame<Callbacks> | undefined {
    return this.#inFlight.peek();
  }

  get oldestUnsent(): QueuedCall<Callbacks> | undefined {
    this.#dropAborted();
    return this.#unsent.peek();
  }

  /** Adds a call, and returns false if there is no room for it. */
  add(call: QueuedCall<Callbacks>): boolean {
    this.#dropAborted();
    const hasRoom = this.size < commandsMax && this.#bytes + call.bytes <= commandsBytesMax;
    if (!hasRoom && this.size > 0) return false;
    this.#unsent.push(call);
    this.#bytes += call.bytes;
    return true;
  }

  /** The next frames to send. Only a single frame may exceed `bytesMax`. */
  take(bytesMax: number, limits: SendLimits = usualLimits): SentFrame<Callbacks>[] {
    const taken: SentFrame<Callbacks>[] = [];
    for (let bytesLeft = bytesMax; ; ) {
      const repeated = this.find(this.#taken + 1);
      const next =
        repeated ?? (this.#callsInFlight < limits.inFlightMax ? this.oldestUnsent : undefined);
      if (next === undefined || (taken.length > 0 && next.bytes > bytesLeft)) return taken;
      const frame = "sequence" in next ? next : this.#beginFrame(next, bytesLeft, limits);
      this.#taken++;
      bytesLeft -= frame.bytes;
      taken.push(frame);
    }
  }

  rewind(): void {
    this.#taken = this.#settled;
  }

  /** A frame in flight. */
  find(sequence: number): SentFrame<Callbacks> | undefined {
    return sequence > this.#settled ? this.#inFlight.peek(sequence - this.#settled - 1) : undefined;
  }

  /** Removes the frames in flight up to a sequence, and returns their calls. */
  settle(upTo: number): QueuedCall<Callbacks>[] {
    const calls: QueuedCall<Callbacks>[] = [];
    for (
      let next = this.oldestInFlight;
      next && next.sequence <= upTo;
      next = this.oldestInFlight
    ) {
      this.#inFlight.shift();
      this.#settled = next.sequence;
      this.#bytes -= next.bytes;
      calls.push(...next.calls);
    }
    this.#callsInFlight -= calls.length;
    this.#taken = Math.max(this.#taken, this.#settled);
    return calls;
  }

  /** Removes the oldest unsent calls while they match, and returns them. */
  dropUnsent(
    isOver: (call: QueuedCall<Callbacks>) => boolean = () => true,
  ): QueuedCall<Callbacks>[] {
    const calls: QueuedCall<Callbacks>[] = [];
    for (let next = this.oldestUnsent; next && isOver(next); next = this.oldestUnsent) {
      this.#dropOldest(next);
      calls.push(next);
    }
    return calls;
  }

  /** Removes all unsent calls that have this fence, and returns them. */
  dropFenced(fence: AbortSignal): QueuedCall<Callbacks>[] {
    const calls = this.dropUnsent();
    for (const call of calls) if (call.fence !== fence) this.add(call);
    return calls.filter((call) => call.fence === fence);
  }

  /** Moves the oldest unsent call into a new frame, with the calls that can share it. */
  #beginFrame(
    first: QueuedCall<Callbacks>,
    bytesLeft: number,
    { inFlightMax, sharedMax }: SendLimits,
  ): SentFrame<Callbacks> {
    const { sentAfterPosition, calledMs, windowMs, turn, signal } = first;
    const calls: QueuedCall<Callbacks>[] = [];
    const commands: Uint8Array[] = [];
    let bytes = 0;
    const mayJoin = (call: QueuedCall<Callbacks>): boolean =>
      call.turn === turn &&
      call.signal === signal &&
      this.#callsInFlight < inFlightMax &&
      commands.length + call.commands.length <= sharedMax &&
      bytes + call.bytes <= Math.min(bytesLeft, sharedFrameBytesMax);
    let next: QueuedCall<Callbacks> | undefined = first;
    do {
      this.#unsent.shift();
      this.#callsInFlight++;
      calls.push(next);
      commands.push(...next.commands);
      bytes += next.bytes;
      next = this.oldestUnsent;
    } while (next !== undefined && mayJoin(next));
    const sequence = this.#taken + 1;
    const frame = {
      sequence,
      calls,
      commands,
      bytes,
      sentAfterPosition,
      calledMs,
      windowMs,
      signal,
    };
    this.#inFlight.push(frame);
    return frame;
  }

  #dropAborted(): void {
    for (let next = this.#unsent.peek(); next?.signal?.aborted; next = this.#unsent.peek())
      this.#dropOldest(next);
  }

  #dropOldest({ bytes }: QueuedCall<Callbacks>): void {
    this.#unsent.shift();
    this.#bytes -= bytes;
  }
}

import { BoundedQueue } from "@mosaik/primitives/internal";
import { commandsBytesMax, commandsMax } from "../config.ts";

/** A frame of commands whose outcome is open. */
export interface QueuedFrame<Callbacks> {
  /** It is 0 until the frame is first sent. */
  sequence: number;
  readonly commands: readonly Uint8Array[];
  readonly bytes: number;
  /** A position that was applied here when the frame was created. */
  readonly sentAfterPosition: number;
  /** When it was created, in monotonic milliseconds. */
  readonly calledMs: number;
  /** The same moment on the clock of the `SendWindow`. */
  readonly windowMs: number;
  readonly signal: AbortSignal | undefined;
  readonly callbacks: Callbacks;
}

/**
 * The open frames of one session, in the order of their calls: first those in flight, and then those that were never
 * sent.
 *
 * 1. A frame gets its number when it is first sent, so an unsent frame can be dropped without leaving a gap.
 * 2. An unsent frame whose signal has aborted is dropped.
 * 3. After `rewind`, the frames in flight are taken again, before any other.
 */
export class CommandQueue<Callbacks> {
  readonly #inFlight = new BoundedQueue<QueuedFrame<Callbacks>>(commandsMax);
  readonly #unsent = new BoundedQueue<QueuedFrame<Callbacks>>(commandsMax);
  #settled = 0;
  /** The sequence up to which frames were taken since the last rewind. */
  #taken = 0;
  #bytes = 0;

  get size(): number {
    return this.#inFlight.length + this.#unsent.length;
  }

  /** The sequence up to which no result is needed any more. */
  get settled(): number {
    return this.#settled;
  }

  get oldestInFlight(): QueuedFrame<Callbacks> | undefined {
    return this.#inFlight.peek();
  }

  get oldestUnsent(): QueuedFrame<Callbacks> | undefined {
    this.#dropAborted();
    return this.#unsent.peek();
  }

  /** Adds a frame, and returns false if there is no room for it. */
  add(frame: QueuedFrame<Callbacks>): boolean {
    this.#dropAborted();
    const hasRoom = this.size < commandsMax && this.#bytes + frame.bytes <= commandsBytesMax;
    if (!hasRoom && this.size > 0) return false;
    this.#unsent.push(frame);
    this.#bytes += frame.bytes;
    return true;
  }

  /**
   * The next frames to send, which are in flight from now on. Only a single frame may exceed `bytesMax`, and only frames
   * that are sent again may exceed `inFlightMax`.
   */
  take(bytesMax: number, inFlightMax: number = commandsMax): QueuedFrame<Callbacks>[] {
    const taken: QueuedFrame<Callbacks>[] = [];
    for (let bytes = 0; ; ) {
      const next = this.find(this.#taken + 1) ?? this.oldestUnsent;
      if (next === undefined || (taken.length > 0 && bytes + next.bytes > bytesMax)) return taken;
      if (next.sequence === 0) {
        if (this.#inFlight.length >= inFlightMax) return taken;
        this.#unsent.shift();
        this.#inFlight.push(next);
      }
      next.sequence = ++this.#taken;
      bytes += next.bytes;
      taken.push(next);
    }
  }

  rewind(): void {
    this.#taken = this.#settled;
  }

  /** A frame in flight. */
  find(sequence: number): QueuedFrame<Callbacks> | undefined {
    return sequence > this.#settled ? this.#inFlight.peek(sequence - this.#settled - 1) : undefined;
  }

  /** Removes the frames in flight up to a sequence, and returns them. */
  settle(upTo: number): QueuedFrame<Callbacks>[] {
    const removed = this.#removeWhile(this.#inFlight, ({ sequence }) => sequence <= upTo);
    this.#settled += removed.length;
    this.#taken = Math.max(this.#taken, this.#settled);
    return removed;
  }

  /** Removes the oldest unsent frames while they match, and returns those that were not aborted. */
  dropUnsent(
    isOver: (frame: QueuedFrame<Callbacks>) => boolean = () => true,
  ): QueuedFrame<Callbacks>[] {
    return this.#removeWhile(this.#unsent, isOver).filter((frame) => !isAborted(frame));
  }

  #dropAborted(): void {
    if (isAborted(this.#unsent.peek())) this.#removeWhile(this.#unsent, isAborted);
  }

  #removeWhile(
    frames: BoundedQueue<QueuedFrame<Callbacks>>,
    isOver: (frame: QueuedFrame<Callbacks>) => boolean,
  ): QueuedFrame<Callbacks>[] {
    const removed: QueuedFrame<Callbacks>[] = [];
    for (let next = frames.peek(); next !== undefined && isOver(next); next = frames.peek()) {
      frames.shift();
      this.#bytes -= next.bytes;
      removed.push(next);
    }
    return removed;
  }
}

function isAborted(frame: QueuedFrame<unknown> | undefined): boolean {
  return frame?.signal?.aborted === true;
}

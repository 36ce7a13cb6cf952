// The resources that all producers of a node share, so that a thousand of them cost little.
import { type Clock, SharedBuffer } from "@mosaik/primitives";
import { queueMemory, smallBatchBytes } from "../config.ts";
import type {
  BufferSource,
  Lag,
  LagPolicy,
  MeasuredQueues,
  MemoryShare,
  QueueLimits,
} from "./outgoing-queue.ts";

/** The free buffers of a node, of two sizes. New ones cost more than the items that they carry. */
export class BufferPool implements BufferSource {
  readonly #bufferBytes: number;
  readonly #smallBytes: number;
  readonly #freeBytesMax: number;
  readonly #free: Uint8Array[] = [];
  readonly #freeSmall: Uint8Array[] = [];

  /** `buffersMax`: number of large buffers that are kept, and so many bytes of small ones. */
  constructor(bufferBytes: number, buffersMax: number) {
    this.#bufferBytes = bufferBytes;
    this.#smallBytes = Math.min(bufferBytes, smallBatchBytes);
    this.#freeBytesMax = bufferBytes * buffersMax;
  }

  take(bytes: number, isLight = false): SharedBuffer {
    if (bytes > this.#bufferBytes) return new SharedBuffer(new Uint8Array(bytes), () => {});
    const isSmall = isLight && bytes <= this.#smallBytes;
    const free = isSmall ? this.#freeSmall : this.#free;
    const size = isSmall ? this.#smallBytes : this.#bufferBytes;
    return new SharedBuffer(free.pop() ?? new Uint8Array(size), this.#recycle);
  }

  readonly #recycle = (bytes: Uint8Array): void => {
    const free = bytes.byteLength === this.#smallBytes ? this.#freeSmall : this.#free;
    if (free.length * bytes.byteLength < this.#freeBytesMax) free.push(bytes);
  };
}

/**
 * The memory for the queues of all producers of a node. Each queue may use as much as is free (dynamic thresholds,
 * Choudhury and Hahne, 1998). So the longest queues reach their limit first, and short ones always have room.
 */
export class QueueMemory implements QueueLimits {
  readonly #clock: Clock;
  readonly #bytesMax: number;
  readonly #producers = new Set<MeasuredQueues>();
  /** Bytes that were queued since the last measurement, and its time. */
  #newBytes = 0;
  #measuredMs = 0;
  #freeBytes: number;

  constructor(clock: Clock, bytesMax: number) {
    this.#clock = clock;
    this.#bytesMax = bytesMax;
    this.#freeBytes = bytesMax;
  }

  /** Bytes that the queue of one consumer may use. */
  get queueBytesMax(): number {
    return Math.max(queueMemory.queueBytesMin, this.#freeBytes);
  }

  add(queues: MeasuredQueues, lag: Lag): MemoryShare {
    this.#producers.add(queues);
    return {
      lag: new MemoryLag(lag, lag.policy, this),
      [Symbol.dispose]: () => void this.#producers.delete(queues),
    };
  }

  count(bytes: number): void {
    this.#newBytes += bytes;
    const isDue = this.#newBytes >= Math.min(queueMemory.measureBytes, this.#bytesMax / 8);
    if (!isDue && this.#freeBytes > this.#bytesMax / 2) return;
    const now = this.#clock.monotonic();
    if (!isDue && now - this.#measuredMs < queueMemory.measureIntervalMs) return;
    this.#newBytes = 0;
    this.#measuredMs = now;
    this.#freeBytes = this.#bytesMax;
    for (const { queuedBytes } of this.#producers) this.#freeBytes -= queuedBytes;
  }
}

/** The same limits with another policy. */
export function withPolicy(lag: Lag, policy: LagPolicy): Lag {
  return new MemoryLag(lag, policy, undefined);
}

/** Limits that follow others, and the memory that is free. */
class MemoryLag implements Lag {
  readonly policy: LagPolicy;
  readonly itemsMax: number;
  readonly #lag: Lag;
  readonly #memory: QueueMemory | undefined;

  constructor(lag: Lag, policy: LagPolicy, memory: QueueMemory | undefined) {
    this.policy = policy;
    this.itemsMax = lag.itemsMax;
    this.#lag = lag;
    this.#memory = memory;
  }

  get bytesMax(): number {
    const { bytesMax } = this.#lag;
    return this.#memory === undefined ? bytesMax : Math.min(bytesMax, this.#memory.queueBytesMax);
  }
}

/**
 * The end of a turn of the event loop. All producers of a node send in one step then, so that their items share writes:
 * each write costs as much as a hundred items.
 */
export class TurnEnd {
  readonly #clock: Clock;
  #calls: (() => void)[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Adds a function that is called once, at the end of this turn. It must not throw. */
  add(call: () => void): void {
    this.#calls.push(call);
    if (this.#calls.length > 1) return;
    this.#clock.soon(() => {
      const calls = this.#calls;
      this.#calls = [];
      for (const each of calls) each();
    });
  }
}

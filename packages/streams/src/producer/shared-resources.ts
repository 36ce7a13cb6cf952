// The resources that all producers of a node share, so that a thousand of them cost little.
import type { Clock } from "@mosaik/primitives";
import { BufferPool, OncePerTurn } from "@mosaik/primitives/internal";
import { freeBufferBytesMax, packBytes, queueMemory, smallPackBytes } from "../config.ts";
import type {
  Lag,
  LagPolicy,
  MeasuredQueues,
  MemoryShare,
  QueueLimits,
} from "../items/outgoing-queue.ts";

/** Creates the pool of a node's send buffers: small buffers for quiet producers, large buffers for busy producers. */
export function createSendBuffers(): BufferPool {
  const sizes = [smallPackBytes, packBytes];
  return new BufferPool(
    sizes.map((bytes) => ({ bytes, freeMax: Math.floor(freeBufferBytesMax / bytes) })),
  );
}

/**
 * The memory for the queues of all producers of a node. Each queue may use as much as is free
 * (dynamic thresholds, Choudhury and Hahne, 1998). So the longest queues reach their limit first,
 * and short queues always have room.
 */
export class QueueMemory implements QueueLimits {
  readonly #clock: Clock;
  readonly #maxBytes: number;
  readonly #producers = new Set<MeasuredQueues>();
  /** Bytes that were queued since the last measurement, and its time. */
  #newBytes = 0;
  #measuredMs = 0;
  #freeBytes: number;

  constructor(clock: Clock, maxBytes: number) {
    this.#clock = clock;
    this.#maxBytes = maxBytes;
    this.#freeBytes = maxBytes;
  }

  /** Bytes that the queue of one consumer may use. */
  get queueBytesMax(): number {
    return Math.max(queueMemory.queueBytesMin, this.#freeBytes);
  }

  add(queues: MeasuredQueues, lag: Lag): MemoryShare {
    this.#producers.add(queues);
    return {
      lag: this.limit(lag),
      [Symbol.dispose]: () => void this.#producers.delete(queues),
    };
  }

  limit(lag: Lag): Lag {
    return new MemoryLag(lag, lag.policy, this);
  }

  count(bytes: number): void {
    this.#newBytes += bytes;
    const isDue = this.#newBytes >= Math.min(queueMemory.measureBytes, this.#maxBytes / 8);
    if (!isDue && this.#freeBytes > this.#maxBytes / 2) return;
    const now = this.#clock.monotonic();
    if (!isDue && now - this.#measuredMs < queueMemory.measureIntervalMs) return;
    this.#newBytes = 0;
    this.#measuredMs = now;
    this.#freeBytes = this.#maxBytes;
    for (const { queuedBytes } of this.#producers) this.#freeBytes -= queuedBytes;
  }
}

/** The same limits with another policy. */
export function withPolicy(lag: Lag, policy: LagPolicy): Lag {
  return new MemoryLag(lag, policy, undefined);
}

/** Limits that are derived from other limits, and shrink with the free memory. */
class MemoryLag implements Lag {
  readonly policy: LagPolicy;
  readonly maxItems: number;
  readonly #lag: Lag;
  readonly #memory: QueueMemory | undefined;

  constructor(lag: Lag, policy: LagPolicy, memory: QueueMemory | undefined) {
    this.policy = policy;
    this.maxItems = lag.maxItems;
    this.#lag = lag;
    this.#memory = memory;
  }

  get maxBytes(): number {
    const { maxBytes } = this.#lag;
    return this.#memory === undefined ? maxBytes : Math.min(maxBytes, this.#memory.queueBytesMax);
  }
}

/**
 * Runs callbacks at the end of a turn of the event loop. All producers of a node send in that one
 * step so that their items share writes, because a write costs as much as a hundred items.
 */
export class TurnEnd {
  readonly #task: OncePerTurn;
  #calls: (() => void)[] = [];

  constructor(clock: Clock) {
    this.#task = new OncePerTurn(clock, () => {
      const calls = this.#calls;
      this.#calls = [];
      for (const call of calls) call();
    });
  }

  /** Adds a function that is called once, at the end of this turn. It must not throw. */
  add(call: () => void): void {
    this.#calls.push(call);
    this.#task.schedule();
  }
}

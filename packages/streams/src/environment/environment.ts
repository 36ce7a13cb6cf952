import type { Discovery } from "@mosaik/discovery";
import type { BufferPool } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import type { QueueLimits } from "../items/outgoing-queue.ts";
import type { BacklogBudget } from "./backlog-budget.ts";
import type { ConsumerCounts } from "./consumer-counts.ts";
import type { KeptBudget } from "./kept-budget.ts";

/** Ports and settings that the producers and consumers of a node share. */
export interface StreamsEnvironment {
  readonly context: ServiceContext;
  readonly discovery: Discovery;
  readonly closeTimeoutMs: number;
  /** The send buffers of all producers. */
  readonly buffers: BufferPool;
  /** The memory of the queues of all producers. */
  readonly queueMemory: QueueLimits;
  /** The limits on what all producers do for consumers that subscribe late. */
  readonly backlogs: BacklogBudget;
  /** The limits on what all producers keep for the case of a lost connection. */
  readonly keptBudget: KeptBudget;
  /** How many consumers the node has for each stream. */
  readonly consumerCounts: ConsumerCounts;
  /**
   * Schedules the point in a turn of the event loop at which all producers send what they have
   * collected.
   */
  readonly turnEnd: { add(call: () => void): void };
}

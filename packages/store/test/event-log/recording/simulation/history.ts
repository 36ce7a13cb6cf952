// What the applications of a seed have seen, which is all that the model knows. Times are those of the simulation.
import type { Period } from "@mosaik/simulator";
import { z } from "zod";

/** An item says who has sent it, so that the model depends neither on ids nor on marks. */
export interface Item {
  readonly run: string;
  /** Its number in its run, from 0 on. */
  readonly number: number;
  readonly isRefused: boolean;
  readonly padding: string;
}

export const itemSchema: z.ZodType<Item, Item> = z.object({
  run: z.string(),
  number: z.int(),
  isRefused: z.boolean(),
  padding: z.string(),
});

/** One life of a producer. */
export interface Run {
  readonly name: string;
  /** The number of items that were passed to the producer. */
  sent: number;
  /** The numbers of the items that the log does not accept. */
  readonly refused: Set<number>;
}

/** A recorder has read an item from its stream. */
export interface Arrival {
  readonly run: string;
  readonly number: number;
  readonly at: number;
}

/** One call of `record()`. */
export interface RecorderLife {
  readonly name: string;
  readonly hasPeers: boolean;
  readonly startedAt: number;
  readonly processStartedAt: number;
  /** What it has read, in that order. */
  readonly arrivals: Arrival[];
  /** The pauses of its process. */
  readonly pauses: readonly Period[];
  /** When the catalog of its node did not list the node of another recorder. */
  readonly unlisted: Map<RecorderLife, number[]>;
  /** When its process crashed, if that was before it had closed. */
  crashedAt: number;
}

/** An event of the log. */
export interface RecordedItem {
  readonly run: string;
  readonly number: number;
  readonly offset: number;
  readonly missingBefore: number;
  /** When it was appended. */
  readonly at: number;
}

export class History {
  readonly runs: Map<string, Run> = new Map();
  readonly recorders: RecorderLife[] = [];
  /** From the beginning of each fault of the data nodes until all recorders can reach them again. */
  readonly outages: Period[] = [];
  /** The outages that cut the links between the processes which ran when they began. */
  readonly silences: Period[] = [];
  /** The log and its total of missing items, once everything has come to rest. */
  log: { readonly events: readonly RecordedItem[]; readonly missingItems: number } | undefined;
}

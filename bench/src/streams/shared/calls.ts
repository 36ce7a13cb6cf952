import { z } from "zod";

/** An item says when it was sent, and how long its handler takes. A batch takes as long as its first item. */
export const Item = z.object({ id: z.number(), sentUs: z.number(), handlerMs: z.number() });
export type Item = z.infer<typeof Item>;

/** Who sends and who works. */
export interface Crowd {
  readonly producers: number;
  /** Each worker has one handler. */
  readonly workers: number;
  /** The most items in a call of a handler. */
  readonly size: number;
}

interface CrowdInit extends Crowd {
  /** The first worker's invite, or the address of the broker. */
  readonly address: string;
}

/** Resolves when the system has taken the item. */
export type Send = (item: Item) => Promise<unknown>;
export type Handle = (items: readonly Item[]) => Promise<void>;

/** One system. Every producer and every worker has its own node or its own connection. */
export interface System {
  /** Starts the workers, and returns the address for the producers. */
  startWorkers(init: CrowdInit, handle: Handle): Promise<string>;
  startProducer(init: CrowdInit): Promise<Send>;
}

export type SharedSide = "ours" | "nats" | "jetstream";
type Start = CrowdInit & { readonly side: SharedSide };

/** An item that is due `atMs` after the start of its round. */
export interface PlannedItem {
  readonly atMs: number;
  readonly producer: number;
  readonly handlerMs: number;
}

/** The milliseconds from the send of an item to the start and to the end of its handler. */
export interface Timing {
  readonly waitMs: number;
  readonly doneMs: number;
}

/** The calls to the process of the producers, and to the process of the workers. */
export interface SharedCalls {
  /** Starts the workers, and answers with the address for the producers. */
  workers: { ask: Start; answer: string };
  producers: { ask: Start; answer: null };
  send: { ask: readonly PlannedItem[]; answer: null };
  /** Waits until this many further items are done, each exactly once. */
  receive: { ask: number; answer: readonly Timing[] };
  /** The processor time that the process has used, in microseconds. */
  cpu: { ask: null; answer: number };
}

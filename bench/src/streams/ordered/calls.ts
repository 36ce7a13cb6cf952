import { z } from "zod";

export const Item = z.object({ id: z.number(), account: z.string(), cents: z.number() });
export type Item = z.infer<typeof Item>;

interface StageInit {
  /** The source's invite, or the address of the broker. */
  readonly address: string;
  /** The most items in a batch. */
  readonly size: number;
}

export interface Source {
  /** Where the other stages connect. */
  readonly address: string;
  /** Resolves when the source may send more. */
  send(items: readonly Item[]): Promise<void>;
  /** Waits for the last acknowledgements of a round, and frees its items. */
  settle(): Promise<void>;
}

/** The three stages on one system. */
export interface Stages {
  source(init: StageInit): Promise<Source>;
  middle(init: StageInit, convert: (item: Item) => Item): Promise<void>;
  sink(init: StageInit, take: (items: readonly Item[]) => void): Promise<void>;
}

export type OrderedSide = "ours" | "nats";
type Start = StageInit & { readonly side: OrderedSide };

/** The calls to the processes of an ordered pipeline. */
export interface OrderedCalls {
  /** Starts the first stage, and answers with the address for the others. */
  source: { ask: Start; answer: string };
  middle: { ask: Start; answer: null };
  sink: { ask: Start; answer: null };
  /** Makes the source send this many batches. */
  send: { ask: { batches: number; size: number }; answer: null };
  /** Waits until the sink has had this many items since it started, each once and in order. */
  receive: { ask: number; answer: null };
  settle: { ask: null; answer: null };
  /** The processor time that the process has used, in microseconds. */
  cpu: { ask: null; answer: number };
}

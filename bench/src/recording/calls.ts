import type { NodeOptions } from "mosaik";
import type { Quote, QuoteSize, Quotes } from "./quotes.ts";

/** Where a node of mosaik runs. */
export type NodePlace = Pick<
  NodeOptions,
  "network" | "seeds" | "listen" | "announce" | "dir" | "founders"
>;

/** What a process does on either system. */
export interface Client {
  /** Sends quotes as fast as the system accepts them. */
  send(quotes: Quotes): Promise<void>;
  /** Waits until the system has confirmed that it has stored this many events. */
  waitForEvents(count: number): Promise<void>;
  /** Reads all events from the first to the last. */
  replay(onQuote: (quote: Quote) => void): Promise<void>;
  close(): Promise<void>;
}

/** The calls of the processes in the recording benchmark. */
export interface Calls {
  /** Starts a node of mosaik, and answers with its invite. */
  join: { ask: NodePlace; answer: string };
  /** Makes that node record the stream. */
  record: { ask: null; answer: null };
  /** Creates the stream of JetStream, and answers with the number of the server that leads it. */
  createJetStream: { ask: { port: number; replicas: number }; answer: number };
  /** With `isAtomic`, the client publishes atomic batches. */
  connectToJetStream: { ask: { port: number; isAtomic: boolean }; answer: null };
  send: { ask: Quotes; answer: null };
  waitForEvents: { ask: number; answer: null };
  /** Reads all events, and fails unless they are the first `count` quotes in their order. */
  replay: { ask: { count: number; size: QuoteSize }; answer: null };
  close: { ask: null; answer: null };
}

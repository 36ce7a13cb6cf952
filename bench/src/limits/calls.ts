import type { ConsumeOptions } from "@mosaik/streams";

/** The streams of the benchmark: quotes of 100 symbols, timed items of 64 bytes, and items of 64 KiB. */
export type StreamName = "quotes" | "timed" | "bulk";

/** The calls of the processes in the benchmark of limits. */
export interface Calls {
  /** Starts a node that produces all streams, unless it has seeds. Answers where others find it. */
  readonly open: { readonly ask: { readonly seeds: readonly string[] }; readonly answer: string };
  /** Adds consumers of a stream. `isReading`: they read everything. Answers when they are subscribed. */
  readonly consume: {
    readonly ask: {
      readonly stream: StreamName;
      readonly count: number;
      readonly isReading: boolean;
      readonly options: Pick<ConsumeOptions, "filter" | "lag" | "tuning">;
    };
    readonly answer: null;
  };
  /** Closes all consumers of a stream. */
  readonly leave: { readonly ask: StreamName; readonly answer: null };
  /** Sends items for a while, as many as go. */
  readonly flow: {
    readonly ask: { readonly stream: StreamName; readonly ms: number };
    readonly answer: Flow;
  };
  /** Produces, or consumes, so many further streams of items of 64 bytes. */
  readonly openMany: {
    readonly ask: { readonly role: "produce" | "consume"; readonly count: number };
    readonly answer: null;
  };
  /** Sends to so many of them in turn for a while, 64 items to each. */
  readonly flowMany: {
    readonly ask: { readonly count: number; readonly ms: number };
    readonly answer: Flow;
  };
  /** Processor time of the process so far, microseconds. */
  readonly cpu: { readonly ask: null; readonly answer: number };
  /** Sends timed items at a steady rate for a while. */
  readonly pace: {
    readonly ask: { readonly ms: number; readonly everyMs: number };
    readonly answer: null;
  };
  /** Takes the latencies of the timed items since the last call, microseconds. */
  readonly latencies: { readonly ask: null; readonly answer: readonly number[] };
  /** Sequence of the next item of a producer. */
  readonly position: { readonly ask: StreamName; readonly answer: number };
  /** Memory of the process, bytes. */
  readonly memory: { readonly ask: null; readonly answer: number };
  /** Reads all consumers that did not read; answers how many items each received or knows to be missing. */
  readonly account: {
    readonly ask: { readonly stream: StreamName; readonly last: number };
    readonly answer: readonly number[];
  };
}

/** The throughput of a producer. */
export interface Flow {
  readonly items: number;
  /** Processor time of the process for an item, microseconds. */
  readonly cpuUs: number;
  /** Bytes that it sent, and bytes that the items have with their framing. */
  readonly sentBytes: number;
  readonly itemBytes: number;
}

/** The systems that are compared. */
export type SideName = "ours" | "nats";

/** Size of an item. */
export const itemBytes = 1_024;

/** Bytes that each side retains before it drops the oldest items: the default of `history.retain()`. */
export const retainedBytes = 64 * 1024 * 1024;

/** The producer of one side. */
export interface ConfirmingProducer {
  /** Resolves when the item is confirmed. */
  send(item: Uint8Array): Promise<unknown>;
  /** Number of items that the server has ever stored, if the producer can ask it. */
  stored?(): Promise<number>;
}

/** The figures of one run. */
export interface Run {
  readonly itemsPerSecond: number;
  readonly p50us: number;
  readonly p99us: number;
}

/** The calls that the processes of this benchmark answer. */
export interface Calls {
  /** Starts our keeper in a folder, and returns its address. */
  readonly keep: { readonly ask: { readonly directory: string }; readonly answer: string };
  /** Connects a producer to a keeper or a server. */
  readonly open: {
    readonly ask: { readonly side: SideName; readonly address: string };
    readonly answer: null;
  };
  readonly load: {
    readonly ask: { readonly pending: number; readonly ms: number };
    readonly answer: Run & { readonly items: number };
  };
  /** Number of items that were ever stored. Our keeper answers it, and the producer of NATS. */
  readonly stored: { readonly ask: null; readonly answer: number };
}

import { type Clock, MosaikError, type Random } from "@mosaik/primitives";
import { bookkeepingBytes, pendingBytesMax } from "../config.ts";
import type { KeyspaceLink } from "../wire.ts";

/** What the queues of reads and writes need from their client. */
export interface QueueHost {
  readonly clock: Clock;
  readonly random: Random;
  /** The link to a ready data node, if there is any. */
  link(): KeyspaceLink | undefined;
  /** The epoch and the latest version that the client has heard of. */
  position(): { readonly epoch: number; readonly version: number };
  /** The error for a request that was certainly not carried out. */
  explain(): MosaikError;
  /**
   * The clock that deadlines use: how long the client has been awake and waiting, in milliseconds.
   */
  waitedMs(): number;
}

/** An encoded read or write that waits for its outcome. */
export interface PendingRequest {
  readonly bytes: Uint8Array;
  /**
   * When the request times out, in terms of {@link QueueHost.waitedMs}, unless other requests of
   * its queue are being answered.
   */
  readonly deadlineMs: number;
  /** If this has aborted before the request is sent, it is not sent. */
  readonly signal: AbortSignal | undefined;
  /** Marks the writes of one series, between which no other write may come. */
  readonly series?: symbol | undefined;
  /** While this is true, neither this write nor a later write is sent. */
  readonly isHeld?: (() => boolean) | undefined;
  answered(outcome: Uint8Array): void;
  failed(error: MosaikError): void;
}

/** Counts the bytes of pending requests, and refuses more than the limit. */
export class ByteBudget {
  #bytes = 0;

  /** @throws `OVERLOADED` if the request does not fit. */
  take({ bytes }: PendingRequest): void {
    if (this.#bytes + bytes.byteLength > pendingBytesMax) {
      const message = `more than ${pendingBytesMax} bytes of requests wait for the data nodes; await some of them first`;
      throw new MosaikError("OVERLOADED", message);
    }
    this.#bytes += bytes.byteLength + bookkeepingBytes;
  }

  give({ bytes }: PendingRequest): void {
    this.#bytes -= bytes.byteLength + bookkeepingBytes;
  }
}

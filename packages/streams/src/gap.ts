import type { PeerId } from "@mosaik/primitives";

/** Items of a producer that a consumer group or a recording will never get. */
export interface StreamGap {
  readonly producer: PeerId;
  /** Their exact number. It is `undefined` if the producer has restarted, and may have sent items that did not arrive. */
  readonly count: number | undefined;
}

import type { PeerId } from "@mosaik/primitives";

/** Items of a producer that a consumer group or a recording will never get. */
export interface StreamGap {
  readonly producer: PeerId;
  /** Their exact number. It is `undefined` if the producer has restarted before the end of its earlier run had arrived. */
  readonly count: number | undefined;
}

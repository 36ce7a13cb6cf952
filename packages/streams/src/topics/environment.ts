import type { Discovery } from "@mosaik/discovery";
import type { ServiceContext } from "@mosaik/transport";
import type { TopicsTuning } from "./config.ts";

/** What all publishers and subscribers of a node share. */
export interface TopicsEnvironment {
  readonly context: ServiceContext;
  readonly discovery: Discovery;
  readonly tuning: Readonly<Record<keyof TopicsTuning, number>>;
  /** Aborts when the service has closed. */
  readonly closed: AbortSignal;
  /** The bytes that are queued for all links of the node. */
  readonly queued: { bytes: number };
  /** The bytes that wait in the overflows of all publishers of the node. */
  readonly overflowing: { bytes: number };
}

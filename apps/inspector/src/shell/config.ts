import { DisappearedSection } from "@mosaik/discovery";
import { FunctionsSection } from "@mosaik/functions";
import { GroupsSection } from "@mosaik/groups";
import type { Schema } from "@mosaik/primitives";
import { ClientSection, CollectionsSection, DataNodeSection } from "@mosaik/store";
import { RetainedStreamsSection } from "@mosaik/store/history";
import { StreamsSection } from "@mosaik/streams";
import {
  ConnectionsSection,
  DialsSection,
  MetricsSection,
  NodeSection,
  ReachabilitySection,
  RefusalsSection,
  type Section,
} from "@mosaik/transport/advanced";

/** Limits of the inspector. */
export const inspectorLimits = {
  /** Time between updates of the display, ms. Facts in between are applied together. */
  paintMs: 100,
  /** Inspections that are being opened at once, and that are open. */
  openingMax: 8,
  openMax: 200,
  /** Time limit for opening an inspection, ms. */
  openTimeoutMs: 8_000,
  /** The delays between attempts to inspect a node. */
  backoff: { firstMs: 1_000, longestMs: 30_000 },
  /** The delays between attempts to connect to the server. */
  reconnect: { firstMs: 250, longestMs: 3_000 },
  /** Seconds without a message after which the server counts as lost. It sends two messages a second. */
  silentSecondsMax: 5,
  /** With more inspections than this, each is updated proportionally less often. */
  inspectionsAtFullRate: 25,
} as const;

/** The sections that are followed on every node, with their intervals, ms. */
export const followed: readonly {
  readonly section: Section<unknown> | Section<unknown, unknown>;
  readonly everyMs: number;
}[] = [
  { section: loose(NodeSection), everyMs: 2_000 },
  { section: loose(ConnectionsSection), everyMs: 1_000 },
  { section: loose(StreamsSection), everyMs: 1_000 },
  { section: loose(FunctionsSection), everyMs: 1_000 },
  { section: loose(GroupsSection), everyMs: 400 },
  { section: loose(DialsSection), everyMs: 3_000 },
  { section: loose(RefusalsSection), everyMs: 3_000 },
  { section: loose(ReachabilitySection), everyMs: 5_000 },
  { section: loose(DataNodeSection), everyMs: 1_000 },
  { section: loose(ClientSection), everyMs: 2_000 },
  { section: CollectionsSection, everyMs: 1_000 },
  { section: loose(RetainedStreamsSection), everyMs: 5_000 },
  { section: loose(MetricsSection), everyMs: 5_000 },
  { section: loose(DisappearedSection), everyMs: 1_000 },
];

function loose<Value>(section: Section<Value>): Section<unknown> {
  return { ...section, value: section.value as Schema<unknown> }; // a schema of a subtype is valid for its supertype
}

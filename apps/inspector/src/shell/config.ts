import { FunctionsSection } from "@mosaik/functions";
import { CollectionsSection } from "@mosaik/store";
import { MetricsSection } from "@mosaik/transport/advanced";
import { type ReportField, reportSections, type SectionRequest } from "mosaik/internal";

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

/** The sections of a report that are not updated once a second, with their intervals, ms. */
const intervals: { readonly [Field in ReportField]?: number } = {
  groups: 400,
  node: 2_000,
  dataClient: 2_000,
  dials: 3_000,
  refusals: 3_000,
  reachability: 5_000,
  relay: 5_000,
  catalog: 5_000,
};

/** The sections that are followed on every node, with their intervals, ms: its report, and what only screens need. */
export const followed: readonly (SectionRequest & { readonly everyMs: number })[] = [
  ...reportSections.map((request) => ({ ...request, everyMs: intervals[request.field] ?? 1_000 })),
  { section: FunctionsSection, everyMs: 1_000 },
  { section: CollectionsSection, everyMs: 1_000 },
  { section: MetricsSection, everyMs: 5_000 },
];

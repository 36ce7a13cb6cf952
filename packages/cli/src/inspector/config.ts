import { FunctionsSection } from "@mosaik/functions/internal";
import { ViewsSection } from "@mosaik/store/internal";
import { TopicsSection } from "@mosaik/streams/internal";
import { MetricsSection } from "@mosaik/transport/internal";
import { type ReportField, reportSections, type SectionRequest } from "mosaik/internal";

/** The limits of the inspector's server. */
export const inspectorLimits = {
  /** Calls in progress, and open feeds. Further requests are refused with `OVERLOADED`. */
  callsMax: 256,
  feedsMax: 32,
  /** The size of a request body, in bytes. Nodes accept no larger message either. */
  bodyBytesMax: 1_024 * 1_024,
  /** The time limit of a request other than the feed, in milliseconds. */
  callTimeoutMs: 30_000,
  /** The records of the inventory that one call looks at in each space. There may be millions, and pages keep calling. */
  scannedMax: 10_000,
  /** The most collections, queues, event logs or schedules of each space in one answer. */
  listedMax: 1_000,
  /** With several spaces, a list leaves out one that has not answered for this long, in milliseconds. */
  spaceAnswerMs: 3_000,
  /** How much of the input of a change is logged, in characters. */
  loggedInputMax: 1_000,
  /** How long the data nodes' answer about the rights of this node is reused, in milliseconds. */
  rightsMs: 5_000,
  /**
   * How long a feed lasts before the page has to ask for the next one, in milliseconds. Only a new
   * request passes through the application's login again, so this bounds the time that a user who
   * has logged out still sees the nodes. It also bounds how long `server.close()` waits.
   */
  feedMs: 15_000,
  /** The time between two updates of a feed, in milliseconds. */
  updateMs: 200,
  /** How long a feed waits for the first reports when no page was open before, in milliseconds. */
  warmUpMs: 2_000,
  /** How long the nodes are still followed after the last feed, in milliseconds. */
  lingerMs: 60_000,
  /** The events that are kept for pages that open later, and their maximum age in milliseconds. */
  eventsMax: 10_000,
  eventAgeMaxMs: 15 * 60_000,
  /** The size of the facts that are kept of an event, in characters of JSON. Only a faulty peer sends more. */
  eventFactsMax: 4_096,
  /** The departed peers whose reason is remembered. */
  departedMax: 256,
  /** Inspections that are being opened at once, and that are open. */
  openingMax: 8,
  openMax: 200,
  /** The time limit for opening an inspection, in milliseconds. */
  openTimeoutMs: 8_000,
  /** The delays between attempts to inspect a node. */
  backoff: { firstMs: 1_000, longestMs: 30_000 },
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
  { section: ViewsSection, everyMs: 1_000 },
  { section: TopicsSection, everyMs: 2_000 },
  { section: MetricsSection, everyMs: 5_000 },
];

import { spaceOfMachine } from "@mosaik/store/internal";
import type { ComponentType } from "preact";
import { hasDataNodes, hasMissingDataNodes } from "../model/data.ts";
import type { View } from "../model/view.ts";
import type { OutputOf } from "../shell/server.ts";
import { Events } from "./events.tsx";
import { Functions } from "./functions.tsx";
import { Groups } from "./groups.tsx";
import { lazy } from "./lazy.tsx";
import { NodeScreen } from "./node.tsx";
import { Overview } from "./overview.tsx";
import { Streams } from "./streams.tsx";

/** A screen of the inspector. */
export interface Screen {
  /** Its id in URLs: `?s=topology`. */
  readonly id: string;
  readonly title: string;
  /** The key that opens it after `g`, if it has one. */
  readonly key?: string;
  /** The SVG path of its icon, 16 by 16. */
  readonly icon: string;
  /**
   * True if the network uses the screen's feature. The navigation lists the screen from then on, and its address and
   * its key always work. It may read signals. Default: the screen is always listed.
   */
  readonly isInUse?: (view: View, stored: Partial<OutputOf<"data.features">>) => boolean;
  /** Renders the screen. */
  readonly component: ComponentType;
}

/** The state of the network, its problems and last events. */
export const overviewScreen: Screen = {
  id: "overview",
  title: "Overview",
  key: "o",
  icon: "M2 2h5v6H2zM9 2h5v4H9zM9 8h5v6H9zM2 10h5v4H2z",
  component: Overview,
};

/** The flow of data between programs, queues and data nodes. */
const topologyScreen: Screen = {
  id: "topology",
  title: "Topology",
  key: "t",
  icon: "M8 2.5a1.5 1.5 0 1 0 .01 0M3 12a1.5 1.5 0 1 0 .01 0M13 12a1.5 1.5 0 1 0 .01 0M7.3 5.4 3.8 11.9M8.7 5.4l3.5 6.5M4.6 13.5h6.8",
  component: lazy(async () => (await import("./topology/topology.tsx")).Topology),
};

/** The nodes of the network. */
const nodeScreen: Screen = {
  id: "node",
  title: "Nodes",
  key: "n",
  icon: "M3 3h10v4H3zM3 9h10v4H3zM5.5 5h.01M5.5 11h.01",
  component: NodeScreen,
};

/** Replicated groups, their leaders and progress. */
const groupsScreen: Screen = {
  id: "groups",
  title: "Groups",
  key: "g",
  icon: "M8 1.8l5.6 4.1-2.1 6.6H4.5L2.4 5.9zM8 6.2v2.6M8 8.8l2.2 1.4M8 8.8l-2.2 1.4",
  isInUse: ({ groups, health }) =>
    [...groups, ...health.groups].some(({ name }) => spaceOfMachine(name) === undefined),
  component: Groups,
};

/** Streams with their subscriptions, rates and refusals. */
const streamsScreen: Screen = {
  id: "streams",
  title: "Streams",
  key: "s",
  icon: "M1.5 5.5c2.2-3 4.3-3 6.5 0s4.3 3 6.5 0M1.5 10.5c2.2-3 4.3-3 6.5 0s4.3 3 6.5 0",
  isInUse: (view) =>
    view.streams.length > 0 || wasOffered(view, "stream.producer", "stream.consumer"),
  component: Streams,
};

/** Functions with the nodes that serve and call them, their rates, errors and durations. */
const functionsScreen: Screen = {
  id: "functions",
  title: "Functions",
  key: "f",
  icon: "M2 5h9M8.5 2.5 11 5 8.5 7.5M14 11H5M7.5 8.5 5 11l2.5 2.5",
  isInUse: (view) => view.functions.length > 0 || wasOffered(view, "function.handler"),
  component: Functions,
};

/** Maps, sets, cells and lists with their entries. */
const dataScreen: Screen = {
  id: "data",
  title: "Collections",
  key: "k",
  icon: "M2 3h12v10H2zM2 6.5h12M2 9.8h12M6 3v10",
  isInUse: (_, stored) => stored.collections === true,
  component: lazy(async () => (await import("./data/collections.tsx")).Collections),
};

/** Event logs with their events, and the lag of their consumer groups. */
const logsScreen: Screen = {
  id: "logs",
  title: "Event logs",
  key: "l",
  icon: "M5.5 4h8.5M5.5 8h8.5M5.5 12h8.5M2.5 4h.01M2.5 8h.01M2.5 12h.01",
  isInUse: (_, stored) => stored.logs === true,
  component: lazy(async () => (await import("./data/logs.tsx")).Logs),
};

/** Locks and elections with their holders and waiters. */
const locksScreen: Screen = {
  id: "locks",
  title: "Locks",
  key: "x",
  icon: "M3.5 7.5h9V14h-9zM5.5 7.5V5a2.5 2.5 0 0 1 5 0v2.5",
  isInUse: (_, stored) => stored.locks === true,
  component: lazy(async () => (await import("./data/locks.tsx")).Locks),
};

/** Schedules with their last and next runs. */
const schedulesScreen: Screen = {
  id: "schedules",
  title: "Schedules",
  key: "h",
  icon: "M8 2a6 6 0 1 0 .01 0M8 4.5V8l2.5 1.5",
  isInUse: (_, stored) => stored.schedules === true,
  component: lazy(async () => (await import("./data/schedules.tsx")).Schedules),
};

/** The data nodes with their state and quota. */
const storageScreen: Screen = {
  id: "storage",
  title: "Storage",
  key: "d",
  icon: "M2.5 4c0-1.2 2.5-2 5.5-2s5.5.8 5.5 2-2.5 2-5.5 2-5.5-.8-5.5-2zM2.5 4v8c0 1.2 2.5 2 5.5 2s5.5-.8 5.5-2V4M2.5 8c0 1.2 2.5 2 5.5 2s5.5-.8 5.5-2",
  isInUse: (view) => hasDataNodes(view.snapshot) || hasMissingDataNodes(view),
  component: lazy(async () => (await import("./data/storage.tsx")).Storage),
};

/** Job queues with their jobs and schedules. */
const queuesScreen: Screen = {
  id: "queues",
  title: "Queues",
  key: "q",
  icon: "M2 4.5v7M5 4.5v7M8 4.5v7M10.5 8h4M12.5 6l2 2-2 2",
  isInUse: (_, stored) => stored.queues === true,
  component: lazy(async () => (await import("./queues/queues.tsx")).Queues),
};

/** All events on a timeline. */
const eventsScreen: Screen = {
  id: "events",
  title: "Events",
  key: "e",
  icon: "M2 4h12M2 8h12M2 12h12M5 2.5v3M10 6.5v3M7 10.5v3",
  component: Events,
};

/** Metrics of nodes over time. */
const metricsScreen: Screen = {
  id: "metrics",
  title: "Metrics",
  key: "m",
  icon: "M2 14V2M2 14h12M4.5 11l3-4 2.5 2.5L14 4",
  component: lazy(async () => (await import("./metrics/metrics.tsx")).Metrics),
};

/** All screens, in the order of the navigation: first the nodes and what flows between them, and then the store. */
export const screens: readonly Screen[] = [
  overviewScreen,
  topologyScreen,
  nodeScreen,
  streamsScreen,
  groupsScreen,
  functionsScreen,
  queuesScreen,
  logsScreen,
  locksScreen,
  schedulesScreen,
  dataScreen,
  storageScreen,
  eventsScreen,
  metricsScreen,
];

/** True if a node that has disappeared made one of these offers. Its feature is down, but still in use. */
function wasOffered({ health }: View, ...kinds: string[]): boolean {
  return health.missing.some(({ offers }) => kinds.some((kind) => kind in offers));
}

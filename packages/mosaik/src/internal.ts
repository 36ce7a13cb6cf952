/**
 * The parts from which the command line and the inspector are built. They are not part of the public API,
 * so applications should import `mosaik/operations` instead.
 *
 * @module
 */

export { type JobSignal, signalsOf } from "@mosaik/store/internal";
export { commandVerdict, driftMs, rateHistoryMs, rateSpanMs } from "./operations/config.ts";
export { type DataAccess, dataAccessOf } from "./operations/data-access.ts";
export { adoptDismissals } from "./operations/dismissals.ts";
export { checkedProblems } from "./operations/health/checked-problems.ts";
export {
  catchUpShare,
  countOf,
  formatCatchUp,
  formatDuration,
  formatMargin,
  formatSpan,
  listOf,
} from "./operations/health/format.ts";
export { earliestStart, formatRemedy } from "./operations/health/problem.ts";
export { isFallingBehind } from "./operations/health/problems/streams.ts";
export { unknownNodeReason } from "./operations/health/stop-check.ts";
export {
  formsOf,
  headlineOf,
  type ProblemHeadline,
  placeholders,
} from "./operations/health/titles.ts";
export { assessNetwork, isChecking } from "./operations/health/verdict.ts";
export { isErrorOutdated } from "./operations/job-error.ts";
export { PeerWatcher, type WatchingNode } from "./operations/peer-watcher.ts";
export { formatMetrics, metricsByArea, type NodeMetrics } from "./operations/prometheus.ts";
export { type ReportField, reportSections, type SectionRequest } from "./operations/report.ts";
export type { ProbedNode } from "./operations/serve/health.ts";
export { listenOn } from "./operations/serve/http.ts";
export type { MeasuredNode } from "./operations/serve/metrics.ts";
export { dataNodesOf } from "./operations/snapshot/data-nodes.ts";
export {
  formatViewState,
  isLogView,
  type LogUser,
  logUseOf,
  type ObservedRecorder,
  type ObservedView,
} from "./operations/snapshot/event-logs.ts";
export {
  type Counter,
  counterOf,
  type Earlier,
  flowRate,
  recentValues,
} from "./operations/snapshot/flow-rate.ts";
export {
  bestReport,
  groupsOf,
  hasMargin,
  isPlaced,
  memberCountOf,
  type ObservedGroup,
  type ObservedMember,
  weakestOf,
} from "./operations/snapshot/groups.ts";
export type { NetworkState, ObservedEvent } from "./operations/snapshot/network-snapshot.ts";
export {
  accessAfter,
  clockAheadMs,
  isBeforeStart,
  type ObservedNode,
} from "./operations/snapshot/observed-node.ts";
export {
  formatDrain,
  formatHeld,
  type HeldReplica,
  type ObservedMachine,
  type ObservedPlacement,
  placementOf,
} from "./operations/snapshot/placement.ts";
export {
  advanceWindow,
  type ComparedReport,
  compareReports,
  perSecond,
  type RateWindow,
  samplesIn,
  sumOf,
} from "./operations/snapshot/rates.ts";
export { missingSpacesOf, spacesOffered } from "./operations/snapshot/spaces.ts";
export { type ConsumerAccount, lossesOf } from "./operations/snapshot/stream-losses.ts";
export {
  longestQueueOf,
  type ObservedProducer,
  type ObservedRefusal,
  type ObservedStream,
  type ObservedSubscription,
  readCountersOf,
  sentPerSecond,
  streamsOf,
} from "./operations/snapshot/streams.ts";
export { isInspectable, nameFrom, roleFrom } from "./operations/snapshot/tags.ts";
export { sharesOf, totalRate } from "./operations/snapshot/total-rate.ts";
export {
  findDataNodes,
  inspectPeer,
  isTrusted,
  trustedOffers,
} from "./operations/trust/sources.ts";
export { version } from "./version.ts";

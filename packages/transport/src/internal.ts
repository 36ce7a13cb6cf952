/**
 * What the other mosaik packages need from `@mosaik/transport`. Applications must not import these names. A
 * release that is not breaking must keep them working for the older packages that depend on this one.
 *
 * @module
 */

import { NodeUnreachable, RelayExhausted } from "./connections/reachability.ts";
import { HandlerFailing } from "./diagnostics/failure-watch.ts";
import { Overloaded } from "./diagnostics/overload-watch.ts";
import type { ProblemDefinition } from "./diagnostics/problem.ts";
import * as problems from "./problems.ts";

export type { GateWiring } from "./access/gate.ts";
export { NodeGate } from "./access/gate.ts";
export { checkGrants } from "./access/grants.ts";
export { checkTicketLimits } from "./access/limits.ts";
export { type Revocation, signRevocation, ticketId } from "./access/revocations.ts";
export { endOf } from "./access/rules.ts";
export { fromBase64Url } from "./base64url.ts";
export { decidingMsMax, transportConnectionsMax } from "./config.ts";
export {
  decodeCoordinate,
  encodeCoordinate,
  estimateRoundTripMs,
  type NetworkCoordinate,
} from "./connections/coordinates.ts";
export { dialFailure } from "./connections/joining.ts";
export { replyOf } from "./connections/reply.ts";
export { withFacts } from "./context-facts.ts";
export {
  creditBatch,
  framesCost,
  itemCost,
  payloadBytes,
  ReceiveCredit,
  SendCredit,
} from "./credit.ts";
export {
  LogNamespacesAction,
  LogsSection,
  MetricsSection,
  ProblemsSection,
} from "./diagnostics/built-in-sections.ts";
export type { OpenTransfer } from "./diagnostics/client.ts";
export { applyDelta, type Delta, difference, type Plain } from "./diagnostics/delta.ts";
export type { EventFact, Transfer } from "./diagnostics/diagnostics.ts";
export { FailureWatch } from "./diagnostics/failure-watch.ts";
export { OverloadWatch } from "./diagnostics/overload-watch.ts";
export { hasFacts, remedyOf, severities, whileRecent } from "./diagnostics/problem.ts";
export { describeProblems, ProblemRegistry } from "./diagnostics/problem-registry.ts";
export {
  type DialAttempt,
  DialsSection,
  ReachabilitySection,
  RefusalsSection,
  RelaySection,
} from "./diagnostics/sections.ts";
export type { TransferStream } from "./diagnostics/transfer.ts";
export { raceDials } from "./dial-race.ts";
export { failedDials, formatAddress, wasRefused } from "./failed-dials.ts";
export {
  type FrameKind,
  frame,
  frameHeaderBytes,
  frameKinds,
  frameLength,
  writeFrameHeader,
} from "./framing.ts";
export { reportIfHung } from "./hung-runs.ts";
export { afterIdle } from "./idle-timeout.ts";
export { isInvite } from "./invite.ts";
export { closeTimeoutOf, NodeLifecycle } from "./lifecycle.ts";
export { transportMetrics } from "./metrics.ts";
export { checkNetworkName, composeWiredNode } from "./node.ts";
export { PeerNames } from "./peer-names.ts";
export { FilesRemoved, PeerUnreachable, RuleLacksUntil } from "./problems.ts";
export { peerOfAddress, relayOf } from "./relay-address.ts";
export { libp2pKeyHead, parseSecretKey } from "./secret-key.ts";
export { checkSecrets, looksLikeSecret } from "./secrets.ts";
export type { Coordinates } from "./service.ts";
export { type NodeTermination, type TerminationStage, terminationStages } from "./termination.ts";
export { pathOf } from "./transport.ts";

/** The problems that this package reports, for `mosaik explain`. */
export function transportProblemKinds(): ProblemDefinition[] {
  return [...Object.values(problems), NodeUnreachable, RelayExhausted, HandlerFailing, Overloaded];
}

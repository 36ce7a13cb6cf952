/**
 * What the other mosaik packages need from `@mosaik/groups`. Applications must not import these names. A
 * release that is not breaking must keep them working for the older packages that depend on this one.
 *
 * @module
 */

import type { ProblemDefinition } from "@mosaik/transport";
import * as problems from "./problems.ts";

export { leadStopMs } from "./config.ts";
export {
  ConfigureAction,
  type GroupLogEntry,
  GroupLogSection,
  type GroupMembership,
  GroupsSection,
  JoinInstanceAction,
  RecoverAction,
  StepDownAction,
  settingsFromWire,
  settingsToWire,
} from "./diagnostics.ts";
export { groupIdentity } from "./group-key.ts";
export type { MachineVersion, RawDefinition } from "./machine/machine-definition.ts";
export { VersionCommand, VersionedMachine } from "./machine/machine-versions.ts";
export type { NamedCall } from "./machine/named-call.ts";
export type { PersistentMachine } from "./machine/persistent-machine.ts";
export { copyPlain } from "./machine/plain-state/copy.ts";
export { findDifference } from "./machine/plain-state/difference.ts";
export { hashState } from "./machine/plain-state/hash.ts";
export { UnsupportedValueError } from "./machine/plain-state/values.ts";
export { defineRawMachine, type RawMachine } from "./machine/raw-machine.ts";
export type { StateMachine } from "./machine/state-machine.ts";
export { failureDomainOf } from "./member/membership/failure-domains.ts";
export { groupsMetrics } from "./member/monitoring/metrics.ts";
export { writerOf } from "./peers/frames.ts";
export {
  GroupAlarmRaised,
  GroupDiverged,
  GroupHalted,
  GroupOffline,
  GroupSplit,
} from "./problems.ts";
export { queryMember } from "./query-member.ts";
export { recoveryAdvice } from "./raft/bootstrap.ts";
export { compareSurvivors } from "./raft/longest-log.ts";
export { isMemoryInstance, peerOf } from "./raft/membership.ts";
export { Sessions, type SessionsCapture } from "./replica/sessions.ts";
export { peekSnapshot, streamSnapshot } from "./snapshot.ts";
export { snapshotChunkBytesMax, snapshotStagesMax } from "./storage/port.ts";

/** The problems that this package reports, for `mosaik explain`. */
export function groupProblemKinds(): ProblemDefinition[] {
  return Object.values(problems);
}

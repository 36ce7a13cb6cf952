/**
 * What the other mosaik packages need from `@mosaik/groups`. These names can change in any release, so
 * applications must not import them.
 *
 * @module
 */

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
export type { MachineVersion, RawDefinition } from "./machine-definition.ts";
export { VersionCommand, VersionedMachine } from "./machine-versions.ts";
export { failureDomainOf } from "./member/failure-domains.ts";
export { groupsMetrics } from "./member/metrics.ts";
export type { NamedCall } from "./named-call.ts";
export { writerOf } from "./peers/frames.ts";
export type { PersistentMachine } from "./persistent-machine.ts";
export { copyPlain } from "./plain-state/copy.ts";
export { findDifference } from "./plain-state/difference.ts";
export { hashState } from "./plain-state/hash.ts";
export { UnsupportedValueError } from "./plain-state/values.ts";
export {
  GroupAlarmRaised,
  GroupDiverged,
  GroupHalted,
  GroupOffline,
  GroupSplit,
} from "./problems.ts";
export { compareSurvivors } from "./raft/longest-log.ts";
export { isMemoryInstance, peerOf } from "./raft/membership.ts";
export { defineRawMachine, type RawMachine } from "./raw-machine.ts";
export { Sessions, type SessionsCapture } from "./replica/sessions.ts";
export { peekSnapshot, streamSnapshot } from "./snapshot.ts";
export type { StateMachine } from "./state-machine.ts";
export { snapshotChunkBytesMax, snapshotStagesMax } from "./storage/port.ts";

import type { Discovery } from "@mosaik/discovery";
import type { PreferredPeers } from "@mosaik/discovery/internal";
import type { Grant, ServiceContext } from "@mosaik/transport";
import type { GroupIdentity } from "../group-key.ts";
import type { GroupPolicy } from "../machine/machine-definition.ts";
import type { MemberId } from "../raft/membership.ts";
import type { StoredMachine } from "../replica/stored-state.ts";
import type { LeaderWork } from "./handle/leader-work.ts";
import type { Predecessor } from "./membership/departure.ts";
import type { Conflict } from "./membership/instances.ts";
import type { RaftNodeInit } from "./raft-driver.ts";

/** The options and the open storage of a member. Its parts share them. */
export interface MemberInit extends RaftNodeInit {
  readonly context: ServiceContext;
  readonly discovery: Discovery;
  readonly identity: GroupIdentity;
  /** True for an observer that would be a member if a storage had been chosen. */
  readonly lacksStorage: boolean;
  readonly allow: GroupPolicy;
  readonly grant?: Grant | undefined;
  readonly acceptChangedResults?: string | undefined;
  readonly isolatedUntil?: Promise<void> | undefined;
  /** Ranks the members that an observer can have bonds with. By default, any member will do. */
  readonly preferred?: PreferredPeers;
  readonly predecessor: Predecessor | undefined;
  readonly work: LeaderWork;
  /** The open files of a persistent machine. */
  readonly stored: StoredMachine | undefined;
}

/** The events that a member leaves to its owner, which can replace it with a successor. */
export interface MemberListener {
  /** The member has met a member of another instance of the group. */
  conflict(conflict: Conflict): void;
  /** Another member cannot be in this group because of its kind of storage (R25). `undefined` ends the report. */
  mixed(other: MemberId | undefined): void;
  /** Another member has refused this member because of its release (R20). */
  refused(reason: string): void;
  /** The stored data is older than what the member had confirmed. */
  outdated(): void;
  /** The end of the group was announced, and its leader is gone. */
  groupEnded(): void;
  /** A failure has retired the member. A successor may start once `mayContinue` resolves. */
  needsSuccessor(cause: unknown, mayContinue: Promise<void>): void;
}

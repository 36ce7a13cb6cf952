import type { Group } from "@mosaik/groups";
import type { RawMachine } from "@mosaik/groups/internal";
import type { CommandResult, KeyspaceCommand, ReplacedState } from "../../engine/commands.ts";
import type { Capacity } from "../../engine/head.ts";
import type { KeyspaceMachine } from "../../engine/machine.ts";
import type { ScheduleTimers } from "../../jobs/schedule/schedule-timers.ts";
import type { AgreedClock } from "./agreed-clock.ts";
import type { LeaseTimers } from "./lease-timers.ts";

/** The group that replicates the key space. */
export type KeyspaceGroup = Group<
  RawMachine<KeyspaceCommand, CommandResult, null, KeyspaceMachine>
>;

/** What the parts of a data node share: its membership of the group, and what it derives from that. */
export interface KeyspaceMember {
  /** The name of the space. */
  readonly space: string;
  readonly group: KeyspaceGroup;
  /** The current state machine. It is replaced when a snapshot is loaded. */
  readonly machine: KeyspaceMachine;
  readonly clock: AgreedClock;
  readonly leases: LeaseTimers;
  readonly schedules: ScheduleTimers;
  /** How much of the space this data node can hold. */
  readonly capacity: Capacity;
  readonly isDurable: boolean;
  /** Whether the state has begun an epoch for the present instance of the group. */
  readonly hasBegun: boolean;
  /** What this data node knew of the machines that were replaced. */
  readonly predecessor: ReplacedState;
  /** The other spaces that exist, with those that have no data node now. */
  otherSpaces(): string[];
}

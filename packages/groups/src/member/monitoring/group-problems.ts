import type { GroupId, Timer, Watch } from "@mosaik/primitives";
import { quoteArguments } from "@mosaik/primitives/internal";
import type { ProblemReporter, ServiceContext } from "@mosaik/transport";
import { remedyOf } from "@mosaik/transport/internal";
import { notBegunReportMs, offlineReportMs } from "../../config.ts";
import type { GroupMember, GroupStatus } from "../../groups.ts";
import {
  GroupAlarmRaised,
  GroupHalted,
  GroupMixedStorage,
  GroupOffline,
  GroupRefused,
  GroupSplit,
} from "../../problems.ts";
import { recoveryAdvice } from "../../raft/bootstrap.ts";
import {
  ancestorsMax,
  areTooFarApart,
  isMemoryInstance,
  type MemberId,
  peerOf,
} from "../../raft/membership.ts";
import { storageRemedy } from "../../storage/port.ts";

/** The problems of a group in the status of its node, for all members that it has here one after the other. */
export class GroupProblems {
  readonly #context: ServiceContext;
  readonly #facts: { readonly group: string; readonly machine: string };
  readonly #problems: ProblemReporter;
  readonly #isObserver: boolean;
  #offline: Timer | undefined;

  constructor(context: ServiceContext, group: GroupId, machine: string, isObserver: boolean) {
    this.#isObserver = isObserver;
    this.#context = context;
    this.#problems = context.diagnostics.problems();
    this.#facts = { group, machine };
  }

  close(): void {
    this.#offline?.cancel();
    this.#problems[Symbol.dispose]();
  }

  /** Shows the problems of the present member. Called when its state, bonds, conflicts or alarms have changed. */
  update(status: Watch<GroupStatus>): void {
    const { state, reason, online, conflicts, alarms } = status.value;
    const own = alarms.findLast(({ peer }) => peer === this.#context.peer);
    const [problems, facts] = [this.#problems, this.#facts];
    if (state !== "halted") problems.clear(GroupHalted);
    else problems.set(GroupHalted, facts, `the member of a group has stopped: ${reason}`);
    if (conflicts.length === 0) problems.clear(GroupSplit);
    else problems.set(GroupSplit, facts, splitText(status.value, facts.machine));
    if (own === undefined) problems.clear(GroupAlarmRaised);
    else problems.set(GroupAlarmRaised, facts, own.reason);
    if (online || state !== "running") {
      this.#offline?.cancel();
      this.#offline = undefined;
      problems.clear(GroupOffline);
      problems.clear(GroupRefused);
    } else {
      // A member that waited for the others may have found them, and is catching up now.
      if (problems.has(GroupOffline)) this.#reportOffline(status.value);
      this.#offline ??= this.#context.clock.after(notBegunReportMs, () => {
        const { seeds, connections } = this.#context;
        const hasJoined = seeds.length === 0 || connections.value.size > 0; // else the seeds are reported
        if (status.value.reason !== undefined && hasJoined)
          return this.#reportOffline(status.value);
        const restMs = offlineReportMs - notBegunReportMs;
        const report = (): void => this.#reportOffline(status.value);
        this.#offline = this.#context.clock.after(restMs, report);
      });
    }
  }

  /** Shows a member that its storage keeps apart from this member (R25), or that there is none. */
  showMix(other: MemberId | undefined, hasDisk: boolean): void {
    if (other === undefined) return this.#problems.clear(GroupMixedStorage);
    const [inMemory, onDisk] = hasDisk
      ? [peerOf(other), "this node"]
      : ["this node", peerOf(other)];
    const text = `${inMemory} keeps the group of '${this.#facts.machine}' in memory, so ${onDisk}, which has a disk, does not join it: ${remedyOf(GroupMixedStorage, this.#facts)}`;
    this.#problems.set(GroupMixedStorage, this.#facts, this.#context.names.inText(text));
  }

  /** Shows why the others refuse this member (R20), for as long as it is offline. */
  showRefusal(reason: string): void {
    if (this.#offline === undefined) return;
    this.#problems.clear(GroupOffline);
    this.#problems.set(GroupRefused, this.#facts, `the other members refuse this node: ${reason}`);
  }

  #reportOffline(status: GroupStatus): void {
    if (this.#problems.has(GroupRefused)) return; // starting other members would not help
    // An observer cannot tell whether the group has begun.
    const text =
      (this.#isObserver ? status.reason : undefined) ?? offlineText(status, this.#facts.machine);
    this.#problems.set(GroupOffline, this.#facts, this.#context.names.inText(text));
  }
}

function splitText({ instance, conflicts }: GroupStatus, machine: string): string {
  const cause = conflicts.some((other) => areTooFarApart(instance, other))
    ? `, and a member follows at most ${ancestorsMax} restores or recoveries that it has missed`
    : "";
  return `a group has split in two (split brain)${cause}: choose the part to keep with \`mosaik groups keep --save FILE ${quoteArguments(machine, "INSTANCE")}\``;
}

/** The cause and the remedy for an observer that has found no group. */
export function noGroupText(observer: {
  readonly hasBonds: boolean;
  readonly obstacle: string | undefined;
  readonly lacksStorage: boolean;
}): string {
  const { hasBonds, obstacle, lacksStorage } = observer;
  const cause = hasBonds
    ? "this node has reached no member of the group that has a leader: start the other members"
    : `this node has reached no member of the group: ${obstacle ?? "check that the members run, with the same key and machine name"}`;
  if (!lacksStorage) return cause;
  return `${cause}; it has no storage, so it only observes; if it should be a member itself, ${storageRemedy}`;
}

/** The cause and the remedy for a member that stays offline. */
export function offlineText(
  {
    members,
    bonds,
    instance,
    reason,
    catchUp,
    hasLostData,
  }: {
    readonly members: readonly Pick<GroupMember, "peer" | "voting" | "bonded">[];
  } & Pick<GroupStatus, "bonds" | "instance" | "reason" | "catchUp" | "hasLostData">,
  machine: string,
): string {
  if (hasLostData) {
    return "the data of a group was damaged or removed on this node: start the other members, or restore a backup if there are none";
  }
  if (reason !== undefined) {
    return `a group has not begun, so it accepts no writes: ${reason}; start the other members`;
  }
  if (catchUp !== undefined) {
    return `a member of a group is still catching up, so its reads are outdated; \`mosaik groups status ${quoteArguments(machine)}\` shows its progress`;
  }
  const voters = members.filter(({ voting }) => voting);
  const present = voters.filter(({ bonded }) => bonded);
  const count = `${present.length} of ${voters.length} voters answer`;
  const hasNewNodes = bonds.some((bond) => members.every(({ peer }) => peer !== bond));
  const remedy =
    hasNewNodes && isMemoryInstance(instance)
      ? `new nodes have appeared, but cannot vote: ${recoveryAdvice(`mosaik groups recover ${quoteArguments(machine)}`)}`
      : "start the others";
  const why =
    present.length * 2 > voters.length
      ? `${count}, but elect none, as when they have lost their data, or their leader cannot reach this member; see their warnings`
      : `${count}, and more than half must; ${remedy}`;
  return `a group has had no leader for a minute, so it accepts no writes: ${why}`;
}

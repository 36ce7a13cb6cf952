import { type RaftLimits, raftLimits } from "../../src/raft/limits.ts";
import { type HardState, noData, type RaftEntry } from "../../src/raft/log.ts";
import {
  configuration,
  type InstanceId,
  type MemberId,
  memberId,
} from "../../src/raft/membership.ts";
import type { Message } from "../../src/raft/messages.ts";
import type { Outgoing } from "../../src/raft/node.ts";
import { RaftNode } from "../../src/raft/node.ts";

/** The members of the group; all of them vote. */
export const [leader, me, one, two, three] = ["leader", "me", "one", "two", "three"].map((name) =>
  memberId(name, "1"),
) as [MemberId, MemberId, MemberId, MemberId, MemberId]; // as many as names
/** The group, in its first term. */
export const instance = "of tests" as InstanceId;
/** The header of messages of the first term. */
export const header = { instance, term: 1 };
/** All members. */
export const members = [leader, me, one, two, three];
/** The first entry. */
export const genesis: RaftEntry = {
  index: 1,
  term: 0,
  kind: "configuration",
  data: noData,
  configuration: configuration(members.map((id) => ({ id, kind: "data", voting: true }))),
};

/** A log with the first entry and `count` commands of `bytes` bytes. */
export function logOf(count: number, bytes: number): RaftEntry[] {
  const commands = Array.from({ length: count }, (_, at): RaftEntry => {
    const data = new Uint8Array(bytes).fill(at);
    return { index: at + 2, term: 1, kind: "command", data, configuration: undefined };
  });
  return [genesis, ...commands];
}

/** Limits with which members already fetch from followers when they lag by 4 entries. */
export const limits = { ...raftLimits, peerFetchEntries: 4 };

/** A member of the group with a prepared log, and a disk that writes at once. */
export class NodeFixture {
  now = 0;
  readonly node: RaftNode;
  readonly events: string[] = [];

  /** `restored`: the hard state of a copy, for a member whose data was copied or restored. */
  constructor(
    id: MemberId,
    entries: readonly RaftEntry[],
    others: Partial<RaftLimits> = {},
    restored?: Partial<HardState>,
  ) {
    const hard = { instance, term: 1, vote: undefined, commit: 1, ...restored };
    this.node = new RaftNode({
      id,
      kind: "data",
      limits: { ...limits, ...others },
      random: { next: () => 0.5, bytes: (count) => new Uint8Array(count) },
      stored: { hard, snapshot: undefined, entries },
      isCopy: restored !== undefined,
      freshInstance: instance,
      nowMs: 0,
    });
    for (const other of members) if (other !== id) this.bond(other, true);
    this.sent();
  }

  bond(member: MemberId, up: boolean): void {
    this.node.step({ kind: "bond", member, memberKind: "data", up }, this.now);
  }

  receive(from: MemberId, message: Message): void {
    this.node.step({ kind: "received", from, message }, this.now);
  }

  advance(ms: number): void {
    this.now += ms;
    this.node.step({ kind: "tick" }, this.now);
  }

  /** The messages that it has sent since the last call. */
  sent(): Outgoing[] {
    const { persist, sends, events } = this.node.take();
    for (const event of events)
      if (event.kind === "message-refused") this.events.push(event.reason);
    if (!persist) return [...sends];
    this.node.step({ kind: "persisted", sequence: persist.sequence }, this.now);
    return [...sends, ...this.sent()];
  }
}

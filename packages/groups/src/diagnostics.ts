import { type GroupId, type Infer, isMosaikError, MosaikError } from "@mosaik/primitives";
import { summarizeValue } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { type Action, defineAction, defineSection } from "@mosaik/transport";
import type { Transfer } from "@mosaik/transport/internal";
import * as v from "valibot";
import { SnapshotExport } from "./backup/snapshot-export.ts";
import { SnapshotUploads } from "./backup/snapshot-import.ts";
import type { GroupStatus } from "./groups.ts";
import type { RawDefinition } from "./machine/machine-definition.ts";
import { VersionCommand } from "./machine/machine-versions.ts";
import type { NamedCall } from "./machine/named-call.ts";
import type { AnyMember, JoinedGroup } from "./member/joined-group.ts";
import { answerOperator, queryNamesOf } from "./member/operator/operator-query.ts";
import { decodeCommandFrame, writerOf } from "./peers/frames.ts";
import { type GroupSettings, settingNames, settingsOf } from "./raft/limits.ts";
import type { RaftEntry } from "./raft/log.ts";
import { isMemoryInstance, type MemberId } from "./raft/membership.ts";
import type { Hash } from "./storage/records.ts";

const textLengthMax = 512;
const text = v.pipe(v.string(), v.maxLength(textLengthMax));
const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));

/** The key of each setting on the wire. */
const settingKeys = {
  heartbeatMs: "heartbeatMs",
  minElectionMs: "electionMinMs",
  maxElectionMs: "electionMaxMs",
  bootstrapDelayMs: "bootstrapDelayMs",
  demoteAfterMs: "demoteAfterMs",
  promoteAfterMs: "promoteAfterMs",
  minVoters: "minVoters",
  maxVoters: "maxVoters",
} as const satisfies Record<keyof GroupSettings, string>;

const settings = v.object(v.entriesFromList(Object.values(settingKeys), count));
const someSettings = v.partial(settings);
type WireSettings = v.InferOutput<typeof settings>;
type SomeWireSettings = v.InferOutput<typeof someSettings>;

/** Converts settings to the form that {@link GroupsSection} and {@link ConfigureAction} carry. */
export function settingsToWire(given: GroupSettings): WireSettings;
export function settingsToWire(given: Partial<GroupSettings>): SomeWireSettings;
export function settingsToWire(given: Partial<GroupSettings>): SomeWireSettings {
  const names = settingNames.filter((name) => given[name] !== undefined);
  return Object.fromEntries(names.map((name) => [settingKeys[name], given[name]]));
}

/** The inverse of {@link settingsToWire}. */
export function settingsFromWire(wire: WireSettings): GroupSettings;
export function settingsFromWire(wire: SomeWireSettings): Partial<GroupSettings>;
export function settingsFromWire(wire: SomeWireSettings): Partial<GroupSettings> {
  return settingsOf(
    Object.fromEntries(settingNames.map((name) => [name, wire[settingKeys[name]]])),
  );
}

const member = v.object({
  peer: text,
  /** The name of its node, if this node has seen that node since it started. */
  name: v.optional(text),
  kind: v.picklist(["data", "observer"]),
  /** True for a voter, which counts in majorities; false for a learner. */
  voting: v.boolean(),
  bonded: v.boolean(),
  /** The last position that matches the leader's log, and its lag; known at the leader. */
  position: v.optional(count),
  lag: v.optional(count),
  /** The latest version of the protocol between members that it has in common with this node. */
  version: v.optional(count),
});

const membership = v.object({
  machine: text,
  /** As `JoinOptions.participation`. */
  preference: text,
  me: text,
  state: v.picklist(["running", "halted", "closed"]),
  reason: v.optional(text),
  /** As `GroupStatus.haltedBy`. */
  haltedBy: v.optional(text),
  /** As `GroupStatus.hasLostData`. */
  hasLostData: v.optional(v.boolean()),
  role: text,
  term: count,
  leader: v.optional(text),
  instance: text,
  /** Other instances of the group (split brain). */
  conflicts: v.array(text),
  /** Keyed by member id. */
  members: v.record(text, member),
  /** The feature level that all members have agreed on; 0 until the group has had a leader. */
  version: count,
  /** As `GroupStatus.machineVersion`. */
  machineVersion: v.optional(count),
  /** The names of the queries that an operator can run. */
  queries: v.optional(v.array(text)),
  /** The settings that all members use, once they have agreed on them. */
  settings: v.optional(settings),
  /** As `GroupStatus.lastPosition`. */
  lastIndex: count,
  /** The term of the entry at `lastIndex`. */
  lastTerm: count,
  /** As `GroupStatus.committed`. */
  commit: count,
  applied: count,
  lag: count,
  /** Number of observers that follow this member. */
  observers: count,
  /** The member that an observer receives committed entries from. */
  source: v.optional(text),
  online: v.boolean(),
  /** As `GroupStatus.ready`. */
  ready: v.optional(v.boolean()),
  /** The number of writes that its disk has finished. It grows every few seconds even in an idle group. */
  diskWrites: v.optional(count),
  /** The progress of a member that is catching up: bytes of a snapshot, or entries of the log. */
  catchUp: v.optional(
    v.object({
      phase: v.picklist(["waiting", "download", "restore", "log"]),
      done: count,
      total: count,
    }),
  ),
  /** An id of its machine, which the containers on that machine share. */
  host: v.optional(text),
  /** True if the storage outlives the process. */
  durable: v.boolean(),
  alarms: v.array(v.object({ peer: text, kind: text, reason: text, count })),
  /**
   * Hash of the state at the last position at which all members compare theirs, every 256: if two
   * members differ, one of them is wrong. Absent before the first comparison, and after a snapshot
   * was restored until the next one.
   */
  checkpoint: v.optional(v.object({ position: count, hash: text })),
});

/** A joined group, as {@link GroupsSection} reports it. */
export type GroupMembership = v.InferOutput<typeof membership>;

/** The groups that a node has joined, by id. */
export const GroupsSection = defineSection("groups", {
  version: 1,
  value: v.record(text, membership),
});

const entry = v.object({
  index: count,
  term: count,
  kind: text,
  bytes: count,
  /** Commands as `name(input as JSON)`, or as JSON if they have no names, each cut to 512 characters; those that cannot be decoded by their size. */
  commands: v.optional(v.array(text)),
  /** The first 16 digits of the id of the peer that gave the commands. */
  by: v.optional(text),
});

/** A log entry, as {@link GroupLogSection} reports it. */
export type GroupLogEntry = v.InferOutput<typeof entry>;

/**
 * Reads up to 64 log entries of a group, from a given position on. Only the entries in memory are
 * available. These are the newest 12 to 16 MiB, except for entries that a snapshot has replaced.
 */
export const GroupLogSection = defineSection("groups.log", {
  version: 1,
  isContent: true,
  value: v.object({ entries: v.array(entry), lastIndex: count }),
  query: v.object({ group: text, from: count }),
});

const bytes = v.custom<Uint8Array>((value) => value instanceof Uint8Array);
const queryErrorCode = v.picklist(["NOT_FOUND", "HANDLER_FAILED", "TOO_LARGE", "UNAVAILABLE"]);

/** Runs a query of a group's machine on this member. Tools read it through `queryMember`. */
export const GroupQuerySection = defineSection("groups.query", {
  version: 1,
  isContent: true,
  query: v.object({ group: text, name: text, input: bytes }),
  value: v.variant("kind", [
    v.object({ kind: v.literal("answer"), value: bytes, position: count, online: v.boolean() }),
    v.object({ kind: v.literal("error"), code: queryErrorCode, message: text }),
  ]),
});

/**
 * Asks the leader of a group to hand over to a member, given by its member id or peer id, or to any
 * voter that can lead. The transfer is not guaranteed, so check the result in
 * {@link GroupsSection}.
 */
export const StepDownAction = defineAction("groups.step-down", {
  version: 1,
  input: v.object({ group: text, to: v.optional(text) }),
  output: v.object({ to: text }),
});

/**
 * Changes the given settings for all members of a group, and returns all settings. You can send it
 * to any member.
 */
export const ConfigureAction = defineAction("groups.configure", {
  version: 1,
  input: v.object({ group: text, settings: someSettings }),
  output: settings,
});

/**
 * Resolves a split brain by moving a member from its instance of a group to another instance that
 * it has met. The member's log is archived, not deleted.
 */
export const JoinInstanceAction = defineAction("groups.join-instance", {
  version: 1,
  input: v.object({ group: text, instance: text, position: count }),
  output: v.object({
    /**
     * `moved` means success. After the other two outcomes nothing has changed. `advanced` means
     * that the member's instance has committed entries after `position`, which would be given up
     * unseen. `unmet` means that the member has not met the wanted instance recently.
     */
    outcome: v.picklist(["moved", "advanced", "unmet"]),
    /** The last position that was committed in the member's original instance. */
    position: count,
    /** Where its storage keeps the archived log. */
    archive: v.optional(v.pipe(v.string(), v.maxLength(4_096))),
  }),
});

/**
 * Makes a member continue its group alone after most voters are lost for good. Fails while the
 * group has a leader, or if `compareSurvivors` puts another reachable member first. For an application's group in
 * memory, the same user on the member's machine may run it too if the node checks no grants, because that user can
 * read the group's key anyway. That never applies to the store, to a group on disks, or to a forwarded request.
 */
export const RecoverAction = defineAction("groups.recover", {
  version: 1,
  input: v.object({ group: text }),
  output: v.object({ instance: text, position: count }),
});

/**
 * Sends a node's copy of a group's state as the bytes of a snapshot file. The state of a persistent machine passes
 * through a file, and an empty part is sent for each second that the next chunk takes to get there.
 */
export const SnapshotDownload = {
  name: "groups.snapshot",
  version: 1,
  direction: "download",
  input: v.object({ group: text }),
  output: v.void(),
} satisfies Transfer<unknown, unknown>;

/**
 * Replaces the state of a group by that of a snapshot file. The stream has a part for each chunk, an empty part, and
 * the hash of the chunks. The member then continues the group in a new instance, and the other members follow it by
 * themselves. An upload aborts an earlier upload to the same group. If it fails, the group is unchanged.
 */
export const SnapshotUpload = {
  name: "groups.restore",
  version: 1,
  direction: "upload",
  input: v.object({ group: text, machine: text, signature: text, position: count, term: count }),
  /** The new instance, unless the member stopped while it restored the state. */
  output: v.object({ instance: v.optional(text) }),
} satisfies Transfer<unknown, unknown>;

/** Upper limits for entries per answer, and characters per command. */
const entriesMax = 64;
const commandLengthMax = 512;

/** Registers the diagnostics sections and actions of groups. */
export function describeGroups(
  context: ServiceContext,
  memberships: ReadonlyMap<GroupId, JoinedGroup>,
  hash: Hash,
): void {
  const { diagnostics } = context;
  const memberOf = (group: string): AnyMember => {
    const member = memberships.get(group as GroupId)?.present; // an invalid id is not in the map
    if (member === undefined) throw new RangeError("this node is not in that group");
    return member;
  };
  diagnostics.addSection(GroupsSection, () => {
    const all = [...memberships].flatMap(([id, membership]) =>
      membership.present === undefined
        ? []
        : [[id, describeMembership(membership, membership.present, context)] as const],
    );
    return Object.fromEntries(all);
  });
  // The key of a group protects it from the other peers. Only the groups of the data nodes have a public key.
  const isPrivate = ({ group }: { readonly group: string }): boolean =>
    !/^mosaik\/keyspace(\/|$)/.test(memberships.get(group as GroupId)?.machineName ?? ""); // as above
  const addAction = <Input extends { readonly group: string }, Output>(
    action: Action<Input, Output>,
    act: (input: Input) => Output | Promise<Output>,
  ) => diagnostics.addAction(action, act, isPrivate);
  diagnostics.addSection(
    GroupLogSection,
    ({ group, from }) => logOf(memberOf(group), from),
    isPrivate,
  );
  diagnostics.addSection(
    GroupQuerySection,
    ({ group, name, input }) => outcomeOf(memberOf(group), name, input),
    isPrivate,
  );
  addAction(StepDownAction, ({ group, to }) => {
    const member = memberOf(group);
    const transferee =
      to === undefined ? member.succession.candidates[0]?.id : findTransferee(member, to);
    if (transferee === undefined) throw new Error("no other voter can lead");
    // The health checks must not take the next term for a sign of an unstable group. They do count the transfers of
    // the program, because a leader also hands over when its function of `lead` fails.
    diagnostics.emit("group.hand-over", { group, term: member.status.value.term, to: transferee });
    member.transfer(transferee);
    return { to: transferee };
  });
  addAction(ConfigureAction, async ({ group, settings }) => {
    const member = memberOf(group);
    await member.operator.configure(settingsFromWire(settings));
    return settingsToWire(member.limits);
  });
  addAction(JoinInstanceAction, ({ group, instance, position }) => {
    const joined = memberships.get(group as GroupId); // as above
    if (joined === undefined) throw new RangeError("this node is not in that group");
    return joined.joinInstance(instance, position);
  });
  // Adding an authority takes a restart, which would lose the only copy of a state in memory. The user who runs this
  // member can read the key of its group anyway. The instance decides and not the storage, because a
  // member in memory may be a spare of a group on disks.
  const isOwnGroupInMemory = (input: { readonly group: string }): boolean => {
    const member = memberships.get(input.group as GroupId)?.present; // as above
    return (
      member !== undefined && isPrivate(input) && isMemoryInstance(member.status.value.instance)
    );
  };
  diagnostics.addSameUserAction(
    RecoverAction,
    async ({ group }) => {
      const member = memberOf(group);
      const instance = await member.operator.recover();
      return { instance, position: member.status.value.lastPosition };
    },
    { isRestricted: isPrivate, allowsSameUser: isOwnGroupInMemory },
  );
  const snapshots = new SnapshotExport(context.clock, hash);
  diagnostics.addTransfer(
    SnapshotDownload,
    ({ group }, stream) => snapshots.send(memberOf(group), group, stream),
    isPrivate,
  );
  const uploads = new SnapshotUploads(hash);
  diagnostics.addTransfer(
    SnapshotUpload,
    async (head, stream) => {
      try {
        const instance = await uploads.receive(memberOf(head.group), head, stream);
        return instance === undefined ? {} : { instance };
      } catch (cause) {
        if (!isMosaikError(cause, "INCOMPATIBLE")) throw cause;
        // The operator would otherwise take "this release" for the release of the tool.
        const message = `on ${context.names.of(context.peer)}, ${cause.message}`;
        throw new MosaikError("INCOMPATIBLE", message, { cause });
      }
    },
    isPrivate,
  );
}

/**
 * The member with this id or peer id.
 *
 * @throws `RangeError` where there is no such member, or it cannot lead.
 */
function findTransferee({ status, succession }: AnyMember, name: string): MemberId {
  const named = status.value.members.find(({ id, peer }) => id === name || peer === name);
  if (named === undefined) throw new RangeError(`the group has no member "${name}"`);
  const refusal = succession.refusalOf(named);
  if (refusal !== undefined) throw new RangeError(refusal.message);
  return named.id;
}

function describeMembership(
  { participation, storage }: JoinedGroup,
  member: AnyMember,
  { names, host }: ServiceContext,
): GroupMembership {
  const {
    bonds: _,
    isLeader: _isLeader,
    catchUp,
    reason,
    leader,
    source,
    members,
    alarms,
    conflicts,
    settings,
    machineVersion,
    lastPosition,
    committed,
    ...status
  } = member.status.value;
  const { checkpoint } = member.machine.replica;
  const { diskWrites } = member;
  return {
    ...status,
    machine: member.definition.name,
    queries: queryNamesOf(member),
    preference: participation,
    lastIndex: lastPosition,
    commit: committed,
    me: member.id,
    lastTerm: member.lastTerm,
    durable: storage.durable,
    conflicts: [...conflicts],
    alarms: [...alarms],
    members: Object.fromEntries(members.map((one) => describeMember(one, names.find(one.peer)))),
    ...(diskWrites === undefined ? {} : { diskWrites }),
    ...(host.id === undefined ? {} : { host: host.id }),
    ...(machineVersion === undefined ? {} : { machineVersion }),
    ...(catchUp === undefined ? {} : { catchUp }),
    ...(settings === undefined ? {} : { settings: settingsToWire(settings) }),
    ...(reason === undefined ? {} : { reason: reason.slice(0, textLengthMax) }),
    ...(leader === undefined ? {} : { leader }),
    ...(source === undefined ? {} : { source }),
    ...(checkpoint && {
      checkpoint: { ...checkpoint, hash: checkpoint.hash.toString(16).padStart(16, "0") },
    }),
  };
}

function describeMember(
  { id, peer, kind, voting, bonded, position, lag, version }: GroupStatus["members"][number],
  name: string | undefined,
): readonly [string, GroupMembership["members"][string]] {
  const known = position === undefined || lag === undefined ? {} : { position, lag };
  const spoken = version === undefined ? {} : { version };
  return [id, { peer, ...(name && { name }), kind, voting, bonded, ...known, ...spoken }];
}

function outcomeOf(
  member: AnyMember,
  name: string,
  input: Uint8Array,
): Infer<typeof GroupQuerySection.value> {
  try {
    const value = answerOperator(member, name, input);
    const { online } = member.status.value;
    return { kind: "answer", value, position: member.machine.position, online };
  } catch (error) {
    // A thrown error would lose its code, and be logged as a fault of this node.
    if (!isMosaikError(error) || !v.is(queryErrorCode, error.code)) throw error;
    const message = error.message.slice(0, textLengthMax).toWellFormed();
    return { kind: "error", code: error.code, message };
  }
}

function logOf(member: AnyMember, from: number): Infer<typeof GroupLogSection.value> {
  const entries = member
    .entries(from, entriesMax)
    .map((entry) => describeEntry(entry, member.definition));
  return { entries, lastIndex: member.status.value.lastPosition };
}

function describeEntry(
  { index, term, kind, data }: RaftEntry,
  { command: { codec }, versions }: RawDefinition,
): GroupLogEntry {
  const entry = { index, term, kind, bytes: data.byteLength };
  const frame = kind === "command" ? decodeCommandFrame(data) : undefined;
  if (frame === undefined) return entry;
  const hasNames = versions.some(({ names }) => names.command.length > 0);
  const commands = frame.commands.map((bytes) => {
    const decoded = codec.decode(bytes);
    if (!decoded.ok) return `${bytes.byteLength} bytes`;
    if (!hasNames || decoded.value instanceof VersionCommand)
      return summarizeValue(decoded.value, commandLengthMax);
    const { name, input } = decoded.value as NamedCall; // as `callCodec` decodes it
    const shown = input === undefined ? "" : summarizeValue(input, commandLengthMax);
    return `${name}(${shown})`.slice(0, commandLengthMax);
  });
  return { ...entry, commands, by: writerOf(frame.session) };
}

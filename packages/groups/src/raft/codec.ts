import type { Digest } from "@mosaik/primitives";
import type { ByteReader, ByteWriter } from "@mosaik/primitives/internal";
import { decodeHex, encodeHex } from "@mosaik/primitives/internal";
import {
  type GroupSettings,
  positionMax,
  type RaftLimits,
  settingNames,
  settingsProblem,
} from "./limits.ts";
import {
  type Ballot,
  type EntryKind,
  entryBytesMax,
  entryBytesMin,
  type Genesis,
  type Log,
  noData,
  type RaftEntry,
  type SnapshotMeta,
} from "./log.ts";
import {
  type Configuration,
  configuration,
  type InstanceId,
  type Member,
  type MemberId,
  type MemberKind,
} from "./membership.ts";
import type { Append, Committed, Follow, Hello, LogCheckpoint, Message } from "./messages.ts";

/*
 * The encoding of Raft messages: a kind, the envelope, then the fields in order, with numbers of
 * fixed width. Entries carry neither their index nor fields that follow from their kind.
 *
 * 1. Only output of this file decodes to a message; other bytes are refused.
 * 2. A length is checked against the remaining bytes before memory is allocated.
 * 3. A message shares the bytes that it was read from: commands are not copied.
 */

/** The message kinds by their number on the wire. New kinds must be appended. */
const messageKinds = [
  "vote-request",
  "vote-reply",
  "append",
  "append-reply",
  "heartbeat",
  "heartbeat-reply",
  "snapshot",
  "timeout-now",
  "hello",
  "bootstrap",
  "bootstrap-reply",
  "checkpoint",
  "fetch",
  "fetch-reply",
  "follow",
  "committed",
] as const satisfies readonly Message["kind"][];
const entryKinds = ["command", "noop", "configuration"] as const satisfies readonly EntryKind[];
const wants = ["begin", "further", "end"] as const satisfies readonly Follow["want"][];
const memberKinds = ["data", "observer"] as const satisfies readonly MemberKind[];

const bootstrapSteps = ["prepare", "accept", "chosen"] as const;
const helloFlags = [
  "founded",
  "answer",
  "isVolatile",
  "mayBootstrap",
  "isLed",
  "voting",
  "isCopy",
  "isReplaced",
] as const satisfies readonly (keyof Hello)[];
type HelloFlag = (typeof helloFlags)[number];

/** The wire number of the snapshot message. */
export const snapshotNumber: number = messageKinds.indexOf("snapshot");

/** Upper limit for message kinds: numbers from here on are frames of other kinds. */
export const messageKindsMax = 32;

const instanceBytesMax = 128;
/** The maximum length of a member id, in bytes. */
export const memberBytesMax = 160;
const membersMax = 1_024;
const entriesMax = 16_384;
const rangesMax = 16_384;
const digestBytes = 32;

/** Reads the id of an instance. */
export function readInstance(reader: ByteReader): InstanceId {
  return reader.text(instanceBytesMax) as InstanceId; // unchecked: compared with known ids only
}

/** The wire number of a message's kind. */
export function messageNumber(message: Message): number {
  return messageKinds.indexOf(message.kind);
}

/** An estimate of the encoded size in bytes, which is large enough that the buffer rarely grows. */
export function messageSize(message: Message): number {
  if (!("entries" in message)) return 256;
  let size = 256;
  for (const entry of message.entries) size += 13 + entry.data.byteLength;
  return size;
}

/** Writes a message without its kind. */
export function writeMessage(writer: ByteWriter, message: Message): void {
  writer.text(message.instance).position(message.term);
  switch (message.kind) {
    case "vote-request":
      writer.u8(message.pre ? 1 : 0).u8(message.forced ? 1 : 0);
      writer.position(message.lastIndex).position(message.lastTerm);
      return;
    case "vote-reply":
      writer
        .u8(message.pre ? 1 : 0)
        .u8(message.granted ? 1 : 0)
        .position(message.ballot);
      return;
    case "append":
      writer.position(message.prevIndex).position(message.prevTerm).position(message.commit);
      writer.u8(message.answered ? 1 : 0);
      return writeEntries(writer, message.entries);
    case "append-reply":
      writer.u8(message.accepted ? 1 : 0).position(message.index);
      writer.position(message.hintIndex).position(message.hintTerm);
      return;
    case "heartbeat":
      writer
        .position(message.commit)
        .position(message.round)
        .position(message.lag ?? 0);
      return;
    case "heartbeat-reply":
      writer.position(message.round).u8(message.isSlow ? 1 : 0);
      return;
    case "snapshot":
      return writeSnapshotMeta(writer, message.meta);
    case "hello":
      writer.u8(memberKinds.indexOf(message.memberKind)).u8(message.founder);
      writer.u8(message.founders).text(message.founderNames);
      for (const flag of helloFlags) writer.u8(message[flag] ? 1 : 0);
      writer.position(message.lastIndex).position(message.lastTerm);
      return;
    case "bootstrap":
      writer.u8(bootstrapSteps.indexOf(message.step));
      writeBallot(writer, message.ballot).u8(message.genesis ? 1 : 0);
      if (message.genesis) writeGenesis(writer, message.genesis);
      return;
    case "bootstrap-reply":
      writer.u8(bootstrapSteps.indexOf(message.step)).u8(message.granted ? 1 : 0);
      writeBallot(writer, message.ballot).position(message.latest);
      writer.u8(message.accepted ? 1 : 0);
      if (!message.accepted) return;
      writeBallot(writer, message.accepted.ballot);
      return writeGenesis(writer, message.accepted.genesis);
    case "checkpoint":
      writer.position(message.fromIndex).u16(message.ranges.length);
      for (const { index, bytes, digest } of message.ranges) {
        writer.position(index).position(bytes).raw(decodeHex(digest));
      }
      writer.u16(message.providers.length);
      for (const provider of message.providers) writer.text(provider);
      return;
    case "fetch":
      writer.position(message.fromIndex).position(message.toIndex);
      return;
    case "fetch-reply":
      writer.position(message.fromIndex);
      return writeEntries(writer, message.entries);
    case "follow":
      writer.u8(wants.indexOf(message.want)).position(message.index);
      return;
    case "committed":
      writer
        .text(message.leader ?? "")
        .position(message.silentMs)
        .position(message.observers);
      writer.position(message.commit).position(message.prevIndex).position(message.prevTerm);
      writer.u8(message.answered ? 1 : 0);
      return writeEntries(writer, message.entries);
    case "timeout-now":
      writer.u8(message.unlessSlow ? 1 : 0);
      return;
    default:
      message satisfies never;
  }
}

/** Reads a message of the kind with this number; `undefined` for an unknown kind. */
export function readMessage(reader: ByteReader, number: number): Message | undefined {
  const kind = messageKinds[number];
  if (kind === undefined) return undefined;
  const instance = readInstance(reader);
  const term = reader.position();
  switch (kind) {
    case "vote-request": {
      const [pre, forced] = [reader.flag(), reader.flag()];
      const [lastIndex, lastTerm] = [reader.position(), reader.position()];
      return { kind, instance, term, pre, forced, lastIndex, lastTerm };
    }
    case "vote-reply": {
      const [pre, granted] = [reader.flag(), reader.flag()];
      return { kind, instance, term, pre, granted, ballot: reader.position() };
    }
    case "append": {
      const [prevIndex, prevTerm] = [reader.position(), reader.position()];
      const commit = reader.position();
      const answered = reader.flag();
      const entries = readEntries(reader, prevIndex);
      return { kind, instance, term, prevIndex, prevTerm, entries, commit, answered };
    }
    case "append-reply": {
      const [accepted, index] = [reader.flag(), reader.position()];
      const [hintIndex, hintTerm] = [reader.position(), reader.position()];
      return { kind, instance, term, accepted, index, hintIndex, hintTerm };
    }
    case "heartbeat": {
      const [commit, round, lag] = [reader.position(), reader.position(), reader.position()];
      return { kind, instance, term, commit, round, ...(lag > 0 && { lag }) };
    }
    case "heartbeat-reply":
      return { kind, instance, term, round: reader.position(), isSlow: reader.flag() };
    case "snapshot":
      return { kind, instance, term, meta: readSnapshotMeta(reader) };
    case "hello": {
      const [memberKind, founder] = [reader.oneOf(memberKinds), reader.u8()];
      const [founders, founderNames] = [reader.u8(), reader.text(instanceBytesMax)];
      const flags = Object.fromEntries(helloFlags.map((flag) => [flag, reader.flag()]));
      const [lastIndex, lastTerm] = [reader.position(), reader.position()];
      const fields = { memberKind, founder, founders, founderNames, lastIndex, lastTerm };
      return { kind, instance, term, ...fields, ...(flags as Record<HelloFlag, boolean>) }; // every flag is set
    }
    case "bootstrap": {
      const [step, ballot] = [reader.oneOf(bootstrapSteps), readBallot(reader)];
      const genesis = reader.flag() ? readGenesis(reader) : undefined;
      return { kind, instance, term, step, ballot, genesis };
    }
    case "bootstrap-reply": {
      const step = reader.oneOf(bootstrapSteps);
      if (step === "chosen") return undefined;
      const granted = reader.flag();
      const [ballot, latest] = [readBallot(reader), reader.position()];
      const accepted = reader.flag()
        ? { ballot: readBallot(reader), genesis: readGenesis(reader) }
        : undefined;
      return { kind, instance, term, step, ballot, granted, latest, accepted };
    }
    case "checkpoint": {
      const fromIndex = reader.position();
      const ranges = readList(reader, rangesMax, 16 + digestBytes, () => ({
        index: reader.position(),
        bytes: reader.position(),
        digest: encodeHex(reader.raw(digestBytes)) as Digest, // any 32 bytes
      }));
      const providers = readList(reader, membersMax, 2, () => reader.text(memberBytesMax));
      return { kind, instance, term, fromIndex, ranges, providers };
    }
    case "fetch":
      return { kind, instance, term, fromIndex: reader.position(), toIndex: reader.position() };
    case "fetch-reply": {
      const fromIndex = reader.position();
      if (fromIndex === 0) return undefined;
      return { kind, instance, term, fromIndex, entries: readEntries(reader, fromIndex - 1) };
    }
    case "follow":
      return { kind, instance, term, want: reader.oneOf(wants), index: reader.position() };
    case "committed": {
      const leader = (reader.text(memberBytesMax) || undefined) as MemberId | undefined; // as above
      const [silentMs, observers] = [reader.position(), reader.position()];
      const [commit, prevIndex, prevTerm] = [
        reader.position(),
        reader.position(),
        reader.position(),
      ];
      const answered = reader.flag();
      const entries = readEntries(reader, prevIndex);
      const fields = { leader, silentMs, observers, commit, prevIndex, prevTerm };
      return { kind, instance, term, ...fields, entries, answered };
    }
    case "timeout-now":
      return { kind, instance, term, unlessSlow: reader.flag() };
    default:
      return kind satisfies never;
  }
}

function writeBallot(writer: ByteWriter, { number, proposer }: Ballot): ByteWriter {
  return writer.position(number).text(proposer);
}

function readBallot(reader: ByteReader): Ballot {
  return { number: reader.position(), proposer: reader.text(memberBytesMax) as MemberId }; // as above
}

function writeGenesis(writer: ByteWriter, { instance, term, members }: Genesis): void {
  writeMembers(writer.text(instance).position(term), members);
}

function readGenesis(reader: ByteReader): Genesis {
  const instance = reader.text(instanceBytesMax) as InstanceId; // as above
  return { instance, term: reader.position(), members: readMembers(reader) };
}

function writeSnapshotMeta(writer: ByteWriter, meta: SnapshotMeta): void {
  writer.position(meta.index).position(meta.term).position(meta.configurationIndex);
  writeConfiguration(writer, meta.configuration);
}

function readSnapshotMeta(reader: ByteReader): SnapshotMeta {
  const [index, term, configurationIndex] = [
    reader.position(),
    reader.position(),
    reader.position(),
  ];
  return { index, term, configurationIndex, configuration: readConfiguration(reader) };
}

function writeEntries(writer: ByteWriter, entries: readonly RaftEntry[]): void {
  writer.u16(entries.length);
  for (const entry of entries) {
    writer.u8(entryKinds.indexOf(entry.kind)).position(entry.term);
    if (entry.configuration) writeConfiguration(writer, entry.configuration);
    else writer.bytes(entry.data);
  }
}

function readEntries(reader: ByteReader, after: number): RaftEntry[] {
  let index = after;
  return readList(reader, entriesMax, 11, () => {
    index++;
    const kind = reader.oneOf(entryKinds);
    const term = reader.position();
    if (kind !== "configuration") {
      return { index, term, kind, data: reader.bytes(), configuration: undefined };
    }
    return { index, term, kind, data: noData, configuration: readConfiguration(reader) };
  });
}

function writeMembers(writer: ByteWriter, members: readonly Member[]): void {
  writer.u16(members.length);
  for (const { id, kind, voting, isVolatile } of members) {
    writer
      .text(id)
      .u8(memberKinds.indexOf(kind))
      .u8(voting ? 1 : 0)
      .u8(isVolatile ? 1 : 0);
  }
}

function readMembers(reader: ByteReader): Member[] {
  const ids = new Set<string>();
  return readList(reader, membersMax, 5, () => {
    const id = reader.text(memberBytesMax) as MemberId; // unchecked: compared with known ids only
    if (!id.includes("#") || ids.has(id)) reader.refuse();
    ids.add(id);
    const member = { id, kind: reader.oneOf(memberKinds), voting: reader.flag() };
    return reader.flag() ? { ...member, isVolatile: true } : member;
  });
}

/** The bits that say which optional parts a configuration has. */
const hasSettings = 1;
const hasMachineLevel = 2;

function writeConfiguration(
  writer: ByteWriter,
  { members, level = 0, machineLevel, settings }: Configuration,
): void {
  writer.u16(level).u8((settings ? hasSettings : 0) | (machineLevel ? hasMachineLevel : 0));
  if (machineLevel) writer.u16(machineLevel);
  if (settings !== undefined) for (const name of settingNames) writer.u32(settings[name]);
  writeMembers(writer, members);
}

function readConfiguration(reader: ByteReader): Configuration {
  const level = reader.u16();
  const parts = reader.u8();
  if (parts > (hasSettings | hasMachineLevel)) reader.refuse();
  const machineLevel = parts & hasMachineLevel ? reader.u16() : 0;
  const settings = parts & hasSettings ? readSettings(reader) : undefined;
  return configuration(readMembers(reader), { level, machineLevel, ...(settings && { settings }) });
}

function readSettings(reader: ByteReader): GroupSettings {
  const settings = Object.fromEntries(settingNames.map((name) => [name, reader.u32()]));
  return settings as GroupSettings; // every name is set
}

function readList<Item>(
  reader: ByteReader,
  most: number,
  bytesEach: number,
  read: () => Item,
): Item[] {
  const count = reader.count(reader.u16(), most, bytesEach);
  const items: Item[] = [];
  for (let at = 0; at < count; at++) items.push(read());
  return items;
}

/*
 * Validation of messages from any sender, before they are handled (R14, R15).
 */

/** The state of a member that the limits of a message depend on. */
interface ReceiverState {
  readonly term: number;
  readonly log: Pick<Log, "lastIndex">;
  readonly limits: RaftLimits;
}

/** The reason to refuse a message, or `undefined` if it is valid. */
export function refusalOf(core: ReceiverState, message: Message): string | undefined {
  if (!isPosition(message.term)) return "a term is out of range";
  const known = core.term > 0 || core.log.lastIndex > 0;
  if (known && message.term - core.term > core.limits.termJumpMax) return "a term is too far ahead";
  switch (message.kind) {
    case "append":
      return refusalOfAppend(core, message);
    case "append-reply":
      return arePositions(message.index, message.hintIndex, message.hintTerm);
    case "vote-reply":
      return arePositions(message.ballot);
    case "vote-request":
      return arePositions(message.lastIndex, message.lastTerm);
    case "heartbeat":
      return arePositions(message.commit, message.round, message.lag ?? 0);
    case "heartbeat-reply":
      return arePositions(message.round);
    case "snapshot":
      return (
        refusalOfConfiguration(message.meta.configuration) ??
        arePositions(message.meta.index, message.meta.term, message.meta.configurationIndex)
      );
    case "bootstrap":
      return refusalOfGenesis(core, message.genesis) ?? arePositions(message.ballot.number);
    case "bootstrap-reply":
      return refusalOfGenesis(core, message.accepted?.genesis) ?? arePositions(message.latest);
    case "checkpoint":
      return refusalOfCheckpoint(core, message);
    case "fetch":
      return arePositions(message.fromIndex, message.toIndex);
    case "fetch-reply":
      return refusalOfEntries(core, message.entries, message.fromIndex - 1);
    case "follow":
      return arePositions(message.index);
    case "committed":
      return refusalOfAppend(core, message);
    default:
      return undefined;
  }
}

function refusalOfGenesis(
  { limits }: ReceiverState,
  genesis: Genesis | undefined,
): string | undefined {
  if (!genesis) return undefined;
  if (hasVotingObserver(genesis.members)) return "an observer that votes";
  if (genesis.members.length > limits.membersMax) return "too many founders";
  return arePositions(genesis.term);
}

function hasVotingObserver(members: readonly Member[]): boolean {
  return members.some(({ kind, voting }) => kind === "observer" && voting);
}

function isPosition(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0 && value < positionMax;
}

function arePositions(...values: readonly number[]): string | undefined {
  return values.every(isPosition) ? undefined : "a position is out of range";
}

function refusalOfCheckpoint(
  { limits }: ReceiverState,
  { fromIndex, ranges }: LogCheckpoint,
): string | undefined {
  let from = fromIndex;
  for (const { index, bytes } of ranges) {
    if (!isPosition(index) || index <= from) return "checkpoint ranges are out of order";
    const least = (index - from) * entryBytesMin;
    const most = index - from === 1 ? entryBytesMax(limits) : limits.fetchBytesMax;
    if (!isPosition(bytes) || bytes < least || bytes > most)
      return "a checkpoint range has an invalid size";
    from = index;
  }
  return from - fromIndex > limits.checkpointEntriesMax
    ? "a checkpoint is too far ahead"
    : undefined;
}

function refusalOfAppend(core: ReceiverState, message: Append | Committed): string | undefined {
  const { prevIndex, prevTerm, commit, entries } = message;
  if (!isPosition(prevIndex) || !isPosition(prevTerm) || !isPosition(commit)) {
    return "a position is out of range";
  }
  if (prevTerm > message.term) return "an entry is later than its leader";
  let term = prevTerm;
  for (const entry of entries) {
    if (entry.term < term || entry.term > message.term) return "terms of entries fall";
    term = entry.term;
  }
  return refusalOfEntries(core, entries, prevIndex);
}

function refusalOfEntries(
  core: ReceiverState,
  entries: readonly RaftEntry[],
  after: number,
): string | undefined {
  const { limits } = core;
  if (entries.length > Math.max(limits.maxAppendEntries, limits.fetchEntriesMax)) {
    return "too many entries";
  }
  let index = after;
  for (const entry of entries) {
    index++;
    if (entry.index !== index || !isPosition(entry.term)) return "entries are not contiguous";
    if (entry.data.byteLength > limits.commandBytesMax) return "a command is too large";
    if ((entry.kind === "configuration") !== (entry.configuration !== undefined)) {
      return "an entry is not what it says";
    }
    const refusal = entry.configuration && refusalOfConfiguration(entry.configuration);
    if (refusal !== undefined) return refusal;
  }
  return undefined;
}

function refusalOfConfiguration({ members, settings }: Configuration): string | undefined {
  if (hasVotingObserver(members)) return "an observer that votes";
  return settings && settingsProblem(settings);
}

import type { PeerId, Random } from "@mosaik/primitives";
import {
  allocateOwned,
  ByteReader,
  ByteWriter,
  concatBytes,
  decodeHex,
  decodeTotal,
  freedBytesMin,
  passBytes,
  type SharedBuffer,
} from "@mosaik/primitives/internal";
import {
  frameHeaderBytes,
  frameKinds,
  frameLength,
  writeFrameHeader,
} from "@mosaik/transport/internal";
import { batchCommandsMax, offerChunksMax, offerHashesMax } from "../config.ts";
import {
  memberBytesMax,
  messageKindsMax,
  messageNumber,
  messageSize,
  readInstance,
  readMessage,
  snapshotNumber,
  writeMessage,
} from "../raft/codec.ts";
import { type GroupSettings, settingNames } from "../raft/limits.ts";
import type { InstanceId, MemberId } from "../raft/membership.ts";
import type { InstallSnapshot, Message } from "../raft/messages.ts";
import type { LeaveRequest, Refusal } from "../raft/node.ts";
import { writeBuffers } from "../storage/write-buffers.ts";

/** The identity of a snapshot. */
export interface SnapshotName {
  readonly index: number;
  readonly term: number;
}

/** A frame between bonded members. */
export type Frame =
  | { readonly kind: "raft"; readonly message: Message }
  /** Entries for the leader to propose, in this order. Answered by `submitted`. */
  | {
      readonly kind: "submit";
      readonly id: number;
      readonly instance: InstanceId;
      readonly entries: readonly Uint8Array[];
    }
  /** The position of the first entry in the leader's log, or the reason for a refusal. */
  | {
      readonly kind: "submitted";
      readonly id: number;
      readonly index: number;
      readonly refusal: Refusal | undefined;
    }
  /** Asks the leader for its read index. `term`: the term in which the sender follows it, or 0 if it does not. */
  | {
      readonly kind: "read";
      readonly id: number;
      readonly instance: InstanceId;
      readonly term: number;
    }
  | {
      readonly kind: "read-answer";
      readonly id: number;
      readonly index: number;
      readonly ok: boolean;
    }
  /** The hash of the sender's state at a position of its instance. */
  | {
      readonly kind: "state-hash";
      readonly subject: HashSubject;
      readonly position: number;
      readonly hash: number;
      readonly instance: InstanceId;
    }
  /**
   * The leader offers a snapshot, which is installed by `message` once the receiver has all chunks.
   * `hashes`: the SHA-256 of each chunk from `firstChunk` on, concatenated. If they do not reach up to
   * `chunks`, further frames follow. `bytes`: the size of the snapshot.
   */
  | {
      readonly kind: "snapshot-offer";
      readonly message: InstallSnapshot;
      readonly bytes: number;
      readonly chunks: number;
      readonly firstChunk: number;
      readonly hashes: Uint8Array;
    }
  /** Requests a chunk of a snapshot from any member. */
  | ({ readonly kind: "snapshot-fetch"; readonly chunk: number } & SnapshotName)
  | ({
      readonly kind: "snapshot-chunk";
      readonly chunk: number;
      readonly bytes: Uint8Array;
    } & SnapshotName)
  /** The sender does not have that snapshot. */
  | ({ readonly kind: "snapshot-gone" } & SnapshotName)
  /** Progress of a download, for the leader; not `ok`: no member has the snapshot any more. */
  | ({ readonly kind: "snapshot-progress"; readonly ok: boolean } & SnapshotName)
  /** The sender asks to be removed or demoted, or withdraws that. Sent to all members. */
  | { readonly kind: "leave"; readonly wish: LeaveRequest; readonly instance: InstanceId }
  /** The leader's answer to `leave`, once the change is committed. */
  | { readonly kind: "left"; readonly instance: InstanceId }
  /** Tells an observer that all members leave for good, and that the sender has given up its state. */
  | { readonly kind: "ended"; readonly instance: InstanceId }
  /**
   * Asks the leader to transfer leadership. If `to` is the receiver, it is the answer that the transfer begins once the
   * leader's functions have stopped.
   */
  | { readonly kind: "transfer"; readonly to: MemberId }
  /** Asks the leader to change settings of the group. */
  | { readonly kind: "configure"; readonly settings: Partial<GroupSettings> };

/** Kinds by number, from {@link messageKindsMax} on: new ones are appended. */
const kinds = [
  "submit",
  "submitted",
  "read",
  "read-answer",
  "state-hash",
  "snapshot-offer",
  "snapshot-fetch",
  "snapshot-chunk",
  "snapshot-gone",
  "snapshot-progress",
  "leave",
  "transfer",
  "left",
  "configure",
  "ended",
] as const satisfies readonly Frame["kind"][];
const refusals = [
  "not-leader",
  "transferring",
  "overloaded",
  "too-large",
  "halted",
] as const satisfies readonly Refusal[];

const wishes = ["stays", "retired", "removed"] as const satisfies readonly LeaveRequest[];

/** The number that stands for a setting that stays as it is: none is so high. */
const unchanged = 0xffff_ffff;

const submitEntriesMax = 16_384;

const hashSubjects = ["results", "states"] as const;
/** What members compare: the results of all commands up to a position, or their states at it. */
export type HashSubject = (typeof hashSubjects)[number];

const hashBytes = 32;

/** Encodes a frame as a data frame, including its header; into `room` as far as that suffices. */
export function encodeFrame(frame: Frame, room: Uint8Array | number = sizeOf(frame)): Uint8Array {
  const writer = new ByteWriter(room);
  writer.u32(0);
  if (frame.kind === "raft") {
    writer.u8(messageNumber(frame.message));
    writeMessage(writer, frame.message);
  } else {
    writer.u8(messageKindsMax + kinds.indexOf(frame.kind));
    writeBody(writer, frame);
  }
  const bytes = writer.finish();
  writeFrameHeader(bytes, 0, frameKinds.data, bytes.byteLength - frameHeaderBytes);
  return bytes;
}

/** Like {@link encodeFrame}, into a buffer that is used again when the caller and all links have released it. */
export function encodeSharedFrame(frame: Frame): { bytes: Uint8Array; buffer: SharedBuffer } {
  const buffer = writeBuffers.take(sizeOf(frame));
  return { bytes: encodeFrame(frame, buffer.bytes), buffer };
}

/**
 * Decodes the payload of a data frame, sharing its bytes; `undefined` if it is malformed. Never
 * throws. Ignores what follows the known fields: a later release may add some.
 */
export function decodeFrame(payload: Uint8Array): Frame | undefined {
  const read = (reader: ByteReader): Frame | undefined => {
    const number = reader.u8();
    if (number >= messageKindsMax) return readBody(reader, number - messageKindsMax);
    const message = readMessage(reader, number);
    if (message === undefined || message.kind === "snapshot") return undefined; // sent as an offer instead
    return { kind: "raft", message };
  };
  return decodeTotal(payload, read, "ignored");
}

/** Decodes a number of complete data frames with their headers, up to the first with a malformed payload. */
export function decodeFrames(bytes: Uint8Array, count: number): Frame[] {
  const frames: Frame[] = [];
  for (let at = 0; frames.length < count; ) {
    const from = at + frameHeaderBytes;
    at = from + frameLength(bytes, at);
    // Not `subarray`: that of a socket's `Buffer` is a `Buffer`, and each part of it costs twice as much.
    const frame = decodeFrame(new Uint8Array(bytes.buffer, bytes.byteOffset + from, at - from));
    if (frame === undefined) break;
    frames.push(frame);
  }
  const [first] = frames;
  if (count === 1 && first?.kind === "raft" && first.message.kind === "append") {
    // The entries leave the log in order, so the last view of their buffer owns it. A configuration has no such view:
    // its data is one empty array that all groups of the process share.
    const last = first.message.entries.findLast(({ data }) => data.buffer === bytes.buffer);
    if (last) passBytes(bytes, last.data);
  }
  return frames;
}

/**
 * True if a timeout waits for this message, so that it should overtake entries and chunks. Raft is safe with messages
 * in any order, but entries out of order would be sent again.
 */
export function isUrgent(message: Message): boolean {
  switch (message.kind) {
    case "heartbeat":
    case "heartbeat-reply":
    case "vote-request":
    case "vote-reply":
      return true;
    case "committed":
      return message.entries.length === 0;
    default:
      return false;
  }
}

function sizeOf(frame: Frame): number {
  return frameHeaderBytes + 1 + bodySizeOf(frame);
}

function bodySizeOf(frame: Frame): number {
  if (frame.kind === "raft") return messageSize(frame.message);
  if (frame.kind === "snapshot-chunk") return 24 + frame.bytes.byteLength;
  if (frame.kind === "snapshot-offer") return 512 + frame.hashes.byteLength;
  if (frame.kind !== "submit") return 64;
  let size = 20 + frame.instance.length;
  for (const entry of frame.entries) size += 4 + entry.byteLength;
  return size;
}

function writeBody(writer: ByteWriter, frame: Exclude<Frame, { kind: "raft" }>): void {
  switch (frame.kind) {
    case "submit":
      writer.position(frame.id).text(frame.instance).u16(frame.entries.length);
      for (const entry of frame.entries) writer.bytes(entry);
      return;
    case "submitted": {
      const { id, index, refusal } = frame;
      writer.position(id).position(index);
      writer.u8(refusal === undefined ? 0 : 1 + refusals.indexOf(refusal));
      return;
    }
    case "read":
      writer.position(frame.id).text(frame.instance).position(frame.term);
      return;
    case "read-answer":
      writer
        .position(frame.id)
        .position(frame.index)
        .u8(frame.ok ? 1 : 0);
      return;
    case "state-hash":
      writer.u8(hashSubjects.indexOf(frame.subject));
      writer.position(frame.position).position(frame.hash).text(frame.instance);
      return;
    case "snapshot-offer":
      writer.position(frame.bytes).u32(frame.chunks).u32(frame.firstChunk).bytes(frame.hashes);
      return writeMessage(writer, frame.message);
    case "snapshot-fetch":
      writeName(writer, frame).u32(frame.chunk);
      return;
    case "snapshot-chunk":
      writeName(writer, frame).u32(frame.chunk).bytes(frame.bytes);
      return;
    case "snapshot-gone":
      writeName(writer, frame);
      return;
    case "snapshot-progress":
      writeName(writer, frame).u8(frame.ok ? 1 : 0);
      return;
    case "transfer":
      writer.text(frame.to);
      return;
    case "leave":
      writer.u8(wishes.indexOf(frame.wish)).text(frame.instance);
      return;
    case "left":
    case "ended":
      writer.text(frame.instance);
      return;
    case "configure":
      for (const name of settingNames) writer.u32(frame.settings[name] ?? unchanged);
      return;
    default:
      frame satisfies never;
  }
}

function readBody(reader: ByteReader, number: number): Frame | undefined {
  const kind = kinds[number];
  switch (kind) {
    case "submit": {
      const id = reader.position();
      const instance = readInstance(reader);
      const count = reader.count(reader.u16(), submitEntriesMax, 4);
      const entries: Uint8Array[] = [];
      for (let at = 0; at < count; at++) entries.push(reader.bytes());
      return { kind, id, instance, entries };
    }
    case "submitted": {
      const [id, index, code] = [reader.position(), reader.position(), reader.u8()];
      if (code > refusals.length) return undefined;
      return { kind, id, index, refusal: refusals[code - 1] };
    }
    case "read":
      return {
        kind,
        id: reader.position(),
        instance: readInstance(reader),
        term: reader.position(),
      };
    case "read-answer":
      return { kind, id: reader.position(), index: reader.position(), ok: reader.flag() };
    case "state-hash":
      return {
        kind,
        subject: reader.oneOf(hashSubjects),
        position: reader.position(),
        hash: reader.position(),
        instance: readInstance(reader),
      };
    case "snapshot-offer":
      return readOffer(reader);
    case "snapshot-fetch":
      return { kind, ...readName(reader), chunk: reader.u32() };
    case "snapshot-chunk":
      return { kind, ...readName(reader), chunk: reader.u32(), bytes: reader.bytes() };
    case "snapshot-gone":
      return { kind, ...readName(reader) };
    case "snapshot-progress":
      return { kind, ...readName(reader), ok: reader.flag() };
    case "leave":
      return { kind, wish: reader.oneOf(wishes), instance: readInstance(reader) };
    case "left":
    case "ended":
      return { kind, instance: readInstance(reader) };
    case "configure": {
      const all = settingNames.map((name) => [name, reader.u32()] as const);
      const changed = all.filter(([, value]) => value !== unchanged);
      return { kind, settings: Object.fromEntries(changed) };
    }
    case "transfer":
      return { kind, to: reader.text(memberBytesMax) as MemberId }; // unchecked: compared with known ids only
    default:
      return undefined;
  }
}

function writeName(writer: ByteWriter, { index, term }: SnapshotName): ByteWriter {
  return writer.position(index).position(term);
}

function readName(reader: ByteReader): SnapshotName {
  return { index: reader.position(), term: reader.position() };
}

function readOffer(reader: ByteReader): Frame | undefined {
  const [bytes, chunks, firstChunk] = [reader.position(), reader.u32(), reader.u32()];
  const hashes = reader.bytes();
  const count = hashes.byteLength / hashBytes;
  if (!Number.isInteger(count) || count > offerHashesMax) return undefined;
  if (chunks > offerChunksMax || firstChunk + count > chunks) return undefined;
  const message = readMessage(reader, snapshotNumber);
  if (message?.kind !== "snapshot") return undefined;
  return { kind: "snapshot-offer", message, bytes, chunks, firstChunk, hashes };
}

/** The content of a command entry: commands with the session data that identifies retries. */
export interface CommandFrame {
  /** The client session: 16 random bytes as eight characters, to be used as a key. */
  readonly session: string;
  /** Incremented with each frame of a session. */
  readonly sequence: number;
  /** The client needs no results up to this sequence. */
  readonly settled: number;
  /** A position that was applied at the client when the frame was created. */
  readonly sentAfterPosition: number;
  /** The commands as opaque bytes. A frame without any uses up the number of commands that were aborted. */
  readonly commands: readonly Uint8Array[];
  /** True if the frame is never sent again, so that its results need not be remembered. */
  readonly isSentOnce?: true | undefined;
}

/** The first byte of a command frame. */
const commandFormats = { inSession: 1, sentOnce: 2 } as const;
/** The overhead of a frame, and of each command in it, in bytes. */
export const commandFrameBytes: number = 1 + 16 + 3 * 8 + 2;
export const commandLengthBytes = 4;

/** The encoded size of a frame, bytes. */
export function commandFrameSize(commands: readonly Uint8Array[]): number {
  let size = commandFrameBytes;
  for (const command of commands) size += commandLengthBytes + command.byteLength;
  return size;
}

/** The first half of a session's key is the start of its peer's id, the second half is random. */
const sessionPeerBytes = 8;

/** A new key for a session of a peer. */
export function sessionKey(peer: PeerId, random: Random): string {
  const owner = decodeHex(peer.slice(0, 2 * sessionPeerBytes));
  return readSession(new ByteReader(concatBytes(owner, random.bytes(8))));
}

/** Returns the first 16 digits of the id of the peer that owns a session. */
export function writerOf(session: string): string {
  const digits = (at: number): string => session.charCodeAt(at).toString(16).padStart(4, "0");
  return digits(0) + digits(1) + digits(2) + digits(3);
}

/** Reads a session's key of 16 bytes. */
export function readSession(reader: ByteReader): string {
  for (let at = 0; at < lastUnits.length; at++) {
    const unit = reader.u16();
    if (unit === lastUnits[at]) continue;
    lastUnits[at] = unit;
    lastSession = undefined;
  }
  lastSession ??= String.fromCharCode(...lastUnits);
  return lastSession;
}

/** The key that was read last. Frames of a session follow each other, and a new text must be hashed again. */
const lastUnits = [0, 0, 0, 0, 0, 0, 0, 0];
let lastSession: string | undefined;

/** Writes a session's key as 16 bytes. */
export function writeSession(writer: ByteWriter, session: string): void {
  for (let at = 0; at < 8; at++) writer.u16(session.charCodeAt(at));
}

/** Encodes frames that are sent together, side by side in one buffer. */
export function encodeCommandFrames(frames: readonly CommandFrame[]): Uint8Array[] {
  let size = 0;
  for (const { commands } of frames) size += commandFrameSize(commands);
  const room = size < freedBytesMin ? new Uint8Array(size) : allocateOwned(size);
  const writer = new ByteWriter(room);
  const ends = frames.map((frame) => writeFrame(writer, frame));
  const bytes = writer.finish();
  const entries = ends.map((end, at) => bytes.subarray(ends[at - 1] ?? 0, end));
  // The entries leave the log in order, so the last one owns their buffer.
  passBytes(room, entries.at(-1) ?? room);
  return entries;
}

/** Writes a frame and returns its end. */
function writeFrame(writer: ByteWriter, frame: CommandFrame): number {
  writer.u8(frame.isSentOnce ? commandFormats.sentOnce : commandFormats.inSession);
  writeSession(writer, frame.session);
  writer.position(frame.sequence).position(frame.settled).position(frame.sentAfterPosition);
  writer.u16(frame.commands.length);
  for (const command of frame.commands) writer.bytes(command);
  return writer.length;
}

/** The decoded frame, or `undefined` if the bytes are malformed. Never throws. */
export function decodeCommandFrame(bytes: Uint8Array): CommandFrame | undefined {
  return decodeTotal(bytes, (reader) => {
    const format = reader.u8();
    const isSentOnce = format === commandFormats.sentOnce || undefined;
    if (!isSentOnce && format !== commandFormats.inSession) return undefined;
    const session = readSession(reader);
    const sequence = reader.position();
    const settled = reader.position();
    const sentAfterPosition = reader.position();
    const count = reader.count(reader.u16(), batchCommandsMax, 4);
    if (settled >= sequence) return undefined;
    const commands: Uint8Array[] = [];
    for (let index = 0; index < count; index++) commands.push(reader.bytes());
    return { session, sequence, settled, sentAfterPosition, commands, isSentOnce };
  });
}

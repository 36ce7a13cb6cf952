import {
  hashText,
  isBinary,
  MosaikError,
  parseJson,
  pattern,
  viewBytes,
} from "mosaik/internal/adapters";
import type { BroadcastFlags, BroadcastOptions, Room } from "socket.io-adapter";

/** The sockets that a message is about. No rooms means all sockets of the namespace. */
export interface Target {
  readonly namespace: string;
  readonly rooms: Room[];
  readonly except: Room[];
  readonly flags: BroadcastFlags | undefined;
}

/** A part of a packet as the parser of Socket.IO has encoded it. */
export type EncodedPart = string | Uint8Array;

/** A message that is not answered. */
export type Notice =
  | {
      readonly kind: "broadcast";
      readonly target: Target;
      readonly parts: EncodedPart[];
      /** The id of an event that can be replayed. It is also the last argument of the event. */
      readonly id: string | undefined;
    }
  | { readonly kind: "leave"; readonly target: Target; readonly rooms: Room[] }
  | { readonly kind: "disconnect"; readonly target: Target; readonly close: boolean }
  | { readonly kind: "emit"; readonly target: Target; readonly data: unknown[] };

/** A message that every server answers. */
export type ServerQuestion =
  | { readonly kind: "broadcast-with-ack"; readonly target: Target; readonly data: unknown[] }
  | { readonly kind: "join"; readonly target: Target; readonly rooms: Room[] }
  | { readonly kind: "fetch"; readonly target: Target }
  | { readonly kind: "release"; readonly target: Target; readonly pid: string }
  | { readonly kind: "emit-with-ack"; readonly target: Target; readonly data: unknown[] };

/** One part of a server's answer. Each value is wrapped, because JSON would turn `undefined` in a list into `null`. */
export interface ServerAnswer {
  readonly values: { readonly value?: unknown }[];
  readonly isLast: boolean;
  readonly error?: string;
}

/** A piece of the frame of a reply that is too large for one message. */
export interface ReplyPart {
  readonly kind: "part";
  readonly request: number;
  /** The number of the reply. A question that was repeated has several replies, whose parts must not be mixed. */
  readonly reply: number;
  readonly offset: number;
  readonly totalBytes: number;
  readonly bytes: Uint8Array;
}

export type ServerMessage =
  | Notice
  | ReplyPart
  | { readonly kind: "request"; readonly request: number; readonly question: ServerQuestion }
  | { readonly kind: "reply"; readonly request: number; readonly answer: ServerAnswer };

export function targetOf(namespace: string, options?: BroadcastOptions): Target {
  return {
    namespace,
    rooms: [...(options?.rooms ?? [])],
    except: [...(options?.except ?? [])],
    flags: options?.flags,
  };
}

export function optionsOf({ rooms, except, flags = {} }: Target): BroadcastOptions {
  return { rooms: new Set(rooms), except: new Set(except), flags };
}

export const subjects = {
  /** The pattern of all subjects. */
  all: pattern`>`,
  /** Every server subscribes to it. */
  servers: "servers",
  /** The replies and repeated questions to one server. */
  server: (server: string) => `server.${server}`,
  /** A server subscribes to it while it has sockets in the namespace. */
  namespace: (namespace: string) => `namespace.${tokenOf(namespace)}`,
  /** A server subscribes to it while it has members of the room. */
  room: (namespace: string, room: Room) => `room.${tokenOf(namespace)}.${tokenOf(room)}`,
};

const plainToken = /^[\w:/-]{1,64}$/;

/**
 * Any string can name a room, but not a token of a subject. Two names may have the same hash: that costs traffic and
 * nothing else, because each message names its rooms in full.
 */
function tokenOf(name: string): string {
  const text = String(name); // JavaScript programs also use numbers as rooms
  return plainToken.test(text) ? text : `_${(hashText(text) >>> 0).toString(36)}`;
}

// A frame is the sender's slot (1 byte), the message's number (8), the length of the text (4), the text, and the
// attachments. The text is JSON as Socket.IO's own parser writes it. The codecs of mosaik would refuse some values that
// clients may send, such as an object with the key "constructor", and only the clients of one server would get those.
const headerBytes = 13;

type Path = (string | number)[];

/**
 * The size of an attachment, and its place: a path into the message, or the type of the next part of a broadcast. Paths
 * are listed outside of the message, so that a client's data cannot fake one.
 */
type Attachment = [bytes: number, place: Path | "text" | "binary"];

/** The text of a broadcast is a list without field names, because it is written and parsed for every event. */
type BroadcastText = [
  namespace: string,
  rooms: Room[],
  except: Room[],
  flags: BroadcastFlags,
  id?: string,
];

/** @throws What `JSON.stringify` throws, as Socket.IO does for a cycle or a bigint. */
export function encodeServerMessage(
  slot: number,
  sequence: number,
  message: ServerMessage,
): Uint8Array {
  const attachments: Attachment[] = [];
  const contents: EncodedPart[] = [];
  let contentBytes = 0;
  const attach = (place: Attachment[1], content: EncodedPart): void => {
    const bytes = Buffer.byteLength(content);
    attachments.push([bytes, place]);
    contents.push(content);
    contentBytes += bytes;
  };
  let plain: unknown = message;
  if (message.kind === "broadcast") {
    const { namespace, rooms, except, flags = {} } = message.target;
    const list: BroadcastText = [namespace, rooms, except, flags];
    if (message.id !== undefined) list.push(message.id);
    plain = list;
    for (const part of message.parts) attach(typeof part === "string" ? "text" : "binary", part);
  } else if (hasBinary(message)) plain = withoutBinary(message, [], attach);

  const text = JSON.stringify([plain, attachments]);
  const textBytes = Buffer.byteLength(text);
  const frame = Buffer.allocUnsafe(headerBytes + textBytes + contentBytes); // all of it is written below
  frame.writeUInt8(slot, 0);
  frame.writeDoubleBE(sequence, 1);
  frame.writeUInt32BE(textBytes, 9);
  let offset = headerBytes + frame.write(text, headerBytes);
  for (const content of contents) {
    if (typeof content === "string") offset += frame.write(content, offset);
    else {
      frame.set(content, offset);
      offset += content.length;
    }
  }
  return frame;
}

export function headerOf(frame: Buffer): { slot: number; sequence: number } {
  if (frame.length < headerBytes) throw malformed();
  return { slot: frame.readUInt8(0), sequence: frame.readDoubleBE(1) };
}

/** Binary values are copied out of the frame, because a slow client may keep them for a long time. */
export function decodeServerMessage(frame: Buffer): ServerMessage {
  let offset = headerBytes + frame.readUInt32BE(9);
  const [plain, attachments]: [ServerMessage | BroadcastText, Attachment[]] = parseJson(
    frame.toString("utf8", headerBytes, offset),
  );
  const parts: EncodedPart[] = [];
  for (const [bytes, place] of attachments) {
    const start = offset;
    offset += bytes;
    if (place === "text") parts.push(frame.toString("utf8", start, offset));
    else if (place === "binary") parts.push(Buffer.from(frame.subarray(start, offset)));
    else replace(plain, place, Buffer.from(frame.subarray(start, offset)));
  }
  if (offset !== frame.length) throw malformed();
  if (!Array.isArray(plain)) return plain;
  const [namespace, rooms, except, flags, id] = plain;
  return { kind: "broadcast", target: { namespace, rooms, except, flags }, parts, id };
}

function replace(root: object, path: Path, buffer: Buffer): void {
  let parent = root;
  for (const [index, key] of path.entries()) {
    // Following only own properties keeps a path away from all prototypes.
    if (!Object.hasOwn(parent, key)) throw malformed();
    if (index === path.length - 1) Reflect.set(parent, key, buffer);
    else parent = Reflect.get(parent, key);
  }
}

/** What `JSON.stringify` would write in place of the value, except that binary values stay as they are. */
function jsonForm(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  return "toJSON" in value && typeof value.toJSON === "function" && !isBinary(value)
    ? value.toJSON()
    : value;
}

function hasBinary(original: unknown): boolean {
  const value = jsonForm(original);
  if (typeof value !== "object" || value === null) return false;
  if (Array.isArray(value)) return value.some(hasBinary);
  return isBinary(value) || Object.values(value).some(hasBinary);
}

function withoutBinary(
  original: unknown,
  path: Path,
  take: (path: Path, buffer: Uint8Array) => void,
): unknown {
  const value = jsonForm(original);
  if (typeof value !== "object" || value === null) return value;
  if (isBinary(value)) {
    take(path, viewBytes(value));
    return null;
  }
  const inner = (item: unknown, key: string | number) => withoutBinary(item, [...path, key], take);
  if (Array.isArray(value)) return value.map(inner);
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, inner(item, key)]));
}

function malformed(): MosaikError {
  return new MosaikError(
    "UNREADABLE_VALUE",
    "a message on the topic of the Socket.IO adapter was not written by such an adapter: use the topic for nothing else",
  );
}

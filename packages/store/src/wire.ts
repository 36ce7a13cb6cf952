import {
  cborCodec,
  type Digest,
  defineMessage,
  digest,
  type ErrorCode,
  type ErrorDetail,
  fail,
  inBatches,
  MosaikError,
  ok,
  type Result,
} from "@mosaik/primitives";
import { defineProtocol, type Link, type Protocol } from "@mosaik/transport";
import * as v from "valibot";
import { messageBytesMax, messageBytesTarget } from "./config.ts";
import {
  bytesSchema,
  type Call,
  type CollectionLimit,
  type CollectionRef,
  collectionSchema,
  counterSchema,
  isCounter,
  keySchema,
  type NamedCall,
} from "./engine/operation.ts";
import type { Entry, Key } from "./engine/table.ts";

/** The name of the state machine, under which tools show the group of the key space. */
export const keyspaceMachineName = "mosaik/keyspace";

/** The offer by which a data node is found in the catalog. */
export const dataNodeOffer: { readonly kind: string; readonly id: Digest } = {
  kind: "keyspace",
  id: digest("mosaik/keyspace"),
};

/** Encodes plain data. @throws `INVALID_VALUE` for anything else. */
export function encodeData(value: unknown): Uint8Array {
  return cborCodec.encode(value);
}

/** Decodes what {@link encodeData} wrote. The caller names the type that it wrote. @throws `INVALID_VALUE`. */
export function decodeData<Value = unknown>(bytes: Uint8Array): Value {
  const decoded = cborCodec.decode(bytes);
  if (!decoded.ok) throw decoded.error;
  return decoded.value as Value;
}

const lentBytesMin = 4_096;

/** The decoder takes each byte string out of its input with `slice`, so with this input it makes views instead of copies. */
class LentBytes extends Uint8Array<ArrayBufferLike> {
  override slice(start = 0, end = this.length): Uint8Array<ArrayBuffer> {
    return new Uint8Array(this.buffer as ArrayBuffer, this.byteOffset + start, end - start);
  }
}

/**
 * Wraps bytes so that decoded byte strings are views of them instead of copies. A batch of a
 * thousand values then does not need a thousand buffers outside the heap. For a small input,
 * copying is cheaper.
 */
export function lent(bytes: Uint8Array): Uint8Array {
  if (bytes.byteLength < lentBytesMin) return bytes;
  return new LentBytes(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** Turns a call into plain data. */
export function packCall({ collection, operation, input }: Call): unknown {
  const { name, kind, codec, limit } = collection;
  const packed = [name, kind, codec, operation.name, input];
  if (limit !== undefined && operation.access === "write")
    packed.push([limit.entries ?? 0, limit.bytes ?? 0, limit.evicts]);
  return packed;
}

/** Reads what {@link packCall} made. @throws `INVALID_VALUE` if it is malformed. */
export function unpackCall(packed: unknown): NamedCall {
  const [name, kind, codec, operation, input, limit]: unknown[] = Array.isArray(packed)
    ? packed
    : [];
  if (
    typeof name !== "string" ||
    typeof kind !== "string" ||
    typeof codec !== "string" ||
    typeof operation !== "string"
  ) {
    throw malformed();
  }
  if (limit === undefined) return { collection: { name, kind, codec }, operation, input };
  return { collection: { name, kind, codec, limit: unpackLimit(limit) }, operation, input };
}

function unpackLimit(packed: unknown): CollectionLimit {
  const [entries, bytes, evicts]: unknown[] = Array.isArray(packed) ? packed : [];
  if (!isCounter(entries) || !isCounter(bytes) || typeof evicts !== "boolean") throw malformed();
  return { ...(entries > 0 && { entries }), ...(bytes > 0 && { bytes }), evicts };
}

/** Encodes the calls of one atomic write. */
export function encodeWrite(calls: readonly Call[]): Uint8Array {
  return encodeData(calls.map(packCall));
}

/**
 * Returns the prefix of every encoded write that consists of a single call like this call, whatever
 * its input and its limit are. The prefix includes the lengths of both lists, so a write with more
 * calls begins differently.
 */
export function headOfWrite({ collection, operation }: NamedCall): Uint8Array {
  const { name, kind, codec, limit } = collection;
  const placeholders = limit === undefined ? [0] : [0, 0]; // each takes one byte
  return encodeData([[name, kind, codec, operation, ...placeholders]]).subarray(
    0,
    -placeholders.length,
  );
}

/** The values of the calls may be views of the bytes. @throws `INVALID_VALUE` if the bytes are malformed. */
export function decodeWrite(bytes: Uint8Array): NamedCall[] {
  const calls = decodeData(lent(bytes));
  if (!Array.isArray(calls)) throw malformed();
  return calls.map(unpackCall);
}

/** The point in the history of the key space at which a read took place. Later reads can ask for the same point. */
export interface ReadPoint {
  readonly version: number;
  /** The time of the key space that was committed at that version. */
  readonly committedAt: number;
  /** The time at which the read was made, which is later if nothing was written for a while. */
  readonly readAt: number;
}

/** Encodes a read, which is made at `point` if that is given, and at the present version otherwise. */
export function encodeRead(call: Call, point: ReadPoint | undefined): Uint8Array {
  const at = point === undefined ? [] : [point.version, point.committedAt, point.readAt];
  return encodeData([packCall(call), ...at]);
}

/** @throws `INVALID_VALUE` if the bytes are malformed. */
export function decodeRead(bytes: Uint8Array): { call: NamedCall; point: ReadPoint | undefined } {
  const parts = decodeData(bytes);
  if (!Array.isArray(parts)) throw malformed();
  const [packed, version, committedAt, readAt]: unknown[] = parts;
  const hasPoint =
    typeof version === "number" && typeof committedAt === "number" && typeof readAt === "number";
  return {
    call: unpackCall(packed),
    point: hasPoint ? { version, committedAt, readAt } : undefined,
  };
}

/** Encodes the outcome of a request that succeeded: some numbers about it, and the outputs of its calls. */
export function encodeSuccess(numbers: readonly number[], outputs: readonly unknown[]): Uint8Array {
  // CBOR as we use it has no `undefined`, so each output travels in a list, which is empty for `undefined`.
  return encodeData([
    true,
    numbers,
    outputs.map((output) => (output === undefined ? [] : [output])),
  ]);
}

/** Encodes the outcome of a request that was refused. */
export function encodeFailure({ code, message, detail, data }: MosaikError): Uint8Array {
  return encodeData([false, { code, message: message.toWellFormed(), detail, data }]);
}

interface PackedError {
  readonly code: ErrorCode;
  readonly message: string;
  readonly detail?: ErrorDetail;
  readonly data: Record<string, unknown>;
}

/** Decodes an outcome that a data node has sent. */
export function decodeOutcome(
  bytes: Uint8Array,
): Result<{ numbers: readonly number[]; outputs: unknown[] }, MosaikError> {
  const outcome = decodeData<[true, number[], unknown[][]] | [false, PackedError]>(bytes);
  if (!outcome[0]) {
    const { code, message, detail, data } = outcome[1];
    return fail(new MosaikError(code, message, { detail, data }));
  }
  const [, numbers, outputs] = outcome;
  return ok({ numbers, outputs: outputs.map(([output]) => output) });
}

/** Why an entry was removed. */
export type Removal = "deleted" | "expired" | "evicted";

/** A change of a collection, as a watch receives it. */
export type Change =
  | { readonly kind: "put"; readonly version: number; readonly key: Key; readonly entry: Entry }
  | { readonly kind: Removal; readonly version: number; readonly key: Key }
  | { readonly kind: "cleared"; readonly version: number };

type PackedChange =
  | [kind: "put", version: number, key: Key, value: Uint8Array, expiresAt: number]
  | [kind: Removal, version: number, key: Key]
  | [kind: "cleared", version: number];

/** Encodes changes for a `changes` message. */
export function encodeChanges(changes: readonly Change[]): Uint8Array {
  return encodeData(
    changes.map((change): PackedChange => {
      if (change.kind === "cleared") return [change.kind, change.version];
      if (change.kind !== "put") return [change.kind, change.version, change.key];
      return [change.kind, change.version, change.key, change.entry.value, change.entry.expiresAt];
    }),
  );
}

/** Decodes the changes of a `changes` message. */
export function decodeChanges(bytes: Uint8Array): Change[] {
  return decodeData<PackedChange[]>(bytes).map((packed): Change => {
    if (packed[0] === "cleared") return { kind: packed[0], version: packed[1] };
    if (packed[0] !== "put") return { kind: packed[0], version: packed[1], key: packed[2] };
    const [kind, version, key, value, expiresAt] = packed;
    return { kind, version, key, entry: { value, version, expiresAt } };
  });
}

function malformed(): MosaikError {
  return new MosaikError("INVALID_VALUE", "the request is malformed", { detail: "malformed" });
}

/** Writes that a client sends together. Data nodes apply the frames of a session in order, each at most once. */
export interface WriteFrame {
  /** Eight random bytes, which identify the session together with the client's peer id. */
  readonly session: Uint8Array;
  readonly sequence: number;
  /** The client needs no results up to this sequence, and will not send those frames again. */
  readonly settled: number;
  /** A version from before the client first sent any frame whose outcome it still does not know. */
  readonly givenAt: number;
  /** The epoch that the frame is meant for. It has no effect in another epoch. */
  readonly epoch: number;
  /** Each write is atomic by itself; see {@link encodeWrite}. */
  readonly writes: readonly Uint8Array[];
}

/**
 * Why a frame has no results.
 *
 * - `refused`: this transmission had no effect. Send it again.
 * - `uncertain`: this transmission may have had an effect. Send it again to find out.
 * - `forgotten`: this transmission had no effect, and the data nodes no longer know what became of earlier ones.
 */
export type FrameFailure = "refused" | "uncertain" | "forgotten";

/** The status that a data node reports to its clients. */
export interface DataNodeStatus {
  /** Why it cannot serve requests, with the remedy. It is absent if the data node is ready. */
  readonly problem?: string | undefined;
  /** The peer id of the leader, if there is one. */
  readonly leader?: string | undefined;
  /** The id that the key space got when it was first started. Backups keep it. */
  readonly origin: string;
  readonly isDurable: boolean;
  readonly epoch: number;
  readonly version: number;
  /** Whether every watch that has started on this link has received all its changes up to `version`. */
  readonly areWatchesCurrent: boolean;
  /** The time of the key space, and the wall-clock time that the data nodes agree on. */
  readonly now: number;
  readonly wallMs: number;
}

/** An encoded request or outcome, with the number that its client gave to the request. */
export type Numbered = readonly [id: number, bytes: Uint8Array];

/** A message of a client to a data node. */
export type Request =
  | { readonly kind: "ping" }
  | { readonly kind: "write"; readonly id: number; readonly frame: WriteFrame }
  | { readonly kind: "read"; readonly reads: readonly Numbered[] }
  | {
      readonly kind: "watch";
      readonly id: number;
      readonly collection: CollectionRef;
      readonly prefix: Key;
      readonly after?: number | undefined;
    }
  | { readonly kind: "unwatch"; readonly id: number }
  /** Asked by another data node. */
  | { readonly kind: "what-time"; readonly round: number };

/** A message of a data node to a client. */
export type Reply =
  | { readonly kind: "status"; readonly status: DataNodeStatus }
  /** Outcomes of the writes of a frame, numbered by their place in it. A frame may need several messages. */
  | { readonly kind: "written"; readonly id: number; readonly outcomes: readonly Numbered[] }
  | {
      readonly kind: "not-written";
      readonly id: number;
      readonly failure: FrameFailure;
      readonly version: number;
    }
  | { readonly kind: "answers"; readonly answers: readonly Numbered[] }
  | { readonly kind: "not-read"; readonly ids: readonly number[] }
  /**
   * Changes for a watch. The watch now has all changes up to `version`; the changes of any later
   * version are incomplete.
   */
  | {
      readonly kind: "changes";
      readonly id: number;
      readonly version: number;
      readonly changes: Uint8Array;
    }
  /** The watch has missed changes, and continues after `version`. */
  | { readonly kind: "resync"; readonly id: number; readonly version: number }
  /** The watch was refused, or its client has lost the right to it. `outcome` is the encoded error. */
  | { readonly kind: "not-watched"; readonly id: number; readonly outcome: Uint8Array }
  | { readonly kind: "time"; readonly round: number; readonly wallMs: number };

/** Any message of the protocol. */
export type KeyspaceMessage = Request | Reply;

// A message has up to a thousand items, and a schema for each would copy them all.
const numbered = v.custom<Numbered[]>((items) => Array.isArray(items) && items.every(isNumbered));
const id = counterSchema;
const version = counterSchema;

const messageSchema: v.GenericSchema<unknown, KeyspaceMessage> = v.variant("kind", [
  v.object({
    kind: v.literal("write"),
    id,
    frame: v.object({
      session: v.pipe(v.instance(Uint8Array), v.length(8)),
      sequence: counterSchema,
      settled: counterSchema,
      givenAt: version,
      epoch: version,
      writes: v.array(bytesSchema),
    }),
  }),
  v.object({ kind: v.literal("written"), id, outcomes: numbered }),
  v.object({ kind: v.literal("read"), reads: numbered }),
  v.object({ kind: v.literal("answers"), answers: numbered }),
  v.object({ kind: v.literal("changes"), id, version, changes: bytesSchema }),
  v.object({ kind: v.literal("ping") }),
  v.object({
    kind: v.literal("status"),
    status: v.object({
      problem: v.optional(v.string()),
      leader: v.optional(v.string()),
      origin: v.string(),
      isDurable: v.boolean(),
      epoch: version,
      version,
      areWatchesCurrent: v.boolean(),
      now: v.number(),
      wallMs: v.number(),
    }),
  }),
  v.object({ kind: v.literal("what-time"), round: counterSchema }),
  v.object({ kind: v.literal("time"), round: counterSchema, wallMs: v.number() }),
  v.object({
    kind: v.literal("watch"),
    id,
    collection: collectionSchema,
    prefix: keySchema,
    after: v.optional(version),
  }),
  v.object({ kind: v.literal("unwatch"), id }),
  v.object({ kind: v.literal("resync"), id, version }),
  v.object({ kind: v.literal("not-watched"), id, outcome: bytesSchema }),
  v.object({
    kind: v.literal("not-written"),
    id,
    failure: v.picklist(["refused", "uncertain", "forgotten"]),
    version,
  }),
  v.object({ kind: v.literal("not-read"), ids: v.array(id) }),
]);

function isNumbered(item: unknown): item is Numbered {
  return Array.isArray(item) && isCounter(item[0]) && item[1] instanceof Uint8Array;
}

const message = defineMessage("keyspace", { bytesMax: messageBytesMax, schema: messageSchema });

/** The protocol between a client and a data node. The writes, reads and outcomes in a message may be views of it. */
export const KeyspaceProtocol: Protocol<KeyspaceMessage, Record<never, number>> = defineProtocol(
  "keyspace",
  {
    version: 1,
    message: { ...message, decode: (bytes) => message.decode(lent(bytes)) },
  },
);

/** A link between a client and a data node. */
export type KeyspaceLink = Link<KeyspaceMessage, Record<never, number>>;

/** Cuts items into messages. Without items there is one empty message, because a write needs its answer. */
export function inMessages(items: readonly Numbered[]): Iterable<Numbered[]> {
  if (items.length === 0) return [[]];
  return inBatches(items, { bytesMax: messageBytesTarget, bytesOf: numberedBytes });
}

/** The size of a numbered item in a message. */
export function numberedBytes([, bytes]: Numbered): number {
  return bytes.byteLength + 16;
}

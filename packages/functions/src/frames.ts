import {
  concatBytes,
  decodeUtf8,
  encodeUtf8,
  type TraceContext,
  traceBytesMax,
} from "@mosaik/primitives";
import { frameHeaderBytes, frameKinds, writeFrameHeader } from "@mosaik/transport/advanced";

/**
 * The reasons why a handler refuses a call without running it, in the order of their numbers on the
 * wire.
 */
export const refusals = [
  /** The peer does not serve the function, or no longer does. */
  "not-found",
  /** The handler's `allow` rule rejects this node. */
  "not-allowed",
  /** The handler has reached a limit, such as `maxConcurrent`. */
  "no-capacity",
  /** The caller's codec or schema differs from the handler's. */
  "incompatible",
  /** The deadline passed before the call could start. */
  "expired",
  /** Too many answers wait to be sent to this node. The caller sends the call again. */
  "answers-waiting",
] as const;

/**
 * The reasons why a call that has started ends without an answer, in the order of their numbers on
 * the wire.
 */
export const callFailures = [
  /** The handler threw an error that the function does not declare. */
  "threw",
  /** Its output, an item or the data of a declared error is above the size limit. */
  "too-large",
  /** Such a value does not fit its schema or the codec. */
  "invalid",
  /** The handler's `allow` rule no longer allows the caller. */
  "not-allowed",
  /** An item of its input arrived while the handler had no room for more unread input. */
  "overloaded",
  /** The function or its node closed, and the call did not finish in time. */
  "closed",
] as const;

/** Reason why a call that has started ends without an answer. */
export type CallFailure = (typeof callFailures)[number];

/** The reason why a handler refused a call. A refused call did not run. */
export type CallRefusal = (typeof refusals)[number];

/** A frame about a call, from one end of a link to the other. `call` is the call's number on the link. */
export type CallFrame =
  /** From the caller: runs the function that the caller has assigned to `slot`. */
  | {
      readonly kind: "call";
      readonly call: number;
      readonly slot: number;
      /** The remaining time in milliseconds, or `Infinity` if the call has no deadline. */
      readonly timeoutMs: number;
      /** The earliest time on the handler's monotonic clock at which the caller may give up, in milliseconds. */
      readonly deadline: number;
      readonly trace: TraceContext | undefined;
      readonly value: Uint8Array;
    }
  /** From the caller: it no longer waits. */
  | { readonly kind: "cancel"; readonly call: number }
  /** From the handler: ends the call with its output. */
  | { readonly kind: "answer"; readonly call: number; readonly value: Uint8Array }
  /** From the handler: ends the call with an error that the function declares. */
  | {
      readonly kind: "error";
      readonly call: number;
      readonly code: string;
      readonly value: Uint8Array;
    }
  /** From the handler: ends the call with any other error. */
  | { readonly kind: "failed"; readonly call: number; readonly reason: CallFailure }
  /** From the handler: it was still running at the deadline, and gave up. */
  | { readonly kind: "timed-out"; readonly call: number }
  /** From the handler: the call did not run. */
  | { readonly kind: "refused"; readonly call: number; readonly reason: CallRefusal }
  /** From the handler: the output is streamed. Items follow, then `end` or an error. */
  | { readonly kind: "begin"; readonly call: number }
  /** From the side whose value is streamed: the next item. */
  | { readonly kind: "item"; readonly call: number; readonly value: Uint8Array }
  /** From the side whose value is streamed: there are no more items. */
  | { readonly kind: "end"; readonly call: number }
  /** From the receiver of items: the sender may send this many more bytes. See `items.ts`. */
  | { readonly kind: "credit"; readonly call: number; readonly bytes: number };

type WithoutCall<Frame> = Frame extends CallFrame ? Omit<Frame, "call"> : never;

/** A frame from a handler, without the call's number. */
export type HandlerFrame = WithoutCall<
  Exclude<CallFrame, { readonly kind: "call" | "cancel" | "refused" }>
>;

/** True if a frame from a handler is the last one of its call. */
export function isLastFrame({ kind }: Pick<CallFrame, "kind">): boolean {
  return kind !== "begin" && kind !== "item" && kind !== "credit";
}

/** The numbers of the kinds on the wire. */
const kindNumbers: Readonly<Record<CallFrame["kind"], number>> = {
  call: 0,
  cancel: 1,
  answer: 2,
  error: 3,
  failed: 4,
  refused: 5,
  begin: 6,
  item: 7,
  end: 8,
  credit: 9,
  "timed-out": 10,
};
const kinds = Object.keys(kindNumbers) as CallFrame["kind"][]; // in the order of their numbers

/** Kind (1 byte) and number (4 bytes) of a call. */
const headBytes = 5;
/** The maximum size of a trace context or an error code, in bytes. */
const textBytesMax = 1_024;
/** Slot (2 bytes), time left (4), deadline (8) and length of the trace context (2). */
const callFieldsBytes = 16;
/** The most bytes that a frame needs in addition to its value. */
export const frameOverheadBytes = headBytes + callFieldsBytes + textBytesMax;
const noDeadline = 0xffff_ffff;

/** Returns memory for a frame, which is then written from the first to the last byte. */
export type Allocate = (bytes: number) => Uint8Array;

const allocateNew: Allocate = (bytes) => new Uint8Array(bytes);

/** Encodes a frame with the header that the transport expects. */
export function encodeCallFrame(frame: CallFrame, allocate: Allocate = allocateNew): Uint8Array {
  switch (frame.kind) {
    case "call":
      return encodeCall(frame, allocate);
    case "answer":
    case "item":
      return write(frame, 0, frame.value, allocate);
    case "error": {
      const code = encodeUtf8(frame.code);
      const bytes = write(frame, 2, concatBytes(code, frame.value), allocate);
      writeUint16(bytes, fieldsAt, code.byteLength);
      return bytes;
    }
    case "refused": {
      const bytes = write(frame, 1, none, allocate);
      bytes[fieldsAt] = refusals.indexOf(frame.reason);
      return bytes;
    }
    case "failed": {
      const bytes = write(frame, 1, none, allocate);
      bytes[fieldsAt] = callFailures.indexOf(frame.reason);
      return bytes;
    }
    case "credit": {
      const bytes = write(frame, 4, none, allocate);
      writeUint32(bytes, fieldsAt, frame.bytes);
      return bytes;
    }
    case "cancel":
    case "timed-out":
    case "begin":
    case "end":
      return write(frame, 0, none, allocate);
  }
}

const none = new Uint8Array(0);
/** The offset of the fields of a frame, which follow its head. */
const fieldsAt = frameHeaderBytes + headBytes;

function encodeCall(frame: CallFrame & { readonly kind: "call" }, allocate: Allocate): Uint8Array {
  const { trace, value, timeoutMs } = frame;
  const traceBytes = trace === undefined ? 0 : trace.byteLength;
  const bytes = write(frame, callFieldsBytes + traceBytes, value, allocate);
  if (trace !== undefined) bytes.set(trace, fieldsAt + callFieldsBytes);
  const ms = timeoutMs === Number.POSITIVE_INFINITY ? noDeadline : Math.ceil(timeoutMs);
  writeUint16(bytes, fieldsAt, frame.slot);
  writeUint32(bytes, fieldsAt + 2, ms);
  writeFloat64(bytes, fieldsAt + 6, frame.deadline);
  writeUint16(bytes, fieldsAt + 14, traceBytes);
  return bytes;
}

/** Writes the head of a frame and its tail; the caller fills the `fields` bytes between them. */
function write(
  { kind, call }: CallFrame,
  fields: number,
  tail: Uint8Array,
  allocate: Allocate,
): Uint8Array {
  const length = headBytes + fields + tail.byteLength;
  const bytes = allocate(frameHeaderBytes + length);
  writeFrameHeader(bytes, 0, frameKinds.data, length);
  bytes[frameHeaderBytes] = kindNumbers[kind];
  writeUint32(bytes, frameHeaderBytes + 1, call);
  if (tail.byteLength > 0) bytes.set(tail, fieldsAt + fields);
  return bytes;
}

/**
 * Decodes the frame between two offsets, without the transport's header. `undefined` if it is malformed.
 * Never throws.
 */
export function decodeCallFrame(
  bytes: Uint8Array,
  from = 0,
  end: number = bytes.byteLength,
): CallFrame | undefined {
  const at = from + headBytes;
  const left = end - at;
  if (left < 0) return undefined;
  const kind = kinds[bytes[from] ?? -1];
  const call = readUint32(bytes, from + 1);
  switch (kind) {
    case "call":
      return left < callFieldsBytes ? undefined : decodeCall(call, bytes, at, end);
    case "answer":
    case "item":
      return { kind, call, value: bytes.subarray(at, end) };
    case "error": {
      const textAt = at + 2;
      const textEnd = left < 2 ? Number.POSITIVE_INFINITY : textAt + readUint16(bytes, at);
      const code = readText(bytes, textAt, textEnd, end);
      if (code === undefined) return undefined;
      return { kind, call, code, value: bytes.subarray(textEnd, end) };
    }
    case "refused": {
      const reason = left === 1 ? refusals[bytes[at] ?? -1] : undefined;
      return reason && { kind, call, reason };
    }
    case "failed": {
      const reason = left === 1 ? callFailures[bytes[at] ?? -1] : undefined;
      return reason && { kind, call, reason };
    }
    case "credit":
      return left === 4 ? { kind, call, bytes: readUint32(bytes, at) } : undefined;
    case "cancel":
    case "timed-out":
    case "begin":
    case "end":
      return left === 0 ? { kind, call } : undefined;
    default:
      return undefined;
  }
}

function decodeCall(
  call: number,
  bytes: Uint8Array,
  at: number,
  end: number,
): CallFrame | undefined {
  const slot = readUint16(bytes, at);
  const ms = readUint32(bytes, at + 2);
  const deadline = readFloat64(bytes, at + 6);
  const textAt = at + callFieldsBytes;
  const textEnd = textAt + readUint16(bytes, at + 14);
  if (textEnd > end || Number.isNaN(deadline)) return undefined;
  const timeoutMs = ms === noDeadline ? Number.POSITIVE_INFINITY : ms;
  const value = bytes.subarray(textEnd, end);
  return {
    kind: "call",
    call,
    slot,
    timeoutMs,
    deadline,
    trace: readTrace(bytes, textAt, textEnd),
    value,
  };
}

/** Returns a copy, because a view would keep all that was read with it for as long as the call runs. */
function readTrace(bytes: Uint8Array, from: number, to: number): TraceContext | undefined {
  if (to === from || to - from > traceBytesMax) return undefined;
  const trace = new Uint8Array(to - from);
  for (let at = from; at < to; at++) trace[at - from] = bytes[at] ?? 0;
  return trace;
}

function readText(bytes: Uint8Array, from: number, to: number, end: number): string | undefined {
  if (to > end || to - from > textBytesMax) return undefined;
  try {
    return decodeUtf8(bytes.subarray(from, to));
  } catch {
    return undefined;
  }
}

// Numbers are read and written by hand, because creating a DataView costs more than the rest of the
// frame.

function writeUint16(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 8;
  bytes[at + 1] = value;
}

function writeUint32(bytes: Uint8Array, at: number, value: number): void {
  writeUint16(bytes, at, value >>> 16);
  writeUint16(bytes, at + 2, value);
}

function readUint16(bytes: Uint8Array, at: number): number {
  return ((bytes[at] ?? 0) << 8) | (bytes[at + 1] ?? 0);
}

function readUint32(bytes: Uint8Array, at: number): number {
  return readUint16(bytes, at) * 0x1_0000 + readUint16(bytes, at + 2);
}

const float = new DataView(new ArrayBuffer(8));

function writeFloat64(bytes: Uint8Array, at: number, value: number): void {
  float.setFloat64(0, value);
  writeUint32(bytes, at, float.getUint32(0));
  writeUint32(bytes, at + 4, float.getUint32(4));
}

function readFloat64(bytes: Uint8Array, at: number): number {
  float.setUint32(0, readUint32(bytes, at));
  float.setUint32(4, readUint32(bytes, at + 4));
  return float.getFloat64(0);
}

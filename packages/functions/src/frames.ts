import type { TraceContext } from "@mosaik/primitives";
import { ByteReader, ByteWriter, encodeUtf8, traceBytesMax } from "@mosaik/primitives/internal";
import { frameHeaderBytes, frameKinds, writeFrameHeader } from "@mosaik/transport/internal";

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
  /** The call has `hasAlternative`, and would have to wait for its turn. */
  "busy",
] as const;

/**
 * The reasons why a call that has started ends without an answer, in the order of their numbers on
 * the wire.
 */
const callFailures = [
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
  /** The function or its node closed, and the call did not finish in time or is a subscription. */
  "closed",
  /** The call is a subscription, and one of the two nodes has taken the other for lost. */
  "lost",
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
      /** Set if the caller would rather try another handler than wait for a turn. It needs version 2 of the protocol. */
      readonly hasAlternative?: boolean;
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
/** The bit of a call's slot that stands for `hasAlternative`. */
const alternativeBit = 0x8000;

/** Returns memory for a frame, which is then written from the first to the last byte. */
export type Allocate = (bytes: number) => Uint8Array;

const allocateNew: Allocate = (bytes) => new Uint8Array(bytes);

/** Encodes a frame with the header that the transport expects. */
export function encodeCallFrame(frame: CallFrame, allocate: Allocate = allocateNew): Uint8Array {
  const length = headBytes + bodyBytes(frame);
  const bytes = allocate(frameHeaderBytes + length);
  const writer = new ByteWriter(bytes);
  writeFrameHeader(bytes, writer.beginBytes(), frameKinds.data, length);
  writeBody(writer.u8(kindNumbers[frame.kind]).u32(frame.call), frame);
  return bytes;
}

/** The size of what {@link writeBody} writes. It is needed in advance, so that a value is copied only once. */
function bodyBytes(frame: CallFrame): number {
  switch (frame.kind) {
    case "call":
      return callFieldsBytes + (frame.trace?.length ?? 0) + frame.value.length;
    case "answer":
    case "item":
      return frame.value.length;
    case "error":
      return 2 + encodeUtf8(frame.code).length + frame.value.length;
    case "refused":
    case "failed":
      return 1;
    case "credit":
      return 4;
    case "cancel":
    case "timed-out":
    case "begin":
    case "end":
      return 0;
  }
}

function writeBody(writer: ByteWriter, frame: CallFrame): ByteWriter {
  switch (frame.kind) {
    case "call": {
      const { slot, timeoutMs, deadline, trace, value } = frame;
      const ms = timeoutMs === Number.POSITIVE_INFINITY ? noDeadline : Math.ceil(timeoutMs);
      writer.u16(frame.hasAlternative ? slot | alternativeBit : slot);
      writer.u32(ms).f64(deadline);
      writer.u16(trace?.length ?? 0);
      if (trace !== undefined) writer.raw(trace);
      return writer.raw(value);
    }
    case "answer":
    case "item":
      return writer.raw(frame.value);
    case "error":
      return writer.text(frame.code).raw(frame.value);
    case "refused":
      return writer.u8(refusals.indexOf(frame.reason));
    case "failed":
      return writer.u8(callFailures.indexOf(frame.reason));
    case "credit":
      return writer.u32(frame.bytes);
    case "cancel":
    case "timed-out":
    case "begin":
    case "end":
      return writer;
  }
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
  try {
    const reader = new ByteReader(bytes, from, end);
    const frame = readFrame(reader);
    return reader.left === 0 ? frame : undefined;
  } catch {
    return undefined;
  }
}

function readFrame(reader: ByteReader): CallFrame {
  const kind = reader.oneOf(kinds);
  const call = reader.u32();
  switch (kind) {
    case "call": {
      const bits = reader.u16();
      const slot = bits & ~alternativeBit;
      const hasAlternative = bits !== slot;
      const ms = reader.u32();
      const timeoutMs = ms === noDeadline ? Number.POSITIVE_INFINITY : ms;
      const deadline = reader.f64();
      if (Number.isNaN(deadline)) reader.refuse();
      const trace = readTrace(reader);
      const value = reader.raw(reader.left);
      return { kind, call, slot, hasAlternative, timeoutMs, deadline, trace, value };
    }
    case "answer":
    case "item":
      return { kind, call, value: reader.raw(reader.left) };
    case "error":
      return { kind, call, code: reader.text(textBytesMax), value: reader.raw(reader.left) };
    case "refused":
      return { kind, call, reason: reader.oneOf(refusals) };
    case "failed":
      return { kind, call, reason: reader.oneOf(callFailures) };
    case "credit":
      return { kind, call, bytes: reader.u32() };
    case "cancel":
    case "timed-out":
    case "begin":
    case "end":
      return { kind, call };
  }
}

/** Returns a copy, because a view would keep all that was read with it for as long as the call runs. */
function readTrace(reader: ByteReader): TraceContext | undefined {
  const length = reader.u16();
  if (length === 0) return undefined;
  const trace = reader.raw(length);
  return length > traceBytesMax ? undefined : trace.slice();
}

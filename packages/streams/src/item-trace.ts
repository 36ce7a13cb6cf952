import { type TraceContext, traceBytesMax } from "@mosaik/primitives";

/**
 * Items with trace contexts, as a node with telemetry sends them: two bytes with the length of the context, the
 * context, and the item.
 */
const lengthBytes = 2;

/** Adds a trace context to an encoded item. */
export function withTrace(item: Uint8Array, trace: TraceContext | undefined): Uint8Array {
  const length = trace?.byteLength ?? 0;
  const bytes = new Uint8Array(lengthBytes + length + item.byteLength);
  bytes[0] = length >>> 8;
  bytes[1] = length;
  if (trace !== undefined) bytes.set(trace, lengthBytes);
  bytes.set(item, lengthBytes + length);
  return bytes;
}

/** The encoded item in bytes that {@link withTrace} returned, which may come from a peer. */
export function itemOfTraced(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(
    bytes.buffer,
    bytes.byteOffset + itemStart(bytes),
    bytes.byteLength - itemStart(bytes),
  );
}

/** The trace context in bytes that {@link withTrace} returned. It is a copy, or `undefined` if there is none. */
export function traceOfTraced(bytes: Uint8Array): TraceContext | undefined {
  const length = itemStart(bytes) - lengthBytes;
  if (length <= 0 || length > traceBytesMax) return undefined;
  return new Uint8Array(bytes.subarray(lengthBytes, lengthBytes + length));
}

/** Offset of the item. Damaged bytes have an empty item. */
function itemStart(bytes: Uint8Array): number {
  const [high = 0, low = 0] = bytes;
  return Math.min(bytes.byteLength, lengthBytes + high * 256 + low);
}

import type { TraceContext } from "@mosaik/primitives";
import { traceBytesMax } from "@mosaik/primitives/internal";

/**
 * A node with telemetry sends each item with its trace context. The layout is two bytes with the
 * length of the context, then the context, then the item.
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

/** Extracts the encoded item from the result of {@link withTrace}, which may come from a peer. */
export function itemOfTraced(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(
    bytes.buffer,
    bytes.byteOffset + itemStart(bytes),
    bytes.byteLength - itemStart(bytes),
  );
}

/**
 * Extracts a copy of the trace context from the result of {@link withTrace}. Returns `undefined` if
 * it has no context.
 */
export function traceOfTraced(bytes: Uint8Array): TraceContext | undefined {
  const length = itemStart(bytes) - lengthBytes;
  if (length <= 0 || length > traceBytesMax) return undefined;
  return new Uint8Array(bytes.subarray(lengthBytes, lengthBytes + length));
}

/** Returns the offset of the item. If the bytes are damaged, the item is empty. */
function itemStart(bytes: Uint8Array): number {
  const [high = 0, low = 0] = bytes;
  return Math.min(bytes.byteLength, lengthBytes + high * 256 + low);
}

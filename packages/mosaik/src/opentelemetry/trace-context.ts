// A trace context has the fields of W3C Trace Context in binary form: the trace id (16 bytes), the id of the parent
// span (8), the flags (1), and then the text of `tracestate` in ASCII, if there is one.
import type { TraceContext } from "@mosaik/primitives";
import { encodeHex, traceBytesMax } from "@mosaik/primitives/internal";
import { createTraceState, type SpanContext, TraceFlags } from "@opentelemetry/api";

const spanIdAt = 16;
const flagsAt = 24;
const stateAt = 25;

/** Encodes the context of a valid span. */
export function encodeTraceContext({
  traceId,
  spanId,
  traceFlags,
  traceState,
}: SpanContext): TraceContext {
  const state = traceState === undefined ? "" : shortened(traceState.serialize());
  const bytes = new Uint8Array(stateAt + state.length);
  writeHex(bytes, 0, traceId);
  writeHex(bytes, spanIdAt, spanId);
  bytes[flagsAt] = traceFlags;
  for (let at = 0; at < state.length; at++) bytes[stateAt + at] = state.charCodeAt(at);
  return bytes;
}

/** True if bytes, which may come from any peer, have the right length and ids that are not zero. */
export function isTraceContext(bytes: Uint8Array): boolean {
  const hasLength = bytes.length >= stateAt && bytes.length <= traceBytesMax;
  return hasLength && !isZero(bytes, 0, spanIdAt) && !isZero(bytes, spanIdAt, flagsAt);
}

/** True if the trace of a context is being recorded. */
export function isSampled(bytes: TraceContext): boolean {
  return ((bytes[flagsAt] ?? 0) & TraceFlags.SAMPLED) !== 0;
}

/** Decodes bytes for which {@link isTraceContext} holds. Entries of `tracestate` that are malformed are left out. */
export function decodeTraceContext(bytes: TraceContext): SpanContext {
  const context: SpanContext = {
    traceId: encodeHex(bytes.subarray(0, spanIdAt)),
    spanId: encodeHex(bytes.subarray(spanIdAt, flagsAt)),
    traceFlags: bytes[flagsAt] ?? 0,
    isRemote: true,
  };
  if (bytes.length === stateAt) return context;
  return {
    ...context,
    traceState: createTraceState(String.fromCharCode(...bytes.subarray(stateAt))),
  };
}

/** Drops whole entries from the end of a `tracestate` that is too long, as the standard asks. */
function shortened(state: string): string {
  const lengthMax = traceBytesMax - stateAt;
  if (state.length <= lengthMax) return state;
  return state.slice(0, Math.max(0, state.lastIndexOf(",", lengthMax)));
}

/** Unlike `decodeHex`, it neither checks nor allocates: it runs for every call. */
function writeHex(bytes: Uint8Array, start: number, digits: string): void {
  for (let at = 0; at < digits.length; at += 2) {
    bytes[start + (at >> 1)] =
      (digitValue(digits.charCodeAt(at)) << 4) | digitValue(digits.charCodeAt(at + 1));
  }
}

/** Letters of either case have the bit 64, and their low four bits count from 1. */
function digitValue(code: number): number {
  return (code & 15) + 9 * (code >> 6);
}

function isZero(bytes: Uint8Array, from: number, to: number): boolean {
  for (let at = from; at < to; at++) if (bytes[at] !== 0) return false;
  return true;
}

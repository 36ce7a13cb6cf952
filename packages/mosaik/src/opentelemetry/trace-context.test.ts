import { encodeHex } from "@mosaik/primitives/internal";
import { expect, it } from "vitest";
import {
  decodeTraceContext,
  encodeTraceContext,
  isSampled,
  isTraceContext,
} from "./trace-context.ts";

const ids = { traceId: "0123456789abcdef0123456789abcdef", spanId: "fedcba9876543210" };

it("a trace context is the two ids and the flags, in 25 bytes", () => {
  const bytes = encodeTraceContext({ ...ids, spanId: ids.spanId.toUpperCase(), traceFlags: 3 });
  expect(encodeHex(bytes)).toBe(`${ids.traceId}${ids.spanId}03`);
  expect(decodeTraceContext(bytes)).toEqual({ ...ids, traceFlags: 3, isRemote: true });
  expect([isSampled(bytes), isSampled(encodeTraceContext({ ...ids, traceFlags: 2 }))]).toEqual([
    true,
    false,
  ]);
});

it("a tracestate that is too long loses whole entries from its end", () => {
  const entries = ["a", "b", "c"].map((key) => `${key}=${"x".repeat(200)}`);
  const traceState = { serialize: () => entries.join(",") } as never;
  const bytes = encodeTraceContext({ ...ids, traceFlags: 1, traceState });
  expect(decodeTraceContext(bytes).traceState?.serialize()).toBe(entries.slice(0, 2).join(","));
});

it("bytes of a peer are no context if they are short, long or have an id of zero", () => {
  const filled = (length: number) => new Uint8Array(length).fill(0xff);
  const malformed = [
    filled(24),
    filled(538),
    filled(25).fill(0, 0, 16),
    filled(25).fill(0, 16, 24),
  ];
  expect(malformed.filter(isTraceContext)).toEqual([]);
  expect(isTraceContext(filled(537))).toBe(true);
  expect(decodeTraceContext(filled(537)).traceState?.serialize()).toBe("");
});

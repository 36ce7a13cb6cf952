import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { Trace, type TraceRecord } from "./trace.ts";
import { World } from "./world.ts";

async function hashOf(seed: number): Promise<string> {
  const world = new World({ seed });
  const random = world.random("test");
  const clock = world.clock();
  let steps = 0;
  const step = (): void => {
    world.trace.record("step", "a", "b", random.bytes(10));
    if (++steps < 100) clock.after(random.next() * 10, step);
  };
  step();
  await world.run(2000);
  expect(steps).toBe(100);
  return world.trace.hash;
}

describe("a trace", () => {
  it("has the same hash for the same seed, and another for another", async () => {
    expect(await hashOf(1)).toBe(await hashOf(1));
    expect(await hashOf(1)).not.toBe(await hashOf(2));
  });

  it("tells apart records that differ in anything", () => {
    const record = fc.record({
      at: fc.nat(3),
      kind: fc.constantFrom("", "a", "aa"),
      from: fc.constantFrom("", "a", "aa"),
      to: fc.constantFrom("", "a", "aa"),
      bytes: fc.uint8Array({ maxLength: 3 }),
    });
    const hashOfRecord = ({
      at,
      kind,
      from,
      to,
      bytes,
    }: typeof record extends fc.Arbitrary<infer R> ? R : never): string => {
      const trace = new Trace({ now: () => at });
      trace.record(kind, from, to, bytes);
      return trace.hash;
    };
    const text = (value: unknown): string =>
      JSON.stringify(value, (_, item) => (item instanceof Uint8Array ? [...item] : item));
    fc.assert(
      fc.property(record, record, (a, b) => {
        expect(hashOfRecord(a) === hashOfRecord(b)).toBe(text(a) === text(b));
      }),
      { numRuns: 2000 },
    );
  });

  it("passes each record to its listener", () => {
    const records: TraceRecord[] = [];
    const trace = new Trace({ now: () => 1.5, onRecord: (record) => records.push(record) });
    trace.record("data", "a", "b", new Uint8Array(3));
    expect(records).toEqual([{ at: 1.5, kind: "data", from: "a", to: "b", bytes: 3 }]);
  });
});

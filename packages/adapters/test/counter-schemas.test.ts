// No increment stores a value that its schema refuses. This package has all the libraries whose schemas the store reads.
import { type Schema, silentLogger } from "@mosaik/primitives";
import { validate } from "@mosaik/primitives/internal";
import { type } from "arktype";
import fc from "fast-check";
import { defineCell, defineMap, type IncrementOptions, type Transaction } from "mosaik";
import { createTestCluster, createTestNode, type TestNode } from "mosaik/testing";
import * as v from "valibot";
import { expect, it, vi } from "vitest";
import { z } from "zod";
import * as mini from "zod/mini";
import { z as z3 } from "zod/v3";

const isNotThree = (count: number): boolean => count !== 3;

const withOnlyBounds: Record<string, Schema> = {
  "Zod 4": z.number().min(-1).gt(0).max(9).lte(5),
  "Zod 4, a format": z.uint32().lt(5).nullish().default(1),
  "Zod 4, a union": z.union([z.literal("none"), z.null(), z.number().int().min(0).brand("n")]),
  "Zod 4, an intersection": z.number().min(0).and(z.number().lt(5)),
  "Zod Mini": mini.optional(mini.number().check(mini.gte(0), mini.describe("stock"))),
  "Zod 3": z3.number().int().positive().max(5).finite(),
  "Zod 3, wrapped": z3.number().min(0).lt(5).brand("n").nullable().or(z3.literal("none")),
  Valibot: v.pipe(v.number(), v.integer(), v.minValue(0), v.ltValue(5), v.description("stock")),
  "Valibot, nested": v.nullish(
    v.pipe(v.pipe(v.number(), v.gtValue(0)), v.safeInteger(), v.maxValue(5), v.brand("n")),
  ),
  ArkType: type("0 < number.integer <= 5"),
  "ArkType, described": type("0 <= number < 5").describe("stock").or("null"),
};

const withOtherRules: Record<string, Schema> = {
  "Zod 4, a refinement": z.number().min(0).refine(isNotThree),
  "Zod 4, a refined wrapper": z
    .number()
    .nullable()
    .refine((n) => n !== 3),
  "Zod 4, a multiple": z.number().multipleOf(2),
  "Zod 4, a gap": z.union([z.number().max(2), z.number().min(4)]),
  "Zod 4, a fallback": z.number().max(3).catch(0),
  "Zod 3, a refinement": z3.number().refine(isNotThree),
  "Zod 3, a multiple": z3.number().multipleOf(2),
  "Valibot, a check": v.pipe(v.number(), v.check(isNotThree)),
  "Valibot, a fallback": v.fallback(v.pipe(v.number(), v.maxValue(3)), 0),
  "Valibot, a clamp": v.pipe(v.number(), v.toMinValue(0), v.minValue(0)),
  "ArkType, a predicate": type("number >= 0").narrow(isNotThree),
  "ArkType, a multiple": type("number % 2"),
  "ArkType, literals": type("1 | 2 | 4"),
  "another library": {
    "~standard": { ...v.pipe(v.number(), v.minValue(0))["~standard"], vendor: "other" },
  },
};

const schemas = Object.entries({ ...withOnlyBounds, ...withOtherRules });

function accepts(schema: Schema, count: number): boolean {
  const result = validate(schema, count);
  return result.ok && result.value === count;
}

/** A counter in a map or in a cell, with every way to increment it. */
async function openCounter(node: TestNode, kind: string, name: string, schema: Schema) {
  if (kind === "cell") {
    const Cell = defineCell(name, { schema });
    const cell = await node.open(Cell);
    return {
      get: () => cell.get(),
      plain: (by: number, options: IncrementOptions) => cell.increment(by, options),
      inTransaction: (by: number, options: IncrementOptions) =>
        node.transaction((tx) => tx.open(Cell).increment(by, options)),
      atCommit: (by: number, options: IncrementOptions) =>
        node.transaction((tx) => tx.open(Cell).incrementAtCommit(by, options)),
    };
  }
  const Counts = defineMap(name, { schema });
  const map = await node.open(Counts);
  return {
    get: () => map.get("a"),
    plain: (by: number, options: IncrementOptions) => map.increment("a", by, options),
    inTransaction: (by: number, options: IncrementOptions) =>
      node.transaction((tx) => tx.open(Counts).increment("a", by, options)),
    atCommit: (by: number, options: IncrementOptions) =>
      node.transaction((tx) => tx.open(Counts).incrementAtCommit("a", by, options)),
  };
}

const kinds = fc.constantFrom("map", "cell");
const increments = fc.array(
  fc.record({
    way: fc.constantFrom("plain", "inTransaction", "atCommit"),
    by: fc.constantFrom(-2, -1, -0.5, 0, 0.5, 1, 2, 3),
    options: fc.constantFrom<IncrementOptions>({}, {}, { min: 1 }, { max: 4 }),
  }),
  { minLength: 15, maxLength: 25 },
);

/** Resolves with false if the increment is refused. */
function isApplied(increment: Promise<unknown>): Promise<boolean> {
  return increment.then(
    () => true,
    (error) => {
      expect(["REJECTED", "INVALID_VALUE"]).toContain(error.code);
      return false;
    },
  );
}

it("an increment is applied exactly if its schema and its options accept the result", {
  tags: "slow",
}, async () => {
  await using node = await createTestNode({ log: silentLogger });
  let counters = 0;
  for (const [label, schema] of schemas) {
    const property = fc.asyncProperty(kinds, increments, async (kind, steps) => {
      const name = `counter-${counters++}`;
      const counter = await openCounter(node, kind, name, schema);
      let expected: number | undefined;
      for (const { way, by, options } of steps) {
        const { min = -Infinity, max = Infinity } = options;
        const result = (expected ?? 0) + by;
        const isAllowed = accepts(schema, result) && result >= min && result <= max;
        expect(await isApplied(counter[way](by, options)), label).toBe(isAllowed);
        if (isAllowed) expected = result;
      }
      expect(await (await openCounter(node, kind, name, z.number())).get(), label).toBe(expected);
    });
    await fc.assert(property, { numRuns: 3 });
  }
});

it("concurrent increments of three nodes count once each, and no stored value fails its schema", {
  tags: "slow",
}, async () => {
  await using cluster = await createTestCluster({ latencyMs: [1, 5], log: silentLogger });
  const nodes = [await cluster.addNode(), await cluster.addNode(), await cluster.addNode()];
  const observer = await cluster.addNode();
  let counters = 0;
  const property = fc.asyncProperty(
    fc.constantFrom(...schemas),
    increments,
    async ([, schema], steps) => {
      const name = `counter-${counters++}`;
      const raw = await observer.open(defineMap(name, { schema: z.number() }));
      const write = vi.fn<(count: number) => void>();
      await using replica = await raw.replica();
      const watching = (async () => {
        for await (const _ of replica.changes()) if (replica.has("a")) write(replica.get("a") ?? 0);
      })();
      const handles = await Promise.all(nodes.map((n) => openCounter(n, "map", name, schema)));
      const amounts = steps.map(async ({ way, by, options }, at): Promise<number> => {
        const counter = handles[at % handles.length] ?? expect.unreachable();
        return (await isApplied(counter[way](by, options))) ? by : 0;
      });
      const sum = (await cluster.advanceUntil(Promise.all(amounts))).reduce((a, b) => a + b);
      const stored = await raw.get("a");
      expect(stored ?? 0).toBe(sum);
      await cluster.advance(100);
      replica.close();
      await watching;
      expect(write.mock.lastCall?.[0]).toBe(stored);
      expect(write.mock.calls.flat().filter((count) => !accepts(schema, count))).toEqual([]);
    },
  );
  await fc.assert(property, { numRuns: 25 });
});

it("a counter with only bounds is not read, whatever its library", async () => {
  await using node = await createTestNode({ log: silentLogger });
  using reads = vi.spyOn(Object.getPrototypeOf(node.data.client), "read");
  const read: string[] = [];
  for (const [at, [label, schema]] of schemas.entries()) {
    const Counts = defineMap(`counts-${at}`, { schema });
    reads.mockClear();
    await node.transaction((tx: Transaction) => tx.open(Counts).incrementAtCommit("a", 2));
    if (reads.mock.calls.length > 0) read.push(label);
  }
  expect(read).toEqual(Object.keys(withOtherRules));
});

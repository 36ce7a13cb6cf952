import fc from "fast-check";
import { expect, inject, onTestFinished, test, vi } from "vitest";
import { usesBeforeCompiling } from "../binary/struct-compiler.ts";
import { type Layout, LayoutError, layout } from "../internal.ts";
import { generateStruct } from "./generated-struct.ts";
import "./node.ts";

const numRuns = inject("fuzzCases");

/** Each kind of field, with values of which a few are out of its bounds. */
const kinds: readonly (readonly [Layout<unknown>, fc.Arbitrary<unknown>])[] = [
  [layout.uint(0, 200), fc.nat(220)],
  [layout.flag, fc.boolean()],
  [layout.nothing, fc.constant(undefined)],
  [layout.optional(layout.text(8)), fc.option(fc.string(), { nil: undefined })],
  [layout.nullable(layout.bytes()), fc.option(fc.uint8Array())],
  [layout.list(layout.struct({ at: layout.uint(1) })), fc.array(fc.record({ at: fc.nat(20) }))],
];

/** Keywords, inherited properties and the variables of the generated code are among the names. */
const names = ["id", "default", "constructor", "field", "fields", "value", "reader", "object"];

const structs = fc
  .dictionary(fc.constantFrom(...names), fc.constantFrom(...kinds))
  .map((declared) => Object.entries(declared))
  .chain((declared) =>
    fc.record({
      fields: fc.constant(Object.fromEntries(declared.map(([name, [field]]) => [name, field]))),
      value: fc.record(Object.fromEntries(declared.map(([name, [, values]]) => [name, values]))),
    }),
  );

/** The result of a function, or the path of its `LayoutError`. */
function outcomeOf<Result>(run: () => Result): { result?: Result; path?: unknown } {
  try {
    return { result: run() };
  } catch (error) {
    if (error instanceof LayoutError) return { path: error.path };
    throw error;
  }
}

test("generated code writes, reads and refuses exactly what the loops do", { tags: "slow" }, () => {
  const damage = fc.record({ at: fc.nat(), byte: fc.nat(255) });
  const property = fc.property(structs, damage, ({ fields, value }, { at, byte }) => {
    const loops: Layout<unknown> = layout.struct(fields);
    const generated = generateStruct(fields) ?? expect.unreachable();
    const written = outcomeOf(() => layout.encode(loops, value));
    expect(outcomeOf(() => layout.encode(generated, value))).toEqual(written);
    const bytes = written.result ?? Uint8Array.of(byte);
    const damaged = bytes.map((old, index) => (index === at % bytes.length ? byte : old));
    for (const input of [bytes, damaged, bytes.subarray(0, at % (bytes.length + 1))]) {
      const read = (one: Layout<unknown>) =>
        outcomeOf(() => Object.entries(layout.decode(one, input) as object));
      expect(read(generated)).toStrictEqual(read(loops));
    }
  });
  fc.assert(property, { numRuns });
});

test.each(["__proto__", "a-b", "a\n", '"', ""])("generates no code with the name %j", (name) => {
  expect(generateStruct({ [name]: layout.flag })).toBeUndefined();
});

test.each([
  ["in a page", "document", {}],
  [
    "where generating code is forbidden",
    "Function",
    class {
      constructor() {
        throw new EvalError("code generation from strings is disallowed");
      }
    },
  ],
])("a struct keeps its loops %s", (_, name, global) => {
  onTestFinished(() => void vi.unstubAllGlobals());
  vi.stubGlobal(name, global);
  const subject = layout.struct({ count: layout.uint() });
  const { write } = subject;
  const counts = Array.from({ length: 2 * usesBeforeCompiling }, (_, count) => ({ count }));
  const read = counts.map((value) => layout.decode(subject, layout.encode(subject, value)));
  vi.unstubAllGlobals();
  expect(read).toEqual(counts);
  expect(subject.write).toBe(write);
});

test("a struct is compiled only once it has been used often", () => {
  const subject = layout.struct({ count: layout.uint() });
  const { write } = subject;
  for (let count = 1; count <= 2 * usesBeforeCompiling; count++) {
    expect(layout.decode(layout.uint(), layout.encode(subject, { count }))).toBe(count);
    expect(subject.write === write).toBe(count < usesBeforeCompiling);
  }
});

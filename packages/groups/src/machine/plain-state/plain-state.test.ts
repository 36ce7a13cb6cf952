import fc from "fast-check";
import { expect, test } from "vitest";
import { copyAnswer, copyPlain } from "./copy.ts";
import { StateDecoder } from "./decode.ts";
import { findDifference } from "./difference.ts";
import { encodeRecording, encodeState } from "./encode.ts";
import { continueChecksum, formatName } from "./format.ts";
import { hashRecording, hashState } from "./hash.ts";
import { LargeMap } from "./large-map.ts";
import { recordState } from "./recording.ts";
import { UnsupportedValueError } from "./values.ts";

function decode(chunks: Iterable<Uint8Array>): object | undefined {
  const decoder = new StateDecoder();
  for (const chunk of chunks) decoder.take(chunk);
  return decoder.state;
}

function finish<Value>(steps: Generator<void, Value>): Value {
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}

function hash(state: object): number {
  return finish(hashState(state)).hash;
}

const restore = <T extends object>(state: T) => decode(encodeState(state)) as T;
const copy = <T extends object>(state: T) => copyPlain(state, "state");
const range = (length: number) => Array.from({ length }, (_, at) => at);
/** Node's view of a value, which shows orders, holes and prototypes. */
const show = (value: unknown) =>
  process.getBuiltinModule("node:util").inspect(value, { depth: null, maxArrayLength: null });
const runInNewContext = (code: string): object =>
  process.getBuiltinModule("node:vm").runInNewContext(code);
const isNode = !("document" in globalThis);

const text = fc.oneof(
  fc.string({ unit: "binary" }),
  fc.constantFrom("", "7", "a", "__proto__", "constructor", "\ud800", "\ufeff"),
);
const leaf = fc.oneof(
  text,
  fc.double(),
  fc.maxSafeInteger(),
  fc.bigInt(),
  fc.date(),
  fc.uint8Array(),
  fc.constantFrom(undefined, null, true, false, 0, -0, NaN, -Infinity, new Date(NaN)),
);
const trees = fc.array(
  fc.letrec((tie) => ({
    value: fc.oneof(
      { maxDepth: 3 },
      leaf,
      fc.dictionary(text, tie("value"), { maxKeys: 3 }),
      fc.sparseArray(tie("value"), { maxLength: 1_000, maxNumElements: 3 }),
      fc.array(tie("value"), { maxLength: 3 }).map((items) => new Set(items)),
      fc.array(fc.tuple(tie("value"), leaf), { maxLength: 3 }).map((pairs) => new Map(pairs)),
    ),
  })).value,
);

const graphs = fc.array(fc.array(fc.nat(), { maxLength: 3 }), { minLength: 1 });
/** Builds a graph with several equal copies of each node. Each link leads to any of the copies. */
function build(graph: number[][], copies: number) {
  const nodes = range(graph.length * copies).map((at) => ({
    label: (at % graph.length) % 2,
    links: [] as unknown[],
  }));
  for (const [at, { links }] of nodes.entries())
    for (const to of graph[at % graph.length] ?? [])
      links.push(nodes[(to + at * graph.length) % nodes.length]);
  return nodes.slice(0, graph.length);
}

test.each([restore, copy, copyAnswer])(
  "values, orders and hashes survive (%o)",
  { tags: "slow" },
  (clone) => {
    fc.assert(
      fc.property(trees, (state) => {
        const cloned = clone(state);
        if (isNode) expect(show(cloned)).toBe(show(state));
        expect(hash(cloned)).toBe(hash(state));
        expect(findDifference(state, cloned)).toBeUndefined();
        if (clone === copyAnswer) return; // the bytes also show which objects are shared
        expect([...encodeState(cloned)]).toEqual([...encodeState(state)]);
      }),
    );
  },
);

test.each([restore, copy])("shared objects and cycles survive (%o)", (clone) => {
  fc.assert(
    fc.property(graphs, (graph) => {
      const nodes = clone(build(graph, 1));
      const order: unknown[] = nodes;
      const found = nodes.map(({ links }) => links.map((to) => order.indexOf(to)));
      expect(found).toEqual(graph.map((links) => links.map((to) => to % graph.length)));
    }),
  );
});

/** Changes and locks every object that a value reaches. */
function spoil(value: unknown): void {
  if (typeof value !== "object" || value === null || !Object.isExtensible(value)) return;
  Object.preventExtensions(value);
  if (value instanceof Date) value.setTime(1);
  else if (value instanceof Uint8Array) value.fill(1);
  else if (value instanceof Map || value instanceof Set) {
    spoil([...value]);
    value.clear();
  } else
    for (const [key, item] of Object.entries(value)) {
      spoil(item);
      Reflect.deleteProperty(value, key);
    }
}

test("a recording gives the snapshot and the hash of the state as it was", { tags: "slow" }, () => {
  fc.assert(
    fc.property(trees, graphs, (tree, graph) => {
      const before = { tree, again: [...tree], nodes: build(graph, 2) };
      const state = copy(before);
      const recording = finish(recordState(state));
      spoil(state);
      const chunks = [...encodeRecording(recording)];
      expect(chunks).toEqual([...encodeState(before)]);
      expect(finish(hashRecording(recording)).hash).toBe(hash(before));
      const restored = decode(chunks) as typeof before;
      expect(findDifference(before, restored)).toBeUndefined();
      for (const [at, item] of restored.tree.entries()) expect(restored.again[at]).toBe(item);
    }),
  );
});

test.runIf(isNode).each([restore, copy, copyAnswer])(
  "buffers, frozen objects and vast arrays survive (%o)",
  (clone) => {
    const state = Object.freeze({ bytes: Buffer.from("ab"), ids: Object.assign([], { 4e9: 1 }) });
    const cloned = clone(state);
    expect(show(cloned)).toBe(show(state));
    expect(Object.isFrozen(cloned)).toBe(true);
    expect(hash(cloned.bytes)).toBe(hash(Uint8Array.of(97, 98)));
    expect(cloned.bytes.buffer).not.toBe(state.bytes.buffer);
  },
);

test.runIf(isNode)("objects of another realm are accepted", () => {
  const foreign = runInNewContext(
    "[{}, new Map([[1, 2]]), new Set(), new Date(5), Uint8Array.of(1)]",
  );
  const local = [{}, new Map([[1, 2]]), new Set(), new Date(5), Uint8Array.of(1)];
  expect(restore(foreign)).toStrictEqual(local);
  expect(hash(foreign)).toBe(hash(local));
});

test.runIf(isNode)("states compare as equal exactly if they look the same", () => {
  const state = fc.oneof(trees, fc.tuple(leaf));
  fc.assert(
    fc.property(state, state, (a, b) => {
      expect(hash(a) === hash(b)).toBe(show(a) === show(b));
      expect(findDifference(a, b) === undefined).toBe(show(a) === show(b));
    }),
  );
});

test("comparisons ignore which equal objects are shared, but no changed value", () => {
  fc.assert(
    fc.property(graphs, fc.nat(), (graph, at) => {
      const [shared, split] = [build(graph, 1), build(graph, 3)];
      expect(hash(split)).toBe(hash(shared));
      expect(findDifference(shared, split)).toBeUndefined();
      Object.assign(split[at % split.length] ?? {}, { label: 2 });
      expect(hash(split)).not.toBe(hash(shared));
      expect(findDifference(shared, split)).toMatch(/\.label$/);
    }),
  );
});

test("a long ring with exponentially many paths is walked to its end", { tags: "slow" }, () => {
  const last: unknown[] = [];
  const state = range(20_000).reduce((next) => [next, next], last);
  expect(hash(restore(state))).toBe(hash(state));
  last.push(state, 1);
  const before = copy(state);
  expect(findDifference(before, state)).toBeUndefined();
  last[1] = 2;
  expect(hash(state)).not.toBe(hash(before));
});

test.each([
  [new Map([["ann", { name: 1 }]]), new Map([["ann", { name: 2 }]]), 'state.get("ann").name'],
  [{ a: 1, b: 1 }, { b: 1, a: 1 }, "state.a"],
  [{ b: 1 }, { "a a": 1, b: 1 }, 'state["a a"]'],
  [[0], [-0], "state[0]"],
  [[undefined], new Array(1), "state[0]"],
  [[[]], [{}], "state[0]"],
  [[new Date(1)], [new Date(2)], "state[0]"],
  [[Uint8Array.of(1)], [Uint8Array.of(2)], "state[0]"],
  [new Set([1, 2]), new Set([1]), "state.values()[1]"],
])("%o and %o differ at %s", (before, after, path) => {
  expect(findDifference(before, after)).toBe(path);
  expect(hash(before)).not.toBe(hash(after));
});

const foreignClass = (): [string, unknown] => [
  " is an instance of Map",
  runInNewContext("new (class Map {})()"),
];

test.each<[string, unknown]>([
  [" is an instance of User", new (class User {})()],
  [" is an instance of Cache", new (class Cache extends Map {})()],
  ...(isNode ? [foreignClass()] : []),
  [" is an instance of Float64Array", new Float64Array()],
  [" is an object with a custom prototype", Object.create(Object.create(null))],
  [" is a function", () => {}],
  [".keys()[0] is a symbol", new Map([[Symbol(), 1]])],
  [" is an object with the key Symbol(a)", { [Symbol("a")]: 1 }],
  [' is an instance of Map with the extra property "a"', Object.assign(new Map(), { a: 1 })],
  [' is an array with the extra property "groups"', /a/.exec("a")],
  [' is an array with the extra property "a"', Object.assign(new Array(1), { a: 1 })],
  [".a is a getter", Object.defineProperty({}, "a", { get: () => 1, enumerable: true })],
  [".a is a property that is not enumerable", Object.defineProperty({}, "a", { value: 1 })],
])("a state is refused if value%s", (message, value) => {
  for (const run of [restore, copy, hash]) {
    expect(() => run({ value })).toThrow(UnsupportedValueError);
    expect(() => run({ value })).toThrow(`state.value${message}`);
  }
  expect(() => copyAnswer({ value })).toThrow(`answer.value${message}`);
});

test("the copy of an answer shares no object with it", () => {
  const row = { at: new Date(1), ["__proto__"]: [1] };
  const [copied] = copyAnswer([row] as const);
  expect(findDifference(row, copied)).toBeUndefined();
  for (const item of Object.values(copied)) expect(Object.values(row)).not.toContain(item);
});

test("an answer may have a cycle, or exponentially many paths", () => {
  const ring: unknown[] = [];
  ring.push(ring);
  const paths = range(10).reduce<unknown[]>((next) => range(50).map(() => next), []);
  for (const answer of [ring, paths]) expect(hash(copyAnswer(answer))).toBe(hash(answer));
});

const entries = range(20_000).map((at) => [`key ${at}`, at] as const);

test("only a large state takes several steps", { tags: "slow" }, () => {
  expect([...hashState({ total: 1 })]).toEqual([]);
  for (const state of [entries, new Map(entries), Object.fromEntries(entries)]) {
    const chunks = [...encodeState(state)];
    expect(Math.max(...chunks.map((chunk) => chunk.length))).toBeLessThan(66_000);
    expect(decode(chunks.slice(0, -1))).toBeUndefined();
    expect(findDifference(state, decode(chunks) ?? {})).toBeUndefined();
    expect(hashState(state).next().done).toBe(false);
  }
});

test("the stream ends and decodes even if a collection changes between steps", {
  tags: "slow",
}, () => {
  const [shrinking, growing, array] = [new Map(entries), new Set<unknown>(entries), [...entries]];
  for (const [state, change] of [
    [shrinking, () => shrinking.clear()],
    [growing, () => entries.map((entry) => growing.add([...entry]))],
    [array, () => array.splice(0)],
  ] as const) {
    const decoder = new StateDecoder();
    for (const chunk of encodeState(state)) {
      decoder.take(chunk);
      change();
    }
    expect(decoder.state).toBeInstanceOf(state.constructor);
  }
});

test("foreign, damaged and missing chunks are refused", { tags: "slow" }, () => {
  const advice = "`version`, `previous` and `migrate`";
  fc.assert(
    fc.property(trees, fc.nat(), fc.uint8Array(), (state, place, foreign) => {
      const damaged = [...encodeState(state)].map((chunk) =>
        chunk.map((byte, at) => (at === place % chunk.length ? byte ^ 1 : byte)),
      );
      expect(() => decode(damaged)).toThrow(advice);
      expect(() => decode([foreign])).toThrow(advice);
    }),
  );
  expect(() => decode([...encodeState(entries)].toSpliced(1, 1))).toThrow(advice);
});

test("a state in a later format is refused and left as it is, not taken for damaged", () => {
  const chunk = Buffer.concat([...encodeState({ total: 1 })]);
  chunk[formatName.length] = 2;
  chunk.writeUInt32BE(continueChecksum(0, chunk.subarray(0, -4)), chunk.length - 4);
  const before = Buffer.from(chunk);
  expect(() => decode([chunk])).toThrow(
    expect.objectContaining({
      code: "INCOMPATIBLE",
      message:
        "the state has format 2, and this release reads format 1: install the release that wrote it",
    }),
  );
  expect(chunk).toEqual(before);
});

test("a large map finds the latest value of a key in any of its parts", () => {
  fc.assert(
    fc.property(fc.array(fc.tuple(fc.nat(4), fc.nat())), (pairs) => {
      const map = new LargeMap<number, number>(2);
      for (const [key, value] of pairs) map.set(key, value);
      for (const key of range(5)) expect(map.get(key)).toBe(new Map(pairs).get(key));
    }),
  );
});

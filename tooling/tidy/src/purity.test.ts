import { describe, expect, it } from "vitest";
import { brokenAt } from "./fixture.ts";
import { portedTime, pureCode } from "./purity.ts";

const pure = "packages/groups/src/raft/a.ts"; // as places.ts lists it
const source = "packages/streams/src/a.ts";

describe("pure-code", () => {
  it("finds everything that waits, varies or acts", () => {
    const impure = [
      "async function a() {}",
      "const a = async () => {};",
      "for await (const a of b) c(a);",
      "let a: Promise<void>;",
      "const a = Date.now();",
      "const a = new Date();",
      "const a = Math.random();",
      "setTimeout(a, 1);",
      "setInterval(a, 1);",
      "queueMicrotask(a);",
      "const a = performance.now();",
      "const a = crypto.randomUUID();",
      "const a = process.env;",
      "console.log(1);",
      "const a = globalThis.setTimeout;",
    ];
    for (const text of impure) {
      const [first] = brokenAt(pureCode, { [pure]: `\n${text}` });
      expect(`${text} ${first}`).toBe(`${text} ${pure}:2`);
      expect(brokenAt(pureCode, { [pure.replace(".ts", ".test.ts")]: text })).toEqual([]);
      expect(brokenAt(pureCode, { [source]: text })).toEqual([]);
    }
  });

  it("may be given a date, but not the class that reads the clock", () => {
    expect(brokenAt(pureCode, { [pure]: "interface A { at: Date }" })).toEqual([]);
    expect(brokenAt(pureCode, { [pure]: "interface A { clock: typeof Date }" })).toHaveLength(1);
  });

  it("takes a property of such a name for what it is", () => {
    const text = "const a = { process: 1, crypto() {} };\na.process; interface B { console: C }";
    expect(brokenAt(pureCode, { [pure]: text })).toEqual([]);
    expect(brokenAt(pureCode, { [pure]: "const a = Math.floor(1); // Date.now()" })).toEqual([]);
    expect(brokenAt(pureCode, { [pure]: 'const a = "setTimeout";' })).toEqual([]);
  });
});

describe("ported-time", () => {
  const real = [
    "setTimeout(a, 1);",
    "const t = setInterval(a, 1);",
    "setImmediate(a);",
    "const a = Date.now();",
    "const a = new Date();",
    "const a = performance.now();",
    "const a = Math.random();",
    "const a = AbortSignal.timeout(1);",
  ];

  it("finds real time and randomness in all sources but adapters", () => {
    for (const text of real) {
      const [first] = brokenAt(portedTime, { [source]: `\n${text}` });
      expect(`${text} ${first}`).toBe(`${text} ${source}:2`);
    }
  });

  it("passes adapters, tests and applications, and dates that are given", () => {
    for (const text of real) {
      for (const path of [
        "packages/primitives/src/system/a.ts",
        "packages/transport/src/libp2p/a.ts",
        "packages/streams/src/a.test.ts",
        "apps/demo-cluster/src/a.ts",
      ]) {
        expect(brokenAt(portedTime, { [path]: text })).toEqual([]);
      }
    }
    expect(brokenAt(portedTime, { [source]: "const a = new Date(at); clock.now();" })).toEqual([]);
  });
});

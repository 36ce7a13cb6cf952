import { describe, expect, it } from "vitest";
import { findBreaks, type Gates } from "./compatibility.ts";
import { formatLines, parseLines } from "./lines.ts";

const released = `
level 1 = known
kind lock has lock.claim = since 1
layout store/job jobLayout = {id: text, attempts: uint, stalls: uint}
message streams = variant
message streams > <subscribe> = object
message streams > <subscribe> > credit = number
message streams > <subscribe> > filter = strict_object
message streams > <subscribe> > id = optional string
message invite = object
message invite > name = optional string
protocol streams version 1 = messages streams up to 9 bytes
schema store/node-file schema = object
schema store/node-file schema > zone = optional string
section streams = version 1
section streams > value = object
section streams > value > taken = optional number
stored journal version 1 = 0102
`;

const breaksOf = (present: string, gates: Gates = {}): string[] =>
  findBreaks(parseLines(released), parseLines(present), gates);
const only = (text: string): unknown[] => [expect.stringContaining(text)];

it("lines survive their file", () => {
  const lines = parseLines(`${released}constant a = "b = c"`);
  expect(lines.get("constant a")).toBe('"b = c"');
  expect(parseLines(formatLines("a comment", lines))).toEqual(lines);
});

it("a released line must not disappear, and only the outermost is reported", () => {
  expect(breaksOf(released.replace(/.*<subscribe>.*/g, ""))).toEqual(
    only("message streams > <subscribe> is gone"),
  );
});

it("a layout may get another name, but only if it stays as it is", () => {
  const moved = released.replace("store/job jobLayout", "store/record firstJobLayout");
  expect(breaksOf(moved)).toEqual([]);
  expect(breaksOf(moved.replace("stalls: uint", "stalls: float"))).toEqual(
    only("jobLayout is gone"),
  );
});

it("a new field must be optional, and needs an object that ignores unknown fields", () => {
  const field = `${released}message streams > <subscribe> >`;
  expect(breaksOf(`${field} more = optional number`)).toEqual([]);
  expect(breaksOf(`${field} more = number`)).toEqual(only("and required"));
  expect(breaksOf(`${field} filter > more = optional number`)).toEqual(only("unknown fields"));
});

it("the bytes of a stored format change only with its version", () => {
  const changed = released.replace("0102", "0201");
  expect(breaksOf(changed)).toEqual(only("has changed"));
  expect(breaksOf(changed.replace("journal version 1", "journal version 2"))).toEqual([]);
});

it("a new operation needs a level that is not released", () => {
  const operation = `${released}kind lock has lock.seize = since`;
  expect(breaksOf(`${operation} 1`)).toEqual(only("`since: 2`"));
  expect(breaksOf(`${operation} 2`)).toEqual(only("raise `latestLevel`"));
  expect(breaksOf(`${operation} 2\nlevel 2 = known`)).toEqual([]);
});

describe("what only older nodes have needed", () => {
  const [id, taken] = ["message streams > <subscribe> > id", "section streams > value > taken"];
  const required = (key: string): string => released.replace(`${key} = optional `, `${key} = `);
  const without = (key: string): string => released.replace(new RegExp(`^${key}.*`, "gm"), "");
  const sent = (key: string): Gates => ({ [key]: { lastRelease: "always sends it" } });
  const unused = (key: string): Gates => ({ [key]: { lastRelease: "does not use it" } });

  it.each([id, taken])("%s may become required if the last release always sends it", (key) => {
    expect(breaksOf(required(key))).toEqual(only("has changed"));
    expect(breaksOf(required(key), sent(key))).toEqual([]);
    expect(breaksOf(required(key), unused(key))).toEqual(only("must not change"));
    expect(breaksOf(without(key), sent(key))).toEqual(only("nothing else"));
    const retyped = released.replace(new RegExp(`${key} = .*`), `${key} = boolean`);
    expect(breaksOf(retyped, sent(key))).toEqual(only("nothing else"));
  });

  it.each([id, "message streams > <subscribe>", "section streams", "protocol streams version 1"])(
    "%s may go if the last release does not use it",
    (key) => {
      expect(breaksOf(without(key))).toEqual(only("is gone"));
      expect(breaksOf(without(key), unused(key))).toEqual([]);
    },
  );

  it("a field that the last release requires must stay", () => {
    const key = "message streams > <subscribe> > credit";
    expect(breaksOf(without(key), unused(key))).toEqual(only("requires it"));
  });

  it.each(["message invite > name", "schema store/node-file schema > zone"])(
    "%s is stored, and so stays as it is",
    (key) => {
      expect(breaksOf(required(key), sent(key))).toEqual(only("may be stored"));
      expect(breaksOf(without(key), unused(key))).toEqual(only("may be stored"));
    },
  );

  it("an entry that allows nothing is refused", () => {
    expect(breaksOf(released, sent(id))).toEqual(only("not a released line that has changed"));
  });
});

describe("a new kind of message", () => {
  const kind = "message streams > <pause>";
  const present = `${released}${kind} = object\n${kind} > forMs = number\n`;

  it("needs a gate", () => {
    expect(breaksOf(present)).toEqual(only("gates.ts"));
  });

  it("may be gated by a version of the protocol that exists and is not released", () => {
    const gate = (version: number): Gates => ({ [kind]: { protocol: "streams", version } });
    const raised = `${present}protocol streams version 2 = messages streams`;
    expect(breaksOf(raised, gate(2))).toEqual([]);
    expect(breaksOf(raised, gate(1))).toEqual(only("is released"));
    expect(breaksOf(present, gate(2))).toEqual(only("does not exist"));
  });
});

import { expect, test } from "vitest";
import { readArguments } from "./arguments.ts";

test("without options there are four sensors and three aggregators, in a new network each time", () => {
  const first = readArguments([]);
  const second = readArguments([]);
  if (first.kind !== "run" || second.kind !== "run") throw new Error("it should run");
  expect(first.counts).toMatchObject({ sensor: 4, aggregator: 3 });
  expect(first.network).not.toBe(second.network);
  expect(first).toMatchObject({ headless: false, json: false, log: "error" });
});

test("--json implies --headless", () => {
  expect(readArguments(["--json"])).toMatchObject({ headless: true, json: true });
});

test("what it does not understand is refused with the reason", () => {
  const misuse = { kind: "misuse", reason: expect.any(String) };
  expect(readArguments(["--snesors", "3"])).toEqual(misuse);
  expect(readArguments(["--sensors", "many"])).toEqual(misuse);
  expect(readArguments(["--sensors", "2"])).toEqual(misuse);
  expect(readArguments(["--log", "loud"])).toEqual(misuse);
});

test("--help wins", () => {
  expect(readArguments(["--help"])).toEqual({ kind: "help" });
});
